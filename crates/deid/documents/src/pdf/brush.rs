//! The part of the graphics state that decides how visible a mark is (ISO 32000-1, 8.4 and 11.6).

use hayro_syntax::object::{Array, Dict, Name, Object};
use hayro_syntax::page::Resources;

use super::canvas::{Ink, Surface};
use super::font::name;
use super::shape::{Bounds, Shape};
use crate::colour::Colour;

#[derive(Clone, Copy)]
pub(super) struct Brush {
    fill: Pen,
    stroke: Pen,
    pub(super) line_width: f64,
    text_mode: u8,
    /// Whether marks mix with what lies below them.
    blends: bool,
    has_soft_mask: bool,
    /// Whether an enclosing group lets the page show through.
    is_in_sheer_group: bool,
    /// Whether marks belong to a layer that is switched off.
    pub(super) is_off: bool,
    pub(super) clip: Bounds,
    /// Whether the true clip may be smaller than `clip`.
    is_clip_rough: bool,
}

#[derive(Clone, Copy)]
struct Pen {
    /// `None` for a pattern or a spot colour.
    colour: Option<Colour>,
    is_plain_space: bool,
    is_pattern: bool,
    alpha: f64,
}

impl Brush {
    pub(super) fn apply(
        &mut self,
        operator: &[u8],
        numbers: &[f64],
        operand: Option<&Object<'_>>,
        resources: &Resources<'_>,
    ) {
        let is_stroke = operator.first().is_some_and(u8::is_ascii_uppercase);
        let pen = if is_stroke { &mut self.stroke } else { &mut self.fill };
        match (operator, numbers, operand) {
            (b"g" | b"G" | b"rg" | b"RG" | b"k" | b"K", ..) => {
                *pen = Pen { colour: Colour::from_shares(numbers), alpha: pen.alpha, ..Pen::BLACK };
            }
            (b"cs" | b"CS", _, Some(Object::Name(space))) => {
                let is_plain_space = is_plain(space, resources);
                let colour = is_plain_space.then_some(Colour::BLACK);
                *pen = Pen { colour, is_plain_space, is_pattern: false, alpha: pen.alpha };
            }
            (b"sc" | b"SC" | b"scn" | b"SCN", ..) => {
                pen.colour = Colour::from_shares(numbers).filter(|_| pen.is_plain_space);
                pen.is_pattern = operand.is_some();
            }
            (b"w", &[width], _) => self.line_width = width,
            (b"Tr", &[mode], _) => self.text_mode = mode as u8,
            (b"gs", _, Some(Object::Name(key))) => {
                self.adopt(&resources.get_ext_g_state(key).unwrap_or_default());
            }
            _ => {}
        }
    }

    pub(super) fn clip_to(&mut self, shape: &Shape) {
        self.clip = self.clip.within(shape.bounds());
        self.is_clip_rough |= !shape.is_box();
    }

    /// The marks of a transparency group are blended as a whole, whatever they say themselves.
    pub(super) fn begin_group(&mut self) {
        self.is_in_sheer_group |= self.blends || self.has_soft_mask || self.fill.alpha < OPAQUE;
    }

    pub(super) fn ink(&self) -> Ink {
        // The modes from 4 on also clip, and paint like those below.
        let pen = match self.text_mode % 4 {
            0 => self.fill,
            1 => self.stroke,
            2 if self.fill.colour == self.stroke.colour => self.fill,
            2 => return Ink::Unknown,
            _ => return Ink::Clear,
        };
        if pen.alpha < CLEAR { Ink::Clear } else { pen.colour.map_or(Ink::Unknown, Ink::Plain) }
    }

    /// What a fill or a stroke leaves on the page.
    pub(super) fn surface(&self, is_stroke: bool) -> Option<Surface> {
        let pen = if is_stroke { self.stroke } else { self.fill };
        // A black marker hides text although it blends.
        let shows_through = self.blends && !pen.colour.is_some_and(Colour::is_dark);
        let is_translucent = self.is_translucent(pen) || pen.is_pattern || shows_through;
        let surface =
            if is_translucent { Surface::Translucent } else { Surface::Solid(pen.colour) };
        (pen.alpha >= CLEAR).then_some(surface)
    }

    /// Whether an image without a mask hides what lies below it.
    pub(super) fn is_opaque(&self) -> bool {
        !self.is_translucent(self.fill) && !self.blends
    }

    fn is_translucent(&self, pen: Pen) -> bool {
        pen.alpha < OPAQUE || self.has_soft_mask || self.is_in_sheer_group || self.is_clip_rough
    }

    fn adopt(&mut self, state: &Dict<'_>) {
        self.fill.alpha = state.get("ca").unwrap_or(self.fill.alpha);
        self.stroke.alpha = state.get("CA").unwrap_or(self.stroke.alpha);
        self.line_width = state.get("LW").unwrap_or(self.line_width);
        if state.contains_key("BM") {
            self.blends = !matches!(&*name(state, "BM"), "Normal" | "Compatible" | "");
        }
        if state.contains_key("SMask") {
            self.has_soft_mask = state.get::<Dict<'_>>("SMask").is_some();
        }
    }
}

impl Default for Brush {
    fn default() -> Brush {
        Brush {
            fill: Pen::BLACK,
            stroke: Pen::BLACK,
            line_width: 1.0,
            text_mode: 0,
            blends: false,
            has_soft_mask: false,
            is_in_sheer_group: false,
            is_off: false,
            clip: Bounds::ALL,
            is_clip_rough: false,
        }
    }
}

impl Pen {
    const BLACK: Pen =
        Pen { colour: Some(Colour::BLACK), is_plain_space: true, is_pattern: false, alpha: 1.0 };
}

/// Whether the numbers of a colour space are shares of grey, RGB or CMYK.
fn is_plain(space: &Name<'_>, resources: &Resources<'_>) -> bool {
    let first = |list: Array<'_>| list.iter::<Name<'_>>().next().map(|name| name.to_vec());
    let family = match resources.get_color_space(space) {
        Some(Object::Array(list)) => first(list).unwrap_or_default(),
        Some(Object::Name(family)) => family.to_vec(),
        _ => space.to_vec(),
    };
    matches!(
        &family[..],
        b"DeviceGray" | b"DeviceRGB" | b"DeviceCMYK" | b"CalGray" | b"CalRGB" | b"ICCBased"
    )
}

/// The opacities below which a mark is not seen, and from which it hides others.
const CLEAR: f64 = 0.05;
const OPAQUE: f64 = 0.85;
