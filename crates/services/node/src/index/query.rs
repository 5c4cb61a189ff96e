//! Lists and searches in the index.

use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use medveil_ledger::{AccountId, Digest, ObjectKind, ObjectRef};
use rusqlite::{OptionalExtension as _, params};

use super::list::{
    EVENT, EXTERNAL_EVENT, List, MENTION_EVENT, Span, TRANSACTION, block_row, event_at, event_row,
    find_transaction, heights, number, object_ref, transaction_at, transaction_row, unsigned,
};
use super::rows::{
    BlockRow, EventFilter, EventRow, ObjectFilter, ObjectRow, Page, Times, TransactionFilter,
    TransactionRow,
};
use super::runs::{Kind, short};
use super::writer::{find_object, integer};
use super::{Index, IndexError, Place};

impl Index {
    /// The block at a height.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn block(&self, height: u64) -> Result<Option<BlockRow>, IndexError> {
        self.read(|connection, _| {
            let sql =
                "SELECT height, time, digest, transactions, events FROM block WHERE height = ?";
            connection.prepare_cached(sql)?.query_row([integer(height)], block_row).optional()
        })
    }

    /// Lists blocks, newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn blocks(&self, times: Times, page: Page<u64>) -> Result<Vec<BlockRow>, IndexError> {
        self.read(|connection, _| {
            let (from, to) = heights(connection, times)?;
            let to = page.before.map_or(to, |before| to.min(before));
            let sql = "SELECT height, time, digest, transactions, events FROM block
                WHERE height >= ? AND height < ? ORDER BY height DESC LIMIT ?";
            connection
                .prepare_cached(sql)?
                .query_map(params![integer(from), integer(to), page.limit], block_row)?
                .collect()
        })
    }

    /// The transaction with this id.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn transaction(&self, id: Digest) -> Result<Option<TransactionRow>, IndexError> {
        let recent = self.recent_transactions(id);
        self.read(|connection, names| match find_transaction(connection, &recent, id)? {
            Some(place) => transaction_at(connection, names, place),
            None => Ok(None),
        })
    }

    /// The transaction at a place.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn transaction_at(&self, place: Place) -> Result<Option<TransactionRow>, IndexError> {
        self.read(|connection, names| transaction_at(connection, names, place))
    }

    /// The ids of a block's transactions, in order.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn transaction_ids(&self, height: u64) -> Result<Vec<Digest>, IndexError> {
        self.read(|connection, _| {
            let sql = "SELECT id FROM tx WHERE place >= ? AND place < ? ORDER BY place";
            let (first, end) = (Place::first(height), Place::first(height.saturating_add(1)));
            connection
                .prepare_cached(sql)?
                .query_map(params![first, end], |row| row.get(0).map(Digest))?
                .collect()
        })
    }

    /// Lists transactions, newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn transactions(
        &self,
        filter: &TransactionFilter,
        page: Page<Place>,
    ) -> Result<Vec<TransactionRow>, IndexError> {
        self.read(|connection, names| {
            // Few transactions are refused. They have their own index, which SQLite would not
            // choose by itself.
            let select = match filter.refused == Some(true) && filter.account.is_none() {
                true => TRANSACTION.replace("FROM tx ", "FROM tx INDEXED BY tx_refused "),
                false => TRANSACTION.to_owned(),
            };
            let mut list = List::new(&select, "tx.place");
            list.span(Span::before(page.before).within(connection, filter.times)?);
            let account = match filter.account {
                Some(account) => {
                    find_object(connection, &ObjectRef::account(account))?.map_or(Some(0), Some)
                }
                None => None,
            };
            list.equal("tx.account", account);
            // An account has fewer transactions than its organisation.
            let organisation =
                if account.is_some() { "+tx.organisation" } else { "tx.organisation" };
            list.equal(
                organisation,
                number(names, filter.organisation.as_ref().map(|o| o.as_str())),
            );
            list.equal("tx.action", number(names, filter.action.as_deref()));
            match filter.refused {
                Some(true) => list.condition("tx.refusal > 0"),
                Some(false) => list.condition("tx.refusal IS NULL"),
                None => {}
            }
            list.query(connection, page.limit, |row| transaction_row(row, names))
        })
    }

    /// The event at a place.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn event(&self, place: Place) -> Result<Option<EventRow>, IndexError> {
        self.read(|connection, names| event_at(connection, names, place))
    }

    /// At most `count` events of one block, starting at a place.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn events_at(&self, first: Place, count: u16) -> Result<Vec<EventRow>, IndexError> {
        self.read(|connection, names| {
            let sql =
                format!("{EVENT} WHERE event.place >= ? AND event.place < ? ORDER BY event.place");
            let last = first.number() + i64::from(count);
            let mut statement = connection.prepare_cached(&sql)?;
            statement.query_map(params![first, last], |row| event_row(row, names))?.collect()
        })
    }

    /// Lists events, newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn event_list(
        &self,
        filter: &EventFilter,
        page: Page<Place>,
    ) -> Result<Vec<EventRow>, IndexError> {
        self.events_in(filter, Span::before(page.before), page.limit)
    }

    /// Lists the events after a place, oldest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn events_after(
        &self,
        filter: &EventFilter,
        after: Place,
        limit: u32,
    ) -> Result<Vec<EventRow>, IndexError> {
        self.events_in(filter, Span::after(after), limit)
    }

    fn events_in(
        &self,
        filter: &EventFilter,
        span: Span,
        limit: u32,
    ) -> Result<Vec<EventRow>, IndexError> {
        if let Some(about) = filter.about {
            let own = EventFilter { object: Some(about), about: None, ..filter.clone() };
            let mut rows = self.events_in(&own, span, limit)?;
            rows.extend(self.mentions(filter, about, span, limit)?);
            rows.sort_unstable_by_key(|row| row.place);
            if !span.ascending {
                rows.reverse();
            }
            rows.truncate(limit as usize);
            return Ok(rows);
        }
        match filter.object {
            Some(object) if object.kind == ObjectKind::External => {
                self.external_events(filter, object, span, limit)
            }
            Some(object) if object.kind == ObjectKind::Transaction => {
                self.refusals(filter, Digest(object.id), span, limit)
            }
            _ => self.read(|connection, names| {
                let span = span.within(connection, filter.times)?;
                let mut list = List::new(EVENT, "event.place");
                list.events(connection, names, filter)?;
                if let Some(object) = &filter.object {
                    list.equal("event.object", Some(find_object(connection, object)?.unwrap_or(0)));
                    // This condition lets SQLite use the index of events that have an object.
                    list.condition("event.object > 0");
                }
                list.span(span);
                list.query(connection, limit, |row| event_row(row, names))
            }),
        }
    }

    /// The events that mention an object but belong to another one.
    fn mentions(
        &self,
        filter: &EventFilter,
        about: ObjectRef,
        span: Span,
        limit: u32,
    ) -> Result<Vec<EventRow>, IndexError> {
        self.read(|connection, names| {
            let span = span.within(connection, filter.times)?;
            let mut list = List::new(MENTION_EVENT, "mention.place");
            list.equal("mention.object", Some(find_object(connection, &about)?.unwrap_or(0)));
            list.equal("mention.kind", number(names, filter.kind.as_deref()));
            list.events(connection, names, filter)?;
            list.span(span);
            list.query(connection, limit, |row| event_row(row, names))
        })
    }

    /// The events whose object is a transaction. The only such event of a transaction is its
    /// refusal.
    fn refusals(
        &self,
        filter: &EventFilter,
        id: Digest,
        span: Span,
        limit: u32,
    ) -> Result<Vec<EventRow>, IndexError> {
        let recent = self.recent_transactions(id);
        self.read(|connection, names| {
            let span = span.within(connection, filter.times)?;
            let Some(place) = find_transaction(connection, &recent, id)? else {
                return Ok(Vec::new());
            };
            let Some(row) = transaction_at(connection, names, place)? else {
                return Ok(Vec::new());
            };
            let place = Place { index: row.first_event, ..place };
            let event = event_at(connection, names, place)?;
            let asked = |event: &EventRow| {
                filter.matches(&event.event) && span.has(event.place) && limit > 0
            };
            Ok(event.filter(asked).into_iter().collect())
        })
    }

    /// The events about something outside of the ledger. The runs contain the older ones, and
    /// memory the latest.
    fn external_events(
        &self,
        filter: &EventFilter,
        object: ObjectRef,
        span: Span,
        limit: u32,
    ) -> Result<Vec<EventRow>, IndexError> {
        // Memory is searched first. If digests move from there to a run in the meantime, they are
        // found twice and not missed.
        let mut recent = read(&self.0.recents).externals.find(&object.id);
        self.read(|connection, names| {
            let span = span.within(connection, filter.times)?;
            let mut list = List::new(EXTERNAL_EVENT, "run_entry.place");
            list.order_before = "run.id";
            list.values.push(short(&object.id).into());
            list.equal("run.kind", Some(Kind::External as i64));
            list.bound("event.external = ", object.id.to_vec());
            list.events(connection, names, filter)?;
            list.span(span);
            let mut rows = list.query(connection, limit, |row| event_row(row, names))?;
            recent.retain(|place| span.has(*place) && rows.iter().all(|row| row.place != *place));
            if !span.ascending {
                recent.reverse();
            }
            let mut latest = Vec::new();
            for place in recent {
                if latest.len() == limit as usize {
                    break;
                }
                latest.extend(
                    event_at(connection, names, place)?.filter(|row| filter.matches(&row.event)),
                );
            }
            if span.ascending {
                rows.extend(latest);
            } else {
                latest.extend(rows);
                rows = latest;
            }
            rows.truncate(limit as usize);
            Ok(rows)
        })
    }

    fn recent_transactions(&self, id: Digest) -> Vec<Place> {
        read(&self.0.recents).transactions.find(&id.0)
    }

    /// The place after all indexed entries.
    pub fn end(&self) -> Place {
        Place { height: self.height(), index: u16::MAX }
    }

    /// An organisation's accounts, except those that first appeared as patients.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn staff_accounts(&self, organisation: &str) -> Result<Vec<AccountId>, IndexError> {
        self.read(|connection, names| {
            let select = "SELECT ref FROM object WHERE kind = ? AND organisation = ?
                AND NOT EXISTS (
                SELECT 1 FROM event JOIN name ON name.id = event.kind
                WHERE event.place = object.place AND event.object = object.id
                    AND name.text LIKE 'patient.%')";
            let values = (ObjectKind::Account as u8, number(names, Some(organisation)));
            let mut statement = connection.prepare_cached(select)?;
            statement.query_map(values, |row| row.get(0).map(AccountId))?.collect()
        })
    }

    /// Lists objects of a kind, the newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn objects(
        &self,
        filter: ObjectFilter,
        page: Page<i64>,
    ) -> Result<Vec<ObjectRow>, IndexError> {
        self.read(|connection, names| {
            let select =
                "SELECT object.id, object.kind, object.ref, object.organisation, block.height, \
                 block.time
                FROM object JOIN block ON block.height = object.place >> 16";
            let mut list = List::new(select, "object.id");
            list.equal("object.kind", Some(i64::from(filter.kind as u8)));
            list.equal(
                "object.organisation",
                number(names, filter.organisation.as_ref().map(|o| o.as_str())),
            );
            if filter.times != Times::default() {
                let (from, to) = heights(connection, filter.times)?;
                list.bound("object.place >= ", Place::first(from).number());
                list.bound("object.place < ", Place::first(to).number());
            }
            if let Some(before) = page.before {
                list.bound("object.id < ", before);
            }
            list.query(connection, page.limit, |row| {
                Ok(ObjectRow {
                    number: row.get(0)?,
                    object: object_ref(1, row.get(1)?, row.get(2)?)?,
                    organisation: names.organisation(row.get(3)?),
                    height: unsigned(row, 4)?,
                    time_ms: unsigned(row, 5)?,
                })
            })
        })
    }

    /// The time of a block in milliseconds since 1970; `None` if it is not indexed.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn time_of(&self, height: u64) -> Result<Option<u64>, IndexError> {
        Ok(self.block(height)?.map(|block| block.time_ms))
    }
}

fn read<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    lock.read().unwrap_or_else(PoisonError::into_inner)
}
