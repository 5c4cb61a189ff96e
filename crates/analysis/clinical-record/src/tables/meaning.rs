//! What a dictionary says about the rows of a table, and whether that is enough to read them.

use std::collections::BTreeMap;
use std::mem::discriminant;

use medveil_identifiers::cell;
use medveil_schema::clinical::ClinicalRole::{
    Date, Dose, End, Flag, Frequency, ItemCode, ItemName, Organism, Panel, Qualifier, Range,
    RangeHigh, RangeLow, Reaction, Reported, Route, SkinTest, Specimen, Status, Unit, Value,
};
use medveil_schema::clinical::{ClinicalCodes, ClinicalRole, CodeMeaning, EntryType};
use medveil_schema::{Column, Table, match_headers, table_name};
use medveil_words::{Words, words};

use crate::{Standing, State};

/// Of two columns with such a role, either might be the true one.
const SINGLE: [ClinicalRole; 7] = [ItemName, Value, Dose, Unit, Date, End, Organism];

/// Without a column that has one of these or a [`SINGLE`] role, an entry would mislead.
const QUALIFYING: [ClinicalRole; 8] =
    [Status, Specimen, Qualifier, Flag, Route, Frequency, Reaction, SkinTest];

/// A column with such a role is about one item, and does not say about which of several.
const OF_ONE_ITEM: [ClinicalRole; 14] = [
    ItemName, ItemCode, Value, Dose, Unit, Flag, Range, RangeLow, RangeHigh, Organism, Route,
    Frequency, Reaction, SkinTest,
];

/// A table that is fully described, as are all tables that it belongs to.
pub struct RowMeaning<'a> {
    pub model: &'a Table,
    pub parents: Vec<ParentLink>,
    /// In a wide table, the role of the columns that each give an entry.
    pub repeated: Option<ClinicalRole>,
    /// By the position of their column.
    codes: BTreeMap<usize, &'a ClinicalCodes>,
}

/// A row belongs to the row of another table that agrees with it in some columns.
#[derive(Clone)]
pub struct ParentLink {
    pub table: usize,
    /// The positions of each column in the row's own table, and in the parent's.
    pub columns: Vec<(usize, usize)>,
}

/// The meaning of each table, or why it stays a plain one. `is_shown` gets a table and a column.
pub fn meanings<'a>(
    models: &[&'a Table],
    is_shown: &dyn Fn(usize, usize) -> bool,
) -> Vec<Result<RowMeaning<'a>, Words>> {
    let own = |at| RowMeaning::new(models[at], models, &|column| is_shown(at, column));
    let mut all = Vec::from_iter((0..models.len()).map(own));

    // Tables in a circle never become ready.
    let mut ready = vec![false; all.len()];
    while let Some(next) = (0..all.len()).find(|at| {
        !ready[*at] && all[*at].as_ref().is_ok_and(|it| it.parents.iter().all(|it| ready[it.table]))
    }) {
        ready[next] = true;
    }
    for meaning in &mut all {
        let waiting = meaning.iter().flat_map(|it| &it.parents).find(|it| !ready[it.table]);
        if let Some(name) = waiting.map(|link| table_name(&models[link.table].file)) {
            *meaning = Err(words!(
                "it belongs to `{name}`, which is a plain table",
                "其所属的表 `{name}` 仍按原始表格显示"
            ));
        }
    }
    all
}

/// The links that `belongs-to` names, as far as their columns exist.
pub fn declared_parents(model: &Table, models: &[&Table]) -> Vec<ParentLink> {
    let mut links = Vec::<ParentLink>::new();
    for (own, parent) in &model.belongs_to {
        let Some((own, (table, column))) = model.position(own).zip(find_column(models, parent))
        else {
            continue;
        };

        // Columns that lead to different columns of one table form a compound key.
        let is_compound = |link: &&mut ParentLink| {
            link.table == table && link.columns.iter().all(|(_, other)| *other != column)
        };
        match links.iter_mut().find(is_compound) {
            Some(link) => link.columns.push((own, column)),
            None => links.push(ParentLink { table, columns: vec![(own, column)] }),
        }
    }
    links
}

/// What a row is, if that is known. `cell` gives its text under a header.
pub fn row_type<'a>(model: &Table, cell: impl Fn(&str) -> Option<&'a str>) -> Option<EntryType> {
    if model.entries != Some(EntryType::Mixed) {
        return model.entries;
    }
    model.codes.iter().find_map(|(header, codes)| match code_meaning(codes, cell(header)?) {
        Some(CodeMeaning::Entry(entry)) => Some(entry),
        _ => None,
    })
}

/// What a cell means. A spreadsheet may have saved the code `4` as `4.0` or `4E+00`.
pub fn code_meaning(codes: &ClinicalCodes, text: &str) -> Option<CodeMeaning> {
    if let Some(meaning) = codes.get(text) {
        return Some(*meaning);
    }
    let code = match text.parse::<f64>() {
        Ok(number) if text.to_lowercase().contains("e+") => number.to_string(),
        _ => cell::identity(text).into_owned(),
    };
    codes.get(&code).copied().filter(|_| !code.is_empty())
}

/// The roles of a parent's columns that stand in for a role that its child leaves empty.
pub fn inherited_roles(role: ClinicalRole, parent: Option<EntryType>) -> Vec<ClinicalRole> {
    match (role, parent) {
        // Nothing happened at the start of a visit just because it belongs to that visit.
        (Value | Flag, _) | (_, Some(EntryType::Visit) | None) => Vec::new(),
        (_, Some(EntryType::Context | EntryType::Medication))
        | (Date | Reported | Specimen | Organism | Qualifier, _) => vec![role],
        (Panel, _) => vec![Panel, ItemName],
        _ => Vec::new(),
    }
}

/// The positions of `table.column`, if exactly one table has it.
pub(super) fn find_column(models: &[&Table], id: &str) -> Option<(usize, usize)> {
    let mut found = models.iter().enumerate().filter_map(|(at, model)| {
        let mut names = [model.file.as_str(), table_name(&model.file)].into_iter();
        let header = names.find_map(|name| id.strip_prefix(name)?.strip_prefix('.'))?;
        let headers = Vec::from_iter(model.columns.iter().map(|column| column.name.as_str()));
        Some((at, match_headers(&[header], &headers)[0]?))
    });
    found.next().filter(|_| found.next().is_none())
}

impl<'a> RowMeaning<'a> {
    fn new(
        model: &'a Table,
        models: &[&Table],
        is_shown: &dyn Fn(usize) -> bool,
    ) -> Result<Self, Words> {
        if model.entries <= Some(EntryType::Plain) || model.confirmed_by.is_none() {
            return Err(words("nobody has confirmed what its rows are", "尚未确认各行的含义"));
        }
        if let Some((_, Column { name, .. })) = columns(model).find(|(_, it)| !it.is_confirmed()) {
            return Err(words!("`{name}` is not confirmed", "`{name}` 尚未确认"));
        }

        let own = model.codes.keys().chain(model.belongs_to.keys());
        let own = own.filter(|name| model.position(name).is_none());
        let others = model.belongs_to.values().filter(|id| find_column(models, id).is_none());
        if let Some(name) = own.chain(others).next() {
            return Err(words!("the column `{name}` is missing", "缺少列 `{name}`"));
        }

        let codes = model.codes.iter().filter_map(|(name, it)| Some((model.position(name)?, it)));
        let mut parents = declared_parents(model, models);
        parents.extend(parent_by_key(model, models, &parents)?);
        let mut meaning = Self { model, parents, repeated: None, codes: codes.collect() };
        meaning.repeated = meaning.repeated_role(models);
        meaning.check_columns(is_shown)?;
        meaning.check_roles()?;
        Ok(meaning)
    }

    /// The positions of the columns with a role.
    pub fn with_role(&self, role: ClinicalRole) -> impl Iterator<Item = usize> {
        columns(self.model).filter(move |(_, column)| column.states(role)).map(|(at, _)| at)
    }

    /// The positions of the columns that have statuses.
    pub fn statuses(&self) -> impl Iterator<Item = usize> {
        let statuses = columns(self.model).filter(|(at, column)| match self.first_code(*at) {
            Some(meaning) => matches!(meaning, CodeMeaning::Status(_)),
            None => column.states(Status),
        });
        statuses.map(|(at, _)| at)
    }

    /// The positions of the columns that say what a row is. A mixed table has one.
    pub fn type_columns(&self) -> impl Iterator<Item = usize> {
        let coded = self.codes.keys().copied();
        coded.filter(|at| matches!(self.first_code(*at), Some(CodeMeaning::Entry(_))))
    }

    pub fn codes(&self, column: usize) -> Option<&'a ClinicalCodes> {
        self.codes.get(&column).copied().filter(|codes| !codes.is_empty())
    }

    /// The statuses in a column under which a row is a fact. Without listed codes, these are terms
    /// in lower case, with hyphens and without a leading 已.
    pub fn factual_statuses(&self, column: usize) -> Vec<&'a str> {
        let mut terms = match self.codes(column) {
            Some(codes) => Vec::from_iter(codes.keys().map(String::as_str)),
            None => State::terms().map(|(term, _)| term).collect(),
        };
        terms.retain(|term| {
            let state = self.state(column, term);
            state.is_none_or(|it| it.standing() <= Standing::Past && it != State::Differential)
        });
        terms
    }

    /// What a status says; `None` if only that the row is valid. Listed codes replace the terms
    /// that everybody uses.
    pub(super) fn state(&self, column: usize, cell: &str) -> Option<State> {
        match self.codes(column).map(|codes| code_meaning(codes, cell)) {
            Some(Some(CodeMeaning::Status(status))) => State::from_code(status.name()),
            Some(_) => Some(State::Unrecognised),
            None => State::parse(cell).or(Some(State::Unrecognised)),
        }
    }

    /// Whether a row can have several entries. Otherwise its names are alternatives, such as a
    /// drug from the catalogue and a typed one.
    pub fn is_divisible(&self) -> bool {
        self.repeated.is_some_and(|role| self.has_only(role))
    }

    fn repeated_role(&self, models: &[&Table]) -> Option<ClinicalRole> {
        use EntryType::{Allergy, Diagnosis, Medication, Procedure, Report, Visit};

        // If a code list names the test, the columns may be one result as a number and as text.
        let mut parents = self.parents.iter().map(|link| models[link.table].entries);
        let is_unnamed = parents.all(|parent| matches!(parent, Some(Report | Visit)));
        let role = match self.model.entries? {
            EntryType::Result if is_unnamed && self.has_only(Value) => Value,
            Allergy | Diagnosis | Medication | Procedure => ItemName,
            _ => return None,
        };
        (self.with_role(role).count() > 1).then_some(role)
    }

    fn has_only(&self, role: ClinicalRole) -> bool {
        OF_ONE_ITEM.iter().all(|other| *other == role || self.lacks(&[*other]))
    }

    fn first_code(&self, column: usize) -> Option<CodeMeaning> {
        self.codes(column)?.values().next().copied()
    }

    fn check_columns(&self, is_shown: &dyn Fn(usize) -> bool) -> Result<(), Words> {
        for (at, column) in columns(self.model) {
            let name = &column.name;
            let is_needed = self.codes.contains_key(&at)
                || SINGLE.iter().chain(&QUALIFYING).any(|role| column.states(*role));
            if is_needed && !is_shown(at) {
                return Err(words!(
                    "`{name}` is withheld: it is personal, removed, unclassified, or no column",
                    "`{name}` 不予显示：它属于个人信息、已设为删除、没有数据类别，或不是单独的一列"
                ));
            }
            let mut sorts = self.codes(at).into_iter().flatten().map(|(_, it)| discriminant(it));
            if sorts.next().is_some_and(|first| sorts.any(|other| other != first)) {
                return Err(words!(
                    "the codes of `{name}` must be all statuses, all kinds of row or all outcomes",
                    "`{name}` 的代码须同为状态、同为记录类别或同为结果"
                ));
            }
        }
        Ok(())
    }

    fn check_roles(&self) -> Result<(), Words> {
        for role in SINGLE.into_iter().filter(|role| Some(*role) != self.repeated) {
            let names = Vec::from_iter(self.with_role(role).map(|at| &self.model.columns[at].name));
            if let ([one, other, ..], role) = (&names[..], role.name()) {
                return Err(words!(
                    "`{one}` and `{other}` both have the role `{role}`",
                    "`{one}` 和 `{other}` 的用途都是 `{role}`"
                ));
            }
        }

        let entries = self.model.entries.unwrap_or(EntryType::Plain);
        let needs_name = self.repeated.is_none()
            && (entries <= EntryType::Procedure || entries == EntryType::Mixed);
        if self.type_columns().count() != usize::from(entries == EntryType::Mixed) {
            Err(words(
                "a mixed table, and no other, needs one column whose codes say what a row is",
                "含多种记录的表须有且只有一列用代码区分记录类别，其他表不能有此类列",
            ))
        } else if needs_name && self.parents.is_empty() && self.lacks(&[ItemName, ItemCode, Panel])
        {
            Err(words("no column has the role `item-name`", "没有用途为 `item-name` 的列"))
        } else if entries == EntryType::Result && self.lacks(&[Value, Flag, Organism, SkinTest]) {
            Err(words("no column has the role `value`", "没有用途为 `value` 的列"))
        } else {
            Ok(())
        }
    }

    fn lacks(&self, roles: &[ClinicalRole]) -> bool {
        roles.iter().all(|role| self.with_role(*role).next().is_none())
    }
}

/// The entries of a table, without the items of a long one.
fn columns(model: &Table) -> impl Iterator<Item = (usize, &Column)> {
    let all = model.columns.iter().enumerate();
    all.filter(|(_, column)| column.place.as_ref().is_none_or(|it| it.item_column().is_none()))
}

/// A row also belongs to the one through which it reaches its patient.
fn parent_by_key(
    model: &Table,
    models: &[&Table],
    declared: &[ParentLink],
) -> Result<Option<ParentLink>, Words> {
    let own = model.through.as_ref().and_then(|name| model.position(name));
    let is_open = |own: &usize| declared.iter().flat_map(|it| &it.columns).all(|it| it.0 != *own);
    let Some(own) = own.filter(is_open) else { return Ok(None) };
    let Column { key, name, .. } = &model.columns[own];

    let mut found = Vec::new();
    for (table, other) in models.iter().enumerate() {
        let has_own_path =
            other.link().is_some_and(|link| other.through.is_none() || link.key != *key);
        let column = other.columns.iter().position(|it| key.is_some() && it.key == *key);
        found.extend(column.filter(|_| has_own_path).map(|column| (table, column)));
    }
    if found.len() > 1 {
        found.retain(|(table, column)| models[*table].columns[*column].primary);
    }
    match found[..] {
        [(table, column)] => Ok(Some(ParentLink { table, columns: vec![(own, column)] })),
        _ => Err(words!(
            "nobody has said to which table `{name}` belongs",
            "尚未说明 `{name}` 指向哪张表"
        )),
    }
}
