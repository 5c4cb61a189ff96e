//! The page of a case: containment, affected patients, deadlines, notices and the report.

use axum::{extract::Path, http::HeaderMap, response::Response};
use maud::{Html, html};
use medveil_incidents::{Case, Impact, Remedy};
use medveil_protocol::internal::now_ms;

use super::{Stored, files, plan::Depth, steps::checklist};
use crate::{
    parts::{self, Tone},
    signing,
    visit::{Fault, Look, Visit},
};

pub(super) async fn show(
    visit: Visit,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Fault> {
    let stored = Stored::find(&visit, &id).await?;
    let plan = stored.plan(&visit, &headers, Depth::Findings).await?;
    let (look, case) = (&*visit, &stored.case);
    Ok(visit.page(stored.title(look)).script("public_files.js").body(html! {
        p .kicker { (look.say("Incident response", "事件处置")) }
        h1 { (stored.title(look)) }
        p .lead { (parts::object(&case.object.to_string())) }
        @if let Some(text) = &case.description { p .authored { bdi { (text) } } }
        p .links {
            span { (look.say("Discovered at ", "发现时间：")) (parts::time(case.discovered_ms)) }
            a href={ "/cases/statement?case=" (stored.file.id) } {
                (look.say("Revise the statement", "修改陈述"))
            }
        }
        h2 { (look.say("1. Contain the incident", "一、控制事态")) }
        (checklist(look, &stored, &plan, |remedy| remedy != Remedy::Notify))
        h2 { (look.say("2. Affected patients", "二、影响范围")) }
        @match &plan.findings {
            Ok(findings) => {
                (affected(look, &findings.affected))
                h2 { (look.say("3. Deadlines", "三、法定时限")) }
                (deadlines(look, case, &findings.affected))
                h2 { (look.say("4. Notices", "四、发出通知")) }
                (checklist(look, &stored, &plan, |remedy| remedy == Remedy::Notify))
                (files::notices(look, &stored, &plan, findings))
                h2 { (look.say("5. Report", "五、事件报告")) }
                (files::report(look, &stored, &plan))
            }
            Err(fault) => p .notice {
                (look.say("The search failed; reload to retry: ", "排查失败，请刷新重试："))
                (look.text(&fault.problem.title))
            },
        }
        (signing::messages(look))
    }))
}

fn affected(look: &Look, affected: &Impact) -> Html {
    if affected.is_nothing() {
        let text = look
            .say("The audit log shows no access to patient data.", "未发现访问患者数据的记录。");
        return html! { p .notice.good { (text) } };
    }
    let columns = [
        (look.say("Data", "数据"), false),
        (look.say("Data owner", "数据方"), false),
        (look.say("Recipient", "接收方"), false),
        (look.say("Records", "记录数"), true),
    ];
    let row = |data, owner, recipient, records| {
        let [owner, recipient] =
            [Some(owner), recipient].map(|id| parts::optional_link("organisation", id));
        vec![data, owner, recipient, html! { (parts::optional_number(records)) }]
    };
    let mut rows = Vec::new();
    for it in &affected.data.releases {
        let release = parts::link("release", &it.release);
        rows.push(row(release, it.owner, Some(it.recipient), Some(it.records)));
    }
    for opened in &affected.referrals {
        let referrals = html! { (look.say("Referrals", "转诊病历")) };
        rows.push(row(referrals, opened.owner, Some(opened.recipient), None));
    }
    for it in &affected.data.datasets {
        rows.push(row(parts::link("dataset", &it.dataset), it.owner, None, Some(it.records)));
    }
    for (id, owner) in &affected.data.objects {
        rows.push(row(parts::link("custody", id), *owner, None, None));
    }
    html! {
        p .sentence {
            (look.say("Patients affected: ", "涉及患者人数："))
            strong { (look.text(&affected.patients())) }
        }
        @if affected.data.incomplete {
            p .notice { (look.say(
                "More may be affected: the audit log is too long, or you cannot read all of it.",
                "实际范围可能更大：审计日志过长，或您无权查看全部记录。"
            )) }
        }
        (parts::table(look, look.say("Affected data", "涉及的数据"), &columns, rows))
    }
}

fn deadlines(look: &Look, case: &Case, affected: &Impact) -> Html {
    let columns = [
        (look.say("Notify", "通知对象"), false),
        (look.say("When", "时限"), false),
        (look.say("Legal basis", "法律依据"), false),
    ];
    let rows = affected.duties(&case.laws, case.discovered_ms).into_iter().map(|duty| {
        let when = html! {
            @if let Some(due) = duty.due_ms {
                strong { (parts::time(due)) } " "
                @if due < now_ms() { (parts::mark(Tone::Bad, look.say("passed", "已过时限"))) }
                small { (look.text(&duty.when)) }
            } @else { (look.text(&duty.when)) }
        };
        let whom = html! { (look.text(&duty.whom)) small { (look.text(&duty.condition)) } };
        vec![whom, when, html! { (look.text(&duty.source)) }]
    });
    html! {
        (parts::table(look, look.say("Deadlines", "法定时限"), &columns, rows))
        p .note { (look.say(
            "This is not legal advice. Ask your counsel which duties apply.",
            "以上内容不构成法律意见，是否适用请咨询法务部门。"
        )) }
    }
}
