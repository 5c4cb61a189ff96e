//! An organisation's staff accounts: list, add, rename and close.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    AccountId,
    action::{AccountClose, AccountCreate},
    role::Capacity,
};
use medveil_protocol::{Empty, List, Person, StaffAccount, build};

use super::{new_key, not_found};
use crate::{
    Console,
    actor::Actor,
    fields::{Checked, Field},
    form::Form,
    parts::{self, Tone},
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/staff", get(list).post(add))
        .route("/staff/{id}", get(edit).post(save))
        .route("/staff/{id}/close", get(close))
}

const CAPACITIES: [Capacity; 2] = [Capacity::Staff, Capacity::Administrator];

/// The name of an account's holder, if this node knows it.
pub(super) fn holder(look: &Look, entry: &StaffAccount) -> Html {
    html! {
        @match &entry.person.name {
            Some(name) => bdi { (name) },
            None if entry.capacity == Capacity::Custodian => (look.say("The node", "节点账户")),
            None => { (look.say("Account ", "账户 ")) (entry.account.to_string()[..6]) }
        }
    }
}

pub(super) fn state(look: &Look, closed: Option<u64>, frozen: Option<u64>) -> Html {
    match (closed, frozen) {
        (Some(_), _) => parts::mark(Tone::Plain, look.say("closed", "已注销")),
        (_, Some(_)) => parts::mark(Tone::Bad, look.say("frozen", "已冻结")),
        _ => parts::mark(Tone::Good, look.say("active", "正常")),
    }
}

pub(super) fn table(look: &Look, mut staff: Vec<StaffAccount>, may_manage: bool) -> Html {
    staff.sort_by_key(|entry| entry.closed.is_some());
    let columns = [
        (look.say("Name", "姓名"), false),
        (look.say("Role", "身份"), false),
        (look.say("Status", "状态"), false),
        (look.say("Actions", "操作"), false),
    ];
    let rows = staff.iter().map(|entry| {
        let id = entry.account;
        let is_self = look.viewer.account == Some(id.to_string());
        vec![
            html! { a href={ "/accounts/" (id) } { (holder(look, entry)) } },
            html! { (words::capacity(look, entry.capacity.name())) },
            state(look, entry.closed, entry.frozen),
            html! { @if CAPACITIES.contains(&entry.capacity) {
                a href={ "/staff/" (id) } { (look.say("Edit", "编辑")) }
                @if entry.closed.is_none() && !is_self {
                    " · " a href={ "/staff/" (id) "/close" } { (look.say("Close", "注销")) }
                }
            } },
        ]
    });
    parts::table(look, look.say("Staff", "员工"), &columns[..3 + usize::from(may_manage)], rows)
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    list_page(&visit, &Checked::new(&Form::read(""))).await
}

async fn list_page(visit: &Visit, checked: &Checked<'_>) -> Result<Response, Fault> {
    let staff = visit.get::<List<StaffAccount>>("staff").await?.items;
    let is_administrator =
        |it: &&StaffAccount| it.capacity == Capacity::Administrator && it.closed.is_none();
    let administrators: Vec<String> =
        staff.iter().filter(is_administrator).map(|it| it.account.to_string()).collect();
    let may_manage = visit.viewer.account.as_ref().is_some_and(|own| administrators.contains(own));
    let title = visit.say("Staff", "员工");
    let page = visit.page(title).status(if checked.is_wrong() { 422 } else { 200 });
    Ok(page.script("public_files.js").body(html! {
        h1 { (title) }
        p .lead { (visit.say(
            "Names are stored on this node only, for colleagues and regulators.",
            "姓名只保存在本节点，不上链，仅同事和监管人员可见。"
        )) }
        (checked.summary(visit))
        @if may_manage && administrators.len() == 1 {
            p .notice { (visit.say(
                "You are the only administrator. Add a second, or losing your key will take a vote \
                 to repair.",
                "您是唯一的管理员，密钥一旦丢失须经表决才能重置。建议再添加一名。"
            )) }
        }
        (table(visit, staff, may_manage))
        @if may_manage { (add_form(visit, checked)) }
    }))
}

fn add_form(look: &Look, checked: &Checked<'_>) -> Html {
    let role = Field {
        name: "capacity",
        label: look.say("Role", "身份"),
        about: look
            .say("Administrators manage staff and vote.", "管理员可管理员工并代表机构表决。"),
        ..Field::default()
    };
    let roles = CAPACITIES.map(|it| (it.name().to_owned(), words::capacity(look, it.name())));
    html! {
        h2 { (look.say("Add a colleague", "添加员工")) }
        form .panel method="post" action="/staff" data-new-key="" {
            label .field {
                (look.say("Full name", "姓名"))
                input name="name" required maxlength="200" value=(checked.form.get("name"));
                (checked.fault("name"))
            }
            (checked.select(&role, roles))
            (new_key::field(look))
            p { (checked.fault("key")) }
            button disabled { (look.say("Add", "添加")) }
        }
        (signing::messages(look))
    }
}

async fn add(visit: Visit, form: Form) -> Result<Response, Fault> {
    let signers = Actor::for_action(&visit, "account.create").await?.accounts;
    let mut checked = Checked::new(&form);
    let name = text(&visit, &mut checked, "name");
    let name = checked.need("name", name, visit.say("Enter a name.", "请填写姓名。"));
    let key = new_key::read(&visit, &form);
    let key = key.map_err(|fault| checked.refuse("key", visit.text(&fault.problem.title)));
    let (Some(name), Ok(key)) = (name, key) else { return list_page(&visit, &checked).await };
    let id = AccountId::derive(visit.tip().await?.0, &key);
    let staff = visit.get::<List<StaffAccount>>("staff").await?.items;
    if staff.iter().any(|entry| entry.account == id || entry.keys.contains(&key)) {
        checked.refuse("key", visit.say("This key already has an account.", "该密钥已有账户。"));
        return list_page(&visit, &checked).await;
    }
    let person = build!(Person { name: Some(name.clone()), login: None, email: None });
    visit.post::<Empty>(format!("staff/{id}"), person).await?;
    let capacity =
        form.chosen("capacity", &CAPACITIES, Capacity::name).pop().unwrap_or(Capacity::Staff);
    let words = html! {
        p .sentence { bdi { (name) } " · " (words::capacity(&visit, capacity.name())) }
        (new_key::reminder(&visit, &key))
    };
    let title = visit.say("Open the account", "开立账户");
    let asked = Asked { title, words, signers, back: "/staff".to_owned(), at_once: false };
    signing::ask(&visit, AccountCreate { key, capacity }, asked).await
}

fn text(look: &Look, checked: &mut Checked<'_>, field: &str) -> Option<String> {
    let text = Some(checked.form.get(field)).filter(|text| !text.is_empty())?;
    let wrong = look.say("Use one line of at most 200 characters.", "限一行，最多 200 个字符。");
    checked.need(field, Person::is_valid_text(text).then(|| text.to_owned()), wrong)
}

async fn find(visit: &Visit, id: &str) -> Result<Option<StaffAccount>, Fault> {
    let staff = visit.get::<List<StaffAccount>>("staff").await?.items;
    Ok(staff.into_iter().find(|entry| entry.account.to_string() == id))
}

async fn edit(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    edit_page(visit, &id, &Checked::new(&Form::read(""))).await
}

async fn edit_page(visit: Visit, id: &str, checked: &Checked<'_>) -> Result<Response, Fault> {
    let Some(entry) = find(&visit, id).await? else { return Ok(not_found(visit).await) };
    let Person { name, login, email, .. } = &entry.person;
    let fields = [
        ("name", visit.say("Full name", "姓名"), name),
        ("login", visit.say("Single sign-on login", "单点登录账号"), login),
        ("email", visit.say("E-mail address for duties", "接收待办通知的邮箱"), email),
    ];
    let title = visit.say("Edit a colleague", "编辑员工信息");
    Ok(visit.page(title).status(if checked.is_wrong() { 422 } else { 200 }).body(html! {
        h1 { (title) }
        (checked.summary(&visit))
        form .panel method="post" action={ "/staff/" (entry.account) } {
            @for (name, label, value) in fields {
                @let default = value.as_deref().unwrap_or_default();
                (checked.text(&Field { name, label, default, ..Field::default() }))
            }
            button { (visit.say("Save", "保存")) }
        }
    }))
}

async fn save(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    let mut checked = Checked::new(&form);
    let [name, login] = ["name", "login"].map(|field| text(&visit, &mut checked, field));
    let email = Some(form.get("email").to_owned()).filter(|email| !email.is_empty());
    if !email.as_deref().is_none_or(Person::is_valid_email) {
        checked
            .refuse("email", visit.say("Enter one e-mail address.", "请填写一个有效的邮箱地址。"));
    }
    if !checked.is_wrong() {
        let person = build!(Person { name, login, email });
        match visit.post::<Empty>(format!("staff/{}", part(&id)), person).await {
            Err(fault) if fault.problem.status == 400 => {
                let wrong = visit.say(
                    "This login is taken, or this is not your organisation's node.",
                    "该账号已被占用，或当前节点不属于本机构。",
                );
                checked.refuse("login", wrong);
            }
            saved => return saved.map(|_| signing::leave(&visit, "/staff")),
        }
    }
    edit_page(visit, &id, &checked).await
}

async fn close(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let signers = Actor::for_action(&visit, "account.close").await?.accounts;
    let Some(entry) = find(&visit, &id).await? else { return Ok(not_found(visit).await) };
    let words = html! {
        p .sentence { (holder(&visit, &entry)) }
        p { (visit.say(
            "The account can never be used again. Its history stays in the audit log.",
            "注销后账户永久失效，历史操作仍保留在审计日志中。"
        )) }
    };
    let title = visit.say("Close the account", "注销账户");
    let asked = Asked { title, words, signers, back: "/staff".to_owned(), at_once: false };
    signing::ask(&visit, AccountClose { account: entry.account }, asked).await
}
