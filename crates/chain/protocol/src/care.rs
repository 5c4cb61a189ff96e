//! Referrals, and the view of a patient's records that a doctor gets for one.
//!
//! Codes and record numbers travel only in request bodies.

use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{AccountId, Digest, OrganisationId, Text};
use serde::{Deserialize, Serialize};

use crate::SessionToken;
use crate::message::messages;

/// The part of a history to which an entry belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CareSection {
    /// Allergies and intolerances.
    Allergies,
    /// Diagnoses and problems.
    Diagnoses,
    /// Prescriptions.
    Medications,
    /// Laboratory results and vital signs.
    Results,
    /// Visits and stays.
    Visits,
    /// Operations and other procedures.
    Procedures,
    /// Reports and notes.
    Reports,
    /// Rows of other tables.
    Other,
}

impl CareSection {
    /// Every section, in the order in which a doctor reads them.
    pub const ALL: [Self; 8] = [
        Self::Allergies,
        Self::Diagnoses,
        Self::Medications,
        Self::Results,
        Self::Visits,
        Self::Procedures,
        Self::Reports,
        Self::Other,
    ];

    /// Its heading.
    pub const fn title(self) -> Text {
        match self {
            Self::Allergies => Text::new("Allergies", "过敏史"),
            Self::Diagnoses => Text::new("Diagnoses", "诊断"),
            Self::Medications => Text::new("Medication", "用药"),
            Self::Results => Text::new("Results", "检验结果"),
            Self::Visits => Text::new("Visits", "就诊记录"),
            Self::Procedures => Text::new("Procedures", "手术与操作"),
            Self::Reports => Text::new("Reports", "报告"),
            Self::Other => Text::new("Other records", "其他记录"),
        }
    }

    /// The class without which the section is withheld.
    pub const fn class(self) -> Option<DataClass> {
        Some(match self {
            Self::Allergies | Self::Diagnoses => DataClass::Conditions,
            Self::Medications => DataClass::Medications,
            Self::Results => DataClass::Observations,
            Self::Visits => DataClass::Encounters,
            Self::Procedures => DataClass::Procedures,
            Self::Reports => DataClass::Notes,
            Self::Other => return None,
        })
    }
}

messages! {
    /// Asks for the code of a referral to which the patient has consented.
    #[serde(deny_unknown_fields)]
    pub struct ReferralRequest {
        /// The patient's id in the hospital's datasets; for its staff.
        #[serde(default)]
        pub record: Option<String>,
        /// The patient's handle; for a guardian. By default the caller.
        #[serde(default)]
        pub patient: Option<AccountId>,
        /// The receiving hospital.
        pub recipient: OrganisationId,
        /// `referral`, or `tele-consultation`, which hides the patient's identity.
        pub purpose: Purpose,
    }

    /// What the patient takes to the receiving hospital.
    pub struct ReferralSlip {
        pub code: SessionToken,
        pub source: OrganisationId,
        pub recipient: OrganisationId,
        pub purpose: Purpose,
        pub classes: Vec<DataClass>,
        /// The code expires then.
        pub until_ms: u64,
        /// Whether the receiving hospital may import a FHIR summary.
        pub summary: bool,
    }

    /// A referral code, as it was typed or scanned.
    #[serde(deny_unknown_fields)]
    pub struct ReferralCode {
        pub code: SessionToken,
    }

    /// A referral. It opens only for the account that has entered its code.
    #[serde(deny_unknown_fields)]
    pub struct Referral {
        pub source: OrganisationId,
        pub id: Digest,
    }

    /// One patient's records at their source.
    pub struct CareView {
        pub referral: Referral,
        pub purpose: Purpose,
        /// The viewer's name in the staff directory of the node that answers.
        pub viewer: Option<String>,
        /// The transaction that recorded this opening.
        pub transaction: Digest,
        pub opened_ms: u64,
        /// The view ends then, unless the patient withdraws sooner.
        pub until_ms: u64,
        /// When the source exported the oldest of the datasets that were read.
        pub data_ms: u64,
        /// Whether the source may have newer data, which are not shown.
        pub outdated: bool,
        pub patient: CarePatient,
        /// The newest first.
        pub entries: Vec<CareEntry>,
        /// The classes that consent or contract leave out, whether or not such data exist.
        pub withheld: Vec<DataClass>,
        /// Columns that are withheld because the source has given them no class.
        pub unclassified: Vec<String>,
        /// The number of the patient's records that cannot be shown, such as images.
        pub unshown: u64,
    }

    /// Enough to confirm who the patient is. A consultation has only sex and age.
    #[derive(Default)]
    pub struct CarePatient {
        pub name: Option<String>,
        pub sex: Option<String>,
        pub birth_date: Option<String>,
        pub age: Option<u32>,
        /// Masked, except for its last four characters.
        pub identity_number: Option<String>,
    }

    /// A diagnosis, result, visit or other record. Values are spelt as at the source.
    #[derive(PartialEq, Eq)]
    pub struct CareEntry {
        pub section: CareSection,
        /// `YYYY-MM-DD`; null if the source has no date with a single reading.
        pub date: Option<String>,
        /// The time of day.
        pub time: Option<String>,
        pub title: String,
        pub code: Option<String>,
        /// The URI of the code's system, if the source names it.
        pub system: Option<String>,
        pub value: Option<String>,
        pub unit: Option<String>,
        /// The reference range.
        pub range: Option<String>,
        /// The source's mark of an abnormal result.
        pub flag: Option<String>,
        pub details: Vec<CareDetail>,
    }

    /// Another cell of an entry's row, with its header.
    #[derive(PartialEq, Eq)]
    pub struct CareDetail {
        pub label: String,
        pub value: String,
    }

    /// A view-only release, for the screen. Its plan may have shifted dates and changed values.
    pub struct ViewedRelease {
        pub files: Vec<ViewedFile>,
    }

    /// A file of a view-only release.
    pub struct ViewedFile {
        pub name: String,
        /// Null if it is not text.
        pub text: Option<String>,
    }
}

impl ViewedRelease {
    /// What a doctor must be told before reading it.
    pub const WARNING: Text = Text {
        en: "These records are de-identified: DATES MAY BE SHIFTED and values changed. Do not use \
             them to judge when a test was made. For true dates, ask the patient for a referral \
             code.",
        zh: "以下病历已去标识化：日期可能已被平移，数值可能已被改动，不能据此判断检查时间。\
             如需真实日期，请向患者索取转诊码。",
    };
}
