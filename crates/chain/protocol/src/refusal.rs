//! Errors of key files, tokens and a node's folder. Each has a code, and a message in both
//! languages.

use std::fmt;

use medveil_errors::{Coded, Message};
use medveil_words::{Language, reasons};

reasons! {
    /// The reason why a folder cannot be made, or why its node does not start.
    pub enum Refusal {
    /// A file or folder cannot be read or written.
    File {
        /// The path.
        path: String,
        /// The reason.
        error: Message
    } = "node.file", "{path}: {error}", "{path}：{error}";
    /// The disk is full.
    DiskFull {
        /// A folder on it.
        path: String,
        /// The system's error.
        error: String
    } = "node.disk_full",
        "the disk of {path} is full ({error}): free some space; nothing is lost, and the node \
         will resume",
        "{path} 所在磁盘已满（{error}）：请腾出空间；数据未丢失，节点将从原处继续";
    /// The data cannot be written to.
    ReadOnly {
        /// The folder.
        path: String,
        /// The system's error.
        error: String
    } = "node.read_only",
        "{path} cannot be written to ({error}): mount it writable, or give it to the user that \
         runs the node",
        "{path} 不可写（{error}）：请以可写方式挂载，或将其归运行节点的用户所有";
    /// The folder of a member has a missing file.
    NotAFolder {
        /// The folder.
        path: String,
        /// The missing file.
        missing: String
    } = "node.not_a_folder",
        "{path} is not the folder of a member: it has no {missing}",
        "{path} 不是成员的文件夹：缺少 {missing}";
    /// Existing files are not overwritten.
    Exists {
        /// The path.
        path: String
    } = "node.exists", "{path} exists; choose another name", "{path} 已存在，请换一个名称";
    /// `node.toml` has an unknown setting, or one out of bounds.
    Configuration {
        /// The file.
        path: String,
        /// The line.
        line: usize,
        /// The fault.
        fault: String
    } = "node.configuration", "{path}, line {line}: {fault}", "{path} 第 {line} 行：{fault}";
    /// The list of members has a fault.
    Members {
        /// The line, or 0 for the whole list.
        line: usize,
        /// The fault.
        fault: String
    } = "network.members", "members, line {line}: {fault}", "成员清单第 {line} 行：{fault}";
    /// No chain can begin with this genesis.
    Genesis {
        /// The file, or the source from which the genesis would be made.
        path: String,
        /// The faults.
        faults: String
    } = "node.genesis", "{path}: invalid genesis: {faults}", "{path}：创世内容无效：{faults}";
    /// Others may read the key file.
    KeyOpen {
        /// The file.
        path: String,
        /// Its mode, in octal digits.
        mode: String
    } = "key.open",
        "{path} has mode {mode}: others may read the key; run `chmod 600 {path}`",
        "{path} 的权限为 {mode}：他人可读取密钥；请执行 `chmod 600 {path}`";
    /// The key file is invalid.
    KeyDamaged {
        /// The file.
        path: String,
        /// The line, or 0 for the whole file.
        line: usize,
        /// The fault, without any part of the secret.
        fault: String
    } = "key.damaged", "{path}, line {line}: {fault}", "{path} 第 {line} 行：{fault}";
    /// The key is of another kind.
    KeyKind {
        /// The file.
        path: String,
        /// Its kind.
        found: &'static str,
        /// The kind that is required.
        needed: &'static str
    } = "key.kind", "{path} is a key of kind `{found}`, one of kind `{needed}` is needed",
        "{path} 是 `{found}` 类密钥，此处需要 `{needed}` 类密钥";
    /// The key file is locked, and no passphrase was given.
    KeyLocked {
        /// The file.
        path: String
    } = "key.locked",
        "{path} is locked with a passphrase: name a file that holds it in MEDVEIL_PASSPHRASE_FILE, \
         or give it in MEDVEIL_PASSPHRASE",
        "{path} 受口令保护：请用 MEDVEIL_PASSPHRASE_FILE 指定口令文件，\
         或用 MEDVEIL_PASSPHRASE 给出口令";
    /// The passphrase does not open the key file.
    KeyPassphrase {
        /// The file.
        path: String,
        /// The reason.
        error: String
    } = "key.passphrase", "{path} does not open: {error}", "{path} 无法解锁：{error}";
    /// The key is in a token, but must be in a file here.
    KeyInToken {
        /// The file.
        path: String
    } = "key.in_token",
        "{path} names a key in a token; here the key itself must be in the file",
        "{path} 指向令牌中的密钥；此处密钥须在文件中";
    /// No PIN was given for a token.
    TokenNoPin {
        /// The file that names the token.
        path: String
    } = "token.no_pin",
        "{path} names no pin-file, and MEDVEIL_TOKEN_PIN is not set",
        "{path} 未指定 pin-file，且未设置 MEDVEIL_TOKEN_PIN";
    /// The PKCS#11 library cannot be used.
    TokenLibrary {
        /// The file that names the library.
        path: String,
        /// The fault.
        error: String
    } = "token.library", "{path}: {error}", "{path}：PKCS#11 库不可用：{error}";
    /// No token has the label, or several do.
    TokenMissing {
        /// The file that names it.
        path: String,
        /// The existing tokens.
        error: String
    } = "token.missing", "{path}: {error}", "{path}：找不到令牌：{error}";
    /// The PIN is wrong.
    TokenPin {
        /// The file that names the token.
        path: String,
        /// The token's error.
        error: String
    } = "token.wrong_pin", "{path}: {error}", "{path}：令牌 PIN 错误：{error}";
    /// The token is locked.
    TokenLocked {
        /// The file that names the token.
        path: String,
        /// The token's error.
        error: String
    } = "token.locked", "{path}: {error}; its security officer must unlock it",
        "{path}：令牌已锁定，须由安全管理员解锁：{error}";
    /// The token does not have the key, has it already, or supports only other kinds of keys.
    TokenKey {
        /// The file that names the token.
        path: String,
        /// The fault.
        error: String
    } = "token.key", "{path}: {error}", "{path}：令牌中的密钥不可用：{error}";
    /// The token returned another error.
    TokenFailed {
        /// The file that names the token.
        path: String,
        /// The token's error.
        error: String
    } = "token.failed", "{path}: {error}", "{path}：令牌故障：{error}";
    /// The configuration of a store is invalid.
    StoreConfiguration {
        /// The store.
        place: String,
        /// The fault.
        fault: String
    } = "store.configuration", "{place}: {fault}", "{place}：存储配置无效：{fault}";
    /// There are no access keys for a store.
    StoreNoKeys {
        /// The store.
        place: String,
        /// Its bucket.
        bucket: String
    } = "store.no_keys",
        "there are no keys to {place}: name a file of them as `keys` under [s3.{bucket}], or set \
         AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
        "没有 {place} 的访问密钥：请在 [s3.{bucket}] 下用 `keys` 指定密钥文件，\
         或设置 AWS_ACCESS_KEY_ID 和 AWS_SECRET_ACCESS_KEY";
    /// A store refuses the access keys.
    StoreDenied {
        /// The store.
        place: String,
        /// The store's error.
        error: String
    } = "store.denied", "{place} refuses the access keys: {error}", "{place} 拒绝访问密钥：{error}";
    /// The bucket does not exist.
    StoreNoBucket {
        /// The store.
        place: String
    } = "store.no_bucket", "{place}: there is no such bucket", "{place}：存储桶不存在";
    /// A store does not answer correctly.
    StoreUnreachable {
        /// The store.
        place: String,
        /// The error.
        error: String
    } = "store.unreachable", "{place} cannot be reached: {error}", "无法连接 {place}：{error}";
    /// A store contains the shards of another member.
    StoreOtherMember {
        /// The store.
        place: String,
        /// The member whose shards it contains.
        found: String,
        /// The member to which this node belongs.
        organisation: String
    } = "store.other_member",
        "{place} holds the shards of {found}, this is the node of {organisation}: give each member \
         a bucket or prefix of its own",
        "{place} 中是 {found} 的分片，而本节点属于 {organisation}：\
         请为每个成员使用单独的存储桶或前缀";
    /// The shards are not in the configured place.
    StoreLeftBehind {
        /// The place where they are.
        before: String,
        /// The configured place.
        place: String,
        /// The file that notes this place.
        note: String
    } = "store.left_behind",
        "this member still has shards in {before}, which destruction orders would miss: copy \
         them to {place} or let them be rebuilt, delete the originals, then remove {note}",
        "本成员的分片仍在 {before}，销毁将无法触及：请将其复制到 {place}（或不复制，\
         缺失的会重建），从原处删除，然后删除 {note}";
    /// The system provides no random numbers.
    NoRandomness {
        /// The system's error.
        error: String
    } = "key.no_randomness",
        "the system's random number generator failed: {error}", "系统未能提供随机数：{error}";
    /// `keys/node.key` is not the key that `node.toml` names.
    WrongKey {
        /// The file.
        path: String,
        /// The key in it.
        found: String,
        /// The key of `node.toml`.
        named: String
    } = "node.wrong_key", "{path} holds the key {found}, node.toml names {named}",
        "{path} 中的密钥为 {found}，而 node.toml 指定的是 {named}";
    /// The data belong to another key. If two nodes continued the same history, they could vote
    /// against each other.
    OtherKey {
        /// The folder.
        path: String,
        /// The key to which the data belong.
        data: String,
        /// The key in the folder.
        key: String
    } = "node.data_of_other_key",
        "{path} was written with the key {data}, this node's key is {key}; to go on with the \
         new key, move {path}/engine away and keep everything else",
        "{path} 由密钥 {data} 写成，而本节点的密钥为 {key}；\
         如要改用新密钥，请移走 {path}/engine，其余内容须保留";
    /// The data belong to another chain.
    OtherChain {
        /// The folder.
        path: String,
        /// The chain to which the data belong.
        data: String,
        /// The chain of the genesis.
        genesis: String
    } = "node.wrong_genesis",
        "{path} contains chain {data}, but genesis.toml is for chain {genesis}",
        "{path} 中是链 {data} 的数据，而 genesis.toml 对应的链为 {genesis}";
    /// The data were not written by a node.
    ForeignData {
        /// The folder.
        path: String,
        /// A file among the data.
        found: String
    } = "node.data_foreign",
        "{path} was not written by a node: it holds `{found}`, but no format.toml",
        "{path} 不是节点写成的：其中有 `{found}`，却没有 format.toml";
    /// The engine ended while it opened its data.
    DataDamaged {
        /// The folder.
        path: String
    } = "node.data_damaged",
        "the node cannot resume from {path}; see its log. If the disk failed, or the folder was \
         copied from a running node, move {path}/engine away, keep everything else, and restore \
         a snapshot",
        "节点无法从 {path} 继续，原因见日志。若磁盘曾出故障，或该文件夹是在节点运行时复制的：\
         请移走 {path}/engine，保留其余内容，再恢复快照";
    /// The data were written by a newer version.
    NewerData {
        /// The folder.
        path: String,
        /// The format of the data.
        found: u64,
        /// The newest format that this version knows.
        known: u64
    } = "node.data_newer",
        "{path} has format {found}, this version knows up to {known}: it was written by a newer \
         medveil",
        "{path} 的格式为 {found}，本版本最高支持 {known}：由更新版本的 medveil 写成";
    /// Another process uses the folder.
    InUse {
        /// The folder.
        path: String
    } = "node.in_use", "{path} is in use by another process", "{path} 正被另一进程使用";
    /// The node cannot listen on an address.
    Address {
        /// The setting: `listen` or `http`.
        setting: &'static str,
        /// The address.
        address: String,
        /// The system's error.
        error: String
    } = "node.address_unavailable", "cannot listen on {setting} = {address}: {error}",
        "无法监听 {setting} = {address}：{error}";
    /// Another process uses the address.
    AddressInUse {
        /// The setting: `listen` or `http`.
        setting: &'static str,
        /// The address.
        address: String
    } = "node.address_in_use", "{setting} = {address} is in use by another process",
        "{setting} = {address} 已被其他进程占用";
    /// The clock is earlier than the genesis.
    ClockBeforeGenesis {
        /// The difference in milliseconds.
        behind_ms: u64,
        /// The maximum allowed difference.
        drift_ms: u64
    } = "node.clock_before_genesis",
        "this machine's clock is {behind_ms} ms before the genesis, more than {drift_ms} ms: set \
         the clock",
        "本机时钟比创世时间早 {behind_ms} 毫秒，超过允许的 {drift_ms} 毫秒：请校准时钟";
    /// The clock is earlier than the newest block in the folder.
    ClockBeforeTip {
        /// The difference in milliseconds.
        behind_ms: u64,
        /// The maximum allowed difference.
        drift_ms: u64,
        /// The height of that block.
        height: u64
    } = "node.clock_before_tip",
        "this machine's clock is {behind_ms} ms before block {height} in the data folder, more \
         than {drift_ms} ms: set the clock",
        "本机时钟比数据文件夹中的区块 {height} 早 {behind_ms} 毫秒，超过允许的 {drift_ms} 毫秒：\
         请校准时钟";
    /// The snapshot cannot be used.
    Snapshot {
        /// The file.
        path: String,
        /// The reason.
        error: Message
    } = "node.snapshot", "{path}: {error}", "{path}：快照不可用：{error}";
    /// The folder is not empty, but a snapshot can only be restored into an empty one.
    NotEmpty {
        /// The folder.
        path: String
    } = "node.not_empty",
        "{path} already holds a chain: to replace it, stop the node, move {path}/engine away, and \
         keep everything else",
        "{path} 中已有链数据：如要替换，请停止节点并移走 {path}/engine，其余内容须保留";
    /// No key that opens the backup was given.
    BackupLocked {
        /// The backup.
        path: String,
        /// The public keys that open it.
        keys: String
    } = "backup.locked",
        "{path} is encrypted: name the file of one of these keys with --recovery-key: {keys}",
        "{path} 已加密：请用 --recovery-key 指定以下任一密钥的文件：{keys}";
    /// A backup could not be opened once the node's folder is lost.
    NoRecoveryKey {
        /// The member's folder.
        path: String
    } = "backup.no_recovery_key",
        "no key outside {path} could open a backup: run `medveil node recovery-key` first",
        "{path} 之外没有能打开备份的密钥：请先运行 `medveil node recovery-key`";
    /// No node uses the folder.
    NotRunning {
        /// The folder.
        path: String
    } = "node.not_running", "no node runs on {path}", "{path} 上没有正在运行的节点";
    /// The engine ended during its start.
    Engine {
        /// The engine's error.
        error: String
    } = "node.engine", "the node does not start: {error}", "节点未能启动：{error}";
    /// A setting names an unknown peer.
    UnknownPeer {
        /// The name in `node.toml`.
        peer: String
    } = "node.unknown_peer",
        "`{peer}` in [peers] or [followers] is neither an Ed25519 key nor a genesis validator",
        "[peers] 或 [followers] 中的 `{peer}` 既不是 Ed25519 公钥，也不是创世文件中有席位的机构";
    }
}

impl fmt::Display for Refusal {
    /// Writes the name and the message, such as `node.in_use: data is in use by another process`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name(), self.words().en)
    }
}

impl std::error::Error for Refusal {}

impl Refusal {
    /// The message in English.
    pub fn english(&self) -> String {
        self.words().en
    }

    /// The message in Chinese.
    pub fn chinese(&self) -> String {
        let mut translated = self.clone();
        if let Refusal::File { error, .. } | Refusal::Snapshot { error, .. } = &mut translated {
            *error = Message::verbatim(error.in_language(Language::Zh));
        }
        translated.words().zh
    }

    /// The refusal for a fault of a file or folder.
    pub fn file(path: &std::path::Path, error: impl Coded) -> Self {
        Refusal::File { path: path.display().to_string(), error: error.to_message() }
    }
}

/// The line of an offset in a text, counted from 1.
pub fn line_at(text: &str, offset: usize) -> usize {
    let before = text.as_bytes().get(..offset).unwrap_or(text.as_bytes());
    1 + before.iter().filter(|byte| **byte == b'\n').count()
}

/// Parses the TOML file `path`.
pub fn parse_toml<T: serde::de::DeserializeOwned>(text: &str, path: &str) -> Result<T, Refusal> {
    toml::from_str(text).map_err(|error| {
        let (line, fault) = toml_fault(text, &error);
        Refusal::Configuration { path: path.into(), line, fault }
    })
}

/// The line and the message of a fault in TOML. The text of the line is left out, since it may be
/// secret.
pub fn toml_fault(text: &str, error: &toml::de::Error) -> (usize, String) {
    let line = error.span().map_or(1, |span| line_at(text, span.start));
    (line, error.message().replace('\n', " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_texts_carry_the_values() {
        let names: std::collections::BTreeSet<_> = Refusal::NAMES.iter().collect();
        assert_eq!(names.len(), Refusal::NAMES.len());
        let refusal = Refusal::NewerData { path: "data".into(), found: 9, known: 1 };
        assert_eq!(refusal.name(), "node.data_newer");
        assert!(refusal.to_string().contains("data has format 9, this version knows up to 1"));
        assert!(refusal.words().zh.contains("格式为 9"));
    }

    #[test]
    fn lines_are_counted_from_one() {
        assert_eq!(["a\nb\nc", "", "a"].map(|text| line_at(text, 4)), [3, 1, 1]);
        assert_eq!(line_at("a\nb", 0), 1);
    }
}
