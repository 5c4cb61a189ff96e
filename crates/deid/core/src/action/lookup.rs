//! The action `lookup`: a trial's subject number replaces the patient's identifiers.
//!
//! The numbers come from the steward's roster, not from the plan, so that a receipt can quote the
//! plan and only commits to the roster.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::pseudonymize::Pseudonymize;
use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::identity::{Enrolment, PatientIndex, Roster};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::{Refusal, UNLISTED};

/// Replaces an identifier by a subject number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Lookup {
    missing: Missing,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Missing {
    #[default]
    Fail,
    DropRow,
    Pseudonymize,
}

pub(crate) const METHOD: Method = Method {
    name: "lookup",
    title: None,
    summary: Text {
        en: "replaces a patient's identifier by the subject number in the table of `--patients`",
        zh: "以 `--patients` 对照表中的受试者编号代替患者标识符",
    },
    parameters: &[Parameter {
        name: "missing",
        shape: Shape::Choice(&["fail", "drop-row", "pseudonymize"]),
        default: Some("\"fail\""),
        doc: Text {
            en: "for a patient who is not in the table: stop the run, drop the record, or write a \
                pseudonym",
            zh: "患者不在对照表中时：终止运行、删除该记录，或写入假名",
        },
    }],
    guarantee: Text {
        en: "the table is not released; the receipt commits to it with a keyed hash",
        zh: "对照表不随数据发布；回执仅以带密钥的哈希对其作出承诺",
    },
    citation: "45 CFR 164.514(c); ISO 25237:2017",
    output: Output::Text,
    change: Change::Pseudonym,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| Ok(Box::new(crate::parameter::parameters::<Lookup>(value)?)),
};

impl Action for Lookup {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn drops_records(&self) -> bool {
        // The roster may exclude patients.
        true
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(Subjects {
            table: site.study.roster().cloned().zip(site.study.patients().cloned()),
            missing: self.missing,
            pseudonyms: Pseudonymize::default().prepare(site)?,
        }))
    }
}

struct Subjects {
    table: Option<(Arc<Roster>, Arc<PatientIndex>)>,
    missing: Missing,
    pseudonyms: Box<dyn Transform>,
}

impl Transform for Subjects {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let (roster, index) = self.table.as_ref().ok_or(Refusal::Unknown(UNLISTED))?;
        match (roster.enrolment(index.resolve(cell.value.0)), self.missing) {
            (Some(Enrolment::Subject(number)), _) => {
                out.push_str(number);
                Ok(Effect::Replaced)
            }
            (Some(Enrolment::Excluded), _) | (None, Missing::DropRow) => Ok(Effect::DropRecord),
            (None, Missing::Pseudonymize) => self.pseudonyms.apply(cell, out),
            (None, Missing::Fail) => Err(Refusal::Unknown(UNLISTED)),
        }
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn for_others(&self) -> Option<&dyn Transform> {
        Some(&*self.pseudonyms)
    }
}
