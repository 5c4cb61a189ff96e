//! A marked drill on a real consortium. It reads what a real response reads, and signs only notes
//! in the audit log of an object that exists for this drill alone.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use medveil_client::Client;
use medveil_commands::command::consortium::emergency;
use medveil_commands::command::consortium::emergency::papers::Papers;
use medveil_commands::command::consortium::emergency::print_steps;
use medveil_commands::command::consortium::emergency::responder::{Mode, Responder};
use medveil_commands::command::consortium::output::text;
use medveil_commands::command::consortium::trail::pages;
use medveil_incidents::{Case, Criterion, Progress};
use medveil_protocol::Event;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_words::words;

use super::{Play, RunArgs};

pub(super) fn play(play: &mut Play<'_>, object: &str, args: &RunArgs) -> Result<(), Failure> {
    let console = play.console;
    let (signer, genesis) = emergency::connect(&args.node, args.genesis.as_deref(), console)?;
    let object = emergency::object(play.drill.emergency, object, signer.chain(), console)?;
    let case = play.alarm(object, signer.state(console)?.organisation)?;
    let papers = Papers::new(play.papers.folder().to_owned());
    let mut responder =
        Responder::new(signer, Mode::Marked(case.drill_object()), &papers, console)?;
    responder.contain(&case, false)?;
    let steps = &responder.steps;
    let may = steps.iter().any(|step| step.remedy.contains() && step.progress == Progress::Would);
    play.judge(
        Criterion::Empowered,
        may && steps.iter().all(|step| step.progress != Progress::Refused),
    );
    if !play.as_json {
        print_steps(steps, true, console)?;
    }
    let findings = responder.follow_up(&case, &genesis, args.dir.as_deref())?;
    play.judge(Criterion::Readable, !findings.affected.data.incomplete);
    play.judge_notices(&findings)?;
    if let Some(count) = findings.listed {
        console.note(
            words!(
                "DRILL  the custodian can name {count} patients; no list was written",
                "演练  托管程序可列出 {count} 名患者；未写入名单"
            )
            .into_language(console.language()),
        );
    }
    play.judge_report(&findings, &genesis)?;
    if play.drill.answers > 0 {
        let answered = answers(play, responder.frontend.signing.signer.client(), &case)?;
        play.judge(Criterion::Answered, answered);
    }
    play.finish(&responder.frontend.signing.signer, &case, &genesis)
}

/// Waits until enough other organisations have put a note into the drill's audit log, or the time
/// is up.
fn answers(play: &Play<'_>, client: &Client, case: &Case) -> Result<bool, Failure> {
    let (console, object, needed) = (play.console, case.drill_object(), play.drill.answers);
    let command = format!(
        "medveil audit notarise {object} --step result --reason audit --details {}",
        case.digest()
    );
    console.note(
        words!(
            "DRILL  call other members as you would for a vote; {needed} must answer with:\
             \n  {command}",
            "演练  请按表决时的方式联系其他成员；须有 {needed} 家以下列命令响应：\n  {command}"
        )
        .into_language(console.language()),
    );
    let interrupted = interruptible();
    loop {
        let (notes, _) =
            pages::<Event>(client, &format!("/api/v1/events?object={object}"), 2000, console)?;
        let mut others: BTreeSet<String> =
            notes.iter().map(|note| text(note.organisation)).collect();
        others.remove(case.organisation.as_str());
        let is_over = play.alarm.elapsed().as_secs() >= play.drill.seconds.finished;
        if others.len() >= needed || is_over || interrupted.load(Ordering::SeqCst) {
            return Ok(others.len() >= needed);
        }
        std::thread::sleep(Duration::from_millis(500));
    }
}
