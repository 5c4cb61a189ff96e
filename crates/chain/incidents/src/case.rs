//! Incident types, and the reporter's statement.

use medveil_ledger::{Digest, ObjectKind, ObjectRef, OrganisationId};
use medveil_words::Text;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::law::Law;

/// The mark on everything that a drill writes.
pub const DRILL: Text = Text {
    en: "DRILL. This is an exercise: nothing has happened. Do not send it, do not act on it.",
    zh: "演练。本文件仅为演练：并未发生任何事件。请勿发送，请勿据此采取行动。",
};

/// A kind of emergency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Emergency {
    /// Somebody else has a key of an account.
    StolenKey,
    /// Somebody else is in the systems of a member.
    BreachedMember,
    /// A release has reached people who may not have it.
    LeakedRelease,
    /// A contract permits what it should not.
    FaultyContract,
}

impl Emergency {
    /// All kinds.
    pub const ALL: &[Emergency] = &[
        Emergency::StolenKey,
        Emergency::BreachedMember,
        Emergency::LeakedRelease,
        Emergency::FaultyContract,
    ];

    /// The name in commands and files.
    pub const fn name(self) -> &'static str {
        match self {
            Emergency::StolenKey => "stolen-key",
            Emergency::BreachedMember => "breached-member",
            Emergency::LeakedRelease => "leaked-release",
            Emergency::FaultyContract => "faulty-contract",
        }
    }

    /// The kind of object that it is about.
    pub const fn about(self) -> ObjectKind {
        match self {
            Emergency::StolenKey => ObjectKind::Account,
            Emergency::BreachedMember => ObjectKind::Organisation,
            Emergency::LeakedRelease => ObjectKind::Release,
            Emergency::FaultyContract => ObjectKind::Contract,
        }
    }

    /// The name for people.
    pub const fn title(self) -> Text {
        match self {
            Emergency::StolenKey => Text { en: "Stolen key", zh: "密钥被盗" },
            Emergency::BreachedMember => {
                Text { en: "Breached member", zh: "成员机构遭入侵" }
            }
            Emergency::LeakedRelease => Text { en: "Leaked release", zh: "发布数据泄露" },
            Emergency::FaultyContract => Text { en: "Faulty contract", zh: "合同缺陷" },
        }
    }

    /// Describes the emergency in words that a patient understands.
    pub const fn story(self) -> Text {
        match self {
            Emergency::StolenKey => Text {
                en: "Somebody without permission may have got the key of an account on the \
                     platform on which we share medical data.",
                zh: "我们用于共享医疗数据的平台上，有一个账户的密钥可能已被无权人员获得。",
            },
            Emergency::BreachedMember => Text {
                en: "Somebody without permission may have entered the systems of an organisation \
                     on the platform on which we share medical data.",
                zh: "我们用于共享医疗数据的平台上，有一家机构的系统可能已遭无权人员侵入。",
            },
            Emergency::LeakedRelease => Text {
                en: "A copy of medical data that were prepared for sharing may have reached people \
                     without permission.",
                zh: "一份为共享而制作的医疗数据可能已泄露给无权人员。",
            },
            Emergency::FaultyContract => Text {
                en: "A contract for sharing medical data had a fault, so it may have allowed uses \
                     that it should not have allowed.",
                zh: "一份医疗数据共享合同存在缺陷，可能允许了本不应允许的使用。",
            },
        }
    }
}

/// One of the two organisations that have a copy of a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Holder {
    /// The one that made it.
    Owner,
    /// The one that it was made for.
    Recipient,
}

impl Holder {
    /// Both.
    pub const ALL: &[Holder] = &[Holder::Owner, Holder::Recipient];

    /// The name in commands and files.
    pub const fn name(self) -> &'static str {
        match self {
            Holder::Owner => "owner",
            Holder::Recipient => "recipient",
        }
    }
}

/// People's statement about an emergency. The ledger gets its digest, and cannot tell whether it is
/// true.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Case {
    /// The version of the format: [`Case::FORMAT`].
    pub format: u32,
    /// Whether it is an exercise.
    pub drill: bool,
    /// The kind.
    pub emergency: Emergency,
    /// The account, organisation, release or contract.
    pub object: ObjectRef,
    /// Of a leak: whose copy got out.
    pub leaked_by: Option<Holder>,
    /// The organisation that states all this.
    pub organisation: OrganisationId,
    /// The time at which it became known. Deadlines count from here.
    pub discovered_ms: u64,
    /// The earliest time at which it can have begun; `None` if that is not known.
    pub since_ms: Option<u64>,
    /// An account of the emergency, in the organisation's own words.
    pub description: Option<String>,
    /// Where patients and authorities reach the organisation.
    pub contact: Option<String>,
    /// The laws that apply.
    pub laws: Vec<Law>,
    /// Random, so that nobody guesses the rest from the digest.
    pub salt: Digest,
}

medveil_words::reasons! {
    /// The faults of a case.
    pub enum CaseError {
        /// It is not the JSON of a case.
        Unreadable {
            /// The parser's words.
            fault: String,
        } = "case.unreadable", "invalid case file: {fault}", "不是事件陈述：{fault}";
        /// Another version has written it.
        Format {
            /// Its format.
            found: u32,
        } = "case.format", "the case has format {found}, which this version does not read",
            "事件陈述的格式为 {found}，本版本无法读取";
        /// The object does not fit the kind of emergency.
        Object {
            /// The object.
            object: ObjectRef,
        } = "case.object",
            "this kind of emergency is not about `{object}`", "此类紧急情况不针对 `{object}`";
        /// It began after it was discovered.
        Times {} = "case.times",
            "it cannot have begun after it was discovered", "开始时间不能晚于发现时间";
        /// A text is too long, or not plain.
        Text {
            /// The limit.
            max: usize,
        } = "case.text",
            "description and contact have at most {max} characters each, and no control characters",
            "情况说明与联系方式各不得超过 {max} 个字符，且不得含控制字符";
    }
}

impl Case {
    /// The present version of the format.
    pub const FORMAT: u32 = 1;

    /// The maximum number of characters of a text.
    pub const MAX_TEXT: usize = 4000;

    /// A real case under Chinese law, of which nothing else is known yet. `salt` must be random.
    pub fn new(
        emergency: Emergency,
        object: ObjectRef,
        organisation: OrganisationId,
        discovered_ms: u64,
        salt: Digest,
    ) -> Case {
        Case {
            format: Case::FORMAT,
            drill: false,
            emergency,
            object,
            leaked_by: None,
            organisation,
            discovered_ms,
            since_ms: None,
            description: None,
            contact: None,
            laws: vec![Law::Cn],
            salt,
        }
    }

    /// Reads and checks a case.
    ///
    /// # Errors
    /// [`CaseError`].
    pub fn parse(text: &str) -> Result<Case, CaseError> {
        let case: Case = serde_json::from_str(text)
            .map_err(|error| CaseError::Unreadable { fault: error.to_string() })?;
        case.check().map(|()| case)
    }

    /// Checks that the parts fit together.
    ///
    /// # Errors
    /// [`CaseError`].
    pub fn check(&self) -> Result<(), CaseError> {
        if self.format != Case::FORMAT {
            return Err(CaseError::Format { found: self.format });
        }
        if self.object.kind != self.emergency.about() {
            return Err(CaseError::Object { object: self.object });
        }
        if self.since_ms.is_some_and(|since| since > self.discovered_ms) {
            return Err(CaseError::Times {});
        }
        let is_plain = |text: &String| {
            text.chars().count() <= Case::MAX_TEXT
                && text.chars().all(|letter| letter == '\n' || !letter.is_control())
        };
        match self.description.iter().chain(&self.contact).all(is_plain) {
            true => Ok(()),
            false => Err(CaseError::Text { max: Case::MAX_TEXT }),
        }
    }

    /// The text of `case.json`.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a case has string keys") + "\n"
    }

    /// The digest on the ledger: SHA-256 of [`Case::to_json`].
    pub fn digest(&self) -> Digest {
        sha256(self.to_json().as_bytes())
    }

    /// The object in whose audit log a drill is noted. It is outside the ledger, so the notes
    /// appear in the audit log of nothing real. Its id begins with the letters `DRILL!`,
    /// `4452494c4c21`.
    pub fn drill_object(&self) -> ObjectRef {
        let mut id = Digest::of("medveil/drill/1", &[&self.salt.0]);
        id.0[..6].copy_from_slice(b"DRILL!");
        ObjectRef::external(id)
    }

    /// The name of a file of this case. Those of a drill begin with `DRILL-`.
    pub fn file(&self, name: &str) -> String {
        if self.drill { format!("DRILL-{name}") } else { name.to_owned() }
    }
}

/// SHA-256 of a file's bytes, as `sha256sum` gives it.
pub fn sha256(bytes: &[u8]) -> Digest {
    Digest(Sha256::digest(bytes).into())
}
