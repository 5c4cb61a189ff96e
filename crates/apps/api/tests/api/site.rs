//! A closed node with an object of each kind and somebody in each role, and the addresses of all
//! its pages and endpoints.

use std::{collections::BTreeSet, path::Path, sync::OnceLock};

use medveil_alerts::Rules;
use medveil_api::{ENDPOINTS, Level};
use medveil_ledger::{
    AccountId, ConsentId, ContractId, Digest, ObjectRef, OrganisationId, ReleaseId, RequestId,
    Slug,
    action::*,
    measure::AdmitOrganisation,
    role::{Capacity, Role},
    state::{
        organisation::OrganisationName,
        release::Figures,
        request::{Ask, Subject},
    },
    template::{Particulars, Template},
    terms::Terms,
    vocabulary::{Provisions, Purpose},
};
use medveil_node::Alerts;
use serde_json::Value;

use crate::{
    access::token,
    fixture::{Actor, Answer, Server, folder, key, private_actor},
    life::{Life, PLAN, ask, challenge, consent, figures, id_of, set, tip_ms},
};

/// Text that would be markup, would end an attribute or would turn what follows around.
pub const HOSTILE: &str = "\"'><script>alert(1)</script><b onx=\"1\">\u{202e}😀";

pub struct Site {
    pub life: Life,
    /// The name of each role, with the token of somebody who has it.
    pub visitors: Vec<(&'static str, Option<String>)>,
    /// A doctor was refused the data of the second patient, and has seen them after a consent.
    pub consultation: RequestId,
    pub refusal: Digest,
    /// The event of that use, as `HEIGHT/INDEX`.
    pub seen: String,
    /// A question that the hospital has answered.
    pub job: RequestId,
}

/// The patient who signs in, the one whom a doctor has seen, and one whom nobody has asked for.
pub const OWN: usize = 0;
pub const SEEN: usize = 1;
pub const QUIET: usize = 2;

impl Site {
    pub fn shared() -> &'static Site {
        static SHARED: OnceLock<Site> = OnceLock::new();
        SHARED
            .get_or_init(|| Site::on(Server::start_closed(folder("site")), &folder("site-alerts")))
    }

    /// Populates a node, which stores its alerts in `alerts`.
    pub fn on(server: Server, alerts: &Path) -> Self {
        let life = Life::on(server);
        let (server, hospital) = (&life.server, &life.hospital);
        let admit = |seed, name: &str, role| {
            let organisation = OrganisationId::new(name).unwrap();
            let measure = AdmitOrganisation {
                organisation,
                name: OrganisationName::new(HOSTILE).unwrap(),
                role,
                administrators: [key(seed).public()].into(),
                seat: None,
            };
            server.act(hospital, GovernancePropose { measure: measure.into() });
            private_actor(seed)
        };
        let committee = admit(21, "ethics-board", Role::PublicHealth);
        let regulator = admit(22, "regulator-1", Role::Regulator);
        let operator = admit(23, "operator-1", Role::Operator);
        server.act(hospital, AccountCreate { key: key(24).public(), capacity: Capacity::Staff });
        let board = [OrganisationId::new("ethics-board").unwrap()];
        publish(&life, "reviewed", terms(&life, Template::ClinicalResearch, &board));
        let (consultation, refusal, seen) = consult(&life, &private_actor(2));
        crate::payments::trade(&life, &regulator);
        let job = crate::jobs::ask_and_answer(&life, &admit(25, "hospital-9", Role::Hospital));
        server.act(hospital, challenge(life.release));
        // Asking again in other words raises an alert. The watch lasts as long as the node.
        let (own, rules) = (OrganisationId::new("hospital-1").unwrap(), Rules::built_in());
        let watch = Alerts::watch(&server.node, own, rules, alerts, None).unwrap();
        Box::leak(Box::new(watch));
        use Purpose::{AncestryResearch, GeneralResearch, MethodDevelopment, NoRestriction};
        for purpose in [GeneralResearch, MethodDevelopment, AncestryResearch, NoRestriction] {
            let ask = Ask { purposes: set([purpose]), ..ask(life.contract, life.dataset) };
            server
                .submit(&server.sign(&life.researcher, RequestSubmit { ask }).encode(), "?wait=30");
        }
        let alerts = format!("/api/v1/alerts?about=account/{}", life.researcher.id);
        server.until("there is an alert", || server.ok(&alerts)["items"][0].is_object());
        let signed_in = [
            ("patient", &life.patients[OWN]),
            ("researcher", &life.researcher),
            ("committee", &committee),
            ("steward", &private_actor(24)),
            ("regulator", &regulator),
            ("operator", &operator),
        ];
        let mut visitors = vec![("public", None)];
        visitors.extend(signed_in.map(|(role, actor)| (role, Some(token(server, actor)))));
        Site { life, visitors, consultation, refusal, seen, job }
    }

    pub fn handle(&self, patient: usize) -> AccountId {
        self.life.patients[patient].id
    }

    pub fn consent(&self, patient: usize) -> ConsentId {
        ConsentId::derive(self.life.server.node.rules().chain(), self.handle(patient), 1)
    }

    /// The ids that may follow a part of a path: all that the node lists, if they are few.
    fn ids(&self, folder: &str) -> Vec<String> {
        let patients = [OWN, SEEN, QUIET];
        let list = match folder {
            "wallet" | "patients" | "accounts" => {
                return patients.map(|patient| self.handle(patient).to_string()).into();
            }
            "consents" | "Consent" => {
                return patients.map(|patient| self.consent(patient).to_string()).into();
            }
            "AuditEvent" => return vec![self.seen.replace('/', "-")],
            "signed" => "transactions",
            "Provenance" => "releases",
            other => other,
        };
        let limit = if list == "studies" { "" } else { "?limit=8" };
        let found = self.life.server.get(&format!("/api/v1/{list}{limit}"));
        let found = if found.status == 200 { found.json() } else { Value::Null };
        let items = found["items"].as_array().into_iter().flatten();
        let ids: Vec<String> = items.filter_map(|it| Some(it["id"].as_str()?.to_owned())).collect();
        if ids.is_empty() { vec!["00".repeat(32)] } else { ids }
    }

    /// The addresses that a route has here.
    pub fn addresses(&self, route: &str) -> Vec<String> {
        let dataset = ObjectRef::dataset(self.life.dataset).to_string();
        let route = route
            .replace("{height}/{index}", &self.seen)
            .replace("{height}", self.seen.split('/').next().unwrap())
            .replace("{kind}/{id}", &dataset)
            .replace("{*resource}", &format!("releases/{}", self.life.release))
            .replace("{step}", "freeze")
            .replace("{digest}", &"0".repeat(64))
            .replace("{key}", "00")
            .replace("{number}", "1")
            .replace("{epoch}", "current");
        let Some((before, rest)) = route.split_once("/{") else { return vec![route] };
        let after = rest.split_once('}').unwrap().1;
        let ids = self.ids(before.rsplit('/').next().unwrap());
        ids.iter().map(|id| format!("{before}/{id}{after}")).collect()
    }

    /// The address of every page, also of those that need a parameter.
    pub fn pages(&self) -> Vec<String> {
        let mut pages: Vec<String> = routes().iter().flat_map(|it| self.addresses(it)).collect();
        pages.extend([
            format!("/freeze?object=dataset/{}", self.life.dataset),
            format!("/incidents/report?object=release/{}", self.life.release),
            format!("/wallet/lost?handle={}", self.handle(OWN)),
            format!("/cases/statement?object=release/{}", self.life.release),
            "/cases/choose?kind=leaked-release".to_owned(),
            "/cases/choose?kind=stolen-key".to_owned(),
            "/trail?purpose=tele-consultation".to_owned(),
            "/search?q=visits".to_owned(),
        ]);
        pages
    }

    /// The address of every endpoint that reads with a session.
    pub fn endpoints(&self) -> Vec<String> {
        let reading = ENDPOINTS.iter().filter(|it| it.method == "GET" && it.level != Level::Signed);
        reading.flat_map(|endpoint| self.addresses(endpoint.path)).collect()
    }
}

/// The routes of the pages. A router does not tell them, so they are read from its source, and no
/// new page is forgotten here.
pub fn routes() -> BTreeSet<String> {
    fn read(path: &Path, found: &mut BTreeSet<String>) {
        if path.is_dir() {
            path.read_dir().unwrap().for_each(|entry| read(&entry.unwrap().path(), found));
            return;
        }
        let source = std::fs::read_to_string(path).unwrap();
        let routes = source.split(".route(").skip(1);
        found.extend(routes.map(|rest| rest.split('"').nth(1).unwrap().to_owned()));
    }
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../console/src");
    let mut found = BTreeSet::new();
    read(&source.join("pages"), &mut found);
    read(&source.join("signing.rs"), &mut found);
    assert!(found.len() > 60, "{found:?}");
    found
}

/// The text of an answer, after a check that nothing of [`HOSTILE`] has become markup in it.
#[track_caller]
pub fn harmless(answer: &Answer, address: &str) -> String {
    let text = String::from_utf8_lossy(&answer.bytes).into_owned();
    if answer.media_type.starts_with("text/html") {
        assert!(!text.contains("<script>") && !text.contains("onx=\""), "{address}: {text}");
        let policy = answer.policy.as_deref().unwrap_or_default();
        assert!(policy.starts_with("default-src 'none'"), "{address}");
    }
    text
}

/// The values of an attribute in a part of a page.
pub fn attributes(html: &str, name: &str) -> Vec<String> {
    let start = format!(" {name}=\"");
    let values = html.split(&start).skip(1).map(|rest| rest.split('"').next().unwrap());
    values.map(|value| value.replace("&quot;", "\"").replace("&amp;", "&")).collect()
}

pub fn publish(life: &Life, label: &str, terms: Terms) -> ContractId {
    let (owner, label) = (OrganisationId::new("hospital-1").unwrap(), Slug::new(label).unwrap());
    life.server.act(&life.hospital, ContractPublish { label, revision: 1, terms });
    ContractId::derive(life.server.node.rules().chain(), owner, label)
}

/// A template's terms for the hospital's dataset.
pub fn terms(life: &Life, template: Template, committee: &[OrganisationId]) -> Terms {
    template.terms(&Particulars {
        owner: OrganisationId::new("hospital-1").unwrap(),
        datasets: set([life.dataset]),
        plan: PLAN,
        ethics: Digest([0xe1; 32]),
        now_ms: tip_ms(&life.server),
        committee: set(committee.iter().copied()),
    })
}

/// A doctor asks for the data of one patient, before and after a consent, and looks at them.
fn consult(life: &Life, doctor: &Actor) -> (RequestId, Digest, String) {
    let (server, patient, dataset) = (&life.server, &life.patients[SEEN], life.dataset);
    let contract = publish(life, "consultation", terms(life, Template::TeleConsultation, &[]));
    let submit = || RequestSubmit {
        ask: Ask {
            purposes: set([Purpose::TeleConsultation]),
            subject: Subject::Patient { patient: patient.id, salt: None },
            ethics: None,
            epsilon: 0,
            ..ask(contract, dataset)
        },
    };
    let refused = server.submit(&server.sign(doctor, submit()).encode(), "?wait=30").json();
    assert_eq!(refused["outcome"]["refused"]["name"], "decision.no_consent", "{refused}");
    let mut grant = consent(patient.id, 2, tip_ms(server));
    let mut provision = grant.provisions[0].clone();
    provision.purposes = set([Purpose::TeleConsultation]);
    grant.provisions = Provisions::new(vec![provision]).unwrap();
    server.act(patient, grant);
    let granted = server.act(doctor, submit());
    let request = RequestId(id_of(&granted).0);
    let figures = figures(granted["height"].as_u64().unwrap(), life.custody);
    let figures = Figures { patients: 1, epsilon: 0, custody: None, ..figures };
    server.act(&life.hospital, ReleasePost { request, dataset, version: 1, figures });
    let release = ReleaseId::derive(request, dataset);
    server.act(doctor, AccessRequest { release, version: 1, keys: Default::default() });
    let seen = server.ok("/api/v1/events?kind=access.granted&limit=1");
    (request, id_of(&refused), seen["items"][0]["id"].as_str().unwrap().replace(':', "/"))
}
