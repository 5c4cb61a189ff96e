//! Separates tags from text in the XHTML of FHIR narratives.

use std::borrow::Cow;

use crate::Finding;

/// The text with spaces in the place of its tags, each byte where it was; `None` where it is no
/// XHTML.
pub(crate) fn hidden(text: &str) -> Option<String> {
    let inner = text.trim_start();
    if !(inner.starts_with("<div") || inner.starts_with("<?xml") || inner.starts_with("<html")) {
        return None;
    }
    let mut out = String::with_capacity(text.len());
    for (start, end) in tags(text) {
        out.push_str(&text[out.len()..start]);
        // A tag ends a word, and one of a block a line.
        let line = ["<br", "<p", "</p", "<tr", "</tr", "<li", "</div", "</h"];
        out.push(if line.iter().any(|tag| text[start..end].starts_with(tag)) { '\n' } else { ' ' });
        out.extend(std::iter::repeat_n(' ', end - start - 1));
    }
    out.push_str(&text[out.len()..]);
    Some(out)
}

/// XHTML with letters in the place of references (`&#24352;`), save those that XHTML needs. Any
/// other text as it is.
pub fn with_letters(text: &str) -> Cow<'_, str> {
    if memchr::memchr(b'&', text.as_bytes()).is_none() || hidden(text).is_none() {
        return Cow::Borrowed(text);
    }
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find('&') {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        let end = rest.bytes().take(12).position(|byte| byte == b';');
        match end.and_then(|end| Some((end, letter(&rest[1..end])?))) {
            Some((end, c)) => {
                out.push(c);
                rest = &rest[end + 1..];
            }
            None => {
                out.push('&');
                rest = &rest[1..];
            }
        }
    }
    out.push_str(rest);
    Cow::Owned(out)
}

/// The letter that a reference stands for.
fn letter(name: &str) -> Option<char> {
    if name == "nbsp" {
        return Some('\u{a0}');
    }
    let number = name.strip_prefix('#')?;
    let code = match number.strip_prefix(['x', 'X']) {
        Some(hex) => u32::from_str_radix(hex, 16),
        None => number.parse(),
    };
    char::from_u32(code.ok()?).filter(|c| !c.is_control() && !"<>&\"".contains(*c))
}

/// Cuts the markup tags out of findings: a name in two cells of a table becomes two findings.
pub(crate) fn outside(text: &str, found: Vec<Finding>) -> Vec<Finding> {
    let tags: Vec<(usize, usize)> = tags(text).collect();
    let mut out = Vec::with_capacity(found.len());
    for finding in found {
        let mut start = finding.start;
        let first = tags.partition_point(|(_, end)| *end <= finding.start);
        let inside = tags[first..].iter().take_while(|(from, _)| *from < finding.end);
        for (from, to) in inside.copied().chain([(finding.end, finding.end)]) {
            let piece = text.get(start..from).unwrap_or_default();
            if piece.chars().any(char::is_alphanumeric) {
                out.push(Finding { start, end: from, ..finding });
            }
            start = to;
        }
    }
    out
}

/// Where the tags stand. What is not closed, or says more than how something looks, is text: people
/// are named in titles, too.
fn tags(text: &str) -> impl Iterator<Item = (usize, usize)> + '_ {
    let mut at = 0;
    std::iter::from_fn(move || {
        loop {
            let start = at + text[at..].find('<')?;
            let end = start + text[start..].find('>')? + 1;
            at = start + 1;
            if is_plain(&text[start + 1..end - 1]) {
                at = end;
                return Some((start, end));
            }
        }
    })
}

/// Whether the attributes of a tag only say how something looks.
fn is_plain(tag: &str) -> bool {
    const LOOKS: [&str; 12] = [
        "xmlns",
        "class",
        "style",
        "colspan",
        "rowspan",
        "border",
        "cellpadding",
        "cellspacing",
        "width",
        "align",
        "valign",
        "lang",
    ];
    let name = tag.trim_start_matches('/').bytes().take_while(u8::is_ascii_alphanumeric).count();
    let rest = tag.trim_start_matches('/')[name..].trim_end_matches('/');
    // Every other piece between quotation marks is the name of an attribute.
    let names = rest.split('"').step_by(2).map(|name| name.trim().trim_end_matches('='));
    name > 0 && names.filter(|name| !name.is_empty()).all(|name| LOOKS.contains(&name))
}

#[cfg(test)]
mod tests {
    use medveil_identifiers::kind::Kind;

    use super::*;
    use crate::{Cleaner, Known, Tags};

    #[test]
    fn tags_stay_and_what_is_between_them_is_cleaned() {
        let text = r#"<div xmlns="http://www.w3.org/1999/xhtml"><td>Novak</td><td>Ann</td> ann@example.org</div>"#;
        let known = Known::new([(Kind::PersonName, "Ann Novak")]);
        let mut out = String::new();
        Cleaner::default().clean(text, &[&known], &Tags, &mut out);
        assert!(out.starts_with(r#"<div xmlns="http://www.w3.org/1999/xhtml"><td>["#), "{out}");
        assert!(
            !out.contains("Novak") && !out.contains("Ann") && out.ends_with(" [email]</div>"),
            "{out}"
        );
        assert_eq!(out.matches('<').count(), text.matches('<').count());
    }

    #[test]
    fn what_is_no_plain_tag_is_text() {
        assert_eq!(hidden("<div>Ann<br/>").as_deref(), Some("     Ann\n    "));
        assert_eq!(hidden("<div Ann").as_deref(), Some("<div Ann"));
        assert_eq!(hidden(r#"<div><img alt="Ann"/>"#).as_deref(), Some(r#"     <img alt="Ann"/>"#));
        assert_eq!(hidden("a < b"), None);
    }
}
