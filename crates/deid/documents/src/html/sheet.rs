//! The rules of a page's style sheets, and the elements that they select.
//!
//! Selectors may have names, classes, ids, attributes and ancestors. Those with a pseudo-class or a
//! sibling are ignored, as are rules for print.

use std::collections::BTreeMap;

/// An element, as selectors see it.
#[derive(Default)]
pub(super) struct Element {
    pub(super) name: String,
    /// Its name, and each `.class`, `#id`, `[attribute]` and `[attribute=value]`.
    pub(super) marks: Vec<String>,
}

#[derive(Default)]
pub(super) struct StyleSheet {
    /// By the last mark of their selectors.
    rules: BTreeMap<String, Vec<Rule>>,
    count: usize,
}

struct Rule {
    /// The marks of each ancestor, and last those of the element.
    steps: Vec<Vec<String>>,
    /// Its numbers of ids, classes and names, and its place in the sheets.
    rank: [usize; 4],
    declarations: String,
}

impl Element {
    /// Whether it has all marks of one step of a selector.
    fn matches(&self, step: &[String]) -> bool {
        step.iter().all(|mark| mark == "*" || self.marks.contains(mark))
    }
}

impl StyleSheet {
    pub(super) fn add(&mut self, sheet: &str) {
        let sheet = without_comments(sheet);
        let mut is_for_print = false;
        for block in sheet.split('}') {
            let Some((before, declarations)) = block.rsplit_once('{') else {
                is_for_print = false;
                continue;
            };
            let (condition, selectors) = before.rsplit_once('{').unwrap_or(("", before));
            is_for_print |= condition.contains("print") && !condition.contains("screen");
            if is_for_print || declarations.len() > MAX_DECLARATIONS {
                continue;
            }
            // A statement such as `@import` may precede the selectors.
            for selector in selectors.rsplit(';').next().unwrap_or_default().split(',') {
                self.add_rule(selector, declarations);
            }
        }
    }

    /// The declarations for an element, the weakest first. `ancestors` begin with the root.
    pub(super) fn declarations<'a>(
        &self,
        element: &Element,
        ancestors: impl Iterator<Item = &'a Element> + Clone,
    ) -> Vec<&str> {
        let applies = |rule: &&Rule| {
            let Some((last, outer)) = rule.steps.split_last() else { return false };
            let mut ancestors = ancestors.clone();
            element.matches(last)
                && outer.iter().all(|step| ancestors.any(|ancestor| ancestor.matches(step)))
        };
        let marks = element.marks.iter().map(String::as_str).chain(["*"]);
        let candidates = marks.filter_map(|mark| self.rules.get(mark)).flatten();
        let mut rules: Vec<&Rule> = candidates.take(MAX_CANDIDATES).filter(applies).collect();
        rules.sort_by_key(|rule| rule.rank);
        rules.into_iter().map(|rule| rule.declarations.as_str()).collect()
    }

    fn add_rule(&mut self, selector: &str, declarations: &str) {
        if selector.contains([':', '+', '~', '@']) || self.count == MAX_RULES {
            return;
        }
        let steps: Vec<_> = selector.replace('>', " ").split_whitespace().map(marks).collect();
        let Some(key) = steps.last().and_then(|step| step.last()).cloned() else { return };
        let all = || steps.iter().flatten();
        let rank = [
            all().filter(|mark| mark.starts_with('#')).count(),
            all().filter(|mark| mark.starts_with(['.', '['])).count(),
            all().filter(|mark| mark.starts_with(char::is_alphabetic)).count(),
            self.count,
        ];
        self.count += 1;
        let rule = Rule { steps, rank, declarations: declarations.to_owned() };
        self.rules.entry(key).or_default().push(rule);
    }
}

/// Splits `p.note#first` into its marks.
fn marks(step: &str) -> Vec<String> {
    let mut marks = Vec::<String>::new();
    for c in step.chars().filter(|c| !matches!(c, '"' | '\'')).flat_map(char::to_lowercase) {
        match marks.last_mut() {
            Some(mark) if !matches!(c, '.' | '#' | '[') => mark.push(c),
            _ => marks.push(c.to_string()),
        }
    }
    marks
}

/// Word also wraps its sheets in the comment marks of HTML.
fn without_comments(sheet: &str) -> String {
    let mut parts = sheet.split("/*");
    let first = parts.next().unwrap_or_default();
    let rest = parts.filter_map(|part| Some(part.split_once("*/")?.1));
    let text: String = [first].into_iter().chain(rest).collect();
    ["<!--", "-->", "<![CDATA[", "]]>"].iter().fold(text, |text, mark| text.replace(mark, " "))
}

/// These bound the memory, and the work for each element.
const MAX_RULES: usize = 20_000;
const MAX_CANDIDATES: usize = 256;
const MAX_DECLARATIONS: usize = 2048;
