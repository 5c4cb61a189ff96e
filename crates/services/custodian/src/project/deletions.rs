//! What a recipient must delete, given the deliveries of all hospitals of a project.
//!
//! Each hospital lists the pseudonyms that it no longer delivers. Another may still deliver one:
//! until it has learnt of the withdrawal, or because the patient only left one hospital's export.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::plan::Plan;
use serde::{Deserialize, Serialize};

use super::comparison::{Contents, read_receipt};
use super::note::read_withdrawn;
use super::pseudonyms::Pseudonyms;

/// The rows that an order to delete a pseudonym concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeletionScope {
    /// Those from one hospital's dataset. Another may still deliver the pseudonym.
    Site,
    /// All rows with the pseudonym.
    Person,
}

impl DeletionScope {
    /// The scope of the list in a delivery's folder.
    pub(super) fn in_delivery(folder: &Path) -> Self {
        if linking_plan(folder).is_some() { Self::Site } else { Self::Person }
    }
}

/// A pseudonym that one delivery orders to be deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deletion {
    /// The index of that delivery.
    pub delivery: usize,
    pub pseudonym: String,
    pub scope: DeletionScope,
}

/// The deletions that these deliveries order. One concerns the person if none still has them.
pub fn deletions(folders: &[PathBuf]) -> Vec<Deletion> {
    let lists = Vec::from_iter(folders.iter().map(|folder| read_withdrawn(folder)));
    let plans = Vec::from_iter(folders.iter().map(|folder| linking_plan(folder)));
    let mut gone: BTreeSet<&String> = lists.iter().flatten().collect();
    for ((folder, list), plan) in folders.iter().zip(&lists).zip(&plans) {
        let Some(plan) = plan else { continue };
        if gone.iter().all(|pseudonym| list.contains(*pseudonym)) {
            continue;
        }
        let contents = Contents::read(folder, Pseudonyms::under(plan), false);
        match contents.filter(|contents| contents.pseudonyms().next().is_some()) {
            Some(contents) => contents.pseudonyms().for_each(|kept| _ = gone.remove(kept)),
            // An unreadable delivery may have anybody whom it does not list.
            None => gone.retain(|pseudonym| list.contains(*pseudonym)),
        }
    }
    let mut found = Vec::new();
    for (delivery, list) in lists.iter().enumerate() {
        found.extend(list.iter().map(|pseudonym| {
            let stays = plans[delivery].is_some() && !gone.contains(pseudonym);
            let scope = if stays { DeletionScope::Site } else { DeletionScope::Person };
            Deletion { delivery, pseudonym: pseudonym.clone(), scope }
        }));
    }
    found
}

/// The plan of a delivery, if its pseudonyms are shared with other hospitals.
fn linking_plan(folder: &Path) -> Option<Plan> {
    read_receipt(folder)?.plan().ok().filter(Plan::links)
}
