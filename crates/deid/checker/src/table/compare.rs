//! The second pass: compares each released row with the derived row of the same rank.

use std::hash::BuildHasher as _;
use std::io;

use foldhash::HashMap;
use foldhash::quality::RandomState;
use medveil_deid_core::account::Outcome;
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::{is_missing, same_header};
use medveil_deid_core::csv::write::neutralised;
use medveil_deid_core::order::{RankSort, SortedRecords};
use medveil_schema::Cells;

use super::classes::TableClasses;
use super::derive::UNKNOWN_TEXT;
use super::expected::{ColumnLayout, RowHead, take_text};
use super::typed::is_same_value;
use super::{Table, Totals};
use crate::Scope;
use crate::census::Claim;
use crate::labels::{Labelled, may_be_lower, takes_lowest};
use crate::proof::{Fault, Recount, Standing};
use crate::text::is_tagged_form;

/// Takes the blocks of a release in their order.
pub struct TableComparison<'a> {
    table: Table<'a>,
    totals: Totals,
    sorted: Box<dyn Iterator<Item = io::Result<SortedRecords>> + Send>,
    /// The derived rows that are at hand, and the index of the next.
    waiting: (SortedRecords, usize),
    /// For each entry of the dictionary, its column in the release.
    columns: Vec<Option<usize>>,
    /// For each entry, whether its cell matters only as a value, and to no class or label.
    is_plain: Vec<bool>,
    /// The columns of the release that no entry accounts for.
    unknown: usize,
    /// The number of derived rows that a release without decisions lacks, and that are still ahead.
    spare: u64,
    classes: Option<TableClasses>,
    /// What labels were found to be worth, by a hash of column, value and label.
    judged: HashMap<u64, Option<Standing>>,
    hasher: RandomState,
}

/// The number of labels whose judgements are remembered.
const MOST_JUDGED: usize = 1 << 16;

const NO_CELL: Labelled<'static> = Labelled { raw: "", value: "", label: "" };

impl Table<'_> {
    /// Whether the release has a cell for just this entry, which may be a label.
    pub(super) fn shows_labels(&self, at: usize) -> bool {
        let is_recoded = self.labels.as_ref().is_some_and(|labels| labels.is_recoded(at));
        is_recoded && !self.file.treatment.is_indirect(at)
    }
}

impl<'a> TableComparison<'a> {
    pub(super) fn new(
        table: Table<'a>,
        mut totals: Totals,
        sort: RankSort<'_>,
        names: &[String],
        records: u64,
    ) -> Self {
        let treatment = table.file.treatment;
        let written =
            Vec::from_iter((0..treatment.columns.len()).filter(|at| treatment.is_written(*at)));
        let is_named = |at: usize, name: &str| {
            let own = &treatment.columns[at].finding.name;
            same_header(own, name) || neutralised(own).is_some_and(|own| same_header(&own, name))
        };

        // Columns are found by their places. Another version may have released others.
        let mut columns = vec![None; treatment.columns.len()];
        let is_header = written.len() == names.len()
            && (!table.file.has_header
                || written.iter().zip(names).all(|(at, name)| is_named(*at, name)));
        for (place, at) in written.into_iter().enumerate() {
            columns[at] = if is_header {
                Some(place)
            } else {
                names.iter().position(|name| is_named(at, name))
            };
        }
        if !is_header && table.terms.is_recorded() {
            totals.findings.proof.contradict(table.file.path, None, None, Fault::Header);
        } else if !is_header {
            totals.findings.proof.departures += 1;
        }

        let is_plain = |at: usize| {
            !(treatment.is_indirect(at) || table.shows_labels(at) || table.takes_lowest(at))
        };
        TableComparison {
            is_plain: Vec::from_iter((0..columns.len()).map(is_plain)),
            sorted: Box::new(sort.into_sorted()),
            waiting: (SortedRecords::default(), 0),
            unknown: names.len().saturating_sub(columns.iter().flatten().count()),
            columns,
            spare: if table.terms.is_recorded() {
                0
            } else {
                totals.expected.saturating_sub(records)
            },
            classes: TableClasses::new(&table),
            judged: HashMap::default(),
            hasher: RandomState::default(),
            table,
            totals,
        }
    }

    pub fn add_released(&mut self, block: &dyn Cells) -> io::Result<()> {
        let texts = Vec::from_iter((0..block.columns()).map(|column| block.texts(column)));
        let mut row = 0;
        while row < block.rows() {
            if !self.fill()? {
                (row..block.rows()).for_each(|_| self.contradict(None, Fault::AddedRecord));
                return Ok(());
            }

            // The rows borrow from the batch, so it leaves `self` meanwhile.
            let (batch, mut next) = std::mem::take(&mut self.waiting);
            let mut cells = vec![NO_CELL; self.columns.len()];
            let mut written = vec![""; self.columns.len()];
            let mut shown = vec![""; self.columns.len()];
            while row < block.rows() && next < batch.ends.len() {
                let start = next.checked_sub(1).map_or(0, |last| batch.ends[last]);
                let head = RowHead::from_bytes(&batch.leaves[next]);
                for (cell, column) in shown.iter_mut().zip(&self.columns) {
                    *cell = column.map_or("", |column| texts[column][row]);
                }
                self.read(&batch.bytes[start..batch.ends[next]], &shown, &mut cells, &mut written);
                next += 1;
                if self.spare > 0 && !self.table.is_same_record(&written, &|at| shown[at]) {
                    self.spare -= 1;
                    self.totals.findings.proof.unproved += 1;
                    continue;
                }
                self.compare(head, &cells, &written, &shown);
                row += 1;
            }
            self.waiting = (batch, next);
        }
        Ok(())
    }

    /// Ends the table, and hands its findings to the checker.
    pub fn finish(mut self) -> io::Result<()> {
        // All rows after a missing one seem false, so the cause is listed before them.
        let terms = self.table.terms;
        if self.fill()? && terms.is_recorded() && terms.scope == Scope::Whole {
            self.contradict(None, Fault::MissingRecord);
        }
        while self.fill()? {
            let (batch, next) = std::mem::take(&mut self.waiting);
            for leaf in &batch.leaves[next..] {
                match self.table.terms.is_recorded() {
                    true => self
                        .contradict(Some(RowHead::from_bytes(leaf).record), Fault::MissingRecord),
                    false => self.totals.findings.proof.unproved += 1,
                }
            }
        }

        let TableComparison { table, mut totals, classes, .. } = self;
        table.judge_suppression(&mut totals);
        let (path, proof) = (table.file.path, &mut totals.findings.proof);
        if let Some(classes) = classes {
            classes.into_classes().judge(&table.terms, path, proof);
        }
        proof.recounts.insert(path.to_owned(), Recount::Columns(totals.outcomes));
        table.checker.add_file(totals.findings);
        Ok(())
    }

    /// Makes a derived row wait, and returns whether there is one.
    fn fill(&mut self) -> io::Result<bool> {
        while self.waiting.1 == self.waiting.0.ends.len() {
            let Some(batch) = self.sorted.next() else { return Ok(false) };
            self.waiting = (batch?, 0);
        }
        Ok(true)
    }

    /// Reads a derived row into the values of all entries, and the cells that must be written.
    fn read<'r>(
        &self,
        mut bytes: &'r [u8],
        shown: &[&'r str],
        cells: &mut [Labelled<'r>],
        written: &mut [&'r str],
    ) {
        for ColumnLayout { at, is_written, is_indirect, has_raw } in
            self.table.layout.columns.iter().copied()
        {
            let shown = shown[at];
            let mut next = || match take_text(&mut bytes) {
                // Most texts are the released one, which saves validating them.
                text if text == shown.as_bytes() => shown,
                text => std::str::from_utf8(text).expect("the sort returns the texts that it took"),
            };
            if is_written {
                written[at] = next();
            }
            let [value, label] = if is_indirect { [next(), next()] } else { [written[at], shown] };
            cells[at] = Labelled { raw: if has_raw { next() } else { "" }, value, label };
        }
    }

    fn compare(&mut self, head: RowHead, cells: &[Labelled<'_>], written: &[&str], shown: &[&str]) {
        for index in 0..self.table.layout.columns.len() {
            let ColumnLayout { at, is_written, is_indirect, .. } = self.table.layout.columns[index];
            let shown = shown[at];
            // Where both texts are equal, `read` has taken the released one.
            if is_written && self.is_plain[at] && std::ptr::eq(written[at], shown) {
                self.totals.findings.proof.proved += 1;
                continue;
            }

            let shows_labels = self.table.shows_labels(at);
            let is_same = written[at] == shown || self.table.is_stored_as(at, written[at], shown);

            if let Some(patient) = head.patient.filter(|_| self.table.takes_lowest(at)) {
                let kind = self.table.file.treatment.columns[at].finding.kind;
                self.totals.findings.census.note_trait(patient, kind, cells[at].value);
            }
            if shows_labels {
                let released = if is_same { written[at] } else { shown };
                self.totals.outcomes[at].count(Outcome::of(cells[at].raw, Some(released)));
            }
            if is_written && is_same {
                self.totals.findings.proof.proved += 1;
            } else if is_written {
                let judgement = match shows_labels {
                    _ if written[at] == UNKNOWN_TEXT => Ok(Standing::Unproved),
                    true => self.judge_label(at, cells, head),
                    false => self.table.judge_difference(
                        at,
                        Labelled { raw: cells[at].raw, value: written[at], label: shown },
                    ),
                };
                self.totals.findings.proof.judge(self.table.site(head.record, at), judgement);
            }
            if is_indirect && cells[at].value != cells[at].label {
                let judgement = self.judge_label(at, cells, head);
                self.totals.findings.proof.judge(self.table.site(head.record, at), judgement);
            }
        }
        self.totals.findings.proof.unproved += self.unknown as u64;
        let change = self.table.labels.as_ref().map_or(Some(0), |own| own.change_of_stay(cells));
        if change != Some(0) {
            self.totals.findings.census.drifts.note_stay(head.patient.unwrap_or(0), change);
        }
        if let Some(classes) = &mut self.classes {
            classes.count(head, cells);
        }
    }

    fn judge_label(
        &mut self,
        at: usize,
        cells: &[Labelled<'_>],
        head: RowHead,
    ) -> Result<Standing, Fault> {
        let (cell, labels) = (cells[at], self.table.labels.as_ref().ok_or(Fault::Label)?);
        if self.judged.len() == MOST_JUDGED {
            self.judged.clear();
        }
        let alone = self.judged.entry(self.hasher.hash_one((at, cell)));
        let alone = *alone.or_insert_with(|| labels.judge_alone(at, cell));

        let may_be_earlier = head.has_earlier_labels && self.table.terms.has_earlier_deliveries();
        match alone.or_else(|| labels.judge_in_row(at, cells)) {
            Some(standing) => Ok(standing),
            None if let Some(moved) = labels.move_of(at, cells) => {
                let (patient, site) = (head.patient.unwrap_or(0), self.table.site(head.record, at));
                self.totals.findings.census.drifts.note_move(patient, moved, site);
                Ok(Standing::Stated)
            }
            None if cell.label == cell.raw => Err(Fault::Revealed),
            None if may_be_earlier && labels.is_attribute(at) => Ok(Standing::Stated),
            None if self.table.takes_lowest(at) && may_be_lower(cell) => {
                let kind = self.table.file.treatment.columns[at].finding.kind;
                let claim = Claim::Disagrees(head.patient.ok_or(Fault::Label)?, kind);
                self.totals.findings.census.claim(claim, self.table.file.path, head.record);
                Ok(Standing::Stated)
            }
            None => Err(Fault::Label),
        }
    }

    fn contradict(&mut self, record: Option<u64>, fault: Fault) {
        self.totals.findings.proof.contradict(self.table.file.path, record, None, fault);
    }
}

impl Table<'_> {
    /// Whether a column is a trait that has one label for each patient, that of the lowest value.
    #[inline]
    fn takes_lowest(&self, at: usize) -> bool {
        let kind = self.file.treatment.columns[at].finding.kind;
        match kind {
            Some(_) => takes_lowest(kind) && self.terms.plan.recodes_locally(),
            None => self.labels.as_ref().is_some_and(|labels| labels.is_demographic(at)),
        }
    }

    /// Judges a cell that is no label, and not the derived one.
    fn judge_difference(
        &self,
        at: usize,
        Labelled { raw, value, label }: Labelled<'_>,
    ) -> Result<Standing, Fault> {
        let treatment = self.file.treatment;
        let is_text = self.layout.texts().contains(&at);
        match treatment.columns[at].change() {
            _ if is_text && !self.terms.is_recorded() && is_tagged_form(raw, label) => {
                Ok(Standing::Proved)
            }
            // A required date that is hidden holds a placeholder, unless its type is a number.
            _ if label.is_empty() && value == medveil_treatment::labels::NO_DATE => {
                Ok(Standing::Proved)
            }
            _ if label.is_empty() || label == SUPPRESSED && !is_missing(value) => {
                Err(Fault::Missing)
            }
            _ if label == raw || value.is_empty() && raw.is_empty() && !self.layout.has_raw(at) => {
                Err(Fault::Revealed)
            }
            Change::Noised => Err(Fault::Noise),
            _ => Err(Fault::Value),
        }
    }

    /// Whether a released row can be this derived one, by the cells that all versions share.
    fn is_same_record<'r>(&self, written: &[&str], shown: &dyn Fn(usize) -> &'r str) -> bool {
        self.layout.columns.iter().filter(|column| column.is_written).all(
            |ColumnLayout { at, .. }| {
                let change = self.file.treatment.columns[*at].change();
                let is_stable =
                    (change == Change::Kept || change.is_token()) && !self.shows_labels(*at);
                !is_stable
                    || shown(*at).is_empty()
                    || written[*at] == shown(*at)
                    || is_same_value(written[*at], shown(*at))
            },
        )
    }
}
