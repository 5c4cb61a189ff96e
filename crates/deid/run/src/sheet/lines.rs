//! Groups the columns into few lines.

use std::collections::BTreeMap;

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::{Class, Kind};
use medveil_drafting::check::exposure::is_identifier;
use medveil_intake::dictionary_entries::STANDARD;
use medveil_schema::{Column, Form, KnownAs, ValueType, header_family};
use medveil_words::Text;
use serde::Serialize;

use super::model::{Entry, Line};

/// A sort of column that raises no doubt, and can be confirmed in bulk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bulk {
    Categories,
    Dates,
    WholeNumbers,
    Flags,
    Measurements,
    Constants,
    CodeLists,
    Pseudonyms,
    Removed,
    Empty,
    Standard,
}

/// What decides a column's sort, beside its entry.
pub(super) struct ColumnTraits<'a> {
    pub(super) model: &'a Column,
    pub(super) change: Change,
    pub(super) distinct: u64,
    pub(super) is_reference: bool,
}

impl Bulk {
    pub(super) const ALL: [Bulk; 11] = [
        Bulk::Categories,
        Bulk::Dates,
        Bulk::WholeNumbers,
        Bulk::Flags,
        Bulk::Measurements,
        Bulk::Constants,
        Bulk::CodeLists,
        Bulk::Pseudonyms,
        Bulk::Removed,
        Bulk::Empty,
        Bulk::Standard,
    ];

    pub fn title(self) -> Text {
        match self {
            Bulk::Categories => Text::new("Other categories and codes", "其他分类与编码"),
            Bulk::Dates => Text::new("Other dates", "其他日期"),
            Bulk::WholeNumbers => Text::new("Counts and scores", "计数与评分"),
            Bulk::Flags => Text::new("Flags with two or three values", "只有两三种取值的标志"),
            Bulk::Measurements => Text::new("Measurements", "测量值"),
            Bulk::Constants => Text::new("Columns with one value", "只有一种取值的列"),
            Bulk::CodeLists => Text::new("Columns of code lists", "字典表中的列"),
            Bulk::Pseudonyms => Text::new("Numbers that get pseudonyms", "替换为假名的编号"),
            Bulk::Removed => Text::new("Identifiers that are removed", "将被删除的标识符"),
            Bulk::Empty => Text::new("Empty columns", "空列"),
            Bulk::Standard => Text::new("Columns that a standard defines", "标准已定义的列"),
        }
    }

    pub(super) fn new(entry: &Entry, traits: &ColumnTraits<'_>) -> Option<Bulk> {
        let ColumnTraits { model, change, distinct, is_reference } = *traits;
        let is_content = change == Change::Kept
            && matches!(model.kind.map(Kind::class), None | Some(Class::Sensitive | Class::Other));
        let is_number = entry.forms.iter().all(|form| *form == Form::Number);
        let is_measured = model.kind == Some(Kind::LaboratoryValue)
            || entry.examples.iter().any(|it| it.input.trim_end_matches(".0").contains('.'));
        let is_standard = entry.status.confirmed_by().is_some_and(|by| by.starts_with(STANDARD));
        Some(match distinct {
            _ if entry.needs_answer || !entry.doubts.is_empty() => return None,
            _ if is_standard => Bulk::Standard,
            0 => Bulk::Empty,
            _ if is_identifier(model) && change == Change::Removed => Bulk::Removed,
            _ if is_identifier(model) && change.is_token() => Bulk::Pseudonyms,
            _ if is_content && is_reference => Bulk::CodeLists,
            1 if is_content => Bulk::Constants,
            _ if model.known_as != Some(KnownAs::Chart) => return None,
            _ if model.is_date() && change != Change::Removed => Bulk::Dates,
            _ if !is_content || model.value_type == ValueType::Narrative => return None,
            2 | 3 => Bulk::Flags,
            _ if is_number && is_measured => Bulk::Measurements,
            _ if is_number => Bulk::WholeNumbers,
            _ => Bulk::Categories,
        })
    }
}

/// A person reads so many lines in a few minutes.
const MOST_LINES: usize = 70;

/// The most columns that share a line because they share a doubt.
const MOST_DOUBTFUL: usize = 8;

/// Ever denser layouts: the first sort in bulk, and whether columns with one doubt share a line.
const LAYOUTS: [(Bulk, bool); 5] = [
    (Bulk::Flags, false),
    (Bulk::WholeNumbers, false),
    (Bulk::Dates, false),
    (Bulk::Categories, false),
    (Bulk::Categories, true),
];

/// Uses the loosest layout that fits.
pub(super) fn group(entries: Vec<(Entry, Option<Bulk>)>, tables: usize) -> Vec<Line> {
    let fits = |layout: &(Bulk, bool)| {
        positions(&entries, *layout).into_iter().max().unwrap_or(0) + tables < MOST_LINES
    };
    let [.., densest] = LAYOUTS;
    let layout @ (least, _) = LAYOUTS.into_iter().find(fits).unwrap_or(densest);
    let mut lines: Vec<Line> = Vec::new();
    for (at, (entry, bulk)) in positions(&entries, layout).into_iter().zip(entries) {
        match lines.get_mut(at) {
            Some(line) => line.entries.push(entry),
            None => lines.push(Line { bulk: bulk.filter(|it| *it >= least), entries: vec![entry] }),
        }
    }
    lines.sort_by_key(|line| {
        let first = line.first();
        (
            line.bulk,
            !first.is_disputed,
            !line.is_open(),
            !first.needs_answer,
            first.doubts.is_empty(),
        )
    });
    lines
}

/// The index of each entry's line.
fn positions(entries: &[(Entry, Option<Bulk>)], (least, joins_doubts): (Bulk, bool)) -> Vec<usize> {
    let mut doubtful: BTreeMap<_, BTreeMap<String, usize>> = BTreeMap::new();
    let (mut lines, mut positions) = (BTreeMap::new(), Vec::with_capacity(entries.len()));
    for (entry, bulk) in entries {
        let sort = bulk.filter(|bulk| *bulk >= least).ok_or_else(|| {
            let choices: Vec<&str> = entry.choices.iter().map(|choice| choice.name()).collect();
            let concern = (entry.is_disputed, entry.doubts.is_empty());
            let family = header_family(&entry.header);
            let name = match entry.doubts.first().filter(|_| joins_doubts) {
                Some(doubt) => {
                    let families = doubtful.entry((&doubt.en, choices.clone())).or_default();
                    let next = families.len();
                    (doubt.en.clone(), *families.entry(family).or_insert(next) / MOST_DOUBTFUL)
                }
                None => (family, 0),
            };
            (name, choices, &entry.treatment.en, concern)
        });
        let next = lines.len();
        positions.push(*lines.entry((sort, &entry.status)).or_insert(next));
    }
    positions
}
