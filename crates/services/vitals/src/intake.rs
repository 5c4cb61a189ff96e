//! Validates a message's readings, and records stream errors.

use rusqlite::{OptionalExtension as _, Transaction, params};

use crate::device::{Device, PATIENCE, Proof};
use crate::message::{self, Parsed, Reading, Revision};
use crate::store::{self, Store};
use crate::trouble::Trouble;

/// A message as it came.
pub(crate) struct Message {
    pub(crate) proof: Proof,
    /// `None` if it was too long to be read.
    pub(crate) bytes: Option<Vec<u8>>,
}

/// The outcome of a message.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Answer {
    /// The number of new readings.
    pub(crate) taken: usize,
    /// With the number of the entry in the Bundle, unless it is about the whole message.
    pub(crate) troubles: Vec<(Option<usize>, Trouble)>,
    /// The number of entries, if the message is a transaction that succeeded.
    pub(crate) committed: Option<usize>,
}

/// A trouble that the operator is told, with the name of its device.
pub(crate) type News = (String, Trouble);

/// How far a device's clock may be wrong, and after which time a reading is late.
pub(crate) const SLACK_MS: i64 = 60_000;

/// How old a reading may be.
pub(crate) const OLDEST_MS: i64 = 86_400_000;

/// The time after which the same trouble of a device is told again.
const AGAIN_MS: i64 = 60_000;

impl Store {
    /// Takes messages. When this returns, all are on the disk, or none.
    pub(crate) fn take<'a>(
        &mut self,
        messages: impl Iterator<Item = &'a Message>,
        now_ms: i64,
    ) -> rusqlite::Result<(Vec<Answer>, Vec<News>)> {
        let mut intake = Intake { transaction: self.begin()?, now_ms, news: Vec::new() };
        let answers = messages.map(|message| intake.message(message)).collect::<Result<_, _>>()?;
        intake.transaction.commit()?;
        Ok((answers, intake.news))
    }

    /// Notes the devices that have fallen silent. One that only repeats itself, or sends nothing
    /// that can be used, is silent too.
    pub(crate) fn listen(&mut self, now_ms: i64) -> rusqlite::Result<Vec<News>> {
        let mut intake = Intake { transaction: self.begin()?, now_ms, news: Vec::new() };
        let names: Vec<String> = intake
            .transaction
            .prepare_cached(
                "UPDATE devices SET silent = 1 WHERE NOT silent AND heard + ?1 * every < ?2
                 RETURNING name",
            )?
            .query_map([PATIENCE, now_ms], |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        for name in names {
            let device = store::device(&intake.transaction, &name)?.map(|(device, _)| device);
            intake.note(device.as_ref(), Trouble::Silent)?;
        }
        intake.transaction.commit()?;
        Ok(intake.news)
    }
}

/// A reading that was taken before, in its latest revision.
struct Earlier {
    original: i64,
    /// `None` once it has left the disk.
    value: Option<i64>,
    is_withdrawn: bool,
}

struct Intake<'a> {
    transaction: Transaction<'a>,
    now_ms: i64,
    news: Vec<News>,
}

impl Intake<'_> {
    fn message(&mut self, Message { proof, bytes }: &Message) -> rusqlite::Result<Answer> {
        let Some((device, mut newest)) = store::device(&self.transaction, proof.name())? else {
            return self.refuse(None, Trouble::Stranger);
        };
        let found = match (device.opens(proof, bytes.as_deref().unwrap_or_default()), bytes) {
            (Some(opened), Some(_)) => message::parse(opened),
            (Some(_), None) => Err(Trouble::TooLong),
            // Strangers must not be able to put notes on a doctor's page.
            (None, None) => return self.refuse(None, Trouble::TooLong),
            (None, Some(_)) => return self.refuse(None, Trouble::Stranger),
        };
        let Parsed { mut found, revisions, is_transaction } = match found {
            Ok(found) => found,
            Err(trouble) => return self.refuse(Some(&device), trouble),
        };
        // A backlog in any order has no gaps.
        found.sort_by_key(|(_, reading)| reading.as_ref().map_or(0, |reading| reading.time_ms));
        let mut answer = Answer::default();
        let told = self.news.len();
        self.run("SAVEPOINT message", [])?;
        for (entry, reading) in found {
            let trouble = match reading {
                Ok(reading) => self.reading(&device, &reading, revisions[entry], &mut newest)?,
                Err(trouble) => Some(trouble),
            };
            answer.taken += usize::from(matches!(trouble, None | Some(Trouble::Late)));
            if let Some(trouble) = trouble {
                answer.troubles.push((Some(entry), trouble));
            }
        }
        // Observations of other things are skipped, like the Patient and the Device.
        let fails =
            |(_, trouble): &(_, Trouble)| trouble.refuses() && *trouble != Trouble::OtherCode;
        if is_transaction && answer.troubles.iter().any(fails) {
            self.run("ROLLBACK TO message", [])?;
            self.news.truncate(told);
            answer.taken = 0;
        } else if is_transaction {
            answer.committed = Some(revisions.len());
        }
        self.run("RELEASE message", [])?;
        for (_, trouble) in &answer.troubles {
            self.note(Some(&device), *trouble)?;
        }
        if answer.taken > 0 {
            self.run(
                "UPDATE devices SET heard = ?2, newest = ?3, readings = readings + ?4, silent = 0
                 WHERE name = ?1",
                params![device.name.as_str(), self.now_ms, newest, answer.taken as i64],
            )?;
        }
        Ok(answer)
    }

    /// Stores a reading if it is new, and returns its trouble.
    fn reading(
        &mut self,
        device: &Device,
        reading: &Reading,
        revision: Option<Revision>,
        newest: &mut Option<i64>,
    ) -> rusqlite::Result<Option<Trouble>> {
        let (name, patient, now_ms) = (device.name.as_str(), device.patient.0, self.now_ms);
        let &Reading { sign, hundredths, time_ms } = reading;
        let age = now_ms - time_ms;
        let wrong_time = match age {
            _ if age < -SLACK_MS => Some(Trouble::Future),
            _ if age > OLDEST_MS => Some(Trouble::TooOld),
            // It may be of the person who wore the device before.
            _ if time_ms < device.since_ms - SLACK_MS => Some(Trouble::BeforePairing),
            _ => None,
        };
        if wrong_time.is_some() {
            return Ok(wrong_time);
        }
        let earlier = self
            .transaction
            .prepare_cached(
                "SELECT entry, value, withdrawn IS 1
                 FROM seen LEFT JOIN entries ON id = coalesce(revision, entry)
                 WHERE seen.time = ?1 AND seen.device = ?2 AND seen.sign = ?3",
            )?
            .query_row(params![time_ms, name, sign.name], |row| {
                Ok(Earlier { original: row.get(0)?, value: row.get(1)?, is_withdrawn: row.get(2)? })
            })
            .optional()?;
        match (earlier, revision) {
            (Some(earlier), Some(revision)) => {
                return self.revise(device, reading, revision, &earlier);
            }
            (Some(Earlier { value: Some(value), .. }), None) if value != hundredths => {
                return Ok(Some(Trouble::Conflict));
            }
            (Some(_), None) => return Ok(Some(Trouble::Duplicate)),
            (None, Some(Revision::Withdrawn)) => return Ok(Some(Trouble::Status)),
            (None, _) => {}
        }
        if let Some(from) = newest.filter(|from| time_ms - from > PATIENCE * device.every_ms) {
            self.note(Some(device), Trouble::Gap)?;
            self.tell_doctor(device, Trouble::Gap, from, Some(time_ms))?;
        }
        *newest = (*newest).max(Some(time_ms));
        self.run(
            "INSERT INTO entries (patient, device, arrived, time, sign, value, every)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
            params![patient, name, now_ms, time_ms, sign.name, hundredths, device.every_ms],
        )?;
        let entry = self.transaction.last_insert_rowid();
        let seen = params![time_ms, name, sign.name, entry];
        self.run("INSERT INTO seen VALUES (?1, ?2, ?3, ?4, NULL)", seen)?;
        Ok((age > SLACK_MS).then_some(Trouble::Late))
    }

    /// Stores the correction or withdrawal of a reading, unless it changes nothing.
    fn revise(
        &self,
        device: &Device,
        &Reading { sign, hundredths, time_ms }: &Reading,
        revision: Revision,
        earlier: &Earlier,
    ) -> rusqlite::Result<Option<Trouble>> {
        // The earlier reading may be of the person who wore the device before.
        if time_ms < device.since_ms {
            return Ok(Some(Trouble::BeforePairing));
        }
        let withdrawn = revision == Revision::Withdrawn;
        let value = earlier.value.filter(|_| withdrawn).unwrap_or(hundredths);
        if earlier.value == Some(value) && earlier.is_withdrawn == withdrawn {
            return Ok(Some(Trouble::Duplicate));
        }
        let (name, patient) = (device.name.as_str(), device.patient.0);
        self.run(
            "INSERT INTO entries
             (patient, device, arrived, time, sign, value, every, original, withdrawn)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
            params![
                patient,
                name,
                self.now_ms,
                time_ms,
                sign.name,
                value,
                device.every_ms,
                earlier.original,
                withdrawn
            ],
        )?;
        self.run(
            "UPDATE seen SET revision = ?4 WHERE time = ?1 AND device = ?2 AND sign = ?3",
            params![time_ms, name, sign.name, self.transaction.last_insert_rowid()],
        )?;
        Ok(None)
    }

    fn refuse(&mut self, device: Option<&Device>, trouble: Trouble) -> rusqlite::Result<Answer> {
        self.note(device, trouble)?;
        Ok(Answer { taken: 0, troubles: vec![(None, trouble)], committed: None })
    }

    /// Counts a trouble, and tells it unless it was told just now.
    fn note(&mut self, device: Option<&Device>, trouble: Trouble) -> rusqlite::Result<()> {
        let name = device.map_or("", |device| device.name.as_str());
        self.run(
            "INSERT INTO troubles VALUES (?1, ?2, 1, 0) ON CONFLICT DO UPDATE SET count = count + \
             1",
            params![name, trouble.name()],
        )?;
        let is_news = self.run(
            "UPDATE troubles SET told = ?3
             WHERE device = ?1 AND trouble = ?2 AND abs(?3 - told) >= ?4",
            params![name, trouble.name(), self.now_ms, AGAIN_MS],
        )?;
        if !is_news {
            return Ok(());
        }
        self.news.push((name.to_owned(), trouble));
        match device.filter(|_| trouble.refuses() || trouble == Trouble::Silent) {
            Some(device) => self.tell_doctor(device, trouble, self.now_ms, None),
            None => Ok(()),
        }
    }

    fn tell_doctor(
        &self,
        device: &Device,
        trouble: Trouble,
        time_ms: i64,
        until_ms: Option<i64>,
    ) -> rusqlite::Result<()> {
        let (name, trouble) = (device.name.as_str(), trouble.name());
        self.run(
            "INSERT INTO entries (patient, device, arrived, time, trouble, until)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
            params![device.patient.0, name, self.now_ms, time_ms, trouble, until_ms],
        )
        .map(drop)
    }

    /// Runs a statement, and returns whether it changed anything.
    fn run(&self, statement: &str, values: impl rusqlite::Params) -> rusqlite::Result<bool> {
        Ok(self.transaction.prepare_cached(statement)?.execute(values)? > 0)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use medveil_ledger::{AccountId, Slug};

    use super::*;
    use crate::device::signature;
    use crate::sign::SIGNS;
    use crate::store::Content;

    pub(crate) const NOW: i64 = 1_800_000_000_000;

    pub(crate) fn watch() -> Device {
        Device {
            name: Slug::new("watch-1").unwrap(),
            patient: AccountId([1; 32]),
            secret: [2; 16],
            by_broker: false,
            every_ms: 10_000,
            since_ms: NOW - 3_600_000,
        }
    }

    pub(crate) fn paired() -> (tempfile::TempDir, Store) {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::create(folder.path(), [7; 32]).unwrap();
        assert!(store.pair(&watch()).unwrap());
        (folder, store)
    }

    fn pulse(value: i64, time_ms: i64) -> Vec<u8> {
        let reading = Reading { sign: &SIGNS[0], hundredths: value * 100, time_ms };
        reading.observation().to_string().into_bytes()
    }

    fn hand_in(store: &mut Store, proof: Proof, bytes: Vec<u8>, now_ms: i64) -> Option<Trouble> {
        let message = Message { proof, bytes: Some(bytes) };
        let (answers, _) = store.take([&message].into_iter(), now_ms).unwrap();
        answers[0].troubles.first().map(|(_, trouble)| *trouble)
    }

    pub(crate) fn send(
        store: &mut Store,
        value: i64,
        time_ms: i64,
        now_ms: i64,
    ) -> Option<Trouble> {
        hand_in(store, Proof::Token(watch().token()), pulse(value, time_ms), now_ms)
    }

    pub(crate) fn revise(store: &mut Store, status: &str, value: i64) -> Option<Trouble> {
        let message = String::from_utf8(pulse(value, NOW)).unwrap().replace("final", status);
        hand_in(store, Proof::Token(watch().token()), message.into_bytes(), NOW)
    }

    /// The readings and troubles that the doctor is shown.
    pub(crate) fn told(store: &Store) -> Vec<Result<i64, Trouble>> {
        let entries = store.entries(watch().patient, (0, i64::MAX), 100).unwrap();
        let of = |entry: store::Entry| match entry.content {
            Content::Reading(reading, _) => Ok(reading.hundredths / 100),
            Content::Trouble(trouble, _) => Err(trouble),
        };
        entries.into_iter().map(of).collect()
    }

    #[test]
    fn a_reading_counts_once_also_after_a_restart() {
        let (folder, mut store) = paired();
        assert_eq!(send(&mut store, 70, NOW, NOW), None);
        let mut store = Store::open(folder.path()).unwrap();
        assert_eq!(send(&mut store, 70, NOW, NOW + 1), Some(Trouble::Duplicate));
        assert_eq!(send(&mut store, 71, NOW, NOW + 2), Some(Trouble::Conflict));
        assert_eq!(told(&store), [Ok(70), Err(Trouble::Conflict)]);
        assert_eq!(store.standings().unwrap()[0].readings, 1);
    }

    #[test]
    fn times_that_cannot_be_are_refused_and_late_readings_are_taken() {
        let (_folder, mut store) = paired();
        assert_eq!(send(&mut store, 70, NOW + 61_000, NOW), Some(Trouble::Future));
        assert_eq!(send(&mut store, 70, 0, NOW), Some(Trouble::TooOld));
        assert_eq!(send(&mut store, 70, NOW - 7_200_000, NOW), Some(Trouble::BeforePairing));
        assert_eq!(send(&mut store, 71, NOW - 600_000, NOW), Some(Trouble::Late));
        assert_eq!(told(&store).into_iter().flatten().collect::<Vec<_>>(), [71]);
    }

    #[test]
    fn gaps_and_silence_are_named() {
        let (_folder, mut store) = paired();
        for (value, after) in [(70, 0), (71, 30_000), (72, 61_000)] {
            assert_eq!(send(&mut store, value, NOW + after, NOW + after), None);
        }
        assert_eq!(store.listen(NOW + 91_000).unwrap(), []);
        // Repeating itself keeps no device alive.
        send(&mut store, 72, NOW + 61_000, NOW + 91_000);
        assert_eq!(store.listen(NOW + 92_000).unwrap(), [("watch-1".to_owned(), Trouble::Silent)]);
        assert_eq!(store.listen(NOW + 900_000).unwrap(), []);
        assert_eq!(told(&store), [Ok(70), Ok(71), Err(Trouble::Gap), Ok(72), Err(Trouble::Silent)]);
        assert_eq!(store.devices_of(watch().patient).unwrap(), (1, 1));
        send(&mut store, 73, NOW + 900_000, NOW + 900_000);
        assert_eq!(store.devices_of(watch().patient).unwrap(), (1, 0));
    }

    #[test]
    fn a_broken_sensor_is_counted_each_time_and_told_once_a_minute() {
        let (_folder, mut store) = paired();
        for after in [0, 1_000, 2_000, 60_000] {
            assert_eq!(send(&mut store, 999, NOW + after, NOW + after), Some(Trouble::Impossible));
        }
        assert_eq!(told(&store), [Err(Trouble::Impossible); 2]);
        assert_eq!(store.standings().unwrap()[0].troubles, [(Trouble::Impossible, 4)]);
    }

    #[test]
    fn only_the_device_speaks_for_its_patient() {
        let (_folder, mut store) = paired();
        let other = Device { secret: [3; 16], ..watch() };
        let signed = |device: &Device, time_ms| {
            let message = pulse(70, time_ms);
            [signature(&device.token(), &message).as_bytes(), b"\n", &message].concat()
        };
        let topic = || Proof::Topic("watch-1".to_owned());
        for (proof, bytes) in [
            (Proof::Token(other.token()), pulse(70, NOW)),
            (Proof::Token("watch-1".to_owned()), pulse(70, NOW)),
            (topic(), pulse(70, NOW)),
            (topic(), signed(&other, NOW)),
            (Proof::Topic("watch-2".to_owned()), signed(&watch(), NOW)),
        ] {
            assert_eq!(hand_in(&mut store, proof, bytes, NOW), Some(Trouble::Stranger));
        }
        assert_eq!((told(&store).len(), store.strangers().unwrap()), (0, 5));
        assert_eq!(hand_in(&mut store, topic(), signed(&watch(), NOW), NOW), None);
        assert!(!store.pair(&other).unwrap() && store.unpair(other.name).unwrap());
        assert_eq!(send(&mut store, 70, NOW + 1, NOW), Some(Trouble::Stranger));
        assert!(store.pair(&Device { by_broker: true, ..other }).unwrap());
        assert_eq!(hand_in(&mut store, topic(), pulse(71, NOW + 2), NOW), None);
    }

    #[test]
    fn a_transaction_is_stored_whole_or_not_at_all() {
        for (kind, second, stored, committed) in [
            ("transaction", 71, 2, Some(2)),
            ("transaction", 999, 0, None),
            ("batch", 999, 1, None),
        ] {
            let (_folder, mut store) = paired();
            let entries = [pulse(70, NOW), pulse(second, NOW + 1)].map(|bytes| {
                let resource: serde_json::Value = serde_json::from_slice(&bytes).unwrap();
                serde_json::json!({ "resource": resource })
            });
            let bundle =
                serde_json::json!({ "resourceType": "Bundle", "type": kind, "entry": entries });
            let bytes = Some(bundle.to_string().into_bytes());
            let message = Message { proof: Proof::Token(watch().token()), bytes };
            let (answers, _) = store.take([&message].into_iter(), NOW).unwrap();
            assert_eq!((answers[0].taken, answers[0].committed), (stored, committed));
            assert_eq!(told(&store).into_iter().flatten().count(), stored);
        }
    }

    #[test]
    fn a_reading_in_a_folder_of_version_1_can_be_corrected() {
        let (folder, mut store) = paired();
        send(&mut store, 180, NOW, NOW);
        let downgrade = "ALTER TABLE entries DROP original; ALTER TABLE entries DROP withdrawn;
                         ALTER TABLE seen DROP revision; PRAGMA user_version = 1;";
        store.database.execute_batch(downgrade).unwrap();
        let mut store = Store::open(folder.path()).unwrap();
        assert_eq!(revise(&mut store, "corrected", 80), None);
        assert_eq!(told(&store), [Ok(180), Ok(80)]);
    }
}
