//! Stops a hospital whose codes or units cannot match a query. It would count as zero, and the
//! answer would pass for that of all hospitals.
//!
//! No check here can be aimed at a patient. One reads all values of a column, and the others all
//! results of one test.

use medveil_cohort::codes::{cannot_match, is_loinc};
use medveil_cohort::value::{Problem, Value};
use medveil_cohort::{ColumnFormat, ColumnType};
use medveil_errors::phrase;
use medveil_omop::CODE_SYSTEM;

use super::fields::Input;
use super::records::Records;
use crate::error::JobError;
use crate::query::Query;
use crate::question::Condition;
use crate::selection::{Seen, finding, table_of};

/// Fewer records say nothing about how a hospital writes its data.
const MIN_RECORDS: usize = 10;

impl Records {
    pub(super) fn check_fit(&self, query: &Query) -> Result<(), JobError> {
        // Under differential privacy, no error may depend on the records.
        if query.question.privacy.is_some() {
            return Ok(());
        }
        let mut views = query
            .analysis_set
            .iter()
            .flat_map(|set| set.tables.keys().map(move |name| set.compared_texts(name)));
        for input in query.sources() {
            let is_checked = |column: &str| {
                !input.fields.iter().any(|field| field.column == column && field.is_lenient())
            };
            let in_conditions = || {
                let conditions = input.conditions.iter();
                conditions.map(|condition| (condition.column.as_str(), condition.texts())).collect()
            };
            for (column, asked) in views.next().unwrap_or_else(in_conditions) {
                if is_checked(column) {
                    self.check_system(input.table, column, &asked)?;
                }
            }
            let on_text = input.conditions.iter().filter(|condition| condition.is_on_text());
            if let [test] = Vec::from_iter(on_text)[..]
                && is_checked(&test.column)
            {
                self.check_test(&input, test)?;
            }
        }
        Ok(())
    }

    fn check_system(&self, table: &str, column: &str, asked: &[String]) -> Result<(), JobError> {
        let examined = finding(table_of(&self.tables, table)?, table, column)?.statistics.examined;
        let labels = &Seen::new(&self.tables, table)?.column(column)?.labels;
        if examined < MIN_RECORDS as u64 || !cannot_match(asked, labels) {
            return Ok(());
        }
        let wanted = phrase!(
            "code of the system that the query names, so nothing can match; map the hospital's \
             codes, name them in the query too, or declare the column `lenient`",
            "没有查询所用编码体系的编码，不可能匹配；请映射该医院的编码、在查询中一并列出，\
             或将该列声明为 `lenient`",
        );
        Err(JobError::Type { column: column.to_owned(), wanted })
    }

    /// In the common model, a test without results is one that the hospital has not mapped, or has
    /// mapped to another LOINC code.
    fn check_test(&self, input: &Input<'_>, test: &Condition) -> Result<(), JobError> {
        let is_mapped =
            table_of(&self.tables, input.table)?.headers().any(|name| name == CODE_SYSTEM);
        if !is_mapped || test.is.is_empty() || !test.is.iter().all(|code| is_loinc(code)) {
            return Ok(());
        }
        let seen = Seen::new(&self.tables, input.table)?;
        let rows =
            Vec::from_iter(seen.rows(std::slice::from_ref(test), seen.column(&test.column)?)?);
        if rows.len() < MIN_RECORDS {
            let wanted = phrase!(
                "results of the test that the query names, or hardly any; map the hospital's code \
                 for it, or declare the column `lenient`",
                "几乎没有查询所指检验的结果；请映射该医院的相应编码，或将该列声明为 `lenient`",
            );
            return Err(JobError::Type { column: test.column.clone(), wanted });
        }
        for field in input.fields.iter().filter(|field| !field.is_lenient()) {
            let is_number = |format: &&ColumnFormat| format.column_type == ColumnType::Number;
            let Some(format) = field.declared.filter(is_number) else { continue };
            let values = self.metadata.column(&self.tables, field)?.parse(format);
            let has_other_unit =
                |row: &&usize| *values.get(**row as u32) == Value::Invalid(Problem::Unit);
            if rows.iter().filter(has_other_unit).count() >= MIN_RECORDS {
                let wanted = phrase!(
                    "conversion for the unit of its results; add it to `convert`, or to the \
                     hospital's mapping",
                    "结果的单位缺少换算关系；请将其加入 `convert` 或该医院的映射",
                );
                return Err(JobError::Type { column: field.column.to_owned(), wanted });
            }
        }
        Ok(())
    }
}
