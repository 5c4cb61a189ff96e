//! The action `pseudonymize`: a consistent replacement for an identifier.
//!
//! The pseudonym of a value is HMAC(key of study and namespace, value). A value has the same
//! pseudonym in every file and format of one study. In another study, it has one that cannot be
//! linked. By default, 80 bits are kept. Two of ten million patients then share a pseudonym with a
//! probability below 5e-11 (birthday bound n^2 / 2^81).
//!
//! With `codes = "random"`, a pseudonym is drawn instead of computed. The [table](crate::codes) of
//! these codes is kept with the key.
//!
//! With `linkage = "consortium"`, it is written from the patient's [code](crate::linked_codes) in a
//! study of the consortium, which is the same in all hospitals.
//!
//! A reversible pseudonym is AES-SIV (RFC 5297) under the study's key, a deterministic
//! authenticated encryption. `medveil reidentify` decrypts it for the holder of the key. Values are
//! padded, so that the length of a token does not reveal a rare one.
//!
//! With short pseudonyms, two identities sometimes get the same one. [`Merged`] counts these cases,
//! and a run that has one is refused. A longer pseudonym begins with the shorter one.

use std::borrow::Cow;
use std::sync::Arc;

use medveil_errors::{Message, message, phrase};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::spelling::{HEX, UUID, is_uuid, write_base32, write_digits, write_uuid};
use super::format_preserving::FormatPreserving;
use super::merged::Merged;
use super::new_uid::{NewUid, is_instance_uid};
use super::{Action, Cell, Method, Output, Pseudonyms, Reads, Site, Tagged, Takes, Transform};
use crate::codes::{CodeTable, stretch};
use crate::effect::{Change, Effect};
use crate::kind::{Kind, Text};
use crate::linked_codes::UsedCodes;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::prf::{Prf, RecentPrf};
use crate::refusal::Refusal;
use crate::study::link_digests::digests;

mod reversible;
mod spelling;

pub(super) use self::reversible::Reversible;
pub use self::reversible::{REVERSIBLE_MARK, Restorer};

/// Replaces an identifier by a pseudonym.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Pseudonymize {
    scope: Scope,
    reversible: bool,
    alphabet: Alphabet,
    length: usize,
    prefix: String,
    namespace: Option<String>,
    codes: Codes,
    linkage: Linkage,
}

/// The hospitals in which a patient has the same pseudonym.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Linkage {
    Local,
    Consortium,
}

/// The origin of a pseudonym.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Codes {
    Keyed,
    Random,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Scope {
    Study,
    File,
}

/// The characters of a pseudonym.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Alphabet {
    Auto,
    Base32,
    Hex,
    Digits,
    Preserve,
}

impl Default for Pseudonymize {
    fn default() -> Self {
        Pseudonymize {
            scope: Scope::Study,
            reversible: false,
            alphabet: Alphabet::Auto,
            length: 16,
            prefix: String::new(),
            namespace: None,
            codes: Codes::Keyed,
            linkage: Linkage::Local,
        }
    }
}

pub(super) const METHOD: Method = Method {
    name: "pseudonymize",
    title: Some(Text { en: "Replace by a pseudonym", zh: "换成假名" }),
    summary: Text {
        en: "replaces an identifier by a consistent pseudonym",
        zh: "以一致的假名代替标识符",
    },
    parameters: &[
        Parameter {
            name: "scope",
            shape: Shape::Choice(&["study", "file"]),
            default: Some("\"study\""),
            doc: Text {
                en: "where the same value has the same pseudonym: in the whole study, or in one \
                    column or path only",
                zh: "同一值在何范围内得到同一假名：整个研究，或仅一列/一路径",
            },
        },
        Parameter {
            name: "reversible",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text {
                en: "whether the key holder can restore the value with `medveil reidentify`",
                zh: "密钥持有者可否用 `medveil reidentify` 还原",
            },
        },
        Parameter {
            name: "alphabet",
            shape: Shape::Choice(&["auto", "base32", "hex", "digits", "preserve"]),
            default: Some("\"auto\""),
            doc: Text {
                en: "auto: a UUID for a UUID, else base32 (Crockford: no I, L, O, U); preserve: \
                    digits stay digits and letters letters (FF1)",
                zh: "auto：UUID 仍为 UUID，其余为 base32（Crockford，无 I、L、O、U）；preserve：\
                    数字仍为数字、字母仍为字母（FF1）",
            },
        },
        Parameter {
            name: "length",
            shape: Shape::Integer(8, 48),
            default: Some("16"),
            doc: Text {
                en: "the length of an irreversible pseudonym", zh: "不可逆假名的字符数"
            },
        },
        Parameter {
            name: "prefix",
            shape: Shape::Text,
            default: Some("\"\""),
            doc: Text { en: "written before the pseudonym", zh: "写在假名之前" },
        },
        Parameter {
            name: "namespace",
            shape: Shape::Text,
            default: None,
            doc: Text {
                en: "the identity space; values of one space are the same identity (default: that \
                    of the kind)",
                zh: "身份空间；同一空间内同值即同一身份（默认取自标识种类）",
            },
        },
        Parameter {
            name: "codes",
            shape: Shape::Choice(&["keyed", "random"]),
            default: Some("\"keyed\""),
            doc: Text {
                en: "keyed: derived from the value and the key; random: stored in a table next \
                     to the key file, for a strict reading of 45 CFR 164.514(c)(1)",
                zh: "keyed：由密钥对值计算；random：随机抽取并存入密钥文件旁的对照表，\
                    适用于严格解读 45 CFR 164.514(c)(1) 者",
            },
        },
        Parameter {
            name: "linkage",
            shape: Shape::Choice(&["local", "consortium"]),
            default: Some("\"local\""),
            doc: Text {
                en: "consortium: for the patient's number; the members compute a pseudonym that is \
                    the same in all hospitals of a study, and a patient without one stops the run",
                zh: "consortium：用于患者编号；由联盟成员算出在同一研究各医院都相同的假名，\
                    遇到尚无此假名的患者则终止运行",
            },
        },
    ],
    guarantee: Text {
        en: "without the key a pseudonym reveals only which records share a value; with it, who a \
            guessed value is (and reversible ones, the value itself)",
        zh: "无密钥时假名只显示哪些记录同值；持有密钥者可验证猜测的值（可逆假名则可还原）",
    },
    citation: "ENISA Pseudonymisation techniques (2019), 5.1.4 (HMAC); RFC 2104; RFC 5297 \
        (AES-SIV); NIST SP 800-38G (FF1); ISO 25237:2017; 45 CFR 164.514(c)(1) for `codes`",
    output: Output::Text,
    change: Change::Pseudonym,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| {
        let action: Pseudonymize = crate::parameter::parameters(value)?;
        if !(8..=48).contains(&action.length) {
            return Err(invalid_parameter!(
                "`length` must be from 8 to 48",
                "`length` 须在 8 到 48 之间"
            ));
        }
        if action.reversible
            && action.alphabet != Alphabet::Auto
            && action.alphabet != Alphabet::Base32
        {
            return Err(invalid_parameter!(
                "reversible pseudonyms are written in base32: leave `alphabet` out",
                "可逆假名固定使用 base32；请去掉 `alphabet`"
            ));
        }
        let computed = action.reversible || action.alphabet == Alphabet::Preserve;
        if action.codes == Codes::Random && computed {
            return Err(invalid_parameter!(
                "`codes = \"random\"` excludes `reversible` and `alphabet = \"preserve\"`, which \
                 are computed from the value",
                "`codes = \"random\"` 不能与 `reversible` 或 `alphabet = \"preserve\"` 同时使用，\
                 后两者由原值计算得出"
            ));
        }
        let is_local = computed
            || action.codes == Codes::Random
            || action.scope == Scope::File
            || action.namespace.is_some();
        if action.linkage == Linkage::Consortium && is_local {
            return Err(invalid_parameter!(
                "`linkage = \"consortium\"` excludes `reversible`, `codes`, `namespace`, `scope` \
                 and `alphabet = \"preserve\"`, whose results differ between hospitals",
                "`linkage = \"consortium\"` 不能与 `reversible`、`codes`、`namespace`、`scope` 或 \
                 `alphabet = \"preserve\"` 同时使用，这些设置会使各医院的结果不同"
            ));
        }
        Ok(Box::new(action))
    },
};

impl Pseudonymize {
    /// The number of bits in which two pseudonyms can differ.
    fn bits(&self) -> usize {
        match self.alphabet {
            Alphabet::Auto | Alphabet::Base32 => self.length * 5,
            Alphabet::Hex => self.length * 4,
            Alphabet::Digits | Alphabet::Preserve => self.length * 10 / 3,
        }
    }
}

impl Action for Pseudonymize {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn is_reversible(&self) -> bool {
        self.reversible
    }

    fn pseudonyms(&self) -> Option<Pseudonyms> {
        Some(Pseudonyms {
            random: self.codes == Codes::Random,
            linked: self.linkage == Linkage::Consortium,
        })
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let namespace = self.namespace.as_deref().unwrap_or_else(|| namespace(site.kind));
        let scope = match self.scope {
            Scope::Study => "",
            Scope::File => site.label,
        };
        if self.alphabet == Alphabet::Preserve {
            let tweak = preserving_tweak(namespace, scope);
            let cipher = FormatPreserving::new(site.study, &tweak);
            return Ok(Box::new(Preserving { cipher, prefix: self.prefix.clone() }));
        }
        if self.reversible {
            return Ok(Box::new(Reversible::new(site.study, &self.prefix).of_identities()));
        }
        let table = |what: Message| {
            let missing = message!(
                "key.required",
                "{what} are kept in a table beside a key file: give --key FILE",
                "{what}保存在密钥文件旁的对照表中；请提供 --key FILE"
            );
            site.study.codes().cloned().ok_or(ParameterError(missing))
        };
        let local = || site.study.prf(&["pseudonym", namespace, scope]);
        let (origin, prf) = match (self.linkage, self.codes) {
            (Linkage::Local, Codes::Keyed) => (Origin::Keyed, local()),
            (Linkage::Local, Codes::Random) => {
                (Origin::Drawn(table(phrase!("random codes", "随机码"))?), local())
            }
            (Linkage::Consortium, _) => {
                let used = Arc::clone(site.study.used_codes());
                (
                    Origin::Linked(table(phrase!("linked pseudonyms", "联盟假名"))?, used),
                    digests(site.study),
                )
            }
        };
        // A UID gets the new UID that it has in images, so that tables still refer to them. A plan
        // that sets parameters has chosen the form of its pseudonyms.
        let renumbers_uids = *self == Pseudonymize::default() && !site.study.precedent().plain_uids;
        Ok(Box::new(Pseudonymizer {
            origin,
            prf: RecentPrf::new(prf),
            alphabet: match (self.linkage, self.alphabet) {
                // One hospital's numbers may be UUIDs, and another's not.
                (Linkage::Consortium, Alphabet::Auto) => Alphabet::Base32,
                (_, alphabet) => alphabet,
            },
            length: self.length,
            prefix: self.prefix.clone(),
            merged: (self.bits() < Merged::BITS)
                .then(|| Merged::new((namespace.to_owned(), scope.to_owned()))),
            uids: renumbers_uids.then(|| NewUid {}.prepare(site)).transpose()?,
        }))
    }

    fn former(&self, site: &Site<'_>) -> Option<Box<dyn Transform>> {
        let sealed = self.reversible && self.alphabet != Alphabet::Preserve;
        sealed.then(|| Reversible::unpadded(site.study, &self.prefix))
    }
}

/// The identity space for values of a kind. Values without a kind are record numbers, like the ids
/// in FHIR.
fn namespace(kind: Option<Kind>) -> &'static str {
    kind.unwrap_or(Kind::UniqueId).namespace()
}

/// The source of the bytes from which a pseudonym is written.
enum Origin {
    Keyed,
    Drawn(Arc<CodeTable>),
    Linked(Arc<CodeTable>, Arc<UsedCodes>),
}

/// Maps values of one identity space to pseudonyms.
struct Pseudonymizer {
    origin: Origin,
    prf: RecentPrf,
    alphabet: Alphabet,
    length: usize,
    prefix: String,
    /// Counts shared pseudonyms. `None` if they are too long for that.
    merged: Option<Merged>,
    uids: Option<Box<dyn Transform>>,
}

impl Transform for Pseudonymizer {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.apply_tag(cell, &self.prf.tag_of_identity(cell.value.0), out)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn given(&self) -> Option<&Merged> {
        self.merged.as_ref()
    }

    fn prefetch(&self, values: &[&str]) {
        self.prf.prefetch_identities(values);
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        Some(self)
    }
}

impl Tagged for Pseudonymizer {
    fn prf(&self) -> &Prf {
        self.prf.function()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        cell.value.identity()
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        identity: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        if let Some(uids) = self.uids.as_ref().filter(|_| is_instance_uid(cell.value.0)) {
            return uids.apply(cell, out);
        }
        let drawn = match &self.origin {
            Origin::Keyed => None,
            Origin::Drawn(table) => Some(table.code(identity)),
            Origin::Linked(table, used) => {
                let digest = std::array::from_fn(|at| identity[at]);
                let code = table.linked(&digest).ok_or(Refusal::Unlinked)?;
                used.add(code);
                Some(stretch(&code.0))
            }
        };
        let tag = drawn.as_ref().unwrap_or(identity);
        let start = out.len();
        out.push_str(&self.prefix);
        match self.alphabet {
            Alphabet::Auto if cell.value.0.len() >= UUID && is_uuid(&self.text(cell)) => {
                write_uuid(tag, out)
            }
            Alphabet::Auto | Alphabet::Base32 => write_base32(tag, self.length, out),
            Alphabet::Hex => tag
                .iter()
                .flat_map(|b| [b >> 4, b & 15])
                .take(self.length)
                .for_each(|n| out.push(HEX[n as usize] as char)),
            Alphabet::Digits | Alphabet::Preserve => write_digits(tag, self.length, out),
        }
        if let Some(merged) = &self.merged {
            // Two numbers with one linked code are one person.
            merged.add(&out[start..], tag);
        }
        Ok(Effect::Replaced)
    }
}

/// A pseudonym in the format of the value.
struct Preserving {
    cipher: FormatPreserving,
    prefix: String,
}

impl Transform for Preserving {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        out.push_str(&self.prefix);
        self.cipher.write(&cell.value.text(), false, out)?;
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

/// Separates identity spaces and scopes, as the parts of a subkey do.
pub(super) fn preserving_tweak(namespace: &str, scope: &str) -> String {
    format!("{}:{namespace}:{scope}", namespace.len())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Secret;
    use super::super::tests::{run, run_in};
    use super::*;
    use crate::prf::Suite;
    use crate::study::{MasterKey, Study};

    #[test]
    fn same_value_same_pseudonym_in_one_study_and_unlinkable_in_another() {
        let kind = Some(Kind::PatientId);
        let of = |study, value| {
            run_in(study, "p", "pseudonymize", json!({}), kind, value).unwrap().unwrap()
        };
        assert_eq!(of("a", "P000123"), of("a", " P000123 "));
        assert_ne!(of("a", "P000123"), of("b", "P000123"));
        assert_ne!(of("a", "P000123"), of("a", "P000124"));
        assert_eq!(of("a", "P000123").len(), 16);
    }

    #[test]
    fn kinds_of_one_namespace_agree_and_others_do_not() {
        let of = |kind| run("pseudonymize", json!({}), kind, "123").unwrap();
        assert_eq!(of(Some(Kind::PatientId)), of(Some(Kind::MedicalRecordNumber)));
        assert_eq!(of(Some(Kind::PatientId)), of(None));
        assert_ne!(of(Some(Kind::PatientId)), of(Some(Kind::Phone)));
    }

    #[test]
    fn a_uuid_stays_a_uuid() {
        let id = run("pseudonymize", json!({}), None, "dc9335d0-bbdd-4120-8ae9-baa6604343b6")
            .unwrap()
            .unwrap();
        assert!(is_uuid(&id));
        assert_eq!(&id[14..15], "8");
    }

    #[test]
    fn alphabets_have_the_asked_length() {
        for (alphabet, letters) in [
            ("hex", "0123456789abcdef"),
            ("digits", "0123456789"),
            ("base32", "0123456789ABCDEFGHJKMNPQRSTVWXYZ"),
        ] {
            for length in [8, 16, 48] {
                let p = run(
                    "pseudonymize",
                    json!({ "alphabet": alphabet, "length": length }),
                    None,
                    "x",
                )
                .unwrap()
                .unwrap();
                assert_eq!(p.len(), length);
                assert!(p.chars().all(|c| letters.contains(c)));
            }
        }
    }

    #[test]
    fn reversible_pseudonyms_come_back_with_the_studys_key_only() {
        let pseudonym =
            run("pseudonymize", json!({ "reversible": true }), None, "张伟 110101199003074477")
                .unwrap()
                .unwrap();
        let study =
            |id| Study::new(&MasterKey::from_bytes([1; 32]), id, Suite::International, None);
        assert_eq!(
            Restorer::new(&study("s")).restore(&pseudonym).unwrap().as_str(),
            "张伟 110101199003074477"
        );
        assert!(Restorer::new(&study("t")).restore(&pseudonym).is_none());
        let mut forged = pseudonym.clone();
        forged.replace_range(5..6, if &forged[5..6] == "A" { "B" } else { "A" });
        assert!(Restorer::new(&study("s")).restore(&forged).is_none());
    }

    #[test]
    fn a_uuid_comes_back_from_a_token_that_fits_into_an_id_of_fhir() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        for value in
            ["dc9335d0-bbdd-4120-8ae9-baa6604343b6", "DC9335D0-BBDD-4120-8AE9-BAA6604343B6"]
        {
            let token =
                run("pseudonymize", json!({ "reversible": true }), None, value).unwrap().unwrap();
            // Both spellings name one patient.
            assert_eq!(
                Restorer::new(&study).restore(&token).unwrap().as_str(),
                value.to_lowercase()
            );
            assert!(token.len() <= 64);
        }
    }

    #[test]
    fn the_length_of_a_token_does_not_tell_a_rare_diagnosis() {
        let token = |value: &str| run("encrypt", json!({}), None, value).unwrap().unwrap();
        let diagnoses = ["感冒", "高血压", "2型糖尿病", "肺炎", "E11.9", "慢性胃炎"];
        assert!(diagnoses.iter().all(|diagnosis| token(diagnosis).len() == 64));
        assert_eq!(
            token("慢性阻塞性肺疾病急性加重").len(),
            token("Type 2 diabetes mellitus, with neuropathy").len()
        );
    }

    #[test]
    fn tokens_of_older_releases_come_back_too() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let noise = study.noise("f");
        let record = noise.record(0, [0; 32]);
        let cell = Cell { value: Secret("P000123"), subject: None, record: &record, occurrence: 0 };
        let mut old = String::new();
        Reversible::unpadded(&study, "").apply(&cell, &mut old).unwrap();
        assert!(old.len() < 64);
        assert_eq!(Restorer::new(&study).restore(&old).unwrap().as_str(), "P000123");
    }

    #[test]
    fn identities_that_short_pseudonyms_merge_are_counted() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let merged = |parameters: Value, identities: u32| {
            let action = (METHOD.parse)(parameters).unwrap();
            let transform =
                action.prepare(&Site { study: &study, kind: None, label: "id" }).unwrap();
            let (noise, mut pseudonyms) = (study.noise("f"), std::collections::BTreeSet::new());
            let record = noise.record(0, [0; 32]);
            // Each identity comes twice. The second time, it must not count as another one.
            for identity in (0..identities).chain(0..identities) {
                let (value, mut out) = (identity.to_string(), String::new());
                let cell =
                    Cell { value: Secret(&value), subject: None, record: &record, occurrence: 0 };
                transform.apply(&cell, &mut out).unwrap();
                pseudonyms.insert(out);
            }
            let counted = transform.given().map_or(0, Merged::count);
            (counted, u64::from(identities) - pseudonyms.len() as u64)
        };
        let (counted, truth) = merged(json!({ "alphabet": "digits", "length": 8 }), 60_000);
        assert!(truth > 5 && counted == truth, "{counted} of {truth}");
        assert_eq!(merged(json!({}), 1000), (0, 0));
    }

    #[test]
    fn format_preserving_pseudonyms_follow_prefix_namespace_and_scope() {
        let of = |parameters: Value, kind| {
            run("pseudonymize", parameters, kind, "13812345678").unwrap().unwrap()
        };
        let preserve = |extra: Value| {
            let mut all = json!({ "alphabet": "preserve" });
            all.as_object_mut().unwrap().extend(extra.as_object().unwrap().clone());
            all
        };
        let plain = of(preserve(json!({})), Some(Kind::Phone));
        assert!(plain.len() == 11 && plain.bytes().all(|b| b.is_ascii_digit()));
        assert_eq!(
            of(preserve(json!({ "prefix": "T-" })), Some(Kind::Phone)),
            format!("T-{plain}")
        );
        assert_eq!(of(preserve(json!({ "namespace": "phone" })), None), plain);
        assert_ne!(of(preserve(json!({})), Some(Kind::PatientId)), plain);
        assert_ne!(of(preserve(json!({ "scope": "file" })), Some(Kind::Phone)), plain);
    }

    #[test]
    fn random_codes_come_from_the_table_that_is_kept_with_the_key() {
        let code = |seed: Option<u8>| {
            let mut key = MasterKey::from_bytes([1; 32]);
            if let Some(seed) = seed {
                key = key.with_codes(CodeTable::new("", [seed; 32], Box::new(|_| Ok(()))).unwrap());
            }
            let study = Study::new(&key, "s", Suite::International, None);
            let action = (METHOD.parse)(json!({ "codes": "random" })).unwrap();
            let transform = action.prepare(&Site { study: &study, kind: None, label: "c" })?;
            let noise = study.noise("f");
            let record = noise.record(0, [0; 32]);
            let cell = Cell { value: Secret("P7"), subject: None, record: &record, occurrence: 0 };
            let mut out = [String::new(), String::new()];
            out.iter_mut()
                .for_each(|out| assert_eq!(transform.apply(&cell, out), Ok(Effect::Replaced)));
            assert_eq!(out[0], out[1]);
            Ok::<_, ParameterError>(out[0].clone())
        };
        assert_ne!(code(Some(1)).unwrap(), code(Some(2)).unwrap());
        assert_eq!(code(Some(1)).unwrap().len(), 16);
        assert!(code(None).unwrap_err().to_string().contains("--key"));
    }

    #[test]
    fn bad_parameters_are_refused_by_name() {
        let parse = |value| (METHOD.parse)(value).unwrap_err().to_string();
        assert!(parse(json!({ "length": 4 })).contains("length"));
        assert!(parse(json!({ "reversible": true, "alphabet": "hex" })).contains("alphabet"));
        assert!(parse(json!({ "reversible": true, "codes": "random" })).contains("reversible"));
        assert!(parse(json!({ "linkage": "consortium", "scope": "file" })).contains("linkage"));
    }
}
