//! De-identification of DICOM images.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A data set is read in place. The [`profile`] of the standard gives the meaning and the treatment
//! of each attribute, and the rules of the plan override it. The data set is copied with the new
//! values in place. Pixels are copied as they are, unless text in them must be covered.
//!
//! # Guarantees
//! - **First rule wins**: rules match the kind of an attribute or its [`Place`]. Attributes that no
//!   rule governs follow the Basic Profile of DICOM PS3.15, Annex E, and the options that the plan
//!   selects.
//! - **Fail closed**: private attributes and attributes unknown to the standard are removed.
//! - **One patient stays one patient**: (0010,0020) gives the same pseudonym and date offset as in
//!   tables, FHIR and messages. UIDs are replaced, and references between them still hold.
//! - **Text in pixels** is covered, or the image is withheld and listed.
//! - A file that cannot be read is refused, and the error names the element. No error message
//!   contains a value.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `files`, `leaves` | folders of images, cleaned on all cores; their Merkle leaves |
//! | `part10`, `element`, `letters` | the file header; the elements of a data set; character sets |
//! | `facts`, `people` | facts about an image, such as its kind; its patient |
//! | [`profile`], `rules`, `place` | the treatment of each attribute |
//! | `context`, `blocks`, `actions` | that of an element in its place; private blocks; values |
//! | [`fields`] | an image and its release as fields, to count and to check them |
//! | `clean`, `walk` | the steps for one image; the new data set |
//! | `spelling`, `stamp` | formats of values; the declaration of de-identification |
//! | `own`, `texts` | the image's own identifiers in texts that stay; any others |
//! | `overlays`, `remarks` | overlays; comments in JPEG |
//! | `pixels`, `inspection`, `cover` | burnt-in text: its likelihood; the verdict; covering it |
//! | `picture`, `grey`, `preview` | a frame's layout; its grey planes; its thumbnail |
//! | `input`, `stream`, `store` | reading a file; pixels that stay in it; access to them |
//! | `vendor`, `content` | vendors' acquisition parameters; identifying items of reports |
//! | `terms` | imaging terms that look like names |
//! | `added`, `dates` | attributes that rules add; dates that would reveal a shift |
//! | `faces` | objects that may show a face |
//! | `packed`, `rle`, `jpeg`, `jpeg2000` | compressed pixels; their codecs |
//! | `devices` | areas into which known devices write who the patient is |
//! | `survey`, `reading` | the kinds of identifiers in images; single values |
//! | `exchange` | the UIDs of a file and the contents of a DICOMDIR, without reading pixels |
//! | `effects`, `fault` | unreadable values and privacy loss; errors |

mod actions;
mod added;
mod blocks;
mod clean;
mod content;
mod context;
mod cover;
mod dates;
mod devices;
mod effects;
mod element;
pub mod exchange;
mod faces;
mod facts;
mod fault;
pub mod fields;
mod files;
mod flat;
mod grey;
mod identity;
mod implicit;
mod input;
mod inspection;
mod jpeg;
mod jpeg2000;
mod kept;
mod leaves;
mod letters;
mod overlays;
mod own;
mod packed;
mod part10;
mod people;
mod picture;
mod pixels;
mod place;
mod preview;
pub mod profile;
mod reading;
mod recode;
mod remarks;
mod rle;
mod rules;
mod spelling;
mod stamp;
mod store;
mod stream;
mod survey;
mod terms;
mod texts;
mod vendor;
mod walk;

pub use clean::{Executor, Outcome, Released, Scratch};
pub use effects::RuleEffects;
pub use fault::{Fault, FilesError, ImageError, PlanFault, RuleFault};
pub use files::{Done, FORMAT, Image, Reason, Terms, deidentify, dry_run, hash, record_number};
pub use identity::link;
pub use inspection::PixelCounts;
pub use part10::is_image;
pub use people::spec;
pub use pixels::Withheld;
pub use place::{Place, PlaceError};
pub use reading::read_patient;
pub use reading::{attributes, patient, people_in};
pub use recode::{Recoder, recoded_attributes};
pub use survey::{find_damaged, scan, scan_checked};
