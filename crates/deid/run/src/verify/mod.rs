//! Checks that a release matches its receipt, and that it follows from the raw data.
//!
//! | module | job |
//! |---|---|
//! | `files` | the released files against the receipt |
//! | `raw` | the raw data and the decisions against the receipt; the checker's findings as checks |
//! | `release` | hands a source and its release to the checker |
//! | `tables`, `records`, `images` | read each format for it |
//! | `recount` | the counts of the receipt against those of the files |
//! | `own_release` | a run checks what it has written |

mod files;
mod images;
mod own_release;
mod raw;
mod records;
mod recount;
mod release;
mod tables;

use std::path::{Path, PathBuf};

use medveil_checker::Proof;
use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::{Contradiction, Receipt};
use medveil_deid_core::study::MasterKey;
use medveil_errors::{Coded, Message, message, phrase};
use medveil_intake::error::DatasetError;
use serde::{Serialize, Serializer};

use self::files::check_outputs;
use self::raw::AuthenticRelease;

pub(crate) use self::own_release::check_if_asked;
pub use self::release::check_release;

/// One check with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// The statement that was checked. Programs match it, so it never changes.
    pub what: String,
    /// The same statement for people.
    #[serde(skip)]
    pub(crate) title: Message,
    /// Whether the statement holds.
    pub holds: bool,
    /// The difference, if it does not hold.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "english")]
    pub difference: Option<Message>,
}

fn english<S: Serializer>(message: &Option<Message>, serializer: S) -> Result<S::Ok, S::Error> {
    message.as_ref().map(Message::to_string).serialize(serializer)
}

/// The results of all checks.
#[derive(Debug, Default)]
pub struct Verification {
    /// The checks in order.
    pub checks: Vec<Check>,
    /// The engine that made the release.
    pub engine: String,
    /// Whether the files are a draft. However intact, it must not be shared.
    pub draft: bool,
    /// Whether the release has left out patients who had withdrawn, and their list is not at hand.
    pub lacks_withdrawals: bool,
    /// What the raw data show of the released values, if they were compared.
    pub proof: Option<Proof>,
}

/// The numbers of released values by how well they are known to be right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct ValueCounts {
    pub proved: u64,
    pub stated: u64,
    pub unproved: u64,
    pub contradicted: u64,
}

impl Verification {
    /// Whether everything holds. `None` if nothing is wrong, but some values cannot be proved.
    pub fn verdict(&self) -> Option<bool> {
        match self.checks.iter().all(|check| check.holds) {
            true if self.values().is_some_and(|values| values.unproved > 0) => None,
            all => Some(all),
        }
    }

    pub fn values(&self) -> Option<ValueCounts> {
        let Proof { proved, stated, unproved, contradicted, .. } = *self.proof.as_ref()?;
        Some(ValueCounts { proved, stated, unproved, contradicted })
    }

    /// The engine that made the release, if values remain unproved. One that recorded no decisions
    /// can still repeat its run.
    pub fn repeated_by(&self) -> Option<&str> {
        self.verdict().is_none().then_some(&self.engine)
    }

    /// Whether everything was checked and holds.
    pub fn holds(&self) -> bool {
        self.verdict() == Some(true)
    }

    fn add(&mut self, statement: Message, differences: Vec<Message>) {
        let check = |difference: Option<Message>| Check {
            what: statement.to_string(),
            title: statement.clone(),
            holds: difference.is_none(),
            difference,
        };
        if differences.is_empty() {
            self.checks.push(check(None));
        }
        self.checks.extend(differences.into_iter().map(Some).map(check));
    }
}

/// The additional input that only the key holder has.
pub struct RawData<'a> {
    /// The inputs, as they were given to the run.
    pub inputs: &'a [PathBuf],
    pub key: &'a MasterKey,
    /// The seed, if the run was given one.
    pub seed: Option<[u8; 32]>,
    /// The folder of the plan's hierarchy files, if the plan names any.
    pub folder: Option<&'a Path>,
}

/// Checks the receipt at `path` against the files beside it, and with `raw` against the raw data.
///
/// # Errors
/// Only files that cannot be read. Statements that do not hold are in the [`Verification`].
pub fn verify(
    path: &Path,
    raw: Option<&RawData<'_>>,
    job: &Job<'_>,
) -> Result<Verification, DatasetError> {
    let shown = path.display().to_string();
    let text = std::fs::read_to_string(path)
        .map_err(|error| DatasetError::File { file: shown.clone(), error })?;
    let receipt = Receipt::parse(&text)
        .map_err(|error| DatasetError::Receipt { file: shown.clone(), error })?;
    let plan = receipt.plan().map_err(|error| DatasetError::Receipt { file: shown, error })?;
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));

    let mut result = Verification {
        engine: receipt.engine.clone(),
        draft: receipt.is_draft(&plan),
        ..Verification::default()
    };
    let contradictions = receipt.contradictions();
    result.add(
        phrase!("the receipt agrees with itself", "回执自身一致"),
        contradictions.iter().map(Coded::to_message).collect(),
    );
    check_outputs(&receipt, folder, job, &mut result)?;
    if let Some(differences) = crate::digests::differences(&receipt, folder)? {
        let title = phrase!(
            "the data dictionary and the packed files are those of the receipt",
            "数据字典、工作簿和压缩文件与回执一致"
        );
        result.add(title, differences);
    }
    let Some(raw) = raw else { return Ok(result) };

    let study = receipt.study_of(raw.key, raw.seed);
    let contradictions = receipt.contradictions_under(raw.key, &study);
    result.add(
        phrase!("key, seed and authentication code fit", "密钥、种子和认证码相符"),
        contradictions.iter().map(Coded::to_message).collect(),
    );
    let is_other_secret = |found: &Contradiction| {
        matches!(found, Contradiction::Key | Contradiction::Seed | Contradiction::Known)
    };
    if contradictions.iter().any(is_other_secret) {
        // Another key, seed or list makes another release of the same data, so nothing more can be
        // checked.
    } else if !receipt.has_roster_of(&study) {
        result.add(
            phrase!("the table of patients is that of the run", "患者对照表与当次运行一致"),
            vec![message!(
                "verify.patients",
                "`--patients` must name the table that the run had, if it had one",
                "`--patients` 须与当次运行所用的对照表一致；若当时未使用，请省略"
            )],
        );
    } else {
        let release = AuthenticRelease { receipt: &receipt, plan: &plan, folder };
        raw::check(release, raw, study, job, &mut result)?;
    }
    Ok(result)
}
