//! The frozen labels of everybody whom a study has delivered.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::{fmt, io};

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashMap;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Fit;
use medveil_risk::Arrival;
use medveil_schema::{header_key, table_name};

use crate::cohort::patient_key;

#[derive(Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct FrozenLabels {
    /// The k that every group meets.
    pub class_size: u64,
    /// Whether a column was added later, and may have split groups.
    pub(crate) is_refined: bool,
    pub(crate) columns: Vec<LabelColumn>,
    pub(crate) classes: Vec<LabelClass>,
    /// Sorted by patient.
    pub(crate) members: Vec<ClassMember>,
    /// By patient and column: the age that the label stands for, and its released day.
    #[borsh(skip)]
    pub(crate) age_origins: BTreeMap<(u64, u32), [i32; 2]>,
    /// The sorted keys of the newcomers who must wait in this run, because another study has
    /// labelled them.
    #[borsh(skip)]
    pub(crate) held_back: Vec<u64>,
}

/// Frozen labels that are cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SharedLabels(Arc<FrozenLabels>);

/// A column with labels, as the last export had it.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LabelColumn {
    table: String,
    name: String,
    /// Its kind, if a patient has only one fact of that kind.
    fact: Option<String>,
}

/// The labels that some patients share.
#[derive(Clone, Default, PartialEq, Eq, Hash, BorshSerialize, BorshDeserialize)]
pub(crate) struct LabelClass {
    /// Numbers the deliveries that have added patients, from 0.
    pub(crate) intake: u32,
    /// The patients who hide each other. They form several classes if they are in different tables.
    pub(crate) group: u64,
    /// Sorted by column.
    pub(crate) labels: Vec<(u32, String)>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct ClassMember {
    pub(crate) patient: u64,
    pub(crate) class: u32,
    pub(crate) digests: ValueDigests,
    /// Whether the source has ever changed, so that a label may no longer cover its value.
    pub(crate) is_corrected: bool,
    /// Whether the last delivery has the patient.
    pub(crate) is_present: bool,
}

/// The patients of a group who have the same labels in the columns that were added later.
#[derive(Clone, Copy, Default)]
pub(crate) struct GroupPart {
    pub(crate) id: u64,
    /// Those in the last delivery.
    pub(crate) present: u64,
    /// Those in any delivery.
    pub(crate) size: u64,
}

/// Short hashes of a patient's latest values, which show corrections. An unknown one is 0.
pub(crate) type ValueDigests = [u16; 9];

impl FrozenLabels {
    /// Whether a name from a list of variables denotes one of its columns.
    pub fn has_variable(&self, name: &str) -> bool {
        let header = header_key(name.rsplit('.').next().unwrap_or(name));
        self.columns.iter().any(|column| {
            let kind = column.fact.as_deref().and_then(Kind::from_name);
            column.name == header || Fit::of(name, "", &column.name, kind).is_some()
        })
    }

    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn member(&self, patient: u64) -> Option<&ClassMember> {
        let at = self.members.binary_search_by_key(&patient_key(patient), |own| own.patient);
        at.ok().map(|at| &self.members[at])
    }

    pub(crate) fn class(&self, member: &ClassMember) -> &LabelClass {
        &self.classes[member.class as usize]
    }

    /// The keys of the patients who came after the study's first delivery.
    pub fn newcomers(&self) -> Vec<u64> {
        let later = self.members.iter().filter(|member| self.class(member).intake > 0);
        later.map(|member| member.patient).collect()
    }

    /// The sorted keys of the patients whose labels may no longer cover their values.
    pub fn corrected(&self) -> Vec<u64> {
        let corrected = self.members.iter().filter(|member| member.is_corrected);
        corrected.map(|member| member.patient).collect()
    }

    /// The number of patients whom the last delivery lacks.
    pub fn absent_patients(&self) -> u64 {
        self.members.iter().filter(|member| !member.is_present).count() as u64
    }

    /// The fewest patients whom the groups have had beyond those that are known. Labels that were
    /// imported from a later delivery lack everybody who had left before it.
    pub fn forgotten_patients(&self) -> u64 {
        self.groups().into_values().map(|(_, all)| self.class_size.saturating_sub(all)).sum()
    }

    /// The intake of the next newcomers.
    pub(crate) fn next_intake(&self) -> u32 {
        self.classes.iter().map(|class| class.intake + 1).max().unwrap_or(0)
    }

    /// By group: the patients in the last delivery, and those in any.
    pub fn groups(&self) -> HashMap<u64, (u64, u64)> {
        let mut groups: HashMap<u64, (u64, u64)> = HashMap::default();
        for member in &self.members {
            let (present, all) = groups.entry(self.class(member).group).or_default();
            (*present, *all) = (*present + u64::from(member.is_present), *all + 1);
        }
        groups
    }

    /// By class: the part of its group whose patients still hide each other, once an added column
    /// may have split the groups. Before that, a part is the whole group.
    pub(crate) fn parts(&self) -> Vec<GroupPart> {
        let mut numbers = HashMap::default();
        let by_class = Vec::from_iter(self.classes.iter().map(|class| {
            let next = numbers.len();
            *numbers.entry((class.group, self.is_refined.then_some(&class.labels))).or_insert(next)
        }));
        let mut parts = vec![GroupPart::default(); numbers.len()];
        for member in &self.members {
            let number = by_class[member.class as usize];
            let part = &mut parts[number];
            part.id = if self.is_refined { number as u64 } else { self.class(member).group };
            part.present += u64::from(member.is_present);
            part.size += 1;
        }
        by_class.into_iter().map(|number| parts[number]).collect()
    }

    /// The fewest patients who hide each other, including those who have left.
    pub fn smallest_group(&self) -> u64 {
        let smallest = self.groups().into_values().map(|(_, all)| all).min();
        smallest.filter(|_| !self.is_refined).unwrap_or(0).max(self.class_size)
    }

    /// Tells what a recipient with all deliveries knows about a patient.
    pub fn arrivals(&self) -> impl Fn(u64) -> Option<Arrival> {
        let groups = self.groups();
        move |patient| {
            let class = self.class(self.member(patient).filter(|member| member.is_present)?);
            let (present, all) = groups[&class.group];
            Some(Arrival { intake: class.intake, cover: all as f64 / present as f64, class: None })
        }
    }

    /// Adds other patients, whose labels have the same columns. [`tidy`](Self::tidy) must follow.
    pub(crate) fn append(
        &mut self,
        classes: Vec<LabelClass>,
        members: impl Iterator<Item = ClassMember>,
    ) {
        let first = self.classes.len() as u32;
        self.members
            .extend(members.map(|member| ClassMember { class: first + member.class, ..member }));
        self.classes.extend(classes);
    }

    /// Sorts the patients, keeps the first entry of each, and stores each class once.
    pub(crate) fn tidy(&mut self) {
        // A stable sort would take room for a copy, even if nothing moves.
        if !self.members.is_sorted_by_key(|member| member.patient) {
            self.members.sort_by_key(|member| member.patient);
        }
        self.members.dedup_by_key(|member| member.patient);
        let (mut renumbered, mut numbers) = (vec![None; self.classes.len()], HashMap::default());
        let mut kept = Vec::new();
        for member in &mut self.members {
            let old = member.class as usize;
            member.class = *renumbered[old].get_or_insert_with(|| {
                *numbers.entry(&self.classes[old]).or_insert_with(|| {
                    kept.push(old);
                    kept.len() as u32 - 1
                })
            });
        }
        self.classes = kept.into_iter().map(|old| std::mem::take(&mut self.classes[old])).collect();
    }
}

impl LabelColumn {
    pub fn new(file: &str, name: &str, kind: Option<Kind>) -> LabelColumn {
        let fact = kind.filter(|kind| matches!(kind, Kind::Sex | Kind::BirthDate));
        LabelColumn {
            table: table_name(file).to_owned(),
            name: header_key(name),
            fact: fact.map(|kind| kind.name().to_owned()),
        }
    }

    /// The positions of an export's columns among the `known` ones, to which new ones are added.
    /// Tables and columns may have been renamed.
    pub(crate) fn locate(known: &mut Vec<LabelColumn>, export: &[LabelColumn]) -> Vec<u32> {
        type Key = fn(&LabelColumn) -> Option<[&str; 2]>;
        let keys: [Key; 3] = [
            |column| Some([column.table.as_str(), column.name.as_str()]),
            |column| Some(["", column.name.as_str()]),
            |column| Some(["", column.fact.as_deref()?]),
        ];
        let (mut found, mut is_taken) = (vec![None; export.len()], vec![false; known.len()]);
        for key in keys {
            let mut free: BTreeMap<_, Vec<usize>> = BTreeMap::new();
            for at in (0..known.len()).rev().filter(|at| !is_taken[*at]) {
                free.entry(key(&known[at])).or_default().push(at);
            }
            free.remove(&None);
            for (column, found) in export.iter().zip(&mut found).filter(|(_, at)| at.is_none()) {
                *found = free.get_mut(&key(column)).and_then(Vec::pop);
                found.iter().for_each(|at| is_taken[*at] = true);
            }
        }
        let place = |(column, found): (&LabelColumn, Option<usize>)| {
            match found {
                Some(at) => known[at] = column.clone(),
                None => known.push(column.clone()),
            }
            found.unwrap_or(known.len() - 1) as u32
        };
        export.iter().zip(found).map(place).collect()
    }
}

impl LabelClass {
    pub(crate) fn label(&self, column: u32) -> Option<&str> {
        let at = self.labels.binary_search_by_key(&column, |(other, _)| *other).ok()?;
        Some(&self.labels[at].1)
    }
}

impl SharedLabels {
    pub(super) fn new(labels: FrozenLabels) -> SharedLabels {
        SharedLabels(Arc::new(labels))
    }

    pub(crate) fn to_mut(&mut self) -> &mut FrozenLabels {
        Arc::make_mut(&mut self.0)
    }
}

/// Shows no labels, because they are patient data.
impl fmt::Debug for FrozenLabels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FrozenLabels").finish_non_exhaustive()
    }
}

impl Deref for SharedLabels {
    type Target = FrozenLabels;

    fn deref(&self) -> &FrozenLabels {
        &self.0
    }
}

/// The encoding between the tasks of a cluster. A register stores the origins last.
impl BorshSerialize for SharedLabels {
    fn serialize<W: io::Write>(&self, writer: &mut W) -> io::Result<()> {
        (&*self.0, &self.age_origins).serialize(writer)
    }
}

impl BorshDeserialize for SharedLabels {
    fn deserialize_reader<R: io::Read>(reader: &mut R) -> io::Result<Self> {
        let (labels, age_origins): (FrozenLabels, _) =
            BorshDeserialize::deserialize_reader(reader)?;
        Ok(SharedLabels::new(FrozenLabels { age_origins, ..labels }))
    }
}
