//! Votes: what members propose, what it would change, and who has voted.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    Measure, OrganisationId,
    action::GovernanceVote,
    state::proposal::{Ballot, Outcome, Proposal},
};
use medveil_protocol::{List, ProposalRecord, Record};

use super::{block_time, changes, details, electorate::Electorate, ledger::evidence};
use crate::{
    Console,
    actor::Actor,
    form::Form,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/proposals", get(proposals))
        .route("/proposals/{id}", get(proposal))
        .route("/proposals/{id}/vote", post(vote).get(back))
}

/// The open proposals among the newest 200.
pub(super) async fn open(visit: &Visit) -> Result<Vec<Record<Proposal>>, Fault> {
    let height = visit.tip().await?.1.height;
    let mut all = visit.get::<List<Record<Proposal>>>("proposals?limit=200").await?.items;
    all.retain(|proposal| proposal.value.status(height) == "open");
    Ok(all)
}

/// A label for the status of a proposal.
fn outcome(look: &Look, status: &str) -> Html {
    match status {
        "enacted" => parts::mark(Tone::Good, look.say("enacted", "已生效")),
        "rejected" => parts::mark(Tone::Bad, look.say("rejected", "已否决")),
        "failed" => parts::mark(Tone::Bad, look.say("could not be enacted", "无法执行")),
        "expired" => parts::mark(Tone::Plain, look.say("expired", "已过期")),
        _ => parts::mark(Tone::Waiting, look.say("open", "表决中")),
    }
}

/// The height before the decision; `None` if there is none yet.
fn decided(value: &Proposal) -> Option<u64> {
    match value.outcome {
        Outcome::Open => None,
        Outcome::Enacted { height }
        | Outcome::Failed { height, .. }
        | Outcome::Rejected { height } => Some(height.saturating_sub(1)),
    }
}

/// Whether a member has not voted on a proposal yet.
fn lacks(value: &Proposal, voter: Option<&Actor>) -> bool {
    voter.is_some_and(|voter| value.ballot(voter.organisation).is_none())
}

async fn proposals(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let (list, node, names, electorate, actor) = futures::try_join!(
        visit.get::<List<Record<Proposal>>>(format!(
            "proposals?limit=50{}",
            cursor.unwrap_or_default()
        )),
        visit.status(),
        Names::ask(&visit),
        Electorate::find(&visit),
        Actor::find(&visit, ""),
    )?;
    let voter = actor.filter(|actor| electorate.has_vote(actor));
    let height = node.tip.map_or(0, |tip| tip.height);
    let look = &*visit;
    let columns = [
        (look.say("Number", "编号"), true),
        (look.say("Subject", "事项"), false),
        (look.say("Proposed by", "提出机构"), false),
        (look.say("Votes", "表决"), false),
        (look.say("Outcome", "结果"), false),
    ];
    let rows = list.items.iter().map(|item| {
        let (id, value) = (item.id.clone(), &item.value);
        let title = changes::title(look, &value.measure);
        let count =
            |approve: bool| value.votes.iter().filter(|vote| vote.approve == approve).count();
        vec![
            html! { (id) },
            html! { a href={ "/proposals/" (part(&id)) } { (title) } },
            names.link(value.organisation),
            html! {
                (count(true)) " " (look.say("for", "赞成")) ", " (count(false)) " "
                (look.say("against", "反对"))
            },
            html! {
                (outcome(look, value.status(height)))
                @if value.status(height) == "open" && lacks(value, voter.as_ref()) {
                    " " strong { (look.say("awaiting your vote", "待您表决")) }
                }
            },
        ]
    });
    let title = look.say("Proposals", "议案");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "New members, parameters and freezes need the votes of several members.",
                "接纳成员、更改参数及冻结均须多个成员表决通过。"
            ))
        }
        (super::members::admission_link(look))
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn proposal(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, names, electorate, actor) = futures::try_join!(
        visit.get::<ProposalRecord>(format!("proposals/{}", part(&id))),
        Names::ask(&visit),
        Electorate::find(&visit),
        Actor::find(&visit, ""),
    )?;
    let value = &found.value;
    let measure = &value.measure;
    let changes = changes::of(&visit, &names, measure, decided(value)).await?;
    let look = &*visit;
    let title = changes::title(look, measure);
    let status = found.extra.status.as_str();
    let columns = [
        (look.say("Member", "成员"), false),
        (look.say("Vote", "表决"), false),
        (look.say("Time", "时间"), false),
    ];
    let deadline = match found.extra.until_ms {
        Some(until_ms) => parts::time(until_ms),
        None => block_time::deadline(&visit, value.expires).await?,
    };
    let mut votes = Vec::new();
    for vote in value.votes.iter() {
        let time = parts::time(block_time::past(&visit, vote.height).await);
        votes.push(vec![names.link(vote.organisation), opinion(look, vote), time]);
    }
    Ok(visit.page(look.say("Proposal", "议案")).body(html! {
        p .kicker { (look.say("Proposal", "议案")) " " (id) " · " (names.link(value.organisation)) }
        h1 { (title) }
        p { (outcome(look, status)) }
        h2 { (look.say("What changes", "变更内容")) }
        (changes::table(look, changes))
        @if let Some(grounds) = changes::grounds(measure) {
            p {
                (look.say("Reason: ", "理由：")) (changes::cause(look, grounds.cause))
                @if grounds.details != details::none() {
                    " · " span title=(grounds.details) {
                        (look.say("the proposer holds a supporting document", "提案方持有佐证材料"))
                    }
                }
            }
        }
        @if let Outcome::Failed { reason, .. } = &value.outcome {
            p .wrong { (crate::words::reason(look, &reason.name)) }
        }
        @if status == "open" {
            h2 { (look.say("Progress", "表决进度")) }
            (missing(look, &names, &electorate, measure, value))
            p { (look.say("Voting closes ", "表决截止：")) (deadline) }
            (ballot(look, &names, actor.as_ref(), &id, value))
        }
        h2 { (look.say("Votes", "表决")) }
        (parts::table(look, look.say("Votes", "表决"), &columns, votes))
        (evidence(look, &format!("/api/v1/proposals/{}", part(&id))))
    }))
}

fn opinion(look: &Look, vote: &Ballot) -> Html {
    if vote.approve {
        parts::mark(Tone::Good, look.say("for", "赞成"))
    } else {
        parts::mark(Tone::Bad, look.say("against", "反对"))
    }
}

/// The votes that decide a proposal, one way or the other (GOV-6).
struct Missing {
    /// So many more votes for it carry it out.
    approvals: u64,
    /// So many more votes against it reject it.
    rejections: u64,
}

impl Missing {
    fn new(voters: u64, needed: u64, approved: u64, rejected: u64) -> Self {
        Self {
            approvals: needed.saturating_sub(approved),
            rejections: (voters + 1).saturating_sub(needed + rejected),
        }
    }
}

/// The votes that a decision still needs, and the members that can cast them.
fn missing(
    look: &Look,
    names: &Names,
    electorate: &Electorate,
    measure: &Measure,
    value: &Proposal,
) -> Html {
    // Only those count that have a vote now.
    let cast = |voter: &String| value.votes.iter().find(|vote| vote.organisation.as_str() == voter);
    let count = |approve: bool| {
        let votes = electorate.voters.iter().filter_map(cast);
        votes.filter(|vote| vote.approve == approve).count() as u64
    };
    let waiting: Vec<OrganisationId> = electorate
        .voters
        .iter()
        .filter(|voter| cast(voter).is_none())
        .filter_map(|voter| voter.parse().ok())
        .collect();
    let needed = electorate.needed(measure.class());
    html! {
        @if let Some(needed) = needed {
            @let voters = electorate.voters.len() as u64;
            @let missing = Missing::new(voters, needed, count(true), count(false));
            @let (approvals, rejections) = (missing.approvals, missing.rejections);
            p .sentence { (look.say(
                &format!(
                    "It needs {needed} of {voters} votes. It passes with {approvals} more in \
                     favour, and fails with {rejections} more against."
                ),
                &format!(
                    "共 {voters} 票，须 {needed} 票赞成。再获 {approvals} 票赞成即通过，\
                     再有 {rejections} 票反对即否决。"
                )
            )) }
        }
        p { (look.say("Yet to vote: ", "尚未表决：")) (names.links(&waiting)) }
    }
}

/// The way to vote, or how the visitor's organisation has voted.
fn ballot(look: &Look, names: &Names, actor: Option<&Actor>, id: &str, value: &Proposal) -> Html {
    let own = actor.and_then(|actor| value.ballot(actor.organisation));
    html! {
        @if let (Some(actor), Some(vote)) = (actor, own) {
            p {
                bdi { (names.of(actor.organisation.as_str())) }
                (look.say(" has voted: ", " 已表决："))
                (opinion(look, vote))
            }
        } @else {
            form .choices method="post" action={ "/proposals/" (part(id)) "/vote" } {
                button name="approve" value="yes" { (look.say("Vote in favour", "投赞成票")) }
                button .danger name="approve" value="no" { (look.say("Vote against", "投反对票")) }
            }
            p .note { (look.say(
                "Each member has one vote, cast by an administrator.",
                "每家成员一票，由管理员投出。"
            )) }
        }
    }
}

/// Asks for the signature that casts a vote.
async fn vote(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    let (found, names, electorate) = futures::try_join!(
        visit.get::<ProposalRecord>(format!("proposals/{}", part(&id))),
        Names::ask(&visit),
        Electorate::find(&visit),
    )?;
    let actor = electorate.voter(&visit, "governance.vote").await?;
    let value = &found.value;
    let measure = &value.measure;
    let changes = changes::of(&visit, &names, measure, decided(value)).await?;
    let approve = form.get("approve") == "yes";
    let look = &*visit;
    let asked = Asked {
        title: match approve {
            true => look.say("Vote in favour", "投赞成票"),
            false => look.say("Vote against", "投反对票"),
        },
        words: html! {
            p .sentence {
                bdi { (names.of(actor.organisation.as_str())) }
                @if approve { (look.say(" votes in favour: ", " 赞成：")) }
                @else { (look.say(" votes against: ", " 反对：")) }
                (changes::title(look, measure))
            }
            (changes::table(look, changes))
            ul .notes {
                li {
                    (look.say(
                        "If yours is the deciding vote, the result takes effect at once.",
                        "票数一旦达到要求，结果立即生效。"
                    ))
                }
                li { (look.say("Every member sees how you vote.", "所有成员均可看到您的表决。")) }
                li {
                    (look.say(
                        "You cannot change your vote.",
                        "投票后不可更改。"
                    ))
                }
            }
        },
        signers: actor.accounts,
        back: format!("/proposals/{}", part(&id)),
        at_once: false,
    };
    let proposal = id.parse().map_err(|_| unreadable(&visit))?;
    signing::ask(&visit, GovernanceVote { proposal, approve }, asked).await
}

/// Leads back to the proposal, for a visitor who has signed in on the way.
async fn back(visit: Visit, Path(id): Path<String>) -> Response {
    signing::leave(&visit, &format!("/proposals/{}", part(&id)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vote_is_decided_as_the_ledger_decides_it() {
        let missing = |approved, rejected| {
            let Missing { approvals, rejections } = Missing::new(7, 4, approved, rejected);
            (approvals, rejections)
        };
        assert_eq!(missing(1, 0), (3, 4));
        // Of 7 voters, 4 against it leave 3, which are too few.
        assert_eq!(missing(3, 3), (1, 1));
    }
}
