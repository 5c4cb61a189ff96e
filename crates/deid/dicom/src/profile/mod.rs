//! The Basic Application Level Confidentiality Profile (DICOM PS3.15, Annex E) as data.

use std::sync::LazyLock;

use dicom_core::Tag;
use foldhash::{HashMap, HashMapExt};
use medveil_deid_core::kind::Kind;

/// The rules of the profile and its options for one attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attribute {
    /// The profile's action: X, Z, D, U, K or several of them.
    pub basic: &'static str,
    /// The options that apply to the attribute, one letter each. The head of the file explains the
    /// letters.
    pub options: &'static str,
    /// The kind by which a plan's rules match it.
    pub kind: Option<Kind>,
    pub keyword: &'static str,
}

/// A private attribute that is known to be safe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Safe {
    pub group: u16,
    /// The element in its block.
    pub element: u8,
    /// The creator that reserved the block.
    pub creator: &'static str,
}

static ATTRIBUTES: LazyLock<HashMap<Tag, Attribute>> = LazyLock::new(|| {
    let mut all = HashMap::new();
    all.extend(lines(include_str!("attributes.txt")).filter_map(attribute));
    all
});

static SAFE: LazyLock<Vec<Safe>> =
    LazyLock::new(|| lines(include_str!("private.txt")).filter_map(safe).collect());

/// The entry of the profile's table for an attribute; `None` if the table has none.
pub fn attribute_of(tag: Tag) -> Option<&'static Attribute> {
    let tag = match tag {
        // Overlays repeat in sixteen groups.
        Tag(group @ 0x6000..=0x60ff, element) if group % 2 == 0 => Tag(0x6000, element),
        other => other,
    };
    ATTRIBUTES.get(&tag)
}

/// All attributes of the table.
pub fn attributes() -> impl Iterator<Item = (Tag, &'static Attribute)> {
    ATTRIBUTES.iter().map(|(tag, attribute)| (*tag, attribute))
}

/// The private attributes that the standard lists as safe.
pub fn safe_private() -> &'static [Safe] {
    &SAFE
}

/// The lines of a table that are no comments.
pub(crate) fn lines(text: &'static str) -> impl Iterator<Item = &'static str> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn attribute(line: &'static str) -> Option<(Tag, Attribute)> {
    let mut words = line.split(' ');
    let tag = words.next()?.replace('X', "0");
    let tag = u32::from_str_radix(&tag, 16).ok()?;
    let [basic, options, kind, keyword] =
        [words.next()?, words.next()?, words.next()?, words.next()?];
    let found = Attribute {
        basic,
        options: options.trim_matches('-'),
        kind: Kind::from_name(kind),
        keyword,
    };
    Some((Tag((tag >> 16) as u16, tag as u16), found))
}

fn safe(line: &'static str) -> Option<Safe> {
    let (place, rest) = line.split_once(' ')?;
    let (_, creator) = rest.split_once(' ')?;
    let place = u32::from_str_radix(place, 16).ok()?;
    Some(Safe { group: (place >> 8) as u16, element: place as u8, creator })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::place;

    #[test]
    fn every_line_is_an_attribute_of_the_standard_with_a_known_kind() {
        let text = lines(include_str!("attributes.txt"));
        let mut known = 0;
        for line in text {
            let (tag, found) = attribute(line).unwrap_or_else(|| panic!("{line}"));
            assert!(
                found.basic.split('/').all(|code| ["X", "Z", "D", "U", "U*", "K"].contains(&code)),
                "{line}"
            );
            assert!(found.options.chars().all(|letter| "uvVipPfmdsg".contains(letter)), "{line}");
            let kind = line.split(' ').nth(3).unwrap_or_default();
            assert_eq!(found.kind.map_or("-", Kind::name), kind, "{line}");
            // The dictionary belongs to another edition than the table, and lacks the newest
            // attributes.
            let name = place::name(tag);
            assert!(name == found.keyword || name.starts_with('('), "{line}: {name}");
            known += usize::from(!name.starts_with('('));
        }
        assert!(known > 600, "{known}");
        assert_eq!(lines(include_str!("private.txt")).count(), SAFE.len());
    }
}
