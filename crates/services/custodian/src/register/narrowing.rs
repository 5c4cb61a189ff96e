//! Lets a narrower form replace the consents under its person's other record numbers.

use medveil_ledger::ConsentId;
use medveil_ledger::state::consent::Consent;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::vocabulary::{Effect, Provision};
use medveil_protocol::register::{RecordedDecision, narrowings};

use super::RegisterError;
use super::database::Database;
use crate::custodian::Custodian;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The decisions that end such consents, each with the number under which it belongs, and
    /// that of the narrower form.
    pub(super) fn narrow_across_numbers(
        &self,
        id: String,
        database: &Database,
        batch: u64,
    ) -> Result<Vec<(String, RecordedDecision, String)>, RegisterError> {
        let numbers = Vec::from_iter(self.store.person([id])?.numbers);
        let (mut forms, mut owners) = (Vec::new(), Vec::new());
        for (owner, number) in (0..).zip(&numbers) {
            forms.extend(database.forms(number, batch)?);
            owners.resize(forms.len(), owner);
        }
        let owner = |form: usize| &numbers[owners[form] as usize];
        // Rows under two numbers are two forms, like rows of two batches.
        let mut replaced: Vec<_> = (narrowings(&forms, &owners).into_iter())
            .map(|(later, earlier)| (later, owner(earlier), forms[earlier].provision.clone()))
            .collect();
        let has_others_forms = |number: &&String| (0..forms.len()).any(|at| owner(at) != *number);
        for number in numbers.iter().filter(has_others_forms) {
            for (permit, signed_ms) in self.signed_provisions(number)? {
                let narrower = forms.iter().enumerate().filter(|(_, form)| {
                    form.kind.effect() == Effect::Permit
                        && form.overrules(&permit, form.precedes(signed_ms, false))
                });
                replaced.extend(narrower.map(|(later, _)| (later, number, permit.clone())));
            }
        }
        let mut endings = Vec::new();
        for (later, number, provision) in replaced {
            if owner(later) != number && !self.store.keeps_broader(owner(later), &forms[later])? {
                let mut earlier = forms[later].clone();
                earlier.provision = provision;
                endings.push((
                    number.clone(),
                    forms[later].supersede(&earlier),
                    owner(later).clone(),
                ));
            }
        }
        Ok(endings)
    }

    /// The provisions of the open consents under a number, each with the time of its signing.
    fn signed_provisions(&self, number: &str) -> Result<Vec<(Provision, u64)>, RegisterError> {
        let mut found = Vec::new();
        let Some((tie, _)) = self.store.tie(number)? else { return Ok(found) };
        let patient = latest::<Patient>(&self.ledger, &tie.handle)?;
        for serial in patient.into_iter().flat_map(|patient| patient.value.open) {
            let id = ConsentId::derive(self.ledger.chain(), tie.handle, serial);
            let Some(consent) = latest::<Consent>(&self.ledger, &id)? else { continue };
            // A node that was restored from a snapshot may lack old blocks.
            let signed_ms = self.ledger.time_ms(consent.value.since).unwrap_or(0);
            found.extend(consent.value.provisions.iter().map(|rule| (rule.clone(), signed_ms)));
        }
        Ok(found)
    }
}
