//! Previews and edits a contract's plan on fictitious patients.
//!
//! The terms pass through as hidden fields, so the node keeps no draft.

use axum::{
    http::header,
    response::{IntoResponse as _, Response},
};
use maud::{Html, html};
use medveil_deid_core::plan::{Plan as Rules, builtin};
use medveil_desk::{failure, tools::Failed};
use medveil_ledger::{
    Digest,
    state::assumptions::{Assumptions, Controls, Knowledge},
    state::project::PROJECT_RULES,
    template::COHORT_PLAN,
};
use medveil_protocol::{ContractPlan, Empty, Record, build};

use super::Draft;
use crate::{
    actor::{self, Actor},
    fields,
    form::Form,
    pages::hosting,
    plan::{
        Plan, action,
        effect::{Effect, named_people},
        made_up::MadeUp,
    },
    signing,
    visit::{Fault, Look, Visit, part},
};

/// The page for the plan.
pub(super) const PATH: &str = "/contracts/new/plan";

/// The field with a plan that is not built in.
pub(super) const OWN: &str = "own-plan";
/// The field for k.
const GROUP: &str = "group";

/// The plan that the terms name, with the changes of the form. `None` if its text is not here:
/// contracts have only digests of plans.
fn chosen(form: &Form) -> Option<Result<Plan, Failed>> {
    let plan = match form.get(OWN) {
        "" => {
            let digest: Digest = form.get("plan").parse().ok()?;
            match builtin::all().find(|builtin| builtin.has_digest(&digest.0)) {
                Some(found) => Ok(Plan::built_in(found)),
                // One of an earlier version.
                None => Plan::read(&builtin::of_digest(&digest.0)?.to_json().to_string()),
            }
        }
        text => Plan::read(text),
    };
    Some(plan.map(Plan::general).and_then(|plan| changed(plan, form)))
}

/// The plan that the contract will name: the chosen one. `None` if its text is invalid or not here.
pub(super) fn agreed(draft: &Draft, form: &Form) -> Option<Rules> {
    Some(match form.get(OWN) {
        "" => {
            let digest: Digest = form.get("plan").parse().ok()?;
            match draft.plan_before.as_ref().filter(|plan| plan.digest() == digest.0) {
                Some(before) => Rules::from_json(&before.to_json().to_string()).ok()?,
                None if draft.is_for_queries => return None,
                None if draft.is_hosted => {
                    hosting::plans().into_iter().find(|plan| plan.digest() == digest.0)?
                }
                None => builtin::of_digest(&digest.0)?,
            }
        }
        text => Rules::read(text.as_bytes()).ok()?,
    })
}

/// The plan with what the form says about each kind.
fn changed(plan: Plan, form: &Form) -> Result<Plan, Failed> {
    let group = form.get(GROUP).parse().ok();
    let mut plan = group.map_or(Ok(plan.clone()), |group| plan.hiding_among(group))?;
    for (at, column) in MadeUp::get().columns.iter().enumerate() {
        let field = |name: &str| {
            let name = format!("{at}.{name}");
            form.has(&name).then(|| form.get(&name))
        };
        if let Some(action) = action::read(column, field) {
            plan.change(column, action);
        }
    }
    Ok(plan)
}

/// Whether a field belongs to the page of the plan, and not to the terms.
fn is_own(name: &str) -> bool {
    name == GROUP || name.starts_with(|first: char| first.is_ascii_digit())
}

/// The form of the terms with the plan that was made on this page.
pub(super) fn taken(form: &Form) -> Form {
    let terms = form.without(is_own);
    match chosen(form) {
        Some(Ok(plan)) if !is_built_in(&plan) => terms.with(OWN, &plan.text()),
        _ => terms,
    }
}

/// The form of a new contract with the plan that was settled for its only dataset, if any.
pub(super) async fn settled(
    visit: &Visit,
    draft: &Draft,
    form: &Form,
) -> Result<Option<Form>, Fault> {
    let is_untouched =
        draft.before.is_none() && !draft.is_for_queries && !draft.is_hosted && !form.has("plan");
    let (true, [dataset]) = (is_untouched, draft.datasets.as_slice()) else { return Ok(None) };
    let found = visit.allowed::<ContractPlan>(format!("datasets/{}/plan", dataset.id)).await?;
    Ok(found.and_then(|found| {
        let digest = Digest(Rules::read(found.text.as_bytes()).ok()?.digest());
        Some(match builtin::all().any(|builtin| builtin.digest() == digest.0) {
            true => form.with("plan", &digest.to_string()),
            false => form.with(OWN, &Plan::read(&found.text).ok()?.text()),
        })
    }))
}

/// The assumptions that the chosen plan needs, unless the contract already states some.
pub(super) async fn needed_assumptions(
    visit: &Visit,
    draft: &Draft,
    form: &Form,
) -> Result<Option<Assumptions>, Fault> {
    let name = chosen(form).and_then(Result::ok).map(|plan| plan.name());
    if draft.rules < PROJECT_RULES || name.as_deref() != Some(COHORT_PLAN) {
        return Ok(None);
    }
    let path = format!("contracts/{}/assumptions", draft.id());
    let stated = visit.find::<Record<Assumptions>>(path).await?;
    Ok(stated.is_none().then_some(Assumptions::new(Knowledge::Demographics, Controls::Medium)))
}

/// Whether a custodian raises the plan's k to the contract's limit.
fn follows_limit(plan: &Plan) -> bool {
    builtin::find(&plan.name()).is_some()
}

/// Whether every node has this plan.
fn is_built_in(plan: &Plan) -> bool {
    let digest = Rules::read(plan.text().as_bytes()).map(|plan| plan.digest());
    digest.is_ok_and(|digest| builtin::of_digest(&digest).is_some())
}

/// Shows the plan, with the changes so far.
pub(super) async fn show(visit: Visit, form: Form) -> Result<Response, Fault> {
    // A preview is costly, so it is only for those who can publish.
    if Actor::find(&visit, form.get(actor::CHOSEN)).await?.is_none() {
        return Ok(signing::leave(&visit, "/contracts/new"));
    }
    let (look, form) = (&*visit, with_current_plan(&visit, form).await);
    let title = look.say("De-identification plan", "去标识化方案");
    let plan = match chosen(&form) {
        Some(Ok(plan)) => plan,
        other => {
            let failed = other.and_then(Result::err);
            return Ok(visit.page(title).status(422).body(html! {
                h1 { (title) }
                @match failed {
                    Some(failed) => (failure::explained(look, &failed)),
                    None => p { (look.say(
                        "No reachable node has this plan. Paste its text under Advanced.",
                        "当前无法获取此方案，请在“高级设置”中粘贴方案文本。"
                    )) },
                }
                (back(look, &form))
            }));
        }
    };
    let data = MadeUp::get();
    let trial = data.attempt(&plan).await;
    let effect = Effect {
        look,
        plan: &plan,
        trial: trial.as_ref().ok(),
        rows: Some(&data.rows),
        from: Some(1),
    };
    let terms = form.without(is_own);
    Ok(visit.page(title).script("plan.js").body(html! {
        p .kicker { bdi { (form.get("title")) } }
        h1 { (title) }
        p .lead { (look.say(
            "Each hospital applies this plan before it shares data. This preview uses fictitious \
             patients.",
            "各医院在交付数据前均按此方案去标识化。此处以虚构患者演示其效果。"
        )) }
        form #plan .editor method="post" action=(PATH) data-again=""
            data-busy=(look.say("Updating…", "正在更新……"))
                data-done=(look.say("The figures are up to date.", "指标已更新。")) {
            (terms.hidden())
            div #outcome .outcome {
                (effect.figures(trial.as_ref().err()))
                (promise(look, &plan, form.get("risk")))
                (identified(look, &plan))
            }
            @if let Some(group) = plan.group() {
                label .field {
                    (look.say(
                        "Minimum group size (k)", "最小等价组人数（k）"
                    ))
                    input name=(GROUP) inputmode="numeric" value=(group);
                    small {
                        (look.say(
                            "Values are generalised until at least k patients look alike.",
                            "系统会泛化数据，使每位患者至少与 k−1 人无法区分。"
                        ))
                    }
                }
            }
            ol .columns {
                @for (at, column) in data.columns.iter().enumerate() {
                    li {
                        div .what {
                            strong { (column.title(look)) }
                            small { (look.say("such as ", "例如 ")) bdi { (column.name) } }
                            @if plan.is_changed(column) {
                                small .own { (look.say("edited", "已修改")) }
                            }
                        }
                        div .how { (action::fields(look, at, column, &plan.action(column))) }
                        div .then { (effect.column(column)) }
                    }
                }
            }
            (action::classes(look))
            p .next {
                button .quiet { (look.say("Update the preview", "更新预览")) }
                button name="step" value="terms" formaction="/contracts/new" {
                    (look.say("Use this plan", "使用此方案"))
                }
                button .quiet formaction={ (PATH) "/file" } {
                    (look.say("Download the plan", "下载方案"))
                }
            }
            p .told role="status" {}
        }
        (back(look, &form))
    }))
}

/// The way back to the terms as they were.
fn back(look: &Look, form: &Form) -> Html {
    html! {
        form method="post" action="/contracts/new" {
            (form.without(is_own).hidden())
            p {
                button .quiet name="step" value="terms" {
                    (look.say("Discard changes", "放弃修改"))
                }
            }
        }
    }
}

/// Says when the plan's k leaves more risk than the contract allows.
fn promise(look: &Look, plan: &Plan, percent: &str) -> Html {
    let limit = fields::millionths(percent).filter(|limit| *limit > 0);
    let group = plan.group().map(u64::from);
    html! {
        @if let Some((limit, group)) = limit.zip(group) {
            // The risk is one in the group. Both are compared in millionths of a percent.
            @if 100_000_000 / group > limit && follows_limit(plan) {
                p .note {
                    (look.say(
                        "To meet the contract's limit, releases raise k to ",
                        "为满足合同的风险上限，交付时 k 将提高到 "
                    ))
                    strong { (100_000_000_u64.div_ceil(limit)) } (look.say(".", "。"))
                }
            } @else if 100_000_000 / group > limit {
                p .notice {
                    (look.say("The contract allows a risk of at most ", "合同规定的风险上限为 "))
                    (percent) " %"
                    (look.say(
                        ", but this plan has k = ", "，而此方案的 k = "
                    )) (group)
                    (look.say(
                        ". Releases above the limit are refused. Raise k to ",
                        "。超出上限的数据不予交付。请将 k 提高到 "
                    ))
                    strong { (100_000_000_u64.div_ceil(limit)) }
                    (look.say(
                        ", or raise the contract's limit.", "，或放宽合同的风险上限。"
                    ))
                }
            }
        }
    }
}

/// Warns of identifiers that the plan keeps.
fn identified(look: &Look, plan: &Plan) -> Html {
    let kept = plan.kept_identifiers(&MadeUp::get().columns);
    let names = kept.iter().map(|column| format!("{} ({})", column.title(look), column.name));
    named_people(look, &names.collect::<Vec<_>>())
}

/// Remarks on the plan for a steward to read before the contract is signed.
pub(super) fn remarks(look: &Look, form: &Form) -> Html {
    let plan = chosen(form).and_then(Result::ok);
    html! {
        @if let Some(plan) = &plan {
            @if let Some(group) = plan.group() {
                p { (look.say("Minimum group size (k): ", "最小等价组人数（k）：")) (group) }
            }
            (promise(look, plan, form.get("risk")))
            (identified(look, plan))
        }
    }
}

/// Stores a custom plan at this node, from which other owners fetch it. Returns a warning if the
/// visitor may not store one here.
pub(super) async fn store(
    visit: &Visit,
    draft: &Draft,
    plan: Option<&Rules>,
) -> Result<Html, Fault> {
    let Some(plan) = plan else { return Ok(html! {}) };
    let digest = Digest(plan.digest());
    let is_stored = draft.plan_before.as_ref().is_some_and(|before| before.digest() == digest.0);
    if is_stored || builtin::of_digest(&digest.0).is_some() {
        return Ok(html! {});
    }
    let plan = build!(ContractPlan { text: plan.to_json().to_string() });
    match visit.post::<Empty>(format!("plans/{digest}"), plan).await {
        Err(fault) if matches!(fault.problem.status, 401 | 403) => Ok(html! {
            p .notice role="alert" { (visit.say(
                "Your custom plan was not saved, and no data can be released without it. Sign in \
                 at your own hospital's node to create this contract.",
                "自定义方案未能保存，缺少方案将无法交付数据。请登录本院节点后再订立此合同。"
            )) }
        }),
        stored => stored.map(|_| html! {}),
    }
}

/// Adds the custom plan of the contract that is being amended.
async fn with_current_plan(visit: &Visit, form: Form) -> Form {
    if chosen(&form).is_some() {
        return form;
    }
    let path = format!("contracts/{}/plan", part(form.get("amends")));
    match visit.get::<ContractPlan>(path).await {
        Ok(plan) => form.with(OWN, &plan.text),
        Err(_) => form,
    }
}

/// Downloads the plan.
pub(super) async fn file(visit: Visit, form: Form) -> Result<Response, Fault> {
    let Some(Ok(plan)) = chosen(&form) else { return show(visit, form).await };
    let headers = [
        (header::CONTENT_TYPE, "application/toml; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"plan.toml\""),
        (header::CACHE_CONTROL, "private, no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    Ok((headers, plan.text()).into_response())
}

/// A reload of the page has no terms to show.
pub(super) async fn start(visit: Visit) -> Response {
    signing::leave(&visit, "/contracts/new")
}
