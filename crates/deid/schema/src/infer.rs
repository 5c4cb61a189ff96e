//! Builds one schema from the profiles of all tables.
//!
//! A declaration beats a standard, a standard beats a REDCap dictionary, and all beat inference.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::code::calendar::{Order, Orders};
use medveil_identifiers::kind::Kind;
use medveil_identifiers::pattern;

use crate::classifier::{Distribution, RowCodes};
use crate::constraints::{self, Constraints};
use crate::draft::{Draft, Field, Origin, Verdict, is_record_number};
use crate::keys::KeyValues;
use crate::locator::{Clues, has_meaning, spelling};
use crate::model::{Column, Schema, SchemaError, Table, ValueType, table_name};
use crate::profile::{FirstProfile, Profile};
use crate::redcap::Dictionary;
use crate::standards::Standard;
use crate::variables::{Notation, Place};
use crate::{classifier, renamed};

/// Collects tables, and infers their schema.
#[derive(Clone, Default)]
pub struct Inference {
    tables: Vec<Draft>,
    /// Each with its file.
    dictionaries: Vec<(String, Dictionary)>,
    /// By file.
    constraints: BTreeMap<String, Constraints>,
    /// The orders of day and month that fit all dates so far.
    orders: Option<Orders>,
    /// The orders that the user states, by file.
    stated: BTreeMap<String, Order>,
    /// The notation that each column shows, by file.
    spellings: BTreeMap<String, Vec<Option<Notation>>>,
    /// By file.
    clues: BTreeMap<String, Clues>,
    /// Those of the longest tables, by file.
    first_profiles: BTreeMap<String, FirstProfile>,
}

impl Inference {
    pub fn new() -> Inference {
        Inference::default()
    }

    /// Adds a table whose rows have all been profiled.
    pub fn add(&mut self, mut profile: Profile) {
        profile.finish();
        let profiles = &profile.columns;
        let mut names: Vec<&str> = profiles.iter().map(|column| &*column.finding.name).collect();
        names.truncate(names.len() - profile.located.iter().flat_map(|it| &it.place).count());
        let standard = Standard::recognise(&names);
        let (headers, verdicts) = classifier::columns(&profile);
        let mut fields = Vec::with_capacity(names.len());
        for ((mut verdict, header), values) in verdicts.into_iter().zip(headers).zip(profiles) {
            let known = standard.and_then(|standard| standard.column(&verdict.column.name));
            // Sites put source keys into fields that are meant for codes.
            let has_ids = values.percent(|value| pattern::uuid(value.as_bytes())) >= 50;
            let known = known.filter(|known| !has_ids || is_record_number(known.kind));
            let known = known.filter(|_| fields.len() < names.len());
            let mut origin = if known.is_some() { Origin::Standard } else { Origin::Inferred };
            if let Some(known) = known {
                verdict = Verdict::new(complete(known, verdict.column));
            }
            if let Some(entry) = profile.located.get(fields.len()) {
                origin = follow_located(&profile, entry, &mut verdict).unwrap_or(origin);
            }
            verdict.column.label =
                profile.labels.remove(&verdict.column.name).or(verdict.column.label);
            classifier::propose_date_marks(&mut verdict.column, &header, values);
            let column = &verdict.column;
            if column.is_date() {
                self.orders =
                    values.texts().filter_map(Orders::of).chain(self.orders).reduce(Orders::and);
            }
            let is_compared = column.value_type != ValueType::Number
                && column.kind != Some(Kind::EventDate)
                || values.is_unique()
                || classifier::names_site(&header);
            let rows = if is_compared { values.row_hashes() } else { Vec::new() };
            let glimpse = values.glimpse();
            let codes = RowCodes::new(values);
            let distribution = Distribution::new(values);
            let months =
                (column.kind == Some(Kind::EventDate)).then(|| RowCodes::of_months(values));
            let values = KeyValues::new(values);
            fields.push(Field {
                values,
                verdict,
                header,
                origin,
                rows,
                codes,
                months,
                distribution,
                glimpse,
            });
        }
        self.spellings.insert(profile.file.clone(), spelling::shown_by(profiles));
        let stay = classifier::propose_stay(profiles, &fields);
        if profile.located.is_empty() {
            self.note_clues(&profile, &fields, standard);
            self.keep(&profile.file, FirstProfile { rows: profile.rows, columns: profile.columns });
        }
        self.dictionaries.extend(profile.dictionary.map(|found| (profile.file.clone(), found)));
        let table = Table {
            file: profile.file,
            standard: standard.map(|standard| standard.name.clone()),
            keep_types: standard.is_some_and(|standard| standard.keep_types),
            ..Table::default()
        };
        let (name, is_nameless) = (table_name(&table.file).to_owned(), false);
        self.tables.push(Draft {
            table,
            name,
            is_nameless,
            standard,
            fields,
            link: None,
            items: profile.items.found,
            stay,
        });
    }

    fn note_clues(&mut self, profile: &Profile, fields: &[Field], standard: Option<&Standard>) {
        let guesses = profile.dictionary.is_none();
        let mut clues = Clues::new(&profile.columns, fields, guesses);
        // A typed standard defines its own dates in parts, and its items are public concepts.
        if standard.is_some_and(|it| it.keep_types) {
            clues.follow_standard(&profile.columns);
        }
        self.clues.insert(profile.file.clone(), clues);
    }

    /// Within a bound on memory, keeps the profiles that cost most to make again.
    fn keep(&mut self, file: &str, profile: FirstProfile) {
        const MOST_COLUMNS: usize = 64;

        let kept = &mut self.first_profiles;
        if profile.columns.len() <= MOST_COLUMNS {
            kept.insert(file.to_owned(), profile);
        }
        while kept.values().map(|it| it.columns.len()).sum::<usize>() > MOST_COLUMNS {
            let fewest = kept.values().map(|it| it.rows).min();
            kept.retain(|_, it| Some(it.rows) > fewest);
        }
    }

    /// The profiles of some tables so far, by file.
    pub fn take_first_profiles(&mut self) -> BTreeMap<String, FirstProfile> {
        std::mem::take(&mut self.first_profiles)
    }

    /// What the tables so far suggest about variables that are no columns, by file.
    pub fn take_clues(&mut self) -> BTreeMap<String, Clues> {
        std::mem::take(&mut self.clues)
    }

    /// Like [`add`](Inference::add), in place of the earlier profile of the same file.
    pub fn replace(&mut self, profile: Profile) {
        let earlier = self.tables.iter().position(|draft| draft.table.file == profile.file);
        self.add(profile);
        if let Some(at) = earlier {
            self.tables.swap_remove(at);
        }
    }

    /// Leaves out the table in a file.
    pub fn forget(&mut self, file: &str) {
        self.tables.retain(|draft| draft.table.file != file);
        self.constraints.remove(file);
    }

    /// Adds the keys that a database declares for the table in a file.
    pub fn constrain(&mut self, file: &str, constraints: Constraints) {
        self.constraints.insert(file.to_owned(), constraints);
    }

    /// States the order of day and month in a file, unless it is [`Order::Undeclared`].
    pub fn state_date_order(&mut self, file: &str, order: Order) {
        if order != Order::Undeclared {
            self.stated.insert(file.to_owned(), order);
        }
    }

    /// Infers what `declared` leaves open. `patient` names the patient's column in any table, as
    /// `column` or `table.column`.
    ///
    /// # Errors
    /// The declarations contradict the tables or each other.
    pub fn finish(self, declared: &Schema, patient: Option<&str>) -> Result<Schema, SchemaError> {
        let Inference {
            mut tables, dictionaries, constraints, orders, stated, mut spellings, ..
        } = self;
        // A schema may cover more than the input. But beside a table that it omits, that is a typo.
        let files: BTreeSet<&str> = tables.iter().map(|draft| draft.table.file.as_str()).collect();
        if let Some(extra) = declared.tables().iter().find(|table| !files.contains(&*table.file))
            && files.iter().any(|file| declared.table(file).is_none())
        {
            return Err(SchemaError::UnknownTable(extra.file.clone()));
        }
        classifier::apply_dictionaries(&dictionaries, &mut tables)?;
        for draft in &mut tables {
            if let Some(table) = declared.table(&draft.table.file) {
                draft.declare(table)?;
            }
            if draft.fields.iter().any(|field| field.verdict.column.is_date()) {
                let given = stated.get(&draft.table.file).copied().or(draft.table.date_order);
                draft.table.date_order = given.or(orders.and_then(Orders::only));
            }
        }
        if let Some(name) = patient.filter(|_| !tables.is_empty()) {
            name_patient(&mut tables, name)?;
        }
        renamed::restore_names(&mut tables);
        constraints::apply(&constraints, &mut tables);
        classifier::adopt_shared_names(&mut tables);
        let mut assessments = classifier::relate(&mut tables);
        classifier::note_signs(&tables, &mut assessments);
        for draft in &mut tables {
            let shown = spellings.remove(&draft.table.file).unwrap_or_default();
            spelling::complete(draft, shown);
        }
        let mut schema = Schema::new(tables.into_iter().map(Draft::into_table).collect());
        schema.assessments = assessments;
        schema.check()?;
        Ok(schema)
    }
}

/// Adds what only the values show to a standard's column.
fn complete(known: Column, inferred: Column) -> Column {
    let is_spelling = known.value_type == ValueType::Date
        && inferred.is_date()
        && inferred.value_type != ValueType::Year;
    let value_type = if is_spelling { inferred.value_type } else { known.value_type };
    let of = inferred.of.filter(|_| value_type == inferred.value_type);
    Column { value_type, of, unit: known.unit.or(inferred.unit), ..known }
}

/// Gives a verdict what the locator has found. Returns its origin, if that settles its meaning.
fn follow_located(profile: &Profile, entry: &Column, verdict: &mut Verdict) -> Option<Origin> {
    if has_meaning(entry) {
        *verdict = Verdict::new(entry.clone());
        // Inference still has to find the column that a file's name refers to.
        return Some(if entry.place == Some(Place::File) {
            Origin::Inferred
        } else {
            Origin::Declared
        });
    }

    // The classifier knew JSON fields by their own headers.
    let column = &mut verdict.column;
    for name in column.names_mut() {
        if let Some(at) = profile.columns.iter().position(|it| it.finding.name == *name) {
            name.clone_from(&profile.located[at].name);
        }
    }
    column.name.clone_from(&entry.name);
    column.place.clone_from(&entry.place);
    None
}

fn name_patient(tables: &mut [Draft], name: &str) -> Result<(), SchemaError> {
    let mut is_found = false;
    for draft in tables {
        let unqualified = || draft.position(name.strip_prefix(&draft.table.qualify(""))?);
        if let Some(at) = draft.position(name).or_else(unqualified) {
            draft.table.patient = Some(draft.fields[at].verdict.column.name.clone());
            (draft.link, draft.table.through, is_found) = (Some(at), None, true);
        }
    }
    if is_found { Ok(()) } else { Err(SchemaError::UnknownPatient(name.to_owned())) }
}
