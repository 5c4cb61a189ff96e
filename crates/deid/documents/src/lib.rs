//! Document formats of clinical notes: CDA, DOCX, RTF, HTML and PDF.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! DOCX, RTF, HTML and PDF are reduced to their text, so no metadata can survive. [CDA](cda) and
//! [JSON lines](json_lines) keep their structure, and the caller decides about each value.
//!
//! ```
//! use medveil_documents::Container;
//!
//! let file = br"{\rtf1\ansi{\info{\author Ann}}38 \'b0C}";
//! let container = Container::detect("note.rtf", file).expect("it is RTF");
//! assert_eq!(container.extract(file, &|_| None)?.text, "38 °C\n");
//! # Ok::<(), medveil_documents::DocumentError>(())
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `container` | recognises a document and extracts its text |
//! | `draft`, `symbols`, `colour` | the model that all readers write; symbol fonts; contrast |
//! | `docx`, `rtf`, `html`, `pdf` | the text of each format |
//! | [`cda`] | C-CDA and WS/T 500 |
//! | [`json_lines`] | one JSON object a line |
//! | `xml` | encodings, limits and escapes of markup |
//! | `error` | the reasons to withhold a document |

pub mod cda;
mod colour;
mod container;
mod docx;
mod draft;
mod error;
mod html;
pub mod json_lines;
mod pdf;
mod rtf;
mod symbols;
mod xml;

pub use container::{Container, Extracted, embedded_text};
pub use error::{DocumentError, MAX_SIZE};
pub use html::html_page;
pub use rtf::rtf_document;
pub use xml::{Fallback, decode_markup};
