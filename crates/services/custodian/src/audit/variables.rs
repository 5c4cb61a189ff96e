//! Lifts the variables out of the cells of a record, so that their labels can be checked.

use medveil_schema::variables::{AgeReading, Notation, Place, Shape};
use medveil_schema::{Column, Table};

/// The variables of a table that a release may have recoded.
pub(super) struct Variables {
    table: Table,
    shape: Option<Shape>,
    /// The columns of years that count from an offset.
    offsets: Vec<(usize, u16)>,
    /// The entry of each released column, unless the run has appended it.
    released: Vec<Option<usize>>,
    /// The number of the source's columns.
    width: usize,
}

type Cells = Vec<Option<String>>;

impl Variables {
    /// `None` if every variable is a plain column. `released` is the header of the release.
    pub(super) fn new(model: &Table, released: &[String]) -> Option<Self> {
        let mut table = model.placing(|it, _| !it.follows_host() && !model.is_appended(it));
        let width = table.columns.len() - table.placed().count();
        let mut offsets = Vec::new();
        for (at, Column { notation, .. }) in model.columns.iter().enumerate().take(width) {
            match notation {
                Some(Notation::Offset(base)) => offsets.push((at, *base)),
                Some(Notation::Units(_)) => table.columns[at].notation.clone_from(notation),
                _ => {}
            }
        }
        let shape = Shape::new(&table, &table.file, AgeReading::WholeYears);
        let released = released.iter().map(|name| table.position(name).filter(|at| *at < width));
        let released = released.collect();
        let is_needed = shape.is_some() || !offsets.is_empty();
        is_needed.then_some(Self { table, shape, offsets, released, width })
    }

    /// The names that follow those of a record's own columns.
    pub(super) fn names(&self) -> impl Iterator<Item = String> {
        self.table.placed().map(|(variable, _)| variable.name.clone())
    }

    /// The columns in which the labels of these variables stand.
    pub(super) fn hosts(&self, names: &[String]) -> Vec<String> {
        let named = self.table.placed().filter(|(variable, _)| names.contains(&variable.name));
        named.flat_map(|(_, place)| place.hosts()).cloned().collect()
    }

    /// A record of the source, with its variables after its cells.
    pub(super) fn lift_raw(&self, raw: &[Option<String>]) -> Cells {
        let mut cells = crate::placed::texts(raw);
        cells.resize(self.width, String::new());
        self.add_offsets(&mut cells);
        self.read(&cells).into_iter().map(Some).collect()
    }

    /// The same for a released `record`. A column keeps whatever its variables do not explain.
    pub(super) fn lift(&self, record: &[Option<String>], raw: &[Option<String>]) -> Cells {
        let mut cells = vec![String::new(); self.width];
        for (entry, cell) in self.released.iter().zip(record) {
            if let Some((at, cell)) = entry.zip(cell.as_ref()) {
                cells[at].clone_from(cell);
            }
        }
        self.add_offsets(&mut cells);
        let shown = cells.clone();
        let restored = self.restore_items(&mut cells, raw);
        let mut values = self.read(&cells);

        // Reading skips unlisted fields, and the parts of a date after an empty one.
        let written = self.shape.as_ref().map(|shape| shape.write_row(&cells, &values));
        let written = written.unwrap_or_default();
        let places = self.table.placed().map(|(_, place)| place);
        let lossy = places.filter(|place| matches!(place, Place::Json { .. } | Place::Date(_)));
        let hosts = lossy.flat_map(|place| self.positions(place));
        for at in hosts.filter(|at| written[*at] != shown[*at]).chain(restored) {
            values[at].clone_from(&shown[at]);
        }

        let own = record.iter().enumerate().map(|(column, cell)| match self.released.get(column) {
            Some(Some(at)) => Some(values[*at].clone()),
            _ => cell.clone(),
        });
        own.chain(values[self.width..].iter().cloned().map(Some)).collect()
    }

    fn read(&self, cells: &[String]) -> Vec<String> {
        let Some(shape) = &self.shape else { return cells.to_vec() };
        let mut values = shape.read_row(cells);

        // A label that is no date stands in the column of the year.
        for ((_, place), value) in self.table.placed().zip(&mut values[self.width..]) {
            if let (Place::Date(_), [year, rest @ ..]) = (place, &self.positions(place)[..])
                && rest.iter().all(|part| cells[*part].is_empty())
            {
                value.clone_from(&cells[*year]);
            }
        }
        values
    }

    /// The source says which item a row has, since its code may be changed or left out. Returns
    /// the columns that were replaced as a whole.
    fn restore_items(&self, cells: &mut [String], raw: &[Option<String>]) -> Vec<usize> {
        let mut codes = Vec::new();
        let mut with_suffix = Vec::new();
        for (_, place) in self.table.placed() {
            let column = place.item_column().and_then(|name| self.table.position(name));
            let Some(at) = column.filter(|at| *at < self.width) else { continue };
            let code = raw.get(at).and_then(Option::as_deref).unwrap_or_default();
            match place {
                Place::Suffix { prefix, .. } if place.has_item(code) => {
                    if matches!(cells[at].as_str(), "" | "*") {
                        cells[at].insert_str(0, prefix);
                    }
                    with_suffix.push(at);
                }
                _ => codes.push((at, code)),
            }
        }
        codes.retain(|(at, _)| !with_suffix.contains(at));
        codes.iter().for_each(|(at, code)| (*code).clone_into(&mut cells[*at]));
        codes.into_iter().map(|(at, _)| at).collect()
    }

    /// Turns `150-154` into `1950-1954`.
    fn add_offsets(&self, cells: &mut [String]) {
        for (at, base) in &self.offsets {
            let pieces = cells[*at].split_inclusive(|c: char| !c.is_ascii_digit()).map(|piece| {
                let digits = piece.trim_end_matches(|c: char| !c.is_ascii_digit());
                match digits.parse::<u32>() {
                    Ok(year @ ..1000) => {
                        format!("{}{}", year + u32::from(*base), &piece[digits.len()..])
                    }
                    _ => piece.to_owned(),
                }
            });
            cells[*at] = pieces.collect();
        }
    }

    fn positions(&self, place: &Place) -> Vec<usize> {
        let hosts = place.hosts().iter().filter_map(|host| self.table.position(host));
        hosts.filter(|at| *at < self.width).collect()
    }
}
