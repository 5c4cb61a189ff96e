//! Finds out in one parallel pass which of the passes before a release a file needs. Most files of
//! a bulk export need none.

use std::io::Read;

use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use memchr::memmem::Finder;

use crate::file::{Block, FhirFileError, Lines, ReusedValues};

/// What a file may hold. By default, it may hold anything.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    pub lacks_patients: bool,
    pub lacks_relatives: bool,
    /// Whether it has no conditional references.
    pub lacks_searches: bool,
}

impl Outline {
    /// The outline of NDJSON. A file that cannot be read is left to the passes that report it.
    pub fn read(input: impl Read + Send, job: &Job<'_>) -> Outline {
        // INVARIANT: each pass looks only at the records that have its word.
        let finders = ["\"Patient\"", "\"RelatedPerson\"", "?identifier"].map(Finder::new);
        let (mut source, buffers) = (Lines::new(input, true, job), ReusedValues::default());
        let mut lacks = [true; 3];
        let read = pipeline::run(
            job.width(),
            || {
                job.check().map_err(|_| FhirFileError::Interrupted)?;
                source.next_block_in(buffers.take())
            },
            |block: Block| {
                let lacks = finders.each_ref().map(|word| word.find(&block.bytes).is_none());
                buffers.give(block.bytes);
                Ok(lacks)
            },
            |of_block: [bool; 3]| {
                lacks = std::array::from_fn(|at| lacks[at] && of_block[at]);
                Ok(())
            },
        );
        let [lacks_patients, lacks_relatives, lacks_searches] = lacks.map(|it| it && read.is_ok());
        Outline { lacks_patients, lacks_relatives, lacks_searches }
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::csv::dialect::Hints;

    use super::*;

    fn outline(text: &str) -> Outline {
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 0,
            max_record: 1 << 10,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        Outline::read(text.as_bytes(), &job)
    }

    #[test]
    fn one_patient_in_any_block_is_noticed() {
        let others = "{\"subject\":{\"reference\":\"Patient/1\"}}\n".repeat(3000);
        assert!(outline(&others).lacks_patients);
        let mixed = outline(&format!("{others}{{\"resourceType\":\"Patient\"}}\n{others}"));
        assert!(!mixed.lacks_patients && mixed.lacks_relatives && mixed.lacks_searches);
    }

    #[test]
    fn a_file_that_cannot_be_read_may_hold_anything() {
        assert_eq!(outline(&"x".repeat(1 << 17)), Outline::default());
    }
}
