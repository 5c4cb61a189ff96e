//! Makes a new network from a list of members: a genesis and, unless the list names
//! [cards](crate::card), a folder for each member.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
};

use medveil_errors::{Message, phrase};
use medveil_ledger::{
    Genesis, OrganisationId, PublicKey, RelyingParty, Slug, Suite,
    genesis::{FirstIssuer, GenesisError, Member},
    role::{Capacity, Role},
    state::{
        charter::Thresholds,
        organisation::OrganisationName,
        parameters::{Parameter, Parameters},
        validators::{Address, Seat, ValidatorKey},
    },
    x509::{CertificateDer, pem},
};
use medveil_protocol::card::is_local;
use serde::{Deserialize, Deserializer};
use toml::Spanned;

use crate::{
    card::{Card, http_address},
    config::{First, Tls},
    files::create_private,
    folder::Folder,
    keys::{KeyFile, Kind},
    refusal::{Refusal, line_at, toml_fault},
};

/// The list of members for a new network.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Members {
    /// The name of the chain.
    pub chain: Slug,
    /// The time at which the chain begins, in milliseconds since 1970. The default is now.
    #[serde(default)]
    pub time_ms: Option<u64>,
    /// The number of blocks in an epoch.
    #[serde(default = "epoch_length")]
    pub epoch_length: u64,
    /// The relying party of passkeys. The default is pages of this machine.
    #[serde(default)]
    pub relying_party: Option<RelyingParty>,
    /// The numbers of votes that proposals need.
    #[serde(default)]
    pub thresholds: Thresholds,
    /// The initial parameters. The rules are the newest, unless the list names others.
    #[serde(default = "default_parameters", deserialize_with = "first_parameters")]
    pub parameters: Parameters,
    /// The certificates of certification authorities that are admitted from the beginning, in PEM,
    /// or in DER as hexadecimal digits.
    #[serde(default)]
    pub issuers: Vec<IssuerText>,
    /// The members, each with its place in the text.
    #[serde(rename = "member", default)]
    pub members: Vec<Spanned<Entry>>,
    /// The members' cards, instead of entries.
    #[serde(default)]
    cards: Vec<PathBuf>,
    /// The algorithms of votes, blocks and connections. The default is that of the cards, or else
    /// the international suite.
    #[serde(default)]
    crypto_suite: Option<SuiteName>,
    /// The lines of the members, by index.
    #[serde(skip)]
    lines: Vec<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SuiteName {
    International,
    National,
}

/// A new chain rests while it is idle. The ledger's own default must stay, since a genesis that
/// omits a parameter depends on it.
fn default_parameters() -> Parameters {
    Parameters { idle_interval_ms: 60_000, ..Parameters::newest() }
}

fn first_parameters<'de, D: Deserializer<'de>>(text: D) -> Result<Parameters, D::Error> {
    let mut parameters = default_parameters();
    for (parameter, value) in BTreeMap::<Parameter, u64>::deserialize(text)? {
        parameters.set(parameter, value);
    }
    Ok(parameters)
}

/// A certificate as text.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct IssuerText(CertificateDer);

impl TryFrom<String> for IssuerText {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let der = pem::read(pem::CERTIFICATE, &text).or_else(|| hex::decode(&text).ok());
        let der = der.and_then(|der| CertificateDer::new(der).ok());
        der.map(IssuerText).ok_or("expected a certificate: PEM, or DER in hexadecimal digits")
    }
}

/// A member in the list.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Entry {
    /// The name on the ledger, which is also that of the folder.
    pub organisation: OrganisationId,
    /// The name for people.
    pub name: OrganisationName,
    /// Its role in the consortium.
    pub role: Role,
    /// The address of its validator. Without it, the member has no seat.
    #[serde(default)]
    pub address: Option<Address>,
    /// The address on which its node answers HTTP requests.
    #[serde(default = "http")]
    pub http: SocketAddr,
    /// The HTTP address for other members. The default is `http`. If `http` has no specific host,
    /// the host of `address` is used.
    #[serde(default)]
    pub http_address: Option<Address>,
    /// The certificate for `http`, as paths on the member's machine.
    #[serde(default)]
    pub tls: Option<Tls>,
    /// Whether people reach `http` through a proxy that adds TLS.
    #[serde(default)]
    pub behind_proxy: bool,
    /// The public key of its node, if the member made the key itself. Its folder then has no
    /// `keys/node.key`.
    #[serde(default)]
    pub node_key: Option<PublicKey>,
    /// The public key of its administrator, if the member made it.
    #[serde(default)]
    pub administrator_key: Option<PublicKey>,
    /// The public key of the account with which its node acts, if the member made it.
    #[serde(default)]
    pub custodian_key: Option<PublicKey>,
    /// The suite of a new administrator's key: `ed25519` or `sm2`.
    #[serde(default)]
    pub suite: AdministratorSuite,
}

/// The suites for an administrator's key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AdministratorSuite {
    #[default]
    Ed25519,
    Sm2,
}

fn epoch_length() -> u64 {
    1000
}

fn http() -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, 8080))
}

impl Members {
    /// Parses a list.
    ///
    /// # Errors
    /// [`Refusal::Members`] with the line of the fault.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let mut members: Members = toml::from_str(text).map_err(|error| {
            let (line, fault) = toml_fault(text, &error);
            Refusal::Members { line, fault }
        })?;
        members.lines =
            members.members.iter().map(|member| line_at(text, member.span().start)).collect();
        members.check()?;
        Ok(members)
    }

    /// Checks the addresses on this machine, which are not in the genesis.
    fn check(&self) -> Result<(), Refusal> {
        if self.members.is_empty() == self.cards.is_empty() {
            let fault = if self.cards.is_empty() {
                "missing field `member` or `cards`"
            } else {
                "a list has either `member` or `cards`, not both"
            };
            return Err(Refusal::Members { line: 1, fault: fault.into() });
        }
        let mut seen: BTreeMap<String, OrganisationId> = BTreeMap::new();
        for (index, member) in self.members.iter().enumerate() {
            let member = member.as_ref();
            let refuse = |fault: String| Err(Refusal::Members { line: self.line(index), fault });
            let organisation = member.organisation;
            if let Some(other) = seen.insert(organisation.to_string(), organisation) {
                return refuse(format!("`{other}` is a member twice"));
            }
            if let Some(address) = &member.address
                && let Some(other) = seen.insert(address.to_string(), organisation)
            {
                return refuse(format!("`{organisation}` has the address {address} of `{other}`"));
            }
            // Members on one machine have loopback addresses, which must all differ.
            if member.http.ip().is_loopback()
                && let Some(address) = &member.address
                && address
                    .to_string()
                    .parse::<SocketAddr>()
                    .is_ok_and(|address| address.ip().is_loopback())
                && let Some(other) = seen.insert(format!("http {}", member.http), organisation)
            {
                return refuse(format!(
                    "`{organisation}` has the http address {} of `{other}`",
                    member.http
                ));
            }
            // Sessions and patients' pages would cross the network in plain text.
            if !member.http.ip().is_loopback() && member.tls.is_none() && !member.behind_proxy {
                return refuse(format!(
                    "other machines reach `{organisation}` at {}: give it `tls`, or \
                     `behind-proxy = true`",
                    member.http
                ));
            }
            if member.address.is_none() && member.node_key.is_some() {
                return refuse(format!(
                    "`{organisation}` has a node-key, but no address and so no seat"
                ));
            }
            if self.is_national() && member.node_key.is_some() {
                return refuse(format!(
                    "a node-key does not give the SM2 key of `{organisation}`; use cards instead"
                ));
            }
            if member.address.as_ref().is_some_and(|address| address.sm2_key().is_some()) {
                return refuse(format!("the address of `{organisation}` is not `host:port`"));
            }
            if let Some(key) = member.custodian_key
                && member.administrator_key == Some(key)
            {
                return refuse(format!(
                    "the custodian-key of `{organisation}` is its administrator-key"
                ));
            }
            if member.node_key.is_some_and(|key| key.suite() != Suite::Ed25519) {
                return refuse(format!("the node-key of `{organisation}` is not of suite ed25519"));
            }
        }
        Ok(())
    }

    fn is_national(&self) -> bool {
        self.crypto_suite == Some(SuiteName::National)
    }

    fn line(&self, index: usize) -> usize {
        self.lines.get(index).copied().unwrap_or_default()
    }

    /// Makes keys, the genesis and a folder for each member in `out`, which must not exist.
    ///
    /// The result is complete or does not exist, since it is first made beside `out` and then moved
    /// there. `now_ms` is the begin of the chain, unless the list contains one.
    ///
    /// # Errors
    /// [`Refusal`] if `out` exists, if no chain can begin with these members, or if the system
    /// returns an error.
    pub fn create(&self, out: &Path, now_ms: u64) -> Result<Created, Refusal> {
        if out.symlink_metadata().is_ok() {
            return Err(Refusal::Exists { path: out.display().to_string() });
        }
        let keys = self
            .members
            .iter()
            .map(|member| Keys::from_entry(member.as_ref(), self.is_national()))
            .collect::<Result<Vec<_>, _>>()?;
        let http = self.members.iter().map(|member| member.as_ref().http);
        let genesis = self.genesis(self.entries(&keys), local_wallet(http), now_ms)?;
        let stage = Stage::new(out)?;
        let text = genesis_text(&genesis);
        write_text(&stage.path.join(Folder::GENESIS), &text)?;
        let addresses = self.http_addresses();
        for (member, keys) in self.members.iter().zip(&keys) {
            keys.write(
                member.as_ref(),
                &Folder::new(stage.path.join(member.as_ref().organisation.as_str())),
                &text,
                &addresses,
            )?;
        }
        stage.publish(out)?;
        let folders =
            self.members.iter().map(|member| out.join(member.as_ref().organisation.as_str()));
        Ok(Created { genesis, folders: folders.collect() })
    }

    /// Reads the cards that the list names. Relative paths start at `folder`.
    ///
    /// # Errors
    /// As [`Card::read`].
    pub fn cards(&self, folder: &Path) -> Result<Vec<Card>, Refusal> {
        self.cards.iter().map(|path| Card::read(&folder.join(path))).collect()
    }

    /// Combines cards into a genesis, in the new folder `out`.
    ///
    /// # Errors
    /// As [`Members::create`], or if the cards' addresses conflict.
    pub fn combine(&self, cards: &[Card], out: &Path, now_ms: u64) -> Result<Created, Refusal> {
        if out.symlink_metadata().is_ok() {
            return Err(Refusal::Exists { path: out.display().to_string() });
        }
        let refuse = |fault| Err(Refusal::Members { line: 1, fault });
        let (mut used, mut http) = (BTreeMap::new(), Vec::new());
        for card in cards {
            let (Some(seat), name) = (&card.seat, card.organisation) else { continue };
            let endpoint = seat.address.as_str();
            if self.crypto_suite.is_some() && seat.is_national() != self.is_national() {
                return refuse(format!(
                    "the card of `{name}` was made with another --crypto-suite"
                ));
            }
            if !card.is_remote() && cards.iter().any(Card::is_remote) {
                return refuse(format!("other machines cannot reach `{name}` at {endpoint}"));
            }
            let api = http_address(&seat.address);
            http.push(listen(api.as_ref()));
            for address in api.iter().map(Address::as_str).chain([endpoint]) {
                if let Some(other) = used.insert(address.to_owned(), name) {
                    return refuse(format!(
                        "`{name}` and `{other}` both use {address}; a node needs two ports"
                    ));
                }
            }
        }
        let members = cards.iter().map(Card::member).collect();
        let genesis = self.genesis(members, local_wallet(http.into_iter()), now_ms)?;
        let stage = Stage::new(out)?;
        write_text(&stage.path.join(Folder::GENESIS), &genesis_text(&genesis))?;
        stage.publish(out)?;
        Ok(Created { genesis, folders: Vec::new() })
    }

    /// The members that others would look for on their own machine, although the consortium has
    /// several machines. No shard can reach these members.
    pub fn unreachable(&self) -> Vec<OrganisationId> {
        if self.is_on_one_machine() {
            return Vec::new();
        }
        let addresses = self.http_addresses().into_iter();
        addresses.filter(|(_, address)| is_local(address)).map(|(member, _)| member).collect()
    }

    /// Whether all validators have loopback addresses, as in a trial.
    pub fn is_on_one_machine(&self) -> bool {
        self.members.iter().filter_map(|member| member.as_ref().address.as_ref()).all(is_local)
    }

    /// The HTTP addresses at which members' nodes reach each other.
    fn http_addresses(&self) -> BTreeMap<OrganisationId, Address> {
        let address = |member: &Entry| {
            let http = member.http;
            let own = member.address.as_ref().filter(|_| http.ip().is_unspecified());
            let host =
                own.and_then(|address| Some(address.as_str().rsplit_once(':')?.0.to_owned()));
            let named = match host {
                Some(host) => format!("{host}:{}", http.port()).parse(),
                None => http.to_string().parse(),
            };
            member.http_address.clone().or(named.ok())
        };
        let members = self.members.iter().map(|member| member.as_ref());
        members.filter_map(|member| Some((member.organisation, address(member)?))).collect()
    }

    fn entries(&self, keys: &[Keys]) -> Vec<Member> {
        let members = self.members.iter().zip(keys).map(|(member, keys)| {
            let member = member.as_ref();
            let address = member.address.clone().map(|address| match &keys.node {
                Ok(key) if self.is_national() => key.national_address(address),
                _ => address,
            });
            let seat = address.zip(keys.node_public()).map(|(address, key)| Seat { key, address });
            Member {
                organisation: member.organisation,
                name: member.name.clone(),
                role: member.role,
                seat,
                accounts: BTreeMap::from([
                    (Keys::public(&keys.administrator), Capacity::Administrator),
                    (Keys::public(&keys.custodian), Capacity::Custodian),
                ]),
            }
        });
        members.collect()
    }

    fn genesis(
        &self,
        mut members: Vec<Member>,
        default_wallet: RelyingParty,
        now_ms: u64,
    ) -> Result<Genesis, Refusal> {
        members.sort_by_key(|member| member.organisation);
        let issuers = self.issuers.iter().map(|text| FirstIssuer { certificate: text.0.clone() });
        let mut issuers: Vec<FirstIssuer> = issuers.collect();
        issuers.sort_by_key(FirstIssuer::id);
        let genesis = Genesis {
            chain: self.chain,
            time_ms: self.time_ms.unwrap_or(now_ms),
            epoch_length: self.epoch_length,
            relying_party: self.relying_party.clone().unwrap_or(default_wallet),
            thresholds: self.thresholds,
            parameters: self.parameters.clone(),
            members,
            issuers,
        };
        match genesis.faults() {
            faults if faults.is_empty() => Ok(genesis),
            faults => {
                Err(Refusal::Members { line: 1, fault: GenesisError::Faults(faults).to_string() })
            }
        }
    }
}

/// Accepts passkeys of pages that the nodes on this machine serve.
fn local_wallet(http: impl Iterator<Item = SocketAddr>) -> RelyingParty {
    let mut origins: Vec<String> = http
        .filter(|http| http.ip().is_loopback())
        .map(|http| format!("http://localhost:{}", http.port()))
        .collect();
    origins.sort();
    origins.dedup();
    origins.truncate(Genesis::MAX_ORIGINS);
    if origins.is_empty() {
        origins.push("http://localhost:8080".into());
    }
    RelyingParty { id: "localhost".into(), origins }
}

/// A new network.
#[derive(Clone, Debug)]
pub struct Created {
    /// The genesis of the chain.
    pub genesis: Genesis,
    /// The members' folders, in the order of the list.
    pub folders: Vec<PathBuf>,
}

/// The keys of a member: new ones, or the public keys of its own.
struct Keys {
    node: Result<KeyFile, PublicKey>,
    administrator: Result<KeyFile, PublicKey>,
    custodian: Result<KeyFile, PublicKey>,
}

impl Keys {
    fn from_entry(member: &Entry, is_national: bool) -> Result<Self, Refusal> {
        let custodian_suite = if is_national { Suite::Sm2 } else { Suite::Ed25519 };
        let suite = match member.suite {
            AdministratorSuite::Ed25519 => Suite::Ed25519,
            AdministratorSuite::Sm2 => Suite::Sm2,
        };
        let made = |own: Option<PublicKey>, kind, suite| match own {
            Some(public) => Ok(Err(public)),
            None => KeyFile::generate(kind, suite).map(Ok),
        };
        Ok(Self {
            node: made(member.node_key, Kind::Node, Suite::Ed25519)?,
            administrator: made(member.administrator_key, Kind::Account, suite)?,
            custodian: made(member.custodian_key, Kind::Account, custodian_suite)?,
        })
    }

    fn public(key: &Result<KeyFile, PublicKey>) -> PublicKey {
        key.as_ref().map_or_else(|public| *public, KeyFile::public)
    }

    fn node_public(&self) -> Option<ValidatorKey> {
        match Self::public(&self.node) {
            PublicKey::Ed25519(key) => Some(ValidatorKey(key)),
            _ => None,
        }
    }

    /// Writes the member's folder.
    fn write(
        &self,
        member: &Entry,
        folder: &Folder,
        genesis: &str,
        members: &BTreeMap<OrganisationId, Address>,
    ) -> Result<(), Refusal> {
        create_private(&folder.root().join("keys"))?;
        let first = First {
            organisation: member.organisation,
            name: member.name.as_str(),
            key: Self::public(&self.node),
            custodian: Self::public(&self.custodian),
            listen: listen(member.address.as_ref()),
            http: member.http,
            behind_proxy: member.behind_proxy,
            members,
        };
        let path = folder.settings_file();
        write_text(&path, &settings_text(&first, member.tls.as_ref(), &path)?)?;
        write_text(&folder.genesis_file(), genesis)?;
        if let Ok(key) = &self.node {
            key.write(&folder.node_key_file())?;
        }
        if let Ok(key) = &self.administrator {
            key.write(&folder.administrator_key_file())?;
        }
        if let Ok(key) = &self.custodian {
            key.write(&folder.custodian_key_file())?;
        }
        Ok(())
    }
}

/// The address on which a node listens if its members reach it at `address`. This is `address`
/// itself if it is on this machine only, and otherwise all addresses of the machine.
pub(crate) fn listen(address: Option<&Address>) -> SocketAddr {
    let any = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    let Some(address) = address.map(Address::as_str) else {
        return SocketAddr::new(any, 7001);
    };
    match address.parse::<SocketAddr>() {
        Ok(socket) if socket.ip().is_loopback() => socket,
        Ok(SocketAddr::V6(socket)) => SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), socket.port()),
        Ok(socket) => SocketAddr::new(any, socket.port()),
        Err(_) => {
            let port = address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
            let host =
                if address.starts_with("localhost:") { Ipv4Addr::LOCALHOST.into() } else { any };
            SocketAddr::new(host, port.expect("an address ends with its port"))
        }
    }
}

/// The text of a new `node.toml`, which will be at `path`.
pub(crate) fn settings_text(
    first: &First<'_>,
    tls: Option<&Tls>,
    path: &Path,
) -> Result<String, Refusal> {
    let settings = first.to_toml();
    let Some(tls) = tls else { return Ok(settings) };
    let section =
        toml::to_string(tls).map_err(|error| Refusal::file(path, Message::verbatim(error)))?;
    Ok(format!("{settings}\n[tls]\n{section}"))
}

pub(crate) fn genesis_text(genesis: &Genesis) -> String {
    format!(
        "# How the chain `{}` begins. All members have this file, and whoever checks evidence; its \
         digest is the chain's id:\n# {}\n\
         # Never change it: another genesis is another chain. 请勿修改：\
         不同的创世文件即不同的链。\n\n{}",
        genesis.chain,
        genesis.chain_id(),
        genesis.to_toml(),
    )
}

fn write_text(path: &Path, text: &str) -> Result<(), Refusal> {
    std::fs::write(path, text).map_err(|error| Refusal::file(path, error))
}

/// A temporary folder beside the new one. It is removed unless it is moved to its destination.
struct Stage {
    path: PathBuf,
}

impl Stage {
    fn new(out: &Path) -> Result<Self, Refusal> {
        let name = out.file_name().ok_or_else(|| {
            Refusal::file(out, phrase!("is not a valid folder name", "不是有效的文件夹名称"))
        })?;
        let mut hidden = std::ffi::OsString::from(".");
        hidden.push(name);
        hidden.push(format!(".{}.partial", std::process::id()));
        let path = out.with_file_name(hidden);
        if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            std::fs::create_dir_all(parent).map_err(|error| Refusal::file(parent, error))?;
        }
        std::fs::create_dir(&path).map_err(|error| Refusal::file(&path, error))?;
        Ok(Self { path })
    }

    fn publish(mut self, out: &Path) -> Result<(), Refusal> {
        std::fs::rename(&self.path, out).map_err(|error| Refusal::file(out, error))?;
        self.path = PathBuf::new();
        Ok(())
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        if !self.path.as_os_str().is_empty() {
            // If the folder cannot be removed, its name shows that it is temporary.
            let _ = std::fs::remove_dir_all(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str = r#"chain = "trial"
epoch-length = 100

[[member]]
organisation = "hospital-2"
name = "第二医院"
role = "hospital"
address = "127.0.0.1:7002"
http = "127.0.0.1:8082"
suite = "sm2"

[[member]]
organisation = "hospital-1"
name = "First Hospital"
role = "hospital"
address = "127.0.0.1:7001"
http = "127.0.0.1:8081"

[[member]]
organisation = "regulator-1"
name = "卫生健康委员会"
role = "regulator"
address = "node.regulator.example:7001"

[[member]]
organisation = "university"
name = "University"
role = "research"

[parameters]
min-validators = 3
"#;

    const NOW: u64 = 1_767_225_600_000;

    #[test]
    fn members_on_several_machines_cannot_be_reached_at_a_loopback_address() {
        let unreachable = |list: &str| Members::parse(list).unwrap().unreachable();
        let (first, second) = ("hospital-1".parse().unwrap(), "hospital-2".parse().unwrap());
        let found =
            unreachable(&LIST.replace("127.0.0.1:8081\"", "10.0.0.1:8081\"\nbehind-proxy = true"));
        assert!(found.contains(&second) && !found.contains(&first));
        assert!(unreachable(&LIST.replace("node.regulator.example", "127.0.0.3")).is_empty());
    }

    #[test]
    fn an_api_that_other_machines_reach_needs_tls() {
        let list = |lines: &str| LIST.replace("http = \"127.0.0.1:8081\"", lines);
        for http in ["http = '10.0.0.1:8081'", "http = '0.0.0.0:8081'"] {
            assert!(fault(&list(http)).1.contains("give it `tls`"), "{http}");
        }

        let secured =
            list("http = '10.0.0.1:8081'\ntls = { certificate = 'a.crt', key = 'a.key' }");
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("network");
        Members::parse(&secured).unwrap().create(&out, NOW).unwrap();
        let settings = Folder::new(out.join("hospital-1")).settings().unwrap();
        assert_eq!(settings.tls, Some(Tls { certificate: "a.crt".into(), key: "a.key".into() }));
    }

    #[test]
    fn the_folder_of_a_member_behind_a_proxy_says_so() {
        let list = LIST.replace("127.0.0.1:8081\"", "10.0.0.1:8081\"\nbehind-proxy = true");
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("network");
        Members::parse(&list).unwrap().create(&out, NOW).unwrap();
        assert!(Folder::new(out.join("hospital-1")).settings().unwrap().behind_proxy);
        assert!(!Folder::new(out.join("hospital-2")).settings().unwrap().behind_proxy);
    }

    #[test]
    fn one_option_gives_every_seat_and_custodian_an_sm2_key() {
        let out = tempfile::tempdir().unwrap();
        let members = Members::parse(&format!("crypto-suite = 'national'\n{LIST}")).unwrap();
        let genesis = members.create(&out.path().join("network"), NOW).unwrap().genesis;
        for (key, capacity) in genesis.members.iter().flat_map(|member| &member.accounts) {
            assert!(*capacity != Capacity::Custodian || key.suite() == Suite::Sm2);
        }
        let stored = Genesis::from_toml(&genesis_text(&genesis)).unwrap();
        let chain = medveil_evidence::chain_genesis(&stored).unwrap();
        assert_eq!(chain.suite(), medveil_chain::CryptoSuite::National);
    }

    fn fault(list: &str) -> (usize, String) {
        let made = Members::parse(list).and_then(|members| {
            let out = tempfile::tempdir().unwrap();
            members.create(&out.path().join("network"), NOW)
        });
        match made.unwrap_err() {
            Refusal::Members { line, fault } => (line, fault),
            other => panic!("{other}"),
        }
    }

    #[test]
    fn a_new_network_has_the_newest_rules_unless_its_list_names_others() {
        let rules = |list: &str| Members::parse(list).unwrap().parameters.rules;
        assert_eq!(rules(LIST), Parameters::newest().rules);
        assert_eq!(rules(LIST.split("[parameters]").next().unwrap()), Parameters::newest().rules);
        assert_eq!(rules(&format!("{LIST}rules = 1\n")), 1);
    }

    #[test]
    fn each_member_gets_a_folder_that_opens() {
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("network");
        let created = Members::parse(LIST).unwrap().create(&out, NOW).unwrap();
        assert_eq!(created.folders.len(), 4);
        let genesis = crate::folder::read_genesis(&out.join("genesis.toml")).unwrap();
        assert_eq!((genesis.chain_id(), genesis.time_ms), (created.genesis.chain_id(), NOW));
        assert_eq!(genesis.validators().validators.len(), 3);
        for path in &created.folders {
            let opened = Folder::new(path).open(NOW).unwrap();
            assert_eq!(opened.genesis, genesis);
            assert_eq!(opened.has_seat(), opened.settings.organisation.as_str() != "university");
            let key =
                KeyFile::read(&opened.folder.administrator_key_file(), Kind::Account).unwrap();
            let member = genesis
                .members
                .iter()
                .find(|member| member.organisation == opened.settings.organisation)
                .unwrap();
            let custodian =
                KeyFile::read(&opened.folder.custodian_key_file(), Kind::Account).unwrap();
            let accounts = BTreeMap::from([
                (key.public(), Capacity::Administrator),
                (custodian.public(), Capacity::Custodian),
            ]);
            assert_eq!(member.accounts, accounts);
            let suite = if member.organisation.as_str() == "hospital-2" {
                Suite::Sm2
            } else {
                Suite::Ed25519
            };
            assert_eq!(key.public().suite(), suite);
        }
        let names: Vec<_> = std::fs::read_dir(parent.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        assert_eq!(names, ["network"], "nothing is left beside");
        let settings = Folder::new(out.join("regulator-1")).settings().unwrap();
        assert_eq!(settings.listen, "0.0.0.0:7001".parse().unwrap());
    }

    #[test]
    fn a_member_that_makes_its_own_keys_keeps_them() {
        let own = KeyFile::generate(Kind::Node, Suite::Ed25519).unwrap();
        let administrator = KeyFile::generate(Kind::Account, Suite::Sm2).unwrap();
        let list = LIST.replace(
            "name = \"First Hospital\"",
            &format!(
                "name = \"First Hospital\"\nnode-key = \"{}\"\nadministrator-key = \"{}\"",
                own.public(),
                administrator.public()
            ),
        );
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("network");
        Members::parse(&list).unwrap().create(&out, NOW).unwrap();
        let folder = Folder::new(out.join("hospital-1"));
        assert!(!folder.node_key_file().exists() && !folder.administrator_key_file().exists());
        let refusal = folder.open(NOW).unwrap_err();
        assert!(
            matches!(
                refusal, Refusal::NotAFolder { ref missing, .. } if missing == "keys/node.key"
            ),
            "{refusal}"
        );
        own.write(&folder.node_key_file()).unwrap();
        assert!(folder.open(NOW).unwrap().has_seat());
    }

    #[test]
    fn each_fault_tells_its_line_or_its_member() {
        let second = "[[member]]\norganisation = \"hospital-1\"";
        for (was, is, line, says) in [
            ("role = \"regulator\"", "role = \"ministry\"", 22, "unknown variant `ministry`"),
            ("suite = \"sm2\"", "suite = \"rsa\"", 10, "unknown variant `rsa`"),
            ("http = \"127.0.0.1:8081\"", "htpp = \"127.0.0.1:8081\"", 17, "unknown field `htpp`"),
            ("name = \"University\"", "", 25, "missing field `name`"),
            ("127.0.0.1:7001", "127.0.0.1", 16, ""),
            (
                "127.0.0.1:7001",
                "127.0.0.1:7002",
                12,
                "has the address 127.0.0.1:7002 of `hospital-2`",
            ),
            (
                "127.0.0.1:8081",
                "127.0.0.1:8082",
                12,
                "has the http address 127.0.0.1:8082 of `hospital-2`",
            ),
            (
                second,
                "[[member]]\norganisation = \"hospital-2\"",
                12,
                "`hospital-2` is a member twice",
            ),
            ("\"university\"", "\"Uni versity\"", 26, ""),
            (
                "role = \"research\"",
                "role = \"research\"\nnode-key = \"ed25519:00\"",
                29,
                "64 hexadecimal digits",
            ),
            ("min-validators = 3", "min-validators = 4", 1, "3 validators, at least 4 are needed"),
            ("epoch-length = 100", "epoch-length = 1", 1, "an epoch of 1 blocks is not between"),
        ] {
            assert_ne!(LIST.replace(was, is), LIST, "{was}");
            let (found, fault) = fault(&LIST.replace(was, is));
            assert!(fault.contains(says), "{is}: {fault}");
            assert_eq!(found, line, "{is}: {fault}");
        }
        assert!(fault("chain = \"trial\"\n").1.contains("missing field `member`"));
        let key = KeyFile::generate(Kind::Account, Suite::Sm2).unwrap().public();
        let wrong = LIST.replace(
            "address = \"127.0.0.1:7001\"",
            &format!("address = \"a:1\"\nnode-key = \"{key}\""),
        );
        assert!(fault(&wrong).1.contains("not of suite ed25519"));
    }

    #[test]
    fn what_exists_stays_as_it_is_and_a_failure_leaves_nothing() {
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("network");
        std::fs::write(&out, "mine").unwrap();
        let members = Members::parse(LIST).unwrap();
        assert_eq!(members.create(&out, NOW).unwrap_err().name(), "node.exists");
        assert_eq!(std::fs::read(&out).unwrap(), b"mine");
        // This name is too long for a file, so the call fails after it has made the keys.
        let long = parent.path().join("n".repeat(250));
        assert_eq!(members.create(&long, NOW).unwrap_err().name(), "node.file");
        assert_eq!(std::fs::read_dir(parent.path()).unwrap().count(), 1);
    }
}
