//! Numbers and names the places of attributes.

use dicom_core::Tag;
use foldhash::HashMap;
use medveil_decisions::fields::Place;

use crate::place::name;

/// The places that a reader has met. A private attribute is named by its tag, since the name of its
/// creator is a value.
pub(super) struct Places {
    numbers: HashMap<(Place, Tag), Place>,
    names: Vec<String>,
}

impl Places {
    /// The data set itself.
    pub const ROOT: Place = Place(0);
    /// The preamble and the file meta group.
    pub const HEADER: Place = Place(1);

    pub fn new() -> Places {
        let names = vec!["DataSet".to_owned(), "FileMetaInformation".to_owned()];
        Places { numbers: HashMap::default(), names }
    }

    /// The place of an attribute in the data set or in the items of a sequence.
    pub fn within(&mut self, parent: Place, tag: Tag) -> Place {
        *self.numbers.entry((parent, tag)).or_insert_with(|| {
            let name = match parent {
                Places::ROOT => name(tag),
                _ => format!("{}.{}", self.names[parent.0 as usize], name(tag)),
            };
            self.names.push(name);
            Place(self.names.len() as u32 - 1)
        })
    }

    pub fn name(&self, place: Place) -> &str {
        &self.names[place.0 as usize]
    }
}
