//! The rules applied to the events of blocks.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{Action, Digest, Event, ObjectRef};

use crate::{
    act::{Act, ActKind, short},
    alert::{self, Alert, Place},
    deletions::Deletions,
    exports,
    group::Group,
    habit::Hours,
    memory::Memory,
    period::DAY,
    rules::{By, Different, Rule, Rules, Same},
};

/// An event with its place and the action of the transaction that caused it.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    /// The place of the event.
    pub at: Place,
    pub event: &'a Event,
    /// The action of the transaction. Refusals are only understood with it.
    pub action: Option<&'a Action>,
}

/// The most groups of a rule, and the most accounts whose hours are known.
const MAX_GROUPS: usize = 1 << 16;

/// How long an alert takes up the events that follow. After that, there is a new one.
const GROWS_MS: u64 = DAY;

/// Reads blocks in order, and finds what the rules warn of.
#[derive(Clone, Debug)]
pub struct Watch {
    rules: Rules,
    /// The digest of each rule.
    digests: Vec<Digest>,
    state: State,
    deletions: Deletions,
}

/// All that a watch knows of past blocks.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct State {
    memory: Memory,
    hours: BTreeMap<ObjectRef, (u64, Hours)>,
    /// The groups of each rule, by the rule's digest.
    groups: BTreeMap<Digest, BTreeMap<Key, Group>>,
}

/// The subject of a group, and the value that its acts share.
type Key = (ObjectRef, u64);

/// The bytes are not a saved watch of this version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot read the saved alert state")]
pub struct SavedFault;

/// The format of a saved watch.
const FORMAT: u8 = 2;

impl Watch {
    /// A watch that has seen nothing yet.
    pub fn new(rules: Rules) -> Self {
        let digests = rules.iter().map(Rule::digest).collect();
        Self { rules, digests, state: State::default(), deletions: Deletions::default() }
    }

    /// A watch that continues after the last block of another. A rule that has changed since begins
    /// again.
    ///
    /// # Errors
    /// [`SavedFault`] if another version wrote the bytes, or nobody did.
    pub fn load(rules: Rules, saved: &[u8]) -> Result<Self, SavedFault> {
        let Some((&FORMAT, mut bytes)) = saved.split_first() else { return Err(SavedFault) };
        let mut state = State::deserialize(&mut bytes).map_err(|_| SavedFault)?;
        let mut deletions = Deletions::default();
        if !bytes.is_empty() {
            deletions = borsh::from_slice(bytes).map_err(|_| SavedFault)?;
        }
        let watch = Self::new(rules);
        state.groups.retain(|rule, _| watch.digests.contains(rule));
        Ok(Self { state, deletions, ..watch })
    }

    /// Serialises the state learnt from past blocks, for [`Watch::load`].
    pub fn save(&self) -> Vec<u8> {
        let mut bytes = vec![FORMAT];
        borsh::to_writer(&mut bytes, &self.state).expect("writing into memory does not fail");
        // Without deletions, the bytes are those that earlier versions read and write.
        if !self.deletions.is_empty() {
            self.deletions.serialize(&mut bytes).expect("writing into memory does not fail");
        }
        bytes
    }

    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Reads the events of the next block. Returns the alerts that are new, and those to which an
    /// event was added.
    pub fn block<'a>(
        &mut self,
        time_ms: u64,
        entries: impl IntoIterator<Item = Entry<'a>>,
    ) -> Vec<Alert> {
        let mut found: BTreeMap<Digest, Alert> = BTreeMap::new();
        for act in [self.state.memory.overdue(time_ms), self.deletions.overdue(time_ms)].concat() {
            self.count(&act, &mut found);
        }
        for entry in entries {
            self.deletions.note(&entry);
            for act in self.state.memory.acts(&entry, time_ms) {
                self.count(&act, &mut found);
            }
            let export = exports::alert(&self.rules, &entry, time_ms);
            let opening = crate::openings::alert(&self.rules, &entry, time_ms);
            found.extend(export.into_iter().chain(opening).map(|alert| (alert.id, alert)));
        }
        let mut found: Vec<Alert> = found.into_values().collect();
        found.sort_unstable_by_key(|alert| (alert.raised_ms, alert.id));
        found
    }

    /// Counts an act under each rule that is about it.
    fn count(&mut self, act: &Act, found: &mut BTreeMap<Digest, Alert>) {
        let State { memory, hours, groups } = &mut self.state;
        let is_unusual = is_of_person(act.kind)
            && act.account.is_some_and(|account| {
                trim(hours, |(last_ms, _)| *last_ms);
                let (last_ms, hours) = hours.entry(ObjectRef::account(account)).or_default();
                *last_ms = act.time_ms;
                hours.note(act.time_ms)
            });
        // The alerts that name this act already.
        let mut named: Vec<Digest> = Vec::new();
        for (rule, digest) in self.rules.iter().zip(&self.digests) {
            if act.kind == ActKind::LookUp && is_about_refused(rule) {
                // The patient has agreed meanwhile, so the refusal before was no misuse.
                let group = key(rule, act)
                    .and_then(|key| groups.get_mut(digest).and_then(|groups| groups.get_mut(&key)));
                if let (Some(group), Some(patient)) = (group, act.patient) {
                    group.forget(short(Digest(patient.0)));
                }
            }
            if !rule.acts.contains(&act.kind)
                || rule.unusual_hours && !is_unusual
                || !is_about(rule, act, memory)
            {
                continue;
            }
            let Some(key) = key(rule, act) else { continue };
            let own = groups.entry(*digest).or_default();
            trim(own, |group| group.last_ms);
            let Some((count, limit)) = reached(rule, act, own.entry(key).or_default()) else {
                continue;
            };
            // An alert that still grows takes the act, also one of a rule that shares its alerts.
            let all = self.rules.iter().zip(&self.digests);
            let growing = all.filter(|(other, _)| rule.adds_to(other)).find_map(|(other, id)| {
                let theirs = self::key(other, act).filter(|theirs| theirs.0 == key.0)?;
                let alert = groups.get(id)?.get(&theirs)?.alert.as_ref()?;
                (act.time_ms < alert.raised_ms.saturating_add(GROWS_MS)).then_some((*id, theirs))
            });
            let (id, theirs) = growing.unwrap_or((*digest, key));
            let group = groups.entry(id).or_default().entry(theirs).or_default();
            let alert = match (growing, &mut group.alert) {
                (Some(_), Some(alert)) if named.contains(&alert.id) => continue,
                (Some(_), Some(alert)) => {
                    alert.add(act.at, act.time_ms);
                    alert.clone()
                }
                _ => {
                    let events = group.places();
                    let alert = Alert {
                        id: alert::id(&rule.name, &key.0, act.at),
                        rule: rule.name,
                        about: key.0,
                        raised_ms: act.time_ms,
                        last_ms: act.time_ms,
                        found: count,
                        limit,
                        total: count.max(events.len() as u32),
                        events,
                    };
                    group.alert.insert(alert).clone()
                }
            };
            named.push(alert.id);
            found.insert(alert.id, alert);
        }
    }
}

/// Adds an act to a group. Returns its count and its limit, if the limit is reached.
fn reached(rule: &Rule, act: &Act, group: &mut Group) -> Option<(u32, u32)> {
    let Act { at, time_ms, .. } = *act;
    let what = match rule.different {
        None => None,
        Some(Different::Patients) => Some(short(Digest(act.patient?.0))),
        Some(Different::Accounts) => Some(short(Digest(act.account?.0))),
        Some(Different::Wordings) => Some(act.asked.wording),
    };
    group.last_ms = time_ms;
    group.add(at, time_ms, what);
    let count = group.count_since(time_ms.saturating_sub(rule.within.ms()));
    let limit = match rule.times {
        None => rule.least,
        Some(times) => {
            let usual = group.habit.usual(time_ms);
            group.habit.note(time_ms, count);
            match usual {
                Some(usual) => rule.least.max(usual.saturating_mul(times)),
                None => rule.newcomers.unwrap_or(rule.least),
            }
        }
    };
    (count >= limit).then_some((count, limit))
}

/// Whether a rule counts patients who have not agreed.
fn is_about_refused(rule: &Rule) -> bool {
    rule.different == Some(Different::Patients)
        && rule.acts.contains(&ActKind::RefusedLookUp)
        && !rule.acts.contains(&ActKind::LookUp)
}

/// Whether the limits of a rule admit an act.
fn is_about(rule: &Rule, act: &Act, memory: &Memory) -> bool {
    let Rule { patients, datasets, classes, .. } = rule;
    let is_named = || {
        let labels = act.asked.datasets.iter().filter_map(|dataset| memory.label(dataset));
        labels.into_iter().any(|label| {
            label.as_str().split('-').any(|part| datasets.iter().any(|it| it.as_str() == part))
        })
    };
    patients.is_none_or(|most| act.patients.is_some_and(|found| found <= most))
        && (datasets.is_empty() || is_named())
        && (classes.is_empty() || act.asked.classes.iter().any(|class| classes.contains(class)))
}

/// The group of a rule to which an act belongs.
fn key(rule: &Rule, act: &Act) -> Option<Key> {
    let about = match rule.by {
        By::Account => ObjectRef::account(act.account?),
        By::Organisation => ObjectRef::organisation(act.organisation?),
        By::Patient => ObjectRef::account(act.patient?),
    };
    let common = match (rule.same, act.patient) {
        (None, _) => 0,
        (Some(Same::Data), Some(patient)) => short(Digest(patient.0)),
        (Some(Same::Data), None) => {
            let bytes: Vec<u8> = act.asked.datasets.iter().flat_map(|it| it.0).collect();
            short(Digest::of("medveil/alert-data/1", &[&bytes]))
        }
    };
    Some((about, common))
}

/// Whether people decide when it happens, so that it belongs to the habits of an account.
fn is_of_person(kind: ActKind) -> bool {
    matches!(kind, ActKind::LookUp | ActKind::Application | ActKind::Refusal | ActKind::Access)
}

/// Makes room for another entry: the half that was quiet for longest goes.
fn trim<K: Ord + Clone, V>(entries: &mut BTreeMap<K, V>, last_ms: impl Fn(&V) -> u64) {
    if entries.len() < MAX_GROUPS {
        return;
    }
    let mut all: Vec<(u64, K)> =
        entries.iter().map(|(key, entry)| (last_ms(entry), key.clone())).collect();
    let middle = all.len() / 2;
    let (quiet, ..) = all.select_nth_unstable(middle);
    quiet.iter().for_each(|(_, key)| drop(entries.remove(key)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn those_who_were_quiet_for_longest_make_room() {
        let mut entries: BTreeMap<usize, u64> =
            (0..MAX_GROUPS).map(|key| (key, key as u64 / 7)).collect();
        trim(&mut entries, |last_ms| *last_ms);
        assert_eq!(entries.len(), MAX_GROUPS / 2);
        assert!(entries.keys().all(|key| *key >= MAX_GROUPS / 2 - 7));
    }
}
