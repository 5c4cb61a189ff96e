//! A cluster finds the same meanings as one machine.

use medveil_schema::meaning::RowUnit;
use medveil_schema::{Cells, Indexer, Schema};

use super::{age, draw, id};

const DICTIONARY: &str = "version = 3
[[table]]
file = 'visits.csv'
patient = 'id'
columns = [
    { name = 'id', kind = 'patient-id', key = 'id' },
    { name = 'copy', kind = 'patient-id', key = 'id', roles = ['group'] },
    { name = 'mother', kind = 'patient-id', key = 'id', roles = ['group'] },
    { name = 'age', type = 'number', kind = 'age' },
    { name = 'pulse', type = 'number' },
    { name = 'reserve', type = 'number' },
]";

struct Block<'a>(&'a [[String; 6]]);

impl Cells for Block<'_> {
    fn rows(&self) -> usize {
        self.0.len()
    }

    fn columns(&self) -> usize {
        6
    }

    fn text(&self, row: usize, column: usize) -> &str {
        &self.0[row][column]
    }
}

fn survey(rows: &[[String; 6]], partition: usize) -> (Schema, usize) {
    let mut schema = Schema::from_toml(DICTIONARY).unwrap();
    let mut driver = Indexer::new(&schema).with_survey(&schema);
    for rows in rows.chunks(partition).rev() {
        let mut task = Indexer::new(&schema).with_survey(&schema);
        task.add(&schema.tables()[0], &[true; 6], &Block(rows));
        driver.absorb(task.into_part());
    }
    let mut index = driver.finish();
    index
        .take_survey()
        .unwrap()
        .complete(&mut schema, medveil_schema::meaning::DerivedItems::WithColumn);
    index.identifiers().links.withdraw_repeats(&mut schema);
    (schema, index.identifiers().links.groups().len())
}

#[test]
fn partitions_find_the_rows_formulas_and_groups_of_the_whole_table() {
    let rows = Vec::from_iter((0..4000).map(|row| {
        let at = row % 2000;
        let pulse = 55 + draw(row, 2, 40);
        let [age, pulse, reserve] = [age(at), pulse, 220 - age(at) - pulse].map(|n| n.to_string());
        [id(at), id(at), id(at % 500), age, pulse, reserve]
    }));
    let whole = survey(&rows, rows.len());
    assert_eq!(whole, survey(&rows, 300));
    let table = &whole.0.tables()[0];
    assert_eq!((table.row, whole.1), (Some(RowUnit::Visit), 500));
    assert!(table.columns[5].is_derived() && !table.columns[1].groups_patients());
}
