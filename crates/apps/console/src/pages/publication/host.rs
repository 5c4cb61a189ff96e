//! Names the runner and the reviewers of a hosted contract, before its terms or later.
//!
//! This is signed by itself, so exact data are offered only once the ledger knows their host.

use std::collections::BTreeSet;

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{
    AccountId, ChainId, ContractId, PublicKey, Slug, action::ContractHost, bounded::BoundedSet,
    role::Capacity, state::hosting::Hosting,
};
use medveil_protocol::{List, StaffAccount};

use crate::{
    actor::Actor,
    fields::{Checked, Field},
    form::Form,
    pages::hosting,
    signing::{self, Asked},
    titles,
    visit::{Fault, Look, Visit},
};

pub(super) const PATH: &str = "/contracts/new/host";

/// Shows the form, or asks for the signature once it is valid. A draft passes through unchanged.
pub(super) async fn page(visit: Visit, form: Form) -> Result<Response, Fault> {
    let actor = Actor::for_action(&visit, "contract.host").await?;
    let Ok(label) = Slug::new(form.get("label")) else {
        return Ok(signing::leave(&visit, "/contracts/new"));
    };
    let (chain, _) = visit.tip().await?;
    let contract = ContractId::derive(chain, actor.organisation, label);
    let draft = form.without(|name| [RUNNER, REVIEWER, OTHERS].contains(&name));
    let title = visit.say("Runner and reviewers", "运行账户与审核人");

    let mut checked = Checked::new(&form);
    if form.has(OTHERS)
        && let Some(action) = read(&visit, chain, label, &mut checked)
    {
        let back = if form.has("template") {
            format!("/contracts/new?{}", draft.query_without("step"))
        } else {
            format!("/contracts/{contract}")
        };
        let reviewers = action.reviewers.iter().copied().collect();
        let staff = Hosting { host: actor.organisation, runner: action.runner, reviewers };
        let words = hosting::terms(&visit, &staff);
        let asked = Asked { title, words, signers: actor.accounts, back, at_once: false };
        return signing::ask(&visit, action, asked).await;
    }

    let before = hosting::find(&visit, contract).await?;
    let fields = fields(&visit, before.as_ref(), &checked).await?;
    Ok(visit.page(title).status(if checked.is_wrong() { 422 } else { 200 }).body(html! {
        p .kicker { bdi { (form.all("title").next().unwrap_or(label.as_str())) } }
        h1 { (title) }
        form .panel method="post" action=(PATH) {
            (checked.summary(&visit))
            (draft.hidden())
            (fields)
            p { a href="/staff" { (visit.say("Add an account", "添加账户")) } }
            p .next { button { (visit.say("Review and sign", "核对并签署")) } }
        }
    }))
}

async fn fields(
    visit: &Visit,
    before: Option<&Hosting>,
    checked: &Checked<'_>,
) -> Result<Html, Fault> {
    let mut staff = visit.get::<List<StaffAccount>>("staff").await?.items;
    staff.retain(|it| it.capacity != Capacity::Custodian && it.closed.or(it.frozen).is_none());
    let named = before.map(|before| before.reviewers.clone()).unwrap_or_default();
    let candidates = &named | &BTreeSet::from_iter(staff.iter().map(|it| it.account));

    let (mut runners, mut reviewers) = (vec![(String::new(), "–".to_owned())], Vec::new());
    for id in candidates {
        let name = titles::of(visit, &format!("account/{id}")).await;
        let value = id.to_string();
        if staff.iter().any(|it| it.account == id && it.capacity == Capacity::Staff) {
            runners.push((value.clone(), name.clone()));
        }
        let is_ticked = checked.form.all(REVIEWER).any(|sent| sent == value);
        let is_initial = !checked.form.has(OTHERS) && named.contains(&id);
        reviewers.push((value, name, is_ticked || is_initial));
    }

    let initial = before.map(|before| before.runner.to_string()).unwrap_or_default();
    let runner = Field {
        name: RUNNER,
        label: visit.say("Runner", "运行账户"),
        about: visit.say(
            "The account of the program that runs the scripts. Only it can decrypt the records, \
             so no person should use its key.",
            "供运行脚本的程序使用。只有它能解密病历，因此其密钥不应交给个人使用。",
        ),
        default: &initial,
        ..Field::default()
    };
    let others = Field {
        name: OTHERS,
        label: visit.say("Reviewers at other members", "其他机构的审核人"),
        about: visit.say(
            "Their account ids or public keys, separated by commas.",
            "填写其账户编号或公钥，以逗号分隔。",
        ),
        ..Field::default()
    };
    Ok(html! {
        (checked.select(&runner, runners))
        (checked.checks(REVIEWER, visit.say("Reviewers", "审核人"), reviewers))
        (checked.text(&others))
    })
}

fn read(
    look: &Look,
    chain: ChainId,
    label: Slug,
    checked: &mut Checked<'_>,
) -> Option<ContractHost> {
    let form = checked.form;
    let runner = account(form.get(RUNNER), chain);
    let runner = checked.need(RUNNER, runner, look.say("Choose one.", "请选择。"));

    let typed = form.get(OTHERS).split([',', '，', ' ']).filter(|text| !text.is_empty());
    let accounts: Option<BTreeSet<_>> =
        form.all(REVIEWER).chain(typed).map(|text| account(text, chain)).collect();
    let wrong = look.say("Enter account ids or public keys.", "请输入有效的账户编号或公钥。");
    let accounts = checked.need(OTHERS, accounts, wrong)?;

    let has_runner = runner.is_some_and(|runner| accounts.contains(&runner));
    let wrong = look.say(
        "Name 2 to 32 reviewers in all. The runner cannot be one.",
        "审核人共须 2 至 32 名，且不能是运行账户。",
    );
    let reviewers = BoundedSet::new(accounts).ok().filter(|_| !has_runner);
    let reviewers = checked.need(REVIEWER, reviewers, wrong)?;
    Some(ContractHost { label, runner: runner?, reviewers })
}

fn account(text: &str, chain: ChainId) -> Option<AccountId> {
    let id = text.trim_start_matches("account/").parse().ok();
    id.or_else(|| Some(AccountId::derive(chain, &text.parse::<PublicKey>().ok()?)))
}

const RUNNER: &str = "runner";
const REVIEWER: &str = "reviewer";
const OTHERS: &str = "others";
