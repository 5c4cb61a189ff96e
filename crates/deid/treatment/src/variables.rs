//! Variables that are no columns of their file, under a plan.
//!
//! Every pass sees a block with one column for each entry of the dictionary. Only the writers see
//! the file's own columns again.

use std::borrow::Cow;
use std::collections::BTreeSet;

use medveil_columns::{ColumnEncoder, EncodedColumn};
use medveil_deid_core::action::{Change, Output, Site};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::{Match, Plan};
use medveil_deid_core::study::Study;
use medveil_schema::variables::{AgeReading, Place, Shape};
use medveil_schema::{Cells, Column, KnownAs, Table};

use crate::fate::Fate;
use crate::model::TableModel;
use crate::table::{TableTreatment, row_count};

/// How the variables of one table lie in its file.
pub(crate) struct Variables {
    shape: Shape,
    /// The hosts that a rule names. That rule sees their cells whole, and may drop rows by them.
    ruled: BTreeSet<usize>,
}

impl Variables {
    /// `None` for a plain table. It changes the entries so that no variable escapes what the plan,
    /// the dictionary or a grant says about the column in which it stands.
    pub(crate) fn new(plan: &Plan, extract: &Extract, table: &mut Table) -> Option<Variables> {
        let withheld = extract.withheld().get(&table.file);
        let is_withheld =
            |name: &str| withheld.into_iter().flatten().any(|own| same_header(own, name));
        let unasked = unasked_entries(extract, table);
        let mut ruled = BTreeSet::new();
        let mut loses_unit = false;
        for at in 0..table.columns.len() {
            let entry = &table.columns[at];
            loses_unit |= entry.unit.as_deref().is_some_and(is_withheld);
            let Some(place) = &entry.place else { continue };
            let mut is_removed = entry.remove || is_withheld(&entry.name);
            if !entry.follows_host() && !table.is_appended(entry) {
                let hosts = place.hosts().iter().filter_map(|name| table.position(name));
                for (index, host) in hosts.enumerate() {
                    let column = &table.columns[host];
                    // A date that loses its month or day is still of use.
                    is_removed |= index == 0 && (column.remove || is_withheld(&column.name));
                    if has_own_rule(plan, table, column) {
                        ruled.insert(host);
                        is_removed = true;
                    }
                }
            }
            // An item without a kind of its own is a result like the others in its column.
            if let (Place::Item { value, .. }, None) = (place, entry.kind)
                && !entry.follows_host()
                && !entry.is_demographic()
                && !is_removed
                && let Some(host) =
                    table.position(value).filter(|at| table.columns[*at].may_hold_results())
            {
                table.columns[at].kind = table.columns[host].kind;
            }
            table.columns[at].remove = is_removed;
        }
        for at in 0..table.columns.len() {
            if table.date_with_part(&table.columns[at]).is_some() {
                let part = &mut table.columns[at];
                part.kind = None;
                part.known_as = Some(KnownAs::Chart);
                part.roles.clear();
            }
        }

        let forms_classes = plan.privacy.as_ref().is_some_and(|own| own.asks() && own.searches());
        let ages =
            if forms_classes || loses_unit { AgeReading::WholeYears } else { AgeReading::Exact };
        let shape = Shape::new(table, extract.input_name(&table.file), ages)?;
        Some(Variables { shape: shape.with_unasked(&unasked), ruled })
    }
}

impl TableTreatment {
    /// The variables of a block of the file; `None` if they are its columns.
    pub fn read_variables(&self, source: &[EncodedColumn]) -> Option<Vec<EncodedColumn>> {
        let (Variables { shape, ruled }, _) = self.variables()?;
        let block = Block(source);
        let cells = shape.read(&block);
        let mut encoder = ColumnEncoder::default();
        let columns = (0..cells.columns()).map(|at| match source.get(at) {
            Some(column) if ruled.contains(&at) || !cells.differs(at) => column.clone(),
            _ => {
                let (texts, codes) = cells.dictionary(at);
                encoder.encode_coded(&texts, &codes)
            }
        });
        Some(columns.collect())
    }

    /// For each row of `source`, the entries that it loses together with a withheld item.
    pub fn hidden_entries(&self, source: &[EncodedColumn]) -> Vec<Vec<usize>> {
        let Some((variables, _)) = self.variables() else { return Vec::new() };
        variables.shape.hidden_entries(&Block(source))
    }

    /// Puts the `released` text of each variable, by row and entry, back into the columns of
    /// `source`. `put` gets each cell of a [rewritten](Self::is_rewritten) column that changes.
    pub fn write_variables<'a>(
        &self,
        (source, variables): (&[EncodedColumn], &[EncodedColumn]),
        released: &dyn Fn(usize, usize) -> &'a str,
        put: &mut dyn FnMut(usize, usize, &str),
    ) {
        let Some((Variables { shape, .. }, table)) = self.variables() else { return };
        let block = Block(source);

        // A row stays as it is unless a variable takes one of its cells, or the plan changes one.
        let mut is_changed = shape.rearranged_rows(&block);
        for at in shape.touched().iter().copied().filter(|at| self.is_written(*at)) {
            let is_rewritten = table.columns[at].remove || at >= source.len();
            for (row, is_changed) in is_changed.iter_mut().enumerate() {
                *is_changed |= is_rewritten || released(row, at) != variables[at].text(row);
            }
        }

        shape.write_rows(
            &block,
            &mut (0..block.rows()).filter(|row| is_changed[*row]),
            &|row, at| released(row, at),
            &mut |row, at, text| {
                let text = if table.columns[at].remove { "" } else { text };
                if self.is_written(at) && source.get(at).is_none_or(|old| old.text(row) != text) {
                    put(row, at, text);
                }
            },
        );
    }

    /// Whether the release has no cell that holds just the value of this entry.
    pub fn is_indirect(&self, at: usize) -> bool {
        self.is_rewritten(at) || self.columns[at].released() && !self.is_written(at)
    }

    /// Whether any variable is no column of the file.
    pub fn has_variables(&self) -> bool {
        self.variables().is_some()
    }

    /// Whether a variable has no cell in the rows where it is empty. Recoding labels all rows of a
    /// patient, but those labels are never written.
    pub fn is_sparse(&self, at: usize) -> bool {
        let place = self.variables().and_then(|(_, table)| table.columns[at].place.as_ref());
        place.is_some_and(|place| !matches!(place, Place::Date(_) | Place::File))
    }

    /// Whether a variable is the file's name, or a part of it.
    pub fn is_from_file_name(&self, at: usize) -> bool {
        self.variables().is_some_and(|(_, table)| match &table.columns[at].place {
            Some(Place::Part { column, .. }) => {
                table.position(column).is_some_and(|host| host < at && self.is_from_file_name(host))
            }
            place => *place == Some(Place::File),
        })
    }

    /// Whether the released file has a column for this entry.
    pub fn is_written(&self, at: usize) -> bool {
        let has_column = |table: &Table| {
            table.columns[at].place.is_none() || table.is_appended(&table.columns[at])
        };
        self.columns[at].released() && self.variables().is_none_or(|(_, table)| has_column(table))
    }

    /// Whether the cells of a column are put together from variables.
    pub fn is_rewritten(&self, at: usize) -> bool {
        self.variables().is_some_and(|(variables, _)| variables.shape.touched().contains(&at))
    }

    /// Gives the parts of a date the rule of their date, for the receipt and the report.
    pub(crate) fn bind_date_parts(&mut self, study: &Study) {
        let Some(TableModel { table, variables: Some(variables), extract, .. }) = &self.model
        else {
            return;
        };
        let withheld = extract.withheld().get(&table.file);
        for (at, part) in table.columns.iter().enumerate() {
            let Some(date) = table.date_with_part(part) else { continue };
            let is_withheld =
                withheld.into_iter().flatten().any(|own| same_header(own, &part.name));
            if part.remove || is_withheld || variables.ruled.contains(&at) {
                continue;
            }
            let emptied = TableModel::emptied(&Site { study, kind: None, label: &part.name });
            self.columns[at].rule = self.columns[date].rule;
            self.columns[at].fate = match (&self.columns[date].fate, emptied) {
                (Fate::Keep, _) => Fate::Keep,
                // It has no cells of its own, so the transform never runs.
                (&Fate::Apply { action, .. }, Fate::Apply { transform, .. }) => {
                    Fate::Apply { action, output: Output::Same, transform }
                }
                _ => Fate::Drop,
            };
        }
    }

    fn variables(&self) -> Option<(&Variables, &Table)> {
        let model = self.model.as_ref()?;
        Some((model.variables.as_ref()?, &model.table))
    }
}

/// The columns of a block, as a shape reads them.
struct Block<'a>(&'a [EncodedColumn]);

impl Cells for Block<'_> {
    fn rows(&self) -> usize {
        row_count(self.0)
    }

    fn columns(&self) -> usize {
        self.0.len()
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.0[column].text(row)
    }

    fn dictionary(&self, column: usize) -> (Vec<&str>, Cow<'_, [u32]>) {
        (self.0[column].values(), self.0[column].codes().into())
    }
}

/// The entries that the study's list leaves out, except items that a person has removed or given a
/// class of data, which a grant may lack.
fn unasked_entries(extract: &Extract, table: &Table) -> BTreeSet<usize> {
    let unasked = table.columns.iter().enumerate().filter(|(_, entry)| {
        let has_class = entry.data_class.as_ref().is_some_and(|own| !own.is_empty());
        let is_guarded =
            entry.place.is_some() && entry.is_confirmed() && (entry.remove || has_class);
        !is_guarded && !extract.selection().has_column(&table.file, &entry.name)
    });
    unasked.map(|(at, _)| at).collect()
}

/// Whether a rule names a column, and changes it.
fn has_own_rule(plan: &Plan, table: &Table, column: &Column) -> bool {
    let rule = plan.rule_in_table(&table.file, &column.name, column.kind).map(|at| &plan.rules[at]);
    rule.is_some_and(|rule| {
        matches!(rule.matcher, Match::Column(_)) && rule.action.method().change != Change::Kept
    })
}
