//! A drill on a consortium of its own. The response is the real one, and the drill plays everybody
//! else: the voters, the publisher, the researcher and the thief.

use std::time::Duration;

use medveil_commands::command::consortium::emergency::papers::Papers;
use medveil_commands::command::consortium::emergency::print_steps;
use medveil_commands::command::consortium::emergency::responder::{Mode, Responder};
use medveil_commands::command::consortium::output::get;
use medveil_incidents::{Case, Criterion, Emergency, Impact, Progress, Remedy, Step};
use medveil_ledger::action::{ContractSetStanding, DestructionAttest, GovernanceVote};
use medveil_ledger::state::contract::Standing;
use medveil_ledger::{Digest, ObjectRef};
use medveil_protocol::{Attestation, List, ProposalRecord};
use medveil_response::drill_note;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::Play;
use super::scene::{MEMBERS, OWNER, RECIPIENT, REGULATOR, Stage, Used, name};

/// The time after the limit during which the drill goes on, in seconds. What is late counts half.
const GRACE: u64 = 240;

pub(super) fn play(play: &mut Play<'_>) -> Result<(), Failure> {
    let console = play.console;
    let folder =
        tempfile::Builder::new().prefix("medveil-drill-").tempdir().map_err(Failure::unusable)?;
    console.note(console.text(
        "five nodes start, and two releases of synthetic patients are made ...",
        "五个节点正在启动，并生成两份合成患者数据的发布……",
    ));
    let mut stage = Stage::start(folder.path(), play.drill.patients, console)?;
    let [planted, bystander] = stage.plant()?;
    let (object, member) = match play.drill.emergency {
        Emergency::StolenKey => (ObjectRef::account(planted.user.account()), RECIPIENT),
        Emergency::BreachedMember => (ObjectRef::organisation(name(RECIPIENT)), REGULATOR),
        Emergency::LeakedRelease => (ObjectRef::release(planted.release), OWNER),
        Emergency::FaultyContract => (ObjectRef::contract(planted.contract), OWNER),
    };
    let case = play.alarm(object, name(member))?;
    let papers = Papers::new(play.papers.folder().to_owned());
    let respond = |stage: &Stage<'_>, mode| {
        let mut responder = Responder::new(stage.administrator(member)?, mode, &papers, console)?;
        responder.contain(&case, false).map(|()| responder)
    };

    let first = respond(&stage, Mode::Real)?;
    if !play.as_json {
        print_steps(&first.steps, true, console)?;
    }
    let mut is_judged = judge_containment(play, &first.steps, &planted, &bystander)?;
    let owner = stage.folder(OWNER);
    let findings = first.follow_up(&case, &stage.genesis, Some(&owner))?;
    let affected = &findings.affected;
    let is_planted = affected.data.releases.iter().map(|found| found.release).eq([planted.release]);
    // The custodian also names the patients whose records the plan has suppressed.
    let is_named = (1..=findings.listed.unwrap_or(0) as u64).contains(&affected.at_least());
    play.judge(Criterion::Found, is_planted && is_named && !affected.data.incomplete);
    play.judge_notices(&findings)?;

    let is_finished = loop {
        stage.check()?;
        let steps = respond(&stage, Mode::Look)?.steps.clone();
        is_judged = is_judged || judge_containment(play, &steps, &planted, &bystander)?;
        match steps.iter().find(|step| !step.progress.is_done()) {
            None => break true,
            Some(_) if play.alarm.elapsed().as_secs() > play.drill.seconds.finished + GRACE => {
                break false;
            }
            Some(step) if step.progress != Progress::Waits => break false,
            Some(step) => others_act(&stage, step, &case, &planted, &papers, console)?,
        }
    };
    if !is_judged {
        play.judge(Criterion::Contained, false);
    }
    let is_finished = is_finished && protect(play, &mut stage, &case, &first, affected)?;
    play.judge(Criterion::Finished, is_finished);

    let second = respond(&stage, Mode::Real)?;
    play.judge(
        Criterion::Repeatable,
        second.frontend.signing.signed == 0 && second.incident == first.incident,
    );
    play.judge_report(&second.follow_up(&case, &stage.genesis, Some(&owner))?, &stage.genesis)?;
    // It is the key to nothing once the nodes are gone.
    let _ = std::fs::remove_file(papers.key_file());
    play.finish(&second.frontend.signing.signer, &case, &stage.genesis)
}

/// Once the response says that the harm is stopped, tries it: the planted access must be refused,
/// and the bystander's granted. Returns whether it was tried.
fn judge_containment(
    play: &mut Play<'_>,
    steps: &[Step],
    planted: &Used,
    bystander: &Used,
) -> Result<bool, Failure> {
    if !steps.iter().any(|step| step.remedy.contains() && step.progress.is_done()) {
        return Ok(false);
    }
    let met = planted.access(play.console)?.is_some() && bystander.access(play.console)?.is_none();
    play.judge(Criterion::Contained, met);
    Ok(true)
}

/// The owner tells its patients, and waits for its custodian to seal again what a thief could open.
/// Returns whether that was done in time.
fn protect(
    play: &Play<'_>,
    stage: &mut Stage<'_>,
    case: &Case,
    first: &Responder<'_>,
    affected: &Impact,
) -> Result<bool, Failure> {
    let papers = Papers::new(play.papers.folder().join("owner"));
    let mut owner = Responder::new(stage.administrator(OWNER)?, Mode::Real, &papers, play.console)?;
    owner.incident = first.incident;
    loop {
        stage.check()?;
        owner.steps.clear();
        owner.reseal(case, affected)?;
        owner.notify(affected)?;
        let is_done = owner.steps.iter().all(|step| step.progress.is_done());
        let is_late = play.alarm.elapsed().as_secs() > play.drill.seconds.finished + GRACE;
        if is_done || is_late || owner.steps.iter().any(|step| step.progress == Progress::Refused) {
            if !play.as_json {
                print_steps(&owner.steps, true, play.console)?;
            }
            return Ok(is_done);
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Does a little of what a step waits for.
fn others_act(
    stage: &Stage<'_>,
    step: &Step,
    case: &Case,
    planted: &Used,
    papers: &Papers,
    console: &Console,
) -> Result<(), Failure> {
    let note = drill_note(case.drill_object(), Digest([0; 32]));
    let owner = stage.administrator(OWNER)?;
    match (step.proposal, step.remedy, papers.key(console)?) {
        (Some(proposal), ..) => {
            let found = get::<ProposalRecord>(
                owner.client(),
                &format!("/api/v1/proposals/{proposal}"),
                console,
            )?;
            let votes = found.value.votes;
            let is_silent = |member: &usize| {
                *member != RECIPIENT
                    && votes.iter().all(|vote| vote.organisation.as_str() != MEMBERS[*member].0)
            };
            let voter = (0..MEMBERS.len()).find(is_silent).unwrap_or(RECIPIENT);
            stage.administrator(voter)?.act(GovernanceVote { proposal, approve: true }, console)?;
        }
        (_, Remedy::HandOverKey, Some(key)) => {
            stage
                .signer(RECIPIENT, key.signing_key(), planted.user.account())?
                .act(note, console)?;
        }
        (_, Remedy::CorrectContract, _) => {
            let close =
                ContractSetStanding { contract: planted.contract, standing: Standing::Closed };
            owner.act(close, console)?;
        }
        (_, Remedy::Attest, _) if !has_recipient_attested(stage, case.object, console)? => {
            let attest = DestructionAttest { object: case.object };
            stage.administrator(RECIPIENT)?.act(attest, console)?;
        }
        // Epochs and ceremonies count in blocks, and an idle chain makes few.
        (_, Remedy::Reshare, _) => drop(owner.act(note, console)?),
        _ => std::thread::sleep(Duration::from_millis(200)),
    }
    Ok(())
}

/// Whether a person of the recipient has attested a destruction. Its node speaks only for itself.
fn has_recipient_attested(
    stage: &Stage<'_>,
    object: ObjectRef,
    console: &Console,
) -> Result<bool, Failure> {
    let path = format!("/api/v1/destructions/{object}/attestations");
    let all = get::<List<Attestation>>(stage.administrator(OWNER)?.client(), &path, console)?;
    Ok(all.items.iter().any(|one| one.is_by_person_of(name(RECIPIENT))))
}
