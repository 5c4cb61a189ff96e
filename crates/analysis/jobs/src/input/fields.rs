//! The tables and columns that a query uses, and how. All of it follows from the query alone.

use medveil_cohort::{AnalysisSet, ColumnFormat, ColumnType, TableView, value};
use medveil_errors::{Coded, Message, phrase};

use crate::error::JobError;
use crate::query::Query;
use crate::question::{Bound, Condition, Group, Kind, Question, Time};

/// One use of a table.
pub(super) struct Input<'a> {
    pub(super) table: &'a str,
    pub(super) conditions: Vec<Condition>,
    pub(super) fields: Vec<Field<'a>>,
}

/// One use of a column.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Field<'a> {
    pub(super) table: &'a str,
    pub(super) column: &'a str,
    pub(super) role: Role,
    /// The type that this use needs. For a bare predictor the data decide.
    pub(super) needs: Option<ColumnType>,
    pub(super) declared: Option<&'a ColumnFormat>,
    /// Whether the query lists both numbers and words for it, as in `is = [1, "yes"]`.
    pub(super) has_both_codings: bool,
    /// Whether the query names one code for it, or reads it in SQL.
    pub(super) relies_on_codes: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Condition,
    /// An analysis set reads it.
    Source,
    /// A record counts without it.
    Optional,
    /// A model leaves out the records that lack it.
    Required,
    /// Required, and the end of follow-up.
    FollowUp,
}

impl Query {
    /// The raw tables.
    pub(super) fn sources(&self) -> Vec<Input<'_>> {
        if let Some(set) = &self.analysis_set {
            return set.tables.iter().map(|(name, view)| Input::from_view(name, view)).collect();
        }
        let others = self.question.patients_with.iter().chain(&self.question.patients_without);
        let others = others.map(|other| self.filtered(&other.table, &other.conditions));
        std::iter::once(self.analysed()).chain(others).collect()
    }

    /// The raw tables, then the derived one if there is one.
    pub(super) fn inputs(&self) -> Vec<Input<'_>> {
        let derived = self.analysis_set.as_ref().map(|_| self.analysed());
        self.sources().into_iter().chain(derived).collect()
    }

    /// The table in `from`.
    pub(super) fn analysed(&self) -> Input<'_> {
        use ColumnType::{Date, Number, Text};
        let question = &self.question;
        let role = if question.kind == Kind::Table { Role::Optional } else { Role::Required };
        let mut input = self.filtered(&question.from, &question.conditions);
        let mut add = |column, role, needs, values: &[String]| {
            let field = self.field(&question.from, column, role, needs, values);
            if !input.fields.contains(&field) {
                input.fields.push(field);
            }
        };
        if let Some(outcome) = &question.outcome {
            let needs = if outcome.is.is_empty() { Number } else { Text };
            add(&outcome.column, role, Some(needs), &outcome.is);
        }
        match &question.time {
            Some(Time::Amount { column }) => add(column, Role::FollowUp, Some(Number), &[]),
            Some(Time::Between { since, until }) => {
                add(since, role, Some(Date), &[]);
                add(until, Role::FollowUp, Some(Date), &[]);
            }
            None => {}
        }
        for group in self.all_groups() {
            add(&group.column, role, group.needs().or(Some(Text)), &group.values);
        }
        for measure in &question.measure {
            add(&measure.column, role, Some(Number), &[]);
        }
        let model = self.model.as_ref();
        for group in self.all_predictors() {
            let has_reference =
                model.is_some_and(|model| model.reference.contains_key(&group.column));
            add(
                &group.column,
                role,
                group.needs().or(has_reference.then_some(Text)),
                &group.values,
            );
        }
        if let Some(model) = model {
            for column in model.weights.iter().chain(model.offset_column()) {
                add(column, role, Some(Number), &[]);
            }
            if let Some(column) = &model.cluster {
                add(column, role, Some(Text), &[]);
            }
        }
        input
    }

    /// Whether a column of the table in `from` is numeric, if the query declares its type.
    pub(crate) fn is_numeric(&self, column: &str) -> Option<bool> {
        let Some(set) = &self.analysis_set else {
            return Some(self.columns.get(column)?.column_type == ColumnType::Number);
        };
        Some(set.variables.iter().find(|variable| variable.name == column)?.is_numeric())
    }

    /// The column of patient ids in the derived table.
    pub(super) fn derived_patient(&self) -> &str {
        self.question.patient.as_deref().unwrap_or("\0patient")
    }

    /// Forgets the declarations of columns that the query does not use.
    pub(crate) fn drop_unused_columns(&mut self) {
        let fields = self.sources().into_iter().flat_map(|input| input.fields);
        let used = Vec::from_iter(fields.map(|field| field.column.to_owned()));
        self.columns.retain(|name, _| used.contains(name));
    }

    /// Validates `columns` and the analysis set against the question.
    pub(crate) fn check_inputs(&self) -> Result<(), JobError> {
        if let Some(set) = &self.analysis_set {
            return self.check_analysis_set(set);
        }
        let fields: Vec<_> = self.sources().into_iter().flat_map(|input| input.fields).collect();
        for (name, format) in &self.columns {
            format
                .check(name)
                .map_err(|error| JobError::question("columns", error.to_message()))?;
            let mut uses = fields.iter().filter(|field| field.column == name).peekable();
            let compatible = [None, Some(ColumnType::Text), Some(format.column_type)];
            let problem = if uses.peek().is_none() {
                phrase!("is not used by the query", "未被查询使用")
            } else if format.column_type == ColumnType::Key {
                phrase!("can be a key only in an analysis set", "只有在分析集中才能作为键")
            } else if !uses.all(|field| compatible.contains(&field.needs)) {
                phrase!("is used as another type", "被用作另一种类型")
            } else {
                continue;
            };
            return Err(JobError::question(
                "columns",
                phrase!("`{name}` {problem}", "列 `{name}` {problem}"),
            ));
        }
        Ok(())
    }

    fn check_analysis_set(&self, set: &AnalysisSet) -> Result<(), JobError> {
        set.check()?;
        let question = &self.question;
        let invalid = |problem: Message| Err(JobError::question("analysis-set", problem));
        if question.from != set.name {
            return invalid(phrase!(
                "the query must have from = \"{}\"",
                "查询须设置 from = \"{}\"",
                set.name
            ));
        }
        if self.columns.len() + question.patients_with.len() + question.patients_without.len() > 0 {
            return invalid(phrase!(
                "it replaces `columns`, `patients-with` and `patients-without`",
                "不能与 `columns`、`patients-with` 或 `patients-without` 同时使用",
            ));
        }
        if self.is_numeric(self.derived_patient()).is_some() {
            return invalid(phrase!("`patient` cannot be a variable", "`patient` 不能是变量"));
        }
        for Field { column, needs, .. } in self.analysed().fields {
            let problem = match (self.is_numeric(column), needs) {
                (None, _) => phrase!("is not one of its variables", "不是分析集的变量"),
                (_, Some(ColumnType::Date)) => phrase!(
                    "is not a date; compute days or years in SQL",
                    "不是日期；请在 SQL 中计算天数或年数",
                ),
                (Some(false), Some(ColumnType::Number)) => {
                    phrase!("has `levels`, so it is not numeric", "设有 `levels`，因此不是数值变量")
                }
                _ => continue,
            };
            return invalid(phrase!("`{column}` {problem}", "列 `{column}` {problem}"));
        }
        // Otherwise one patient's value could decide the number of groups, or their spelling.
        let is_open =
            |group: &&Group| self.is_numeric(&group.column) == Some(true) && !group.is_declared();
        let cut = self.all_groups().chain(self.all_predictors()).find(|by| by.first.is_some());
        match self.all_groups().find(is_open).or(cut) {
            Some(by) => invalid(phrase!(
                "give `{}` `levels`, or group it by `bands`",
                "请为 `{}` 设置 `levels`，或用 `bands` 分组",
                by.column
            )),
            None => Ok(()),
        }
    }

    fn all_groups(&self) -> impl Iterator<Item = &Group> {
        self.question.by.iter().chain(self.table_one.iter().flat_map(|table| &table.categories))
    }

    fn all_predictors(&self) -> impl Iterator<Item = &Group> {
        let propensity = self.model.iter().flat_map(|model| &model.propensity);
        self.question.predictors.iter().chain(propensity.flat_map(|model| &model.predictors))
    }

    fn filtered<'a>(&'a self, table: &'a str, conditions: &'a [Condition]) -> Input<'a> {
        let field = |condition: &'a Condition| {
            let needs = match condition.from.as_ref().or(condition.below.as_ref()) {
                Some(Bound::Number(_)) => ColumnType::Number,
                Some(Bound::Day(_)) => ColumnType::Date,
                None => ColumnType::Text,
            };
            self.field(table, &condition.column, Role::Condition, Some(needs), &condition.texts())
        };
        let fields = conditions.iter().map(field).collect();
        Input { table, conditions: conditions.to_vec(), fields }
    }

    fn field<'a>(
        &'a self,
        table: &'a str,
        column: &'a str,
        role: Role,
        needs: Option<ColumnType>,
        values: &[String],
    ) -> Field<'a> {
        let (declared, has_both_codings) = (self.columns.get(column), has_both_codings(values));
        Field {
            table,
            column,
            role,
            needs,
            declared,
            has_both_codings,
            relies_on_codes: values.len() == 1,
        }
    }
}

impl<'a> Input<'a> {
    fn from_view(name: &'a str, view: &'a TableView) -> Input<'a> {
        let table = view.from.as_deref().unwrap_or(name);
        let (mut conditions, mut fields) = (Vec::new(), Vec::new());
        for (column, is) in view.filters() {
            let (role, needs) = (Role::Condition, Some(ColumnType::Text));
            let has_both_codings = has_both_codings(&is);
            fields.push(Field {
                table,
                column,
                role,
                needs,
                declared: None,
                has_both_codings,
                relies_on_codes: is.len() == 1,
            });
            conditions.push(Condition { column: column.to_owned(), is, ..Condition::default() });
        }
        for (column, format) in &view.columns {
            let (role, needs, declared) = (Role::Source, Some(format.column_type), Some(format));
            fields.push(Field {
                table,
                column,
                role,
                needs,
                declared,
                has_both_codings: false,
                relies_on_codes: matches!(needs, Some(ColumnType::Text | ColumnType::Number)),
            });
        }
        Input { table, conditions, fields }
    }
}

impl Field<'_> {
    pub(super) fn is_lenient(&self) -> bool {
        self.declared.is_some_and(|format| format.lenient)
    }

    pub(super) fn is_required(&self) -> bool {
        matches!(self.role, Role::Required | Role::FollowUp)
    }

    /// The type as which it is read, unless the data decide.
    pub(super) fn column_type(&self) -> Option<ColumnType> {
        self.declared.map(|format| format.column_type).or(self.needs)
    }
}

impl Question {
    pub(super) fn counts_patients_once(&self) -> bool {
        matches!(self.kind, Kind::Survival | Kind::Learning)
    }
}

impl Condition {
    /// All texts that it compares a cell with.
    pub(super) fn texts(&self) -> Vec<String> {
        [&self.is[..], &self.is_not, &self.starts_with].concat()
    }

    pub(super) fn is_on_text(&self) -> bool {
        !(self.is.is_empty() && self.is_not.is_empty() && self.starts_with.is_empty())
    }
}

impl Group {
    fn needs(&self) -> Option<ColumnType> {
        if !self.bands.is_empty() || self.range.is_some() {
            Some(ColumnType::Number)
        } else if self.period.is_some() {
            Some(ColumnType::Date)
        } else {
            self.is_amount().map(|_| ColumnType::Text)
        }
    }
}

fn has_both_codings(values: &[String]) -> bool {
    (1..values.len()).contains(&values.iter().filter_map(|text| value::number(text)).count())
}
