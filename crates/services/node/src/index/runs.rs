//! Finds the positions at which a digest occurs.
//!
//! Digests come in random order. A B-tree of them would be changed in many places with every block,
//! and this gets slower as the chain grows. So the latest digests are kept in memory. When there
//! are enough, they are written as one sorted *run*, which never changes again. A search first
//! looks into memory and then into each run, the newest first. It takes some microseconds for each
//! [`RUN`] entries of the chain.
//!
//! Digests that are only in memory are not lost. After a restart, they are read from the rows after
//! the last run.

use foldhash::HashMap;

use rusqlite::{Connection, params};

use super::Place;

/// The number of entries in a run.
pub(crate) const RUN: usize = 1 << 16;

/// The kind of a digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Ids of transactions, with their places.
    Transaction = 0,
    /// Objects outside of the ledger, with the places of the events about them.
    External = 1,
}

/// The latest digests of one kind.
#[derive(Debug)]
pub(crate) struct Recent {
    kind: Kind,
    /// Ordered places, by the beginning of the digest.
    places: HashMap<i64, Places>,
    count: usize,
}

/// The numbers of places. Most digests have only one, which needs no allocation.
#[derive(Clone, Debug)]
enum Places {
    One(i64),
    #[expect(
        clippy::box_collection,
        reason = "two words instead of four, in a map of a hundred thousand"
    )]
    More(Box<Vec<i64>>),
}

impl Places {
    fn numbers(&self) -> &[i64] {
        match self {
            Places::One(number) => std::slice::from_ref(number),
            Places::More(numbers) => numbers,
        }
    }
}

impl Recent {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, places: HashMap::default(), count: 0 }
    }

    /// Reads the digests that are not in a run yet from the rows.
    pub(crate) fn load(kind: Kind, connection: &Connection) -> rusqlite::Result<Self> {
        let mut recent = Self::new(kind);
        let after: i64 = connection.query_row(
            "SELECT coalesce(max(last), -1) FROM run WHERE kind = ?",
            [kind as u8],
            |row| row.get(0),
        )?;
        let rows = match kind {
            Kind::Transaction => "SELECT id, place FROM tx WHERE place > ? ORDER BY place",
            Kind::External => {
                "SELECT external, place FROM event WHERE place > ? AND external IS NOT NULL ORDER \
                 BY place"
            }
        };
        let mut statement = connection.prepare(rows)?;
        for row in
            statement.query_map([after], |row| Ok((row.get::<_, [u8; 32]>(0)?, row.get(1)?)))?
        {
            let (digest, place) = row?;
            recent.add(&digest, place);
        }
        Ok(recent)
    }

    pub(crate) fn add(&mut self, digest: &[u8; 32], place: Place) {
        self.count += 1;
        let number = place.number();
        self.places
            .entry(short(digest))
            .and_modify(|places| match places {
                Places::One(first) => *places = Places::More(Box::new(vec![*first, number])),
                Places::More(numbers) => numbers.push(number),
            })
            .or_insert(Places::One(number));
    }

    /// Places that may belong to the digest, in order. Other digests with the same beginning are
    /// included.
    pub(crate) fn find(&self, digest: &[u8; 32]) -> Vec<Place> {
        let numbers = self.places.get(&short(digest)).map(Places::numbers).unwrap_or_default();
        numbers.iter().map(|number| Place::of_number(*number)).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.count
    }

    /// Writes all digests as a run. They stay in memory until [`clear`](Self::clear), so that a
    /// search never misses them.
    pub(crate) fn write(&self, connection: &Connection) -> rusqlite::Result<()> {
        let mut entries: Vec<(i64, i64)> = Vec::with_capacity(self.count);
        for (hash, places) in &self.places {
            entries.extend(places.numbers().iter().map(|number| (*hash, *number)));
        }
        entries.sort_unstable();
        let last = entries.iter().map(|(_, place)| *place).max();
        let kind = self.kind as u8;
        connection
            .prepare_cached("INSERT INTO run (kind, last) VALUES (?, ?)")?
            .execute(params![kind, last])?;
        let run = connection.last_insert_rowid();
        let mut insert = connection
            .prepare_cached("INSERT INTO run_entry (run, hash, place) VALUES (?, ?, ?)")?;
        for (hash, place) in entries {
            insert.execute(params![run, hash, place])?;
        }
        Ok(())
    }

    pub(crate) fn clear(&mut self) {
        self.places.clear();
        self.count = 0;
    }
}

/// The latest digests of both kinds.
#[derive(Debug)]
pub(crate) struct Recents {
    pub(crate) transactions: Recent,
    pub(crate) externals: Recent,
}

impl Recents {
    pub(crate) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        Ok(Self {
            transactions: Recent::load(Kind::Transaction, connection)?,
            externals: Recent::load(Kind::External, connection)?,
        })
    }

    pub(crate) fn both(&mut self) -> [&mut Recent; 2] {
        [&mut self.transactions, &mut self.externals]
    }
}

/// Places in the runs that may belong to the digest, in any order.
pub(crate) fn find(
    connection: &Connection,
    kind: Kind,
    digest: &[u8; 32],
) -> rusqlite::Result<Vec<Place>> {
    connection
        .prepare_cached(
            "SELECT run_entry.place FROM run CROSS JOIN run_entry ON run_entry.run = run.id AND \
             run_entry.hash = ?
             WHERE run.kind = ? ORDER BY run.id DESC",
        )?
        .query_map(params![short(digest), kind as u8], |row| row.get(0))?
        .collect()
}

/// The first eight bytes of a digest.
pub(super) fn short(digest: &[u8; 32]) -> i64 {
    let [a, b, c, d, e, f, g, h, ..] = *digest;
    i64::from_be_bytes([a, b, c, d, e, f, g, h])
}
