//! A member's card: its name, address and public keys. A consortium is founded from cards, and a
//! later member is admitted from one, so private keys never leave their owner.

use std::{collections::BTreeSet, io::Read as _, net::SocketAddr, path::Path};

use medveil_errors::{Message, phrase};
use medveil_ledger::{
    Digest, OrganisationId, PublicKey,
    genesis::Member,
    measure::AdmitOrganisation,
    role::{Capacity, Role},
    state::{
        organisation::OrganisationName,
        validators::{Address, Seat, SeatClaim},
    },
};
use serde::{Deserialize, Serialize};

use crate::refusal::{Refusal, parse_toml};

/// The public facts about an organisation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct Card {
    format: u64,
    /// The name on the ledger.
    pub organisation: OrganisationId,
    /// The display name.
    pub name: OrganisationName,
    /// Its role in the consortium.
    pub role: Role,
    /// The first keys of its administrators.
    pub administrators: BTreeSet<PublicKey>,
    /// The first key of its node's account. A member without a node has none, and no seat.
    pub custodian: Option<PublicKey>,
    /// The key and consensus address of its node.
    pub seat: Option<Seat>,
    /// The seat, signed for an existing chain. Founders need no claim.
    pub claim: Option<SeatClaim>,
}

impl Card {
    /// The name of the card in a member's folder.
    pub const FILE: &str = "card.toml";

    /// The card of an organisation without a node.
    pub fn new(
        organisation: OrganisationId,
        name: OrganisationName,
        role: Role,
        administrators: BTreeSet<PublicKey>,
    ) -> Self {
        let (custodian, seat, claim) = (None, None, None);
        Self { format: FORMAT, organisation, name, role, administrators, custodian, seat, claim }
    }

    /// Reads and checks a card.
    ///
    /// # Errors
    /// [`Refusal`] if it is unreadable, inconsistent or of a newer format.
    pub fn read(path: &Path) -> Result<Self, Refusal> {
        let mut text = String::new();
        std::fs::File::open(path)
            .and_then(|file| file.take(MAX_BYTES + 1).read_to_string(&mut text))
            .map_err(|error| Refusal::file(path, error))?;
        Self::parse(&text, path)
    }

    /// Parses and checks a card. Errors refer to it as `path`.
    ///
    /// # Errors
    /// As [`Card::read`].
    pub fn parse(text: &str, path: &Path) -> Result<Self, Refusal> {
        #[derive(Deserialize)]
        struct Version {
            format: u64,
        }
        let shown = path.display().to_string();
        if text.len() as u64 > MAX_BYTES {
            return Err(Refusal::file(
                path,
                phrase!("a card has at most 64 KiB", "成员卡最大为 64 KiB"),
            ));
        }
        let Version { format } = parse_toml(text, &shown)?;
        if format > FORMAT {
            return Err(Refusal::NewerData { path: shown, found: format, known: FORMAT });
        }
        let card: Self = parse_toml(text, &shown)?;
        card.check().map_err(|fault| Refusal::file(path, fault))?;
        Ok(card)
    }

    /// Checks that the fields agree.
    ///
    /// # Errors
    /// The first fault.
    pub fn check(&self) -> Result<(), Message> {
        if self.administrators.is_empty() {
            Err(phrase!("a card needs an administrator", "成员卡须有管理员"))
        } else if !self.administrators.iter().chain(&self.custodian).all(PublicKey::check) {
            Err(phrase!("invalid public key", "公钥无效"))
        } else if self.custodian.is_some_and(|key| self.administrators.contains(&key)) {
            Err(phrase!("the custodian has an administrator's key", "托管账户不能使用管理员的密钥"))
        } else if self.seat.is_some() != self.custodian.is_some() {
            Err(phrase!(
                "a card has both `seat` and `custodian`, or neither",
                "成员卡须同时有 `seat` 和 `custodian`，或两者都没有"
            ))
        } else if self.claim.as_ref().is_some_and(|claim| Some(claim.seat()) != self.seat) {
            Err(phrase!("`claim` is for another seat", "`claim` 属于其他席位"))
        } else if self.seat.as_ref().is_some_and(|seat| http_address(&seat.address).is_none()) {
            Err(phrase!(
                "the port must be below 65535, since HTTP uses the next one",
                "端口须小于 65535，因为 HTTP 使用下一个端口"
            ))
        } else {
            Ok(())
        }
    }

    /// The text of the file.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("a card has only strings, numbers and tables")
    }

    /// A digest of the content, short enough to compare by telephone.
    pub fn fingerprint(&self) -> String {
        let member = borsh::to_vec(&self.member()).expect("writing to a vector succeeds");
        let digest = Digest::of("medveil/card/1", &[&member]);
        digest.0[..16].chunks(2).map(hex::encode).collect::<Vec<_>>().join(" ")
    }

    /// Its entry in a genesis.
    pub fn member(&self) -> Member {
        let administrators = self.administrators.iter().map(|key| (*key, Capacity::Administrator));
        let custodian = self.custodian.map(|key| (key, Capacity::Custodian));
        Member {
            organisation: self.organisation,
            name: self.name.clone(),
            role: self.role,
            seat: self.seat.clone(),
            accounts: administrators.chain(custodian).collect(),
        }
    }

    /// The measure that admits the member. `None` for a founder's card, whose seat has no claim.
    pub fn admission(&self) -> Option<AdmitOrganisation> {
        let Self { organisation, name, role, administrators, claim: seat, .. } = self.clone();
        (self.seat.is_none() || seat.is_some()).then_some(AdmitOrganisation {
            organisation,
            name,
            role,
            administrators,
            seat,
        })
    }

    /// Whether it has a node that other machines can reach.
    pub fn is_remote(&self) -> bool {
        self.seat.as_ref().is_some_and(|seat| !is_local(&seat.address))
    }
}

/// Whether only this machine can reach an address.
pub fn is_local(address: &Address) -> bool {
    address.as_str().starts_with("localhost:")
        || address.as_str().parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
}

/// The default HTTP address of a node: its consensus address, with the next port.
pub fn http_address(consensus: &Address) -> Option<Address> {
    let (host, port) = consensus.as_str().rsplit_once(':')?;
    format!("{host}:{}", port.parse::<u16>().ok()?.checked_add(1)?).parse().ok()
}

const FORMAT: u64 = 1;
const MAX_BYTES: u64 = 64 << 10;
