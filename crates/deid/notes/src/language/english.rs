//! The optional model for English: a published BERT token classifier.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use medveil_encoder::{Classifier, EncoderError, Piece};
use medveil_errors::Coded;
use medveil_identifiers::kind::Kind;

use super::findings::least;
use super::passages;
use crate::{Finding, Reason};

/// A token classifier, with the kind of identifier that each of its labels stands for.
#[derive(Debug)]
pub struct EnglishModel {
    classifier: Classifier,
    kinds: Vec<Option<Kind>>,
}

/// Why an English model cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum EnglishModelError {
    /// The model with this name is not installed.
    #[error(
        "the English model is not on this machine: run `hf download {0} {files}`, or set {FOLDER} \
         to a folder with these files",
        files = Classifier::FILES.join(" ")
    )]
    #[coded(
        "model.missing",
        "本机没有英文模型；请运行 `hf download {_0} {}`，或将 {FOLDER} 设为含这些文件的文件夹",
        Classifier::FILES.join(" ")
    )]
    Absent(String),
    /// Its files cannot be read.
    #[error(transparent)]
    Files(#[from] EncoderError),
    /// It finds no identifiers.
    #[error("the English model has no label for an identifier, such as PER, PATIENT or ID")]
    #[coded("model.invalid", "英文模型没有标识符类的标签，如 PER、PATIENT 或 ID")]
    NoLabels,
    /// The name has no digest or another one. This is the full name of the installed model.
    #[error("the digest of the English model is missing or differs; the installed one is `{0}`")]
    #[coded("model.invalid", "英文模型的摘要缺失或不符；已安装的模型为 `{_0}`")]
    Digest(String),
}

impl EnglishModel {
    /// The model in this folder, or with this name at Hugging Face. It is read once.
    ///
    /// # Errors
    /// [`EnglishModelError`].
    pub fn load(source: &str) -> Result<&'static EnglishModel, EnglishModelError> {
        if Path::new(source).is_dir() {
            Self::in_folder(source.into())
        } else if source == DEFAULT.0 || source.contains('@') {
            Self::pinned(source)
        } else {
            Self::in_folder(folder(source)?)
        }
    }

    /// The model `NAME@DIGEST`, as a plan names it, so that a run can be repeated anywhere. The
    /// digest of `dslim/bert-base-NER` is built in.
    ///
    /// # Errors
    /// [`EnglishModelError`].
    pub fn pinned(name: &str) -> Result<&'static EnglishModel, EnglishModelError> {
        let unpinned = if name == DEFAULT.0 { DEFAULT } else { (name, "") };
        let (name, expected) = name.split_once('@').unwrap_or(unpinned);
        let model = Self::in_folder(folder(name)?)?;
        match model.classifier.digest() {
            digest if digest == expected => Ok(model),
            digest => Err(EnglishModelError::Digest(format!("{name}@{digest}"))),
        }
    }

    fn in_folder(folder: PathBuf) -> Result<&'static EnglishModel, EnglishModelError> {
        static LOADED: Mutex<BTreeMap<PathBuf, &EnglishModel>> = Mutex::new(BTreeMap::new());
        let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(model) = loaded.get(&folder) {
            return Ok(model);
        }
        let classifier = Classifier::open(&folder)?;
        let kinds: Vec<_> = classifier.labels().iter().map(|label| kind(label)).collect();
        if kinds.iter().all(Option::is_none) {
            return Err(EnglishModelError::NoLabels);
        }
        Ok(loaded.entry(folder).or_insert(Box::leak(Box::new(EnglishModel { classifier, kinds }))))
    }

    /// The identifiers in the lines that are not Chinese.
    pub(crate) fn find(&self, text: &str, caution: u8) -> Vec<Finding> {
        let (mut found, mut start) = (Vec::new(), 0);
        let end = std::iter::once(text.len()..text.len());
        for chinese in passages::chinese(text).into_iter().chain(end) {
            let mut pieces = self.classifier.pieces(&text[start..chinese.start]);
            for piece in &mut pieces {
                (piece.start, piece.end) = (piece.start + start, piece.end + start);
            }
            if text[start..chinese.start].contains(char::is_alphabetic) && !pieces.is_empty() {
                self.find_words(text, &pieces, caution, &mut found);
            }
            start = chinese.end;
        }
        found.dedup_by(|next, last| {
            let gap = &text[last.end..next.start];
            let continues = next.kind == last.kind && matches!(gap, " " | "-" | "'" | "’" | "/");
            last.end = if continues { next.end } else { last.end };
            continues
        });
        found.retain(|finding| finding.end - finding.start > 2);
        found
    }

    /// Such models are trained on the first piece of each word.
    fn find_words(&self, text: &str, pieces: &[Piece], caution: u8, found: &mut Vec<Finding>) {
        for passage in passages::of(text, pieces) {
            let pieces = &pieces[passage.read];
            let scores = self.classifier.classify(pieces);
            let rows = pieces.iter().zip(scores.rows());
            for (&Piece { start, .. }, row) in rows.take(passage.kept.end).skip(passage.kept.start)
            {
                let is_letter = |c: char| c.is_alphanumeric() && c < '\u{2e80}';
                if text[..start].ends_with(is_letter) || !text[start..].starts_with(is_letter) {
                    continue;
                }
                let Some((kind, share)) = self.likeliest(row) else { continue };
                let is_place = matches!(kind, Kind::Geography | Kind::Institution);
                if share >= least(if is_place { PLACE_ODDS } else { ODDS }, caution) {
                    let end = text.len() - text[start..].trim_start_matches(is_letter).len();
                    let reason = Reason::Meaning { percent: (share * 100.0).round() as u8 };
                    found.push(Finding { kind, start, end, reason });
                }
            }
        }
    }

    fn likeliest(&self, row: &[f32]) -> Option<(Kind, f32)> {
        let share = |kind: Kind| -> f32 {
            let own = self.kinds.iter().zip(row).filter(|(label, _)| **label == Some(kind));
            own.map(|(_, share)| share).sum()
        };
        let shares = self.kinds.iter().flatten().map(|kind| (*kind, share(*kind)));
        shares.max_by(|a, b| a.1.total_cmp(&b.1))
    }
}

fn folder(name: &str) -> Result<PathBuf, EnglishModelError> {
    let named = std::env::var_os(FOLDER).filter(|folder| !folder.is_empty()).map(PathBuf::from);
    named.or_else(|| Classifier::cached(name)).ok_or_else(|| EnglishModelError::Absent(name.into()))
}

/// The kind of a label of CoNLL, OntoNotes or i2b2, with or without a prefix such as `B-`.
fn kind(label: &str) -> Option<Kind> {
    let bare = label.split_once(['-', '_']).filter(|(prefix, _)| prefix.len() == 1);
    let bare = bare.map_or(label, |(_, rest)| rest).replace(['-', '_'], "");
    Some(match &*bare.to_ascii_uppercase() {
        "PER" | "PERSON" | "NAME" | "FIRSTNAME" | "LASTNAME" | "SURNAME" | "GIVENNAME"
        | "PATIENT" | "DOCTOR" | "STAFF" | "HCW" => Kind::PersonName,
        "LOC" | "LOCATION" | "LOCATIONOTHER" | "GPE" | "CITY" => Kind::Geography,
        "ORG" | "ORGANIZATION" | "HOSP" | "HOSPITAL" | "PATORG" | "FAC" => Kind::Institution,
        "ID" | "IDNUM" | "MEDICALRECORD" | "MRN" | "SSN" | "HEALTHPLAN" | "ACCOUNT" | "LICENSE"
        | "USERNAME" | "OTHERPHI" | "PHI" => Kind::UniqueId,
        "STREET" | "ADDRESS" | "ZIP" => Kind::Address,
        "PHONE" | "FAX" | "CONTACT" => Kind::Phone,
        "EMAIL" => Kind::Email,
        "DATE" => Kind::EventDate,
        _ => return None,
    })
}

/// The variable that names the folder of the model.
const FOLDER: &str = "MEDVEIL_ENGLISH_MODEL";
const DEFAULT: (&str, &str) = ("dslim/bert-base-NER", "318a930610c4705a3f9b4ff275bed2e9");
/// The odds that a word needs at the usual caution.
const ODDS: f32 = 4.0;
/// Models trained on news take many clinical abbreviations for organisations.
const PLACE_ODDS: f32 = 99.0;
