//! Finds the id in a reference, so that links survive.
//!
//! `Patient/123`, `urn:uuid:...`, `http://server/fhir/Patient/123/_history/2` and a Bundle's
//! `fullUrl` name a resource by its id. A rule that replaces ids replaces only the id in them, by
//! the same function as in `Resource.id`. So a reference still leads to its resource.

use crate::model::Model;
use crate::pattern::has_only_id_characters;

/// The kinds of references and their parts (FHIR R4, 2.3.0.1 and 3.1.0.1.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reference<'a> {
    /// `#`: the resource that contains this one, without an id.
    Container,
    /// `Patient?identifier=...`: a search, whose parameters may be anything.
    Search,
    /// `Patient`: a type, without a single resource.
    Type,
    /// A resource by its id.
    Id {
        /// The text before the id.
        before: &'a str,
        id: &'a str,
        /// The text after the id, such as a version.
        after: &'a str,
        /// The type, if the reference names it.
        ty: Option<&'a str>,
    },
    /// Any other reference: all of it is an identifier.
    Opaque,
}

/// A search instead of a reference or URL: `Patient?identifier=system|value` (FHIR R4, 3.1.0.8.1),
/// or its parameters alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Search<'a> {
    path: &'a str,
    parameters: &'a str,
}

/// A piece of a [`Search`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Piece<'a> {
    /// Text that stays.
    Plain(&'a str),
    /// The value that is searched for, as it is written. It may identify a person.
    Value(&'a str),
}

/// Parameters that describe the answer and not the person (FHIR R4, 3.1.1.5).
const ABOUT_THE_ANSWER: [&str; 8] =
    ["_count", "_elements", "_format", "_include", "_revinclude", "_sort", "_summary", "_total"];

impl<'a> Search<'a> {
    /// Parses a search; `None` if the text is not one.
    pub(super) fn parse(text: &'a str) -> Option<Search<'a>> {
        let (path, parameters) = match text.split_once('?') {
            Some((path, parameters)) => (path, parameters),
            None => ("", text),
        };
        parameters.contains('=').then_some(Search { path, parameters })
    }

    /// The text before the parameters.
    pub(super) fn path(self) -> &'a str {
        self.path
    }

    /// The parameters, in pieces. A parameter without a valid name is a value as a whole.
    pub(super) fn pieces(self) -> Vec<Piece<'a>> {
        let mut pieces = Vec::new();
        for (at, parameter) in self.parameters.split('&').enumerate() {
            if at > 0 {
                pieces.push(Piece::Plain("&"));
            }
            let is_name = |name: &str| {
                name.bytes()
                    .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b':' | b'.'))
            };
            let Some((name, values)) = parameter.split_once('=').filter(|(name, _)| is_name(name))
            else {
                pieces.push(Piece::Value(parameter));
                continue;
            };
            pieces.extend([Piece::Plain(name), Piece::Plain("=")]);
            if ABOUT_THE_ANSWER.contains(&name) {
                pieces.push(Piece::Plain(values));
                continue;
            }
            for (at, value) in values.split(',').enumerate() {
                if at > 0 {
                    pieces.push(Piece::Plain(","));
                }
                let (system, value) = value.split_at(after_system(value));
                pieces.extend([Piece::Plain(system), Piece::Value(value)]);
            }
        }
        pieces.retain(|piece| !matches!(piece, Piece::Plain("") | Piece::Value("")));
        pieces
    }

    /// The identifier for which the search finds one patient, as `system|value`.
    pub(super) fn patient_identifier(self) -> Option<String> {
        if self.path.rsplit('/').next() != Some("Patient") {
            return None;
        }
        let value =
            self.parameters.split('&').find_map(|parameter| match parameter.split_once('=')? {
                ("identifier" | "_id", value) => Some(decoded(value)),
                _ => None,
            });
        value.filter(|value| !value.ends_with('|') && !value.is_empty())
    }
}

/// The segments of a request's path, from the first one that belongs to FHIR. Types and words of
/// the protocol stay. Any other segment may be an id.
pub(super) fn segments(path: &str) -> Vec<Piece<'_>> {
    let is_type = |word: &str| Model::r4().find_resource(word).is_some();
    let is_word = |word: &str| {
        matches!(word, "_history" | "_search" | "metadata")
            || word
                .strip_prefix('$')
                .is_some_and(|name| name.bytes().all(|b| b.is_ascii_lowercase() || b == b'-'))
    };
    let all: Vec<&str> = path.split('/').collect();
    let known = all.iter().position(|word| is_type(word) || is_word(word));
    // The segments before it name the server and its folders.
    let from = known.unwrap_or(all.len() - 1);
    let piece =
        |word| if is_type(word) || is_word(word) { Piece::Plain(word) } else { Piece::Value(word) };
    all[from..].iter().copied().map(piece).collect()
}

/// The start of the value after `system|`. The bar may be written `%7C`.
fn after_system(text: &str) -> usize {
    let bar = text.rfind('|').map(|at| at + 1);
    let encoded = text.to_ascii_uppercase().rfind("%7C").map(|at| at + 3);
    bar.max(encoded).unwrap_or(0)
}

/// Decodes the percent signs of a URL (RFC 3986, 2.1). Returns the text unchanged if the result is
/// not UTF-8.
pub(super) fn decoded(text: &str) -> String {
    let bytes = text.as_bytes();
    let (mut out, mut at) = (Vec::with_capacity(bytes.len()), 0);
    while let Some(byte) = bytes.get(at) {
        let digits = text.get(at + 1..at + 3).filter(|_| *byte == b'%');
        let code = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        out.push(code.unwrap_or(*byte));
        at += if code.is_some() { 3 } else { 1 };
    }
    String::from_utf8(out).unwrap_or_else(|_| text.to_owned())
}

/// Writes a text as part of a URL's parameter.
pub(super) fn encoded(text: &str, out: &mut String) {
    for byte in text.bytes() {
        match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' | b':' => {
                out.push(char::from(byte))
            }
            _ => out.push_str(&format!("%{byte:02X}")),
        }
    }
}

impl<'a> Reference<'a> {
    /// Parses a reference.
    pub fn parse(text: &'a str) -> Reference<'a> {
        match Reference::plain(text) {
            Some(plain) => plain,
            None => Reference::parse_any(text),
        }
    }

    /// Parses `Type/id`, the most common form: one slash and no character with another meaning.
    #[inline]
    fn plain(text: &'a str) -> Option<Reference<'a>> {
        let slash = text.bytes().position(|b| !b.is_ascii_alphabetic())?;
        let (before, id) = text.split_at_checked(slash + 1)?;
        if !before.ends_with('/') || id.is_empty() || !has_only_id_characters(id) {
            return None;
        }
        let ty = &before[..slash];
        Model::r4().find_resource(ty)?;
        Some(Reference::Id { before, id, after: "", ty: Some(ty) })
    }

    fn parse_any(text: &'a str) -> Reference<'a> {
        let is_type = |word: &str| Model::r4().find_resource(word).is_some();
        if let Some(id) = text.strip_prefix('#') {
            // Ids of contained resources are replaced like all others, so references to them must
            // follow. The id may also be a patient's.
            return match id {
                "" => Reference::Container,
                id => Reference::Id { before: "#", id, after: "", ty: None },
            };
        }
        if text.contains('?') {
            return Reference::Search;
        }
        if !text.contains('/') && is_type(text) {
            return Reference::Type;
        }
        for prefix in ["urn:uuid:", "urn:oid:"] {
            if let Some(id) = text.strip_prefix(prefix).filter(|id| !id.is_empty()) {
                return Reference::Id { before: prefix, id, after: "", ty: None };
            }
        }
        // Looking for single bytes recognises a plain reference, and is much cheaper than a search
        // for a word.
        let version = match memchr::memrchr(b'_', text.as_bytes()) {
            Some(_) => text.rfind("/_history/"),
            None => None,
        };
        let version =
            version.or_else(|| memchr::memrchr(b'#', text.as_bytes())).unwrap_or(text.len());
        let (path, after) = text.split_at(version);
        let mut segments = path.rsplit('/');
        match (segments.next(), segments.next()) {
            (Some(id), Some(ty)) if !id.is_empty() && is_type(ty) => {
                Reference::Id { before: &path[..path.len() - id.len()], id, after, ty: Some(ty) }
            }
            _ => Reference::Opaque,
        }
    }

    /// Whether the reference can lead to a patient.
    #[inline]
    pub(super) fn may_be_patient(text: &str) -> bool {
        match Reference::parse(text) {
            Reference::Id { before, ty, .. } => {
                before != "#" && matches!(ty, None | Some("Patient"))
            }
            Reference::Search => Search::parse(text).and_then(Search::patient_identifier).is_some(),
            Reference::Container | Reference::Type => false,
            // A URL that belongs to no entry leads to nobody.
            Reference::Opaque => text.contains(':'),
        }
    }

    /// The patient's id, if the reference can name a patient.
    pub fn patient(text: &'a str) -> Option<&'a str> {
        match Reference::parse(text) {
            // The id of a contained resource is valid only within its record, so it does not name a
            // patient of the study.
            Reference::Id { before, id, ty: None | Some("Patient"), .. } if before != "#" => {
                Some(id)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_found_in_every_form_of_reference() {
        for (text, before, id, after) in [
            ("Patient/123", "Patient/", "123", ""),
            ("urn:uuid:ab54e775-4c94", "urn:uuid:", "ab54e775-4c94", ""),
            ("#p1", "#", "p1", ""),
            ("http://example.org/fhir/Patient/123", "http://example.org/fhir/Patient/", "123", ""),
            ("Patient/123/_history/2", "Patient/", "123", "/_history/2"),
            (
                "https://h/r4/Observation/a.b-c/_history/9",
                "https://h/r4/Observation/",
                "a.b-c",
                "/_history/9",
            ),
        ] {
            let Reference::Id { before: b, id: i, after: a, .. } = Reference::parse(text) else {
                panic!("{text}")
            };
            assert_eq!((b, i, a), (before, id, after), "{text}");
        }
    }

    #[test]
    fn the_short_way_gives_what_the_long_one_does() {
        for text in [
            "Patient/1",
            "Patient/a.b-C",
            "Patient/",
            "Zhang/1",
            "Patient/1/2",
            "Patient/1#x",
            "Patient/张",
            "P张/1",
            "/1",
            "Patient",
        ] {
            if let Some(plain) = Reference::plain(text) {
                assert_eq!(plain, Reference::parse_any(text), "{text}");
            }
        }
        assert!(Reference::plain("Patient/a.b-C").is_some());
    }

    #[test]
    fn other_forms_are_told_apart() {
        for (text, expected) in [
            ("#", Reference::Container),
            ("Patient?identifier=s|1", Reference::Search),
            ("Patient", Reference::Type),
            ("123", Reference::Opaque),
            ("Patient/", Reference::Opaque),
            ("Person of interest/7", Reference::Opaque),
            ("", Reference::Opaque),
        ] {
            assert_eq!(Reference::parse(text), expected, "{text}");
        }
        assert_eq!(Reference::patient("Patient/7/_history/1"), Some("7"));
        assert_eq!(Reference::patient("urn:uuid:7"), Some("7"));
        assert_eq!(Reference::patient("Group/7"), None);
        assert_eq!(Reference::patient("#p"), None);
    }
    #[test]
    fn a_search_is_taken_apart_into_what_stays_and_what_identifies() {
        let values = |text| {
            let pieces = Search::parse(text).unwrap().pieces();
            pieces
                .into_iter()
                .map(|piece| match piece {
                    Piece::Plain(text) => text.to_owned(),
                    Piece::Value(text) => format!("<{text}>"),
                })
                .collect::<String>()
        };
        for (text, expected) in [
            ("Patient?identifier=http://h/mrn|44", "identifier=http://h/mrn|<44>"),
            ("Patient?identifier=http%3A%2F%2Fh%7c44", "identifier=http%3A%2F%2Fh%7c<44>"),
            (
                "https://h/fhir/Patient?identifier=44,s|45&_count=1",
                "identifier=<44>,s|<45>&_count=1",
            ),
            ("identifier=s|44", "identifier=s|<44>"),
            ("identifier:of-type=t|MR|44", "identifier:of-type=t|MR|<44>"),
            ("name=Li&Zhang Wei", "name=<Li>&<Zhang Wei>"),
            ("Patient?identifier=s|", "identifier=s|"),
        ] {
            assert_eq!(values(text), expected, "{text}");
        }
        assert!(Search::parse("Patient/1").is_none());
        let path = |text| -> String {
            let pieces = segments(text).into_iter();
            pieces
                .map(|piece| match piece {
                    Piece::Plain(word) => format!("/{word}"),
                    Piece::Value(id) => format!("/<{id}>"),
                })
                .collect()
        };
        assert_eq!(path("https://h/fhir/Patient/7/$everything"), "/Patient/<7>/$everything");
        assert_eq!(path("Patient/7/_history"), "/Patient/<7>/_history");
        assert_eq!(path("Zhang"), "/<Zhang>");
        assert_eq!(path("https://h/Zhang"), "/<Zhang>");
        let patient = |text| Search::parse(text).and_then(Search::patient_identifier);
        assert_eq!(patient("Patient?identifier=s%7C44").as_deref(), Some("s|44"));
        assert_eq!(patient("Group?identifier=s|44"), None);
        assert_eq!(patient("Patient?birthdate=1980"), None);
    }

    #[test]
    fn parts_of_a_url_are_read_and_written() {
        assert_eq!(decoded("a%20%E5%BC%A0%"), "a 张%");
        assert_eq!(decoded("%FF"), "%FF");
        let mut out = String::new();
        encoded("a b&张", &mut out);
        assert_eq!(out, "a%20b%26%E5%BC%A0");
    }
}
