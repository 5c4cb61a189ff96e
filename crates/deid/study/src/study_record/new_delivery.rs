//! Describes a finished run as the next entry of its study's history.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::delivery::Sealed;
use medveil_intake::request::{Released, Request, RunOutcome};
use medveil_schema::{header_key, table_name};

use super::folder::hex;
use super::history::{Delivery, RegisterId, StoredDelivery, StoredHistory};
use super::register::{StartingState, exclusion};

impl StoredDelivery {
    pub(super) fn new(
        request: &Request<'_>,
        outcome: &RunOutcome,
        (history, start): (&StoredHistory, &StartingState),
    ) -> StoredDelivery {
        let RunOutcome { released: Released { receipt, report, .. }, measurement, .. } = outcome;
        let (head, study) = (&request.plan.head, request.study);
        let (delivered, schema) =
            (outcome.delivered.as_ref(), receipt.schema().unwrap_or_default());
        let mut columns = BTreeSet::new();
        for file in report.files.iter().filter(|file| schema.table(&file.path).is_some()) {
            let items = file.items.iter().filter(|it| it.counts.kept + it.counts.changed > 0);
            columns.extend(items.map(|item| format!("{}.{}", table_name(&file.path), item.place)));
        }
        let before = history.entries.iter().rev().nth(start.replaces.into());
        let before = before.map(|entry| BTreeSet::from_iter(entry.delivery.columns.clone()));
        let before = before.as_ref().unwrap_or(&columns);
        let stated = measurement
            .stated_grades()
            .into_iter()
            .find(|grade| grade.knows == measurement.assumed);
        let delivery = Delivery {
            number: start.deliveries + 1,
            time: request.time.to_owned(),
            release: hex(&receipt.mac[..8]),
            plan: format!("{}@{}", head.name, head.version),
            draft: receipt.draft,
            counts: outcome
                .delivery_counts()
                .filter(|counts| counts.patients + counts.waiting + counts.gone > 0),
            added_columns: missing(&columns, before),
            removed_columns: missing(before, &columns),
            columns: columns.iter().cloned().collect(),
            risk: stated.map(|grade| grade.guess),
            knows: stated.map(|grade| grade.knows),
            deletions: Vec::new(),
        };
        let deletions = delivered.map(|own| Sealed::new(study, &own.deletions));
        StoredDelivery {
            delivery,
            deletions: deletions.unwrap_or_default(),
            follows: start.id(),
            register: delivered.map(|own| RegisterId {
                id: own.register.id(),
                has_labels: own.has_labels,
                has_risk: own.has_risk,
            }),
            excludes: exclusion(request).id(),
            input_bytes: start.input_bytes,
            input_root: hex(&receipt.input_root),
            plan_sha256: hex(&receipt.plan_sha256),
        }
    }
}

/// The columns that `others` lacks, even in a renamed table or under a respelt header.
fn missing(columns: &BTreeSet<String>, others: &BTreeSet<String>) -> Vec<String> {
    let header = |column: &str| header_key(column.rsplit('.').next().unwrap_or(column));
    let mut unpaired: BTreeMap<String, i64> = BTreeMap::new();
    others.difference(columns).for_each(|other| *unpaired.entry(header(other)).or_default() += 1);
    let has_no_pair = |column: &&String| {
        let left = unpaired.entry(header(column)).or_default();
        *left -= 1;
        *left < 0
    };
    columns.difference(others).filter(has_no_pair).cloned().collect()
}
