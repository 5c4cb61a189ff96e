//! Exchanges shards and manifests with the other members, on behalf of this node's users.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use bytes::Bytes;
use medveil_errors::Message;
use medveil_ledger::{OrganisationId, Slug};
use medveil_vault::{Digest, envelope::Subject, manifest::Manifest, shards::SourceError};

use super::{Custody, Offered, PeerError, ShardError, Shards, peers};
use crate::Refusal;

impl Shards<'_> {
    /// Offers an object of this organisation to all members that should hold a shard of it. Each
    /// answers with the segments that it already has, or with the reason for its refusal.
    ///
    /// # Errors
    /// [`ShardError`] if it cannot be offered to anybody.
    pub async fn offer_to_all(
        &self,
        subject: &Subject,
        label: Slug,
        bytes: &[u8],
    ) -> Result<Vec<Offered>, ShardError> {
        let (custody, me) = (self.0, self.0.organisation());
        // This member checks the object first, whether it holds a shard or not.
        self.offer(me, subject, label, bytes).await?;
        let known = custody.ledger_facts(subject).await?;
        let manifest = custody.manifest_here(subject, &known).await?;
        let total = manifest.scheme().total();
        let holders = custody.holders(subject, total, known.height());
        let mut offers = tokio::task::JoinSet::new();
        for (shard, holder) in holders {
            let (custody, subject, bytes) = (custody.clone(), *subject, bytes.to_vec());
            let runtime = tokio::runtime::Handle::current();
            offers.spawn_blocking(move || {
                let offered = custody.offer_one(&runtime, holder, &subject, shard, label, &bytes);
                let (segments, problem) = match offered {
                    Ok(segments) => (segments, None),
                    Err(problem) => (BTreeSet::new(), Some(problem)),
                };
                Offered { shard, holder, segments, problem }
            });
        }
        let mut offered = offers.join_all().await;
        offered.sort_by_key(|offered| offered.shard);
        Ok(offered)
    }

    /// Sends a segment of an object of this organisation to its holder.
    ///
    /// # Errors
    /// [`ShardError`] if the holder does not accept it.
    pub async fn place(
        &self,
        subject: &Subject,
        shard: u8,
        segment: u64,
        bytes: Bytes,
    ) -> Result<(), ShardError> {
        let custody = self.0;
        let known = custody.ledger_facts(subject).await?;
        let manifest = custody.manifest_here(subject, &known).await?;
        let holders = custody.holders(subject, manifest.scheme().total(), known.height());
        let holder = holders.get(&shard).copied().flatten().ok_or(ShardError::NotHeld { shard })?;
        if holder == custody.organisation() {
            return self.put(holder, subject, shard, segment, bytes).await;
        }
        let (custody, subject) = (custody.clone(), *subject);
        let runtime = tokio::runtime::Handle::current();
        blocking(move || custody.give_to(&runtime, holder, &subject, shard, segment, &bytes))
            .await?
            .map_err(ShardError::from)
    }

    /// Reads bytes of a segment from its holder.
    ///
    /// # Errors
    /// [`ShardError`] if the holder does not return them.
    pub async fn fetch(
        &self,
        subject: &Subject,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Vec<u8>, SourceError> {
        let fail = |error: &dyn std::fmt::Display| SourceError::Failed { what: error.to_string() };
        let custody = self.0;
        let known = custody.ledger_facts(subject).await.map_err(|error| fail(&error))?;
        // The number of shards determines their holders. The manifest is checked where it is read.
        let manifest = self.any_manifest(subject).await.map_err(|error| fail(&error))?;
        let holders = custody.holders(subject, manifest.scheme().total(), known.height());
        let holder = holders.get(&shard).copied().flatten().ok_or(SourceError::Absent)?;
        let (custody, subject) = (custody.clone(), *subject);
        let runtime = tokio::runtime::Handle::current();
        blocking(move || custody.read_from(&runtime, holder, &subject, shard, segment, range))
            .await
            .unwrap_or_else(|error| Err(fail(&error)))
    }

    /// The manifest of a registered object, from this member or another one. It is checked against
    /// the ledger.
    ///
    /// # Errors
    /// [`ShardError`] if nobody has it.
    pub async fn any_manifest(&self, subject: &Subject) -> Result<Arc<Manifest>, ShardError> {
        let custody = self.0;
        let known = custody.ledger_facts(subject).await?;
        match custody.manifest_here(subject, &known).await {
            Err(ShardError::Absent { .. } | ShardError::Store(_)) if known.registered.is_some() => {
            }
            manifest => return manifest,
        }
        let registered =
            known.registered.as_ref().ok_or(ShardError::Absent { what: "manifest" })?;
        let digest = Digest(registered.value.manifest.0);
        let roster = custody.roster().ok_or(ShardError::NoCommittee)?;
        let (asking, subject) = (custody.clone(), *subject);
        let runtime = tokio::runtime::Handle::current();
        let found = blocking(move || {
            let others = roster.members.keys().filter(|member| **member != asking.organisation());
            for member in others {
                let path = peers::path(&subject, "manifest");
                let answer = asking.0.peers.ask(&runtime, *member, "GET", &path, &[]);
                match answer.map(|bytes| Manifest::check(&bytes, &digest)) {
                    Ok(Ok(manifest)) => return Some(manifest),
                    Ok(Err(error)) => {
                        tracing::warn!(
                            %member, object = %subject.object, %error,
                            "a member returned a different manifest"
                        );
                    }
                    Err(error) => tracing::debug!(%member, %error, "a member returned no manifest"),
                }
            }
            None
        })
        .await?;
        let manifest = found.ok_or(ShardError::Absent { what: "manifest" })?;
        // The reader does not need the copy in the store. If it cannot be stored, upkeep will write
        // it again.
        if let Err(error) = custody.0.store.put_manifest(&manifest).await {
            tracing::warn!(object = %subject.object, %error, "failed to store a manifest");
        }
        Ok(custody.remember(manifest))
    }
}

impl Custody {
    /// Offers an object to one holder. Returns the segments that it already has.
    fn offer_one(
        &self,
        runtime: &tokio::runtime::Handle,
        holder: Option<OrganisationId>,
        subject: &Subject,
        shard: u8,
        label: Slug,
        manifest: &[u8],
    ) -> Result<BTreeSet<u64>, String> {
        let holder = holder.ok_or("no member holds it")?;
        if holder == self.organisation() {
            return runtime
                .block_on(self.shards().held(subject, shard))
                .map_err(|error| error.to_string());
        }
        self.offer_to(runtime, holder, subject, label, manifest)
            .map_err(|error| error.to_string())?;
        self.held_by(runtime, holder, subject, shard).map_err(|error| error.to_string())
    }

    /// The segments of a shard that a holder reports to have. Blocks the thread.
    pub(super) fn held_by(
        &self,
        runtime: &tokio::runtime::Handle,
        holder: OrganisationId,
        subject: &Subject,
        shard: u8,
    ) -> Result<BTreeSet<u64>, PeerError> {
        if holder == self.organisation() {
            let held = runtime.block_on(self.shards().held(subject, shard));
            return held.map_err(|error| PeerError::Own(error.to_string()));
        }
        let path = peers::path(subject, &shard.to_string());
        let answer = self.0.peers.ask(runtime, holder, "GET", &path, &[])?;
        serde_json::from_slice(&answer).map_err(|error| PeerError::Own(error.to_string()))
    }
}

/// Runs a function on a thread that may block.
pub(super) async fn blocking<T: Send + 'static>(
    run: impl FnOnce() -> T + Send + 'static,
) -> Result<T, ShardError> {
    let done = tokio::task::spawn_blocking(run).await;
    done.map_err(|error| {
        ShardError::System(Refusal::file("custody".as_ref(), Message::verbatim(error)))
    })
}
