//! Arranges the values of an attribute for partitioning, and labels a class of them.

use foldhash::HashMap;
use medveil_anonymity::partition::Domain;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::code::address::{self, Level};
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::division::Division;
use medveil_deid_core::hierarchy::{HierarchySpec, draft_all_levels};
use medveil_deid_core::kind::Kind;
use medveil_schema::Role as SourceRole;
use medveil_treatment::labels::{OLDEST, band, icd9};

use super::observe::{ObservedColumn, Role};
use crate::minorities;
use crate::settings::RecodingSettings;

/// The values of an attribute as nodes of a domain.
pub(super) struct ValueScale {
    pub(super) domain: Domain,
    pub(super) form: LabelForm,
    /// By node: its text, and whether that marks a missing value.
    texts: Vec<(String, bool)>,
    /// By node, if the labels are bands: the ages that its text stands for.
    ranges: Vec<Option<(u8, u8)>>,
    nodes: HashMap<String, u32>,
    /// By node, for categories.
    parents: HashMap<u32, u32>,
    /// The ethnic group beside which all others form one wider category.
    pub(super) majority: Option<u32>,
}

/// How a class of different values is released.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LabelForm {
    /// As a number within their band, with this many decimals.
    Number(usize),
    /// As a date within their band, with day and month in this order.
    Date(Order),
    /// As the age band that covers theirs.
    Band,
    /// As their common label in the hierarchy of this name.
    Category(&'static str),
}

/// The readings of dates. Of those that fit equally well, the last is taken.
pub(super) const DATES: [LabelForm; 3] = [
    LabelForm::Date(Order::DayFirst),
    LabelForm::Date(Order::MonthFirst),
    LabelForm::Date(Order::Undeclared),
];

/// Begins the birth of one of the oldest patients, which is only an upper bound.
pub const POOLED: &str = "<=";

/// A column with at most this many different numbers holds codes of categories.
const CATEGORIES: usize = 8;

impl ValueScale {
    pub(super) fn new(
        columns: &[&ObservedColumn],
        settings: &RecodingSettings<'_>,
    ) -> Result<ValueScale, TableError> {
        let mut values: Vec<&str> =
            columns.iter().flat_map(|column| &column.values).map(String::as_str).collect();
        values.sort_unstable();
        values.dedup();
        let present: Vec<&str> = values.iter().copied().filter(|text| !is_missing(text)).collect();
        let column = columns[0];
        let given = columns.iter().find_map(|c| settings.privacy.hierarchies.get(&c.name));
        let mut scale = ValueScale {
            domain: Domain::default(),
            form: LabelForm::Category("flat"),
            texts: vec![(String::new(), false); Domain::NUMBERS as usize + 1],
            ranges: Vec::new(),
            nodes: HashMap::default(),
            parents: HashMap::default(),
            majority: None,
        };
        let mut tree = HashMap::default();
        if given.is_none() && is_icd9(column, &present) {
            scale.form = LabelForm::Category("icd-9");
            for value in &present {
                let above = icd9::ancestors(value);
                scale.add_category(&mut tree, above.iter().flatten().map(String::as_str), value);
            }
        } else if let Some(majority) =
            minorities::majority(columns, settings).filter(|_| given.is_none())
        {
            for value in &present {
                let above = minorities::category(value, &majority);
                scale.add_category(&mut tree, above.as_deref().into_iter(), value);
            }
            scale.majority = scale.nodes.get(&majority).copied();
        } else if let Some(form) =
            ordered_form(column, &unpooled(column, &present)).filter(|_| given.is_none())
        {
            scale.form = form;
            // A visit without a night is no short stay, and is never averaged with one.
            let is_number = |value: &&&str| column.role != Role::Stay || **value != "0";
            present.iter().filter(is_number).for_each(|value| scale.add_number(value));
        } else if !present.is_empty() {
            // Numbers that get here are codes, which have no intervals.
            let is_code = matches!(column.kind(), None | Some(Kind::Measure))
                && present.iter().all(|value| LabelForm::Number(0).read(value).is_some());
            let draft = || (!is_code).then(|| drafted(column.kind(), &present, settings));
            if let Some(spec) = given.map(|spec| spec.clone().at(settings.day)).or_else(draft) {
                let hierarchy = spec.build(&present, settings.folder).map_err(|error| {
                    let trouble = Trouble::Hierarchy(Box::new(error));
                    TableError::at_column(column.at + 1, &column.name, trouble)
                })?;
                scale.form = LabelForm::Category(spec.method().name);
                for value in &present {
                    let row = hierarchy.code(value).into_iter().flat_map(|at| hierarchy.row(at));
                    let above: Vec<&str> = row.skip(1).collect();
                    scale.add_category(&mut tree, above.into_iter().rev(), value);
                }
            }
        }
        for value in values {
            if !scale.nodes.contains_key(value) {
                scale.add_category(&mut tree, std::iter::empty(), value);
            }
        }
        if scale.form == LabelForm::Band {
            scale.ranges = scale.texts().map(band).collect();
        }
        Ok(scale)
    }

    /// Adds a value below the labels `above` it, the widest first.
    fn add_category<'a>(
        &mut self,
        tree: &mut HashMap<(u32, String), u32>,
        above: impl Iterator<Item = &'a str>,
        value: &'a str,
    ) {
        let mut node = Domain::ROOT;
        for label in above.filter(|label| *label != SUPPRESSED).chain([value]) {
            if node == Domain::ROOT || self.text(node) != label {
                node = *tree.entry((node, label.to_owned())).or_insert_with(|| {
                    self.texts.push((label.to_owned(), is_missing(label)));
                    let child = self.domain.add(node);
                    self.parents.insert(child, node);
                    child
                });
            }
        }
        self.nodes.insert(value.to_owned(), node);
    }

    fn add_number(&mut self, value: &str) {
        let Some(number) = self.form.read(value) else { return };
        let is_round =
            self.form == LabelForm::Band && band(value).is_some_and(|(low, _)| low % 10 == 0);
        self.nodes.insert(value.to_owned(), self.domain.add_number(number, is_round));
        self.texts.push((value.to_owned(), false));
    }

    /// The node of each value of one of the attribute's columns.
    pub(super) fn nodes(&self, column: &ObservedColumn) -> Vec<u32> {
        column.values.iter().map(|value| self.nodes[value]).collect()
    }

    /// The text of each node.
    pub(super) fn texts(&self) -> impl Iterator<Item = &str> + Clone {
        self.texts.iter().map(|(text, _)| text.as_str())
    }

    /// A value and its wider categories, the finest first.
    pub(super) fn ancestors(&self, node: u32) -> impl Iterator<Item = u32> {
        let all = std::iter::successors(Some(node), |node| self.parents.get(node).copied());
        all.filter(|node| *node != Domain::ROOT)
    }

    pub(super) fn range(&self, node: u32) -> Option<(u8, u8)> {
        *self.ranges.get(node as usize)?
    }

    pub(super) fn node_count(&self) -> usize {
        self.texts.len()
    }

    pub(super) fn is_missing(&self, node: u32) -> bool {
        self.texts[node as usize].1
    }

    pub(super) fn text(&self, node: u32) -> &str {
        &self.texts[node as usize].0
    }

    /// Whether all labels have the type of the values.
    pub(super) fn keeps_type(&self) -> bool {
        matches!(self.form, LabelForm::Number(_) | LabelForm::Date(_))
    }

    /// The text of a suppressed cell.
    pub(super) fn suppressed(&self) -> &'static str {
        if self.keeps_type() { "" } else { SUPPRESSED }
    }

    /// The text that all members of a class get. A mean is lowered to `limit`.
    pub(super) fn label(
        &self,
        mut nodes: impl Iterator<Item = u32> + Clone,
        limit: Option<f64>,
    ) -> String {
        match self.domain.cover(nodes.clone()) {
            // A missing value stays missing, so the others must look the same.
            Domain::ROOT if nodes.any(|node| self.is_missing(node)) => String::new(),
            Domain::ROOT => self.suppressed().to_owned(),
            Domain::NUMBERS => self.summary(nodes, limit).unwrap_or_default(),
            node if self.is_too_late(node, limit) => self.summary(nodes, limit).unwrap_or_default(),
            node => self.text(node).to_owned(),
        }
    }

    /// Whether a birth date that a whole class shares must still be lowered to `limit`.
    fn is_too_late(&self, node: u32, limit: Option<f64>) -> bool {
        let is_later = |(birth, limit): (f64, f64)| birth > limit;
        self.domain.number(node).zip(limit).is_some_and(is_later)
            && !self.text(node).starts_with('<')
    }

    fn summary(
        &self,
        nodes: impl Iterator<Item = u32> + Clone,
        limit: Option<f64>,
    ) -> Option<String> {
        let numbers = nodes.clone().filter_map(|node| self.domain.number(node));
        let mean = numbers.clone().sum::<f64>() / numbers.count() as f64;
        let mean = limit.map_or(mean, |limit| mean.min(limit));
        let mut texts = nodes.clone().map(|node| self.text(node));
        match self.form {
            LabelForm::Number(decimals) => Some(format!("{mean:.decimals$}")),
            LabelForm::Date(order) => {
                let (mut date, mut text) = (Date::parse_as(texts.next()?, order)?, String::new());
                date.date = Date::from_day_number(mean.round() as i32)?;
                date.write_truncated(date.precision, &mut text);
                Some(text)
            }
            LabelForm::Band => {
                let bands = nodes.filter_map(|node| self.range(node));
                bands.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))).map(range_text)
            }
            LabelForm::Category(_) => None,
        }
    }
}

impl LabelForm {
    /// The position of a value. An open class, such as `90+`, stands at its bound.
    pub(super) fn read(self, text: &str) -> Option<f64> {
        match self {
            LabelForm::Number(_) => {
                let number = text.trim().trim_start_matches(['<', '>', '=']).trim_end_matches('+');
                number.parse().ok().filter(|number: &f64| number.abs() < 1e15)
            }
            LabelForm::Date(order) => Some(Date::parse_as(text, order)?.date.day_number().into()),
            LabelForm::Band => band(text).map(|(low, high)| {
                f64::from(low) + if high == OLDEST { 2.0 } else { f64::from(high - low) / 2.0 }
            }),
            LabelForm::Category(_) => None,
        }
    }
}

pub(super) fn range_text(range: (u8, u8)) -> String {
    match range {
        (low, OLDEST) => format!("{low}+"),
        (low, high) => format!("{low}-{high}"),
    }
}

/// The values of a column, with pooled births in the notation of the others.
fn unpooled<'a>(column: &ObservedColumn, values: &[&'a str]) -> Vec<&'a str> {
    if column.kind() != Some(Kind::BirthDate) {
        return values.to_vec();
    }
    values.iter().map(|value| value.trim_start_matches(POOLED)).collect()
}

/// The hierarchy of a column without a given one. Chinese places keep theirs beside foreign ones.
fn drafted(kind: Option<Kind>, values: &[&str], settings: &RecodingSettings<'_>) -> HierarchySpec {
    let is_place = matches!(kind, Some(Kind::Geography | Kind::DivisionCode));
    let is_chinese = |value: &&str| address::generalize(value, Level::Province, &mut String::new());
    match draft_all_levels(kind, values, settings.day).0 {
        HierarchySpec::Flat(_) if is_place && values.iter().any(is_chinese) => {
            HierarchySpec::Division(Division {
                other: Some(SUPPRESSED.into()),
                ..Division::default()
            })
        }
        draft => draft,
    }
}

fn most(values: &[&str], fits: impl Fn(&str) -> bool) -> bool {
    5 * values.iter().filter(|value| fits(value)).count() > 4 * values.len()
}

/// Most numbers look like ICD-9, so it takes that role or the codes that begin with V.
fn is_icd9(column: &ObservedColumn, values: &[&str]) -> bool {
    let is_code = |value: &str| icd9::ancestors(value).is_some();
    let is_diagnosis = matches!(column.kind(), Some(Kind::DiagnosisCode | Kind::Diagnosis))
        && column.roles.has(SourceRole::IcdCodes)
        || values.iter().any(|value| value.starts_with('V') && is_code(value));
    is_diagnosis && most(values, is_code) && most(values, |value| value.len() > 2)
}

/// The form of a column whose values have an order and distances.
fn ordered_form(column: &ObservedColumn, values: &[&str]) -> Option<LabelForm> {
    let decimals = |value: &&str| value.trim().split_once('.').map_or(0, |(_, rest)| rest.len());
    let number = LabelForm::Number(values.iter().map(decimals).max().unwrap_or(0).min(6));
    let is_year = |value: &str| value.trim_start_matches("<=").trim_end_matches(".0").len() <= 4;
    let readable =
        |form: &LabelForm| values.iter().filter(|value| form.read(value).is_some()).count();
    let is_possible =
        |form: &LabelForm| !column.is_day_first || *form != LabelForm::Date(Order::MonthFirst);
    let date = DATES.into_iter().filter(is_possible).max_by_key(readable)?;
    let forms: &[LabelForm] = match column.kind() {
        _ if matches!(column.role, Role::Stay | Role::Quantity) => &[number],
        Some(Kind::Age) => &[number, LabelForm::Band],
        Some(Kind::BirthDate | Kind::EventDate) if most(values, is_year) => &[number],
        Some(Kind::BirthDate | Kind::EventDate) => &[date, number],
        Some(Kind::Amount | Kind::LaboratoryValue) => &[number],
        Some(Kind::Measure | Kind::Education) | None if !holds_codes(column, values) => {
            &[number, date, LabelForm::Band]
        }
        _ => &[],
    };
    forms.iter().copied().find(|form| most(values, |value| form.read(value).is_some()))
}

/// Whether numbers stand for categories, whose mean would be meaningless.
fn holds_codes(column: &ObservedColumn, values: &[&str]) -> bool {
    let is_padded = |value: &&str| matches!(value.as_bytes(), [b'0', b'0'..=b'9', ..]);
    values.len() <= CATEGORIES
        || values.iter().any(is_padded)
        || column.roles.has(SourceRole::Categories)
}
