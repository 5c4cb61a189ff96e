//! `medveil vault reseal`.
//!
//! A data key is not wrapped again: the old wrapping stays on the ledger, and whoever has opened it
//! keeps the key. So the data get a new key, and members destroy what the old one opens.

use clap::Args;
use medveil_ledger::action::{CustodyRequestKey, CustodyRetire};
use medveil_ledger::{Action, CustodyId, ObjectRef};
use medveil_node::custody::{self, CustodyClient as _, CustodyError, Deposit, Fetch};
use medveil_protocol::{Event, List, paths};
use medveil_run::temporary::PrivateFolder;
use medveil_scratch::{Content, Storage};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::manifest::Manifest;
use serde_json::json;

use super::custody::{custody_client, failure, latest, note, object};
use super::output::get;
use crate::custody_client::HttpCustodyClient;
use crate::signer::SignArgs;

/// `medveil vault reseal`.
#[derive(Args, Debug)]
pub struct ResealArgs {
    /// The object's label or id
    #[arg(value_name = "LABEL_OR_ID")]
    pub object: String,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub(super) fn run(args: &ResealArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.sign, console)?;
    let object = object(&args.object, &client)?;
    let version = latest(&client, object, console)?;
    // The retirement comes first: if the ledger refuses it, nothing is taken out of custody.
    let about = ObjectRef::custody(object);
    let path =
        paths::events().with("kind", "custody.retired").with("object", about).with("limit", 1);
    let retired: List<Event> = get(client.signer().client(), &path, console)?;
    if retired.items.first().and_then(|event| event.facts.number("version")) != Some(version) {
        let retire = CustodyRetire { object, version };
        client.act(retire.into()).map_err(|error| failure(error.into(), console))?;
    }
    let next = seal_anew(&client, object, version, console).map_err(|it| failure(it, console))?;
    if args.json {
        return console.json(&json!({ "object": object, "retired": version, "version": next }));
    }
    console.print(match next {
        Some(next) => console.say(
            format!("{about}: version {next} has a new data key; members destroy the earlier ones"),
            format!("{about}：第 {next} 版使用新的数据密钥；各成员将销毁此前的版本"),
        ),
        None => console.say(
            format!("{about}: version {version} is retired; its custodian makes the next one"),
            format!("{about}：第 {version} 版已废止；其托管程序将生成下一版"),
        ),
    })
}

/// Puts the same bytes into custody as the next version, and returns that. A release is left to its
/// custodian, which keeps its versions in step with the ledger's.
fn seal_anew(
    client: &HttpCustodyClient<'_>,
    object: CustodyId,
    version: u64,
    console: &Console,
) -> Result<Option<u64>, CustodyError> {
    let kept = client.registered(object, Some(version))?.ok_or(CustodyError::Unknown)?.value;
    if medveil_response::is_release_label(kept.label.as_str()) {
        return Ok(None);
    }
    let manifest = client.manifest(&custody::subject(object, version))?;
    let suite =
        Manifest::check(&manifest, &medveil_vault::Digest(kept.manifest.0))?.envelope().suite;
    let folder = PrivateFolder::new_in(".".as_ref());
    let folder = folder.map_err(|error| CustodyError::File { path: ".".into(), error })?;
    let [out, got, put] = ["data", "get", "put"].map(|name| folder.path().join(name));
    let fetch = Fetch { object, version, out, state: got };
    let ask = |keys| Action::from(CustodyRequestKey { object, version, keys });

    // In between, the data lie under a key that ends with this process.
    let file_fault = |error| CustodyError::File { path: fetch.out.clone(), error };
    let mut copy = Storage::Temporary.create(&fetch.out).map_err(file_fault)?;
    note(&custody::fetch_into(client, &fetch, &ask, &mut copy)?, console);
    copy.finish().map_err(file_fault)?;

    let deposit = Deposit { label: kept.label, policy: kept.policy, suite, state: put };
    let next = custody::deposit_from(client, &fetch.out, &deposit, |file| Content::open(file))?;
    Ok(Some(next.version))
}
