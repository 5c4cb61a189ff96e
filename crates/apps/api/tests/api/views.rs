//! Pages show the stage and the steps of the API's view, and sign nothing else.

use medveil_ledger::{
    ObjectRef,
    action::*,
    measure::{Cause, ChangeParameters, Freeze, Grounds, Unfreeze},
    state::{
        contract::Standing,
        parameters::{NEWEST_RULES, Parameter},
        project::PatientChanges,
    },
};

use crate::{
    access::token,
    fixture::{Server, folder},
    life::{Life, PLAN, figures},
    site::attributes,
};

/// Checks that each button of the three pages is a step of its view, and the other way round.
/// Returns the three stages and all offered steps.
fn shown(life: &Life, (account, token): (impl std::fmt::Display, &str)) -> String {
    let get = |path: &str| life.server.elsewhere("GET", path, Some(token), b"");
    let (mut stages, mut steps) = (Vec::new(), Vec::new());
    let pages: [(String, &[(&str, &str)]); 3] = [
        (
            format!("/contracts/{}", life.contract),
            &[("freeze", "change/freeze"), ("reopen", "change/reopen"), ("close", "change/close")],
        ),
        (
            format!("/requests/{}", life.request),
            &[("order", "order"), ("renew", "renew"), ("refuse-renewal", "no-renewal")],
        ),
        (format!("/releases/{}", life.release), &[("fetch", "download"), ("attest", "deletion")]),
    ];
    for (path, buttons) in pages {
        let view = get(&format!("/api/v1{path}/view?account={account}")).json();
        let page = String::from_utf8(get(&format!("{path}?lang=en")).bytes).unwrap();
        let stage = view["stage"].as_str().unwrap().to_owned();
        assert!(page.contains(&format!(">{}<", stage.replace('-', " "))), "{path}: {stage}");
        let offers = view["offers"].as_array().unwrap().iter();
        let offers = Vec::from_iter(offers.map(|offer| offer["step"].as_str().unwrap().to_owned()));
        for (step, button) in buttons {
            let (address, family) = (format!("{path}/{button}"), format!("{step}-"));
            let is_offered = offers.iter().any(|it| it == step || it.starts_with(&family));
            assert_eq!(attributes(&page, "href").contains(&address), is_offered, "{address}");
            // A stale tab gets the reason, and no form to sign.
            assert!(is_offered || get(&address).status == 409, "{address}");
        }
        stages.push(stage);
        steps.extend(offers);
    }
    format!("{}: {}", stages.join(" "), steps.join(" "))
}

#[test]
fn pages_offer_what_the_ledger_would_accept_through_a_projects_life() {
    let life = Life::on(Server::start_closed(folder("views")));
    let Life { server, hospital, researcher, contract, request, release, dataset, .. } = &life;
    let (contract, project, release, dataset) = (*contract, *request, *release, *dataset);
    let enact = |measure| server.act(hospital, GovernancePropose { measure });
    enact(ChangeParameters { changes: [(Parameter::Rules, NEWEST_RULES)].into() }.into());
    let (own, theirs) = (token(server, hospital), token(server, researcher));
    let owner = || shown(&life, (hospital.id, &own));
    let team = || shown(&life, (researcher.id, &theirs));
    let text = |path: String, token: &str| {
        String::from_utf8(server.elsewhere("GET", &path, Some(token), b"").bytes).unwrap()
    };
    assert_eq!(team(), "active approved delivered: withdraw order renew fetch");
    assert!(
        text(format!("/requests/{project}/cancel?lang=en"), &theirs).contains("be destroyed, by")
    );

    server.act(researcher, ProjectRenew { project, approve: false });
    assert_eq!(owner(), "active approved delivered: freeze close approve-renewal refuse-renewal");
    assert!(text("/requests/waiting?lang=en".into(), &own).contains("Renewals"));
    server.act(hospital, ProjectRefuseRenewal { project });
    assert_eq!(owner(), "active approved delivered: freeze close");

    let figures = figures(server.node.index().height(), life.custody);
    server.act(hospital, ReleasePost { request: project, dataset, version: 2, figures });
    let patients = PatientChanges::new(0, 0, 1);
    server.act(hospital, DeliveryDescribe { release, number: 2, patients, risk_ppm: 0 });
    assert_eq!(team(), "active approved deletion-due: withdraw order renew fetch");
    assert!(text("/deletions".into(), &own).contains(&release.to_string()));
    server.act(researcher, AccessRequest { release, version: 2, keys: Default::default() });
    assert_eq!(team(), "active approved deletion-due: withdraw order renew fetch attest-fetched");
    server.act(researcher, DeliveryAttest { release, number: 2 });
    assert!(!text("/deletions".into(), &own).contains(&release.to_string()));

    let object = ObjectRef::contract(contract);
    enact(Freeze { object, grounds: Grounds { cause: Cause::Breach, details: PLAN } }.into());
    assert_eq!(team(), "frozen frozen frozen: withdraw");
    assert!(!text(format!("/contracts/{contract}"), &theirs).contains("/apply"));
    enact(Unfreeze { object }.into());
    server.act(hospital, ContractSetStanding { contract, standing: Standing::Closed });
    assert_eq!(team(), "closed ended access-ended: withdraw");
    assert!(!text("/?lang=en".into(), &theirs).contains("ready to download"));

    // Nobody learns what another account may do.
    let path = format!("/api/v1/contracts/{contract}/view?account={}", hospital.id);
    let statuses =
        [None, Some(&*theirs)].map(|token| server.elsewhere("GET", &path, token, b"").status);
    assert_eq!(statuses, [401, 403]);
    life.server.stop();
}
