//! Finds identifiers within free text.
//!
//! The search goes once from left to right. At each place where a token can begin, it tries the
//! matchers from the most certain to the least. The first match takes its bytes. Weak forms, such
//! as a run of digits, need a word before them that names their kind: `tel`, `住院号`. Names are
//! found by titles, labels and lists, which find most of them, but not all.

use std::borrow::Cow;

use serde::Serialize;

use super::strength::Strength;
use super::{affix, date, name, pattern};
use crate::affix::Affixes;
use crate::cell;
use crate::char_set::{CharSet, bytes_while, is_ordinary};
use crate::code::division::{self, Level};
use crate::code::resident_id::ResidentId;
use crate::kind::Kind;

/// The place of an identifier in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Span {
    /// The kind of the identifier.
    pub kind: Kind,
    /// The offset of its first byte.
    pub start: usize,
    /// The offset after its last byte. Both offsets are on character boundaries.
    pub end: usize,
}

/// The identifiers in a text, in order and without overlap.
///
/// ```
/// use medveil_identifiers::span::find_spans;
/// use medveil_identifiers::kind::Kind;
///
/// let text = "张伟医生，电话13812345678。";
/// let kinds: Vec<_> =
///     find_spans(text).map(|span| (span.kind, &text[span.start..span.end])).collect();
/// assert_eq!(kinds, [(Kind::PersonName, "张伟"), (Kind::Phone, "13812345678")]);
/// ```
pub fn find_spans(text: &str) -> impl Iterator<Item = Span> + '_ {
    // Full-width digits and invisible characters must not hide a number.
    let legible = if text.is_ascii() || is_ordinary(text) { None } else { cell::legible(text) };
    let (read, places) = match legible {
        Some((read, places)) => (Cow::Owned(read), Some(places)),
        None => (Cow::Borrowed(text), None),
    };
    let place = move |at: usize| places.as_ref().map_or(at, |places| places[at]);
    let mut at = 0;
    std::iter::from_fn(move || {
        let Span { kind, start, end } = next_span(&read, at)?;
        at = end;
        Some(Span { kind, start: place(start), end: place(end) })
    })
}

/// The first identifier from an offset on.
fn next_span(text: &str, mut at: usize) -> Option<Span> {
    let mut before = text[..at].chars().next_back().unwrap_or(' ');
    let mut chars = text[at..].chars();
    while let Some(c) = chars.next() {
        let here = Place { text, at };
        let found = match c {
            _ if name::is_han(c) => here.chinese(before, c),
            '0'..='9' | 'a'..='z' | 'A'..='Z' => {
                let token = here.token();
                chars = text[at + token.len()..].chars();
                if c.is_ascii_digit() { here.digits(token) } else { here.letters(token) }
            }
            '+' | '(' => here.telephone(),
            '\0'..='\x7f' | '，' | '。' | '、' | '：' => None,
            // Names such as Élodie or Žofie.
            _ => here.western_name(),
        };
        if let Some((kind, end)) = found {
            return Some(Span { kind, start: at, end });
        }
        (at, before) = (text.len() - chars.as_str().len(), c);
    }
    None
}

/// A place in a text where a token begins.
#[derive(Clone, Copy)]
struct Place<'a> {
    text: &'a str,
    at: usize,
}

/// A kind, with the end of its span.
type Found = Option<(Kind, usize)>;

impl<'a> Place<'a> {
    #[inline]
    fn rest(self) -> &'a str {
        &self.text[self.at..]
    }

    /// The text from a byte on, as far as a matcher reads it.
    fn ahead(self, from: usize) -> &'a str {
        &self.text[from..self.text.floor_char_boundary(from + REACH)]
    }

    /// The letters and digits from this place on.
    #[inline(always)]
    fn token(self) -> &'a str {
        let rest = self.rest();
        &rest[..bytes_while(rest.as_bytes(), [b'0'..=b'9', b'A'..=b'Z', b'a'..=b'z'])]
    }

    /// The match with this length, unless it ends inside a word or a number.
    #[inline]
    fn closed(self, kind: Kind, length: Option<usize>) -> Found {
        let end = self.at + length?;
        let bytes = self.text.as_bytes();
        let open = match bytes.get(end) {
            Some(b) if b.is_ascii_alphanumeric() => true,
            Some(b'.' | b',') => {
                bytes[end - 1].is_ascii_digit()
                    && bytes.get(end + 1).is_some_and(u8::is_ascii_digit)
            }
            Some(b'%') => true,
            _ => false,
        };
        (!open).then_some((kind, end))
    }

    #[inline(never)]
    fn digits(self, token: &str) -> Found {
        let bytes = self.rest().as_bytes();
        // Most numbers are short counts.
        if token.len() < 4 && matches!(bytes.get(token.len()), None | Some(0x80..|b','| b'\n')) {
            return None;
        }
        // This is the middle of a number, because its sign or decimal point comes before. No
        // identifier begins here.
        let before = self.text.as_bytes()[..self.at].split_last();
        if let Some((b'.', head)) = before
            && head.last().is_some_and(u8::is_ascii_digit)
        {
            return None;
        }
        self.closed(Kind::Email, pattern::email(bytes))
            .or_else(|| self.closed(Kind::MacAddress, pattern::mac(bytes)))
            .or_else(|| self.closed(Kind::IpAddress, pattern::ip(bytes)))
            .or_else(|| {
                self.closed(
                    Kind::CnResidentId,
                    ResidentId::parse(token.as_bytes()).ok().map(|_| token.len()),
                )
            })
            .or_else(|| self.closed(Kind::CnResidentId, grouped_resident_id(bytes)))
            .or_else(|| {
                self.closed(Kind::Vin, pattern::vin(token.as_bytes()).then_some(token.len()))
            })
            .or_else(|| self.labelled())
            .or_else(|| self.date())
            .or_else(|| {
                let ssn = bytes.get(..11).is_some_and(pattern::ssn);
                self.closed(Kind::SocialSecurityNumber, ssn.then_some(11))
                    .filter(|_| bytes.get(11) != Some(&b'-'))
            })
            .or_else(|| self.telephone())
            .or_else(|| self.closed(Kind::Address, pattern::english_address(self.rest())))
    }

    #[inline]
    fn letters(self, token: &str) -> Found {
        // Most tokens are plain words, which can only begin a date or a name.
        let after = &self.text.as_bytes()[self.at + token.len()..];
        let is_plain = matches!(
            after,
            [] | [b' ' | b',' | b'\n' | b'\r', ..] | [b'.' | b':', b' ' | b'\n', ..]
        ) && token.len() < VIN_LENGTH
            && bytes_while(&self.text.as_bytes()[self.at..], [b'A'..=b'Z', b'a'..=b'z'])
                == token.len()
            && (token.len() > 1 || after.get(1).is_some_and(u8::is_ascii_alphabetic));
        if !is_plain {
            return self.code_or_word(token);
        }
        let has_day = after.iter().take(3).any(u8::is_ascii_digit);
        let has_capital = token.starts_with(|c: char| c.is_ascii_uppercase());
        has_day
            .then(|| self.date())
            .flatten()
            .or_else(|| has_capital.then(|| self.western_name())?)
    }

    #[inline(never)]
    fn code_or_word(self, token: &str) -> Found {
        let bytes = self.rest().as_bytes();
        self.closed(Kind::Url, pattern::url(bytes))
            .or_else(|| self.closed(Kind::Email, pattern::email(bytes)))
            .or_else(|| self.closed(Kind::MacAddress, pattern::mac(bytes)))
            .or_else(|| self.closed(Kind::IpAddress, pattern::ip(bytes)))
            .or_else(|| {
                self.closed(Kind::Vin, pattern::vin(token.as_bytes()).then_some(token.len()))
            })
            .or_else(|| self.account())
            .or_else(|| {
                let permit = pattern::hmt_permit(token.as_bytes()) >= Some(Strength::Pattern);
                self.closed(Kind::HmtPermit, permit.then_some(token.len()))
            })
            .or_else(|| {
                let passport = pattern::passport(token.as_bytes()) == Some(Strength::Pattern);
                self.closed(Kind::Passport, passport.then_some(token.len()))
            })
            .or_else(|| self.labelled())
            .or_else(|| self.date())
            .or_else(|| self.western_name())
    }

    /// An account number with the letters of a country, perhaps in groups of four.
    fn account(self) -> Found {
        let bytes = self.rest().as_bytes();
        if !bytes.get(..4)?.iter().skip(2).all(u8::is_ascii_digit) {
            return None;
        }
        let compact = self.token();
        if pattern::iban(compact.as_bytes()) {
            return self.closed(Kind::BankCard, Some(compact.len()));
        }
        let mut end =
            bytes.iter().take(42).take_while(|b| b.is_ascii_alphanumeric() || **b == b' ').count();
        while end > 15 {
            if pattern::iban(&bytes[..end]) && bytes[end - 1] != b' ' {
                return self.closed(Kind::BankCard, Some(end));
            }
            end = bytes[..end].iter().rposition(|b| *b == b' ')?;
        }
        None
    }

    /// Telephone and card numbers, whose groups may be separated. The longest run of groups that is
    /// such a number counts.
    fn telephone(self) -> Found {
        let bytes = self.rest().as_bytes();
        let mut end = 0;
        let mut digits = 0;
        let mut separators = 0;
        while let Some(byte) = bytes.get(end).filter(|_| end < 40) {
            match byte {
                b'0'..=b'9' => (digits, separators) = (digits + 1, 0),
                b'+' if end == 0 => {}
                b' ' | b'-' | b'(' | b')' | b'.' | b'/' if separators < 2 => separators += 1,
                _ => break,
            }
            end += 1;
        }
        if digits < MIN_PHONE_DIGITS {
            return None;
        }
        let ends_group = |at: &usize| {
            bytes[at - 1].is_ascii_digit() && (*at == end || !bytes[*at].is_ascii_digit())
        };
        for end in (MIN_PHONE_DIGITS..=end).rev().filter(ends_group) {
            let candidate = &bytes[..end];
            if pattern::bank_card(candidate)
                && let found @ Some(_) = self.closed(Kind::BankCard, Some(end))
            {
                return found;
            }
            let grouped = candidate.iter().any(|b| !b.is_ascii_digit());
            let told = match pattern::phone(&self.rest()[..end]) {
                Some(Strength::Pattern | Strength::CheckDigit) => true,
                Some(Strength::Plausible) => {
                    let led = matches!(candidate[0], b'0' | b'(')
                        && grouped
                        && end >= 9
                        && !candidate.contains(&b'/');
                    led || self.follows(&PHONE_WORDS, 32)
                        || grouped && precedes(&self.rest()[end..])
                }
                None => false,
            };
            if told
                && let found @ Some(_) =
                    self.closed(Kind::Phone, Some(end + extension(&bytes[end..])))
            {
                return found;
            }
        }
        None
    }

    /// A token after words that call it the number of a record.
    fn labelled(self) -> Found {
        let rest = self.ahead(self.at);
        let token_end = rest
            .bytes()
            .position(|b| !(b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'/')))
            .unwrap_or(rest.len());
        let token = rest[..token_end].trim_end_matches(['-', '_', '/']);
        if !(4..=32).contains(&token.len()) || !token.bytes().any(|b| b.is_ascii_digit()) {
            return None;
        }
        let mut before = &self.text[..self.at];
        loop {
            let shorter = before.trim_end_matches([' ', ':', '：', '#', '为', '是', '=', '(']);
            let linking = ["is", "number", "no.", "No."];
            let shorter =
                linking.iter().find_map(|word| shorter.strip_suffix(word)).unwrap_or(shorter);
            if shorter.len() == before.len() {
                break;
            }
            before = shorter;
        }
        let last = before.bytes().next_back()?.to_ascii_lowercase();
        let ends = |label: &str| {
            label.as_bytes().last() == Some(&last)
                && before
                    .get(before.len().wrapping_sub(label.len())..)
                    .is_some_and(|tail| tail.eq_ignore_ascii_case(label))
        };
        let (kind, _) = LABELS.iter().find(|(_, labels)| labels.iter().any(|label| ends(label)))?;
        self.closed(*kind, Some(token.len()))
    }

    /// Whether one of the words is in the last `bytes` bytes before this place.
    #[inline]
    fn follows(self, words: &[&str], bytes: usize) -> bool {
        let mut from = self.at.saturating_sub(bytes);
        while !self.text.is_char_boundary(from) {
            from += 1;
        }
        let before = &self.text.as_bytes()[from..self.at];
        // A bit for each byte, in either letter case, rejects most words without a search.
        let present = before.iter().fold(0_u32, |bits, byte| bits | 1 << (byte % 32));
        words.iter().map(|word| word.as_bytes()).any(|word| {
            word.iter().all(|byte| present >> (byte % 32) & 1 == 1)
                && before.windows(word.len()).any(|own| own.eq_ignore_ascii_case(word))
        })
    }

    fn date(self) -> Found {
        let (_, length) = date::prefix(self.rest().as_bytes())?;
        self.closed(self.date_kind(), Some(length))
    }

    fn date_kind(self) -> Kind {
        if self.follows(&["birth", "born", "dob", "出生", "生日", "生于"], 24) {
            Kind::BirthDate
        } else {
            Kind::EventDate
        }
    }

    /// A Western name, such as `Dr. Zzyzx`, `Mary A. Jones`, `Mary`.
    fn western_name(self) -> Found {
        let first = self.capital_word(self.at)?;
        if name::is_title(first) {
            // The span begins after the title, when the search gets there.
            return None;
        }
        let titled = self.text[..self.at]
            .trim_end_matches([' ', '.'])
            .rsplit(|c: char| !c.is_ascii_alphabetic())
            .next()
            .is_some_and(|word| {
                word.starts_with(|c: char| c.is_ascii_uppercase()) && name::is_title(word)
            })
            && self.text[..self.at].ends_with(' ');
        let labelled =
            self.follows(&["name is ", "name: ", "patient: ", "named ", "i'm ", "i am "], 10);
        let known = name::is_given_name(first);
        if !(titled || labelled || known) {
            return None;
        }
        let mut end = self.at + first.len();
        let mut words = 1;
        while words < 4 {
            let rest = &self.text[end..];
            let gap = if rest.starts_with(". ") && words > 1 { 2 } else { 1 };
            if !rest.starts_with(' ') && gap == 1 {
                break;
            }
            match self.capital_word(end + gap) {
                Some(word) => end += gap + word.len(),
                None => break,
            }
            words += 1;
        }
        let alone_is_enough =
            titled || labelled || !AMBIGUOUS.iter().any(|word| word.eq_ignore_ascii_case(first));
        (words > 1 || alone_is_enough).then_some((Kind::PersonName, end))
    }

    /// The word at `at`, if it begins with a capital letter.
    fn capital_word(self, at: usize) -> Option<&'a str> {
        let rest = self.text.is_char_boundary(at).then(|| self.ahead(at))?;
        if !rest.starts_with(char::is_uppercase) {
            return None;
        }
        let end = rest
            .char_indices()
            .find(|(_, c)| {
                !(c.is_alphabetic() && !name::is_han(*c) || matches!(c, '\'' | '-' | '’'))
            })
            .map_or(rest.len(), |(i, _)| i);
        let word = rest[..end].trim_end_matches(['\'', '-', '’']);
        Some(affix::trim_end(affix::trim_end(word, "'s"), "’s"))
    }

    /// At the ideograph `first`, which follows `before`.
    #[inline]
    fn chinese(self, before: char, first: char) -> Found {
        if self.text.as_bytes().get(self.at + 3).is_some_and(u8::is_ascii_uppercase)
            && let Some(length) = pattern::plate(self.rest())
        {
            return self.closed(Kind::LicencePlate, Some(length));
        }
        let may_begin_address = !name::is_han(before)
            | PROVINCE_BEGINNINGS.contains(first)
            | ADDRESS_LEADS.contains(before);
        let address = (may_begin_address && division::may_begin_address(self.rest()))
            .then(|| self.chinese_address())
            .flatten();
        address.or_else(|| {
            (name::begins_surname(first) && self.has_name_cue(before))
                .then(|| self.chinese_name())?
        })
    }

    /// `false` if no label precedes this place, and no title follows within a name's length.
    #[inline]
    fn has_name_cue(self, before: char) -> bool {
        let mut after = self.rest().chars();
        matches!(before, ' ' | ':' | '：')
            || NAME_LABELS.ends(&self.text[..self.at])
            || (0..4).any(|_| after.next().is_some() && TITLES.begins(after.as_str()))
    }

    #[inline(never)]
    fn chinese_address(self) -> Found {
        let division = division::find_in_address(self.rest())?;
        let tail = self.ahead(self.at + division.end_byte);
        let stop = tail
            .find(|c: char| {
                !(name::is_han(c)
                    || c.is_ascii_alphanumeric()
                    || matches!(c, '-' | '#' | '－' | '（' | '）'))
            })
            .unwrap_or(tail.len());
        let tail = &tail[..stop];
        // The address ends with its last typical word. Text after that belongs to the sentence.
        let is_mark = |end: &usize| HOUSE_MARKS.ends(&tail[..*end]);
        let house = tail.char_indices().rev().map(|(at, c)| at + c.len_utf8()).find(is_mark);
        match house {
            Some(end) => {
                let number =
                    tail[end..].bytes().take_while(|b| b.is_ascii_digit() || *b == b'-').count();
                Some((Kind::Address, self.at + division.end_byte + end + number))
            }
            None if division.level != Level::Province => {
                Some((Kind::Geography, self.at + division.end_byte))
            }
            None => None,
        }
    }

    #[inline(never)]
    fn chinese_name(self) -> Found {
        let rest = self.rest();
        let surname = name::chinese_surname(rest)?;
        let before = &self.text[..self.at];
        let label = before.trim_end_matches([' ', ':', '：']);
        let colon = label.len() < before.len();
        if NAME_LABELS.ends(label)
            && let Some(length) = name::chinese_prefix(rest)
            && !STATES.contains(&&rest[..length])
        {
            let next = rest[length..].chars().next();
            let ends =
                next.is_none_or(|c| !name::is_han(c) || "男女性系因于主诉因在的之，".contains(c));
            if colon || ends {
                return Some((Kind::PersonName, self.at + length));
            }
        }
        // 由 and 和 are surnames, but the name in 由李明医生 is 李明.
        let second = rest.chars().next().map_or(0, char::len_utf8);
        if rest.starts_with(|c| CONNECTING.contains(c))
            && name::chinese_surname(&rest[second..]).is_some()
        {
            return None;
        }
        // Examples are 李明医生 and 欧阳女士.
        let alone =
            before.chars().next_back().is_none_or(|c| !name::is_han(c) || CONNECTING.contains(c));
        let mut end = surname;
        for given in 0..=2 {
            if TITLES.begins(&rest[end..]) {
                let typical = given == 0 && alone
                    || given > 0 && name::chinese_prefix(rest).is_some_and(|n| n >= end);
                return typical.then_some((Kind::PersonName, self.at + end));
            }
            end += rest[end..].chars().next().filter(|c| name::is_han(*c))?.len_utf8();
        }
        None
    }
}

/// The length of a resident identity number in groups: `110105 19491231 002X`.
fn grouped_resident_id(text: &[u8]) -> Option<usize> {
    let (mut digits, mut count) = ([0; 18], 0);
    for (at, byte) in text.iter().enumerate() {
        match byte {
            b'0'..=b'9' | b'X' | b'x' => digits[count] = *byte,
            b' ' | b'-' if at > 0 && text[at - 1].is_ascii_digit() => continue,
            _ => return None,
        }
        count += 1;
        if count == digits.len() {
            return ResidentId::parse(&digits).is_ok().then_some(at + 1);
        }
    }
    None
}

/// The length of an extension: `x123`, ` ext. 12`.
fn extension(after: &[u8]) -> usize {
    for mark in [b" ext. ".as_slice(), b" ext ", b" ext.", b"x", b" x"] {
        if after.get(..mark.len()).is_some_and(|found| found.eq_ignore_ascii_case(mark)) {
            let digits = after[mark.len()..].iter().take_while(|b| b.is_ascii_digit()).count();
            if (1..=6).contains(&digits) {
                return mark.len() + digits;
            }
        }
    }
    0
}

/// Whether the word after a number says that it is a telephone number: `555 1234 (mobile)`.
fn precedes(after: &str) -> bool {
    let word = after.trim_start_matches([' ', '-', '(', ',']);
    ["office", "fax", "mobile", "home", "cell", "desk", "work"]
        .iter()
        .any(|known| word.get(..known.len()).is_some_and(|found| found.eq_ignore_ascii_case(known)))
}

/// The bytes that a matcher reads ahead. Without a limit, `1-1-1-…` takes quadratic time.
const REACH: usize = 512;

/// No telephone or card number is shorter.
const MIN_PHONE_DIGITS: usize = 7;

/// The length of a vehicle identification number, which may consist of letters alone.
const VIN_LENGTH: usize = 17;

/// Characters that often stand directly before a name.
static CONNECTING: CharSet = CharSet::of("由请经找向与和及对给被我是有为叫");

static TITLES: Affixes = Affixes::of(&name::TITLES);

static ADDRESS_LEADS: CharSet = CharSet::of("住址在于贯自");

const PHONE_WORDS: [&str; 18] = [
    "answering at",
    "messages to",
    "desk:",
    "dial",
    "phone",
    "tel",
    "call",
    "mobile",
    "cell",
    "fax",
    "contact",
    "reach",
    "number is",
    "电话",
    "手机",
    "联系",
    "致电",
    "传真",
];

const LABELS: &[(Kind, &[&str])] = &[
    (Kind::InpatientNumber, &["住院号", "住院号码", "住院流水号", "inpatient"]),
    (
        Kind::MedicalRecordNumber,
        &["病历号", "病案号", "门诊号", "档案号", "mrn", "medical record", "chart", "record"],
    ),
    (
        Kind::VisitNumber,
        &[
            "就诊号",
            "流水号",
            "登记号",
            "检查号",
            "标本号",
            "条码号",
            "accession",
            "encounter",
            "visit",
        ],
    ),
    (
        Kind::InsuranceNumber,
        &["医保号", "医保卡号", "医保卡", "参保号", "policy", "member id", "insurance"],
    ),
    (Kind::SocialSecurityNumber, &["社保号", "社会保障号", "ssn", "social security"]),
    (Kind::CnResidentId, &["身份证", "身份证号", "身份证号码", "证件号", "证件号码"]),
    (Kind::Passport, &["护照", "护照号", "护照号码", "passport"]),
    (
        Kind::CertificateNumber,
        &["license", "licence", "certificate", "证书号", "执照号", "驾驶证号"],
    ),
    (Kind::DeviceId, &["序列号", "设备号", "植入物编号", "serial", "device id"]),
    (Kind::PatientId, &["患者编号", "患者id", "病人id", "就诊卡号", "patient id", "id号"]),
    (Kind::BankCard, &["银行卡号", "银行卡", "账号", "account"]),
];

static NAME_LABELS: Affixes = Affixes::of(&[
    "姓名",
    "患者",
    "病人",
    "联系人",
    "家属",
    "患儿",
    "医师",
    "医生",
    "护士",
    "签名",
    "签字",
    "主治",
    "主刀",
    "术者",
    "助手",
    "报告人",
    "审核",
    "记录者",
    "监护人",
    "母亲",
    "父亲",
    "丈夫",
]);

/// States of patients that look like a name: 患者安静.
const STATES: [&str; 16] = [
    "安全", "安宁", "安静", "安定", "安详", "安康", "平安", "平静", "平和", "高兴", "满意", "康宁",
    "从容", "宁静", "成功", "明白",
];

static HOUSE_MARKS: Affixes = Affixes::of(&[
    "路", "街", "道", "巷", "弄", "村", "镇", "乡", "小区", "花园", "胡同", "屯", "组", "社区",
    "号", "室", "栋", "幢", "单元", "楼",
]);

static PROVINCE_BEGINNINGS: CharSet =
    CharSet::of("北天河山内辽吉黑上江浙安福湖广海重四贵云西陕甘青宁新台香澳");

/// Given names that are also common words. Alone, they are no name.
const AMBIGUOUS: [&str; 60] = [
    "may",
    "june",
    "april",
    "august",
    "grace",
    "hope",
    "faith",
    "joy",
    "mark",
    "will",
    "rose",
    "dawn",
    "frank",
    "jack",
    "bill",
    "art",
    "grant",
    "chase",
    "dale",
    "dean",
    "earl",
    "gene",
    "glen",
    "guy",
    "hunter",
    "iris",
    "ivy",
    "jay",
    "jean",
    "kay",
    "kent",
    "lance",
    "lily",
    "mason",
    "max",
    "miles",
    "olive",
    "opal",
    "page",
    "pat",
    "paris",
    "pearl",
    "penny",
    "ray",
    "reed",
    "rex",
    "rich",
    "rob",
    "rod",
    "ruby",
    "sandy",
    "sue",
    "summer",
    "victor",
    "violet",
    "virginia",
    "georgia",
    "charlotte",
    "amber",
    "angel",
];

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<(Kind, &str)> {
        find_spans(text).map(|span| (span.kind, &text[span.start..span.end])).collect()
    }

    #[test]
    fn identifiers_in_chinese_notes_are_found() {
        assert_eq!(
            found(
                "患者张建国，男，身份证11010519491231002X，住院号：ZY20230001，2023年5月1日入院。"
            ),
            [
                (Kind::PersonName, "张建国"),
                (Kind::CnResidentId, "11010519491231002X"),
                (Kind::InpatientNumber, "ZY20230001"),
                (Kind::EventDate, "2023年5月1日"),
            ]
        );
        assert_eq!(
            found("家住浙江省杭州市西湖区文三路138号2幢301室，车牌浙A12345，由李明主任医师接诊。"),
            [
                (Kind::Address, "浙江省杭州市西湖区文三路138号2幢301室"),
                (Kind::LicencePlate, "浙A12345"),
                (Kind::PersonName, "李明"),
            ]
        );
    }

    #[test]
    fn identifiers_in_english_notes_are_found() {
        assert_eq!(
            found(
                "Mr. Zzyzx (DOB 03/04/1957, MRN: 00123456) lives at 12 Baker Street, call \
                 555-234-5678 or mail z.z@example.org."
            ),
            [
                (Kind::PersonName, "Zzyzx"),
                (Kind::BirthDate, "03/04/1957"),
                (Kind::MedicalRecordNumber, "00123456"),
                (Kind::Address, "12 Baker Street"),
                (Kind::Phone, "555-234-5678"),
                (Kind::Email, "z.z@example.org"),
            ]
        );
        assert_eq!(
            found(
                "see https://a.example/x?y=1, host 10.0.0.7, card 4111 1111 1111 1111, IBAN \
                 GB82WEST12345698765432"
            ),
            [
                (Kind::Url, "https://a.example/x?y=1"),
                (Kind::IpAddress, "10.0.0.7"),
                (Kind::BankCard, "4111 1111 1111 1111"),
                (Kind::BankCard, "GB82WEST12345698765432"),
            ]
        );
    }

    #[test]
    fn findings_of_medicine_are_no_identifiers() {
        for text in [
            "血压 120/80 mmHg，体温 36.5℃，白细胞 10.25×10^9/L，血糖 5.6-7.8 mmol/L。",
            "Glucose 5.6 mmol/L, 500 mg twice a day, E11.9, HbA1c 7.25%, pH 7.35-7.45",
            "高血压病史10年，任何不适随诊，全科医生建议住院医师评估。",
            "Take 2 tablets 3 times daily for 14 days.",
        ] {
            assert_eq!(found(text), [], "{text}");
        }
    }

    #[test]
    fn a_wrong_check_character_is_not_a_resident_id() {
        assert!(
            found("编号110105194912310021完").iter().all(|(kind, _)| *kind != Kind::CnResidentId)
        );
        assert_eq!(
            found("身份证号：110105194912310021"),
            [(Kind::CnResidentId, "110105194912310021")]
        );
    }

    #[test]
    fn an_identifier_is_found_after_a_long_chain_of_tokens() {
        for link in ["1-", "a.", "A-", "1:"] {
            let text = link.repeat(10_000) + " ann@example.org";
            assert_eq!(find_spans(&text).last().map(|span| span.kind), Some(Kind::Email));
        }
    }
}
