//! Turns a hospital's raw columns into the table that is analysed, and counts what is left out.

use std::collections::BTreeMap;

use medveil_anonymity::sketch::Sketch;
use medveil_cohort::value::{self, Problem, Value};
use medveil_cohort::{
    AnalysisSet, Column, ColumnFormat, ColumnType, ParsedColumn, SourceColumn, SourceTable,
};
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_run::TableColumns;

use super::codes::CodeDigests;
use super::fields::{Field, Input, Role};
use super::profile::{FieldProfile, PROBLEMS, Profile, Tally, unit_code};
use super::records::{Metadata, Records};
use crate::error::JobError;
use crate::observations::has_amounts;
use crate::people::fingerprint;
use crate::prepared::holds;
use crate::query::Query;
use crate::question::{Condition, Question};
use crate::selection::{Seen, Selection, finding, table_of};
use crate::version::Version;

/// Fewer values say nothing about how a hospital writes a column.
const MIN_VALUES: u64 = 10;

/// What a hospital has found while it prepared its records.
pub(crate) struct Preparation {
    /// The counts for the raw tables of an analysis set, which are not kept.
    derivation: Option<Profile>,
    /// For each input that is still to be counted, the state of its fields.
    inputs: Vec<Vec<FieldState>>,
}

/// An analysis with the tables on which it is answered.
pub(crate) struct Prepared {
    pub(crate) query: Query,
    pub(crate) tables: Vec<TableColumns>,
    pub(crate) preparation: Preparation,
}

struct FieldState {
    /// Whether a categorical column is coded in numbers or in words, if that is clear.
    is_numeric: Option<bool>,
    digests: CodeDigests,
    has_other_mark: bool,
    /// The code of each row and the state of each code. Both are empty if all are `Plain`.
    codes: Vec<u32>,
    states: Vec<State>,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Plain,
    /// A number in the undeclared unit with this code.
    Unit(u32),
    Missing,
    Invalid(Problem),
}

impl Prepared {
    /// All that selects its records.
    pub(crate) fn selecting(&self) -> (&Query, &[TableColumns]) {
        (&self.query, &self.tables)
    }
}

impl Records {
    /// Each analysis of the query that has read these records.
    pub(crate) fn prepare_all(self, query: &Query, key: &Prf) -> Result<Vec<Prepared>, JobError> {
        let prepare = |(query, records): (Query, Records)| {
            let (tables, preparation) = records.prepare(&query, key)?;
            Ok(Prepared { query, tables, preparation })
        };
        self.by_analysis(query)?.into_iter().map(prepare).collect()
    }

    /// The tables on which the question is answered.
    fn prepare(
        self,
        query: &Query,
        key: &Prf,
    ) -> Result<(Vec<TableColumns>, Preparation), JobError> {
        let Records { mut tables, metadata, .. } = self;
        let sources = query.sources();
        let raw = Preparation::inspect(query, &sources, &tables, &metadata)?;
        let Some(set) = &query.analysis_set else {
            apply_formats(&sources, &mut tables, &metadata)?;
            return Ok((tables, raw));
        };
        let mut profile = Profile::new(query);
        let mut fields = profile.fields.iter_mut();
        for (input, states) in sources.iter().zip(&raw.inputs) {
            let fields = fields.by_ref().take(states.len()).collect();
            count_fields(&input.unbounded(&query.question), input, states, (&tables, key), fields)?;
        }
        let tables = vec![derive(query, set, (&tables, &metadata), key, &mut profile)?];
        let derived =
            Preparation::inspect(query, &[query.analysed()], &tables, &Metadata::default())?;
        Ok((tables, Preparation { derivation: Some(profile), ..derived }))
    }
}

impl Preparation {
    /// For a plain question on tables without a schema, which need no change.
    pub(crate) fn plain(query: &Query, tables: &[TableColumns]) -> Result<Preparation, JobError> {
        Preparation::inspect(query, &query.sources(), tables, &Metadata::default())
    }

    fn inspect(
        query: &Query,
        inputs: &[Input<'_>],
        tables: &[TableColumns],
        metadata: &Metadata,
    ) -> Result<Preparation, JobError> {
        let states = |input: &Input<'_>| {
            input
                .fields
                .iter()
                .map(|field| FieldState::new(query, field, tables, metadata))
                .collect()
        };
        Ok(Preparation {
            derivation: None,
            inputs: inputs.iter().map(states).collect::<Result<_, _>>()?,
        })
    }

    /// This hospital's counts.
    pub(crate) fn profile(
        &self,
        query: &Query,
        tables: &[TableColumns],
        key: &Prf,
    ) -> Result<Profile, JobError> {
        let (question, inputs) = (&query.question, query.inputs());
        let mut profile = self.derivation.clone().unwrap_or_else(|| Profile::new(query));
        if self.derivation.is_none() {
            let seen = Seen::new(tables, &question.from)?;
            let held = seen.patients(question.patient.as_deref())?.rows() as u64;
            profile.read = seen.patient_finding().map_or(0, |id| id.statistics.rows).max(held);
        }
        let (counted, inputs) = inputs.split_at(inputs.len() - self.inputs.len());
        let counted = counted.iter().map(|input| input.fields.len()).sum();
        let mut fields = profile.fields.iter_mut().skip(counted);
        for (input, states) in inputs.iter().zip(&self.inputs) {
            let fields = fields.by_ref().take(states.len()).collect();
            let complete = count_fields(question, input, states, (tables, key), fields)?;
            if let Some(complete) = complete {
                [profile.negative_time, profile.repeated] =
                    count_follow_up(question, tables, complete)?;
            }
        }

        // The steps of an analysis set have the same noise in every answer that uses it.
        let version = match self.derivation {
            Some(_) => Version::default().with_all(tables),
            None => Version::of_selection(question, tables)?,
        };
        let of_field = |field: Field<'_>| match Seen::new(tables, field.table) {
            Ok(seen) if self.derivation.is_none() => version.with(seen.version(field.column)),
            _ => version,
        };
        let fields = query.inputs().into_iter().flat_map(|input| input.fields);
        profile.set_versions(version, fields.map(of_field));
        Ok(profile)
    }

    /// A copy of the tables without the numbers that are not in the agreed units, if there are any.
    pub(crate) fn in_units(
        &self,
        query: &Query,
        tables: &[TableColumns],
        units: &[u32],
    ) -> Result<Option<Vec<TableColumns>>, JobError> {
        let mut changed: Option<Vec<TableColumns>> = None;
        let mut units = units.iter();
        // A derived table has no units, so only the sources of a plain query match.
        for (input, states) in query.sources().iter().zip(&self.inputs) {
            for ((field, state), agreed) in input.fields.iter().zip(states).zip(&mut units) {
                let is_other = |state| matches!(state, State::Unit(unit) if unit != *agreed);
                if !state.states.iter().copied().any(is_other) {
                    continue;
                }
                // Another use of the table may select another test, with its own unit.
                let seen = Seen::new(tables, input.table)?;
                let rows = seen.rows(
                    &input.unbounded(&query.question).conditions,
                    seen.column(field.column)?,
                )?;
                let mut rows = rows.filter(|row| is_other(state.get(*row as u32))).peekable();
                if rows.peek().is_some() {
                    let tables = changed.get_or_insert_with(|| tables.to_vec());
                    let Column { codes, labels } = column_mut(tables, field)?;
                    rows.for_each(|row| codes[row] = labels.len() as u32);
                    labels.push(String::new());
                }
            }
        }
        Ok(changed)
    }
}

impl FieldState {
    fn new(
        query: &Query,
        field: &Field<'_>,
        tables: &[TableColumns],
        metadata: &Metadata,
    ) -> Result<FieldState, JobError> {
        let column = metadata.column(tables, field)?;
        let format = field.format(column.cells);
        // Hospitals cannot agree on a unit under noise, nor after SQL has computed with it.
        let needs_unit = field.role == Role::Source || query.question.privacy.is_some();
        if let Some(unit) = column.fixed_unit()
            && needs_unit
            && format.column_type == ColumnType::Number
            && format.factor(unit).is_none()
        {
            let wanted = phrase!(
                "declaration for the unit in its schema; add `unit` or `convert`",
                "未声明数据结构中给出的单位；请添加 `unit` 或 `convert`",
            );
            return Err(JobError::Type { column: field.column.to_owned(), wanted });
        }
        let ParsedColumn { codes, values, .. } = column.parse(&format);
        let state = |value: &Value| match value {
            // Such a record is simply not selected.
            Value::Missing if field.role == Role::Condition => State::Plain,
            Value::Missing => State::Missing,
            Value::Invalid(problem) => State::Invalid(*problem),
            Value::Quantity(..) if field.role == Role::Source => State::Invalid(Problem::Unit),
            Value::Quantity(_, unit) => State::Unit(unit_code(unit)),
            _ => State::Plain,
        };
        let states: Vec<State> = values.iter().map(state).collect();
        let finding = finding(table_of(tables, field.table)?, field.table, field.column)?;
        let is_categorical = matches!(field.column_type(), None | Some(ColumnType::Text));
        let is_numeric = is_categorical.then(|| coding(finding, column.cells)).flatten();
        // Groups may differ between hospitals, as wards do. Codes that a query relies on may not.
        let is_compared = finding.statistics.examined >= MIN_VALUES
            && (field.relies_on_codes || field.needs.is_none() && is_numeric == Some(true));
        let labels = &column.cells.labels;
        let digests = if is_compared { CodeDigests::new(labels) } else { CodeDigests::default() };
        let has_other_mark =
            labels.iter().filter(|label| format.has_other_mark(label)).count() as u64 >= MIN_VALUES;
        let is_plain = states.iter().all(|state| *state == State::Plain);
        let (codes, states) =
            if is_plain { Default::default() } else { (codes.into_owned(), states) };
        Ok(FieldState { is_numeric, digests, has_other_mark, codes, states })
    }

    fn get(&self, row: u32) -> State {
        self.codes.get(row as usize).map_or(State::Plain, |code| self.states[*code as usize])
    }

    /// Counts the selected records by their state.
    fn count(&self, selection: &Selection, profile: &mut FieldProfile) {
        let tally = |state| {
            let count = || Tally::select(selection, |row| self.get(row) == state);
            self.states.contains(&state).then(count).unwrap_or_default()
        };
        profile.missing = tally(State::Missing);
        profile.problems = PROBLEMS.map(|problem| tally(State::Invalid(problem)));
        if self.states.iter().any(|state| matches!(state, State::Unit(_))) {
            profile.count_units(selection, |row| match self.get(row) {
                State::Unit(unit) => Some(unit),
                _ => None,
            });
        }
    }
}

impl Field<'_> {
    fn format(&self, cells: &Column) -> ColumnFormat {
        let inferred = || if has_amounts(cells) { ColumnType::Number } else { ColumnType::Text };
        self.declared.cloned().unwrap_or_else(|| self.needs.unwrap_or_else(inferred).into())
    }
}

impl Input<'_> {
    /// Selects this input's records by the conditions that need no number or date.
    fn unbounded(&self, question: &Question) -> Question {
        let on_text = self.conditions.iter().filter(|condition| condition.is_on_text());
        let unbounded = |full: &Condition| Condition { from: None, below: None, ..full.clone() };
        Question {
            from: self.table.to_owned(),
            patient: question.patient.clone().filter(|_| self.table == question.from),
            conditions: on_text.map(unbounded).collect(),
            patients_with: Vec::new(),
            patients_without: Vec::new(),
            ..question.clone()
        }
    }
}

/// Whether a column is coded in numbers. All records decide, so no query can aim this at a patient.
fn coding(finding: &ColumnFinding, column: &Column) -> Option<bool> {
    let present = column.labels.iter().filter(|label| !value::is_missing(label)).take(1000);
    let (all, numbers) =
        (present.clone().count(), present.filter_map(|x| value::number(x)).count());
    let is_numeric = 3 * numbers >= 2 * all;
    // A lone word, such as `None` in every row, says nothing about the coding.
    let is_clear =
        all > 1 && (is_numeric || 3 * numbers <= all && finding.statistics.numeric_share < 0.1);
    (is_clear && finding.statistics.examined >= MIN_VALUES).then_some(is_numeric)
}

/// Fills in the profiles of an input's fields. Returns the complete records, if the question
/// counts each patient once.
fn count_fields(
    question: &Question,
    input: &Input<'_>,
    states: &[FieldState],
    (tables, key): (&[TableColumns], &Prf),
    profiles: Vec<&mut FieldProfile>,
) -> Result<Option<Selection>, JobError> {
    // Selecting is costly, and clean columns do not need it.
    let (mut unbounded, mut selected) = (None, None);
    for ((field, state), profile) in input.fields.iter().zip(states).zip(profiles) {
        (profile.digests, profile.other_marks) = (state.digests, state.has_other_mark.into());
        if let Some(is_numeric) = state.is_numeric {
            profile.codings[usize::from(is_numeric)] = 1;
        }
        if state.states.is_empty() && !(field.is_required() && question.counts_patients_once()) {
            continue;
        }
        let (cached, question) = match field.role {
            Role::Condition => (&mut unbounded, &input.unbounded(question)),
            _ => (&mut selected, question),
        };
        let selection = match cached {
            Some(selection) => selection,
            None => cached.insert(Selection::new(question, tables, key)?),
        };
        let has_invalid = state.states.iter().any(|state| matches!(state, State::Invalid(_)));
        if has_invalid || field.role == Role::FollowUp {
            profile.records = selection.records.len() as u64;
        }
        state.count(selection, profile);
        if let (Role::FollowUp, Some(event)) = (field.role, &question.outcome) {
            let column = Seen::new(tables, input.table)?.column(&event.column)?;
            let is_event =
                holds(&Condition { is: event.is.clone(), ..Condition::default() }, column)?;
            profile.open_ended = Tally::select(selection, |row| {
                state.get(row) == State::Missing && !is_event[column.codes[row as usize] as usize]
            });
        }
        if field.is_required() {
            let is_lacking = |row| matches!(state.get(row), State::Missing | State::Invalid(_));
            profile.missing = Tally::select(selection, is_lacking);
            selection.records.retain(|(_, row)| !is_lacking(*row));
        }
    }
    Ok(selected.filter(|_| question.counts_patients_once()))
}

/// The records with a negative time, and those beyond each patient's one.
fn count_follow_up(
    question: &Question,
    tables: &[TableColumns],
    mut selection: Selection,
) -> Result<[Tally; 2], JobError> {
    let seen = Seen::new(tables, &question.from)?;
    let times = question.time.as_ref().map_or(Ok(Vec::new()), |time| time.amounts(&seen))?;
    let is_negative = |row: u32| {
        let mut ends =
            times.iter().rev().map(|(column, days)| days[column.codes[row as usize] as usize]);
        ends.next().is_some_and(|end| end < ends.next().unwrap_or(Some(0.0)))
    };
    let negative = Tally::select(&selection, is_negative);
    selection.records.retain(|(_, row)| !is_negative(*row));
    let surplus =
        |rows: &[(u32, u32)]| (selection.fingerprints[rows[0].0 as usize], rows.len() - 1);
    Ok([negative, selection.by_patient().map(surplus).collect()])
}

/// Rewrites the cells that a declaration or the schema gives another reading than the default.
fn apply_formats(
    sources: &[Input<'_>],
    tables: &mut [TableColumns],
    metadata: &Metadata,
) -> Result<(), JobError> {
    let mut rewritten = BTreeMap::new();
    for field in sources.iter().flat_map(|input| &input.fields) {
        if field.declared.is_none()
            && !(metadata.describes_dates() && field.needs == Some(ColumnType::Date))
        {
            continue;
        }
        let column = metadata.column(tables, field)?;
        let format = field.format(column.cells);
        let ParsedColumn { codes, values, .. } = column.parse(&format);
        if field.declared.is_none()
            && values == SourceColumn::new(column.cells).parse(&format).values
        {
            continue;
        }
        let label = |value| match value {
            Value::Number(number) | Value::Quantity(number, _) => number.to_string(),
            Value::Date(date) => date.to_iso(),
            Value::Text(text) => text,
            _ => String::new(),
        };
        let column =
            Column { codes: codes.into_owned(), labels: values.into_iter().map(label).collect() };
        rewritten.insert((field.table, field.column), (field, column));
    }
    for (field, column) in rewritten.into_values() {
        *column_mut(tables, field)? = column;
    }
    Ok(())
}

fn column_mut<'a>(
    tables: &'a mut [TableColumns],
    field: &Field<'_>,
) -> Result<&'a mut Column, JobError> {
    let seen = Seen::new(tables, field.table)?;
    let (table, column) = (seen.file().to_owned(), seen.header(field.column)?.to_owned());
    let found = tables.iter_mut().find(|other| other.name == table);
    let found = found.and_then(|table| table.columns.iter_mut().find(|(name, _)| *name == column));
    found.map(|(_, cells)| cells).ok_or(JobError::NoColumn { table, column, near: None })
}

/// Evaluates the analysis set, and counts the patients whom it excludes.
fn derive(
    query: &Query,
    set: &AnalysisSet,
    (tables, metadata): (&[TableColumns], &Metadata),
    key: &Prf,
    profile: &mut Profile,
) -> Result<TableColumns, JobError> {
    let (mut sources, mut id) = (Vec::new(), None);
    let (mut sketches, mut population) = (BTreeMap::new(), Sketch::default());
    for (name, input) in set.tables.keys().zip(query.sources()) {
        let seen = Seen::new(tables, input.table)?;
        let mut source = SourceTable::new(name, seen.patients(None)?);
        for field in &input.fields {
            source = source.with(field.column, metadata.column(tables, field)?);
        }
        sources.push(source);
        id = id.or(seen.patient_finding().cloned());
        for (header, sketch) in &seen.table.sketches {
            if seen.patient_finding().is_some_and(|patient| patient.name == *header) {
                population.add_records(sketch);
            }
            // No variable has such a name, so each depends on all of these.
            sketches.insert(format!("{name}\0{header}"), sketch.clone());
        }
    }
    let mut id = id.ok_or_else(|| JobError::NoPatient { table: set.from.clone() })?;
    let cohort = set.derive(&sources)?;
    profile.read = cohort.patients.len() as u64;
    for (tally, reason) in profile.exclusions.iter_mut().zip(set.exclusions()) {
        let excluded = cohort.patients.iter().filter(|(_, why)| *why == Some(reason));
        *tally = excluded.map(|(id, _)| (fingerprint(key, id), 1)).collect();
    }
    // Variables have declared types. Nothing is detected in them.
    (id.name, id.statistics.examined) = (query.derived_patient().to_owned(), 0);
    let labels: Vec<String> = cohort.included().map(str::to_owned).collect();
    let mut columns = cohort.columns;
    let describe = |name: &String| ColumnFinding { name: name.clone(), kind: None, ..id.clone() };
    let findings = columns.iter().map(|(name, _)| describe(name)).chain([id.clone()]).collect();
    sketches.insert(id.name.clone(), population);
    columns.push((id.name, Column { codes: (0..labels.len() as u32).collect(), labels }));
    Ok(TableColumns { name: set.name.clone(), findings, columns, sketches })
}
