//! Keeps a patient's labels the same in all deliveries of a study.
//!
//! Two recodings of one cohort cut across each other, and their overlay leaves patients alone. So a
//! group of patients is formed once. Newcomers join a group that covers them, or form new ones.
//! A column that is added later is recoded within each group.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::{HashMap, HashSet};
use medveil_anonymity::fingerprint::{SEED, both, push_stored, spread};
use medveil_anonymity::partition::{Domain, NONE};
use medveil_deid_core::kind::Kind;

use super::attributes::Attribute;
use super::cohort::patient_key;
use super::finish::LabelledTable;
use super::labels::{TableLabels, UNCHANGED};
use super::observe::{Observations, ObservedColumn};
use super::scale::{LabelForm, POOLED};
use crate::corrections::{REFUTED, is_fixed, refutes_any};
use crate::problem::{RecodingProblem, frozen_origin, is_blank, is_frozen, lets_join};
use crate::register::{
    ClassMember, FrozenLabels, LabelClass, LabelColumn, SharedLabels, ValueDigests,
};
use crate::settings::RecodingSettings;
use crate::solution::RecodingSolution;

const EARLIEST_BIRTH: i32 = 1880;

/// What the recoding of a delivery has found, and the labels that it has given.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Labelling {
    pub labels: SharedLabels,
    /// The newcomers who are too few to hide each other, sorted.
    pub waiting: Vec<u64>,
    pub newcomers: u64,
    pub returning: u64,
    /// The returning patients with a changed value, and those with several.
    pub corrected: u64,
    pub unrecognised: u64,
    /// Whether returning patients got labels for a new fact.
    pub is_refined: bool,
    /// Whether some labels belong to no patient, and so cannot be frozen.
    pub is_partial: bool,
    /// The frozen columns that may be states, because their values have changed.
    pub outdated: BTreeSet<String>,
}

/// The newcomers whom a delivery holds back.
#[derive(Default)]
pub struct Waiting(Vec<u64>);

impl Labelling {
    pub fn waiting_patients(&self) -> Waiting {
        Waiting(self.waiting.clone())
    }

    /// Finds the columns of the tables among the `earlier` labels. Newcomers who are fewer than k
    /// are taken out of the tables, unless they may join earlier groups.
    pub(super) fn begin(
        tables: &mut [Observations],
        earlier: &FrozenLabels,
        settings: &RecodingSettings<'_>,
    ) -> Self {
        let k = settings.least_class();
        let mut labelling = Labelling::default();
        let labels = labelling.labels.to_mut();
        labels.class_size = k as u64;
        labels.columns = locate_columns(tables, earlier);
        labelling.waiting.clone_from(&earlier.held_back);
        for table in tables.iter_mut().filter(|_| !earlier.held_back.is_empty()) {
            for (released, patient) in table.released.iter_mut().zip(&table.patients) {
                *released &= earlier.held_back.binary_search(&patient_key(*patient)).is_err();
            }
        }
        if earlier.is_empty() || lets_join(tables, settings) {
            return labelling;
        }
        let mut newcomers = HashSet::default();
        for table in tables.iter().filter(|table| table.columns.iter().any(is_frozen)) {
            let patients = table.rows().filter_map(|row| table.patient(row));
            newcomers.extend(patients.filter(|patient| earlier.member(*patient).is_none()));
        }
        if newcomers.len() < k {
            for table in tables {
                let rows = table.released.iter_mut().zip(&table.patients);
                rows.for_each(|(released, patient)| *released &= !newcomers.contains(patient));
            }
            labelling.waiting.extend(newcomers.into_iter().map(patient_key));
        }
        labelling
    }

    /// Notes the labels that the `finished` tables give to each patient.
    pub(super) fn record(
        &mut self,
        problem: &RecodingProblem<'_>,
        solution: &RecodingSolution,
        finished: &BTreeMap<String, LabelledTable>,
    ) {
        let (cohort, columns) = (&problem.cohort, self.frozen_columns(problem));
        let intake = problem.settings.frozen().map_or(0, FrozenLabels::next_intake);
        self.waiting.extend(solution.waiting.iter().map(|own| cohort.keys[*own as usize]));
        let mut shown = Vec::new();
        for (at, columns) in columns.iter().enumerate().filter(|(_, own)| !own.is_empty()) {
            let given = finished.get(&problem.tables[at].file).map(|table| &table.labels);
            shown.push(FirstLabels::new(problem, at, columns, given));
        }
        self.labels.to_mut().members.reserve_exact(cohort.keys.len());

        // Patients with the same labels in each table have the same class.
        let (mut classes, mut key) = (HashMap::<Vec<u64>, u32>::default(), Vec::new());
        for patient in (0..cohort.keys.len()).filter(|patient| cohort.is_named(*patient)) {
            if shown.iter().all(|table| table.by_patient[patient] == NONE) {
                continue;
            }
            let earlier = problem.returning.entry(patient);
            let (intake, group) = match earlier {
                Some((_, class)) => (class.intake, class.group),
                None => (intake, new_group(problem, solution, patient, intake)),
            };
            key.clear();
            key.extend([group, earlier.map_or(NONE, |(member, _)| member.class).into()]);
            key.extend(shown.iter().map(|table| u64::from(table.by_patient[patient])));
            let member = self.compare(problem, patient);
            let frozen = self.labels.to_mut();
            if let Some(class) = classes.get(&key) {
                frozen.members.push(ClassMember { class: *class, ..member });
                continue;
            }

            let mut labels = earlier.map(|(_, class)| class.labels.clone()).unwrap_or_default();
            let own = shown.iter().flat_map(|table| table.of_patient(patient));
            labels.extend(own.map(|(position, text)| (*position, (*text).to_owned())));
            // The sort is stable, so an earlier label stays.
            labels.sort_by_key(|(position, _)| *position);
            labels.dedup_by_key(|(position, _)| *position);
            labels.shrink_to_fit();
            let class = frozen.classes.len() as u32;
            classes.insert(key.clone(), class);
            frozen.classes.push(LabelClass { intake, group, labels });
            frozen.members.push(ClassMember { class, ..member });
        }
    }

    /// Adds the patients of another shard.
    pub(super) fn absorb(mut self, mut shard: Labelling) -> Labelling {
        let FrozenLabels { classes, members, mut age_origins, .. } =
            std::mem::take(shard.labels.to_mut());
        self.labels.to_mut().age_origins.append(&mut age_origins);
        self.labels.to_mut().members.reserve_exact(members.len());
        self.labels.to_mut().append(classes, members.into_iter());
        self.waiting.append(&mut shard.waiting);
        self.newcomers += shard.newcomers;
        self.returning += shard.returning;
        self.corrected += shard.corrected;
        self.unrecognised += shard.unrecognised;
        self.is_refined |= shard.is_refined;
        self.is_partial |= shard.is_partial;
        self.outdated.append(&mut shard.outdated);
        self
    }

    /// Adds the patients who have left. The recipient has had them, so they still hide the others.
    pub(super) fn complete(mut self, earlier: &FrozenLabels) -> Labelling {
        let labels = self.labels.to_mut();
        labels.members.sort_unstable_by_key(|member| (member.patient, member.class));
        let absent = earlier.members.iter().filter(|own| labels.member(own.patient).is_none());
        let absent =
            Vec::from_iter(absent.map(|member| ClassMember { is_present: false, ..*member }));
        labels.append(earlier.classes.clone(), absent.into_iter());
        labels.tidy();
        labels.age_origins.extend(&earlier.age_origins);
        labels.is_refined = earlier.is_refined || self.is_refined;
        self.waiting.sort_unstable();
        self.waiting.dedup();
        self
    }

    /// By table: the columns whose labels are frozen, each with its position in the register.
    fn frozen_columns<'a>(
        &mut self,
        problem: &'a RecodingProblem<'_>,
    ) -> Vec<Vec<(u32, &'a ObservedColumn)>> {
        let mut columns = vec![Vec::new(); problem.tables.len()];
        for attribute in &problem.attributes {
            for &(table, column) in &attribute.columns {
                let column = &problem.tables[table].columns[column];
                match column.position.filter(|_| attribute.of_patient) {
                    Some(position) => columns[table].push((position, column)),
                    None => self.is_partial |= !is_blank(column),
                }
            }
        }
        columns
    }

    /// Names the columns of a changed digest. Returns whether they may change as time passes.
    fn note_change(&mut self, problem: &RecodingProblem<'_>, at: usize) -> bool {
        use Kind::{Age, BirthDate, Education, Measure, Sex};
        let mut grows = false;
        for attribute in problem.attributes.iter().filter(|own| slot(own) == Some(at)) {
            grows |= matches!(attribute.kind, None | Some(Age | Education | Measure));
            if !matches!(attribute.kind, Some(BirthDate | Sex)) {
                let (table, column) = attribute.columns[0];
                self.outdated.insert(problem.tables[table].columns[column].name.clone());
            }
        }
        grows
    }

    /// Counts a patient as new, returning or corrected, and returns the entry without its class.
    fn compare(&mut self, problem: &RecodingProblem<'_>, patient: usize) -> ClassMember {
        let mut member = ClassMember {
            patient: problem.cohort.keys[patient],
            digests: digests(problem, patient as u32),
            is_present: true,
            ..ClassMember::default()
        };
        let Some((before, _)) = problem.returning.entry(patient) else {
            self.newcomers += 1;
            return member;
        };
        let (mut changes, mut is_corrected) = (0, false);
        let mut grown = 0_u32;
        for (slot, (now, before)) in member.digests.iter_mut().zip(before.digests).enumerate() {
            *now = if *now == 0 || before == REFUTED { before } else { *now };
            if before != 0 && before != *now {
                changes += 1;
                is_corrected |= !changes_with_time(problem, patient as u32, slot)
                    && !has_aged(problem, patient, slot);
                grown += u32::from(self.note_change(problem, slot));
                if fixed_slots(problem).any(|fixed| fixed == slot) && refutes_any(problem, patient)
                {
                    (*now, is_corrected) = (REFUTED, true);
                }
            }
        }
        self.returning += 1;
        self.corrected += u64::from(is_corrected);
        self.unrecognised += u64::from(changes > grown.max(1));
        let is_new = |attribute: &Attribute| {
            !attribute.positions.is_empty()
                && attribute.main(patient as u32) != Domain::ABSENT
                && !problem.returning.has_label(attribute, patient as u32)
        };
        self.is_refined |= problem.attributes.iter().any(is_new);
        ClassMember { is_corrected: may_have_changed(problem, patient), ..member }
    }
}

/// The frozen labels in the first record that each patient has in one table.
struct FirstLabels<'a> {
    /// The distinct sets of labels, each label with its position in the register.
    sets: Vec<Vec<(u32, &'a str)>>,
    /// The number of the set, or `NONE` without a record.
    by_patient: Vec<u32>,
}

impl<'a> FirstLabels<'a> {
    fn new(
        problem: &RecodingProblem<'_>,
        table: usize,
        columns: &[(u32, &'a ObservedColumn)],
        given: Option<&'a TableLabels>,
    ) -> Self {
        let given = Vec::from_iter(columns.iter().map(|(_, column)| given?.column(column.at)));
        let (mut sets, mut by_patient) = (Vec::new(), vec![NONE; problem.cohort.keys.len()]);
        let (mut numbers, mut codes) = (HashMap::<Vec<u32>, u32>::default(), Vec::new());
        for row in problem.tables[table].rows() {
            let number = &mut by_patient[problem.cohort.patient(table, row)];
            if *number != NONE {
                continue;
            }
            // The texts of labels begin with the observed values, so both share their codes.
            codes.clear();
            codes.extend(columns.iter().zip(&given).map(|((_, column), given)| {
                let label = given.map(|given| given.codes[row]);
                label.filter(|code| *code != UNCHANGED).unwrap_or(column.codes[row])
            }));
            *number = numbers.get(&codes).copied().unwrap_or_else(|| {
                let labels = columns.iter().zip(&given).map(|((position, column), given)| {
                    (*position, given.and_then(|given| given.get(row)).unwrap_or(column.text(row)))
                });
                numbers.insert(codes.clone(), sets.len() as u32);
                sets.push(labels.collect());
                sets.len() as u32 - 1
            });
        }
        FirstLabels { sets, by_patient }
    }

    fn of_patient(&self, patient: usize) -> &[(u32, &'a str)] {
        self.sets.get(self.by_patient[patient] as usize).map_or(&[], Vec::as_slice)
    }
}

impl Waiting {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the patient with this fingerprint is among them.
    pub fn contains(&self, patient: u64) -> bool {
        self.0.binary_search(&patient_key(patient)).is_ok()
    }
}

/// Shows no patients.
impl fmt::Debug for Labelling {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Labelling").finish_non_exhaustive()
    }
}

/// Tells each column its position among the columns of the register, and returns those.
fn locate_columns(tables: &mut [Observations], earlier: &FrozenLabels) -> Vec<LabelColumn> {
    let mut export = Vec::new();
    for Observations { file, columns, .. } in &*tables {
        export.extend(columns.iter().map(|own| LabelColumn::new(file, &own.name, own.kind())));
    }
    let mut known = earlier.columns.clone();
    let mut positions = LabelColumn::locate(&mut known, &export).into_iter();
    for Observations { columns, patients, .. } in tables {
        for column in columns {
            // A column that is emptied by now must not get its labels back.
            column.position =
                positions.next().filter(|_| !patients.is_empty() && !is_blank(column));
        }
    }
    known
}

/// The group that a newcomer joins, or else the fingerprint of the labels.
fn new_group(
    problem: &RecodingProblem<'_>,
    solution: &RecodingSolution,
    patient: usize,
    intake: u32,
) -> u64 {
    if let Some(group) = solution.joining.get(&(patient as u32)) {
        return *group;
    }
    let attributes = problem.attributes.iter().zip(&solution.recoded);
    let labels = attributes.filter(|(attribute, _)| attribute.of_patient);
    let labels = labels.map(|(_, recoded)| &*recoded.labels[recoded.items[patient] as usize].0);
    labels.fold(both(SEED, intake.into()), push_stored)
}

/// Whether a returning patient's source may differ from the one that got its labels. Labels that
/// were read from a release come without digests, so nothing is known of their source.
pub(super) fn may_have_changed(problem: &RecodingProblem<'_>, patient: usize) -> bool {
    let Some((before, _)) = problem.returning.entry(patient) else { return false };
    let mut slots = before.digests.into_iter().zip(digests(problem, patient as u32));
    before.is_corrected
        || before.digests == ValueDigests::default()
        || slots.any(|(before, now)| before != 0 && now != 0 && before != now)
}

/// Whether the digest of a fixed trait shows a change, in this delivery or an earlier one.
pub(super) fn has_changed_trait(problem: &RecodingProblem<'_>, patient: usize) -> bool {
    let Some((before, _)) = problem.returning.entry(patient) else { return false };
    let now = digests(problem, patient as u32);
    fixed_slots(problem).any(|slot| {
        let (before, now) = (before.digests[slot], now[slot]);
        before != 0
            && now != 0
            && before != now
            && !was_oldest(problem, patient, slot, before ^ now)
    })
}

/// Whether a `change` of a digest only moves the bound of the oldest patients' births.
fn was_oldest(problem: &RecodingProblem<'_>, patient: usize, at: usize, change: u16) -> bool {
    let is_birth = |own: &&Attribute| own.kind == Some(Kind::BirthDate) && slot(own) == Some(at);
    let Some(birth) = problem.attributes.iter().find(is_birth) else { return false };
    let before = change ^ digest(birth.scale.text(birth.main(patient as u32)));
    let years = EARLIEST_BIRTH..=problem.settings.day.year() - 89;
    let mut bounds = years.flat_map(|year| [format!("{POOLED}{year}"), year.to_string()]);
    changes_with_time(problem, patient as u32, at) && bounds.any(|text| digest(&text) == before)
}

fn digest(text: &str) -> u16 {
    spread(push_stored(SEED, text)) as u16
}

fn fixed_slots(problem: &RecodingProblem<'_>) -> impl Iterator<Item = usize> {
    problem.attributes.iter().filter(|attribute| is_fixed(attribute)).filter_map(slot)
}

fn digests(problem: &RecodingProblem<'_>, patient: u32) -> ValueDigests {
    let has_birth = problem.attributes.iter().any(|own| own.kind == Some(Kind::BirthDate));
    let mut digests = ValueDigests::default();
    for attribute in
        problem.attributes.iter().filter(|own| !has_birth || own.kind != Some(Kind::Age))
    {
        let Some(slot) = slot(attribute) else { continue };
        let node = attribute.main(patient);
        if node != Domain::ABSENT {
            digests[slot] = (digests[slot] ^ digest(attribute.scale.text(node))).max(1);
        }
    }
    digests
}

/// The place of a frozen attribute among the digests.
fn slot(attribute: &Attribute) -> Option<usize> {
    Some(*attribute.positions.first()? as usize % ValueDigests::default().len())
}

/// Whether a digest is that of a birth year among the oldest, which moves as the patient ages.
fn changes_with_time(problem: &RecodingProblem<'_>, patient: u32, at: usize) -> bool {
    let latest = f64::from(problem.settings.day.year() - 90);
    let births = problem.attributes.iter().filter(|own| own.kind == Some(Kind::BirthDate));
    births.filter(|own| slot(own) == Some(at)).any(|own| {
        LabelForm::Number(0)
            .read(own.scale.text(own.main(patient)))
            .is_some_and(|year| year <= latest)
    })
}

/// Whether a digest is that of an age which has not fallen below the patient's first.
fn has_aged(problem: &RecodingProblem<'_>, patient: usize, at: usize) -> bool {
    problem.attributes.iter().filter(|own| slot(own) == Some(at)).any(|own| {
        let age = LabelForm::Number(0).read(own.scale.text(own.main(patient as u32)));
        frozen_origin(problem, own, patient).is_some_and(|[first, _]| age >= Some(first.into()))
    })
}
