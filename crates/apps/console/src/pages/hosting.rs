//! What the pages of contracts, applications and wallets say about hosting.

use std::{fmt::Display, sync::LazyLock};

use maud::{Html, html};
use medveil_deid_core::plan::Plan;
use medveil_enclave::plan;
use medveil_ledger::state::{hosting::Hosting, request::Request};
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::{HostedProject, Record};

use crate::{
    parts,
    visit::{Fault, Look, Visit},
};

/// The host of a contract and its staff, if it has one.
pub(super) async fn find(visit: &Visit, contract: impl Display) -> Result<Option<Hosting>, Fault> {
    let found = visit.find::<Record<Hosting>>(format!("contracts/{contract}/hosting")).await?;
    Ok(found.map(|found| found.value))
}

/// The organisation that gets a request's releases.
pub(super) async fn holder(visit: &Visit, request: &Request) -> Result<OrganisationId, Fault> {
    let hosting = find(visit, request.ask.contract).await?;
    Ok(hosting.map_or(request.organisation, |hosting| hosting.host))
}

/// The plans for hosted data, the default first.
pub(super) fn plans() -> [Plan; 2] {
    [plan::exact(), plan::linked()]
}

/// The name of such a plan, whether or not it demands a confirmed dictionary.
pub(super) fn plan_name(look: &Look, digest: Digest) -> Option<&'static str> {
    static DIGESTS: LazyLock<[[Digest; 2]; 2]> = LazyLock::new(|| {
        plans().map(|plan| [plan.digest(), plan.requiring_confirmed(true).digest()].map(Digest))
    });
    let names = [
        look.say("Exact data", "精确数据"),
        look.say("Exact data, linked between hospitals", "精确数据，跨院关联患者"),
    ];
    DIGESTS.iter().position(|own| own.contains(&digest)).map(|at| names[at])
}

/// What hosting means, for those who sign, apply or vote.
pub(super) fn terms(look: &Look, hosting: &Hosting) -> Html {
    let reviewers = html! {
        @for account in &hosting.reviewers { div { (parts::name("account", account)) } }
    };
    let facts = [
        (look.say("Host", "托管方").to_owned(), parts::link("organisation", &hosting.host)),
        (look.say("Runner", "运行账户").to_owned(), parts::name("account", &hosting.runner)),
        (look.say("Reviewers", "审核人").to_owned(), reviewers),
    ];
    html! {
        h2 { (look.say("Hosting", "托管方式")) }
        p { (look.say(
            "Only the host gets the records, and it can see them. Researchers submit scripts, and \
             get the outputs that two reviewers approve. Review cannot stop a script that encodes \
             records on purpose.",
            "病历只交给托管方，托管方能看到这些数据。研究者提交脚本，只能取得经两名审核人批准的\
             结果。审核无法阻止蓄意将记录编码后带出的脚本。"
        )) }
        (parts::facts(facts))
    }
}

/// Where a project's records are, and how often they were used. `None` unless it is hosted.
pub(super) async fn uses(visit: &Visit, project: &str) -> Result<Option<Html>, Fault> {
    let found = visit.allowed::<HostedProject>(format!("requests/{project}/hosting")).await?;
    Ok(found.map(|HostedProject { hosting, runs, released_runs, .. }| {
        let en = format!("Analyses run: {runs}. With results released: {released_runs}.");
        let zh = format!("已运行分析 {runs} 次，其中 {released_runs} 次的结果已放行。");
        html! { p {
            (visit.say("The records go only to ", "病历只交给"))
            (parts::name("organisation", &hosting.host))
            (visit.say(
                ", which runs the researchers' analyses. They get only reviewed results. ",
                "，由其代为运行分析；研究者只能取得经审核的结果。"
            ))
            (visit.say(&en, &zh))
        } }
    }))
}

/// The uses of a hosted project, with the way to its scripts.
pub(super) async fn section(visit: &Visit, project: &str) -> Result<Html, Fault> {
    let Some(uses) = uses(visit, project).await? else { return Ok(html! {}) };
    Ok(html! {
        (uses)
        p { a .button href={ "/requests/" (project) "/study" } {
            (visit.say("Scripts and results", "脚本与结果"))
        } }
    })
}
