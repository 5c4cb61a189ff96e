//! `medveil node backup`, `restore` and `recovery-key`.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_node::backup::{FallbackKeys, RestoreOptions, Saved};
use medveil_node::{Folder, clock};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use crate::node_failure::refused;

/// `medveil node backup`.
#[derive(Args, Debug)]
pub struct BackupArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The backup's folder, which must not exist
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil node restore`.
#[derive(Args, Debug)]
pub struct RestoreArgs {
    /// The backup or snapshot
    #[arg(long, value_name = "PATH")]
    pub from: PathBuf,
    /// The file of a key that opens the backup
    #[arg(long, value_name = "FILE")]
    pub recovery_key: Option<PathBuf>,
    /// With a backup: take the chain from this snapshot instead
    #[arg(long, value_name = "FILE")]
    pub snapshot: Option<PathBuf>,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil node recovery-key`.
#[derive(Args, Debug)]
pub struct RecoveryKeyArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The key file, outside that folder; it must not exist
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

pub(super) fn backup(args: &BackupArgs, console: &Console) -> Result<(), Failure> {
    let folder = Folder::new(&args.dir);
    let saved = folder.backup(&args.out);
    let Saved { height, fallback_keys } = saved.map_err(|refusal| refused(&refusal, console))?;
    match &fallback_keys {
        Some(fallback_keys) => explain_fallback_keys(fallback_keys, &args.dir, console),
        None => {
            let keys =
                folder.backup_keys_on_host().map_err(|refusal| refused(&refusal, console))?;
            keys.iter().for_each(|key| ask_to_move(key, console));
        }
    }
    if args.json {
        let has_key = fallback_keys.is_none();
        let summary = json!({ "out": args.out, "height": height, "has_recovery_key": has_key });
        return console.json(&summary);
    }
    let out = args.out.display();
    console.print(match height {
        Some(height) => console.say(
            format!("{out}: saved, with the chain up to block {height}"),
            format!("{out}：已备份，含截至区块 {height} 的链"),
        ),
        None => console.say(
            format!("{out}: saved without the chain, since the node is stopped"),
            format!("{out}：已备份；节点未运行，因此不含链"),
        ),
    })
}

pub(super) fn restore(args: &RestoreArgs, console: &Console) -> Result<(), Failure> {
    let folder = Folder::new(&args.dir);
    let restored = if args.from.is_dir() || args.snapshot.is_some() {
        let key = args.recovery_key.as_deref();
        let snapshot = args.snapshot.as_deref();
        folder.restore_backup(&args.from, RestoreOptions { key, snapshot }, clock::now_ms())
    } else {
        folder.restore(&args.from, clock::now_ms())
    };
    let height = restored.map_err(|refusal| refused(&refusal, console))?;
    if args.json {
        return console.json(&json!({ "dir": args.dir, "height": height }));
    }
    console.print(console.say(
        format!("the node of {} begins after block {height} when it is run", args.dir.display()),
        format!("{} 的节点下次运行时将从区块 {height} 之后开始", args.dir.display()),
    ))
}

pub(super) fn recovery_key(args: &RecoveryKeyArgs, console: &Console) -> Result<(), Failure> {
    let key = Folder::new(&args.dir).add_recovery_key(&args.out);
    let key = key.map_err(|refusal| refused(&refusal, console))?;
    if args.json {
        return console.json(&json!({ "out": args.out, "key": key }));
    }
    console.print(key)?;
    let out = args.out.display();
    console.note(console.say(
        format!("Move {out} off this host, and keep a second copy. A restore needs it."),
        format!("请将 {out} 移出本机，并另存一份副本。恢复时须使用此密钥。"),
    ));
    Ok(())
}

fn ask_to_move(key: &Path, console: &Console) {
    let key = key.display();
    console.warn(console.say(
        format!("{key} opens this node's backups. Move it off this host, apart from them."),
        format!("{key} 能打开本节点的备份。请将其移出本机，并与备份分开保存。"),
    ));
}

/// Says which keys open a backup of a node without a recovery key, and how to make one.
fn explain_fallback_keys(fallback_keys: &FallbackKeys, dir: &Path, console: &Console) {
    let mut keys = Vec::new();
    if !fallback_keys.administrators.is_empty() {
        keys.push(console.text("an administrator's key file", "管理员的密钥文件").to_owned());
    }
    keys.extend(fallback_keys.spare.as_ref().map(|(_, path)| path.display().to_string()));
    let command = format!("medveil node recovery-key --dir {} --out recovery.key", dir.display());
    console.warn(console.say(
        format!(
            "This node has no recovery key, so the backup opens only with {}. Run `{command}`, \
             and keep that key off this host.",
            keys.join(" or ")
        ),
        format!(
            "本节点尚无恢复密钥，此备份只能用以下密钥打开：{}。请运行 `{command}`，\
             并将生成的密钥保存在本机之外。",
            keys.join("、")
        ),
    ));
}
