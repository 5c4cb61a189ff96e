//! The table `[dicom]`: the options of the Basic Profile of DICOM PS3.15, Annex E, that a plan
//! uses.

use serde::{Deserialize, Serialize};

/// The options for images, in addition to the rules. Without them, the Basic Profile applies
/// unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Images {
    /// The attributes that stay although the profile would remove them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub retain: Vec<Retain>,
    /// The attributes that are cleaned instead of removed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clean: Vec<Clean>,
    /// The treatment of images that may have text in their pixels.
    #[serde(skip_serializing_if = "is_default")]
    pub burned_in: BurnedIn,
    /// The treatment of photographs, and of scans from which a face may be rendered.
    #[serde(skip_serializing_if = "is_default")]
    faces: Faces,
}

/// An option that keeps attributes (PS3.15, E.3.6 to E.3.10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Retain {
    /// UIDs stay unchanged.
    Uids,
    /// Names and numbers of devices.
    DeviceIdentity,
    /// Names and addresses of institutions.
    InstitutionIdentity,
    /// Characteristics such as age, sex, size and weight.
    PatientCharacteristics,
    /// Dates and times stay unchanged.
    FullDates,
    /// Dates move by the patient's offset, and times stay.
    ModifiedDates,
    /// Private attributes that the standard lists as safe.
    SafePrivate,
}

/// An option that cleans attributes (PS3.15, E.3.1 to E.3.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clean {
    /// Descriptions stay, unless they contain an identifier.
    Descriptors,
    /// Graphics and overlays stay.
    Graphics,
    /// The content of structured reports stays. Its texts are treated like descriptions.
    StructuredContent,
    /// Text in pixels is covered.
    PixelData,
    /// Only images that are known to show no face leave, and they declare it.
    RecognizableVisualFeatures,
}

/// The treatment of images that may have text in their pixels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BurnedIn {
    /// They are withheld, unless a person decides otherwise, or their text can be covered.
    #[default]
    Withhold,
    /// They are released, because someone has looked at them.
    Release,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Faces {
    /// They are withheld until a person answers for their series.
    #[default]
    Withhold,
    /// They are released, because the plan's author has answered for all of them.
    Release,
}

fn is_default<T: Default + PartialEq>(treatment: &T) -> bool {
    *treatment == T::default()
}

impl Images {
    /// Whether images that may show a face wait for a person.
    pub fn withholds_faces(&self) -> bool {
        self.faces == Faces::Withhold
    }

    /// Whether the plan uses this option to keep attributes.
    pub fn retains(&self, option: Retain) -> bool {
        self.retain.contains(&option)
    }

    /// Whether the plan uses this option to clean attributes.
    pub fn cleans(&self, option: Clean) -> bool {
        self.clean.contains(&option)
    }
}
