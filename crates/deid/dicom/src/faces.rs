//! Finds the objects that may show a face, by their attributes. No face is searched for or removed.
//!
//! Every plan withholds the [`suspect`] ones until a person answers for their series. The option
//! Clean Recognizable Visual Features (PS3.15, E.3.2) declares that there is no face, and so
//! releases only what [`judge`] knows to have none.

use dicom_core::Tag;

use crate::facts::{CLASS, DataSet};
use crate::pixels::{MODALITY, PIXELS, Withheld};

pub(crate) const FEATURES: Tag = Tag(0x0028, 0x0302);
/// Image Position (Patient), and the functional groups that hold it for each frame.
const POSITIONS: [Tag; 2] = [Tag(0x0020, 0x0032), Tag(0x5200, 0x9230)];
const BODY_PART: Tag = Tag(0x0018, 0x0015);

/// Attributes with the shape of a body: pixels of three kinds, contours, surfaces and clouds of
/// points.
const SHAPES: [Tag; 6] = [
    PIXELS,
    Tag(0x7fe0, 0x0008),
    Tag(0x7fe0, 0x0009),
    Tag(0x3006, 0x0039),
    Tag(0x0066, 0x0002),
    Tag(0x0066, 0x0011),
];

/// The descriptions of study and series, and the name of the protocol.
const DESCRIPTIONS: [Tag; 3] = [Tag(0x0008, 0x1030), Tag(0x0008, 0x103e), Tag(0x0018, 0x1030)];

/// The classes of photographs and their videos, of photographs of the eye and of the skin.
const PHOTOGRAPHS: [&str; 4] = [
    "1.2.840.10008.5.1.4.1.1.77.1.4",
    "1.2.840.10008.5.1.4.1.1.77.1.5.1",
    "1.2.840.10008.5.1.4.1.1.77.1.5.2",
    "1.2.840.10008.5.1.4.1.1.77.1.7",
];
/// Secondary captures, which may be any picture, such as the rendering of a head.
const CAPTURES: &str = "1.2.840.10008.5.1.4.1.1.7";
/// Volumes that are made by X-ray devices.
const X_RAY_VOLUMES: &str = "1.2.840.10008.5.1.4.1.1.13";

/// Modalities that do not show the surface of a body: projections, ultrasound, microscopes.
const WITHOUT_SURFACE: [&str; 15] = [
    "BDUS", "BMD", "CR", "DX", "GM", "IO", "IVOCT", "IVUS", "MG", "PX", "RF", "RG", "SM", "US",
    "XA",
];

/// Terms of Body Part Examined (PS3.16, Annex L) that lie below the neck, without spaces.
const BELOW_THE_NECK: &str = "ABDOMEN ABDOMENPELVIS ADRENAL ANKLE BLADDER BREAST CALF CHEST \
    CHESTABDOMEN CHESTABDPELVIS COCCYX COLON ELBOW FEMUR FINGER FOOT FOREARM GALLBLADDER HAND \
    HEART HIP KIDNEY KNEE LEG LIVER LSPINE LSSPINE LUNG OVARY PANCREAS PELVIS PROSTATE RECTUM \
    SPLEEN SSPINE STOMACH THIGH THORAX TOE TSPINE UTERUS WRIST \
    胸部 腹部 上腹部 下腹部 全腹部 盆腔 胸椎 腰椎 心脏 乳腺 肝脏 膝关节 髋关节 踝关节 腕关节";

/// Words of descriptions that speak of the head. Devices often keep the body part of their first
/// protocol for a whole study.
const OF_THE_HEAD: [&str; 17] = [
    "HEAD", "BRAIN", "SKULL", "FACE", "FACIAL", "NECK", "SINUS", "ORBIT", "WHOLE", "头", "颅",
    "脑", "面部", "颈", "鼻", "眼", "全身",
];

/// Shorter words of that kind, which count only as whole words.
const HEAD_WORDS: &str = "HN TMJ IAC JAW EYE EAR NOSE SELLA PITUITARY CRANIUM CRANIAL MAXILLA \
    MANDIBLE DENTAL CEREBRAL CAROTID CSPINE ENTIREBODY WB";

/// The reason why an object waits for a person: it is a photograph, it speaks of the head, or it is
/// a slice of a volume that does not say where it lies.
pub(crate) fn suspect(set: &DataSet<'_>) -> Option<Withheld> {
    let reason = judge(set)?;
    if reason != Withheld::Head {
        return Some(reason);
    }

    let text = DESCRIPTIONS.into_iter().chain([BODY_PART]).map(|tag| set.text(tag).to_uppercase());
    let text = text.collect::<Vec<_>>().join(" ");
    let names_head = OF_THE_HEAD.iter().any(|word| text.contains(word));
    let is_slice = POSITIONS.into_iter().any(|tag| set.element(tag).is_some());
    let is_elsewhere = has_any(&text, BELOW_THE_NECK) && !has_any(&text, HEAD_WORDS);
    (names_head || is_slice && !is_elsewhere || is_head_part(set)).then_some(reason)
}

/// Whether a text has one of the terms. Chinese has no spaces, so its terms match anywhere.
fn has_any(text: &str, terms: &str) -> bool {
    terms.split(' ').any(|term| match term.is_ascii() {
        true => text.split(|c: char| !c.is_alphanumeric()).any(|word| word == term),
        false => text.contains(term),
    })
}

fn is_head_part(set: &DataSet<'_>) -> bool {
    let part = set.text(BODY_PART).to_uppercase().replace([' ', '_', '-'], "");
    HEAD_WORDS.split(' ').any(|term| term == part)
}

/// Whether an object says that its patient can be recognised in it.
pub(crate) fn is_declared(set: &DataSet<'_>) -> bool {
    set.text(FEATURES).to_uppercase() == "YES"
}

/// Whether an object may show a face at all: it says so, or it has a shape and does not deny it.
pub(crate) fn is_possible(set: &DataSet<'_>) -> bool {
    let has_shape = SHAPES.into_iter().any(|tag| set.element(tag).is_some());
    is_declared(set) || has_shape && set.text(FEATURES).to_uppercase() != "NO"
}

/// The reason to withhold an object; `None` if it is known to show no face.
pub(crate) fn judge(set: &DataSet<'_>) -> Option<Withheld> {
    if !is_possible(set) {
        return None;
    }
    if is_declared(set) {
        return Some(Withheld::Recognizable);
    }
    let (class, modality) = (set.text(CLASS), set.text(MODALITY));
    let is_of = |root: &str| {
        class.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    if PHOTOGRAPHS.into_iter().any(is_of) || ["XC", "OP", "DMS"].contains(&modality.as_str()) {
        return Some(Withheld::Photograph);
    }
    let is_flat =
        WITHOUT_SURFACE.contains(&modality.as_str()) && !is_of(CAPTURES) && !is_of(X_RAY_VOLUMES);
    (!is_flat && !is_below_the_neck(set)).then_some(Withheld::Head)
}

fn is_below_the_neck(set: &DataSet<'_>) -> bool {
    let part = set.text(BODY_PART).to_uppercase().replace([' ', '_', '-'], "");
    let speaks_of_head = |tag| {
        let text = set.text(tag).to_uppercase();
        OF_THE_HEAD.iter().any(|word| text.contains(word))
    };
    BELOW_THE_NECK.split(' ').any(|term| term == part)
        && !DESCRIPTIONS.into_iter().any(speaks_of_head)
}
