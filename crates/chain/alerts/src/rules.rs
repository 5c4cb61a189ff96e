//! Rules, and the file in which they stand.
//!
//! ```toml
//! without = ["busy-day"]            # built-in rules that are not wanted
//!
//! [[rule]]                          # one with the name of a built-in rule replaces it
//! name = "one-by-one"
//! title = { en = "Looks patients up one by one", zh = "逐个查询患者" }
//! level = "high"                    # low, medium or high
//! acts = ["look-up"]                # what is counted
//! by = "account"                    # for each account, organisation or patient
//! different = "patients"            # each patient once
//! least = 5                         # from how many on it warns
//! within = "15m"
//! times = 2                         # and from how many times the usual number on
//! newcomers = 12                    # the limit until it is known what is usual
//! ```

use std::collections::BTreeSet;

use borsh::BorshSerialize;
use medveil_ledger::{Digest, Slug, vocabulary::DataClass};
use medveil_words::Words;
use serde::{Deserialize, Deserializer, de::Error as _};
use toml::Spanned;

use crate::{act::ActKind, group::MAX_COUNT, period::Period};

/// How much an alert matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, BorshSerialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Worth a look.
    Low,
    /// Should be explained.
    Medium,
    /// Should be looked at now.
    High,
}

impl Level {
    /// The name in files and answers.
    pub const fn name(self) -> &'static str {
        match self {
            Level::Low => "low",
            Level::Medium => "medium",
            Level::High => "high",
        }
    }
}

/// For whom a rule counts, and so whom its alerts are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, BorshSerialize)]
#[serde(rename_all = "lowercase")]
pub enum By {
    /// The account that acts.
    Account,
    /// The organisation that is responsible.
    Organisation,
    /// The patient whose data are asked for.
    Patient,
}

/// The kind of value that a rule counts only once, however often it occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, BorshSerialize)]
#[serde(rename_all = "lowercase")]
pub enum Different {
    Patients,
    /// Accounts that act.
    Accounts,
    /// The ways in which something is asked for: contract, purposes, classes, undertakings.
    Wordings,
}

/// The property that acts must share for a rule to count them together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, BorshSerialize)]
#[serde(rename_all = "lowercase")]
pub enum Same {
    /// The datasets, or the patient.
    Data,
}

/// A rule: so many acts of somebody within a period.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Rule {
    /// Its name, for programs.
    pub name: Slug,
    /// The title of its warning, for people.
    #[serde(deserialize_with = "title")]
    pub title: Words,
    /// How much it matters.
    pub level: Level,
    /// The acts that it counts.
    #[serde(default, deserialize_with = "some")]
    pub acts: Vec<ActKind>,
    /// For whom it counts them.
    pub by: By,
    /// The kind of value that is counted only once.
    #[serde(default)]
    pub different: Option<Different>,
    /// The property that the acts must share.
    #[serde(default)]
    pub same: Option<Same>,
    /// From how many on it warns.
    #[serde(deserialize_with = "count")]
    pub least: u32,
    /// The period.
    pub within: Period,
    /// It warns from so many times the usual number on.
    #[serde(default, deserialize_with = "times")]
    pub times: Option<u32>,
    /// With `times`: from how many on it warns of those who have been active on fewer than 20 days.
    #[serde(default, deserialize_with = "optional_count")]
    pub newcomers: Option<u32>,
    /// Only acts in hours of the day that are unusual for the account.
    #[serde(default)]
    pub unusual_hours: bool,
    /// Only acts about at most so many patients.
    #[serde(default)]
    pub patients: Option<u64>,
    /// Only acts about datasets whose names have one of these parts, between hyphens.
    #[serde(default)]
    pub datasets: Vec<Slug>,
    /// Only acts about one of these classes of data.
    #[serde(default)]
    pub classes: Vec<DataClass>,
    /// Another rule that warns of the same. While one of them has an alert about somebody, the
    /// other adds its events to that alert, unless its own level is higher.
    #[serde(default)]
    pub joins: Option<Slug>,
}

impl Rule {
    /// Whether it adds its events to an alert of the other rule, which may be itself. An alert of a
    /// lower level must not hide them.
    pub(crate) fn adds_to(&self, other: &Rule) -> bool {
        self.joins.unwrap_or(self.name) == other.joins.unwrap_or(other.name)
            && self.level <= other.level
    }

    /// The digest of all that decides when it warns.
    pub(crate) fn digest(&self) -> Digest {
        let Self { name, acts, by, different, same, least, within, times, newcomers, .. } = self;
        let own = (name, acts, by, different, same, least, within.ms(), (times, newcomers));
        let only = (self.unusual_hours, self.patients, &self.datasets, &self.classes);
        let bytes = borsh::to_vec(&(own, only)).expect("writing into memory does not fail");
        Digest::of("medveil/alert-rule/1", &[&bytes])
    }
}

fn title<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Words, D::Error> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Title {
        en: String,
        zh: String,
    }
    let Title { en, zh } = Title::deserialize(deserializer)?;
    let is_good = |text: &str| {
        !text.trim().is_empty() && text.len() <= 200 && !text.chars().any(char::is_control)
    };
    if is_good(&en) && is_good(&zh) {
        Ok(Words { en, zh })
    } else {
        Err(D::Error::custom("expected 1 to 200 bytes without control characters"))
    }
}

fn some<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<ActKind>, D::Error> {
    let acts = Vec::<ActKind>::deserialize(deserializer)?;
    if acts.is_empty() { Err(D::Error::custom("expected at least one act")) } else { Ok(acts) }
}

fn count<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    let found = i64::deserialize(deserializer)?;
    let count = u32::try_from(found).ok().filter(|count| (1..=MAX_COUNT).contains(count));
    count.ok_or_else(|| D::Error::custom(format_args!("{found} is not between 1 and {MAX_COUNT}")))
}

fn optional_count<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u32>, D::Error> {
    count(deserializer).map(Some)
}

fn times<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u32>, D::Error> {
    let found = i64::deserialize(deserializer)?;
    let times = u32::try_from(found).ok().filter(|times| (1..=100).contains(times));
    times
        .map(Some)
        .ok_or_else(|| D::Error::custom(format_args!("{found} is not between 1 and 100")))
}

/// An error in a file of rules, with its position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {fault}")]
pub struct RulesFault {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    pub fault: String,
}

/// A set of rules. No two have the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    rules: Vec<Rule>,
    without: BTreeSet<Slug>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct File {
    #[serde(default)]
    without: Vec<Spanned<Slug>>,
    #[serde(default)]
    rule: Vec<Spanned<Rule>>,
}

impl Rules {
    /// The most rules.
    pub const MAX: usize = 64;

    /// The built-in rules.
    pub fn built_in() -> Self {
        Self::parse(include_str!("rules.toml"), None).expect("a test reads the built-in rules")
    }

    /// Reads a member's own file.
    ///
    /// # Errors
    /// [`RulesFault`] with the place of the first fault.
    pub fn read(text: &str) -> Result<Self, RulesFault> {
        Self::parse(text, Some(&Self::built_in()))
    }

    /// These rules, changed by a member's own.
    pub fn with(mut self, own: Self) -> Self {
        let is_replaced = |name: &Slug| {
            own.without.contains(name) || own.rules.iter().any(|rule| rule.name == *name)
        };
        self.rules.retain(|rule| !is_replaced(&rule.name));
        self.rules.extend(own.rules);
        self
    }

    /// The rules.
    pub fn iter(&self) -> std::slice::Iter<'_, Rule> {
        self.rules.iter()
    }

    /// The rule with this name.
    pub fn get(&self, name: &str) -> Option<&Rule> {
        self.rules.iter().find(|rule| rule.name.as_str() == name)
    }

    fn parse(text: &str, built_in: Option<&Self>) -> Result<Self, RulesFault> {
        let File { without, rule } = toml::from_str(text).map_err(|error| {
            let at = error.span().map_or(0, |span| span.start);
            fault(text, at, error.message().replace('\n', " "))
        })?;
        for name in &without {
            if built_in.is_some_and(|rules| rules.get(name.get_ref().as_str()).is_none()) {
                let said = format!("there is no built-in rule `{}`", name.get_ref());
                return Err(fault(text, name.span().start, said));
            }
        }
        let can_be_joined = |name: &Slug| {
            let own = rule.iter().map(Spanned::get_ref);
            let mut all = own.chain(built_in.into_iter().flat_map(Rules::iter));
            all.find(|other| other.name == *name).is_some_and(|other| other.joins.is_none())
        };
        let mut names = BTreeSet::new();
        for (index, found) in rule.iter().enumerate() {
            let rule = found.get_ref();
            let said = if !names.insert(rule.name) {
                format!("duplicate rule `{}`", rule.name)
            } else if rule.acts.is_empty()
                && ![crate::exports::RULE, crate::openings::RULE].contains(&rule.name.as_str())
            {
                "missing field `acts`".to_owned()
            } else if rule.unusual_hours && rule.by != By::Account {
                "`unusual-hours` needs `by = \"account\"`".to_owned()
            } else if rule.times.is_some() && rule.by == By::Patient {
                "`times` needs `by = \"account\"` or `by = \"organisation\"`".to_owned()
            } else if rule.newcomers.is_some() && rule.times.is_none() {
                "`newcomers` needs `times`".to_owned()
            } else if rule.joins.is_some_and(|name| !can_be_joined(&name)) {
                "`joins` needs the name of a rule that joins no other".to_owned()
            } else if index >= Self::MAX {
                format!("there are more than {} rules", Self::MAX)
            } else {
                continue;
            };
            return Err(fault(text, found.span().start, said));
        }
        let rules = rule.into_iter().map(Spanned::into_inner).collect();
        Ok(Self { rules, without: without.into_iter().map(Spanned::into_inner).collect() })
    }
}

fn fault(text: &str, at: usize, fault: String) -> RulesFault {
    let before = text.get(..at).unwrap_or(text);
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    RulesFault { line, column, fault }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: &str = r#"
[[rule]]
name = "own-rule"
title = { en = "Own", zh = "自定" }
level = "low"
acts = ["look-up"]
by = "account"
least = 3
within = "1h"
"#;

    #[test]
    fn a_members_rules_replace_and_remove_built_in_ones() {
        let built_in = Rules::built_in();
        let first = built_in.iter().next().unwrap().name;
        let second = built_in.iter().nth(1).unwrap().name;
        let own = format!("without = [\"{second}\"]{}", OWN.replace("own-rule", first.as_str()));
        let rules = Rules::built_in().with(Rules::read(&own).unwrap());
        assert_eq!(rules.iter().count(), built_in.iter().count() - 1);
        assert_eq!(rules.get(first.as_str()).unwrap().title.en, "Own");
        assert!(rules.get(second.as_str()).is_none());
    }

    #[test]
    fn a_fault_is_named_with_line_and_column() {
        let twice = format!("{OWN}{OWN}");
        for (text, line, column, said) in [
            (OWN.replace("least = 3", "least = 0"), 8, 9, "0 is not between 1 and 256"),
            (OWN.replace("\"1h\"", "\"1 hour\""), 9, 10, "such as `15m`"),
            (OWN.replace("look-up", "looks"), 6, 9, "unknown variant `looks`"),
            (OWN.replace("least", "most"), 8, 1, "unknown field `most`"),
            (OWN.replace("自定", ""), 4, 9, "1 to 200 bytes"),
            (OWN.replace("[\"look-up\"]", "[]"), 6, 8, "at least one act"),
            ("# 自\nwithout = [\"nothing\"]".to_owned(), 2, 12, "no built-in rule `nothing`"),
            (format!("{OWN}joins = \"nothing\""), 2, 1, "`joins` needs"),
            (format!("{OWN}joins = \"own-rule\""), 2, 1, "`joins` needs"),
            (twice, 11, 1, "duplicate rule `own-rule`"),
            (format!("{OWN}least = 4"), 10, 1, "duplicate key"),
            (OWN.replace("by = \"account\"", "by = \"patient\"\ntimes = 2"), 2, 1, "`times` needs"),
        ] {
            let fault = Rules::read(&text).unwrap_err();
            assert!(fault.fault.contains(said), "{fault}");
            assert_eq!((fault.line, fault.column), (line, column), "{fault}");
        }
    }

    #[test]
    fn only_what_decides_changes_the_digest() {
        let digest = |text: &str| Rules::read(text).unwrap().iter().next().unwrap().digest();
        assert_eq!(digest(OWN), digest(&OWN.replace("Own", "Other")));
        assert_ne!(digest(OWN), digest(&OWN.replace("1h", "2h")));
    }
}
