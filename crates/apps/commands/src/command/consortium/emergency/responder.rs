//! Runs a response at the command line: signs with a key file, and stores the case in a folder.

use std::ops::{Deref, DerefMut};

use medveil_client::Client;
use medveil_incidents::{Case, Progress, Remedy, Step};
use medveil_ledger::action::AccountSetKeys;
use medveil_ledger::role::KeyUse;
use medveil_ledger::state::account::{Account, KeySet};
use medveil_ledger::{AccountId, Action, Digest, Genesis, ObjectRef, PublicKey, Suite, Text};
use medveil_protocol::{Record, paths};
use medveil_response::drill_note;
use medveil_response::{Api, ErrorKind, Frontend, Response, Signed};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::super::output::{find, get};
use super::papers::Papers;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, refusal};

/// Whether the actions of a response are carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// They are signed.
    Real,
    /// Nothing is signed or written.
    Look,
    /// A drill on a real consortium: a note on this object is signed in place of each.
    Marked(ObjectRef),
}

/// A response at the command line.
pub struct Responder<'a>(Response<Terminal<'a, Signing<'a>>>);

/// A command's connection to a node. `S` is [`Signing`], or `()` if the command only reads.
pub struct Terminal<'a, S> {
    pub(super) client: Client,
    pub(super) console: &'a Console,
    pub signing: S,
}

/// The key and the case folder of a response.
pub struct Signing<'a> {
    pub signer: Signer,
    /// The number of transactions that were signed.
    pub signed: usize,
    pub(super) mode: Mode,
    pub(super) papers: &'a Papers,
}

impl<'a> Responder<'a> {
    /// Finds out what the signer may do.
    ///
    /// # Errors
    /// The node cannot be asked, or does not know the account.
    pub fn new(
        mut signer: Signer,
        mode: Mode,
        papers: &'a Papers,
        console: &'a Console,
    ) -> Result<Self, Failure> {
        let path = paths::account(signer.account());
        let use_of = |account: &Record<Account>, signer: &Signer| {
            account.value.keys.used_for(&signer.public_key())
        };
        // An earlier run may have replaced the signer's own key.
        if let Some(key) = papers.key(console)? {
            let next = Signer::of(signer.client().clone(), signer.chain(), key, signer.account());
            if next.client().get_as(&path).is_ok_and(|account| use_of(&account, &next).is_some()) {
                signer = next;
            }
        }
        // Explains a key that has no account.
        signer.state(console)?;
        let account = get::<Record<Account>>(signer.client(), &path, console)?;
        let Some(key_use) = use_of(&account, &signer) else {
            let message = console.text(
                "this key no longer belongs to the account: ask an administrator",
                "签署所用密钥已不属于该账户：请联系管理员",
            );
            return Err(Failure::Refused(message.to_owned()));
        };
        let (id, client) = (signer.account(), signer.client().clone());
        let signing = Signing { signer, signed: 0, mode, papers };
        let terminal = Terminal { client, console, signing };
        Response::new(terminal, id, key_use == KeyUse::Master).map(Self)
    }
}

impl<'a> Deref for Responder<'a> {
    type Target = Response<Terminal<'a, Signing<'a>>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Responder<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl<S> Api for Terminal<'_, S> {
    type Error = Failure;

    fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        get(&self.client, &format!("/api/v1/{path}"), self.console)
    }

    fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Failure> {
        find(&self.client, &format!("/api/v1/{path}"), self.console)
    }

    fn evidence(&self, path: &str) -> Result<Vec<u8>, Failure> {
        let file = self.client.get_evidence(&format!("/api/v1/{path}"));
        file.map_err(|error| error.failure(self.console))
    }

    fn genesis(&self) -> Result<Genesis, Failure> {
        super::genesis_of(&self.client, None, self.console)
    }

    fn error(&self, kind: ErrorKind, message: Text<String>) -> Failure {
        let message = message.in_language(self.console.language()).to_owned();
        match kind {
            ErrorKind::Refused => Failure::Refused(message),
            _ => Failure::Unusable(message),
        }
    }

    fn is_refusal(error: &Failure) -> bool {
        matches!(error, Failure::Refused(_))
    }
}

impl Frontend for Terminal<'_, Signing<'_>> {
    // INVARIANT: no other function of a response signs, so a drill cannot do more than note.
    fn sign(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        action: Action,
    ) -> Result<Signed, Failure> {
        let (action, progress) = match (self.signing.mode, action) {
            (Mode::Look, _) => {
                return Ok((Step::new(remedy, object, Progress::Would), None));
            }
            (Mode::Real, action) => (action, Progress::Done),
            (Mode::Marked(drill), Action::AuditNotarise(note)) if note.object == drill => {
                (note.into(), Progress::Done)
            }
            (Mode::Marked(drill), action) => {
                let action = json!(action).to_string();
                let details = Digest::of("medveil/drill-step/1", &[action.as_bytes()]);
                (drill_note(drill, details).into(), Progress::Would)
            }
        };
        let answer = self.signing.signer.ask(action, self.console)?;
        self.signing.signed += 1;
        let step = match refusal(&answer, self.console).map(|reason| reason.to_string()) {
            Some(reason) => Step::new(remedy, object, Progress::Refused).saying(&reason, &reason),
            None => Step::new(remedy, object, progress),
        };
        Ok((step, answer.height().map(|height| (answer.id, height))))
    }

    fn replace_keys(&mut self, account: AccountId, suite: Suite) -> Result<Signed, Failure> {
        let Signing { signer, mode, papers, .. } = &self.signing;
        // A trial generates no key, so none can be mistaken for the real one.
        let key = (*mode == Mode::Real).then(|| papers.make_key(account, suite, self.console));
        let key = key.transpose()?;
        let keys = KeySet::of(key.as_ref().map_or(signer.public_key(), |key| key.public()));
        let (chain, is_own) = (signer.chain(), signer.account() == account);
        let action = AccountSetKeys { account, keys }.into();
        let (step, receipt) =
            self.sign(Remedy::ReplaceKeys, ObjectRef::account(account), action)?;
        if let Some(key) = key.filter(|_| is_own && step.progress == Progress::Done) {
            self.signing.signer = Signer::of(self.client.clone(), chain, key, account);
            self.client = self.signing.signer.client().clone();
        }
        Ok((step, receipt))
    }

    fn replacement_key(&self) -> Result<Option<(PublicKey, String)>, Failure> {
        let papers = self.signing.papers;
        let file = papers.key_file().display().to_string();
        Ok(papers.key(self.console)?.map(|key| (key.public(), file)))
    }

    fn keeps_release(&self) -> bool {
        self.signing.papers.forbids_destruction()
    }

    fn on_open(&self, case: &Case) -> Result<(), Failure> {
        match self.signing.mode {
            Mode::Look => Ok(()),
            _ => self.signing.papers.save_case(case),
        }
    }

    fn on_keep_release(&self) -> Result<(), Failure> {
        match self.signing.mode {
            Mode::Real => self.signing.papers.forbid_destruction(),
            _ => Ok(()),
        }
    }

    fn drill(&self) -> Option<ObjectRef> {
        match self.signing.mode {
            Mode::Marked(drill) => Some(drill),
            _ => None,
        }
    }
}
