//! `medveil destruction`: orders the destruction of objects, and attests it.

use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_ledger::ObjectRef;
use medveil_ledger::action::{DestructionAttest, DestructionOrder};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_protocol::{Attestation, List, Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, vocabulary};
use super::evidence;
use super::labels::Label as _;
use super::output;
use crate::signer::{Signer, done};

/// `medveil destruction`.
#[derive(Args, Debug)]
pub struct DestructionArgs {
    /// The command.
    #[command(subcommand)]
    pub command: DestructionCommand,
}

/// The commands of `medveil destruction`.
#[derive(Subcommand, Debug)]
pub enum DestructionCommand {
    /// Order the destruction of a release or a stored object
    #[command(after_help = "Example:\
                            \n  medveil destruction order \
                            release/\
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --cause owner --account administrator.key\n\n\
                            The cause `owner` is for the owner, and `authority` for a regulator. \
                            Anyone may use term-ended, withdrawal or failed-challenge, which the \
                            ledger verifies.")]
    Order {
        /// The release or stored object: release/HEX or custody/HEX
        object: ObjectRef,
        /// The cause: term-ended, withdrawal, owner, authority or failed-challenge
        #[arg(
            long = "cause", value_name = "CAUSE",
            value_parser = vocabulary(DestructionCause::ALL, DestructionCause::name)
        )]
        why: DestructionCause,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Attest that your organisation has destroyed its copies; it is liable for this statement
    #[command(after_help = "Example:\
                            \n  medveil destruction attest \
                            release/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a0\
                            8 --account researcher.key\n\n\
                            Destroy first, attest afterwards: a copy that turns up later is a \
                            breach of its own.")]
    Attest {
        /// The release or stored object: release/HEX or custody/HEX
        object: ObjectRef,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List orders, the newest first
    #[command(after_help = "Example:\n  medveil destruction list")]
    List(ListArgs),
    /// Show an order, and who has attested
    #[command(after_help = "Example:\
                            \n  medveil destruction show \
                            release/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a0\
                            8")]
    Show {
        /// The release or stored object: release/HEX or custody/HEX
        object: ObjectRef,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &DestructionArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        DestructionCommand::Order { object, why, common } => {
            let (object, cause) = (*object, *why);
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(DestructionOrder { object, cause }, console)?;
            let order =
                signer.client().get_as::<Record<Destruction>>(&paths::destruction(object)).ok();
            let due = order.map(|order| order.value.due_ms);
            let until = due.map(evidence::time).unwrap_or_default();
            let said = console.say(
                format!("{object} is to be destroyed by {until} ({cause})"),
                format!("{object} 须于 {until} 前销毁（{}）", cause.chinese()),
            );
            done(
                &answer,
                json!({ "object": object, "cause": cause, "due_ms": due }),
                &said,
                common.json,
                console,
            )
        }
        DestructionCommand::Attest { object, common } => {
            let object = *object;
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(DestructionAttest { object }, console)?;
            let said = console.say(
                format!("attested that {object} was destroyed"),
                format!("已证明销毁 {object}"),
            );
            done(&answer, json!({ "object": object }), &said, common.json, console)
        }
        DestructionCommand::List(args) => {
            let columns = console.say(
                ["object", "cause", "due", "attested by", "of them, in person"],
                ["对象", "原因", "期限", "已确认的成员", "其中由人员确认"],
            );
            if !args.json {
                note_nodes(console);
            }
            let client = args.node.client()?;
            output::list(
                &paths::destructions(),
                args,
                &columns,
                console,
                |item: &Record<Destruction>| {
                    let value = &item.value;
                    vec![
                        item.id.clone(),
                        value.cause.label(console),
                        evidence::time(value.due_ms),
                        output::join(value.attested.keys(), " "),
                        in_person(&client, &item.id, console),
                    ]
                },
            )
        }
        DestructionCommand::Show { object, read } => {
            output::fetch_and_show(&paths::destruction(*object), read, console)?;
            if !read.json {
                let members = in_person(&read.node.client()?, &object.to_string(), console);
                let label = console.text("attested in person: ", "由人员确认：");
                console.print(format_args!("{label}{members}"))?;
                note_nodes(console);
            }
            Ok(())
        }
    }
}

/// The members for which a person has attested the destruction of an object.
fn in_person(client: &Client, object: &str, console: &Console) -> String {
    let path = object.parse().ok().map(paths::destruction_attestations);
    let Some(all) = path.and_then(|path| client.get_as::<List<Attestation>>(&path).ok()) else {
        return console.text("unknown", "未知").to_owned();
    };
    let by_people = all.items.iter().filter(|one| one.by_node == Some(false));
    let members = Vec::from_iter(by_people.map(|one| one.organisation.as_str()));
    if members.is_empty() { "-".to_owned() } else { members.join(" ") }
}

fn note_nodes(console: &Console) {
    console.wrapped(console.text(
        "A node attests only its own copy. A recipient holds its downloads until a person attests.",
        "节点只确认其自身副本。在人员确认之前，接收方仍被视为持有已下载的数据。",
    ));
}
