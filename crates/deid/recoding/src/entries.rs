//! Lines up the values of each event, such as the diagnoses of a visit.
//!
//! Every cell that a recipient could count is an entry, repeats and gaps included. Entries are
//! recoded rank by rank, so two events of a class show the same list in the same layout.

use medveil_anonymity::partition::NONE;

use super::cohort::Cohort;
use super::lists::ListTable;
use super::observe::{Observations, ObservedColumn};
use super::scale::ValueScale;

/// The values of an attribute, grouped by their owners.
#[derive(Default)]
pub(super) struct OwnerEntries {
    /// The node of each entry. An owner's main value comes first.
    pub(super) nodes: Vec<u32>,
    /// The first entry of each owner. One more ends the last owner.
    pub(super) starts: Vec<u32>,
    /// By column and record: its entry, or `NONE`. Empty if the owners are patients.
    pub(super) cells: Vec<Vec<u32>>,
}

/// Later entries of an event are omitted first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum EntryPriority {
    /// Its position has a meaning: a column, or the first rank of a list.
    Fixed,
    Value,
    /// A repeat or an empty row.
    Extra,
}

/// The columns of the attribute in one table.
struct EntrySource<'a> {
    /// Each column with the nodes of its values.
    columns: Vec<(&'a ObservedColumn, Vec<u32>)>,
    /// The index of the first column within the attribute.
    first: usize,
    list: Option<&'a ListTable>,
    /// The unread records with their events, last one first.
    rows: Vec<(u32, u32)>,
}

#[derive(Default)]
struct EntryBuilder {
    entries: OwnerEntries,
    priorities: Vec<EntryPriority>,
    /// By node: its entries in the current event, and how many the current row or list has used.
    seen: Vec<(Vec<u32>, usize)>,
    /// The nodes of the current row or list.
    used: Vec<u32>,
}

impl OwnerEntries {
    /// One value for each patient. Calibrates `scale`.
    pub(super) fn for_patients(nodes: Vec<u32>, scale: &mut ValueScale) -> OwnerEntries {
        scale.domain.calibrate(nodes.iter().copied());
        OwnerEntries { starts: (0..=nodes.len() as u32).collect(), nodes, cells: Vec::new() }
    }

    /// The entries that these columns give each event. Calibrates `scale`.
    pub(super) fn for_events(
        columns: &[ColumnRef],
        tables: &[Observations],
        lists: &[Option<ListTable>],
        cohort: &Cohort,
        scale: &mut ValueScale,
    ) -> OwnerEntries {
        let (mut builder, mut sources) = (EntryBuilder::default(), Vec::new());
        for own in columns.chunk_by(|a, b| a.0 == b.0) {
            let (table, column) = own[0];
            let observed = own.iter().map(|(_, column)| &tables[table].columns[*column]);
            let mut source = EntrySource {
                columns: observed.map(|column| (column, scale.nodes(column))).collect(),
                first: builder.entries.cells.len(),
                list: lists[table].as_ref().filter(|list| list.column == column),
                rows: cohort.records[table].clone(),
            };
            source.sort(scale);
            sources.push(source);
            let cells = own.iter().map(|_| vec![NONE; cohort.events[table].len()]);
            builder.entries.cells.extend(cells);
        }
        builder.seen.resize_with(scale.node_count(), Default::default);
        for event in 0..cohort.patients.len() as u32 {
            builder.start_event();
            sources.iter_mut().for_each(|source| builder.read(source, event, scale));
        }
        builder.start_event();
        builder.finish(scale)
    }
}

impl EntrySource<'_> {
    fn node(&self, column: usize, row: u32) -> u32 {
        let (observed, nodes) = &self.columns[column];
        nodes[observed.codes[row as usize] as usize]
    }

    /// A list is read by rank, its empty rows last.
    fn sort(&mut self, scale: &ValueScale) {
        let mut rows = std::mem::take(&mut self.rows);
        if let Some(list) = self.list {
            for event in rows.chunk_by_mut(|a, b| a.0 == b.0) {
                event.sort_by_key(|(_, row)| {
                    (scale.is_missing(self.node(0, *row)), list.rank(*row))
                });
            }
        }
        rows.reverse();
        self.rows = rows;
    }
}

impl EntryBuilder {
    fn start(&self) -> usize {
        self.entries.starts.last().map_or(0, |start| *start as usize)
    }

    fn start_event(&mut self) {
        for node in &self.entries.nodes[self.start()..] {
            self.seen[*node as usize].0.clear();
        }
        self.entries.starts.push(self.entries.nodes.len() as u32);
    }

    fn read(&mut self, source: &mut EntrySource<'_>, event: u32, scale: &ValueScale) {
        let mut is_first = true;
        while let Some((_, row)) = source.rows.pop_if(|(owner, _)| *owner == event) {
            if is_first || source.list.is_none() {
                self.used.drain(..).for_each(|node| self.seen[node as usize].1 = 0);
            }
            let is_gap = |column: usize| scale.is_missing(source.node(column, row));
            let is_main = self.start() == self.entries.nodes.len();
            let is_known = !self.seen[source.node(0, row) as usize].0.is_empty();
            let least = usize::from(is_main || is_known || source.list.is_some());
            let last = (0..source.columns.len()).rfind(|column| !is_gap(*column));
            let is_ordered =
                source.columns.len() > 1 || source.list.is_some_and(ListTable::is_ranked);
            for column in 0..last.map_or(least, |last| last + 1) {
                let priority = if is_main || is_first && is_ordered {
                    EntryPriority::Fixed
                } else if is_gap(column) {
                    EntryPriority::Extra
                } else {
                    EntryPriority::Value
                };
                let entry = self.entry(source.node(column, row), priority);
                self.entries.cells[source.first + column][row as usize] = entry;
            }
            is_first = false;
        }
    }

    /// The next entry with this node. A value that another table has shown is the same entry.
    fn entry(&mut self, node: u32, priority: EntryPriority) -> u32 {
        let (entries, used) = &mut self.seen[node as usize];
        if *used == entries.len() {
            entries.push(self.entries.nodes.len() as u32);
            self.entries.nodes.push(node);
            let is_repeat = *used > 0 && priority == EntryPriority::Value;
            self.priorities.push(if is_repeat { EntryPriority::Extra } else { priority });
        }
        self.used.push(node);
        *used += 1;
        entries[*used - 1]
    }

    /// Sorts the entries that have no fixed position from common to rare.
    fn finish(self, scale: &mut ValueScale) -> OwnerEntries {
        let EntryBuilder { entries: OwnerEntries { nodes, starts, mut cells }, priorities, .. } =
            self;
        let counted = nodes.iter().zip(&priorities).filter(|(_, p)| **p != EntryPriority::Extra);
        scale.domain.calibrate(counted.map(|(node, _)| *node));
        let mut order: Vec<u32> = (0..nodes.len() as u32).collect();
        for event in starts.windows(2) {
            order[event[0] as usize..event[1] as usize].sort_by_key(|entry| {
                let (priority, node) = (priorities[*entry as usize], nodes[*entry as usize]);
                // Shares are not negative, so their bits have the same order.
                let rarity = std::cmp::Reverse(scale.domain.share(node).to_bits());
                (priority, (priority != EntryPriority::Fixed).then_some((rarity, node)))
            });
        }
        let mut moved = vec![0; order.len()];
        (0..).zip(&order).for_each(|(to, from)| moved[*from as usize] = to);
        for entry in cells.iter_mut().flatten().filter(|entry| **entry != NONE) {
            *entry = moved[*entry as usize];
        }
        OwnerEntries {
            nodes: order.iter().map(|entry| nodes[*entry as usize]).collect(),
            starts,
            cells,
        }
    }
}

/// A table, and one of its observed columns.
pub(super) type ColumnRef = (usize, usize);
