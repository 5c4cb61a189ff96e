//! Checks that a release matches its receipt, and that its plan makes it from the raw data.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::detect::Language;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{Contradiction, FileReceipt, Receipt, repeats};
use medveil_deid_core::search::{Comparison, Searched};
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_errors::{Coded, Message, message, phrase};
use medveil_platform::paths;
use medveil_report::Conclusion;
use medveil_table::{IN_PARTS, ParquetDescription, TableFormat, Written, hash_parts};
use serde::{Serialize, Serializer};

use crate::compare::first_difference;
use crate::error::DatasetError;
use crate::formats::{Format, folder_format, is_written_as};
use crate::receipt_path::is_inside;
use crate::request::{Request, Settled};
use crate::source::{Source, names, parts, released};
use crate::withhold::repeat_readable;
use crate::{cluster, prepare, study_record};

/// One check with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// The statement that was checked. Programs match it, so it never changes.
    pub what: String,
    /// The same statement for people.
    #[serde(skip)]
    pub(crate) title: Message,
    /// Whether the statement holds.
    pub holds: bool,
    /// The difference, if it does not hold.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "english")]
    pub difference: Option<Message>,
}

fn english<S: Serializer>(message: &Option<Message>, serializer: S) -> Result<S::Ok, S::Error> {
    message.as_ref().map(Message::to_string).serialize(serializer)
}

/// The results of all checks.
#[derive(Debug, Default, Serialize)]
pub struct Verification {
    /// The checks in order.
    pub checks: Vec<Check>,
    /// The engine that can repeat the run, if this program has another, which comes to another
    /// result. It is then unknown whether the release is what the plan makes of the raw data.
    pub repeated_by: Option<String>,
    /// Whether the files are a draft. However intact, it must not be shared.
    pub draft: bool,
    /// If the raw data give the same release: its risk, measured as that of a new one is.
    #[serde(skip)]
    pub conclusion: Option<Conclusion>,
}

impl Verification {
    /// Whether everything holds. `None` if nothing is wrong, but another version must check the
    /// rest.
    pub fn verdict(&self) -> Option<bool> {
        match self.checks.iter().all(|check| check.holds) {
            true if self.repeated_by.is_some() => None,
            all => Some(all),
        }
    }

    /// Whether everything was checked and holds.
    pub fn holds(&self) -> bool {
        self.verdict() == Some(true)
    }

    fn add(&mut self, statement: Message, differences: Vec<Message>) {
        let check = |difference: Option<Message>| Check {
            what: statement.to_string(),
            title: statement.clone(),
            holds: difference.is_none(),
            difference,
        };
        if differences.is_empty() {
            self.checks.push(check(None));
        }
        self.checks.extend(differences.into_iter().map(Some).map(check));
    }
}

/// The additional input that only the key holder has.
pub struct Rerun<'a> {
    /// The inputs, as they were given to the run.
    pub inputs: &'a [PathBuf],
    pub key: &'a MasterKey,
    /// The seed, if the run was given one.
    pub seed: Option<[u8; 32]>,
    /// The folder of the plan's hierarchy files, if the plan names any.
    pub folder: Option<&'a Path>,
    /// The earlier releases that the run was given. They are needed to check the receipt's
    /// statements about them.
    pub earlier: &'a [PathBuf],
}

/// Checks the receipt at `path` against the files beside it, and with `rerun` against the raw data.
///
/// # Errors
/// Only files that cannot be read. Statements that do not hold are in the [`Verification`].
pub fn verify(
    path: &Path,
    rerun: Option<&Rerun<'_>>,
    job: &Job<'_>,
) -> Result<Verification, DatasetError> {
    let shown = path.display().to_string();
    let text = std::fs::read_to_string(path)
        .map_err(|error| DatasetError::File { file: shown.clone(), error })?;
    let receipt = Receipt::parse(&text)
        .map_err(|error| DatasetError::Receipt { file: shown.clone(), error })?;
    let plan = receipt.plan().map_err(|error| DatasetError::Receipt { file: shown, error })?;
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));

    let mut result = Verification { draft: receipt.is_draft(&plan), ..Verification::default() };
    let contradictions = receipt.contradictions();
    result.add(
        phrase!("the receipt agrees with itself", "回执自身一致"),
        contradictions.iter().map(Coded::to_message).collect(),
    );
    check_outputs(&receipt, folder, job, &mut result)?;

    if let Some(rerun) = rerun {
        let study = receipt.study_of(rerun.key, rerun.seed);
        let contradictions = receipt.contradictions_under(rerun.key, &study);
        result.add(
            phrase!("key, seed and authentication code fit", "密钥、种子和认证码相符"),
            contradictions.iter().map(Coded::to_message).collect(),
        );
        if contradictions.iter().any(|it| matches!(it, Contradiction::Key | Contradiction::Known)) {
            // Another key or list makes another release of the same data, so nothing more can be
            // checked.
        } else if !receipt.has_roster_of(&study) {
            result.add(
                phrase!("the table of patients is that of the run", "患者对照表与当次运行一致"),
                vec![message!(
                    "verify.patients",
                    "`--patients` must name the table that the run had, if it had one",
                    "`--patients` 须与当次运行所用的对照表一致；若当时未使用，请省略"
                )],
            );
        } else {
            let (study, has_register) =
                study_record::for_repetition(study, (folder, &receipt), rerun.key, job);
            let request = Request {
                inputs: rerun.inputs,
                plan: &plan,
                key: rerun.key,
                study: &study,
                folder: rerun.folder,
                earlier: rerun.earlier,
                output_leaf_key: receipt.output_leaf_key,
                time: "",
                language: Language::En,
                settled: &Settled::of_receipt(&receipt),
            };
            let outcome = repeat(&request, (&receipt, has_register), folder, job);
            let is_same = outcome.as_ref().is_ok_and(Verification::holds);
            if is_same || repeats(&receipt.engine) || job.check().is_err() {
                let mut repeated = outcome?;
                result.checks.append(&mut repeated.checks);
                result.conclusion = repeated.conclusion.filter(|_| is_same);
            } else {
                // A correction may explain another result or a refusal, but not other raw data.
                check_inputs(&receipt, &plan, rerun.inputs, &study, job, &mut result)?;
                result.repeated_by = Some(receipt.engine.clone());
            }
        }
    }
    Ok(result)
}

/// Checks that every file of the receipt exists with the listed records, and that there are no
/// other files.
fn check_outputs(
    receipt: &Receipt,
    folder: &Path,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<(), DatasetError> {
    let leaves = receipt.output_leaves();
    for file in &receipt.files {
        result.add(
            phrase!("{} is the file of the receipt", "{} 与回执一致", file.path),
            output_differences(receipt, file, folder, &leaves, job)?,
        );
    }
    let there = names(folder)
        .map_err(|error| DatasetError::File { file: folder.display().to_string(), error })?;
    let holds = |file: &FileReceipt, name: &str| {
        let is_inside = || name.strip_prefix(&file.path).is_some_and(|rest| rest.starts_with('/'));
        file.path == name
            || folder_format(file).is_some_and(|format| is_inside() && is_written_as(format, name))
            || file.format.starts_with(IN_PARTS) && is_inside()
    };
    let files = by_path(receipt);
    let known = |name: &str| {
        let folders = name.match_indices('/').map(|(end, _)| &name[..end]);
        folders.chain([name]).filter_map(|path| files.get(path)).any(|file| holds(file, name))
            || matches!(name, "receipt.json" | "report.json" | crate::dictionary::BANDS)
    };
    let extra = there.iter().filter(|name| !known(name));
    let extra = extra
        .map(|name| {
            message!("verify.extra_file", "{name} is not in the receipt", "回执中没有 {name}")
        })
        .collect();
    result.add(phrase!("the folder holds no other data", "文件夹中没有其他数据"), extra);
    Ok(())
}

/// The differences between a released file and its entry in the receipt.
fn output_differences(
    receipt: &Receipt,
    file: &FileReceipt,
    folder: &Path,
    leaves: &Prf,
    job: &Job<'_>,
) -> Result<Vec<Message>, DatasetError> {
    if !is_inside(&file.path) {
        return Ok(vec![message!(
            "verify.receipt",
            "the path leads out of the release; the file is not read",
            "该路径指向发布包之外，未予读取"
        )]);
    }
    let path = paths::join(folder, &file.path);
    let compare = |side: &Side, what, bytes| {
        with_size(
            side_differences(&file.output, side, receipt, what, true),
            file.output.bytes,
            bytes,
        )
    };
    let spread = cluster::released(&path);
    if spread.is_some() || file.format == IN_PARTS {
        let side = match spread {
            Some(table) => cluster::check_parts(&path, &table).and_then(|()| {
                table.hash_release(&file.format, &receipt.output_leaf_key, receipt.suite)
            }),
            None => parts(&path)
                .map_err(TableError::from)
                .and_then(|mut files| hash_parts(&mut files, leaves, receipt.suite, job)),
        };
        return Ok(match side {
            Ok(side) => compare(&side, message!("verify.changed", "the table", "表"), side.bytes),
            Err(error) => vec![message!(
                "verify.unreadable",
                "its parts cannot be read: {error}",
                "无法读取各分片：{error}"
            )],
        });
    }
    let is_folder = folder_format(file).is_some() && path.is_dir();
    let in_parts = file.format.starts_with(IN_PARTS) && path.is_dir();
    if is_folder && file.output.records == 0 {
        // All images were withheld.
        return Ok(Vec::new());
    }
    if !path.is_file() && !is_folder && !in_parts {
        return Ok(vec![message!("verify.missing", "the file is missing", "文件缺失")]);
    }
    let source = match released(&path, &file.format) {
        Ok(source) => described(source, file),
        Err(error) => return Ok(unreadable(&error.to_message())),
    };
    Ok(match side_of(&source, &file.format, leaves, receipt.suite, job)? {
        Ok(side) => compare(&side, message!("verify.changed", "the file", "文件"), source.size),
        Err(error) => unreadable(&error),
    })
}

fn unreadable(error: &Message) -> Vec<Message> {
    vec![message!("verify.unreadable", "the file cannot be read: {error}", "无法读取文件：{error}")]
}

/// Checks that the raw data is the data of the receipt. Its leaves depend on no rule.
fn check_inputs(
    receipt: &Receipt,
    plan: &Plan,
    inputs: &[PathBuf],
    study: &Study,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<(), DatasetError> {
    let as_stored = prepare::read_as_stored(receipt, study).unwrap_or(true);
    let sources = prepare::for_receipt(receipt, inputs, plan, study, as_stored, job)?.files;
    let sources: BTreeMap<_, _> = sources.iter().map(|source| (&*source.name, source)).collect();
    for file in &receipt.files {
        let unmoved = crate::identity::notes::unmoved(file);
        let leaves = study.prf(&["input-leaves", &file.path]);
        let side = |source: &Source| match source.binds_as_registered {
            true if let Some(side) = crate::registered::side(source, study, job)? => Ok(Ok(side)),
            _ => side_of(source, &file.format, &leaves, receipt.suite, job),
        };
        let differences = match sources.get(&*file.path).or(sources.get(unmoved)) {
            Some(source) => match side(source)? {
                Ok(side) => side_differences(
                    &file.input,
                    &side,
                    receipt,
                    message!("verify.raw_data", "the raw file", "原始文件"),
                    false,
                ),
                Err(error) => vec![message!(
                    "verify.unreadable",
                    "the raw file cannot be read: {error}",
                    "无法读取原始文件：{error}"
                )],
            },
            None => vec![message!(
                "verify.raw_data",
                "the file is missing from the raw data",
                "原始数据中缺少该文件"
            )],
        };
        result.add(
            phrase!(
                "{}: the raw data are those of the receipt",
                "{}：原始数据与回执一致",
                file.path
            ),
            differences,
        );
    }
    Ok(())
}

fn by_path(receipt: &Receipt) -> BTreeMap<&str, &FileReceipt> {
    receipt.files.iter().map(|file| (file.path.as_str(), file)).collect()
}

/// The source in the format of the receipt, where its content leaves a doubt.
pub(super) fn described(source: Source, file: &FileReceipt) -> Source {
    let is_doubtful = |format: &Format| format.facts().is_doubtful;
    let described = Format::described(&file.format)
        .filter(|format| is_doubtful(format) && is_doubtful(&source.format));
    let in_parts = file.format == IN_PARTS;
    Source { format: described.unwrap_or(source.format), in_parts, ..source }
}

/// Records, bytes and root of a file that is read as the receipt describes it. The inner `Err`
/// describes a fault of the file.
fn side_of(
    source: &Source,
    described: &str,
    leaves: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Result<Side, Message>, DatasetError> {
    let side = source.format.hash(source, Written::Release(described), leaves, suite, job);
    let name = source.format.table().map_or("", TableFormat::name);
    let other = || {
        phrase!("it is {name}, but the receipt has another format", "文件格式为 {name}，与回执不符")
    };
    Ok(side.map_err(|fault| fault.to_message()).and_then(|side| side.ok_or_else(other)))
}

/// Adds a difference in size. The records exclude a byte-order mark and blank lines, so only the
/// size reveals changes there.
fn with_size(mut differences: Vec<Message>, expected: u64, found: u64) -> Vec<Message> {
    if differences.is_empty() && expected != found {
        differences.push(message!(
            "verify.changed",
            "the file has {found} bytes, the receipt says {expected}: bytes outside of the \
             records were changed",
            "文件有 {found} 字节，而回执为 {expected} 字节：记录之外的内容被修改"
        ));
    }
    differences
}

/// The differences between a file and its description in the receipt. With `placed` they include
/// the place of the first difference.
fn side_differences(
    expected: &Side,
    found: &Side,
    receipt: &Receipt,
    what: Message,
    placed: bool,
) -> Vec<Message> {
    if expected.root == found.root && expected.records == found.records {
        return Vec::new();
    }
    let records = expected.records.min(found.records);
    // The header is the first leaf, so leaf n is record n.
    let block =
        expected.checkpoints.first_difference(&found.checkpoints, receipt.suite, records + 1);
    let has_checkpoints = |side: &Side| side.records == 0 || !side.checkpoints.roots.is_empty();
    let place = if placed && has_checkpoints(expected) && has_checkpoints(found) {
        phrase!(
            "; the first difference is in records {} to {}",
            "；第一处差异位于第 {} 至 {} 条记录之间",
            block.start.max(1),
            block.end.max(1)
        )
    } else {
        Message::verbatim("")
    };
    let mut differences = Vec::new();
    match expected.records.cmp(&found.records) {
        std::cmp::Ordering::Equal => {
            differences.push(message!(what, "{what} was changed{place}", "{what}已被修改{place}"))
        }
        std::cmp::Ordering::Greater => differences.push(message!(
            what,
            "{what} has {} records, the receipt says {}: {} dropped{place}",
            "{what}有 {} 条记录，而回执为 {} 条：少了 {} 条{place}",
            found.records,
            expected.records,
            expected.records - found.records
        )),
        std::cmp::Ordering::Less => differences.push(message!(
            what,
            "{what} has {} records, the receipt says {}: {} added{place}",
            "{what}有 {} 条记录，而回执为 {} 条：多了 {} 条{place}",
            found.records,
            expected.records,
            found.records - expected.records
        )),
    }
    differences
}

/// Repeats the run. If the receipt leaves open how its tables were read, either way may prove it.
fn repeat(
    request: &Request<'_>,
    (receipt, has_register): (&Receipt, bool),
    folder: &Path,
    job: &Job<'_>,
) -> Result<Verification, DatasetError> {
    let attempt = |as_stored| {
        let mut result = Verification::default();
        result.conclusion =
            run_again(request, as_stored, (receipt, has_register), folder, job, &mut result)?;
        if !has_register {
            note_own_labels(&mut result);
        }
        Ok(result)
    };
    let as_stored = prepare::read_as_stored(receipt, request.study);
    let first = attempt(as_stored.unwrap_or(false));
    if as_stored.is_some() || first.as_ref().is_ok_and(Verification::holds) {
        return first;
    }
    attempt(true).ok().filter(Verification::holds).map_or(first, Ok)
}

/// Says that a later delivery was repeated with its own labels, for lack of the study's record.
fn note_own_labels(result: &mut Verification) {
    let advice = message!(
        "study.record",
        "they may not be enough; put the key's `.studies` folder beside it, and verify again",
        "仅凭这些标签可能无法重现；请将 `.studies` 文件夹放回密钥旁，再重新核验"
    );
    let what = phrase!(
        "without the study's record, the frozen labels are taken from the release",
        "缺少研究记录，已固定的标签取自发布包本身"
    );
    let differences = Vec::from_iter((!result.holds()).then_some(advice));
    result.add(what, differences);
}

/// Runs the plan again and compares inputs, outputs and counts.
fn run_again(
    request: &Request<'_>,
    as_stored: bool,
    (receipt, has_register): (&Receipt, bool),
    folder: &Path,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<Option<Conclusion>, DatasetError> {
    let sources =
        prepare::for_receipt(receipt, request.inputs, request.plan, request.study, as_stored, job)?;
    let again = crate::temporary::PrivateFolder::new().map_err(DatasetError::TemporaryFolder)?;
    let outcome = match repeat_readable(request, sources, again.path(), job) {
        Err(error @ DatasetError::Refused { .. }) => {
            result.add(
                phrase!("the plan can be run on the raw data", "按方案可由原始数据生成发布包"),
                vec![error.to_message()],
            );
            return Ok(None);
        }
        other => other?,
    };
    let now = &outcome.released.receipt;
    let names = |r: &Receipt| r.files.iter().map(|file| file.path.clone()).collect::<Vec<_>>();
    if names(now) != names(receipt) {
        let message = message!(
            "verify.raw_data",
            "the raw files differ from those in the receipt",
            "原始数据的文件与回执所列不同"
        );
        result.add(
            phrase!("the raw data are those of the receipt", "原始数据与回执一致"),
            vec![message],
        );
        return Ok(None);
    }
    for (then, now) in receipt.files.iter().zip(&now.files) {
        compare_file(receipt, (then, now), (folder, again.path()), result);
        if is_inside(&then.path) && has_register {
            compare_counts((then, now), result);
        }
    }
    if !has_register {
        return Ok(None);
    }
    compare_joined_figures(request, receipt, now, result);
    Ok(outcome.document(request.study).conclusion)
}

/// Compares a file of the release in `folder` with its repetition in `again`.
fn compare_file(
    receipt: &Receipt,
    (then, now): (&FileReceipt, &FileReceipt),
    (folder, again): (&Path, &Path),
    result: &mut Verification,
) {
    // Masked subtree roots cannot be converted to another level.
    let placed = then.input.checkpoints.level == now.input.checkpoints.level;
    let differences = side_differences(
        &then.input,
        &now.input,
        receipt,
        message!("verify.raw_data", "the raw file", "原始文件"),
        placed,
    );
    result.add(
        phrase!("{}: the raw data are those of the receipt", "{}：原始数据与回执一致", then.path),
        differences,
    );

    if !is_inside(&then.path) {
        // The check of the outputs has already reported it.
        return;
    }
    let released_file = paths::join(folder, &then.path);
    let parquet = ParquetDescription::parse(&then.format);
    let by_root = folder_format(then).is_some() || parquet.in_parts || parquet.by_value;
    let differences = match by_root.then(|| {
        side_differences(
            &then.output,
            &now.output,
            receipt,
            message!("verify.not_reproduced", "the release", "发布包"),
            true,
        )
    }) {
        Some(differences) => differences,
        None => match first_difference(&released_file, &paths::join(again, &then.path)) {
            Ok(difference) => Vec::from_iter(difference),
            Err(error) => vec![message!(
                "verify.unreadable",
                "the released file cannot be read: {error}",
                "无法读取已发布的文件：{error}"
            )],
        },
    };
    result.add(
        phrase!(
            "{}: the release is exactly what the plan makes of the raw data",
            "{}：发布内容与按方案重新处理的结果完全一致",
            then.path
        ),
        differences,
    );
}

/// Compares a file's counts and generalisation with those of the repeated run.
fn compare_counts((then, now): (&FileReceipt, &FileReceipt), result: &mut Verification) {
    let counts = if then.dropped == now.dropped && then.rules == now.rules {
        Vec::new()
    } else {
        vec![message!(
            "verify.not_reproduced",
            "the receipt's counts do not match the run",
            "回执中的计数与重新运行的结果不符"
        )]
    };
    result.add(
        phrase!(
            "{}: the counts are those of the run",
            "{}：各项计数与重新运行的结果一致",
            then.path
        ),
        counts,
    );
    if then.search.is_some() || now.search.is_some() {
        let differences = match same_search(then.search.as_ref(), now.search.as_ref()) {
            true => Vec::new(),
            false => {
                vec![message!(
                    "verify.not_reproduced",
                    "the search on the raw data gives different levels or figures",
                    "在原始数据上重新搜索，得到的层级或指标不同"
                )]
            }
        };
        result.add(
            if then.search.as_ref().is_some_and(|search| search.metric == "local") {
                phrase!(
                    "{}: the recoding is the one that the plan gives",
                    "{}：重编码与按方案得到的结果一致",
                    then.path
                )
            } else {
                phrase!(
                    "{}: the generalisation is the best that the plan allows",
                    "{}：泛化结果是方案允许的最优解",
                    then.path
                )
            },
            differences,
        );
    }
}

/// Compares the figures over linked tables and earlier releases.
fn compare_joined_figures(
    request: &Request<'_>,
    receipt: &Receipt,
    now: &Receipt,
    result: &mut Verification,
) {
    if !(receipt.linked.is_empty() && now.linked.is_empty()) {
        let differences = match receipt.linked == now.linked {
            true => Vec::new(),
            false => vec![message!(
                "verify.not_reproduced",
                "the repeated run gives different figures",
                "重新运行得到的指标不同"
            )],
        };
        result.add(
            phrase!(
                "the figures of linked tables are those of the run",
                "关联表的指标与重新运行的结果一致"
            ),
            differences,
        );
    }
    if !request.earlier.is_empty() {
        let differences = match receipt.earlier == now.earlier {
            true => Vec::new(),
            false => vec![message!(
                "verify.not_reproduced",
                "these earlier releases give different figures",
                "由这些历次发布得到的指标不同"
            )],
        };
        result.add(
            phrase!(
                "the figures of earlier releases are those of the run",
                "历次发布的指标与重新运行的结果一致"
            ),
            differences,
        );
    }
}

/// Whether two searches gave the same result. The comparison with neighbouring solutions is left
/// out, because no receipt contains it.
fn same_search(then: Option<&Searched>, now: Option<&Searched>) -> bool {
    let bare = |found: Option<&Searched>| {
        found.map(|found| Searched { comparison: Comparison::default(), ..found.clone() })
    };
    bare(then) == bare(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_is_named_only_where_records_agree() {
        assert!(with_size(Vec::new(), 3, 3).is_empty());
        assert_eq!(with_size(Vec::new(), 3, 4).len(), 1);
        let changed = vec![Message::verbatim("changed")];
        assert_eq!(with_size(changed.clone(), 3, 4), changed);
    }
}
