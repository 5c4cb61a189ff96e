//! The variables that an application lists, each with its precision.
//!
//! The precisions go into the plan. The list itself narrows the grant's [`Scope`]: a run would
//! choose its keys by the tables that it is given, and an auditor checks one table at a time.

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::needs::{Calendar, Fit, Needs, Obstacle, Precision, RECORD_FORMATS};
use medveil_deid_core::plan::Plan;
use medveil_schema::variables::Notation;
use medveil_schema::{Column, Table};

use super::Selection;
use super::refusal::{MISMATCH, Stop, refused};
use super::ways_out::WayOut;
use crate::classes::scope::Scope;
use crate::layout::SchemaFile;

/// Whether the owner has agreed to shifted dates, and not to lifting the shift for an applicant.
fn promises_shift(plan: &Plan) -> bool {
    let mut actions = plan.rules.iter().map(|rule| &rule.action);
    actions.clone().any(|action| action.method().change == Change::Shifted)
        && actions.all(|action| action.parameters()["finest-calendar"].is_null())
}

/// The calendars that an application may ask of a contract's plan, the coarsest first.
pub fn calendars(plan: &Plan) -> Vec<Calendar> {
    let mut calendars = plan.calendars();
    calendars.retain(|calendar| keeps_promise(plan, *calendar));
    calendars
}

fn keeps_promise(plan: &Plan, calendar: Calendar) -> bool {
    calendar.shifts() || !promises_shift(plan)
}

/// The contract's plan with the precisions that a selection states.
pub(crate) fn with_needs(plan: Plan, selection: Option<&Selection>) -> Result<Plan, Stop> {
    let Some(needs) = selection.map(|it| &it.needs).filter(|needs| !needs.is_empty()) else {
        return Ok(plan);
    };

    let allowed = plan.calendars();
    if !keeps_promise(&plan, needs.calendar()) {
        let ways = vec![WayOut::Calendar(Some(Calendar::Interval))];
        return Err(Stop::Unmet("calendar".to_owned(), ways));
    }
    // Only the plan can remove the unlisted traits from a format without columns.
    let needs = if lists_format(needs) { needs.clone() } else { needs.clone().keeping_others() };
    plan.with_needs(needs).map_err(|_| {
        Stop::Unmet("calendar".to_owned(), vec![WayOut::Calendar(allowed.last().copied())])
    })
}

/// Refuses a need that the granted data lack, or that the plan caps. No data are read.
pub(super) fn check(needs: &Needs, plan: &Plan, scope: Scope<'_>) -> Result<(), Stop> {
    let covered = scope.schema.iter().filter(|file| scope.covers_file(file) != Some(false));
    let (records, tables): (Vec<_>, Vec<_>) = covered.partition(|it| format_name(it).is_some());
    if let Some(table) = tables.first().filter(|_| lists_format(needs)) {
        return Err(refused(MISMATCH, medveil_schema::table_name(&table.path)));
    }
    for (name, need) in needs.listed() {
        if records.iter().any(|file| format_name(file) == Some(name)) {
            continue;
        }
        let mut found = Vec::new();
        for (file, model) in tables.iter().filter_map(|it| Some((it, it.model()?))) {
            let named = model.columns.iter().filter(|column| denotes(name, model, column));
            let leaving = named.filter(|column| scope.covers_column(file, &column.name));
            found.extend(leaving.map(|column| Obstacle::find(plan, model, column, need)));
        }
        if found.is_empty() && !records.is_empty() {
            found = Obstacle::in_records(plan, name, need);
        }

        // One column that serves a need is enough.
        let Some(obstacles) = found.into_iter().collect::<Option<Vec<_>>>() else { continue };
        let best = match obstacles.into_iter().max() {
            None => return Err(refused(MISMATCH, name)),
            Some(Obstacle::Coarser(best)) => best.parse().ok(),
            Some(Obstacle::Unsuitable | Obstacle::Calendar) => Some(Precision::Default),
            Some(Obstacle::RemovedByPlan | Obstacle::RemovedByDictionary) => None,
        };
        let changes = best.map(Some).into_iter().chain([None]);
        let ways = changes.filter_map(|precision| WayOut::new(scope, name, precision));
        return Err(Stop::Unmet(name.to_owned(), ways.collect()));
    }
    Ok(())
}

/// The calendar of a release under a selection.
pub(super) fn calendar(selection: Option<&Selection>) -> Calendar {
    selection.map(|it| it.needs.calendar()).unwrap_or_default()
}

impl Selection {
    /// Whether its list, if it has one, names anything in a file.
    pub(super) fn lists_file(&self, file: &SchemaFile) -> bool {
        let has_named = |model: &Table| model.columns.iter().any(|it| self.names(model, it));
        !self.needs.is_list()
            || format_name(file).is_some_and(|format| self.needs.names(format))
            || file.latest_model().is_some_and(has_named)
    }

    /// Whether its list, if it has one, names a column or cannot be read without it.
    pub(super) fn lists_column(&self, file: &SchemaFile, name: &str) -> bool {
        let Some(model) = file.latest_model().filter(|_| self.needs.is_list()) else { return true };
        let mut named = model.columns.iter().filter(|column| self.names(model, column));
        named.any(|column| companions(model, column).iter().any(|it| same_header(it, name)))
    }

    /// Whether its list, if it has one, names a variable or the column in which it stands.
    pub(crate) fn lists_variable(&self, file: &SchemaFile, variable: &Column) -> bool {
        let Some(model) = file.latest_model().filter(|_| self.needs.is_list()) else { return true };
        let hosts = variable.place.iter().flat_map(|place| place.hosts());
        let mut entries = hosts.chain([&variable.name]).filter_map(|name| model.position(name));
        entries.any(|at| self.names(model, &model.columns[at]))
    }

    /// An item can leave alone only if the dictionary has all the others, to withhold them.
    fn names(&self, model: &Table, column: &Column) -> bool {
        let is_item = column.place.as_ref().is_some_and(|place| place.item_column().is_some());
        let lists_items = |it: &Column| matches!(it.notation, Some(Notation::Items(_)));
        self.needs.listed().any(|(name, _)| denotes(name, model, column))
            && (!is_item || model.columns.iter().any(lists_items))
    }
}

pub(super) fn denotes(name: &str, model: &Table, column: &Column) -> bool {
    Fit::in_table(name, model, column).is_some()
}

/// A variable's name, and the columns that hold it, its unit and its item.
fn companions<'a>(model: &'a Table, variable: &'a Column) -> Vec<&'a String> {
    let mut names = variable.needed_columns();
    names.push(&variable.name);
    names.extend(model.unit_of(&variable.name));
    names.extend(variable.of.as_ref().filter(|_| !variable.is_date()));
    names.extend(model.placed_in(&variable.name).find_map(|(_, place)| place.item_column()));
    names
}

fn lists_format(needs: &Needs) -> bool {
    needs.is_list() && RECORD_FORMATS.iter().any(|format| needs.names(format))
}

fn format_name(file: &SchemaFile) -> Option<&'static str> {
    medveil_run::name_in_needs(file.layout()?.format())
}
