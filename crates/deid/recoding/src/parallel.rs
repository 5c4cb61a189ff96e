//! Partitions independent groups on all threads. The classes are the same on any number of them.

use std::num::NonZeroUsize;

use medveil_anonymity::partition::Partitioner;
use medveil_deid_core::pipeline;

/// Fewer units are partitioned sooner than threads start.
const FEWEST_UNITS: usize = 2000;

/// Groups differ in size, so each thread takes several batches of them.
const BATCHES_PER_THREAD: usize = 16;

/// The classes of each group.
pub(super) fn classes(
    partitioner: &Partitioner<'_>,
    groups: &[Vec<u32>],
    threads: NonZeroUsize,
) -> Vec<Vec<Vec<u32>>> {
    if groups.iter().map(Vec::len).sum::<usize>() < FEWEST_UNITS {
        return of_batch(partitioner.clone(), groups);
    }
    let size = groups.len().div_ceil(threads.get().saturating_mul(BATCHES_PER_THREAD));
    let batches = Vec::from_iter(groups.chunks(size));
    let done = pipeline::map(threads, &batches, |batch| of_batch(partitioner.clone(), batch));
    done.into_iter().flatten().collect()
}

fn of_batch(mut partitioner: Partitioner<'_>, groups: &[Vec<u32>]) -> Vec<Vec<Vec<u32>>> {
    groups.iter().map(|group| partitioner.classes(group.clone())).collect()
}

#[cfg(test)]
mod tests {
    use medveil_anonymity::partition::{Domain, Requirement, Units};

    use super::*;

    #[test]
    fn threads_change_no_class() {
        let mut domain = Domain::default();
        let all = Vec::from_iter(0..FEWEST_UNITS as u32);
        let ages =
            Vec::from_iter(all.iter().map(|at| domain.add_number((at * at % 89).into(), false)));
        domain.calibrate(ages.iter().copied());
        let groups = Vec::from_iter(all.chunks(20).map(<[u32]>::to_vec));
        let (mut units, requirement) = (Units::new(all, Vec::new()), Requirement::new(5));
        units.add(&domain, 1.0, ages);
        let partitioner = Partitioner::new(&units, &requirement);
        let found = classes(&partitioner, &groups, NonZeroUsize::new(3).unwrap());
        assert_eq!(found, of_batch(partitioner, &groups));
    }
}
