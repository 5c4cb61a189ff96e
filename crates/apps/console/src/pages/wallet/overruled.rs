//! Permissions without effect, because the patient forbids the same in another decision. A denial
//! always wins, whichever came first.

use maud::{Markup, html};
use medveil_ledger::vocabulary::{Effect, Provision, Purpose, Purposes, provision::is_narrower};

use super::{
    Given, Patient,
    phrases::{self, join},
    uses::number,
};
use crate::visit::Look;

/// The notice beside permissions that have no effect now.
pub(super) fn note(
    look: &Look,
    patient: &Patient,
    provisions: &[Provision],
    now_ms: u64,
) -> Markup {
    let permits = provisions.iter().filter(|provision| provision.effect == Effect::Permit);
    html! {
        @for permit in permits {
            @let (purposes, denials) = overruled(permit, &patient.consents, now_ms);
            @if !purposes.is_empty() {
                p .notice {
                    strong {
                        @if purposes.len() == permit.purposes.len() {
                            (look.say("This consent has no effect. ", "此授权不会生效。"))
                        } @else {
                            (look.say(
                                "This consent has no effect for ", "此授权对以下用途不会生效："
                            ))
                            (join(look, purposes.iter().map(|it| phrases::purpose(look, *it))))
                            (look.say(". ", "。"))
                        }
                    }
                    (look.say(
                        "Your objection takes precedence: ",
                        "您已拒绝此用途，以拒绝为准："
                    ))
                    @for (at, denial) in denials.iter().enumerate() {
                        @if at > 0 { (look.say(", ", "、")) }
                        a href={ (patient.path()) "#consent-" (denial) } { (number(look, *denial)) }
                    }
                    (look.say(
                        ". Withdraw it if you want to allow this use.", "。如要同意，请先撤回该项。"
                    ))
                }
            }
        }
    }
}

/// The purposes of a permission that are wholly forbidden now, and the numbers of the decisions
/// that forbid them.
fn overruled(permit: &Provision, consents: &[Given], now_ms: u64) -> (Vec<Purpose>, Vec<u32>) {
    let (mut purposes, mut denials) = (Vec::new(), Vec::new());
    for purpose in permit.purposes.iter().copied() {
        let in_force = consents.iter().filter(|given| given.consent.withdrawn.is_none());
        let mut in_force = in_force.map(|given| &given.consent);
        let found = in_force.find(|consent| {
            consent.provisions.iter().any(|denial| forbids_all(denial, permit, purpose, now_ms))
        });
        if let Some(consent) = found {
            purposes.push(purpose);
            denials.push(consent.number);
        }
    }
    denials.sort_unstable();
    denials.dedup();
    (purposes, denials)
}

/// Whether a denial forbids all that is permitted for a purpose, as long as both hold.
fn forbids_all(denial: &Provision, permit: &Provision, purpose: Purpose, now_ms: u64) -> bool {
    let from_ms = permit.from_ms.max(now_ms);
    let until_ms = permit.until_ms.min(denial.until_ms);
    let Ok(purposes) = Purposes::new([purpose]) else { return false };
    let permitted = Provision { purposes, from_ms, until_ms, ..permit.clone() };
    // A denial forbids exactly the uses that it would permit as a permission.
    let forbidden = Provision { effect: Effect::Permit, ..denial.clone() };
    denial.effect == Effect::Deny && from_ms < until_ms && is_narrower(&[permitted], &[forbidden])
}

#[cfg(test)]
mod tests {
    use medveil_ledger::vocabulary::{Commerce, DataClass, DataClasses, Recipients};

    use super::*;

    fn permit(purpose: Purpose) -> Provision {
        Provision {
            effect: Effect::Permit,
            purposes: Purposes::new([purpose]).unwrap(),
            recipients: Recipients::anyone(),
            classes: DataClasses::new([DataClass::Conditions, DataClass::Genomics]).unwrap(),
            commerce: Commerce::Excluded,
            study: None,
            from_ms: 10,
            until_ms: 1000,
        }
    }

    #[test]
    fn an_earlier_denial_takes_the_effect_of_a_permission() {
        let denial = Provision {
            effect: Effect::Deny,
            commerce: Commerce::Included,
            from_ms: 0,
            until_ms: 500,
            ..permit(Purpose::GeneralResearch)
        };
        let forbids = |denial: &Provision, purpose, now_ms| {
            forbids_all(denial, &permit(purpose), purpose, now_ms)
        };
        assert!(forbids(&denial, Purpose::HealthResearch, 10));
        // Treatment is no research, and the denial ends.
        assert!(!forbids(&denial, Purpose::Referral, 10));
        assert!(!forbids(&denial, Purpose::HealthResearch, 500));
        // Without the genes, the rest of the data can still be used.
        let genes = DataClasses::new([DataClass::Genomics]).unwrap();
        assert!(!forbids(&Provision { classes: genes, ..denial }, Purpose::HealthResearch, 10));
        // A permission takes nothing away.
        let other = permit(Purpose::GeneralResearch);
        assert!(!forbids(&other, Purpose::HealthResearch, 10));
    }
}
