//! Validates the fields of one decision, whatever their source.

use medveil_deid_core::cell::identity;
use medveil_deid_core::input::value::DateFormat;
use medveil_ledger::role::Role;
use medveil_ledger::state::consent::MAX_TERM_MS;
use medveil_ledger::vocabulary::{
    Commerce, DataClass, DataClasses, Effect, Provision, Purpose, Purposes, Recipients, StudyId,
};
use medveil_ledger::{ChainId, Digest, OrganisationId};
use medveil_protocol::build;
use medveil_protocol::register::{DecisionKind, RecordedDecision};

use super::notes::Note;
use crate::credential_records::this_year;

const DAY_MS: u64 = 86_400_000;
/// A form has a local date, which begins up to 14 hours before that date in UTC.
const ZONE_MS: u64 = 14 * 3_600_000;
/// The longest patient id or form version, in bytes.
const MAX_TEXT: usize = 256;

/// What all rows of an import share.
#[derive(Clone, Debug)]
pub struct Defaults {
    chain: ChainId,
    now_ms: u64,
    /// The form's version, for rows without one.
    pub form: Option<String>,
    /// The form's digest, for rows without one.
    pub digest: Option<Digest>,
    /// The members with the EU's level of data protection, as the steward has confirmed. An MII
    /// consent covers only these, unless it permits others.
    pub eu_recipients: Vec<OrganisationId>,
    /// Whether the steward has confirmed that the datasets hold only the data that each MII
    /// consent lets the hospital collect.
    pub is_collection_confirmed: bool,
}

impl Defaults {
    /// No defaults, for an import at this time.
    pub fn new(chain: ChainId, now_ms: u64) -> Self {
        Self {
            chain,
            now_ms,
            form: None,
            digest: None,
            eu_recipients: Vec::new(),
            is_collection_confirmed: false,
        }
    }

    /// Whether a date has not begun in any time zone.
    pub fn is_future(&self, date_ms: u64) -> bool {
        date_ms > self.now_ms + ZONE_MS
    }
}

/// A decision as text, by the columns in `docs/guides/record-consents.md`. Absent fields are empty.
#[derive(Clone, Copy, Default)]
pub struct Fields<'a> {
    pub patient: &'a str,
    pub decision: &'a str,
    pub date: &'a str,
    pub form: &'a str,
    pub digest: &'a str,
    pub purpose: &'a str,
    pub study: &'a str,
    pub recipient: &'a str,
    pub class: &'a str,
    pub commerce: &'a str,
    pub from: &'a str,
    pub until: &'a str,
    pub(super) dates: DateFormat,
}

/// The outcome of reading a row. A fault is named by its field, never by its value.
#[expect(clippy::large_enum_variant, reason = "rows are streamed, and nearly all are valid")]
pub enum Row {
    /// A patient's id in normal form, and their decision.
    Valid(String, RecordedDecision),
    /// An invalid consent, or a form that is not in force.
    Skipped(&'static str),
    /// An invalid row that may be a refusal, so nothing may be imported without it.
    Unreadable(&'static str),
}

/// Where a row stands, and what can be told about it even if it is invalid.
#[derive(Clone, Copy, Default)]
pub(super) struct Origin<'a> {
    /// Counted from 1 without the header.
    pub(super) number: usize,
    /// The patient's id as it was written; empty if there is none.
    pub(super) patient: &'a str,
    pub(super) date_ms: Option<u64>,
    /// What a skipped row would have done; `None` if it decides nothing about data.
    pub(super) effect: Option<Effect>,
    /// Whether its consent ends early, with the form's permission to collect data.
    pub(super) limits_collection: bool,
    /// Whether its table has columns that are not imported.
    pub(super) has_notes: bool,
    /// The patients whose refusal one of its notes may report, each with that note.
    pub(super) possible_refusals: &'a [(String, Note<'a>)],
}

impl<'a> Fields<'a> {
    /// The origin of a row of a table, which is skipped only if it is a consent.
    pub(super) fn origin(&self, number: usize) -> Origin<'a> {
        let (patient, date_ms) = (self.patient, self.day(self.date));
        Origin { number, patient, date_ms, effect: Some(Effect::Permit), ..Origin::default() }
    }

    /// Validates the fields.
    pub fn parse(&self, defaults: &Defaults) -> Row {
        let kind = match self.decision.to_lowercase().as_str() {
            "consent" | "同意" => DecisionKind::Consent,
            "objection" | "拒绝" | "不同意" => DecisionKind::Objection,
            "withdrawal" | "撤回" => DecisionKind::Withdrawal,
            _ => return Row::Unreadable("decision"),
        };
        self.parse_as(kind, defaults)
    }

    pub(super) fn parse_as(&self, kind: DecisionKind, defaults: &Defaults) -> Row {
        self.validate(kind, defaults).unwrap_or_else(|field| match kind.effect() {
            Effect::Permit => Row::Skipped(field),
            Effect::Deny => Row::Unreadable(field),
        })
    }

    fn validate(&self, kind: DecisionKind, defaults: &Defaults) -> Result<Row, &'static str> {
        let is_text = |text: &String| {
            (1..=MAX_TEXT).contains(&text.len()) && !text.contains(char::is_control)
        };
        let patient = Some(identity(self.patient).into_owned()).filter(is_text).ok_or("patient")?;
        let date_ms = self.day(self.date).ok_or("date")?;
        if kind.effect() == Effect::Permit && defaults.is_future(date_ms) {
            return Err("date");
        }
        let form = optional("form", self.form, |text| Some(text.to_owned()))?;
        let form = form.or_else(|| defaults.form.clone()).filter(is_text).ok_or("form")?;
        let digest = optional("digest", self.digest, |text| text.to_lowercase().parse().ok())?;
        let digest = digest.or(defaults.digest).ok_or("digest")?;
        let provision = self.provision(kind, date_ms, defaults.chain)?;
        Ok(Row::Valid(patient, build!(RecordedDecision { kind, date_ms, form, digest, provision })))
    }

    fn provision(
        &self,
        kind: DecisionKind,
        date_ms: u64,
        chain: ChainId,
    ) -> Result<Provision, &'static str> {
        let (effect, permits) = (kind.effect(), kind.effect() == Effect::Permit);
        let study = optional("study", self.study, |text| {
            let (sponsor, label) = text.split_once('/')?;
            Some(Digest(StudyId::derive(chain, sponsor.parse().ok()?, label.parse().ok()?).0))
        })?;
        let purposes = optional("purpose", self.purpose, |text| {
            terms(text, Purpose::ALL, |purpose| [purpose.name(), purpose.chinese()])
        })?;
        let purposes = purposes.or_else(|| (!permits).then(|| vec![Purpose::NoRestriction]));
        let classes = optional("class", self.class, |text| {
            terms(text, DataClass::ALL, |class| [class.name(), class.chinese()])
        })?;
        let commerce = optional("commerce", self.commerce, |text| {
            Commerce::ALL.iter().copied().find(|commerce| commerce.name() == text)
        })?;
        let from_ms = optional("from", self.from, |text| self.day(text))?;
        let until = if self.until == "长期" { "" } else { self.until };
        let end = optional("until", until, |text| {
            self.day(text).filter(|last| *last >= date_ms).map(|last| last + DAY_MS)
        });
        Ok(Provision {
            effect,
            purposes: Purposes::new(purposes.unwrap_or_default()).map_err(|_| "purpose")?,
            recipients: optional("recipient", self.recipient, recipients)?
                .unwrap_or_else(Recipients::anyone),
            classes: DataClasses::new(classes.unwrap_or_else(|| DataClass::ALL.to_vec()))
                .map_err(|_| "class")?,
            commerce: commerce.unwrap_or(if permits {
                Commerce::Excluded
            } else {
                Commerce::Included
            }),
            study,
            from_ms: from_ms.filter(|from_ms| permits && *from_ms > date_ms).unwrap_or(0),
            until_ms: match kind {
                DecisionKind::Withdrawal => u64::MAX,
                // No refusal expires. The form's date is stored all the same, because repeating an
                // import after a restore must give the root that was posted.
                DecisionKind::Objection => end.ok().flatten().unwrap_or(u64::MAX),
                _ => end?.unwrap_or(date_ms + MAX_TERM_MS),
            },
        })
    }

    fn day(&self, text: &str) -> Option<u64> {
        let day = self.dates.until(this_year()).day(text).ok()?;
        Some(u64::try_from(day.day_number()).ok()? * DAY_MS)
    }
}

/// Parses a field unless it is empty.
fn optional<T>(
    name: &'static str,
    text: &str,
    parse: impl FnOnce(&str) -> Option<T>,
) -> Result<Option<T>, &'static str> {
    (!text.is_empty()).then(|| parse(text).ok_or(name)).transpose()
}

fn words(list: &str) -> impl Iterator<Item = &str> {
    list.split([' ', ',', ';', '|', '，', '；', '、']).filter(|word| !word.is_empty())
}

fn terms<T: Copy>(list: &str, all: &[T], names: fn(T) -> [&'static str; 2]) -> Option<Vec<T>> {
    let is_named = |term, word| names(term).iter().any(|name| name.eq_ignore_ascii_case(word));
    words(list).map(|word| all.iter().copied().find(|term| is_named(*term, word))).collect()
}

fn recipients(list: &str) -> Option<Recipients> {
    let (mut roles, mut names) = (Vec::new(), Vec::new());
    for word in words(list) {
        match terms(word, Role::ALL, |role| [role.name(), role.chinese()]) {
            Some(role) => roles.extend(role),
            None => names.push(OrganisationId::new(word).ok()?),
        }
    }
    Recipients::new(roles, names).ok()
}
