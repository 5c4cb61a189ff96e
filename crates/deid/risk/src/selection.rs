//! Ranks the patients of a block, and picks the records for which the sample has room.

use std::ops::Range;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::kind::Kind;

use crate::block::{CodedColumn, RecordBlock, RecordKeys};
use crate::guide::{Guide, KnownPatient};
use crate::layout::{Layout, Role, Topic};
use crate::patient_set::PatientSlots;
use crate::sample;

/// A block, with all that is needed to read it.
#[derive(Clone, Copy)]
pub(crate) struct BlockSource<'a> {
    pub(crate) block: &'a RecordBlock<'a>,
    pub(crate) layout: &'a Layout,
    pub(crate) guide: &'a Guide,
    /// Whether each record counts as a patient of its own.
    pub(crate) is_alone: bool,
}

/// The sampled records of a block.
#[derive(Default)]
pub(crate) struct Selection<'a> {
    pub(crate) records: Vec<&'a RecordKeys>,
    /// The row of each, and whether it counts as released.
    pub(crate) rows: Vec<(u32, bool)>,
    pub(crate) patients: Vec<PatientRun<'a>>,
    /// The patients on whom no earlier table has decided.
    pub(crate) ranked: PatientSlots,
    /// Whether it releases anybody for whom the earlier tables have left room.
    pub(crate) releases_any: bool,
}

/// Consecutive sampled records of one patient.
pub(crate) struct PatientRun<'a> {
    pub(crate) rank: u64,
    pub(crate) patient: u64,
    pub(crate) records: Range<usize>,
    /// The kind and value of the demographics that earlier tables hide.
    pub(crate) hidden: &'a [(u8, u32)],
}

impl<'a> Selection<'a> {
    /// `limit` is the lowest rank that the sample leaves out by now.
    pub(crate) fn new(source: BlockSource<'a>, limit: Option<u64>) -> Self {
        let BlockSource { block, layout, guide, is_alone } = source;
        let ranking = source.ranking_columns();
        let mut selection = Selection::default();
        selection.records.reserve(block.records.len());
        selection.rows.reserve(block.records.len());
        for run in block.records.chunk_by(|a, b| source.patient(a) == source.patient(b)) {
            let patient = source.patient(&run[0]);
            let known = if is_alone { None } else { guide.patient(patient) };
            if let Some(KnownPatient { rank, hidden }) = known {
                selection.add(source, run, (*rank, hidden), limit);
            } else if is_alone || !guide.leaves_out(layout, patient) {
                selection.ranked.push(patient);
                for record in run.iter().filter(|record| record.is_released || !is_alone) {
                    let labels = ranking.iter().map(|column| column.cell(record.row)[1]);
                    let rank = sample::rank(guide.seed, labels.fold(SEED, push), patient);
                    selection.add(source, std::slice::from_ref(record), (rank, &[]), limit);
                }
            }
        }
        selection
    }

    /// The index of the record in a row, if it is sampled and released.
    pub(crate) fn released_record(&self, row: usize) -> Option<usize> {
        self.rows.binary_search(&(row as u32, true)).ok()
    }

    /// Adds records of one patient and rank, unless they are beyond the limit.
    fn add(
        &mut self,
        source: BlockSource<'a>,
        run: &'a [RecordKeys],
        (rank, hidden): (u64, &'a [(u8, u32)]),
        limit: Option<u64>,
    ) {
        // Analyses that follow patients cannot use a record that the release does not link.
        let is_usable = source.is_alone || source.layout.is_linked;
        let rows = run.iter().map(|record| (record.row as u32, record.is_released && is_usable));
        self.releases_any |= source.guide.limit.is_none_or(|limit| rank < limit)
            && rows.clone().any(|(_, is_released)| is_released);
        if limit.is_some_and(|limit| rank >= limit) {
            return;
        }

        let patient = source.patient(&run[0]);
        let records = self.rows.len()..self.rows.len() + run.len();
        self.rows.extend(rows);
        self.records.extend(run);
        match self.patients.last_mut() {
            Some(last) if (last.rank, last.patient) == (rank, patient) => {
                last.records.end = records.end;
            }
            _ => self.patients.push(PatientRun { rank, patient, records, hidden }),
        }
    }
}

impl<'a> BlockSource<'a> {
    #[inline]
    pub(crate) fn patient(self, record: &RecordKeys) -> u64 {
        let linked = record.patient.or(record.visit).filter(|_| !self.is_alone);
        linked.unwrap_or_else(|| self.guide.record_key(record.number))
    }

    /// Whether a column adds anything to events. An emptied column of the chart does not.
    pub(crate) fn is_telling(self, at: usize) -> bool {
        let mut pairs = self.block.columns[at].pairs.iter();
        self.layout.columns[at].role != Role::Unused
            && (pairs.any(|[_, released]| !released.is_empty()) || self.needs_raw_text(at))
    }

    /// Whether a column has facts, dates or entries, or names the tests of those.
    pub(crate) fn needs_raw_text(self, at: usize) -> bool {
        use Role::{Charge, Content, FreeText, Pseudonym, Reference, Relative};
        let column = &self.layout.columns[at];
        let as_test = Some(Topic::Result { test: Some(at) });
        !matches!(column.role, Charge | Content | FreeText | Pseudonym | Reference | Relative)
            || matches!(column.kind, Some(Kind::EventDate | Kind::BirthDate))
            || column.topic.is_some()
            || self.layout.columns.iter().any(|other| other.topic == as_test)
            || self.block.answers.iter().any(|(_, own, _)| *own == at)
    }

    /// Records without links can be sampled by all that they show.
    fn ranking_columns(self) -> Vec<&'a CodedColumn<'a>> {
        let ranking = self.layout.columns.iter().enumerate().filter(|(at, column)| {
            (column.is_lasting() || self.is_alone && column.role == Role::Visit)
                && self.block.marks.get(*at).is_none_or(|marks| !marks.is_label_sparse)
        });
        ranking.map(|(at, _)| &self.block.columns[at]).collect()
    }
}
