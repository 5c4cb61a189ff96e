//! Checks every cell of a kept column. A cell of another kind is treated as the plan treats that
//! kind, and one with an identifier of the run is removed.
//!
//! A column that a person has confirmed is tested instead. A resemblance changes nothing there, and
//! certain evidence is noted, so that the run's check stops the release. A short name within a
//! longer word is in between: it costs only its cell.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_anonymity::tally::FingerprintMap;
use medveil_decisions::Emptied;
use medveil_deid_core::action::{Cell, Change, Effect, Secret, Site, Transform};
use medveil_deid_core::cell::identity;
use medveil_deid_core::extract::Notice;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Match, Plan, Unmatched};
use medveil_deid_core::study::{LazyRecords, Study};
use medveil_identifiers::name::is_eastern;
use medveil_schema::screen::{
    announced, can_be, certainly_stray, has_coordinates, is_false_address, is_range, stray,
};
use medveil_schema::{Column, Hit, Table, ValueType};
use medveil_treatment::labels::screened_filler;
use medveil_treatment::{BoundColumn, TableModel};

use crate::answers::DemographicAnswers;
use crate::block::ColumnBlock;
use crate::transformed::CellDecision;

pub(crate) struct CellScreen {
    answers: DemographicAnswers,
    /// The kinds that the plan keeps.
    kept: Vec<Kind>,
    /// The demographics that are removed from results. A plan that generalises until a model is met
    /// keeps none, because their classes are formed without the results.
    hidden_answers: Vec<Kind>,
    /// The plan's actions on ages and on text.
    actions: BTreeMap<Kind, Box<dyn Transform>>,
    /// Whether a rule keeps each column by name. Then only direct identifiers are removed.
    named: Vec<bool>,
    /// Fingerprints of recent cells that are harmless with any patient.
    harmless: Vec<AtomicU64>,
    /// What recent item names announce.
    items: Mutex<FingerprintMap<Option<Kind>>>,
}

impl CellScreen {
    pub(crate) fn new(
        plan: &Plan,
        study: &Study,
        model: &TableModel,
        columns: &[BoundColumn],
    ) -> CellScreen {
        let action = |kind| Some(&plan.rules[plan.rule_for_column("", Some(kind))?].action);
        let is_kept = |kind: &Kind| match action(*kind) {
            _ if kind.class() == Class::DirectIdentifier => false,
            Some(action) => action.method().change == Change::Kept,
            None => plan.head.unmatched == Unmatched::Keep,
        };
        let prepared = |kind: Kind| {
            let site = Site { study, kind: Some(kind), label: kind.name() };
            Some((kind, action(kind)?.prepare(&site).ok()?))
        };
        let is_named = |column: &BoundColumn| {
            let rule = column.rule.map(|rule| &plan.rules[rule]);
            rule.is_some_and(|rule| matches!(rule.matcher, Match::Column(_)) && !rule.infers())
        };
        let generalises = plan.privacy.as_ref().is_some_and(|own| own.asks() && own.searches());
        let kept = Vec::from_iter(Kind::ALL.iter().copied().filter(is_kept));
        // The action on ages tells which of them may stay.
        let is_hidden = |kind: &Kind| generalises || *kind != Kind::Age && !kept.contains(kind);
        CellScreen {
            answers: DemographicAnswers::new(&model.table, model.extract.schema()),
            hidden_answers: Kind::ALL.iter().copied().filter(is_hidden).collect(),
            kept,
            actions: [Kind::Age, Kind::FreeText].into_iter().filter_map(prepared).collect(),
            named: columns.iter().map(is_named).collect(),
            harmless: (0..CACHE).map(|_| AtomicU64::new(0)).collect(),
            items: Mutex::default(),
        }
    }

    pub(crate) fn is_kept_by_name(&self, at: usize) -> bool {
        self.named[at]
    }

    /// The demographics among the results of a block, sorted: each row, column and kind.
    pub(crate) fn all_answers(
        &self,
        table: &Table,
        rows: &ColumnBlock,
    ) -> Vec<(usize, usize, Kind)> {
        let mut all = Vec::new();
        for at in self.answers.columns() {
            let found = self.answers.find(table, at, rows);
            all.extend(found.into_iter().map(|(row, kind)| (row, at, kind)));
        }
        all.sort_unstable();
        all
    }

    /// The rows of a column that must change, each with its new text and the reason. `patients` is
    /// empty if the table has none, and `canonical` links their numbers across formats.
    pub(crate) fn column<'a>(
        &self,
        canonical: &dyn Fn(&str) -> Option<&'a str>,
        model: &TableModel,
        at: usize,
        rows: &ColumnBlock,
        patients: &[&str],
        records: &LazyRecords<'_>,
    ) -> Vec<(usize, String, CellDecision)> {
        let (column, identifiers) = (&model.table.columns[at], model.extract.index().identifiers());
        let items = column.of.as_ref().and_then(|items| model.table.position(items));
        let items = match items {
            Some(names) if column.items.is_empty() && !model.table.has_confirmed_items(column) => {
                self.announcements(rows, names)
            }
            Some(codes) => {
                rows.columns[codes].map(|code| column.items.get(&*identity(code)).copied())
            }
            None => Vec::new(),
        };
        let matters = |kind: &Kind| {
            !self.kept.contains(kind)
                && (!self.named[at] || kind.class() == Class::DirectIdentifier)
        };
        let is_tested =
            column.is_confirmed_by_person() && column.value_type != ValueType::Narrative;
        let note = |notice, row: usize| {
            model.extract.notice(&model.table.file, &column.name, notice, records[row].origin().1);
        };
        let (seed, mut changes) = (push(SEED, &column.name), Vec::new());
        let resembled = |text: &str| resembled_kind(column, text, matters);
        // Each distinct value is judged once. Most are harmless whoever the patient is.
        let doubtful = rows.columns[at].rows_where(&mut |text| {
            if is_small_number(text) {
                return false;
            }
            let fingerprint = push(seed, text);
            let slot = &self.harmless[(fingerprint >> 32) as usize % CACHE];
            if slot.load(Ordering::Relaxed) == fingerprint {
                return false;
            }
            let is_doubtful = resembled(text).is_some() || identifiers.may_be_in(text);
            if !is_doubtful {
                slot.store(fingerprint, Ordering::Relaxed);
            }
            is_doubtful
        });
        let announced = |row: usize| {
            let (kind, text) = ((*items.get(row)?)?, rows.text(row, at));
            (!text.is_empty() && matters(&kind) && can_be(kind, text)).then_some(kind)
        };
        let answers = self.answers(model, at, rows);
        let mut suspects = BTreeSet::from_iter(doubtful);
        suspects.extend((0..items.len()).filter(|row| announced(*row).is_some()));
        suspects.extend(answers.iter().map(|(row, _)| *row));
        let mut answers = answers.into_iter().peekable();
        let removed = |row: usize| {
            let filler = screened_filler(column, rows.text(row, at)).to_owned();
            (row, filler, CellDecision::Emptied(Emptied::Screened))
        };
        for row in suspects {
            let text = rows.text(row, at);
            if let Some((_, kind)) = answers.next_if(|(own, _)| *own == row) {
                note(Notice::Stray(kind), row);
                changes.push(removed(row));
                continue;
            }
            let item = announced(row);
            let kind = item.or_else(|| resembled(text));
            let (patient, record) =
                (patients.get(row).map_or("", |patient| patient), &records[row]);
            if is_tested && item.is_none() {
                let notice = self.test_cell(model, at, (text, patient), kind, matters);
                notice.into_iter().for_each(|notice| note(notice, row));
                // What stops a release must not show in a preview or a query either.
                if notice.is_some_and(|notice| !matches!(notice, Notice::Resemblance(_)))
                    && !column.is_overruled()
                {
                    changes.push(removed(row));
                }
                continue;
            }
            let canonical = canonical(patient).unwrap_or(patient);
            let subject = (!patient.is_empty()).then_some(Secret(canonical));
            let cell = Cell { value: Secret(text), subject, record, occurrence: at as u32 };
            let residual = || Some((Notice::Residual(identifiers.find(text, patient)?.kind), None));
            let treated =
                kind.and_then(|kind| Some((Notice::Stray(kind), self.treat(kind, &cell)?)));
            let passes = record.take_cleaned();
            if let Some((notice, new)) = treated.or_else(residual) {
                note(notice, row);
                changes.push(match new {
                    Some(new) => (row, new, CellDecision::Cleaned(passes)),
                    None => removed(row),
                });
            }
        }
        changes
    }

    /// The rows in which a column has a demographic that must go.
    fn answers(&self, model: &TableModel, at: usize, rows: &ColumnBlock) -> Vec<(usize, Kind)> {
        if self.named[at] || self.hidden_answers.is_empty() {
            return Vec::new();
        }
        let mut answers = self.answers.find(&model.table, at, rows);
        answers.retain(|(_, kind)| self.hidden_answers.contains(kind));
        answers
    }

    /// The change to a stray cell, if any. Only text is rewritten: a typed column could not hold
    /// `90+`.
    fn treat(&self, kind: Kind, cell: &Cell<'_>) -> Option<Option<String>> {
        let mut new = String::new();
        match self.actions.get(&kind).map(|action| action.apply(cell, &mut new)) {
            Some(Ok(Effect::Kept)) => None,
            Some(Ok(Effect::Replaced)) if kind == Kind::FreeText => Some(Some(new)),
            _ => Some(None),
        }
    }

    fn announcements(&self, rows: &ColumnBlock, column: usize) -> Vec<Option<Kind>> {
        let mut known = self.items.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() > 8 * CACHE {
            known.clear();
        }
        let read = |item| announced(item).filter(|_| !is_false_address(item));
        let kind = |item| *known.entry(push(SEED, item)).or_insert_with(|| read(item));
        rows.columns[column].map(kind)
    }

    /// Tests a cell of a confirmed column. `resembled` is the kind that a draft would take it for.
    fn test_cell(
        &self,
        model: &TableModel,
        at: usize,
        (text, patient): (&str, &str),
        resembled: Option<Kind>,
        matters: impl Fn(&Kind) -> bool,
    ) -> Option<Notice> {
        let column = &model.table.columns[at];
        // The names and dates in a code list are those of its terms.
        let is_personal = |kind: &Kind| {
            matters(kind)
                && !(model.table.reference && matches!(kind, Kind::PersonName | Kind::EventDate))
        };
        // Among many rows, some code or amount equals its patient's short number.
        let is_chance = |hit: &Hit| hit.span.len() <= 6 && text.parse::<f64>().is_ok();
        let hit = model.extract.index().identifiers().find(text, patient);
        let known = hit.as_ref().filter(|hit| !is_chance(hit)).map(|hit| hit.kind);
        let certain = resembled.and_then(|_| {
            certainly_stray(column, text, is_personal).or_else(|| coordinates(column, text))
        });
        let is_in_doubt =
            certain.is_none() && hit.as_ref().is_some_and(|hit| is_in_word(text, hit));
        match known.or(certain) {
            Some(kind) if column.is_screened_by_cell() && !column.is_overruled() => {
                Some(Notice::Stray(kind))
            }
            Some(kind) if is_in_doubt && !column.is_overruled() => Some(Notice::Residual(kind)),
            Some(kind) => Some(Notice::Contradiction(kind)),
            None => hit.map(|hit| hit.kind).or(resembled).map(Notice::Resemblance),
        }
    }
}

/// The kind that a draft takes a cell for, if that is not the kind of its column.
fn resembled_kind(column: &Column, text: &str, matters: impl Fn(&Kind) -> bool) -> Option<Kind> {
    // `600-1200` is a range of doses, and no serial number.
    let kind = stray(column, text, &matters).filter(|_| !is_range(text));
    let is_cleaned = column.value_type == ValueType::Narrative && matters(&Kind::FreeText);
    kind.or_else(|| {
        coordinates(column, text).map(|kind| if is_cleaned { Kind::FreeText } else { kind })
    })
}

fn coordinates(column: &Column, text: &str) -> Option<Kind> {
    let is_sought = column.value_type != ValueType::Public && column.kind != Some(Kind::Procedure);
    (is_sought && has_coordinates(text)).then_some(Kind::Address)
}

/// Whether a hit is a name of two characters within a longer word. Among many patients, some have
/// such a name in their own drug or diagnosis, as 米松 is in 地塞米松.
fn is_in_word(text: &str, Hit { span, kind, .. }: &Hit) -> bool {
    let name = &text[span.clone()];
    *kind == Kind::PersonName
        && name.chars().map(is_eastern).eq([true; 2])
        && (text[..span.start].ends_with(is_eastern) || text[span.end..].starts_with(is_eastern))
}

/// Most cells are numbers that are too short to identify anybody.
#[inline]
fn is_small_number(text: &str) -> bool {
    if text.len() > 6 {
        return false;
    }
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    text.len() <= 4 && digits == text.len()
        || digits <= 5 && digits + 1 == text.len() && text.as_bytes().contains(&b'.')
}

const CACHE: usize = 1 << 13;
