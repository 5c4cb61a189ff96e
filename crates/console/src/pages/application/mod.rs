//! A researcher applies for data under a contract, and sees beforehand what the ledger would say.
//!
//! Nothing happens before the signature, so the form is an ordinary address: it can be opened again
//! with all that was typed.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    AccountId, ContractId, DatasetId, Digest,
    action::RequestSubmit,
    bounded::BoundedSet,
    state::{
        budget::Budget,
        contract::Contract,
        dataset::Dataset,
        request::{Ask, Subject},
    },
    terms::{ExportRule, Terms},
    vocabulary::{Condition, DataClass, Purpose},
};
use medveil_protocol::{Forecast, ForecastRequest, Record};

use crate::{
    Console,
    actor::{self, Actor},
    fields::{self, Checked, Field},
    form::Form,
    names::Names,
    parts,
    reasons::explain,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts/{id}/apply", get(apply))
}

/// The parameter of a form that is filled in.
const FILLED: &str = "filled";

/// The contract by which somebody applies.
struct Offer {
    id: ContractId,
    label: String,
    revision: u64,
    terms: Terms,
    /// Its record, for the state that it is in.
    value: Contract,
    /// Ids and names of the datasets.
    datasets: Vec<(DatasetId, String)>,
}

impl Offer {
    async fn find(visit: &Visit, names: &Names, id: &str) -> Result<Self, Fault> {
        let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(id))).await?;
        let value = &found.value;
        let (terms, revision) = (value.terms.clone(), value.revision);
        let id = id.parse().map_err(|_| unreadable(visit))?;
        let mut datasets = Vec::new();
        for dataset in terms.datasets.iter() {
            let found = visit.get::<Record<Dataset>>(format!("datasets/{dataset}")).await?;
            let value = &found.value;
            let owner = value.organisation.as_str();
            let name = format!("{}, {}", value.label, names.of(owner));
            datasets.push((*dataset, name));
        }
        let (label, value) = (value.label.to_string(), value.clone());
        Ok(Self { id, label, revision, terms, value, datasets })
    }

    fn path(&self) -> String {
        format!("/contracts/{}/apply", self.id)
    }

    /// The purposes that can be asked for: those of the contract first, then the narrower ones.
    fn purposes(&self) -> Vec<Purpose> {
        let own = self.terms.purposes.iter().copied();
        let within = |purpose: &Purpose| {
            !self.terms.purposes.contains(purpose)
                && self.terms.purposes.iter().any(|broader| purpose.is_within(*broader))
        };
        own.chain(Purpose::ALL.iter().copied().filter(within)).collect()
    }

    fn undertakings(&self) -> impl Iterator<Item = Condition> {
        self.terms.conditions.iter().copied().filter(|condition| condition.is_undertaken())
    }

    fn needs_ethics(&self) -> bool {
        self.terms.conditions.contains(&Condition::EthicsApproval)
    }
}

async fn apply(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    let names = Names::ask(&visit).await?;
    let offer = Offer::find(&visit, &names, &id).await?;
    let actor = Actor::find(&visit, form.get(actor::CHOSEN)).await?;
    let mut checked = Checked::new(&form);
    let ask = if form.has(FILLED) { ask(&visit, &offer, &mut checked) } else { None };
    let Some((actor, ask)) = actor.as_ref().zip(ask) else {
        return page(&visit, &names, &offer, actor.as_ref(), &checked).await;
    };
    let forecast = forecast(&visit, &names, actor, &ask).await?;
    let look = &*visit;
    let title = look.say("Sign your application", "签署申请");
    let asked = Asked {
        title,
        words: html! {
            (summary(look, &names, &offer, actor, &ask))
            (forecast)
            p .note { (look.say(
                "Your application and the answer stay on the ledger for all members to see. You \
                 can take it back later.",
                "申请及裁决将永久记入账本，所有成员可见。您可以随后撤销申请。"
            )) }
        },
        signers: actor.accounts.clone(),
        back: format!("{}?{}", offer.path(), form.query_without(FILLED)),
        at_once: false,
    };
    signing::ask(&visit, RequestSubmit { ask }, asked).await
}

/// The request in the form, if all its fields can be read.
fn ask(look: &Look, offer: &Offer, checked: &mut Checked<'_>) -> Option<Ask> {
    let (terms, form) = (&offer.terms, checked.form);
    let one = look.say("Choose at least one.", "请至少选择一项。");
    let purposes = form.chosen("purpose", &offer.purposes(), Purpose::name);
    let most = look.say("Choose one to four purposes.", "请选择一至四种用途。");
    let purposes = checked.need("purpose", BoundedSet::new(purposes).ok(), most);
    let datasets = terms.datasets.iter().copied();
    let datasets = datasets.filter(|it| form.all("dataset").any(|id| id == it.to_string()));
    let datasets = checked.need("dataset", BoundedSet::new(datasets).ok(), one);
    let classes = form.chosen("class", DataClass::ALL, DataClass::name);
    let classes = classes.into_iter().filter(|class| terms.classes.contains(class));
    let classes = checked.need("class", BoundedSet::new(classes).ok(), one);
    let undertakings = form.chosen("undertake", Condition::ALL, Condition::name);
    if offer.undertakings().any(|condition| !undertakings.contains(&condition)) {
        checked.refuse(
            "undertake",
            look.say("The contract asks for each of these.", "合同要求承诺以上各项。"),
        );
    }
    let ethics = checked.digest(look, "ethics");
    if offer.needs_ethics() && form.get("ethics").is_empty() {
        checked.refuse(
            "ethics",
            look.say("The contract asks for this approval.", "合同要求提供伦理批件。"),
        );
    }
    let subject = if terms.is_about_one_patient() {
        let patient: Option<AccountId> = form.get("patient").parse().ok();
        let wrong = look.say(
            "This is not a patient's handle: 64 digits and letters.",
            "患者标识应为 64 位字母数字。",
        );
        let salt = checked.digest(look, "salt");
        checked.need("patient", patient, wrong).map(|patient| Subject::Patient { patient, salt })
    } else {
        Some(Subject::Cohort)
    };
    let epsilon = match form.get("epsilon") {
        "" => Some(0),
        text => fields::millionths(text),
    };
    let wrong = look.say("This is not a number, such as 0.5.", "请输入数字，如 0.5。");
    let epsilon = checked.need("epsilon", epsilon, wrong);
    let abroad = checked.digest(look, "abroad");
    let query = checked.digest(look, "query");
    let undertakings = BoundedSet::new(undertakings).ok();
    if checked.is_wrong() {
        return None;
    }
    Some(Ask {
        contract: offer.id,
        revision: offer.revision,
        datasets: datasets?,
        purposes: purposes?,
        classes: classes?,
        commercial: terms.commercial && !form.get("commercial").is_empty(),
        undertakings: undertakings?,
        ethics,
        abroad,
        subject: subject?,
        // The same digest as that of the command line, for everything that the contract gives.
        query: query
            .unwrap_or_else(|| Digest::of("medveil/query/1", &[b"all that the contract gives"])),
        epsilon: epsilon?,
    })
}

/// The form.
async fn page(
    visit: &Visit,
    names: &Names,
    offer: &Offer,
    actor: Option<&Actor>,
    checked: &Checked<'_>,
) -> Result<Response, Fault> {
    let left = visit.allowed::<Record<Budget>>(format!("budgets/contract/{}", offer.id)).await?;
    let spent = left.map_or(0, |budget| budget.value.spent);
    let look = &**visit;
    let title = look.say("Apply for data", "申请数据");
    let (terms, form) = (&offer.terms, checked.form);
    // Before anything is typed, the form asks for what the contract gives.
    let is_new = [FILLED, "purpose", "dataset", "class"].iter().all(|field| !form.has(field));
    let is_on = |field: &str, value: &str, at_first: bool| match is_new {
        true => at_first,
        false => form.all(field).any(|it| it == value),
    };
    let status = if checked.is_wrong() { 422 } else { 200 };
    let epsilon = terms.epsilon;
    Ok(visit.page(title).status(status).script("digest.js").body(html! {
        p .kicker { a href={ "/contracts/" (offer.id) } { bdi { (offer.label) } } }
        h1 { (title) }
        p { (super::contracts::state(look, &offer.value)) }
        p .lead { (look.say(
            "Say what you need. Before you sign, you see what the ledger would answer.",
            "请说明所需数据。签署之前，您可以看到账本将如何裁决。"
        )) }
        (actor::choice(look, names, actor))
        @if let Some(actor) = actor {
            form .panel {
                (checked.summary(look))
                (actor.field())
                input type="hidden" name=(FILLED) value="1";
                (checked.checks("purpose", look.say("For what", "用途"),
                offer.purposes().into_iter().map(|it| {
                    (
                        it.name().to_owned(), words::purpose(look, it.name()),
                        is_on("purpose", it.name(), terms.purposes.contains(&it))
                    )
                })))
                (checked.checks("dataset", look.say("Data", "数据集"),
                offer.datasets.iter().map(|(id, name)| {
                    (id.to_string(), name.clone(), is_on("dataset", &id.to_string(), true))
                })))
                (checked.checks("class", look.say("Classes of data", "数据类别"),
                terms.classes.iter().map(|it| {
                    (
                        it.name().to_owned(), words::class(look, it.name()),
                        is_on("class", it.name(), true)
                    )
                })))
                @if terms.is_about_one_patient() {
                    (checked.text(&Field {
                        name: "patient",
                        label: look.say("Patient", "患者"),
                        about: look.say(
                            "The patient's handle, which the patient or the hospital tells you.",
                            "患者标识，由患者或医院告知。"
                        ),
                        ..Field::default()
                    }))
                    @if terms.study.is_some() {
                        (checked.text(&Field {
                            name: "salt",
                            label: look.say("Salt of the study", "研究盐值"),
                            about: look.say(
                                "Only if the patient has agreed to this study alone.",
                                "仅当患者只授权本研究时填写。"
                            ),
                            ..Field::default()
                        }))
                    }
                }
                @if offer.needs_ethics() {
                    (checked.file(
                        look, "ethics",
                        look.say("Approval of the ethics committee", "伦理委员会批件")
                    ))
                }
                @if epsilon.per_request > 0 {
                    (checked.text(&Field {
                        name: "epsilon",
                        label: look.say("Privacy budget (epsilon)", "隐私预算（ε）"),
                        about: &match look.is_chinese() {
                            false => format!(
                                "For figures with noise. At most {} a request; of {} for the whole \
                                 contract, {} are spent.",
                                fields::decimal(epsilon.per_request),
                                fields::decimal(epsilon.total), fields::decimal(spent)
                            ),
                            true => format!(
                                "用于加噪统计。单次上限 {}；合同总额 {}，已用 {}。",
                                fields::decimal(epsilon.per_request),
                                fields::decimal(epsilon.total), fields::decimal(spent)
                            ),
                        },
                        default: &fields::decimal(epsilon.per_request),
                        ..Field::default()
                    }))
                }
                @if terms.commercial {
                    (checked.checks("commercial", look.say("Use", "使用方式"), [
                        (
                            "yes".to_owned(),
                            look.say("It is for a commercial use", "用于商业用途").to_owned(),
                            is_on("commercial", "yes", false)
                        ),
                    ]))
                }
                @if offer.undertakings().next().is_some() {
                    (checked.checks("undertake", look.say("I undertake", "我承诺"),
                    offer.undertakings().map(|it| {
                        (
                            it.name().to_owned(), words::condition(look, it.name()),
                            is_on("undertake", it.name(), false)
                        )
                    })))
                }
                details {
                    summary { (look.say("More", "更多")) }
                    (checked.file(
                        look, "query",
                        look.say(
                            "Your query, if you need only a part of the data",
                            "查询说明（仅需部分数据时）"
                        )
                    ))
                    @if !offer.needs_ethics() {
                        (checked.file(
                            look, "ethics",
                            look.say("Approval of the ethics committee", "伦理委员会批件")
                        ))
                    }
                    @if terms.export == ExportRule::Assessed {
                        (checked.file(
                            look, "abroad",
                            look.say(
                                "Security assessment, if data leave the country",
                                "数据出境安全评估（出境时）"
                            )
                        ))
                    }
                }
                p .note {
                    (look.say("If it is granted, you may use the data for ", "批准后使用期限为"))
                    (parts::span(look, terms.term.access_ms))
                    (look.say(", and then destroy them within ", "，期满后须在"))
                    (parts::span(look, terms.term.destroy_ms))
                    (look.say(".", "内销毁。"))
                }
                p { button { (look.say("Check, then sign", "检查并签署")) } }
            }
        }
    }))
}

/// A summary of the request, shown before it is signed.
fn summary(look: &Look, names: &Names, offer: &Offer, actor: &Actor, ask: &Ask) -> Markup {
    let list = |names: Vec<String>| names.join(look.say(", ", "、"));
    let purposes = ask.purposes.iter().map(|it| words::purpose(look, it.name()));
    let classes = ask.classes.iter().map(|it| words::class(look, it.name()));
    let datasets = offer.datasets.iter().filter(|(id, _)| ask.datasets.contains(id));
    html! {
        p .sentence {
            (names.of(actor.organisation.as_str()))
            (look.say(" asks for data for ", " 申请数据，用途："))
            strong { (list(purposes.collect())) }
            (look.say(".", "。"))
        }
        (parts::facts([
            (look.say("Contract", "合同").to_owned(), html! { bdi { (offer.label) } }),
            (look.say("Data", "数据集").to_owned(), html! {
                @for (_, name) in datasets { div { bdi { (name) } } }
            }),
            (
                look.say("Classes of data", "数据类别").to_owned(),
                html! { (list(classes.collect())) }
            ),
            (look.say("Commercial", "商业用途").to_owned(), html! {
                (if ask.commercial { look.say("yes", "是") } else { look.say("no", "否") })
            }),
            (
                look.say("Privacy budget", "隐私预算").to_owned(),
                html! { (fields::decimal(ask.epsilon)) }
            ),
            (look.say("Approval of the ethics committee", "伦理委员会批件").to_owned(), html! {
                @match ask.ethics { Some(digest) => (parts::id(&digest.to_string())), None => "–" }
            }),
        ]))
    }
}

/// Predicts the ledger's decision now. If a committee decides, it is assumed to approve.
async fn forecast(visit: &Visit, names: &Names, actor: &Actor, ask: &Ask) -> Result<Markup, Fault> {
    let look = &**visit;
    if ask.subject != Subject::Cohort {
        return Ok(html! {
            p .note { (look.say(
                "The ledger answers when you have signed. Nobody learns before that whether a \
                 patient has agreed.",
                "账本在您签署后裁决；在此之前，任何人都无法得知患者是否已授权。"
            )) }
        });
    }
    // A signed-in visitor asks for their own account.
    let account = actor.accounts.first().filter(|_| !actor.is_signed_in);
    let question = ForecastRequest::new(ask.clone(), account.copied());
    let answer = visit.post::<Forecast>("forecasts", question).await?;
    let needed = answer.approvals;
    Ok(html! {
        @if let Some(refusal) = answer.outcome.refused() {
            p .notice {
                strong { (look.say("The ledger would refuse it. ", "账本将拒绝此申请。")) }
                (explain(look, names, refusal))
            }
        } @else {
            p .notice.good {
                strong {
                    @if needed > 0 {
                        (look.say(
                            "The ledger will take it to the committee. ", "账本将提交委员会审批。"
                        ))
                    }
                    @else { (look.say("The ledger will grant it at once. ", "账本将立即批准。")) }
                }
                @if needed > 0 {
                    (look.say("Approvals that it needs: ", "所需赞成票：")) (needed)
                    (look.say(". ", "。"))
                }
            }
        }
    })
}
