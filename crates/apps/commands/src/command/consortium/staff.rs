//! `medveil account add`, `list` and `close`.

use std::io::Read as _;

use clap::Args;
use medveil_ledger::action::{AccountClose, AccountCreate};
use medveil_ledger::role::Capacity;
use medveil_ledger::{AccountId, OrganisationId, PublicKey};
use medveil_node::custody::CustodyClient as _;
use medveil_protocol::{Person, StaffAccount};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{TransactionArgs, vocabulary};
use super::custody::custody_client;
use super::output;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;
use crate::signer::{SignArgs, Signer, done};

/// `medveil account add`.
#[derive(Args, Debug)]
pub struct AddArgs {
    /// The colleague's public key, or a file with it (`account new --public-out`)
    #[arg(long, value_name = "KEY", value_parser = parse_public_key)]
    public_key: PublicKey,
    /// staff, administrator or custodian [default: staff]
    #[arg(long, value_name = "CAPACITY", value_parser = vocabulary(CAPACITIES, Capacity::name))]
    capacity: Option<Capacity>,
    /// The person's name, for colleagues and regulators; an empty one erases it
    #[arg(long, value_parser = parse_text)]
    name: Option<String>,
    /// The person's identifier for single sign-on; an empty one erases it
    #[arg(long, value_parser = parse_text)]
    login: Option<String>,
    /// The address to which this node sends the person's duties; an empty one erases it
    #[arg(long, value_name = "ADDRESS", value_parser = parse_email)]
    email: Option<String>,
    #[command(flatten)]
    common: TransactionArgs,
}

/// `medveil account list`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// Another organisation, for regulators. Its own node has the names
    #[arg(long, value_name = "NAME")]
    organisation: Option<OrganisationId>,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// `medveil account close`.
#[derive(Args, Debug)]
pub struct CloseArgs {
    /// The holder's name or login, or the account's id
    holder: String,
    #[command(flatten)]
    common: TransactionArgs,
}

/// Opens the account unless it exists, so that an interrupted command can be repeated.
pub(super) fn add(args: &AddArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.common.sign, console)?;
    let staff = client.staff(client.organisation()).map_err(|error| error.failure(console))?;
    let key = args.public_key;
    let known = staff.iter().find(|entry| entry.keys.contains(&key));
    let account = known.map_or(AccountId::derive(client.chain(), &key), |known| known.account);
    let capacity = args.capacity.or(known.map(|known| known.capacity)).unwrap_or(Capacity::Staff);
    let updated = |new: &Option<String>, old| new.clone().or(old).filter(|text| !text.is_empty());
    let mut person = known.map(|known| known.person.clone()).unwrap_or_default();
    person.name = updated(&args.name, person.name);
    person.login = updated(&args.login, person.login);
    person.email = updated(&args.email, person.email);
    let given = [&args.name, &args.login, &args.email];
    let is_named = given.iter().any(|text| text.is_some());
    let only_erases = is_named && given.into_iter().flatten().all(String::is_empty);
    let refuse = |en, zh| Err(Failure::Refused(console.text(en, zh).to_owned()));
    if known.is_some_and(|known| known.capacity != capacity || !is_open(known) && !only_erases) {
        return refuse(
            "this key's account is closed or has another capacity; make a new key",
            "该密钥的账户已关闭或身份不同，请生成新密钥",
        );
    }
    let mut others = staff.iter().filter(|entry| is_open(entry) && entry.account != account);
    if person.login.is_some() && others.any(|entry| entry.person.login == person.login) {
        return refuse("another open account has this login", "另一有效账户已使用该登录名");
    }
    let opened = known.is_none();
    if opened {
        let created = client.signer().execute(AccountCreate { key, capacity });
        created.map_err(|error| error.failure(console))?;
    }
    if is_named {
        client.set_person(account, &person).map_err(|error| {
            console.note(console.text(
                "the account exists, but its holder's details were not saved",
                "账户已存在，但持有人信息未能保存",
            ));
            error.failure(console)
        })?;
    }
    if args.common.json {
        return console
            .json(&json!({ "account": account, "capacity": capacity, "opened": opened }));
    }
    console.print(match opened {
        true => console.say(
            format!("account/{account} opened ({capacity})"),
            format!("已开立 account/{account}（{}）", capacity.chinese()),
        ),
        false => console
            .say(format!("account/{account} is up to date"), format!("已更新 account/{account}")),
    })
}

pub(super) fn list(args: &ListArgs, console: &Console) -> Result<(), Failure> {
    let sign = SignArgs { node: args.node.clone(), genesis: None, no_wait: false };
    let staff = fetch(&sign, args.organisation, console)?;
    let administrators = staff.iter().filter(|entry| entry.capacity == Capacity::Administrator);
    if administrators.filter(|entry| is_open(entry)).count() == 1 {
        console.note(console.text(
            "There is only one administrator, and replacing them needs a vote. Add a second with \
             `account add --capacity administrator`.",
            "目前只有一名管理员，更换须经表决。\
             请用 `account add --capacity administrator` 再添加一名。",
        ));
    }
    if args.json {
        return console.json(&json!({ "items": staff }));
    }
    let columns = console.say(
        ["name", "login", "capacity", "status", "id"],
        ["姓名", "登录名", "身份", "状态", "标识"],
    );
    let rows = staff.into_iter().map(|entry| {
        let status = match (entry.closed, entry.frozen) {
            (Some(_), _) => console.text("closed", "已关闭"),
            (_, Some(_)) => console.text("frozen", "已冻结"),
            _ => console.text("open", "有效"),
        };
        vec![
            output::text(entry.person.name),
            output::text(entry.person.login),
            console.text(entry.capacity.name(), entry.capacity.chinese()).to_owned(),
            status.to_owned(),
            entry.account.to_string(),
        ]
    });
    output::table(&columns, console, rows)
}

pub(super) fn close(args: &CloseArgs, console: &Console) -> Result<(), Failure> {
    let id = args.holder.strip_prefix("account/").unwrap_or(&args.holder).parse();
    let account = id.or_else(|_| held_by(&args.holder, &args.common.sign, console))?;
    let answer = Signer::new(&args.common.sign, console)?.act(AccountClose { account }, console)?;
    let said = format!("account/{account} {}", console.text("closed", "已关闭"));
    done(&answer, json!({ "closed": account }), &said, args.common.json, console)
}

/// Parses a public key, or reads it from a file.
pub(super) fn parse_public_key(text: &str) -> Result<PublicKey, &'static str> {
    let from_file = || {
        let mut content = String::new();
        std::fs::File::open(text).ok()?.take(4096).read_to_string(&mut content).ok()?;
        content.trim_start_matches('\u{feff}').trim().parse().ok()
    };
    let key = text.parse().ok().or_else(from_file);
    key.ok_or("expected a public key such as ed25519:HEX, or a file with nothing else")
}

/// The only open account with this name or login.
fn held_by(holder: &str, sign: &SignArgs, console: &Console) -> Result<AccountId, Failure> {
    let mut staff = fetch(sign, None, console)?;
    staff.retain(|entry| {
        let Person { name, login, .. } = &entry.person;
        is_open(entry) && name.iter().chain(login).any(|text| text == holder)
    });
    if let [only] = staff.as_slice() {
        return Ok(only.account);
    }
    let count = staff.len();
    Err(Failure::Refused(console.say(
        format!("{count} open accounts match; use an id from `account list`"),
        format!("有 {count} 个有效账户匹配；请用 `account list` 中的标识"),
    )))
}

fn fetch(
    sign: &SignArgs,
    organisation: Option<OrganisationId>,
    console: &Console,
) -> Result<Vec<StaffAccount>, Failure> {
    let client = custody_client(sign, console)?;
    let staff = client.staff(organisation.unwrap_or(client.organisation()));
    staff.map_err(|error| error.failure(console))
}

fn is_open(entry: &StaffAccount) -> bool {
    entry.closed.is_none()
}

fn parse_text(text: &str) -> Result<String, &'static str> {
    (text.is_empty() || Person::is_valid_text(text))
        .then(|| text.to_owned())
        .ok_or("expected at most 200 characters, without control characters or outer spaces")
}

fn parse_email(text: &str) -> Result<String, &'static str> {
    (text.is_empty() || Person::is_valid_email(text))
        .then(|| text.to_owned())
        .ok_or("expected one address, such as anna@example.org")
}

const CAPACITIES: &[Capacity] = &[Capacity::Staff, Capacity::Administrator, Capacity::Custodian];
