//! Keeps parsed tables from one confirmation sheet or trial for the next.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use medveil_classifier::locator::Purpose;
use medveil_deid_core::job::Job;
use medveil_scratch::SpillStore;
use medveil_table::StoredTable;

use crate::error::DatasetError;
use crate::input_versions::InputVersions;
use crate::request::Request;
use crate::source::Source;
use crate::spool::SpoolError;
use crate::terms::FileTerms;

/// For requests with the same inputs. It holds patient data.
#[derive(Default)]
pub struct TableCache {
    /// The files that are read in place, each with its version at the first reading.
    tables: BTreeMap<PathBuf, (Source, InputVersions)>,
}

impl TableCache {
    /// Lets each table be parsed once, or not at all if it is cached and has not changed.
    pub fn attach(
        &mut self,
        request: &Request<'_>,
        sources: &mut [Source],
        purpose: Purpose,
        job: &Job<'_>,
    ) -> Result<(), DatasetError> {
        let store = SpillStore::new(job.memory / 4, &std::env::temp_dir()).map_err(SpoolError)?;
        let store = Arc::new(store);
        self.tables.retain(|_, (_, version)| version.check().is_ok());

        for source in
            sources.iter_mut().filter(|it| it.format.table().is_some() && it.spread().is_none())
        {
            let terms = FileTerms::new(request, source, job);
            let table = StoredTable::new(&store, terms.keys.input_leaves.clone(), &terms.job(job));
            let table = if purpose == Purpose::Review { table.without_leaves() } else { table };

            let is_in_place = source.text.is_none() && !source.is_joined;
            let earlier =
                self.tables.get(&source.path).filter(|(cached, _)| cached.layout == source.layout);
            if is_in_place
                && let Some((earlier, _)) = earlier
                && let Some(stored) = earlier.stored.as_ref().filter(|own| own.is_like(&table))
            {
                stored.forget_actions(&store);
                source.cached.clone_from(&earlier.cached);
                source.stored = Some(Arc::clone(stored));
                continue;
            }
            source.stored = Some(Arc::new(table));
            if is_in_place {
                let version = InputVersions::new(std::slice::from_ref(&*source));
                self.tables.insert(source.path.clone(), (source.clone(), version));
            }
        }
        Ok(())
    }
}
