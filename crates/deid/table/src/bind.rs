//! Adds to a table's treatment what the search and the measure of risk must know of its columns.

use std::ops::{Deref, DerefMut};

use medveil_deid_core::action::{Cell, Change, Effect, GENERALIZE, Secret};
use medveil_deid_core::assess::{ColumnSpec, Spec, Whose};
use medveil_deid_core::error::TableError;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::persons::SubjectColumn;
use medveil_deid_core::plan::{Knowledge, Knows, Plan};
use medveil_deid_core::study::Study;
use medveil_schema::meaning::RowUnit;
use medveil_schema::{ColumnRoles, KnownAs};
use medveil_treatment::labels::{describes_visit, is_public_content};
use medveil_treatment::{BoundColumn, Fate, TableModel, TableTreatment, names};

use crate::screen::CellScreen;
use crate::watch::WatchedContent;

/// The plan's decisions for all columns of a table.
pub(crate) struct Binding {
    pub(super) treatment: TableTreatment,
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
    /// For each column, the content that must not be released if the column is watched.
    pub(super) watched: Vec<WatchedContent>,
    /// With a model, it checks kept columns in place of `watched`.
    pub(super) screen: Option<CellScreen>,
}

impl Deref for Binding {
    type Target = TableTreatment;

    #[inline]
    fn deref(&self) -> &TableTreatment {
        &self.treatment
    }
}

impl DerefMut for Binding {
    fn deref_mut(&mut self) -> &mut TableTreatment {
        &mut self.treatment
    }
}

impl Binding {
    /// Finds the parts that the columns of a table play for its risk.
    pub(super) fn new(
        plan: &Plan,
        study: &Study,
        file: &str,
        treatment: TableTreatment,
    ) -> Result<Binding, TableError> {
        let TableTreatment { columns, model, .. } = &treatment;
        let names = Vec::from_iter(columns.iter().map(|column| column.finding.name.clone()));
        let find = |name: &String| names::find(&names, name);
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
        let mut binding = Binding {
            watched: WatchedContent::in_columns(plan, columns),
            screen: model.as_ref().map(|model| CellScreen::new(plan, study, model, columns)),
            treatment,
            known_columns: quasi_identifiers.clone(),
            quasi_identifiers,
            sensitive,
            roles: Vec::new(),
            visit: None,
            lists_visits: false,
            oldest,
            noisy,
            typed: Vec::new(),
        };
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
            let BoundColumn { finding, fate, .. } = &mut self.treatment.columns[*at];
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
        let model = self.treatment.model.as_ref();
        let main = model.and_then(TableModel::main_visit).or_else(|| self.visit_number());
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
            self.model.as_ref().filter(|_| medveil_recoding::LocalRecoding::passes_states(plan))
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
