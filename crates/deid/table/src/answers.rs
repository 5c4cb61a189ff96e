//! Finds the results that are demographics, such as the answer to "What is your race?".
//!
//! Each row is judged alone, so an auditor can repeat it.

use std::sync::{Mutex, PoisonError};

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_anonymity::tally::FingerprintMap;
use medveil_deid_core::cell::identity;
use medveil_deid_core::detect::answers::{asked, is_named, stated};
use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::screen::{announced, can_be};
use medveil_schema::{Column, ColumnRoles, Role, Schema, Table};

use crate::block::ColumnBlock;

/// The columns of results in one table.
pub(crate) struct DemographicAnswers {
    columns: Vec<ResultColumn>,
    /// The meaning of recent items, by their fingerprints.
    recent: Mutex<FingerprintMap<ItemMeaning>>,
}

/// The position of a column of results, and those of the columns that say what each result is.
struct ResultColumn {
    position: usize,
    items: Vec<usize>,
    /// Whether a lookup table has the names of the items.
    has_lookup: bool,
}

/// What the code or name of an item tells about its results.
#[derive(Clone, Copy, Default)]
struct ItemMeaning {
    asks: Option<Kind>,
    is_named: bool,
}

impl DemographicAnswers {
    pub(crate) fn new(table: &Table, schema: &Schema) -> DemographicAnswers {
        let roles = ColumnRoles::for_table(table, false);
        let names_items = |at: &usize| roles[*at].has(Role::TestName) || roles[*at].has(Role::Item);
        let item_columns: Vec<usize> = (0..roles.len()).filter(names_items).collect();
        let is_looked_up = |at: &usize| {
            let codes = &table.columns[*at];
            let lists = schema.tables().iter().filter(|other| other.link().is_none());
            let mut columns =
                lists.filter(|other| other.file != table.file).flat_map(|other| &other.columns);
            columns.any(|other| {
                codes.fact().is_some() && other.fact() == codes.fact()
                    || other.key.is_some() && other.key == codes.key
            })
        };
        let results = |(position, column): (usize, &Column)| {
            let declared = column.of.as_ref().and_then(|name| table.position(name));
            let others =
                item_columns.iter().copied().filter(|at| *at != position && Some(*at) != declared);
            let items = Vec::from_iter(declared.into_iter().chain(others).take(MAX_ITEM_COLUMNS));
            // Confirmed items need no guess, but a code list may still name them in `items`.
            let holds_results = column.may_hold_results()
                && column.place.is_none()
                && !(table.has_confirmed_items(column) && column.items.is_empty())
                && (column.of.is_some() || roles[position].has(Role::Results));
            (holds_results && !items.is_empty()).then(|| {
                let has_lookup = items.iter().any(is_looked_up);
                ResultColumn { position, items, has_lookup }
            })
        };
        let columns = table.columns.iter().enumerate().filter_map(results).collect();
        DemographicAnswers { columns, recent: Mutex::default() }
    }

    /// The positions of the columns of results.
    pub(crate) fn columns(&self) -> impl Iterator<Item = usize> {
        self.columns.iter().map(|results| results.position)
    }

    /// The rows in which a column has a demographic, in order, each with its kind.
    pub(crate) fn find(&self, table: &Table, at: usize, rows: &ColumnBlock) -> Vec<(usize, Kind)> {
        let Some(results) = self.columns.iter().find(|results| results.position == at) else {
            return Vec::new();
        };
        let (listed, cells) = (&table.columns[at].items, &rows.columns[at]);
        let items = self.items(results, rows);
        let looked_up = rows.columns[results.items[0]]
            .map(|code| listed.get(&*identity(code)).copied().filter(is_demographic));
        // What each distinct result states by itself, beside an unnamed and a named item.
        let mut statements = vec![[None; 2]; cells.value_count()];
        let answer = |row: usize| {
            let is_named = items[row].is_named || results.has_lookup;
            let asked = items[row].asks.or(looked_up[row]);
            let kind = asked.filter(|kind| can_be(*kind, cells.text(row))).or_else(|| {
                let known = &mut statements[cells.codes()[row] as usize][usize::from(is_named)];
                *known.get_or_insert_with(|| stated(cells.text(row), is_named))
            });
            Some((row, kind?))
        };
        cells
            .rows_where(&mut |result| !is_measured(result))
            .into_iter()
            .filter_map(answer)
            .collect()
    }

    /// What the columns of items tell about the result in each row.
    fn items(&self, results: &ResultColumn, rows: &ColumnBlock) -> Vec<ItemMeaning> {
        let mut recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        if recent.len() > MAX_RECENT {
            recent.clear();
        }
        let mut items = vec![ItemMeaning::default(); rows.rows()];
        for column in &results.items {
            let read =
                |text| *recent.entry(push(SEED, text)).or_insert_with(|| ItemMeaning::new(text));
            for (item, own) in items.iter_mut().zip(rows.columns[*column].map(read)) {
                item.asks = item.asks.or(own.asks);
                item.is_named |= own.is_named;
            }
        }
        items
    }
}

impl ItemMeaning {
    fn new(text: &str) -> ItemMeaning {
        // Most items with the word "age" are not the patient's present age.
        let other = || announced(text).filter(|kind| is_demographic(kind) && *kind != Kind::Age);
        ItemMeaning { asks: asked(text).or_else(other), is_named: is_named(text) }
    }
}

fn is_demographic(kind: &Kind) -> bool {
    kind.class() == Class::QuasiIdentifier
}

/// Whether a result has a fraction, as most do. Typed files write the code 2 as `2.0`.
fn is_measured(result: &str) -> bool {
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    result.split_once('.').is_some_and(|(whole, fraction)| {
        is_digits(whole) && is_digits(fraction) && fraction.bytes().any(|digit| digit != b'0')
    })
}

const MAX_ITEM_COLUMNS: usize = 4;
const MAX_RECENT: usize = 1 << 16;
