//! Decides whom each line names, and which records are therefore left out.

use std::collections::{BTreeMap, BTreeSet};

use super::duplicates::is_same_series;
use super::exclusion::Exclusion;
use super::finding::Patient;
use super::line::{Intent, Line, Status};
use super::names::{self, Naming};
use super::numbers::{Entry, NumberRole, Numbers, tag};
use super::reading::Reading;
use super::search::{Candidates, Export, sharers};
use super::{PatientKey, Register};

type Patients = BTreeSet<PatientKey>;

/// The records of one person, and those that only the steward can decide on.
#[derive(Default)]
struct Records {
    certain: Patients,
    possible: Patients,
}

/// How the patients of two equal numbers are related.
enum Relation {
    Same,
    Possible,
    Strangers,
}

/// Tells which records belong together.
struct Matcher<'a> {
    numbers: &'a Numbers,
    candidates: &'a Candidates,
    names: BTreeMap<PatientKey, BTreeSet<&'a str>>,
}

impl Register {
    /// Looks up all lines, new and old, in an export and the numbers of the earlier ones.
    ///
    /// # Errors
    /// Those of the search.
    pub fn settle<E: Export>(&mut self, export: &mut E) -> Result<(), E::Error> {
        self.numbers.sort();
        // What its own list has overruled must not take effect once that list is gone.
        let is_stale = |line: &Line| line.status == Status::Overruled && line.position.is_none();
        self.withdrawals.lines.retain(|line| !is_stale(line));
        if self.withdrawals.is_empty() {
            return Ok(());
        }
        let candidates = self.search(export)?;
        let matcher = Matcher::new(&self.numbers, &candidates);
        let mut lines = Vec::from_iter(self.withdrawals.lines.drain(..).zip(&candidates.readings));
        let before = Vec::from_iter(lines.iter().map(|(line, _)| line.patients.clone()));
        let is_new_consent = |line: &Line| {
            line.intent == Intent::Consent && line.status != Status::Consents && !line.is_dismissed
        };
        let new_consents = Vec::from_iter(lines.iter().map(|(line, _)| is_new_consent(line)));

        for ((line, reading), before) in lines.iter_mut().zip(&before) {
            matcher.find_person(line, reading);
            line.is_delivered &= line.patients.is_empty() == before.is_empty();
        }
        let mut is_ended = vec![false; lines.len()];
        for at in (0..lines.len()).filter(|at| new_consents[*at]) {
            choose_doubtful(&mut lines, at);
            take_back(&mut lines, at, &mut is_ended);
        }

        // A corrected list no longer has the line that held it.
        let is_corrected = |line: &Line| {
            line.is_replaced
                && line.position.is_none()
                && line.status.holds()
                && (line.patients.is_empty() || line.intent == Intent::Consent)
        };
        let mut ended = is_ended.into_iter();
        lines.retain(|(line, _)| ended.next() == Some(false) && !is_corrected(line));
        let withdrawn = patients_of(&lines, Intent::Withdrawal);
        lines.retain(|(line, _)| {
            line.status != Status::Consents || line.patients.is_disjoint(&withdrawn)
        });

        let decided = &withdrawn | &patients_of(&lines, Intent::Consent);
        for (line, _) in lines.iter_mut().filter(|(line, _)| line.status == Status::Withdrawn) {
            line.doubtful.retain(|patient| !decided.contains(patient));
            if !line.doubtful.is_empty() {
                line.status = Status::Duplicate;
            } else if !line.is_delivered && !line.is_dismissed && matcher.lacks_numbers(line) {
                line.status = Status::Incomplete;
            }
        }

        let withdrawals = &mut self.withdrawals;
        withdrawals.exclusion = matcher.exclusion(withdrawn, &lines, &withdrawals.exclusion);
        withdrawals.lines = lines.into_iter().map(|(line, _)| line).collect();
        self.describe(&candidates);
        Ok(())
    }

    /// Keeps what the steward needs to recognise the patients of the lines.
    fn describe(&mut self, candidates: &Candidates) {
        let lines = self.withdrawals.lines.iter();
        let shown: Patients =
            lines.flat_map(|line| line.patients.iter().chain(&line.doubtful)).copied().collect();
        let patients = &mut self.withdrawals.patients;
        patients.retain(|key, _| shown.contains(key));
        let mut fresh = BTreeMap::<PatientKey, Patient>::new();
        for record in candidates.records.iter().filter(|it| shown.contains(&it.patient)) {
            fresh.entry(record.patient).or_default().add(Patient::from(record));
        }
        for (key, mut patient) in fresh {
            patient.add(patients.remove(&key).unwrap_or_default());
            patients.insert(key, patient);
        }
    }
}

/// A consent whose number fits several patients means the one on whom a withdrawal is waiting.
fn choose_doubtful(lines: &mut [(Line, &Reading)], at: usize) {
    let (consent, reading) = &lines[at];
    if consent.status != Status::Ambiguous || !reading.unknown.is_empty() {
        return;
    }
    let withdrawals = lines.iter().filter(|(line, _)| line.status == Status::Withdrawn);
    let waiting: Patients = withdrawals.flat_map(|(line, _)| &line.doubtful).copied().collect();
    let meant = &(&consent.doubtful & &waiting) - &patients_of(lines, Intent::Withdrawal);
    if meant.len() == 1 {
        let consent = &mut lines[at].0;
        (consent.status, consent.patients, consent.doubtful) = (Status::Consents, meant, [].into());
    }
}

/// Applies the consent in line `at`, and marks the withdrawals that it ends.
fn take_back(lines: &mut [(Line, &Reading)], at: usize, is_ended: &mut [bool]) {
    let consent = lines[at].0.clone();
    let (mut has_effect, mut is_overruled, mut ended) = (false, false, Vec::new());
    for (other, (line, _)) in lines.iter().enumerate() {
        if line.intent == Intent::Consent {
            continue;
        }
        has_effect |= !line.doubtful.is_disjoint(&consent.patients);
        if line.text == consent.text || !line.patients.is_disjoint(&consent.patients) {
            // Nothing tells which of two lines in one list is the later decision.
            is_overruled |= line.position.is_some() || line.is_later_than(&consent);
            ended.push(other);
        }
    }

    let line = &mut lines[at].0;
    if is_overruled {
        line.status = Status::Overruled;
    } else if !ended.is_empty() {
        line.status = Status::Consents;
        ended.into_iter().for_each(|other| is_ended[other] = true);
    } else if line.status == Status::Consents && !has_effect {
        line.status = Status::NotWithdrawn;
    }
}

fn patients_of(lines: &[(Line, &Reading)], intent: Intent) -> Patients {
    let counts = |line: &&Line| match intent {
        Intent::Withdrawal => line.intent == intent,
        Intent::Consent => line.status == Status::Consents,
    };
    let lines = lines.iter().map(|(line, _)| line).filter(counts);
    lines.flat_map(|line| &line.patients).copied().collect()
}

impl Line {
    /// A consent that was left open by an earlier list must not end what a later list has added.
    fn is_later_than(&self, consent: &Line) -> bool {
        consent.position.is_none() && !self.is_delivered
    }
}

impl<'a> Matcher<'a> {
    fn new(numbers: &'a Numbers, candidates: &'a Candidates) -> Self {
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for record in &candidates.records {
            names.entry(record.patient).or_default().insert(&*record.name);
        }
        Matcher { numbers, candidates, names }
    }

    /// Sets the patients and the status of a line, as if it were the only one.
    fn find_person(&self, line: &mut Line, reading: &Reading) {
        let mut named: Patients = reading.found.iter().map(|(patient, _)| *patient).collect();
        let is_guess = line.patients.is_empty() && self.is_guess(line, reading, &named);
        let is_clear = reading.unknown.is_empty() && !is_guess;
        if line.is_dismissed && line.spared.is_none() {
            let is_one = is_clear && self.person_of(&named).is_some();
            // A withdrawal that nobody has checked is not known to mean none of several people.
            let spares = !is_one && line.patients.is_empty() && line.position.is_some();
            line.spared = Some(if spares { named.clone() } else { Patients::new() });
        }
        named.retain(|patient| line.spared.as_ref().is_none_or(|it| !it.contains(patient)));

        // A person stays found, and whoever has come to fit the line since may be them too.
        let person = match line.patients.is_empty() {
            true => self.person_of(&named).filter(|_| is_clear || line.is_dismissed),
            false => Some(self.records(line.patients.clone())),
        };
        let is_settled_consent = line.intent == Intent::Consent
            && (line.status == Status::Consents || line.is_dismissed);
        let Some(Records { certain, possible }) = person.filter(|_| !is_guess) else {
            line.status = match (named.is_empty() || is_guess, line.is_dismissed) {
                _ if is_settled_consent && !line.is_dismissed => Status::Consents,
                (true, true) => Status::Dismissed,
                (true, false) if named.is_empty() => Status::Unmatched,
                _ => Status::Ambiguous,
            };
            line.doubtful = if line.status == Status::Ambiguous { named } else { Patients::new() };
            return;
        };

        let own = reading.found.iter().find(|(patient, _)| certain.contains(patient));
        if let Some((_, source)) = own.filter(|_| line.found_by.is_empty()) {
            line.found_by.clone_from(source);
        }
        (line.status, line.doubtful) = match line.intent {
            Intent::Withdrawal => (Status::Withdrawn, &(&possible | &named) - &certain),
            Intent::Consent if line.is_dismissed => (Status::Dismissed, Patients::new()),
            Intent::Consent => (Status::Consents, Patients::new()),
        };
        line.patients = certain;
    }

    /// Whether the line's number may lead to these patients by chance.
    fn is_guess(&self, line: &Line, reading: &Reading, named: &Patients) -> bool {
        let names = named.iter().filter_map(|patient| self.names.get(patient)).flatten();
        reading.is_cut
            || match names::compare(&reading.prose, names.copied()) {
                Naming::Own => false,
                // A patient who comes later may be registered under another spelling.
                Naming::Other if !line.is_dismissed => true,
                _ => reading.has_short_number,
            }
    }

    /// Whether an earlier export may have given the line's person a number that is forgotten. An
    /// empty cell in this export shows that they have none in its column.
    fn lacks_numbers(&self, line: &Line) -> bool {
        let entries = line.patients.iter().flat_map(|patient| self.entries(*patient));
        let mut known: BTreeSet<_> = entries.map(|entry| entry.source).collect();
        let records = self.candidates.records.iter();
        for record in records.filter(|record| line.patients.contains(&record.patient)) {
            let columns = record.numbers.iter().map(|(_, column, _)| column);
            known.extend(columns.filter_map(|column| self.numbers.find_source(column)));
        }
        !self.numbers.forgotten.is_subset(&known)
    }

    /// `None` unless these patients are all one person.
    fn person_of(&self, patients: &Patients) -> Option<Records> {
        let records = self.records(Patients::from([*patients.first()?]));
        patients.is_subset(&records.certain).then_some(records)
    }

    /// All records of the person who has these.
    fn records(&self, known: Patients) -> Records {
        let mut pending = Vec::from_iter(known.iter().copied());
        let mut records = Records { certain: known, ..Records::default() };
        while let Some(patient) = pending.pop() {
            for own in self.entries(patient).iter().filter(|own| own.role != NumberRole::Visit) {
                for other in sharers(self.numbers, own) {
                    if records.certain.contains(&other.patient) {
                        continue;
                    }
                    match self.relation(own, other) {
                        Relation::Same => {
                            records.certain.insert(other.patient);
                            pending.push(other.patient);
                        }
                        Relation::Possible => _ = records.possible.insert(other.patient),
                        Relation::Strangers => {}
                    }
                }
            }
        }
        records
    }

    fn relation(&self, own: &Entry, other: &Entry) -> Relation {
        use NumberRole::{Filed, Pseudonym};
        let pair = (own.patient.min(other.patient), own.patient.max(other.patient));
        match (own.role, other.role) {
            (Filed, Filed) if self.numbers.is_apart(own.tag) => Relation::Strangers,
            (Filed, Filed) | (Pseudonym, _) => Relation::Same,
            // One export files records under a number that another has in a further column.
            (Filed, _) | (_, Filed) if own.source == other.source => Relation::Same,
            (Filed, _) if self.has_number_in(own.patient, other) => Relation::Strangers,
            (_, Filed) if self.has_number_in(other.patient, own) => Relation::Strangers,
            (Filed, _) | (_, Filed) => Relation::Possible,
            _ if !is_same_series(own, other) => Relation::Strangers,
            _ if self.numbers.verdicts.get(&pair) == Some(&true) => Relation::Same,
            _ => Relation::Possible,
        }
    }

    /// Whether a patient has a number of their own in the column of this entry. Then two counters
    /// have met by chance.
    fn has_number_in(&self, patient: PatientKey, entry: &Entry) -> bool {
        self.entries(patient).iter().any(|own| own.source == entry.source && own.tag != entry.tag)
    }

    fn entries(&self, patient: PatientKey) -> &[Entry] {
        self.candidates.entries.get(&patient).map_or(&[], Vec::as_slice)
    }

    fn exclusion(
        &self,
        patients: Patients,
        lines: &[(Line, &Reading)],
        before: &Exclusion,
    ) -> Exclusion {
        // The numbers may have been lost since, so those of the last exclusion stay.
        let mut exclusion = before.restricted_to(patients);
        for patient in exclusion.patients.clone() {
            for entry in self.entries(patient) {
                match entry.role {
                    NumberRole::Pseudonym => {}
                    // Some systems count the visits of each patient from 1.
                    NumberRole::Visit => {
                        let holders = self.numbers.holders(entry.tag).iter();
                        let mut visitors = holders.filter(|other| other.role == NumberRole::Visit);
                        if visitors.all(|other| exclusion.patients.contains(&other.patient)) {
                            exclusion.visits.insert((entry.tag, patient));
                        }
                    }
                    _ if sharers(self.numbers, entry).is_empty() => {}
                    _ => _ = exclusion.numbers.insert((entry.tag, Some(patient))),
                }
            }
        }

        // Records may name a patient whom no table or resource describes.
        let dismissed = lines.iter().filter(|(line, _)| {
            line.intent == Intent::Withdrawal && line.status == Status::Dismissed
        });
        let unknown = dismissed.flat_map(|(_, reading)| &reading.unknown);
        exclusion.numbers.extend(unknown.filter_map(|number| Some((tag(number)?, None))));

        let holders = exclusion.numbers.iter().flat_map(|(tag, _)| self.numbers.holders(*tag));
        let filed = holders.filter(|entry| entry.role == NumberRole::Filed);
        let others = filed.map(|entry| entry.patient).filter(|it| !exclusion.patients.contains(it));
        exclusion.strangers = others.collect();
        exclusion
    }
}
