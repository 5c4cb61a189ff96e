//! Rewrites the paths of a configuration, where they would mean something else in a plan.

/// The path of a resource in a Bundle.
pub(super) const ENTRY: &str = "Bundle.entry";

/// Corrects a misspelt element in the sample configuration from which many others start. In the
/// other tool, the rule has no effect.
pub(super) fn corrected(path: String, number: usize, notes: &mut Vec<String>) -> String {
    const MISSPELT: (&str, &str) = ("notAvaliable", "notAvailable");
    if !path.contains(MISSPELT.0) {
        return path;
    }
    notes.push(format!(
        "rule {number}: `{}` is not a FHIR R4 element and is read as `{}`; that tool ignores the \
         rule",
        MISSPELT.0, MISSPELT.1
    ));
    path.replace(MISSPELT.0, MISSPELT.1)
}

/// Limits a rule to the type with which its path begins. In the other tool, all alternatives of the
/// path start at that type, so an alternative with another type has no effect. Here, it does have
/// an effect if the rule removes data, because its author meant that.
pub(super) fn of_one_type(
    path: &str,
    removes: bool,
    number: usize,
    notes: &mut Vec<String>,
) -> String {
    let first_word =
        |text: &str| -> String { text.chars().take_while(char::is_ascii_alphanumeric).collect() };
    let is_type = |word: &str| word.starts_with(|c: char| c.is_ascii_uppercase());
    let (path, ty) = (path.trim(), first_word(path.trim()));
    if !is_type(&ty) || matches!(ty.as_str(), "Resource" | "DomainResource") {
        return path.to_owned();
    }
    let mut kept = Vec::new();
    for alternative in alternatives(path) {
        let word = first_word(alternative);
        if word == ty || alternative.starts_with('(') {
            kept.push(alternative.to_owned());
        } else if is_type(&word) && removes {
            notes.push(format!(
                "rule {number}: `{alternative}` is also removed; that tool applies the rule only \
                 to {ty}"
            ));
            kept.push(alternative.to_owned());
        } else if is_type(&word) {
            notes.push(format!(
                "rule {number}: `{alternative}` is ignored, as in that tool: the rule applies \
                 only to {ty}, where its path starts"
            ));
        } else {
            kept.push(format!("{ty}.{alternative}"));
        }
    }
    kept.join(" | ")
}

/// Splits a path at each `|` outside of quotes and parentheses.
fn alternatives(path: &str) -> Vec<&str> {
    let (mut parts, mut from, mut depth, mut quote) = (Vec::new(), 0, 0usize, None);
    for (at, c) in path.char_indices() {
        match (quote, c) {
            (Some(open), _) => quote = quote.filter(|_| c != open),
            (None, '\'' | '"') => quote = Some(c),
            (None, '(') => depth += 1,
            (None, ')') => depth = depth.saturating_sub(1),
            (None, '|') if depth == 0 => {
                parts.push(path[from..at].trim());
                from = at + 1;
            }
            _ => {}
        }
    }
    parts.push(path[from..].trim());
    parts
}
