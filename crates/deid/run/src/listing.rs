//! Collects the entries of the files for report and receipt.
//!
//! In a run of [many files](groups_files), similar ones share one entry of the report. The receipt
//! still binds each file by its roots, but has rules and checkpoints only for the first of a group.

use std::collections::BTreeMap;

use medveil_deid_core::job::Counts;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::merkle::Checkpoints;
use medveil_deid_core::receipt::{FileReceipt, MAX_DETAILED_FILES, RuleReceipt};
use medveil_intake::source::Source;
use medveil_report::{FileReport, Warning};
use medveil_words::Words;

/// Whether the files are so many, or so small, that an entry for each would outweigh the data.
pub(super) fn groups_files(sources: &[Source]) -> bool {
    let bytes: u64 = sources.iter().map(|source| source.size).sum();
    let files = sources.len();
    files > MAX_DETAILED_FILES || files > MAX_SMALL_FILES && bytes / (files as u64) < SMALL_FILE
}

/// The entries so far, by the index of their file in the run.
pub(super) struct FileListing {
    groups_files: bool,
    receipts: BTreeMap<usize, FileReceipt>,
    /// Each report with the number of files that it covers.
    reports: BTreeMap<usize, (FileReport, usize)>,
    groups: BTreeMap<GroupKey, usize>,
}

impl FileListing {
    pub(super) fn new(sources: &[Source]) -> FileListing {
        FileListing {
            groups_files: groups_files(sources),
            receipts: BTreeMap::new(),
            reports: BTreeMap::new(),
            groups: BTreeMap::new(),
        }
    }

    pub(super) fn push(&mut self, index: usize, report: FileReport, mut receipt: FileReceipt) {
        let key = self.groups_files.then(|| GroupKey::new(&report)).flatten();
        let first = key.map_or(index, |key| *self.groups.entry(key).or_insert(index));
        if let Some((group, files)) = self.reports.get_mut(&first) {
            merge(group, report);
            *files += 1;
            let detailed = self.receipts.get_mut(&first).expect("each report has its entry");
            add_unseen_rules(detailed, std::mem::take(&mut receipt.rules));
            receipt.like = Some(first);
            receipt.input.checkpoints = Checkpoints::default();
            receipt.output.checkpoints = Checkpoints::default();
        } else {
            self.reports.insert(index, (report, 1));
        }
        self.receipts.insert(index, receipt);
    }

    pub(super) fn finish(self) -> (Vec<FileReport>, Vec<FileReceipt>) {
        let reports = self.reports.into_values().map(|(mut report, files)| {
            if files > 1 {
                report.warnings.insert(0, group_warning(files));
            }
            report
        });
        (reports.collect(), self.receipts.into_values().collect())
    }
}

/// What the files of a group have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey {
    format: String,
    /// The columns of a table. In other formats, the rules that add noise: a later release reads
    /// the privacy loss from the rules in the receipt. Each comes with its rule and its action.
    places: Vec<(String, Option<usize>, String)>,
    identified: Vec<String>,
}

impl GroupKey {
    /// `None` if the file needs its own entry: it is refused, or it is a table with noise, whose
    /// privacy loss is added up by patient and file.
    fn new(report: &FileReport) -> Option<GroupKey> {
        let is_table = report.assessment.is_some();
        if !report.reasons.is_empty() || is_table && report.loss.is_some() {
            return None;
        }
        let items = report.items.iter().filter(|item| is_table || item.loss.is_some());
        Some(GroupKey {
            format: report.format.clone(),
            places: items
                .map(|item| (item.place.clone(), item.rule, item.action.clone()))
                .collect(),
            identified: report
                .assessment
                .iter()
                .flat_map(|table| table.identified.clone())
                .collect(),
        })
    }
}

/// Lists the rules that only a later file of the group has met, without their counts. A reader
/// learns from the rules which files have pseudonyms or cleaned text.
fn add_unseen_rules(first: &mut FileReceipt, rules: Vec<RuleReceipt>) {
    for rule in rules {
        let is_seen = first.rules.iter().any(|seen| {
            (seen.rule, &seen.matched, &seen.action) == (rule.rule, &rule.matched, &rule.action)
        });
        if !is_seen {
            first.rules.push(RuleReceipt { counts: Counts::default(), ..rule });
        }
    }
}

fn merge(group: &mut FileReport, file: FileReport) {
    if risk(&file) > risk(group) {
        group.assessment = file.assessment;
        group.evaluation = file.evaluation;
        group.search = file.search;
    }
    group.records_in += file.records_in;
    group.records_out += file.records_out;
    group.bytes_in += file.bytes_in;
    group.bytes_out += file.bytes_out;
    group.loss = group
        .loss
        .into_iter()
        .chain(file.loss)
        .reduce(|a, b| Loss { epsilon: a.epsilon.max(b.epsilon), delta: a.delta.max(b.delta) });
    for item in file.items {
        let same = group.items.iter_mut().find(|other| {
            (other.rule, other.kind, &other.place, &other.action)
                == (item.rule, item.kind, &item.place, &item.action)
        });
        match same {
            Some(same) => {
                same.counts += item.counts;
                if let Some((sum, more)) = same.released.as_mut().zip(item.released) {
                    *sum += more;
                }
                if let Some((sum, more)) = same.host.as_mut().zip(item.host) {
                    sum.own += more.own;
                }
            }
            None => group.items.push(item),
        }
    }
    for mut warning in file.warnings {
        let similar = group.warnings.iter().filter(|other| other.code == warning.code).count();
        if similar < MAX_SIMILAR_WARNINGS && !group.warnings.contains(&warning) {
            if warning.is_for_steward() {
                warning.words.en.insert_str(0, &format!("{}: ", file.path));
                warning.words.zh.insert_str(0, &format!("{}：", file.path));
            }
            group.warnings.push(warning);
        }
    }
}

/// The highest and the average risk of a released table.
fn risk(report: &FileReport) -> Option<(f64, f64)> {
    let attack = report.assessment.as_ref()?.after.as_ref()?.prosecutor;
    Some((attack.maximum, attack.average.value))
}

fn group_warning(files: usize) -> Warning {
    let en = format!(
        "this entry covers {files} similar files and is named after the first: counts are totals, \
         risk is that of the riskiest file, and up to {MAX_SIMILAR_WARNINGS} warnings of each type \
         are listed"
    );
    let zh = format!(
        "此条目汇总 {files} 个同类文件，以第一个文件命名：计数为总和，风险取最高的文件，\
         每类警告最多列出 {MAX_SIMILAR_WARNINGS} 条"
    );
    Warning { code: "files-grouped", words: Words { en, zh } }
}

const MAX_SIMILAR_WARNINGS: usize = 10;

/// The mean size in bytes below which files are small. An entry in full has about 4 kB.
const SMALL_FILE: u64 = 16_000;

/// The highest number of small files that are described one by one.
const MAX_SMALL_FILES: usize = 50;
