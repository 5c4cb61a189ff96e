//! `medveil job run` and `medveil job joint`: answers a query on this machine.

use std::path::Path;

use medveil_jobs::{Answer, Kind, Output, Query, Reply, Told};
use medveil_run::Stage;
use medveil_steward::command::{job, total_size};
use medveil_steward::console::{Console, printable};
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_words::Words;
use serde_json::json;

use super::job_account::Recipient;
use super::job_approval::{NOTICE, cautions, notice, standing};
use super::job_args::RunJobArgs;
use super::job_failure::{failed, held_or_failed};
use super::job_joint::{self, Site};
use super::omop::shares::Statement;

/// Whom the inputs belong to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hospitals {
    One,
    /// Each input is a hospital.
    Several,
}

/// An answer that is entered in its recipient's account.
struct Entered {
    output: Output,
    is_repeated: bool,
    /// The doubts that the owner has overruled.
    doubts: Vec<Words>,
}

pub(super) fn run(
    args: &RunJobArgs,
    hospitals: Hospitals,
    console: &Console,
) -> Result<(), Failure> {
    let query = super::job::read(&args.question)?;
    let mut recipient = Recipient::open(args, console)?;
    let earlier = recipient.answers();
    if args.recipient_name.is_some() && args.key.is_none() {
        console.warn(console.text(
            "without --key, the answer is not compared with what has left under the hospital's key",
            "未指定 --key，本答复不会与医院密钥下已发布的内容对照",
        ));
    }

    // The answer is recorded before it is written, so its folder must be certain.
    let stage = Stage::new(&args.out, &args.data, args.overwrite).map_err(Failure::unusable)?;
    let needs_rounds = query.question.privacy.is_some() || query.question.kind == Kind::Learning;
    let entered = if hospitals == Hospitals::Several {
        let sites = Site::each(args, &recipient)?;
        in_rounds((args, &query), &mut recipient, &sites, console)?
    } else if needs_rounds {
        let site = Site::one(args, &recipient)?;
        in_rounds((args, &query), &mut recipient, &[site], console)?
    } else {
        at_once((args, &query), &mut recipient, console)?
    };

    let exact = recipient.entry(&entered.output).filter(|entry| entry.is_exact());
    let mut notices = Vec::from_iter(entered.is_repeated.then(|| entered.output.repetition()));
    notices.extend(exact.map(|entry| standing(entry.approved_by.as_deref())));
    write(args, stage.path(), (&entered.output, &notices), console)?;
    stage.publish().map_err(Failure::unusable)?;

    print_doubts(&entered, console);
    if args.json {
        let Output { shown, hidden, day, .. } = &entered.output;
        return console.json(&json!({
            "out": args.out,
            "answer": entered.output.digest(),
            "shown": shown,
            "hidden": hidden,
            "earlier": earlier,
            "given": day,
            "repeated": entered.is_repeated,
            "awaits_review": exact.is_some_and(|entry| entry.awaits_review()),
        }));
    }
    print_summary(&args.out, &entered.output, &notices, console);
    Ok(())
}

/// Answers by the rounds of hospitals and a combiner.
fn in_rounds(
    job: (&RunJobArgs, &Query),
    recipient: &mut Recipient,
    sites: &[Site],
    console: &Console,
) -> Result<Entered, Failure> {
    let (reply, entry) = job_joint::answer(job, recipient, sites, console)?;
    enter(job, recipient, reply, (&sites[0].told, |_: &Answer| Ok(entry)))
}

fn at_once(
    (args, query): (&RunJobArgs, &Query),
    recipient: &mut Recipient,
    console: &Console,
) -> Result<Entered, Failure> {
    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.data));
    let progress = |bytes| bar.inc(bytes);
    let (folder, others) = recipient.folders(None)?;

    // A long account takes about as long to read as a large table.
    let (records, told) = std::thread::scope(|scope| {
        let told = scope.spawn(|| Told::read_with(&folder, &others, &recipient.key));
        let records = query.read(&args.data, &job(&args.run, &cancelled, &progress));
        (records, told.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    bar.finish_and_clear();
    let (records, told) = (records.map_err(failed)?, told.map_err(failed)?);

    let (released, key) = (recipient.meet(args, &records)?, &recipient.key);
    let mut told =
        told.releasing(&args.release).with_released(released.iter().map(String::as_str), key);
    let reply = Answer::or_earlier(query, records, key, args.applied(), &mut told);
    let record = |answer: &Answer| told.add(answer).map_err(failed);
    enter((args, query), recipient, reply.map_err(held_or_failed)?, (&folder, record))
}

/// Enters a new answer in the account. `record` returns the name of its entry in the `folder`.
fn enter(
    (args, query): (&RunJobArgs, &Query),
    recipient: &mut Recipient,
    reply: Reply,
    (folder, record): (&Path, impl FnOnce(&Answer) -> Result<String, Failure>),
) -> Result<Entered, Failure> {
    let mut answer = match reply {
        Reply::New(answer) => answer,
        Reply::Repeated(output) => {
            return Ok(Entered { output: *output, is_repeated: true, doubts: Vec::new() });
        }
    };
    answer.strength = args.strength();
    let output = Output::new(&answer, &query.question, chrono::Utc::now().date_naive().to_string());
    let doubts = Vec::from_iter(answer.doubts().iter().map(|doubt| answer.explain(*doubt)));
    let cautions = cautions(&answer, &doubts);
    recipient.enter((args, query), (&output, cautions), (folder, &record(&answer)?))?;
    Ok(Entered { output, is_repeated: false, doubts })
}

fn write(
    args: &RunJobArgs,
    folder: &Path,
    (output, notices): (&Output, &[Words]),
    console: &Console,
) -> Result<(), Failure> {
    let page = output.page(console.language(), notices);
    let text = Vec::from_iter(notices.iter().map(notice)).join("\n");
    let files =
        [("answer.json", &output.json), ("answer.csv", &output.csv), ("answer.html", &page)];
    for (name, text) in files.into_iter().chain((!text.is_empty()).then_some((NOTICE, &text))) {
        std::fs::write(folder.join(name), text).map_err(Failure::unusable)?;
    }
    let shares = Statement::of_folders(&args.data)?;
    shares.note(console);
    shares.add_to_answer(folder)
}

fn print_doubts(entered: &Entered, console: &Console) {
    for doubt in &entered.doubts {
        console.note(console.text(
            &format!("released despite a doubt: {}", doubt.en),
            &format!("已放行，但存在疑点：{}", doubt.zh),
        ));
    }
}

fn print_summary(out: &Path, output: &Output, notices: &[Words], console: &Console) {
    output.text(console.language()).lines().for_each(|line| console.note(line));
    let Output { shown, hidden, .. } = output;
    console.note(console.text(
        &format!("{shown} figures shown, {hidden} hidden: {}", out.display()),
        &format!("公开 {shown} 项数字，隐藏 {hidden} 项：{}", out.display()),
    ));
    for notice in notices {
        console.wrapped(printable(notice.in_language(console.language())));
    }
}
