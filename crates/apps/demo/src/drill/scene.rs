//! A consortium on this machine with something to lose: five members, a hospital's synthetic
//! patients, and two releases that were used. The emergency is about the first one; the second must
//! be neither found nor stopped.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use medveil_commands::node_failure::refused;
use medveil_commands::signer::Signer;
use medveil_ledger::action::{AccessRequest, AccountCreate, RequestSubmit};
use medveil_ledger::role::Capacity;
use medveil_ledger::{
    AccountId, ContractId, DatasetId, Genesis, OrganisationId, ReleaseId, RequestId, SigningKey,
    Slug,
};
use medveil_node::keys::{KeyFile, Kind};
use medveil_node::{Folder, Members, clock};
use medveil_protocol::Committee;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::bench::release::{add_visits, contract};
use crate::cluster::{Cluster, free_ports};

/// The members with their roles. With five, one can be suspended and four validators are left.
pub(super) const MEMBERS: [(&str, &str); 5] = [
    ("hospital-1", "hospital"),
    ("hospital-2", "hospital"),
    ("hospital-3", "hospital"),
    ("hospital-4", "hospital"),
    ("regulator-1", "regulator"),
];

/// The parts that members play, as indexes of [`MEMBERS`].
pub(super) const OWNER: usize = 0;
pub(super) const RECIPIENT: usize = 1;
const BYSTANDER: usize = 2;
pub(super) const REGULATOR: usize = 4;

/// Short, since a suspended member leaves the committee only with the end of an epoch.
const EPOCH_LENGTH: u64 = 30;

/// The time limit for each step of the preparation, also on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(300);

/// The running consortium. Dropping it stops the nodes.
pub(super) struct Stage<'a> {
    cluster: Cluster,
    pub(super) genesis: Genesis,
    console: &'a Console,
}

/// A release that its recipient has accessed.
pub(super) struct Used {
    pub(super) contract: ContractId,
    pub(super) release: ReleaseId,
    /// The account that asked for it.
    pub(super) user: Signer,
}

impl Used {
    /// Asks for access. Returns the name of the refusal, if there is one.
    pub(super) fn access(&self, console: &Console) -> Result<Option<String>, Failure> {
        let action = AccessRequest { release: self.release, version: 1, keys: Default::default() };
        match self.user.ask(action, console) {
            Ok(answer) => Ok(answer.refused().map(|refused| refused.name.clone())),
            // A key that the account does not have gets no further than the node.
            Err(Failure::Refused(reason)) if reason.contains("transaction.unknown_key") => {
                Ok(Some("transaction.unknown_key".to_owned()))
            }
            Err(failure) => Err(failure),
        }
    }
}

impl<'a> Stage<'a> {
    /// Makes the consortium in a folder, and starts it.
    pub(super) fn start(
        folder: &Path,
        patients: u64,
        console: &'a Console,
    ) -> Result<Self, Failure> {
        let ports = free_ports(2 * MEMBERS.len()).map_err(Failure::unusable)?;
        let mut list = format!("chain = \"drill\"\nepoch-length = {EPOCH_LENGTH}\n");
        for ((name, role), ports) in MEMBERS.iter().zip(ports.chunks(2)) {
            list += &format!(
                "\n[[member]]\norganisation = \"{name}\"\nname = \"演练 Drill {name}\"\n\
                 role = \"{role}\"\naddress = \"127.0.0.1:{}\"\nhttp = \"127.0.0.1:{}\"\n",
                ports[0], ports[1]
            );
        }
        let network = folder.join("network");
        let made =
            Members::parse(&list).and_then(|members| members.create(&network, clock::now_ms()));
        let genesis = made.map_err(|refusal| refused(&refusal, console))?.genesis;
        add_visits(&network.join(MEMBERS[OWNER].0), patients)?;
        let mut cluster = Cluster::open(&network, None, &[]).map_err(Failure::unusable)?;
        cluster.start_all().map_err(Failure::unusable)?;
        let interrupted = interruptible();
        cluster
            .wait_ready(TIMEOUT, |_| !interrupted.load(Ordering::SeqCst))
            .map_err(Failure::unusable)?;
        Ok(Stage { cluster, genesis, console })
    }

    /// Has the two releases made and accessed: one by a researcher of the recipient, one by a
    /// bystander.
    pub(super) fn plant(&mut self) -> Result<[Used; 2], Failure> {
        for member in 0..MEMBERS.len() {
            self.wait(member, "committee", |committee: &Committee| committee.has_share)?;
        }
        let label = Slug::new("visits").expect("a slug");
        let dataset = DatasetId::derive(self.genesis.chain_id(), name(OWNER), label);
        self.wait(OWNER, &format!("datasets/{dataset}"), |_: &IgnoredAny| true)?;
        let key = SigningKey::ed25519(*medveil_steward::command::random()?);
        let create = AccountCreate { key: key.public(), capacity: Capacity::Staff };
        self.administrator(RECIPIENT)?.act(create, self.console)?;
        let account = AccountId::derive(self.genesis.chain_id(), &key.public());
        let researcher = self.signer(RECIPIENT, key, account)?;
        let bystander = self.administrator(BYSTANDER)?;
        Ok([
            self.use_of(dataset, "study", researcher)?,
            self.use_of(dataset, "other-study", bystander)?,
        ])
    }

    fn use_of(&mut self, dataset: DatasetId, label: &str, user: Signer) -> Result<Used, Failure> {
        let ask = contract(&self.administrator(OWNER)?, name(OWNER), label, dataset, self.console)?;
        let contract = ask.contract;
        let submitted = user.act(RequestSubmit { ask }, self.console)?;
        let request = RequestId(submitted.id.0);
        let used = Used { contract, release: ReleaseId::derive(request, dataset), user };
        self.wait(OWNER, &format!("releases/{}", used.release), |_: &IgnoredAny| true)?;
        match used.access(self.console)? {
            None => Ok(used),
            Some(reason) => Err(Failure::Refused(format!("release/{}: {reason}", used.release))),
        }
    }

    /// The folder of a member.
    pub(super) fn folder(&self, member: usize) -> PathBuf {
        self.cluster.members[member].folder.clone()
    }

    /// An account that uses a member's node.
    pub(super) fn signer(
        &self,
        member: usize,
        key: SigningKey,
        account: AccountId,
    ) -> Result<Signer, Failure> {
        Ok(Signer::of(
            self.cluster.members[member].client()?,
            self.genesis.chain_id(),
            key,
            account,
        ))
    }

    pub(super) fn administrator(&self, member: usize) -> Result<Signer, Failure> {
        let key = KeyFile::read(
            &Folder::new(self.folder(member)).administrator_key_file(),
            Kind::Account,
        );
        let key = key.map_err(|refusal| refused(&refusal, self.console))?;
        self.signer(
            member,
            key.signing_key(),
            AccountId::derive(self.genesis.chain_id(), &key.public()),
        )
    }

    /// Fails if a node has ended, or after Ctrl-C.
    pub(super) fn check(&mut self) -> Result<(), Failure> {
        self.cluster.check().map_err(Failure::unusable)?;
        match interruptible().load(Ordering::SeqCst) {
            true => Err(Failure::Refused(self.console.text("interrupted", "已中断").to_owned())),
            false => Ok(()),
        }
    }

    /// Waits until a member's node has something under a path that is as wanted.
    fn wait<T: DeserializeOwned>(
        &mut self,
        member: usize,
        path: &str,
        wanted: fn(&T) -> bool,
    ) -> Result<(), Failure> {
        let (client, start) = (self.cluster.members[member].client()?, Instant::now());
        while !client.get_as::<T>(&format!("/api/v1/{path}")).is_ok_and(|found| wanted(&found)) {
            self.check()?;
            if start.elapsed() > TIMEOUT {
                let late = self.console.text("did not come in time", "未按时出现");
                return Err(Failure::Refused(format!("{path}: {late}")));
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }
}

/// The name of a member.
pub(super) fn name(member: usize) -> OrganisationId {
    OrganisationId::new(MEMBERS[member].0).expect("the members' names are slugs")
}
