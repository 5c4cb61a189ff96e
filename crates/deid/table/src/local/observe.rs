//! The first pass: collects what the rules release in a table's quasi-identifiers.

use std::fmt;
use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashMap;
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::{Knowledge, NOBODY, person};
use medveil_deid_core::cell::identity;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Knows, Privacy};
use medveil_schema::{ColumnRoles, Role as SourceRole, ValueType};
use medveil_treatment::labels::{MEAN_EXCESS, VisitPart, family_of_kind, may_omit_rows};

use super::births;
use super::dates::{self, RecordDays};
use super::echoes::StayCopies;
use super::runs::runs;
use super::spill::SpilledRecords;
use super::stay::StayColumns;
use crate::bind::Binding;
use crate::block::{ColumnBlock, ReadExtent};
use crate::execute::{BlockSelection, transform};
use crate::fingerprints::{ids, people};
use crate::generalise::protected;
use crate::input::TableInput;
use crate::pass::BoundTable;
use crate::register::pseudonym_column;
use crate::shared_facts::{SharedFacts, Terms, left_out};
use crate::summary::Grain;

/// The quasi-identifiers of every record of a table, for [`LocalRecoding`](super::LocalRecoding).
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Observations {
    pub(super) file: String,
    pub(super) headers: Vec<ColumnHeader>,
    pub(super) columns: Vec<ObservedColumn>,
    /// Whether each record is released.
    pub(super) released: Vec<bool>,
    /// The fingerprint of each record's patient; empty if the table names none.
    pub(super) patients: Vec<u64>,
    /// The same for visits, with 0 for none; empty if each record is an event of its own.
    pub(super) visits: Vec<u64>,
    /// Whether the table has dates of events, which tell the time between its records.
    pub(super) is_dated: bool,
    pub(super) dates: RecordDays,
    pub(super) echoes: StayCopies,
    /// Whether rows can be omitted without harm to other tables.
    pub(super) may_omit: bool,
    left_out: Vec<u64>,
    /// The records before these, if they wait in a file. They are not serialised.
    #[borsh(skip)]
    pub(super) spilled: Option<SpilledRecords>,
}

/// Any column of the table.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct ColumnHeader {
    pub(super) name: String,
    pub(super) kind: Option<String>,
    /// Whether the rules remove or mask its values.
    pub(super) is_removed: bool,
    /// Whether a draft leaves it out until somebody answers for it.
    pub(super) is_open: bool,
    /// Whether it has shifted dates of events.
    pub(super) is_date: bool,
    pub(super) is_death: bool,
    /// Whether it has pseudonyms, by which records can be linked.
    pub(super) is_key: bool,
    /// Whether it names the patient of each record.
    pub(super) is_patient: bool,
    /// Whether it is the name of the file, which then has the records of one patient.
    pub(super) is_file_name: bool,
    /// Whether its dates are all that is observed of the table, with the first day of each patient.
    pub(super) only_limits_births: bool,
    /// Whether it belongs to a format without tables, which writes a range of ages as its middle.
    pub(super) is_of_format: bool,
}

/// A column, with a dictionary of its values.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct ObservedColumn {
    /// The index in the table.
    pub(super) at: usize,
    pub(super) name: String,
    kind: Option<String>,
    /// What it means in the source.
    pub(super) roles: ColumnRoles,
    /// Its part in the recoding.
    pub(super) role: Role,
    /// What a suppressed cell must hold to fit the source's type, if it must.
    pub(super) filler: Option<String>,
    /// Whether `03/04/2024` is known to mean 3 April.
    pub(super) is_day_first: bool,
    pub(super) values: Vec<String>,
    /// The value of each record.
    pub(super) codes: Vec<u32>,
    /// Its position among the columns of the study's register, if its labels can be frozen.
    #[borsh(skip)]
    pub(super) position: Option<u32>,
    #[borsh(skip)]
    index: HashMap<String, u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) enum Role {
    /// A quasi-identifier by its kind.
    Known,
    /// A quasi-identifier that the plan names.
    Named,
    /// No quasi-identifier, but it may repeat one.
    Companion,
    /// A discharge date, observed as the length of the stay.
    Stay,
    /// A length of stay without its dates, or the number of diagnoses.
    Quantity,
    /// It may number the entries of a list, or mark the principal one.
    Rank,
    /// It may describe the entry in another column, as `poa_2` describes `diag_2`.
    Detail,
    Sensitive,
}

impl Role {
    /// Whether such a column is recoded in its own right.
    pub(super) fn is_attribute(self) -> bool {
        matches!(self, Role::Known | Role::Named | Role::Stay | Role::Quantity)
    }

    /// The role of a column that is no quasi-identifier by its kind, but tells about a known visit.
    /// `coded` has the roles of the table's diagnoses, procedures and departments, and `dates` is
    /// the number of its shifted dates.
    pub(super) fn in_visit(
        roles: &ColumnRoles,
        coded: &[&ColumnRoles],
        dates: usize,
    ) -> Option<Role> {
        Some(match VisitPart::of(roles, coded, dates)? {
            VisitPart::Quantity => Role::Quantity,
            VisitPart::Rank => Role::Rank,
            VisitPart::Detail => Role::Detail,
        })
    }
}

/// Shows no values, because they are patient data.
impl fmt::Debug for Observations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Observations").field("file", &self.file).finish_non_exhaustive()
    }
}

impl Observations {
    /// An empty table of patient attributes, for a format that has no tables.
    pub fn for_patients(file: &str, columns: &[(&str, Kind)]) -> Observations {
        let observed = |(at, (name, kind)): (usize, &(&str, Kind))| {
            let roles = ColumnRoles::for_header(name, Some(*kind), false);
            ObservedColumn { roles, ..ObservedColumn::new(at, name, Some(*kind), Role::Known) }
        };
        let columns: Vec<ObservedColumn> = columns.iter().enumerate().map(observed).collect();
        let headers = columns.iter().map(ObservedColumn::header).collect();
        Observations { file: file.to_owned(), headers, columns, is_dated: true, ..Self::default() }
    }

    /// Adds a record to [such a table](Observations::for_patients): the raw identifier of the
    /// patient, and what the rules release in each column.
    pub fn push(&mut self, patient: &str, cells: &[&str]) {
        self.released.push(true);
        self.patients.push(person(&identity(patient)));
        for column in &mut self.columns {
            column.push(cells.get(column.at).unwrap_or(&""));
        }
    }

    /// Gives the last such record its released day: that of its age, or of the first event.
    pub fn push_day(&mut self, day: Option<i32>) {
        self.dates.firsts.push(day.unwrap_or(dates::NO_DAY));
    }

    /// Takes the patients and visits that the rules leave out, for
    /// [`SharedFacts::leave_out`](crate::SharedFacts::leave_out).
    pub fn take_left_out(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.left_out)
    }

    pub(crate) fn empty(file: &str) -> Observations {
        Observations { file: file.to_owned(), ..Observations::default() }
    }

    /// Refuses more records than can be numbered.
    pub(crate) fn checked(self) -> Result<Observations, TableError> {
        u32::try_from(self.len()).map_err(|_| TableError::new(Trouble::TooManyRecords))?;
        Ok(self)
    }

    /// Appends the next records of the same table.
    pub(crate) fn absorb(&mut self, part: Observations) {
        if self.headers.is_empty() {
            self.columns = part.columns.iter().map(ObservedColumn::cleared).collect();
            (self.headers, self.is_dated) = (part.headers, part.is_dated);
            self.may_omit = part.may_omit;
        }
        for (column, part) in self.columns.iter_mut().zip(part.columns) {
            let codes: Vec<u32> = part.values.iter().map(|value| column.code(value)).collect();
            column.codes.extend(part.codes.iter().map(|code| codes[*code as usize]));
        }
        self.released.extend(part.released);
        self.patients.extend(part.patients);
        self.visits.extend(part.visits);
        self.dates.firsts.extend(part.dates.firsts);
        self.dates.admissions.extend(part.dates.admissions);
        self.echoes.absorb(&part.echoes);
        self.left_out.extend(part.left_out);
    }

    /// Takes the records that are in memory, and keeps the description of the table.
    pub(super) fn take_records(&mut self) -> Observations {
        let rest = Observations {
            headers: self.headers.clone(),
            columns: self.columns.iter().map(ObservedColumn::cleared).collect(),
            is_dated: self.is_dated,
            may_omit: self.may_omit,
            left_out: self.take_left_out(),
            ..Observations::empty(&self.file)
        };
        std::mem::replace(self, rest)
    }

    pub(super) fn drop_fingerprints(&mut self) {
        (self.patients, self.visits) = (Vec::new(), Vec::new());
    }

    /// About the bytes of the records that are in memory.
    pub(super) fn size(&self) -> usize {
        self.released.len() * (24 + 4 * self.columns.len())
    }

    /// The number of records that were read.
    pub fn records(&self, file: &str) -> Option<u64> {
        (self.file == file).then_some(self.len())
    }

    /// The file and the position of each column whose values the rules release.
    pub fn released_columns(&self) -> impl Iterator<Item = (&str, usize)> {
        let released = (0..self.headers.len()).filter(|at| !self.headers[*at].is_removed);
        released.map(|at| (self.file.as_str(), at))
    }

    /// Some of the records of a table in which only demographics are known.
    pub(super) fn select(&self, rows: &[u32]) -> Observations {
        fn pick<T: Copy>(all: &[T], rows: &[u32]) -> Vec<T> {
            rows.iter().filter_map(|row| all.get(*row as usize).copied()).collect()
        }
        let column = |all: &ObservedColumn| {
            let (mut column, mut codes) = (all.cleared(), vec![None; all.values.len()]);
            for old in rows.iter().map(|row| all.codes[*row as usize] as usize) {
                let code = *codes[old].get_or_insert_with(|| column.code(&all.values[old]));
                column.codes.push(code);
            }
            column
        };
        Observations {
            headers: self.headers.clone(),
            columns: self.columns.iter().map(column).collect(),
            released: pick(&self.released, rows),
            patients: pick(&self.patients, rows),
            is_dated: self.is_dated,
            dates: RecordDays { firsts: pick(&self.dates.firsts, rows), ..RecordDays::default() },
            ..Observations::empty(&self.file)
        }
    }

    pub(super) fn has_quasi_identifiers(&self) -> bool {
        self.columns.iter().any(|column| column.role != Role::Sensitive)
    }

    /// Whether the table may need recoding.
    pub(super) fn takes_part(&self) -> bool {
        let limits_births = !self.dates.firsts.is_empty();
        self.released.contains(&true) && (self.has_quasi_identifiers() || limits_births)
    }

    /// The number of patients. If the table names none, each record counts as one.
    pub(super) fn patient_count(&self) -> usize {
        if self.patients.is_empty() {
            return self.rows().count();
        }
        self.rows().map(|row| self.patients[row]).collect::<foldhash::HashSet<u64>>().len()
    }

    /// The released records.
    pub(super) fn rows(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.released.len()).filter(|row| self.released[*row])
    }

    /// The patient of a record, if it names one.
    pub(super) fn patient(&self, row: usize) -> Option<u64> {
        self.patients.get(row).copied().filter(|patient| *patient != NOBODY)
    }
}

impl ObservedColumn {
    pub(super) fn new(at: usize, name: &str, kind: Option<Kind>, role: Role) -> ObservedColumn {
        ObservedColumn {
            at,
            name: name.to_owned(),
            kind: kind.map(|kind| kind.name().to_owned()),
            roles: ColumnRoles::default(),
            role,
            filler: None,
            is_day_first: false,
            values: Vec::new(),
            codes: Vec::new(),
            position: None,
            index: HashMap::default(),
        }
    }

    /// Its header in a table that has no other columns than observed ones.
    pub(super) fn header(&self) -> ColumnHeader {
        ColumnHeader {
            is_open: false,
            name: self.name.clone(),
            kind: self.kind.clone(),
            is_removed: false,
            is_date: false,
            is_death: false,
            is_key: false,
            is_patient: false,
            is_file_name: false,
            is_of_format: true,
            only_limits_births: false,
        }
    }

    /// The same column without records.
    fn cleared(&self) -> ObservedColumn {
        ObservedColumn {
            roles: self.roles.clone(),
            filler: self.filler.clone(),
            is_day_first: self.is_day_first,
            ..ObservedColumn::new(self.at, &self.name, self.kind(), self.role)
        }
    }

    pub(super) fn kind(&self) -> Option<Kind> {
        self.kind.as_deref().and_then(Kind::from_name)
    }

    pub(super) fn text(&self, row: usize) -> &str {
        &self.values[self.codes[row] as usize]
    }

    fn code(&mut self, value: &str) -> u32 {
        self.index.get(value).copied().unwrap_or_else(|| {
            self.index.insert(value.to_owned(), self.values.len() as u32);
            self.values.push(value.to_owned());
            self.values.len() as u32 - 1
        })
    }

    pub(super) fn push(&mut self, value: &str) {
        let last = self.codes.last().copied().filter(|last| self.values[*last as usize] == value);
        let code = last.unwrap_or_else(|| self.code(value));
        self.codes.push(code);
    }
}

/// Collects what the rules release in the quasi-identifiers, for local recoding.
///
/// # Errors
/// The first fault in the order of the file.
pub fn observe(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<Observations, TableError> {
    let mut all = Observations::empty(terms.beside.file);
    if let Some(privacy) = &terms.plan.privacy {
        let observer = BlockObserver {
            privacy,
            knows_everything: Knowledge::assumed_by(terms.plan) == Knowledge::Everything,
            drops_records: terms.plan.rules.iter().any(|rule| rule.action.drops_records())
                || terms.plan.needs().selects_items(),
        };
        // Only demographics are recoded in shards. Other searches need all records at once.
        let may_spill = Knowledge::assumed_by(terms.plan) == Knowledge::Demographics;
        let mut table = BoundTable::open(input, terms, job)?;
        let reads_all = observer.reads_all(&table.binding);
        table.scan(
            if reads_all { ReadExtent::CellsAndLeaves } else { ReadExtent::FirstBlock },
            terms.stored(),
            |binding, rows| observer.block(terms, binding, rows),
            |part| {
                all.absorb(part);
                if may_spill && all.size() > job.memory / 16 { all.spill() } else { Ok(()) }
            },
        )?;
    }
    all.checked()
}

struct BlockObserver<'a> {
    privacy: &'a Privacy,
    /// Whether a recipient may know every column. Each record is then recoded by itself.
    knows_everything: bool,
    drops_records: bool,
}

impl BlockObserver<'_> {
    fn knows_visit(&self) -> bool {
        self.privacy.knows == Some(Knows::OneVisit) && !self.knows_everything
    }

    /// The dates that no recoded birth date may follow.
    fn after_birth(&self, binding: &Binding, columns: &[ObservedColumn]) -> Vec<usize> {
        if self.knows_everything {
            return Vec::new();
        }
        let dates = Vec::from_iter(dates::released(binding));
        let is_event =
            |at: &usize| binding.lists_visits || binding.roles[*at].has(SourceRole::Death);
        if !columns.is_empty() || dates.iter().any(is_event) { dates } else { Vec::new() }
    }

    /// The dates of any other table, such as one of results, if the run releases births.
    fn other_dates(&self, binding: &Binding) -> Vec<usize> {
        let tables = binding.model.iter().flat_map(|model| model.extract.schema().tables());
        let mut columns = tables.flat_map(|table| &table.columns);
        let applies = !self.knows_everything
            && binding.patient.is_some()
            && columns.any(|column| column.kind == Some(Kind::BirthDate) && !column.remove);
        dates::released(binding).filter(|_| applies).collect()
    }

    /// Whether the recipient knows a visit, and the plan leaves open which columns that means.
    fn infers_visit(&self) -> bool {
        self.knows_visit() && self.privacy.quasi_identifiers.is_empty()
    }

    fn role(&self, binding: &Binding, protected: &[usize], at: usize) -> Option<Role> {
        use Kind::{Age, BirthDate, Diagnosis, DiagnosisCode};
        let is_named = !self.privacy.quasi_identifiers.is_empty();
        let kind = |at: usize| binding.columns[at].finding.kind;
        let names = |wanted: Kind| {
            is_named && binding.quasi_identifiers.iter().any(|at| kind(*at) == Some(wanted))
        };
        if !binding.columns[at].released() {
            return None;
        }
        if binding.quasi_identifiers.contains(&at) {
            return Some(if is_named { Role::Named } else { Role::Known });
        }
        if protected.contains(&at) {
            return Some(Role::Sensitive);
        }
        match kind(at)? {
            Age if names(BirthDate) => Some(Role::Known),
            BirthDate if names(Age) => Some(Role::Known),
            Diagnosis if names(DiagnosisCode) => Some(Role::Companion),
            DiagnosisCode if names(Diagnosis) => Some(Role::Companion),
            _ => None,
        }
    }

    fn columns(&self, binding: &Binding) -> Vec<ObservedColumn> {
        let protected = protected(self.privacy, binding);
        let is_coded = |at: &&usize| {
            let column = &binding.columns[**at];
            column.released() && column.finding.kind.and_then(family_of_kind).is_some()
        };
        let coded = binding.quasi_identifiers.iter().filter(is_coded);
        let coded: Vec<&ColumnRoles> = coded.map(|at| &binding.roles[*at]).collect();
        let dates = dates::columns(binding).count();
        let column = |at: usize| {
            let finding = &binding.columns[at].finding;
            let in_visit = || {
                Role::in_visit(&binding.roles[at], &coded, dates)
                    .filter(|_| self.infers_visit() && binding.columns[at].released())
            };
            let role = self.role(binding, &protected, at).or_else(in_visit)?;
            let typed = binding.model.as_ref().filter(|model| model.table.keep_types);
            let filler = typed.map(|model| &model.table.columns[at]).and_then(|column| {
                let is_text = matches!(column.value_type, ValueType::Text | ValueType::Category);
                (!is_text).then(|| if column.required { "0" } else { "" }.to_owned())
            });
            let is_day_first = binding.date_orders.get(at) == Some(&Order::DayFirst);
            Some(ObservedColumn {
                roles: binding.roles[at].clone(),
                filler,
                is_day_first,
                ..ObservedColumn::new(at, &finding.name, finding.kind, role)
            })
        };
        (0..binding.columns.len()).filter_map(column).collect()
    }

    /// Whether it needs more than the first block.
    fn reads_all(&self, binding: &Binding) -> bool {
        let columns = self.columns(binding);
        self.drops_records
            || !columns.is_empty()
            || !self.after_birth(binding, &columns).is_empty()
            || !self.other_dates(binding).is_empty()
            || self.infers_visit() && StayColumns::find(binding).is_some()
    }

    fn block(
        &self,
        terms: &Terms<'_>,
        binding: &Binding,
        rows: &ColumnBlock,
    ) -> Result<Observations, TableError> {
        let first = rows.origin.first;
        let stay = StayColumns::find(binding).filter(|_| self.infers_visit());
        let mut columns = self.columns(binding);
        let is_observed = !columns.is_empty() || stay.is_some();
        let after_birth = self.after_birth(binding, &columns);
        let other_dates = self.other_dates(binding);
        let roll_call = terms.beside.alike.and_then(SharedFacts::roll_call);
        let pseudonyms = roll_call.and_then(|_| pseudonym_column(binding));
        let is_wanted = |at: usize| {
            after_birth.contains(&at)
                || other_dates.contains(&at)
                || pseudonyms == Some(at)
                || columns.iter().any(|column| column.at == at)
                || stay.as_ref().is_some_and(|stay| stay.reads(at))
                || binding.oldest.iter().any(|(age, _)| *age == at)
                || binding.drops_records(terms.plan, at)
        };
        let records = terms.keys.noise.lazy_records(first, &rows.leaves);
        let wanted = BlockSelection { columns: &is_wanted, skipped: &[] };
        let mut done = transform(binding, terms.plan.head.invalid, rows, &records, wanted)?;
        if let Some(shared) = terms.beside.alike {
            shared.apply(terms, binding, rows, first, &mut done);
        }
        let mut part = Observations {
            headers: headers(binding),
            left_out: left_out(terms, binding, rows, &done),
            is_dated: dates::columns(binding).next().is_some()
                || !self.knows_everything && dates::released(binding).next().is_some(),
            may_omit: (terms.beside.alike.is_none() || terms.beside.grain == Grain::Part)
                && binding.model.as_ref().is_some_and(|model| {
                    may_omit_rows(terms.plan, &model.table) && !model.is_referenced()
                }),
            ..Observations::default()
        };
        if !is_observed && after_birth.is_empty() {
            part.add_first_days(&other_dates, binding, rows, &done);
            return Ok(part);
        }
        part.released = (0..rows.rows()).map(|row| done.is_somebody(row)).collect();
        let text = |row: usize, at: usize| {
            if part.released[row] { done.released(binding, rows, row, at) } else { "" }
        };
        for column in &mut columns {
            let may_be_pooled = column.kind() == Some(Kind::BirthDate)
                && binding.columns[column.at].change() == Change::Coarser;
            let excess = may_be_pooled
                .then(|| MEAN_EXCESS * i32::from(terms.plan.averages_oldest(terms.study)));
            let (raw, new) = (&rows.columns[column.at], done.columns[column.at].as_ref());
            // By raw value: its last result, and the code of that. Most values have only one.
            let mut known = vec![None; raw.value_count()];
            column.codes.reserve_exact(rows.rows());
            for (row, value) in raw.codes().iter().enumerate() {
                let result = (part.released[row], new.and_then(|new| new.place(row)));
                let code = match &mut known[*value as usize] {
                    Some((last, code)) if *last == result => *code,
                    known => {
                        let released = text(row, column.at);
                        let pooled = excess
                            .and_then(|excess| births::with_bound(raw.text(row), released, excess));
                        known.insert((result, column.code(pooled.as_deref().unwrap_or(released)))).1
                    }
                };
                column.codes.push(code);
            }
        }
        if !after_birth.is_empty() {
            part.dates.firsts = vec![dates::NO_DAY; rows.rows()];
            for (run, day) in dates::earliest_days((binding, rows, &done), &after_birth) {
                part.dates.firsts[run].fill(day);
            }
        }
        if let Some(stay) = stay {
            part.echoes = StayCopies::new(&stay, binding, rows, first);
            let name = &binding.columns[stay.end()].finding.name;
            let mut column = ObservedColumn::new(stay.end(), name, None, Role::Stay);
            column.roles.clone_from(&binding.roles[stay.end()]);
            let alike =
                runs((binding, rows, &done), &[stay.start(), stay.end()], |row| part.released[row]);
            let mut by_days = HashMap::default();
            for run in with_gaps(alike, rows.rows()) {
                let (admission, days) = stay.span(|at| text(run.start, at)).unzip();
                let code = *by_days.entry(days).or_insert_with(|| {
                    column.code(&days.map(|days| days.to_string()).unwrap_or_default())
                });
                column.codes.resize(run.end, code);
                part.dates.admissions.resize(run.end, admission);
            }
            columns.push(column);
        }
        let visits = binding.visit.filter(|_| self.knows_visit()).map(|at| ids(binding, at, rows));
        let (patients, visits) = (people(binding, rows), visits.unwrap_or_default());
        if let Some(roll_call) = roll_call {
            roll_call.add(binding, rows, (&patients, &done));
        }
        Ok(Observations { columns, patients, visits, ..part })
    }
}

/// The `runs` and the stretches between them, which together cover so many `rows`.
fn with_gaps(runs: Vec<Range<usize>>, rows: usize) -> impl Iterator<Item = Range<usize>> {
    let bounds = runs.into_iter().flat_map(|run| [run.start, run.end]).chain([rows]);
    let stretches = bounds.scan(0, |start, end| Some(std::mem::replace(start, end)..end));
    stretches.filter(|stretch| !stretch.is_empty())
}

fn headers(binding: &Binding) -> Vec<ColumnHeader> {
    let entries = binding.model.as_ref().map_or(&[][..], |model| &model.table.columns[..]);
    let header = |(at, column): (usize, &crate::BoundColumn)| {
        let (kind, change) = (column.finding.kind, column.change());
        let is_masked = kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier)
            && change != Change::Kept
            && !change.is_token();
        ColumnHeader {
            name: column.finding.name.clone(),
            kind: kind.map(|kind| kind.name().to_owned()),
            is_removed: !column.released() || change == Change::Removed || is_masked,
            is_open: entries.get(at).is_some_and(|entry| entry.open),
            is_date: kind == Some(Kind::EventDate) && change == Change::Shifted,
            is_death: binding.roles[at].has(SourceRole::Death),
            is_key: change.is_token(),
            is_patient: binding.patient == Some(at),
            is_file_name: binding.patient == Some(at) && binding.is_from_file_name(at),
            is_of_format: false,
            only_limits_births: false,
        }
    };
    binding.columns.iter().enumerate().map(header).collect()
}
