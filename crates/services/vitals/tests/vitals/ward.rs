//! A running gateway with a device of the patient, and one of somebody else.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{AccountId, CustodyId, Slug};
use medveil_vitals::device::Device;
use medveil_vitals::gateway::{Gateway, Settings};
use medveil_vitals::message::Reading;
use medveil_vitals::mqtt::Broker;
use medveil_vitals::sealing::{FILE, Vault};
use medveil_vitals::sign::SIGNS;
use medveil_vitals::store::{Store, StoreError};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::chain::{BEGIN_MS, Chain, DOCTOR, PATIENT};

/// The time limit for whatever is waited for.
const TIMEOUT: Duration = Duration::from_secs(120);

pub struct Ward {
    pub chain: Arc<Chain>,
    pub folder: tempfile::TempDir,
    pub devices: [Device; 2],
    /// All that the operator was told, and all that went into custody.
    pub log: Text,
    pub sealed: Text,
    running: Option<(Gateway, Runtime, String)>,
}

#[derive(Clone, Default)]
pub struct Text(Arc<Mutex<String>>);

impl Text {
    pub fn read(&self) -> String {
        self.0.lock().unwrap().clone()
    }
}

impl Vault for Text {
    fn deposit(&self, folder: &Path, _: Slug) -> Result<CustodyId, String> {
        *self.0.lock().unwrap() += &std::fs::read_to_string(folder.join(FILE)).unwrap();
        Ok(CustodyId([0; 32]))
    }
}

pub fn wait_until(holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < TIMEOUT, "it did not happen");
        std::thread::sleep(Duration::from_millis(20));
    }
}

impl Ward {
    pub fn new(broker: Option<Broker>) -> Ward {
        let (chain, folder) = (Arc::new(Chain::new()), tempfile::tempdir().unwrap());
        let store = Store::create(folder.path(), [7; 32]).unwrap();
        let owners = [("watch-1", chain.account(PATIENT)), ("watch-2", AccountId([8; 32]))];
        let devices = owners.map(|(name, patient)| Device {
            name: Slug::new(name).unwrap(),
            patient,
            secret: *patient.0.first_chunk().unwrap(),
            by_broker: false,
            every_ms: 86_400_000,
            since_ms: BEGIN_MS as i64,
        });
        assert!(devices.iter().all(|device| store.pair(device).unwrap()));
        let (log, sealed) = (Text::default(), Text::default());
        let mut ward = Ward { chain, folder, devices, log, sealed, running: None };
        ward.start(broker);
        ward
    }

    pub fn gateway(&self, broker: Option<Broker>) -> Result<Gateway, StoreError> {
        let (chain, log) = (Arc::clone(&self.chain), self.log.clone());
        let settings = Settings {
            folder: self.folder.path().to_owned(),
            dataset: chain.dataset(),
            plans: Vec::new(),
            seal_every: Duration::from_secs(3600),
            broker,
            ledger: chain.clone(),
            now: Box::new(move || chain.now_ms.load(SeqCst)),
            report: Box::new(move |words| *log.0.lock().unwrap() += &format!("{}\n", words.en)),
        };
        Gateway::start(settings, Box::new(self.sealed.clone()))
    }

    pub fn start(&mut self, broker: Option<Broker>) {
        let (gateway, runtime) = (self.gateway(broker).unwrap(), Runtime::new().unwrap());
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let (address, router) =
            (format!("http://{}", listener.local_addr().unwrap()), gateway.router());
        runtime.spawn(async move { axum::serve(listener, router).await });
        self.running = Some((gateway, runtime, address));
    }

    pub fn stop(&mut self) {
        if let Some((gateway, ..)) = self.running.take() {
            gateway.stop().unwrap();
        }
    }

    /// A message with a heart rate, and with all that identifies a person.
    pub fn message(&self, pulse: i64) -> String {
        let time_ms = self.chain.now_ms.load(SeqCst) as i64 + pulse;
        let mut message =
            Reading { sign: &SIGNS[0], hundredths: 100 * pulse, time_ms }.observation();
        message["subject"] = json!({ "reference": "Patient/MRN-4711", "display": "MRN-4711" });
        message["note"] = json!([{ "text": "MRN-4711" }]);
        message["valueQuantity"]["unit"] = json!("MRN-4711");
        message.to_string()
    }

    pub fn post(&self, path: &str, token: &str, body: &str) -> (u16, Lines) {
        let config = ureq::Agent::config_builder().http_status_as_error(false).proxy(None);
        let agent: ureq::Agent = config.timeout_global(Some(TIMEOUT)).build().into();
        let request = agent.post(format!("{}{path}", self.running.as_ref().unwrap().2));
        let answer = request.header("authorization", format!("Bearer {token}")).send(body).unwrap();
        let status = answer.status().as_u16();
        (status, Lines(BufReader::new(answer.into_body().into_reader()), String::new()))
    }

    /// A device sends a heart rate, which is taken.
    pub fn send(&self, device: usize, pulse: i64) {
        let token = self.devices[device].token();
        assert_eq!(self.post("/fhir/Observation", &token, &self.message(pulse)).0, 200);
    }

    /// The doctor begins to look.
    pub fn view(&self) -> Lines {
        let ticket = self.chain.ticket(self.chain.access(DataClass::VitalSigns), DOCTOR);
        let (status, mut lines) = self.post("/viewings", "", &ticket.to_string());
        assert_eq!((status, &lines.next()["type"]), (200, &json!("begin")));
        lines
    }
}

impl Drop for Ward {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The lines of an answer, and all that was read of them.
pub struct Lines(BufReader<ureq::BodyReader<'static>>, pub String);

impl Lines {
    /// The next line that is none of these types.
    pub fn after(&mut self, skipped: &[&str]) -> Value {
        loop {
            let from = self.1.len();
            self.0.read_line(&mut self.1).unwrap();
            let line: Value = serde_json::from_str(&self.1[from..]).unwrap();
            if !skipped.iter().any(|kind| line["type"] == *kind) {
                return line;
            }
        }
    }

    /// The next line that is no beat.
    pub fn next(&mut self) -> Value {
        self.after(&["beat"])
    }
}
