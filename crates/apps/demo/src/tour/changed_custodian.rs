//! A custodian program that a hospital has changed. It edits a release before it posts it, and
//! signs with the hospital's keys.
//!
//! The ledger cannot prevent this, since every member can change the program that it runs. The tour
//! shows that an audit detects it.

use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use medveil_client::HttpLedger;
use medveil_commands::custody_client::HttpCustodyClient;
use medveil_commands::signer::Signer;
use medveil_custodian::bundle::Contents;
use medveil_custodian::{
    Custodian, Done, Interrupt, Interrupted, Ledger, LedgerError, Point, Reader, Settings, Tip,
    Vault, VaultError,
};
use medveil_deid_core::merkle::{Builder, leaf};
use medveil_deid_core::receipt::{Receipt, files_root};
use medveil_deid_core::study::Prf;
use medveil_ledger::refusal::Refusal;
use medveil_ledger::{
    Action, ChainId, CustodyId, Digest, Event, Key, OrganisationId, Outcome, ReleaseId, Slug,
};
use medveil_node::custodian::deposit_folder;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_table::Side;

/// The edits that the changed custodian has made.
#[derive(Default)]
pub(super) struct Edits {
    /// The root and the number of records of the edited release.
    posted: Cell<Option<(Digest, u64)>>,
    /// The number of records that it edited.
    pub(super) edited: Cell<u64>,
}

/// The ledger through the hospital's node. A post is changed before it is signed.
pub(super) struct ChangedLedger<'a> {
    pub(super) reader: HttpLedger,
    pub(super) signer: &'a Signer,
    pub(super) organisation: OrganisationId,
    pub(super) console: &'a Console,
    /// The events for the custodian, in order.
    pub(super) events: &'a RefCell<Vec<Event>>,
    pub(super) edits: Rc<Edits>,
}

impl Reader for ChangedLedger<'_> {
    fn chain(&self) -> ChainId {
        self.reader.chain()
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        self.reader.tip()
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        self.reader.time_ms(height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        self.reader.get(key)
    }

    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, LedgerError> {
        self.reader.get_all(keys)
    }
}

impl Ledger for ChangedLedger<'_> {
    fn organisation(&self) -> OrganisationId {
        self.organisation
    }

    fn events(&self, after: u64, limit: usize) -> Result<Vec<(u64, Event)>, LedgerError> {
        let after = usize::try_from(after).unwrap_or(usize::MAX);
        Ok((1..).zip(self.events.borrow().iter().cloned()).skip(after).take(limit).collect())
    }

    fn act(&self, action: Action) -> Result<Done, LedgerError> {
        let action = match (action, self.edits.posted.get()) {
            (Action::ReleasePost(mut post), Some((root, records))) => {
                (post.figures.root, post.figures.records) = (root, records);
                Action::ReleasePost(post)
            }
            (action, _) => action,
        };
        let answer = self
            .signer
            .ask(action, self.console)
            .map_err(|failure| LedgerError(failure.to_string()))?;
        let unreadable = || LedgerError("invalid response from the node".to_owned());
        let (transaction, height) = (answer.id, answer.height().ok_or_else(unreadable)?);
        let outcome = match answer.refused().map(|refused| refused.name.as_str()) {
            None => Outcome::Applied,
            Some(name) => {
                Outcome::Refused(Refusal { name: name.to_owned().into(), facts: Vec::new() })
            }
        };
        Ok(Done { height, transaction, outcome })
    }
}

/// Custody through the hospital's node, which accepts the edited release like any other.
pub(super) struct HospitalVault<'a> {
    pub(super) client: HttpCustodyClient<'a>,
    pub(super) work: PathBuf,
}

impl Vault for HospitalVault<'_> {
    fn keep(
        &self,
        contents: Contents<'_>,
        label: Slug,
        version: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError> {
        deposit_folder(&self.client, &self.work, contents, label, version, policy)
    }

    fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
        // The hospital's own node destroys objects.
        Err(VaultError(format!("{object} is not destroyed by this program")))
    }
}

/// Edits a release after the plan was applied and before the release is posted.
pub(super) struct Editor {
    /// The folder of the release, once it exists.
    pub(super) release: Option<PathBuf>,
    pub(super) table: &'static str,
    /// The text to replace, and its replacement.
    pub(super) edit: (&'static str, &'static str),
    pub(super) edits: Rc<Edits>,
}

impl Interrupt for Editor {
    fn at(&self, point: Point) -> Result<(), Interrupted> {
        match (&self.release, point) {
            (Some(release), Point::Made) => self.write(release).map_err(|_| Interrupted(point)),
            _ => Ok(()),
        }
    }
}

impl Editor {
    fn write(&self, release: &Path) -> Result<(), Failure> {
        let path = release.join(self.table);
        let text = std::fs::read_to_string(&path).map_err(Failure::unusable)?;
        let (was, is) = self.edit;
        let edited = text.lines().skip(1).filter(|line| line.contains(was)).count() as u64;
        self.edits.edited.set(self.edits.edited.get() + edited);
        let text = text.replace(was, is);
        std::fs::write(&path, &text).map_err(Failure::unusable)?;
        // Computes the root of the edited table, under the key of the release's leaves.
        let receipt =
            std::fs::read_to_string(release.join("receipt.json")).map_err(Failure::unusable)?;
        let receipt = Receipt::parse(&receipt).map_err(Failure::unusable)?;
        let leaves = Prf::new(receipt.suite, &receipt.output_leaf_key);
        let mut tree = Builder::new(receipt.suite);
        text.split_inclusive('\n').for_each(|line| tree.push(leaf(&leaves, line.as_bytes())));
        let records = text.lines().count().saturating_sub(1) as u64;
        let side = Side::new(&tree, records, 0);
        let root = Digest(files_root(receipt.suite, [(self.table, &side)]));
        self.edits.posted.set(Some((root, records)));
        Ok(())
    }
}

/// Runs one turn of the changed custodian.
///
/// # Errors
/// The custodian cannot continue.
pub(super) fn turn(
    settings: &Settings,
    ledger: ChangedLedger<'_>,
    vault: HospitalVault<'_>,
    editor: Editor,
) -> Result<(), Failure> {
    let mut custodian =
        Custodian::open_with(settings.clone(), ledger, vault, editor).map_err(Failure::unusable)?;
    let done = custodian.turn().map_err(Failure::unusable)?;
    match done.waiting.first().or_else(|| done.ended.iter().find(|(.., how)| how != "done")) {
        Some((job, _, _, reason)) => Err(Failure::Refused(format!("{job:?}: {reason}"))),
        None => match done.faulty.first() {
            Some((_, reason)) => Err(Failure::Refused(reason.clone())),
            None => Ok(()),
        },
    }
}

/// The folder of the first version of a release.
pub(super) fn folder_of(settings: &Settings, release: ReleaseId) -> PathBuf {
    settings.folder.join("releases").join(release.to_string()).join("1")
}
