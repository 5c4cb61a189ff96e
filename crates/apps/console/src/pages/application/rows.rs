//! Recovers the cohort builder's rows from the SQL that it wrote.
//!
//! A criterion's name is the applicant's own text, and may misdescribe it. So rows are accepted
//! only if they compile to the same tables and SQL again.

use medveil_cohort::AnalysisSet;

use super::{
    cohort,
    criteria::{self, Choice, Criterion, Scope, TESTS},
};
use crate::visit::Look;

/// One comparison, as it is typed into the form.
pub(super) struct Row {
    pub(super) column: String,
    pub(super) test: Choice,
    pub(super) value: String,
}

/// Each criterion with its rows; `None` if the builder could not have written the set.
pub(super) fn recover(look: &Look, set: &AnalysisSet) -> Option<Vec<(Criterion, Vec<Row>)>> {
    let (mut found, mut all_rows) = (Vec::new(), Vec::new());
    for criterion in &set.include {
        let (head, tests) = criterion.sql.strip_suffix(')')?.split_once(" WHERE ")?;
        let table = set.tables.get(head.rsplit_once(' ')?.1)?.from.clone()?;
        let scope = if head.starts_with("NOT ") { Scope::Exclude } else { Scope::Include };
        let rows = rows(tests)?;
        let conditions =
            rows.iter().map(|row| criteria::condition(&row.column, row.test.0, &row.value));
        let conditions = conditions.collect::<Option<_>>()?;
        found.push(Criterion { scope, table, conditions, text: String::new() });
        all_rows.push(rows);
    }
    let again = cohort::analysis_set(look, &found, 1).ok()??;
    (unnamed(&again) == unnamed(set)).then(|| found.into_iter().zip(all_rows).collect())
}

/// A set without the names of its criteria, which depend on the applicant's language.
pub(super) fn unnamed(set: &AnalysisSet) -> AnalysisSet {
    let mut set = set.clone();
    for criterion in &mut set.include {
        criterion.name.clear();
    }
    set
}

/// Splits at each `AND` outside quotes.
fn rows(sql: &str) -> Option<Vec<Row>> {
    const AND: &str = " AND ";
    let (mut found, mut start) = (Vec::new(), 0);
    let (mut column, mut values) = (String::new(), Vec::new());
    let mut letters = sql.char_indices().peekable();
    while let Some((at, letter)) = letters.next() {
        if matches!(letter, '"' | '\'') {
            let mut text = String::new();
            loop {
                let (_, next) = letters.next()?;
                if next == letter && letters.next_if(|it| it.1 == letter).is_none() {
                    break;
                }
                text.push(next);
            }
            if letter == '"' {
                column = text;
            } else {
                values.push(text);
            }
        } else if sql[at..].starts_with(AND) {
            found.push(row(sql.get(start..at)?, &column, &values)?);
            values.clear();
            start = at + AND.len();
        }
    }
    found.push(row(&sql[start..], &column, &values)?);
    Some(found)
}

fn row(sql: &str, column: &str, values: &[String]) -> Option<Row> {
    let value = if values.is_empty() {
        sql.rsplit_once(' ')?.1.to_owned()
    } else if values.iter().any(|it| it.contains([',', '，', '、'])) {
        format!("{};", values.join("; "))
    } else {
        values.join(", ")
    };
    let test = TESTS.into_iter().find(|test| {
        criteria::condition(column, test.0, &value).is_some_and(|it| cohort::sql(&it).1 == sql)
    })?;
    Some(Row { column: column.to_owned(), test, value })
}
