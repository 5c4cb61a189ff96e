//! Runs that try a plan on the same input as the run before.
//!
//! A trial has the exact figures of its release. It reads only what has changed, and if all its
//! inputs are tables, it writes nothing.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use medveil_deid_core::csv::dialect::Hints;
use medveil_report::Warning;
use medveil_schema::meaning::DerivedItems;
use medveil_schema::{Index, Inference, Schema, Table};
use medveil_table::{ReleaseObserver, StoredTable};

use crate::check::TableSamples;
use crate::schema::IndexTerms;
use crate::source::Source;
use crate::study_record::EarlierDays;
use crate::table_cache::TableCache;

/// Makes a [request](crate::Request::trial) a trial.
#[derive(Clone, Copy)]
pub struct Trial<'a> {
    pub cache: &'a TrialCache,
    pub observer: &'a dyn ReleaseObserver,
}

/// What one trial leaves for the next. It holds patient data, and serves one trial at a time.
#[derive(Default)]
pub struct TrialCache {
    tables: Mutex<TableCache>,
    pub(crate) profile: LastResult<ProfileKey, KeptProfile>,
    pub(crate) index: LastResult<IndexKey, KeptIndex>,
    /// Whether the first recoding of the last trial was within the limit on risk. The next one then
    /// measures its own without a rehearsal.
    pub(crate) first_try_held: AtomicBool,
}

/// The result of a stage, with all that it has depended on.
pub(crate) struct LastResult<K, V>(Mutex<Option<(K, Arc<V>)>>);

/// A source as the passes over it see it.
#[derive(PartialEq)]
pub(crate) struct SourceKey {
    names: [String; 2],
    /// It is the same only as long as the file and the study are.
    blocks: Arc<StoredTable>,
    hints: Hints,
}

#[derive(PartialEq)]
pub(crate) struct ProfileKey {
    pub(crate) sources: Vec<SourceKey>,
    pub(crate) given: Option<Schema>,
    pub(crate) remembered: Vec<Table>,
    /// For each source, whether a rule of the plan names each of its headers.
    pub(crate) named_headers: Vec<Vec<bool>>,
}

pub(crate) struct KeptProfile {
    pub(crate) inference: Inference,
    pub(crate) samples: Arc<TableSamples>,
    /// With the places of their variables.
    pub(crate) sources: Vec<Source>,
}

#[derive(PartialEq)]
pub(crate) struct IndexKey {
    pub(crate) sources: Vec<SourceKey>,
    pub(crate) model: Schema,
    pub(crate) terms: IndexTerms,
    pub(crate) items: DerivedItems,
    pub(crate) earlier_days: Option<EarlierDays>,
}

pub(crate) struct KeptIndex {
    /// With what the rows have added to it.
    pub(crate) model: Schema,
    pub(crate) index: Index,
    pub(crate) conflicts: Vec<Warning>,
}

impl TrialCache {
    /// Frees its memory and its temporary files.
    pub fn clear(&self) {
        *self.tables() = TableCache::default();
        *lock(&self.profile.0) = None;
        *lock(&self.index.0) = None;
        self.first_try_held.store(false, Ordering::Relaxed);
    }

    pub(crate) fn tables(&self) -> MutexGuard<'_, TableCache> {
        lock(&self.tables)
    }
}

impl SourceKey {
    /// `None` unless all sources are stored tables.
    pub(crate) fn of_all(
        sources: &[Source],
        hints: impl Fn(&Source) -> Hints,
    ) -> Option<Vec<SourceKey>> {
        let key = |source: &Source| {
            let names = [source.name.clone(), source.input_name().to_owned()];
            Some(SourceKey { names, blocks: source.stored.clone()?, hints: hints(source) })
        };
        sources.iter().map(key).collect()
    }
}

impl<K, V> Default for LastResult<K, V> {
    fn default() -> Self {
        LastResult(Mutex::new(None))
    }
}

impl<K: PartialEq, V> LastResult<K, V> {
    /// The last result if it has this key, or else that of `compute`.
    pub(crate) fn get_or_try<E>(
        &self,
        key: K,
        compute: impl FnOnce(&K) -> Result<V, E>,
    ) -> Result<Arc<V>, E> {
        let mut last = lock(&self.0);
        // The old result goes first, so that the two never need memory together.
        last.take_if(|(known, _)| *known != key);
        if let Some((_, value)) = &*last {
            return Ok(Arc::clone(value));
        }
        let value = Arc::new(compute(&key)?);
        *last = Some((key, Arc::clone(&value)));
        Ok(value)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
