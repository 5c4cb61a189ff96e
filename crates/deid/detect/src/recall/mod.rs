//! Measures how well columns are recognised. It scans the headers of public schemas, with typical
//! values below them.
//!
//! The names of the columns come from the documents that `schemas.txt` lists. The values and labels
//! were made by a model. So the figures describe the detection of these columns, not what people
//! would say about them. A missed column shows that a list lacks a word. A recognised one promises
//! nothing for other data.

use serde::Serialize;

use super::{ColumnFinding, Options, TableScanner};
use crate::kind::{Class, Kind};

/// The results for the columns of one schema, or of all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Recall {
    /// The name of the schema, and the source of its description.
    pub schema: String,
    /// The number of columns that identify a person or a record, or have text that may.
    pub identifying: u64,
    /// The number of these that are detected as identifiers or free text. Built-in plans remove or
    /// replace them.
    pub found: u64,
    /// The number of columns that describe a person: dates, places, sex.
    pub describing: u64,
    /// The number of these that are detected as such, or as identifiers.
    pub described: u64,
    /// The number of other columns.
    pub harmless: u64,
    /// The number of these that are detected as identifiers or free text.
    pub mistaken: u64,
    /// The columns that were missed or mistaken, with the detected kind.
    pub wrong: Vec<(String, Option<Kind>)>,
}

/// Scans the columns of the schemas. The last entry has the totals.
pub fn recall() -> Vec<Recall> {
    let mut schemas: Vec<Recall> = Vec::new();
    for line in include_str!("schemas.txt")
        .lines()
        .filter(|line| !line.starts_with('#') && !line.is_empty())
    {
        if let Some(schema) = line.strip_prefix("= ") {
            schemas.push(Recall { schema: schema.to_owned(), ..Recall::default() });
        } else if let (Some(schema), Some((table, columns))) =
            (schemas.last_mut(), line.split_once('\t'))
        {
            columns.split(' ').for_each(|column| schema.add(table, column));
        }
    }
    let mut all = Recall { schema: "all".to_owned(), ..Recall::default() };
    for schema in &schemas {
        all.identifying += schema.identifying;
        all.found += schema.found;
        all.describing += schema.describing;
        all.described += schema.described;
        all.harmless += schema.harmless;
        all.mistaken += schema.mistaken;
    }
    schemas.push(all);
    schemas
}

impl Recall {
    /// Adds a column, written as `LABEL:name:values`.
    fn add(&mut self, table: &str, column: &str) {
        let mut parts = column.split(':');
        let (label, name, values) =
            (parts.next(), parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let finding = scan(name, values);
        let class = finding.kind.map(Kind::class);
        let identifier = matches!(class, Some(Class::DirectIdentifier | Class::FreeText));
        let described = identifier || class == Some(Class::QuasiIdentifier);
        let (all, counted, right) = match label {
            Some("D" | "T") => {
                (&mut self.identifying, identifier.then_some(&mut self.found), identifier)
            }
            Some("Q") => {
                (&mut self.describing, described.then_some(&mut self.described), described)
            }
            _ => (&mut self.harmless, identifier.then_some(&mut self.mistaken), !identifier),
        };
        *all += 1;
        if let Some(counted) = counted {
            *counted += 1;
        }
        if !right {
            self.wrong.push((format!("{table}.{name}"), finding.kind));
        }
    }
}

/// Scans a column with this name. `values` names a list in `values.txt`.
fn scan(name: &str, values: &str) -> ColumnFinding {
    const ROWS: u32 = 60;
    let mut lists = include_str!("values.txt").lines().filter_map(|line| line.split_once('\t'));
    let list = lists.find_map(|(sort, list)| (sort == values).then_some(list)).unwrap_or_default();
    let patterns: Vec<&str> = list.split('|').collect();
    let mut scanner = TableScanner::new(&[name], Options::default());
    let mut state = 0x2545_f491_u32;
    for row in 0..ROWS {
        let digit = |c: char| match c {
            '#' => {
                // A linear congruential generator. Any digits will do, if they are always the same.
                state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                char::from_digit((state >> 20) % 10, 10).unwrap_or('0')
            }
            c => c,
        };
        let value: String = patterns[row as usize % patterns.len()].chars().map(digit).collect();
        scanner.row(&[value]);
    }
    scanner.finish().remove(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_of_public_schemas_are_recognised() {
        let all = recall();
        let sum = all.last().unwrap();
        let wrong: Vec<String> = all
            .iter()
            .flat_map(|schema| &schema.wrong)
            .map(|(column, kind)| format!("{column}: {}", kind.map_or("-", Kind::name)))
            .collect();
        let wrong = wrong.join("\n");
        assert!(sum.identifying > 150 && sum.harmless > 150, "the lists are read");
        assert!(
            sum.found * 100 >= sum.identifying * 97,
            "{} of {}\n{wrong}",
            sum.found,
            sum.identifying
        );
        assert!(
            sum.described * 100 >= sum.describing * 95,
            "{} of {}\n{wrong}",
            sum.described,
            sum.describing
        );
        assert!(
            sum.mistaken * 100 <= sum.harmless * 5,
            "{} of {}\n{wrong}",
            sum.mistaken,
            sum.harmless
        );
    }
}
