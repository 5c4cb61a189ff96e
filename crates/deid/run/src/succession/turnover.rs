//! Decides who has come and who is gone.
//!
//! An export may be an increment, so absence means deletion only if it is known to be complete.
//! Otherwise a patient goes by a stated withdrawal, or because the plan drops all their records.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::delivery::{DeliveryCounts, Exports};
use medveil_deid_core::identity::Identifier;
use medveil_errors::Message;
use medveil_schema::Table;
use medveil_table::Labelling;
use medveil_table::register::{Register, Roll};

use super::messages;
use crate::request::Request;

/// How a delivery changes the patients whom the recipient holds.
#[derive(Default)]
pub(super) struct Turnover {
    pub(super) counts: DeliveryCounts,
    /// The pseudonyms of those who are gone.
    pub(super) deletions: Vec<String>,
    /// The earlier patients whom the recipient keeps, apart from this delivery.
    pub(super) kept: Roll,
    pub(super) warnings: Vec<Message>,
}

impl Turnover {
    /// `dropped` are the patients of the records that the plan has left out.
    pub(super) fn new(
        request: &Request<'_>,
        before: &Register,
        (now, dropped): (&Roll, &BTreeSet<u64>),
        labelling: &Labelling,
    ) -> Result<Turnover, Message> {
        let mut turnover = Turnover::default();
        let (held, waiting) = (&before.roll, &labelling.waiting);
        let withdrawn = turnover.find_withdrawn(request, [held, now])?;
        let is_complete = is_complete(request);
        if now.is_empty() && is_complete {
            return Ok(Turnover { kept: held.filtered(|_| true), ..turnover });
        }

        let is_missing = |id: &u64| !now.contains(*id) && waiting.binary_search(id).is_err();
        let (gone, absent): (BTreeSet<u64>, BTreeSet<u64>) = held
            .patients()
            .filter(is_missing)
            .partition(|id| is_complete || withdrawn.contains(id) || dropped.contains(id));
        let counts = &mut turnover.counts;
        counts.patients = now.patients().count() as u64;
        counts.added = now.patients().filter(|patient| !held.contains(*patient)).count() as u64;
        counts.gone = gone.len() as u64;
        counts.absent = absent.len() as u64;
        counts.waiting = waiting.len() as u64;
        counts.corrected = labelling.corrected;

        let listed = held.pseudonyms().filter(|(patient, _)| gone.contains(patient));
        let mut deletions: BTreeSet<&str> = listed.map(|(_, name)| name).collect();
        // A pseudonym stays if only the removed key behind it was corrected.
        now.pseudonyms().for_each(|(_, pseudonym)| _ = deletions.remove(pseudonym));
        turnover.deletions = deletions.into_iter().map(str::to_owned).collect();

        if !is_complete {
            turnover.kept = held.filtered(|patient| !gone.contains(&patient));
            let forgotten = before.memory.waiting.iter().copied().filter(is_missing).count();
            let is_stated = request.study.delivery_terms().exports.is_some();
            turnover.warnings.extend(messages::of_increment(turnover.counts, is_stated, forgotten));
        }
        Ok(turnover)
    }

    /// The patients whom the steward has named, by their numbers or pseudonyms.
    fn find_withdrawn(
        &mut self,
        request: &Request<'_>,
        [held, now]: [&Roll; 2],
    ) -> Result<BTreeSet<u64>, Message> {
        let terms = request.study.delivery_terms();
        let mut found = BTreeSet::new();
        if terms.withdrawn.is_empty() {
            return Ok(found);
        }
        if held.is_empty() && now.is_empty() {
            return Err(messages::unfollowed_withdrawals());
        }

        let names = BTreeMap::from_iter(held.pseudonyms().map(|(id, name)| (name, id)));
        let current = BTreeMap::from_iter(now.pseudonyms().map(|(id, name)| (name, id)));
        let mut unknown = 0;
        for number in &terms.withdrawn {
            let by_number = spellings(number).find_map(|spelling| {
                let patient = fingerprint(request, &spelling);
                held.find(patient).or_else(|| now.find(patient))
            });
            let by_name = names.get(number.as_str()).or_else(|| current.get(number.as_str()));
            match by_number.or(by_name.copied()) {
                Some(patient) => _ = found.insert(patient),
                None => unknown += usize::from(terms.newly_withdrawn.contains(number)),
            }
        }
        self.warnings.extend((unknown > 0).then(|| messages::unknown_withdrawals(unknown)));
        match found.iter().filter(|patient| now.contains(**patient)).count() {
            0 => Ok(found),
            exported => Err(messages::exported_withdrawals(exported)),
        }
    }
}

/// Whether the export has all of the study's patients. A custodian selects them itself.
pub(super) fn is_complete(request: &Request<'_>) -> bool {
    request.is_partial() || request.study.delivery_terms().exports == Some(Exports::Complete)
}

/// A number as it is written, and then with other leading zeros, which spreadsheets lose.
fn spellings(number: &str) -> impl Iterator<Item = String> {
    let digits = number.trim_start_matches('0');
    let longest = if digits.bytes().all(|byte| byte.is_ascii_digit()) { LONGEST_NUMBER } else { 0 };
    let padded = (digits.len().max(1)..=longest).map(move |width| format!("{digits:0>width$}"));
    std::iter::once(number.to_owned()).chain(padded)
}

/// A run knows each patient by one of their numbers, to which the others are linked.
fn fingerprint(request: &Request<'_>, number: &str) -> u64 {
    let tables = request.study.extract().into_iter().flat_map(|all| all.schema().tables());
    let key = tables.filter(|table| table.through.is_none()).find_map(Table::link);
    let linked = request.study.patients().and_then(|index| match key {
        None => Some(index.resolve(number)),
        Some(key) if key.integer && !request.plan.looks_up() => None,
        Some(key) => index.patient(&Identifier::in_table(number, key.kind)),
    });
    person(&identity(linked.unwrap_or(number)))
}

const LONGEST_NUMBER: usize = 20;
