//! The labels of a table. The run states which columns it has recoded, but the plan and the
//! dictionary decide what each of them may then hold.

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::{is_missing, same_header};
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Knowledge, Knows, Privacy};
use medveil_schema::{ColumnRoles, Role};
use medveil_treatment::TableTreatment;
use medveil_treatment::labels::{
    VisitPart, describes_visit, family_of_kind, is_public_content, rank, stay,
};

use super::bands::Bands;
use super::variable::{Labelled, Variable};
use crate::Terms;
use crate::drifts::Move;
use crate::proof::Standing;

/// Judges the labels in the rows of one table.
pub(crate) struct RowLabels<'a> {
    /// `None` for a column that must leave as its rule releases it.
    columns: Vec<Option<RecodedColumn<'a>>>,
    /// The admission date, and the discharge date that was recoded.
    stay: Option<(usize, usize)>,
    stay_bands: Bands<'a>,
    order: Order,
}

struct RecodedColumn<'a> {
    variable: Variable<'a>,
    part: Part,
    /// Whether it has shifted dates that move with a recoded stay.
    may_move: bool,
}

/// What a recoded column may hold besides hidden cells.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Attribute,
    Discharge,
    Length,
    /// The number of an entry in a list that has lost others.
    Rank,
    /// The mark of an entry that is omitted.
    Detail,
    /// At most the day of discharge or the length of the stay, if it has repeated that.
    Other,
}

/// The parts of all columns, by the plan and the dictionary.
struct Parts<'a> {
    table: &'a TableTreatment,
    privacy: &'a Privacy,
    knowledge: Option<Knowledge>,
    roles: Vec<ColumnRoles>,
    /// The shifted dates of events.
    dates: Vec<usize>,
}

impl<'a> RowLabels<'a> {
    /// `is_listed` tells the columns that the run has recoded. `None` if the plan allows no labels.
    pub(crate) fn new(
        terms: &Terms<'a>,
        file: &str,
        table: &TableTreatment,
        is_listed: &dyn Fn(usize) -> bool,
    ) -> Option<Self> {
        let privacy = terms.plan.privacy.as_ref().filter(|own| own.asks() && own.searches())?;
        let parts = Parts::new(terms, table, privacy);
        let stay = parts.stay(is_listed);
        let entries = table.model.as_ref().map(|model| &model.table);

        let column = |at: usize| {
            let finding = &table.columns[at].finding;
            let mut variable = Variable::new(terms, Some(file), &finding.name, finding.kind);
            variable.is_demographic = parts.is_demographic(at);
            variable.is_required = table.is_required(at);
            if !table.columns[at].released() || !is_listed(at) && variable.category.is_none() {
                return None;
            }
            let may_move = parts.knows_stay() && parts.dates.contains(&at);
            Some(RecodedColumn { variable, part: parts.part(at, stay.is_some()), may_move })
        };
        let bands = terms.run().into_iter().flat_map(|run| &run.bands);
        Some(RowLabels {
            columns: (0..table.columns.len()).map(column).collect(),
            stay,
            stay_bands: Bands::new(
                bands.filter(|own| own.is_stay && own.table.as_deref() == Some(file)),
            ),
            order: entries.and_then(|table| table.date_order).unwrap_or(Order::Undeclared),
        })
    }

    pub(crate) fn is_recoded(&self, at: usize) -> bool {
        self.columns[at].is_some()
    }

    /// Whether a column's label is a patient's trait, which an earlier delivery may have fixed.
    pub(crate) fn is_attribute(&self, at: usize) -> bool {
        self.columns[at].as_ref().is_some_and(|column| column.part == Part::Attribute)
    }

    pub(crate) fn is_demographic(&self, at: usize) -> bool {
        self.columns[at].as_ref().is_some_and(|column| column.variable.is_demographic)
    }

    /// Judges a label by its own value. Equal cells of a column get equal results.
    pub(crate) fn judge_alone(&self, at: usize, cell: Labelled<'_>) -> Option<Standing> {
        let RecodedColumn { variable, part, .. } = self.columns[at].as_ref()?;
        match part {
            _ if variable.is_hidden(cell.label) => Some(Standing::Proved),
            Part::Attribute => variable.judge(cell),
            Part::Rank => rank(cell.label).map(|_| Standing::Stated),
            Part::Detail => is_missing(cell.label).then_some(Standing::Proved),
            _ => {
                let category = variable.category.as_ref()?.label(cell.raw)?;
                (category == cell.label).then_some(Standing::Proved)
            }
        }
    }

    /// Judges a label that its own value does not explain, by the other cells of its row.
    pub(crate) fn judge_in_row(&self, at: usize, row: &[Labelled<'_>]) -> Option<Standing> {
        let column = self.columns[at].as_ref()?;
        let by_part = match column.part {
            Part::Discharge | Part::Length => self.judge_stay(at, column.part, row),
            Part::Attribute => self.judge_companion(at, column, row),
            _ => None,
        };
        by_part.or_else(|| self.echoes_stay(at, row).then_some(Standing::Stated))
    }

    /// How a date has moved, if recoded stays can explain its label.
    pub(crate) fn move_of(&self, at: usize, row: &[Labelled<'_>]) -> Option<Move> {
        // A discharge follows its admission. Without one, it moves like any other date.
        let ends_stay = self.stay.is_some_and(|(start, end)| {
            end == at && self.days(row[start].label, row[end].value).is_some()
        });
        self.columns[at].as_ref().filter(|column| column.may_move && !ends_stay)?;
        Move::of(self.order, row[at])
    }

    pub(crate) fn has_stays(&self) -> bool {
        self.stay.is_some()
    }

    /// The days by which the length of a row's stay has changed; `None` if it is hidden.
    pub(crate) fn change_of_stay(&self, row: &[Labelled<'_>]) -> Option<u32> {
        let Some((start, end)) = self.stay else { return Some(0) };
        let (start, end) = (row[start], row[end]);
        let Some(actual) = self.days(start.value, end.value) else { return Some(0) };
        Some(self.days(start.label, end.label)?.abs_diff(actual))
    }

    fn days(&self, start: &str, end: &str) -> Option<i32> {
        Some(stay::read(Some(self.order), start, end)?.0)
    }

    /// The name of a diagnosis carries the label of its code.
    fn judge_companion(
        &self,
        at: usize,
        column: &RecodedColumn<'_>,
        row: &[Labelled<'_>],
    ) -> Option<Standing> {
        let family =
            family_of_kind(column.variable.kind?).filter(|_| !is_missing(row[at].value))?;
        let others = self.columns.iter().zip(row).filter(|(_, cell)| cell.label == row[at].label);
        let judgements = others.filter_map(|(other, cell)| {
            let other = &other.as_ref()?.variable;
            (family_of_kind(other.kind?)? == family).then(|| other.judge(*cell))?
        });
        judgements.min()
    }

    /// Whether a cell has repeated the stay, and its label repeats the recoded stay.
    fn echoes_stay(&self, at: usize, row: &[Labelled<'_>]) -> bool {
        let Some((start, end)) = self.stay.filter(|(start, end)| ![start, end].contains(&&at))
        else {
            return false;
        };
        let (order, has_no_dates) = (Some(self.order), row[start].label.is_empty());

        // Where the dates were removed, only the label tells the recoded length.
        let days = match stay::read(order, row[start].label, row[end].label) {
            Some((days, _)) => Some(days),
            None if has_no_dates => row[at].label.parse().ok(),
            None => None,
        };

        // Earlier stays move the admission, and a repeated discharge with it.
        let is_date = self.days(row[start].value, row[at].value).is_some();
        let drift = self.days(row[start].value, row[start].label).filter(|_| is_date).unwrap_or(0);
        stay::echo(order, [start, end, at].map(|at| row[at].value), days.map(|days| days + drift))
            .is_some_and(|echo| echo == row[at].label || has_no_dates && days.is_some())
    }

    /// All columns of a stay tell one length, whose band has the true one. A visit without a night
    /// never gains one.
    fn judge_stay(&self, at: usize, part: Part, row: &[Labelled<'_>]) -> Option<Standing> {
        let (start, end) = self.stay?;
        let actual = self.days(row[start].value, row[end].value);
        let recoded = self.days(row[start].label, row[end].label);

        let told = match part {
            Part::Length => row[at].label.parse::<f64>().ok()?.round() as i32,
            _ => self.days(row[start].label, row[at].label)?,
        };
        let agrees = recoded
            .map_or(part == Part::Length && row[start].label.is_empty(), |days| days == told);
        // A stay that ends before it begins in the source too may end on its true day by chance.
        let is_unshifted =
            row[at].label == row[at].raw && told < 0 && actual.is_none_or(|days| days >= 0);
        if !agrees || is_unshifted || part == Part::Discharge && told != 0 && actual? == 0 {
            return None;
        }

        let is_in_band =
            |actual: i32| self.stay_bands.contain(&told.to_string(), &actual.to_string());
        match actual {
            Some(actual) if actual == told || is_in_band(actual) => Some(Standing::Proved),
            // A required date that is hidden shows a stay without a night.
            Some(_) if !self.stay_bands.is_empty() && told != 0 => None,
            _ => Some(Standing::Stated),
        }
    }
}

impl<'a> Parts<'a> {
    fn new(terms: &Terms<'_>, table: &'a TableTreatment, privacy: &'a Privacy) -> Self {
        let by_header = table
            .columns
            .iter()
            .map(|column| ColumnRoles::for_header(&column.finding.name, column.finding.kind, true));
        let is_shifted_event = |at: &usize| {
            let column = &table.columns[*at];
            column.finding.kind == Some(Kind::EventDate) && column.change() == Change::Shifted
        };
        Parts {
            table,
            privacy,
            knowledge: terms.plan.recodes_locally().then(|| Knowledge::assumed_by(terms.plan)),
            roles: match &table.model {
                Some(model) => ColumnRoles::for_table(&model.table, true),
                None => by_header.collect(),
            },
            dates: (0..table.columns.len()).filter(is_shifted_event).collect(),
        }
    }

    fn knows_stay(&self) -> bool {
        self.knowledge == Some(Knowledge::OneVisit)
    }

    fn stay(&self, is_listed: &dyn Fn(usize) -> bool) -> Option<(usize, usize)> {
        let (ends, others): (Vec<usize>, Vec<usize>) =
            self.dates.iter().partition(|at| self.roles[**at].ends_stay(true));
        let start = others.into_iter().find(|at| self.roles[*at].has(Role::StayStart));
        start.zip(ends.into_iter().find(|at| self.knows_stay() && is_listed(*at)))
    }

    fn is_demographic(&self, at: usize) -> bool {
        let entry = self.table.model.as_ref().map(|model| &model.table.columns[at]);
        self.privacy.quasi_identifiers.is_empty()
            && entry.is_some_and(|entry| entry.is_demographic())
    }

    fn part(&self, at: usize, has_stay: bool) -> Part {
        let roles = &self.roles[at];
        if self.is_quasi_identifier(at) || self.is_also_known(at) {
            return Part::Attribute;
        }
        if has_stay && self.dates.contains(&at) && roles.ends_stay(true) {
            return Part::Discharge;
        }
        if has_stay && roles.has(Role::StayLength) {
            return Part::Length;
        }

        let columns = self.table.columns.iter().zip(&self.roles);
        let coded = columns.filter(|(own, _)| own.finding.kind.and_then(family_of_kind).is_some());
        let coded = Vec::from_iter(coded.map(|(_, roles)| roles));
        match VisitPart::of(roles, &coded, self.dates.len()).filter(|_| self.knows_stay()) {
            Some(VisitPart::Quantity) => Part::Attribute,
            Some(VisitPart::Rank) if roles.has(Role::Rank) => Part::Rank,
            Some(VisitPart::Detail) => Part::Detail,
            Some(VisitPart::Rank) | None => Part::Other,
        }
    }

    /// Whether a column is a quasi-identifier, or repeats one that the plan names.
    fn is_quasi_identifier(&self, at: usize) -> bool {
        let (column, named) = (&self.table.columns[at], &self.privacy.quasi_identifiers);
        if named.is_empty() {
            return column.finding.kind.is_some_and(|kind| match (kind, column.change()) {
                (Kind::EventDate, Change::Shifted) => false,
                (Kind::Amount, Change::Coarser) if self.knowledge.is_some() => false,
                _ => self.privacy.knows.unwrap_or(Knows::Demographics).of(kind),
            });
        }

        let twin = match column.finding.kind {
            Some(Kind::Age) => Some(Kind::BirthDate),
            Some(Kind::BirthDate) => Some(Kind::Age),
            Some(Kind::Diagnosis) => Some(Kind::DiagnosisCode),
            Some(Kind::DiagnosisCode) => Some(Kind::Diagnosis),
            _ => None,
        };
        let findings = self.table.columns.iter().map(|other| &other.finding);
        let mut alike =
            findings.filter(|other| twin.is_some() && other.kind == twin).chain([&column.finding]);
        alike.any(|finding| named.iter().any(|name| same_header(name, &finding.name)))
    }

    /// Whether the recipient is assumed to know a column whose kind is no quasi-identifier.
    fn is_also_known(&self, at: usize) -> bool {
        let column = &self.table.columns[at];
        let kind = column.finding.kind;
        self.is_demographic(at)
            || match self.knowledge {
                Some(Knowledge::OneVisit) => {
                    kind == Some(Kind::Amount) || describes_visit(&self.roles[at], kind)
                }
                Some(Knowledge::Everything) => is_public_content(kind, column.change()),
                _ => false,
            }
    }
}
