//! Whether one label covers one value.

use std::path::Path;
use std::sync::OnceLock;

use medveil_decisions::VariableBands;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::{is_missing, same_header};
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::hierarchy::{Hierarchy, HierarchySpec, is_ancestor};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::recoded::Category;
use medveil_treatment::labels::{NO_DATE, family_of_kind, icd9, minorities};

use super::bands::{Bands, days, numbers};
use crate::Terms;
use crate::proof::Standing;

/// A column or an attribute that may have labels.
pub(crate) struct Variable<'a> {
    pub(super) kind: Option<Kind>,
    /// Whether it is a lasting trait of a patient, whatever its kind.
    pub(super) is_demographic: bool,
    /// Whether a hidden cell holds 0 or a placeholder date, because its type allows no gap.
    pub(super) is_required: bool,
    /// The class of the oldest, if its rule has one.
    pub(super) oldest: Option<f64>,
    /// What the recoding gets of a place, instead of the rule's result.
    pub(super) category: Option<Category>,
    hierarchy: Option<&'a HierarchySpec>,
    /// A hierarchy from a file has all values, and is read once.
    built: OnceLock<Option<Hierarchy>>,
    folder: Option<&'a Path>,
    bands: Bands<'a>,
    /// Whether a class may be released as a number or a date within it.
    has_means: bool,
    /// Whether its release has decisions, and so a band for each such number or date.
    is_recorded: bool,
    /// Whether an earlier delivery may have fixed a lower age.
    has_earlier_deliveries: bool,
    day: Date,
}

/// A value in the source, after its rule, and in the release.
#[derive(Clone, Copy, Hash)]
pub(crate) struct Labelled<'a> {
    pub(crate) raw: &'a str,
    pub(crate) value: &'a str,
    pub(crate) label: &'a str,
}

impl<'a> Variable<'a> {
    /// `table` is `None` for an attribute of another format.
    pub(crate) fn new(
        terms: &Terms<'a>,
        table: Option<&str>,
        name: &str,
        kind: Option<Kind>,
    ) -> Self {
        let is_own = |bands: &&VariableBands| {
            bands.table.as_deref() == table
                && !bands.is_stay
                && match table {
                    Some(_) => same_header(&bands.name, name),
                    None => bands.kind.as_deref() == kind.map(Kind::name),
                }
        };
        let mut hierarchies = terms.plan.privacy.iter().flat_map(|privacy| &privacy.hierarchies);
        let is_named =
            |own: &str| same_header(own, name) || kind.is_some_and(|kind| kind.name() == own);
        let rule = terms.plan.rule_in_table(table.unwrap_or_default(), name, kind);
        Variable {
            kind,
            is_demographic: false,
            is_required: false,
            oldest: rule.and_then(|rule| terms.plan.rules[rule].action.top()),
            category: terms.plan.recoded_category(table.unwrap_or_default(), name, kind),
            hierarchy: hierarchies.find(|(own, _)| is_named(own)).map(|(_, spec)| spec),
            built: OnceLock::new(),
            folder: terms.folder,
            bands: Bands::new(terms.run().into_iter().flat_map(|run| &run.bands).filter(is_own)),
            has_means: terms.plan.recodes_locally(),
            is_recorded: terms.is_recorded(),
            has_earlier_deliveries: terms.has_earlier_deliveries(),
            day: terms.study.day(),
        }
    }

    /// `None` if the label cannot stand for the value.
    pub(crate) fn judge(&self, cell: Labelled<'_>) -> Option<Standing> {
        self.judge_value(cell).or_else(|| {
            let value = &self.category.as_ref()?.label(cell.raw)?;
            self.judge_value(Labelled { value, ..cell })
        })
    }

    /// Whether the label tells nothing.
    pub(super) fn is_hidden(&self, label: &str) -> bool {
        let is_filler = label == "0" || label.starts_with(NO_DATE);
        label.is_empty() || label == SUPPRESSED || self.is_required && is_filler
    }

    fn judge_value(&self, cell: Labelled<'_>) -> Option<Standing> {
        let Labelled { raw, value, label } = cell;
        let is_coded = self.kind.and_then(family_of_kind).is_some();
        if label == value || self.is_hidden(label) || is_coded && is_missing(label) {
            return Some(Standing::Proved);
        }

        // A patient's trait appears alike in every record, also where the source lacks it.
        if is_missing(value) {
            let is_trait =
                |kind: Kind| kind.class() == Class::QuasiIdentifier && kind != Kind::EventDate;
            let is_lasting = self.is_demographic || self.kind.is_some_and(is_trait);
            return match is_missing(label) {
                true => Some(Standing::Proved),
                false => (is_lasting && label != raw).then_some(Standing::Stated),
            };
        }

        if self.bands.contain(label, value) || self.is_wider(value, label) {
            return Some(Standing::Proved);
        }
        self.is_possible(cell).then_some(Standing::Stated)
    }

    /// Whether the label is a category or a range that has the value.
    fn is_wider(&self, value: &str, label: &str) -> bool {
        let is_in_range = numbers(label).zip(numbers(value)).is_some_and(|(outer, inner)| {
            outer[0] < outer[1] && outer[0] <= inner[0] && inner[1] <= outer[1]
        });
        let is_in_chapter =
            || icd9::ancestors(value).is_some_and(|all| all.iter().any(|code| code == label));
        is_in_range
            || self.kind == Some(Kind::Ethnicity) && minorities::covers(label, value)
            || self.is_in_file(value, label)
            || is_ancestor(self.hierarchy, self.kind, value, label, self.day)
            || self.hierarchy.is_none() && is_in_chapter()
    }

    fn is_in_file(&self, value: &str, label: &str) -> bool {
        let build = || self.hierarchy?.clone().at(self.day).build(&[value], self.folder).ok();
        self.built.get_or_init(build).as_ref().is_some_and(|built| {
            built.code(value).is_some_and(|code| built.row(code).any(|above| above == label))
        })
    }

    /// Whether local recoding may have given the label, although nothing here proves it.
    fn is_possible(&self, Labelled { raw, value, label }: Labelled<'_>) -> bool {
        if !self.has_means {
            return false;
        }
        let ranges = numbers(label).zip(numbers(value));
        if self.kind == Some(Kind::Age) {
            // All records of a patient may show the first age, or the class of the oldest. Within
            // one delivery, the census asks for a record with another age.
            let is_first = (self.has_earlier_deliveries || !self.is_recorded)
                && ranges.is_some_and(|(label, value)| label[1] <= value[1]);
            let is_oldest = ranges
                .zip(self.oldest)
                .is_some_and(|((label, _), top)| label[0] <= top && label[1] == f64::INFINITY);
            if is_first || is_oldest {
                return true;
            }
        }

        // A release without decisions has no bands, so only the type of a mean is known.
        let are_dates = [Order::Undeclared, Order::DayFirst, Order::MonthFirst]
            .into_iter()
            .any(|order| days(value, order).and(days(label, order)).is_some());
        let is_untruncated = label == raw && label.len() > value.len();
        let is_quantity = matches!(
            self.kind,
            None | Some(
                Kind::Age
                    | Kind::BirthDate
                    | Kind::EventDate
                    | Kind::Amount
                    | Kind::LaboratoryValue
                    | Kind::Measure
                    | Kind::Education
            )
        );
        // A range is no mean, so it must at least meet the value.
        let is_number = ranges.is_some_and(|(label, value)| {
            label[0] == label[1] || label[0] <= value[1] && value[0] <= label[1]
        });
        !self.is_recorded && is_quantity && (is_number || are_dates) && !is_untruncated
    }
}

/// Whether a patient whose records disagree on a trait of this kind gets the lowest value's label.
pub(crate) fn takes_lowest(kind: Option<Kind>) -> bool {
    matches!(kind, Some(Kind::Age | Kind::BirthDate | Kind::Education))
}

/// Whether a label may be that of a lower value than its own.
pub(crate) fn may_be_lower(Labelled { value, label, .. }: Labelled<'_>) -> bool {
    let dates = [Order::Undeclared, Order::DayFirst, Order::MonthFirst]
        .into_iter()
        .find_map(|order| days(label, order).zip(days(value, order)));
    let bounds = dates.or_else(|| numbers(label).zip(numbers(value)));
    bounds.is_some_and(|(label, value)| label[0] < value[1])
}
