//! The last step of the residual check: searches what is about to leave for the run's own
//! identifiers.
//!
//! Table cells and cleaned texts were checked as they were written, and hits there were removed.
//! This step covers the rest: other formats, the names of files and columns, the receipt and the
//! report. A hit here refuses the release, unless it is in a record and the plan keeps its kind.

mod chunks;
mod openings;
mod people;
mod pieces;

use std::hash::BuildHasher;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use foldhash::fast::FixedState;
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::Measurement;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::pipeline;
use medveil_deid_core::plan::{Match, Plan};
use medveil_deid_core::receipt::Receipt;
use medveil_errors::Message;
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::source::Source;
use medveil_report::Report;
use medveil_schema::Identifiers;
use medveil_words::Words;

use self::chunks::{Chunk, Chunks};
use self::openings::new_pieces;

pub(super) use self::people::{collect, visit};

/// Refuses a release in `folder` that still has an identifier.
pub(super) fn check(
    plan: &Plan,
    extract: &Extract,
    sources: &[Source],
    folder: &Path,
    (receipt, report, measurement): (&Receipt, &Report, &Measurement),
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let remote = cluster::of(sources).map(|cluster| {
        let columns = extract.schema().tables().iter().flat_map(|table| &table.columns);
        let columns = columns.flat_map(|column| column.label.iter().chain([&column.name]));
        let names = sources.iter().map(|source| &source.name).chain(columns).cloned();
        let documents = [receipt.to_text(), report.leaving().to_json_text()];
        cluster.identifiers_in(names.chain(documents).collect())
    });
    let remote = remote.transpose().map_err(cluster::failed)?;
    let identifiers = remote.as_ref().unwrap_or(extract.index().identifiers());
    if identifiers.is_empty() {
        return Ok(());
    }
    let mut sweep = ResidualSearch::new(identifiers, &[]);
    let mut reasons = Vec::new();
    let in_files = search_files(identifiers, &kept_kinds(plan), sources, folder, job)?;
    for ((number, source), in_file) in (1..).zip(sources).zip(in_files) {
        reasons.extend(sweep.names(number, source, extract).or(in_file));
    }
    if reasons.is_empty() {
        let receipt = sweep.text(&receipt.to_text());
        reasons
            .extend(receipt.or_else(|| sweep.text(&report.leaving().to_json_text())).map(in_plan));
    }
    medveil_drafting::record_store::check(identifiers)?;
    if reasons.is_empty() {
        return Ok(());
    }
    let reasons = reasons.into_iter().take(10).map(Message::from).collect();
    Err(DatasetError::refused(reasons, report.clone(), measurement))
}

/// The kinds that the plan's author releases on purpose: the first rule that names one keeps it.
/// A rule for a place does not count, since its author may not know what that place holds.
fn kept_kinds(plan: &Plan) -> Vec<Kind> {
    let mut named = Vec::new();
    let mut kept = Vec::new();
    for rule in &plan.rules {
        let Match::Kind(kind) = rule.matcher else { continue };
        if !named.contains(&kind) && rule.action.method().change == Change::Kept {
            kept.push(kind);
        }
        named.push(kind);
    }
    kept
}

/// The first hit in the release of each source that is no table.
fn search_files(
    identifiers: &Identifiers,
    kept: &[Kind],
    sources: &[Source],
    folder: &Path,
    job: &Job<'_>,
) -> Result<Vec<Option<Words>>, DatasetError> {
    /// Handing over single chunks would take longer than searching them.
    const BATCH: usize = 8;
    let others = sources.iter().enumerate().filter(|(_, source)| source.format.table().is_none());
    let mut chunks = others.flat_map(|(at, source)| {
        Chunks::new(source, folder).map(move |chunk| match chunk {
            Ok(chunk) => Ok((at, chunk)),
            Err(error) => Err(DatasetError::File { file: source.name.clone(), error }),
        })
    });
    let idle = Mutex::new(Vec::<ResidualSearch<'_>>::new());
    let mut first_hits: Vec<Option<Words>> = vec![None; sources.len()];
    pipeline::run::<_, _, DatasetError>(
        job.width(),
        || {
            let batch = chunks.by_ref().take(BATCH).collect::<Result<Vec<_>, _>>()?;
            Ok((!batch.is_empty()).then_some(batch))
        },
        |batch: Vec<(usize, Chunk)>| {
            let search = idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let mut search = search.unwrap_or_else(|| ResidualSearch::new(identifiers, kept));
            let hits = batch.iter().filter_map(|(at, chunk)| Some((*at, search.chunk(chunk)?)));
            let hits: Vec<(usize, Words)> = hits.collect();
            idle.lock().unwrap_or_else(PoisonError::into_inner).push(search);
            Ok(hits)
        },
        |hits| {
            for (at, words) in hits {
                first_hits[at].get_or_insert(words);
            }
            Ok(())
        },
    )?;
    Ok(first_hits)
}

struct ResidualSearch<'a> {
    identifiers: &'a Identifiers,
    /// The kinds whose hits do not count.
    kept: &'a [Kind],
    /// The hashes of recent pieces without a hit.
    harmless: Vec<u64>,
}

impl<'a> ResidualSearch<'a> {
    fn new(identifiers: &'a Identifiers, kept: &'a [Kind]) -> Self {
        ResidualSearch { identifiers, kept, harmless: vec![0; HARMLESS] }
    }

    /// Searches the names of a file and of its columns.
    fn names(&mut self, number: usize, source: &Source, extract: &Extract) -> Option<Words> {
        let name = &source.name;
        if let Some(kind) = self.text(name) {
            let zh = kind.title().zh;
            return Some(Words {
                en: format!(
                    "file {number} by name: its path has an identifier ({kind}); rename it"
                ),
                zh: format!("按名称排序的第 {number} 个文件：路径含标识符（{zh}）；请重命名"),
            });
        }
        source.format.table()?;
        let columns = extract.schema().table(name).into_iter().flat_map(|table| &table.columns);
        let hit = (1..).zip(columns).find_map(|(at, column)| {
            Some((at, self.text(&column.name).or_else(|| self.text(column.label.as_ref()?))?))
        });
        hit.map(|(at, kind)| Words {
            en: format!("{name}, column {at}: its name has an identifier ({kind}); rename it"),
            zh: format!("{name} 第 {at} 列：列名含标识符（{}）；请重命名", kind.title().zh),
        })
    }

    fn text(&mut self, text: &str) -> Option<Kind> {
        self.bytes(text.as_bytes()).map(|(kind, _)| kind)
    }

    /// The first hit, with its field if the format names one.
    fn chunk(&mut self, Chunk { file, bytes }: &Chunk) -> Option<Words> {
        let (kind, at) = self.bytes(bytes)?;
        Some(in_record(file, (kind, field(&bytes[..at]).unwrap_or_default())))
    }

    /// The kind and offset of the first piece with a hit.
    fn bytes(&mut self, bytes: &[u8]) -> Option<(Kind, usize)> {
        for range in new_pieces(bytes) {
            let piece = &bytes[range.clone()];
            let hash = FixedState::default().hash_one(piece);
            let slot = hash as usize % HARMLESS;
            if self.harmless[slot] != hash {
                if let Some(kind) = self.piece(piece) {
                    return Some((kind, range.start));
                }
                self.harmless[slot] = hash;
            }
        }
        None
    }

    /// Hits inside pseudonyms, hashes, UIDs and timestamps are chance, and do not count.
    fn piece(&self, piece: &[u8]) -> Option<Kind> {
        let chinese = |_| encoding_rs::GB18030.decode_without_bom_handling(piece).0;
        let text = std::str::from_utf8(piece).map_or_else(chinese, Into::into);
        let mut from = 0;
        while let Some(hit) = self.identifiers.find(&text[from..], "") {
            let (start, end) = (from + hit.span.start, from + hit.span.end);
            let is_glue = |c: char| c.is_ascii_alphanumeric() || c == '-';
            let is_glued = text[..start].ends_with(is_glue) || text[end..].starts_with(is_glue);
            let is_time = text[start..end].get(..8).and_then(medveil_schema::dates::day);
            let is_time = is_time.is_some_and(|day| (1900..2100).contains(&day.year()));
            let is_real =
                matches!(hit.kind, Kind::PersonName | Kind::Address) || !is_glued && !is_time;
            if is_real && !self.kept.contains(&hit.kind) {
                return Some(hit.kind);
            }
            from = end;
        }
        None
    }
}

/// The JSON member or HL7 field whose value follows these bytes.
fn field(before: &[u8]) -> Option<String> {
    let line = String::from_utf8_lossy(before.rsplit(|byte| matches!(byte, b'\r' | b'\n')).next()?);
    if line.as_bytes().get(3) == Some(&b'|') {
        return Some(format!(", {}-{}", &line[..3], line.matches('|').count()));
    }
    let member = line.rsplit_once("\":")?.0.rsplit('"').next()?;
    member.chars().all(|c| c.is_ascii_alphabetic()).then(|| format!(", {member}"))
}

fn in_record(name: &str, (kind, field): (Kind, String)) -> Words {
    Words {
        en: format!(
            "{name}{field}: an identifier of the input ({kind}) would be released; give the field \
             a `redact` or `clean-text` rule. If this is intended, add a `keep` rule for the kind \
             `{kind}`"
        ),
        zh: format!(
            "{name}{field}：输入中的标识符（{}）将被发布；请为该字段添加 `redact` 或 \
             `clean-text` 规则；若确需保留，请为种类 `{kind}` 添加 `keep` 规则",
            kind.title().zh
        ),
    }
}

fn in_plan(kind: Kind) -> Words {
    Words {
        en: format!(
            "the receipt or report would have an identifier ({kind}); remove it from the plan, its \
             hierarchies and the study's name"
        ),
        zh: format!(
            "回执或报告将含有标识符（{}）；请从方案、泛化层次和研究名称中删除",
            kind.title().zh
        ),
    }
}

/// The number of pieces that are remembered as harmless.
const HARMLESS: usize = 1 << 16;
