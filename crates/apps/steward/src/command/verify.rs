//! `medveil verify`.

use std::io::IsTerminal as _;
use std::time::Instant;

use medveil_errors::message;
use medveil_run::key_file;
use medveil_run::with_patients;
use medveil_run::{self as dataset, Check, RawData, ValueCounts, Verification};
use serde::Serialize;
use serde_json::json;

use super::job;
use crate::args::VerifyArgs;
use crate::console::{Console, fit};
use crate::failure::{Failure, JsonError};
use crate::resources::Resources;
use crate::signals::interruptible;

/// Checks a receipt, and prints the result. If a check does not hold, the exit code is 1. If
/// some values cannot be proved, it is 3.
pub fn run(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let cancelled = interruptible();
    let progress = |_| {};
    let key =
        args.key.as_deref().map(key_file::read_to_look_up).transpose().map_err(Failure::invalid)?;
    let known = args.known.as_deref();
    let key = key.map(|key| super::known::beside(key, known, console)).transpose()?;
    let key = key.map(|key| with_patients(key, args.patients.as_deref()));
    let key = key.transpose().map_err(Failure::invalid)?;
    let raw = key.as_ref().map(|key| RawData {
        inputs: &args.raw,
        key,
        seed: args.seed.as_ref().map(|seed| seed.0),
        folder: args.hierarchies.as_deref(),
    });
    let spinner = console.spinner(match raw {
        Some(_) => console.text("checking the release", "正在核验发布包"),
        None => console.text("checking the files", "正在核对文件"),
    });
    let job = job(&args.run, &cancelled, &progress);
    let receipt =
        if args.file.is_dir() { args.file.join("receipt.json") } else { args.file.clone() };
    let verified = dataset::verify(&receipt, raw.as_ref(), &job);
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
            "values": result.values(), "repeated_by": result.repeated_by(),
            "resources": Resources::since(start),
        });
        if let Err(failure) = &verdict {
            printed["error"] = json!(failure.to_json(console.language()));
        }
        console.json(&printed)?;
    } else {
        print(&result, console)?;
    }
    verdict
}

/// Prints the checks that failed, or else what is proven. `--json` lists every check.
fn print(result: &Verification, console: &Console) -> Result<(), Failure> {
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
    let meaning = match (result.holds(), result.proof.is_some()) {
        (false, _) => "",
        (true, _) if result.draft => console.text(
            " The folder is intact, but a draft: its columns are not confirmed. Do not share it.",
            "文件夹完好，但只是草稿：各列尚未确认，请勿共享。",
        ),
        (true, true) => console.text(
            " The release follows from the raw data, as its plan requires.",
            "发布包符合方案，且可由原始数据得出。",
        ),
        (true, false) => console.text(
            " The release matches its receipt. To prove how it was made, its owner can add --raw \
             and --key.",
            "发布包与回执一致。数据方可加上 --raw 和 --key，证明其生成过程。",
        ),
    };
    let values = result.values().map(|values| describe(values, console)).unwrap_or_default();
    console.paragraph(count + meaning + &values, 0)
}

/// Says how many values are proved, and what is known of the others.
fn describe(values: ValueCounts, console: &Console) -> String {
    let ValueCounts { proved, stated, unproved, contradicted } = values;
    let all = proved + stated + unproved + contradicted;
    let mut text = console.say(
        format!(" {proved} of {all} values are proved."),
        format!("{all} 个取值中有 {proved} 个已证明。"),
    );
    if stated > 0 {
        text += &console.say(
            format!(" For {stated}, the run's decisions give only bounds."),
            format!("有 {stated} 个只能依据处理决定核对其范围。"),
        );
    }
    text
}

#[derive(Serialize)]
struct JsonCheck<'a> {
    #[serde(flatten)]
    check: &'a Check,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<JsonError>,
}

fn verdict(result: &Verification) -> Result<(), Failure> {
    let (engine, unproved) = (&result.engine, result.values().map_or(0, |values| values.unproved));
    match result.verdict() {
        Some(true) => Ok(()),
        None if result.lacks_withdrawals => Err(Failure::Coded(
            3,
            message!(
                "study.record",
                "nothing was found false, but only the study's record shows who had withdrawn; \
                 put the key's `.studies` folder beside it, and verify again",
                "未发现问题，但只有研究记录能说明哪些患者已退出；\
                 请将 `.studies` 文件夹放回密钥旁，再重新核验"
            ),
        )),
        None => Err(Failure::Coded(
            3,
            message!(
                "verify.other_version",
                "nothing was found false, but what {engine} has recorded leaves values unproved: \
                 {unproved}; that version can verify them",
                "未发现问题，但 {engine} 留下的记录不足以证明其中 {unproved} 个取值；可用该版本核验"
            ),
        )),
        _ => Err(Failure::refusal(message!(
            "verify.failed",
            "the receipt is not valid for this release",
            "回执与此发布包不符"
        ))),
    }
}
