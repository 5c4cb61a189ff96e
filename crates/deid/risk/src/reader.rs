//! Makes a block of records that come one by one.

use medveil_deid_core::cell::is_same;

use crate::block::{CodedColumn, RecordBlock, RecordKeys};
use crate::record::Record;

/// Collects one block of records.
pub struct Reader<'a> {
    pub(crate) block: RecordBlock<'a>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(width: usize) -> Self {
        let columns = vec![CodedColumn::default(); width];
        Reader { block: RecordBlock { columns, ..RecordBlock::default() } }
    }

    pub fn add(&mut self, record: Record<'a, '_>) {
        let Record { patient, visit, number, is_released, cell, answers, relatives } = record;
        let block = &mut self.block;
        let row = block.records.len();
        block.records.push(RecordKeys { row, patient, visit, number, is_released });
        block.answers.extend(answers.iter().map(|&(at, kind)| (row, at, kind)));
        block.relatives.extend(relatives.iter().map(|&(at, other)| (row, at, other)));

        // The records of a visit stand together, and share many cells.
        for (at, column) in block.columns.iter_mut().enumerate() {
            let pair = cell(at);
            if !column.pairs.last().is_some_and(|last| is_same_pair(*last, pair)) {
                column.pairs.push(pair);
            }
            column.codes.to_mut().push(column.pairs.len() as u32 - 1);
        }
    }
}

fn is_same_pair(a: [&str; 2], b: [&str; 2]) -> bool {
    is_same(a[0].as_bytes(), b[0].as_bytes()) && is_same(a[1].as_bytes(), b[1].as_bytes())
}
