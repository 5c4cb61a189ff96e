//! Two hospitals. The first has a patient, who permits the second one's doctor to look.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

use medveil_deid_core::plan::builtin;
use medveil_ledger::action::*;
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::dataset::{Fingerprint, HashSuite, Level};
use medveil_ledger::state::release::Figures;
use medveil_ledger::state::request::{Ask, Subject};
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::vocabulary::*;
use medveil_ledger::*;
use medveil_vitals::permit::Ledger;
use medveil_vitals::ticket::Ticket;

pub const BEGIN_MS: u64 = 1_767_225_600_000;

/// The numbers of keys.
pub const HOSPITAL: u8 = 1;
pub const ADMINISTRATOR: u8 = 2;
pub const DOCTOR: u8 = 3;
pub const PATIENT: u8 = 4;
const WALLET: u8 = 5;

const PAPER: Digest = Digest([9; 32]);

pub struct Chain {
    id: ChainId,
    /// The height and the state.
    state: Mutex<(u64, BTreeMap<Key, Vec<u8>>)>,
    pub now_ms: AtomicU64,
    pub cut_off: AtomicBool,
    pub last_release: Mutex<Option<ReleaseId>>,
}

pub fn key(number: u8) -> SigningKey {
    SigningKey::ed25519([number; 32])
}

fn set<T: Ord, const MIN: usize, const MAX: usize>(
    values: impl IntoIterator<Item = T>,
) -> BoundedSet<T, MIN, MAX> {
    BoundedSet::new(values).unwrap()
}

fn owner() -> OrganisationId {
    OrganisationId::new("hospital-1").unwrap()
}

fn label() -> Slug {
    Slug::new("visits").unwrap()
}

fn plan() -> Digest {
    Digest(builtin::find("tele-consultation").unwrap().plan().digest())
}

impl Chain {
    pub fn new() -> Chain {
        let mut text = format!(
            "chain = \"ward\"\ntime-ms = {BEGIN_MS}\n[relying-party]\nid = \"wallet.example.cn\"\n\
             origins = [\"https://wallet.example.cn\"]\n[parameters]\nmin-validators = 1\n"
        );
        for number in [HOSPITAL, ADMINISTRATOR] {
            text += &format!(
                "[[member]]\norganisation = \"hospital-{number}\"\nname = \"{number}\"\n\
                 role = \"hospital\"\naccounts = {{ \"{}\" = \"administrator\" }}\n\
                 seat.key = \"{}\"\nseat.address = \"10.0.0.{number}:7001\"\n",
                key(number).public(),
                hex::encode(key(100 + number).public().bytes()),
            );
        }
        let genesis = Genesis::from_toml(&text).unwrap();
        let chain = Chain {
            id: genesis.chain_id(),
            state: Mutex::new((0, genesis.writes())),
            now_ms: AtomicU64::new(BEGIN_MS + 1),
            cut_off: AtomicBool::new(false),
            last_release: Mutex::new(None),
        };
        chain.prepare();
        chain
    }

    fn prepare(&self) {
        let (level, suite) = (Level::new(4).unwrap(), HashSuite::International);
        let fingerprint = Fingerprint { root: PAPER, count: 10, schema: PAPER, level, suite };
        self.act(HOSPITAL, DatasetRegister { label: label(), version: 1, fingerprint });
        let terms = Template::TeleConsultation.terms(&Particulars {
            owner: owner(),
            datasets: set([self.dataset()]),
            plan: plan(),
            ethics: PAPER,
            now_ms: BEGIN_MS,
            committee: set([]),
        });
        self.act(HOSPITAL, ContractPublish { label: label(), revision: 1, terms });
        let capacity = role::Capacity::Staff;
        self.act(ADMINISTRATOR, AccountCreate { key: key(DOCTOR).public(), capacity });
        let (code, until_ms) = (key(PATIENT).public(), BEGIN_MS + 86_400_000);
        self.act(HOSPITAL, PatientInvite { code, until_ms, guardians: set([]) });
        self.act(PATIENT, PatientEnrol { wallet: key(WALLET).public() });
        let provision = Provision {
            effect: Effect::Permit,
            purposes: set([Purpose::TeleConsultation]),
            recipients: Recipients::anyone(),
            classes: set([DataClass::Encounters, DataClass::VitalSigns]),
            commerce: Commerce::Excluded,
            study: None,
            from_ms: BEGIN_MS,
            until_ms,
        };
        let (patient, provisions) =
            (self.account(PATIENT), Provisions::new(vec![provision]).unwrap());
        self.act(WALLET, ConsentGrant { patient, number: 1, provisions, form: PAPER });
    }

    pub fn account(&self, number: u8) -> AccountId {
        AccountId::derive(self.id, &key(if number == WALLET { PATIENT } else { number }).public())
    }

    pub fn dataset(&self) -> DatasetId {
        DatasetId::derive(self.id, owner(), label())
    }

    pub fn contract(&self) -> ContractId {
        ContractId::derive(self.id, owner(), label())
    }

    /// Makes a block with an action that must be applied. Returns the transaction's id.
    pub fn act(&self, number: u8, action: impl Into<Action>) -> [u8; 32] {
        let (height, state) = &mut *self.state.lock().unwrap();
        *height += 1;
        let (chain, height, account) = (self.id, *height, self.account(number));
        let nonce = BTreeMap::get(state, &state::key::nonce(&account));
        let nonce = nonce.map_or(0, |bytes| u64::decode(bytes).unwrap());
        let (signer, action) = (key(number).public(), action.into());
        let signed =
            Body { chain, account, signer, nonce, expires: height, action }.sign(&key(number));
        let party = RelyingParty { id: String::new(), origins: Vec::new() };
        let time_ms = self.now_ms.load(SeqCst);
        let block = BlockContext { chain, height, epoch: 0, time_ms, epoch_end: false };
        let done =
            execute_block(&block, &[Verified::check(signed, &party).unwrap()], state).unwrap();
        assert_eq!(done.receipts[0].outcome, Outcome::Applied);
        for (key, value) in done.writes {
            match value {
                Some(value) => state.insert(key, value),
                None => state.remove(&key),
            };
        }
        done.receipts[0].transaction.0
    }

    /// The doctor asks for a class of data, gets a release, and is granted an access to it.
    pub fn access(&self, class: DataClass) -> AccessId {
        let dataset = self.dataset();
        let ask = Ask {
            contract: self.contract(),
            revision: 1,
            datasets: set([dataset]),
            purposes: set([Purpose::TeleConsultation]),
            classes: set([class]),
            commercial: false,
            undertakings: set([]),
            ethics: None,
            abroad: None,
            subject: Subject::Patient { patient: self.account(PATIENT), salt: None },
            query: PAPER,
            epsilon: 0,
        };
        let request = RequestId(self.act(DOCTOR, RequestSubmit { ask }));
        let cohort_at = self.state.lock().unwrap().0;
        let figures = Figures {
            dataset_version: 1,
            cohort_at,
            root: PAPER,
            patients: 1,
            records: 1,
            suppressed: 0,
            seed: PAPER,
            plan: plan(),
            engine: label(),
            risk_ppm: 0,
            utility_ppm: 0,
            epsilon: 0,
            added: 0,
            removed: 0,
            custody: None,
        };
        self.act(HOSPITAL, ReleasePost { request, dataset, version: 1, figures });
        let release = ReleaseId::derive(request, dataset);
        *self.last_release.lock().unwrap() = Some(release);
        AccessId(self.act(DOCTOR, AccessRequest { release, version: 1, keys: Default::default() }))
    }

    /// A ticket for the next minute, signed with a key.
    pub fn ticket(&self, access: AccessId, number: u8) -> Ticket {
        let until_ms = self.now_ms.load(SeqCst) + 60_000;
        let signature = key(number).sign_digest(Ticket::digest(self.id, access, until_ms));
        Ticket { access, until_ms, key: key(number).public(), signature }
    }

    pub fn withdraw(&self) {
        let consent = ConsentId::derive(self.id, self.account(PATIENT), 1);
        self.act(WALLET, ConsentWithdraw { consent });
    }
}

impl Ledger for Chain {
    fn chain(&self) -> ChainId {
        self.id
    }

    fn tip(&self) -> Result<(u64, u64), String> {
        match self.cut_off.load(SeqCst) {
            true => Err("cut off".to_owned()),
            // The last block is old, as on an idle chain.
            false => Ok((self.state.lock().unwrap().0, BEGIN_MS + 1)),
        }
    }

    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, String> {
        let state = &self.state.lock().unwrap().1;
        Ok(keys.iter().map(|key| BTreeMap::get(state, key).cloned()).collect())
    }
}
