//! The content of a report, and its check.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_evidence::Reading;
use medveil_ledger::{Action, Digest, Genesis, IncidentId, ObjectKind, ObjectRef, Outcome};
use medveil_words::Language;
use serde::{Deserialize, Serialize};

use crate::affected::Affected;
use crate::case::Case;
use crate::impact::Impact;
use crate::law::{Duty, HEALTH_MEASURES};
use crate::page;
use crate::records::{Act, Records};

/// The beginning of the link with the dossier, and of each link with an evidence file.
pub(crate) const DOSSIER: &str = "data:application/vnd.medveil.dossier+json;base64,";
pub(crate) const EXHIBIT: &str = "data:application/vnd.medveil.evidence;base64,";

/// The version of the page. It changes with every change of the page's words.
const PAGE: u32 = 3;

/// All that a report is made of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Dossier {
    pub(crate) page: u32,
    /// The digest of the style, which the page shares with the report of a release.
    style: Digest,
    engine: String,
    chinese_first: bool,
    /// The incident. Only a drill on a real consortium has none.
    pub incident: Option<IncidentId>,
    /// People's statement about the emergency.
    pub case: Option<Case>,
    /// Whether a part of the audit log could not be read.
    pub incomplete: bool,
    /// The number of transactions that the time line leaves out.
    pub left_out: u64,
    /// The evidence files.
    #[serde(skip)]
    pub exhibits: Vec<Vec<u8>>,
}

/// A dossier whose evidence holds.
#[derive(Clone, Debug)]
pub struct Checked {
    pub dossier: Dossier,
    /// The statements of each evidence file.
    pub readings: Vec<Reading>,
    /// The same by object.
    pub records: Records,
    /// The affected releases, datasets and patients. It is `incomplete` if referrals were opened.
    pub affected: Affected,
    /// The transaction that put the digest of the case on the ledger.
    pub stated: Option<Act>,
}

medveil_words::reasons! {
    /// The reasons why a report does not hold.
    pub enum DossierError {
        /// Its dossier cannot be read.
        Damaged {} = "report.damaged", "the report is damaged", "报告已损坏";
        /// An evidence file does not hold.
        Exhibit {
            /// Its number.
            number: usize,
            /// The reason in English.
            en: String,
            /// The reason in Chinese.
            zh: String,
        } = "report.exhibit", "exhibit {number} is invalid: {en}", "证据 {number} 不成立：{zh}";
        /// No evidence shows the incident.
        NoIncident {} = "report.no_incident", "no exhibit shows the incident", "没有证据显示该事件";
        /// No evidence shows the digest of the case.
        NotStated {} = "report.not_stated",
            "no exhibit shows that the statement is the one on the ledger",
            "没有证据显示该陈述与账本上的摘要一致";
        /// The page says something else than its evidence.
        Changed {} = "report.changed",
            "the page does not match its evidence: it was changed",
            "页面与其证据得出的内容不符：页面已被改动";
        /// The evidence holds, but this version writes other pages.
        OtherVersion {
            /// The version that the page names.
            engine: String,
        } = "report.other_version",
            "the exhibits are valid, but the page's text was NOT checked: it claims to be \
             written by version {engine:?}",
            "各项证据成立，但页面文字未经核验：页面称其由版本 {engine:?} 生成";
    }
}

impl Dossier {
    /// The largest report that is read, in bytes.
    pub const MAX_BYTES: usize = 256 << 20;

    /// An empty dossier, for a page that opens in this language.
    pub fn new(first: Language) -> Dossier {
        Dossier {
            page: PAGE,
            style: page::style(),
            engine: env!("CARGO_PKG_VERSION").to_owned(),
            chinese_first: first == Language::Zh,
            incident: None,
            case: None,
            incomplete: false,
            left_out: 0,
            exhibits: Vec::new(),
        }
    }

    /// Whether a page claims to be the report of an incident.
    pub fn is_in(page: &str) -> bool {
        links(page, DOSSIER).next().is_some()
    }

    /// Checks a report: its evidence against the genesis, and its page against its evidence.
    ///
    /// # Errors
    /// [`DossierError`].
    pub fn check(page: &str, genesis: &Genesis) -> Result<Checked, DossierError> {
        let json = links(page, DOSSIER).next().flatten().ok_or(DossierError::Damaged {})?;
        let mut dossier: Dossier =
            serde_json::from_slice(&json).map_err(|_| DossierError::Damaged {})?;
        dossier.exhibits =
            links(page, EXHIBIT).collect::<Option<_>>().ok_or(DossierError::Damaged {})?;
        let checked = dossier.prove(genesis)?;
        let Dossier { page: version, style, engine, .. } = &checked.dossier;
        let is_ours = *version <= PAGE && *style == page::style();
        match checked.page() == page {
            true => Ok(checked),
            false if is_ours && engine == env!("CARGO_PKG_VERSION") => {
                Err(DossierError::Changed {})
            }
            false => Err(DossierError::OtherVersion { engine: engine.clone() }),
        }
    }

    /// Checks the evidence, and that it bears out incident and case.
    ///
    /// # Errors
    /// [`DossierError`].
    pub fn prove(self, genesis: &Genesis) -> Result<Checked, DossierError> {
        let read = |(exhibit, number): (&Vec<u8>, usize)| {
            medveil_evidence::read(exhibit, genesis).map_err(|error| {
                let words = error.words();
                DossierError::Exhibit { number, en: words.en, zh: words.zh }
            })
        };
        let readings = self.exhibits.iter().zip(1..).map(read).collect::<Result<_, _>>()?;
        self.with(readings)
    }

    /// Joins the dossier and the statements of its evidence files.
    pub(crate) fn with(self, readings: Vec<Reading>) -> Result<Checked, DossierError> {
        let mut records = Records::default();
        readings.iter().for_each(|reading| records.add(reading));
        let incident = match self.incident {
            Some(id) => Some(records.incident(id).ok_or(DossierError::NoIncident {})?),
            None => None,
        };
        let stated = match (&self.case, incident) {
            (Some(case), _) if case.drill || incident.is_some() => {
                case.check().map_err(|_| DossierError::Damaged {})?;
                let stated = records.acts().find(|act| states(act, case, self.incident, &records));
                Some(stated.ok_or(DossierError::NotStated {})?.clone())
            }
            (None, Some(_)) => None,
            _ => return Err(DossierError::NoIncident {}),
        };
        let affected = self.impact(&records).into();
        Ok(Checked { dossier: self, readings, records, affected, stated })
    }

    fn impact(&self, records: &Records) -> Impact {
        let incident = self.incident.and_then(|id| records.incident(id));
        let reported = incident.map(|incident| Dossier::focus(incident.object, records));
        match self.case.as_ref().map(|case| case.object).or(reported) {
            Some(focus) if self.counts_referrals() => Impact::find(focus, records, self.incomplete),
            Some(focus) => Affected::of(focus, records, self.incomplete).into(),
            None => Impact::default(),
        }
    }

    /// Before version 3, a page had referrals only in its time line.
    pub(crate) fn counts_referrals(&self) -> bool {
        self.page >= 3
    }

    /// Before version 3, a page lacked the duties of China's health sector.
    pub(crate) fn lists(&self, duty: &Duty) -> bool {
        self.page >= 3 || duty.source != HEALTH_MEASURES
    }

    /// The object whose audit log tells of an incident about this one: of an access, its release.
    pub fn focus(object: ObjectRef, records: &Records) -> ObjectRef {
        use medveil_evidence::{Subject, Value};
        let access = records.latest(Subject::Access(medveil_ledger::AccessId(object.id)));
        match (object.kind, access.map(|period| &period.value)) {
            (ObjectKind::Access, Some(Value::Access(access))) => ObjectRef::release(access.release),
            _ => object,
        }
    }

    pub(crate) fn first(&self) -> Language {
        if self.chinese_first { Language::Zh } else { Language::En }
    }

    pub(crate) fn engine(&self) -> &str {
        &self.engine
    }
}

impl Checked {
    /// The report, as one page of HTML in both languages.
    pub fn page(&self) -> String {
        page::write(self)
    }

    /// The affected data together with the referrals that were opened.
    pub fn impact(&self) -> Impact {
        self.dossier.impact(&self.records)
    }

    /// Whether it is the report of a drill.
    pub fn is_drill(&self) -> bool {
        self.dossier.case.as_ref().is_some_and(|case| case.drill)
    }
}

/// Whether the organisation of a case put its digest on the ledger with this transaction.
fn states(act: &Act, case: &Case, incident: Option<IncidentId>, records: &Records) -> bool {
    let about = incident.map_or_else(|| case.drill_object(), ObjectRef::incident);
    let details = match &act.body.action {
        Action::IncidentReport(report) if incident == Some(IncidentId(act.id.0)) => report.details,
        Action::AuditNotarise(note) if note.object == about => note.details,
        _ => return false,
    };
    let by = records.account(act.body.account).map(|account| account.organisation);
    act.outcome == Outcome::Applied && details == case.digest() && by == Some(case.organisation)
}

/// The bytes of each link with this beginning. No text of the page can pass for one, since its
/// quotation marks are escaped.
fn links<'a>(page: &'a str, beginning: &'a str) -> impl Iterator<Item = Option<Vec<u8>>> + 'a {
    let targets =
        page.split("href=\"").skip(1).filter_map(move |rest| rest.strip_prefix(beginning));
    targets.map(|rest| STANDARD.decode(rest.split_once('"')?.0).ok())
}
