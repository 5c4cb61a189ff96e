//! The status of a node.

use std::collections::BTreeMap;

use medveil_chain::PublicKey;
use medveil_ledger::{
    Canonical as _, OrganisationId, Versioned,
    state::{
        Record as _,
        validators::{Roster, ValidatorKey, ValidatorSet},
    },
};
pub use medveil_protocol::status::{Member, Mempool, Peer, Report, Tip};

use crate::Node;

impl Node {
    /// The node's status; `None` if it has stopped.
    pub async fn report(&self) -> Option<Report> {
        let status = self.engine().status().await?;
        let seats = self.seats().await;
        let seat = |key: &PublicKey| seats.get(key.as_ref());
        let organisation =
            |key: &PublicKey| seat(key).map(|(organisation, _)| organisation.to_string());
        let validators = status.validators.iter().map(|key| Member {
            organisation: organisation(key),
            key: text(key),
            address: seat(key).map(|(_, address)| address.clone()),
        });
        let peers = status.peers.iter().map(|peer| Peer {
            organisation: organisation(&peer.key),
            key: text(&peer.key),
            address: peer.address.clone(),
            height: peer.height,
            silent_ms: peer.silent_for,
        });
        Some(Report {
            chain: self.rules().genesis().chain.to_string(),
            chain_id: self.rules().chain().to_string(),
            organisation: organisation(&status.key),
            key: text(&status.key),
            validator: status.validator,
            tip: status.tip.as_ref().map(|tip| Tip {
                height: tip.height,
                time_ms: tip.time,
                epoch: tip.epoch,
                digest: tip.digest().to_string(),
            }),
            validators: validators.collect(),
            peers: peers.collect(),
            mempool: Mempool {
                transactions: status.mempool.transactions,
                bytes: status.mempool.bytes,
                accounts: status.mempool.accounts,
            },
            version: env!("CARGO_PKG_VERSION").to_owned(),
        })
    }

    /// The organisation and address of each validator's key, from the genesis, the present epoch
    /// and the roster. A new member is on the roster before the epoch in which it first validates.
    pub(crate) async fn seats(&self) -> BTreeMap<[u8; 32], (OrganisationId, String)> {
        let key = ValidatorSet::head_key(&()).as_ref().to_vec();
        let values =
            self.engine().get(vec![key]).await.map(|(_, values)| values).unwrap_or_default();
        let now = values
            .into_iter()
            .flatten()
            .find_map(|value| Versioned::<ValidatorSet>::decode(&value).ok());
        let now = now.map(|set| set.value.validators).unwrap_or_default();
        let first = self.rules().genesis().validators().validators;
        let mut seats = BTreeMap::new();
        if let Ok(Some(roster)) = self.latest::<Roster>(&()).await {
            seats.extend(
                roster.value.seats.iter().map(|(holder, seat)| {
                    (seat.key.0, (*holder, seat.address.as_str().to_owned()))
                }),
            );
        }
        seats.extend(first.into_iter().chain(now).map(|validator| {
            let ValidatorKey(key) = validator.key;
            (key, (validator.organisation, validator.address.as_str().to_owned()))
        }));
        seats
    }
}

/// A node's key in hexadecimal digits.
fn text(key: &PublicKey) -> String {
    key.to_string()
}
