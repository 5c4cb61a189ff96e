//! `medveil job approve`: a second person's review of an exact answer.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_errors::{Coded, message};
use medveil_jobs::Output;
use medveil_run::recipients::{Account, Answer, Disclosure, is_same};
use medveil_steward::command::{recipients, write_new};
use medveil_steward::console::{Console, printable};
use medveil_steward::failure::Failure;
use medveil_words::{Words, words};
use sha2::{Digest, Sha256};

use super::job_account::owners_key;

/// The file with what the reader of an answer must know beyond its figures.
pub(super) const NOTICE: &str = "NOTICE.txt";

/// `medveil job approve`.
#[derive(Args, Debug)]
pub struct ApproveArgs {
    /// The folder of the answer
    answer: PathBuf,
    /// The key file with which it was made [default: your own]
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Your name. Without it, the command only shows what the recipient has
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
}

/// Shows the recipient's account, and approves the answer if the reviewer is named.
pub(super) fn run(args: &ApproveArgs, console: &Console) -> Result<(), Failure> {
    let (key_file, key) = owners_key(args.key.as_deref())?;
    let mut accounts = recipients::open(&key_file, &key)?;
    let digest = hex::encode(Sha256::digest(read(&args.answer.join("answer.json"))?));
    recipients::enter_outputs(&mut accounts, console)?;
    let all = accounts.all();
    let found = all.iter().find_map(|account| Some((account, waiting(account, &digest)?)));
    let (account, answer) = found.ok_or_else(|| {
        Failure::invalid(message!(
            "query.invalid",
            "{}: under this key, no such answer awaits review",
            "{}：该密钥下没有这份待审核的答复",
            args.answer.display()
        ))
    })?;
    let recipient = account.names.first().map(String::as_str);
    accounts.check_answers(recipient).map_err(Failure::refusal)?;
    recipients::print(account, console)?;

    let Some(by) = args.by.as_deref().filter(|name| !name.trim().is_empty()) else {
        console.note(console.text(
            "compare answer.html with all of this; to approve it, add --by with your name",
            "请将 answer.html 与以上内容逐一对照；如予批准，请加上 --by 和你的姓名",
        ));
        return Ok(());
    };
    if answer.author.as_ref().is_some_and(|author| is_same(author, by)) {
        return Err(Failure::refusal(message!(
            "query.refused",
            "`{}` has made this answer, so another person must approve it",
            "该答复由 `{}` 生成，须由另一人批准",
            printable(by)
        )));
    }
    accounts.update(|accounts| {
        accounts.approve(recipient, &digest, by);
        Ok(())
    })?;
    let (before, after) = (standing(None), standing(Some(by)));
    replace(&args.answer.join("answer.html"), [&before, &after].map(Output::banner))?;
    replace(&args.answer.join(NOTICE), [&before, &after].map(notice))?;
    console.note(console.text("approved: hand over the folder", "已批准：可以交付该文件夹"));
    Ok(())
}

/// What an exact answer says about its review.
pub(super) fn standing(approved_by: Option<&str>) -> Words {
    match approved_by {
        Some(name) => {
            words!("{name} has approved this exact answer.", "{name} 已批准这份精确答复。")
        }
        None => words(
            "Not approved: do not hand this over. A second person must review an exact answer \
             with `medveil job approve`.",
            "尚未批准，不得交付。精确答复须由另一人用 `medveil job approve` 审核。",
        ),
    }
}

/// A paragraph of the [`NOTICE`].
pub(super) fn notice(text: &Words) -> String {
    format!("{}\n{}\n", text.en, text.zh)
}

fn waiting<'a>(account: &'a Account, digest: &str) -> Option<&'a Answer> {
    let mut answers = account.disclosures.iter().filter_map(Disclosure::answer);
    answers.find(|answer| answer.digest == digest && answer.awaits_review())
}

fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| Failure::invalid(error.located(path.display())))
}

fn replace(path: &Path, [old, new]: [String; 2]) -> Result<(), Failure> {
    write_new(path, read(path)?.replacen(&old, &new, 1).as_bytes(), true, false)
}
