//! Decides which action each column of a table gets.

use std::borrow::Cow;
use std::sync::Arc;

use medveil_columns::EncodedColumn;
use medveil_deid_core::action::{Change, Method, RowFilter, Site};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::identity::{Identifier, NumberColumn, PatientIndex};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Plan, Unmatched};
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::study::Study;

use crate::fate::{BoundColumn, Fate};
use crate::model::{KnownDays, TableModel};
use crate::names::{self, plan_spelling};

/// What plan and dictionary require of one table.
pub struct TableTreatment {
    /// The columns of the file in their order, and then the variables that are none.
    pub columns: Vec<BoundColumn>,
    /// The column that names the patient.
    pub subject: Option<usize>,
    /// The column by which patients are counted. It differs from `subject` only if the user names
    /// it and the table doesn't show it.
    pub patient: Option<usize>,
    /// The order of day and month in each column.
    pub date_orders: Vec<Order>,
    /// The table's part of the schema. A dataset that was registered without one has none.
    pub model: Option<TableModel>,
    pub refusers: Refusers,
    pub filters: Vec<ColumnFilter>,
    /// The run's patient index, with the kind of the numbers that this table has for its patients.
    index: Option<(Arc<PatientIndex>, Option<Kind>)>,
}

/// A rule that selects rows, with the column that it reads.
pub struct ColumnFilter {
    pub rule: usize,
    column: usize,
    test: RowFilter,
}

/// Kinds of columns that name the patient, the best first.
pub const SUBJECT_KINDS: [Kind; 4] =
    [Kind::PatientId, Kind::MedicalRecordNumber, Kind::CnResidentId, Kind::InpatientNumber];

/// The name of the column that names the patient, judged by the findings.
pub fn subject_of(findings: &[ColumnFinding]) -> Option<&str> {
    find_subject(findings).map(|column| findings[column].name.as_str())
}

/// The index of the column that names the patient, judged by the findings.
pub fn find_subject(findings: &[ColumnFinding]) -> Option<usize> {
    let by_kind = |kind: &Kind| findings.iter().position(|finding| finding.kind == Some(*kind));
    SUBJECT_KINDS.iter().find_map(by_kind)
}

impl TableTreatment {
    /// Applies `plan` to the columns of a file. The study's dictionary overrules the kinds of the
    /// `findings`.
    pub fn new(
        plan: &Plan,
        study: &Study,
        file: &str,
        mut findings: Vec<ColumnFinding>,
        known_days: KnownDays,
    ) -> Result<TableTreatment, TableError> {
        let model = TableModel::find(plan, study, file, &mut findings, known_days)?;
        for finding in &mut findings {
            if let Some(name) = plan_spelling(plan, &finding.name) {
                finding.name = name;
            }
        }
        let names = Vec::from_iter(findings.iter().map(|finding| finding.name.clone()));
        let subject = match (&model, &plan.head.subject) {
            (Some(model), _) => model.link,
            (None, Some(name)) => Some(names::find(&names, name)?),
            (None, None) => find_subject(&findings),
        };

        let filters = filters(plan, study, file, &findings)?;
        let binder = ColumnBinder { plan, study, file, model: model.as_ref(), subject };
        let columns =
            findings.into_iter().enumerate().map(|(at, finding)| binder.bind(at, finding));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        if !columns.iter().any(BoundColumn::released) {
            return Err(TableError::new(Trouble::NothingReleased));
        }

        let kind_of_numbers = match &model {
            Some(model) => model
                .patient_key()
                .filter(|key| !key.integer || plan.looks_up())
                .map(|key| key.kind),
            None => subject.map(|subject| columns[subject].finding.kind),
        };
        let mut treatment = TableTreatment {
            columns,
            subject,
            patient: subject,
            date_orders: Vec::new(),
            model,
            refusers: study.refusers().clone(),
            filters,
            index: study.patients().cloned().zip(kind_of_numbers),
        };
        treatment.bind_date_parts(study);
        Ok(treatment)
    }

    /// The rows of a block that `drop-row` rules leave out. A row may be listed twice.
    pub fn unselected_rows(&self, rows: &[EncodedColumn]) -> Vec<usize> {
        let mut unselected = Vec::new();
        for filter in &self.filters {
            let Some(column) = rows.get(filter.column) else { continue };
            unselected.extend(column.rows_where(&mut |cell| filter.test.drops(cell)));
        }
        unselected
    }

    /// The `drop-row` rules that have left out a row so far.
    pub fn selecting_rules(&self) -> Vec<usize> {
        let used = self.filters.iter().filter(|filter| filter.test.has_dropped());
        used.map(|filter| filter.rule).collect()
    }

    /// The column with the number of the visit.
    pub fn visit_number(&self) -> Option<usize> {
        let of = |wanted: Kind| {
            let column = self.columns.iter().position(|column| column.finding.kind == Some(wanted));
            let is_indirect =
                self.model.as_ref().is_some_and(|model| model.table.through.is_some());
            column.filter(|column| is_indirect || self.patient != Some(*column))
        };
        of(Kind::VisitNumber).or_else(|| of(Kind::InpatientNumber))
    }

    /// Whether the type of a column allows no empty cell.
    pub fn is_required(&self, at: usize) -> bool {
        self.model.as_ref().is_some_and(|model| model.table.columns[at].required)
    }

    /// Whether the values of a column may drop records.
    pub fn drops_records(&self, plan: &Plan, column: usize) -> bool {
        self.filters.iter().any(|filter| filter.column == column)
            || self.columns[column].rule.is_some_and(|rule| plan.rules[rule].action.drops_records())
    }

    /// The patient that a cell of the patients' column stands for. That column may hold visits.
    pub fn patient_of<'a>(&'a self, cell: &'a str) -> Cow<'a, str> {
        let number = self.number_of(cell);
        self.canonical(&number).map_or(number, Cow::Borrowed)
    }

    /// The number that the tables have for that patient.
    pub fn number_of<'a>(&'a self, cell: &'a str) -> Cow<'a, str> {
        self.model.as_ref().map_or(Cow::Borrowed(cell), |model| model.patient(cell))
    }

    /// The canonical id of such a number, if the run's patient index has one.
    pub fn canonical(&self, number: &str) -> Option<&str> {
        let (index, kind) = self.index.as_ref()?;
        index.patient(&Identifier::in_table(number, *kind))
    }
}

/// Finds the rule of each column, and prepares its action.
struct ColumnBinder<'a> {
    plan: &'a Plan,
    study: &'a Study,
    file: &'a str,
    model: Option<&'a TableModel>,
    subject: Option<usize>,
}

impl ColumnBinder<'_> {
    fn bind(&self, at: usize, finding: ColumnFinding) -> Result<BoundColumn, TableError> {
        let ColumnBinder { plan, study, file, model, .. } = *self;

        // A grant and the dictionary come before any rule.
        let withheld = study.extract().and_then(|extract| extract.withheld().get(file));
        if withheld.into_iter().flatten().any(|name| same_header(name, &finding.name)) {
            return Ok(BoundColumn { finding, rule: None, fate: Fate::Drop, level: 0 });
        }
        if model.is_some_and(|model| model.table.columns[at].remove) {
            let fate = TableModel::emptied(&Site { study, kind: None, label: &finding.name });
            return Ok(BoundColumn { finding, rule: None, fate, level: 0 });
        }

        let rule = match model {
            Some(model) => model.rule(plan, at),
            None => plan.rule_in_table(file, &finding.name, finding.kind),
        };
        let fate = match (rule, plan.head.unmatched) {
            (None, Unmatched::Keep) => Fate::Keep,
            (None, Unmatched::Drop) => Fate::Drop,
            (Some(rule), _) => self
                .fate(at, &finding, rule)
                .map_err(|trouble| TableError::at_column(at + 1, &finding.name, trouble))?,
        };
        Ok(BoundColumn { finding, rule, fate, level: 0 })
    }

    fn fate(&self, at: usize, finding: &ColumnFinding, rule: usize) -> Result<Fate, Trouble> {
        let ColumnBinder { plan, study, model, subject, .. } = *self;
        let action = plan.rules[rule].action.as_ref();
        let Method { name, change, .. } = *action.method();
        let is_kept = change == Change::Kept && action.replaced_by_calendar().is_none();
        if is_kept || plan.rules[rule].infers() {
            return Ok(Fate::Keep);
        }
        if change == Change::Shifted && subject.is_none() && model.is_none() {
            return Err(Trouble::NoSubject { action: name });
        }

        // The label selects the noise, which must not change with the header. A study that began
        // with headers keeps them, or its two noises could be averaged.
        let by_place = change == Change::Noised && !study.precedent().noise_by_header;
        let place = by_place.then(|| format!("column {at}"));
        let label = place.as_ref().unwrap_or(&finding.name);
        let site = Site { study, kind: finding.kind, label };
        let fate = match model {
            Some(model) => model.fate(at, action, &site),
            None if change.is_token() => {
                let column = NumberColumn::in_table(site.kind, subject == Some(at));
                Fate::for_patients(action, &site, column)
            }
            None => Fate::new(action, &site),
        };
        fate.map_err(|error| Trouble::Action { action: name, error })
    }
}

/// The number of records in a block.
pub(crate) fn row_count(rows: &[EncodedColumn]) -> usize {
    rows.first().map_or(0, |column| column.codes().len())
}

/// Binds the rules that select rows. They read a column whatever becomes of it.
fn filters(
    plan: &Plan,
    study: &Study,
    file: &str,
    findings: &[ColumnFinding],
) -> Result<Vec<ColumnFilter>, TableError> {
    let mut filters = Vec::new();
    for (at, ColumnFinding { name, kind, .. }) in findings.iter().enumerate() {
        for (index, rule) in plan.filters() {
            if !rule.matcher.matches_in_table(file, name, *kind) {
                continue;
            }
            let site = Site { study, kind: *kind, label: name };
            let test = RowFilter::new(&*rule.action, &site).map_err(|error| {
                let trouble = Trouble::Action { action: rule.action.method().name, error };
                TableError::at_column(at + 1, name, trouble)
            })?;
            filters.push(ColumnFilter { rule: index, column: at, test });
        }
    }
    Ok(filters)
}
