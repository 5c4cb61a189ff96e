//! All that the person behind a wallet has decided, as far as this node knows.

use maud::{Html, html};
use medveil_ledger::{
    AccountId, Digest,
    state::consent::Consent,
    vocabulary::{Provision, Provisions},
};
use medveil_protocol::{
    Record, build,
    choices::{AccountChoices, ChoiceVersion, Choices, NumberChoices, SignedChoice},
    register::RecordedDecisions,
};

use super::{Patient, phrases::join, standing::Standings};
use crate::visit::{Fault, Look, Visit, part};

/// The person's choices, and whether their paper forms are among them. Only the hospital's own node
/// has those, and a patient must be able to withdraw without it.
pub(super) async fn load(
    visit: &Visit,
    handle: AccountId,
    consents: &[Record<Consent>],
) -> Result<(Choices, bool), Fault> {
    if let Ok(choices) = visit.get(format!("patients/{handle}/choices")).await {
        return Ok((choices, true));
    }
    let mut signed = Vec::new();
    for consent in consents {
        signed.push(history(visit, consent).await?);
    }
    let number = build!(NumberChoices { record: String::new(), account: Some(0), forms: vec![] });
    let account = build!(AccountChoices { consents: signed });

    // A hospital without a register has no forms.
    let recorded = visit.get::<RecordedDecisions>(format!("patients/{handle}/recorded")).await;
    let has_no_forms = recorded.is_ok_and(|recorded| recorded.known && recorded.extract.is_none());
    Ok((build!(Choices { numbers: vec![number], accounts: vec![account] }), has_no_forms))
}

async fn history(visit: &Visit, latest: &Record<Consent>) -> Result<SignedChoice, Fault> {
    let mut all = Vec::new();
    for version in 1..latest.version {
        all.push(visit.get(format!("consents/{}?version={version}", part(&latest.id))).await?);
    }
    all.push(latest.clone());
    let signed_ms = all[0].time_ms.unwrap_or_default();
    let versions = all
        .into_iter()
        .map(|Record { height, value, .. }| build!(ChoiceVersion { height, consent: value }));
    Ok(build!(SignedChoice { signed_ms, versions: versions.collect() }))
}

impl Patient {
    /// Whether the hospital has detached this account from its record.
    pub(super) fn is_detached(&self) -> bool {
        self.choices.numbers.is_empty()
    }

    /// The number of the next consent.
    pub(super) fn next_number(&self) -> u32 {
        self.value.consents.saturating_add(1)
    }

    /// The choices once the patient has withdrawn a consent, or signed a provision that begins now.
    pub(super) fn after(&self, withdrawn: Option<u32>, signed: Option<&Provision>) -> Choices {
        let mut choices = self.choices.clone();
        let Some(own) = choices.accounts.first_mut() else { return choices };
        for choice in &mut own.consents {
            if let Some(consent) = choice.latest().filter(|it| Some(it.number) == withdrawn) {
                let consent = Consent { withdrawn: Some(u64::MAX), ..consent.clone() };
                choice.versions.push(build!(ChoiceVersion { height: u64::MAX, consent }));
            }
        }
        if let Some(provision) = signed {
            let consent = Consent {
                patient: self.handle,
                organisation: self.value.organisation,
                number: self.next_number(),
                provisions: Provisions::new(vec![provision.clone()]).expect("one is enough"),
                form: Digest([0; 32]),
                signed_by: self.handle,
                since: u64::MAX,
                withdrawn: None,
            };
            own.consents.push(SignedChoice::draft(consent, provision.from_ms));
        }
        choices
    }
}

/// The notice on an account that is linked to no record any more.
pub(super) fn detachment(look: &Look, patient: &Patient) -> Html {
    html! {
        @if patient.is_detached() {
            section .panel.alarm role="alert" {
                h2 { (look.say(
                    "This account is no longer linked to a record", "此账户已不再关联病历"
                )) }
                p { (look.say(
                    "Its code may have been issued for another patient, so do not rely on the \
                     choices below. Take your ID to the front desk, ask for a new code, and make \
                     your choices again. If the record was not yours, withdraw any objection here.",
                    "开通此账户的登记码可能属于其他患者，请勿依赖下列选择。请携带身份证件到服务台\
                     领取新码，并重新作出选择。如原先关联的不是您的病历，请撤回在此作出的拒绝。"
                )) }
            }
        }
    }
}

/// The person's other record numbers, and what they have signed in other accounts.
pub(super) fn section(look: &Look, patient: &Patient, standings: &Standings<'_>) -> Html {
    let others = patient.choices.numbers.iter().filter(|number| number.account != Some(0));
    let others = Vec::from_iter(others.map(|number| number.record.as_str()));
    let panels = standings.other_online();
    html! {
        @if !others.is_empty() || !panels.is_empty() {
            h2 { (look.say("My other records at this hospital", "我在本院的其他病历")) }
        }
        @if !others.is_empty() {
            p {
                (look.say("Your hospital also knows you as ", "您在本院还有病案号 "))
                bdi { (join(look, others)) }
                (look.say(
                    ". Your objections apply to those records too. Consents that you give here do \
                     not: for those, sign a form at the front desk.",
                    "。您的拒绝同样适用于这些病历；在此作出的授权则不适用，\
                     如需授权请到服务台签署表单。"
                ))
            }
        }
        @for panel in panels { (panel) }
    }
}
