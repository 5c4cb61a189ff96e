//! A trial of terms that are not published yet: who would get what, what would be refused, and why.
//!
//! The ledger's own rules decide. In a rehearsal all owners have signed the contract, its committee
//! approves everything, and every member asks for everything.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_ledger::{
    AccountId, Action, ContractId, Digest, OrganisationId, Outcome, Refusal,
    action::{JobSubmit, RequestSubmit},
    answer_rules::FEWEST_TOGETHER,
    bounded::BoundedSet,
    state::{
        contract::Contract,
        exposure::{self, Exposure},
        organisation::Organisation,
        patient::{Enrolment, Patient},
        request::{Ask, Subject},
    },
    terms::Terms,
    vocabulary::Purpose,
};
use medveil_protocol::{List, Record};

use super::Draft;
use crate::{
    actor::Actor,
    names::Names,
    parts::{self, Tone},
    reasons::{explain, why},
    rehearsal::Rehearsal,
    visit::{Fault, Look, Visit},
    words,
};

/// A member that asks for a purpose, and the answer: `None` if it is granted.
struct Answer {
    member: String,
    purpose: Purpose,
    refusal: Option<Refusal>,
}

/// The result of a trial.
pub(super) struct Trial {
    pub(super) shown: Html,
    /// Whether the ledger would refuse the contract itself.
    pub(super) is_refused: bool,
}

/// The table of all members and purposes.
pub(super) async fn table(
    visit: &Visit,
    names: &Names,
    actor: &Actor,
    draft: &Draft,
    terms: &Terms,
    publish: Action,
) -> Result<Trial, Fault> {
    let told = |shown| Ok(Trial { shown, is_refused: false });
    let look = &**visit;
    let unknown = html! { p .notice { (look.say(
        "Your account cannot read everything that this preview needs.",
        "当前账户权限不足，无法预览。"
    )) } };
    let mut rehearsal = Rehearsal::begin(visit).await?;
    let Some(account) = actor.accounts.first() else { return told(unknown) };
    let Some(said) = rehearsal.act(visit, *account, publish).await? else { return told(unknown) };
    if let Outcome::Refused(refusal) = &said.outcome {
        let shown = html! { p .notice role="alert" {
            strong { (look.say("The ledger would refuse this contract. ", "账本将拒绝此合同。")) }
            (explain(look, names, refusal))
        } };
        return Ok(Trial { shown, is_refused: true });
    }
    rehearsal.apply(&said);
    let contract = draft.id();
    let settle = |contract: &mut Contract| {
        contract.awaiting.clear();
        contract.terms.approvals.needed = 0;
    };
    rehearsal.amend(visit, &contract, settle).await?;
    // Each patient decides alone on what is about one patient. This one has not decided yet.
    let patient = terms.is_about_one_patient().then(|| a_patient(&mut rehearsal, draft));
    let mut answers = Vec::new();
    for member in visit.get::<List<Record<Organisation>>>("members?limit=500").await?.items {
        let Ok(id) = member.id.parse::<OrganisationId>() else {
            continue;
        };
        let asker = rehearsal.stranger(id);
        // Whether another request of the member is under way says nothing about these terms.
        for dataset in terms.datasets.iter() {
            rehearsal.forget::<Exposure>(&exposure::id(id, *dataset));
        }
        for purpose in terms.purposes.iter().copied() {
            let ask = ask(contract, draft, terms, purpose, patient);
            let said = rehearsal.act(visit, asker, submission(draft, id, ask)).await?;
            let Some(said) = said else { return told(unknown) };
            let refusal = match said.outcome {
                Outcome::Applied => None,
                Outcome::Refused(refusal) => Some(refusal),
            };
            answers.push(Answer { member: id.to_string(), purpose, refusal });
        }
    }
    told(show(look, names, terms, &answers))
}

/// An application, or a query to one dataset of each other hospital.
fn submission(draft: &Draft, member: OrganisationId, ask: Ask) -> Action {
    if !draft.is_for_queries {
        return RequestSubmit { ask }.into();
    }
    let others = draft.datasets.iter().filter(|dataset| dataset.owner != member);
    let by_owner: BTreeMap<_, _> = others.map(|dataset| (dataset.owner, dataset.id)).collect();
    let count = if by_owner.len() < usize::from(FEWEST_TOGETHER) { 1 } else { by_owner.len() };
    let datasets = BoundedSet::new(by_owner.into_values().take(count)).unwrap_or(ask.datasets);
    let ask = Ask { datasets, query: JobSubmit::query(""), ..ask };
    JobSubmit { ask, question: String::new(), reader: Digest([1; 32]) }.into()
}

/// A patient of the first dataset's hospital, without any consent.
fn a_patient(rehearsal: &mut Rehearsal, draft: &Draft) -> AccountId {
    let patient = AccountId([1; 32]);
    let hospital = draft.datasets.first().map_or(draft.publisher, |dataset| dataset.owner);
    rehearsal.invent(
        &patient,
        Patient {
            organisation: hospital,
            enrolment: Enrolment::Enrolled,
            guardians: BoundedSet::new([]).expect("no guardians are allowed"),
            recovery: None,
            consents: 0,
            open: Default::default(),
            requests: Default::default(),
        },
    );
    patient
}

/// A request for everything that the contract gives, with all that it asks for in return.
fn ask(
    contract: ContractId,
    draft: &Draft,
    terms: &Terms,
    purpose: Purpose,
    patient: Option<AccountId>,
) -> Ask {
    let undertakings = terms.conditions.iter().copied().filter(|it| it.is_undertaken());
    let datasets = match patient {
        Some(_) => BoundedSet::new(draft.datasets.iter().take(1).map(|it| it.id)),
        None => BoundedSet::new(terms.datasets.iter().copied()),
    };
    Ask {
        contract,
        revision: draft.revision(),
        datasets: datasets.expect("a contract has datasets"),
        purposes: BoundedSet::new([purpose]).expect("one purpose can be asked for"),
        classes: terms.classes.clone(),
        commercial: purpose.is_commercial(),
        undertakings: BoundedSet::new(undertakings).expect("a contract has as many at most"),
        ethics: Some(Digest([1; 32])),
        abroad: None,
        subject: match patient {
            Some(patient) => Subject::Patient { patient, salt: None },
            None => Subject::Cohort,
        },
        query: Digest([1; 32]),
        epsilon: terms.epsilon.per_request,
    }
}

fn show(look: &Look, names: &Names, terms: &Terms, answers: &[Answer]) -> Html {
    let columns = [
        (look.say("Organisation", "机构"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Outcome", "结果"), false),
        (look.say("Reason", "原因"), false),
    ];
    let rows = rows(answers).into_iter().map(|(members, purposes, refusal)| {
        let purposes = purposes.iter().map(|it| words::purpose(look, it.name()));
        let (answer, why) = answer(look, names, terms, refusal, members.len());
        vec![
            html! {
                span {
                    @for (at, member) in members.iter().enumerate() {
                        @if at > 0 { (look.say(", ", "、")) } bdi { (names.of(member)) }
                    }
                }
            },
            html! { (purposes.collect::<Vec<_>>().join(look.say(", ", "、"))) },
            answer,
            html! { span { (why) } },
        ]
    });
    let title = look.say("Who gets access", "适用机构");
    html! {
        section #trial {
            h2 { (title) }
            p { (look.say(
                "The outcome if each member applied today with ethics approval, once all data \
                 owners have signed.",
                "假设各数据方均已会签，各成员今天持伦理批件申请，结果如下。"
            )) }
            (parts::table(look, title, &columns, rows))
        }
    }
}

fn answer(
    look: &Look,
    names: &Names,
    terms: &Terms,
    refusal: Option<&Refusal>,
    members: usize,
) -> (Html, Html) {
    let needed = terms.approvals.needed;
    match refusal {
        None if needed > 0 => (
            parts::mark(Tone::Good, look.say("needs approval", "须经审批")),
            html! { (look.say("Approvals needed: ", "所需赞成票：")) (needed) },
        ),
        None => (
            parts::mark(Tone::Good, look.say("approved", "自动批准")),
            html! { (look.say("The terms allow it.", "条款允许。")) },
        ),
        Some(refusal) if refusal.name == "decision.no_consent" => (
            parts::mark(Tone::Waiting, look.say("if the patient agrees", "须患者授权")),
            html! { (look.say("Each patient decides.", "由每位患者决定。")) },
        ),
        Some(refusal) => (
            parts::mark(Tone::Bad, look.say("not eligible", "不符合条件")),
            // The sentence with its values is about one member.
            if refusal.name == "decision.recipient" && members > 1 {
                html! {
                    (look.say(
                        "The contract does not list them as recipients.",
                        "不在合同规定的使用方范围内。"
                    ))
                }
            } else {
                why(look, names, refusal)
            },
        ),
    }
}

/// Members and purposes with the same answer.
type Row<'a> = (Vec<&'a str>, Vec<Purpose>, Option<&'a Refusal>);

/// Purposes with the same answer to a member.
type Same<'a> = (Vec<Purpose>, Option<&'a Refusal>);

/// Puts purposes and members with the same answer into one row. What is granted comes first.
fn rows(answers: &[Answer]) -> Vec<Row<'_>> {
    // The requester's identity is not part of the reason.
    let reason = |refusal: &Refusal| {
        let own = ["organisation", "role"];
        let is_recipient = refusal.name == "decision.recipient";
        let facts =
            refusal.facts.iter().filter(|fact| !(is_recipient && own.contains(&&*fact.name)));
        let facts: String = facts.map(|fact| format!("{}={} ", fact.name, fact.value)).collect();
        format!("{} {facts}", refusal.name)
    };
    let mut of_member: BTreeMap<(&str, String), Same<'_>> = BTreeMap::new();
    for Answer { member, purpose, refusal } in answers {
        let key = (member.as_str(), refusal.as_ref().map(reason).unwrap_or_default());
        of_member.entry(key).or_insert((Vec::new(), refusal.as_ref())).0.push(*purpose);
    }
    let mut rows: BTreeMap<(String, Vec<Purpose>), Row<'_>> = BTreeMap::new();
    for ((member, reason), (purposes, refusal)) in of_member {
        let row = rows.entry((reason, purposes.clone())).or_insert((Vec::new(), purposes, refusal));
        row.0.push(member);
    }
    rows.into_values().collect()
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{refusal::fact, role::Role};

    use super::*;

    #[test]
    fn equal_answers_share_a_row_and_grants_come_first() {
        let refusal = |member: &str| Refusal {
            name: "decision.recipient".into(),
            facts: vec![fact("organisation", member.to_owned()), fact("role", Role::Insurer)],
        };
        let answer = |member: &str, purpose, is_granted: bool| Answer {
            member: member.to_owned(),
            purpose,
            refusal: (!is_granted).then(|| refusal(member)),
        };
        let answers = [
            answer("a", Purpose::Claims, false),
            answer("b", Purpose::Claims, false),
            answer("c", Purpose::Claims, true),
            answer("c", Purpose::Actuarial, true),
        ];
        let rows = rows(&answers);
        assert_eq!(rows.len(), 2);
        assert_eq!((&rows[0].0, rows[0].1.len()), (&vec!["c"], 2));
        assert_eq!(rows[1].0, ["a", "b"]);
    }
}
