//! Applies a [`Binding`] to one block of records of any format.

use std::borrow::Cow;

use medveil_deid_core::action::{Cell, Change, Effect, Reads, Refusal, Secret, Tagged};
use medveil_deid_core::assess::{
    Assessment, Followed, NOBODY, Part, Spec, Whose, class_of, classes, person,
};
use medveil_deid_core::cell::{identity, is_missing, is_same};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Counts;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::{Record, prepare};

use crate::bind::{Binding, BoundColumn, Fate};
use crate::names;
pub(super) use crate::new_column::{NewColumn, Value};
use crate::watch::{is_watched, without_identifiers};

/// A block of records as text.
pub(super) trait Rows {
    /// The number of records.
    fn rows(&self) -> usize;
    /// The text of a cell. It is empty if the value is missing.
    fn text(&self, row: usize, column: usize) -> &str;
    /// The text of each cell of a column.
    fn column(&self, column: usize) -> impl Iterator<Item = &str> {
        (0..self.rows()).map(move |row| self.text(row, column))
    }
    /// Whether each cell of a column is known to have the same text as the cell above it.
    fn repeated(&self, column: usize) -> Vec<bool> {
        let mut before: Option<&str> = None;
        let repeats = |text: &str, before: Option<&str>| {
            before.is_some_and(|before| is_same(before.as_bytes(), text.as_bytes()))
        };
        self.column(column).map(|text| repeats(text, before.replace(text))).collect()
    }
}

/// The result for a block, column by column.
pub(super) struct Transformed {
    /// One entry for each column; `None` if all of it is kept or dropped.
    pub columns: Vec<Option<NewColumn>>,
    /// Whether each record is dropped.
    pub dropped: Vec<bool>,
    /// Whether each record has no value at all, and so belongs to nobody.
    pub empty: Vec<bool>,
    /// The number of values that each action kept, changed or removed.
    pub counts: Vec<Counts>,
    /// For each column, the first value that was removed because its action could not read it: the
    /// reason and the row.
    pub refused: Vec<Option<(Refusal, u64)>>,
    /// The number of records that are dropped because another table left out their patient or
    /// visit.
    pub followed: u64,
}

impl Transformed {
    /// Drops records without any value. Spreadsheets write them for rows that were cleared.
    pub(super) fn drop_empty(&mut self) {
        self.dropped.iter_mut().zip(&self.empty).for_each(|(dropped, empty)| *dropped |= empty);
    }

    /// Whether a record is released and has a value.
    pub(super) fn is_somebody(&self, row: usize) -> bool {
        !self.dropped[row] && !self.empty[row]
    }

    /// Replaces the results for some cells of a column. `cells` has their rows in order, each with
    /// its new text, or `None` to remove the value.
    pub(super) fn amend(&mut self, column: usize, cells: &[(usize, Option<&str>)]) {
        if cells.is_empty() {
            return;
        }
        let old = self.columns[column].take();
        let mut new = NewColumn::with_capacity(self.dropped.len());
        let (mut next, counts) = (cells.iter().peekable(), &mut self.counts[column]);
        for row in 0..self.dropped.len() {
            let before = old.as_ref().map_or(Value::Kept, |old| old.get(row));
            let Some((_, cell)) = next.next_if(|(at, _)| *at == row) else {
                match before {
                    Value::Kept => new.push(Effect::Kept, ""),
                    Value::Removed => new.push(Effect::Removed, ""),
                    Value::New(text) => new.push(Effect::Replaced, text),
                }
                continue;
            };
            match before {
                Value::Kept => counts.kept -= 1,
                Value::Removed => counts.removed -= 1,
                Value::New(_) => counts.changed -= 1,
            }
            match cell {
                Some(text) => {
                    counts.changed += 1;
                    new.push(Effect::Replaced, text);
                }
                None => {
                    counts.removed += 1;
                    new.push(Effect::Removed, "");
                }
            }
        }
        self.columns[column] = Some(new);
    }

    /// Like [`amend`](Transformed::amend), also for cells that were empty or invalid. An empty text
    /// removes the value.
    pub(super) fn overwrite<'a>(
        &mut self,
        rows: &impl Rows,
        column: usize,
        cells: impl Iterator<Item = (usize, Cow<'a, str>)>,
    ) {
        let cells: Vec<_> = cells.collect();
        let (old, counts) = (self.columns[column].as_ref(), &mut self.counts[column]);
        let mut were_removed = 0;
        for (row, _) in &cells {
            match old.map_or(Value::Kept, |old| old.get(*row)) {
                Value::Kept if counts.empty > 0 && rows.text(*row, column).is_empty() => {
                    (counts.empty, counts.kept) = (counts.empty - 1, counts.kept + 1);
                }
                Value::Removed => {
                    were_removed += 1;
                    if counts.invalid > 0 {
                        (counts.invalid, counts.removed) = (counts.invalid - 1, counts.removed + 1);
                    }
                }
                _ => {}
            }
        }
        // A cell that an earlier call has emptied counts as changed.
        counts.changed -= u64::saturating_sub(were_removed, counts.removed);
        counts.removed = counts.removed.max(were_removed);
        let cells =
            cells.iter().map(|(row, text)| (*row, Some(&**text).filter(|text| !text.is_empty())));
        let emptied = cells.clone().filter(|(_, text)| text.is_none()).count() as u64;
        self.amend(column, &cells.collect::<Vec<_>>());
        // In a kept column, `removed` counts identifiers that were found.
        self.counts[column].removed -= emptied;
        self.counts[column].changed += emptied;
        // A typed format builds a recoded column again in every block.
        self.columns[column].get_or_insert_with(|| {
            let mut kept = NewColumn::with_capacity(rows.rows());
            (0..rows.rows()).for_each(|_| kept.push(Effect::Kept, ""));
            kept
        });
    }

    /// Whether a cell has a mark for a missing value, such as `NA`, and leaves empty. Nothing is
    /// lost by that.
    fn is_null_mark(&self, binding: &Binding, rows: &impl Rows, row: usize, column: usize) -> bool {
        binding.rules.counts_null_marks_as_empty
            && self.columns[column]
                .as_ref()
                .is_some_and(|new| matches!(new.get(row), Value::Removed))
            && is_missing(rows.text(row, column))
    }

    /// Counts such marks as empty cells, unless the action removes every value. No cell may be
    /// changed afterwards.
    pub(super) fn count_null_marks(&mut self, binding: &Binding, rows: &impl Rows) {
        for (at, column) in binding.columns.iter().enumerate() {
            if self.counts[at].removed > 0 && Change::of(column.action()) != Change::Removed {
                let marks =
                    (0..rows.rows()).filter(|row| self.is_null_mark(binding, rows, *row, at));
                let marks = self.counts[at].removed.min(marks.count() as u64);
                self.counts[at].removed -= marks;
                self.counts[at].empty += marks;
            }
        }
    }

    /// The released text of a cell. It is empty if nothing is released.
    #[inline(always)]
    pub(super) fn released<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a impl Rows,
        row: usize,
        column: usize,
    ) -> &'a str {
        match (&binding.columns[column].fate, &self.columns[column]) {
            (Fate::Drop, _) => "",
            (_, None) => rows.text(row, column),
            (_, Some(new)) => match new.get(row) {
                Value::Kept => rows.text(row, column),
                Value::Removed => "",
                Value::New(text) => text,
            },
        }
    }
}

/// The result of an action for a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// The value was missing.
    Empty,
    /// The action could not read the value, so it was removed.
    Invalid,
    /// The effect of the action.
    Done(Effect),
}

impl Outcome {
    fn count(self, counts: &mut Counts) {
        match self {
            Outcome::Empty => counts.empty += 1,
            Outcome::Invalid => counts.invalid += 1,
            Outcome::Done(Effect::Kept) => counts.kept += 1,
            Outcome::Done(Effect::Replaced) => counts.changed += 1,
            Outcome::Done(Effect::Removed) => counts.removed += 1,
            Outcome::Done(Effect::DropRecord) => {}
        }
    }
}

/// Whether a record has no value. Spreadsheets write only delimiters for rows that were cleared. In
/// a table of one column, an empty cell is an ordinary missing value.
pub(super) fn is_empty(rows: &impl Rows, row: usize, columns: usize) -> bool {
    // Most cells begin with a letter or digit. `trim` is slow, so it only sees the others.
    let is_blank =
        |cell: &str| !cell.starts_with(|c: char| c.is_ascii_graphic()) && cell.trim().is_empty();
    columns > 1 && (0..columns).all(|c| is_blank(rows.text(row, c)))
}

/// Applies every action to its column. Error messages count rows from `first_row`, the row of the
/// first record (see [`Place`](medveil_deid_core::error::Place)).
pub(super) fn transform(
    binding: &Binding,
    invalid: Invalid,
    rows: &impl Rows,
    records: &[Record<'_>],
    first_row: u64,
) -> Result<Transformed, TableError> {
    transform_some(binding, invalid, rows, records, first_row, |_| true)
}

/// Like [`transform`], for a pass that reads only some columns. The others stay raw, so the result
/// must never be written.
pub(super) fn transform_some(
    binding: &Binding,
    invalid: Invalid,
    rows: &impl Rows,
    records: &[Record<'_>],
    first_row: u64,
    is_wanted: impl Fn(usize) -> bool,
) -> Result<Transformed, TableError> {
    let n = rows.rows();
    let empty: Vec<bool> = (0..n).map(|r| is_empty(rows, r, binding.columns.len())).collect();
    let mut done = Transformed {
        columns: Vec::with_capacity(binding.columns.len()),
        dropped: vec![false; n],
        empty,
        counts: vec![Counts::default(); binding.columns.len()],
        refused: vec![None; binding.columns.len()],
        followed: 0,
    };
    let reads_subject = |column: &BoundColumn| match &column.fate {
        Fate::Apply { transform, .. } => transform.reads() == Reads::Subject,
        Fate::Keep | Fate::Drop => false,
    };
    let same_subject: Vec<bool> = match binding.subject {
        Some(subject) if binding.columns.iter().any(reads_subject) => rows.repeated(subject),
        _ => Vec::new(),
    };
    let patients = patients(binding, rows);
    // The earliest failure by row. It is reported in any order of the columns.
    let mut failure: Option<(usize, TableError)> = None;
    for (c, column) in binding.columns.iter().enumerate() {
        let (counts, refused) = (&mut done.counts[c], &mut done.refused[c]);
        if !is_wanted(c) {
            counts.kept = n as u64;
            done.columns.push(None);
            continue;
        }
        if let Some((screen, model)) = binding.screen.as_ref().zip(binding.model.as_ref())
            && is_watched(column)
        {
            // An unknown column without values needs no review.
            if column.finding.kind.is_none() {
                counts.empty = rows.column(c).filter(|text| text.is_empty()).count() as u64;
            }
            counts.kept = n as u64 - counts.empty;
            done.columns.push(None);
            let changes = screen.column(binding, model, c, rows, &patients, records);
            let cells: Vec<_> = changes.iter().map(|(row, new)| (*row, new.as_deref())).collect();
            done.amend(c, &cells);
            continue;
        }
        let Fate::Apply { action, transform, .. } = &column.fate else {
            let watched = is_watched(column)
                .then(|| without_identifiers(rows, c, binding.watched[c]))
                .flatten();
            let (new, found) = watched.map_or((None, 0), |(new, found)| (Some(new), found));
            match column.fate {
                Fate::Keep => (counts.kept, counts.removed) = (n as u64 - found, found),
                _ => counts.removed = n as u64,
            }
            done.columns.push(new);
            continue;
        };
        let mut new = NewColumn::with_capacity(n);
        let reads = transform.reads();
        let subject = binding.subject.filter(|_| reads > Reads::Value);
        if transform.asks_who() {
            tell(binding, rows, records);
        }
        let inputs =
            binding.model.as_ref().and_then(|model| model.inputs(c, Change::of(action), rows));
        let cell = |r: usize, value| {
            let subject = subject
                .map(|s| patients.get(r).map_or_else(|| rows.text(r, s), |patient| &**patient));
            let subject = subject.filter(|text| !text.is_empty());
            Cell {
                value: Secret(inputs.as_ref().map_or(value, |inputs| inputs[r].as_str())),
                subject: subject.map(|number| Secret(binding.canonical(number).unwrap_or(number))),
                record: &records[r],
                occurrence: 0,
            }
        };
        let tagged = transform.tagged().filter(|tagged| tagged.prf().lanes().is_some());
        // The records of a patient stand together, and most of their values are equal.
        let mut known = if reads < Reads::Record && inputs.is_none() {
            rows.repeated(c)
        } else {
            vec![false; n]
        };
        if subject.is_some() {
            known.iter_mut().zip(&same_subject).for_each(|(known, same)| *known &= same);
        }
        let mut tags = tagged.map(|tagged| {
            let cells = known.iter().zip(rows.column(c)).enumerate();
            let asked = cells.filter(|(_, (known, value))| !**known && !value.is_empty());
            let shared = if reads == Reads::Subject { same_subject.as_slice() } else { &[] };
            tags_of(tagged, asked.map(|(r, (_, value))| (r, value)), shared, &cell)
        });
        if reads == Reads::Record {
            prepare((0..n).filter(|r| !rows.text(*r, c).is_empty()).map(|r| &records[r]));
        }
        let mut before = Outcome::Empty;
        for (r, (repeated, value)) in known.into_iter().zip(rows.column(c)).enumerate() {
            let outcome = if repeated {
                new.repeat();
                before
            } else if value.is_empty() {
                new.push(Effect::Kept, "");
                Outcome::Empty
            } else {
                let done = new.write(|out| match tagged.zip(tags.as_mut().and_then(Tags::next)) {
                    Some((tagged, tag)) => tagged.apply_tag(&cell(r, value), tag, out),
                    None => transform.apply(&cell(r, value), out),
                });
                match done {
                    Ok(effect) => Outcome::Done(effect),
                    Err(refusal) if invalid == Invalid::Redact && !refusal.stops() => {
                        refused.get_or_insert((refusal, first_row + r as u64));
                        Outcome::Invalid
                    }
                    Err(refusal) => {
                        if failure.as_ref().is_none_or(|(row, _)| r < *row) {
                            let trouble = match refusal.stops() {
                                true => Trouble::Undecided(refusal),
                                false => Trouble::Value { action, refusal },
                            };
                            let name = &column.finding.name;
                            failure = Some((
                                r,
                                TableError::at_cell(first_row + r as u64, c + 1, name, trouble),
                            ));
                        }
                        break;
                    }
                }
            };
            before = outcome;
            done.dropped[r] |= outcome == Outcome::Done(Effect::DropRecord);
            outcome.count(counts);
        }
        done.columns.push(Some(new));
        if let Some(model) = binding.model.as_ref().filter(|_| failure.is_none()) {
            let mut telling = model.telling_ages(c, rows, &patients, records);
            let new = done.columns[c].as_ref();
            telling.retain(|row| new.is_some_and(|new| !matches!(new.get(*row), Value::Removed)));
            done.amend(c, &telling.into_iter().map(|row| (row, None)).collect::<Vec<_>>());
        }
    }
    match failure {
        Some((_, error)) => Err(error),
        None => Ok(done),
    }
}

/// The patient of each row by the schema. The list is empty without a schema or patients.
fn patients<'a>(binding: &'a Binding, rows: &'a impl Rows) -> Vec<Cow<'a, str>> {
    let Some(link) = binding.model.as_ref().and_then(|model| model.link) else { return Vec::new() };
    let mut last = Cow::Borrowed("");
    let patient = |(cell, repeated): (&'a str, bool)| {
        if !repeated {
            last = binding.number_of(cell);
        }
        last.clone()
    };
    rows.column(link).zip(rows.repeated(link)).map(patient).collect()
}

/// The tag of each value in `asked`, which come with their rows. A row for which `shared` holds has
/// the tag of the row before it.
fn tags_of<'a, 'b>(
    tagged: &dyn Tagged,
    asked: impl Iterator<Item = (usize, &'a str)>,
    shared: &[bool],
    cell: &impl Fn(usize, &'a str) -> Cell<'b>,
) -> Tags {
    let (mut texts, mut places, mut last) = (Vec::new(), Vec::new(), None);
    for (row, value) in asked {
        let between = last.replace(row).and_then(|last| shared.get(last + 1..=row));
        if between.is_none_or(|between| between.contains(&false)) {
            texts.push(tagged.text(&cell(row, value)));
        }
        places.push(texts.len() - 1);
    }
    let tags = tagged.prf().tags(&[], texts.iter().map(|text| text.as_bytes()));
    Tags { tags, places: places.into_iter() }
}

/// The tags of a column, in the order of its cells.
struct Tags {
    tags: Vec<[u8; 32]>,
    places: std::vec::IntoIter<usize>,
}

impl Tags {
    fn next(&mut self) -> Option<&[u8; 32]> {
        self.tags.get(self.places.next()?)
    }
}

/// Tells each record whom it names, for texts that may name them again.
fn tell(binding: &Binding, rows: &impl Rows, records: &[Record<'_>]) {
    let names = |column: &BoundColumn| {
        let kind = column.finding.kind?;
        (kind.class() == Class::DirectIdentifier
            || kind == Kind::BirthDate
            || kind == Kind::Employer)
            .then_some(kind)
    };
    let columns: Vec<(usize, Kind)> = binding
        .columns
        .iter()
        .enumerate()
        .filter_map(|(at, column)| Some((at, names(column)?)))
        .collect();
    for (row, record) in records.iter().enumerate() {
        let said = columns.iter().map(|(column, kind)| (*kind, rows.text(row, *column)));
        record.tell(|| {
            said.filter(|(_, text)| !text.is_empty())
                .map(|(kind, text)| (kind, text.to_owned()))
                .collect()
        });
    }
}

/// The patient of each record, as a fingerprint. It is [`NOBODY`] if the record names no patient.
/// The list is empty if no column names patients.
pub(super) fn people(binding: &Binding, rows: &impl Rows) -> Vec<u64> {
    binding.patient.map(|column| people_in(binding, rows, column)).unwrap_or_default()
}

/// The same fingerprints for any column with numbers of patients.
pub(super) fn people_in(binding: &Binding, rows: &impl Rows, column: usize) -> Vec<u64> {
    by_name(rows, column, |name| person(&identity(&binding.patient_of(name))))
}

/// Computes `of` for each cell of a column. Equal names in neighbouring rows are computed once.
pub(super) fn by_name(rows: &impl Rows, column: usize, of: impl Fn(&str) -> u64) -> Vec<u64> {
    let mut last = 0;
    let cells = rows.column(column).zip(rows.repeated(column));
    cells
        .map(|(name, repeated)| {
            if !repeated {
                last = of(name);
            }
            last
        })
        .collect()
}

/// Feeds the assessment with every record before and after its release. `people` are the patients
/// that [`people`] returns.
pub(super) fn assess(
    spec: &Spec,
    followed: &Followed,
    binding: &Binding,
    rows: &impl Rows,
    (people, done): (&[u64], &Transformed),
    first_record: u64,
) -> Part {
    let (mut part, n) =
        (Part::of(spec, followed).with_date_orders(&binding.date_orders), rows.rows());
    let quasi_identifiers = || spec.quasi_identifiers.iter();
    let before = classes(n, quasi_identifiers().map(|c| rows.column(*c)));
    let after = classes(
        n,
        quasi_identifiers().map(|c| (0..n).map(|r| done.released(binding, rows, r, *c))),
    );
    for r in 0..n {
        if done.empty[r] {
            part.empty_row();
            continue;
        }
        let raw = |c| if done.is_null_mark(binding, rows, r, c) { "" } else { rows.text(r, c) };
        let released = |c: usize| done.released(binding, rows, r, c);
        let released = (!done.dropped[r]).then_some(released);
        let person = people.get(r).copied().unwrap_or(NOBODY);
        part.row_of_classes(person, [before[r], after[r]], first_record + r as u64, raw, released);
    }
    part
}

/// Feeds the assessment of a table that is measured as it is.
pub(super) fn observe(
    spec: &Spec,
    followed: &Followed,
    rows: &impl Rows,
    first_record: u64,
) -> Part {
    let mut part = Part::of(spec, followed);
    let subject = match spec.whose {
        Whose::Column(column) => Some(column),
        _ => None,
    };
    // Neighbouring records are often of one patient, and in one class.
    let repeated = |columns: &[usize]| {
        let mut all = vec![true; rows.rows()];
        for column in columns {
            all.iter_mut().zip(rows.repeated(*column)).for_each(|(all, repeats)| *all &= repeats);
        }
        all
    };
    let same_patient = repeated(subject.as_slice());
    let same_class = repeated(&spec.quasi_identifiers);
    let (mut patient, mut class) = (NOBODY, class_of(std::iter::empty()));
    for r in 0..rows.rows() {
        let cell = |c: usize| rows.text(r, c);
        if !same_patient[r] {
            patient = subject.map_or(NOBODY, |column| person(&identity(cell(column))));
        }
        if !same_class[r] {
            class = class_of(spec.quasi_identifiers.iter().map(|column| cell(*column)));
        }
        if is_empty(rows, r, spec.columns.len()) {
            part.empty_row();
        } else {
            let index = first_record + r as u64;
            part.row_of_classes(patient, [class; 2], index, cell, Some(cell));
        }
    }
    part
}

/// The roles of the columns of a table.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attributes<'a> {
    /// The columns that an attacker may know.
    pub quasi_identifiers: &'a [String],
    /// The columns that an attacker wants to learn.
    pub sensitive: &'a [String],
    /// The column that names the patients. If it is `None`, detection looks for one.
    pub subject: Option<&'a str>,
}

/// The roles in a table of the population. Its records are persons, unless it has the same column
/// of patients as `sample`.
pub(super) fn of_population<'a>(
    attributes: &Attributes<'a>,
    sample: Option<&Assessment>,
    names: &[String],
) -> Attributes<'a> {
    let known = |subject: &&str| sample.is_none() || names.iter().any(|name| name == subject);
    Attributes { subject: attributes.subject.filter(known), ..*attributes }
}

/// The specification for assessing a table with these columns as it is. `found` finds the column of
/// the patients if none is named.
pub(super) fn spec_as_it_stands(
    names: &[String],
    attributes: &Attributes<'_>,
    found: impl FnOnce() -> Result<Option<usize>, TableError>,
) -> Result<Spec, TableError> {
    let Attributes { quasi_identifiers, sensitive, subject } = *attributes;
    let find = |name: &String| names::find(names, name);
    let all = |list: &[String]| list.iter().map(find).collect::<Result<Vec<usize>, _>>();
    let columns = names.iter().map(|name| (name.clone(), None)).collect();
    let (quasi_identifiers, sensitive) = (all(quasi_identifiers)?, all(sensitive)?);
    let subject = match subject {
        Some(name) => Some(find(&name.to_owned())?),
        None => found()?,
    };
    let spec = Spec::as_it_stands(columns, quasi_identifiers, sensitive, crate::bind::MAX_CLASSES);
    Ok(Spec { whose: subject.map_or(Whose::Unknown, Whose::Column), ..spec })
}
