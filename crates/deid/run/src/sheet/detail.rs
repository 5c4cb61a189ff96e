//! The finer answers about a variable or a table, which few people need to correct.

use std::collections::BTreeSet;

use medveil_deid_core::kind::Kind;
use medveil_errors::message;
use medveil_schema::clinical::{ClinicalRole, EntryType, VariableClass};
use medveil_schema::meaning::{RowUnit, Stability};
use medveil_schema::{Column, Role, Table, header_key};
use medveil_words::{Text, Words};
use serde::{Serialize, Serializer};

use super::model::SheetError;

/// One of the finer questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Facet {
    Row,
    Stability,
    Derivation,
    Group,
    Class,
    Clinical,
    Entries,
}

/// The answer to such a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Detail {
    facet: Facet,
    /// Names of the facet's options. There is at least one.
    options: BTreeSet<&'static str>,
}

impl Facet {
    pub const OF_TABLES: [Facet; 3] = [Facet::Row, Facet::Class, Facet::Entries];
    pub const OF_COLUMNS: [Facet; 5] =
        [Facet::Stability, Facet::Derivation, Facet::Group, Facet::Class, Facet::Clinical];

    pub fn name(self) -> &'static str {
        ["row", "stability", "derivation", "group", "class", "clinical", "entries"][self as usize]
    }

    pub fn title(self) -> Text {
        match self {
            Facet::Row => Text::new("What a row is", "每行代表"),
            Facet::Stability => Text::new("Whether it changes", "是否会变化"),
            Facet::Derivation => Text::new("Computed from", "计算来源"),
            Facet::Group => Text::new("Related patients", "患者间关系"),
            Facet::Class => Text::new("Data class", "数据类别"),
            Facet::Clinical => Text::new("Clinical role", "临床用途"),
            Facet::Entries => Text::new("On a doctor's page", "医生调阅时显示为"),
        }
    }

    /// Whether an answer may have several options. The first option then means "none".
    pub fn is_multiple(self) -> bool {
        matches!(self, Facet::Derivation | Facet::Class | Facet::Clinical)
    }

    /// The name and the title of each option.
    pub fn options(self) -> Vec<(&'static str, Text)> {
        let none = [("none", Text::new("None", "无"))].into_iter();
        match self {
            Facet::Row => ROWS.iter().map(|it| (it.1, it.2)).collect(),
            Facet::Stability => STABILITIES.iter().map(|it| (it.1, it.2)).collect(),
            Facet::Derivation => SOURCES.iter().map(|it| (it.1, it.2)).collect(),
            Facet::Group => GROUPS.iter().map(|it| (it.1, it.2)).collect(),
            Facet::Entries => EntryType::ALL.iter().map(|it| (it.name(), it.title())).collect(),
            Facet::Class => {
                none.chain(VariableClass::ALL.iter().map(|it| (it.name(), it.title()))).collect()
            }
            Facet::Clinical => {
                none.chain(ClinicalRole::ALL.iter().map(|it| (it.name(), it.title()))).collect()
            }
        }
    }

    /// Reads the names or titles of options, with `+` between them.
    pub fn parse(self, text: &str) -> Result<Detail, SheetError> {
        let all = self.options();
        let options = text.split(['+', '＋']).map(header_key).map(|word| {
            let mut all = all.iter();
            let found =
                all.find(|(name, it)| [*name, it.en, it.zh].map(header_key).contains(&word));
            found.map(|(name, _)| *name)
        });
        let options = options.collect::<Option<BTreeSet<_>>>().filter(|options| {
            options.len() == 1 || self.is_multiple() && !options.contains(all[0].0)
        });
        options.map(|options| Detail { facet: self, options }).ok_or_else(|| {
            let names = Vec::from_iter(all.iter().map(|(name, _)| *name)).join(", ");
            let Text { en, zh } = self.title();
            SheetError::new(
                "sheet.invalid",
                format!("`{en}` must be one of: {names}"),
                format!("“{zh}”须为下列之一：{names}"),
            )
        })
    }

    fn with(self, names: impl Iterator<Item = &'static str>) -> Detail {
        let mut options = BTreeSet::from_iter(names);
        if options.is_empty() {
            options.insert(self.options()[0].0);
        }
        Detail { facet: self, options }
    }

    fn with_values<T>(self, all: &FacetOptions<T>, is_chosen: impl Fn(&T) -> bool) -> Detail {
        self.with(all.iter().filter(|it| is_chosen(&it.0)).map(|it| it.1))
    }

    /// Whether scripts write its name before an answer, because its options are also choices.
    fn is_prefixed(self) -> bool {
        matches!(self, Facet::Row | Facet::Class | Facet::Clinical | Facet::Entries)
    }
}

impl Detail {
    /// Reads a [name](Detail::name); `None` if the word is about no facet.
    pub fn from_name(word: &str) -> Option<Result<Detail, SheetError>> {
        let mut facets = Facet::OF_COLUMNS.into_iter().chain(Facet::OF_TABLES);
        match word.split_once([':', '：']) {
            Some((name, text)) => Some(facets.find(|it| it.name() == name)?.parse(text)),
            None => {
                facets.filter(|it| !it.is_prefixed()).find_map(|it| it.parse(word).ok()).map(Ok)
            }
        }
    }

    /// What an entry states.
    pub(super) fn of_column(column: &Column) -> Vec<Detail> {
        let stated = [
            column.stability.map(|own| Facet::Stability.with_values(STABILITIES, |it| *it == own)),
            column.derived_from.as_ref().map(|own| {
                Facet::Derivation.with_values(SOURCES, |it| it.is_some_and(|it| own.contains(&it)))
            }),
            column.roles.get(&Role::Group).map(|_| Facet::Group.with_values(GROUPS, |it| *it)),
            column.data_class.as_ref().map(classes),
            (column.clinical_role.as_ref())
                .map(|own| Facet::Clinical.with(own.iter().map(|it| it.name()))),
        ];
        stated.into_iter().flatten().collect()
    }

    pub(super) fn of_table(table: &Table) -> Vec<Detail> {
        let row = table.row.map(|own| Facet::Row.with_values(ROWS, |it| *it == own));
        let entries = table.entries.map(|own| Facet::Entries.with([own.name()].into_iter()));
        row.into_iter().chain(table.data_class.as_ref().map(classes)).chain(entries).collect()
    }

    pub fn facet(&self) -> Facet {
        self.facet
    }

    pub fn options(&self) -> impl Iterator<Item = &'static str> {
        self.options.iter().copied()
    }

    /// The word for scripts, such as `fixed` or `class:observations+restricted`.
    pub fn name(&self) -> String {
        let options = Vec::from_iter(self.options()).join("+");
        if self.facet.is_prefixed() { format!("{}:{options}", self.facet.name()) } else { options }
    }

    pub fn title(&self) -> Words {
        let chosen = self.facet.options().into_iter().filter(|it| self.options.contains(it.0));
        let (en, zh): (Vec<_>, Vec<_>) = chosen.map(|(_, title)| (title.en, title.zh)).unzip();
        Words::new(en.join(" + "), zh.join(" + "))
    }

    /// Whether it goes without saying.
    pub fn is_usual(&self) -> bool {
        self.facet.is_multiple() && self.options.contains(self.facet.options()[0].0)
    }

    pub(super) fn makes_group(&self) -> bool {
        self.values(GROUPS).any(|is_group| is_group)
    }

    /// Refuses details that do not apply to `name`, or that contradict each other.
    pub(super) fn check(name: &str, all: &[Detail], facets: &[Facet]) -> Result<(), SheetError> {
        for detail in all {
            let one = detail.name();
            if !facets.contains(&detail.facet) {
                return Err(message!(
                    "sheet.invalid",
                    "`{one}` does not apply to `{name}`",
                    "`{one}` 不适用于 `{name}`"
                ));
            }
            let other = all.iter().find(|it| it.facet == detail.facet && *it != detail);
            if let Some(other) = other.map(Detail::name) {
                return Err(message!(
                    "sheet.contradiction",
                    "`{name}` has two answers, `{one}` and `{other}`; if both can hold, join them \
                     with `+`",
                    "`{name}` 有 `{one}` 和 `{other}` 两个回答；若两者可以并存，请用 `+` 连接"
                ));
            }
        }
        Ok(())
    }

    pub(super) fn apply(&self, column: &mut Column) {
        match self.facet {
            Facet::Stability => column.stability = self.values(STABILITIES).next(),
            Facet::Derivation => {
                column.derived_from = Some(self.values(SOURCES).flatten().collect())
            }
            Facet::Group if self.makes_group() => _ = column.roles.insert(Role::Group),
            Facet::Group => _ = column.roles.remove(&Role::Group),
            Facet::Class => column.data_class = Some(self.set(VariableClass::from_name)),
            Facet::Clinical => column.clinical_role = Some(self.set(ClinicalRole::from_name)),
            Facet::Row | Facet::Entries => {}
        }
    }

    pub(super) fn apply_to_table(&self, table: &mut Table) {
        match self.facet {
            Facet::Row => table.row = self.values(ROWS).next(),
            Facet::Class => table.data_class = Some(self.set(VariableClass::from_name)),
            Facet::Entries => table.entries = self.options().find_map(EntryType::from_name),
            _ => {}
        }
    }

    fn values<T: Copy>(&self, all: &'static FacetOptions<T>) -> impl Iterator<Item = T> {
        all.iter().filter(|it| self.options.contains(it.1)).map(|it| it.0)
    }

    fn set<T: Ord>(&self, from_name: fn(&str) -> Option<T>) -> BTreeSet<T> {
        self.options().filter_map(from_name).collect()
    }
}

impl Serialize for Detail {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.name())
    }
}

fn classes(classes: &BTreeSet<VariableClass>) -> Detail {
    Facet::Class.with(classes.iter().map(|class| class.name()))
}

/// The value in an entry, the name and the title of each option.
type FacetOptions<T> = [(T, &'static str, Text)];

const ROWS: &FacetOptions<RowUnit> = &[
    (RowUnit::Patient, "patient", Text::new("A row is a patient", "每行一名患者")),
    (RowUnit::Visit, "visit", Text::new("A row is a visit", "每行一次就诊")),
    (RowUnit::Detail, "detail", Text::new("A row is a test or other detail", "每行一条明细")),
];
const STABILITIES: &FacetOptions<Stability> = &[
    (Stability::Fixed, "fixed", Text::new("Never changes", "固定不变")),
    (Stability::Changing, "changing", Text::new("May change", "可能变化")),
];
const SOURCES: &FacetOptions<Option<Kind>> = &[
    (None, "not-derived", Text::new("Not from age or birth", "不由年龄或出生日期算出")),
    (Some(Kind::Age), "derived-from-age", Text::new("From the age", "由年龄算出")),
    (Some(Kind::BirthDate), "derived-from-birth", Text::new("From the birth", "由出生日期算出")),
];
const GROUPS: &FacetOptions<bool> = &[
    (false, "not-group", Text::new("Does not link related patients", "不关联亲属等相关患者")),
    (true, "group", Text::new("Links related patients", "关联亲属等相关患者")),
];
