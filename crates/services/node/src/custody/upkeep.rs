//! Checks and repairs this member's shards in the background, at a limited speed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, SystemTime},
};

use medveil_ledger::{CustodyId, ObjectKind};
use medveil_vault::{
    ObjectId,
    envelope::Subject,
    store::{StoreError, StoredShards},
    upkeep::{Pace, repair, scrub},
};
use tokio::{sync::mpsc, time::Instant};

use super::{
    Custody, ShardCheck, lock, peers::RemoteShards, shard_exchange::blocking, shards::ShardError,
    subject,
};
use crate::{
    clock,
    index::{IndexError, ObjectFilter, ObjectRow, Page, Times},
};

/// The time after the start at which all objects are checked.
const START_DELAY: Duration = Duration::from_secs(20);

/// The pause before a failed repair is tried again. It doubles each time, up to the longest pause.
const FIRST_RETRY: Duration = Duration::from_secs(60);
const LONGEST_RETRY: Duration = Duration::from_secs(3600);

/// The shortest time between two notes of a loss: a disk that fails loses many shards.
const NOTE_INTERVAL: Duration = Duration::from_secs(3600);

/// The number of objects that are listed at once.
const PAGE: u32 = 256;

/// Checks the shards until the services end. New objects are checked soon, and all objects
/// regularly and after a change of the committee.
pub(super) async fn run(custody: Custody, mut queue: mpsc::UnboundedReceiver<Subject>) {
    if !custody.caught_up().await {
        return;
    }
    let mut results = custody.0.ceremony_results.subscribe();
    results.mark_unchanged();
    let every = Duration::from_secs(custody.0.settings.check_hours.get() * 3600);
    let mut next = Instant::now() + START_DELAY;
    let mut deep = false;
    let mut retries = Retries::default();
    loop {
        let retry = retries.next().unwrap_or(next + every);
        tokio::select! {
            () = custody.agent().closed() => return,
            subject = queue.recv() => match subject {
                Some(subject) => check_object(&custody, &subject, false, &mut retries).await,
                None => return,
            },
            () = tokio::time::sleep_until(retry) => {
                if let Some(subject) = retries.take() {
                    check_object(&custody, &subject, false, &mut retries).await;
                }
            }
            changed = results.changed() => {
                if changed.is_err() {
                    return;
                }
                // A shard that has moved to this member is missing here.
                next = Instant::now() + Duration::from_secs(1);
                deep = false;
            }
            () = tokio::time::sleep_until(next) => {
                if let Err(error) = check_all(&custody, deep, &mut retries).await {
                    tracing::warn!(%error, "failed to scan stored objects");
                }
                if let Err(error) = custody.sweep().await {
                    tracing::warn!(%error, "failed to sweep pending uploads");
                }
                let documents = custody.documents();
                tokio::task::spawn_blocking(move || documents.expire_drafts(SystemTime::now()));
                next = Instant::now() + every;
                deep = true;
            }
        }
    }
}

/// Checks all objects on the ledger.
async fn check_all(custody: &Custody, deep: bool, retries: &mut Retries) -> Result<(), IndexError> {
    let mut before = None;
    loop {
        let filter =
            ObjectFilter { kind: ObjectKind::Custody, organisation: None, times: Times::default() };
        let page = Page { before, limit: PAGE };
        let rows: Vec<ObjectRow> =
            custody.agent().node().ask_index(move |index| index.objects(filter, page)).await?;
        for row in &rows {
            if custody.agent().is_closing() {
                return Ok(());
            }
            let object = CustodyId(row.object.id);
            let latest =
                custody.ledger_facts(&subject(object, 1)).await.map_or(0, |known| known.latest);
            for version in 1..=latest {
                check_object(custody, &subject(object, version), deep, retries).await;
            }
        }
        match rows.last() {
            Some(last) if rows.len() >= PAGE as usize => before = Some(last.number),
            _ => return Ok(()),
        }
    }
}

async fn check_object(custody: &Custody, subject: &Subject, deep: bool, retries: &mut Retries) {
    let object = subject.object;
    match custody.check(subject, deep).await {
        Ok(checked) if checked.missing.is_empty() => retries.forget(subject),
        Ok(checked) => {
            let missing = checked.missing.len();
            tracing::warn!(
                %object, version = subject.version, missing, "segments cannot be rebuilt yet"
            );
            retries.put(*subject, Instant::now());
        }
        // The service that handles destructions deletes it.
        Err(ShardError::Destroyed) => {
            retries.forget(subject);
            lock(&custody.0.checked).remove(&(object, subject.version));
        }
        Err(error) => {
            tracing::warn!(
                %object, version = subject.version, %error, "an object cannot be checked yet"
            );
            retries.put(*subject, Instant::now());
        }
    }
}

/// Objects that must be checked again. Each appears once, even if several checks have failed.
#[derive(Default)]
struct Retries {
    due: BTreeSet<(Instant, ObjectId, u64)>,
    /// The time at which each is due, and the pause before it.
    of: BTreeMap<(ObjectId, u64), (Instant, Duration)>,
}

impl Retries {
    fn put(&mut self, Subject { object, version }: Subject, now: Instant) {
        let before = self.of.get(&(object, version)).copied();
        let pause = before.map_or(FIRST_RETRY, |(_, pause)| (2 * pause).min(LONGEST_RETRY));
        if let Some((at, _)) = before {
            self.due.remove(&(at, object, version));
        }
        self.of.insert((object, version), (now + pause, pause));
        self.due.insert((now + pause, object, version));
    }

    fn next(&self) -> Option<Instant> {
        self.due.first().map(|(at, ..)| *at)
    }

    /// Takes the object that is due first. Its pause is remembered until it is
    /// [forgotten](Self::forget).
    fn take(&mut self) -> Option<Subject> {
        self.due.pop_first().map(|(_, object, version)| Subject { object, version })
    }

    fn forget(&mut self, Subject { object, version }: &Subject) {
        if let Some((at, _)) = self.of.remove(&(*object, *version)) {
            self.due.remove(&(at, *object, *version));
        }
    }
}

impl Custody {
    /// Checks whether this member's shard of an object is complete, and rebuilds lost or wrong
    /// segments. With `deep`, reads the whole shard again.
    pub(super) async fn check(
        &self,
        subject: &Subject,
        deep: bool,
    ) -> Result<ShardCheck, ShardError> {
        let known = self.ledger_facts(subject).await?;
        if known.destroyed {
            return Err(ShardError::Destroyed);
        }
        if known.registered.is_none() {
            return Err(ShardError::Absent { what: "such object" });
        }
        let manifest = self.shards().any_manifest(subject).await?;
        let (total, segments) = (manifest.scheme().total(), manifest.layout().segments());
        let Some(shard) = self.own_shard(subject, total, &known) else {
            return Ok(ShardCheck { time_ms: clock::now_ms(), ..ShardCheck::default() });
        };
        // The stored manifest may have been lost.
        if self.0.store.manifest(subject, &manifest.digest()).await.is_err() {
            self.0.store.put_manifest(&manifest).await?;
        }
        let holders = self.holders(subject, total, known.height());
        let held = match self.0.store.segments(subject, shard).await {
            Err(StoreError::Absent { .. }) => BTreeSet::new(),
            held => held?,
        };
        let before = lock(&self.0.checked).get(&(subject.object, subject.version)).cloned();
        let before = before.filter(|before| before.shard == Some(shard));
        let (custody, subject, runtime) =
            (self.clone(), *subject, tokio::runtime::Handle::current());
        let checked = blocking(move || {
            let mut pace = Pace::new(custody.0.settings.pace_mib.get() << 20);
            let mut own = StoredShards::new(custody.0.store.clone(), subject, runtime.clone());
            let mut checked = ShardCheck { shard: Some(shard), segments, ..ShardCheck::default() };
            let bad: Vec<u64> = if deep {
                scrub(&manifest, shard, own.clone(), &mut pace).faults.into_keys().collect()
            } else {
                (0..segments).filter(|segment| !held.contains(segment)).collect()
            };
            checked.missing.extend(&bad);
            // A segment that has not arrived yet is not lost, and one missing before is no news.
            let is_lost = bad.iter().any(|segment| match &before {
                Some(before) => !before.missing.contains(segment),
                None => held.contains(segment),
            });
            if !bad.is_empty() {
                let others = RemoteShards {
                    custody: &custody,
                    runtime,
                    subject,
                    holders: holders.clone(),
                    except: Some(shard),
                };
                let report = repair(&manifest, shard, bad, others, &mut own, &mut pace)?;
                (checked.repaired, checked.fetched) = (report.repaired, report.fetched);
                checked.missing.retain(|segment| report.failed.contains_key(segment));
                for fault in report.faults.iter().filter(|fault| fault.kind.is_wrong()) {
                    if let Some(holder) = holders.get(&fault.shard).copied().flatten() {
                        checked.wrong.insert(holder, fault.to_string());
                    }
                }
            }
            checked.good = segments - checked.missing.len() as u64;
            checked.time_ms = clock::now_ms();
            Ok::<_, std::io::Error>((checked, is_lost))
        });
        let (checked, is_lost) =
            checked.await?.map_err(|error| crate::Refusal::file("custody".as_ref(), error))?;
        if is_lost {
            tokio::spawn(self.clone().note_loss(subject));
        }
        if checked.repaired > 0 {
            let (repaired, fetched) = (checked.repaired, checked.fetched);
            tracing::info!(
                object = %subject.object, version = subject.version, shard, repaired, fetched,
                "rebuilt"
            );
        }
        for (member, fault) in &checked.wrong {
            tracing::warn!(
                object = %subject.object, version = subject.version, %member, fault,
                "a member returned corrupt pieces"
            );
        }
        lock(&self.0.checked).insert((subject.object, subject.version), checked.clone());
        Ok(checked)
    }

    /// Notes on the audit log of an object that this member's shard was damaged or lost, so that
    /// early warning sees it.
    async fn note_loss(self, subject: Subject) {
        // The shard may have been shredded while it was checked.
        if !self.ledger_facts(&subject).await.is_ok_and(|known| !known.destroyed) {
            return;
        }
        let is_recent = |noted: &Instant| noted.elapsed() < NOTE_INTERVAL;
        match &mut *lock(&self.0.loss_noted) {
            Some(noted) if is_recent(noted) => return,
            noted => *noted = Some(Instant::now()),
        }
        let note = medveil_alerts::lost_shard(CustodyId(subject.object.0));
        if let Err(error) = self.agent().act(note).await {
            tracing::warn!(
                object = %subject.object, %error, "failed to record a lost shard on the ledger"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_be_rebuilt_is_tried_once_at_a_time_and_ever_more_seldom() {
        let subject = |object: u8| Subject { object: ObjectId([object; 32]), version: 1 };
        let (mut retries, start) = (Retries::default(), Instant::now());
        // Each of these checks finds a fault again.
        for _ in 0..3 {
            retries.put(subject(1), start);
        }
        retries.put(subject(2), start);
        assert_eq!(retries.next(), Some(start + FIRST_RETRY));
        assert_eq!(
            [retries.take(), retries.take(), retries.take()],
            [Some(subject(2)), Some(subject(1)), None]
        );
        for _ in 0..9 {
            retries.put(subject(1), start);
        }
        assert_eq!(retries.next(), Some(start + LONGEST_RETRY));
        retries.forget(&subject(1));
        assert_eq!(retries.next(), None);
        retries.put(subject(1), start);
        assert_eq!(retries.next(), Some(start + FIRST_RETRY));
    }
}
