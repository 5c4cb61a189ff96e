//! Carries out the ledger's decisions: admits keys, posts partials, destroys objects.
//!
//! Events are handled in the order of the chain. So an object is known before its key is requested,
//! and its key is no longer released after its destruction. Work that must wait for finality
//! continues in separate tasks. The place on disk stays before the first event that is not
//! finished.

use std::{collections::BTreeSet, time::Duration};

use medveil_errors::Message;
use medveil_ledger::{
    CustodyId, Digest as LedgerDigest, ObjectKind, ObjectRef, ReleaseId,
    action::{AuditNotarise, CustodyPostPartial, DestructionAttest},
    bounded::OpaqueBytes,
    id::NameError,
    state::{
        custody::{Custody as Registered, KeyRequest, Partial, Retirement, partial_id},
        destruction::{Destruction, HOLDER_RULES},
        parameters::Parameters,
        release::Release,
        request::Request,
        trail::{Reason, Step, TrailEntry},
    },
};
use medveil_vault::{
    Canonical as _, Digest,
    committee::{SealKey, SealedPartial},
    store::StoreError,
};
use tokio::task::JoinSet;

use super::{Custody, identity, rng, shards::ShardError, subject};
use crate::{
    Refusal,
    agent::{ActError, Events, EventsError},
    clock,
    index::{EventRow, Place},
    read::ReadError,
};

/// The events that need an action.
const KINDS: &[&str] = &[
    "custody.registered",
    "custody.retired",
    "custody.key-requested",
    "access.granted",
    "destruction.ordered",
];

/// The pause after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The number of events that are handled at the same time.
const AT_ONCE: usize = 64;

#[derive(Debug, thiserror::Error)]
enum ReleaseServiceError {
    #[error(transparent)]
    Events(#[from] EventsError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Act(#[from] ActError),
    #[error(transparent)]
    System(#[from] Refusal),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Shard(#[from] ShardError),
    #[error("an event has an invalid id: {0}")]
    Name(#[from] NameError),
}

/// Carries out final decisions until the services end.
pub(super) async fn run(custody: Custody) {
    if !custody.caught_up().await {
        return;
    }
    loop {
        let ended = match custody.agent().events("custody", KINDS) {
            Ok(events) => carry_out(&custody, events).await,
            Err(error) => Err(error.into()),
        };
        match ended {
            Ok(()) | Err(ReleaseServiceError::Act(ActError::Stopped)) => return,
            // A new member that catches up meets destructions from before its admission.
            Err(ReleaseServiceError::Act(ActError::NotTaken { code, .. }))
                if code == "transaction.unknown_account" =>
            {
                tracing::info!("the key release service waits for this node's account");
            }
            Err(fault) => tracing::error!(%fault, "restarting the key release service"),
        }
        tokio::select! {
            () = tokio::time::sleep(RETRY_INTERVAL) => {}
            () = custody.agent().closed() => return,
        }
    }
}

async fn carry_out(custody: &Custody, mut events: Events) -> Result<(), ReleaseServiceError> {
    let mut working: JoinSet<(Place, Result<(), ReleaseServiceError>)> = JoinSet::new();
    let mut open: BTreeSet<Place> = BTreeSet::new();
    let mut upto = events.place();
    loop {
        let batch = tokio::select! {
            batch = events.next(), if working.len() < AT_ONCE => batch?,
            Some(done) = working.join_next() => {
                // A panic in a task becomes an error here.
                let done = done.map_err(Message::verbatim);
                let (place, result) =
                    done.map_err(|error| Refusal::file("custody".as_ref(), error))?;
                result?;
                open.remove(&place);
                let done = match open.first() {
                    // The place before the first unfinished event.
                    Some(first) => match first.index.checked_sub(1) {
                        Some(index) => Place { height: first.height, index },
                        None => Place { height: first.height - 1, index: u16::MAX },
                    },
                    None => upto,
                };
                events.save(done)?;
                continue;
            }
        };
        let Some(batch) = batch else { return Ok(()) };
        for row in batch.events {
            let (custody, place) = (custody.clone(), row.place);
            match row.event.kind.as_ref() {
                "custody.registered" | "custody.retired" => {
                    if row.event.kind == "custody.registered" {
                        admit(&custody, &row).await?;
                    }
                    let object = CustodyId(row.event.object.id);
                    let last = custody.last_retired(object).await?;
                    if last > 0 {
                        stop_releasing(&custody, object, last).await?;
                        open.insert(place);
                        working.spawn(async move { (place, retire(&custody, object, last).await) });
                    }
                }
                "destruction.ordered" => {
                    // The key must be blocked before the next event is handled. Deleting the shards
                    // may take longer.
                    if let Some((object, order)) = objects(&custody, &row.event.object).await? {
                        stop_releasing(&custody, object, versions(&custody, object).await?).await?;
                        open.insert(place);
                        working
                            .spawn(async move { (place, destroy(&custody, object, order).await) });
                    }
                }
                _ => {
                    if let Some(request) = row.event.transaction {
                        open.insert(place);
                        working.spawn(async move { (place, release(&custody, request).await) });
                    }
                }
            }
        }
        upto = batch.upto;
        events.advance(upto);
        if open.is_empty() {
            events.save(upto)?;
        }
    }
}

/// Admits the key of a new object in custody, so that it can be requested.
async fn admit(custody: &Custody, row: &EventRow) -> Result<(), ReleaseServiceError> {
    let node = custody.agent().node();
    let object = CustodyId(row.event.object.id);
    let Some(medveil_ledger::FactValue::Number(version)) = row.event.fact("version") else {
        return Ok(());
    };
    let Some(registered) = node.version::<Registered>(&object, *version).await? else {
        return Ok(());
    };
    if node.latest::<Destruction>(&ObjectRef::custody(object)).await?.is_some() {
        return Ok(());
    }
    if *version <= custody.last_retired(object).await? {
        return Ok(());
    }
    custody.release_list().admit(identity(custody.chain(), object, &registered))?;
    let subject = subject(object, *version);
    custody.registered(&subject, &Digest(registered.value.manifest.0)).await?;
    // Sending fails only if the services are ending.
    let _ = custody.0.checks.send(subject);
    Ok(())
}

/// Posts this member's partial for a request, if one is needed, the time limit has not passed, and
/// it is not posted yet.
async fn release(custody: &Custody, request: LedgerDigest) -> Result<(), ReleaseServiceError> {
    let (agent, node) = (custody.agent(), custody.agent().node());
    let Some(asked) = node.latest::<KeyRequest>(&request).await?.map(|asked| asked.value) else {
        // The access was to an object that is not in custody.
        return Ok(());
    };
    let me = agent.organisation();
    let Some(key) = asked.keys.get(&me) else { return Ok(()) };
    let posted = node.latest::<Partial>(&partial_id(request, me)).await?;
    if posted.is_some() || clock::now_ms() >= asked.until_ms {
        return Ok(());
    }
    let Some(registered) = node.version::<Registered>(&asked.object, asked.version).await? else {
        return Ok(());
    };
    let identity = identity(custody.chain(), asked.object, &registered);
    let share = custody.0.ceremony_results.borrow().share.clone();
    let Some(share) = share else {
        tracing::warn!(%request, "a partial key is asked for, but this member has no share");
        return Ok(());
    };
    let partial = match share.release(&identity, custody.release_list().list()) {
        Ok(partial) => partial,
        Err(error) => {
            tracing::warn!(%request, %error, "no partial key is given");
            return Ok(());
        }
    };
    let sealed =
        SealedPartial::seal(&partial, &SealKey(key.0), &identity, &Digest(request.0), &mut rng()?);
    let Ok(sealed) = sealed else {
        tracing::warn!(%request, "the request's one-time key is invalid");
        return Ok(());
    };
    let Ok(sealed) = OpaqueBytes::new(sealed.encode()) else { return Ok(()) };
    match agent.act(CustodyPostPartial { request, sealed }).await {
        Ok(done) => tracing::info!(%request, height = done.place.height, "a partial key was given"),
        // The request has expired, the object was destroyed, or this node had posted the partial
        // before it stopped.
        Err(ActError::Refused { name, .. }) => {
            tracing::info!(%request, reason = name, "no partial key was given")
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// The object that an order is about, and the object that the order names.
async fn objects(
    custody: &Custody,
    order: &ObjectRef,
) -> Result<Option<(CustodyId, ObjectRef)>, ReleaseServiceError> {
    match order.kind {
        ObjectKind::Custody => Ok(Some((CustodyId(order.id), *order))),
        ObjectKind::Release => {
            let release = custody.agent().node().latest::<Release>(&ReleaseId(order.id)).await?;
            Ok(release.and_then(|release| Some((release.value.figures.custody?, *order))))
        }
        _ => Ok(None),
    }
}

/// The number of versions of an object.
async fn versions(custody: &Custody, object: CustodyId) -> Result<u64, ReleaseServiceError> {
    let latest = custody.agent().node().latest::<Registered>(&object).await?;
    Ok(latest.map_or(0, |latest| latest.version))
}

/// Gives no more partials for the versions of an object up to `last`.
async fn stop_releasing(
    custody: &Custody,
    object: CustodyId,
    last: u64,
) -> Result<(), ReleaseServiceError> {
    for version in 1..=last {
        let registered = custody.agent().node().version::<Registered>(&object, version).await?;
        if let Some(registered) = registered {
            custody.release_list().destroy(identity(custody.chain(), object, &registered))?;
        }
    }
    Ok(())
}

impl Custody {
    /// The last version of an object that is retired and replaced (CUS-6), or 0.
    pub(super) async fn last_retired(&self, object: CustodyId) -> Result<u64, ReadError> {
        let node = self.agent().node();
        let Some(retired) = node.latest::<Retirement>(&object).await? else { return Ok(0) };
        let latest = node.latest::<Registered>(&object).await?;
        Ok(retired.value.destroys_up_to(latest.map_or(0, |latest| latest.version)))
    }
}

/// Deletes this member's shards of the versions up to `last`, and notes that on the audit log.
async fn retire(
    custody: &Custody,
    object: CustodyId,
    last: u64,
) -> Result<(), ReleaseServiceError> {
    for version in 1..=last {
        // Other keys and destructions must not wait for the store.
        while let Err(error) = custody.shred(&subject(object, version)).await {
            tracing::warn!(%object, version, %error, "a retired version cannot be deleted yet");
            tokio::select! {
                () = tokio::time::sleep(RETRY_INTERVAL) => {}
                () = custody.agent().closed() => return Err(ActError::Stopped.into()),
            }
        }
    }
    note_retired(custody, object, last).await
}

/// Notes that this member holds no version up to `last`, unless that is its latest note.
async fn note_retired(
    custody: &Custody,
    id: CustodyId,
    last: u64,
) -> Result<(), ReleaseServiceError> {
    let (node, object) = (custody.agent().node(), ObjectRef::custody(id));
    let details = LedgerDigest::of("medveil/retired-shards/1", &[&id.0, &last.to_be_bytes()]);
    // A member that catches up handles several events of one object at the same time.
    let _alone = custody.0.noting_retired.lock().await;
    let entries = node.latest::<TrailEntry>(&object).await?.map_or(0, |entry| entry.version);
    for number in (1..=entries).rev() {
        let entry = node.version::<TrailEntry>(&object, number).await?.map(|entry| entry.value);
        match entry.filter(|entry| entry.organisation == custody.organisation()) {
            Some(own) if own.details == details => return Ok(()),
            Some(_) => break,
            None => {}
        }
    }

    let note = AuditNotarise { object, step: Step::Destroy, reason: Reason::Maintenance, details };
    match custody.agent().act(note).await {
        Ok(_) => tracing::info!(%object, last, "retired versions are destroyed"),
        // The next note covers these versions too.
        Err(ActError::Refused { name, .. }) => {
            tracing::warn!(%object, reason = name, "a destruction is not on the audit log");
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Deletes this member's shards of an object, for the caller that attests it. Returns the number of
/// segments and their bytes.
pub(super) async fn shred(custody: &Custody, object: CustodyId) -> Result<(u64, u64), String> {
    shred_all(custody, object).await.map_err(|fault| fault.to_string())
}

async fn shred_all(
    custody: &Custody,
    object: CustodyId,
) -> Result<(u64, u64), ReleaseServiceError> {
    let (mut segments, mut bytes) = (0, 0);
    for version in 1..=versions(custody, object).await? {
        let shredded = custody.shred(&subject(object, version)).await?;
        segments += shredded.segments;
        bytes += shredded.bytes;
    }
    // A version that was about to be registered is no longer needed.
    custody.shred(&subject(object, versions(custody, object).await? + 1)).await?;
    Ok((segments, bytes))
}

/// Deletes this member's shards and attests it on the ledger.
async fn destroy(
    custody: &Custody,
    object: CustodyId,
    order: ObjectRef,
) -> Result<(), ReleaseServiceError> {
    let (segments, bytes) = loop {
        match shred_all(custody, object).await {
            // Other keys and destructions must not wait for the store.
            Err(
                ReleaseServiceError::Store(error)
                | ReleaseServiceError::Shard(ShardError::Store(error)),
            ) => {
                tracing::warn!(%object, %error, "cannot be shredded yet");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            shredded => break shredded?,
        }
    };
    if order.kind == ObjectKind::Release && !attests(custody, ReleaseId(order.id)).await? {
        return Ok(());
    }
    match custody.agent().act(DestructionAttest { object: order }).await {
        Ok(done) => {
            tracing::info!(
                %object, segments, bytes, height = done.place.height, "destroyed, and attested"
            );
        }
        Err(ActError::Refused { name, .. }) if name == "destruction.attested" => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Whether this service attests that it has destroyed its shards of a release.
async fn attests(custody: &Custody, id: ReleaseId) -> Result<bool, ReadError> {
    let (node, own) = (custody.agent().node(), custody.organisation());
    let Some(release) = node.latest::<Release>(&id).await? else { return Ok(true) };
    // The owner's custodian attests, once it has removed its own files too.
    if release.value.organisation == own && node.custodian_folder().is_some() {
        return Ok(false);
    }

    // Before DES-4, the ledger would take it for the word of the people who have fetched.
    let request = node.latest::<Request>(&release.value.request).await?;
    let is_recipient = request.is_some_and(|request| request.value.organisation == own);
    let rules = node.latest::<Parameters>(&()).await?.map_or(1, |found| found.value.rules);
    Ok(!is_recipient || rules >= HOLDER_RULES)
}
