//! Prints the ledger's view of a contract, a request or a release, as the console shows it.

use medveil_client::Client;
use medveil_ledger::view::Consequences;
use medveil_ledger::{AccountId, Digest, ObjectKind, ObjectRef};
use medveil_protocol::{View, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::evidence::time;
use super::labels::Label as _;
use super::output::{self, find};
use crate::node_args::NodeArgs;
use crate::signer::{SignArgs, Signer};

/// The view for an account. A node of an earlier version has none.
pub(super) fn read(
    client: &Client,
    object: ObjectRef,
    account: Option<AccountId>,
    console: &Console,
) -> Result<Option<View>, Failure> {
    let path = match object.kind {
        ObjectKind::Contract => paths::contract_view(Digest(object.id)),
        ObjectKind::Request => paths::request_view(Digest(object.id)),
        _ => paths::release_view(Digest(object.id)),
    };
    find(client, &path.with("duties", 1).with_optional("account", account), console)
}

/// The view for the account that `--account` names. A key from the environment is not opened.
pub(super) fn for_reader(
    (client, node): (&Client, &NodeArgs),
    object: ObjectRef,
    console: &Console,
) -> Result<Option<View>, Failure> {
    if node.account.is_none() {
        return read(client, object, None, console);
    }
    let args = SignArgs { node: node.clone(), genesis: None, no_wait: false };
    let signer = Signer::new(&args, console)?;
    read(signer.client(), object, Some(signer.account()), console)
}

/// Prints a record with its view: as JSON, or with `show` and then the view's lines.
pub(super) fn print_with(
    (mut record, view): (Value, Option<View>),
    as_json: bool,
    console: &Console,
    show: impl FnOnce(&Value, &Console) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if as_json {
        record["view"] = json!(view);
        return console.json(&record);
    }
    show(&record, console)?;
    view.map_or(Ok(()), |view| print(&view, console))
}

pub(super) fn print(view: &View, console: &Console) -> Result<(), Failure> {
    let stage = view.stage.label(console);
    console.print(format_args!("{}{stage}", console.text("stage: ", "当前状态：")))?;
    for duty in &view.duties {
        let (who, title) = (duty.organisation, duty.kind.title());
        let due = output::text(duty.due_ms.map(|due_ms| format!(" ({})", time(due_ms))));
        console.print(console.say(
            format!("waits for {who}: {}{due}", title.en),
            format!("等待 {who}：{}{due}", title.zh),
        ))?;
    }
    for offer in &view.offers {
        let mut parts = vec![offer.step.label(console)];
        parts.extend(consequences(offer.consequences, console));
        let parts = parts.join(console.text("; ", "；"));
        console.print(format_args!("{}{parts}", console.text("you may: ", "可执行：")))?;
    }
    Ok(())
}

/// Each consequence of a step in words.
pub(super) fn consequences(found: Consequences, console: &Console) -> Vec<String> {
    let destruction = found.destroy_by_ms.map(time).map(|due| {
        console.say(
            format!("every copy of the released data must be destroyed by {due}"),
            format!("须在 {due} 前销毁已交付数据的全部副本"),
        )
    });
    let budget = found.returns_budget.map(|returns| match returns {
        true => console.text("the privacy budget is refunded", "隐私预算予以退还").to_owned(),
        false => console.text("the privacy budget stays spent", "隐私预算不予退还").to_owned(),
    });
    let term = found.until_ms.map(time);
    let term = term.map(|end| console.say(format!("until {end}"), format!("期限至 {end}")));
    let delivery = found.delivery.map(|number| {
        console.say(format!("up to delivery {number}"), format!("截至第 {number} 次交付"))
    });
    [destruction, budget, term, delivery].into_iter().flatten().collect()
}
