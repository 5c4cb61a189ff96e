//! The labels that are true of a patient, and what each of them loses.

use std::rc::Rc;

/// One trait of a label: a number, the id of a category, or [`HIDDEN`].
pub(crate) type Mark = i64;

/// A missing value, which covers everybody.
pub(crate) const HIDDEN: Mark = Mark::MIN;

/// One trait of a patient.
#[derive(Clone, Default)]
pub(crate) struct TraitValue {
    /// The categories that contain the value, each with its loss. The finest comes first.
    pub(crate) categories: Rc<[(Mark, f64)]>,
    pub(crate) number: Option<Tolerance>,
    /// The loss for each squared step between a number and its label.
    pub(crate) step_loss: f64,
    pub(crate) hidden_loss: f64,
}

/// A number, and the range of labels that may stand for it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tolerance {
    pub(crate) high: Mark,
    pub(crate) low: Mark,
    pub(crate) value: Mark,
}

pub(crate) type Patient = Vec<TraitValue>;

/// The labels that patients may join, each with its number.
pub(crate) struct OpenLabels(Vec<(Vec<Mark>, usize)>);

impl TraitValue {
    /// `None` if the mark would be false.
    fn loss(&self, mark: Mark) -> Option<f64> {
        if mark == HIDDEN {
            return Some(self.hidden_loss);
        }
        let Some(Tolerance { low, high, value }) = self.number else {
            return self.categories.iter().find(|(own, _)| *own == mark).map(|(_, loss)| *loss);
        };
        let distance = (mark - value) as f64;
        (low <= mark && mark <= high).then_some(self.step_loss * distance * distance)
    }
}

impl Tolerance {
    /// The label of a class: the number that all members accept and that is closest to their mean,
    /// which keeps regression slopes nearly unbiased. `None` if there is no such number.
    pub(crate) fn common(members: impl Iterator<Item = Option<Tolerance>>) -> Option<Mark> {
        let (mut low, mut high) = (Mark::MIN, Mark::MAX);
        let (mut sum, mut count) = (0.0, 0.0);
        for member in members {
            let member = member?;
            (low, high) = (low.max(member.low), high.min(member.high));
            (sum, count) = (sum + member.value as f64, count + 1.0);
        }
        let mean = f64::round_ties_even(sum / count) as Mark;
        (count > 0.0 && low <= high).then(|| mean.clamp(low, high))
    }
}

/// What the `members` lose under the finest label that covers them all.
pub(crate) fn class_loss(patients: &[Patient], members: &[usize]) -> f64 {
    let Some(first) = members.first() else { return 0.0 };
    let mut sum = 0.0;
    for (at, own) in patients[*first].iter().enumerate() {
        let loss = match own.number {
            Some(_) => Tolerance::common(members.iter().map(|member| patients[*member][at].number))
                .and_then(|mark| trait_loss(patients, members, at, mark)),
            None => own.categories.iter().find_map(|own| trait_loss(patients, members, at, own.0)),
        };
        sum += loss.or_else(|| trait_loss(patients, members, at, HIDDEN)).unwrap_or(0.0);
    }
    sum
}

fn trait_loss(patients: &[Patient], members: &[usize], at: usize, mark: Mark) -> Option<f64> {
    let mut sum = 0.0;
    for member in members {
        sum += patients[*member][at].loss(mark)?;
    }
    Some(sum)
}

impl OpenLabels {
    pub(crate) fn new(labels: impl Iterator<Item = Vec<Mark>>) -> OpenLabels {
        let mut labels: Vec<_> = labels.zip(0..).collect();
        labels.sort_unstable();
        OpenLabels(labels)
    }

    /// The number of the label that covers a patient with the least loss, and that loss.
    pub(crate) fn best(&self, patient: &Patient) -> Option<(usize, f64)> {
        let mut best = None;
        search(&self.0, patient, (0, 0.0), &mut best);
        best
    }
}

/// Walks sorted labels like a trie. They agree in the traits before `depth`, which lose `loss`.
fn search(
    mut labels: &[(Vec<Mark>, usize)],
    patient: &Patient,
    (depth, loss): (usize, f64),
    best: &mut Option<(usize, f64)>,
) {
    while let Some((label, number)) = labels.first()
        && best.is_none_or(|(_, least)| loss < least)
    {
        let Some(value) = patient.get(depth) else {
            *best = Some((*number, loss));
            return;
        };
        let length = labels.partition_point(|(other, _)| other[depth] == label[depth]);
        if let Some(more) = value.loss(label[depth]) {
            search(&labels[..length], patient, (depth + 1, loss + more), best);
        }
        labels = &labels[length..];
    }
}
