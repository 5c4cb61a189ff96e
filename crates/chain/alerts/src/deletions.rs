//! Deletions that recipients have been ordered to attest, until they do or their time is over.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{FactValue, ObjectRef, OrganisationId};

use crate::{
    act::{Act, ActKind},
    alert::Place,
    watch::Entry,
};

/// The most deletions that are followed at once.
const MAX: usize = 1 << 16;

/// The open deletions, by release and delivery.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Deletions(BTreeMap<(ObjectRef, u64), Deletion>);

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Deletion {
    at: Place,
    due_ms: u64,
    recipient: OrganisationId,
    patients: u64,
}

impl Deletions {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes an order or an attestation.
    pub(crate) fn note(&mut self, Entry { at, event, .. }: &Entry<'_>) {
        let number = |name| match event.fact(name) {
            Some(FactValue::Number(number)) => *number,
            _ => 0,
        };
        match event.kind.as_ref() {
            "deletion.ordered" if self.0.len() < MAX => {
                if let Some(FactValue::Text(member)) = event.fact("member")
                    && let Ok(recipient) = OrganisationId::new(member)
                {
                    let (due_ms, patients) = (number("due_ms"), number("patients"));
                    let deletion = Deletion { at: *at, due_ms, recipient, patients };
                    self.0.insert((event.object, number("version")), deletion);
                }
            }
            "deletion.attested" => self.0.retain(|(release, delivery), _| {
                *release != event.object || *delivery > number("version")
            }),
            // Destroying the whole release deletes these patients too.
            "destruction.attested" => self.0.retain(|(release, _), deletion| {
                *release != event.object || Some(deletion.recipient) != event.organisation
            }),
            _ => {}
        }
    }

    /// Removes the deletions that are overdue at a time, and returns an act for each.
    pub(crate) fn overdue(&mut self, time_ms: u64) -> Vec<Act> {
        let late = self.0.extract_if(.., |_, deletion| deletion.due_ms < time_ms);
        late.map(|(_, deletion)| Act {
            organisation: Some(deletion.recipient),
            patients: Some(deletion.patients),
            ..Act::new(ActKind::LateDestruction, deletion.at, time_ms)
        })
        .collect()
    }
}
