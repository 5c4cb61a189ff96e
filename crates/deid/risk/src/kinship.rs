//! Whoever knows a patient's demographics knows those of the patient's household, mother or baby.
//!
//! Relatives seldom fall into the sample together. So if the dictionary has groups, the labels of
//! all patients are kept, and memory grows with their number.

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::{HashMap, HashSet};
use medveil_anonymity::fingerprint::{SEED, both, spread};

use crate::event::ColumnId;
use crate::history::{Disclosure, Population};
use crate::labels::{label, salts};
use crate::layout::Role;
use crate::selection::BlockSource;

/// The groups that a release shows. The order of records changes nothing.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Kinship {
    /// The least released label, by patient and demographic.
    labels: HashMap<(u64, u64), u32>,
    /// A column, a group in it, and a member.
    members: HashSet<(ColumnId, u64, u64)>,
}

impl Kinship {
    /// The groups of a block, and the labels of all its patients.
    pub(crate) fn new(source: BlockSource<'_>) -> Kinship {
        let BlockSource { block, layout, guide, .. } = source;
        let members = block.members.iter().map(|&(at, group, own)| (guide.column(at), group, own));
        let mut kinship = Kinship { members: members.collect(), labels: HashMap::default() };
        let columns = layout.columns.iter().zip(&block.columns).zip(salts(layout, guide));
        for ((column, cells), salt) in columns {
            if column.role != Role::Demographic {
                continue;
            }
            let fact = u64::from(salt) << u8::BITS | u64::from(column.fact_kind());
            for record in block.records.iter().filter(|record| record.is_released) {
                if let label @ 1.. = label(cells.cell(record.row)[1]) {
                    kinship.add_label((source.patient(record), fact), label);
                }
            }
        }
        kinship
    }

    fn add_label(&mut self, place: (u64, u64), label: u32) {
        self.labels.entry(place).and_modify(|own| *own = label.min(*own)).or_insert(label);
    }

    pub(crate) fn merge(&mut self, other: Kinship) {
        other.labels.into_iter().for_each(|(place, label)| self.add_label(place, label));
        self.members.extend(other.members);
    }

    /// What the groups in the `counted` columns tell of each member: the labels of all members,
    /// and what the population's own disclosures give back of them.
    pub(crate) fn disclosures(
        &self,
        population: &Population<'_>,
        counted: &dyn Fn(ColumnId) -> bool,
    ) -> Vec<Disclosure> {
        let mut known = FingerprintSums::default();
        for (&(patient, fact), &label) in &self.labels {
            known.add(patient, both(spread(fact), label.into()));
        }
        for own in &population.disclosures {
            known.add(population.histories[own.patient].person.patient, own.fingerprint);
        }

        // Several tables may repeat a membership.
        let members = self.members.iter().filter(|(column, ..)| counted(*column));
        let members: HashSet<(u64, u64)> = members.map(|own| (own.1, own.2)).collect();
        let mut groups = FingerprintSums::default();
        for (group, patient) in &members {
            groups.add(*group, known.0.get(patient).copied().unwrap_or(0));
        }
        let mut told = FingerprintSums::default();
        for (group, patient) in &members {
            told.add(*patient, groups.0[group]);
        }

        let histories = population.histories.iter().enumerate();
        let all = histories.filter_map(|(patient, history)| {
            Some(Disclosure { patient, fingerprint: *told.0.get(&history.person.patient)? })
        });
        all.collect()
    }
}

/// The fingerprint of a multiset for each key.
#[derive(Default)]
struct FingerprintSums(HashMap<u64, u64>);

impl FingerprintSums {
    fn add(&mut self, key: u64, member: u64) {
        let sum = self.0.entry(key).or_default();
        *sum = sum.wrapping_add(spread(both(SEED, member)));
    }
}
