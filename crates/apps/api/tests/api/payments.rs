//! Tariffs, settlements, sandboxes and export on a closed node: what is told, and to whom.

use medveil_ledger::{
    ContractId, Digest, OrganisationId, ReleaseId, RequestId, Slug,
    action::*,
    state::{
        book::Direction,
        export::{Regime, Route, Thresholds},
        release::Figures,
        request::Ask,
        tariff::Reward,
    },
    template::{Particulars, Template},
    terms::{ExportRule, Price, Sandbox},
    vocabulary::Condition,
};

use crate::{
    access::token,
    fixture::{Actor, private_actor},
    life::{Life, PLAN, ask, figures, id_of, set, tip_ms},
    site::{OWN, QUIET, Site, harmless},
};

/// The institute uses a priced release abroad, in a sandbox, and the period is closed.
pub fn trade(life: &Life, regulator: &Actor) {
    let (server, hospital, dataset) = (&life.server, &life.hospital, life.dataset);
    let [owner, payer] = ["hospital-1", "research-1"].map(|it| OrganisationId::new(it).unwrap());
    let (label, paper) = (Slug::new("priced").unwrap(), Digest([0x61; 32]));
    let mut terms = Template::ClinicalResearch.terms(&Particulars {
        owner,
        datasets: set([dataset]),
        plan: PLAN,
        ethics: paper,
        now_ms: tip_ms(server),
        committee: set([]),
    });
    let until_ms = terms.term.until_ms;
    (terms.min_cohort, terms.export) = (5, ExportRule::Assessed);
    terms.conditions = set([Condition::EthicsApproval]);
    terms.price = Price { fen: 12_300, organisations: [(owner, 5_000)].into(), patients: 5_000 };
    terms.sandbox = Some(Sandbox { participants: 2, records: 1_000, until_ms });
    server.act(hospital, ContractPublish { label, revision: 1, terms });
    let contract = ContractId::derive(server.node.rules().chain(), owner, label);
    let (clearer, reward, period_ms) = (owner, Reward::Payment, 0);
    let tariff =
        TariffSet { contract, clearer, access_fen: 46, credit_fen: 5_000, reward, period_ms };
    server.act(hospital, tariff);
    let direction = Direction::In;
    server
        .act(hospital, PaymentRecord { contract, payer, direction, fen: 10_000, reference: paper });
    server.act(regulator, SandboxOpen { contract, plan: paper });
    server.act(regulator, SandboxEnrol { contract, organisation: payer, enrolled: true });
    let (thresholds, abroad) = (Thresholds::LAW, set([]));
    let regime = Regime { thresholds, abroad, critical: set([]), important: set([]) };
    server.act(regulator, ExportSetRule { version: 1, regime });
    for route in [Route::Exempt, Route::StandardContract] {
        server
            .act(hospital, ExportFile { recipient: payer, route, impact: paper, paper, until_ms });
    }
    let review = ExportReview { exporter: owner, recipient: payer, version: 2, confirm: true };
    server.act(regulator, review);
    let ask = Ask { abroad: Some(paper), epsilon: 0, ..ask(contract, dataset) };
    let granted = server.act(&life.researcher, RequestSubmit { ask });
    let request = RequestId(id_of(&granted).0);
    let figures = figures(granted["height"].as_u64().unwrap(), life.custody);
    let figures = Figures { epsilon: 0, custody: None, ..figures };
    server.act(hospital, ReleasePost { request, dataset, version: 1, figures });
    let release = ReleaseId::derive(request, dataset);
    server.act(&life.researcher, AccessRequest { release, version: 1, keys: Default::default() });
    server.act(hospital, SettlementClose { contract, period: 1 });
}

#[test]
fn pages_show_balances_shares_bounds_and_counts_in_both_languages() {
    let site = Site::shared();
    let server = &site.life.server;
    let regulator = token(server, &private_actor(22));
    let shows = |route: &str, wanted: &[&str]| {
        let address = &site.addresses(route)[0];
        let page = ["en", "zh"].map(|language| {
            let address = format!("{address}?lang={language}");
            let answer = server.elsewhere("GET", &address, Some(&regulator), b"");
            assert_eq!(answer.status, 200, "{address}");
            harmless(&answer, &address)
        });
        let page = page.concat();
        for text in wanted {
            assert!(page.contains(text), "`{text}` in {address}: {page}");
        }
    };
    shows("/settlements", &["123.46", "to be paid", "待支付"]);
    shows("/settlements/{id}", &["61.73", "not yet allocated", "患者分成"]);
    shows("/tariffs/{id}", &["−¥\u{a0}23.46"]);
    shows("/tariffs/{id}/close", &["data-digest"]);
    shows("/sandboxes/{id}", &["1 / 2", "Remove", "加入沙盒"]);
    shows("/exports", &["standard contract", "标准合同", "Revoke"]);
    shows("/exports/{id}/review", &["Revoke the filing", "data-digest"]);
    assert_eq!(
        server.elsewhere("GET", "/api/v1/exports", Some(&regulator), b"").json()["items"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    let count = server.ok("/api/v1/members/hospital-1/outflow");
    assert_eq!(count["this_year"]["sensitive"], 6);
}

#[test]
fn earnings_and_recorded_decisions_are_told_to_the_patient_and_the_hospital_alone() {
    let site = Site::shared();
    let cases =
        site.visitors.iter().flat_map(|visitor| [(visitor, "earnings"), (visitor, "recorded")]);
    for ((role, token), resource) in cases {
        let status = [OWN, QUIET].map(|patient| {
            let address = format!("/api/v1/patients/{}/{resource}", site.handle(patient));
            site.life.server.elsewhere("GET", &address, token.as_deref(), b"").status
        });
        let expected = match *role {
            "public" => [401, 401],
            "patient" => [200, 403],
            "steward" => [200, 200],
            _ => [403, 403],
        };
        assert_eq!(status, expected, "{role}");
    }
}
