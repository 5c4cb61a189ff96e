//! Joins a consortium with a member's card.

use std::collections::BTreeMap;

use medveil_errors::phrase;
use medveil_ledger::{Genesis, OrganisationId, PublicKey, state::validators::Address};
pub use medveil_protocol::card::{Card, http_address};

use crate::{
    Folder, Refusal,
    config::{First, Tls},
    files::replace,
    network::{genesis_text, listen, settings_text},
};

impl Folder {
    /// Completes the folder of a card's keys with the genesis and `node.toml`. `members` has the
    /// HTTP addresses that do not follow from the ledger.
    ///
    /// # Errors
    /// [`Refusal`] if the folder has joined already, or if the card has no node.
    pub fn join(
        &self,
        card: &Card,
        genesis: &Genesis,
        tls: Option<&Tls>,
        behind_proxy: bool,
        members: &BTreeMap<OrganisationId, Address>,
    ) -> Result<(), Refusal> {
        let path = self.settings_file();
        if path.exists() {
            return Err(Refusal::Exists { path: path.display().to_string() });
        }
        let (Some(seat), Some(custodian)) = (&card.seat, card.custodian) else {
            return Err(Refusal::file(
                self.root(),
                phrase!("the card has no node", "成员卡中没有节点"),
            ));
        };
        let first = First {
            organisation: card.organisation,
            name: card.name.as_str(),
            key: PublicKey::Ed25519(seat.key.0),
            custodian,
            listen: listen(Some(&seat.address)),
            http: listen(http_address(&seat.address).as_ref()),
            behind_proxy,
            members,
        };
        let settings = settings_text(&first, tls, &path)?;
        // The settings come last, so an interrupted call can be repeated.
        for (path, text) in [(self.genesis_file(), genesis_text(genesis)), (path, settings)] {
            replace(&path, text.as_bytes()).map_err(|error| Refusal::file(&path, error))?;
        }
        Ok(())
    }
}
