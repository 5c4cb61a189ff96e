//! The plan of a contract: what it does to each kind of data, shown on people who do not exist, and
//! changed there.
//!
//! The form has all terms of the contract as hidden fields, and gives them back with the plan. So
//! nothing is kept on the node, and nothing that was typed is lost.

use axum::{
    http::header,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use medveil_deid::plan::{Plan as Rules, builtin};
use medveil_ledger::Digest;

use crate::{
    actor::{self, Actor},
    desk::{failure, tools::Failed},
    fields,
    form::Form,
    plan::{
        Plan, action,
        effect::{Effect, named_people},
        made_up::MadeUp,
    },
    signing,
    visit::{Fault, Look, Visit},
};

/// The page for the plan.
pub(super) const PATH: &str = "/contracts/new/plan";

/// The field with a plan that is not built in.
pub(super) const OWN: &str = "own-plan";
/// The field with the number of people among whom the plan hides each one.
const GROUP: &str = "group";

/// The plan that the terms name, with the changes of the form. `None` if its text is not here:
/// contracts have only digests of plans.
fn chosen(form: &Form) -> Option<Result<Plan, Failed>> {
    let plan = match form.get(OWN) {
        "" => {
            let digest: Digest = form.get("plan").parse().ok()?;
            let of_digest = |it: &&builtin::Builtin| it.plan().digest() == digest.0;
            match builtin::all().find(of_digest) {
                Some(found) => Ok(Plan::built_in(found)),
                // One of an earlier version.
                None => Plan::read(&builtin::of_digest(&digest.0)?.to_json().to_string()),
            }
        }
        text => Plan::read(text),
    };
    Some(plan.map(Plan::general).and_then(|plan| changed(plan, form)))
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

/// Whether everybody has this plan already.
fn is_built_in(plan: &Plan) -> bool {
    let digest = Rules::read(plan.text().as_bytes()).map(|plan| plan.digest());
    digest.is_ok_and(|digest| builtin::of_digest(&digest).is_some())
}

/// Shows the plan, with the changes so far.
pub(super) async fn show(visit: Visit, form: Form) -> Result<Response, Fault> {
    // A trial takes some work, which is done for those only who can publish.
    if Actor::find(&visit, form.get(actor::CHOSEN)).await?.is_none() {
        return Ok(signing::leave(&visit, "/contracts/new"));
    }
    let look = &*visit;
    let title = look.say("What the plan does", "方案的效果");
    let plan = match chosen(&form) {
        Some(Ok(plan)) => plan,
        other => {
            let failed = other.and_then(Result::err);
            return Ok(visit.page(title).status(422).body(html! {
                h1 { (title) }
                @match failed {
                    Some(failed) => (failure::explained(look, &failed)),
                    None => p { (look.say(
                        "The contract has only the digest of its plan, and this node does not know \
                         the text. Paste it into the field for a plan of your own.",
                        "合同仅记录方案摘要，本节点没有其文本。请将文本粘贴到“自定义方案”栏。"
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
        p .kicker { bdi { (form.get("label")) } }
        h1 { (title) }
        p .lead { (look.say(
            "Each hospital de-identifies its data by this plan before anybody gets them. Here you \
             see it on people who do not exist.",
            "各医院在交付数据前均按此方案去标识化。此处以虚构患者演示其效果。"
        )) }
        form #plan .editor method="post" action=(PATH) data-again=""
            data-busy=(look.say("Trying…", "正在试算……"))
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
                        "Hide each person among at least so many", "每个人至少隐藏在多少人之中"
                    ))
                    input name=(GROUP) inputmode="numeric" value=(group);
                    small {
                        (look.say(
                            "What is kept becomes coarser until that holds.",
                            "保留的内容会进一步概括，直至满足此要求。"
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
                                small .own { (look.say("changed by you", "已由您修改")) }
                            }
                        }
                        div .how { (action::fields(look, at, column, &plan.action(column))) }
                        div .then { (effect.column(column)) }
                    }
                }
            }
            (action::classes(look))
            p .next {
                button .quiet { (look.say("Try it", "试算")) }
                button name="step" value="terms" formaction="/contracts/new" {
                    (look.say("Take this plan into the contract", "将此方案写入合同"))
                }
                button .quiet formaction={ (PATH) "/file" } {
                    (look.say("Save it as a file", "保存为文件"))
                }
            }
            p .told role="status" {}
        }
        (back(look, &form))
    }))
}

/// The way back to the terms as they were.
fn back(look: &Look, form: &Form) -> Markup {
    html! {
        form method="post" action="/contracts/new" {
            (form.without(is_own).hidden())
            p {
                button .quiet name="step" value="terms" {
                    (look.say("Back to the terms, without changes", "不作更改，返回条款"))
                }
            }
        }
    }
}

/// Says when the plan may leave more risk than the contract allows. Such releases are never made.
fn promise(look: &Look, plan: &Plan, percent: &str) -> Markup {
    let limit = fields::millionths(percent).filter(|limit| *limit > 0);
    let group = plan.group().map(u64::from);
    html! {
        @if let Some((limit, group)) = limit.zip(group) {
            // The risk is one in the group. Both are compared in millionths of a percent.
            @if 100_000_000 / group > limit {
                p .notice {
                    (look.say("The contract allows a risk of at most ", "合同规定的风险上限为 "))
                    (percent) " %"
                    (look.say(
                        ", and this plan hides each person among ", "，而此方案仅将每个人隐藏在 "
                    )) (group)
                    (look.say(
                        " only. A release with more risk is not made. Hide them among at least ",
                        " 人之中。超出上限的数据不会发布。请至少隐藏在 "
                    ))
                    strong { (100_000_000_u64.div_ceil(limit)) }
                    (look.say(
                        ", or allow more risk in the terms.", " 人之中，或在条款中提高风险上限。"
                    ))
                }
            }
        }
    }
}

/// Says which kinds of data tell who the people are, and stay as they are.
fn identified(look: &Look, plan: &Plan) -> Markup {
    let kept = plan.kept_identifiers(&MadeUp::get().columns);
    let names = kept.iter().map(|column| format!("{} ({})", column.title(look), column.name));
    named_people(look, &names.collect::<Vec<_>>())
}

/// Remarks on the plan for a steward to read before the contract is signed.
pub(super) fn remarks(look: &Look, form: &Form) -> Markup {
    let plan = chosen(form).and_then(Result::ok);
    html! {
        @if let Some(plan) = &plan {
            (promise(look, plan, form.get("risk")))
            (identified(look, plan))
            @if !is_built_in(plan) {
                p .notice { (look.say(
                    "The ledger has only the digest of your plan. Save its text as a file, and put \
                     it on your node with `medveil contract plan --attach`. Without it no \
                     release is made.",
                    "账本仅记录方案摘要。请将方案文本保存为文件，\
                     并用 `medveil contract plan --attach` 提交，\
                     否则无法生成发布数据。"
                )) }
            }
        }
    }
}

/// The plan as a file, for the nodes that make the releases.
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
