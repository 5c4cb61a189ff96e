//! The query of an association job: the case definition and the variants.

use std::collections::BTreeSet;

use medveil_errors::{Message, phrase};
use medveil_jobs::{Cohort, Condition, JobError, Privacy, Question};
use medveil_report::Words;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::noise::Noise;
use crate::variants::Variants;

/// A question to begin with.
pub const TEMPLATE: &str = include_str!("template.toml");

/// The kind of such a question, and the name of its template.
pub const KIND: &str = "association";

/// The size of the longest text that is read.
const LONGEST: usize = 64 << 10;

/// A checked question of the kind `association`.
#[derive(Clone, Debug)]
pub struct AssociationQuestion {
    written: Written,
    pub variants: Variants,
    /// The question that selects the cases and the controls together.
    pub everybody: Question,
    /// The question that selects the cases. It has the title and the privacy loss.
    pub cases: Question,
    /// The noise that each hospital adds to each count.
    pub noise: Option<Noise>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Written {
    kind: String,
    title: String,
    from: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    patient: Option<String>,
    #[serde(default, rename = "where", skip_serializing_if = "Vec::is_empty")]
    conditions: Vec<Condition>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    patients_with: Vec<Cohort>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    patients_without: Vec<Cohort>,
    cases: Vec<Condition>,
    variants: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    privacy: Option<Privacy>,
}

impl AssociationQuestion {
    /// Whether a text in TOML or JSON says that it is of this kind.
    pub fn is_meant(text: &str) -> bool {
        #[derive(Deserialize)]
        struct Head {
            kind: String,
        }
        read::<Head>(text).is_ok_and(|head| head.kind == KIND)
    }

    /// Reads a question in TOML or JSON.
    ///
    /// # Errors
    /// The first part without a meaning.
    pub fn parse(text: &str) -> Result<Self, JobError> {
        let written: Written = read(text)?;
        if written.kind != KIND {
            return Err(fault("kind", phrase!("expected `association`", "应为 `association`")));
        } else if written.cases.is_empty() {
            return Err(fault(
                "cases",
                phrase!("give at least one condition", "请至少给出一个条件"),
            ));
        } else if written
            .privacy
            .as_ref()
            .is_some_and(|it| it.delta.is_some() || it.records.is_some())
        {
            return Err(fault(
                "privacy",
                phrase!("an association takes only `epsilon`", "关联分析只接受 `epsilon`"),
            ));
        }
        let everybody = written.selecting(&written.conditions)?;
        written.selecting(&written.cases).map_err(|error| match error {
            JobError::Question { place, problem } => {
                fault(&place.replace("where", "cases"), problem)
            }
            error => error,
        })?;
        let cases = written.selecting(&[&written.conditions[..], &written.cases].concat())?;
        let variants = variants(&written.variants)?;
        let noise = cases.spend().map(|(micros, _)| Noise::new(micros, variants.0.len()));
        Ok(Self { written, variants, everybody, cases, noise })
    }

    /// The text that goes on the ledger.
    pub fn to_json(&self) -> String {
        serde_json::to_string(&self.written).expect("a question has string keys only")
    }

    /// All that its author has worded freely: everything but the places of the variants.
    pub fn wording(&self) -> String {
        let names: Vec<&str> = self.variants.0.iter().map(|(_, name)| name.as_str()).collect();
        json!([self.cases, names]).to_string()
    }

    /// The question in a few sentences.
    pub fn in_words(&self) -> Words {
        // A table's sentence begins with what it counts. The rest names the records.
        let records = |question: &Question| {
            let Words { en, zh } = Question { privacy: None, ..question.clone() }.in_words();
            let zh =
                zh.replacen("统计 ", "", 1).replacen(" 中的患者数和记录数", " 中有记录的患者", 1);
            (en.replacen("Counts the patients and records of", "patients with a record of", 1), zh)
        };
        let (cases, all, count) =
            (records(&self.cases), records(&self.everybody), self.variants.0.len());
        let mut en = format!(
            "Compares the alleles of {count} variants. Cases: {} Controls: all other {}",
            cases.0, all.0
        );
        let mut zh =
            format!("比较 {count} 个变异的等位基因。病例：{}对照：其余在 {}", cases.1, all.1);
        if let Some(Privacy { epsilon, .. }) = self.written.privacy {
            en += &format!(" With noise for epsilon = {epsilon}.");
            zh += &format!("加入噪声，epsilon = {epsilon}。");
        }
        Words { en, zh }
    }
}

impl Written {
    /// The checked question for a table with these conditions.
    fn selecting(&self, conditions: &[Condition]) -> Result<Question, JobError> {
        let table = json!({
            "kind": "table", "title": self.title, "from": self.from, "patient": self.patient,
            "where": conditions, "patients-with": self.patients_with,
            "patients-without": self.patients_without, "privacy": self.privacy,
        });
        Question::parse(&table.to_string())
    }
}

fn read<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, JobError> {
    if text.len() > LONGEST {
        Err(JobError::Syntax(phrase!("it is longer than {LONGEST} bytes", "超过 {LONGEST} 字节")))
    } else {
        medveil_deid_core::input::parse(text).map_err(JobError::Syntax)
    }
}

fn variants(texts: &[String]) -> Result<Variants, JobError> {
    if texts.is_empty() {
        return Err(fault("variants", phrase!("give at least one", "请至少给出一个变异")));
    }
    let (mut variants, mut places) = (Variants(Vec::new()), BTreeSet::new());
    for (text, number) in texts.iter().zip(1..) {
        let fault = |problem| fault(&format!("variant {number}"), problem);
        let (site, name) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let [chromosome, position, reference, alternative] =
            site.split(':').collect::<Vec<_>>()[..]
        else {
            return Err(fault(phrase!(
                "expected CHROM:POS:REF:ALT, such as 1:1000100:A:G",
                "应写作 CHROM:POS:REF:ALT，如 1:1000100:A:G"
            )));
        };
        let added = variants.add([chromosome, position, name.trim(), reference, alternative]);
        let added = added.map_err(|error| fault(error.words().into()))?;
        // The counts of two alternatives would give away those of the reference, however few.
        if !places.insert((added.chromosome.clone(), added.position)) {
            return Err(fault(phrase!(
                "another variant has the same position",
                "与另一个变异的位置相同"
            )));
        }
    }
    Ok(variants)
}

fn fault(place: &str, problem: Message) -> JobError {
    JobError::Question { place: place.to_owned(), problem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_template_reads_alike_in_toml_and_json_and_says_what_it_asks() {
        let question = AssociationQuestion::parse(TEMPLATE).unwrap();
        let text = question.to_json();
        assert_eq!(AssociationQuestion::parse(&text).unwrap().to_json(), text);
        assert!(AssociationQuestion::is_meant(TEMPLATE) && AssociationQuestion::is_meant(&text));
        assert!(!AssociationQuestion::is_meant(medveil_jobs::TEMPLATES[0].1));
        let Words { en, zh } = question.in_words();
        assert_eq!(
            en,
            "Compares the alleles of 6 variants. Cases: patients with a record of visits where \
            diagnosis_code begins with E10 or E11. Controls: all other patients with a record of \
            visits."
        );
        assert!(zh.ends_with("对照：其余在 visits 中有记录的患者。"), "{zh}");
    }

    #[test]
    fn each_part_without_a_meaning_is_named() {
        for (old, new, expected) in [
            ("1:1000100:A:G", "rs1", "variant 1: expected CHROM:POS:REF:ALT"),
            ("1:1000100:A:G", "1:x:A:G", "variant 1: expected"),
            ("3:3000300:G:A", "chr1:1000100:A:G", "variant 3: duplicate variant"),
            ("3:3000300:G:A", "1:1000100:A:T", "variant 3: another variant has the same position"),
            (", starts-with = [\"E10\", \"E11\"]", "", "cases 1: specify a test"),
            ("# privacy = { epsilon = 1.0", "privacy = { epsilon = 1.0, delta = 1e-9", "only"),
            ("# privacy = { epsilon = 1.0", "privacy = { epsilon = 0.0", "out of range"),
            ("cases =", "by =", "unknown field `by`"),
        ] {
            let error = AssociationQuestion::parse(&TEMPLATE.replace(old, new)).unwrap_err();
            assert!(error.to_string().contains(expected), "{new}: {error}");
        }
    }
}
