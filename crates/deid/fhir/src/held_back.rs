//! Finds the resources that stay behind because of their patients.

use medveil_decisions::Withheld;
use medveil_deid_core::action::{Cell, Effect, Secret};
use medveil_deid_core::relabel::is_waiting;

use crate::actions::Refused;
use crate::splice::Splicer;

impl Splicer<'_> {
    /// The entries of the resources whose patients a `lookup` rule leaves out, however they refer
    /// to them.
    pub(crate) fn unlisted(&mut self) -> Result<Vec<usize>, Refused> {
        let mut entries = Vec::new();
        let Some((lookup, index)) = self.rules.lookup() else { return Ok(entries) };
        for (number, resource) in (0..).zip(&self.tape.resources) {
            let patients = &mut self.work.memory.patients;
            let Some(patient) = patients.find_enrolled(self.text, &self.tape.index, number) else {
                continue;
            };
            let cell =
                Cell { value: Secret(patient), subject: None, record: self.record, occurrence: 0 };
            let offset = self.tape.index.get(number).at;
            let effect = index.pseudonymize(lookup, patient, &cell, &mut String::new());
            if effect.map_err(|refusal| Refused { offset, refusal })? == Effect::DropRecord {
                entries.push(resource.entry as usize);
            }
        }
        Ok(entries)
    }

    /// The entries of the resources whose patients have withdrawn, or wait for a later delivery.
    pub(crate) fn held_back(&mut self) -> Vec<usize> {
        let review = &self.work.review;
        if review.labeller.is_none() && review.refusers.is_empty() {
            return Vec::new();
        }
        let (mut entries, mut first_reason, mut has_others) = (Vec::new(), None, false);
        for number in 0..self.tape.resources.len() {
            if !self.find_patient(number as u32) {
                continue;
            }
            match self.reason_of_patient() {
                Some(reason) => {
                    first_reason.get_or_insert(reason);
                    entries.push(self.tape.resources[number].entry as usize);
                }
                None => has_others = true,
            }
        }

        // The rest of their bundle, such as its drugs and doctors, tells of them too.
        if !entries.is_empty() && !has_others {
            entries = vec![0];
        }
        self.work.review.withheld = first_reason.filter(|_| entries.contains(&0));
        entries
    }

    /// Why the patient who was found last is held back.
    fn reason_of_patient(&self) -> Option<Withheld> {
        let review = &self.work.review;
        let patient = self.work.memory.patients.canonical();
        if review.refusers.has_withdrawn(patient) {
            Some(Withheld::Withdrawn)
        } else if review.refusers.is_dropped(patient) {
            Some(Withheld::Followed)
        } else {
            is_waiting(review.labeller.as_ref(), patient).then_some(Withheld::Waiting)
        }
    }
}
