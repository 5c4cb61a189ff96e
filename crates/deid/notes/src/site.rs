//! Site rules: an allow-list, local identifier patterns and misspelt names.

use std::ops::Range;

use aho_corasick::AhoCorasick;
use medveil_errors::{Coded, Message, phrase};
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};
use regex::bytes::{Regex, RegexBuilder};

use crate::{Finding, Known, Layer, Reason};

/// The rules in a site's list: `keep: WORDS`, `pattern: REGEX` and `misspellings: yes`.
///
/// ```
/// use medveil_notes::{Cleaner, Known, SiteRules, Tags};
///
/// let (rules, errors) = SiteRules::parse(r"pattern: Q\d{2}x");
/// assert!(errors.is_empty());
/// let mut out = String::new();
/// Cleaner::default().clean("see Q17x", &[&Known::new([]).with_rules(rules)], &Tags, &mut out);
/// assert_eq!(out, "see [unique-id]");
/// ```
#[derive(Default)]
pub struct SiteRules {
    keep: Option<AhoCorasick>,
    patterns: Vec<Regex>,
    finds_misspellings: bool,
}

/// An invalid rule.
#[derive(Clone, Debug, thiserror::Error, Coded)]
#[error("line {line}: {reason}")]
#[coded("notes.site_rule", "第 {line} 行：{reason}")]
pub struct SiteRuleError {
    line: usize,
    reason: Message,
}

#[derive(Clone, Copy)]
enum Keyword {
    Keep,
    Pattern,
    Misspellings,
}

impl SiteRules {
    /// Whether a line is a rule.
    pub fn is_rule(line: &str) -> bool {
        split(line).is_some()
    }

    /// The valid rules of a list, and the errors of the others.
    pub fn parse(list: &str) -> (SiteRules, Vec<SiteRuleError>) {
        let (mut rules, mut words, mut errors) = (SiteRules::default(), Vec::new(), Vec::new());
        for (line, text) in (1..).zip(list.lines().flat_map(|line| line.split('\r'))) {
            let mut fail = |reason| errors.push(SiteRuleError { line, reason });
            match split(text) {
                None => {}
                Some((Keyword::Keep, value)) => {
                    words.extend(value.split([',', '，', '、', ';', '；', '\t']).map(str::trim));
                }
                Some((Keyword::Pattern, _)) if rules.patterns.len() == 100 => {
                    fail(phrase!(
                        "a list may have at most 100 patterns",
                        "清单最多只能有 100 条格式"
                    ));
                }
                Some((Keyword::Pattern, value)) => {
                    match RegexBuilder::new(value).unicode(false).size_limit(1 << 18).build() {
                        Ok(pattern) if pattern.is_match(b"") => {
                            fail(phrase!("the pattern matches empty text", "该格式会匹配空文本"))
                        }
                        Ok(pattern) => rules.patterns.push(pattern),
                        Err(_) => fail(phrase!(
                            "invalid or oversized regular expression",
                            "正则表达式无效或过大",
                        )),
                    }
                }
                Some((Keyword::Misspellings, value)) => match &*value.to_ascii_lowercase() {
                    "yes" | "true" | "是" => rules.finds_misspellings = true,
                    "no" | "false" | "否" => {}
                    _ => fail(phrase!(
                        "`misspellings` must be `yes` or `no`",
                        "`错别字` 须为 `是` 或 `否`",
                    )),
                },
            }
        }
        words.retain(|word| !word.is_empty());
        if !words.is_empty() {
            rules.keep = AhoCorasick::builder().ascii_case_insensitive(true).build(words).ok();
        }
        (rules, errors)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.keep.is_none() && self.patterns.is_empty() && !self.finds_misspellings
    }

    /// Adds this site's findings to `found`, and moves those within its words to `terms`.
    pub(crate) fn apply(
        &self,
        text: &str,
        known: &[&Known],
        found: &mut Vec<Finding>,
        terms: &mut Vec<Finding>,
    ) {
        if self.finds_misspellings {
            found.extend(known.iter().flat_map(|known| known.names.find(text)));
        }
        let kept = self.kept_ranges(text);
        let is_kept = |finding: &mut Finding| {
            let at = kept.partition_point(|range| range.end < finding.end);
            kept.get(at).is_some_and(|range| range.start <= finding.start)
                && !matches!(finding.reason, Reason::Known | Reason::CheckDigit)
        };
        let spared = found.extract_if(.., is_kept).filter(|found| found.layer() != Layer::Record);
        terms.extend(spared.map(|finding| Finding { reason: Reason::MedicalTerm, ..finding }));
        for groups in self.patterns.iter().flat_map(|regex| regex.captures_iter(text.as_bytes())) {
            let Some(hit) = groups.name("id").or(groups.get(0)).filter(|hit| !hit.is_empty())
            else {
                continue;
            };
            let (start, end) =
                (text.floor_char_boundary(hit.start()), text.ceil_char_boundary(hit.end()));
            found.push(Finding { kind: Kind::UniqueId, start, end, reason: Reason::Form });
        }
    }

    /// The words to keep, in order and apart. A title makes a person of any word.
    fn kept_ranges(&self, text: &str) -> Vec<Range<usize>> {
        let is_letter = |c: char| c.is_alphanumeric() && !is_han(c);
        let is_cut =
            |at: usize| text[..at].ends_with(is_letter) && text[at..].starts_with(is_letter);
        let is_titled = |range: &Range<usize>| {
            let near = text.floor_char_boundary(range.start.saturating_sub(16));
            let before = text[near..range.start].trim_end_matches([' ', '.']);
            let mut titles = crate::known::TITLES.iter().chain(&name::TITLES);
            before.rsplit(|c| !is_letter(c)).next().is_some_and(name::is_title)
                || titles.any(|title| text[range.end..].starts_with(title))
        };
        let hits = self.keep.iter().flat_map(|words| words.find_overlapping_iter(text));
        let mut ranges: Vec<_> = hits.map(|hit| hit.range()).collect();
        ranges.retain(|range| !is_cut(range.start) && !is_cut(range.end) && !is_titled(range));
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, last| {
            let touches = text.get(last.end..next.start).is_none_or(|gap| matches!(gap, "" | " "));
            last.end = if touches { last.end.max(next.end) } else { last.end };
            touches
        });
        ranges
    }
}

fn split(line: &str) -> Option<(Keyword, &str)> {
    let line = line.trim();
    // Spreadsheets quote a line that has a comma.
    let unquoted = line.strip_prefix('"').and_then(|line| line.strip_suffix('"'));
    let (keyword, value) = unquoted.unwrap_or(line).split_once([':', '：'])?;
    let keyword = match &*keyword.trim().to_ascii_lowercase() {
        "keep" | "保留" => Keyword::Keep,
        "pattern" | "格式" => Keyword::Pattern,
        "misspellings" | "错别字" => Keyword::Misspellings,
        _ => return None,
    };
    Some((keyword, value.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cleaner, Tags};

    fn clean(rules: &str, patient: &str, text: &str) -> String {
        let site = Known::new([]).with_rules(SiteRules::parse(rules).0);
        let (record, mut out) = (Known::new([(Kind::PersonName, patient)]), String::new());
        Cleaner::default().clean(text, &[&record, &site], &Tags, &mut out);
        out
    }

    #[test]
    fn a_kept_word_stays_unless_it_has_a_title_or_names_the_patient() {
        let (rules, text) = ("Keep: maria novak, 安宁", "Discussed with Maria Novak today.");
        assert!(!clean("", "", text).contains("Novak"));
        assert_eq!(clean(rules, "", text), text);
        assert!(!clean(rules, "Eva Novak", text).contains("Novak"));
        assert!(!clean(rules, "", "Seen by Dr. Maria Novak today.").contains("Novak"));
    }

    #[test]
    fn a_pattern_removes_its_match_or_the_group_named_id() {
        assert_eq!(clean(r"pattern: rack (?<id>\d\d)", "", "in rack 17"), "in rack [unique-id]");
        assert!(!clean(r"格式：冻\d{2}", "", "标本冻17已送").contains("17"));
    }

    #[test]
    fn misspelt_names_are_found_only_on_request() {
        let text = "The plan suits qiullfeather well.";
        assert_eq!(clean("", "Io Quillfeather", text), text);
        let cleaned = clean("misspellings: yes", "Io Quillfeather", text);
        assert_eq!(cleaned, "The plan suits [person-name] well.");
    }

    #[test]
    fn invalid_rules_are_reported_by_line() {
        let (_, errors) = SiteRules::parse("Ann\r\npattern: (\npattern: a*\nmisspellings: 3");
        assert!(errors.iter().map(|error| error.line).eq([2, 3, 4]));
    }
}
