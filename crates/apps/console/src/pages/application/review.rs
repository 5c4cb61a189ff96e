//! Shows a completed form with the ledger's likely decision, and asks for the signature.
//!
//! Both steps return `None` if the form has errors.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{
    Action, Digest, ObjectRef, RequestId,
    action::{JobSubmit, RequestCancel, RequestSubmit},
    state::request::{Ask, Subject},
};
use medveil_protocol::{
    AnswerKey, AnswerKeyRequest, Forecast, ForecastRequest, build,
    document::{Document, DocumentKind},
};

use super::{
    Offer, analyses,
    cohort::{self, Selection},
    draft, feasibility,
    outlook::Outlook,
    size, study, usage,
};
use crate::{
    actor::Actor,
    documents,
    fields::{self, Checked},
    form::Form,
    pages::jobs,
    parts,
    reasons::explain,
    signing::{self, Asked},
    visit::{Fault, Look, Visit},
    words,
};

pub(super) async fn application(
    visit: &Visit,
    offer: &Offer,
    checked: &mut Checked<'_>,
    back: String,
) -> Result<Option<Response>, Fault> {
    let (look, form, variables) = (&**visit, checked.form, &offer.variables);
    let is_full = offer.takes_documents && (form.has(draft::MARK) || offer.answers.is_some());
    let study = is_full.then(|| study::read(look, checked)).flatten();
    let ask = usage::read(look, offer, checked);
    let query =
        offer.answers.and_then(|rules| analyses::read(look, variables, checked, rules.noise));
    let selects = offer.answers.is_none() && offer.takes_selections;
    let selection = selects.then(|| Selection::read(look, variables, checked));
    let (Some(actor), Some(mut ask), false) = (&offer.actor, ask, checked.is_wrong()) else {
        return Ok(None);
    };
    if let Some(count) = feasibility::left_open(visit, actor, &ask).await? {
        return feasibility::close(visit, actor, count, back, "review").await.map(Some);
    }
    let (action, content): (Action, _) = if let Some(query) = query {
        let question = query.to_json();
        ask.query = JobSubmit::query(&question);
        ask.epsilon = query.question.spend().map_or(0, |(epsilon, _)| epsilon);
        let request = build!(AnswerKeyRequest { ask: ask.clone() });
        let reader = visit.post::<AnswerKey>("answer-keys", request).await?.reader;
        let content = html! { (jobs::in_words(look, &question)) (signing::continue_at("/jobs/")) };
        (JobSubmit { ask: ask.clone(), question, reader }.into(), content)
    } else {
        let content = match selection {
            Some(selection) => {
                cohort(visit, offer, checked, &mut ask, &selection, Some(back.as_str())).await?
            }
            None => Some(html! {}),
        };
        let Some(content) = content else { return Ok(None) };
        (RequestSubmit { ask: ask.clone() }.into(), content)
    };
    let details = match &study {
        Some(study) => Some(documents::store(visit, study).await?),
        None => None,
    };
    let forecast = forecast(visit, offer, actor, &ask).await?;
    let words = html! {
        @if is_full { (study_summary(look, form)) }
        (summary(look, offer, actor, &ask)) (content) (forecast)
        p .note { (look.say(
            "All members can see who applied, for which purpose, and the decision. You can \
             withdraw the application later.",
            "申请机构、用途和审批结果对全体成员可见。提交后可以撤回申请。"
        )) }
    };
    let title = look.say("Review your application", "核对申请");
    let asked = Asked { title, words, signers: actor.accounts.clone(), back, at_once: false };
    let attach = |id: Digest| Some(signing::attach(ObjectRef::request(RequestId(id.0)), details?));
    signing::ask_with(visit, action, attach, asked).await.map(Some)
}

pub(super) async fn count(
    visit: &Visit,
    offer: &Offer,
    checked: &mut Checked<'_>,
    back: String,
) -> Result<Option<Response>, Fault> {
    let look = &**visit;
    let ask = usage::read(look, offer, checked);
    let selection = Selection::read(look, &offer.variables, checked);
    let is_ready = offer.takes_selections && offer.answers.is_none() && !checked.is_wrong();
    let (Some(actor), Some(mut ask), true) = (&offer.actor, ask, is_ready) else { return Ok(None) };
    if let Some(count) = feasibility::left_open(visit, actor, &ask).await? {
        return feasibility::close(visit, actor, count, back, "count").await.map(Some);
    }
    ask.epsilon = 0;
    let content = cohort(visit, offer, checked, &mut ask, &selection, None).await?;
    let Some(content) = content else { return Ok(None) };
    let words = html! {
        p { (look.say(
            "The hospitals will estimate how many patients match. This needs no approval and \
             releases no records. Your organisation has 10 counts per dataset in 30 days.",
            "医院将估算符合条件的患者人数，无需审批，也不交付任何记录。\
             每个机构对同一数据集 30 天内可计数 10 次。"
        )) }
        (content)
        (signing::continue_at(&format!("{back}&signed=")))
    };
    let title = look.say("Count patients", "估算患者数");
    let asked = Asked { title, words, signers: actor.accounts.clone(), back, at_once: false };
    let close = |id: Digest| Some(RequestCancel { request: RequestId(id.0) }.into());
    signing::ask_with(visit, RequestSubmit { ask }, close, asked).await.map(Some)
}

/// Binds and describes the cohort, unless the hospital would refuse its variables. An application
/// passes the address of its `draft`; a count has none.
async fn cohort(
    visit: &Visit,
    offer: &Offer,
    checked: &mut Checked<'_>,
    ask: &mut Ask,
    selection: &Selection,
    draft: Option<&str>,
) -> Result<Option<Html>, Fault> {
    let is_count = draft.is_none();
    let prefix = if is_count { cohort::COUNT_ONLY } else { "" };
    let text =
        (is_count || selection.is_partial()).then(|| format!("{prefix}{}", selection.to_toml()));
    let outlook = Outlook::new(visit, offer, ask, text.as_deref()).await?;
    if let Some(actor) = &offer.actor
        && let Some(conflict) = outlook.conflict(visit, actor.organisation).await?
    {
        checked.refuse("column", conflict);
        return Ok(None);
    }
    let conditions = outlook.conditions(visit, offer, selection.has_criteria());
    let Some(text) = text else { return Ok(Some(conditions)) };
    let description = bind(visit, ask, &text).await?;
    let size = match &offer.actor {
        Some(actor) if !is_count && selection.has_criteria() => {
            size::notice(visit, offer, actor.organisation, ask, &text, draft).await
        }
        _ => html! {},
    };
    Ok(Some(html! { (description) (size) (conditions) }))
}

/// Stores a selection, makes it the request's query, and describes it.
async fn bind(visit: &Visit, ask: &mut Ask, selection: &str) -> Result<Html, Fault> {
    let document = Document::new(DocumentKind::Selection, selection.as_bytes());
    let document = document.map_err(|error| documents::invalid(visit, error))?;
    ask.query = documents::store(visit, &document).await?;
    let summary = cohort::describe(visit, selection);
    Ok(html! { h3 { (visit.say("Cohort", "研究队列")) } (summary) })
}

fn study_summary(look: &Look, form: &Form) -> Html {
    let files = Vec::from_iter(draft::uploads(form).iter().map(|file| file.name)).join(", ");
    let fact = |en, zh, text: &str| (look.say(en, zh).to_owned(), html! { bdi { (text) } });
    html! {
        h2 { bdi { (form.get("title")) } }
        p .authored { bdi { (form.get("aim")) } }
        (parts::facts([
            fact("Principal investigator", "课题负责人", form.get("investigator")),
            fact("Documents", "附件", if files.is_empty() { "–" } else { &files }),
        ]))
    }
}

fn summary(look: &Look, offer: &Offer, actor: &Actor, ask: &Ask) -> Html {
    let fact = |en, zh, values: Vec<String>| {
        let text = values.join(look.say("; ", "、"));
        (!text.is_empty()).then(|| (look.say(en, zh).to_owned(), html! { bdi { (text) } }))
    };
    let commercial = ask.commercial.then(|| look.say("commercial use", "商业用途").to_owned());
    let purposes = ask.purposes.iter().map(|it| words::purpose(look, it.name()));
    let classes = ask.classes.iter().map(|it| words::class(look, it.name()));
    let datasets = offer.datasets.iter().filter(|(id, _)| ask.datasets.contains(id));
    let epsilon = (ask.epsilon > 0).then(|| fields::decimal(ask.epsilon));
    let facts = [
        fact("Applicant", "申请机构", vec![offer.names.of(actor.organisation.as_str()).to_owned()]),
        Some((look.say("Contract", "合同").to_owned(), parts::link("contract", &offer.id))),
        fact("Purpose", "用途", purposes.chain(commercial).collect()),
        fact("Datasets", "数据集", datasets.map(|(_, name)| name.clone()).collect()),
        fact("Data classes", "数据类别", classes.collect()),
        fact("Privacy budget", "隐私预算", Vec::from_iter(epsilon)),
    ];
    parts::facts(facts.into_iter().flatten())
}

/// Predicts the ledger's decision, assuming that the committee approves.
async fn forecast(visit: &Visit, offer: &Offer, actor: &Actor, ask: &Ask) -> Result<Html, Fault> {
    let look = &**visit;
    if ask.subject != Subject::Cohort {
        return Ok(html! { p .note { (look.say(
            "You will learn whether the patient has consented after you sign.",
            "签署后方可得知患者是否已授权。"
        )) } });
    }
    // A signed-in visitor asks for their own account.
    let account = actor.accounts.first().filter(|_| !actor.is_signed_in);
    let request = ForecastRequest::new(ask.clone(), account.copied());
    let answer = visit.post::<Forecast>("forecasts", request).await?;
    Ok(html! {
        @if let Some(refusal) = answer.outcome.refused() {
            p .notice {
                strong { (look.say("This application would be refused. ", "此申请将被拒绝。")) }
                (explain(look, &offer.names, refusal))
            }
        } @else if answer.approvals > 0 {
            p .notice.good {
                (look.say(
                    "The application meets the contract's terms and will go to the committee. \
                     Approvals needed: ",
                    "申请符合合同条款，将提交委员会审批。所需赞成票数："
                ))
                (answer.approvals)
            }
        } @else {
            p .notice.good { (look.say(
                "The application meets the contract's terms and needs no committee approval.",
                "申请符合合同条款，无需委员会审批。"
            )) }
        }
    })
}
