//! Pairs the records of a file with those of its release, which has them in the order of their
//! ranks.

use std::io;
use std::sync::{Mutex, PoisonError};

use medveil_decisions::Decision;
use medveil_decisions::fields::{FieldReader, RecordPair};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::merkle;
use medveil_deid_core::order::{Order, RankSort};
use medveil_deid_core::pipeline::{self, Width};

use super::{RecordCheck, RecordFile};
use crate::proof::Fault;

/// The bytes of each record of a file. An empty one takes a number, but is no record.
type Records<'a> = dyn Iterator<Item = io::Result<Vec<u8>>> + Send + 'a;

/// A source with its release.
pub struct RecordSequence<'a> {
    pub source: &'a mut Records<'a>,
    pub released: &'a mut Records<'a>,
    /// The number of the first record.
    pub first: u64,
    pub keys: &'a FileKeys,
    /// `None` if the records keep their order.
    pub order: Option<(Order, RankSort<'a>)>,
    /// For a release without decisions: the number of records that it lacks.
    pub dropped: u64,
    pub width: Width,
}

/// A record of the source on its way to its release.
#[derive(borsh::BorshSerialize, borsh::BorshDeserialize)]
struct SourceRecord {
    bytes: Vec<u8>,
    number: u64,
    decisions: Vec<Decision>,
}

type Pair = (SourceRecord, Option<Vec<u8>>);

/// The bytes of the records that a thread takes at once.
const BATCH: usize = 256 << 10;

impl<'a> RecordFile<'a> {
    /// Checks all records. `reader` makes one for each thread.
    pub fn check_sequence(
        &'a self,
        sequence: RecordSequence<'_>,
        reader: &(dyn Fn() -> Box<dyn FieldReader + 'a> + Sync),
    ) -> io::Result<()> {
        let RecordSequence { source, released, first, keys, order, mut dropped, width } = sequence;
        let mut source = self.in_release_order(source, first, keys, order)?;
        let mut released =
            released.filter(|record| !matches!(record, Ok(bytes) if bytes.is_empty())).peekable();
        let checks: Mutex<Vec<RecordCheck<'a>>> = Mutex::default();
        let pool = || checks.lock().unwrap_or_else(PoisonError::into_inner);
        let take_check = || pool().pop().unwrap_or_else(|| self.begin(reader()));
        let identity = |record: &SourceRecord| {
            keys.noise.record(record.number, merkle::leaf(&keys.input_leaves, &record.bytes))
        };

        let next_batch = || {
            let (mut batch, mut bytes): (Vec<Pair>, usize) = (Vec::new(), 0);
            while bytes < BATCH
                && let Some(record) = source.next().transpose()?
            {
                // Without decisions, only a trial shows which records are missing.
                let mut is_withheld = Decision::withheld(&record.decisions).is_some();
                if dropped > 0
                    && let Some(Ok(next)) = released.peek()
                {
                    let mut check = take_check();
                    is_withheld = !check.is_source_of(&identity(&record), &record.bytes, next);
                    dropped -= u64::from(is_withheld);
                    pool().push(check);
                }
                bytes += record.bytes.len();
                batch.push((record, if is_withheld { None } else { released.next().transpose()? }));
            }
            Ok((!batch.is_empty()).then_some(batch))
        };
        let check_batch = |batch: Vec<Pair>| {
            let mut check = take_check();
            for (record, released) in &batch {
                let pair = RecordPair { source: &record.bytes, released: released.as_deref() };
                check.check(&identity(record), pair, &record.decisions);
            }
            pool().push(check);
            Ok::<(), io::Error>(())
        };
        pipeline::run(width, next_batch, check_batch, Ok)?;

        for added in released {
            added?;
            self.checker.contradict(self.path, None, Fault::AddedRecord);
        }
        Ok(())
    }

    /// The records of the source, each with its decisions.
    fn in_release_order<'s>(
        &self,
        source: &'s mut Records<'s>,
        first: u64,
        keys: &'s FileKeys,
        order: Option<(Order, RankSort<'_>)>,
    ) -> io::Result<Box<dyn Iterator<Item = io::Result<SourceRecord>> + Send + 's>> {
        let cursor = self.checker.terms.decisions.map(|all| all.records(self.path)).transpose();
        let mut cursor = cursor.map_err(io::Error::other)?;
        let numbered = source
            .zip(first..)
            .filter(|(record, _)| !matches!(record, Ok(bytes) if bytes.is_empty()));
        let records = numbered.map(move |(bytes, number)| {
            let place = keys.noise.place(number);
            let read = cursor.as_mut().map(|cursor| cursor.take_through(place)).transpose();
            let own = read.map_err(io::Error::other)?.and_then(|mut read| read.pop());
            let decisions = own.filter(|own| own.record == place).map(|own| own.decisions);
            Ok(SourceRecord { bytes: bytes?, number, decisions: decisions.unwrap_or_default() })
        });
        let Some((order, mut sort)) = order else { return Ok(Box::new(records)) };

        for record in records {
            let record: SourceRecord = record?;
            let rank = order.rank(keys.noise.place(record.number));
            sort.add(&borsh::to_vec(&record)?, &[0; 32], rank)?;
        }
        Ok(Box::new(sort.into_sorted().flat_map(|batch| match batch {
            Ok(batch) => {
                Vec::from_iter(merkle::records(&batch.bytes, &batch.ends).map(borsh::from_slice))
            }
            Err(error) => vec![Err(error)],
        })))
    }
}
