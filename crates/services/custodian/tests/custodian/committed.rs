//! What a changed custodian can do with the hospital's key: rewrite the decisions of a release's
//! first version, and compute its commitment.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;

use medveil_decisions::{
    Decision, Decisions, FileDecisions, RecordDecisions, Recorder, RunDecisions,
};
use medveil_deid_core::receipt::{HexHash, Receipt};
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_ledger::{Digest, RequestId};
use medveil_scratch::SpillStore;

use crate::world::*;

pub struct Committed {
    study: Study,
    folder: PathBuf,
    /// The commitment to key and seed alone, as Medveil 0.4 has posted it.
    pub without_decisions: Digest,
}

/// The decisions about a file and its records.
#[derive(Clone, Default, PartialEq)]
pub struct Entries {
    pub file: FileDecisions,
    pub records: BTreeMap<u64, Vec<Decision>>,
}

impl Committed {
    pub fn new(world: &World, request: RequestId) -> Committed {
        let dataset =
            Study::new(&MasterKey::from_bytes([5; 32]), LABEL, Suite::International, None);
        let ids = [request.to_string(), world.dataset.to_string()];
        let [key, seed, private] = ["release-key", "release-seed", "release-private"]
            .map(|purpose| *dataset.subkey(&[purpose, &ids[0], &ids[1]]));

        let (release, suite) = (world.release_id(request), world.plan.head.suite);
        let parts: [&[u8]; 3] = [b"decisions", &release.0, &1_u64.to_be_bytes()];
        let key = MasterKey::from_bytes(key);
        let study = Study::new(&key, &release.to_string(), suite, Some(seed))
            .with_private_key(Prf::new(suite, &private).tag(&parts));
        let without_decisions =
            Digest::of("medveil/release-seed/1", &[&key.commitment(), &study.seed_commitment()]);
        Committed { study, folder: world.owners_folder(request, 1), without_decisions }
    }

    pub fn read(&self, path: &str) -> Entries {
        let decisions = self.open();
        let records = decisions.records(path).unwrap().map(Result::unwrap);
        let records = records.map(|entry| (entry.record, entry.decisions)).collect();
        Entries { file: decisions.file(path), records }
    }

    /// Replaces the entries about one file, also in the receipt. Returns the new commitment.
    pub fn replace(&self, path: &str, entries: &Entries) -> Digest {
        let (mut receipt, run) = (self.receipt(), RunDecisions::clone(self.open().run()));
        let recorder = Recorder::new(&self.study, SpillStore::temporary(1 << 20));
        for file in &receipt.files {
            let own = if file.path == path { entries.clone() } else { self.read(&file.path) };
            for (record, decisions) in own.records {
                recorder.add(&file.path, &[RecordDecisions { record, decisions }]);
            }
            recorder.end_file(&file.path, &own.file);
        }
        let recorded = recorder.finish(run).unwrap();
        recorded.write(&self.study, &mut File::create(self.path()).unwrap()).unwrap();

        receipt.decisions_root = Some(HexHash(recorded.root));
        fs::write(self.folder.join("receipt.json"), receipt.to_text()).unwrap();
        Digest::of("medveil/release-decisions/1", &[&self.without_decisions.0, &recorded.root])
    }

    fn open(&self) -> Decisions {
        let root = self.receipt().decisions_root.unwrap();
        Decisions::open(File::open(self.path()).unwrap(), &self.study, &root.0).unwrap()
    }

    fn path(&self) -> PathBuf {
        self.folder.with_file_name("1.decisions")
    }

    fn receipt(&self) -> Receipt {
        Receipt::parse(&fs::read_to_string(self.folder.join("receipt.json")).unwrap()).unwrap()
    }
}
