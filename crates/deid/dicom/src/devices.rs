//! Known devices that write the patient's name or number into the image, and where they do.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_textspot::Area;

use crate::element::representation;
use crate::facts::DataSet;
use crate::place::{PlaceError, tag};
use crate::profile::lines;

/// One kind of image.
pub(crate) struct Device {
    conditions: Vec<Condition>,
    pub areas: Vec<Area>,
}

/// A condition on an attribute.
struct Condition {
    tag: Tag,
    wanted: Wanted,
}

enum Wanted {
    Number(usize),
    /// The whole value.
    Whole(&'static [u8]),
    /// A part of the value.
    Part(&'static [u8]),
    /// The whole value, decoded from the character set of the file.
    Text(String),
}

static DEVICES: LazyLock<Vec<Device>> =
    LazyLock::new(|| lines(include_str!("profile/devices.txt")).filter_map(device).collect());

/// The areas into which the device of an image writes who the patient is. They may be larger than
/// the image.
pub(crate) fn areas(set: &DataSet<'_>) -> Vec<Area> {
    let fitting = DEVICES.iter().filter(|device| device.matches(set));
    fitting.flat_map(|device| device.areas.iter().cloned()).collect()
}

impl Device {
    /// Whether one of the areas begins beyond the edge of an image.
    pub fn lies_outside(&self, set: &DataSet<'_>) -> bool {
        let size = set.number(tags::COLUMNS).zip(set.number(tags::ROWS));
        size.is_some_and(|(width, height)| {
            self.areas.iter().any(|(columns, rows)| columns.start >= width || rows.start >= height)
        })
    }

    /// A mask of a plan: values by attribute, and areas as left, top, width and height.
    pub fn from_mask(
        when: &BTreeMap<String, String>,
        areas: &[[u16; 4]],
    ) -> Result<Device, PlaceError> {
        let condition = |(name, value): (&String, &String)| {
            let tag = tag(name).ok_or_else(|| PlaceError(name.clone()))?;
            let number = value.parse().ok().filter(|_| representation(tag) == VR::US);
            let wanted = number.map_or_else(|| Wanted::Text(value.trim().into()), Wanted::Number);
            Ok(Condition { tag, wanted })
        };
        let area = |area: &[u16; 4]| {
            let [left, top, width, height] = area.map(usize::from);
            (left..left + width, top..top + height)
        };
        Ok(Device {
            conditions: when.iter().map(condition).collect::<Result<_, _>>()?,
            areas: areas.iter().map(area).collect(),
        })
    }

    pub fn matches(&self, set: &DataSet<'_>) -> bool {
        self.conditions.iter().all(|condition| condition.holds(set))
    }
}

impl Condition {
    fn holds(&self, set: &DataSet<'_>) -> bool {
        let value = || set.value(self.tag).unwrap_or_default();
        match self.wanted {
            Wanted::Number(number) => set.number(self.tag) == Some(number),
            Wanted::Text(ref text) => set.text(self.tag).eq_ignore_ascii_case(text),
            Wanted::Whole(text) => value().trim_ascii().eq_ignore_ascii_case(text),
            Wanted::Part(text) => {
                value().windows(text.len()).any(|part| part.eq_ignore_ascii_case(text))
            }
        }
    }
}

fn device(line: &'static str) -> Option<Device> {
    let (areas, conditions) = line.split_once("; ")?;
    Some(Device {
        areas: areas.split(' ').map(area).collect::<Option<_>>()?,
        conditions: conditions.split("; ").map(condition).collect::<Option<_>>()?,
    })
}

fn area(text: &str) -> Option<Area> {
    let numbers: Result<Vec<usize>, _> = text.split(',').map(str::parse).collect();
    let [left, top, width, height] = numbers.ok()?[..] else { return None };
    Some((left..left + width, top..top + height))
}

fn condition(text: &'static str) -> Option<Condition> {
    let (keyword, value) = text.split_once(['=', '~'])?;
    let tag = tag(keyword)?;
    let wanted = match representation(tag) {
        VR::US => Wanted::Number(value.parse().ok()?),
        _ if text[keyword.len()..].starts_with('=') => Wanted::Whole(value.as_bytes()),
        _ => Wanted::Part(value.as_bytes()),
    };
    (!value.is_empty()).then_some(Condition { tag, wanted })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_names_attributes_of_the_standard_and_areas() {
        let all = lines(include_str!("profile/devices.txt"));
        all.for_each(|line| assert!(device(line).is_some(), "{line}"));
        assert!(DEVICES.len() > 40);
        assert!(DEVICES.iter().all(|device| device.areas.iter().all(|(x, y)| x.end * y.end > 0)));
    }
}
