//! How FHIR, HL7 v2, CDA and DICOM learn the labels of their visits.
//!
//! A format applies the rules, [flattens](crate::flat) the result, and then asks a [`Labeller`]
//! about each value that describes a visit. It changes nothing on its own.

use std::sync::Arc;

use crate::kind::Kind;

/// Takes a patient's canonical id with the number of a visit, and a value that the rules release.
pub type Labeller = Arc<dyn Fn([&str; 2], Fact, &str) -> Label + Send + Sync>;

/// What a value says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fact {
    /// It has no value. The label says whether the patient is released.
    Patient,
    Date,
    Discharge,
    VisitType,
    Department,
    Diagnosis,
    Procedure,
    /// The released id of a record that another one refers to.
    Reference,
    /// A copy of a recoded fact in another form, such as a DRG or the days of a stay.
    Echo,
    Drug,
    Test,
    /// The code of any other event, such as an order or a report.
    Event,
    Text,
}

/// What a format writes for a value.
#[derive(Clone, PartialEq, Eq)]
pub enum Label {
    Same,
    /// This text, without the names and translations of the value. It may equal the value.
    New(String),
    Hidden,
    /// Not even the record or entry that holds the value.
    Omitted,
}

/// The labels of one visit.
#[derive(Clone, Copy)]
pub struct VisitLabels<'a> {
    pub labeller: &'a Labeller,
    pub keys: [&'a str; 2],
}

impl Fact {
    pub fn from_kind(kind: Kind) -> Option<Fact> {
        Some(match kind {
            Kind::EventDate => Fact::Date,
            Kind::Department => Fact::Department,
            Kind::Diagnosis | Kind::DiagnosisCode => Fact::Diagnosis,
            Kind::Procedure => Fact::Procedure,
            Kind::Drug => Fact::Drug,
            Kind::FreeText => Fact::Text,
            _ => return None,
        })
    }

    /// Whether all of its values in a release get the same label.
    pub fn is_uniform(self) -> bool {
        matches!(self, Fact::Echo | Fact::Drug | Fact::Test | Fact::Event | Fact::Text)
    }
}

impl Label {
    /// The text that stands for `value`; empty if there is none.
    pub fn text<'a>(&'a self, value: &'a str) -> &'a str {
        match self {
            Label::Same => value,
            Label::New(text) => text,
            Label::Hidden | Label::Omitted => "",
        }
    }

    /// Whether it says less than `value`, which the details beside it must then not reveal.
    pub fn conceals(&self, value: &str) -> bool {
        *self == Label::Hidden || self.text(value) != value
    }
}

impl VisitLabels<'_> {
    pub fn get(&self, fact: Fact, value: &str) -> Label {
        (self.labeller)(self.keys, fact, value)
    }

    /// Whether a [uniform](Fact::is_uniform) fact is left out.
    pub fn hides(&self, fact: Fact) -> bool {
        self.get(fact, "") != Label::Same
    }
}

/// Whether a patient's records wait for a later delivery.
pub fn is_waiting(labeller: Option<&Labeller>, patient: &str) -> bool {
    labeller.is_some_and(|label| label([patient, ""], Fact::Patient, "") == Label::Omitted)
}
