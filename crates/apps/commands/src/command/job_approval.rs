//! `medveil job approve`: a second person's review of an exact answer.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_errors::{Coded, message};
use medveil_jobs::Output;
use medveil_run::recipients::{Account, Accounts, Answer, Disclosure, is_same};
use medveil_steward::command::{recipients, write_new};
use medveil_steward::console::{Console, printable};
use medveil_steward::failure::Failure;
use medveil_words::{Language, Words, words};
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
    let (account, (entry, answer)) = found.ok_or_else(|| {
        Failure::invalid(message!(
            "query.invalid",
            "{}: under this key, no such answer awaits review",
            "{}：该密钥下没有这份待审核的答复",
            args.answer.display()
        ))
    })?;
    let recipient = account.names.first().map(String::as_str);
    accounts.check_answers(recipient).map_err(Failure::refusal)?;
    check_files(&args.answer, &accounts, entry)?;
    recipients::print(account, console)?;
    let label = console.text("Under review:", "待审核的答复：");
    console.print(format_args!(
        "{label}\n  {}",
        printable(entry.in_words().in_language(console.language()))
    ))?;
    for caution in &answer.cautions {
        console.print(format_args!("  ! {}", caution.in_language(console.language())))?;
    }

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

/// What the reviewer of an answer must know, given the doubts that its author has overruled.
pub(super) fn cautions(answer: &medveil_jobs::Answer, overruled: &[Words]) -> Vec<Words> {
    let doubts = overruled.iter().map(|Words { en, zh }| {
        words(format!("released despite a doubt: {en}"), format!("已放行，但存在疑点：{zh}"))
    });
    let pattern = answer.hides_differences().then(|| {
        words(
            "some cells are hidden because they differ from what the recipient has by a few \
             patients; which cells these are describes those patients",
            "部分单元格与接收方已有的内容仅相差少数患者，因此被隐藏；\
             被隐藏的是哪些单元格，本身就会暴露这些患者的特征",
        )
    });
    doubts.chain(pattern).collect()
}

fn waiting<'a>(account: &'a Account, digest: &str) -> Option<(&'a Disclosure, &'a Answer)> {
    let mut answers = account.disclosures.iter().filter_map(|own| Some((own, own.answer()?)));
    answers.find(|(_, answer)| answer.digest == digest && answer.awaits_review())
}

/// Refuses a folder whose table or page is not that of the recorded answer.
fn check_files(folder: &Path, accounts: &Accounts, entry: &Disclosure) -> Result<(), Failure> {
    let (first, others) = accounts.answers_at(entry.recipient.as_deref(), None)?;
    let mut stored = others.iter().chain([&first]).flat_map(|own| Output::read(own, &entry.id));
    let (csv, page) = (read(&folder.join("answer.csv"))?, read(&folder.join("answer.html"))?);
    let is_own = |output: Output| {
        let notices = [output.repetition(), standing(None)].map(|own| Output::banner(&own));
        let page = notices.iter().fold(page.clone(), |page, banner| page.replacen(banner, "", 1));
        // A section on unmapped data may follow the figures.
        let has_figures = |language| {
            let own = output.page(language, &[]);
            page.starts_with(own.rsplit_once("</main>").map_or(&*own, |(figures, _)| figures))
        };
        csv == output.csv && [Language::En, Language::Zh].into_iter().any(has_figures)
    };
    if stored.find_map(|found| found).is_some_and(is_own) {
        return Ok(());
    }
    Err(Failure::refusal(message!(
        "query.refused",
        "{}: its files have changed since the answer was made; run the query again",
        "{}：答复生成后，其中的文件已被改动；请重新运行查询",
        folder.display()
    )))
}

fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| Failure::invalid(error.located(path.display())))
}

fn replace(path: &Path, [old, new]: [String; 2]) -> Result<(), Failure> {
    write_new(path, read(path)?.replacen(&old, &new, 1).as_bytes(), true, false)
}
