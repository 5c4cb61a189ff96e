//! Early warning over the API, with real events of the ledger.

use medveil_ledger::{
    ContractId, DatasetId, Digest, ObjectRef, OrganisationId, Slug,
    action::{ContractPublish, GovernancePropose, RequestSubmit},
    measure::{Cause, Freeze, Grounds},
    template::{Particulars, Template},
    vocabulary::Purpose,
};
use medveil_node::Alerts;
use serde_json::{Value, json};

use crate::{
    fixture::{Actor, Server, folder, private_actor, register},
    life::{PLAN, ask, set},
};

/// A contract for the study of diseases.
fn publish(server: &Server, steward: &Actor) -> (ContractId, DatasetId) {
    server.act(steward, register("visits", 1, 1));
    let (chain, owner) = (server.node.rules().chain(), OrganisationId::new("hospital-1").unwrap());
    let dataset = DatasetId::derive(chain, owner, Slug::new("visits").unwrap());
    let terms = Template::Custom.terms(&Particulars {
        owner,
        datasets: set([dataset]),
        plan: PLAN,
        ethics: Digest([0xe1; 32]),
        now_ms: server.ok("/api/v1/status")["tip"]["time_ms"].as_u64().unwrap(),
        committee: set([owner]),
    });
    let label = Slug::new("study").unwrap();
    server.act(steward, ContractPublish { label, revision: 1, terms });
    (ContractId::derive(chain, owner, label), dataset)
}

fn alerts(server: &Server, query: &str) -> Vec<Value> {
    server.ok(&format!("/api/v1/alerts{query}"))["items"].as_array().unwrap().clone()
}

#[test]
fn an_alert_names_its_events_and_is_acknowledged_and_settled_by_a_freeze() {
    let (steward, researcher) = (private_actor(1), private_actor(11));
    let folder = folder("alerts");
    let server = Server::start(folder.join("node"), |_| {});
    server.get("/api/v1/alerts").problem(404, "alert.off");
    let own = OrganisationId::new("hospital-1").unwrap();
    let rules = medveil_alerts::Rules::built_in();
    let watch = Alerts::watch(&server.node, own, rules, &folder.join("found"), None).unwrap();
    let (contract, dataset) = publish(&server, &steward);
    // The contract allows none of these.
    let others = [
        Purpose::GeneralResearch,
        Purpose::MethodDevelopment,
        Purpose::AncestryResearch,
        Purpose::NoRestriction,
    ];
    for purpose in others {
        let ask = medveil_ledger::state::request::Ask {
            purposes: set([purpose]),
            ..ask(contract, dataset)
        };
        let signed = server.sign(&researcher, RequestSubmit { ask });
        let answer = server.submit(&signed.encode(), "?wait=30").json();
        assert_eq!(answer["outcome"]["refused"]["name"], "decision.purpose", "{answer}");
    }
    server.until("there is an alert", || !alerts(&server, "").is_empty());
    let alert = &alerts(&server, "?status=open&rule=quick-other-words")[0];
    let about = ObjectRef::account(researcher.id);
    assert_eq!(alert["about"], about.to_string());
    let path = format!("/api/v1/alerts/{}", alert["id"].as_str().unwrap());
    server.until("it has the last event", || server.ok(&path)["total"] == 4);
    let description = crate::description::Description::fetch(&server);
    description.check("get", "/api/v1/alerts", &server.get("/api/v1/alerts"));
    description.check("get", "/api/v1/alerts/{id}", &server.get(&path));
    let whole = server.ok(&path);
    assert_eq!(whole["events"].as_array().unwrap().len(), 4);
    assert_eq!(whole["events"][0]["kind"], "transaction.refused");
    assert_eq!(whole["actors"], json!([about.to_string()]));
    let metrics = String::from_utf8(server.get("/metrics").bytes).unwrap();
    assert!(metrics.contains("\nmedveil_alerts_open 1\n"), "{metrics}");
    assert!(!metrics.contains(&researcher.id.to_string()));

    let post = |what: &str, body: Value| {
        let path = format!("{path}/{what}");
        server.post(&path, "application/json", body.to_string().as_bytes())
    };
    post("dismiss", json!({ "reason": " " })).problem(400, "request.malformed");
    post("dismiss", json!({})).problem(400, "request.malformed");
    assert_eq!(post("acknowledge", json!({})).json()["status"], "acknowledged");
    let grounds = Grounds { cause: Cause::Breach, details: Digest([1; 32]) };
    let measure = Freeze { object: about, grounds }.into();
    server.act(&steward, GovernancePropose { measure });
    server.until("the alert is settled", || server.ok(&path)["status"] == "frozen");
    post("dismiss", json!({ "reason": "a mistake" })).problem(409, "alert.closed");
    drop(watch);
    server.stop();
}

#[test]
fn others_than_regulators_and_the_operators_of_the_node_see_no_alerts() {
    let folder = folder("alerts-access");
    let server = Server::start_closed(folder.join("node"));
    // The node of a regulator, say: the hospital's administrator must not see what it knows.
    let regulator = OrganisationId::new("regulator-1").unwrap();
    let rules = medveil_alerts::Rules::built_in();
    let found = folder.join("found");
    let _watch = Alerts::watch(&server.node, regulator, rules, &found, None).unwrap();
    for (seed, code) in [(1, "access.role"), (11, "access.role")] {
        let token = crate::access::token(&server, &private_actor(seed));
        let answer = server.elsewhere("GET", "/api/v1/alerts", Some(&token), b"");
        answer.problem(403, code);
    }
    server.elsewhere("GET", "/api/v1/alerts", None, b"").problem(401, "access.sign_in");
    assert!(alerts(&server, "").is_empty());
    server.stop();
}
