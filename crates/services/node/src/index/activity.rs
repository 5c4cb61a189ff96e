//! Counts what members send to each other, so that an overview never reads the long list of events.
//!
//! These tables follow from the table `event` alone. So they are added to the file of an earlier
//! version without a rebuild, which would lose the events of pruned blocks.

use std::collections::BTreeSet;

use medveil_ledger::{Event, FactValue, ObjectKind, ObjectRef, OrganisationId};
use medveil_protocol::{Activity, OverdueDeletion, build};
use rusqlite::{Connection, Row, params, types::FromSqlError};

use super::list::{EVENT, List, event_at, event_row, number, unsigned};
use super::writer::{find_object, integer};
use super::{EventRow, Index, IndexError, Page, Place, names::Names};

/// The number of events with the same month, activity, sender and recipient.
#[derive(Clone, Debug)]
pub struct ActivityCount {
    /// `YYYY-MM`, in UTC.
    pub month: String,
    /// What was counted.
    pub activity: Activity,
    /// The owner of the data, or the hospital of the patient.
    pub sender: OrganisationId,
    /// `None` for a withdrawal, and if the request is older than the index.
    pub recipient: Option<OrganisationId>,
    /// The exact number.
    pub count: u64,
    /// The id of the newest event's object.
    pub latest: [u8; 32],
}

/// Selects counted events.
#[derive(Clone, Debug)]
pub struct ActivityFilter {
    /// What was counted.
    pub activity: Activity,
    /// The first and the last month.
    pub months: [String; 2],
    /// Events with this sender or recipient.
    pub organisation: Option<OrganisationId>,
    /// Events with this sender.
    pub sender: Option<OrganisationId>,
    /// Events with this recipient.
    pub recipient: Option<OrganisationId>,
}

/// A counted event.
#[derive(Clone, Debug)]
pub struct ActivityRow {
    /// Its number in the index. Newer rows have higher numbers.
    pub number: i64,
    /// As in [`ActivityCount`].
    pub sender: OrganisationId,
    /// As in [`ActivityCount`].
    pub recipient: Option<OrganisationId>,
    /// The event.
    pub event: EventRow,
}

impl Index {
    /// The counts from the first to the last month, in which `organisation` takes part. They are
    /// ordered by month, and then by activity.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn activity_counts(
        &self,
        [first, last]: [&str; 2],
        organisation: Option<OrganisationId>,
    ) -> Result<Vec<ActivityCount>, IndexError> {
        self.read(|connection, _| {
            let mut statement = connection.prepare_cached(
                "SELECT month, activity, sender, recipient, count, latest FROM activity_count
                WHERE month BETWEEN ?1 AND ?2 AND (?3 IS NULL OR ?3 IN (sender, recipient))
                ORDER BY month, activity",
            )?;
            let organisation = organisation.as_ref().map(OrganisationId::as_str);
            let rows = statement.query_map(params![first, last, organisation], |row| {
                let activity = Activity::from_name(row.get_ref(1)?.as_str()?);
                Ok(ActivityCount {
                    month: row.get(0)?,
                    activity: activity.ok_or(FromSqlError::InvalidType)?,
                    sender: member(row, 2)?,
                    recipient: member(row, 3).ok(),
                    count: unsigned(row, 4)?,
                    latest: row.get(5)?,
                })
            })?;
            rows.collect()
        })
    }

    /// Lists counted events, the newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn activity_rows(
        &self,
        filter: &ActivityFilter,
        page: Page<i64>,
    ) -> Result<Vec<ActivityRow>, IndexError> {
        self.read(|connection, names| {
            let mut list = List::new("SELECT id, sender, recipient, place FROM activity", "id");
            list.order_before = "month";
            list.bound("activity = ", filter.activity.name().to_owned());
            list.bound("month >= ", filter.months[0].clone());
            list.bound("month <= ", filter.months[1].clone());
            for (condition, organisation) in [
                ("? IN (sender, recipient)", filter.organisation),
                ("sender = ?", filter.sender),
                ("recipient = ?", filter.recipient),
            ] {
                if let Some(organisation) = organisation {
                    list.condition(condition);
                    list.values.push(organisation.to_string().into());
                }
            }
            list.bound("id < ", page.before.unwrap_or(i64::MAX));
            list.query(connection, page.limit, |row| {
                let event = event_at(connection, names, row.get(3)?)?;
                Ok(ActivityRow {
                    number: row.get(0)?,
                    sender: member(row, 1)?,
                    recipient: member(row, 2).ok(),
                    event: event.ok_or(rusqlite::Error::QueryReturnedNoRows)?,
                })
            })
        })
    }

    /// The releases with a deletion that was due before `time_ms`, the longest overdue first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn overdue_deletions(
        &self,
        time_ms: u64,
        organisation: Option<OrganisationId>,
    ) -> Result<Vec<OverdueDeletion>, IndexError> {
        self.read(|connection, _| {
            // With `min`, SQLite takes the other columns from the row that has the minimum.
            let mut statement = connection.prepare_cached(
                "SELECT object, sender, recipient, min(due) AS first, delivery FROM open_deletion
                WHERE due < ?1 AND (?2 IS NULL OR ?2 IN (sender, recipient))
                GROUP BY object ORDER BY first, object",
            )?;
            let organisation = organisation.as_ref().map(OrganisationId::as_str);
            let rows = statement.query_map(params![integer(time_ms), organisation], |row| {
                Ok(build!(OverdueDeletion {
                    release: ObjectRef { kind: ObjectKind::Release, id: row.get(0)? },
                    sender: member(row, 1)?,
                    recipient: member(row, 2)?,
                    due_ms: unsigned(row, 3)?,
                    whole: row.get::<_, i64>(4)? == WHOLE_RELEASE
                }))
            })?;
            rows.collect()
        })
    }
}

/// Counts the events that are not counted yet.
pub(super) fn catch_up(connection: &Connection, names: &Names) -> rusqlite::Result<()> {
    let mut state = connection.prepare_cached("SELECT place FROM activity_state")?;
    let after: i64 = state.query_row((), |row| row.get(0))?;
    let mut new = connection.prepare_cached(
        "SELECT place FROM event INDEXED BY event_kind WHERE kind = ? AND place > ?",
    )?;
    let mut places = Vec::<Place>::new();
    for kind in KINDS.into_iter().filter_map(|kind| names.number(kind)) {
        for place in new.query_map([kind, after], |row| row.get(0))? {
            places.push(place?);
        }
    }
    places.sort_unstable();
    for place in &places {
        if let Some(row) = event_at(connection, names, *place)? {
            Counter { connection, names, row: &row }.apply()?;
        }
    }
    if let Some(last) = places.last() {
        connection.prepare_cached("UPDATE activity_state SET place = ?")?.execute([last])?;
    }
    Ok(())
}

/// Counts one event.
struct Counter<'a> {
    connection: &'a Connection,
    names: &'a Names,
    row: &'a EventRow,
}

impl Counter<'_> {
    fn apply(&self) -> rusqlite::Result<()> {
        let event = &self.row.event;
        let version = number_in(event, "version").map(integer);
        match event.kind.as_ref() {
            "release.posted" => {
                let is_cohort = number_in(event, "patients") != Some(1);
                let activity = if is_cohort { Activity::Release } else { Activity::Referral };
                self.count(activity, event.organisation, self.recipient_of(event)?)
            }
            "job.answered" => self.count_answer(),
            "care.opened" => self.count(Activity::Referral, event.organisation, member_in(event)),
            "consent.withdrawn" => self.count(Activity::Withdrawal, event.organisation, None),
            _ if event.object.kind != ObjectKind::Release => Ok(()),
            "deletion.ordered" => self.order_deletion(version.unwrap_or(0)),
            "destruction.ordered" => self.order_deletion(WHOLE_RELEASE),
            "deletion.attested" => self.confirm_deletions([0, version.unwrap_or(0)]),
            "destruction.attested" => self.confirm_deletions([WHOLE_RELEASE; 2]),
            _ => Ok(()),
        }
    }

    /// Counts an answer once for each hospital that stayed until the end.
    fn count_answer(&self) -> rusqlite::Result<()> {
        let job = self.row.event.object;
        let joined = self.events(job, "job.joined")?;
        let dropped = BTreeSet::from_iter(self.events(job, "job.dropped")?.iter().map(member_in));
        let hospitals = BTreeSet::from_iter(joined.iter().map(|event| event.organisation));
        let applicant = self.applicant(job)?;
        let mut stayed = hospitals.difference(&dropped);
        stayed.try_for_each(|hospital| self.count(Activity::Answer, *hospital, applicant))
    }

    fn order_deletion(&self, delivery: i64) -> rusqlite::Result<()> {
        let event = &self.row.event;
        let Some(posted) = self.events(event.object, "release.posted")?.pop() else {
            return Ok(());
        };
        let recipient = self.recipient_of(&posted)?.or(member_in(event));
        self.count(Activity::Deletion, posted.organisation, recipient)?;
        if let Some((sender, recipient)) = posted.organisation.zip(recipient) {
            let due = number_in(event, "due_ms").map_or(i64::MAX, integer);
            let sql = "INSERT OR REPLACE INTO open_deletion VALUES (?, ?, ?, ?, ?)";
            let values = (event.object.id, delivery, sender.as_str(), recipient.as_str(), due);
            self.connection.prepare_cached(sql)?.execute(values)?;
        }
        Ok(())
    }

    /// Nodes attest destructions too, but only the recipient's word ends its duty.
    fn confirm_deletions(&self, [first, last]: [i64; 2]) -> rusqlite::Result<()> {
        let event = &self.row.event;
        let sql = "DELETE FROM open_deletion
            WHERE object = ? AND delivery BETWEEN ? AND ? AND recipient = ?";
        let by = event.organisation.as_ref().map(OrganisationId::as_str);
        self.connection.prepare_cached(sql)?.execute((event.object.id, first, last, by)).map(drop)
    }

    fn count(
        &self,
        activity: Activity,
        sender: Option<OrganisationId>,
        recipient: Option<OrganisationId>,
    ) -> rusqlite::Result<()> {
        let Some(sender) = sender else { return Ok(()) };
        let (activity, sender) = (activity.name(), sender.as_str());
        let recipient = recipient.as_ref().map_or("", OrganisationId::as_str);
        let seconds = integer(self.row.time_ms / 1000);
        self.connection
            .prepare_cached(
                "INSERT INTO activity (month, activity, sender, recipient, place)
                VALUES (coalesce(strftime('%Y-%m', ?, 'unixepoch'), ''), ?, ?, ?, ?)",
            )?
            .execute((seconds, activity, sender, recipient, self.row.place))?;
        self.connection
            .prepare_cached(
                "INSERT INTO activity_count
                VALUES (coalesce(strftime('%Y-%m', ?, 'unixepoch'), ''), ?, ?, ?, 1, ?)
                ON CONFLICT DO UPDATE SET count = count + 1, latest = excluded.latest",
            )?
            .execute((seconds, activity, sender, recipient, self.row.event.object.id))
            .map(drop)
    }

    fn recipient_of(&self, posted: &Event) -> rusqlite::Result<Option<OrganisationId>> {
        if let Some(host) = member_in(posted) {
            return Ok(Some(host));
        }
        let Some(FactValue::Bytes(id)) = posted.fact("request") else { return Ok(None) };
        self.applicant(ObjectRef { kind: ObjectKind::Request, id: *id })
    }

    fn applicant(&self, request: ObjectRef) -> rusqlite::Result<Option<OrganisationId>> {
        let mut submitted = self.events(request, "request.submitted")?;
        if submitted.is_empty() {
            submitted = self.events(request, "job.submitted")?;
        }
        Ok(submitted.first().and_then(|event| event.organisation))
    }

    /// An object's events of one kind.
    fn events(&self, object: ObjectRef, kind: &str) -> rusqlite::Result<Vec<Event>> {
        let sql = format!("{EVENT} WHERE event.object = ? AND event.object > 0 AND event.kind = ?");
        let values = (find_object(self.connection, &object)?, number(self.names, Some(kind)));
        let mut statement = self.connection.prepare_cached(&sql)?;
        statement.query_map(values, |row| Ok(event_row(row, self.names)?.event))?.collect()
    }
}

fn number_in(event: &Event, name: &str) -> Option<u64> {
    let FactValue::Number(number) = event.fact(name)? else { return None };
    Some(*number)
}

fn member_in(event: &Event) -> Option<OrganisationId> {
    let FactValue::Text(name) = event.fact("member")? else { return None };
    OrganisationId::new(name).ok()
}

fn member(row: &Row<'_>, column: usize) -> rusqlite::Result<OrganisationId> {
    let name = row.get_ref(column)?.as_str()?;
    OrganisationId::new(name).map_err(|_| FromSqlError::InvalidType.into())
}

const KINDS: [&str; 8] = [
    "release.posted",
    "job.answered",
    "care.opened",
    "consent.withdrawn",
    "deletion.ordered",
    "deletion.attested",
    "destruction.ordered",
    "destruction.attested",
];

/// In place of a delivery's number, for the destruction of a release.
const WHOLE_RELEASE: i64 = -1;

/// A missing recipient is the empty text, since a key cannot be null.
pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS activity_state AS SELECT -1 AS place;
    CREATE TABLE IF NOT EXISTS activity (
        id INTEGER PRIMARY KEY, month TEXT NOT NULL, activity TEXT NOT NULL, sender TEXT NOT NULL,
        recipient TEXT NOT NULL, place INTEGER NOT NULL
    );
    CREATE INDEX IF NOT EXISTS activity_month ON activity (activity, month);
    CREATE INDEX IF NOT EXISTS activity_flow ON activity (activity, sender, recipient, month);
    CREATE TABLE IF NOT EXISTS activity_count (
        month TEXT NOT NULL, activity TEXT NOT NULL, sender TEXT NOT NULL, recipient TEXT NOT NULL,
        count INTEGER NOT NULL, latest BLOB NOT NULL,
        PRIMARY KEY (month, activity, sender, recipient)
    ) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS open_deletion (
        object BLOB NOT NULL, delivery INTEGER NOT NULL, sender TEXT NOT NULL,
        recipient TEXT NOT NULL, due INTEGER NOT NULL, PRIMARY KEY (object, delivery)
    ) WITHOUT ROWID;
";
