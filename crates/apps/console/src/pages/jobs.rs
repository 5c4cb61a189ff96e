//! Statistical queries, which hospitals answer without releasing records.

use axum::{
    Router,
    extract::Path,
    http::{HeaderValue, header},
    response::Response,
    routing::get,
};
use maud::{Html, html};
use medveil_genomics::AssociationQuestion;
use medveil_jobs::{Query, Rules};
use medveil_ledger::{
    answer_rules::AnswerPlan,
    state::{
        contract::Contract,
        job::{Job, JobEnd, JobQuestion},
        request::{Request, RequestStatus},
    },
    view::Stage,
};
use medveil_protocol::{List, Record, RequestRecord};
use serde::{Deserialize, de::IgnoredAny};

use super::{citation::Citation, datasets, ledger::evidence, progress, views};
use crate::{
    Console,
    names::Names,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/jobs", get(list)).route("/jobs/{id}", get(job))
}

/// A query in a sentence, with its full definition folded away.
pub(crate) fn in_words(look: &Look, question: &str) -> Html {
    let words = if AssociationQuestion::is_meant(question) {
        AssociationQuestion::parse(question).ok().map(|question| question.in_words())
    } else {
        Query::parse(question).ok().map(|query| query.question.for_page(query.in_words()))
    };
    html! {
        @if let Some(words) = &words {
            p .sentence.authored { bdi { (look.say(&words.en, &words.zh)) } }
        }
        details open[words.is_none()] {
            summary { (look.say("Full definition", "完整定义")) }
            pre .said { (question) }
        }
    }
}

pub(super) fn state(look: &Look, job: &Job, request: Option<Stage>) -> Html {
    let (tone, text) = match (&job.end, request) {
        (Some(JobEnd::Answered(_)), _) => (Tone::Good, look.say("answered", "已出结果")),
        (_, Some(Stage::Refused | Stage::Withdrawn)) => return views::mark(look, request),
        (None, _) if request != Some(Stage::Approved) => return views::mark(look, request),
        (Some(JobEnd::Failed(_)), _) => (Tone::Bad, look.say("no answer", "无结果")),
        _ if job.is_held() => (Tone::Waiting, look.say("under review", "待医院审核")),
        _ => (Tone::Waiting, look.say("running", "计算中")),
    };
    parts::mark(tone, text)
}

pub(crate) fn title(question: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Titled {
        title: String,
    }
    Some(serde_json::from_str::<Titled>(question).ok()?.title.chars().take(200).collect())
}

/// A job's request and question.
struct Submission {
    request: Request,
    stage: Option<Stage>,
    question: Option<String>,
    title: String,
}

impl Submission {
    async fn find(visit: &Visit, id: &str) -> Result<Self, Fault> {
        let found = visit.get::<RequestRecord>(format!("requests/{id}")).await?;
        let question = visit.allowed::<Record<JobQuestion>>(format!("jobs/{id}/question")).await?;
        let question = question.map(|question| question.value.text);
        let title = question.as_deref().and_then(title);
        let title = title.unwrap_or_else(|| visit.say("Query", "统计查询").to_owned());
        Ok(Self { request: found.value, stage: found.extra.stage, question, title })
    }
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let path = format!("jobs?limit=25{}", cursor.unwrap_or_default());
    let list = visit.get::<List<Record<Job>>>(path).await?;
    let (look, names) = (&*visit, Names::ask(&visit).await?);
    let mut contracts = datasets::open_contracts(&visit).await?;
    contracts.retain(|contract| AnswerPlan::parse(contract.value.terms.plan).is_some());
    let columns = [
        (look.say("Query", "查询"), false),
        (look.say("Applicant", "申请机构"), false),
        (look.say("Submitted", "提交时间"), false),
        (look.say("Status", "状态"), false),
    ];
    let mut rows = Vec::new();
    for item in &list.items {
        let Submission { request, stage, title, .. } = Submission::find(&visit, &item.id).await?;
        rows.push(vec![
            html! { a href={ "/jobs/" (item.id) } { bdi .name { (title) } } },
            names.link(request.organisation),
            parts::created(item),
            state(look, &item.value, stage),
        ]);
    }
    let (title, recent) = (look.say("Queries", "统计查询"), look.say("Recent queries", "查询记录"));
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "Hospitals run your analysis and return checked statistics. No record leaves them.",
            "由医院在本地完成分析，返回经披露控制的统计结果，原始记录不出院。"
        )) }
        h2 { (look.say("Contracts for queries", "支持查询的合同")) }
        (datasets::offers(look, &names, &contracts))
        h2 { (recent) }
        (parts::table(look, recent, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn job(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Job>>(format!("jobs/{}", part(&id))).await?;
    let (look, job, id) = (&*visit, &found.value, &found.id);
    let Submission { request, stage, question, title } = Submission::find(&visit, id).await?;
    let (names, rules) = (Names::ask(&visit).await?, rules(&visit, &found, &request).await?);
    let outcome = match &job.end {
        Some(JobEnd::Answered(_)) => {
            let citation = Citation {
                authors: job.hospitals.keys().map(|id| names.of(id.as_str())).collect(),
                title: title.clone(),
                version: None,
                time_ms: found.time_ms,
                object: format!("request/{id}"),
            };
            let (answer, citation) = (answer(&visit, id).await, citation.section(&visit).await?);
            html! { (answer) (citation) }
        }
        Some(JobEnd::Failed(fault)) => {
            html! { p .notice { (words::job_fault(look, fault.name())) } }
        }
        None if stage == Some(Stage::AwaitingApproval) => progress::stages(look, 1),
        None if stage == Some(Stage::Approved) => progress::stages(look, 2),
        None => html! {},
    };
    let is_open = matches!(request.status, RequestStatus::Pending | RequestStatus::Granted(_));
    let mut page = visit.page(&title).script("research.js").body(html! {
        p .kicker { (look.say("Query", "统计查询")) " · " (names.link(request.organisation)) }
        h1 { bdi { (title) } }
        p #progress data-poll=[is_open.then_some("reload")] { (state(look, job, stage)) }
        @if let Some(question) = question { (in_words(look, &question)) }
        (outcome)
        @for advice in job.advice() { p { (look.text(&advice)) } }
        h2 { (look.say("Hospitals and rules", "参与医院与规则")) }
        (hospitals(look, &names, job))
        (rules)
        (evidence(look, &format!("/api/v1/jobs/{id}")))
    });
    if let Ok(policy) = HeaderValue::try_from(format!("{}; frame-src 'self'", crate::POLICY)) {
        page.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
    }
    Ok(page)
}

/// The report for the applicant, or why it cannot be shown.
async fn answer(visit: &Visit, id: &str) -> Html {
    let opened = visit.get::<IgnoredAny>(format!("jobs/{id}/result")).await;
    let language = visit.say("en", "zh");
    let address = |format| format!("/api/v1/jobs/{id}/result?format={format}&lang={language}");
    let heading = visit.say("Answer", "查询结果");
    html! {
        h2 { (heading) }
        @match opened.err().map(|fault| fault.problem) {
            None => {
                p .links {
                    a download href=(address("csv")) { (visit.say("Download CSV", "下载 CSV")) }
                    a download href=(address("zip")) {
                        (visit.say("Download all files", "下载全部文件"))
                    }
                }
                iframe .answer title=(heading) src=(address("html")) {}
            }
            Some(problem) if problem.code.starts_with("access.") => p .note { (visit.say(
                "Only the applicant can open the answer, after signing in.",
                "查询结果仅限申请人登录后查看。"
            )) },
            Some(problem) => {
                p .notice { (visit.text(&problem.title)) }
                @if problem.code == "download.other_key" {
                    pre .said { "medveil job fetch " (id) " --out answer" }
                }
            }
        }
    }
}

async fn rules(visit: &Visit, found: &Record<Job>, request: &Request) -> Result<Html, Fault> {
    let (look, job) = (&**visit, &found.value);
    let first = visit.get::<Record<Job>>(format!("jobs/{}?version=1", found.id)).await?;
    let path = format!("contracts/{}?at={}", request.ask.contract, first.height);
    let plan = visit.get::<Record<Contract>>(path).await?.value.terms.plan;
    let preset = AnswerPlan::parse(plan).map_or(job.rules.preset.name(), AnswerPlan::preset);
    let method = match preset {
        _ if request.ask.epsilon > 0 => look.say("Differential privacy", "差分隐私"),
        AnswerPlan::CELL_KEY => look.say("Repeatable noise", "固定扰动"),
        _ => look.say("Small cells are hidden", "隐藏小样本单元格"),
    };
    let by_preset = Rules::named(preset).map_or(0, |rules| rules.fewest);
    let fewest = by_preset.max(u64::from(job.fewest));
    let raised = job.circumstances.iter().map(|it| words::circumstance(look, it.name()));
    let raised = Vec::from_iter(raised).join(look.say(", ", "、"));
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    Ok(parts::facts([
        fact("Application", "申请", parts::link("request", &found.id)),
        fact("Disclosure control", "披露控制", html! { (method) " (" code { (preset) } ")" }),
        fact(
            "Minimum patients per figure",
            "每项统计量的最少患者数",
            html! {
                (parts::number(fewest))
                @if fewest > by_preset && !raised.is_empty() {
                    (look.say("; raised because ", "；提高原因：")) (raised)
                }
            },
        ),
    ]))
}

fn hospitals(look: &Look, names: &Names, job: &Job) -> Html {
    let staying = job.hospitals.keys().map(|hospital| {
        let state = if job.joined.contains_key(hospital) {
            parts::mark(Tone::Good, look.say("joined", "已参与"))
        } else {
            parts::mark(Tone::Waiting, look.say("not joined", "尚未加入"))
        };
        vec![names.link(*hospital), state]
    });
    let dropped = job.dropped.iter().map(|(hospital, fault)| {
        let state = html! {
            (parts::mark(Tone::Bad, look.say("dropped out", "已退出")))
            span .reason { (words::job_fault(look, fault.name())) }
        };
        vec![names.link(*hospital), state]
    });
    let columns = [(look.say("Hospital", "医院"), false), (look.say("Status", "状态"), false)];
    parts::table(look, look.say("Hospitals", "参与医院"), &columns, staying.chain(dropped))
}
