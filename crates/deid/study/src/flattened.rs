//! Brings FHIR, HL7 v2, CDA and DICOM into the measure of risk, as the tables of
//! [`flat`](medveil_deid_core::flat).
//!
//! The measure takes patients before their visits, while these formats mix both. So the rows wait
//! until all files are written.

use std::collections::BTreeSet;
use std::hash::BuildHasher;
use std::io;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use foldhash::HashSet;
use foldhash::quality::FixedState;
use medveil_deid_core::account::Entry;
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::flat::{Row, Rows, Sink, Table};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::pipeline;
use medveil_deid_core::plan::{Plan, Rule};
use medveil_fhir::recode::Recoder;
use medveil_intake::spool::SpoolError;
use medveil_risk::{Column, Grain, Layout, Linker, Record, Role, Topic};
use medveil_schema::ValueType;
use medveil_scratch::{SpillStore, StoredBytes};

/// The rows of some formats.
#[derive(Default)]
pub struct FlatRecords(Vec<FormatRows>);

pub struct FormatRows {
    pub name: &'static str,
    /// The columns of its table of patients.
    pub attributes: Vec<(&'static str, Kind)>,
    tables: [RowSpool; Table::ALL.len()],
}

/// What became of the columns of the rows.
#[derive(Default)]
pub struct FlatAccount<'a> {
    pub patients: Vec<(&'a FormatRows, Vec<Entry>)>,
    pub events: [Vec<Entry>; Table::ALL.len()],
}

/// Gives rows the labels that their records get.
pub trait LabelledRows: Sync {
    /// The code of an omitted entry becomes [`OMITTED`].
    fn relabel(&self, table: Table, encoded: &str) -> Rows;

    /// The fingerprint of a patient's visit, which is the same in all formats.
    fn visit(&self, keys: [&str; 2]) -> u64;
}

impl FlatRecords {
    /// Adds a format whose patients have these attributes, and returns the sink for its rows.
    pub fn add_format(
        &mut self,
        name: &'static str,
        attributes: Vec<(&'static str, Kind)>,
    ) -> Sink {
        let tables = Table::ALL.map(|_| RowSpool::default());
        self.0.push(FormatRows { name, attributes, tables: tables.clone() });
        Arc::new(move |rows: &Rows| {
            tables
                .iter()
                .zip(Table::ALL)
                .for_each(|(spool, table)| spool.write(rows.encoded(table)));
        })
    }

    pub fn formats(&self) -> &[FormatRows] {
        &self.0
    }

    pub fn has_formats(&self) -> bool {
        !self.0.is_empty()
    }

    /// Each patient's fingerprint with the released pseudonym.
    pub(crate) fn pseudonyms(&self) -> Result<BTreeSet<(u64, Box<str>)>, SpoolError> {
        let mut all = BTreeSet::new();
        for format in &self.0 {
            format.read(Table::Patients, |row| {
                all.extend(patient(row).map(|id| (id, row.visit.into())))
            })?;
        }
        Ok(all)
    }

    /// The same rows, with the patients of each format recoded.
    pub fn recoded(&self, recoders: &[Recoder]) -> Result<FlatRecords, SpoolError> {
        let recode = |(format, recoder): (&FormatRows, &Recoder)| {
            let mut tables = format.tables.clone();
            tables[Table::Patients as usize] = RowSpool::default();
            format.read(Table::Patients, |row| {
                let cell = |at: usize| row.cells.get(at).copied().unwrap_or_default();
                let mut labels =
                    Vec::from_iter((0..format.attributes.len()).map(|at| cell(at)[1].to_owned()));
                recoder(row.patient, &mut labels);
                let cells = labels.iter().enumerate().map(|(at, label)| [cell(at)[0], label]);
                let mut rows = Rows::default();
                rows.push(Table::Patients, [row.patient, row.visit], &Vec::from_iter(cells));
                tables[Table::Patients as usize].write(rows.encoded(Table::Patients));
            })?;
            Ok(FormatRows { name: format.name, attributes: format.attributes.clone(), tables })
        };
        self.0.iter().zip(recoders).map(recode).collect::<Result<_, _>>().map(FlatRecords)
    }

    /// Adds all rows to the measure, after the run's own tables. The formats share all tables but
    /// that of patients.
    pub fn measure(
        &self,
        plan: &Plan,
        labels: Option<&impl LabelledRows>,
        linker: &mut Linker,
        threads: NonZeroUsize,
    ) -> Result<FlatAccount<'_>, SpoolError> {
        let mut account = FlatAccount::default();
        let patients = self
            .0
            .chunks(1)
            .map(|own| (Table::Patients, patient_layout(plan, &own[0].attributes), own));
        let events = EVENTS.iter().map(|table| (*table, event_layout(plan, *table), &self.0[..]));
        let visit = |keys: [&str; 2]| {
            labels.map_or_else(|| medveil_table::visit_id(keys[1]), |labels| labels.visit(keys))
        };
        for (table, layout, formats) in patients.chain(events) {
            let (seen, shared) = (Mutex::default(), &*linker);
            for format in formats {
                format.tables[table as usize].read_on(threads, &|block| {
                    let rows = labels.map(|labels| labels.relabel(table, block));
                    let block = rows.as_ref().map_or(block, |rows| rows.encoded(table));
                    add_block(shared, &layout, block, &visit, &seen);
                })?;
            }
            linker.end_table(&title(table));
            let entries = linker.account(&title(table)).to_vec();
            match table {
                Table::Patients => account.patients.push((&formats[0], entries)),
                _ => account.events[table as usize] = entries,
            }
        }
        Ok(account)
    }
}

impl FormatRows {
    pub fn read(&self, table: Table, mut each: impl FnMut(Row<'_, '_>)) -> Result<(), SpoolError> {
        self.tables[table as usize].read(|block| Rows::decode(block, &mut each))
    }
}

/// The name of a table in the measure, which no file of a release can have.
pub fn title(table: Table) -> String {
    format!("/{table:?}")
}

pub fn shifts_dates(plan: &Plan) -> bool {
    plan.rules.iter().any(shifts)
}

fn shifts(rule: &Rule) -> bool {
    rule.action.method().change == Change::Shifted
}

/// `seen` has the fingerprints of earlier rows of patients, which every message repeats.
fn add_block<'a>(
    linker: &'a Linker,
    layout: &'a Layout,
    block: &'a str,
    visit: &dyn Fn([&str; 2]) -> u64,
    seen: &Mutex<HashSet<u64>>,
) {
    let is_event = layout.grain != Grain::Patient;
    linker.add_block(layout, &mut |reader| {
        let (mut keys, mut ids) = (["", ""], (None, None));
        Rows::decode(block, |row| {
            if !is_event && !is_new(row, seen) {
                return;
            }
            if keys != [row.patient, row.visit] {
                keys = [row.patient, row.visit];
                let has_visit = is_event && !row.visit.is_empty();
                ids = (patient(row), has_visit.then(|| visit(keys)));
            }
            let cell = |at: usize| match is_event && at + 1 == layout.columns.len() {
                true => [row.patient; 2],
                false => row.cells.get(at).copied().unwrap_or_default(),
            };
            // Rows come in any order, so one without its keys is numbered by its content.
            let content = || row.cells.iter().map(|[raw, _]| *raw).collect::<String>();
            reader.add(Record {
                patient: ids.0,
                visit: ids.1,
                number: if ids.1.is_some() { 0 } else { person(&content()) },
                is_released: cell(1)[1] != OMITTED,
                cell: &cell,
                answers: &[],
                relatives: &[],
            });
        });
    });
}

fn is_new(row: Row<'_, '_>, seen: &Mutex<HashSet<u64>>) -> bool {
    let fingerprint = FixedState::default().hash_one((row.patient, row.cells));
    seen.lock().unwrap_or_else(PoisonError::into_inner).insert(fingerprint)
}

fn patient(row: Row<'_, '_>) -> Option<u64> {
    (!row.patient.is_empty()).then(|| person(&identity(row.patient)))
}

fn patient_layout(plan: &Plan, attributes: &[(&str, Kind)]) -> Layout {
    let columns = attributes.iter().map(|(_, kind)| column(plan, Some(*kind), Role::Demographic));
    Layout { columns: columns.collect(), grain: Grain::Patient, is_linked: true }
}

fn event_layout(plan: &Plan, table: Table) -> Layout {
    let plain = |kind: Kind, role| column(plan, Some(kind), role);
    let about = |kind, role, topic| Column { topic: Some(topic), ..plain(kind, role) };
    let mut columns = vec![plain(Kind::EventDate, Role::Start)];
    columns.extend(match table {
        Table::Visits => vec![
            column(plan, None, Role::Visit),
            plain(Kind::EventDate, Role::End),
            plain(Kind::Department, Role::Visit),
            column(plan, None, Role::Visit),
        ],
        Table::Diagnoses => vec![about(Kind::DiagnosisCode, Role::Visit, Topic::Diagnosis)],
        Table::Procedures => vec![plain(Kind::Procedure, Role::Visit)],
        Table::Drugs => vec![about(Kind::Drug, Role::Content, Topic::Drug)],
        Table::Results => vec![
            column(plan, None, Role::Content),
            about(Kind::LaboratoryValue, Role::Content, Topic::Result { test: Some(1) }),
        ],
        Table::Texts => vec![plain(Kind::FreeText, Role::FreeText)],
        Table::Others | Table::Patients => vec![column(plan, None, Role::Content)],
    });
    // The last column stands for the rest of the record. It differs between patients, so that the
    // risk from a whole chart is never understated.
    columns.push(Column { is_named: false, ..plain(Kind::LaboratoryValue, Role::Content) });
    let grain = if table == Table::Visits { Grain::Visit } else { Grain::Detail };
    Layout { columns, grain, is_linked: true }
}

fn column(plan: &Plan, kind: Option<Kind>, role: Role) -> Column {
    let is_shifted = match kind {
        // A date that another rule keeps has a shift of 0, and a year stays a label.
        Some(Kind::EventDate) => shifts_dates(plan),
        Some(Kind::BirthDate) if !plan.recodes_locally() => {
            plan.rule_for_column("", kind).is_some_and(|rule| shifts(&plan.rules[rule]))
        }
        _ => false,
    };
    let mut named = plan.privacy.iter().flat_map(|privacy| &privacy.quasi_identifiers);
    let is_named = kind.is_some_and(|kind| named.any(|name| name == kind.name()));
    let value_type = ValueType::Code;
    Column { kind, role, topic: None, is_named, is_shifted, value_type, date_order: None }
}

/// Encoded rows, in memory or else in an encrypted file.
#[derive(Clone)]
struct RowSpool(Arc<Mutex<SpooledBlocks>>);

struct SpooledBlocks {
    store: SpillStore,
    blocks: Vec<StoredBytes>,
    last: String,
    /// A failure to write.
    error: Option<io::Error>,
}

impl Default for RowSpool {
    fn default() -> Self {
        let (store, last) = (SpillStore::temporary(IN_MEMORY), String::new());
        let blocks = SpooledBlocks { store, blocks: Vec::new(), last, error: None };
        RowSpool(Arc::new(Mutex::new(blocks)))
    }
}

impl RowSpool {
    fn write(&self, rows: &str) {
        let SpooledBlocks { store, blocks, last, error } = &mut *self.lock();
        last.push_str(rows);
        if last.len() >= BLOCK {
            match store.put(std::mem::take(last).into_bytes()) {
                Ok(block) => blocks.push(block),
                Err(failure) => *error = Some(failure),
            }
        }
    }

    fn read(&self, mut each: impl FnMut(&str)) -> Result<(), SpoolError> {
        let SpooledBlocks { store, blocks, last, error } = &mut *self.lock();
        error.take().map_or(Ok(()), Err).map_err(SpoolError)?;
        for block in &*blocks {
            let block = store.get(block).map_err(SpoolError)?;
            each(as_text(&block));
        }
        if !last.is_empty() {
            each(last);
        }
        Ok(())
    }

    /// Shows the blocks on several threads, in any order.
    fn read_on(
        &self,
        threads: NonZeroUsize,
        each: &(dyn Fn(&str) + Sync),
    ) -> Result<(), SpoolError> {
        let SpooledBlocks { store, blocks, last, error } = &mut *self.lock();
        error.take().map_or(Ok(()), Err).map_err(SpoolError)?;
        if !last.is_empty() {
            each(last);
        }
        let store = &*store;
        let results = pipeline::map(threads, &blocks[..], |block| {
            store.get(block).map(|block| each(as_text(&block)))
        });
        results.into_iter().collect::<io::Result<()>>().map_err(SpoolError)
    }

    fn lock(&self) -> MutexGuard<'_, SpooledBlocks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn as_text(block: &[u8]) -> &str {
    std::str::from_utf8(block).expect("the store returns the text that it took")
}

pub const OMITTED: &str = "\0";

const EVENTS: &[Table] = Table::ALL.split_at(1).1;

/// The bytes of a table that stay in memory, and those that are measured at once.
const IN_MEMORY: usize = 1 << 20;
const BLOCK: usize = 256 << 10;
