//! Precision and recall on labelled notes.
//!
//! A labelled piece is *found* when each of its letters and digits is removed, as whatever kind. A
//! removal is *right* when it touches a labelled piece. Recall is the share of labelled pieces that
//! are found, by their kind; precision the share of removals that are right, by the kind they were
//! removed as. F2 weighs recall four times as much as precision. Kinds that cleaning leaves (ages,
//! occupations) count neither way, and a removal that touches them is no mistake.

use std::collections::BTreeMap;

use medveil_identifiers::kind::Kind;
use serde::Serialize;

use crate::corpus::{Example, Label};
use crate::{Cleaner, Finding, Known, Layer};

/// Counts of one kind, or of all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Labelled pieces.
    pub labelled: u64,
    /// Of these, removed as a whole.
    pub found: u64,
    /// Removals.
    pub removed: u64,
    /// Of these, right.
    pub right: u64,
}

impl Counts {
    /// The share of labelled pieces that were found; 1 where there are none.
    pub fn recall(&self) -> f64 {
        share(self.found, self.labelled)
    }

    /// The share of removals that were right; 1 where there are none.
    pub fn precision(&self) -> f64 {
        share(self.right, self.removed)
    }

    /// The mean of both in which recall weighs more (van Rijsbergen's F with beta 2).
    pub fn f2(&self) -> f64 {
        let (recall, precision) = (self.recall(), self.precision());
        if recall + precision == 0.0 {
            0.0
        } else {
            5.0 * precision * recall / (4.0 * precision + recall)
        }
    }

    fn add(&mut self, other: Counts) {
        self.labelled += other.labelled;
        self.found += other.found;
        self.removed += other.removed;
        self.right += other.right;
    }
}

fn share(part: u64, whole: u64) -> f64 {
    if whole == 0 { 1.0 } else { part as f64 / whole as f64 }
}

/// How many of the patients' own identifiers are found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Own {
    /// Labelled pieces.
    pub labelled: u64,
    /// Of these, removed as a whole if nothing is known of the patient.
    pub without_record: u64,
    /// Of these, removed as a whole if the patient's record is given.
    pub with_record: u64,
}

/// The score of many notes.
#[derive(Clone, Debug, Default)]
pub struct Score {
    /// By kind.
    pub kinds: BTreeMap<Kind, Counts>,
    /// Removals by layer.
    pub layers: BTreeMap<Layer, u64>,
    /// Labelled words of medicine, and how many were removed or cut.
    pub terms: (u64, u64),
    /// The patients' own identifiers, in notes that come with a record.
    pub own: Own,
    pub notes: u64,
    /// Their characters.
    pub characters: u64,
}

/// Kinds that a cleaner leaves: they do not tell who somebody is.
fn stays(kind: Kind) -> bool {
    use Kind::*;
    matches!(
        kind,
        Age | Sex
            | Ethnicity
            | Nationality
            | MaritalStatus
            | Education
            | Occupation
            | Department
            | Diagnosis
            | Drug
    )
}

/// Whether each letter and digit of a labelled piece is removed.
fn is_covered(text: &str, span: &Label, findings: &[Finding]) -> bool {
    text[span.start..span.end].char_indices().all(|(at, c)| {
        let at = span.start + at;
        !c.is_alphanumeric() || findings.iter().any(|found| (found.start..found.end).contains(&at))
    })
}

impl Score {
    /// Adds a note with what was removed from it.
    pub fn add(&mut self, example: &Example, findings: &[Finding]) {
        self.notes += 1;
        self.characters += example.text.chars().count() as u64;
        for span in example.spans.iter().filter(|span| !stays(span.kind)) {
            let counts = self.kinds.entry(span.kind).or_default();
            counts.labelled += 1;
            counts.found += u64::from(is_covered(&example.text, span, findings));
        }
        for found in findings {
            let right =
                example.spans.iter().any(|span| span.start < found.end && found.start < span.end);
            let counts = self.kinds.entry(found.kind).or_default();
            counts.removed += 1;
            counts.right += u64::from(right);
            *self.layers.entry(found.layer()).or_default() += 1;
        }
        for (start, end) in &example.terms {
            self.terms.0 += 1;
            self.terms.1 +=
                u64::from(findings.iter().any(|found| found.start < *end && *start < found.end));
        }
    }

    /// Cleans each note and adds it. Nothing is known of the patients, except for
    /// [`Own::with_record`].
    pub fn of(cleaner: &Cleaner<'_>, examples: &[Example]) -> Score {
        let (mut score, nobody) = (Score::default(), Known::new([]));
        for example in examples {
            let (text, found) = (&example.text, cleaner.find(&example.text, &[&nobody]));
            score.add(example, &found);
            if example.record.is_empty() {
                continue;
            }
            let record = example.record.iter().map(|(kind, value)| (*kind, value.as_str()));
            let informed = cleaner.find(text, &[&Known::new(record)]);
            for span in example.spans.iter().filter(|span| span.own && !stays(span.kind)) {
                score.own.labelled += 1;
                score.own.without_record += u64::from(is_covered(text, span, &found));
                score.own.with_record += u64::from(is_covered(text, span, &informed));
            }
        }
        score
    }

    /// Of all kinds together.
    pub fn all(&self) -> Counts {
        let mut all = Counts::default();
        self.kinds.values().for_each(|counts| all.add(*counts));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::corpus::Writer;

    #[test]
    fn own_identifiers_are_counted_by_their_labels_with_and_without_the_record() {
        let line = r#"{"text": "安静，正常", "record": [{"kind": "person-name", "value": "安静"}],
            "spans": [{"start": 0, "end": 2, "kind": "PER", "own": true},
                      {"start": 3, "end": 5, "kind": "PER", "own": true}]}"#;
        let examples = Example::read_all(line.replace('\n', "").as_bytes()).unwrap();
        let own = Score::of(&Cleaner::default(), &examples).own;
        assert_eq!(own, Own { labelled: 2, without_record: 0, with_record: 1 });
    }

    #[test]
    fn recall_asks_for_whole_pieces_and_precision_for_any_touch() {
        let mut writer = Writer::default();
        writer.labelled(Kind::PersonName, "张建国");
        writer.plain("于");
        writer.labelled(Kind::EventDate, "2024-01-05");
        writer.plain("因");
        writer.term("帕金森病");
        writer.labelled(Kind::Age, "80岁");
        let example = writer.finish();
        let found =
            |start, end, kind| Finding { kind, start, end, reason: crate::Reason::Repeated };
        let mut score = Score::default();
        // Half of the name, all of the date though no hyphen in the middle, the term.
        score.add(
            &example,
            &[
                found(0, 6, Kind::PersonName),
                found(12, 22, Kind::EventDate),
                found(25, 37, Kind::PersonName),
            ],
        );
        let name = score.kinds[&Kind::PersonName];
        assert_eq!((name.recall(), name.precision()), (0.0, 0.5));
        assert_eq!(score.kinds[&Kind::EventDate].f2(), 1.0);
        assert_eq!((score.terms, score.all().labelled), ((1, 1), 2));
    }
}
