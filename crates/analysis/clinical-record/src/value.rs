//! Concepts, quantities and reference ranges, and whether a result is abnormal.

use medveil_words::{Text, Words};

pub(crate) const LOINC: &str = "http://loinc.org";
pub(crate) const SNOMED: &str = "http://snomed.info/sct";

/// A clinical term, with its codes. A missing part is empty, here and in the types below.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Concept {
    pub text: String,
    pub codings: Vec<Coding>,
}

/// A code of one system.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Coding {
    pub system: String,
    pub code: String,
    pub display: String,
}

/// A measured amount.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Quantity {
    /// `<`, `<=`, `>=` or `>`.
    pub comparator: String,
    /// As the source spelt it, since `8.40` says more than `8.4`.
    pub number: String,
    pub unit: String,
    /// The unit's code, usually in UCUM.
    pub unit_code: String,
}

/// The result of a test, or a plain dose.
#[derive(Clone, PartialEq, Eq)]
pub enum ResultValue {
    Quantity(Quantity),
    Concept(Concept),
    Boolean(bool),
    /// Also a titre, a range or a time.
    Text(String),
}

/// The values that a laboratory expects.
#[derive(Clone, Default)]
pub struct ReferenceRange {
    pub low: Option<Quantity>,
    pub high: Option<Quantity>,
    pub text: String,
    /// Its kind and the people to whom it applies, such as `therapeutic` or `female`.
    pub qualifiers: Words,
    /// Whether a value outside it is abnormal. That is not so of a range of toxic values.
    pub is_normal: bool,
}

/// How a result differs from the normal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Abnormality {
    Abnormal,
    Low,
    High,
    Critical,
    CriticallyLow,
    CriticallyHigh,
}

impl Concept {
    /// Its text, else the first display, else the first code.
    pub fn name(&self) -> &str {
        let displays = self.codings.iter().map(|coding| &coding.display);
        let codes = self.codings.iter().map(|coding| &coding.code);
        let mut names = std::iter::once(&self.text).chain(displays).chain(codes);
        names.find(|name| !name.is_empty()).map_or("", String::as_str)
    }

    /// The first coding that has a code.
    pub fn coding(&self) -> Option<&Coding> {
        self.codings.iter().find(|coding| !coding.code.is_empty())
    }

    pub fn has_code(&self, codes: &[&str]) -> bool {
        self.codings.iter().any(|coding| codes.contains(&coding.code.as_str()))
    }
}

impl Coding {
    /// The code with the short name of its system and its display: `LOINC 2823-3 Potassium`.
    pub(crate) fn describe(&self) -> String {
        let names = ["LOINC", "SNOMED", "RxNorm", "ICD-10", "ICD-9", "ATC", "CVX", "NDC", "CPT"];
        let system = names.into_iter().find(|name| self.system.contains(&name.to_lowercase()));
        format!("{} {} {}", system.unwrap_or_default(), self.code, self.display).trim().to_owned()
    }
}

impl Quantity {
    /// The number with its comparator.
    pub fn amount(&self) -> String {
        format!("{}{}", self.comparator, self.number)
    }

    /// The unit for people. UCUM's `1` means that there is none.
    pub fn unit_name(&self) -> &str {
        let name = if self.unit.is_empty() { &self.unit_code } else { &self.unit };
        if name == "1" { "" } else { name }
    }

    pub(crate) fn describe(&self) -> String {
        format!("{} {}", self.amount(), self.unit_name()).trim().to_owned()
    }

    pub(crate) fn has_same_unit(&self, other: &Self) -> bool {
        // Only the litre has two symbols. Otherwise case matters: `G/l` is not `g/l`.
        self.unit_name().replace('l', "L") == other.unit_name().replace('l', "L")
            || !self.unit_code.is_empty() && self.unit_code == other.unit_code
    }
}

impl ResultValue {
    /// The value without its unit.
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Quantity(quantity) => quantity.amount(),
            Self::Concept(concept) => concept.name().to_owned(),
            Self::Boolean(truth) => truth.to_string(),
            Self::Text(text) => text.clone(),
        }
    }
}

impl ReferenceRange {
    /// The limits. Their unit is named only if it is not that of the result.
    pub fn describe(&self, result: Option<&Quantity>) -> String {
        let limit = |limit: &Quantity| match result {
            Some(result) if result.has_same_unit(limit) => limit.amount(),
            _ => limit.describe(),
        };
        let limits = interval(self.low.as_ref().map(limit), self.high.as_ref().map(limit));
        let mut given = self.low.iter().chain(&self.high);
        match &*self.text {
            "" => limits,
            text if given.all(|limit| text.contains(&limit.number)) => text.to_owned(),
            text => format!("{limits} {text}"),
        }
    }

    /// How a result lies outside this range for certain.
    pub(crate) fn compare(&self, result: &ResultValue) -> Option<Abnormality> {
        let finding = match result {
            ResultValue::Quantity(quantity) if number(&quantity.number).is_some() => {
                return self.compare_number(quantity);
            }
            ResultValue::Quantity(Quantity { number: text, .. }) | ResultValue::Text(text) => text,
            ResultValue::Concept(concept) => concept.name(),
            ResultValue::Boolean(_) => return None,
        };
        let begins =
            |text: &str, words: &[&str]| words.iter().any(|it| text.to_lowercase().starts_with(it));
        let is_positive = begins(finding, &["pos", "reactive", "detected", "阳", "弱阳"])
            || finding.ends_with('+');
        let expects_none =
            begins(&self.text, &["neg", "non", "not detected", "阴"]) || self.text == "-";
        (is_positive && expects_none).then_some(Abnormality::Abnormal)
    }

    fn compare_number(&self, result: &Quantity) -> Option<Abnormality> {
        let limit = |limit: &Quantity| {
            number(&limit.number)
                .filter(|_| limit.unit_name().is_empty() || limit.has_same_unit(result))
        };
        let (low, high) = match (&self.low, &self.high) {
            (None, None) => parse_limits(self.text.trim_end_matches(result.unit_name()))?,
            (low, high) => (low.as_ref().and_then(limit), high.as_ref().and_then(limit)),
        };
        let (value, sign) = (number(&result.number)?, result.comparator.as_str());
        let is_low = |low| !sign.starts_with('>') && (value < low || sign == "<" && value == low);
        let is_high = |top| !sign.starts_with('<') && (value > top || sign == ">" && value == top);
        let low = low.is_some_and(is_low).then_some(Abnormality::Low);
        low.or(high.is_some_and(is_high).then_some(Abnormality::High))
    }
}

impl Abnormality {
    /// Reads a code of HL7 table 0078, or the mark that a table has for it.
    pub fn parse(flag: &str) -> Option<Self> {
        Some(match flag.trim().to_lowercase().as_str() {
            "h" | "hu" | ">" | "high" | "↑" | "高" | "偏高" => Self::High,
            "l" | "lu" | "<" | "low" | "↓" | "低" | "偏低" => Self::Low,
            "hh" | "critical high" | "↑↑" => Self::CriticallyHigh,
            "ll" | "critical low" | "↓↓" => Self::CriticallyLow,
            "aa" | "critical" | "panic" | "危急" | "危急值" => Self::Critical,
            "a" | "abnormal" | "*" | "异常" => Self::Abnormal,
            _ => return None,
        })
    }

    /// A sign and a word, so that it stands out without colour.
    pub const fn title(self) -> Text {
        match self {
            Self::Abnormal => Text::new("◆ abnormal", "◆ 异常"),
            Self::Low => Text::new("▼ low", "▼ 偏低"),
            Self::High => Text::new("▲ high", "▲ 偏高"),
            Self::Critical => Text::new("◆◆ critical", "◆◆ 危急值"),
            Self::CriticallyLow => Text::new("▼▼ critically low", "▼▼ 危急低值"),
            Self::CriticallyHigh => Text::new("▲▲ critically high", "▲▲ 危急高值"),
        }
    }
}

/// `4 – 6`, `≥ 4` or `≤ 6`.
pub(crate) fn interval(low: Option<String>, high: Option<String>) -> String {
    match (low, high) {
        (Some(low), Some(high)) => format!("{low} – {high}"),
        (Some(low), None) => format!("≥ {low}"),
        (None, Some(high)) => format!("≤ {high}"),
        (None, None) => String::new(),
    }
}

/// A number with a single reading: `6,8` is one, and `6,800` is not.
fn number(text: &str) -> Option<f64> {
    let text = text.trim();
    let is_ambiguous = text.split_once(',').is_some_and(|(_, digits)| digits.len() == 3);
    text.replace(',', ".").parse().ok().filter(|value: &f64| value.is_finite() && !is_ambiguous)
}

/// The limits in `3.5-5.3`, `-3~3` or `<5`.
fn parse_limits(text: &str) -> Option<(Option<f64>, Option<f64>)> {
    let bound = |rest: &str| number(rest.trim_start_matches('='));
    if let Some(rest) = text.strip_prefix(['<', '≤', '＜']) {
        return Some((None, bound(rest)));
    }
    if let Some(rest) = text.strip_prefix(['>', '≥', '＞']) {
        return Some((bound(rest), None));
    }
    // Chinese laboratories write `3.5--5.3`.
    let text = if text.starts_with('-') { text.to_owned() } else { text.replace("--", "-") };
    let (at, dash) = text.match_indices(['-', '–', '—', '~', '～']).find(|(at, _)| *at > 0)?;
    let (low, high) = (number(&text[..at])?, number(&text[at + dash.len()..])?);
    (low <= high).then_some((Some(low), Some(high)))
}
