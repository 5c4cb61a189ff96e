//! Shared code of the actions that add noise to numbers.

use chacha20::ChaCha20Rng;
use medveil_privacy::GridError;

use super::{Cell, Site, Takes, Transform};
use crate::effect::Effect;
use crate::kind::Text;
use crate::parameter::{Parameter, Shape};
use crate::refusal::Refusal;
use crate::study::site;

pub(super) const EPSILON: Parameter = Parameter {
    name: "epsilon",
    shape: Shape::Number(1e-6, 1e6),
    default: None,
    doc: Text {
        en: "the privacy loss per released value", zh: "每个发布值消耗的隐私预算"
    },
};

pub(super) const LOWER: Parameter = Parameter {
    name: "lower",
    shape: Shape::Number(-1e9, 1e9),
    default: None,
    doc: Text {
        en: "the lower bound; smaller values are clamped", zh: "下界；更小的值取为下界"
    },
};

pub(super) const UPPER: Parameter = Parameter {
    name: "upper",
    shape: Shape::Number(-1e9, 1e9),
    default: None,
    doc: Text {
        en: "the upper bound; larger values are clamped", zh: "上界；更大的值取为上界"
    },
};

pub(super) const DECIMALS: Parameter = Parameter {
    name: "decimals",
    shape: Shape::Integer(0, 18),
    default: Some("0"),
    doc: Text { en: "decimals of the value's grid", zh: "数值网格的小数位数" },
};

/// The random streams for a column or path. Every value of a record draws from its own stream.
pub(super) struct Stream {
    label: Box<str>,
    first: u64,
}

impl Stream {
    pub(super) fn new(label: &str) -> Self {
        Stream { label: label.into(), first: site(label, 0) }
    }

    /// The number of the stream for a value.
    pub(super) fn number(&self, cell: &Cell<'_>) -> u64 {
        if cell.occurrence == 0 { self.first } else { site(&self.label, cell.occurrence) }
    }
}

/// A transform that calls `release` with each cell and its own random stream.
pub(super) fn transform<F>(site: &Site<'_>, release: F) -> Box<dyn Transform>
where
    F: Fn(&mut ChaCha20Rng, &Cell<'_>, &mut String) -> Result<(), GridError>
        + Send
        + Sync
        + 'static,
{
    Box::new(Noise { release, stream: Stream::new(site.label) })
}

struct Noise<F> {
    release: F,
    stream: Stream,
}

impl<F> Transform for Noise<F>
where
    F: Fn(&mut ChaCha20Rng, &Cell<'_>, &mut String) -> Result<(), GridError> + Send + Sync,
{
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        match (self.release)(&mut cell.record.rng(self.stream.number(cell)), cell, out) {
            Ok(()) => Ok(Effect::Replaced),
            Err(GridError::Overflow { .. }) => Err(Refusal::NumberOverflow),
            Err(_) => Err(Refusal::NotANumber),
        }
    }

    fn takes(&self) -> Takes {
        Takes::Numbers
    }
}
