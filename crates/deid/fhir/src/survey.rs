//! Finds the kinds of identifiers in FHIR data by path, as the scan of a table does by column.

use std::collections::BTreeMap;
use std::io::Read;

use medveil_deid_core::detect::{ColumnFinding, Evidence, Options, TableScanner, Thoroughness};
use medveil_deid_core::job::Job;
use medveil_errors::{Message, message, parser_error};
use serde_json::Value;

use crate::file::{FhirFileError, Lines};

/// The number of first records that are all read. After them only every `STRIDE`-th record is read.
const HEAD: u64 = 10_000;
const STRIDE: u64 = 64;

/// Finds the kind of identifiers at each path of a FHIR file. Skips invalid JSON.
pub fn scan(
    input: impl Read + Send,
    lines: bool,
    options: Options,
    job: &Job<'_>,
) -> Result<(String, Vec<ColumnFinding>), FhirFileError> {
    survey(input, lines, options, job, &mut |_, record| serde_json::from_slice(record).ok())
}

/// As [`scan_file`](crate::scan_file), and reports the first record that is not valid JSON.
pub fn scan_checked(
    input: impl Read + Send,
    lines: bool,
    options: Options,
    job: &Job<'_>,
    report: &mut dyn FnMut(Message),
) -> Result<(String, Vec<ColumnFinding>), FhirFileError> {
    let mut is_first = true;
    survey(input, lines, options, job, &mut |line, record| {
        let parsed = serde_json::from_slice(record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record));
        if let Err(error) = &parsed
            && std::mem::take(&mut is_first)
        {
            report(invalid_json(line, error));
        }
        parsed.ok()
    })
}

fn invalid_json(first_line: u64, error: &serde_json::Error) -> Message {
    let line = first_line + error.line().saturating_sub(1) as u64;
    let cause = parser_error(error.to_string().split(" at line").next().unwrap_or_default());
    message!(
        "fhir.json",
        "line {line}: invalid JSON ({cause}); export the file again",
        "第 {line} 行：JSON 无效（{cause}）；请重新导出该文件"
    )
}

fn survey(
    input: impl Read + Send,
    lines: bool,
    options: Options,
    job: &Job<'_>,
    parse: &mut impl FnMut(u64, &[u8]) -> Option<Value>,
) -> Result<(String, Vec<ColumnFinding>), FhirFileError> {
    let mut source = Lines::new(input, lines, job);
    let mut paths: BTreeMap<String, TableScanner> = BTreeMap::new();
    let mut path = String::new();
    while let Some(block) = source.next_block()? {
        if job.check().is_err() {
            return Err(FhirFileError::Interrupted);
        }
        let mut size = 0;
        for (line, record) in block.records() {
            size += record.len() as u64;
            // A last line without a line end may be truncated, so it is checked too.
            let is_sampled =
                options.thoroughness != Thoroughness::Sample || line <= HEAD || line % STRIDE == 0;
            if !is_sampled && record.ends_with(b"\n") {
                continue;
            }
            let Some(json) = parse(line, record.trim_ascii()).filter(|_| is_sampled) else {
                continue;
            };
            path.clear();
            walk(&json, &mut path, &mut paths, options);
        }
        (job.progress)(size);
    }
    let findings = paths.into_iter().flat_map(|(path, scanner)| {
        scanner
            .finish()
            .into_iter()
            .map(move |finding| ColumnFinding { name: path.clone(), ..finding })
    });
    let findings = findings.collect();
    Ok((if lines { "fhir r4 (ndjson)" } else { "fhir r4 (json)" }.to_owned(), findings))
}

/// Replaces a guess from the values by the kind that the model defines.
pub fn by_path(finding: ColumnFinding) -> ColumnFinding {
    let Some((kind, word)) = crate::kinds::at_path(&finding.name, finding.kind) else {
        return finding;
    };
    ColumnFinding {
        kind,
        confidence: if kind.is_some() { 100 } else { 0 },
        evidence: kind.map(|_| Evidence::Header { word, points: 100 }).into_iter().collect(),
        alternatives: Vec::new(),
        ..finding
    }
}

fn walk(
    value: &Value,
    path: &mut String,
    paths: &mut BTreeMap<String, TableScanner>,
    options: Options,
) {
    match value {
        Value::Object(members) => {
            let outer = path.len();
            if let Some(Value::String(kind)) = members.get("resourceType") {
                // A resource starts a new path, wherever it stands.
                let before = std::mem::replace(path, kind.clone());
                members.iter().for_each(|(name, member)| step(name, member, path, paths, options));
                *path = before;
                return;
            }
            members.iter().for_each(|(name, member)| step(name, member, path, paths, options));
            path.truncate(outer);
        }
        Value::Array(items) => items.iter().for_each(|item| walk(item, path, paths, options)),
        Value::Null => {}
        Value::String(text) => see(text, path, paths, options),
        other => see(&other.to_string(), path, paths, options),
    }
}

fn step(
    name: &str,
    member: &Value,
    path: &mut String,
    paths: &mut BTreeMap<String, TableScanner>,
    options: Options,
) {
    if name == "resourceType" {
        return;
    }
    let outer = path.len();
    path.push('.');
    path.push_str(name);
    walk(member, path, paths, options);
    path.truncate(outer);
}

fn see(text: &str, path: &str, paths: &mut BTreeMap<String, TableScanner>, options: Options) {
    if !paths.contains_key(path) {
        // The name of the resource is left out, since it says nothing about the element: not every
        // id in a Patient is a patient's id.
        let element = path.split_once('.').map_or(path, |(_, element)| element);
        paths.insert(path.to_owned(), TableScanner::new(&[element], options));
    }
    if let Some(scanner) = paths.get_mut(path) {
        scanner.cell(0, text.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::csv::dialect::Hints;
    use medveil_deid_core::kind::Kind;

    use super::*;

    #[test]
    fn kinds_are_found_by_path() {
        let mut text = String::new();
        for i in 0..50 {
            text += &format!(
                "{{\"resourceType\":\"Patient\",\"gender\":\"male\",\
                 \"telecom\":[{{\"value\":\"1381234{:04}\"}}]}}\n",
                i * 7919 % 10_000
            );
        }
        let cancelled = AtomicBool::new(false);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 1 << 20,
            max_record: 1 << 20,
            hints: Hints::default(),
            cancelled: &cancelled,
            progress: &|_| {},
        };
        let (_, findings) = scan(text.as_bytes(), true, Options::default(), &job).unwrap();
        let kind = |name: &str| {
            findings.iter().find(|finding| finding.name == name).and_then(|finding| finding.kind)
        };
        assert_eq!(kind("Patient.telecom.value"), Some(Kind::Phone));
        assert_eq!(kind("Patient.gender"), Some(Kind::Sex));
    }
}
