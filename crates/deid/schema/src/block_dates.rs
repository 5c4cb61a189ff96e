//! A column of dates in a block, parsed once for each distinct text.

use std::borrow::Cow;

use medveil_identifiers::code::calendar::Date;

use crate::cells::Cells;
use crate::dates;
use crate::model::{Column, placeholders};

pub(crate) struct BlockDates<'a> {
    /// The text and the day of each code.
    pub(crate) texts: Vec<&'a str>,
    pub(crate) days: Vec<Option<Date>>,
    /// The code of each row.
    pub(crate) codes: Cow<'a, [u32]>,
    /// The days that mean "none" in this column.
    pub(crate) placeholders: Vec<Date>,
}

impl<'a> BlockDates<'a> {
    pub(crate) fn new(column: &Column, block: &'a dyn Cells, at: usize) -> Self {
        let (texts, codes) = block.dictionary(at);
        let days = texts.iter().map(|text| dates::day_of(column.value_type, text.trim())).collect();
        BlockDates { texts, days, codes, placeholders: placeholders(column) }
    }
}
