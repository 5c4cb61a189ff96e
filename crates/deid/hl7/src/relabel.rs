//! Writes the labels of visits into a message that the rules have cleaned.

use std::collections::BTreeMap;
use std::ops::Range;

use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::{Fact, Label, Labeller, VisitLabels};

use crate::flat::Segment;
use crate::message::{Line, Message, find_lines, is_header, is_of_batch};
use crate::model::{Field, Meaning, Model, Name};
use crate::people::{pieces, read};
use crate::recode::{join, write_label};
use crate::required::{
    DESCRIPTION, MASKED, UNKNOWN_CLASS, detail_placeholder, neutral_trigger, placeholder,
    renumbered,
};

/// `visits` has the patient and the visit of each PID segment.
pub(crate) fn message(
    message: &Message<'_>,
    visits: &[[String; 2]],
    labeller: &Labeller,
) -> Vec<u8> {
    let (mut lines, mut out) = (Vec::new(), Vec::with_capacity(message.bytes.len()));
    find_lines(message.bytes, &mut lines);
    let (mut copied, mut patients, mut omitted) = (0, 0_usize, BTreeMap::new());
    let stay = lines.iter().find(|line| message.name(line) == Some(*b"PV1"));
    let class = stay.map(|line| message.fields::<3>(line)[2].clone()).unwrap_or_default();
    for line in &lines {
        let before = &message.bytes[std::mem::replace(&mut copied, line.end)..line.start];
        let Some(name) = message.name(line).filter(|name| !is_of_batch(name)) else {
            out.extend([before, line.of(message.bytes)].concat());
            continue;
        };
        patients += usize::from(&name == b"PID");
        let keys = visits.get(patients.saturating_sub(1));
        let keys = keys.map_or([""; 2], |keys| keys.each_ref().map(String::as_str));
        let rewriter =
            Rewriter { message, name, class: &class, labels: VisitLabels { labeller, keys } };
        let omitted = omitted.entry((patients, name)).or_insert(0);
        match rewriter.segment(line, *omitted) {
            Some(segment) => out.extend([before, &segment].concat()),
            None => *omitted += 1,
        }
    }
    out.extend_from_slice(&message.bytes[copied..]);
    out
}

/// Rewrites one segment.
struct Rewriter<'a> {
    message: &'a Message<'a>,
    name: Name,
    /// The type of the message's visit.
    class: &'a Range<usize>,
    labels: VisitLabels<'a>,
}

impl Rewriter<'_> {
    /// `None` if the segment is omitted, like so many of its name before it.
    fn segment(&self, line: &Line, omitted: usize) -> Option<Vec<u8>> {
        let (separator, model) = (self.message.separators.field, Model::get());
        let ranges = Vec::from_iter(pieces(self.message, line.start..line.end, separator));
        let text = |number: usize| ranges.get(number).map(|it| self.code(it)).unwrap_or_default();
        let is_entry = matches!(&self.name, b"DG1" | b"PR1");
        let main = Segment::main_field(&self.name).map(|(number, fact)| {
            let number = if is_entry && text(number).is_empty() { DESCRIPTION } else { number };
            (number, self.labels.get(fact, &text(number)))
        });
        let (main, label) = main.unwrap_or((0, Label::Same));
        if label == Label::Omitted {
            return None;
        }
        let is_concealed = &self.name != b"PV1" && label.conceals(&text(main));
        let fields = ranges.iter().enumerate().map(|(at, range)| {
            let number = at + usize::from(is_header(&self.name));
            let field = match (&self.name, number) {
                (b"OBX", 5) => model.value(&text(2)),
                _ => model.field(&self.name, number).copied(),
            };
            match (field, number) {
                (Some(_), _) if number == main => self.main_field(range, &label),
                _ if range.is_empty() => Vec::new(),
                (_, DESCRIPTION) if is_entry && label != Label::Same => Vec::new(),
                (_, DESCRIPTION) if is_entry => self.copy(range),
                (_, 1) if is_entry && omitted > 0 => {
                    renumbered(&text(1), omitted).to_string().into_bytes()
                }
                (Some(field), _) if is_concealed && self.is_detail(number, field) => {
                    self.or_placeholder(number, Vec::new())
                }
                (Some(field), _) => self.or_placeholder(number, self.field(number, field, range)),
                (None, _) => self.copy(range),
            }
        });
        let mut fields = Vec::from_iter(fields);
        if let Some((number, _)) = Segment::main_field(&self.name)
            && let Some(code) = fields.get_mut(number).filter(|code| code.is_empty())
        {
            *code = placeholder(&self.name, number).unwrap_or_default().into();
        }
        Some(self.join(fields, &(line.start..line.end), separator))
    }

    /// The field that says what the segment is about. The standard requires it.
    fn main_field(&self, range: &Range<usize>, label: &Label) -> Vec<u8> {
        match label {
            Label::Hidden if &self.name == b"PV1" => UNKNOWN_CLASS.into(),
            Label::Hidden => MASKED.join(&self.message.separators.component),
            _ => self.coded(range, label),
        }
    }

    /// Whether a field may tell what its segment is about, as a dose or a unit does.
    fn is_detail(&self, number: usize, field: Field) -> bool {
        use Kind::{Drug, FreeText, LaboratoryValue, Measure};
        matches!(field.meaning, Meaning::Kind(Drug | FreeText | LaboratoryValue | Measure))
            && !matches!(field.ty, "ID" | "SI" | "TQ")
            && !matches!((&self.name, number), (b"DG1", 6 | 15) | (b"PR1", 14))
    }

    fn field(&self, number: usize, field: Field, range: &Range<usize>) -> Vec<u8> {
        if matches!((&self.name, number), (b"MSH", 9) | (b"EVN", 1)) {
            return self.trigger(range);
        }
        let Meaning::Kind(kind) = field.meaning else { return self.copy(range) };
        let fact = match (&self.name, number, kind) {
            (b"PV1", 45, _) => Some(Fact::Discharge),
            (b"DG1", 15, _) | (b"PR1", 14, _) if self.code(range) == "1" => None,
            (b"DG1", 7..=15, _) | (b"PR1", 14, _) | (b"PV1", 4 | 14 | 18 | 36, _) => {
                Some(Fact::Echo)
            }
            (b"PV2", 10 | 11, _) => Some(Fact::Echo),
            (b"AL1" | b"IAM", _, Kind::Diagnosis) => Some(Fact::Event),
            _ => Fact::from_kind(kind).filter(|fact| *fact != Fact::Date),
        };
        let repetition = self.message.separators.repetition;
        self.map(range, repetition, |_, value| match fact {
            Some(fact) => self.coded(value, &self.labels.get(fact, &self.code(value))),
            None => self.dates_and_texts(field, value),
        })
    }

    /// Puts a constant into a field that the labels have emptied, if the standard requires it.
    fn or_placeholder(&self, number: usize, value: Vec<u8>) -> Vec<u8> {
        match detail_placeholder(&self.name, number) {
            Some(constant) if value.is_empty() => constant.into(),
            _ => value,
        }
    }

    fn trigger(&self, range: &Range<usize>) -> Vec<u8> {
        let is_hidden = !self.class.is_empty()
            && self.labels.get(Fact::VisitType, &self.code(self.class)) == Label::Hidden;
        if !is_hidden {
            return self.copy(range);
        }
        self.map(range, self.message.separators.component, |_, part| {
            neutral_trigger(&self.message.bytes[part.clone()]).into()
        })
    }

    fn dates_and_texts(&self, field: Field, range: &Range<usize>) -> Vec<u8> {
        let (parts, separators) = (field.parts(field.meaning), self.message.separators);
        self.map(range, separators.component, |component, range| {
            self.map(range, separators.subcomponent, |sub, range| {
                let part = parts.get(component).and_then(|parts| parts.get(sub));
                let fact = match part.map(|part| part.meaning) {
                    Some(Meaning::Kind(Kind::EventDate)) => Fact::Date,
                    Some(Meaning::Kind(Kind::FreeText)) => Fact::Text,
                    _ => return self.copy(range),
                };
                self.coded(range, &self.labels.get(fact, &self.code(range)))
            })
        })
    }

    /// A new label takes the place of the code, and only the coding system stays beside it.
    fn coded(&self, range: &Range<usize>, label: &Label) -> Vec<u8> {
        let mut new = match label {
            Label::Same => return self.copy(range),
            Label::New(text) => Some(text),
            Label::Hidden | Label::Omitted => return Vec::new(),
        };
        self.map(range, self.message.separators.component, |at, part| {
            let mut out = Vec::new();
            match new.take() {
                Some(text) => write_label(self.message, part.clone(), text, &mut out),
                None if at == 2 => out = self.copy(part),
                None => {}
            }
            out
        })
    }

    /// The first component that is not empty.
    fn code(&self, range: &Range<usize>) -> String {
        let mut parts = pieces(self.message, range.clone(), self.message.separators.component);
        parts.find(|it| !it.is_empty()).and_then(|it| read(self.message, it)).unwrap_or_default()
    }

    /// Rewrites the pieces of a range that are not empty.
    fn map(
        &self,
        range: &Range<usize>,
        separator: u8,
        mut rewrite: impl FnMut(usize, &Range<usize>) -> Vec<u8>,
    ) -> Vec<u8> {
        let all = pieces(self.message, range.clone(), separator).enumerate();
        let all =
            all.map(|(at, piece)| if piece.is_empty() { vec![] } else { rewrite(at, &piece) });
        self.join(all.collect(), range, separator)
    }

    /// Joins the new pieces of a range. Its trailing separators stay only if nothing has changed.
    fn join(&self, pieces: Vec<Vec<u8>>, range: &Range<usize>, separator: u8) -> Vec<u8> {
        let whole = pieces.join(&separator);
        if whole == self.message.bytes[range.clone()] { whole } else { join(pieces, separator) }
    }

    fn copy(&self, range: &Range<usize>) -> Vec<u8> {
        self.message.bytes[range.clone()].to_vec()
    }
}
