//! `medveil verify`.

use std::io::IsTerminal as _;
use std::time::Instant;

use medveil_errors::message;
use medveil_run::key_file;
use medveil_run::{self as dataset, Check, Rerun, Verification};
use serde::Serialize;
use serde_json::json;

use super::{extract_summary, job};
use crate::args::VerifyArgs;
use crate::console::{Console, fit};
use crate::failure::{Failure, JsonError};
use crate::resources::Resources;
use crate::signals::interruptible;

/// Checks a receipt, and prints the result. If a check does not hold, the exit code is 1. If
/// only another version can repeat the run, it is 3.
pub fn run(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let cancelled = interruptible();
    let progress = |_| {};
    let key =
        args.key.as_deref().map(key_file::read_to_repeat).transpose().map_err(Failure::invalid)?;
    let known = args.known.as_deref();
    let key = key.map(|key| super::known::beside(key, known, console)).transpose()?;
    let key = key.map(|key| key_file::with_patients(key, args.patients.as_deref()));
    let key = key.transpose().map_err(Failure::invalid)?;
    let rerun = key.as_ref().map(|key| Rerun {
        inputs: &args.raw,
        key,
        seed: args.seed.as_ref().map(|seed| seed.0),
        folder: args.hierarchies.as_deref(),
        earlier: &args.earlier,
    });
    let spinner = console.spinner(match rerun {
        Some(_) => console.text("repeating the run", "正在重现运行"),
        None => console.text("checking the files", "正在核对文件"),
    });
    let job = job(&args.run, &cancelled, &progress);
    let verified = dataset::verify(&args.file, rerun.as_ref(), &job);
    spinner.finish_and_clear();
    let result = verified?;
    let verdict = verdict(&result);
    if args.json {
        let error = |difference| JsonError::new(difference, console.language());
        let checks = result
            .checks
            .iter()
            .map(|check| JsonCheck { check, error: check.difference.as_ref().map(error) });
        let mut printed = json!({
            "holds": result.verdict(), "draft": result.draft, "checks": checks.collect::<Vec<_>>(),
            "repeated_by": result.repeated_by, "resources": Resources::since(start),
        });
        if let Some(conclusion) = &result.conclusion {
            printed["conclusion"] = json!(conclusion);
        }
        if let Err(failure) = &verdict {
            printed["error"] = json!(failure.to_json(console.language()));
        }
        console.json(&printed)?;
    } else {
        if let Some(conclusion) = &result.conclusion {
            extract_summary::grades(conclusion, console);
            console.wrapped(conclusion.headline().in_language(console.language()));
            extract_summary::findings(conclusion, console);
            console.note("");
        }
        print(&result, rerun.is_some(), console)?;
    }
    verdict
}

/// Prints the checks that failed, or else what is proven. `--json` lists every check.
fn print(result: &Verification, is_repeated: bool, console: &Console) -> Result<(), Failure> {
    let is_terminal = std::io::stdout().is_terminal();
    for check in result.checks.iter().filter(|check| !check.holds) {
        let (mark, title) = (console.text("FAILED", "不成立"), check.title());
        let mut text = format!("{mark}  {}", title.in_language(console.language()));
        if let Some(difference) = &check.difference {
            text += &format!("\n        {}", difference.in_language(console.language()));
        }
        console.print(fit(text, is_terminal))?;
    }
    let (all, held) =
        (result.checks.len(), result.checks.iter().filter(|check| check.holds).count());
    let count = console
        .say(format!("{held} of {all} checks hold."), format!("{all} 项检查中有 {held} 项成立。"));
    let meaning = match (result.holds(), is_repeated) {
        (false, _) => "",
        (true, _) if result.draft => console.text(
            " The folder is intact, but a draft: its columns are not confirmed. Do not share it.",
            "文件夹完好，但只是草稿：各列尚未确认，请勿共享。",
        ),
        (true, true) => console.text(
            " The release is exactly what its plan makes of the raw data.",
            "发布包正是该方案处理原始数据的结果。",
        ),
        (true, false) => console.text(
            " The release matches its receipt. To prove how it was made, its owner can add --raw \
             and --key.",
            "发布包与回执一致。数据方可加上 --raw 和 --key，证明其生成过程。",
        ),
    };
    console.paragraph(count + meaning, 0)
}

#[derive(Serialize)]
struct JsonCheck<'a> {
    #[serde(flatten)]
    check: &'a Check,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<JsonError>,
}

fn verdict(result: &Verification) -> Result<(), Failure> {
    match (result.verdict(), &result.repeated_by) {
        (Some(true), _) => Ok(()),
        (None, Some(engine)) => Err(Failure::Coded(
            3,
            message!(
                "verify.other_version",
                "the files match the receipt, but this program cannot repeat a run of {engine}; \
                 verify the release with that version",
                "文件与回执一致，但本程序无法重现 {engine} 的运行；请用该版本核验此发布包"
            ),
        )),
        _ => Err(Failure::refusal(message!(
            "verify.failed",
            "the receipt is not valid for this release",
            "回执与此发布包不符"
        ))),
    }
}
