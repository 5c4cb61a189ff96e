//! The duties of each person, in the API and on the home page.

use medveil_ledger::{
    ContractId, Digest, ObjectRef, OrganisationId, RequestId, Slug,
    action::*,
    measure::{AdmitOrganisation, Cause, ChangeParameters, Grounds, RemoveOrganisation},
    role::{Capacity, Role},
    state::{
        contract::Contract,
        destruction::{DestructionCause, HOLDER_RULES},
        export::Route,
        organisation::OrganisationName,
        parameters::Parameter,
        project::{PROJECT_RULES, PatientChanges},
        trail::{Reason, Step},
    },
};

use crate::{
    access::token,
    fixture::{Actor, Server, folder, key, private_actor},
    life::{Life, ask, figures, id_of, set, tip_ms},
};

#[test]
fn a_duty_is_shown_to_those_who_must_act_until_one_of_them_has() {
    let life = Life::on(Server::start_closed(folder("duties")));
    let changes = [(Parameter::Rules, PROJECT_RULES)].into();
    life.server
        .act(&life.hospital, GovernancePropose { measure: ChangeParameters { changes }.into() });
    votes_fall_to_the_committee(&life);
    filings_fall_to_regulators(&life);
    deletions_fall_to_the_team(&life);
    ends_are_announced(&life);
    life.server.stop();
}

#[test]
fn the_duty_of_a_recipient_that_has_left_falls_to_the_owner() {
    let life = Life::on(Server::start_closed(folder("former-member")));
    let Life { server, hospital, .. } = &life;
    let (object, details) = (ObjectRef::release(life.release), Digest([1; 32]));
    server.act(hospital, DestructionOrder { object, cause: DestructionCause::Owner });
    let organisation = OrganisationId::new("research-1").unwrap();
    let grounds = Grounds { cause: Cause::Breach, details };
    let measure = RemoveOrganisation { organisation, grounds }.into();
    server.act(hospital, GovernancePropose { measure });

    let owner = duties(server, hospital);
    assert_eq!(owner(), "former-member");
    let path = format!("/destructions/{object}?lang=en");
    let page = server.elsewhere("GET", &path, Some(&token(server, hospital)), b"");
    assert!(String::from_utf8(page.bytes).unwrap().contains("--step destroy"));
    let note = AuditNotarise { object, step: Step::Destroy, reason: Reason::Legal, details };
    server.act(hospital, note);
    assert_eq!(owner(), "");
    drop(owner);
    life.server.stop();
}

/// Signs in, and returns a function that gives the kinds of the account's duties.
fn duties(server: &Server, actor: &Actor) -> impl Fn() -> String {
    let token = token(server, actor);
    move || {
        let list = server.elsewhere("GET", "/api/v1/duties", Some(&token), b"").json();
        let items = list["items"].as_array().unwrap().iter();
        items.map(|duty| duty["kind"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
    }
}

fn votes_fall_to_the_committee(life: &Life) {
    let Life { server, hospital, researcher, .. } = life;
    let (committee, applicant) = (duties(server, hospital), duties(server, researcher));
    let asked = server.act(researcher, RequestSubmit { ask: ask(life.contract, life.dataset) });
    server.act(researcher, ProjectRenew { project: life.request, approve: false });
    assert_eq!([committee(), applicant()], ["renewal application", ""]);
    server.act(hospital, RequestVote { request: RequestId(id_of(&asked).0), approve: false });
    server.act(hospital, ProjectRenew { project: life.request, approve: true });
    assert_eq!(committee(), "");
}

fn filings_fall_to_regulators(Life { server, hospital, .. }: &Life) {
    let [exporter, recipient, organisation] =
        ["hospital-1", "research-1", "regulator-1"].map(|name| OrganisationId::new(name).unwrap());
    let measure = AdmitOrganisation {
        organisation,
        name: OrganisationName::new("Regulator").unwrap(),
        role: Role::Regulator,
        administrators: [key(22).public()].into(),
        seat: None,
    };
    server.act(hospital, GovernancePropose { measure: measure.into() });
    let (regulator, paper) = (private_actor(22), Digest([1; 32]));
    let (route, until_ms) = (Route::StandardContract, tip_ms(server) + 86_400_000);
    server.act(hospital, ExportFile { recipient, route, impact: paper, paper, until_ms });
    let reviewer = duties(server, &regulator);
    assert_eq!(reviewer(), "filing");
    server.act(&regulator, ExportReview { exporter, recipient, version: 1, confirm: true });
    assert_eq!(reviewer(), "");
}

fn deletions_fall_to_the_team(life: &Life) {
    let Life { server, hospital, researcher, .. } = life;
    server.act(researcher, AccountCreate { key: key(30).public(), capacity: Capacity::Staff });
    let (colleague, release) = (private_actor(30), life.release);
    let readers = [researcher, &colleague, hospital].map(|actor| duties(server, actor));
    let all = || readers.each_ref().map(|duties| duties());
    let patients = PatientChanges::new(0, 0, 1);
    server.act(hospital, DeliveryDescribe { release, number: 1, patients, risk_ppm: 0 });
    assert_eq!(all(), ["deletion", "", ""]);
    server.act(researcher, ProjectSetTeam { project: life.request, team: set([colleague.id]) });
    assert_eq!(all(), ["deletion", "deletion", ""]);

    let home = server.elsewhere("GET", "/?lang=en", Some(&token(server, researcher)), b"");
    let home = String::from_utf8(home.bytes).unwrap();
    let first = home.split("<h2>").nth(1).unwrap();
    assert!(first.starts_with("Your duties") && first.contains("Delete withdrawn"), "{first}");

    server.act(&colleague, DeliveryAttest { release, number: 1 });
    let object = ObjectRef::release(release);
    server.act(hospital, DestructionOrder { object, cause: DestructionCause::Owner });
    assert_eq!(all(), ["destruction", "destruction", ""]);

    // Under these rules the ledger takes a node's attestation for that of its organisation.
    let create = AccountCreate { key: key(31).public(), capacity: Capacity::Custodian };
    server.act(researcher, create);
    server.act(&private_actor(31), DestructionAttest { object });
    assert_eq!(all(), ["destruction", "destruction", ""]);
    let changes = [(Parameter::Rules, HOLDER_RULES)].into();
    server.act(hospital, GovernancePropose { measure: ChangeParameters { changes }.into() });
    server.act(&colleague, DestructionAttest { object });
    assert_eq!(all(), ["", "", ""]);

    let read = |path: String| {
        let list = server.elsewhere("GET", &path, Some(&token(server, hospital)), b"").json();
        Vec::from_iter(list["items"].as_array().unwrap().iter().map(|one| one["by_node"].clone()))
    };
    assert_eq!(read(format!("/api/v1/destructions/{object}/attestations")), [true, false]);
    assert_eq!(read("/api/v1/events?kind=destruction.attested".into()), [false, true]);
}

fn ends_are_announced(life: &Life) {
    const DAY_MS: u64 = 86_400_000;
    let Life { server, hospital, researcher, .. } = life;
    let (owner, team) = (duties(server, hospital), duties(server, researcher));
    let session = token(server, hospital);
    let get = |path: &str| server.elsewhere("GET", path, Some(&session), b"");
    let found = get(&format!("/api/v1/contracts/{}", life.contract)).json();
    let Contract { organisation, label, mut terms, .. } =
        serde_json::from_value(found["value"].clone()).unwrap();

    // A contract in its last month, with a project that it cuts short.
    let (now_ms, old) = (tip_ms(server), Slug::new("old").unwrap());
    (terms.term.from_ms, terms.term.until_ms) = (now_ms - 700 * DAY_MS, now_ms + 30 * DAY_MS);
    server.act(hospital, ContractPublish { label: old, revision: 1, terms: terms.clone() });
    let contract = ContractId::derive(server.node.rules().chain(), organisation, old);
    let asked = server.act(researcher, RequestSubmit { ask: ask(contract, life.dataset) });
    let request = RequestId(id_of(&asked).0);
    server.act(hospital, RequestVote { request, approve: true });
    let mut figures = figures(server.node.index().height(), life.custody);
    (figures.custody, figures.added) = (None, 0);
    server.act(hospital, ReleasePost { request, dataset: life.dataset, version: 1, figures });
    assert_eq!([owner(), team()], ["contract-end", "project-end"]);

    let page = format!("/contracts/{contract}/extend");
    let queries = ["", "?until=2001-01-01", "?until=2099-01-01"];
    assert_eq!(queries.map(|query| get(&format!("{page}{query}")).status), [200, 422, 200]);
    server.act(hospital, ContractExtend { contract, revision: 1, until_ms: now_ms + 700 * DAY_MS });
    assert_eq!([owner(), team()], ["", "project-end"]);
    server.act(researcher, ProjectRenew { project: request, approve: false });
    server.act(hospital, ProjectRenew { project: request, approve: true });
    assert_eq!([owner(), team()], ["", ""]);

    server.act(hospital, ContractPublish { label, revision: 2, terms });
    assert_eq!(team(), "project-stopped");
    server.act(researcher, RequestCancel { request: life.request });
    assert_eq!(team(), "");
}
