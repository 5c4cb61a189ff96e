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
//! and the report has their number.

use std::borrow::Cow;
use std::sync::Arc;

use aes_siv::KeyInit;
use aes_siv::siv::Aes256Siv;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use zeroize::Zeroizing;

use super::format_preserving::FormatPreserving;
use super::merged::Merged;
use super::{
    Action, Cell, Change, Effect, Method, Output, Parameter, ParameterError, Pseudonyms, Reads,
    Refusal, Shape, Site, Tagged, Takes, Transform,
};
use crate::codes::{CodeTable, stretch};
use crate::kind::{Kind, Text};
use crate::linked_codes::{UsedCodes, digests};
use crate::study::{Prf, RecentPrf, Study};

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
                en: "where the same value has the same pseudonym: in the whole study, or in one column or path only",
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
                en: "auto: a UUID for a UUID, else base32 (Crockford: no I, L, O, U); preserve: digits stay digits and letters letters (FF1)",
                zh: "auto：UUID 仍为 UUID，其余为 base32（Crockford，无 I、L、O、U）；preserve：数字仍为数字、字母仍为字母（FF1）",
            },
        },
        Parameter {
            name: "length",
            shape: Shape::Integer(8, 48),
            default: Some("16"),
            doc: Text {
                en: "letters of an irreversible pseudonym", zh: "不可逆假名的字符数"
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
                en: "the identity space; values of one space are the same identity (default: that of the kind)",
                zh: "身份空间；同一空间内同值即同一身份（默认取自标识种类）",
            },
        },
        Parameter {
            name: "codes",
            shape: Shape::Choice(&["keyed", "random"]),
            default: Some("\"keyed\""),
            doc: Text {
                en: "keyed: computed from the value under the key; random: drawn, and kept in a table beside the key file, for who reads 45 CFR 164.514(c)(1) strictly",
                zh: "keyed：由密钥对值计算；random：随机抽取并存入密钥文件旁的对照表，适用于严格解读 45 CFR 164.514(c)(1) 者",
            },
        },
        Parameter {
            name: "linkage",
            shape: Shape::Choice(&["local", "consortium"]),
            default: Some("\"local\""),
            doc: Text {
                en: "consortium: for the patient's number; the members compute a pseudonym that is the same in all hospitals of a study, and a patient without one stops the run",
                zh: "consortium：用于患者编号；由联盟成员算出在同一研究各医院都相同的假名，遇到尚无此假名的患者则终止运行",
            },
        },
    ],
    guarantee: Text {
        en: "without the key a pseudonym reveals only which records share a value; with it, who a guessed value is (and reversible ones, the value itself)",
        zh: "无密钥时假名只显示哪些记录同值；持有密钥者可验证猜测的值（可逆假名则可还原）",
    },
    citation: "ENISA Pseudonymisation techniques (2019), 5.1.4 (HMAC); RFC 2104; RFC 5297 (AES-SIV); NIST SP 800-38G (FF1); ISO 25237:2017; 45 CFR 164.514(c)(1) for `codes`",
    output: Output::Text,
    change: Change::Pseudonym,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| {
        let action: Pseudonymize = super::parameters(value)?;
        if !(8..=48).contains(&action.length) {
            return Err(ParameterError("`length` must be from 8 to 48".into()));
        }
        if action.reversible
            && action.alphabet != Alphabet::Auto
            && action.alphabet != Alphabet::Base32
        {
            return Err(ParameterError(
                "reversible pseudonyms are written in base32: leave `alphabet` out".into(),
            ));
        }
        let computed = action.reversible || action.alphabet == Alphabet::Preserve;
        if action.codes == Codes::Random && computed {
            return Err(ParameterError(
                "`codes = \"random\"` excludes `reversible` and `alphabet = \"preserve\"`, which are computed from the value".into(),
            ));
        }
        let is_local = computed
            || action.codes == Codes::Random
            || action.scope == Scope::File
            || action.namespace.is_some();
        if action.linkage == Linkage::Consortium && is_local {
            return Err(ParameterError(
                "`linkage = \"consortium\"` excludes `reversible`, `codes`, `namespace`, `scope` and `alphabet = \"preserve\"`, whose results differ between hospitals".into(),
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
        super::beyond_default(self)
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
            return Ok(Box::new(Reversible {
                identity: true,
                ..Reversible::new(site.study, &self.prefix)
            }));
        }
        let table = |what: &str| {
            let missing = format!("{what} are kept in a table beside a key file: give --key FILE");
            site.study.codes().cloned().ok_or(ParameterError(missing))
        };
        let local = || site.study.prf(&["pseudonym", namespace, scope]);
        let (origin, prf) = match (self.linkage, self.codes) {
            (Linkage::Local, Codes::Keyed) => (Origin::Keyed, local()),
            (Linkage::Local, Codes::Random) => (Origin::Drawn(table("random codes")?), local()),
            (Linkage::Consortium, _) => {
                let used = Arc::clone(site.study.used_codes());
                (Origin::Linked(table("linked pseudonyms")?, used), digests(site.study))
            }
        };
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
            merged: (self.bits() < Merged::BITS).then(Merged::default),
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
            merged.add(&out[start..], identity);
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

/// The prefix of a reversible pseudonym, by which `reidentify` finds it.
pub const REVERSIBLE_MARK: &str = "MVR";

/// Encrypts values so that the key holder can restore them.
pub(super) struct Reversible {
    key: Zeroizing<[u8; 64]>,
    prefix: String,
    /// Whether to encrypt the normalised identity instead of the text as it was typed.
    identity: bool,
    pads: bool,
}

impl Reversible {
    pub(super) fn new(study: &Study, prefix: &str) -> Self {
        Reversible {
            key: reversible_key(study),
            prefix: prefix.to_owned(),
            pads: true,
            identity: false,
        }
    }

    /// The form in releases before version 0.2.0.
    pub(super) fn unpadded(study: &Study, prefix: &str) -> Box<dyn Transform> {
        Box::new(Reversible { pads: false, ..Reversible::new(study, prefix) })
    }

    fn seal(&self, value: &str) -> Result<Vec<u8>, aes_siv::Error> {
        let mut siv = Aes256Siv::new((&*self.key).into());
        match self.pads {
            true => match uuid_bytes(value) {
                Some(bytes) => siv.encrypt([UUID_HEADER], &bytes),
                None => siv.encrypt([PADDED], &padded(value)),
            },
            false => siv.encrypt([UNPADDED], value.as_bytes()),
        }
    }
}

fn reversible_key(study: &Study) -> Zeroizing<[u8; 64]> {
    let mut key = Zeroizing::new([0; 64]);
    key[..32].copy_from_slice(study.subkey(&["reversible", "mac"]).as_slice());
    key[32..].copy_from_slice(study.subkey(&["reversible", "encrypt"]).as_slice());
    key
}

impl Transform for Reversible {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let text = if self.identity { cell.value.identity() } else { Cow::Borrowed(cell.value.0) };
        let too_long = |_| Refusal::TooLong { actual: text.len(), limit: u32::MAX as usize };
        let sealed = self.seal(&text).map_err(too_long)?;
        out.push_str(&self.prefix);
        out.push_str(REVERSIBLE_MARK);
        write_base32(&sealed, (sealed.len() * 8).div_ceil(5), out);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

/// Restores reversible pseudonyms of one study.
pub struct Restorer {
    key: Zeroizing<[u8; 64]>,
}

impl Restorer {
    /// A restorer for the pseudonyms of `study`.
    pub fn new(study: &Study) -> Self {
        Restorer { key: reversible_key(study) }
    }

    /// The value behind one pseudonym, which must begin with its mark. `None` if it is not a
    /// pseudonym of this study.
    pub fn restore(&self, pseudonym: &str) -> Option<Zeroizing<String>> {
        let sealed = read_base32(pseudonym.strip_prefix(REVERSIBLE_MARK)?)?;
        let open =
            |header: &[u8]| Aes256Siv::new((&*self.key).into()).decrypt([header], &sealed).ok();
        if let Some(mut value) = open(PADDED) {
            value.truncate(value.iter().rposition(|byte| *byte == END)?);
            return String::from_utf8(value).ok().map(Zeroizing::new);
        }
        if let Some(value) = open(UNPADDED) {
            return String::from_utf8(value).ok().map(Zeroizing::new);
        }
        let bytes = open(UUID_HEADER)?.try_into().ok()?;
        let mut text = Zeroizing::new(String::new());
        push_uuid(&bytes, &mut text);
        Some(text)
    }
}

/// The associated data for padded values.
const PADDED: &[u8] = b"medveil/reversible/v2";
/// The associated data for values in releases before version 0.2.0.
const UNPADDED: &[u8] = b"medveil/reversible/v1";
/// The associated data for the bytes of UUIDs. Their tokens are short enough for an id in FHIR.
const UUID_HEADER: &[u8] = b"medveil/reversible/uuid/v1";

/// The byte that ends a value, before its padding with zeros.
const END: u8 = 0x80;

/// The value with its end mark, padded to one of a few lengths. The shortest makes a token of 64
/// characters, the most that an id in FHIR can have.
fn padded(value: &str) -> Zeroizing<Vec<u8>> {
    const SHORTEST: usize = 22;
    let length = value.len() + 1;
    let length = if length <= SHORTEST { SHORTEST } else { length.next_power_of_two().max(64) };
    let mut padded = Zeroizing::new(Vec::with_capacity(length));
    padded.extend_from_slice(value.as_bytes());
    padded.push(END);
    padded.resize(length, 0);
    padded
}

/// The bytes of a UUID, if writing them gives the same text again.
fn uuid_bytes(text: &str) -> Option<[u8; 16]> {
    if !is_uuid(text) || text.bytes().any(|b| b.is_ascii_uppercase()) {
        return None;
    }
    let mut bytes = [0; 16];
    hex::decode_to_slice(text.replace('-', ""), &mut bytes).ok()?;
    Some(bytes)
}

const HEX: &[u8; 16] = b"0123456789abcdef";
/// Crockford's base32, which has no characters that look alike.
const BASE32: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// Writes at most `length` characters. Missing bits of the last one are zero.
fn write_base32(bytes: &[u8], length: usize, out: &mut String) {
    let mut left = length.min((bytes.len() * 8).div_ceil(5));
    for five in bytes.chunks(5) {
        let mut word = [0; 8];
        word[3..3 + five.len()].copy_from_slice(five);
        let word = u64::from_be_bytes(word);
        let letters: [u8; 8] =
            std::array::from_fn(|i| BASE32[(word >> (35 - 5 * i) & 31) as usize]);
        let written = left.min(letters.len());
        out.push_str(std::str::from_utf8(&letters[..written]).expect("the letters are ASCII"));
        left -= written;
        if left == 0 {
            return;
        }
    }
}

fn read_base32(text: &str) -> Option<Vec<u8>> {
    let (mut buffer, mut bits) = (0u32, 0);
    let mut bytes = Vec::with_capacity(text.len() * 5 / 8);
    for letter in text.bytes() {
        let digit = BASE32.iter().position(|b| *b == letter)?;
        buffer = (buffer << 5 | digit as u32) & 0xfff;
        bits += 5;
        if bits >= 8 {
            bits -= 8;
            bytes.push((buffer >> bits) as u8);
        }
    }
    Some(bytes)
}

fn write_digits(tag: &[u8; 32], length: usize, out: &mut String) {
    // Two halves of 128 bits give 38 + 38 digits. The modulo bias is below 2^-120 for each group of
    // digits.
    let (high, low) = tag.split_at(16);
    let mut halves =
        [high, low].map(|half| u128::from_be_bytes(half.try_into().expect("half of 32 bytes")));
    for position in 0..length {
        let half = &mut halves[usize::from(position >= 24)];
        out.push((b'0' + (*half % 10) as u8) as char);
        *half /= 10;
    }
}

/// The number of characters in a UUID. Every spelling has at least as many bytes.
const UUID: usize = 36;

/// Whether the text has the form of a UUID (RFC 9562).
fn is_uuid(text: &str) -> bool {
    text.len() == UUID
        && text.bytes().enumerate().all(|(i, b)| match i {
            8 | 13 | 18 | 23 => b == b'-',
            _ => b.is_ascii_hexdigit(),
        })
}

/// Writes a UUID of version 8, "custom" (RFC 9562, 5.8), made from the tag.
fn write_uuid(tag: &[u8; 32], out: &mut String) {
    let mut bytes: [u8; 16] = tag[..16].try_into().expect("16 of 32 bytes");
    bytes[6] = bytes[6] & 0x0f | 0x80;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    push_uuid(&bytes, out);
}

fn push_uuid(bytes: &[u8; 16], out: &mut String) {
    let (mut text, mut at) = ([b'-'; 36], 0);
    for (i, byte) in bytes.iter().enumerate() {
        at += usize::from(matches!(i, 4 | 6 | 8 | 10));
        text[at] = HEX[(byte >> 4) as usize];
        text[at + 1] = HEX[(byte & 15) as usize];
        at += 2;
    }
    out.push_str(std::str::from_utf8(&text).expect("the digits are ASCII"));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Secret;
    use super::super::tests::{run, run_in};
    use super::*;
    use crate::study::{MasterKey, Suite};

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
            (transform.merged(), u64::from(identities) - pseudonyms.len() as u64)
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
        assert!(code(None).unwrap_err().0.contains("--key"));
    }

    #[test]
    fn bad_parameters_are_refused_by_name() {
        let parse = |value| (METHOD.parse)(value).unwrap_err().0;
        assert!(parse(json!({ "length": 4 })).contains("length"));
        assert!(parse(json!({ "reversible": true, "alphabet": "hex" })).contains("alphabet"));
        assert!(parse(json!({ "reversible": true, "codes": "random" })).contains("reversible"));
        assert!(parse(json!({ "linkage": "consortium", "scope": "file" })).contains("linkage"));
    }
}
