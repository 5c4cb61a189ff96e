//! The operators that place text and images on a page.

use std::collections::BTreeMap;
use std::rc::Rc;

use hayro_syntax::content::UntypedIter;
use hayro_syntax::object::{Dict, Object, Stream};
use hayro_syntax::page::Resources;

use super::font::{self, Font};
use super::layout::Layout;
use super::rulings::Rulings;
use super::{DAMAGED, streams};
use crate::draft::Draft;
use crate::error::{Budget, DocumentError, MAX_DEPTH};

/// An affine map, as PDF writes it.
pub(super) type Matrix = [f64; 6];

pub(super) struct Interpreter<'a> {
    pub(super) budget: Budget,
    layout: Layout,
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
    pub(super) fn new(budget: Budget) -> Self {
        let (rulings, images, image_area, fonts) = Default::default();
        let layout = Layout::default();
        Interpreter { budget, layout, rulings, images, image_area, fonts }
    }

    /// The text of the page whose content was run.
    pub(super) fn finish_page(&mut self) -> Result<Draft, DocumentError> {
        let layout = std::mem::take(&mut self.layout);
        layout.into_text(&std::mem::take(&mut self.rulings), &mut self.budget)
    }

    pub(super) fn run(
        &mut self,
        content: &[u8],
        resources: &Resources<'a>,
        mut state: State,
        depth: usize,
    ) -> Result<(), DocumentError> {
        let (mut instructions, mut saved) = (UntypedIter::new(content), Vec::new());
        while let Some(instruction) = instructions.next() {
            let number = |operand: &Object<'_>| Some(operand.clone().into_number()?.as_f64());
            let numbers: Vec<f64> = instruction.operands().filter_map(number).collect();
            state.apply(instruction.operator, &numbers);
            self.rulings.apply(instruction.operator, &numbers, state.page);
            let operand = instruction.operands().find(|operand| number(operand).is_none());
            match (&**instruction.operator, operand) {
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
                (b"BI", _) => self.add_image(state.page),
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
            self.layout.add(text, place, width + tracking)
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
        if font::name(dict, "Subtype") != "Form" {
            self.add_image(state.page);
            return Ok(());
        }
        if depth > MAX_FORMS {
            return Err(DocumentError::TooMany(MAX_FORMS, "nested forms"));
        }
        state.page = multiply(dict.get("Matrix").unwrap_or(IDENTITY), state.page);
        let own = dict.get::<Dict<'a>>("Resources").map(Resources::new);
        let content = streams::decode(object, &mut self.budget)?;
        self.run(&content, own.as_ref().unwrap_or(outer), state, depth)
    }

    fn add_image(&mut self, [a, b, c, d, ..]: Matrix) {
        self.images += 1;
        self.image_area += (a * d - b * c).abs();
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

const IDENTITY: Matrix = [1.0, 0.0, 0.0, 1.0, 0.0, 0.0];
const MAX_FORMS: usize = 16;
