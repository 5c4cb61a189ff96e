//! The patient of an image, with the demographics that a neighbour may know.

use dicom_core::{Tag, VR};
use medveil_deid_core::assess::{ColumnSpec, Part, Spec, Whose};
use medveil_deid_core::kind::Kind;

use crate::element::Encoding;
use crate::facts::DataSet;
use crate::part10::text_of;
use crate::spelling::fit;

/// The demographics of a patient.
const COLUMNS: [(&str, Kind, Tag); 5] = [
    ("PatientSex", Kind::Sex, Tag(0x0010, 0x0040)),
    ("PatientBirthDate", Kind::BirthDate, Tag(0x0010, 0x0030)),
    ("PatientAge", Kind::Age, Tag(0x0010, 0x1010)),
    ("EthnicGroup", Kind::Ethnicity, Tag(0x0010, 0x2160)),
    ("Occupation", Kind::Occupation, Tag(0x0010, 0x2180)),
];

/// The number of equivalence classes of patients that are counted exactly.
const MAX_CLASSES: usize = 1 << 19;

/// The demographics of patients as a table, to measure risk.
pub fn spec() -> Spec {
    let column = |(name, kind, _): (&str, Kind, Tag)| ColumnSpec {
        name: name.to_owned(),
        kind: Some(kind),
        action: "dicom".to_owned(),
        released: true,
    };
    Spec {
        columns: COLUMNS.map(column).into(),
        quasi_identifiers: (0..COLUMNS.len()).collect(),
        sensitive: Vec::new(),
        // The same patient may have several images.
        whose: Whose::Given("PatientID"),
        is_release: false,
        max_classes: MAX_CLASSES,
        utility_stride: 1,
    }
}

/// The values of [`spec`].
pub(crate) type Values = [String; COLUMNS.len()];

/// A patient of an image.
#[derive(Debug)]
pub(crate) struct Person {
    /// The identifier; empty if the image has none.
    pub id: String,
    /// The original demographics.
    pub raw: Values,
    /// The released demographics.
    pub released: Values,
}

/// The demographics of a data set.
pub(crate) fn of(set: &DataSet<'_>) -> Values {
    COLUMNS.map(|(.., tag)| set.text(tag))
}

/// The demographics of a written data set, up to its first large value.
pub(crate) fn in_bytes(bytes: &[u8], encoding: Encoding) -> Values {
    let mut values = Values::default();
    for (tag, value) in patient_attributes(bytes, encoding) {
        if let Some(column) = COLUMNS.iter().position(|(.., known)| *known == tag) {
            values[column] = text_of(value);
        }
    }
    values
}

/// Later ages follow from the first one and the dates, so only that one tells a patient's class.
pub(crate) fn with_first_age(mut values: Values, first_age: Option<String>) -> Values {
    if let Some(mut label) = first_age {
        let [_, _, age, ..] = &mut values;
        *age = if fit(VR::AS, &mut label, false) { label } else { String::new() };
    }
    values
}

/// The attributes of a written data set, up to the last one that describes the patient.
pub(crate) fn patient_attributes(
    bytes: &[u8],
    encoding: Encoding,
) -> impl Iterator<Item = (Tag, &[u8])> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let element = encoding.element(bytes, at, bytes.len()).ok()?;
        at = encoding.end_of(bytes, &element, bytes.len()).ok()?;
        (element.tag <= Tag(0x0010, 0x2180)).then_some((element.tag, bytes.get(element.value..at)?))
    })
}

impl Person {
    /// Adds the patient to `part`.
    pub fn observe(&self, index: u64, part: &mut Part) {
        let (before, after) = (
            |column: usize| self.raw[column].as_str(),
            |column: usize| self.released[column].as_str(),
        );
        match self.id.as_str() {
            // A patient without a number counts as a new person each time.
            "" => part.row_of(&format!(" {index}"), index, before, Some(after)),
            id => part.row_of(id, index, before, Some(after)),
        }
    }
}
