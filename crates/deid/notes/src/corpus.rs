//! Labelled notes for training and evaluation.
//!
//! One JSON object a line (JSON Lines), or an array of them:
//!
//! ```json
//! {"text": "患者张伟。", "spans": [{"start": 2, "end": 4, "kind": "person-name"}], "terms": []}
//! ```
//!
//! `start` and `end` count characters, not bytes. `kind` is a kind of plans (`phone`), or one of
//! the words that other programs have for them (`PERSON`, `PHONE_NUMBER`). `terms` are words of
//! medicine that must stay, for who wants that measured. The exports of Doccano (`label: [[2, 4,
//! "PERSON"]]`) and the data sets of Presidio (`full_text`, `entity_type`, `start_position`) are
//! read as they are.
//!
//! `record` is optional: the values of the patient's record, as objects with `kind` and `value`.
//! Labels with `"own": true` are then measured with and without it.

use std::io::{self, BufRead};

use medveil_identifiers::kind::Kind;
use serde_json::{Value, json};

/// A labelled text.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Example {
    pub text: String,
    /// The labelled identifiers, in order.
    pub spans: Vec<Label>,
    /// Words of medicine that must stay, as ranges of bytes.
    pub terms: Vec<(usize, usize)>,
    /// The values of the patient's record, if it is given.
    pub record: Vec<(Kind, String)>,
}

/// A labelled piece of a text; its ends are bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Label {
    /// The kind of identifier.
    pub kind: Kind,
    /// Its first byte.
    pub start: usize,
    /// The byte behind its last one.
    pub end: usize,
    /// Whether it is something that the patient's record holds, in any spelling.
    pub own: bool,
}

/// Why a labelled file cannot be read. No text of it is in the message.
#[derive(Debug, thiserror::Error)]
pub enum CorpusError {
    /// The file itself.
    #[error("cannot read the labelled notes: {0}")]
    Io(#[from] io::Error),
    /// No JSON.
    #[error("note {note}: not JSON ({problem})")]
    Json {
        /// Which, from 1.
        note: usize,
        /// The parser's message, with line and column.
        problem: String,
    },
    /// A field is missing, or not what it should be.
    #[error("note {note}: {problem}")]
    Field {
        /// Which, from 1.
        note: usize,
        /// A description of the problem.
        problem: &'static str,
    },
    /// A label that says nothing to us.
    #[error(
        "note {note}: unknown kind `{kind}`; kinds are those of plans, such as `person-name` or \
         `phone`"
    )]
    Kind {
        /// Which, from 1.
        note: usize,
        /// The word.
        kind: String,
    },
    /// An end of a label lies outside its text, or before its start.
    #[error(
        "note {note}: a label from {start} to {end} does not lie in its text of {length} characters"
    )]
    Range {
        /// Which, from 1.
        note: usize,
        /// The first character.
        start: usize,
        /// The one behind the last.
        end: usize,
        /// How many there are.
        length: usize,
    },
}

impl Example {
    /// Reads a labelled file.
    pub fn read_all(mut reader: impl BufRead) -> Result<Vec<Example>, CorpusError> {
        let first = reader.fill_buf()?.iter().copied().find(|byte| !byte.is_ascii_whitespace());
        let json = |note: usize, error: serde_json::Error| CorpusError::Json {
            note,
            problem: error.to_string(),
        };
        if first == Some(b'[') {
            let all: Vec<Value> =
                serde_json::from_reader(reader).map_err(|error| json(1, error))?;
            return all
                .iter()
                .enumerate()
                .map(|(at, value)| Example::read(value, at + 1))
                .collect();
        }
        let mut found = Vec::new();
        for (at, line) in reader.lines().enumerate() {
            let line = line?;
            if !line.trim().is_empty() {
                let value = serde_json::from_str(&line).map_err(|error| json(at + 1, error))?;
                found.push(Example::read(&value, at + 1)?);
            }
        }
        Ok(found)
    }

    fn read(value: &Value, note: usize) -> Result<Example, CorpusError> {
        let any =
            |value: &Value, names: &[&str]| names.iter().find_map(|name| value.get(name).cloned());
        let fault = |problem| CorpusError::Field { note, problem };
        let text = any(value, &["text", "full_text"]);
        let text = text
            .as_ref()
            .and_then(Value::as_str)
            .ok_or_else(|| fault("`text` is missing"))?
            .to_owned();
        let mut places: Vec<usize> = text.char_indices().map(|(at, _)| at).collect();
        places.push(text.len());
        let range = |start: usize, end: usize| match (places.get(start), places.get(end)) {
            (Some(from), Some(to)) if start < end => Ok((*from, *to)),
            _ => Err(CorpusError::Range { note, start, end, length: places.len() - 1 }),
        };
        let ends = |span: &Value| {
            let number = |at: usize, names: &[&str]| {
                let value = span.get(at).cloned().or_else(|| any(span, names));
                // pandas writes whole numbers as `2.0`.
                let number = value?.as_f64().filter(|it| *it >= 0.0 && it.fract() == 0.0)?;
                Some(number as usize)
            };
            let start = number(0, &["start", "start_position", "start_offset"]);
            let end = number(1, &["end", "end_position", "end_offset"]);
            start
                .zip(end)
                .ok_or_else(|| fault("a label has no `start` and `end` as whole numbers"))
                .and_then(|(a, b)| range(a, b))
        };
        let mut example = Example { text: text.clone(), ..Example::default() };
        let labels = any(value, &["spans", "label", "labels", "entities"]);
        let labels =
            labels.as_ref().and_then(Value::as_array).ok_or_else(|| fault("`spans` is missing"))?;
        for span in labels {
            let (start, end) = ends(span)?;
            let word =
                span.get(2).cloned().or_else(|| any(span, &["kind", "label", "entity_type"]));
            let word = word
                .as_ref()
                .and_then(Value::as_str)
                .ok_or_else(|| fault("a label has no `kind`"))?;
            let kind =
                kind(word).ok_or_else(|| CorpusError::Kind { note, kind: word.to_owned() })?;
            example.spans.push(Label { kind, start, end, own: span["own"] == true });
        }
        example.spans.sort_by_key(|span| (span.start, span.end));
        for term in value.get("terms").and_then(Value::as_array).into_iter().flatten() {
            example.terms.push(ends(term)?);
        }
        let record = match &value["record"] {
            Value::Null => &[][..],
            record => record.as_array().ok_or_else(|| fault("`record` is no list"))?,
        };
        for entry in record {
            let kind = entry["kind"].as_str().and_then(kind);
            let entry = kind.zip(entry["value"].as_str().map(str::to_owned));
            example.record.push(
                entry.ok_or_else(|| {
                    fault("an entry of `record` needs a known `kind` and a `value`")
                })?,
            );
        }
        Ok(example)
    }

    /// The object of a labelled file, without a line break.
    pub fn to_json(&self) -> Value {
        let mut count = (0, 0);
        // Ends rise within a list, or nearly so: characters are counted on from the last one.
        let mut character = |at: usize| {
            if at < count.0 {
                count = (0, 0);
            }
            count = (at, count.1 + self.text[count.0..at].chars().count());
            count.1
        };
        let spans: Vec<Value> = self
            .spans
            .iter()
            .map(|span| {
                let (start, end) = (character(span.start), character(span.end));
                let mut object = json!({"start": start, "end": end, "kind": span.kind.name()});
                if span.own {
                    object["own"] = true.into();
                }
                object
            })
            .collect();
        let terms: Vec<Value> = self
            .terms
            .iter()
            .map(|(start, end)| json!({"start": character(*start), "end": character(*end)}))
            .collect();
        let mut object = json!({"text": self.text, "spans": spans, "terms": terms});
        if !self.record.is_empty() {
            let entry =
                |(kind, value): &(Kind, String)| json!({"kind": kind.name(), "value": value});
            object["record"] = self.record.iter().map(entry).collect();
        }
        object
    }
}

/// The kind of a label's word.
fn kind(word: &str) -> Option<Kind> {
    const WORDS: &[(Kind, &[&str])] = &[
        (
            Kind::PersonName,
            &["PERSON", "PER", "NAME", "PATIENT", "DOCTOR", "STAFF", "姓名", "人名"],
        ),
        (Kind::Address, &["STREET_ADDRESS", "STREET", "ADDRESS", "地址", "住址"]),
        (Kind::Geography, &["GPE", "LOCATION", "LOC", "CITY", "STATE", "COUNTRY", "地名"]),
        (Kind::Institution, &["ORGANIZATION", "ORG", "HOSPITAL", "机构", "医院"]),
        (Kind::EventDate, &["DATE_TIME", "DATE", "日期"]),
        (Kind::Phone, &["PHONE_NUMBER", "PHONE", "FAX", "电话", "手机号"]),
        (Kind::Email, &["EMAIL_ADDRESS", "EMAIL", "邮箱"]),
        (Kind::Url, &["DOMAIN_NAME", "URL", "网址"]),
        (Kind::IpAddress, &["IP_ADDRESS", "IPADDR"]),
        (Kind::BankCard, &["CREDIT_CARD", "IBAN_CODE", "ACCOUNT", "银行卡"]),
        (Kind::SocialSecurityNumber, &["US_SSN", "SSN"]),
        (Kind::CertificateNumber, &["US_DRIVER_LICENSE", "LICENSE"]),
        (Kind::CnResidentId, &["身份证", "身份证号"]),
        (Kind::MedicalRecordNumber, &["MEDICALRECORD", "MRN", "病案号", "病历号"]),
        (Kind::UniqueId, &["IDNUM", "ID", "编号"]),
        (Kind::Postcode, &["ZIP_CODE", "ZIP", "邮编"]),
        (Kind::Age, &["AGE", "年龄"]),
        (Kind::Nationality, &["NRP"]),
        (Kind::Occupation, &["TITLE", "PROFESSION", "职业"]),
    ];
    let listed = || {
        WORDS.iter().find(|(_, words)| words.iter().any(|other| other.eq_ignore_ascii_case(word)))
    };
    Kind::from_name(word).or_else(|| listed().map(|(kind, _)| *kind))
}

/// Builds a labelled text piece by piece.
#[derive(Clone, Default)]
pub struct Writer(Example);

impl Writer {
    /// Appends text that identifies nobody.
    pub fn plain(&mut self, text: &str) {
        self.0.text.push_str(text);
    }

    /// Appends what identifies somebody.
    pub fn labelled(&mut self, kind: Kind, text: &str) {
        self.labelled_as(kind, text, false);
    }

    /// Appends what identifies somebody, and says whether the patient's record holds it.
    pub fn labelled_as(&mut self, kind: Kind, text: &str, own: bool) {
        let start = self.0.text.len();
        self.0.text.push_str(text);
        self.0.spans.push(Label { kind, start, end: self.0.text.len(), own });
    }

    /// Appends a word of medicine.
    pub fn term(&mut self, text: &str) {
        let start = self.0.text.len();
        self.0.text.push_str(text);
        self.0.terms.push((start, self.0.text.len()));
    }

    /// The text so far.
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// The labelled text.
    pub fn finish(self) -> Example {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Example>, CorpusError> {
        Example::read_all(text.as_bytes())
    }

    #[test]
    fn what_is_written_is_read_again() {
        let mut writer = Writer::default();
        writer.plain("患者");
        writer.labelled(Kind::PersonName, "张伟");
        writer.plain("，");
        writer.term("霍奇金淋巴瘤");
        writer.labelled_as(Kind::Phone, "138 1234 5678", true);
        let example =
            Example { record: vec![(Kind::Phone, "13812345678".into())], ..writer.finish() };
        let line = example.to_json().to_string();
        let written: Value = serde_json::from_str(&line).unwrap();
        let span = serde_json::json!({ "start": 2, "end": 4, "kind": "person-name" });
        assert_eq!(written["spans"][0], span);
        assert!(read(&format!("{line}\n\n{line}\n")).unwrap() == [example.clone(), example]);
    }

    #[test]
    fn labels_of_other_programs_are_read() {
        let presidio = r#"[{"full_text":"Ask Ann","spans":[{"entity_type":"PERSON","start_position":4,"end_position":7}]}]"#;
        let doccano = r#"{"text":"Ask Ann","label":[[4,7,"PERSON"]]}"#;
        for file in [presidio, doccano] {
            let span = read(file).unwrap()[0].spans[0];
            assert_eq!((span.kind, span.start, span.end), (Kind::PersonName, 4, 7));
        }
    }

    #[test]
    fn faults_are_named_by_the_note_that_has_them() {
        let fault =
            |text: &str| read(text).err().map(|error| error.to_string()).unwrap_or_default();
        assert!(fault("{\"text\":\"a\",\"spans\":[]}\nnonsense").starts_with("note 2: not JSON"));
        assert_eq!(fault(r#"{"spans":[]}"#), "note 1: `text` is missing");
        for record in ["{}", r#"[{"kind":"Ann","value":"x"}]"#, r#"[{"kind":"phone"}]"#] {
            let said = fault(&format!(r#"{{"text":"a","spans":[],"record":{record}}}"#));
            assert!(said.contains("`record`") && !said.contains("Ann"), "{said}");
        }
        let label = |label: &str| fault(&format!(r#"{{"text":"abc","spans":[{label}]}}"#));
        assert!(label(r#"{"start":2,"end":9,"kind":"phone"}"#).contains("from 2 to 9"));
        assert!(label(r#"{"start":0,"end":2,"kind":"shoe"}"#).contains("unknown kind `shoe`"));
    }
}
