//! The map of flows: senders on the left, recipients on the right, and a line for each flow.
//!
//! The names are HTML, so that they wrap and keep their size on a phone. Only the lines are SVG,
//! and stretch between them.

use std::{cmp::Reverse, collections::BTreeMap};

use maud::{Html, html};
use medveil_ledger::OrganisationId;
use medveil_protocol::{Activity, CountRange, DataFlow};

use super::{Scope, count, title};
use crate::{names::Names, visit::Look};

pub(super) fn picture(look: &Look, scope: &Scope, names: &Names, flows: &[DataFlow]) -> Html {
    if flows.is_empty() {
        return html! { p .empty { (look.say("No data were shared.", "期间没有数据共享。")) } };
    }
    let senders = Side::new(flows, |flow| flow.sender);
    let recipients = Side::new(flows, |flow| flow.recipient);
    let rows = senders.rows().max(recipients.rows());
    let mut lines = BTreeMap::<_, Vec<&DataFlow>>::new();
    for flow in flows {
        let key = (senders.row(flow.sender), recipients.row(flow.recipient), flow.activity);
        lines.entry(key).or_default().push(flow);
    }
    let total = |flows: &[&DataFlow]| flows.iter().map(|flow| flow.count).sum::<CountRange>();
    let largest = lines.values().map(|flows| total(flows).least).max().unwrap_or(1).max(4);
    let mut lines = Vec::from_iter(lines);
    // Thin lines are drawn last, so that none is hidden.
    lines.sort_by_key(|(_, flows)| Reverse(total(flows).least));
    let (all_lines, mut drawn) = (lines.len(), BTreeMap::<Activity, usize>::new());
    lines.retain(|((_, _, activity), _)| {
        let drawn = drawn.entry(*activity).or_default();
        *drawn += 1;
        *drawn <= LINES
    });
    let describe = |flows: &[&DataFlow]| {
        let what = format!("{} {}", title(look, flows[0].activity), count(total(flows)));
        let [flow] = flows else { return what };
        let [from, to] = [&flow.sender, &flow.recipient].map(|id| names.of(id.as_str()));
        format!("{from} → {to}: {what}")
    };
    let shown =
        || Activity::ALL.iter().filter(|kind| flows.iter().any(|flow| flow.activity == **kind));
    html! {
        figure .panel.flows {
            div .sides {
                span { (look.say("Senders", "提供方")) } span { (look.say("Recipients", "接收方")) }
            }
            div .map {
                (senders.list(look, scope, names))
                div {
                    svg viewBox={ "0 0 100 " (rows * ROW) } preserveAspectRatio="none"
                        aria-hidden="true" {
                        @for ((from, to, activity), flows) in &lines {
                            @let share = total(flows).least as f64 / largest as f64;
                            @let start = senders.y(*from, rows, *activity);
                            @let end = recipients.y(*to, rows, *activity);
                            a tabindex="-1" href=(match flows[..] {
                                [flow] => scope.evidence_of(flow),
                                _ => scope.evidence(*activity),
                            }) {
                                path class=(activity.name())
                                    stroke-width=(format!("{:.1}", 1.0 + 8.0 * share.sqrt()))
                                    d={ "M0 " (start) "C50 " (start) " 50 " (end) " 100 " (end) } {
                                    title { (describe(flows)) }
                                }
                            }
                        }
                    }
                }
                (recipients.list(look, scope, names))
            }
            figcaption {
                @for activity in shown() {
                    span {
                        svg viewBox="0 0 28 8" aria-hidden="true" {
                            path class=(activity.name()) stroke-width="4" d="M0 4H28" {}
                        }
                        (title(look, *activity))
                    }
                }
                span { (look.say("A wider line means more.", "线越粗，次数越多。")) }
                @if lines.len() < all_lines {
                    span { (look.say(
                        "Only the largest flows are drawn. Choose a member to see its own.",
                        "图中只画出次数最多的流向，点击成员可查看其全部流向。"
                    )) }
                }
                ul .unseen {
                    @for flow in flows.iter().take(MEMBERS) { li { (describe(&[flow])) } }
                }
            }
        }
    }
}

/// The senders or the recipients, the busiest first. The last row may stand for all others.
struct Side {
    members: Vec<OrganisationId>,
    others: usize,
}

impl Side {
    fn new(flows: &[DataFlow], member: impl Fn(&DataFlow) -> OrganisationId) -> Self {
        let mut totals = BTreeMap::<OrganisationId, u64>::new();
        for flow in flows {
            *totals.entry(member(flow)).or_default() += flow.count.least;
        }
        let mut members = Vec::from_iter(totals.keys().copied());
        members.sort_by_key(|id| Reverse(totals[id]));
        if members.len() > MEMBERS {
            members.truncate(MEMBERS - 1);
        }
        Self { others: totals.len() - members.len(), members }
    }

    fn rows(&self) -> usize {
        self.members.len() + usize::from(self.others > 0)
    }

    fn row(&self, id: OrganisationId) -> usize {
        self.members.iter().position(|member| *member == id).unwrap_or(self.members.len())
    }

    /// Where a line meets a row. The shorter side is centred, and each activity has its own lane.
    fn y(&self, row: usize, rows: usize, activity: Activity) -> usize {
        let lane = match activity {
            Activity::Release => 12,
            Activity::Answer => 20,
            _ => 28,
        };
        (rows - self.rows()) * ROW / 2 + row * ROW + lane
    }

    fn list(&self, look: &Look, scope: &Scope, names: &Names) -> Html {
        html! {
            ul {
                @for id in self.members.iter().map(OrganisationId::as_str) {
                    li { a href=(scope.overview_of(Some(id))) title=(names.of(id)) {
                        bdi { (names.of(id)) }
                    } }
                }
                @if self.others > 0 {
                    li { span { bdi {
                        (look.say("", "其他 ")) (self.others) (look.say(" others", " 家"))
                    } } }
                }
            }
        }
    }
}

/// The most rows on a side.
const MEMBERS: usize = 8;
/// The most lines of an activity. That is enough for all flows of one member.
const LINES: usize = 2 * MEMBERS;
/// The height of a row, in the units of the picture.
const ROW: usize = 40;

#[cfg(test)]
mod tests {
    use medveil_protocol::build;

    use super::*;

    #[test]
    fn fifty_members_fit_into_eight_rows() {
        let member = |number: u64| OrganisationId::new(&format!("member-{number}")).unwrap();
        let flows = Vec::from_iter((0..2500).map(|pair| {
            let (activity, sender, recipient) =
                (Activity::Release, member(pair / 50), member(pair % 50));
            build!(DataFlow {
                activity,
                sender,
                recipient,
                count: activity.protect(pair + 1),
                latest: None
            })
        }));
        let look = crate::visit::tests::look();
        let map = picture(&look, &Scope::default(), &Names::default(), &flows).into_string();
        assert_eq!((map.matches("43 others").count(), map.matches("C50").count()), (2, LINES));
    }
}
