//! Checks the labels of single records, for an auditor who does not have the whole table.

use medveil_deid_core::action::Change;
use medveil_deid_core::assess::{Knowledge, SUPPRESSED};
use medveil_deid_core::cell::{is_missing, same_header};
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::hierarchy::{HierarchySpec, is_ancestor};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::recoded::Category;
use medveil_deid_core::plan::{Knows, Plan, Privacy};
use medveil_schema::{ColumnRoles, Role as SourceRole, Table};
use medveil_treatment::labels::{
    MOST_DRIFT, NO_DATE, band, describes_visit, family_of_kind, icd9, is_public_content,
    minorities, rank, stay,
};

use super::observe::Role as ObservedColumn;
use super::scale::{DATES, LabelForm};

/// Decides whether local recoding can have produced the cells of a record.
///
/// A label depends on the other members of its class, so equal values may have different labels,
/// and only the type of a mean can be checked.
#[derive(Debug)]
pub struct LabelCheck<'a> {
    columns: Vec<CheckedColumn<'a>>,
    /// The admission date, and the discharge date that was recoded.
    stay: Option<(usize, usize)>,
    order: Order,
}

#[derive(Debug)]
struct CheckedColumn<'a> {
    name: String,
    kind: Option<Kind>,
    /// Whether it numbers the entries of a list.
    is_rank: bool,
    /// Whether the dictionary makes it a demographic, whatever its kind.
    is_demographic: bool,
    /// `None` if the column must leave as its rule releases it.
    role: Option<CheckedRole>,
    hierarchy: Option<&'a HierarchySpec>,
    /// What the recoding gets of a place, instead of the rule's result.
    category: Option<Category>,
    /// The age from which a patient counts as one of the oldest in all records.
    oldest: Option<String>,
    /// Whether a suppressed cell holds 0 or a placeholder date, because its type allows no gap.
    is_required: bool,
    /// Whether it may have been emptied to meet the plan's limit on the measured risk.
    may_be_left_out: bool,
    /// Whether it has shifted dates that may have moved with a recoded stay.
    may_move: bool,
}

/// A moved date that equals the true one is taken for unshifted if it moved by more days than this.
const USUAL_DRIFT: i32 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CheckedRole {
    Attribute,
    /// A shifted date, which is removed if the table has too few patients.
    Shifted,
    Discharge,
    Length,
    /// It may repeat the day of discharge or the length of the stay.
    Echo,
    Rank,
    /// It describes an entry that may be omitted.
    Detail,
}

impl<'a> LabelCheck<'a> {
    /// The check of a table with these columns, of which the receipt lists `recoded` as changed.
    /// `None` unless the plan recodes locally.
    pub fn new(
        plan: &'a Plan,
        file: &str,
        model: Option<&Table>,
        columns: &[(&str, Option<Kind>)],
        recoded: &[String],
    ) -> Option<Self> {
        let privacy = plan.privacy.as_ref().filter(|_| plan.recodes_locally())?;
        let action = |at: usize| {
            let rule = plan.rule_in_table(file, columns[at].0, columns[at].1);
            rule.map(|rule| &plan.rules[rule].action)
        };
        let change = |at: usize| action(at).map(|action| action.method().change);
        let is_listed = |at: usize| recoded.iter().any(|name| same_header(name, columns[at].0));
        let assumed = Knowledge::assumed_by(plan);
        let knows_stay = assumed == Knowledge::OneVisit;
        let entry = |at: usize| model?.position(columns[at].0);
        let stated = model.map(|table| ColumnRoles::for_table(table, true)).unwrap_or_default();
        let roles = |at: usize| match entry(at) {
            Some(entry) => stated[entry].clone(),
            None => ColumnRoles::for_header(columns[at].0, columns[at].1, true),
        };
        let roles: Vec<ColumnRoles> = (0..columns.len()).map(roles).collect();
        let is_demographic = |at: usize| {
            privacy.quasi_identifiers.is_empty()
                && model
                    .zip(entry(at))
                    .is_some_and(|(table, at)| table.columns[at].is_demographic())
        };
        let is_also_known = |at: usize| match (columns[at].1, assumed) {
            _ if is_demographic(at) => true,
            (kind, Knowledge::OneVisit) => {
                kind == Some(Kind::Amount) || describes_visit(&roles[at], kind)
            }
            (kind, Knowledge::Everything) => {
                is_public_content(kind, change(at).unwrap_or(Change::Kept))
            }
            _ => false,
        };
        let dates = (0..columns.len()).filter(|at| {
            columns[*at].1 == Some(Kind::EventDate) && change(*at) == Some(Change::Shifted)
        });
        let (ends, others): (Vec<usize>, Vec<usize>) =
            dates.partition(|at| roles[*at].ends_stay(true));
        let start = others.iter().copied().find(|at| roles[*at].has(SourceRole::StayStart));
        let stay = start.zip(ends.iter().copied().find(|at| knows_stay && is_listed(*at)));
        let coded = (0..columns.len()).filter(|at| family(columns[*at].1).is_some());
        let coded: Vec<&ColumnRoles> = coded.map(|at| &roles[at]).collect();
        let column = |at: usize| {
            let (name, kind) = columns[at];
            let in_visit = ObservedColumn::in_visit(&roles[at], &coded, ends.len() + others.len())
                .filter(|_| knows_stay && is_listed(at));
            let role = match stay {
                _ if is_listed(at) && is_attribute(privacy, columns, at, change(at)) => {
                    Some(CheckedRole::Attribute)
                }
                _ if is_listed(at) && is_also_known(at) => Some(CheckedRole::Attribute),
                Some(_) if ends.contains(&at) => Some(CheckedRole::Discharge),
                Some(_) if roles[at].has(SourceRole::StayLength) => Some(CheckedRole::Length),
                _ if in_visit == Some(ObservedColumn::Quantity) => Some(CheckedRole::Attribute),
                _ if in_visit == Some(ObservedColumn::Rank) => Some(CheckedRole::Rank),
                _ if in_visit == Some(ObservedColumn::Detail) => Some(CheckedRole::Detail),
                _ if ends.contains(&at) || others.contains(&at) => {
                    let role = if privacy.max_risk.is_some() {
                        CheckedRole::Shifted
                    } else {
                        CheckedRole::Echo
                    };
                    is_listed(at).then_some(role)
                }
                Some(_) if is_listed(at) && matches!(kind, None | Some(Kind::Measure)) => {
                    Some(CheckedRole::Echo)
                }
                _ => None,
            };
            let typed = model.filter(|model| model.keep_types);
            let typed = typed.and_then(|model| model.columns.get(model.position(name)?));
            CheckedColumn {
                name: name.to_owned(),
                kind,
                is_demographic: is_demographic(at),
                is_rank: roles[at].has(SourceRole::Rank),
                role,
                category: plan.recoded_category(file, name, kind),
                hierarchy: privacy
                    .hierarchies
                    .iter()
                    .find_map(|(column, spec)| same_header(column, name).then_some(spec)),
                oldest: action(at).and_then(|action| action.top()).map(|top| format!("{top}+")),
                is_required: typed.is_some_and(|column| column.required),
                may_be_left_out: is_listed(at),
                may_move: knows_stay
                    && is_listed(at)
                    && (ends.contains(&at) || others.contains(&at))
                    && stay.is_none_or(|(_, end)| end != at),
            }
        };
        let order = model.and_then(|model| model.date_order).unwrap_or(Order::Undeclared);
        Some(LabelCheck { columns: (0..columns.len()).map(column).collect(), stay, order })
    }

    /// The columns that may hold labels: the listed ones that the plan allows, and all that change
    /// with the length of a stay.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        let may_change = |column: &&CheckedColumn<'_>| {
            column.role.is_some() || column.may_be_left_out || column.category.is_some()
        };
        self.columns.iter().filter(may_change).map(|column| &*column.name)
    }

    /// Whether the label in column `at` can stand for its value. `values` is the record after the
    /// plan's rules, `labels` the released record, and `raw` the cell in the source. Ages are
    /// computed for `day`.
    ///
    /// # Panics
    /// If a record has fewer cells than the table has columns.
    pub fn fits(&self, at: usize, raw: &str, values: &[&str], labels: &[&str], day: Date) -> bool {
        let (column, value, label) = (&self.columns[at], values[at], labels[at]);
        match column.role {
            _ if value == label => true,
            _ if column.is_category_of(raw, label, day) => true,
            _ if column.may_be_left_out && column.is_blank(label) => true,
            _ if column.may_move && self.has_moved(raw, value, label) => true,
            None => false,
            Some(_) if self.echoes_stay(at, values, labels) => true,
            Some(CheckedRole::Echo) => false,
            Some(CheckedRole::Shifted | CheckedRole::Discharge | CheckedRole::Detail)
                if column.is_required && label.starts_with(NO_DATE) =>
            {
                true
            }
            Some(CheckedRole::Shifted) => label.is_empty(),
            Some(CheckedRole::Rank) => column.is_rank && rank(label).is_some(),
            Some(CheckedRole::Detail) => is_missing(label),
            Some(CheckedRole::Attribute) => {
                // A name carries the label of its code.
                let leads = |(at, other): (usize, &CheckedColumn<'_>)| {
                    family(other.kind).is_some_and(|kind| Some(kind) == family(column.kind))
                        && labels[at] == label
                        && other.stands_for(values[at], label, "", day)
                };
                column.stands_for(value, label, raw, day)
                    || !is_missing(value) && self.columns.iter().enumerate().any(leads)
            }
            Some(_) => label.is_empty() || self.fits_stay(at, raw, values, labels),
        }
    }

    /// How far a date moved depends on all of the patient's stays, so one record shows only
    /// whether it moved too far, or was not shifted at all.
    fn has_moved(&self, raw: &str, value: &str, label: &str) -> bool {
        match stay::read(Some(self.order), value, label) {
            Some((days, _)) => days.abs() <= if label == raw { USUAL_DRIFT } else { MOST_DRIFT },
            // Dates in other forms, such as numbers, keep their length.
            None => label != raw && label.len() == value.len(),
        }
    }

    /// Whether a cell repeated the stay, and its label repeats the recoded stay.
    fn echoes_stay(&self, at: usize, values: &[&str], labels: &[&str]) -> bool {
        let Some((start, end)) = self.stay.filter(|(start, end)| ![start, end].contains(&&at))
        else {
            return false;
        };
        let order = Some(self.order);
        // Where the dates were removed, only the label tells the recoded length.
        let days = match stay::read(order, labels[start], labels[end]) {
            Some((days, _)) => Some(days),
            None if labels[start].is_empty() => labels[at].parse().ok(),
            None => None,
        };
        stay::echo(order, [start, end, at].map(|at| values[at]), days)
            .is_some_and(|echo| echo == labels[at] || labels[start].is_empty() && days.is_some())
    }

    /// All columns of a stay tell one length, and a visit without a night never gains one.
    fn fits_stay(&self, at: usize, raw: &str, values: &[&str], labels: &[&str]) -> bool {
        let Some((start, end)) = self.stay else { return false };
        let days = |cells: &[&str], at: usize| {
            stay::read(Some(self.order), cells[start], cells[at]).map(|(days, _)| f64::from(days))
        };
        if self.columns[at].role == Some(CheckedRole::Length) {
            return labels[at].parse().is_ok_and(|told: f64| {
                days(labels, end).map_or(labels[start].is_empty(), |days| (days - told).abs() < 0.5)
            });
        }
        days(labels, at).is_some_and(|told| {
            let is_unshifted = labels[at] == raw && told < 0.0;
            Some(told) == days(labels, end)
                && (told == 0.0 || days(values, end).is_some_and(|actual| actual != 0.0))
                && !is_unshifted
        })
    }
}

impl CheckedColumn<'_> {
    fn is_category_of(&self, raw: &str, label: &str, day: Date) -> bool {
        let value = self.category.as_ref().and_then(|category| category.label(raw));
        value.is_some_and(|value| {
            value == label || self.role.is_some() && self.stands_for(&value, label, raw, day)
        })
    }

    fn is_blank(&self, label: &str) -> bool {
        let is_filler = [SUPPRESSED, "0"].contains(&label) || label.starts_with(NO_DATE);
        label.is_empty() || self.is_required && is_filler
    }

    fn stands_for(&self, value: &str, label: &str, raw: &str, day: Date) -> bool {
        if [value, "", SUPPRESSED].contains(&label) || self.is_required && label == "0" {
            return true;
        }
        if is_missing(value) {
            // A patient's attribute appears alike in every row, also where the source lacks it.
            let of_patient =
                |kind: Kind| kind.class() == Class::QuasiIdentifier && kind != Kind::EventDate;
            let is_lasting = self.is_demographic || self.kind.is_some_and(of_patient);
            return is_missing(label) || is_lasting && label != raw;
        }
        family(self.kind).is_some() && is_missing(label)
            || is_ancestor(self.hierarchy, self.kind, value, label, day)
            || self.is_pooled(label)
            || self.kind == Some(Kind::Ethnicity) && minorities::covers(label, value)
            || self.hierarchy.is_none()
                && (icd9::ancestors(value).is_some_and(|all| all.iter().any(|code| code == label))
                    || self.is_summary(value, label, raw))
    }

    /// Whether a label covers the oldest patients.
    fn is_pooled(&self, label: &str) -> bool {
        let Some(oldest) = self.oldest.as_deref().and_then(band) else { return false };
        match self.kind {
            Some(Kind::Age) => band(label).is_some_and(|label| covers(label, oldest)),
            kind => kind == Some(Kind::BirthDate) && label.starts_with('<'),
        }
    }

    /// Whether a label is a mean of the value's type, or an age band that fits.
    fn is_summary(&self, value: &str, label: &str, raw: &str) -> bool {
        let numbers = LabelForm::Number(0).read(value).zip(LabelForm::Number(0).read(label));
        let are_dates = DATES.iter().any(|form| form.read(value).and(form.read(label)).is_some());
        let bands = band(label).zip(band(value));
        match self.kind {
            Some(Kind::Age) => match numbers {
                Some((age, mean)) => mean <= age || self.oldest.as_deref() != Some(value),
                // All of a patient's rows show the age at the first visit.
                None => {
                    bands.is_some_and(|(label, value)| covers(label, value) || label.1 < value.0)
                }
            },
            Some(Kind::BirthDate | Kind::EventDate) => {
                let is_untruncated = label == raw && label.len() > value.len();
                (numbers.is_some() || are_dates) && !is_untruncated
            }
            Some(Kind::Amount | Kind::LaboratoryValue) => numbers.is_some(),
            Some(Kind::Measure | Kind::Education) | None => {
                numbers.is_some()
                    || are_dates
                    || bands.is_some_and(|(label, value)| covers(label, value))
            }
            _ => false,
        }
    }
}

fn covers(outer: (u8, u8), inner: (u8, u8)) -> bool {
    outer.0 <= inner.0 && inner.1 <= outer.1
}

/// Columns of one family may repeat each other.
fn family(kind: Option<Kind>) -> Option<Kind> {
    family_of_kind(kind?)
}

/// Whether a column is a quasi-identifier, or repeats one that the plan names.
fn is_attribute(
    privacy: &Privacy,
    columns: &[(&str, Option<Kind>)],
    at: usize,
    change: Option<Change>,
) -> bool {
    let (name, kind) = columns[at];
    if privacy.quasi_identifiers.is_empty() {
        return kind.is_some_and(|kind| match (kind, change) {
            (Kind::EventDate, Some(Change::Shifted)) | (Kind::Amount, Some(Change::Coarser)) => {
                false
            }
            _ => privacy.knows.unwrap_or(Knows::Demographics).of(kind),
        });
    }
    let is_named = |name: &str| privacy.quasi_identifiers.iter().any(|n| same_header(n, name));
    let twin = match kind {
        Some(Kind::Age) => Kind::BirthDate,
        Some(Kind::BirthDate) => Kind::Age,
        Some(Kind::Diagnosis) => Kind::DiagnosisCode,
        Some(Kind::DiagnosisCode) => Kind::Diagnosis,
        _ => return is_named(name),
    };
    is_named(name) || columns.iter().any(|(name, kind)| *kind == Some(twin) && is_named(name))
}
