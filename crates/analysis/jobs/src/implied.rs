//! The table of counts that a model implies.
//!
//! A survival analysis prints the events of each curve, and the coefficients of a yes-or-no outcome
//! give its counts in each group. These cells are compared with the history, and enter it, under
//! the same name as those of a table. So neither kind of answer shows what the other has hidden.

use crate::observations::{Names, Observations};
use crate::people::{People, Share};
use crate::question::{Kind, Question};
use crate::rules::Rules;

/// Whether the answer to a model gives exact counts of its outcome.
pub(crate) fn has_cells(question: &Question, rules: Rules) -> bool {
    question.is_yes_or_no() && !rules.is_noisy()
}

/// The number of [`cells`].
pub(crate) fn count(question: &Question, names: &Names) -> usize {
    2 * (1 + columns(question, names).map(Vec::len).sum::<usize>())
}

/// The patients without and with the outcome: among all, then in each group.
pub(crate) fn cells(
    question: &Question,
    data: &Observations,
    names: &Names,
) -> Vec<(String, People)> {
    let mut cells = split(data, 1, std::iter::repeat(0));
    for (column, groups) in columns(question, names).enumerate() {
        cells.extend(split(data, groups.len(), data.places(column, names)));
    }
    cells.into_iter().map(|people| (String::new(), people)).collect()
}

/// The columns in whose groups the outcome is counted. A hazard ratio gives no count.
fn columns<'a>(
    question: &Question,
    names: &'a Names,
) -> impl Iterator<Item = &'a Vec<Option<String>>> {
    names.iter().take(if question.kind == Kind::Survival { question.by.len() } else { names.len() })
}

/// Splits `count` groups by the outcome, given the group of each observation.
fn split(data: &Observations, count: usize, groups: impl Iterator<Item = usize>) -> Vec<People> {
    let mut cells = vec![data.empty_cell(); 2 * count];
    let mut places =
        groups.zip(&data.outcomes).map(|(group, outcome)| 2 * group + usize::from(*outcome == 1.0));
    let mut own = Vec::new();
    for records in data.selection.by_patient() {
        own.clear();
        own.extend(places.by_ref().take(records.len()));
        own.sort_unstable();
        for same in own.chunk_by(|one, other| one == other) {
            let share = same.iter().fold(Share::default(), |share, _| share.and(Share::RECORD));
            data.selection.add(&mut cells[same[0]], records[0].0, share);
        }
    }
    cells
}
