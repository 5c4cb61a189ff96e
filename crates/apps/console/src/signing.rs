//! Transactions that people sign in their browsers, with a passkey or a key file.
//!
//! A page says in words what will be signed. The browser signs the digest, and the private key
//! never leaves it.
//!
//! ```text
//! page: ask(action) ---> form with a draft for each key that may sign ---> browser signs a digest
//!       POST /signed  <--- draft and signature ---------------------------'
//!          '--> POST /api/v1/transactions ---> GET /signed/ID: what became of it
//! ```
//!
//! The draft that comes back is not trusted: it is one transaction, and the ledger checks its
//! signature, account and rules like those of any other.

use axum::{
    Router,
    extract::Path,
    http::HeaderValue,
    response::{IntoResponse as _, Redirect, Response},
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    AccountId, Action, Body, ChainId, Digest, ObjectRef, Signature, Suite, Text, Transaction,
    action::AuditNotarise,
    role::KeyUse,
    signature::{Assertion, webauthn},
    state::{
        consent::ConsentEffect,
        parameters::Parameters,
        trail::{Reason, Step},
    },
    vocabulary::Provisions,
};
use medveil_protocol::{AccountRecord, Included, Record, Refused, Submission, TransactionState};
use serde::Deserialize as _;
use serde::de::IgnoredAny;

use crate::{
    Console, actor,
    form::Form,
    names::Names,
    node::Problem,
    parts::{self, Tone},
    reasons::explain,
    visit::{Fault, Look, Visit, part},
};

pub(crate) fn routes() -> Router<Console> {
    Router::new().route("/signed", post(signed).get(start)).route("/signed/{id}", get(outcome))
}

/// The number of heights for which a draft can be included, unless the members allow less. An idle
/// chain makes a block each second, a busy one up to four. So there are minutes to read what will
/// be signed.
const EXPIRES: u64 = 600;

/// A request for somebody's signature.
pub(crate) struct Asked<'a> {
    /// The effect of signing, as a title.
    pub(crate) title: &'a str,
    /// The same in full.
    pub(crate) words: Html,
    /// The accounts that may sign: the patient and the guardians, for instance.
    pub(crate) signers: Vec<AccountId>,
    /// The path of the page to which the person returns.
    pub(crate) back: String,
    /// Whether the passkey is asked for without another click. This is only for actions that
    /// permit nothing, because a link from elsewhere could lead here.
    pub(crate) at_once: bool,
}

/// The page on which a person signs an action.
pub(crate) async fn ask(
    visit: &Visit,
    action: impl Into<Action>,
    asked: Asked<'_>,
) -> Result<Response, Fault> {
    ask_with(visit, action, |_| None, asked).await
}

/// The action that binds a stored document to an object.
pub(crate) fn attach(object: ObjectRef, details: Digest) -> Action {
    AuditNotarise { object, step: Step::Capture, reason: Reason::Operations, details }.into()
}

/// A field for [`Asked::words`]. After success, the visitor goes to this path, followed by the id
/// of the transaction.
pub(crate) fn continue_at(path: &str) -> Html {
    html! { input type="hidden" name="then" value=(path); }
}

/// Like [`ask`], with a second action that is submitted if the first succeeds. `follow_up` gets
/// the id of the first transaction, which is also the id of a new request.
pub(crate) async fn ask_with(
    visit: &Visit,
    action: impl Into<Action>,
    follow_up: impl Fn(Digest) -> Option<Action>,
    asked: Asked<'_>,
) -> Result<Response, Fault> {
    ask_after(visit, None, action.into(), follow_up, asked).await
}

/// Like [`ask_with`], with a `preparation` that is submitted first.
pub(crate) async fn ask_after(
    visit: &Visit,
    preparation: Option<Action>,
    action: Action,
    follow_up: impl Fn(Digest) -> Option<Action>,
    asked: Asked<'_>,
) -> Result<Response, Fault> {
    let mut drafts = drafts(visit, &action, &asked.signers).await?;
    drafts.iter_mut().for_each(|draft| draft.nonce += u64::from(preparation.is_some()));
    let prepared = |main: &Body| {
        let action = preparation.clone()?;
        Some(Body { nonce: main.nonce - 1, action, ..main.clone() })
    };
    let second = |first: &Body| {
        Some(Body { nonce: first.nonce + 1, action: follow_up(first.digest())?, ..first.clone() })
    };
    let look = &**visit;
    let has = |suite: Suite| drafts.iter().any(|draft| draft.signer.suite() == suite);
    let (passkey, file) = (has(Suite::WebAuthn), has(Suite::Ed25519));
    Ok(visit.page(asked.title).script("sign.js").body(html! {
        h1 { (asked.title) }
        form .panel method="post" action="/signed" data-sign data-at-once[asked.at_once] {
            (asked.words)
            input type="hidden" name="back" value=(asked.back);
            @for draft in &drafts {
                @let (before, next) = (prepared(draft), second(draft));
                input type="hidden" disabled data-key=(draft.signer) data-digest=(draft.digest())
                    value=(written(draft).unwrap_or_default())
                    data-before=[before.as_ref().and_then(written)]
                    data-before-digest=[before.as_ref().map(Body::digest)]
                    data-next=[next.as_ref().and_then(written)]
                    data-next-digest=[next.as_ref().map(Body::digest)];
            }
            p .wrong role="alert" {}
            @if passkey {
                p { button disabled { (look.say("Sign with this device", "用本设备签署")) } }
            }
            @if file { (key_file(look)) }
            @if !passkey && !file {
                p { (look.say(
                    "The keys of this account cannot sign in a browser. Use the command line.",
                    "此账户的密钥无法在浏览器中签署，请使用命令行。"
                )) }
            }
            p { a href=(asked.back) { (look.say("Cancel", "取消")) } }
        }
        (messages(look))
    }))
}

/// The field for a key file. Its content stays in the browser.
pub(crate) fn key_file(look: &Look) -> Html {
    html! {
        p hidden data-held-key { button type="button" { (look.say("Sign", "签署")) } }
        label .field {
            (look.say("Use a key file", "使用密钥文件"))
            input type="file" accept=".key,.toml,text/plain" disabled data-key-file;
            small {
                (look.say("The file does not leave your computer.", "文件不会离开您的电脑。"))
            }
        }
    }
}

/// The messages that scripts show when something goes wrong.
pub(crate) fn messages(look: &Look) -> Html {
    html! {
        noscript {
            p .wrong { (look.say(
                "Signing needs JavaScript, because your key stays in your browser.",
                "密钥保留在浏览器中，签署须启用 JavaScript。"
            )) }
        }
        div #messages hidden
            data-cancelled=(look.say(
                "Signing was cancelled, and nothing has changed. You can try again.",
                "签署已取消，您可以重试。"
            ))
            data-unsupported=(look.say(
                "This browser does not support this type of key. Please update it.",
                "此浏览器不支持所需的密钥类型，请使用新版浏览器。"
            ))
            data-unreadable=(look.say(
                "This is not an account key file.",
                "这不是账户密钥文件。"
            ))
            data-locked=(look.say(
                "This key file is locked with a passphrase. Use it on the command line.",
                "此密钥文件已用口令加密，请在命令行中使用。"
            ))
            data-sm2=(look.say(
                "Browsers cannot sign with SM2. Use this key on the command line.",
                "浏览器不支持 SM2 签名，请在命令行中使用此密钥。"
            ))
            data-other=(look.say(
                "This key belongs to another account.",
                "这是另一个账户的密钥。"
            ))
            data-failed=(look.say(
                "Something went wrong. Please try again.",
                "操作未成功，请重试。"
            )) {}
    }
}

/// The transaction for each key that may sign the action, without its signature.
async fn drafts(visit: &Visit, action: &Action, signers: &[AccountId]) -> Result<Vec<Body>, Fault> {
    let (chain, expires) = term(visit).await?;
    let master = action.spec().authority.key == KeyUse::Master;
    let mut drafts = Vec::new();
    for account in signers {
        let found = match visit.get::<AccountRecord>(format!("accounts/{account}")).await {
            // A patient does not see the guardians' accounts, nor one guardian another's.
            Err(fault) if fault.problem.status == 403 && signers.len() > 1 => continue,
            found => found?,
        };
        let nonce = found.extra.nonce;
        for (&signer, used) in found.value.keys.iter() {
            if master && used != KeyUse::Master {
                continue;
            }
            let (account, action) = (*account, action.clone());
            let draft = Body { chain, account, signer, nonce, expires, action };
            drafts.extend(written(&draft).is_some().then_some(draft));
        }
    }
    Ok(drafts)
}

/// The chain, and the last height at which a transaction of now can be included.
async fn term(visit: &Visit) -> Result<(ChainId, u64), Fault> {
    let (chain, tip) = visit.tip().await?;
    let parameters = visit.get::<Record<Parameters>>("parameters/current").await?;
    Ok((chain, tip.height + parameters.value.expiry_window.min(EXPIRES)))
}

/// Signs an action with a key that the server knows, and hands it in. Such a key is that of an
/// enrolment code, which can be used only once.
pub(crate) async fn act(
    visit: &Visit,
    key: &medveil_ledger::SigningKey,
    account: AccountId,
    action: impl Into<Action>,
) -> Result<Option<Refused>, Fault> {
    let (chain, expires) = term(visit).await?;
    let found = visit.get::<AccountRecord>(format!("accounts/{account}")).await?;
    let nonce = found.extra.nonce;
    let signer = key.public();
    let body = Body { chain, account, signer, nonce, expires, action: action.into() };
    hand_in(visit, &body.sign(key)).await
}

/// Submits a transaction. Returns the refusal if a rule refused it.
async fn hand_in(visit: &Visit, transaction: &Transaction) -> Result<Option<Refused>, Fault> {
    let body = Submission::new(&transaction.encode());
    Ok(match visit.post("transactions?wait=20", body).await? {
        TransactionState::Final(Included { outcome, .. }) => outcome.refused().cloned(),
        _ => None,
    })
}

/// A draft as text: a transaction whose signature is all zeros. `None` for a key that browsers do
/// not sign with.
fn written(draft: &Body) -> Option<String> {
    let signature = match draft.signer.suite() {
        Suite::Ed25519 => Signature::Ed25519([0; 64]),
        Suite::WebAuthn => Signature::WebAuthn(Box::new(Assertion {
            authenticator_data: Vec::new(),
            client_data_json: Vec::new(),
            signature: [0; 64],
        })),
        Suite::Sm2 | Suite::WebAuthnRsa => return None,
    };
    Some(hex::encode(Transaction::new(draft.clone(), signature).ok()?.encode()))
}

/// The first or second transaction of a form: the draft, with the browser's signature.
fn complete(form: &Form, index: usize) -> Option<Transaction> {
    assemble(|field| hex::decode(form.all(field).nth(index)?).ok())
}

/// Submits a form's transaction, after its preparation if it has one.
async fn hand_in_prepared(
    visit: &Visit,
    form: &Form,
    transaction: &Transaction,
) -> Result<Option<Refused>, Fault> {
    if let Some(before) = assemble(|field| hex::decode(form.get(&format!("before_{field}"))).ok())
        && let Err(fault) = hand_in(visit, &before).await
        && !is_known(visit, &before).await
    {
        return Err(fault);
    }
    hand_in(visit, transaction).await
}

/// A signed transaction from the bytes of its fields.
fn assemble(bytes: impl Fn(&str) -> Option<Vec<u8>>) -> Option<Transaction> {
    let draft = Transaction::decode(&bytes("draft")?).ok()?.body().clone();
    let signature = match draft.signer.suite() {
        Suite::Ed25519 => Signature::Ed25519(bytes("signature")?.try_into().ok()?),
        Suite::WebAuthn => Signature::WebAuthn(Box::new(Assertion {
            authenticator_data: bytes("authenticator_data")?,
            client_data_json: bytes("client_data")?,
            signature: webauthn::from_der(&bytes("signature")?)?,
        })),
        Suite::Sm2 | Suite::WebAuthnRsa => return None,
    };
    Transaction::new(draft, signature).ok()
}

async fn signed(visit: Visit, form: Form) -> Result<Response, Fault> {
    let back = local(form.get("back")).to_owned();
    let Some(transaction) = complete(&form, 0) else {
        const TITLE: Text = Text { en: "Invalid signature", zh: "签名无效" };
        return Err(visit.fault(Problem::new(400, "request.malformed", TITLE)));
    };
    let success = match local(form.get("then")) {
        "/" => outcome_of(&transaction, &back),
        path => format!("{path}{}", transaction.digest()),
    };
    match hand_in_prepared(&visit, &form, &transaction).await {
        Ok(None) => Ok(finish(&visit, &form, &success).await),
        Ok(Some(_)) => Ok(Redirect::to(&outcome_of(&transaction, &back)).into_response()),
        // The same form was sent twice.
        Err(fault) if fault.problem.status == 409 && is_known(&visit, &transaction).await => {
            let first = visit.transaction(transaction.digest()).await?;
            let outcome = outcome_of(&transaction, &back);
            if first.is_some_and(|first| first.outcome.refused().is_some()) {
                return Ok(Redirect::to(&outcome).into_response());
            }
            Ok(finish(&visit, &form, &success).await)
        }
        // The node has not taken it, so it is not on the ledger.
        Err(fault) if matches!(fault.problem.status, 400..=499) => {
            let look = &*visit;
            let title = look.say("Submission failed", "提交失败");
            let is_old = STALE.contains(&fault.problem.code.as_str());
            Ok(visit.page(title).status(fault.problem.status).body(html! {
                h1 { (title) }
                p .wrong {
                    @if is_old { (look.say(
                        "The signing page has expired: it was open too long, or you signed \
                         something else in the meantime.",
                        "您签署的页面已失效：等待时间过长，或您此后已签署其他操作。"
                    )) } @else { (look.text(&fault.problem.title)) }
                }
                p { (look.say("Nothing has changed.", "未发生任何更改。")) }
                p { a .button href=(back) { (look.say("Go back and try again", "返回重试")) } }
                p .note { bdi { (fault.problem.detail) } }
                (crate::page::error_code(look, &fault.problem.code))
            }))
        }
        Err(fault) => Err(fault),
    }
}

/// Submits the form's second transaction, if it has one, and redirects to `outcome`.
async fn finish(visit: &Visit, form: &Form, outcome: &str) -> Response {
    let is_complete = match complete(form, 1) {
        None => form.all("draft").count() < 2,
        Some(second) if matches!(second.body().action, Action::RequestCancel(_)) => {
            tokio::spawn(cancel_when_counted(visit.clone(), second));
            true
        }
        Some(second) => match hand_in(visit, &second).await {
            Ok(refused) => refused.is_none(),
            Err(_) => is_known(visit, &second).await,
        },
    };
    if is_complete {
        return Redirect::to(outcome).into_response();
    }
    let title =
        visit.say("Submitted, but your text was not attached", "已提交，但所附文字未能保存");
    visit.page(title).status(409).body(html! {
        h1 { (title) }
        form .next method="post" action="/signed" data-private {
            (form.hidden())
            button { (visit.say("Try again", "重试")) }
            a .button.quiet href=(outcome) { (visit.say("Continue without it", "不保存，继续")) }
        }
    })
}

/// Ends a feasibility count once it is answered, even if the tab has been closed.
async fn cancel_when_counted(visit: Visit, transaction: Transaction) {
    if let Action::RequestCancel(cancel) = &transaction.body().action
        && crate::pages::application::counted(&visit, cancel.request).await
    {
        // If this fails, the next application offers to close the count.
        let _ = hand_in(&visit, &transaction).await;
    }
}

/// The problems of a draft that was signed too late.
const STALE: [&str; 4] =
    ["transaction.nonce_used", "transaction.expired", "mempool.nonce_taken", "mempool.expired"];

/// The address of the page that tells what became of a transaction.
fn outcome_of(transaction: &Transaction, back: &str) -> String {
    format!("/signed/{}?back={}", transaction.digest(), part(back))
}

/// Whether the node has this very transaction already.
async fn is_known(visit: &Visit, transaction: &Transaction) -> bool {
    let found = visit.allowed::<IgnoredAny>(format!("transactions/{}", transaction.digest())).await;
    matches!(found, Ok(Some(_)))
}

/// A reload of the page after a form, such as for another language, has nothing to show.
async fn start(visit: Visit) -> Response {
    leave(&visit, "/")
}

/// Leads to another page, and remembers a choice of language or colours on the way.
pub(crate) fn leave(look: &Look, path: &str) -> Response {
    let mut response = Redirect::to(path).into_response();
    look.remember(response.headers_mut());
    response.headers_mut().insert("cache-control", HeaderValue::from_static("no-store"));
    response
}

/// What a transaction did or would have done, from its content.
fn describe(transaction: &medveil_protocol::Transaction) -> Option<Text> {
    let action = &transaction.action;
    let withdrawal =
        transaction.events.iter().flatten().find(|one| one.kind == "consent.withdrawn");
    let provisions = action.fields.get("provisions").filter(|_| action.name == "consent.grant");
    let provisions = provisions.and_then(|list| Provisions::deserialize(list).ok());
    match (action.name.as_str(), provisions) {
        (_, Some(provisions)) => Some(ConsentEffect::of(&provisions).action()),
        ("consent.grant", None) => Some(Text { en: "consents or objects", zh: "授权或拒绝" }),
        ("consent.withdraw", _) if withdrawal.is_some() => withdrawal?.description(),
        (name, _) => medveil_ledger::action::action(name).map(|spec| spec.doc),
    }
}

/// The page with the outcome of a transaction.
async fn outcome(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.transaction(format!("{}?wait=20", part(&id))).await?;
    let found = found.as_ref();
    let look = &*visit;
    let refused = found.and_then(|found| found.outcome.refused());
    let (tone, word, title) = match refused {
        Some(_) => (
            Tone::Bad,
            look.say("Refused", "被拒绝"),
            look.say("This action was rejected", "操作未通过"),
        ),
        None if found.is_some() => (
            Tone::Good,
            look.say("Recorded on the ledger", "已上链存证"),
            look.say("Done", "已完成"),
        ),
        None => (
            Tone::Waiting,
            look.say("Waiting", "等待中"),
            look.say("Awaiting confirmation", "正在等待确认"),
        ),
    };
    let action = found.map_or("", |found| &found.action.name);
    let back = local(visit.parameter("back").unwrap_or_default());
    // The page of a request or contract tells itself what has come of it.
    let tells =
        ["request.", "contract.", "governance."].iter().any(|kind| action.starts_with(kind));
    let shows_result =
        ["/cases/", "/staff", "/destructions/"].iter().any(|it| back.starts_with(it));
    // A hosted contract may not exist yet.
    if (shows_result || action == "contract.host") && found.is_some() && refused.is_none() {
        return Ok(leave(look, back));
    }
    let event = found.and_then(|found| found.events.as_ref()?.first());
    let object = event.and_then(|event| parts::place(&event.object.to_string()));
    if let Some(place) = object.filter(|_| tells && refused.is_none()) {
        return Ok(leave(look, &actor::with_choice(&place, back)));
    }
    let names = Names::ask(&visit).await?;
    let doc = found.and_then(describe);
    Ok(visit.page(title).body(html! {
        p { (parts::mark(tone, word)) }
        h1 { (title) }
        @if let Some(refused) = refused {
            p .wrong { (explain(look, &names, refused)) }
            p { (look.say("Nothing has changed.", "未发生任何更改。")) }
        }
        @if action == "consent.withdraw" && refused.is_none() && back.starts_with("/wallet/") {
            (crate::pages::wallet::offer_objection(look, back))
        }
        (parts::facts([
            (look.say("Action", "操作").to_owned(), html! {
                @match &doc { Some(doc) => (look.text(doc)), None => code { (action) } }
            }),
            (look.say("Time", "时间").to_owned(), parts::time(found.map(|found| found.time_ms))),
        ]))
        p {
            a .button href=(back) {
                (look.say("Continue", "继续"))
            }
        }
        (parts::technical(look, parts::link("transaction", &id)))
    }))
}

/// A path of these pages. Anything else, such as the address of another site, becomes the start
/// page.
pub(crate) fn local(path: &str) -> &str {
    let is_local = path.starts_with('/')
        && !path.starts_with("//")
        && !path.contains(|letter: char| letter == '\\' || letter.is_control());
    if is_local { path } else { "/" }
}

/// The fault when the node's answer lacks something that pages need.
pub(crate) fn unreadable(visit: &Visit) -> Fault {
    const TITLE: Text = Text { en: "Invalid response from the node", zh: "节点响应无效" };
    visit.fault(Problem::new(502, "node.unreadable", TITLE))
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{SigningKey, action::PatientObject};

    use super::*;

    #[test]
    fn a_draft_and_its_signature_make_the_transaction() {
        let key = SigningKey::ed25519([7; 32]);
        let (chain, account) = (ChainId([1; 32]), AccountId([2; 32]));
        let action = PatientObject {}.into();
        let body = Body { chain, account, signer: key.public(), nonce: 3, expires: 9, action };
        let signed = body.clone().sign(&key);
        let Signature::Ed25519(signature) = signed.signature() else { panic!("another suite") };
        let draft = written(&body).unwrap();
        let form = Form::read(&format!("draft={draft}&signature={}", hex::encode(signature)));
        assert_eq!(complete(&form, 0).unwrap().encode(), signed.encode());
        assert!(complete(&Form::read(&format!("draft={draft}&signature=00")), 0).is_none());
    }

    #[test]
    fn the_way_back_stays_on_the_site() {
        assert_eq!(local("/wallet/ab?lang=en"), "/wallet/ab?lang=en");
        for elsewhere in ["https://example.org", "//example.org", "/\\example.org", "", "wallet"] {
            assert_eq!(local(elsewhere), "/", "{elsewhere}");
        }
    }
}
