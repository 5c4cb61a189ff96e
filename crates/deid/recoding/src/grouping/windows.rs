//! Cuts a group of patients into windows of ages, within which any class has a true label.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::bands::life::{ADULT_REACH, Years};

/// The sizes of a window.
#[derive(Clone, Copy)]
pub(crate) struct Sizes {
    pub(crate) wanted: usize,
    pub(crate) least: usize,
}

/// Patients with the same labels to choose from, as the last and the first of those.
type Run = ((i64, i64), Vec<u32>);

/// The windows, and a last group of those who fit none and so lose the value. Each part is sorted
/// and meets `accepts`, provided that the whole group does.
pub(crate) fn cut(
    group: &[u32],
    labels: impl Fn(u32) -> Option<Years>,
    sizes: Sizes,
    accepts: impl Fn(&[u32]) -> bool,
) -> Vec<Vec<u32>> {
    let (mut runs, mut rest) = (BTreeMap::<_, Vec<u32>>::new(), Vec::new());
    for &patient in group {
        match labels(patient) {
            Some([first, last]) => runs.entry((last, first)).or_default().push(patient),
            None => rest.push(patient),
        }
    }
    let runs = Vec::from_iter(runs);
    let ends = best_ends(&runs, sizes);

    let (mut windows, mut start) = (Vec::new(), 0);
    while let Some(((label, _), _)) = runs.get(start) {
        let mut window = Vec::new();
        for ((_, first), patients) in &runs[start..ends[start]] {
            if first <= label { window.extend(patients) } else { rest.extend(patients) }
        }
        window.sort_unstable();
        if accepts(&window) {
            windows.push(window)
        } else {
            rest.extend(window)
        }
        start = ends[start];
    }

    // A missing value must be shared too, or it would mark the patient as an outlier.
    rest.sort_unstable();
    while !rest.is_empty() && !accepts(&rest) && !windows.is_empty() {
        windows.sort_by_key(|window| Reverse(window.len()));
        if rest.len() < sizes.least && accepts(&windows[0][1..]) {
            rest.push(windows[0].remove(0));
        } else {
            rest.extend(windows.pop().into_iter().flatten());
        }
        rest.sort_unstable();
    }
    windows.extend((!rest.is_empty()).then_some(rest));
    windows
}

/// For each run, the end of the best window that begins with it. Dynamic programming leaves out
/// the fewest patients, and then prefers few windows of even size.
fn best_ends(runs: &[Run], sizes: Sizes) -> Vec<usize> {
    let (mut costs, mut ends) = (vec![0.0; runs.len() + 1], vec![0; runs.len()]);
    for (start, ((label, _), own)) in runs.iter().enumerate().rev() {
        (costs[start], ends[start]) = (LEFT_OUT * own.len() as f64 + costs[start + 1], start + 1);
        let (mut inside, mut outside) = (0, 0);
        let near =
            runs[start..].iter().take_while(|((last, _), _)| last - label <= 2 * ADULT_REACH);
        for (end, ((_, first), patients)) in (start + 1..).zip(near) {
            if first <= label {
                inside += patients.len()
            } else {
                outside += patients.len()
            }
            let vacancies = sizes.wanted.saturating_sub(inside);
            let shape = 1.0 + 1.0 / inside as f64 + vacancies as f64;
            let cost = LEFT_OUT * outside as f64 + shape + costs[end];
            if inside >= sizes.least && cost < costs[start] {
                (costs[start], ends[start]) = (cost, end);
            }
        }
    }
    ends
}

/// The cost of a patient who fits no window, relative to that of a window.
const LEFT_OUT: f64 = 100.0;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bands::life::labels_of_age;

    fn parts(ages: &[i64]) -> Vec<Vec<i64>> {
        let group = Vec::from_iter(0..ages.len() as u32);
        let labels = |patient: u32| Some(labels_of_age(ages[patient as usize]));
        let parts = cut(&group, labels, Sizes { wanted: 3, least: 3 }, |part| part.len() >= 3);
        parts.iter().map(|part| part.iter().map(|at| ages[*at as usize]).collect()).collect()
    }

    #[test]
    fn windows_leave_nobody_out_where_that_is_possible() {
        assert_eq!(parts(&[30, 40, 45, 50, 60, 70]), [[30, 40, 45], [50, 60, 70]]);
    }

    #[test]
    fn a_single_infant_is_not_alone_in_losing_the_age() {
        assert_eq!(parts(&[0, 50, 51, 52, 53, 54]), [[52, 53, 54], [0, 50, 51]]);
    }
}
