//! Gives numbered siblings one kind. `OPERTN_04` is filled for few patients, so its own values
//! say little; those of `OPERTN_01` say what all of them are.

use std::collections::BTreeMap;

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::Clue;
use medveil_schema::header::{Header, family};

use super::weigh::{CLEAR, is_identifying, points};
use crate::draft::{Verdict, is_record_number};
use crate::profile::ColumnProfile;

pub(super) fn share_kinds(
    profiles: &[ColumnProfile],
    headers: &[Header],
    verdicts: &mut [Verdict],
) {
    let mut families: BTreeMap<(String, String), Vec<usize>> = BTreeMap::new();
    for (at, profile) in profiles.iter().enumerate().filter(|(at, _)| !headers[*at].is_key()) {
        if let Some(family) = family(&profile.finding.name).zip(shape(profile)) {
            families.entry(family).or_default().push(at);
        }
    }
    for ((_, shape), members) in families.into_iter().filter(|(_, members)| members.len() > 1) {
        let is_protected = |at: &usize| {
            let Verdict { column, grounds, .. } = &verdicts[*at];
            column.kind.is_some_and(is_identifying) && points(&grounds.clues) >= CLEAR
        };
        // Any two columns of short numbers have the same shape.
        let is_telling = shape.len() > 4 || !shape.bytes().all(|byte| byte == b'0');
        if let Some(model) = members.iter().copied().find(is_protected).filter(|_| is_telling) {
            let model = verdicts[model].column.clone();
            for at in members {
                if !verdicts[at].column.kind.is_some_and(is_identifying) {
                    verdicts[at].revise(model.value_type, model.kind, &[Clue::Sibling]);
                }
            }
        } else if let Some(model) =
            members.iter().copied().find(|at| has_codes(&profiles[*at], &verdicts[*at]))
        {
            let kind = verdicts[model].column.kind.filter(|kind| *kind != Kind::UniqueId);
            for at in members.into_iter().filter(|at| *at != model) {
                if verdicts[at].grounds.clues == [Clue::Rare] && verdicts[at].if_shared.is_some() {
                    verdicts[at].revise(ValueType::Code, kind, &[Clue::Sibling]);
                }
            }
        }
    }
}

/// Whether a column holds codes: its header says so, or its few values recur in many rows.
fn has_codes(profile: &ColumnProfile, verdict: &Verdict) -> bool {
    let counts = || profile.values.entries.values().map(|(_, count)| *count);
    let recurs = counts().sum::<u64>() >= 5 * counts().count() as u64;
    let is_short = profile.all(|value| value.len() <= 5);
    verdict.column.value_type == ValueType::Code
        && if is_record_number(verdict.column.kind) {
            verdict.if_shared.is_some() && recurs && is_short
        } else {
            !verdict.column.kind.is_some_and(is_identifying)
        }
}

/// The form that most values have, with `0` for a digit and one `a` for a run of letters.
fn shape(profile: &ColumnProfile) -> Option<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let mut shape = String::new();
    for value in profile.texts() {
        shape.clear();
        for c in value.chars().take(24) {
            match c {
                '0'..='9' => shape.push('0'),
                _ if !c.is_alphabetic() => shape.push(c),
                _ if !shape.ends_with('a') => shape.push('a'),
                _ => {}
            }
        }
        match counts.get_mut(&shape) {
            Some(count) => *count += 1,
            None => _ = counts.insert(shape.clone(), 1),
        }
    }
    let (shape, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    (count * 2 > profile.values.entries.len()).then_some(shape)
}
