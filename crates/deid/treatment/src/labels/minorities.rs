//! Labels such as "other than Han", which are true of every minority.

/// The wider category of a value; `None` if it may be the majority in another spelling.
pub fn category(value: &str, majority: &str) -> Option<String> {
    let [own, other] = [value, majority].map(|text| text.trim().to_lowercase());
    let is_chinese = majority.contains(|c| ('\u{4e00}'..='\u{9fff}').contains(&c));
    match is_chinese {
        _ if own.contains(&other) || other.contains(&own) => None,
        true => Some(format!("{majority}{CHINESE_SUFFIX}")),
        false => Some(format!("{ENGLISH_PREFIX}{majority}")),
    }
}

/// Whether a label is the wider category of a value.
pub fn covers(label: &str, value: &str) -> bool {
    excluded_by(label).is_some_and(|majority| category(value, majority).is_some())
}

/// The majority that such a label names.
pub fn excluded_by(label: &str) -> Option<&str> {
    label.strip_prefix(ENGLISH_PREFIX).or_else(|| label.strip_suffix(CHINESE_SUFFIX))
}

const ENGLISH_PREFIX: &str = "other than ";
const CHINESE_SUFFIX: &str = "以外";
