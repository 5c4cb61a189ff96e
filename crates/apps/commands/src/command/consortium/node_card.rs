//! `medveil node card`: makes a member's keys and its public card.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use medveil_ledger::role::Role;
use medveil_ledger::state::organisation::OrganisationName;
use medveil_ledger::state::validators::{Address, Seat, ValidatorKey};
use medveil_ledger::{Genesis, OrganisationId, PublicKey, Suite};
use medveil_node::keys::{KeyFile, Kind};
use medveil_node::{Card, Folder, Refusal};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::account::SuiteArg;
use super::arguments::vocabulary;
use super::evidence::genesis;
use super::measure::parse_name;
use super::seat_claim::{CryptoSuiteArg, seat_claim};
use super::staff::parse_public_key;
use crate::node_failure::refused;

/// `medveil node card`.
#[derive(Args, Debug)]
pub struct CardArgs {
    /// The organisation's name on the ledger: a-z, 0-9 and hyphens
    organisation: OrganisationId,
    /// Its display name
    #[arg(long, value_parser = parse_name)]
    name: OrganisationName,
    /// Its role: hospital, regulator, research, public-health, insurer or operator
    #[arg(long, value_parser = vocabulary(Role::ALL, Role::name))]
    role: Role,
    /// Where other members reach its node; HTTP uses the next port. Without it, there is no node
    #[arg(long, value_name = "HOST:PORT")]
    address: Option<Address>,
    /// The genesis of the consortium, if it exists already
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// The algorithms of a new consortium; all founders choose the same [default: international]
    #[arg(long, value_enum, value_name = "SUITE")]
    crypto_suite: Option<CryptoSuiteArg>,
    /// The public key of a second administrator, or a file with it
    #[arg(long, value_name = "KEY", value_parser = parse_public_key)]
    second_administrator: Option<PublicKey>,
    /// The signature suite of the administrator's key
    #[arg(long, value_enum, default_value = "ed25519")]
    suite: SuiteArg,
    /// The member's folder, which must be new or empty [default: the organisation's name]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &CardArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused(&refusal, console);
    let folder = Folder::new(args.dir.as_deref().unwrap_or(Path::new(args.organisation.as_str())));
    let dir = folder.root();
    if dir.exists() && !dir.read_dir().is_ok_and(|mut entries| entries.next().is_none()) {
        return Err(refuse(Refusal::Exists { path: dir.display().to_string() }));
    }
    let genesis = args.genesis.as_deref().map(genesis).transpose()?;
    let chain = genesis.as_ref().map(Genesis::chain_id);
    let crypto_suite = CryptoSuiteArg::resolve(args.crypto_suite, genesis.as_ref(), console)?;
    let custodian_suite = match crypto_suite {
        CryptoSuiteArg::International => Suite::Ed25519,
        CryptoSuiteArg::National => Suite::Sm2,
    };
    let administrator = KeyFile::generate(Kind::Account, args.suite.suite()).map_err(refuse)?;
    let administrators = args.second_administrator.into_iter().chain([administrator.public()]);
    let mut card =
        Card::new(args.organisation, args.name.clone(), args.role, administrators.collect());
    let mut keys = vec![(administrator, folder.administrator_key_file())];
    if let Some(address) = &args.address {
        let node = KeyFile::generate(Kind::Node, Suite::Ed25519).map_err(refuse)?;
        let custodian = KeyFile::generate(Kind::Account, custodian_suite).map_err(refuse)?;
        let address = crypto_suite.seat_address(&node, address.clone());
        let key = ValidatorKey(node.public().bytes().try_into().map_err(Failure::unusable)?);
        let claim = chain.map(|chain| seat_claim(&node, chain, args.organisation, address.clone()));
        card.claim = claim.transpose()?;
        card.seat = Some(Seat { key, address });
        card.custodian = Some(custodian.public());
        keys.extend([(node, folder.node_key_file()), (custodian, folder.custodian_key_file())]);
    }
    card.check().map_err(Failure::invalid)?;
    let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir.join("keys"));
    created.map_err(|error| refuse(Refusal::file(dir, error)))?;
    keys.iter().try_for_each(|(key, path)| key.write(path)).map_err(refuse)?;
    // The card comes last, so that there is none without its keys.
    let (path, fingerprint) = (dir.join(Card::FILE), card.fingerprint());
    write_new(&path, card.to_toml().as_bytes(), false, false)?;
    if args.json {
        return console.json(&json!({ "card": path, "fingerprint": fingerprint }));
    }
    console.print(format_args!("{}  {fingerprint}", path.display()))?;
    console.note(console.text(
        "Send only the card, and confirm its fingerprint by telephone. The keys stay here.",
        "只需发送成员卡，并通过电话核对其指纹。密钥留在本机。",
    ));
    Ok(())
}
