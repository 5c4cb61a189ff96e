//! The boxes, marks and strokes that a viewer draws over a page (ISO 32000-1, 12.5).

use hayro_syntax::object::{Array, Dict, Stream};
use hayro_syntax::page::Resources;

use super::canvas::Surface;
use super::content::{IDENTITY, Interpreter, Matrix};
use super::font::name;
use super::shape::{Bounds, Point, Shape};
use crate::colour::Colour;
use crate::error::DocumentError;

/// Paints what an annotation covers. Its own text is not read.
pub(super) fn paint<'a>(
    annotation: &Dict<'a>,
    resources: &Resources<'a>,
    reader: &mut Interpreter<'a>,
) -> Result<(), DocumentError> {
    const HIDDEN: u32 = 2;
    let Some(rectangle) = annotation.get::<[f64; 4]>("Rect") else { return Ok(()) };
    let colour = |key| Colour::from_shares(&numbers(annotation.get(key)));
    let appearance =
        annotation.get::<Dict<'a>>("AP").and_then(|appearances| appearances.get::<Stream<'a>>("N"));
    let is_opaque = annotation.get::<f64>("CA").is_none_or(|alpha| alpha > 0.85);

    let covers = match (&*name(annotation, "Subtype"), appearance) {
        // Somebody has marked this text for removal, and not applied the mark.
        ("Redact", _) => marked_areas(annotation, rectangle),
        _ if !is_opaque || annotation.get::<u32>("F").unwrap_or(0) & HIDDEN != 0 => Vec::new(),
        ("Highlight", _) if colour("C").is_some_and(Colour::is_dark) => {
            marked_areas(annotation, rectangle)
        }
        ("Highlight" | "Link" | "Popup", _) => Vec::new(),
        (_, Some(form)) => return reader.overlay(&form, resources, fit(form.dict(), rectangle)),
        ("Square" | "Circle" | "Polygon", None) if colour("IC").is_some() => {
            vec![Shape::rectangle(rectangle, IDENTITY)]
        }
        ("FreeText", None) if colour("C").is_some() => vec![Shape::rectangle(rectangle, IDENTITY)],
        ("Ink" | "Line", None) => strokes(annotation),
        _ => Vec::new(),
    };
    let mut paint = |shape| reader.canvas.paint(shape, Surface::Solid(None), Bounds::ALL);
    covers.into_iter().try_for_each(&mut paint)
}

/// The lines of text that a markup annotation marks.
fn marked_areas(annotation: &Dict<'_>, rectangle: [f64; 4]) -> Vec<Shape> {
    let corners = points(annotation.get("QuadPoints"));
    // Programs disagree about the order of the corners.
    let area = |quad: &[Point; 4]| Shape::rectangle(Bounds::around(*quad).0, IDENTITY);
    let areas: Vec<Shape> = corners.as_chunks().0.iter().map(area).collect();
    if areas.is_empty() { vec![Shape::rectangle(rectangle, IDENTITY)] } else { areas }
}

fn strokes(annotation: &Dict<'_>) -> Vec<Shape> {
    let border = annotation.get::<Dict<'_>>("BS").and_then(|border| border.get("W"));
    let width = border.or(numbers(annotation.get("Border")).get(2).copied()).unwrap_or(1.0);
    let lists = annotation.get::<Array<'_>>("InkList").unwrap_or_default();
    let mut shapes = Vec::new();
    for list in lists.iter::<Array<'_>>().chain(annotation.get("L")) {
        shapes.extend(Shape::polygon(points(Some(list))).strokes(width));
    }
    shapes
}

/// The map that takes an appearance to the rectangle of its annotation.
fn fit(form: &Dict<'_>, rectangle: [f64; 4]) -> Matrix {
    let own = form.get("BBox").unwrap_or(rectangle);
    let from = Shape::rectangle(own, form.get("Matrix").unwrap_or(IDENTITY)).bounds();
    let to = Shape::rectangle(rectangle, IDENTITY).bounds();
    let across = to.size().0 / from.size().0;
    let up = to.size().1 / from.size().1;
    [across, 0.0, 0.0, up, to.0[0] - from.0[0] * across, to.0[1] - from.0[1] * up]
}

fn numbers(list: Option<Array<'_>>) -> Vec<f64> {
    list.unwrap_or_default().iter::<f64>().collect()
}

fn points(list: Option<Array<'_>>) -> Vec<Point> {
    numbers(list).as_chunks().0.iter().map(|[x, y]| (*x, *y)).collect()
}
