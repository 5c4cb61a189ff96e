//! The one visitor that sees each record of FHIR, HL7 v2, DICOM and notes as it came and as it
//! leaves. The counts of a receipt and the decisions about values both come from it.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_deid_core::account::Outcome;
use medveil_deid_core::job::Counts;
use medveil_deid_core::study::Record;

use crate::comparison::Comparison;
use crate::content::ContentTally;
use crate::decision::{Decision, Emptied, FileDecisions, RecordDecisions, Withheld};
use crate::fields::{Duty, Field, FieldPair, FieldReader, Malformed, RecordPair, Role};
use crate::recorder::Recorder;

/// Visits records on one thread.
pub struct Visitor<'a> {
    reader: Box<dyn FieldReader + 'a>,
    rules: VisitRules,
    fields: FieldPair,
    comparison: Comparison,
    visited: Visited,
}

/// What a visitor has found in consecutive records.
#[derive(Default)]
pub struct Visited {
    counts: RuleCounts,
    content: ContentTally,
    records: Vec<RecordDecisions>,
}

/// The values of a file by their rules.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleCounts {
    /// The values that no rule matches come first, and then those of each rule.
    by_rule: Vec<Counts>,
}

/// The account of one file. It takes what the visitors have found, in the order of the records.
pub struct FileAccount<'a> {
    recorder: &'a Recorder,
    path: &'a str,
    rules: VisitRules,
    counts: RuleCounts,
    content: ContentTally,
}

/// What every visitor of a run must know of it.
#[derive(Clone, Default)]
pub(crate) struct VisitRules {
    pub(crate) recodes: bool,
    pub(crate) is_corrected: Option<Arc<IsCorrected>>,
}

/// Whether the patient with a canonical id keeps labels that need not cover the present values.
pub(crate) type IsCorrected = dyn Fn(&str) -> bool + Send + Sync;

impl<'a> FileAccount<'a> {
    pub fn new(recorder: &'a Recorder, path: &'a str) -> Self {
        let (counts, content) = Default::default();
        FileAccount { recorder, path, rules: recorder.visit_rules(), counts, content }
    }

    /// Makes the visitors of this file, on any thread.
    pub fn visitors<'r>(
        &self,
    ) -> impl Fn(Box<dyn FieldReader + 'r>) -> Visitor<'r> + Sync + use<'r> {
        let rules = self.rules.clone();
        move |reader| Visitor {
            reader,
            rules: rules.clone(),
            fields: FieldPair::default(),
            comparison: Comparison::default(),
            visited: Visited::default(),
        }
    }

    pub fn add(&mut self, visited: Visited) {
        self.counts.add(&visited.counts);
        self.content.add(&visited.content);
        self.recorder.add(self.path, &visited.records);
    }

    /// The medicine of the records so far.
    pub fn content(&self) -> &ContentTally {
        &self.content
    }

    pub fn finish(self) -> RuleCounts {
        self.recorder.end_file(self.path, &FileDecisions::default());
        self.counts
    }
}

impl Visitor<'_> {
    /// Visits a record that is released. `decisions` are those that only its format knows.
    ///
    /// # Errors
    /// The reader refuses a record that the run has read or written.
    pub fn released(
        &mut self,
        record: &Record<'_>,
        [source, released]: [&[u8]; 2],
        mut decisions: Vec<Decision>,
    ) -> Result<(), Malformed> {
        let pair = RecordPair { source, released: Some(released) };
        self.fields.read(&mut *self.reader, pair)?;
        let outcomes = self.comparison.compare(&self.fields);
        self.visited.counts.count(&self.fields, outcomes);
        self.visited.content.count(&self.fields);

        // One decision covers all values that a place has lost.
        let fields = &self.fields.source;
        let mut emptied = BTreeMap::new();
        for at in fields.values().filter(|at| outcomes[*at] == Outcome::Emptied) {
            let field = fields.field(at);
            if field.duty != Duty::Remove {
                emptied.entry(self.reader.name(field.place)).or_insert(self.rules.reason(field));
            }
        }
        for (place, reason) in emptied {
            decisions.push(Decision::Emptied { place: place.to_owned(), reason });
        }

        if self.reader.is_extracted() {
            decisions.push(Decision::Extracted(fields.fingerprint()));
        }
        decisions.extend(record.take_cleaned().into_iter().map(Decision::Cleaned));
        if let Some(is_corrected) = &self.rules.is_corrected
            && fields.patients().iter().any(|patient| is_corrected(patient))
        {
            decisions.push(Decision::EarlierLabels);
        }
        self.decide(record, decisions);
        Ok(())
    }

    /// Visits a record that stays behind. A damaged one has no values to count.
    pub fn withheld(&mut self, record: &Record<'_>, source: &[u8], reason: Withheld) {
        let mut decisions = vec![Decision::Withheld(reason)];
        if self.fields.read(&mut *self.reader, RecordPair { source, released: None }).is_ok() {
            self.visited.counts.count(&self.fields, self.comparison.compare(&self.fields));
            // For any other reason it stays on purpose, so its content is no loss.
            if reason == Withheld::Unusable {
                self.visited.content.count(&self.fields);
            }
            if self.reader.is_extracted() {
                decisions.push(Decision::Extracted(self.fields.source.fingerprint()));
            }
        }
        self.decide(record, decisions);
    }

    /// Takes what was found since the last call.
    pub fn take(&mut self) -> Visited {
        std::mem::take(&mut self.visited)
    }

    fn decide(&mut self, record: &Record<'_>, decisions: Vec<Decision>) {
        if !decisions.is_empty() {
            self.visited.records.push(RecordDecisions { record: record.origin().1, decisions });
        }
    }
}

impl Visited {
    /// Completes what was found in one record that is a file of its own. It gets its `number` in
    /// the dataset, and the name under which it was written, which both come later than its visit.
    #[must_use]
    pub fn of_file(mut self, number: u64, released_as: Option<String>) -> Visited {
        let mut decisions = self.records.pop().map(|record| record.decisions).unwrap_or_default();
        decisions.extend(released_as.map(Decision::ReleasedAs));
        self.records.push(RecordDecisions { record: number, decisions });
        self
    }
}

impl VisitRules {
    fn reason(&self, field: &Field) -> Emptied {
        match field.duty {
            _ if self.recodes && field.role != Role::None => Emptied::Recoded,
            Duty::Keep => Emptied::Screened,
            _ => Emptied::Action,
        }
    }
}

impl RuleCounts {
    /// Adds the values of a record, with the outcome of each source field.
    pub fn count(&mut self, fields: &FieldPair, outcomes: &[Outcome]) {
        for at in fields.source.values() {
            let slot = fields.source.field(at).rule.map_or(0, |rule| usize::from(rule) + 1);
            if self.by_rule.len() <= slot {
                self.by_rule.resize(slot + 1, Counts::default());
            }
            let counts = &mut self.by_rule[slot];
            match outcomes[at] {
                Outcome::Exact => counts.kept += 1,
                Outcome::Changed | Outcome::Suppressed => counts.changed += 1,
                Outcome::Emptied | Outcome::Withheld => counts.removed += 1,
                Outcome::Absent => {}
            }
        }
    }

    pub fn add(&mut self, other: &RuleCounts) {
        if self.by_rule.len() < other.by_rule.len() {
            self.by_rule.resize(other.by_rule.len(), Counts::default());
        }
        for (total, part) in self.by_rule.iter_mut().zip(&other.by_rule) {
            *total += *part;
        }
    }

    /// The rules that have met a value, by their indexes in the plan. The values that no rule
    /// matches come last, under `None`.
    pub fn to_list(&self) -> Vec<(Option<usize>, Counts)> {
        let slots = self.by_rule.iter().copied().enumerate();
        let used = slots.filter(|(_, counts)| *counts != Counts::default());
        let mut list = Vec::from_iter(used.map(|(slot, counts)| (slot.checked_sub(1), counts)));
        list.sort_by_key(|(rule, _)| rule.is_none());
        list
    }
}
