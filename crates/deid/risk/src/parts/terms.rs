//! The categories and codes in the chart of each event.

use std::ops::Range;

use medveil_deid_core::kind::Kind;
use medveil_schema::ValueType;

use super::SampledBlock;
use super::chart::BLANK;
use super::column::SampledColumn;
use crate::event::{LONGEST_LIST, Term, tidy};
use crate::layout::{Column, Grain, Role};
use crate::lists::Lists;
use crate::term_sets::set_bits;

/// The terms of one column.
struct TermColumn<'a> {
    codes: &'a [u32],
    by_code: Vec<Option<Term>>,
    /// Each term once, in order.
    sorted: Vec<Term>,
    /// By code: the bit of its place in `sorted`. `None` if there are more terms than bits.
    bits: Option<Vec<u64>>,
}

impl SampledBlock<'_> {
    /// By event.
    pub(super) fn terms(&self) -> Lists<Term> {
        let grain = self.source.layout.grain;
        let mut columns =
            Vec::from_iter(self.columns.iter().filter_map(|it| TermColumn::new(it, grain)));
        columns.sort_by_key(|column| column.sorted[0].column);
        let (mut all, mut own, mut unsorted) = (Lists::default(), Vec::new(), Vec::new());
        for span in &self.spans {
            for column in &columns {
                column.append(span, &mut own, &mut unsorted);
            }
            own.truncate(LONGEST_LIST);
            all.push(&mut own);
        }
        all
    }
}

impl<'a> TermColumn<'a> {
    /// `None` if it has no terms.
    fn new(column: &'a SampledColumn<'_>, grain: Grain) -> Option<Self> {
        if !matches!(column.layout.role, Role::Content | Role::Reference)
            || column.layout.kind == Some(Kind::LaboratoryValue)
        {
            return None;
        }
        let by_code = Vec::from_iter(column.cells.iter().enumerate().map(|(code, cell)| {
            let print = column.fingerprint(code);
            (print != BLANK && is_term(column.layout, grain, cell.released))
                .then_some(Term { column: column.id, value: print as u16 })
        }));
        let mut sorted = Vec::from_iter(by_code.iter().flatten().copied());
        tidy(&mut sorted);
        let bits = (sorted.len() <= u64::BITS as usize).then(|| {
            let places = by_code.iter().map(|term| sorted.binary_search(term.as_ref()?).ok());
            places.map(|place| place.map_or(0, |place| 1 << place)).collect()
        });
        (!sorted.is_empty()).then_some(TermColumn { codes: &column.codes, by_code, sorted, bits })
    }

    /// Appends the terms of some records in order, and each once. `unsorted` is an empty buffer.
    #[inline]
    fn append(&self, records: &Range<usize>, terms: &mut Vec<Term>, unsorted: &mut Vec<Term>) {
        let codes = self.codes[records.clone()].iter().map(|code| *code as usize);
        if let Some(bits) = &self.bits {
            let present = codes.fold(0, |present, code| present | bits[code]);
            terms.extend(set_bits(present).map(|place| self.sorted[place]));
        } else {
            unsorted.extend(codes.filter_map(|code| self.by_code[code]));
            tidy(unsorted);
            terms.append(unsorted);
        }
    }
}

/// Whether a cell is a category or a code, and not a measurement.
fn is_term(column: &Column, grain: Grain, text: &str) -> bool {
    let is_whole = || text.bytes().all(|byte| byte.is_ascii_digit());
    match column.value_type {
        ValueType::Number => grain != Grain::Detail && is_whole(),
        ValueType::Mixed => is_whole() || text.parse::<f32>().is_err(),
        _ => true,
    }
}
