//! `medveil network`.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_node::{Card, Members, clock};
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::authority::AuthorityArgs;
use crate::node_failure::refused;

/// `medveil network`.
#[derive(Args, Debug)]
pub struct NetworkArgs {
    /// The command.
    #[command(subcommand)]
    pub command: NetworkCommand,
}

/// The commands of `medveil network`.
#[derive(Subcommand, Debug)]
pub enum NetworkCommand {
    /// Create a genesis from the members' cards, or generate a folder for each member
    #[command(after_help = "Example:
  medveil network new --members members.toml --out consortium

members.toml:
  chain = \"harbour-health\"
  relying-party = { id = \"wallet.example.cn\", origins = [\"https://wallet.example.cn\"] }
  cards = [\"hospital-1/card.toml\", \"hospital-2/card.toml\"]    # from `medveil node card`

Instead of cards, the list may describe each member, and the command makes their folders:
  [[member]]
  organisation = \"hospital-1\"
  name = \"First Hospital\"
  role = \"hospital\"                 # hospital, regulator, research, public-health, insurer, \
  operator
  address = \"10.0.0.1:7001\"         # where the other members reach its node; without it there \
  is no seat
  http = \"10.0.0.1:8080\"            # where people and the other members' nodes reach its API
  tls = { certificate = \"keys/http.crt\", key = \"keys/http.key\" }    # or behind-proxy = true

A member that makes its keys itself (`medveil node key`, `medveil account new`) gives the public \
halves as node-key and custodian-key = \"ed25519:HEX\" and administrator-key = \"ed25519:HEX\" or \
\"sm2:HEX\"; suite = \"sm2\" makes an SM2 key for the administrator. crypto-suite = \"national\" \
founds a chain with SM2, SM3 and SM4. thresholds, \
parameters, epoch-length and time-ms may be said as in a genesis; issuers = [\"PEM\"] admits \
certification authorities for SM2 keys.")]
    New(NewArgs),
    /// Run a test certificate authority
    Authority(Box<AuthorityArgs>),
}

/// `medveil network new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    /// The list of members (TOML), or - for standard input
    #[arg(long, value_name = "FILE")]
    pub members: PathBuf,
    /// The folder, which must not exist
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The largest list of members that is read, in bytes.
const MAX_LIST: u64 = 4 << 20;

/// Runs the command.
pub fn run(args: &NetworkArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        NetworkCommand::New(args) => new(args, console),
        NetworkCommand::Authority(args) => super::authority::run(args, console),
    }
}

fn new(args: &NewArgs, console: &Console) -> Result<(), Failure> {
    let text = read(&args.members)?;
    let members = Members::parse(&text).map_err(|refusal| refused(&refusal, console))?;
    let cards = members.cards(args.members.parent().unwrap_or(Path::new("")));
    let cards = cards.map_err(|refusal| refused(&refusal, console))?;
    let is_spread = cards.iter().any(Card::is_remote) || !members.is_on_one_machine();
    if is_spread && members.relying_party.is_none() {
        return Err(Failure::unusable(console.text(
            "members on several machines need `[relying-party]` in the list: the domain (`id`) \
             and URLs (`origins`) of the patients' My data pages. Passkeys work nowhere else, \
             and the genesis never changes",
            "成员分布在多台主机上时，名单中必须有 `[relying-party]`，即“我的数据”页面的域名（`id`）\
             和网址（`origins`）。通行密钥只能在该域名下使用，且创世文件无法更改",
        )));
    }
    let made = if cards.is_empty() {
        members.create(&args.out, clock::now_ms())
    } else {
        members.combine(&cards, &args.out, clock::now_ms())
    };
    let made = made.map_err(|refusal| refused(&refusal, console))?;
    let (chain, validators) = (made.genesis.chain_id(), made.genesis.validators().validators.len());
    let unreachable: Vec<String> = members.unreachable().iter().map(ToString::to_string).collect();
    if !unreachable.is_empty() {
        let advice = console.text(
            "other members cannot send shards to a loopback address. For custody, set `http` or \
             `http-address` in the list to an address that they reach, and run this again.",
            "其他成员无法向回环地址发送分片。如需托管数据，\
             请在名单中把 `http` 或 `http-address` 设为其他成员可访问的地址，然后重新生成。",
        );
        console.note(format_args!("{}: {advice}", unreachable.join(", ")));
    }
    if !members.is_on_one_machine() {
        warn_of_generated_keys(&members, console);
    }
    if args.json {
        return console.json(&json!({
            "out": args.out, "chain": made.genesis.chain, "chain_id": chain,
            "validators": validators, "folders": made.folders,
        }));
    }
    let name = made.genesis.chain;
    console.print(console.say(
        format!("the chain {name} ({chain}) with {validators} validators"),
        format!("链 {name}（{chain}），{validators} 个验证者"),
    ))?;
    if !cards.is_empty() {
        for card in &cards {
            console.print(format_args!("  {}  {}", card.fingerprint(), card.organisation))?;
        }
        console.note(console.text(
            "Confirm the fingerprints, and send each member genesis.toml for `medveil node join`.",
            "请核对各指纹，再把 genesis.toml 发给各成员，供 `medveil node join` 使用。",
        ));
        return Ok(());
    }
    for folder in &made.folders {
        console.print(format_args!("  {}", folder.display()))?;
    }
    console.note(console.text(
        "Give each member its folder over a secure channel, and delete your copy.\n\
         Then each starts its node: medveil node run --dir FOLDER",
        "请通过安全途径把各文件夹交给相应成员，并删除您的副本。\n\
         随后各成员启动节点：medveil node run --dir 文件夹",
    ));
    Ok(())
}

/// Names the members whose private keys the founder now holds.
fn warn_of_generated_keys(members: &Members, console: &Console) {
    let entries = members.members.iter().map(|member| member.get_ref());
    let exposed = entries.filter(|member| {
        member.administrator_key.is_none()
            || member.custodian_key.is_none()
            || member.address.is_some() && member.node_key.is_none()
    });
    let names: Vec<&str> = exposed.map(|member| member.organisation.as_str()).collect();
    if !names.is_empty() {
        let advice = console.text(
            "keys were generated here, so you could act in their name. Let each member generate \
             its own, and list them as `node-key`, `custodian-key` and `administrator-key`.",
            "密钥在本机生成，您因此可以冒用其身份。请让各成员自行生成密钥，\
             并在名单中填写 `node-key`、`custodian-key` 和 `administrator-key`。",
        );
        console.note(format_args!("{}: {advice}", names.join(", ")));
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    let text = match path == Path::new("-") {
        true => medveil_deid_core::input::read_text_from(std::io::stdin(), MAX_LIST),
        false => medveil_deid_core::input::read_text(path, MAX_LIST),
    };
    text.map_err(text_file::invalid(path))
}
