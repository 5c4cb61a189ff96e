//! Binds each column of a table to the plan's decision about it.

use std::borrow::Cow;
use std::sync::Arc;

use medveil_deid_core::action::{
    Cell, Change, Effect, GENERALIZE, Method, RowFilter, Secret, Site,
};
use medveil_deid_core::assess::{ColumnSpec, Knowledge, Spec, Whose};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::identity::{Identifier, NumberColumn, PatientIndex};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::persons::SubjectColumn;
use medveil_deid_core::plan::{Knows, Plan, Unmatched};
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::study::Study;
use medveil_schema::meaning::RowUnit;
use medveil_schema::{ColumnRoles, KnownAs, Role};

use crate::block::ColumnBlock;
use crate::fate::{BoundColumn, Fate};
use crate::modelled::{CellScreen, TableModel};
use crate::names;
use crate::names::plan_spelling;
use crate::watch::WatchedContent;

/// The plan's decisions for all columns of a table.
pub(crate) struct Binding {
    /// One entry for each column, in order.
    pub columns: Vec<BoundColumn>,
    /// The column that names the patient.
    pub subject: Option<usize>,
    /// The column by which patients are counted. It differs from `subject` only if the user names
    /// it and the table doesn't show it.
    pub patient: Option<usize>,
    /// The columns that an attacker may know.
    pub quasi_identifiers: Vec<usize>,
    /// The columns that an attacker wants to learn.
    pub sensitive: Vec<usize>,
    /// The part that each column plays. Later stages read these, and no header.
    pub(super) roles: Vec<ColumnRoles>,
    /// The quasi-identifiers as they are before any recoding.
    pub(super) known_columns: Vec<usize>,
    /// The column with the visit of a record, by which it joins those of other tables.
    pub(super) visit: Option<usize>,
    /// Whether each record is a whole visit, and no detail of one.
    pub(super) lists_visits: bool,
    /// The columns of ages that put the oldest into one class, with the name of the class.
    pub(super) oldest: Vec<(usize, String)>,
    /// The columns whose values get noise with a stated epsilon.
    pub(super) noisy: Vec<usize>,
    /// The recoded columns whose labels have the type of their values.
    pub(super) typed: Vec<usize>,
    /// The order of day and month in each column.
    pub(super) date_orders: Vec<Order>,
    /// For each column, the content that must not be released if the column is watched.
    pub(super) watched: Vec<WatchedContent>,
    /// The table's part of the schema. A dataset that was registered without one has none.
    pub(super) model: Option<TableModel>,
    /// With a model, it checks kept columns in place of `watched`.
    pub(super) screen: Option<CellScreen>,
    pub(super) refusers: Refusers,
    pub(super) filters: Vec<ColumnFilter>,
    /// The run's patient index, with the kind of the numbers that this table has for its patients.
    index: Option<(Arc<PatientIndex>, Option<Kind>)>,
}

/// A rule that selects rows, with the column that it reads.
pub(super) struct ColumnFilter {
    pub(super) rule: usize,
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
pub(super) fn find_subject(findings: &[ColumnFinding]) -> Option<usize> {
    let by_kind = |kind: &Kind| findings.iter().position(|finding| finding.kind == Some(*kind));
    SUBJECT_KINDS.iter().find_map(by_kind)
}

impl Binding {
    /// Applies `plan` to columns in which detection found `findings`.
    pub(super) fn for_file(
        plan: &Plan,
        study: &Study,
        file: &str,
        mut findings: Vec<ColumnFinding>,
    ) -> Result<Binding, TableError> {
        let model = TableModel::find(plan, study, file, &mut findings)?;
        for finding in &mut findings {
            if let Some(name) = plan_spelling(plan, &finding.name) {
                finding.name = name;
            }
        }
        let names: Vec<String> = findings.iter().map(|finding| finding.name.clone()).collect();
        let find = |name: &String| names::find(&names, name);
        let subject = match (&model, &plan.head.subject) {
            (Some(model), _) => model.link,
            (None, Some(name)) => Some(find(name)?),
            (None, None) => find_subject(&findings),
        };

        let filters = filters(plan, study, file, &findings)?;
        let mut columns = Vec::with_capacity(findings.len());
        let withheld = study.extract().and_then(|extract| extract.withheld().get(file));
        for (i, finding) in findings.into_iter().enumerate() {
            if withheld.into_iter().flatten().any(|name| same_header(name, &finding.name)) {
                columns.push(BoundColumn { finding, rule: None, fate: Fate::Drop, level: 0 });
                continue;
            }
            if model.as_ref().is_some_and(|model| model.table.columns[i].remove) {
                let fate = TableModel::emptied(&Site { study, kind: None, label: &finding.name });
                columns.push(BoundColumn { finding, rule: None, fate, level: 0 });
                continue;
            }
            let rule = match &model {
                Some(model) => model.rule(plan, i),
                None => plan.rule_in_table(file, &finding.name, finding.kind),
            };
            let fate = match rule {
                None => match plan.head.unmatched {
                    Unmatched::Keep => Fate::Keep,
                    Unmatched::Drop => Fate::Drop,
                },
                Some(rule) => {
                    let action = plan.rules[rule].action.as_ref();
                    let Method { name, change, .. } = *action.method();
                    // The label selects the noise, which must not change with the header. A study
                    // that began with headers keeps them, or its two noises could be averaged.
                    let by_place = change == Change::Noised && !study.precedent().noise_by_header;
                    let place = by_place.then(|| format!("column {i}"));
                    let label = place.as_ref().unwrap_or(&finding.name);
                    let site = Site { study, kind: finding.kind, label };
                    let at = |trouble| TableError::at_column(i + 1, &finding.name, trouble);
                    let is_kept = change == Change::Kept && action.replaced_by_calendar().is_none();
                    if is_kept || plan.rules[rule].infers() {
                        Fate::Keep
                    } else if change == Change::Shifted && subject.is_none() && model.is_none() {
                        return Err(at(Trouble::NoSubject { action: name }));
                    } else {
                        let fate = match &model {
                            Some(model) => model.fate(i, action, &site),
                            None if change.is_token() => {
                                let column = NumberColumn::in_table(site.kind, subject == Some(i));
                                Fate::for_patients(action, &site, column)
                            }
                            None => Fate::new(action, &site),
                        };
                        fate.map_err(|error| at(Trouble::Action { action: name, error }))?
                    }
                }
            };
            columns.push(BoundColumn { finding, rule, fate, level: 0 });
        }
        if !columns.iter().any(BoundColumn::released) {
            return Err(TableError::new(Trouble::NothingReleased));
        }

        let privacy = plan.privacy.as_ref();
        // Local recoding sees all tables, and checks that one of them has each name.
        let is_local = plan.recodes_locally();
        let named = |list: &[String]| {
            list.iter()
                .map(find)
                .filter(|found| found.is_ok() || !is_local)
                .collect::<Result<Vec<_>, _>>()
        };
        let of_kind = |wanted: &dyn Fn(&BoundColumn, Kind) -> bool| -> Vec<usize> {
            let columns = columns.iter().enumerate();
            columns
                .filter(|(_, c)| c.finding.kind.is_some_and(|kind| wanted(c, kind)))
                .map(|(i, _)| i)
                .collect()
        };
        let knows = privacy.and_then(|privacy| privacy.knows).unwrap_or(Knows::Demographics);
        let is_reference = model.as_ref().is_some_and(|model| model.table.reference);
        let mut quasi_identifiers = match privacy {
            _ if is_reference => Vec::new(),
            Some(privacy) if !privacy.quasi_identifiers.is_empty() => {
                named(&privacy.quasi_identifiers)?
            }
            // The day of a shifted event is known only to within the shift, so it separates nobody
            // for certain. A bill identifies by its exact amount, which rounding hides.
            _ => of_kind(&|column, kind| match (kind, column.change()) {
                (Kind::EventDate, Change::Shifted) => false,
                (Kind::Amount, Change::Coarser) if is_local => false,
                _ => knows.of(kind),
            }),
        };
        if is_local && model.as_ref().is_some_and(|it| it.has_traits_elsewhere(&quasi_identifiers))
        {
            quasi_identifiers.clear();
        }
        let sensitive = match privacy {
            _ if is_reference => Vec::new(),
            Some(privacy) if !privacy.sensitive.is_empty() => named(&privacy.sensitive)?,
            _ => of_kind(&|_, kind| kind.class() == Class::Sensitive),
        };
        let sensitive = sensitive.into_iter().filter(|i| !quasi_identifiers.contains(i)).collect();
        let oldest = (0..columns.len())
            .filter(|c| model.as_ref().is_none_or(|model| model.table.columns[*c].unit.is_none()))
            .filter_map(|c| Some((c, oldest(plan, &columns[c], study)?)))
            .collect();
        let has_noise = |c: &usize| {
            columns[*c].rule.is_some_and(|rule| plan.rules[rule].action.epsilon().is_some())
        };
        let noisy = (0..columns.len()).filter(has_noise).collect();
        let kind = match &model {
            Some(model) => model
                .patient_key()
                .filter(|key| !key.integer || plan.looks_up())
                .map(|key| key.kind),
            None => subject.map(|subject| columns[subject].finding.kind),
        };
        let mut binding = Binding {
            index: study.patients().cloned().zip(kind),
            refusers: study.refusers().clone(),
            filters,
            watched: WatchedContent::in_columns(plan, &columns),
            screen: model.as_ref().map(|_| CellScreen::new(plan, study, &columns)),
            model,
            columns,
            subject,
            patient: subject,
            known_columns: quasi_identifiers.clone(),
            quasi_identifiers,
            sensitive,
            roles: Vec::new(),
            visit: None,
            lists_visits: false,
            oldest,
            noisy,
            typed: Vec::new(),
            date_orders: Vec::new(),
        };
        binding.bind_date_parts(study);
        binding.find_visits();
        binding.find_roles();
        if !is_reference && privacy.is_none_or(|privacy| privacy.quasi_identifiers.is_empty()) {
            binding.follow_stated_knowledge();
            binding.leave_states_unrecoded(plan);
        }
        if is_local && !is_reference {
            binding.add_known_columns(Knowledge::assumed_by(plan));
            binding.bind_categories(plan, file);
            binding.keep_first_ages(plan);
        }
        Ok(binding)
    }

    /// A band must contain the first age, even of a patient who later joins the oldest.
    fn keep_first_ages(&mut self, plan: &Plan) {
        if Knowledge::assumed_by(plan) == Knowledge::Demographics {
            self.oldest.retain(|(at, _)| !self.known_columns.contains(at));
        }
    }

    /// Lets the places and occupations that count towards k pass as categories.
    fn bind_categories(&mut self, plan: &Plan, file: &str) {
        for at in &self.known_columns {
            let BoundColumn { finding, fate, .. } = &mut self.columns[*at];
            if let Fate::Apply { action, transform, .. } = fate
                && *action == GENERALIZE.name
                && let Some(category) = plan.recoded_category(file, &finding.name, finding.kind)
            {
                *transform = Box::new(category);
            }
        }
    }

    /// A column of identifiers, as receipts describe it.
    pub(super) fn subject_column(&self, at: usize) -> SubjectColumn {
        let finding = &self.columns[at].finding;
        SubjectColumn { column: finding.name.clone(), kind: finding.kind }
    }

    fn find_visits(&mut self) {
        let model = self.model.as_ref();
        let main = model.and_then(TableModel::main_visit).or_else(|| visit(self));
        self.visit = main.or_else(|| model?.episode());
        self.lists_visits = match (model, self.visit) {
            (Some(model), Some(at)) => model.table.columns[at].primary || model.is_only_table(),
            (Some(model), None) => match model.table.row {
                Some(RowUnit::Patient) | None => model.is_only_table(),
                Some(row) => row == RowUnit::Visit,
            },
            (None, visit) => visit.is_none(),
        };
    }

    fn find_roles(&mut self) {
        let by_header = |BoundColumn { finding, .. }: &BoundColumn| {
            ColumnRoles::for_header(&finding.name, finding.kind, self.lists_visits)
        };
        self.roles = match &self.model {
            Some(model) => ColumnRoles::for_table(&model.table, self.lists_visits),
            None => self.columns.iter().map(by_header).collect(),
        };
    }

    /// The dictionary can make any column a demographic, and confine a diagnosis to the chart.
    fn follow_stated_knowledge(&mut self) {
        let Some(model) = &self.model else { return };
        let is_known = |at: &usize| {
            let (entry, change) = (&model.table.columns[*at], self.columns[*at].change());
            let is_confined = KnownAs::implied_by(entry.kind).is_some()
                && self.roles[*at].known_as == KnownAs::Chart;
            self.known_columns.contains(at) && !is_confined
                || entry.is_demographic() && change != Change::Removed
        };
        self.set_known_columns((0..self.columns.len()).filter(is_known).collect());
    }

    /// Adds the quasi-identifiers that the measure of risk counts, although their kind is none.
    fn add_known_columns(&mut self, knowledge: Knowledge) {
        let is_known = |at: &usize| {
            let column = &self.columns[*at];
            let kind = column.finding.kind;
            self.known_columns.contains(at)
                || column.released()
                    && match knowledge {
                        Knowledge::OneVisit => describes_visit(&self.roles[*at], kind),
                        Knowledge::Everything => is_public_content(kind, column.change()),
                        _ => false,
                    }
        };
        self.set_known_columns((0..self.columns.len()).filter(is_known).collect());
    }

    /// A label would be frozen, so a state that changes gets none. The measured risk counts it.
    fn leave_states_unrecoded(&mut self, plan: &Plan) {
        if let Some(model) =
            self.model.as_ref().filter(|_| crate::LocalRecoding::passes_states(plan))
        {
            let mut traits = self.known_columns.clone();
            traits.retain(|at| !model.table.columns[*at].is_changing_state());
            self.set_known_columns(traits);
        }
    }

    fn set_known_columns(&mut self, columns: Vec<usize>) {
        self.known_columns = columns;
        self.sensitive.retain(|at| !self.known_columns.contains(at));
        self.quasi_identifiers.clone_from(&self.known_columns);
    }

    /// The rows of a block that `drop-row` rules leave out. A row may be listed twice.
    pub(super) fn unselected_rows(&self, rows: &ColumnBlock) -> Vec<usize> {
        let mut unselected = rows.unselected.clone();
        for filter in &self.filters {
            let Some(column) = rows.columns.get(filter.column) else { continue };
            unselected.extend(column.rows_where(&mut |cell| filter.test.drops(cell)));
        }
        unselected
    }

    /// The `drop-row` rules that have left out a row so far.
    pub(super) fn selecting_rules(&self) -> Vec<usize> {
        let used = self.filters.iter().filter(|filter| filter.test.has_dropped());
        used.map(|filter| filter.rule).collect()
    }

    /// Whether the values of a column may drop records.
    pub(super) fn drops_records(&self, plan: &Plan, column: usize) -> bool {
        self.filters.iter().any(|filter| filter.column == column)
            || self.columns[column].rule.is_some_and(|rule| plan.rules[rule].action.drops_records())
    }

    /// The patient that a cell of the patients' column stands for. That column may hold visits.
    pub(super) fn patient_of<'a>(&'a self, cell: &'a str) -> Cow<'a, str> {
        let number = self.number_of(cell);
        self.canonical(&number).map_or(number, Cow::Borrowed)
    }

    /// The number that the tables have for that patient.
    pub(super) fn number_of<'a>(&'a self, cell: &'a str) -> Cow<'a, str> {
        self.model.as_ref().map_or(Cow::Borrowed(cell), |model| model.patient(cell))
    }

    /// The canonical id of such a number, if the run's patient index has one.
    pub(super) fn canonical(&self, number: &str) -> Option<&str> {
        let (index, kind) = self.index.as_ref()?;
        index.patient(&Identifier::in_table(number, *kind))
    }

    /// The specification of the columns for the assessment. `utility_stride` says that every so
    /// many rows feed the utility figures.
    pub fn spec(&self, utility_stride: u64) -> Spec {
        Spec {
            columns: self
                .columns
                .iter()
                .map(|column| ColumnSpec {
                    name: column.finding.name.clone(),
                    kind: column.finding.kind,
                    action: if column.level > 0 { GENERALIZE.name } else { column.action() }
                        .to_owned(),
                    released: column.released(),
                })
                .collect(),
            quasi_identifiers: self.quasi_identifiers.clone(),
            sensitive: self.sensitive.clone(),
            whose: self.patient.map_or(Whose::Unknown, Whose::Column),
            is_release: false,
            max_classes: MAX_CLASSES,
            utility_stride,
        }
    }
}

/// The highest number of equivalence classes that are counted exactly. Beyond it, classes are
/// sampled.
pub(super) const MAX_CLASSES: usize = 1 << 19;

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

/// The name of the class of the oldest, if the column's action puts them into one.
fn oldest(plan: &Plan, column: &BoundColumn, study: &Study) -> Option<String> {
    /// An age that nobody exceeds.
    const OLDEST: &str = "150";
    let Fate::Apply { transform, .. } = &column.fate else { return None };
    let pools = plan.rules[column.rule?].action.top().is_some();
    if !pools || column.finding.kind != Some(Kind::Age) {
        return None;
    }
    let (noise, mut class) = (study.noise("ages"), String::new());
    let record = noise.record(0, [0; 32]);
    let cell = Cell { value: Secret(OLDEST), subject: None, record: &record, occurrence: 0 };
    (transform.apply(&cell, &mut class) == Ok(Effect::Replaced)).then_some(class)
}

/// The column with the number of the visit.
pub(super) fn visit(binding: &Binding) -> Option<usize> {
    let of = |wanted: Kind| {
        let column = binding.columns.iter().position(|column| column.finding.kind == Some(wanted));
        let is_indirect = binding.model.as_ref().is_some_and(|model| model.table.through.is_some());
        column.filter(|column| is_indirect || binding.patient != Some(*column))
    };
    of(Kind::VisitNumber).or_else(|| of(Kind::InpatientNumber))
}

/// Whether a column tells what a visitor sees of a visit, such as its type or ward. Dates, the
/// length of the stay and the number of diagnoses are recoded in ways of their own.
pub(super) fn describes_visit(roles: &ColumnRoles, kind: Option<Kind>) -> bool {
    roles.known_as == KnownAs::Visit
        && !matches!(kind, Some(Kind::EventDate | Kind::FreeText))
        && !roles.has(Role::StayLength)
        && !roles.has(Role::DiagnosisCount)
}

/// Whether local recoding must treat a released column as known, if every column is.
pub(super) fn is_public_content(kind: Option<Kind>, change: Change) -> bool {
    let class = kind.map(Kind::class);
    !matches!(class, Some(Class::DirectIdentifier | Class::FreeText))
        && !change.is_token()
        && change != Change::Removed
}
