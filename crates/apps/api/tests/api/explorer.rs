//! Measures how fast lists, filters and pages are answered on a long ledger.

use std::time::{Duration, Instant};

use medveil_ledger::{
    DatasetId, Digest, ObjectRef, OrganisationId, RequestId, Slug,
    action::{Action, BudgetSet, RequestCancel, RequestSubmit},
    template::Template,
};

use crate::{
    access::token,
    fixture::{Actor, Server, external, note, private_actor, register},
    life::{Life, ask, id_of, set},
    site::{Site, publish, terms},
};

/// The number of transactions in a batch.
const BATCH: u64 = 4_000;

/// The accounts that fill the ledger. `Site` uses the hospital's first two.
const WRITERS: std::ops::RangeInclusive<u8> = 3..=8;

/// The number of times that each address is asked for.
const TIMES: usize = 200;

/// The number of slowest pages that are printed.
const SLOWEST: usize = 50;

#[test]
#[ignore = "measures: MEDVEIL_TRANSACTIONS=1000000 cargo test --release --workspace --test api -- \
            --ignored --nocapture explorer"]
fn explorer_answers_on_a_long_ledger() {
    let wanted = std::env::var("MEDVEIL_TRANSACTIONS").map_or(20_000, |n| n.parse().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let server = Server::start(folder.path().to_owned(), |config| {
        config.pacing.busy = Some(Duration::from_millis(100));
    });
    let alerts = tempfile::tempdir().unwrap();
    let site = Site::on(server, alerts.path());
    let life = &site.life;
    let (dataset, release) = (ObjectRef::dataset(life.dataset), ObjectRef::release(life.release));
    add_applications(life, wanted / 1_000);
    fill(&life.server, wanted, &[dataset, release]);
    let height = life.server.node.index().height();
    println!("{wanted} transactions, {height} blocks");
    println!("| address | median | p99 |");
    println!("|---|---|---|");
    let account = private_actor(*WRITERS.start()).id;
    let middle = height / 2;
    // Answers for an account are worked out each time, not taken from this block's cached answers.
    let bearer = format!("Bearer {}", token(&life.server, &life.hospital));
    for path in [
        "/api/v1/status".to_owned(),
        "/api/v1/transactions?limit=50".to_owned(),
        format!("/api/v1/transactions?limit=50&account={account}"),
        "/api/v1/transactions?limit=50&organisation=research-1".to_owned(),
        "/api/v1/transactions?limit=50&action=consent.grant".to_owned(),
        "/api/v1/transactions?limit=50&outcome=refused".to_owned(),
        "/api/v1/events?limit=50".to_owned(),
        "/api/v1/events?limit=50&kind=consent.granted".to_owned(),
        format!("/api/v1/events?limit=50&about={dataset}"),
        "/api/v1/events?limit=50&organisation=research-1&kind=request.submitted".to_owned(),
        format!("/api/v1/audits?limit=50&object={dataset}"),
        "/".to_owned(),
        "/overview".to_owned(),
        "/ledger".to_owned(),
        format!("/blocks/{middle}"),
        "/transactions".to_owned(),
        "/transactions?action=consent.grant".to_owned(),
        "/trail".to_owned(),
        "/trail?kind=consent.granted".to_owned(),
        "/trail?kind=release.posted&organisation=hospital-1".to_owned(),
        "/trail?purpose=health-research&data=observations".to_owned(),
        "/trail?from=2026-01-01&to=2026-01-02&organisation=hospital-1".to_owned(),
        format!("/wallet/{}", life.patients[0].id),
        format!("/trail?about={dataset}"),
        format!("/datasets/{}", life.dataset),
        format!("/releases/{}", life.release),
        format!("/accounts/{account}"),
        "/members/hospital-1".to_owned(),
        "/node".to_owned(),
    ] {
        let [median, most] = times(&life.server, &path, &bearer);
        println!("| `{path}` | {median:.1} ms | {most:.1} ms |");
    }
    print_slowest_pages(&site);
    // Otherwise the node would still write while its folder is deleted.
    site.life.server.stop();
}

/// Opens every page as every role, and prints the slowest. Each time is the median of five.
fn print_slowest_pages(site: &Site) {
    let mut views = Vec::new();
    for path in site.pages() {
        for (role, token) in &site.visitors {
            let bearer = token.as_ref().map(|token| format!("Bearer {token}"));
            let header = bearer.as_deref().map(|bearer| ("authorization", bearer));
            let open = || site.life.server.ask("GET", &path, header.as_slice(), b"").status;
            if open() == 200 {
                let times = sorted_times(5, || assert_eq!(open(), 200, "{path}"));
                views.push((times[2], role, path.clone()));
            }
        }
    }
    for (role, _) in &site.visitors {
        assert!(views.iter().any(|view| view.1 == role), "no page opened for {role}");
    }
    views.sort_by(|a, b| b.0.total_cmp(&a.0));
    println!("\n{} pairs of page and role: median {:.1} ms", views.len(), views[views.len() / 2].0);
    for (time, role, path) in views.iter().take(SLOWEST) {
        println!("| `{path}` | {role} | {time:.1} ms |");
    }
}

/// Files applications and withdraws them, since most applications of a long ledger are closed.
fn add_applications(life: &Life, count: u64) {
    let (server, applicant) = (&life.server, &life.researcher);
    // The applicant can have one open application per dataset, so these use another dataset.
    let owner = OrganisationId::new("hospital-1").unwrap();
    let dataset = DatasetId::derive(server.node.rules().chain(), owner, Slug::new("old").unwrap());
    server.act(&life.hospital, register("old", 1, 2));
    server.act(&life.hospital, BudgetSet { dataset, ceiling: 5_000_000 });
    let mut terms = terms(life, Template::ClinicalResearch, &[owner]);
    terms.datasets = set([dataset]);
    terms.min_cohort = 5;
    (terms.rate.per_account, terms.rate.per_organisation) = (u32::MAX, u32::MAX);
    let contract = publish(life, "busy", terms);
    for left in (0..count).rev() {
        let submit = RequestSubmit { ask: ask(contract, dataset) };
        let send = |action: Action| match left % 100 {
            0 => server.act(applicant, action),
            _ => server.submit(&server.sign(applicant, action).encode(), "").json(),
        };
        let request = RequestId(id_of(&send(submit.into())).0);
        send(RequestCancel { request }.into());
    }
}

/// Adds notes until the ledger has so many, each tenth of them about one of the objects.
fn fill(server: &Server, wanted: u64, objects: &[ObjectRef]) {
    let writers: Vec<Actor> = WRITERS.map(private_actor).collect();
    let (started, mut made) = (Instant::now(), 0);
    while made < wanted {
        let batch: Vec<Vec<u8>> = (made..wanted.min(made + BATCH))
            .map(|number| {
                let object = match number % 10 {
                    0 => objects[number as usize / 10 % objects.len()],
                    _ => external(number as u8),
                };
                let mut note = note(object, 0);
                note.details = Digest::of("test", &[&number.to_le_bytes()]);
                server.sign(&writers[number as usize % writers.len()], note).encode()
            })
            .collect();
        let answer = server.submit_all(&batch).json();
        let results = answer["results"].as_array().unwrap();
        assert!(results.iter().all(|result| result["status"] == "waiting"), "{:?}", results.last());
        made += batch.len() as u64;
        // Two batches may wait, so that none expires.
        let last = results.first().unwrap()["id"].as_str().unwrap().to_owned();
        server.until("a batch is final", || {
            server.get(&format!("/api/v1/transactions/{last}")).json()["outcome"].is_string()
        });
        if made % 100_000 < BATCH {
            println!("{made} transactions after {} s", started.elapsed().as_secs());
        }
    }
}

/// The median and the 99th percentile of the response time, in milliseconds.
fn times(server: &Server, path: &str, bearer: &str) -> [f64; 2] {
    let times = sorted_times(TIMES, || {
        let answer = server.ask("GET", path, &[("authorization", bearer)], b"");
        assert_eq!(answer.status, 200, "{path}");
    });
    [times[TIMES / 2], times[TIMES * 99 / 100]]
}

/// The durations of `count` requests in milliseconds, the shortest first.
fn sorted_times(count: usize, request: impl Fn()) -> Vec<f64> {
    let mut times: Vec<f64> = (0..count)
        .map(|_| {
            let started = Instant::now();
            request();
            started.elapsed().as_secs_f64() * 1000.0
        })
        .collect();
    times.sort_by(f64::total_cmp);
    times
}
