//! Derives the keys of a release. All its random values and keys follow from two secrets, and the
//! ledger holds a commitment to them.
//!
//! ```text
//!  key file --HKDF--> study of the label --HKDF (request, dataset)--> key, seed of the release
//!
//!  key, seed --+--> study of the release --> pseudonyms · offsets · noise · leaves
//!              \--> commitment, on the ledger
//!
//!  study of the label --HKDF (request, dataset)--> private key --> decisions of each version
//! ```
//!
//! If the release was made with a list of known people, the commitment covers that list too. It
//! also covers the root of the run's decisions.
//!
//! Each request has its own secrets. So an auditor who learns those of one release learns nothing
//! about another release, nor about the leaves of the dataset. All versions of a release share
//! them, so a patient keeps pseudonym and date shift, and a record its noise. So does a request
//! that repeats an earlier one.

use std::sync::Arc;

use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_ledger::state::dataset::HashSuite;
use medveil_ledger::{DatasetId, Digest, ReleaseId, RequestId, Slug};
use medveil_table::Order;
use zeroize::{Zeroize, ZeroizeOnDrop};

use crate::project::continuation;

/// The two secrets of a release.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub(crate) struct ReleaseKeys {
    pub(crate) key: [u8; 32],
    pub(crate) seed: [u8; 32],
    /// The secret behind the keys of the decisions. Only the owner has it.
    private: Option<[u8; 32]>,
    /// The key with the list of known people, if there is a list.
    #[zeroize(skip)]
    knowing: Option<MasterKey>,
    /// The first release with these keys, if this one continues it.
    #[zeroize(skip)]
    first: Option<ReleaseId>,
}

impl std::fmt::Debug for ReleaseKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ReleaseKeys(..)")
    }
}

impl ReleaseKeys {
    pub(crate) fn new(key: [u8; 32], seed: [u8; 32]) -> Self {
        ReleaseKeys { key, seed, private: None, knowing: None, first: None }
    }

    /// Derives the secrets for a request and a dataset from the dataset's key.
    pub(crate) fn derive(dataset: &Study, request: RequestId, id: DatasetId) -> Self {
        let (request, id) = (request.to_string(), id.to_string());
        let of = |what: &str| *dataset.subkey(&[what, &request, &id]);
        let mut keys = ReleaseKeys::new(of("release-key"), of("release-seed"));
        keys.private = Some(of("release-private"));
        keys
    }

    /// Adds the people whom `clean-text` looks for.
    pub(crate) fn knowing(mut self, list: Option<KnownList>) -> Self {
        self.knowing = list.map(|list| MasterKey::from_bytes(self.key).with_known(list));
        self
    }

    /// Takes the study of an earlier release.
    pub(crate) fn continuing(mut self, first: Option<ReleaseId>) -> Self {
        self.first = first;
        self
    }

    /// The name of the engine on the ledger, which shows whether the release continues another.
    pub(crate) fn engine(&self, engine: Slug) -> Slug {
        if self.first.is_some() { continuation::mark(engine) } else { engine }
    }

    pub(crate) fn master(&self) -> MasterKey {
        self.knowing.clone().unwrap_or_else(|| MasterKey::from_bytes(self.key))
    }

    /// The first of the releases that share these keys.
    pub(crate) fn first_release(&self, release: ReleaseId) -> ReleaseId {
        self.first.unwrap_or(release)
    }

    /// The study under which a plan of a suite is run.
    pub(crate) fn study(&self, release: ReleaseId, suite: Suite) -> Study {
        self.study_under(&self.master(), release, suite)
    }

    /// The same study, if `key` is [`ReleaseKeys::master`] with codes.
    pub(crate) fn study_under(&self, key: &MasterKey, release: ReleaseId, suite: Suite) -> Study {
        Study::new(key, &self.first_release(release).to_string(), suite, Some(self.seed))
    }

    /// Gives a study the key of one version's decisions. They are about all patients, so the two
    /// secrets that an auditor learns must not open them.
    pub(crate) fn deciding(&self, study: Study, release: ReleaseId, version: u64) -> Study {
        let Some(private) = &self.private else { return study };
        let parts: [&[u8]; 3] = [b"decisions", &release.0, &version.to_be_bytes()];
        let key = Prf::new(study.suite(), private).tag(&parts);
        study.with_private_key(key)
    }

    /// The ledger's commitment to both secrets, to the list, and to the root of the `decisions`.
    /// So an owner cannot explain a change with anything that is made up after the challenge.
    /// Releases of Medveil 0.4 have no decisions.
    pub(crate) fn commitment(
        &self,
        release: ReleaseId,
        suite: Suite,
        decisions: Option<&Hash>,
    ) -> Digest {
        let study = self.study(release, suite);
        let (key, seed) = (self.master().commitment(), study.seed_commitment());
        let secrets = match study.known_commitment() {
            None => Digest::of("medveil/release-seed/1", &[&key, &seed]),
            Some(list) => Digest::of("medveil/release-seed-and-list/1", &[&key, &seed, &list]),
        };
        decisions
            .map_or(secrets, |root| Digest::of("medveil/release-decisions/1", &[&secrets.0, root]))
    }

    /// The order in which the records of a file are released, by their places in the source. `None`
    /// if the plan keeps the order of the source.
    pub(crate) fn order(&self, release: ReleaseId, plan: &Plan, file: &str) -> Option<Order> {
        // All parts of a source share one order.
        let noise = || self.study(release, plan.head.suite).noise(file).at(0, Arc::default());
        plan.shuffles().then(|| Order::new(&noise(), 0))
    }

    /// The key of the leaves of a version's output. The receipt contains it, since its holder has
    /// the release anyway.
    pub(crate) fn output_leaf_key(&self, release: ReleaseId, suite: Suite, version: u64) -> Hash {
        *self.study(release, suite).subkey(&["output-leaf-key", &version.to_string()])
    }
}

/// The study that makes the leaves of a dataset.
pub(crate) fn dataset_study(key: &MasterKey, label: Slug, hashes: HashSuite) -> Study {
    Study::new(key, label.as_str(), suite(hashes), None)
}

/// The hash functions for the leaves and the tree of a dataset.
pub(crate) fn suite(hashes: HashSuite) -> Suite {
    match hashes {
        HashSuite::International => Suite::International,
        HashSuite::National => Suite::National,
    }
}
