//! What earlier tables have decided about the sample.

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashMap;
use medveil_anonymity::fingerprint::both;

use crate::account::AccountTerms;
use crate::event::{ColumnId, FactVisibility};
use crate::layout::{Column, Layout, Role};
use crate::patient_set::PatientSet;
use crate::sample::EventSample;

/// What the reader of a table must know of the tables before it.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Guide {
    pub(crate) seed: u64,
    /// Whether any table has derived columns, and whether any groups patients.
    pub(crate) has_derived: bool,
    pub(crate) has_groups: bool,
    /// Whether the sample serves only a [breakdown](crate::Linker::for_breakdown).
    pub(crate) is_for_breakdown: bool,
    /// Whether no search compares charts. An event then only notes whether it has one.
    pub(crate) ignores_charts: bool,
    /// Whether a rehearsal has [completed](crate::Linker::keeping_sample) the sample.
    pub(crate) has_sample: bool,
    /// `None` in a rehearsal.
    pub(crate) account: Option<AccountTerms>,
    pub(crate) first_column: ColumnId,
    /// The lowest rank that the sample leaves out.
    pub(crate) limit: Option<u64>,
    pub(crate) patients: HashMap<u64, KnownPatient>,
    /// The patients whom earlier tables have ranked. A later table may bring new ones, as the file
    /// of a second site does. They belong in the sample, while those who were left out do not.
    pub(crate) ranked: PatientSet,
}

#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct KnownPatient {
    pub(crate) rank: u64,
    /// The kind and value of the demographics that the release hides.
    pub(crate) hidden: Vec<(u8, u32)>,
}

impl Guide {
    /// Whether no table was read before.
    pub fn is_first(&self) -> bool {
        self.first_column == 0
    }

    /// Whether patients outside the sample are read too, as relatives of those in it.
    pub fn has_groups(&self) -> bool {
        self.has_groups
    }

    /// Whether records are only counted, because the sample is complete.
    pub fn has_sample(&self) -> bool {
        self.has_sample
    }

    /// Whether the cells of a column are needed.
    pub fn reads(&self, column: &Column) -> bool {
        self.account.is_some() || column.role != Role::Unused
    }

    /// A fingerprint of the table's record with this number.
    #[inline]
    pub(crate) fn record_key(&self, number: u64) -> u64 {
        both(both(self.seed, self.first_column.into()), number)
    }

    /// Takes over what a table has changed in the sample.
    pub(crate) fn follow(&mut self, sample: &mut EventSample) {
        self.limit = sample.limit();
        if let Some(limit) = self.limit {
            self.patients.retain(|_, known| known.rank < limit);
        }
        for person in sample.take_changed_persons() {
            let known = self.patients.entry(person.patient).or_default();
            let hidden = person.facts.iter().filter(|fact| fact.state == FactVisibility::Hidden);
            known.rank = person.rank;
            known.hidden.clear();
            known.hidden.extend(hidden.map(|fact| (fact.kind, fact.value)));
            known.hidden.dedup();
        }
    }

    pub(crate) fn column(&self, at: usize) -> ColumnId {
        self.first_column.wrapping_add(at as ColumnId)
    }

    /// Whether earlier tables have decided that the sample lacks a patient of this table.
    pub fn leaves_out(&self, layout: &Layout, patient: u64) -> bool {
        self.limit.is_some()
            && !self.patients.contains_key(&patient)
            && (self.ranked.contains(patient) || !layout.columns.iter().any(Column::is_lasting))
    }

    pub(crate) fn patient(&self, patient: u64) -> Option<&KnownPatient> {
        self.patients.get(&patient)
    }
}
