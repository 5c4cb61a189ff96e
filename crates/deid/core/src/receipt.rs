//! Receipts: the evidence about a release that anyone can check, or that the key holder can prove.
//!
//! A [`Receipt`] accompanies its release. By digest, commitment or Merkle root, it binds the plan,
//! the version of the engine, the key and the seed (without revealing them). It also binds every
//! input and output record in order, the run's decisions, the data dictionary, the counts, and the
//! figures of risk and utility.
//!
//! - Anyone with the release can check that it is the one in the receipt. The receipt has the key
//!   for the leaves of the *output*, because whoever has that key has the output anyway. A ledger
//!   only gets the roots.
//! - The key for the leaves of the *input* is derived from the master key. Without it, the root
//!   reveals nothing about the input.
//! - With the raw data and the key, each released value can be checked against its source
//!   (`medveil verify --raw --key`). The whole receipt has a MAC. So it is also noticed if a
//!   receipt was changed consistently.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;
use std::sync::Arc;

use medveil_errors::{Coded, parser_error};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::assess::{Earlier, Joined};
use crate::code::calendar::Date;
use crate::confirmation::Unconfirmed;
use crate::extract::Extract;
use crate::identity::Precedent;
use crate::job::{Counts, Side};
use crate::merkle::{Builder, Hash, hex_hash};
use crate::persons::PatientColumns;
use crate::plan::{Plan, canonical};
use crate::prf::{Prf, Suite};
use crate::search::Searched;
use crate::study::{MasterKey, Study};

mod earlier;
mod schema;
mod text;

/// The format's name, in the field `format`.
pub const FORMAT: &str = "medveil-receipt-v2";

/// The format of Medveil 0.1 to 0.4. It binds neither decisions nor the data dictionary.
pub const FORMAT_V1: &str = "medveil-receipt-v1";

/// The name of the engine, in receipts and on the ledger. Programs with the same engine make the
/// same release of the same data, plan, key and seed.
///
/// A change to any result, even a correction, needs a new name: raise its last number.
pub const ENGINE: &str = "medveil 0.5.0-3";

/// The key for the commitment to the table of `--patients`, in the first file's part of `utility`.
const ROSTER: &str = "patients_commitment";

/// The key for the number of open questions about columns, in the same place.
const OPEN_QUESTIONS: &str = "open_questions";

/// The key for [`Receipt::precedent`], in the same place.
const PRECEDENT: &str = "precedent";

/// The key for how the input was read, in the same place, and the key of its one entry.
const READING: &str = "rules";
const AS_STORED: &str = "tables_as_stored";

/// The key for [`Receipt::common_days`], in the same place.
pub const COMMON_DAYS: &str = "common_days";

/// The highest number of files for which receipt and report describe each file in full.
pub const MAX_DETAILED_FILES: usize = 1_000;

/// A receipt (see the [module](self)).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Receipt {
    /// [`FORMAT`] or [`FORMAT_V1`].
    pub format: String,
    /// Whether the files are a draft, which must not be shared. See also [`Receipt::is_draft`].
    #[serde(default, skip_serializing_if = "Not::not")]
    pub draft: bool,
    /// The name and version of the program that made the release.
    pub engine: String,
    /// The study whose pseudonyms and offsets apply.
    pub study: String,
    /// The cryptographic suite.
    pub suite: Suite,
    /// The plan in canonical form.
    pub plan: Value,
    /// SHA-256 of the plan's canonical text.
    #[serde(with = "hex_hash")]
    pub plan_sha256: Hash,
    /// The commitment to the key.
    #[serde(with = "hex_hash")]
    pub key_commitment: Hash,
    /// The commitment to the seed of the noise.
    #[serde(with = "hex_hash")]
    pub seed_commitment: Hash,
    /// The commitment to the list of known people in hexadecimal, if the run had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_commitment: Option<String>,
    /// The key for the leaves of the output.
    #[serde(with = "hex_hash")]
    pub output_leaf_key: Hash,
    /// The day for which ages are computed if the plan names none. Older releases have no such
    /// field, and used 2026-12-31.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub day: Option<String>,
    /// The files, in the order of their names.
    pub files: Vec<FileReceipt>,
    /// The root over the roots of the input files.
    #[serde(with = "hex_hash")]
    pub input_root: Hash,
    /// The root over the roots of the output files.
    #[serde(with = "hex_hash")]
    pub output_root: Hash,
    /// The root over the run's decisions. Only a receipt in [`FORMAT_V1`] has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decisions_root: Option<HexHash>,
    /// SHA-256 of the data dictionary's files and of packed ones, by name. Empty in [`FORMAT_V1`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub file_sha256: BTreeMap<String, HexHash>,
    /// The risk figures before and after.
    pub risk: Value,
    /// The utility figures.
    pub utility: Value,
    /// The joined classes of patients over the tables that share them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub linked: Vec<Joined>,
    /// The earlier releases that were considered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<Earlier>,
    /// The HMAC of all other fields under the study's key.
    #[serde(with = "hex_hash")]
    pub mac: Hash,
}

/// A hash that JSON has in hexadecimal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HexHash(#[serde(with = "hex_hash")] pub Hash);

/// The part of a receipt for one file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileReceipt {
    /// The path inside the release.
    pub path: String,
    /// The format, such as `csv (utf-8, comma)`.
    pub format: String,
    /// A summary of the input.
    pub input: Side,
    /// A summary of the output.
    pub output: Side,
    /// The number of dropped records.
    pub dropped: u64,
    /// The effect of each rule. Empty if the file is [`like`](Self::like) another.
    pub rules: Vec<RuleReceipt>,
    /// The index of the file that stands for this one among many similar files. The same rules
    /// have met both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub like: Option<usize>,
    /// The generalisation of the quasi-identifiers after the rules. `None` if the plan doesn't ask
    /// for one, or if the format cannot be searched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<Searched>,
    /// The columns that identify the patients. A later release is compared by them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patients: Option<PatientColumns>,
}

impl FileReceipt {
    /// The entry among `files` that lists the rules of this one. Its counts are its own.
    pub fn detailed<'a>(&'a self, files: &'a [FileReceipt]) -> &'a FileReceipt {
        self.like.and_then(|index| files.get(index)).unwrap_or(self)
    }
}

/// The effect of one rule in one file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RuleReceipt {
    /// The number of the rule, from 1; `None` for data that no rule matched.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub rule: Option<usize>,
    /// The rule's pattern, or the column that no rule matched.
    pub matched: String,
    pub action: String,
    /// The number of values that were kept, changed or removed.
    #[serde(flatten)]
    pub counts: Counts,
}

/// The data for a receipt.
pub struct Draft<'a> {
    /// The plan that was applied.
    pub plan: &'a Plan,
    pub key: &'a MasterKey,
    pub study: &'a Study,
    /// The key for the leaves of the output.
    pub output_leaf_key: [u8; 32],
    pub files: Vec<FileReceipt>,
    /// The risk figures.
    pub risk: Value,
    /// The utility figures.
    pub utility: Value,
    /// The joined classes of patients over the tables that share them.
    pub linked: Vec<Joined>,
    /// The earlier releases that were considered.
    pub earlier: Option<Earlier>,
    /// The root over the run's decisions.
    pub decisions_root: Hash,
    /// SHA-256 of the data dictionary's files and of packed ones, by name.
    pub file_sha256: BTreeMap<String, HexHash>,
}

impl Draft<'_> {
    /// Completes and authenticates the receipt.
    pub fn seal(self) -> Receipt {
        let suite = self.study.suite();
        let is_open =
            |extract: &Arc<Extract>| !Unconfirmed::new(self.plan, extract.schema()).is_empty();
        let mut receipt = Receipt {
            format: FORMAT.to_owned(),
            draft: self.study.extract().is_some_and(is_open),
            engine: ENGINE.to_owned(),
            study: self.study.id().to_owned(),
            suite,
            plan: self.plan.to_json(),
            plan_sha256: self.plan.digest(),
            key_commitment: self.key.commitment(),
            seed_commitment: self.study.seed_commitment(),
            known_commitment: self.study.known_commitment().map(hex::encode),
            output_leaf_key: self.output_leaf_key,
            day: Some(self.study.day().to_iso()),
            input_root: dataset_root(suite, &self.files, |file| &file.input),
            output_root: dataset_root(suite, &self.files, |file| &file.output),
            decisions_root: Some(HexHash(self.decisions_root)),
            file_sha256: self.file_sha256,
            files: self.files,
            risk: self.risk,
            utility: schema::add_to(self.utility, self.study),
            linked: self.linked,
            earlier: self.earlier,
            mac: [0; 32],
        };
        if let Some(file) = receipt.files.first() {
            let entries = &mut receipt.utility[&file.path];
            if let Some(as_stored) = self.study.reads_tables_as_stored() {
                entries[READING][AS_STORED] = as_stored.into();
            }
            if self.study.precedent() != Precedent::default() {
                entries[PRECEDENT] = serde_json::json!(self.study.precedent());
            }
        }
        let roster = self.study.roster_commitment(&self.output_leaf_key);
        if let Some((commitment, file)) = roster.zip(receipt.files.first()) {
            receipt.utility[&file.path][ROSTER] = commitment.into();
        }
        let questions = self.study.extract().and_then(|extract| extract.open_questions());
        if let Some((questions, file)) = questions.zip(receipt.files.first()) {
            receipt.utility[&file.path][OPEN_QUESTIONS] = questions.into();
        }
        receipt.mac = receipt.expected_mac(self.study);
        receipt
    }
}

/// The reason why a text cannot be read as a receipt.
#[derive(Debug, thiserror::Error, Coded, PartialEq, Eq)]
pub enum ReceiptError {
    /// The text is not JSON with the right structure.
    #[error("not a receipt: line {line}, column {column}: {message}")]
    #[coded(
        "receipt.invalid",
        "不是有效的回执：第 {line} 行第 {column} 列：{}",
        parser_error(message)
    )]
    Shape {
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        message: String,
    },
    /// The receipt has another format version.
    #[error("unsupported receipt: its format is neither `{FORMAT}` nor `{FORMAT_V1}`")]
    #[coded("receipt.version", "当前版本无法读取此回执：其格式不是 `{FORMAT}` 或 `{FORMAT_V1}`")]
    Format,
    /// The receipt lacks a field that its format requires.
    #[error("not a receipt: `{field}` is missing")]
    #[coded("receipt.invalid", "不是有效的回执：缺少 `{field}`")]
    Incomplete { field: &'static str },
    /// The plan in the receipt is invalid.
    #[error("the plan in the receipt cannot be read: {0}")]
    #[coded("receipt.invalid", "无法读取回执中的方案：{_0}")]
    Plan(crate::plan::PlanError),
}

/// A contradiction inside a receipt.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum Contradiction {
    /// The plan was exchanged or edited.
    #[error("the plan does not match its digest: it was exchanged or edited")]
    #[coded("verify.receipt", "方案与其摘要不符：方案已被替换或修改")]
    Plan,
    /// The input root does not follow from the roots of the files.
    #[error(
        "the input root does not follow from the roots of the files: a file was left out, added or \
         exchanged"
    )]
    #[coded("verify.receipt", "输入的根哈希与各文件不符：有文件被遗漏、添加或替换")]
    InputRoot,
    /// The output root does not follow from the roots of the files.
    #[error(
        "the output root does not follow from the roots of the files: a file was left out, added \
         or exchanged"
    )]
    #[coded("verify.receipt", "输出的根哈希与各文件不符：有文件被遗漏、添加或替换")]
    OutputRoot,
    /// The receipt was made with another key.
    #[error("the key is not the one that the receipt was made with")]
    #[coded("verify.key", "该密钥不是生成回执时所用的密钥")]
    Key,
    /// The receipt was made with another seed.
    #[error("the seed is not the one that the receipt was made with; check `--seed`")]
    #[coded("verify.seed", "该种子不是生成回执时所用的种子，请检查 `--seed`")]
    Seed,
    /// The receipt was made with another list of known people, or without one.
    #[error("`--known` must name the list that the run had, and be left out if it had none")]
    #[coded("verify.known", "`--known` 须与当次运行所用的清单一致；若当时未使用，请省略")]
    Known,
    /// The receipt was changed.
    #[error("the receipt was changed after it was made: its authentication code is invalid")]
    #[coded("verify.receipt", "回执在生成后被修改：认证码无效")]
    Mac,
}

impl Receipt {
    /// The plan of the run.
    pub fn plan(&self) -> Result<Plan, ReceiptError> {
        Plan::from_json(&self.plan.to_string()).map_err(ReceiptError::Plan)
    }

    /// Whether the files are a draft. The receipt's schema tells that too, so a mark that is
    /// missing, as in receipts up to version 0.4, makes no release of them. `plan` is the receipt's
    /// own.
    pub fn is_draft(&self, plan: &Plan) -> bool {
        self.draft
            || self.input_schema().is_some_and(|schema| !Unconfirmed::new(plan, &schema).is_empty())
    }

    /// The part of `utility` that also holds the facts about the whole run.
    fn run_entries(&self) -> &Value {
        self.files.first().map_or(&Value::Null, |file| &self.utility[&file.path])
    }

    /// The number of questions about columns that were open at the run. `None` if it asked none: it
    /// had no tables, or a complete schema.
    pub fn open_questions(&self) -> Option<usize> {
        let open = self.utility[&self.files.first()?.path][OPEN_QUESTIONS].as_u64()?;
        usize::try_from(open).ok()
    }

    /// The tags of the days that were removed because many patients of the study share them.
    pub fn common_days(&self) -> BTreeSet<String> {
        BTreeSet::deserialize(&self.run_entries()[COMMON_DAYS]).unwrap_or_default()
    }

    /// The study for checking the release, with its schema and the day on which ages are taken.
    pub fn study_of(&self, key: &MasterKey, seed: Option<[u8; 32]>) -> Study {
        let study = Study::new(key, &self.study, self.suite, seed)
            .following(self.precedent())
            .with_common_days(self.common_days())
            .with_committed_list(self.known_commitment.as_deref());
        let study = match self.tables_as_stored() {
            Some(as_stored) => study.reading_tables_as_stored(as_stored),
            None => study,
        };
        let study = match self.input_schema() {
            Some(schema) => study
                .with_extract(Extract::fixed(schema).with_open_questions(self.open_questions())),
            None => study,
        };
        match self.day.as_deref().and_then(Date::parse) {
            Some(day) => study.at(day.date),
            None => study,
        }
    }

    /// Whether the study has the table of patients that the run had, or neither has one.
    pub fn has_roster_of(&self, study: &Study) -> bool {
        let committed = self.run_entries()[ROSTER].as_str();
        committed == study.roster_commitment(&self.output_leaf_key).as_deref()
    }

    /// The function that makes the leaves of the output.
    pub fn output_leaves(&self) -> Prf {
        Prf::new(self.suite, &self.output_leaf_key)
    }

    /// The contradictions within the receipt. Anyone can check them.
    pub fn contradictions(&self) -> Vec<Contradiction> {
        let mut found = Vec::new();
        let digest: Hash = Sha256::digest(canonical(self.plan.clone()).to_string()).into();
        if digest != self.plan_sha256 {
            found.push(Contradiction::Plan);
        }
        if dataset_root(self.suite, &self.files, |file| &file.input) != self.input_root {
            found.push(Contradiction::InputRoot);
        }
        if dataset_root(self.suite, &self.files, |file| &file.output) != self.output_root {
            found.push(Contradiction::OutputRoot);
        }
        found
    }

    /// The contradictions between the receipt and the key. Only the key holder can check them.
    pub fn contradictions_under(&self, key: &MasterKey, study: &Study) -> Vec<Contradiction> {
        if key.commitment() != self.key_commitment {
            return vec![Contradiction::Key];
        }
        let mut found = Vec::new();
        if study.seed_commitment() != self.seed_commitment {
            found.push(Contradiction::Seed);
        }
        if study.known_commitment().map(hex::encode) != self.known_commitment {
            found.push(Contradiction::Known);
        }
        if self.expected_mac(study) != self.mac {
            found.push(Contradiction::Mac);
        }
        found
    }

    fn expected_mac(&self, study: &Study) -> Hash {
        let bare = Receipt { mac: [0; 32], ..self.clone() };
        let json =
            serde_json::to_value(&bare).expect("a receipt has string keys and finite numbers only");
        study.prf(&["receipt"]).tag(&[canonical(json).to_string().as_bytes()])
    }
}

fn dataset_root(suite: Suite, files: &[FileReceipt], side: impl Fn(&FileReceipt) -> &Side) -> Hash {
    files_root(suite, files.iter().map(|file| (file.path.as_str(), side(file))))
}

/// The root over files. Each leaf binds the path of a file, its number of records and its root. The
/// files must be sorted by path.
pub fn files_root<'a>(suite: Suite, files: impl IntoIterator<Item = (&'a str, &'a Side)>) -> Hash {
    let mut tree = Builder::new(suite);
    for (path, side) in files {
        let leaf = Sha256::new_with_prefix(b"\x00medveil/file/v1")
            .chain_update((path.len() as u64).to_be_bytes())
            .chain_update(path)
            .chain_update(side.records.to_be_bytes())
            .chain_update(side.root)
            .finalize();
        tree.push(leaf.into());
    }
    tree.root()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = r#"{"plan":{"name":"t","version":1,"release-model":"public"},"rule":[{"match":{"column":"x"},"action":"keep"}]}"#;

    fn key() -> MasterKey {
        MasterKey::from_bytes([3; 32])
    }

    fn study() -> Study {
        Study::new(&key(), "s", Suite::International, None)
    }

    fn side(records: u64) -> Side {
        let mut tree = Builder::new(Suite::International);
        (0..records).for_each(|i| tree.push([i as u8; 32]));
        Side::new(&tree, records, 10)
    }

    pub(super) fn receipt() -> Receipt {
        let plan = Plan::from_json(PLAN).unwrap();
        let file = FileReceipt {
            path: "a.csv".into(),
            format: "csv".into(),
            input: side(3),
            output: side(2),
            dropped: 1,
            rules: vec![RuleReceipt {
                rule: Some(1),
                matched: "column x".into(),
                action: "keep".into(),
                counts: Counts { kept: 2, ..Counts::default() },
            }],
            like: None,
            search: None,
            patients: None,
        };
        let (key, study) = (key(), study());
        Draft {
            plan: &plan,
            key: &key,
            study: &study,
            output_leaf_key: [1; 32],
            files: vec![file],
            risk: Value::Null,
            utility: Value::Null,
            linked: Vec::new(),
            earlier: None,
            decisions_root: [2; 32],
            file_sha256: [("data-dictionary.md".to_owned(), HexHash([5; 32]))].into(),
        }
        .seal()
    }

    #[test]
    fn a_receipt_reads_back_and_holds() {
        let receipt = receipt();
        let again = Receipt::parse(&receipt.to_text()).unwrap();
        assert_eq!(again, receipt);
        assert!(again.contradictions().is_empty());
        assert!(again.contradictions_under(&key(), &study()).is_empty());
    }

    #[test]
    fn figures_read_back_to_the_last_bit() {
        let mut receipt = receipt();
        receipt.risk = (1..5000).map(|i| f64::from(i) / 997.0).collect();
        assert_eq!(Receipt::parse(&receipt.to_text()).unwrap(), receipt);
    }

    #[test]
    fn a_swapped_plan_is_named() {
        let mut receipt = receipt();
        receipt.plan["rule"][0]["action"] = "redact".into();
        assert_eq!(receipt.contradictions(), [Contradiction::Plan]);
        // Even if the digest fits, the authentication code does not.
        receipt.plan_sha256 = receipt.plan().unwrap().digest();
        assert_eq!(receipt.contradictions(), []);
        assert_eq!(receipt.contradictions_under(&key(), &study()), [Contradiction::Mac]);
    }

    #[test]
    fn the_key_holder_notices_another_root_of_decisions_or_digest_of_the_dictionary() {
        let decisions_root = Some(HexHash([9; 32]));
        let file_sha256 = [("data-dictionary.md".to_owned(), HexHash([9; 32]))].into();
        for edited in [
            Receipt { decisions_root, ..receipt() },
            Receipt { file_sha256, ..receipt() },
            Receipt { format: FORMAT_V1.to_owned(), ..receipt() },
        ] {
            assert_eq!(edited.contradictions_under(&key(), &study()), [Contradiction::Mac]);
        }
    }

    #[test]
    fn a_left_out_file_and_another_key_are_named() {
        let mut receipt = receipt();
        receipt.files.clear();
        assert_eq!(receipt.contradictions(), [Contradiction::InputRoot, Contradiction::OutputRoot]);
        let other = MasterKey::from_bytes([4; 32]);
        assert_eq!(receipt.contradictions_under(&other, &study()), [Contradiction::Key]);
    }

    #[test]
    fn what_is_no_receipt_is_refused_with_its_place() {
        assert!(
            Receipt::parse("{\"format\": 1}").unwrap_err().to_string().contains("line 1, column")
        );
        let text = receipt().to_text().replace(FORMAT, "medveil-receipt-v9");
        assert_eq!(Receipt::parse(&text).unwrap_err(), ReceiptError::Format);
    }
}
