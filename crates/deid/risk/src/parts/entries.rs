//! The diagnoses, drugs and results of each event, for the linked analyses.

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::cell::is_missing;

use super::SampledBlock;
use super::column::{SampledCell, SampledColumn};
use crate::event::{ClinicalEntry, EntryTopic, tidy_entries};
use crate::layout::Topic;
use crate::lists::Lists;

/// The entries of one column.
struct EntryColumn<'a> {
    codes: &'a [u32],
    by_code: Vec<Option<ClinicalEntry>>,
    tests: Option<TestNames<'a>>,
}

/// The column that says what each result is.
struct TestNames<'a> {
    codes: &'a [u32],
    /// The subject, and whether the release loses it.
    by_code: Vec<(u32, bool)>,
}

impl SampledBlock<'_> {
    /// By event.
    pub(super) fn entries(&self) -> Lists<ClinicalEntry> {
        let columns = Vec::from_iter(self.columns.iter().filter_map(|it| self.entry_column(it)));
        let (mut all, mut own) = (Lists::default(), Vec::new());
        for span in &self.spans {
            for column in &columns {
                for entry in span.clone().filter_map(|record| column.entry(record)) {
                    own.push(entry);
                }
            }
            tidy_entries(&mut own);
            all.push(&mut own);
        }
        all
    }

    fn entry_column<'c>(&'c self, column: &'c SampledColumn<'_>) -> Option<EntryColumn<'c>> {
        let topic = column.layout.topic?;
        let subject = |test: &str| push(SEED ^ u64::from(column.id), test) as u32;
        let unnamed = subject("");
        // A breakdown reads no entries. It needs their subjects only for the size of the sample.
        let is_unread = self.source.guide.is_for_breakdown;
        let by_code = column.cells.iter().map(|&SampledCell { raw, released, .. }| match topic {
            Topic::Result { .. } => result(unnamed, [raw, if is_unread { raw } else { released }]),
            _ if is_missing(raw) => None,
            Topic::Diagnosis => Some(named(EntryTopic::Diagnosis, [raw, released].map(category))),
            Topic::Drug => Some(named(EntryTopic::Drug, [raw, released])),
        });
        let tests = match topic {
            Topic::Result { test: Some(test) } => self.column(test),
            _ => None,
        };
        let tests = tests.map(|names| {
            let by_code = names.cells.iter().map(|it| (subject(it.raw), it.raw != it.released));
            TestNames { codes: &names.codes, by_code: by_code.collect() }
        });
        Some(EntryColumn { codes: &column.codes, by_code: by_code.collect(), tests })
    }
}

impl EntryColumn<'_> {
    #[inline]
    fn entry(&self, record: usize) -> Option<ClinicalEntry> {
        let entry = self.by_code[self.codes[record] as usize]?;
        let Some(tests) = &self.tests else { return Some(entry) };
        let (subject, is_lost) = tests.by_code[tests.codes[record] as usize];
        Some(ClinicalEntry { subject, is_lost: is_lost || entry.is_lost, ..entry })
    }
}

fn result(subject: u32, [raw, released]: [&str; 2]) -> Option<ClinicalEntry> {
    let number = |text: &str| text.trim().parse::<f32>().ok().filter(|number| number.is_finite());
    let before = number(raw)?;
    let after = if std::ptr::eq(raw, released) { Some(before) } else { number(released) };
    Some(ClinicalEntry {
        topic: EntryTopic::Result,
        subject,
        is_lost: after.is_none(),
        numbers: [before, after.unwrap_or(0.0)].map(f32::to_bits),
    })
}

/// The category of an ICD-10 code, such as `E11` for `E11.9`. Other texts are their own category.
fn category(text: &str) -> &str {
    let is_code = matches!(text.as_bytes(), [b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..]);
    if is_code && !text.contains('-') { &text[..3] } else { text }
}

fn named(topic: EntryTopic, [raw, released]: [&str; 2]) -> ClinicalEntry {
    ClinicalEntry {
        topic,
        subject: push(SEED, raw) as u32,
        is_lost: raw != released,
        numbers: [0; 2],
    }
}
