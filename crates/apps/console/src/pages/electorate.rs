//! The members that vote on the consortium's measures, and how many votes a measure needs.

use maud::{Html, html};
use medveil_ledger::{
    OrganisationId, Text,
    measure::Class,
    state::{
        charter::{Charter, Thresholds},
        validators::{Roster, ValidatorSet},
    },
};
use medveil_protocol::Record;

use crate::{
    actor::{self, Actor},
    records,
    visit::{Fault, Look, Visit},
};

/// The members that have a vote now (GOV-2).
pub(super) struct Electorate {
    pub(super) voters: Vec<String>,
    /// Unknown to visitors who may not read the state.
    thresholds: Option<Thresholds>,
}

impl Electorate {
    pub(super) async fn find(visit: &Visit) -> Result<Self, Fault> {
        let (validators, roster, charter) = futures::try_join!(
            visit.get::<Record<ValidatorSet>>("validators/current"),
            records::latest::<Roster>(visit, &()),
            records::latest::<Charter>(visit, &()),
        )?;
        let seats = validators.value.validators.iter();
        let names = seats.map(|seat| seat.organisation.as_str());
        // A member that has lost its seat by a vote has no vote any more, although its validator
        // goes on until the epoch ends.
        let has_seat = |name: &&str| match (&roster, OrganisationId::new(name)) {
            (Some(roster), Ok(id)) => roster.seats.contains_key(&id),
            _ => true,
        };
        let mut voters: Vec<String> = names.filter(has_seat).map(str::to_owned).collect();
        voters.sort_unstable();
        Ok(Self { voters, thresholds: charter.map(|charter| charter.thresholds) })
    }

    /// The number of votes that a measure of a class needs (GOV-8).
    pub(super) fn needed(&self, class: Class) -> Option<u64> {
        let thresholds = self.thresholds.as_ref()?;
        let threshold = match class {
            Class::Membership => thresholds.membership,
            Class::Parameters => thresholds.parameters,
            Class::Freeze => thresholds.freeze,
            Class::Unfreeze => thresholds.unfreeze,
        };
        Some(threshold.needed(self.voters.len() as u64))
    }

    /// Tells a proposer what their signature does.
    pub(super) fn explain(&self, look: &Look, class: Class) -> Html {
        let voters = self.voters.len();
        html! { p {
            (look.say(
                "Your signature is the first vote in favour, and cannot be withdrawn. ",
                "签署即提出议案并投出第一张赞成票，不可撤回。"
            ))
            @if let Some(needed) = self.needed(class) {
                (look.say(
                    &format!("The proposal takes effect with {needed} of {voters} votes."),
                    &format!("{voters} 家成员中有 {needed} 家赞成即生效。")
                ))
            }
        } }
    }

    /// Whether the visitor's organisation has a vote.
    pub(super) fn has_vote(&self, actor: &Actor) -> bool {
        self.voters.iter().any(|voter| *voter == actor.organisation.as_str())
    }

    /// The account that votes for its organisation. It signs `action`.
    pub(super) async fn voter(&self, visit: &Visit, action: &str) -> Result<Actor, Fault> {
        let actor = Actor::for_action(visit, action).await?;
        if self.has_vote(&actor) {
            return Ok(actor);
        }
        let member = actor.organisation;
        let title = Text {
            en: format!("{member} has no vote: only members with a validator have one"),
            zh: format!("{member} 没有表决权：仅拥有验证者席位的成员可表决"),
        };
        Err(actor::refused(visit, "governance.no_vote", title))
    }
}
