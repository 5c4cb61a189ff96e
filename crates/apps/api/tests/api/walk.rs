//! Walks every page and endpoint as each role, from another machine.

use medveil_ledger::ReleaseId;

use crate::{
    access::token,
    site::{OWN, QUIET, SEEN, Site, attributes, harmless, routes},
};

/// Whether an address has the form of a route.
fn fits(route: &str, address: &str) -> bool {
    let path = address.split(['?', '#']).next().unwrap();
    if let Some((start, _)) = route.split_once("{*") {
        return path.starts_with(start);
    }
    let (route, path): (Vec<_>, Vec<_>) = (route.split('/').collect(), path.split('/').collect());
    route.len() == path.len()
        && route.iter().zip(path).all(|(it, of)| it.starts_with('{') || *it == of)
}

#[test]
fn no_page_or_endpoint_tells_a_role_of_patients_that_it_may_not_know() {
    let site = Site::shared();
    let of = |patient| [site.handle(patient).to_string(), site.consent(patient).to_string()];
    let addresses = [site.pages(), site.endpoints()].concat();
    for (role, token) in &site.visitors {
        let secrets = match *role {
            "steward" | "regulator" | "operator" => Vec::new(),
            "patient" => [of(SEEN), of(QUIET)].concat(),
            _ => [of(OWN), of(SEEN), of(QUIET)].concat(),
        };
        let mut told = 0;
        for address in &addresses {
            let answer = site.life.server.elsewhere("GET", address, token.as_deref(), b"");
            let text = harmless(&answer, address);
            let status = answer.status;
            // This node takes no part in custody, and says so.
            let is_sound = status < 500 || text.contains("custody.none");
            assert!(is_sound && status != 429, "{role}, {address}: {status} {text}");
            told += usize::from(text.contains(&site.handle(QUIET).to_string()));
            for secret in &secrets {
                // A refusal may repeat its address, and the way to sign in does.
                let is_repeated = address.contains(secret)
                    && (status >= 400
                        || text.contains("/sign-in") && text.contains("data-session"));
                let reads_nothing = address.starts_with("/wallet/lost");
                assert!(
                    is_repeated || reads_nothing || !text.contains(secret),
                    "{role}, {address}: {status} {text}"
                );
            }
        }
        // The search would find something: supervisors are told.
        assert!(!secrets.is_empty() || told > 10, "{role}: {told}");
    }
}

#[test]
fn each_role_opens_the_pages_of_its_work() {
    let site = Site::shared();
    let life = &site.life;
    let everybody = "public patient researcher committee steward regulator operator";
    let accounts = everybody.strip_prefix("public ").unwrap();
    let members = accounts.strip_prefix("patient ").unwrap();
    let supervisors = "steward regulator operator";
    let with_patient = format!("patient {supervisors}");
    let pages = [
        ("/".to_owned(), everybody),
        ("/node".to_owned(), everybody),
        (format!("/datasets/{}", life.dataset), everybody),
        (format!("/contracts/{}", life.contract), everybody),
        ("/ledger".to_owned(), accounts),
        (format!("/releases/{}", life.release), accounts),
        (format!("/requests/{}", life.request), accounts),
        ("/requests".to_owned(), members),
        ("/releases".to_owned(), members),
        ("/custody".to_owned(), members),
        ("/jobs".to_owned(), members),
        (format!("/jobs/{}", site.job), accounts),
        ("/settlements".to_owned(), members),
        ("/sandboxes".to_owned(), members),
        ("/exports".to_owned(), members),
        ("/sources".to_owned(), supervisors),
        ("/deliveries".to_owned(), supervisors),
        ("/staff".to_owned(), members),
        ("/incidents".to_owned(), members),
        (format!("/wallet/{}/studies", site.handle(OWN)), &with_patient),
        ("/challenges".to_owned(), members),
        ("/proposals".to_owned(), members),
        (format!("/accesses/{}", life.access), members),
        (format!("/consents/{}", site.consent(OWN)), &with_patient),
        (format!("/patients/{}", site.handle(OWN)), &with_patient),
        (format!("/requests/{}", site.consultation), supervisors),
        (format!("/events/{}", site.seen), supervisors),
        ("/overview".to_owned(), supervisors),
        ("/overview/events".to_owned(), supervisors),
        ("/trail".to_owned(), supervisors),
        ("/trail.csv".to_owned(), supervisors),
    ];
    let mut wrong = Vec::new();
    for (address, roles) in pages {
        for (role, token) in &site.visitors {
            let status = life.server.elsewhere("GET", &address, token.as_deref(), b"").status;
            let refusal = if token.is_some() { 403 } else { 401 };
            if status != if roles.contains(role) { 200 } else { refusal } {
                wrong.push(format!("{role}, {address}: {status}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_link_leads_to_a_page_or_an_endpoint() {
    let site = Site::shared();
    let mut routes = routes();
    routes.extend(medveil_api::ENDPOINTS.iter().map(|endpoint| endpoint.path.to_owned()));
    let mut followed = 0;
    for address in site.pages() {
        let page = harmless(&site.life.server.get(&address), &address);
        let links = [attributes(&page, "href"), attributes(&page, "action")].concat();
        for link in links.iter().filter(|it| it.starts_with('/') && !it.starts_with("/assets/")) {
            assert!(routes.iter().any(|route| fits(route, link)), "{address} leads to {link}");
            followed += 1;
        }
    }
    assert!(followed > 1000, "{followed}");
}

#[test]
fn a_patient_elsewhere_sees_who_used_the_data_and_keeps_a_proof_of_each_use() {
    let site = Site::shared();
    let (server, life) = (&site.life.server, &site.life);
    let [own, seen] = [OWN, SEEN].map(|patient| token(server, &life.patients[patient]));
    let get = |token: &str, address: &str| server.elsewhere("GET", address, Some(token), b"");
    let address = format!("/wallet/{}", site.handle(SEEN));
    let wallet = get(&seen, &address);
    let page = harmless(&wallet, &address);
    assert_eq!(wallet.status, 200, "{page}");
    // The doctor's hospital, and the institute that has got the cohort.
    assert!(page.contains("第一医院") && page.contains("研究所"), "{page}");
    let links = attributes(&page, "href");
    let uses = [
        format!("events/{}", site.seen),
        format!("transactions/{}", site.refusal),
        format!("releases/{}", life.release),
    ];
    for resource in &uses {
        let evidence = format!("/evidence/{resource}");
        assert!(links.contains(&evidence), "{evidence}: {page}");
        assert_eq!(get(&seen, &format!("/{resource}")).status, 200, "{resource}");
        assert!(!server.verify(&get(&seen, &evidence).bytes).claims().is_empty());
    }
    // Another patient of the hospital has only the cohort in common.
    let status = uses.map(|resource| get(&own, &format!("/evidence/{resource}")).status);
    assert_eq!(status, [403, 403, 200]);
    let single = ReleaseId::derive(site.consultation, life.dataset).to_string();
    let lists = |token: &str| {
        harmless(&get(token, "/api/v1/releases?organisation=hospital-1"), "").contains(&single)
    };
    assert!(lists(&seen) && !lists(&own));
    assert_eq!(get(&own, &format!("/api/v1/releases/{single}")).status, 403);
    assert_eq!(get(&own, "/api/v1/releases?organisation=research-1").status, 403);
}
