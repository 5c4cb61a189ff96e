//! The data classes of a dataset's columns and records. A grant covers only its own classes.
//!
//! Classes follow from the registered schema, which includes the steward's corrections, so owner
//! and auditor derive the same ones. Unmapped data count as every class. A change to the mapping
//! changes releases: see [`ENGINE`](medveil_deid_core::receipt::ENGINE).

pub(crate) mod columns;
pub(crate) mod corrections;
pub(crate) mod records;
pub(crate) mod scope;

use std::collections::BTreeSet;

use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{ChainId, OrganisationId, Slug};
use serde::Serialize;

use crate::error::CustodianError;
use crate::files::private_file;
use crate::layout::{Layout, SchemaFile};
use crate::settings::Settings;
use crate::store::Store;

/// The classes of a registered column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ColumnClasses {
    /// The table's path in the dataset.
    pub file: String,
    /// The header.
    pub column: String,
    /// A grant needs all of these. `None` if the column is unmapped.
    pub classes: Option<BTreeSet<DataClass>>,
}

/// Lists the columns of a dataset's latest version; `None` if the custodian has no version of it.
///
/// # Errors
/// The private database cannot be read.
pub fn list(
    settings: &Settings,
    chain: ChainId,
    owner: OrganisationId,
    label: Slug,
) -> Result<Option<Vec<ColumnClasses>>, CustodianError> {
    let path = private_file(&settings.folder);
    let dataset = settings.datasets.iter().find(|dataset| dataset.label == label);
    let Some(dataset) = dataset.filter(|_| path.exists()) else { return Ok(None) };
    medveil_run::copies::load_key(&dataset.key);
    let latest = Store::open(&path, chain, owner)?.versions(label)?.pop();
    let Some(files) = latest.and_then(|(.., text)| SchemaFile::parse(&text)) else {
        return Ok(None);
    };
    let tables = files.iter().filter(|file| file.layout().is_some_and(Layout::is_table));
    let listed = tables.flat_map(|file| {
        file.entry_names().map(|column| ColumnClasses {
            file: file.path.clone(),
            column: column.to_owned(),
            classes: columns::classify(file, column, &dataset.patient),
        })
    });
    Ok(Some(listed.collect()))
}
