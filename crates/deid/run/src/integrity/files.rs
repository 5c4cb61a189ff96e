//! Checks that the files in a folder are those of its receipt. This needs no key.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_deid_core::study::{Prf, Suite};
use medveil_errors::{Coded, Message, message, phrase};
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::formats::{folder_format, is_written_as};
use medveil_intake::receipt_path::is_inside;
use medveil_intake::released::released;
use medveil_intake::source::{Source, names, parts};
use medveil_platform::paths;
use medveil_table::{Codec, IN_PARTS, Written, hash_parts};

use crate::integrity::verification::Verification;
use crate::prepare::described;

/// Checks that every file of the receipt exists with the listed records, and that there are no
/// other files.
pub(crate) fn check_outputs(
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
            || matches!(name, "receipt.json" | "report.json" | medveil_intake::housekeeping::BANDS)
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
    Ok(match side_of(&source, Written::Release(&file.format), leaves, receipt.suite, job)? {
        Ok(side) => compare(&side, message!("verify.changed", "the file", "文件"), source.size),
        Err(error) => unreadable(&error),
    })
}

fn unreadable(error: &Message) -> Vec<Message> {
    vec![message!("verify.unreadable", "the file cannot be read: {error}", "无法读取文件：{error}")]
}

fn by_path(receipt: &Receipt) -> BTreeMap<&str, &FileReceipt> {
    receipt.files.iter().map(|file| (file.path.as_str(), file)).collect()
}

/// Records, bytes and root of a file that is read as the receipt describes it. The inner `Err`
/// describes a fault of the file.
pub(crate) fn side_of(
    source: &Source,
    written: Written<'_>,
    leaves: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Result<Side, Message>, DatasetError> {
    let side = source.format.hash(source, written, leaves, suite, job);
    let name = source.format.table().map_or("", Codec::name);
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
pub(crate) fn side_differences(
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
