//! `medveil node join`: turns the folder of a card into a node's folder.

use std::path::PathBuf;

use clap::Args;
use medveil_ledger::action::AccountCreate;
use medveil_ledger::role::Capacity;
use medveil_ledger::state::account::Account;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::validators::Address;
use medveil_ledger::{AccountId, OrganisationId, PublicKey};
use medveil_node::card::http_address;
use medveil_node::config::Tls;
use medveil_node::{Card, Folder};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::node::{RunNodeArgs, run_node};
use super::{evidence, output};
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, refused};
use crate::signer::{SignArgs, Signer};

/// `medveil node join`.
#[derive(Args, Debug)]
pub struct JoinArgs {
    /// The folder that `node card` made
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The genesis of the consortium
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    /// The certificate chain of the node's API, in PEM
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_certificate: Option<PathBuf>,
    /// The certificate's private key
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    tls_key: Option<PathBuf>,
    /// Serve HTTP without TLS, because people reach the node through a proxy that adds it
    #[arg(long, conflicts_with = "tls_certificate")]
    behind_proxy: bool,
    /// The HTTP address of a member that does not use the port after its consensus port
    #[arg(long, value_name = "NAME=HOST:PORT", value_parser = parse_member)]
    member: Vec<(OrganisationId, Address)>,
    /// Then run the node, like `node run`
    #[arg(long)]
    run: bool,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &JoinArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused(&refusal, console);
    let folder = Folder::new(&args.dir);
    let card = Card::read(&args.dir.join(Card::FILE)).map_err(refuse)?;
    let genesis = evidence::genesis(&args.genesis)?;
    if folder.settings_file().exists() {
        return Err(refusal(
            console,
            "this folder has joined already; start it with `node run`",
            "该文件夹已加入联盟，请用 `node run` 启动",
        ));
    }
    let (Some(seat), Some(custodian)) = (&card.seat, card.custodian) else {
        return Err(refusal(
            console,
            "the card has no address, so there is no node; use another member's with --node",
            "成员卡没有地址，因此没有节点；请用 --node 访问其他成员的节点",
        ));
    };
    let tls = tls(args, &card, console)?;
    match genesis.members.iter().find(|member| member.organisation == card.organisation) {
        Some(member) if *member == card.member() => {}
        Some(_) => return Err(altered(console)),
        None => open_custodian(args, &card, custodian, console)?,
    }
    let members = args.member.iter().cloned().collect();
    folder.join(&card, &genesis, tls.as_ref(), args.behind_proxy, &members).map_err(refuse)?;
    let scheme = if tls.is_some() { "https" } else { "http" };
    let url = format!("{scheme}://{}", output::text(http_address(&seat.address)));
    let (name, chain, id) = (card.organisation, genesis.chain, genesis.chain_id());
    if args.json {
        console.json(&json!({ "dir": args.dir, "chain": chain, "chain_id": id, "url": url }))?;
    } else {
        console.print(console.say(
            format!("{name} has joined {chain} ({id}); its API is {url}"),
            format!("{name} 已加入 {chain}（{id}），API 地址为 {url}"),
        ))?;
    }
    if !args.run {
        return Ok(());
    }
    run_node(&RunNodeArgs { dir: args.dir.clone(), http: None, stop_with_parent: false }, console)
}

/// Checks the certificate. Its files stay where they are, so that renewals take effect.
fn tls(args: &JoinArgs, card: &Card, console: &Console) -> Result<Option<Tls>, Failure> {
    if let (Some(certificate), Some(key)) = (&args.tls_certificate, &args.tls_key) {
        medveil_api::Tls::open(certificate.clone(), key.clone()).map_err(Failure::unusable)?;
        let absolute = |path| std::path::absolute(path).map_err(Failure::unusable);
        return Ok(Some(Tls { certificate: absolute(certificate)?, key: absolute(key)? }));
    }
    if card.is_remote() && !args.behind_proxy {
        return Err(Failure::unusable(console.text(
            "other machines reach this node: use --tls-certificate and --tls-key, or \
             --behind-proxy",
            "其他主机可访问此节点：请使用 --tls-certificate 和 --tls-key，或 --behind-proxy",
        )));
    }
    Ok(None)
}

/// Checks a later member's admission at another member's node, and opens its node's account.
fn open_custodian(
    args: &JoinArgs,
    card: &Card,
    key: PublicKey,
    console: &Console,
) -> Result<(), Failure> {
    let mut node = args.node.clone();
    node.account.get_or_insert_with(|| Folder::new(&args.dir).administrator_key_file());
    let sign = SignArgs { node, genesis: Some(args.genesis.clone()), no_wait: false };
    let signer = Signer::new(&sign, console)?;
    let (client, name) = (signer.client(), card.organisation);
    let path = paths::member(name).with("version", 1);
    let Some(admitted) = output::find::<Record<Organisation>>(client, &path, console)? else {
        return Err(refusal(
            console,
            "not admitted yet: members must approve `governance propose admit card.toml` first",
            "尚未获准加入：须先由成员表决通过 `governance propose admit card.toml`",
        ));
    };
    client.saw(admitted.height);
    let accounts = client.list_all(&paths::accounts().with("organisation", name));
    let accounts: Vec<Record<Account>> = accounts.map_err(|error| error.failure(console))?;
    let id = |key: &PublicKey| AccountId::derive(signer.chain(), key).to_string();
    let has_stranger = accounts
        .iter()
        .filter(|account| account.value.closed.is_none())
        .filter(|account| account.created.as_ref().is_some_and(|at| at.height == admitted.height))
        .any(|account| card.administrators.iter().all(|key| id(key) != account.id));
    let employer = signer.state(console)?.organisation;
    if has_stranger || admitted.value.role != card.role || employer != name {
        return Err(altered(console));
    }
    if accounts.iter().all(|account| account.id != id(&key)) {
        signer.act(AccountCreate { key, capacity: Capacity::Custodian }, console)?;
    }
    Ok(())
}

fn altered(console: &Console) -> Failure {
    refusal(
        console,
        "the consortium's entry for this organisation differs from its card; somebody else may \
         hold a key to it",
        "联盟中本机构的登记信息与成员卡不符，他人可能持有本机构的密钥",
    )
}

fn refusal(console: &Console, en: &str, zh: &str) -> Failure {
    Failure::Refused(console.text(en, zh).to_owned())
}

fn parse_member(text: &str) -> Result<(OrganisationId, Address), &'static str> {
    text.split_once('=')
        .and_then(|(name, address)| Some((name.parse().ok()?, address.parse().ok()?)))
        .ok_or("expected NAME=HOST:PORT")
}
