//! The distinct cells of a column among the sampled records, and what each of them states.

use std::ops::Range;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;

use crate::block::CodedColumn;
use crate::event::{ColumnId, EventDay, Fact, FactVisibility};
use crate::labels::label;
use crate::layout::{Column, ColumnMarks, Grain, Role};
use crate::mentions;
use crate::record::read_date;
use crate::selection::BlockSource;

pub(super) struct SampledColumn<'a> {
    pub(super) id: ColumnId,
    pub(super) layout: &'a Column,
    pub(super) marks: Option<&'a ColumnMarks>,
    /// The code of each sampled record, which indexes the lists below.
    pub(super) codes: Vec<u32>,
    pub(super) cells: Vec<SampledCell<'a>>,
    /// Each of these is empty if the column has none.
    dates: Vec<CellDates<'a>>,
    pub(super) moments: Vec<Option<EventDay>>,
    pub(super) facts: Vec<Option<Fact>>,
}

#[derive(Clone, Copy)]
pub(super) struct SampledCell<'a> {
    pub(super) raw: &'a str,
    /// It is empty if the record stays behind.
    pub(super) released: &'a str,
    pub(super) is_released: bool,
}

/// The day and the time of day in a cell, before and after.
type CellDates<'a> = [Option<(i32, &'a str)>; 2];

impl<'a> SampledColumn<'a> {
    pub(super) fn new(source: BlockSource<'a>, rows: &[(u32, bool)], at: usize, salt: u32) -> Self {
        let (layout, marks) = (&source.layout.columns[at], source.block.marks.get(at));
        let is_sparse = marks.is_some_and(|marks| marks.is_sparse);
        let (codes, cells) =
            if layout.role.needs_released_text() || is_sparse || source.needs_raw_text(at) {
                distinct_cells(&source.block.columns[at], rows, is_sparse)
            } else {
                filled_cells(&source.block.columns[at], rows)
            };
        let all = 0..cells.len();
        let mut column = SampledColumn {
            id: source.guide.column(at),
            layout,
            marks,
            codes,
            cells,
            dates: Vec::new(),
            moments: Vec::new(),
            facts: Vec::new(),
        };

        let is_date = matches!(layout.kind, Some(Kind::EventDate | Kind::BirthDate));
        if is_date {
            let placeholders = marks.map_or(&[][..], |marks| &marks.placeholders);
            let read = |text| read_date(layout, placeholders, text);
            let dates = column.cells.iter().map(|cell| {
                let raw = read(cell.raw);
                [raw, if std::ptr::eq(cell.raw, cell.released) { raw } else { read(cell.released) }]
            });
            column.dates = dates.collect();
        }
        let dates_event = matches!(layout.role, Role::Start | Role::End | Role::OtherDate);
        if is_date || dates_event || layout.is_shifted {
            column.moments = all.clone().map(|code| column.read_moment(source, code)).collect();
        }
        if matches!(layout.role, Role::Demographic | Role::Visit) {
            column.facts = all.map(|code| column.read_fact(code, salt)).collect();
        }
        column
    }

    #[inline]
    pub(super) fn code(&self, record: usize) -> usize {
        self.codes[record] as usize
    }

    #[inline]
    pub(super) fn cell(&self, record: usize) -> SampledCell<'a> {
        self.cells[self.code(record)]
    }

    #[inline]
    pub(super) fn dates(&self, code: usize) -> CellDates<'a> {
        self.dates.get(code).copied().unwrap_or_default()
    }

    /// The codes of some records, once for each run of equal ones.
    #[inline]
    pub(super) fn codes_in(&self, records: &Range<usize>) -> impl Iterator<Item = usize> {
        self.codes[records.clone()].chunk_by(u32::eq).map(|run| run[0] as usize)
    }

    /// The fact of a record, if the release hides it.
    #[inline]
    pub(super) fn hidden_fact(&self, record: usize) -> Option<Fact> {
        self.facts[self.code(record)].filter(|fact| fact.state == FactVisibility::Hidden)
    }

    pub(super) fn hides_facts(&self) -> bool {
        self.facts.iter().flatten().any(|fact| fact.state == FactVisibility::Hidden)
    }

    fn read_moment(&self, source: BlockSource<'_>, code: usize) -> Option<EventDay> {
        let (cell, [raw, released]) = (self.cells[code], self.dates(code));
        let is_shifted = self.layout.is_shifted && released.is_some();
        let label = match released {
            Some((_, time)) if is_shifted => push(SEED, time) as u32 | 1,
            _ => label(cell.released),
        };
        let is_detail = source.layout.grain == Grain::Detail;
        let order = u32::from(is_detail) << 1 | u32::from(!cell.is_released);
        Some(EventDay {
            precedence: order << ColumnId::BITS | u32::from(source.guide.first_column),
            // A year alone, or a date that cannot be read, still has its label.
            day: raw.map(|(day, _)| day).or((label != 0).then_some(i32::MIN))?,
            released: released.map(|(day, _)| day),
            is_shifted: is_shifted && raw.is_some(),
            label,
        })
    }

    fn read_fact(&self, code: usize, salt: u32) -> Option<Fact> {
        let SampledCell { raw, released, is_released } = self.cells[code];
        if self.layout.is_shifted
            || self.layout.role == Role::Demographic && !is_released
            || released.is_empty() && is_missing(raw)
        {
            return None;
        }
        let (value, is_shown) = value_of(self.layout.kind, [raw, released], self.dates(code));
        let state = match (is_shown, is_released) {
            (true, _) => FactVisibility::Shown,
            (false, true) => FactVisibility::Hidden,
            (false, false) => FactVisibility::Omitted,
        };
        let label = match label(released) {
            0 => 0,
            label => label ^ salt,
        };
        Some(Fact { kind: self.layout.fact_kind(), value, state, column: self.id, label })
    }
}

/// New codes for these rows, and their cells. A record that stays behind shares none with one that
/// leaves.
fn distinct_cells<'a>(
    column: &CodedColumn<'a>,
    rows: &[(u32, bool)],
    is_sparse: bool,
) -> (Vec<u32>, Vec<SampledCell<'a>>) {
    const UNSEEN: u32 = u32::MAX;
    let old_codes = &*column.codes;
    let mut new_codes = vec![[UNSEEN; 2]; column.pairs.len()];
    let mut cells = Vec::with_capacity(column.pairs.len().min(rows.len()));
    let mut codes = vec![0; rows.len()];
    for (code, &(row, is_released)) in codes.iter_mut().zip(rows) {
        let old = old_codes[row as usize] as usize;
        let new = &mut new_codes[old][usize::from(is_released)];
        if *new == UNSEEN {
            *new = cells.len() as u32;
            let [raw, released] = column.pairs[old];
            let is_absent = is_sparse && raw.is_empty();
            let released = if is_released && !is_absent { released } else { "" };
            cells.push(SampledCell { raw, released, is_released });
        }
        *code = *new;
    }
    (codes, cells)
}

/// Two codes for pseudonyms, which differ in each row, and only tell whether a cell is filled.
fn filled_cells(
    column: &CodedColumn<'_>,
    rows: &[(u32, bool)],
) -> (Vec<u32>, Vec<SampledCell<'static>>) {
    let codes = rows.iter().map(|&(row, is_released)| {
        u32::from(is_released && !is_missing(column.cell(row as usize)[1]))
    });
    let cells = ["", "filled"].map(|released| SampledCell { raw: "", released, is_released: true });
    (codes.collect(), cells.into())
}

/// The value of a fact, and whether the release shows it. Ages stay numbers, so that the first can
/// be found. Of a birth date only the year can be read from other columns.
pub(super) fn value_of(kind: Option<Kind>, cell: [&str; 2], dates: CellDates<'_>) -> (u32, bool) {
    let number = match kind {
        Some(Kind::Age) => cell.map(|text| text.trim().parse::<f32>().ok().map(|age| age as u32)),
        Some(Kind::BirthDate) => [0, 1].map(|side| {
            let date = dates[side].and_then(|(day, _)| Date::from_day_number(day));
            date.map(|date| date.year() as u32).or_else(|| cell[side].trim().parse().ok())
        }),
        _ => [None; 2],
    };
    match number {
        [Some(raw), released] => (raw, released == Some(raw)),
        _ => (mentions::fingerprint(cell[0]), cell[0] == cell[1]),
    }
}
