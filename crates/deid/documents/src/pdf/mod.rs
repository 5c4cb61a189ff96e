//! The text layer of a PDF (ISO 32000-1, section 9).
//!
//! | module | subject |
//! |---|---|
//! | `streams` | bounded decompression |
//! | `font` | the characters and widths of glyphs |
//! | `content` | the operators that place text |
//! | `brush`, `shape`, `layers`, `annotations` | colours, areas, optional content and overlays |
//! | `canvas` | the glyphs that a reader sees |
//! | `rulings` | borders of cells, and strokes through words |
//! | `layout`, `rows` | words and lines from positions; cells that wrap |
//! | `columns` | the order of reading where prose has several columns |

mod annotations;
mod brush;
mod canvas;
mod columns;
mod content;
mod font;
mod layers;
mod layout;
mod rows;
mod rulings;
mod shape;
mod streams;

use hayro_syntax::object::{Array, Dict, Stream};
use hayro_syntax::{LoadPdfError, Pdf};

use self::content::{Interpreter, State};
use self::layers::Layers;
use self::shape::Bounds;
use crate::draft::Draft;
use crate::error::{Budget, DocumentError};

pub(crate) fn extract(bytes: &[u8], mut out: Draft) -> Result<Draft, DocumentError> {
    let mut budget = Budget::new("PDF");
    streams::check(bytes, &mut budget)?;
    let pdf = Pdf::new(bytes.to_vec()).map_err(|error| match error {
        LoadPdfError::Decryption(_) => DocumentError::Encrypted,
        LoadPdfError::Invalid => DAMAGED,
    })?;
    let mut reader = Interpreter::new(budget, Layers::read(&pdf));
    let mut has_text = false;
    for page in pdf.pages().iter() {
        let parts: Vec<Stream<'_>> = match page.raw().get::<Array<'_>>("Contents") {
            Some(parts) => parts.iter().collect(),
            None if !page.raw().contains_key("Contents") => Vec::new(),
            None => vec![page.raw().get("Contents").ok_or(DAMAGED)?],
        };
        let mut content = Vec::new();
        for part in parts {
            content.extend(streams::decode(&part, &mut reader.budget)?);
            content.push(b'\n');
        }
        reader.run(&content, page.resources(), State::default(), 0)?;
        let annotations = page.raw().get::<Array<'_>>("Annots").unwrap_or_default();
        for annotation in annotations.iter::<Dict<'_>>() {
            annotations::paint(&annotation, page.resources(), &mut reader)?;
        }
        let shown = page.intersected_crop_box();
        let shown = Bounds([shown.x0, shown.y0, shown.x1, shown.y1]);
        let Draft { text, omitted, has_hidden, .. } =
            reader.finish_page(shown, out.reads_hidden)?;
        out.omitted += omitted;
        out.has_hidden |= has_hidden;
        let (width, height) = page.base_dimensions();
        let is_image = std::mem::take(&mut reader.image_area) > f64::from(width * height) / 2.0;
        has_text |= text.trim().len() > if is_image { MAX_STAMP } else { 0 };
        out.text.extend([&text, "\n\n"]);
        let is_filled = |field: &Dict<'_>| field.contains_key("V") || field.contains_key("AP");
        out.omitted += annotations.iter::<Dict<'_>>().filter(is_filled).count();
    }
    // A few symbols may be unmapped. With more, names would be garbled but recognisable.
    let unmapped = out.text.matches(char::REPLACEMENT_CHARACTER).count();
    if unmapped * 20 > out.text.chars().count() {
        return Err(DocumentError::Glyphs);
    }
    out.omitted += reader.images;
    if has_text { Ok(out) } else { Err(DocumentError::Scanned) }
}

/// The bytes of text that a scanner or fax machine may print on an image.
const MAX_STAMP: usize = 120;
const DAMAGED: DocumentError = DocumentError::Damaged("PDF");
