//! Gives each cell of a block the value that its rule requires, and then applies the decisions.

use std::borrow::Cow;
use std::hash::BuildHasher as _;
use std::ops::Range;

use foldhash::quality::FixedState;
use medveil_columns::{EMPTY_CODE, EncodedColumn};
use medveil_decisions::{Decision, Emptied};
use medveil_deid_core::action::{self, Cell, Change, Effect, Reads, Secret, Transform};
use medveil_deid_core::cell::identity;
use medveil_deid_core::csv::write::neutralised;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::spans::CleanedText;
use medveil_deid_core::study::LazyRecords;
use medveil_treatment::Fate;
use medveil_treatment::labels::{NO_DATE, screened_filler};

use super::{Table, Totals};
use crate::census::{Claim, Fact, Key, key};
use crate::proof::{Fault, Site, Standing};
use crate::text::Text;
use crate::{Findings, Scope, Terms};

/// Stands for a text that this version reads out of its markup in another way than the run did.
pub(super) const UNKNOWN_TEXT: &str = "\0unknown";

/// Consecutive records of a source table.
pub(super) struct Block<'a> {
    pub(super) table: &'a Table<'a>,
    /// The columns of the file.
    pub(super) source: &'a [EncodedColumn],
    /// One column for each entry of the dictionary.
    pub(super) variables: &'a [EncodedColumn],
    /// The number of each row in the whole source.
    pub(super) records: &'a [u64],
    pub(super) noise: &'a LazyRecords<'a>,
    pub(super) decisions: &'a [Vec<Decision>],
}

/// The values of one column. Most columns are kept, and then take no memory.
#[derive(Clone)]
pub(super) struct Values<'a> {
    raw: &'a EncodedColumn,
    text: String,
    /// For each row, unless all are raw: the place of its value in `text`, or `None` if it is raw.
    places: Vec<Option<Range<u32>>>,
}

/// A block after its rules and decisions.
pub(super) struct DerivedBlock<'a> {
    pub(super) columns: Vec<Values<'a>>,
    /// Whether an action drops each row.
    pub(super) is_dropped: Vec<bool>,
    pub(super) patients: Vec<Option<Key>>,
}

/// The action that cleans a text which strays into a kept column.
pub(super) fn free_text_action(terms: &Terms<'_>) -> Option<Box<dyn Transform>> {
    let kind = Some(Kind::FreeText);
    let rule = &terms.plan.rules[terms.plan.rule_for_column("", kind)?];
    rule.action
        .prepare(&action::Site { study: terms.study, kind, label: Kind::FreeText.name() })
        .ok()
}

impl<'a> Values<'a> {
    pub(super) fn raw(raw: &'a EncodedColumn) -> Self {
        Values { raw, text: String::new(), places: Vec::new() }
    }

    #[inline]
    pub(super) fn get(&self, row: usize) -> &str {
        match self.places.get(row) {
            Some(Some(place)) => &self.text[place.start as usize..place.end as usize],
            _ => self.raw.text(row),
        }
    }

    #[inline]
    pub(super) fn source(&self, row: usize) -> &str {
        self.raw.text(row)
    }

    pub(super) fn set(&mut self, row: usize, value: &str) {
        let place = self.store(value);
        self.places.resize(self.raw.codes().len(), None);
        self.places[row] = Some(place);
    }

    fn store(&mut self, value: &str) -> Range<u32> {
        let start = self.text.len() as u32;
        self.text.push_str(value);
        start..self.text.len() as u32
    }
}

impl<'a> Block<'a> {
    pub(super) fn derive(&self, totals: &mut Totals) -> DerivedBlock<'a> {
        let treatment = self.table.file.treatment;
        let link = treatment.subject.map(|at| &self.variables[at]);
        let ids =
            link.into_iter().flat_map(EncodedColumn::values).map(|cell| treatment.patient_of(cell));
        let ids: Vec<Cow<'_, str>> = ids.collect();
        let subject =
            |row: usize| Some(&*ids[link?.codes()[row] as usize]).filter(|id| !id.is_empty());

        let patients = treatment
            .patient
            .map(|at| self.variables[at].map(|cell| key(&treatment.patient_of(cell))));
        let mut block = DerivedBlock {
            columns: Vec::with_capacity(treatment.columns.len()),
            is_dropped: vec![false; self.records.len()],
            patients: patients.unwrap_or_else(|| vec![None; self.records.len()]),
        };
        for at in 0..treatment.columns.len() {
            let values = self.apply_rule(at, &subject, &mut block.is_dropped);
            self.note_facts(at, &values, &block.patients, &mut totals.findings);
            block.columns.push(values);
        }

        for row in (0..self.records.len())
            .filter(|row| Decision::withheld(&self.decisions[*row]).is_none())
        {
            self.clean_texts(row, subject(row), &mut block, &mut totals.findings);
            for decision in &self.decisions[row] {
                self.apply_decision(row, decision, &mut block, &mut totals.findings);
            }
        }
        block.columns.iter_mut().for_each(|values| self.escape_formulas(values));
        block
    }

    /// Applies a column's action. Texts follow later, from their recorded spans.
    fn apply_rule<'s>(
        &self,
        at: usize,
        subject: &dyn Fn(usize) -> Option<&'s str>,
        is_dropped: &mut [bool],
    ) -> Values<'a> {
        let treatment = self.table.file.treatment;
        let (column, raw) = (&treatment.columns[at], &self.variables[at]);
        let mut values = Values::raw(raw);
        let action = match &column.fate {
            Fate::Apply { transform, .. } if !transform.asks_who() => &**transform,
            Fate::Drop => return Values { places: vec![Some(0..0); self.records.len()], ..values },
            Fate::Keep | Fate::Apply { .. } => return values,
        };

        // A result is used again while the action would read the same.
        let inputs = treatment
            .model
            .as_ref()
            .and_then(|model| model.inputs(at, column.change(), self.variables));
        let reads = if inputs.is_some() { Reads::Record } else { action.reads() };
        let mut last_rows: Vec<Option<usize>> = vec![None; raw.value_count()];
        let mut drops = vec![false; raw.value_count()];
        let mut out = String::new();
        for (row, code) in raw.codes().iter().map(|code| *code as usize).enumerate() {
            let same = last_rows[code].filter(|last| match reads {
                Reads::Value => true,
                Reads::Subject => subject(*last) == subject(row),
                Reads::Record => false,
            });
            let place = match same {
                _ if code == EMPTY_CODE as usize => None,
                Some(last) => values.places[last].clone(),
                None => {
                    let value =
                        inputs.as_ref().map_or_else(|| raw.text(row), |inputs| &inputs[row]);
                    let subject = subject(row).filter(|_| action.reads() > Reads::Value);
                    // Making a record costs time, and only noise reads one.
                    let record = if action.reads() == Reads::Record { row } else { 0 };
                    out.clear();
                    let effect = action.apply(&self.cell(value, subject, record), &mut out);
                    last_rows[code] = Some(row);
                    drops[code] = effect == Ok(Effect::DropRecord);
                    match effect {
                        Ok(Effect::Kept) => None,
                        Ok(Effect::Replaced) => Some(values.store(&out)),
                        Ok(Effect::Removed | Effect::DropRecord) | Err(_) => Some(0..0),
                    }
                }
            };
            is_dropped[row] |= drops[code];
            values.places.push(place);
        }
        values
    }

    /// Notes what the decisions about other records may rely on.
    fn note_facts(
        &self,
        at: usize,
        values: &Values<'_>,
        patients: &[Option<Key>],
        findings: &mut Findings,
    ) {
        if let Some(oldest) = self.oldest_class(at) {
            let rows = patients.iter().enumerate().filter(|(row, _)| values.get(*row) == oldest);
            rows.filter_map(|(_, patient)| *patient)
                .for_each(|patient| findings.census.note(Fact::Oldest(patient)));
        }

        let change = self.table.file.treatment.columns[at].change();
        let has_copies = self.table.terms.run().is_some_and(|run| run.has_copies);
        if has_copies && !change.is_token() && !matches!(change, Change::Kept | Change::Removed) {
            for row in 0..self.records.len() {
                if let Some(number) = self.changed_number(row, at, values.get(row)) {
                    findings.census.note(Fact::Changed(number));
                }
            }
        }
    }

    /// Replaces the recorded spans in each text of a row. Without decisions, the second pass aligns
    /// the texts instead.
    fn clean_texts(
        &self,
        row: usize,
        subject: Option<&str>,
        block: &mut DerivedBlock<'_>,
        findings: &mut Findings,
    ) {
        let columns = &self.table.file.treatment.columns;
        let stray = self.decisions[row].iter().filter_map(|decision| match decision {
            Decision::CleanedCell { place, .. } => self.position(place),
            _ => None,
        });
        let stray = stray.filter(|at| matches!(columns[*at].fate, Fate::Keep));
        let texts =
            self.table.layout.texts().iter().copied().filter(|_| self.table.terms.is_recorded());

        for at in texts.chain(stray).filter(|at| !self.variables[*at].text(row).is_empty()) {
            let (action, own) = match &columns[at].fate {
                Fate::Apply { transform, .. } => (Some(&**transform), self.own_identifiers(row)),
                _ => (self.table.free_text.as_deref(), Vec::new()),
            };
            let decisions = Vec::from_iter(self.passes(row, at).cloned().map(Decision::Cleaned));
            let cell = self.cell(self.variables[at].text(row), subject, row);
            let study = self.table.terms.study;
            let text =
                action.map(|action| Text { action, cell, decisions: &decisions, own: &own, study });
            if text.as_ref().is_some_and(Text::is_read_differently) {
                block.columns[at].set(row, UNKNOWN_TEXT);
                continue;
            }
            match text.as_ref().map_or(Err(Fault::Decision), Text::cleaned) {
                Ok(cleaned) if cleaned == cell.value.0 => {}
                Ok(cleaned) => block.columns[at].set(row, &cleaned),
                // A text that is emptied as a whole needs no spans.
                Err(_) if Decision::empties(&self.decisions[row], self.name(at)) => {}
                Err(fault) => findings.proof.judge(self.site(row, at), Err(fault)),
            }
        }
    }

    fn apply_decision(
        &self,
        row: usize,
        decision: &Decision,
        block: &mut DerivedBlock<'_>,
        findings: &mut Findings,
    ) {
        let (Decision::Emptied { place, .. }
        | Decision::Oldest { place }
        | Decision::SharedDay { place }
        | Decision::Copied { place, .. }) = decision
        else {
            return;
        };
        let Some(at) = self.position(place) else {
            let file = self.table.file.path;
            return findings.proof.contradict(file, Some(self.records[row]), None, Fault::Decision);
        };
        let treatment = self.table.file.treatment;
        let (change, raw) = (treatment.columns[at].change(), self.variables[at].text(row));
        let is_required_date = change == Change::Shifted && treatment.is_required(at);

        // Each gives a value, with what other records must show for it.
        let allowed: Option<(Cow<'_, str>, Option<Claim>)> = match decision {
            _ if block.columns[at].get(row).is_empty() => return,
            Decision::Emptied { reason: Emptied::Screened, .. } => {
                let entry = treatment.model.as_ref().map(|model| &model.table.columns[at]);
                Some((entry.map_or("", |entry| screened_filler(entry, raw)).into(), None))
            }
            Decision::Emptied { .. } => {
                Some((if is_required_date { NO_DATE } else { "" }.into(), None))
            }
            Decision::Oldest { .. } => {
                let claim = block.patients[row].map(Claim::Oldest);
                self.oldest_class(at).filter(|_| claim.is_some()).map(|class| (class.into(), claim))
            }
            Decision::Copied { number, .. } if change == Change::Kept => {
                let claim = self.changed_number(row, at, number).map(Claim::Copies);
                claim.map(|claim| (number.into(), Some(claim)))
            }
            Decision::SharedDay { .. } if block.columns[at].get(row) == raw => return,
            Decision::SharedDay { .. } => {
                let is_shared = is_required_date && self.is_shared_day(at, raw);
                is_shared.then_some((raw.into(), None))
            }
            _ => None,
        };
        let Some((value, claim)) = allowed else {
            return findings.proof.judge(self.site(row, at), Err(Fault::Decision));
        };
        block.columns[at].set(row, &value);
        if let Some(claim) = claim {
            findings.census.claim(claim, self.table.file.path, self.records[row]);
            if self.table.terms.scope == Scope::Sample {
                findings.proof.judge(self.site(row, at), Ok(Standing::Stated));
            }
        }
    }

    /// Whether the index has found that many patients share the day of a cell.
    fn is_shared_day(&self, at: usize, raw: &str) -> bool {
        let Some(model) = &self.table.file.treatment.model else { return false };
        let shared = model.extract.index().common_dates(&model.table.columns[at]);
        let order = self.table.file.treatment.date_orders.get(at).copied().unwrap_or_default();
        let day = medveil_deid_core::code::calendar::Date::parse_as(raw.trim(), order);
        day.is_some_and(|day| shared.contains(&day.date))
    }

    fn escape_formulas(&self, values: &mut Values<'_>) {
        let has_sign = |text: &str| text.starts_with(['=', '+', '-', '@', '\t', '\r', ' ']);
        if self.table.file.escapes_formulas {
            for row in values.raw.rows_where(&mut |text| has_sign(text)) {
                if let Some(escaped) = neutralised(values.get(row)) {
                    values.set(row, &escaped);
                }
            }
        }
    }

    /// What a column of ages makes of the oldest, if it puts them into one class.
    fn oldest_class(&self, at: usize) -> Option<String> {
        let column = &self.table.file.treatment.columns[at];
        let Fate::Apply { transform, .. } = &column.fate else { return None };
        self.table.terms.plan.rules[column.rule?].action.top()?;
        let mut class = String::new();
        let is_age = column.finding.kind == Some(Kind::Age) && !self.records.is_empty();
        let has_class = is_age
            && transform.apply(&self.cell("150", None, 0), &mut class) == Ok(Effect::Replaced);
        has_class.then_some(class)
    }

    /// The fingerprint of a visit, a number of it, and what is released for that number.
    fn changed_number(&self, row: usize, at: usize, released: &str) -> Option<u64> {
        let number = identity(self.variables[at].text(row)).parse::<f64>().ok()?;
        Some(FixedState::default().hash_one((self.visit(row)?, number.to_bits(), released)))
    }

    pub(super) fn visit(&self, row: usize) -> Option<Key> {
        let treatment = self.table.file.treatment;
        let at = treatment.visit_number()?;
        let cell = self.variables[at].text(row);
        key(&treatment
            .model
            .as_ref()
            .map_or(cell.into(), |model| model.table.columns[at].identity(cell)))
    }

    /// The identifiers that stand in the row itself.
    fn own_identifiers(&self, row: usize) -> Vec<(Kind, &'a str)> {
        let columns = self.table.file.treatment.columns.iter().zip(self.variables);
        let cells =
            columns.filter_map(|(column, cells)| Some((column.finding.kind?, cells.text(row))));
        cells
            .filter(|(kind, text)| kind.class() == Class::DirectIdentifier && !text.is_empty())
            .collect()
    }

    fn passes(&self, row: usize, at: usize) -> impl Iterator<Item = &CleanedText> {
        self.decisions[row].iter().flat_map(move |decision| match decision {
            Decision::CleanedCell { place, passes } if *place == self.name(at) => &passes[..],
            _ => &[],
        })
    }

    fn cell<'c>(&self, value: &'c str, subject: Option<&'c str>, row: usize) -> Cell<'c>
    where
        'a: 'c,
    {
        let record = &self.noise[row];
        Cell { value: Secret(value), subject: subject.map(Secret), record, occurrence: 0 }
    }

    pub(super) fn position(&self, place: &str) -> Option<usize> {
        self.table.layout.position(place)
    }

    pub(super) fn name(&self, at: usize) -> &'a str {
        &self.table.file.treatment.columns[at].finding.name
    }

    fn site(&self, row: usize, at: usize) -> Site<'a> {
        self.table.site(self.records[row], at)
    }
}

impl<'a> Table<'a> {
    pub(super) fn site(&self, record: u64, at: usize) -> Site<'a> {
        let finding = &self.file.treatment.columns[at].finding;
        let (file, is_recorded) = (self.file.path, self.terms.is_recorded());
        Site { file, record, place: &finding.name, kind: finding.kind, is_recorded }
    }
}
