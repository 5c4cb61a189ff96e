//! The recent backups of a folder. The backup command writes them, and the node shows them.

use std::{os::unix::fs::MetadataExt as _, path::Path};

use medveil_errors::Language;
use medveil_protocol::{Backup, Notice, build};

use super::Saved;
use crate::{Node, Refusal, clock::now_ms, json_file};

pub(crate) const FILE: &str = "backups.json";
const FORMAT: u64 = 1;
/// The number of attempts that are kept, besides the last complete backup.
const KEPT: usize = 20;

impl Node {
    /// The recent backups, newest first. Blocks the thread.
    ///
    /// # Errors
    /// [`Refusal`] if the history is unreadable.
    pub fn backups(&self) -> Result<Vec<Backup>, Refusal> {
        read(self.data())
    }
}

/// Runs a backup, and records its start and result. The history never makes a backup fail.
pub(crate) fn record(
    data: &Path,
    out: &Path,
    backup: impl FnOnce() -> Result<Saved, Refusal>,
) -> Result<Saved, Refusal> {
    let record = |entry: &Backup| {
        if let Err(error) = save(data, entry) {
            tracing::warn!(%error, "cannot update the backup history");
        }
    };
    let mut entry = build!(Backup {
        started_ms: now_ms(),
        finished_ms: None,
        destination: out.display().to_string(),
        height: None,
        has_recovery_key: false,
        failure: None,
    });
    record(&entry);
    let result = backup();
    match &result {
        Ok(saved) => complete(&mut entry, saved),
        Err(refusal) => {
            entry.finished_ms = Some(now_ms());
            entry.failure = Some(failure(refusal));
        }
    }
    record(&entry);
    result
}

/// The history file that goes into the running backup to `out`. There, that backup is complete,
/// since only a complete one can be restored.
pub(super) fn once_complete(data: &Path, out: &Path, saved: &Saved) -> Option<Vec<u8>> {
    let mut history = read(data).unwrap_or_default();
    let destination = out.display().to_string();
    let is_running =
        |entry: &Backup| entry.finished_ms.is_none() && entry.destination == destination;
    complete(history.iter_mut().find(|entry| is_running(entry))?, saved);
    json_file::encode(FORMAT, history).ok()
}

fn complete(entry: &mut Backup, saved: &Saved) {
    entry.finished_ms = Some(now_ms());
    entry.height = saved.height;
    entry.has_recovery_key = saved.fallback_keys.is_none();
}

pub(crate) fn read(data: &Path) -> Result<Vec<Backup>, Refusal> {
    Ok(json_file::read(&data.join(FILE), FORMAT)?.unwrap_or_default())
}

fn save(data: &Path, entry: &Backup) -> Result<(), Refusal> {
    // A node that has never run has no data folder, and nothing to show a history.
    let Ok(folder) = data.metadata() else { return Ok(()) };
    let mut history = read(data)?;
    history.retain(|old| old.finished_ms.is_some() || old.started_ms != entry.started_ms);
    history.insert(0, entry.clone());
    let last = history.iter().position(Backup::is_complete);
    let kept = history.iter().enumerate().filter(|(at, _)| *at < KEPT || Some(*at) == last);
    let path = data.join(FILE);
    json_file::write(&path, FORMAT, kept.map(|(_, entry)| entry).collect::<Vec<_>>())?;
    // Backups often run as root, and the node as another user.
    std::os::unix::fs::lchown(&path, Some(folder.uid()), None)
        .map_err(|error| Refusal::file(&path, error))
}

/// The cause of a failure without any path, since a file may be named after a patient.
fn failure(refusal: &Refusal) -> Notice {
    let (detail, detail_zh) = match refusal {
        Refusal::Exists { .. } => {
            ("the destination already exists".into(), "目标位置已存在".into())
        }
        Refusal::NoRecoveryKey { .. } => {
            ("the node has no recovery key".into(), "节点没有恢复密钥".into())
        }
        Refusal::File { error, .. } if !error.to_string().contains('/') => {
            let zh = error.in_language(Language::Zh);
            (format!("cannot copy the files: {error}"), format!("无法复制文件：{zh}"))
        }
        _ => ("see the output of the backup command".into(), "请查看备份命令的输出".into()),
    };
    build!(Notice { reason: refusal.name().to_owned(), detail, detail_zh })
}

#[cfg(test)]
mod tests {
    use medveil_errors::phrase;

    use super::*;

    #[test]
    fn the_cause_of_a_failure_is_translated() {
        let refusal = Refusal::file(Path::new("data"), phrase!("too slow", "超时"));
        assert_eq!(refusal.chinese(), "data：超时");
        assert_eq!(failure(&refusal).detail_zh, "无法复制文件：超时");
    }

    #[test]
    fn the_last_complete_backup_outlasts_failures_that_name_no_file() {
        let (folder, out) = (tempfile::tempdir().unwrap(), Path::new("/backups/monday"));
        let data = folder.path();
        let backup = || {
            assert!(!read(data)?[0].is_complete());
            Ok(Saved { height: Some(7), fallback_keys: None })
        };
        record(data, out, backup).unwrap();
        for _ in 0..=KEPT {
            record(data, out, || {
                Err(Refusal::file(Path::new("a/b.dcm"), phrase!("disk full", "磁盘已满")))
            })
            .unwrap_err();
        }
        let history = read(data).unwrap();
        assert_eq!((history.len(), history[KEPT].height), (KEPT + 1, Some(7)));
        assert_eq!(history[0].failure.as_ref().unwrap().detail, "cannot copy the files: disk full");
    }
}
