//! A steward publishes a contract from a template, or other terms of one.
//!
//! ```text
//! template, datasets, label --> all terms and a policy --> who would get what --> signature
//!                                        ^------------------------'
//! ```
//!
//! | file | subject |
//! |---|---|
//! | `terms` | the terms as a form, and what the template fixes |
//! | `plan` | what the plan does to data, and changes of it |
//! | `policy` | the faults of a policy, by line |
//! | `trial` | who would get what, and what would be refused |

mod plan;
mod policy;
mod terms;
mod trial;

use axum::{
    Router,
    response::Response,
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_ledger::{
    Action, ChainId, ContractId, DatasetId, OrganisationId, Refusal, Slug,
    action::{ContractPublish, ContractPublishWithPolicy},
    state::{contract::Contract, dataset},
    template::Template,
    terms::Terms,
};
use medveil_protocol::{Record, status::Tip};

use crate::{
    Console,
    actor::{self, Actor},
    fields::{Checked, Field},
    form::Form,
    names::Names,
    reasons::explain,
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/contracts/new", get(begin).post(publish))
        .route("/contracts/new/plan", get(plan::start).post(plan::show))
        .route("/contracts/new/plan/file", post(plan::file))
}

/// The most datasets of a contract.
const MOST: usize = 32;

/// The longest address that leads back to the form, in bytes.
const LONGEST: usize = 8_000;

/// The choices that are made before the terms.
struct Draft {
    chain: ChainId,
    publisher: OrganisationId,
    label: Slug,
    template: Template,
    datasets: Vec<Dataset>,
    now_ms: u64,
    /// The contract as it is, if there is one with this label.
    before: Option<Contract>,
}

/// A dataset that can be in a contract.
#[derive(Clone)]
struct Dataset {
    id: DatasetId,
    label: String,
    owner: OrganisationId,
}

impl Draft {
    fn revision(&self) -> u64 {
        self.before.as_ref().map_or(0, |before| before.revision) + 1
    }

    /// The action that publishes these terms.
    fn action(&self, terms: Terms, policy: &str) -> Action {
        let (label, revision) = (self.label, self.revision());
        match policy {
            "" => ContractPublish { label, revision, terms }.into(),
            policy => {
                let policy = policy.to_owned();
                ContractPublishWithPolicy { label, revision, terms, policy }.into()
            }
        }
    }

    /// Reads the choices of the first page.
    async fn read(
        visit: &Visit,
        actor: &Actor,
        known: &[Dataset],
        checked: &mut Checked<'_>,
    ) -> Result<Option<Self>, Fault> {
        let look = &**visit;
        let form = checked.form;
        let template = Template::ALL.iter().find(|it| it.name() == form.get("template"));
        let template = checked.need("template", template, look.say("Choose one.", "请选择。"));
        let label = Slug::new(form.get("label")).ok();
        let label = checked.need(
            "label",
            label,
            look.say(
                "Use letters from a to z, digits and hyphens.",
                "只能使用小写字母、数字和连字符。",
            ),
        );
        let datasets =
            known.iter().filter(|it| form.all("dataset").any(|id| id == it.id.to_string()));
        let datasets: Vec<Dataset> = datasets.cloned().collect();
        if !datasets.iter().any(|dataset| dataset.owner == actor.organisation) {
            checked.refuse(
                "dataset",
                look.say(
                    "Choose at least one dataset of your own organisation.",
                    "请至少选择一个本机构的数据集。",
                ),
            );
        }
        if datasets.len() > MOST {
            checked.refuse(
                "dataset",
                look.say("Choose 32 datasets at most.", "最多选择 32 个数据集。"),
            );
        }
        let (chain, Tip { time_ms: now_ms, .. }) = visit.tip().await?;
        let Some((template, label)) = template.zip(label).filter(|_| !checked.is_wrong()) else {
            return Ok(None);
        };
        let publisher = actor.organisation;
        let id = ContractId::derive(chain, publisher, label);
        let before = visit.find::<Record<Contract>>(format!("contracts/{id}")).await?;
        let before = before.map(|before| before.value);
        Ok(Some(Self { chain, publisher, label, template: *template, datasets, now_ms, before }))
    }
}

/// The datasets of all members.
async fn datasets(visit: &Visit) -> Result<Vec<Dataset>, Fault> {
    let list = visit.all::<Record<dataset::Dataset>>("datasets", |_| true).await?;
    let read = |item: &Record<dataset::Dataset>| {
        let value = &item.value;
        Some(Dataset {
            id: item.id.parse().ok()?,
            label: value.label.to_string(),
            owner: value.organisation,
        })
    };
    Ok(list.iter().filter_map(read).collect())
}

/// The choice of a template, and then the form with its terms.
async fn begin(visit: Visit, form: Form) -> Result<Response, Fault> {
    let names = Names::ask(&visit).await?;
    let actor = Actor::find(&visit, form.get(actor::CHOSEN)).await?;
    let known = datasets(&visit).await?;
    let mut checked = Checked::new(&form);
    if let Some(actor) = actor.as_ref().filter(|_| form.has("template"))
        && let Some(draft) = Draft::read(&visit, actor, &known, &mut checked).await?
    {
        let page = TermsPage { visit: &visit, names: &names, actor, draft: &draft };
        return Ok(page.show(&checked, html! {}));
    }
    Ok(choice(&visit, &names, actor.as_ref(), &known, &checked))
}

fn choice(
    visit: &Visit,
    names: &Names,
    actor: Option<&Actor>,
    known: &[Dataset],
    checked: &Checked<'_>,
) -> Response {
    let look = &**visit;
    let title = look.say("Publish a contract", "发布合同");
    let status = if checked.is_wrong() { 422 } else { 200 };
    visit.page(title).status(status).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "A template gives you terms that fit together. You can change most of them on the next \
             page.",
            "模板提供一套相互协调的条款，其中大部分可在下一页修改。"
        )) }
        (actor::choice(look, names, actor))
        @if let Some(actor) = actor {
            @let own = |it: &&Dataset| it.owner == actor.organisation;
            @let name = |it: &Dataset| format!("{}, {}", it.label, names.of(it.owner.as_str()));
            @let check = |it: &Dataset| (
                it.id.to_string(), name(it),
                checked.form.all("dataset").any(|id| id == it.id.to_string())
            );
            form .panel {
                (checked.summary(look))
                (actor.field())
                (checked.select(
                    &Field {
                        name: "template", label: look.say("Template", "模板"), ..Field::default()
                    },
                    Template::ALL.iter().map(
                        |it| (it.name().to_owned(), template_name(look, *it))
                    )))
                (checked.text(&Field {
                    name: "label",
                    label: look.say("Name of the contract", "合同名称"),
                    about: look.say("Such as diabetes-2026. Everybody can read it. With the name \
                                     of one of your contracts, you publish other terms of it.",
                                    "例如 diabetes-2026，公开可见。若与已有合同同名，\
                                     则为修订其条款。"),
                    ..Field::default()
                }))
                (checked.checks(
                    "dataset", look.say("Your data", "本机构的数据集"),
                    known.iter().filter(own).map(check)
                ))
                details {
                    summary {
                        (look.say(
                            "Data of other hospitals, which must sign too",
                            "其他医院的数据集（须其会签）"
                        ))
                    }
                    (checked.checks(
                        "dataset", look.say("Their data", "数据集"),
                        known.iter().filter(|it| !own(it)).map(check)
                    ))
                }
                p { button { (look.say("See the terms", "查看条款")) } }
            }
        }
    })
}

fn template_name(look: &Look, template: Template) -> String {
    look.say(&template.name().replace('-', " "), template.chinese()).to_owned()
}

/// The page with the terms.
struct TermsPage<'a> {
    visit: &'a Visit,
    names: &'a Names,
    actor: &'a Actor,
    draft: &'a Draft,
}

impl TermsPage<'_> {
    /// The form with what was typed, and what came of it.
    fn show(&self, checked: &Checked<'_>, result: Markup) -> Response {
        let (look, draft) = (&**self.visit, self.draft);
        let title = template_name(look, draft.template);
        let status = if checked.is_wrong() { 422 } else { 200 };
        let policy = draft.before.as_ref().and_then(|before| before.policy.as_deref());
        let policy = if checked.form.has("policy") {
            checked.form.get("policy")
        } else {
            policy.unwrap_or_default()
        };
        self.visit.page(draft.label.to_string()).status(status).script("digest.js").body(html! {
            p .kicker { (title) }
            h1 { bdi { (draft.label) } }
            @if draft.before.is_some() {
                p .notice { (look.say(
                    "This contract exists. You publish other terms of it, and requests that still \
                     wait must be made again.",
                    "此合同已存在。您将发布新版条款，尚待审批的申请须重新提交。"
                )) }
            }
            (result)
            form #terms method="post" action="/contracts/new" data-again="terms" {
                (checked.summary(look))
                (self.actor.field())
                input type="hidden" name="template" value=(draft.template.name());
                input type="hidden" name="label" value=(draft.label);
                @for dataset in &draft.datasets {
                    input type="hidden" name="dataset" value=(dataset.id);
                }
                p {
                    (look.say("Data: ", "数据集："))
                    @for (at, dataset) in draft.datasets.iter().enumerate() {
                        @if at > 0 { ", " } bdi { (dataset.label) }
                        " (" (self.names.of(dataset.owner.as_str())) ")"
                    }
                }
                (terms::form(look, self.names, draft, checked))
                h2 { (look.say("Policy", "策略")) }
                label .field.broad {
                    (look.say(
                        "Further limits, in Cedar. Leave it empty if the terms are enough.",
                        "以 Cedar 编写的附加限制，无需时留空。"
                    ))
                    textarea .code name="policy" rows="8" spellcheck="false" { (policy) }
                    (checked.fault("policy"))
                }
                p .next {
                    button .quiet name="step" value="try" {
                        (look.say("See who would get what", "试算：谁可获得什么"))
                    }
                    button name="step" value="sign" { (look.say("Publish", "发布")) }
                }
            }
        })
    }
}

/// Tries the terms, or asks for the signature that publishes them.
async fn publish(visit: Visit, form: Form) -> Result<Response, Fault> {
    // A visitor who has looked at the plan comes back to the terms.
    let is_back = form.get("step") == "terms";
    let form = if is_back { plan::taken(&form) } else { form };
    let names = Names::ask(&visit).await?;
    let known = datasets(&visit).await?;
    let mut checked = Checked::new(&form);
    let actor = Actor::find(&visit, form.get(actor::CHOSEN)).await?;
    let Some(actor) = actor else { return Ok(choice(&visit, &names, None, &known, &checked)) };
    let Some(draft) = Draft::read(&visit, &actor, &known, &mut checked).await? else {
        return Ok(choice(&visit, &names, Some(&actor), &known, &checked));
    };
    let look = &*visit;
    let page = TermsPage { visit: &visit, names: &names, actor: &actor, draft: &draft };
    if is_back {
        return Ok(page.show(&checked, html! {}));
    }
    let terms = terms::read(look, &draft, &mut checked);
    let policy = form.get("policy").replace("\r\n", "\n");
    let mut result = html! {};
    if let Some(fault) = policy::fault(look, &policy) {
        checked.refuse(
            "policy",
            look.say("This policy cannot be used. See above.", "此策略无法使用，见上方说明。"),
        );
        result = fault;
    }
    if terms.is_none() {
        checked.refuse("terms", "");
    }
    let Some(terms) = terms.filter(|_| !checked.is_wrong()) else {
        return Ok(page.show(&checked, result));
    };
    if let Err(refusal) = terms.check(draft.now_ms) {
        checked.refuse("", refusal.name());
        let refusal = Refusal::of(&refusal);
        return Ok(page.show(
            &checked,
            html! { p .notice {
                strong { (look.say("These terms do not fit together. ", "条款相互矛盾。")) }
                (explain(look, &names, &refusal))
            } },
        ));
    }
    let action = draft.action(terms.clone(), &policy);
    let trial = trial::table(&visit, &names, &actor, &draft, &terms, action.clone()).await?;
    let remarks = plan::remarks(look, &form);
    if form.get("step") != "sign" || trial.is_refused {
        return Ok(page.show(&checked, html! { (remarks) (trial.shown) }));
    }
    let others = draft.datasets.iter().map(|it| it.owner).filter(|it| *it != draft.publisher);
    let others: std::collections::BTreeSet<OrganisationId> = others.collect();
    // All that was typed comes back with the form, unless it is too long for an address.
    let typed = format!("/contracts/new?{}", form.query_without("step"));
    let back = if typed.len() <= LONGEST { typed } else { actor.at("/contracts/new") };
    let asked = Asked {
        title: look.say("Sign the contract", "签署合同"),
        words: html! {
            p .sentence { (names.of(draft.publisher.as_str())) ": " bdi { (draft.label) } }
            (super::contracts::terms(look, &names, &terms))
            @if !policy.is_empty() { pre .said { (policy) } }
            (remarks)
            p {
                @if others.is_empty() {
                    (look.say(
                        "From the moment of your signature, requests are decided by these terms.",
                        "自您签署之时起，申请即按上述条款裁决。"
                    ))
                } @else {
                    (look.say(
                        "Nothing is granted before these have signed, too: ",
                        "以下数据方会签前不会批准任何申请："
                    ))
                    @for (at, other) in others.iter().enumerate() {
                        @if at > 0 { ", " } (names.of(other.as_str()))
                    }
                    (look.say(".", "。"))
                }
            }
            details { summary { (look.say("Who would get what", "谁可获得什么")) } (trial.shown) }
        },
        signers: actor.accounts.clone(),
        back,
        at_once: false,
    };
    signing::ask(&visit, action, asked).await
}

/// The address at which other terms of a contract are written.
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
