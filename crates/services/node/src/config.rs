//! `node.toml`: the settings of a node's operator.
//!
//! Facts on which all members must agree are in the genesis and on the ledger, not here. An unknown
//! setting or one out of bounds is refused, with its line. A missing setting has its default.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use medveil_ledger::{OrganisationId, PublicKey, state::validators::Address};
use medveil_vault::store::{self, Connection};
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use crate::{
    alerts::AlertSettings,
    oidc::OidcSettings,
    refusal::{Refusal, parse_toml},
};

/// A number between two inclusive bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounded<const MIN: u64, const MAX: u64>(u64);

impl<const MIN: u64, const MAX: u64> Bounded<MIN, MAX> {
    const fn from_value(value: u64) -> Self {
        assert!(MIN <= value && value <= MAX);
        Self(value)
    }

    /// The number.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// The number as a size. The bounds of all sizes in this file fit.
    pub fn size(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX)
    }
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for Bounded<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = u64::deserialize(deserializer)?;
        if (MIN..=MAX).contains(&value) {
            Ok(Self(value))
        } else {
            Err(D::Error::custom(format_args!("{value} is not between {MIN} and {MAX}")))
        }
    }
}

/// The settings of a node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Settings {
    /// The member.
    pub organisation: OrganisationId,
    /// The public key of `keys/node.key`.
    pub key: PublicKey,
    /// The first key of the account with which the node acts. The account's present key is in
    /// `keys/custodian.key`. Without this setting, the node only reads and votes.
    #[serde(default)]
    pub custodian: Option<PublicKey>,
    /// The address on which it listens for peers.
    pub listen: SocketAddr,
    /// The address on which it answers HTTP requests.
    pub http: SocketAddr,
    /// The certificate for HTTP requests from other machines.
    #[serde(default)]
    pub tls: Option<Tls>,
    /// Whether people reach `http` through a proxy that adds TLS.
    #[serde(default)]
    pub behind_proxy: bool,
    /// Read access to the ledger over HTTP. Without this section, readers must sign in.
    #[serde(default)]
    pub api: Api,
    /// Early warning. Without this section, regulators' nodes watch with the built-in rules.
    #[serde(default)]
    pub alerts: AlertSettings,
    /// Stored files have this line. Its value is not used, since keys identify the peers.
    #[serde(default, rename = "any-source-address")]
    _any_source_address: bool,
    /// The settings of the log.
    #[serde(default)]
    pub log: Log,
    /// The limits for the machine's resources.
    #[serde(default)]
    pub resources: Resources,
    /// The pace of blocks, if it differs from the genesis.
    #[serde(default)]
    pub pacing: PacingSettings,
    /// The size limits of blocks.
    #[serde(default)]
    pub blocks: Blocks,
    /// The limits of the mempool.
    #[serde(default)]
    pub mempool: Mempool,
    /// The part of the past that is kept.
    #[serde(default)]
    pub retention: Retained,
    /// The accuracy of clocks.
    #[serde(default)]
    pub clock: Clock,
    /// Addresses of members that take precedence over those on the ledger. The key is an
    /// organisation or a validator key, the value `host:port`.
    #[serde(default)]
    pub peers: BTreeMap<String, Address>,
    /// The HTTP addresses of other members' nodes, if they do not follow from the ledger. The key
    /// is an organisation, the value `host:port`.
    #[serde(default)]
    pub members: BTreeMap<OrganisationId, Address>,
    /// The settings of custody.
    #[serde(default)]
    pub custody: Custody,
    /// The connections to buckets whose addresses begin with `s3://`, by the names of the buckets.
    #[serde(default)]
    pub s3: BTreeMap<String, Connection>,
    /// The organisation's datasets and the settings of their releases. Without them, the node makes
    /// no releases. Relative paths start at the member's folder.
    #[serde(default)]
    pub releases: Option<medveil_custodian::Settings>,
    /// Other nodes that may connect and follow the chain without a vote. The key is the node's key,
    /// the value `host:port`.
    #[serde(default)]
    pub followers: BTreeMap<PublicKey, Address>,
}

/// A certificate and its key, in PEM. Relative paths start at the member's folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Tls {
    /// The chain of certificates, which begins with the node's own.
    pub certificate: PathBuf,
    /// The key of the first certificate.
    pub key: PathBuf,
}

/// The settings for read access to the ledger over HTTP.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Api {
    /// Whether everybody who reaches the address may read everything. Otherwise, holders of the
    /// operator token do, and others sign in.
    pub open: bool,
    /// Whether local requests may read everything without the operator token. By default they
    /// may not.
    pub trust_loopback: Option<bool>,
    /// The identity provider with which staff sign in.
    pub(crate) oidc: Option<OidcSettings>,
}

/// The settings of the log, which is written to standard error.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Log {
    /// The format of a line.
    pub format: LogFormat,
    /// The selection of lines, in the directives of `tracing-subscriber`.
    pub filter: String,
}

impl Default for Log {
    fn default() -> Self {
        Self {
            format: LogFormat::default(),
            filter: "info,commonware=warn,commonware_storage=error".into(),
        }
    }
}

/// The format of a line in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Text for people.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// The limits for the machine's resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Resources {
    /// The number of threads that run consensus.
    pub threads: Bounded<1, 64>,
    /// The memory for the page cache, in MiB.
    pub page_cache_mib: Bounded<1, 4096>,
}

impl Default for Resources {
    fn default() -> Self {
        Self { threads: Bounded::from_value(2), page_cache_mib: Bounded::from_value(12) }
    }
}

/// The pace at which this node proposes blocks. Missing settings are as in the genesis.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct PacingSettings {
    /// The time between blocks while no transactions wait, in milliseconds.
    pub idle_ms: Option<Bounded<100, 600_000>>,
    /// The least time between blocks, in milliseconds.
    pub busy_ms: Option<Bounded<0, 10_000>>,
}

/// The size limits of the blocks that this node proposes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Blocks {
    /// The maximum number of bytes of transactions.
    pub bytes: Bounded<131_072, 1_572_864>,
    /// The maximum number of transactions.
    pub transactions: Bounded<1, 10_000>,
}

impl Default for Blocks {
    fn default() -> Self {
        Self { bytes: Bounded::from_value(1536 * 1024), transactions: Bounded::from_value(8192) }
    }
}

/// The limits of the mempool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Mempool {
    /// The maximum number of transactions.
    pub transactions: Bounded<1, 1_000_000>,
    /// The maximum size in MiB.
    pub mib: Bounded<1, 1024>,
    /// The maximum number of transactions of one account.
    pub per_account: Bounded<1, 1_000_000>,
}

impl Default for Mempool {
    fn default() -> Self {
        Self {
            transactions: Bounded::from_value(100_000),
            mib: Bounded::from_value(64),
            per_account: Bounded::from_value(20_000),
        }
    }
}

/// The part of the past that is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Retained {
    /// The least number of blocks that are kept. Without it, all are kept.
    pub blocks: Option<Bounded<256, { u64::MAX >> 1 }>>,
}

/// The accuracy of clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Clock {
    /// The maximum difference between a block's time and this machine's clock, in milliseconds.
    pub drift_ms: Bounded<100, 60_000>,
}

impl Default for Clock {
    fn default() -> Self {
        Self { drift_ms: Bounded::from_value(5_000) }
    }
}

/// The settings of custody, with limits for its load.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Custody {
    /// The bucket in which shards are stored. Without it, they are in the folder `data/custody`.
    pub store: Option<store::Address>,
    /// The speed at which shards may be read for checks and repairs, in MiB per second.
    pub pace_mib: Bounded<1, 10_000>,
    /// The hours between two checks of all shards.
    pub check_hours: Bounded<1, 8_760>,
    /// The MiB of shards that one member may store here before their object is on the ledger.
    pub incoming_mib: Bounded<1, 16_777_216>,
}

impl Default for Custody {
    fn default() -> Self {
        Self {
            store: None,
            pace_mib: Bounded::from_value(32),
            check_hours: Bounded::from_value(24),
            incoming_mib: Bounded::from_value(65_536),
        }
    }
}

impl Settings {
    /// The name of the file in a member's folder.
    pub const FILE: &str = "node.toml";

    /// Reads the file in a member's folder.
    ///
    /// # Errors
    /// [`Refusal::Configuration`] with the line of the fault, or the system's error.
    pub fn read(path: &Path) -> Result<Self, Refusal> {
        let text = read_text(path)?;
        Self::parse(&text, &path.display().to_string())
    }

    /// Parses a text that was read from `path`.
    ///
    /// # Errors
    /// [`Refusal::Configuration`] with the line of the fault.
    pub fn parse(text: &str, path: &str) -> Result<Self, Refusal> {
        parse_toml(text, path)
    }

    /// Whether sessions and patients' pages would cross the network in plain text.
    pub fn exposes_plain_http(&self) -> bool {
        !self.http.ip().is_loopback() && self.tls.is_none() && !self.behind_proxy
    }
}

/// Reads a file that an operator may have edited, in any encoding.
pub(crate) fn read_text(path: &Path) -> Result<String, Refusal> {
    let text = medveil_deid_core::input::read_text(path, medveil_deid_core::input::MAX_TEXT_BYTES);
    text.map_err(|error| Refusal::file(path, error))
}

/// The values in a member's first `node.toml`. All other settings are in it as comments with their
/// defaults.
#[derive(Clone, Debug)]
pub struct First<'a> {
    /// The member.
    pub organisation: OrganisationId,
    /// The member's name for people.
    pub name: &'a str,
    /// The public key of its node.
    pub key: PublicKey,
    /// The public key of the account with which its node acts.
    pub custodian: PublicKey,
    /// The address on which it listens for peers.
    pub listen: SocketAddr,
    /// The address on which it answers HTTP requests.
    pub http: SocketAddr,
    /// See [`Settings::behind_proxy`].
    pub behind_proxy: bool,
    /// See [`Settings::members`].
    pub members: &'a BTreeMap<OrganisationId, Address>,
}

impl First<'_> {
    /// The text of the file.
    pub fn to_toml(&self) -> String {
        let Self { organisation, name, key, custodian, listen, http, behind_proxy, members } = self;
        let proxy = if *behind_proxy { "behind-proxy = true" } else { "# behind-proxy = false" };
        let members: String = members
            .iter()
            .filter(|(member, _)| *member != organisation)
            .map(|(member, address)| format!("{member} = \"{address}\"\n"))
            .collect();
        // The name comes from the genesis and may contain anything but control characters.
        format!(
            r##"# The node of {name}.
#
# Lines that begin with # are comments;
# a setting behind # has the value that is shown until you remove the #.
# After a change, start the node again: medveil node run --dir THIS-FOLDER
# 以 # 开头的行是注释；去掉 # 即可修改该项设置，重启节点后生效。

# This node's operator: the organisation's name on the ledger, and the public half of keys/node.key.
organisation = "{organisation}"
key = "{key}"

# The account with which this node acts on the ledger by itself, in custody and releases:
# its first key. keys/custodian.key has the key that it signs with now, or names a token.
# Without this line it only reads and votes.
# 本节点在账本上自动执行托管与发布所用的账户；删去此行则节点只读取和投票。
custodian = "{custodian}"

# Where the other members' nodes reach this one.
# The firewall must let them in here, and nobody else.
# 其他成员的节点连接本节点的地址；防火墙只应对成员开放。
listen = "{listen}"

# Where people and programs ask this node. The other members' nodes send shards here, too.
# An address that other machines reach needs a certificate (below), or a proxy that adds TLS.
# 人员和程序访问节点的地址，其他成员的节点也向此地址发送分片。
# 其他主机可访问的地址须配置证书（见下），或置于提供 TLS 的反向代理之后。
http = "{http}"
{proxy}

# The readers of the ledger at `http`.
# With `open = false`, local programs that can read data/operator.token read everything.
# Others sign in, and read what their account may.
# With true, everybody who reaches the address reads everything.
# 设为 false 时，能读取 data/operator.token 的本机程序可读取全部账本内容，其他访问者须登录，
# 按角色查看；设为 true 时，任何能访问该地址者均可读取全部内容。
[api]
open = false
# With true, local requests need no token. Never enable it behind a proxy or tunnel.
# 设为 true 时，本机请求无需令牌。使用反向代理或隧道时切勿开启。
# trust-loopback = false

# The certificate for `http`: then other machines are answered over TLS (https://).
# A renewed one is taken up without a restart.
# `http` 的证书：配置后，其他主机须以 https:// 访问；证书更新后自动启用，无需重启。
# [tls]
#   certificate = "keys/http.crt"  # PEM: the node's own first, then those that lead to a root
#   key = "keys/http.key"          # PEM, mode 0600

# Early warning: regulators' nodes look for misuse of the ledger, and others can opt in.
# Your own rules change the built-in ones.
# 预警：监管机构的节点默认监测账本上的异常行为，其他节点可自行开启；自定规则可覆盖内置规则。
# [alerts]
#   watch = true
#   rules = "alerts.toml"                     # relative to this folder
#   webhook = "https://example.cn/alerts"     # new alerts and duties are posted there as JSON

# E-mail to people who have a duty, such as a deletion or a vote. It is always sent over TLS.
# 通过邮件通知待办事项（如删除、表决），始终使用 TLS。
# [alerts.mail]
#   server = "smtp.example.cn"
#   tls = "starttls"                          # port 587; or "implicit", port 465
#   from = "Medveil <medveil@example.cn>"
#   login = {{ user = "medveil", password-file = "keys/mail.password" }}  # mode 0600
#   node-url = "https://medveil.example.cn"   # for the links in messages

[log]
# format = "text"                  # "text" for people, "json" for programs
# filter = "info,commonware=warn,commonware_storage=error"  # "warn" for less, "debug" for more; no transaction's content is ever logged

[resources]
# threads = 2                      # threads for consensus
# page-cache-mib = 12              # memory for pages of files

[pacing]
# When this node makes blocks, in milliseconds.
# Left out, the ledger's parameters say it, also when a vote changes them.
# idle-ms = 60000                  # between two blocks when nothing happens
# busy-ms = 250                    # between two blocks at least

[blocks]
# bytes = 1572864                  # of transactions in a block of this node
# transactions = 8192

[mempool]
# The transactions that wait for a block. When the pool is full, submitters are told to come back.
# transactions = 100000
# mib = 64
# per-account = 20000

[retention]
# Blocks that are kept at least. Left out, all are: the usual choice.
# Objects keep their history and their proofs in any case.
# blocks = 100000

[clock]
# How far, in milliseconds, a block's time may be from this machine's clock for its vote.
# Keep the clock right with NTP.
# 区块时间与本机时钟允许的最大偏差（毫秒）。请用 NTP 保持时钟准确。
# drift-ms = 5000

[peers]
# Addresses that hold over those of the ledger, for a tunnel or a test:
# an organisation, or a validator's key in quotes.
# regulator-1 = "10.8.0.7:7001"

[members]
# Where the other members' nodes answer HTTP: shards of what is in custody go there.
# Default: the host of the member's seat on the ledger, and the next port.
# 默认使用账本上该成员席位的主机及其下一个端口。
# They are sealed, and every request and answer is signed.
# Still, let nobody but members reach these addresses.
# 其他成员节点的 HTTP 地址，托管数据的密文分片经此传送；每个请求和应答均经签名。
{members}
[custody]
# Where shards lie: left out, in the folder data/custody;
# or in a bucket that speaks S3, of which this member has bucket or prefix for itself.
# 分片存放处：默认为 data/custody 文件夹；也可用支持 S3 的存储桶，桶或前缀须为本成员专用。
# store = "s3://hospital-1-shards/medveil"
# pace-mib = 32                    # MiB a second that checking and repairing shards may read
# check-hours = 24                 # between two checks of everything
# incoming-mib = 65536             # of one member, before the ledger knows the object

# How the bucket of an address s3://hospital-1-shards/.. is reached:
# take the section out of the comment.
# The keys to it are in the environment (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY),
# or in a file with mode 0600 that says access-key-id = ".." and secret-access-key = "..".
# s3:// 地址的连接方式；访问密钥取自环境变量或权限为 0600 的密钥文件，不写在此处。
# [s3.hospital-1-shards]              # a name with dots in quotes: [s3."a.b"]
#   endpoint = "https://s3.example.cn"  # left out: Amazon's of the region
#   region = "cn-north-1"
#   keys = "keys/shards.s3"
#   virtual-hosts = false          # true: the bucket is put before the host's name
#   allow-http = false             # true: only for a store on this machine

# `medveil dataset add` registers a dataset for releases. You can also list datasets here.
# 用 `medveil dataset add` 登记要发布的数据集，也可在此处列出。
# [releases]
#   folder = "data/custodian"      # private; this default is kept in node-records/custodian
#   plans = "plans"                # plans, by whose digests contracts name them
#   known = "staff.txt"            # optional: names for clean-text to look for, one a line
#   threads = 1
#   memory-mib = 256
# [[releases.dataset]]
#   label = "visits-2026"          # public: say what kind of data it is, never whose
#   path = "/srv/extract"          # a folder, a file, or s3://BUCKET/PREFIX: CSV, Parquet, FHIR NDJSON, FHIR JSON (a Bundle is of one patient)
#                                  # or a database: {{ database = "odbc:DSN=his;UID=reader;PWD=file:PATH", queries = "queries", hours = 24 }}
#   key = "keys/visits.key"        # medveil key new
#   patient = "patient_id"         # the patient id column
#   watch = true                   # additions become versions

[followers]
# Non-validator nodes that may connect to this one and follow the chain:
# the public half of their keys/node.key, and where they are.
# On a national chain, write the address as in their card: sm2:KEY@host:port.
# "ed25519:0000000000000000000000000000000000000000000000000000000000000000" = "10.8.0.9:7001"
"##
        )
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::SigningKey;

    use super::*;

    fn first() -> String {
        First {
            organisation: OrganisationId::new("hospital-1").unwrap(),
            name: "第一医院",
            key: SigningKey::ed25519([1; 32]).public(),
            custodian: SigningKey::ed25519([2; 32]).public(),
            listen: "0.0.0.0:7001".parse().unwrap(),
            http: "127.0.0.1:8080".parse().unwrap(),
            behind_proxy: false,
            members: &BTreeMap::from([(
                OrganisationId::new("hospital-2").unwrap(),
                "10.0.0.2:8080".parse().unwrap(),
            )]),
        }
        .to_toml()
    }

    fn parse(text: &str) -> Result<Settings, Refusal> {
        Settings::parse(text, "node.toml")
    }

    #[test]
    fn a_stored_file_may_have_the_line_on_source_addresses() {
        let stored = format!("any-source-address = true\n{}", first());
        assert_eq!(parse(&stored).unwrap().listen, parse(&first()).unwrap().listen);
    }

    #[test]
    fn an_address_that_other_machines_reach_needs_a_certificate_or_a_proxy() {
        let is_exposed = |text: &str| parse(text).unwrap().exposes_plain_http();
        let remote = first().replace("127.0.0.1:8080", "0.0.0.0:8080");
        assert!(!is_exposed(&first()));
        assert!(is_exposed(&remote));
        assert!(!is_exposed(&format!("behind-proxy = true\n{remote}")));
        assert!(!is_exposed(&format!("{remote}\n[tls]\ncertificate = 'a.crt'\nkey = 'a.key'")));
    }

    #[test]
    fn a_node_is_open_only_if_its_settings_say_so() {
        let section = "[api]\nopen = false\n";
        assert!(first().contains(section));
        let is_open = |instead| parse(&first().replace(section, instead)).unwrap().api.open;
        assert!(!is_open(""));
        assert!(!is_open("[api]\ntrust-loopback = true\n"));
        assert!(is_open("[api]\nopen = true\n"));
    }

    #[test]
    fn the_first_file_is_understood_and_its_comments_tell_the_defaults() {
        let text = first();
        let settings = parse(&text).unwrap();
        assert_eq!(settings.organisation.to_string(), "hospital-1");
        assert_eq!(settings.members.len(), 1);
        // Every setting in a comment is valid once its comment mark is removed.
        let all: String = text
            .lines()
            .map(|line| match line.strip_prefix("# ") {
                Some(setting)
                    if setting.split_once(" = ").is_some_and(|(key, _)| !key.contains(' ')) =>
                {
                    format!("{setting}\n")
                }
                _ => format!("{line}\n"),
            })
            .collect();
        let explicit = parse(&all).unwrap();
        assert_ne!(all, text);
        assert_eq!((explicit.peers.len(), explicit.followers.len()), (1, 1));
        assert_eq!(explicit.retention.blocks.map(Bounded::get), Some(100_000));
        assert_eq!(explicit.pacing.idle_ms.map(Bounded::get), Some(60_000));
        assert_eq!(
            explicit.custody.store.as_ref().map(store::Address::bucket),
            Some("hospital-1-shards")
        );
        assert_eq!(Custody { store: None, ..explicit.custody }, Custody::default());
        assert_eq!(explicit.api.trust_loopback, Some(false));
        let defaults = Settings {
            api: Api { trust_loopback: None, ..explicit.api },
            peers: BTreeMap::new(),
            followers: BTreeMap::new(),
            retention: Retained::default(),
            pacing: PacingSettings::default(),
            custody: Custody::default(),
            ..explicit
        };
        assert_eq!(defaults, settings);
    }

    #[test]
    fn an_unknown_setting_and_a_value_out_of_bounds_are_refused_with_their_line() {
        let text = first();
        let line =
            |wanted: &str| text.lines().position(|line| line.starts_with(wanted)).unwrap() + 1;
        for (was, is, fault) in [
            ("# threads = 2", "threads = 0", "0 is not between 1 and 64"),
            ("# threads = 2", "thread = 2", "unknown field `thread`"),
            ("# idle-ms = 60000", "idle-ms = 1", "1 is not between 100 and 600000"),
            ("# drift-ms = 5000", "drift-ms = \"5 s\"", "invalid type"),
            ("# regulator-1", "regulator-1 = \"nowhere\" #", ""),
            ("# format = \"text\"", "format = \"xml\" #", "unknown variant `xml`"),
            ("listen = ", "listen = \"here\" #", "invalid socket address"),
            ("organisation = ", "organisation = \"First Hospital\" #", ""),
        ] {
            let wanted = line(was);
            match parse(&text.replace(was, is)).unwrap_err() {
                Refusal::Configuration { line, fault: found, .. } => {
                    assert_eq!(line, wanted, "{is}: {found}");
                    assert!(found.contains(fault), "{found}");
                }
                other => panic!("{other}"),
            }
        }
    }

    #[test]
    fn the_sections_of_certificate_and_bucket_are_understood_out_of_their_comments() {
        let text: String = first()
            .lines()
            .map(|line| match line.strip_prefix("# [").map(|rest| format!("[{rest}\n")) {
                Some(section) => section,
                None => format!("{}\n", line.strip_prefix("#   ").unwrap_or(line)),
            })
            .take_while(|line| !line.starts_with("# To make releases"))
            .collect();
        let settings = parse(&text).unwrap();
        assert_eq!(settings.tls.map(|tls| tls.key), Some("keys/http.key".into()));
        let connection = &settings.s3["hospital-1-shards"];
        assert_eq!(connection.endpoint.as_deref(), Some("https://s3.example.cn"));
        assert_eq!(connection.keys.as_deref(), Some(Path::new("keys/shards.s3")));
        let fault = parse(&text.replace("region", "secret")).unwrap_err();
        assert!(fault.to_string().contains("unknown field `secret`"), "{fault}");
    }

    #[test]
    fn a_setting_that_is_missing_is_named() {
        let text = first().replace("http = ", "# http = ");
        assert!(parse(&text).unwrap_err().to_string().contains("missing field `http`"));
    }
}
