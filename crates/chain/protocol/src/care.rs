//! Referrals, and the view of a patient's records that a doctor gets for one.
//!
//! Codes and record numbers travel only in request bodies.

use std::collections::BTreeMap;

use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{AccountId, Digest, OrganisationId, Text};
use medveil_words::Language;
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
    /// Everything else, and the void entries of all sections.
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
            Self::Reports => Text::new("Reports", "报告与病历文书"),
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

/// How far a doctor may rely on an entry. Pages list entries in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CareStanding {
    /// It applies now, or is a valid result or event.
    Current,
    /// The source does not say whether it still applies.
    #[default]
    Unstated,
    /// It is suspected.
    Unconfirmed,
    /// Its meaning could not be established. A warning says why.
    Uncertain,
    /// It is on hold.
    Paused,
    /// It has not happened yet.
    Planned,
    /// The source says that it is not so, or must not be done.
    Negated,
    /// It was true, and has ended.
    Past,
    /// The source has taken it back.
    Void,
}

impl CareStanding {
    /// The heading of such entries in a section.
    pub const fn title(self, section: CareSection) -> Text {
        use CareSection::{Allergies, Diagnoses, Medications};
        match (self, section) {
            (Self::Current, Medications) => Text::new("Current", "在用"),
            (Self::Current, _) => Text::new("Active", "现有"),
            (Self::Unstated, Medications) => {
                Text::new("Not known whether still taken", "是否仍在使用不详")
            }
            (Self::Unstated, Allergies) => Text::new("On record", "有记录"),
            (Self::Unstated, _) => Text::new("Not known whether still active", "目前状态不详"),
            (Self::Unconfirmed, _) => Text::new("Suspected, not confirmed", "疑似，未确认"),
            (Self::Uncertain, _) => {
                Text::new("Unclear: check with the source", "存疑，请向来源医院核实")
            }
            (Self::Paused, _) => Text::new("On hold", "已暂停"),
            (Self::Planned, _) => Text::new("Planned or pending", "计划中或待完成"),
            (Self::Negated, Medications) => Text::new("Not taken, or forbidden", "未使用或禁用"),
            (Self::Negated, Allergies | Diagnoses) => {
                Text::new("Ruled out, or none known", "已排除或未发现")
            }
            (Self::Negated, _) => Text::new("Not done, or forbidden", "未执行或禁止实施"),
            (Self::Past, Medications) => Text::new("Stopped or completed", "已停用或已完成"),
            (Self::Past, _) => Text::new("In the past", "既往"),
            (Self::Void, _) => {
                Text::new("Withdrawn by the source: not facts", "已作废，不可作为依据")
            }
        }
    }
}

/// What a detail is to its entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DetailRole {
    /// A state, such as `stopped`.
    Status,
    /// How a result is abnormal.
    Abnormal,
    /// Something that must be known before relying on the entry.
    Warning,
    /// A severe reaction.
    Danger,
    /// A dose, a reaction, a cell of a row, or the like.
    #[default]
    Plain,
    /// Running text.
    Narrative,
    /// It may be folded away.
    Minor,
    /// An element as the source gave it, because it has no clinical wording. The entry is then
    /// incomplete.
    Source,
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

    /// That a referral still holds.
    pub struct CarePermission {
        /// The classes of data that it does not cover now.
        pub withheld: Vec<DataClass>,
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
        /// The newest first, and then the rows of `tables`.
        pub entries: Vec<CareEntry>,
        /// The source's tables that have rows of the patient. Nobody has confirmed what their rows
        /// mean, so if there are any, no section is complete.
        #[serde(default)]
        pub tables: Vec<CareTable>,
        /// The number of tables that are withheld, whether or not they have rows of the patient.
        /// A notice names them.
        #[serde(default)]
        pub withheld_tables: u64,
        /// The classes that consent or contract leave out, whether or not such data exist.
        pub withheld: Vec<DataClass>,
        /// Columns that are withheld because the source has given them no class.
        pub unclassified: Vec<String>,
        /// The number of the patient's records that cannot be shown, such as images.
        pub unshown: u64,
        /// What else the reader must know about gaps. Null if the source's version is too old to
        /// account for every element.
        #[serde(default)]
        pub notices: Option<Vec<CareDetail>>,
        /// The source's masked FHIR resources by number. Only the import of a summary has them.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[cfg_attr(feature = "schema", schemars(skip))]
        pub resources: BTreeMap<usize, serde_json::Value>,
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
        /// The title in Chinese, if it is not the source's own text.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub title_zh: Option<String>,
        /// The time for people, with the source's precision and zone.
        #[serde(default)]
        pub when: Option<String>,
        /// The Unix time by which it is sorted. It is exact only if `time` has a zone.
        #[serde(default)]
        pub sort_seconds: Option<i64>,
        /// Such as `active`, `refuted`, `stopped` or `entered-in-error`.
        #[serde(default)]
        pub states: Vec<String>,
        #[serde(default)]
        pub standing: CareStanding,
        /// Whether it is an alert or a prohibition that is in force.
        #[serde(default)]
        pub alert: bool,
        /// The results of one test have the same number.
        #[serde(default)]
        pub series: Option<usize>,
        /// Whether it is a valid result, and no other of its series is later for certain.
        #[serde(default)]
        pub latest: bool,
        /// Entries from one record of the source have the same number.
        #[serde(default)]
        pub resource: Option<usize>,
        /// For a row: the position of its table in `tables`. Its `details` are then its cells, one
        /// for each column.
        #[serde(default)]
        pub table: Option<usize>,
    }

    /// A table as the source has it. Its rows are among the entries.
    pub struct CareTable {
        pub name: String,
        /// The headers of the columns that are shown.
        pub columns: Vec<String>,
        /// The headers of the other columns.
        pub withheld: Vec<String>,
        /// What a reader must know about its gaps and its order.
        pub notes: Vec<CareDetail>,
    }

    /// A further element of an entry, or another cell of its row.
    #[derive(PartialEq, Eq)]
    pub struct CareDetail {
        pub label: String,
        pub value: String,
        #[serde(default)]
        pub role: DetailRole,
        /// The label in Chinese, if that differs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub label_zh: Option<String>,
        /// The value in Chinese, if that differs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub value_zh: Option<String>,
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

impl CareView {
    /// The entries that belong to a section, and are not rows of a table.
    pub fn facts(&self) -> impl Iterator<Item = &CareEntry> {
        self.entries.iter().filter(|it| it.table.is_none_or(|table| table >= self.tables.len()))
    }

    /// The rows of the table at this position.
    pub fn rows(&self, table: usize) -> impl Iterator<Item = &CareEntry> {
        self.entries.iter().filter(move |entry| entry.table == Some(table))
    }

    /// What each section must say, if tables may hold more of its entries.
    pub fn caveat(&self) -> Option<Text> {
        if !self.tables.is_empty() {
            return Some(Text::new(
                "Incomplete: records in the source's tables are not listed here. Read the tables.",
                "本栏不完整：原始表格中的记录未列入，请查看原始表格。",
            ));
        }
        (self.withheld_tables > 0).then_some(Text::new(
            "May be incomplete: some of the source's tables are withheld. Ask the patient.",
            "本栏可能不完整：部分原始表格未共享，请询问患者。",
        ))
    }

    /// The [notices](Self::notices), or a warning that the source cannot give them.
    pub fn notices_in(&self, language: Language) -> Vec<String> {
        let outdated = language.say(
            "The source runs an older Medveil. Reactions, doses and notes may be missing, and \
             cancelled entries may pass for facts. Confirm with the source.",
            "来源医院的 Medveil 版本较旧：过敏反应、剂量和文书可能不全，已作废的记录可能仍被列出，\
             请向来源医院核实。",
        );
        let Some(notices) = &self.notices else {
            let label = language.say("Records that cannot be shown: ", "无法显示的记录数量：");
            return vec![outdated.to_owned(), format!("{label}{}", self.unshown)];
        };
        notices.iter().map(|notice| notice.value_in(language).to_owned()).collect()
    }
}

impl CareTable {
    /// The heading above all tables.
    pub const HEADING: Text = Text::new("The source's tables", "原始表格");

    /// Its name, with the number of rows that are shown.
    pub fn title(&self, rows: usize) -> Text<String> {
        let (name, noun) = (&self.name, if rows == 1 { "row" } else { "rows" });
        Text::new(format!("{name} ({rows} {noun})"), format!("{name}（{rows} 行）"))
    }
}

impl CareEntry {
    /// The words that mark an incomplete entry.
    pub const INCOMPLETE: Text =
        Text::new("Incomplete: the source has more", "显示不完整：原始记录另有内容");

    /// The title for a reader of this language.
    pub fn title_in(&self, language: Language) -> &str {
        language.say(&self.title, self.title_zh.as_ref().unwrap_or(&self.title))
    }

    /// The value for a reader of this language.
    pub fn value_in(&self, language: Language) -> Option<&str> {
        Some(match self.value.as_deref()? {
            "true" => language.say("yes", "是"),
            "false" => language.say("no", "否"),
            value => value,
        })
    }

    /// Its details of one role.
    pub fn details_with(&self, role: DetailRole) -> impl Iterator<Item = &CareDetail> {
        self.details.iter().filter(move |detail| detail.role == role)
    }

    /// All of it as text, beginning with the day, the title and the value.
    pub fn describe(&self, language: Language) -> String {
        let when = self.when.as_deref().or(self.date.as_deref()).unwrap_or("?");
        let (day, clock) = when.split_once(' ').unwrap_or((when, ""));
        let mut parts = vec![format!("{day:10}"), self.title_in(language).to_owned()];
        parts.extend(self.value_in(language).map(str::to_owned));
        parts.extend(self.unit.iter().chain(&self.flag).cloned());
        parts.extend(self.range.iter().map(|range| format!("({range})")));
        parts.extend(self.code.clone().filter(|code| *code != self.title));
        parts.push(clock.to_owned());
        let mut incomplete = Some(Self::INCOMPLETE.in_language(language));
        for detail in &self.details {
            let mark = incomplete.take_if(|_| detail.role == DetailRole::Source);
            parts.extend(mark.map(|mark| format!("[{mark}]")));
            parts.push(match (detail.label_in(language), detail.value_in(language)) {
                ("", value) => value.to_owned(),
                (label, value) => format!("{label}{}{value}", language.say(": ", "：")),
            });
        }
        parts.retain(|part| !part.is_empty());
        parts.join("  ")
    }
}

impl CareDetail {
    /// A detail from its wording in both languages.
    pub fn new(role: DetailRole, label: Text<String>, value: Text<String>) -> Self {
        let label_zh = (label.zh != label.en).then_some(label.zh);
        let value_zh = (value.zh != value.en).then_some(value.zh);
        Self { label: label.en, value: value.en, role, label_zh, value_zh }
    }

    /// The label for a reader of this language. It is empty if the value speaks for itself.
    pub fn label_in(&self, language: Language) -> &str {
        language.say(&self.label, self.label_zh.as_ref().unwrap_or(&self.label))
    }

    /// The value for a reader of this language.
    pub fn value_in(&self, language: Language) -> &str {
        language.say(&self.value, self.value_zh.as_ref().unwrap_or(&self.value))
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
