//! Header evidence of burnt-in text, and the reasons to withhold an image.

use std::fmt;

use dicom_core::Tag;
use medveil_textspot::Area;
use medveil_words::Words;

use crate::devices;
use crate::element::{ITEM, SEQUENCE_END};
use crate::facts::{CLASS, DataSet};

pub(crate) const PIXELS: Tag = Tag(0x7fe0, 0x0010);
/// The attributes with pixels: floats, doubles and integers.
pub(crate) const PIXEL_TAGS: [Tag; 3] = [Tag(0x7fe0, 0x0008), Tag(0x7fe0, 0x0009), PIXELS];
const ROWS: Tag = Tag(0x0028, 0x0010);
/// The class of directories, and the attribute with their records (PS3.3, F.3).
const DIRECTORY: &str = "1.2.840.10008.1.3.10";
const RECORDS: Tag = Tag(0x0004, 0x1220);
pub(crate) const BURNED_IN: Tag = Tag(0x0028, 0x0301);
/// Lossy Image Compression.
pub(crate) const LOSSY: Tag = Tag(0x0028, 0x2110);
const IMAGE_TYPE: Tag = Tag(0x0008, 0x0008);
pub(crate) const MODALITY: Tag = Tag(0x0008, 0x0060);
const CONVERSION: Tag = Tag(0x0008, 0x0064);
const REGIONS: Tag = Tag(0x0018, 0x6011);

/// The reasons why an image is withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Withheld {
    /// The image declares that it has text in its pixels.
    Annotated,
    /// Its pixels contain something that looks like text.
    Text,
    /// Devices of its kind write the patient's name or number into known areas of the image.
    Device,
    /// Images of its class often contain text, and its pixels are compressed by a codec that is not
    /// read.
    Compressed,
    /// An area of the plan lies outside it, so the text that it should cover may be elsewhere.
    StrayMask,
    /// The pixels do not match their description.
    Unreadable,
    /// It is not an image but a directory. The release changes the file names that it lists.
    Directory,
    /// An overlay is in unused bits of its pixels, and cannot be removed as an attribute.
    Overlay,
    /// The image declares that its patient can be recognised in it.
    Recognizable,
    /// It is a photograph.
    Photograph,
    /// It may show the head, from which a face can be rendered.
    Head,
}

impl Withheld {
    /// Whether the image may show a face.
    pub fn is_face(self) -> bool {
        matches!(self, Withheld::Recognizable | Withheld::Photograph | Withheld::Head)
    }

    /// The reason in both languages.
    pub fn words(self) -> Words {
        let zh = match self {
            Withheld::Annotated => "图像声明含有烧录文字",
            Withheld::Text => "图像中疑似有烧录文字",
            Withheld::Device => "此类设备会把患者信息写入图像",
            Withheld::Compressed => "压缩格式不受支持，或单帧所需内存超过 `--memory`",
            Withheld::StrayMask => "方案的遮罩区域落在画面之外",
            Withheld::Unreadable => "像素数据与图像属性不符",
            Withheld::Directory => "文件目录（DICOMDIR），其中的文件名在发布包中已改变",
            Withheld::Overlay => "像素中嵌有叠加层",
            Withheld::Recognizable | Withheld::Photograph | Withheld::Head => "可能显示面部",
        };
        Words { en: self.to_string(), zh: zh.to_owned() }
    }
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Withheld::Annotated => "the image says that text is burnt into it",
            Withheld::Text => "text seems to be burnt into the image",
            Withheld::Device => "devices of this kind write who the patient is into the image",
            Withheld::Compressed => {
                "it cannot be searched for burnt-in text: its compression is unsupported, or a \
                 frame needs more than `--memory`"
            }
            Withheld::StrayMask => "an area that the plan covers lies outside the image",
            Withheld::Unreadable => "the pixels are not those that the image describes",
            Withheld::Overlay => "an overlay is stored within the pixels",
            Withheld::Recognizable => "the image says that the patient can be recognised in it",
            Withheld::Photograph => "a photograph may show a face",
            Withheld::Head => "it may show a face: nothing says that it lies below the neck",
            Withheld::Directory => {
                "a directory of files (DICOMDIR), which have new names in the release"
            }
        })
    }
}

/// How likely an image is to contain text, judging by its attributes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TextRisk {
    /// A scanner's own slice, a segmentation or a dose grid. A quick test comes before the search,
    /// and pixels that cannot be decoded are released.
    Low,
    /// Every other image.
    High,
}

impl TextRisk {
    pub fn assess(set: &DataSet<'_>) -> TextRisk {
        let is_measurement = match set.text(MODALITY).as_str() {
            "CT" | "MR" | "PT" => !set.text(IMAGE_TYPE).to_uppercase().starts_with("DERIVED"),
            "SEG" | "RTDOSE" => true,
            // Without dimensions, no viewer can show the pixels.
            _ => set.element(ROWS).is_none(),
        };
        let is_marked = set.text(BURNED_IN) == "YES" || !devices::areas(set).is_empty();
        if is_measurement && !is_marked && !is_suspicious(set) { Self::Low } else { Self::High }
    }
}

/// Whether a data set describes pixels but ends before them.
pub(crate) fn lacks_pixels(set: &DataSet<'_>) -> bool {
    const SPECTROSCOPY_DATA: Tag = Tag(0x5600, 0x0020);
    let mut data = PIXEL_TAGS.into_iter().chain([SPECTROSCOPY_DATA]);
    set.element(ROWS).is_some() && data.all(|tag| set.element(tag).is_none())
}

/// Whether the file is a directory. It lists other files by names that the release changes.
pub(crate) fn is_directory(set: &DataSet<'_>) -> bool {
    set.text(CLASS) == DIRECTORY || set.element(RECORDS).is_some()
}

/// Whether people often draw into images of this kind: scans, photographs, screen captures and
/// ultrasound.
fn is_suspicious(set: &DataSet<'_>) -> bool {
    const CLASSES: [&str; 5] = [
        "1.2.840.10008.5.1.4.1.1.3",
        "1.2.840.10008.5.1.4.1.1.6",
        "1.2.840.10008.5.1.4.1.1.7",
        "1.2.840.10008.5.1.4.1.1.77",
        "1.2.840.10008.5.1.4.1.1.12.77",
    ];
    const MODALITIES: [&str; 13] =
        ["US", "SC", "OT", "ES", "XC", "GM", "SM", "IVUS", "EC", "ECG", "HC", "DOC", "BDUS"];
    let class = set.text(CLASS);
    let of_class = |wanted: &&str| {
        class.strip_prefix(*wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let kind = set.text(IMAGE_TYPE).to_uppercase();
    CLASSES.iter().any(of_class)
        || MODALITIES.contains(&set.text(MODALITY).as_str())
        || !set.text(CONVERSION).is_empty()
        || ["SCREEN", "CAPTURE", "REPORT", "DOSE_INFO", "TEXT"]
            .iter()
            .any(|word| kind.contains(word))
}

/// The regions of an image that show ultrasound. The device writes text beside them (PS3.3,
/// C.8.5.5).
pub(crate) fn ultrasound(set: &DataSet<'_>) -> Vec<Area> {
    let Some((sequence, end)) = set.element(REGIONS).copied() else { return Vec::new() };
    let (inner, mut at, mut areas) = (sequence.inner, sequence.value, Vec::new());
    while at < end {
        let Ok(item) = inner.element(set.bytes, at, end) else { break };
        if item.tag == SEQUENCE_END || item.tag != ITEM {
            break;
        }
        let mut corners = [None; 4];
        at = item.value;
        while item.end.is_none_or(|end| at < end) {
            let Ok(element) = inner.element(set.bytes, at, end) else { return Vec::new() };
            let Ok(next) = inner.end_of(set.bytes, &element, end) else { return Vec::new() };
            at = next;
            match element.tag {
                Tag(0xfffe, _) => break,
                Tag(0x0018, corner @ (0x6018 | 0x601a | 0x601c | 0x601e)) => {
                    let value = set.bytes[element.value..next].first_chunk();
                    corners[usize::from(corner - 0x6018) / 2] =
                        value.map(|bytes| inner.u32(*bytes).min(0xffff) as usize);
                }
                _ => {}
            }
        }
        if let [Some(left), Some(top), Some(right), Some(bottom)] = corners
            && left <= right
            && top <= bottom
        {
            areas.push((left..right + 1, top..bottom + 1));
        }
    }
    areas
}
