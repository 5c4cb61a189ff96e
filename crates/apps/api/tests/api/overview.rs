//! Tests the overview against what has happened on a chain.

use medveil_ledger::{
    ConsentId, ObjectRef,
    action::{ConsentWithdraw, DestructionAttest, DestructionOrder},
    state::destruction::DestructionCause,
};
use serde_json::{Value, json};

use crate::{
    description::Description,
    fixture::{Server, folder},
    life::Life,
    site::{Site, attributes, harmless},
};

#[test]
fn every_flow_is_counted_and_leads_to_its_events() {
    let server = &Site::shared().life.server;
    let overview = server.ok("/api/v1/overview");
    let flows = overview["flows"].as_array().unwrap();
    for activity in ["release", "answer", "referral"] {
        let is_it = |flow: &&Value| flow["activity"] == activity && flow["sender"] == "hospital-1";
        let flow = flows.iter().find(is_it).unwrap_or_else(|| panic!("{activity}: {overview}"));
        let recipient = flow["recipient"].as_str().unwrap();
        let query = format!("activity={activity}&sender=hospital-1&recipient={recipient}");
        let events = server.get(&format!("/api/v1/overview/events?{query}"));
        Description::fetch(server).check("get", "/api/v1/overview/events", &events);
        let count = events.json()["items"].as_array().unwrap().len();
        let expected = if activity == "referral" { [1, 9] } else { [count, count] };
        assert_eq!(flow["count"], json!({ "least": expected[0], "most": expected[1] }));
        let address = format!("/overview/events?{query}");
        assert!(attributes(&harmless(&server.get("/overview"), ""), "href").contains(&address));
        assert_eq!(harmless(&server.get(&address), "").matches("href=\"/events/").count(), count);
    }
    for query in ["organisation=regulator-1", "month=2001-01"] {
        assert_eq!(server.ok(&format!("/api/v1/overview?{query}"))["flows"], json!([]));
    }
    for query in ["month=2026-13", "month=2026-1", "month=-2026-01", "activity=x", "sender=%3C"] {
        server
            .get(&format!("/api/v1/overview/events?{query}"))
            .problem(400, "request.bad_parameter");
    }
}

#[test]
fn an_empty_consortium_has_an_overview() {
    let page = harmless(&Server::shared().get("/overview?organisation=nobody"), "");
    assert!(page.contains("No data were shared") || page.contains("没有数据共享"), "{page}");
}

#[test]
fn withdrawals_and_open_deletions_are_counted_also_in_the_index_of_an_earlier_version() {
    let directory = folder("overview");
    let life = Life::on(Server::start(directory.clone(), |_| {}));
    let object = ObjectRef::release(life.release);
    life.server.act(&life.hospital, DestructionOrder { object, cause: DestructionCause::Owner });
    life.server.act(&life.hospital, DestructionAttest { object });
    let withdraw = |patient: usize| {
        let patient = &life.patients[patient];
        let consent = ConsentId::derive(life.server.node.rules().chain(), patient.id, 1);
        life.server.act(patient, ConsentWithdraw { consent });
        life.server.ok("/api/v1/overview")
    };
    let (first, second) = (withdraw(0), withdraw(1));
    assert_eq!(first["series"][3]["counts"][11], json!({ "least": 1, "most": 9 }));
    assert_eq!(first["series"], second["series"], "one more patient changes nothing");
    assert_eq!(second["overdue_count"], 0, "the deadline has not passed");

    let life = life.go_on(|server| {
        server.stop();
        let index = rusqlite::Connection::open(directory.join("index.sqlite")).unwrap();
        for table in ["activity_state", "activity", "activity_count", "open_deletion"] {
            index.execute(&format!("DROP TABLE {table}"), ()).unwrap();
        }
        Server::start(directory.clone(), |_| {})
    });
    let again = life.server.ok("/api/v1/overview");
    assert_eq!((&again["series"], &again["flows"]), (&second["series"], &second["flows"]));
    let overdue = || life.server.node.index().overdue_deletions(u64::MAX, None).unwrap();
    let late = Vec::from_iter(overdue().into_iter().map(|late| (late.release, late.recipient)));
    assert_eq!(late, [(object, "research-1".parse().unwrap())]);
    life.server.act(&life.researcher, DestructionAttest { object });
    assert!(overdue().is_empty());
    life.server.stop();
}
