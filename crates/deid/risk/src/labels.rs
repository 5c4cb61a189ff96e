//! The fingerprints under which released facts are compared.

use std::collections::BTreeMap;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::kind::Kind;

use crate::guide::Guide;
use crate::layout::{Column, Layout, Role};

/// What sets each column's labels apart, so that two flags `1, 0` differ from `0, 1`. A demographic
/// that several tables repeat stays one fact. Salts are even, because labels are odd.
pub(crate) fn salts(layout: &Layout, guide: &Guide) -> Vec<u32> {
    let mut seen = BTreeMap::new();
    let salt = |(at, column): (usize, &Column)| match column.kind {
        None | Some(Kind::Measure) => u32::from(guide.column(at)) << 1,
        Some(kind) if column.role == Role::Demographic => {
            *seen.entry(kind).and_modify(|salt| *salt += 2).or_insert(0)
        }
        Some(_) => 0,
    };
    layout.columns.iter().enumerate().map(salt).collect()
}

#[inline]
pub(crate) fn label(released: &str) -> u32 {
    if released.is_empty() || released == SUPPRESSED { 0 } else { push(SEED, released) as u32 | 1 }
}
