//! Tables and columns while their schema is inferred.

use medveil_identifiers::cell;
use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::{Clue, Topic};
use medveil_schema::header::Header;
use medveil_schema::model::{Column, SchemaError, Table};
use medveil_schema::sample::Map;
use medveil_schema::variables::Place;

use crate::classifier::{Distribution, RowCodes};
use crate::items::Item;
use crate::keys::KeyValues;
use crate::profile::ColumnProfile;
use crate::standards::Standard;

/// A table whose model is not final.
#[derive(Clone)]
pub(crate) struct Draft {
    /// The model, without its columns.
    pub(crate) table: Table,
    /// The name by which keys refer to the table.
    pub(crate) name: String,
    /// Whether that name is a pseudonym, which does not tell tables from parts of one.
    pub(crate) is_nameless: bool,
    pub(crate) standard: Option<&'static Standard>,
    pub(crate) fields: Vec<Field>,
    /// The field that leads to the patient.
    pub(crate) link: Option<usize>,
    /// The entries that name an identifying item, if the table may be a code list.
    pub(crate) items: Vec<Item>,
    /// The fields whose values look like the beginning and the end of a stay.
    pub(crate) stay: Option<(usize, usize)>,
}

/// A column whose model is not final. Of its profile, little but hashes remains.
#[derive(Clone)]
pub(crate) struct Field {
    pub(crate) verdict: Verdict,
    pub(crate) header: Header,
    pub(crate) origin: Origin,
    pub(crate) values: KeyValues,
    pub(crate) rows: Vec<Option<u64>>,
    pub(crate) codes: RowCodes,
    /// `None` unless it has the dates of events.
    pub(crate) months: Option<RowCodes>,
    pub(crate) distribution: Option<Distribution>,
    /// A few values, for evidence that only other tables give.
    pub(crate) glimpse: ColumnProfile,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Declared,
    Standard,
    Inferred,
}

/// What a column is, as far as the evidence so far tells.
#[derive(Clone)]
pub(crate) struct Verdict {
    pub(crate) column: Column,
    /// What it is instead, if its values turn out to recur among patients. A code does; a serial
    /// number or a remark does not.
    pub(crate) if_shared: Option<Meaning>,
    /// The percentage of its cells that must recur for that.
    pub(crate) sharing: usize,
    pub(crate) grounds: Grounds,
}

/// How a column is written, and what it holds.
pub(crate) type Meaning = (ValueType, Option<Kind>);

/// Why a verdict was reached. It becomes the column's [`Assessment`](medveil_schema::Assessment).
#[derive(Clone, Default)]
pub(crate) struct Grounds {
    pub(crate) clues: Vec<Clue>,
    /// The next best reading, with its clues.
    pub(crate) runner_up: Option<(Meaning, Vec<Clue>)>,
    /// An open point that the clues do not show, with the confidence that it leaves.
    pub(crate) reservation: Option<(Topic, Clue, u8)>,
}

impl Verdict {
    pub(crate) fn new(column: Column) -> Verdict {
        Verdict { column, if_shared: None, sharing: 90, grounds: Grounds::default() }
    }

    pub(crate) fn set(&mut self, value_type: ValueType, kind: Option<Kind>) {
        (self.column.value_type, self.column.kind, self.if_shared) = (value_type, kind, None);
    }

    /// Like [`Verdict::set`], on new evidence that replaces the old.
    pub(crate) fn revise(&mut self, value_type: ValueType, kind: Option<Kind>, clues: &[Clue]) {
        self.set(value_type, kind);
        self.grounds = Grounds { clues: clues.to_vec(), ..Grounds::default() };
    }

    pub(crate) fn unless_shared(self, value_type: ValueType, kind: Option<Kind>) -> Verdict {
        Verdict { if_shared: Some((value_type, kind)), ..self }
    }
}

impl Draft {
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        let names = || self.fields.iter().map(|field| &field.verdict.column.name);
        // Comparing loosely is slow, and a wide table asks for each of its columns.
        let exact = names().position(|own| own == name);
        exact.or_else(|| names().position(|own| cell::same_header(own, name)))
    }

    pub(crate) fn declare(&mut self, table: &Table) -> Result<(), SchemaError> {
        let unknown = |name: &String| SchemaError::UnknownColumn(table.file.clone(), name.clone());
        for column in &table.columns {
            let at = self.position(&column.name).ok_or_else(|| unknown(&column.name))?;
            let field = &mut self.fields[at];
            let name = field.verdict.column.name.clone();
            let Some(column) = table.declaration(column) else {
                let inferred = &mut field.verdict.column;
                inferred.label = column.label.clone().or(inferred.label.take());
                inferred.unit = column.unit.clone().or(inferred.unit.take());
                inferred.of = column.of.clone().or(inferred.of.take());
                inferred.at = column.at.clone().or(inferred.at.take());
                inferred.since.clone_from(&column.since);
                inferred.items.extend(column.items.clone());
                inferred.known_as = column.known_as;
                inferred.notation.clone_from(&column.notation);
                inferred.data_class.clone_from(&column.data_class);
                inferred.clinical_role.clone_from(&column.clinical_role);
                inferred.stability = column.stability;
                inferred.derived_from.clone_from(&column.derived_from);
                inferred.roles.clone_from(&column.roles);
                inferred.required |= column.required;
                inferred.shift_all |= column.shift_all;
                inferred.precision = column.precision.or(inferred.precision);
                inferred.placeholders.extend(column.placeholders.clone());
                inferred.export_stamp |= column.export_stamp;
                continue;
            };
            let column = Column { name, ..column };
            (field.verdict, field.origin) = (Verdict::new(column), Origin::Declared);
        }
        if let Some(name) = table.through.as_ref().or(table.patient.as_ref()) {
            self.link = Some(self.position(name).ok_or_else(|| unknown(name))?);
        }
        let is_complete = table.columns.len() == self.fields.len();
        self.table = Table {
            standard: self.table.standard.take(),
            keep_types: table.keep_types || self.table.keep_types && !is_complete,
            columns: Vec::new(),
            ..table.clone()
        };
        Ok(())
    }

    pub(crate) fn is_file_name(&self, at: usize) -> bool {
        self.fields[at].verdict.column.place == Some(Place::File)
    }

    /// The percentage of a column's cells whose value several patients have.
    pub(crate) fn shared(&self, at: usize) -> usize {
        // Nothing is shared within the file of one patient, so its rows stand for patients.
        let is_one_patient = (0..self.fields.len()).any(|at| self.is_file_name(at));
        let owner = |row: usize| match self.link.filter(|_| !is_one_patient) {
            Some(link) => self.fields[link].rows.get(row).copied().flatten(),
            None => Some(row as u64),
        };
        let mut values: Map<u64, (usize, Vec<u64>)> = Map::default();
        for (row, value) in self.fields[at].rows.iter().enumerate() {
            let Some(value) = value else { continue };
            let (cells, owners) = values.entry(*value).or_default();
            *cells += 1;
            let new = owner(row).filter(|owner| owners.len() < SEVERAL && !owners.contains(owner));
            owners.extend(new);
        }
        let count = |owners_needed: usize| -> usize {
            let values = values.values().filter(|(_, owners)| owners.len() >= owners_needed);
            values.map(|(cells, _)| cells).sum()
        };
        count(SEVERAL) * 100 / count(0).max(1)
    }

    /// Decides the verdicts that depend on how many patients share a value.
    pub(crate) fn settle(&mut self) {
        for at in 0..self.fields.len() {
            let Some((value_type, kind)) = self.fields[at].verdict.if_shared else { continue };
            let shared = if self.table.reference { 100 } else { self.shared(at) };
            let verdict = &mut self.fields[at].verdict;
            match shared {
                _ if shared >= verdict.sharing => verdict.set(value_type, kind),
                // A list with typed entries among it.
                50.. if verdict.column.kind == Some(Kind::FreeText) => {
                    verdict.set(ValueType::Mixed, kind)
                }
                _ => {}
            }
        }
    }

    pub(crate) fn into_table(self) -> Table {
        let columns = self.fields.into_iter().map(|field| field.verdict.column).collect();
        Table { columns, ..self.table }
    }
}

/// Whether values of this kind number records, and so join tables.
pub(crate) fn is_record_number(kind: Option<Kind>) -> bool {
    kind.is_some_and(|kind| kind.namespace() == Kind::UniqueId.namespace())
}

/// The number of patients who make a value a category. Two may be relatives.
const SEVERAL: usize = 3;
