//! Compares the figures of a new answer with a recipient's [history](crate::told).

use std::collections::BTreeMap;
use std::sync::OnceLock;

use medveil_anonymity::sketch::Sketch;

use crate::people::People;
use crate::query::Query;
use crate::reserved::{Exposure, RESERVED};
use crate::rules::Rules;
use crate::span::{self, Basis, Diagonal, Origin, Span};
use crate::told::{StoredSketch, Told};

/// The marks of a group in the history. Every one has the first; see [`Nearness`] for the next two.
pub(crate) const EARLIER: u8 = 1;
pub(crate) const FRAGILE: u8 = 2;
pub(crate) const FOREIGN: u8 = 4;
/// Its answer is under review, so the recipient may or may not get it.
pub(crate) const HELD: u8 = 8;
/// Hosted scripts can count its patients, but perhaps none has.
pub(crate) const HOSTED: u8 = 16;
/// The recipient may lack a figure about such a group, so an equal one is no repetition.
const UNCERTAIN: u8 = HELD | HOSTED;

/// How many versions of a figure, each with its own cell-key noise, a recipient can average.
const MAX_VERSIONS: usize = 24;
/// The name under which the models of studies are counted. No column has it.
const STUDY: &str = "\u{1}study";

/// The earlier groups in which one thing was counted or measured.
#[derive(Clone, Default)]
pub(crate) struct Groups {
    pub(crate) all: Vec<Earlier>,
    span: OnceLock<Span>,
}

#[derive(Clone)]
pub(crate) struct Earlier {
    pub(crate) patients: u64,
    pub(crate) sketch: StoredSketch,
    pub(crate) origin: Origin,
}

/// How near a hospital's part of a figure is to what was told. Only earlier groups count that have
/// patients in common with it, and differ from it by too few.
#[derive(Default)]
pub(crate) struct Nearness {
    /// It differs by at least so many patients from all that the same hospitals have told.
    pub(crate) distance: u64,
    /// The same for single groups, without their sums and differences.
    pub(crate) direct_distance: u64,
    /// It differs from such a group at all.
    pub(crate) is_near: bool,
    /// Such a group is part of a figure to which some hospital added too few patients.
    pub(crate) is_fragile: bool,
    /// Such a group is part of a figure over other hospitals.
    pub(crate) is_foreign: bool,
    /// Its patients' shares have not been told so, but nearly so.
    pub(crate) has_other_shares: bool,
    /// The recipient has had a figure about exactly these patients.
    is_repeat: bool,
    /// Identifies the earlier figures of which it is exactly a sum and difference.
    pub(crate) combination: Option<u64>,
    /// The patients left over when earlier groups and other cells of its answer are subtracted.
    pub(crate) remainder: u64,
    /// Whether that takes an earlier group, or a cell that the table's own checks do not see.
    pub(crate) uses_history: bool,
    /// Identifies the groups and cells that were subtracted.
    pub(crate) subtracted: u64,
    /// Whether it is no sum of the cells before it in its own answer.
    pub(crate) adds_to_answer: bool,
    /// Whether the groups and cells before it already single out a few of this hospital's patients.
    pub(crate) follows_small: bool,
    pub(crate) exposure: Exposure,
}

impl Nearness {
    /// Whether a figure of one hospital would reveal fewer than `fewest` patients.
    pub(crate) fn tells(&self, fewest: u64) -> bool {
        let isolates = self.uses_history && (1..fewest).contains(&self.remainder);
        let is_new = !self.is_repeat || self.has_other_shares;
        let exposes = self.exposure == Exposure::New;
        is_new && (self.is_near || isolates || exposes) || self.is_fragile && self.is_foreign
    }
}

/// The entry of the history for a figure with cell-key noise. `id` identifies the noise.
pub(crate) fn noisy_entry(measured: &str, people: &People, id: u64) -> (String, People) {
    (format!("\0noisy {measured}\0{id:016x}"), People { shares: None, ..people.clone() })
}

/// The [`noisy_entry`] of a model with these patients. The models of a study are approved as a
/// list, so together they are one version.
pub(crate) fn noisy_model(query: &Query, people: &People, id: u64) -> (String, People) {
    match query.study {
        Some(study) => noisy_entry(STUDY, people, study),
        None => noisy_entry("", people, id),
    }
}

impl Told {
    /// Adds the figures of a part of an answer in memory, so that later parts are compared with it.
    pub(crate) fn remember(&mut self, figures: &[(String, People)]) {
        for (measured, people) in figures {
            let shares = people.shares.iter().map(|(name, sketch)| (name, sketch));
            for (name, sketch) in shares.chain([(measured, &people.sketch)]) {
                let groups = self.groups.entry(name.clone()).or_default();
                let origin = Origin { marks: EARLIER, id: 0 };
                let is_same = |known: &Earlier| {
                    (known.patients, known.origin) == (people.count, origin)
                        && *known.sketch == *sketch
                };
                if !groups.all.iter().any(is_same) {
                    let sketch = sketch.clone().into();
                    groups.all.push(Earlier { patients: people.count, sketch, origin });
                    groups.span.take();
                }
            }
        }
    }

    /// For each figure of one hospital's answer, whether the history forbids it.
    pub(crate) fn forbids(&self, figures: &[(String, People)], rules: Rules) -> Vec<bool> {
        if rules.is_noisy() {
            return figures.iter().map(|entry| self.is_exhausted(entry, rules)).collect();
        }
        self.compare(figures, &[], rules).iter().map(|near| near.tells(rules.fewest)).collect()
    }

    /// Compares each exact figure with the history, and with the figures before it.
    /// `ids` identify the figures of a joint job.
    pub(crate) fn compare(
        &self,
        figures: &[(String, People)],
        ids: &[u64],
        rules: Rules,
    ) -> Vec<Nearness> {
        let (mut spans, mut all) = (BTreeMap::new(), Vec::new());
        let no_groups =
            figures.iter().any(|(_, people)| people.cuts_own_answer).then(Groups::default);
        for ((measured, people), exposure) in figures.iter().zip(self.exposures(figures)) {
            let mut near = self.nearness(measured, people, rules.fewest);
            if rules.round == 1 {
                near.exposure = exposure;
            }
            // A sum of many rounded counts gives no exact one.
            let is_exact = rules.round == 1 || !measured.is_empty();
            let groups =
                self.groups.get(measured).or(no_groups.as_ref().filter(|_| measured.is_empty()));
            if let Some(groups) = groups.filter(|_| is_exact && measured != RESERVED) {
                let (span, own, diagonal) = spans.entry(measured).or_insert_with(|| {
                    (groups.span().clone(), Basis::default(), Diagonal::default())
                });
                let (mut remainder, mut origin) = span.nearest(&people.sketch, Sketch::persons);
                // In a joint job, each hospital would find some other few of its own patients.
                if ids.is_empty()
                    && remainder >= rules.fewest
                    && let Some(found) =
                        diagonal.small_remainder(span, &people.sketch, rules.fewest)
                {
                    (remainder, origin.marks) = found;
                }
                near.remainder = remainder.min(people.count);
                near.uses_history =
                    (origin.marks != 0 || people.cuts_own_answer) && remainder < people.count;
                (near.subtracted, near.follows_small) = (origin.id, span.has_small(rules.fewest));
                near.adds_to_answer = own.insert(&people.sketch);
                let id = ids.get(all.len()).copied().unwrap_or(0);
                span.insert(&people.sketch, Origin { marks: 0, id });
            }
            all.push(near);
        }
        all
    }

    /// Whether this very figure over several hospitals has been told.
    pub(crate) fn has(&self, measured: &str, id: u64) -> bool {
        self.delivered(measured).any(|earlier| earlier.origin.id == id)
    }

    /// Compares the patients of a figure, and their shares, with the earlier ones.
    pub(crate) fn nearness(&self, measured: &str, people: &People, fewest: u64) -> Nearness {
        let count = people.count;
        let mut found = Nearness::default();
        (found.distance, found.direct_distance, found.remainder) = (count, count, count);
        if measured == RESERVED {
            // Its count is not told, so it may be small or near another.
            found.distance = fewest;
            found.is_repeat = self.delivered(RESERVED).any(|cell| *cell.sketch == people.sketch);
            return found;
        }
        let shares = people.shares.iter().map(|(name, sketch)| (name.as_str(), sketch, true));
        for (name, sketch, is_shares) in shares.chain([(measured, &people.sketch, false)]) {
            let Some(groups) = self.groups.get(name) else { continue };
            let mut near = groups.near(count, sketch, fewest);
            found.direct_distance = near.iter().fold(found.direct_distance, |a, b| a.min(b.0));
            let is_same = |(distance, marks): &(u64, u8)| *distance == 0 && marks & UNCERTAIN == 0;
            let is_repeat = near.iter().any(is_same);
            if !is_repeat {
                let size = if is_shares { Sketch::persons_with_digests } else { Sketch::persons };
                let (distance, Origin { marks, id }) = groups.span().nearest(sketch, size);
                if count >= fewest && distance < fewest && marks != 0 {
                    near.push((distance, marks));
                }
                if !is_shares && distance == 0 && marks & (UNCERTAIN | FOREIGN) == 0 {
                    found.combination = Some(id);
                }
            }
            if is_shares {
                found.has_other_shares = !near.is_empty() && !near.iter().any(is_same);
            } else {
                found.is_repeat = is_repeat;
            }
            for (distance, marks) in near {
                found.is_near |= distance > 0 || marks & HELD != 0 && !is_repeat;
                found.is_fragile |= marks & FRAGILE != 0;
                found.is_foreign |= marks & FOREIGN != 0;
                if marks & FOREIGN == 0 {
                    found.distance = found.distance.min(distance);
                }
            }
        }
        found
    }

    /// Whether a [`noisy_entry`] would be one version too many. Equal and nearly equal sets count
    /// alike, so that the verdict does not tell them apart.
    fn is_exhausted(&self, (name, people): &(String, People), rules: Rules) -> bool {
        let prefix = name.trim_end_matches(|digit: char| digit.is_ascii_hexdigit());
        let reach = (people.count / 4).min(rules.fewest);
        let is_near = |earlier: &&Earlier| {
            earlier.patients.abs_diff(people.count) <= reach
                && earlier.sketch.difference(&people.sketch) as u64 <= reach
        };
        let versions = self.groups.range(prefix.to_owned()..);
        let versions = versions.take_while(|(name, _)| name.starts_with(prefix));
        if prefix.contains(STUDY) {
            let near =
                versions.filter(|(_, groups)| groups.all.iter().any(|group| is_near(&group)));
            return near.count() >= MAX_VERSIONS && !self.delivered(name).any(|own| is_near(&own));
        }
        self.delivered(name).next().is_none()
            && versions.flat_map(|(_, groups)| &groups.all).filter(is_near).count() >= MAX_VERSIONS
    }

    fn delivered(&self, name: &str) -> impl Iterator<Item = &Earlier> {
        let all = self.groups.get(name).into_iter().flat_map(|groups| &groups.all);
        all.filter(|earlier| earlier.origin.marks & UNCERTAIN == 0)
    }
}

impl Groups {
    /// The distance and the marks of each group that differs from a sketch by too few patients.
    fn near(&self, patients: u64, sketch: &Sketch, fewest: u64) -> Vec<(u64, u8)> {
        let may_be_near = |earlier: &&Earlier| {
            earlier.patients.abs_diff(patients) < fewest
                && (earlier.patients.min(patients) >= fewest || earlier.sketch.meets(sketch))
        };
        let distance =
            |earlier: &Earlier| (earlier.sketch.difference(sketch) as u64, earlier.origin.marks);
        let all = self.all.iter().filter(may_be_near).map(distance);
        all.filter(|(distance, _)| *distance < fewest).collect()
    }

    /// The sums of the largest groups.
    pub(crate) fn span(&self) -> &Span {
        self.span.get_or_init(|| {
            let mut all: Vec<_> = self
                .all
                .iter()
                .map(|group| (group.patients, &*group.sketch, group.origin))
                .collect();
            all.sort_by(|a, b| (b.0, &b.1.0, a.2).cmp(&(a.0, &a.1.0, b.2)));
            all.dedup_by(|again, first| {
                let is_same = again.1 == first.1;
                first.2.marks |= if is_same { again.2.marks & !HELD } else { 0 };
                is_same
            });
            all.truncate(span::MOST);
            // In this order all hospitals choose the same basis, and held groups are a last resort.
            all.sort_by_key(|(_, _, origin)| (origin.marks & (HELD | FOREIGN), origin.id));
            let mut span = Span::default();
            all.into_iter().for_each(|(_, sketch, origin)| span.insert(sketch, origin));
            span
        })
    }
}
