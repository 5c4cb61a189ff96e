//! A cross-border transfer in a sandbox, which needs enrolment and the legal filings.

use medveil_ledger::action::{
    ContractPublish, ExportFile, ExportReview, ExportSetRule, RequestSubmit, SandboxEnd,
    SandboxEnrol, SandboxOpen,
};
use medveil_ledger::state::export::{Regime, Route, Thresholds};
use medveil_ledger::state::request::Ask;
use medveil_ledger::state::sandbox::Finding;
use medveil_ledger::terms::{ExportRule, Sandbox};
use medveil_ledger::vocabulary::Condition;
use medveil_ledger::{ContractId, Digest, Slug};
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, Step, Tour, contract, height, organisation, request, set};

const LABEL: &str = "trial-abroad";

pub(super) fn supervised(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let (exporter, recipient) = (organisation(HOSPITALS[0]), organisation(INSTITUTE));
    let (owner, regulator) =
        (tour.administrator(HOSPITALS[0])?, tour.administrator("regulator-1")?);
    let institute = tour.administrator(INSTITUTE)?;
    let paper = |name: &str| Digest::of("medveil/tour-paper/1", &[name.as_bytes()]);
    let (label, mut terms) = (Slug::new(LABEL).expect("a slug"), contract::terms(tour)?);
    let (datasets, until_ms) = (set([tour.datasets[&exporter]])?, terms.term.until_ms);
    (terms.datasets, terms.export) = (datasets.clone(), ExportRule::Assessed);
    terms.conditions = set([Condition::EthicsApproval])?;
    terms.sandbox = Some(Sandbox { participants: 1, records: 10_000, until_ms });
    tour.act(&owner, ContractPublish { label, revision: 1, terms })?;
    let contract = ContractId::derive(tour.chain, exporter, label);
    let ask = Ask { datasets, abroad: Some(paper("project")), ..request::ask(tour, contract)? };
    let refused = |reason| tour.must_refuse(&institute, RequestSubmit { ask: ask.clone() }, reason);

    tour.act(&regulator, SandboxOpen { contract, plan: paper("plan") })?;
    refused("sandbox.not_enrolled")?;
    tour.act(&regulator, SandboxEnrol { contract, organisation: recipient, enrolled: true })?;
    let regime = Regime {
        thresholds: Thresholds::LAW,
        abroad: set([])?,
        critical: set([])?,
        important: set([])?,
    };
    tour.act(&regulator, ExportSetRule { version: 1, regime })?;
    let (impact, route) = (paper("impact"), Route::Exempt);
    tour.act(&owner, ExportFile { recipient, route, impact, paper: paper("grounds"), until_ms })?;
    tour.act(&regulator, ExportReview { exporter, recipient, version: 1, confirm: true })?;
    let compared = refused("export.route")?.compared();
    let end = SandboxEnd { contract, finding: Finding::Failed, report: paper("report") };
    let ended = tour.act(&regulator, end)?;
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "regulator-1 opened a sandbox for hospital-1/{LABEL}; before it had enrolled \
                     `{INSTITUTE}`: sandbox.not_enrolled"
                ),
                format!(
                    "regulator-1 为 hospital-1/{LABEL} 开启沙盒；`{INSTITUTE}` 获准入之前：\
                     sandbox.not_enrolled"
                ),
            ),
            tour.say(
                format!(
                    "health data are sensitive, so an exemption does not permit the transfer: \
                     export.route ({compared}); the sandbox ended as `failed`"
                ),
                format!(
                    "健康数据属敏感个人信息，不得凭豁免出境：export.route（{compared}）；\
                     沙盒以“未通过”结束"
                ),
            ),
        ],
        decided: tour.say(
            "regulator-1, and the cross-border rules".into(),
            "regulator-1 及数据出境规则".into(),
        ),
        height: height(&ended),
        check: format!(
            "medveil sandbox show hospital-1/{LABEL} --node {}",
            tour.url("regulator-2")?
        ),
        facts: json!({ "contract": contract, "refused": ["sandbox.not_enrolled", "export.route"] }),
    })
}
