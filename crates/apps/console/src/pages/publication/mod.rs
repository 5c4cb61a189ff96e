//! Creates a contract from a template, or amends one.
//!
//! | file | subject |
//! |---|---|
//! | `draft` | title, template and datasets |
//! | `host` | the runner and the reviewers of a hosted contract |
//! | `defaults` | the initial terms, and those that the template fixes |
//! | `terms_form`, `terms` | the form for the terms; reading it |
//! | `plan` | previews, edits and stores the plan |
//! | `policy` | errors in a Cedar policy, by line |
//! | `trial` | a preview of who could get data |

mod defaults;
mod draft;
mod host;
mod plan;
mod policy;
mod terms;
mod terms_form;
mod trial;

use axum::{
    Router,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    Action, ObjectRef, Refusal, action::ContractAssume, state::contract::Contract, terms::Terms,
};
use medveil_protocol::ContractTitle;

use self::draft::Draft;
use super::contracts;
use crate::{
    Console,
    actor::{self, Actor},
    documents,
    fields::Checked,
    form::Form,
    names::Names,
    reasons::explain,
    signing::{self, Asked},
    visit::{Fault, Visit, part},
};
pub(super) use terms::{day_of, read_date};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/contracts/new", get(begin).post(submit))
        .route("/contracts/new/host", get(host::page).post(host::page))
        .route("/contracts/new/plan", get(plan::start).post(plan::show))
        .route("/contracts/new/plan/file", post(plan::file))
}

/// The longest URL that leads back to the filled-in form.
const MAX_URL_BYTES: usize = 8_000;

async fn begin(visit: Visit, form: Form) -> Result<Response, Fault> {
    step(&visit, &form, false).await
}

async fn submit(visit: Visit, form: Form) -> Result<Response, Fault> {
    // The visitor returns from the plan editor.
    if form.get("step") == "terms" {
        return step(&visit, &plan::taken(&form).with("step", "terms"), false).await;
    }
    step(&visit, &form, true).await
}

async fn step(visit: &Visit, form: &Form, has_terms: bool) -> Result<Response, Fault> {
    let names = Names::ask(visit).await?;
    let actor = Actor::find(visit, form.get(actor::CHOSEN)).await?;
    let mut checked = Checked::new(form);
    if let Some(actor) = actor.as_ref().filter(|_| has_terms || form.has("template"))
        && let Some(draft) = Draft::read(visit, actor, &mut checked).await?
    {
        if draft.is_hosted && draft.hosting.is_none() {
            let choices = form.with("label", draft.label.as_str()).query_without("step");
            return Ok(signing::leave(visit, &format!("{}?{choices}", host::PATH)));
        }
        let page = TermsPage { visit, names: &names, actor, draft: &draft };
        return if has_terms {
            page.review(checked).await
        } else {
            let settled = plan::settled(visit, &draft, form).await?;
            Ok(page.show(&settled.as_ref().map_or(checked, Checked::new), html! {}))
        };
    }
    draft::page(visit, &names, actor.as_ref(), &checked).await
}

struct TermsPage<'a> {
    visit: &'a Visit,
    names: &'a Names,
    actor: &'a Actor,
    draft: &'a Draft,
}

impl TermsPage<'_> {
    fn title<'t>(&'t self, form: &'t Form) -> &'t str {
        let titles = [form.get("title"), self.draft.title_before.as_str()];
        titles.into_iter().find(|title| !title.is_empty()).unwrap_or(self.draft.label.as_str())
    }

    /// Whether a colleague has published a revision since the form was opened.
    fn is_stale(&self, form: &Form) -> bool {
        form.has("revision") && form.get("revision") != self.draft.revision().to_string()
    }

    /// The form as it was typed, below the result of its last submission.
    fn show(&self, checked: &Checked<'_>, result: Html) -> Response {
        let (look, draft, form) = (&**self.visit, self.draft, checked.form);
        let status = if checked.is_wrong() { 422 } else { 200 };
        self.visit.page(self.title(form)).status(status).script("digest.js").body(html! {
            p .kicker { (draft::template_name(look, draft.template)) }
            h1 { bdi { (self.title(form)) } }
            @if self.is_stale(form) {
                p .notice role="alert" {
                    (look.say(
                        "A colleague changed this contract while you were editing. Your entries \
                         are kept below; continuing replaces ",
                        "在您编辑期间，同事已修改此合同。您填写的内容保留如下，继续提交将覆盖"
                    ))
                    a href={ "/contracts/" (draft.id()) } target="_blank" {
                        (look.say("their version.", "对方的版本。"))
                    }
                }
            } @else if draft.before.is_some() {
                p .notice { (look.say(
                    "You are amending a contract. Its projects will stop, and they and pending \
                     applications will have to be resubmitted. For a later end alone, select \
                     Extend on the contract's page (ledger rules 5).",
                    "您正在修订合同。修订后现有项目即停止，须与待审批的申请一样重新提交。\
                     如只需推迟截止日期，请在合同页面选择“延长期限”（第 5 版账本规则）。"
                )) }
            }
            @if draft.is_hosted && draft.before.is_some() {
                p { a href={ (host::PATH) "?label=" (draft.label) } {
                    (look.say("Change only the runner or the reviewers", "仅更换运行账户或审核人"))
                } }
            }
            (result)
            form #terms .panel method="post" action="/contracts/new" data-again="terms"
                data-returned[form.get("step") == "terms"] {
                // Pressing Enter uses the first button.
                button hidden name="step" value="sign" {}
                (checked.summary(look))
                (self.actor.field())
                (draft.hidden())
                input type="hidden" name="revision" value=(draft.revision());
                @if draft.before.is_some() { input type="hidden" name="amends" value=(draft.id()); }
                @if self.actor.is_signed_in {
                    (draft::title_field(look, checked, &draft.title_before))
                }
                (terms_form::form(look, self.names, draft, checked))
                p .next {
                    button name="step" value="sign" { (look.say("Review and sign", "核对并签署")) }
                    button .quiet name="step" value="try" {
                        (look.say("Preview who gets access", "预览适用机构"))
                    }
                }
            }
        })
    }

    /// Validates and tries the terms, then asks for the signature.
    async fn review(&self, mut checked: Checked<'_>) -> Result<Response, Fault> {
        let Self { visit, names, actor, draft } = *self;
        let (look, form) = (&**visit, checked.form);
        let is_renamed = !["", draft.title_before.as_str()].contains(&form.get("title"));
        let title = if is_renamed { draft::read_title(look, &mut checked) } else { None };
        let terms = terms::read(look, draft, &mut checked);
        let policy_error = policy::fault(look, &policy_text(form));
        if policy_error.is_some() {
            checked.refuse("policy", look.say("See the error above.", "错误详情见上方。"));
        }
        let Some(terms) = checked.need("terms", terms, "").filter(|_| !checked.is_wrong()) else {
            return Ok(self.show(&checked, policy_error.unwrap_or_default()));
        };
        if let Err(refusal) = terms.check_as(draft.is_hosted, draft.now_ms) {
            checked.refuse("", refusal.name());
            let notice = html! { p .notice role="alert" {
                strong { (look.say("These terms conflict. ", "条款相互矛盾。")) }
                (explain(look, names, &Refusal::of(&refusal)))
            } };
            return Ok(self.show(&checked, notice));
        }
        let action = draft.action(terms.clone(), &policy_text(form));
        let trial = trial::table(visit, names, actor, draft, &terms, action).await?;
        let findings = html! { (plan::remarks(look, form)) (trial.shown) };
        if form.get("step") != "sign" || trial.is_refused || self.is_stale(form) {
            return Ok(self.show(&checked, findings));
        }
        self.sign(form, terms, title, findings).await
    }

    /// Stores the plan and the title first, so that the ledger never names a missing document.
    async fn sign(
        &self,
        form: &Form,
        terms: Terms,
        title: Option<ContractTitle>,
        findings: Html,
    ) -> Result<Response, Fault> {
        let Self { visit, names, actor, draft } = *self;
        let (look, policy) = (&**visit, policy_text(form));
        let agreed = plan::agreed(draft, form);
        let plan_notice = plan::store(visit, draft, agreed.as_ref()).await?;
        let preview = super::previews::before_signing(visit, names, draft.id(), &terms).await;
        let assumptions = plan::needed_assumptions(visit, draft, form).await?;
        let title = documents::store_content(visit, title).await?;
        let datasets = super::datasets::links(visit, names, &terms.datasets).await?;
        let mut others = draft.owners();
        others.remove(&draft.publisher);
        let typed = format!("/contracts/new?{}", form.query_without("step"));
        let asked = Asked {
            title: look.say("Sign the contract", "签署合同"),
            words: html! {
                h2 { bdi { (self.title(form)) } }
                (datasets)
                (contracts::terms(look, names, &terms, draft.is_hosted))
                @match &draft.hosting {
                    Some(hosting) => (super::hosting::terms(look, hosting)),
                    None => (contracts::premises(look, assumptions, agreed.as_ref())),
                }
                (contracts::policy(look, &policy))
                (plan_notice)
                (preview)
                (findings)
                p {
                    @if others.is_empty() {
                        (look.say("The contract takes effect when you sign.", "合同签署后即生效。"))
                    } @else {
                        (look.say(
                            "It takes effect once countersigned by ",
                            "经以下机构会签后生效："
                        ))
                        (names.links(&others))
                    }
                }
            },
            signers: actor.accounts.clone(),
            back: if typed.len() <= MAX_URL_BYTES { typed } else { actor.at("/contracts/new") },
            at_once: false,
        };
        let attach = |_| Some(signing::attach(ObjectRef::contract(draft.id()), title?));
        let (label, revision) = (draft.label, draft.revision());
        let assume = |assumptions| Action::from(ContractAssume { label, revision, assumptions });
        let publish = draft.action(terms, &policy);
        signing::ask_after(visit, assumptions.map(assume), publish, attach, asked).await
    }
}

fn policy_text(form: &Form) -> String {
    form.get("policy").replace("\r\n", "\n")
}

/// The URL for amending a contract.
pub(super) fn place(contract: &Contract, actor: &Actor) -> String {
    let terms = &contract.terms;
    let datasets: String = terms.datasets.iter().map(|id| format!("&dataset={id}")).collect();
    let (label, template) = (contract.label.to_string(), terms.template.to_string());
    actor.at(&format!(
        "/contracts/new?label={}&template={}{datasets}",
        part(&label),
        part(&template)
    ))
}
