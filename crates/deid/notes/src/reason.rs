//! The reasons for removing a piece of a text, or for leaving it.

use medveil_identifiers::code::resident_id::ResidentId;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::{find_spans, pattern};

use crate::Layer;

/// Why a layer decided about a piece of a text. It never holds any of the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It is a known value, apart from spaces, marks and letter case.
    Known,
    /// It is a part or another spelling of a known value: a given name, a street, 1980年3月4日.
    Variant,
    /// It has the form of its kind, and its check digit is right.
    CheckDigit,
    /// It has the form of its kind.
    Form,
    /// The words beside it say what it is: `住院号`, `Dr.`.
    Context,
    /// The model takes it for its kind.
    Guess {
        /// By how much its kind is ahead of harmless text, on average over its tokens. Guesses near
        /// 0 or below are doubtful.
        lead: i32,
    },
    /// The language model takes it for its kind.
    Meaning {
        /// The probability of its surest piece.
        percent: u8,
    },
    /// The model has found the same name at another place.
    Repeated,
    /// The model takes it for an identifier, but it is a medical term and stays.
    MedicalTerm,
}

impl Reason {
    /// The layer that gives this reason.
    pub fn layer(self) -> Layer {
        match self {
            Reason::Known | Reason::Variant => Layer::Record,
            Reason::CheckDigit | Reason::Form | Reason::Context => Layer::Pattern,
            Reason::Guess { .. } | Reason::Meaning { .. } => Layer::Model,
            Reason::Repeated | Reason::MedicalTerm => Layer::Model,
        }
    }

    /// Its name in explanations.
    pub fn name(self) -> &'static str {
        match self {
            Reason::Known => "known",
            Reason::Variant => "variant",
            Reason::CheckDigit => "check-digit",
            Reason::Form => "form",
            Reason::Context => "context",
            Reason::Guess { .. } => "guess",
            Reason::Meaning { .. } => "meaning",
            Reason::Repeated => "repeated",
            Reason::MedicalTerm => "medical-term",
        }
    }

    /// The reason for a match of a pattern. It needed its context if it is not found alone.
    pub(crate) fn of_pattern(kind: Kind, piece: &str) -> Reason {
        let compact = || -> Vec<u8> { piece.bytes().filter(u8::is_ascii_alphanumeric).collect() };
        let is_checked = match kind {
            // The old numbers of 15 digits have no check digit.
            Kind::CnResidentId => {
                let number = compact();
                number.len() == 18 && ResidentId::parse(&number).is_ok()
            }
            Kind::BankCard => {
                let number = compact();
                pattern::bank_card(&number) || pattern::iban(&number)
            }
            _ => false,
        };
        match is_checked {
            true => Reason::CheckDigit,
            false if find_spans(piece).any(|span| span.end - span.start == piece.len()) => {
                Reason::Form
            }
            false => Reason::Context,
        }
    }
}
