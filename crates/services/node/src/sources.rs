//! The sources of the member's datasets, and whether the custodian can read them.
//!
//! Only kinds of places and names of faults are kept. A path or a message may name a patient's
//! file.

use medveil_custodian::{Place, Settings};
use medveil_ledger::{ChainId, DatasetId, OrganisationId, Slug};

/// The source of a dataset, as the custodian last found it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    pub dataset: DatasetId,
    /// Its label in `node.toml`.
    pub label: Slug,
    /// `folder`, `bucket`, `database`, `pacs` or `fhir`.
    pub place: &'static str,
    /// Whether exports become new versions by themselves.
    pub is_watched: bool,
    /// The time of the last check, in milliseconds since 1970. `None` before the first.
    pub checked_ms: Option<u64>,
    /// The name of the reason why its latest export is not in use.
    pub fault: Option<String>,
}

/// The sources of a custodian's settings, not checked yet.
pub(crate) fn of(settings: &Settings, chain: ChainId, owner: OrganisationId) -> Vec<Source> {
    let sources = settings.datasets.iter().map(|dataset| Source {
        dataset: DatasetId::derive(chain, owner, dataset.label),
        label: dataset.label,
        place: match dataset.path {
            _ if dataset.path.fhir_address().is_some() => "fhir",
            Place::Folder(_) => "folder",
            Place::Bucket(_) => "bucket",
            Place::Database(_) => "database",
            Place::Pacs(_) => "pacs",
        },
        is_watched: dataset.watch,
        checked_ms: None,
        fault: None,
    });
    sources.collect()
}

/// Notes a check of all sources, which has found these faults.
pub(crate) fn note(sources: &mut [Source], faults: &[(DatasetId, String)], now_ms: u64) {
    for source in sources {
        let found = faults.iter().find(|(dataset, _)| *dataset == source.dataset);
        (source.checked_ms, source.fault) = (Some(now_ms), found.map(|(_, name)| name.clone()));
    }
}
