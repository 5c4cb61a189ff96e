//! Lists every item of a long table and every JSON field. A sample would miss the rare ones.
//!
//! The result depends neither on the order of the rows, nor on blocks or partitions.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::cell;

use crate::profile::Cells;
use crate::sample::hash;
use crate::variables::{json, without_zero_fraction};

/// The items and fields of one table. It holds patient data.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub struct Survey {
    pub(super) long: Option<LongColumns>,
    /// By code.
    pub(super) items: BTreeMap<String, ItemSample>,
    /// The JSON pointers of some columns.
    pub(super) fields: BTreeMap<usize, BTreeSet<String>>,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct LongColumns {
    pub(super) item: usize,
    pub(super) values: Vec<usize>,
    /// Other names and codes of the item.
    pub(super) labels: Vec<usize>,
}

/// The texts that an item has in each column, including that of the items.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct ItemSample(BTreeMap<usize, Texts>);

/// The distinct texts with the lowest hashes.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
struct Texts(BTreeMap<u64, String>);

impl Survey {
    pub(super) fn new(
        long: Option<LongColumns>,
        json: impl Iterator<Item = usize>,
    ) -> Option<Survey> {
        let fields: BTreeMap<_, _> = json.map(|at| (at, BTreeSet::new())).collect();
        (long.is_some() || !fields.is_empty()).then(|| Survey {
            long,
            items: BTreeMap::new(),
            fields,
        })
    }

    /// Adds a block of the file's own columns. Beyond a limit, it stops collecting.
    pub fn add(&mut self, block: &dyn Cells) {
        for (at, found) in self.fields.iter_mut().filter(|(_, found)| found.len() <= MOST_FIELDS) {
            for document in block.dictionary(*at).0.into_iter().filter_map(json::parse) {
                json::pointers(&document, "", &mut |pointer| _ = found.insert(pointer.to_owned()));
            }
        }
        let Some(long) = self.long.as_ref().filter(|_| self.items.len() <= MOST_ITEMS) else {
            return;
        };
        let (items, item_of_row) = block.dictionary(long.item);
        let mut rows = vec![Vec::new(); items.len()];
        item_of_row.iter().enumerate().for_each(|(row, item)| rows[*item as usize].push(row));
        for at in long.values.iter().chain(&long.labels).chain([&long.item]) {
            let (texts, text_of_row) = block.dictionary(*at);
            let mut last_item = vec![usize::MAX; texts.len()];
            for (item, rows) in rows.iter().enumerate().filter(|(_, rows)| !rows.is_empty()) {
                let sample =
                    self.items.entry(cell::identity(items[item]).into_owned()).or_default();
                let sample = sample.0.entry(*at).or_default();
                for row in rows {
                    let text = text_of_row[*row] as usize;
                    if std::mem::replace(&mut last_item[text], item) != item {
                        sample.add(hash(texts[text]), texts[text]);
                    }
                }
            }
        }
    }

    /// Adds the survey of other rows.
    pub fn absorb(&mut self, other: Survey) {
        for (at, pointers) in other.fields {
            self.fields.entry(at).or_default().extend(pointers);
        }
        for (code, ItemSample(columns)) in other.items {
            let sample = self.items.entry(code).or_default();
            for (at, Texts(texts)) in columns {
                let all = sample.0.entry(at).or_default();
                texts.iter().for_each(|(rank, text)| all.add(*rank, text));
            }
        }
    }
}

impl ItemSample {
    pub(super) fn texts(&self, column: usize) -> Vec<&str> {
        let texts = self.0.get(&column).into_iter().flat_map(|texts| texts.0.values());
        texts.map(|text| without_zero_fraction(text)).collect()
    }
}

impl Texts {
    fn add(&mut self, rank: u64, text: &str) {
        let is_full = self.0.len() == TEXTS;
        if is_full && self.0.last_key_value().is_some_and(|(last, _)| rank >= *last) {
            return;
        }
        let text = cell::text(&text[..text.floor_char_boundary(256)]);
        if !cell::is_missing(&text) && self.0.insert(rank, text.into_owned()).is_none() && is_full {
            self.0.pop_last();
        }
    }
}

const TEXTS: usize = 24;
pub(super) const MOST_ITEMS: usize = 100_000;
pub(super) const MOST_FIELDS: usize = 200;
