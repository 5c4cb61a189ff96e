//! Adds blocks to the index.

use std::sync::{Arc, PoisonError, RwLock, RwLockWriteGuard};

use foldhash::HashMap;
use medveil_chain::{Block, Bytes};
use medveil_ledger::{
    AccountId, Action, Canonical as _, Digest, Event, Measure, ObjectKind, ObjectRef,
    OrganisationId, Outcome, Receipt, Transaction,
};
use rusqlite::{Connection, ErrorCode, OptionalExtension as _, params, types::Value};

use super::{Index, IndexError, Place, activity, bulk, facts, mention, names::Names, runs::RUN};

/// The events of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockEvents {
    /// The block's height.
    pub height: u64,
    /// The block's time in milliseconds since 1970.
    pub time_ms: u64,
    /// The events in order.
    pub events: Vec<Event>,
}

/// The only writer of the index. It writes only whole blocks.
pub(crate) struct Writer {
    pub(super) connection: Connection,
    index: Index,
    /// Objects that appeared recently, so that busy accounts need no new search each time.
    objects: HashMap<ObjectRef, i64>,
    /// The number of digests that are kept in memory before they are written as a run.
    pub(super) run: usize,
}

/// The maximum number of remembered objects, which take about 8 MB.
const OBJECTS: usize = 1 << 16;

impl Writer {
    pub(crate) fn new(mut connection: Connection, index: Index) -> Result<Self, IndexError> {
        let transaction = connection.transaction()?;
        transaction.execute_batch(activity::TABLES)?;
        count_activity(&transaction, &index)?;
        transaction.commit()?;
        Ok(Self { connection, index, objects: HashMap::default(), run: RUN })
    }

    /// Starts the index at `since`, since earlier blocks are not available.
    pub(crate) fn skip_to(&mut self, since: u64) -> Result<(), IndexError> {
        self.connection.execute(
            "UPDATE state SET since = ?, height = ?",
            params![integer(since), integer(since - 1)],
        )?;
        self.index.0.progress.send_modify(|progress| {
            progress.since = since;
            progress.height = since - 1;
        });
        Ok(())
    }

    /// Adds successive blocks, all or none, and skips those that it already has. Then informs the
    /// waiting requests.
    pub(crate) fn apply(&mut self, blocks: &[Arc<Block>]) -> Result<(), IndexError> {
        let mut height = self.index.height();
        let mut told = Vec::with_capacity(blocks.len());
        let mut digests = NewDigests::default();
        let transaction = self.connection.transaction()?;
        // INVARIANT: only this thread changes the recent digests.
        let full: Vec<bool> = {
            let mut recents = write(&self.index.0.recents);
            recents.both().iter().map(|recent| recent.len() >= self.run).collect()
        };
        for (recent, full) in write(&self.index.0.recents).both().into_iter().zip(&full) {
            if *full {
                recent.write(&transaction)?;
            }
        }
        for block in blocks {
            if block.height() <= height {
                continue;
            }
            if block.height() != height + 1 {
                // Forgets the objects of this unfinished transaction.
                self.objects.clear();
                return Err(IndexError::Gap { height, found: block.height() });
            }
            height = block.height();
            let result = BlockWriter {
                connection: &transaction,
                index: &self.index,
                objects: &mut self.objects,
                transactions: Vec::new(),
                events: Vec::new(),
            }
            .write(block, &mut digests);
            match result {
                Ok(events) => told.push(events),
                Err(error) => {
                    self.objects.clear();
                    return Err(error);
                }
            }
        }
        transaction.prepare_cached("UPDATE state SET height = ?")?.execute([integer(height)])?;
        let counted = count_activity(&transaction, &self.index);
        if let Err(error) = counted.and_then(|()| transaction.commit()) {
            self.objects.clear();
            return Err(error.into());
        }
        let inner = &self.index.0;
        {
            let mut recents = write(&inner.recents);
            for (recent, full) in recents.both().into_iter().zip(full) {
                if full {
                    recent.clear();
                }
            }
            digests
                .transactions
                .iter()
                .for_each(|(id, place)| recents.transactions.add(&id.0, *place));
            digests
                .externals
                .iter()
                .for_each(|(digest, place)| recents.externals.add(digest, *place));
        }
        inner.progress.send_modify(|progress| {
            progress.height = height;
            progress.halted = None;
        });
        inner.waiters.notify(&digests.transactions);
        for events in told {
            // If there are no subscribers, the events are still in the index.
            let _ = inner.events.send(Arc::new(events));
        }
        if self.objects.len() > OBJECTS {
            self.objects.clear();
        }
        Ok(())
    }

    /// Forgets the data of blocks that could not be written. Returns whether they may be written
    /// later, for example if the disk was full or briefly unavailable.
    pub(crate) fn recover(&mut self, error: &IndexError) -> bool {
        let IndexError::Database(error) = error else { return false };
        let is_passing = matches!(
            error.sqlite_error_code(),
            Some(
                ErrorCode::DiskFull
                    | ErrorCode::SystemIoFailure
                    | ErrorCode::CannotOpen
                    | ErrorCode::ReadOnly
                    | ErrorCode::DatabaseBusy
                    | ErrorCode::DatabaseLocked
                    | ErrorCode::OutOfMemory
            )
        );
        // Names that are not in the database must be forgotten, since their numbers would mean
        // nothing after a restart.
        let names = Names::load(&self.connection);
        let is_recovered = names.is_ok();
        if let Ok(names) = names {
            *write(&self.index.0.names) = names;
        }
        is_passing && is_recovered
    }

    /// Records the reason why the index has halted.
    pub(crate) fn halt(&self, reason: String) {
        self.index.0.progress.send_modify(|progress| progress.halted = Some(reason));
    }
}

/// The digests in new blocks, with their places.
#[derive(Default)]
struct NewDigests {
    transactions: Vec<(Digest, Place)>,
    externals: Vec<([u8; 32], Place)>,
}

fn count_activity(connection: &Connection, index: &Index) -> rusqlite::Result<()> {
    activity::catch_up(connection, &index.0.names.read().unwrap_or_else(PoisonError::into_inner))
}

fn write<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.write().unwrap_or_else(PoisonError::into_inner)
}

/// Writes one block.
struct BlockWriter<'a> {
    connection: &'a Connection,
    index: &'a Index,
    objects: &'a mut HashMap<ObjectRef, i64>,
    /// The rows that are inserted at the end of the block.
    transactions: Vec<[Value; 8]>,
    events: Vec<[Value; 8]>,
}

impl BlockWriter<'_> {
    fn write(
        &mut self,
        block: &Block,
        digests: &mut NewDigests,
    ) -> Result<BlockEvents, IndexError> {
        let (header, body) = (block.header(), block.body());
        let height = header.height;
        self.connection
            .prepare_cached(
                "INSERT INTO block (height, time, digest, transactions, events) VALUES (?, ?, ?, \
                 ?, ?)",
            )?
            .execute(params![
                integer(height),
                integer(header.time),
                header.digest().as_ref(),
                body.transactions.len() as u32,
                body.events.len() as u32,
            ])?;
        let read = |entries: &[Bytes]| {
            entries.iter().map(|entry| Event::decode(entry)).enumerate().collect()
        };
        let events: Vec<(usize, Result<Event, _>)> = read(&body.events);
        let events = events
            .into_iter()
            .map(|(index, event)| {
                event.map_err(|_| IndexError::Unreadable { height, what: "event", index })
            })
            .collect::<Result<Vec<Event>, _>>()?;
        let mut next_event = 0;
        for (index, (transaction, receipt)) in
            body.transactions.iter().zip(&body.receipts).enumerate()
        {
            let unreadable = |what| move |_| IndexError::Unreadable { height, what, index };
            let transaction =
                Transaction::decode(transaction).map_err(unreadable("transaction"))?;
            let receipt = Receipt::decode(receipt).map_err(unreadable("receipt"))?;
            let place = Place { height, index: index as u16 };
            let id = transaction.digest();
            // The events of each transaction are consecutive, in the order of the transactions.
            let caused = |event: &&Event| event.transaction == Some(id);
            let count = events[next_event..].iter().take_while(caused).count();
            let own = &events[next_event..next_event + count];
            self.transaction(place, &transaction, &receipt, next_event, own)?;
            let about = mention::of_action(&transaction.body().action);
            for (event, number) in own.iter().zip(next_event..) {
                let place = Place { height, index: number as u16 };
                self.event(place, event, Some(index as u32), digests)?;
                self.mention(place, event, &about)?;
            }
            next_event += count;
            digests.transactions.push((id, place));
        }
        for (event, number) in events[next_event..].iter().zip(next_event..) {
            self.event(Place { height, index: number as u16 }, event, None, digests)?;
        }
        let tx = "tx (place, id, account, organisation, action, refusal, first_event, events)";
        bulk::insert(self.connection, tx, &self.transactions)?;
        let event = "event (place, kind, tx, actor, organisation, object, external, facts)";
        bulk::insert(self.connection, event, &self.events)?;
        Ok(BlockEvents { height, time_ms: header.time, events })
    }

    fn transaction(
        &mut self,
        place: Place,
        transaction: &Transaction,
        receipt: &Receipt,
        first_event: usize,
        events: &[Event],
    ) -> Result<(), IndexError> {
        let body = transaction.body();
        let organisation = events.iter().find_map(|event| event.organisation);
        let account = self.object(&ObjectRef::account(body.account), organisation, place)?;
        let organisation = self.organisation(organisation)?;
        let refusal = match &receipt.outcome {
            Outcome::Applied => None,
            Outcome::Refused(refusal) => Some(self.name(&refusal.name)?),
        };
        let action = self.name(body.action.spec().name)?;
        let id = transaction.digest();
        self.transactions.push([
            place.number().into(),
            id.0.to_vec().into(),
            account.into(),
            organisation.into(),
            action.into(),
            refusal.into(),
            (first_event as u32).into(),
            (events.len() as u32).into(),
        ]);
        if let Action::GovernancePropose(propose) = &body.action
            && let Measure::AdmitOrganisation(admit) = &propose.measure
            && refusal.is_none()
        {
            let organisation = self.name(admit.organisation.as_str())?;
            for key in &admit.administrators {
                let account = AccountId::derive(body.chain, key);
                self.connection
                    .prepare_cached("INSERT INTO nominee (organisation, account) VALUES (?, ?)")?
                    .execute(params![organisation, account.0])?;
            }
        }
        Ok(())
    }

    fn event(
        &mut self,
        place: Place,
        event: &Event,
        transaction: Option<u32>,
        digests: &mut NewDigests,
    ) -> Result<(), IndexError> {
        let kind = self.name(&event.kind)?;
        let actor = match event.actor {
            Some(actor) => {
                Some(self.object(&ObjectRef::account(actor), event.organisation, place)?)
            }
            None => None,
        };
        let is_itself = event.object.kind == ObjectKind::Transaction
            && event.transaction.is_some_and(|id| id.0 == event.object.id);
        let (object, external) = match event.object.kind {
            ObjectKind::External => {
                digests.externals.push((event.object.id, place));
                (None, Some(event.object.id))
            }
            _ if is_itself => (None, None),
            _ => (Some(self.object(&event.object, event.organisation, place)?), None),
        };
        let organisation = self.organisation(event.organisation)?;
        let mut bytes = Vec::with_capacity(128);
        for fact in &event.facts {
            facts::write(self.name(&fact.name)?, &fact.value, &mut bytes);
        }
        self.events.push([
            place.number().into(),
            kind.into(),
            transaction.into(),
            actor.into(),
            organisation.into(),
            object.into(),
            external.map(Vec::from).into(),
            bytes.into(),
        ]);
        if event.kind == "organisation.admitted"
            && let Some(admitted) = event.object.as_organisation()
        {
            self.admit(admitted, place)?;
        }
        Ok(())
    }

    /// Records the objects that an event mentions. An unknown object is ignored, since it is only a
    /// digest in a request.
    fn mention(
        &mut self,
        place: Place,
        event: &Event,
        about: &[ObjectRef],
    ) -> Result<(), IndexError> {
        let mut all: Vec<ObjectRef> =
            about.iter().copied().chain(mention::of_event(event)).collect();
        all.sort_unstable();
        all.dedup();
        let kind = self.name(&event.kind)?;
        for object in all.into_iter().filter(|object| *object != event.object) {
            let known = match self.objects.get(&object) {
                Some(number) => Some(*number),
                None => find_object(self.connection, &object)?,
            };
            if let Some(number) = known {
                self.connection
                    .prepare_cached("INSERT INTO mention (object, place, kind) VALUES (?, ?, ?)")?
                    .execute(params![number, place, kind])?;
            }
        }
        Ok(())
    }

    /// Records the accounts of an organisation's administrators. They exist once the organisation
    /// is admitted, and no event names them.
    fn admit(&mut self, organisation: OrganisationId, place: Place) -> Result<(), IndexError> {
        let number = self.name(organisation.as_str())?;
        let accounts: Vec<[u8; 32]> = self
            .connection
            .prepare_cached("SELECT DISTINCT account FROM nominee WHERE organisation = ?")?
            .query_map([number], |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        self.connection.execute("DELETE FROM nominee WHERE organisation = ?", [number])?;
        for account in accounts {
            self.object(&ObjectRef::account(AccountId(account)), Some(organisation), place)?;
        }
        Ok(())
    }

    /// The number of an object, which is added if it is new.
    fn object(
        &mut self,
        object: &ObjectRef,
        organisation: Option<OrganisationId>,
        place: Place,
    ) -> Result<i64, IndexError> {
        if let Some(number) = self.objects.get(object) {
            return Ok(*number);
        }
        let known = find_object(self.connection, object)?;
        let number = match known {
            Some(number) => number,
            None => {
                // An organisation belongs to itself, and any other object to the organisation that
                // created it.
                let organisation = self.organisation(object.as_organisation().or(organisation))?;
                self.connection
                    .prepare_cached(
                        "INSERT INTO object (kind, ref, organisation, place) VALUES (?, ?, ?, ?)",
                    )?
                    .execute(params![object.kind as u8, object.id, organisation, place])?;
                let number = self.connection.last_insert_rowid();
                self.connection
                    .prepare_cached("INSERT INTO object_hash (hash, object) VALUES (?, ?)")?
                    .execute(params![hash(object), number])?;
                number
            }
        };
        self.objects.insert(*object, number);
        Ok(number)
    }

    fn organisation(
        &mut self,
        organisation: Option<OrganisationId>,
    ) -> Result<Option<i64>, IndexError> {
        organisation.map(|organisation| self.name(organisation.as_str())).transpose()
    }

    /// The number of a name.
    fn name(&mut self, text: &str) -> Result<i64, IndexError> {
        let names = &self.index.0.names;
        let known = names.read().unwrap_or_else(PoisonError::into_inner).number(text);
        if let Some(number) = known {
            return Ok(number);
        }
        let mut names = names.write().unwrap_or_else(PoisonError::into_inner);
        let number = names.push(text.to_owned());
        self.connection
            .prepare_cached("INSERT INTO name (id, text) VALUES (?, ?)")?
            .execute(params![number, text])?;
        Ok(number)
    }
}

/// The number of an object, if the index knows it.
pub(super) fn find_object(
    connection: &Connection,
    object: &ObjectRef,
) -> rusqlite::Result<Option<i64>> {
    connection
        .prepare_cached(
            "SELECT object.id FROM object_hash JOIN object ON object.id = object_hash.object
             WHERE object_hash.hash = ? AND object.kind = ? AND object.ref = ?",
        )?
        .query_row(params![hash(object), object.kind as u8, object.id], |row| row.get(0))
        .optional()
}

/// Converts a height, a time or a count for the database. Numbers from 2^63 on do not occur, and
/// are stored as the maximum possible one.
pub(super) fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A hash that distinguishes objects well enough, since those with equal hashes are compared in
/// full. In the id of an object, letters of a name are at the front and a number is at the end.
pub(super) fn hash(object: &ObjectRef) -> i64 {
    let (words, _) = object.id.as_chunks::<8>();
    let start = object.kind as u64;
    words.iter().fold(start, |hash, word| {
        (hash.rotate_left(23) ^ u64::from_be_bytes(*word)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }) as i64
}
