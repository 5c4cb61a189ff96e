//! Names the entries of the [account](medveil_deid_core::account), and says which of them a study
//! wants.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::account::{
    Difference, Entry, Holder, Outcomes, Unit, Variable, is_unwanted,
};
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::{Assessor, Spec};
use medveil_deid_core::flat;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::needs::{Calendar, NamedItem, Needs, Precision};
use medveil_deid_core::plan::{Knowledge, Plan};
use medveil_deid_core::receipt::FileReceipt;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::{FileReport, Host, Item};
use medveil_schema::variables::Place;
use medveil_schema::{Column, Table};
use medveil_study::flattened::{FlatAccount, shifts_dates};
use medveil_words::Text;

use crate::listing::groups_files;

/// The variables of a release so far.
pub(crate) struct Account<'a> {
    plan: &'a Plan,
    needs: Needs,
    /// Whether the files are so many that equal columns share an entry.
    merges_files: bool,
    variables: Vec<Variable>,
}

impl<'a> Account<'a> {
    pub(crate) fn new(plan: &'a Plan, sources: &[Source]) -> Self {
        let merges_files = groups_files(sources);
        Account { plan, needs: plan.needs(), merges_files, variables: Vec::new() }
    }

    /// Returns a variable for each entry, and keeps those that are needed, demographic or recoded,
    /// or that lose values although their rule keeps them. A table without patients has no entries.
    pub(crate) fn add_table(
        &mut self,
        table: &Table,
        entries: &[Entry],
        report: &mut FileReport,
        receipt: &FileReceipt,
    ) -> Vec<Variable> {
        let (mut all, mut precisions, mut unwanted) = (Vec::new(), Vec::new(), BTreeSet::new());
        let hosted = hosted_variables(table);
        for (at, (column, item)) in table.columns.iter().zip(&mut report.items).enumerate() {
            let change = Change::of(&item.action);
            let is_left_out = change == Change::Removed
                && is_unwanted(&self.needs, &table.file, column)
                && self.need_of_items(table, column).is_none();
            unwanted.extend(is_left_out.then(|| item.place.clone()));

            let guests = hosted.get(column.name.as_str()).map_or(&[][..], Vec::as_slice);
            item.host = (!guests.is_empty()).then(|| Host {
                variables: guests.iter().map(|guest| table.columns[*guest].name.clone()).collect(),
                own: entries.get(at).map(|entry| entry.all).unwrap_or_default(),
            });
            let Some(entry) = self.entry(table, entries, (at, guests), item) else { continue };

            let mut searched = receipt.search.iter().flat_map(|search| &search.columns);
            let recoding = searched.find(|own| own.column == column.name && own.level > 0);
            let has_labels = recoding.is_some_and(|own| own.hierarchy != "moved-with-stays");
            let mut variable = Variable {
                holder: Holder::Table,
                difference: self.difference(column.kind, change, has_labels),
                unit: unit(column).filter(|_| guests.is_empty()),
                ..self.variable(&table.file, &column.name, column.kind, entry)
            };
            if variable.need.is_none()
                && let Some(need) = self.need_of_items(table, column)
            {
                (variable.need, variable.is_wanted) = (Some(need_name(need)), true);
            }
            let precision = variable.precision().filter(|_| !entry.all.is_mostly_missing());
            precisions.extend(precision.map(|need| (item.place.clone(), need.to_owned())));

            let is_identifier =
                change.is_token() || column.kind.map(Kind::class) == Some(Class::DirectIdentifier);
            let matters = variable.need.is_some()
                || recoding.is_some()
                || column.is_demographic()
                || change == Change::Kept && entry.all.emptied > 0;
            if matters && !is_identifier && !is_left_out {
                self.push(variable.clone());
            }
            all.push(variable);
        }
        report.mark_wishes(&unwanted, &precisions);
        all
    }

    /// The outcomes of a column for the study. The `entries` have the errors and the newcomers, and
    /// leave out the rows that are not its due: those of unlisted items and of refusing patients.
    fn entry(
        &self,
        table: &Table,
        entries: &[Entry],
        (at, guests): (usize, &[usize]),
        item: &Item,
    ) -> Option<Entry> {
        // An item takes whole cells out of its column.
        let mut entry = *entries.get(at)?;
        for guest in guests {
            if matches!(table.columns[*guest].place, Some(Place::Item { .. })) {
                entry += *entries.get(*guest)?;
            }
        }

        // A node releases the rows of unlisted items empty, so only the entries can leave them out.
        if let Some(released) = item.released.filter(|_| !self.needs.selects_items()) {
            let Outcomes { withheld, compared, error_millionths, incomparable, .. } = entry.all;
            entry.all = Outcomes { withheld, compared, error_millionths, incomparable, ..released };
        }
        Some(entry)
    }

    /// Adds FHIR, HL7 v2, CDA and DICOM. Their events are counted together.
    pub(crate) fn finish(mut self, account: &FlatAccount<'_>) -> Vec<Variable> {
        for (format, entries) in &account.patients {
            for (&(name, kind), entry) in format.attributes.iter().zip(entries) {
                let variable = self.variable(format.name, name, Some(kind), *entry);
                let change = Change::of(action_on_attribute(self.plan, Some(kind)));
                let difference = self.difference(Some(kind), change, false);
                self.push(Variable { difference, ..variable });
            }
        }
        let names = account.patients.iter().map(|(format, _)| format.name);
        let source = Vec::from_iter(names).join(", ");
        for (table, column, kind, name) in EVENTS {
            let Some(entry) = account.events[table as usize].get(column) else { continue };
            let change = match kind {
                Some(Kind::EventDate) if shifts_dates(self.plan) => Change::Shifted,
                _ => Change::Kept,
            };
            let is_recoded = self.plan.recodes_locally()
                && (table.is_list() || table == flat::Table::Visits)
                && column > 0
                && Knowledge::assumed_by(self.plan) == Knowledge::OneVisit;
            self.push(Variable {
                holder: Holder::Events,
                name_zh: Some(name.zh.to_owned()),
                difference: self.difference(kind, change, is_recoded),
                ..self.variable(&source, name.en, kind, *entry)
            });
        }
        self.variables
    }

    fn variable(&self, source: &str, name: &str, kind: Option<Kind>, entry: Entry) -> Variable {
        let need = match (self.needs.precision(source, name, kind), self.needs.calendar()) {
            (None, _) if self.needs.is_list() => None,
            (_, calendar) if kind == Some(Kind::EventDate) && calendar != Calendar::Interval => {
                Some(calendar.to_string())
            }
            (precision, _) => precision.map(need_name),
        };
        Variable {
            source: source.to_owned(),
            name: name.to_owned(),
            name_zh: None,
            kind,
            holder: Holder::Patients,
            is_wanted: need.is_some() || !self.needs.is_list(),
            need,
            difference: Difference::Other,
            unit: unit_of_kind(kind),
            entry,
        }
    }

    /// The precision of a listed item whose values stand in this column.
    fn need_of_items(&self, table: &Table, column: &Column) -> Option<&Precision> {
        self.needs.listed().find_map(|(name, precision)| {
            let holders = NamedItem::find(name, table)?.holders(table);
            holders.iter().any(|own| own.name == column.name).then_some(precision)
        })
    }

    fn difference(&self, kind: Option<Kind>, change: Change, is_recoded: bool) -> Difference {
        let is_coarser = match kind {
            Some(Kind::EventDate) => self.needs.calendar() != Calendar::Interval,
            _ => is_recoded,
        };
        match change {
            Change::Coarser => Difference::Coarser,
            Change::Kept | Change::Shifted if is_coarser => Difference::Coarser,
            Change::Shifted if !is_recoded => Difference::Shifted,
            _ => Difference::Other,
        }
    }

    fn push(&mut self, variable: Variable) {
        if variable.entry.all.values() == 0 {
            return;
        }
        let equal = self.variables.iter_mut().find(|other| {
            (self.merges_files && variable.holder == Holder::Table
                || other.source == variable.source)
                && (&other.name, other.kind) == (&variable.name, variable.kind)
        });
        match equal {
            Some(other) => other.entry += variable.entry,
            None => self.variables.push(variable),
        }
    }
}

/// Measures the patients of a format other than tables.
pub(crate) fn assessor_of_patients(mut spec: Spec, request: &Request<'_>) -> Assessor {
    for column in &mut spec.columns {
        action_on_attribute(request.plan, column.kind).clone_into(&mut column.action);
    }
    Assessor::new(spec)
}

/// The action that explains a changed attribute. Where the rule for its kind changes nothing, a
/// rule for its place has put something else there.
fn action_on_attribute(plan: &Plan, kind: Option<Kind>) -> &'static str {
    let method = plan.rule_for_column("", kind).map(|rule| plan.rules[rule].action.method());
    match method {
        _ if plan.recodes_locally() => "generalize",
        Some(method) if !matches!(method.change, Change::Kept | Change::Removed) => method.name,
        _ => "substitute",
    }
}

fn need_name(precision: &Precision) -> String {
    match precision {
        // The names of the groups are values of the data.
        Precision::Groups(_) => "groups".to_owned(),
        other => other.to_string(),
    }
}

/// The indexes of the variables that are written in each column, by that column's name.
fn hosted_variables(table: &Table) -> BTreeMap<&str, Vec<usize>> {
    let mut hosted = BTreeMap::<_, Vec<_>>::new();
    for (at, column) in table.columns.iter().enumerate() {
        if !column.follows_host() && !table.is_appended(column) {
            for host in column.place.iter().flat_map(Place::hosts) {
                hosted.entry(host.as_str()).or_default().push(at);
            }
        }
    }
    hosted
}

fn unit(column: &Column) -> Option<Unit> {
    match column.unit.as_deref() {
        // The results of several tests have several units.
        None => unit_of_kind(column.kind).or(column.of.is_none().then_some(Unit::Own)),
        Some("years") => Some(Unit::Years),
        Some("months") => Some(Unit::Months),
        Some("weeks") => Some(Unit::Weeks),
        Some("days") => Some(Unit::Days),
        Some(_) => None,
    }
}

fn unit_of_kind(kind: Option<Kind>) -> Option<Unit> {
    match kind? {
        Kind::Age | Kind::BirthDate => Some(Unit::Years),
        Kind::EventDate => Some(Unit::Days),
        _ => None,
    }
}

/// The variables in the flattened tables of events, each by its table and column.
const EVENTS: [(flat::Table, usize, Option<Kind>, Text); 12] = {
    use flat::Table::{Diagnoses, Drugs, Others, Procedures, Results, Visits};
    [
        (Visits, 0, Some(Kind::EventDate), Text::new("start of a visit", "就诊开始日期")),
        (Visits, 2, Some(Kind::EventDate), Text::new("end of a visit", "就诊结束日期")),
        (Visits, 1, None, Text::new("type of a visit", "就诊类型")),
        (Visits, 3, Some(Kind::Department), Text::new("department", "科室")),
        (Diagnoses, 1, Some(Kind::DiagnosisCode), Text::new("diagnosis", "诊断")),
        (Procedures, 1, Some(Kind::Procedure), Text::new("procedure", "手术操作")),
        (Drugs, 1, Some(Kind::Drug), Text::new("drug", "药品")),
        (Results, 0, Some(Kind::EventDate), Text::new("date of a result", "检验日期")),
        (Results, 1, None, Text::new("test", "检验项目")),
        (Results, 2, Some(Kind::LaboratoryValue), Text::new("result", "检验结果")),
        (Others, 0, Some(Kind::EventDate), Text::new("date of another event", "其他事件的日期")),
        (Others, 1, None, Text::new("code of another event", "其他事件的编码")),
    ]
};
