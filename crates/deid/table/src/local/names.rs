//! What a header says about a column's place in a list of diagnoses or procedures.

const RANK: &[&str] = &[
    "rank",
    "seq",
    "sequence",
    "num",
    "no",
    "nbr",
    "number",
    "line",
    "order",
    "position",
    "priority",
    "序号",
    "顺序",
    "顺序号",
    "次序",
    "排序",
    "xh",
];
const COUNT_BEFORE: &[&str] = &["n", "num", "number", "numberof", "count"];
const COUNT_AFTER: &[&str] = &["count", "cnt", "数", "个数", "数量"];
const PRINCIPAL: &[&str] = &["principal", "primary", "main", "主"];
const COUNTED: &[&str] = &["diagnoses", "diagnosis", "diag", "dx", "诊断"];

/// The header in lower case, without separators.
pub(crate) fn folded(name: &str) -> String {
    name.to_lowercase().replace(['_', ' ', '-', '.'], "")
}

/// Whether the column may number the entries of a visit.
pub(super) fn is_rank(name: &str) -> bool {
    let name = folded(name);
    RANK.iter().any(|word| name.ends_with(word))
}

/// Whether the column may mark the principal entry.
pub(super) fn is_type(name: &str) -> bool {
    has(name, PRINCIPAL)
        || has(name, &["type", "class", "category", "flag", "类型", "类别", "标志"])
}

/// Whether this cell of such a column marks it.
pub(super) fn marks_principal(name: &str, value: &str) -> bool {
    let value = folded(value);
    value == "p"
        || PRINCIPAL.iter().any(|word| value.starts_with(word))
        || value.ends_with("主要诊断")
        || has(name, PRINCIPAL) && ["1", "y", "yes", "true", "是"].contains(&&*value)
}

/// Whether the column has a provisional diagnosis, made before or at admission.
pub(super) fn is_provisional(name: &str) -> bool {
    has(name, &["adm", "入院", "门诊", "门(急)", "门（急）", "ryzd", "mzzd", "c01c", "c02n"])
}

pub(crate) fn has(name: &str, words: &[&str]) -> bool {
    let name = folded(name);
    words.iter().any(|word| name.contains(word))
}

/// Whether the column counts the diagnoses of a visit.
pub(crate) fn is_count(name: &str) -> bool {
    let name = folded(name);
    COUNTED.iter().any(|word| {
        name.strip_suffix(word).is_some_and(|rest| COUNT_BEFORE.contains(&rest))
            || name.strip_prefix(word).is_some_and(|rest| COUNT_AFTER.contains(&rest))
    })
}

/// Splits a header such as `diag_2` into its last number and the rest.
fn numbered(name: &str) -> Option<(u32, String)> {
    let name = folded(name).replace("icd9", "icd").replace("icd10", "icd").replace("icd11", "icd");
    let (head, after) = name.split_at(name.rfind(|c: char| c.is_ascii_digit())? + 1);
    let before = head.trim_end_matches(|c: char| c.is_ascii_digit());
    Some((head[before.len()..].parse().ok()?, [before, after].concat()))
}

/// The number that `diag_2` and `poa_02` share.
pub(super) fn number(name: &str) -> Option<u32> {
    numbered(name).map(|(number, _)| number)
}

/// Whether two headers differ only in their number.
pub(crate) fn are_series(a: &str, b: &str) -> bool {
    numbered(a).zip(numbered(b)).is_some_and(|(a, b)| a.0 != b.0 && a.1 == b.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_versions_and_names_are_no_series() {
        assert!(are_series("ICD10_2", "ICD10_3") && are_series("C06x01C", "C06x02C"));
        assert!(!are_series("icd9_code", "icd10_code") && !are_series("C06x01C", "C07x01N"));
    }

    #[test]
    fn counts_are_told_from_codes() {
        assert!(["number_diagnoses", "NDX", "dx_count", "诊断个数"].into_iter().all(is_count));
        assert!(!["dx", "diagnosis_code", "num_medications"].into_iter().any(is_count));
    }
}
