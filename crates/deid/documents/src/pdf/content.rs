//! The operators that place text and images on a page.

use std::collections::BTreeMap;
use std::rc::Rc;

use hayro_syntax::content::UntypedIter;
use hayro_syntax::object::{Dict, Object, Stream};
use hayro_syntax::page::Resources;

use super::brush::Brush;
use super::canvas::{Canvas, Glyph, Surface};
use super::font::{self, Font};
use super::layers::Layers;
use super::layout::Layout;
use super::rulings::Rulings;
use super::shape::{Bounds, Shape};
use super::{DAMAGED, streams};
use crate::draft::Draft;
use crate::error::{Budget, DocumentError, MAX_DEPTH};

/// An affine map, as PDF writes it.
pub(super) type Matrix = [f64; 6];

pub(super) struct Interpreter<'a> {
    pub(super) budget: Budget,
    pub(super) canvas: Canvas,
    layers: Layers,
    /// Whether an annotation is drawn, of which only the painted areas count.
    is_overlay: bool,
    rulings: Rulings,
    pub(super) images: usize,
    pub(super) image_area: f64,
    /// Fonts by the bytes of their dictionaries.
    fonts: BTreeMap<&'a [u8], Rc<Font>>,
}

/// The graphics and text state.
#[derive(Clone)]
pub(super) struct State {
    page: Matrix,
    brush: Brush,
    line: Matrix,
    /// The distance from the start of the line, in text space.
    advance: f64,
    font: Option<Rc<Font>>,
    size: f64,
    leading: f64,
    character_spacing: f64,
    word_spacing: f64,
    stretch: f64,
    rise: f64,
}

impl<'a> Interpreter<'a> {
    pub(super) fn new(budget: Budget, layers: Layers) -> Self {
        let (canvas, is_overlay, rulings, images, image_area, fonts) = Default::default();
        Interpreter { budget, canvas, layers, is_overlay, rulings, images, image_area, fonts }
    }

    /// The text that is seen on the page whose content was run, or all of it if `reads_hidden`.
    pub(super) fn finish_page(
        &mut self,
        page: Bounds,
        reads_hidden: bool,
    ) -> Result<Draft, DocumentError> {
        let mut layout = Layout::default();
        let hidden = std::mem::take(&mut self.canvas).reveal(
            page,
            reads_hidden,
            &mut layout,
            &mut self.budget,
        )?;
        let mut text = layout.into_text(&std::mem::take(&mut self.rulings), &mut self.budget)?;
        text.omitted += if reads_hidden { 0 } else { hidden };
        text.has_hidden = hidden > 0;
        Ok(text)
    }

    /// Paints the appearance of an annotation, which `page` puts in its place.
    pub(super) fn overlay(
        &mut self,
        form: &Stream<'a>,
        resources: &Resources<'a>,
        page: Matrix,
    ) -> Result<(), DocumentError> {
        self.is_overlay = true;
        let drawn = self.draw_form(form, resources, State { page, ..State::default() }, 1);
        self.is_overlay = false;
        drawn
    }

    pub(super) fn run(
        &mut self,
        content: &[u8],
        resources: &Resources<'a>,
        mut state: State,
        depth: usize,
    ) -> Result<(), DocumentError> {
        let (mut instructions, mut saved) = (UntypedIter::new(content), Vec::new());
        let mut path = Shape::default();
        let mut clips = false;
        // For each open section of marked content, whether it is switched off.
        let mut sections = Vec::new();
        let is_form_off = state.brush.is_off;
        while let Some(instruction) = instructions.next() {
            let number = |operand: &Object<'_>| Some(operand.clone().into_number()?.as_f64());
            let numbers: Vec<f64> = instruction.operands().filter_map(number).collect();
            state.apply(instruction.operator, &numbers);
            if !self.is_overlay {
                self.rulings.apply(instruction.operator, &numbers, state.page);
            }
            let operand = instruction.operands().find(|operand| number(operand).is_none());
            path.extend(instruction.operator, &numbers, state.page);
            state.brush.apply(instruction.operator, &numbers, operand, resources);
            state.brush.is_off = is_form_off || sections.last() == Some(&true);
            match (&**instruction.operator, operand) {
                (b"W" | b"W*", _) => clips = true,
                (
                    end @ (b"n" | b"S" | b"s" | b"f" | b"F" | b"f*" | b"B" | b"B*" | b"b" | b"b*"),
                    _,
                ) => {
                    let shape = std::mem::take(&mut path);
                    let before = state.clone();
                    if std::mem::take(&mut clips) {
                        state.brush.clip_to(&shape);
                    }
                    self.paint(shape, end, &before)?;
                }
                (b"BDC" | b"BMC", tag) => {
                    let is_layer = matches!(tag, Some(Object::Name(tag)) if &**tag == b"OC");
                    let layer = match instruction.operands().nth(1).filter(|_| is_layer) {
                        Some(Object::Name(key)) => resources.properties.get::<Dict<'_>>(&**key),
                        _ => None,
                    };
                    sections.push(
                        state.brush.is_off || layer.is_some_and(|layer| self.layers.hide(&layer)),
                    );
                }
                (b"EMC", _) => _ = sections.pop(),
                (b"sh", _) if !state.brush.is_off => {
                    let everywhere = Shape::rectangle([-1e6, -1e6, 1e6, 1e6], IDENTITY);
                    self.canvas.paint(everywhere, Surface::Translucent, state.brush.clip)?;
                }
                (b"Tf" | b"Tj" | b"TJ" | b"'" | b"\"", _) if self.is_overlay => {}
                (b"q", _) if saved.len() == MAX_DEPTH => return Err(DocumentError::TOO_DEEP),
                (b"q", _) => saved.push(state.clone()),
                (b"Q", _) => state = saved.pop().unwrap_or(state),
                (b"Tf", Some(Object::Name(name))) => {
                    state.font = resources.get_font(name).map(|d| self.font(&d)).transpose()?;
                }
                (b"Tj" | b"'" | b"\"", Some(text)) => self.show(text, &mut state)?,
                (b"TJ", Some(Object::Array(parts))) => {
                    parts.iter::<Object<'_>>().try_for_each(|part| self.show(&part, &mut state))?;
                }
                (b"Do", Some(Object::Name(name))) => {
                    let object = resources.get_x_object(name).ok_or(DAMAGED)?;
                    self.draw(&object, resources, state.clone(), depth + 1)?;
                }
                (b"BI", Some(Object::Stream(image))) => self.add_image(image.dict(), &state)?,
                (b"BI", _) => self.add_image(&Dict::empty(), &state)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn font(&mut self, dict: &Dict<'a>) -> Result<Rc<Font>, DocumentError> {
        if let Some(font) = self.fonts.get(dict.data()) {
            return Ok(Rc::clone(font));
        }
        let font = Rc::new(Font::read(dict, &mut self.budget)?);
        self.fonts.insert(dict.data(), Rc::clone(&font));
        Ok(font)
    }

    fn show(&mut self, part: &Object<'_>, state: &mut State) -> Result<(), DocumentError> {
        let em = state.size * state.stretch;
        if let Object::Number(kerning) = part {
            state.advance -= kerning.as_f64() / 1000.0 * em;
        }
        let Object::String(text) = part else { return Ok(()) };
        let line = multiply(state.line, state.page);
        state.font.as_ref().ok_or(DAMAGED)?.decode(text.as_bytes(), |text, width| {
            self.budget.spend(text.len())?;
            let place = multiply([em, 0.0, 0.0, state.size, state.advance, state.rise], line);
            let word_spacing = if text == " " { state.word_spacing } else { 0.0 };
            state.advance += width * em + (state.character_spacing + word_spacing) * state.stretch;
            // Slightly spaced letters still form a word.
            let tracking = (state.character_spacing / state.size).clamp(0.0, 0.1);
            self.canvas.write(Glyph {
                text: text.to_owned(),
                place,
                width: width + tracking,
                ink: state.brush.ink(),
                clip: (!state.brush.is_off).then_some(state.brush.clip),
                depth: self.canvas.depth(),
            })
        })
    }

    fn draw(
        &mut self,
        object: &Stream<'a>,
        outer: &Resources<'a>,
        mut state: State,
        depth: usize,
    ) -> Result<(), DocumentError> {
        let dict = object.dict();
        state.brush.is_off |=
            dict.get::<Dict<'_>>("OC").is_some_and(|layer| self.layers.hide(&layer));
        match &*font::name(dict, "Subtype") {
            "Form" => self.draw_form(object, outer, state, depth),
            _ => self.add_image(dict, &state),
        }
    }

    fn draw_form(
        &mut self,
        object: &Stream<'a>,
        outer: &Resources<'a>,
        mut state: State,
        depth: usize,
    ) -> Result<(), DocumentError> {
        let dict = object.dict();
        if depth > MAX_FORMS {
            return Err(DocumentError::TooMany(MAX_FORMS, "nested forms"));
        }
        state.page = multiply(dict.get("Matrix").unwrap_or(IDENTITY), state.page);
        if let Some(bounds) = dict.get("BBox") {
            state.brush.clip_to(&Shape::rectangle(bounds, state.page));
        }
        if dict.contains_key("Group") {
            state.brush.begin_group();
        }
        let own = dict.get::<Dict<'a>>("Resources").map(Resources::new);
        let content = streams::decode(object, &mut self.budget)?;
        self.run(&content, own.as_ref().unwrap_or(outer), state, depth)
    }

    fn add_image(&mut self, image: &Dict<'_>, state: &State) -> Result<(), DocumentError> {
        let State { page: [a, b, c, d, ..], brush, .. } = *state;
        if !self.is_overlay {
            self.images += 1;
            self.image_area += (a * d - b * c).abs();
        }
        if brush.is_off {
            return Ok(());
        }
        // A seal or a signature has a mask, and the text below it stays readable.
        let is_stencil = ["ImageMask", "IM"].iter().any(|key| image.get(key) == Some(true));
        let has_mask = is_stencil || image.contains_key("SMask") || image.contains_key("Mask");
        let surface = Surface::Image { is_opaque: brush.is_opaque() && !has_mask };
        self.canvas.paint(Shape::rectangle([0.0, 0.0, 1.0, 1.0], state.page), surface, brush.clip)
    }

    /// Fills or strokes a path, as its last `operator` says.
    fn paint(
        &mut self,
        mut path: Shape,
        operator: &[u8],
        state: &State,
    ) -> Result<(), DocumentError> {
        let State { page: [a, b, c, d, ..], brush, .. } = *state;
        if brush.is_off || operator == b"n" {
            return Ok(());
        }
        let width = brush.line_width * (a * d - b * c).abs().sqrt();
        let is_stroked = !matches!(operator[0], b'f' | b'F') && width >= MIN_MARKER;
        if let Some(surface) = brush.surface(true).filter(|_| is_stroked) {
            path.strokes(width)
                .try_for_each(|line| self.canvas.paint(line, surface, brush.clip))?;
        }
        path.is_even_odd = operator.ends_with(b"*");
        match brush.surface(false).filter(|_| !matches!(operator[0], b'S' | b's')) {
            Some(surface) => self.canvas.paint(path, surface, brush.clip),
            None => Ok(()),
        }
    }
}

impl State {
    fn apply(&mut self, operator: &[u8], numbers: &[f64]) {
        match (operator, numbers) {
            (b"cm", &[a, b, c, d, e, f]) => self.page = multiply([a, b, c, d, e, f], self.page),
            (b"Tm", &[a, b, c, d, e, f]) => (self.line, self.advance) = ([a, b, c, d, e, f], 0.0),
            (b"BT", _) => (self.line, self.advance) = (IDENTITY, 0.0),
            (b"Td", &[x, y]) => self.next_line(x, y),
            (b"TD", &[x, y]) => {
                self.leading = -y;
                self.next_line(x, y);
            }
            (b"T*" | b"'", _) => self.next_line(0.0, -self.leading),
            (b"\"", &[word, character]) => {
                (self.word_spacing, self.character_spacing) = (word, character);
                self.next_line(0.0, -self.leading);
            }
            (b"Tf", &[size]) => self.size = size,
            (b"TL", &[leading]) => self.leading = leading,
            (b"Tc", &[spacing]) => self.character_spacing = spacing,
            (b"Tw", &[spacing]) => self.word_spacing = spacing,
            (b"Tz", &[percent]) => self.stretch = percent / 100.0,
            (b"Ts", &[rise]) => self.rise = rise,
            _ => {}
        }
    }

    fn next_line(&mut self, x: f64, y: f64) {
        (self.line, self.advance) = (multiply([1.0, 0.0, 0.0, 1.0, x, y], self.line), 0.0);
    }
}

impl Default for State {
    fn default() -> State {
        State {
            page: IDENTITY,
            brush: Brush::default(),
            line: IDENTITY,
            advance: 0.0,
            font: None,
            size: 1.0,
            leading: 0.0,
            character_spacing: 0.0,
            word_spacing: 0.0,
            stretch: 1.0,
            rise: 0.0,
        }
    }
}

fn multiply([a, b, c, d, e, f]: Matrix, then: Matrix) -> Matrix {
    let (x, y) =
        (|p: f64, q: f64| p * then[0] + q * then[2], |p: f64, q: f64| p * then[1] + q * then[3]);
    [x(a, b), y(a, b), x(c, d), y(c, d), x(e, f) + then[4], y(e, f) + then[5]]
}

pub(super) const IDENTITY: Matrix = [1.0, 0.0, 0.0, 1.0, 0.0, 0.0];
/// The width in points of the thinnest pen that can hide a word.
const MIN_MARKER: f64 = 2.5;
const MAX_FORMS: usize = 16;
