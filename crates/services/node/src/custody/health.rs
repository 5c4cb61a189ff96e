//! The redundancy of a stored object.

use std::collections::{BTreeMap, BTreeSet};

use medveil_protocol::custody::{CheckResults, ObjectHealth, ShardHealth};
use medveil_vault::{
    envelope::Subject,
    upkeep::{Damage, Health, Status},
};

use super::{
    peers::{self, object},
    shard_exchange::blocking,
    shards::{ShardError, Shards},
};

impl Shards<'_> {
    /// Asks all holders for the condition of their shards of an object.
    ///
    /// # Errors
    /// [`ShardError`] if the ledger or the manifest cannot be read.
    pub async fn health(&self, subject: &Subject) -> Result<ObjectHealth, ShardError> {
        let custody = self.0;
        let known = custody.ledger_facts(subject).await?;
        let manifest = self.any_manifest(subject).await?;
        let (total, segments) = (manifest.scheme().total(), manifest.layout().segments());
        let mut asked = tokio::task::JoinSet::new();
        for (shard, holder) in custody.holders(subject, total, known.height()) {
            let (custody, subject) = (custody.clone(), *subject);
            let runtime = tokio::runtime::Handle::current();
            asked.spawn_blocking(move || {
                let held = match holder {
                    Some(holder) => custody
                        .held_by(&runtime, holder, &subject, shard)
                        .map_err(|error| error.to_string()),
                    None => Err("no member holds it".to_owned()),
                };
                (shard, holder, held)
            });
        }
        let mut damage = BTreeMap::new();
        let mut shards = Vec::new();
        for (shard, holder, held) in asked.join_all().await {
            let (good, problem) = match held {
                Ok(held) => {
                    let missing: BTreeSet<u64> =
                        (0..segments).filter(|at| !held.contains(at)).collect();
                    let good = segments - missing.len() as u64;
                    damage.insert(shard, Damage::Segments(missing));
                    (good, None)
                }
                Err(problem) => {
                    damage.insert(shard, Damage::All);
                    (0, Some(problem))
                }
            };
            shards.push(ShardHealth { shard, holder, good, segments, problem });
        }
        shards.sort_by_key(|shard| shard.shard);
        let Health { spare, status, .. } = Health::assess(&manifest, &damage);
        let status = match status {
            Status::Whole => "whole",
            Status::Degraded => "degraded",
            Status::Critical => "critical",
            Status::Lost => "lost",
        };
        Ok(ObjectHealth {
            object: object(subject),
            version: subject.version,
            length: manifest.length(),
            needed: manifest.scheme().needed(),
            status: status.to_owned(),
            spare,
            shards,
        })
    }

    /// Asks every holder to check its shard again and to rebuild lost or wrong segments. Returns
    /// each holder's result, or the reason why there is none.
    ///
    /// # Errors
    /// [`ShardError`] if the ledger or the manifest cannot be read.
    pub async fn repair(&self, subject: &Subject) -> Result<CheckResults, ShardError> {
        let custody = self.0;
        let known = custody.ledger_facts(subject).await?;
        let manifest = self.any_manifest(subject).await?;
        let mut asked = tokio::task::JoinSet::new();
        let holders = custody.holders(subject, manifest.scheme().total(), known.height());
        for holder in holders.into_values().flatten() {
            let (custody, subject) = (custody.clone(), *subject);
            asked.spawn(async move {
                let checked = if holder == custody.organisation() {
                    custody.check(&subject, true).await.map_err(|error| error.to_string())
                } else {
                    let runtime = tokio::runtime::Handle::current();
                    let path = peers::path(&subject, "check");
                    let ask = move || custody.0.peers.ask(&runtime, holder, "POST", &path, &[]);
                    match blocking(ask).await {
                        Ok(Ok(answer)) => {
                            serde_json::from_slice(&answer).map_err(|error| error.to_string())
                        }
                        Ok(Err(error)) => Err(error.to_string()),
                        Err(error) => Err(error.to_string()),
                    }
                };
                (holder, checked)
            });
        }
        Ok(asked.join_all().await.into_iter().collect())
    }
}
