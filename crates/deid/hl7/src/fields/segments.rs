//! Pairs the segments of a message with those of its release, and then their fields.

use std::ops::Range;

use medveil_decisions::fields::{Duty, Field, FieldPair, Malformed, Place, Role};
use medveil_deid_core::identity::Mention;

use super::content::content_kind;
use super::labels;
use super::listing::Course;
use super::origins::Origins;
use super::places::{MESSAGE, Places, STRAY_LINE};
use super::values::Side;
use crate::attributes::repeats_attribute;
use crate::message::{Line, Message, is_header, is_of_batch};
use crate::model::{Name, has_published_date};
use crate::people::{Pieces, pieces};
use crate::required::{NO_DATE, NULL, placeholder};
use crate::rules::{Rules, SegmentRule};
use crate::separators::Separators;

/// Lists the fields of one pair of messages.
pub(super) struct Lister<'a> {
    pub rules: &'a Rules,
    pub source: Side<'a>,
    pub released: Side<'a>,
    pub places: &'a mut Places,
    pub origins: &'a mut Origins,
    pub fields: &'a mut FieldPair,
    /// Those of the current segment.
    pub separators: Separators,
    /// The number of its patient among the PID segments, and among those with an id.
    pub patient: usize,
    pub known_patient: Option<u32>,
    /// Whether the message has a patient's attribute, so that local recoding has surely run.
    pub is_recoded: bool,
}

/// A field of a source segment, and the same field of the released one. Either may be empty.
pub(super) struct PairedField<'a> {
    pub segment: &'a Name,
    pub number: usize,
    pub place: Place,
    pub source: Range<usize>,
    pub released: Range<usize>,
}

/// A source segment.
struct PairedSegment<'a> {
    name: Name,
    rule: &'a SegmentRule,
    line: &'a Line,
    released: Option<&'a Line>,
    /// Whether no rule is applied to it, since it is left out as a whole.
    is_skipped: bool,
    /// Whether the plan requires that.
    must_go: bool,
}

impl<'a> Lister<'a> {
    pub fn new(
        rules: &'a Rules,
        [source, released]: [Side<'a>; 2],
        places: &'a mut Places,
        origins: &'a mut Origins,
        fields: &'a mut FieldPair,
    ) -> Self {
        Lister {
            rules,
            source,
            released,
            places,
            origins,
            fields,
            separators: source.message.separators,
            patient: 0,
            known_patient: None,
            is_recoded: false,
        }
    }

    /// # Errors
    /// The release has a line that the source lacks, or lacks a segment that must stay.
    pub fn message(
        mut self,
        patients: &[(String, Option<Mention>)],
        is_released: bool,
    ) -> Result<(), Malformed> {
        let root = Field { place: MESSAGE, duty: Duty::Sequence, ..Field::default() };
        self.fields.source.open(root);
        if is_released {
            self.fields.released.open(root);
        }

        // The segments before the first PID belong to its patient.
        let mut patients = patients.iter().enumerate();
        self.begin_patient(patients.next());
        let mut has_met_patient = false;

        let (source, released) = (self.source, self.released);
        let mut rest = released.lines.iter().peekable();
        for line in source.lines {
            let Some(name) = source.message.name(line) else {
                let field =
                    Field { place: STRAY_LINE, patient: self.known_patient, ..Field::default() };
                self.fields
                    .source
                    .push(field, &String::from_utf8_lossy(line.of(source.message.bytes)));
                continue;
            };
            if &name == b"PID" && std::mem::replace(&mut has_met_patient, true) {
                self.begin_patient(patients.next());
            }

            let (rule, is_around) = (self.rules.segment(&name), is_of_batch(&name));
            let must_go = rule.goes || is_around && !self.rules.allows_batches;
            let own = rest.next_if(|own| !must_go && released.message.is(own, &name));
            let may_go = must_go || is_around || self.rules.recodes && labels::is_listed(&name);
            if is_released && own.is_none() && !may_go {
                return Err(Malformed::Released);
            }
            let is_skipped = must_go || is_around && own.is_none();
            self.segment(&PairedSegment { name, rule, line, released: own, is_skipped, must_go })?;
        }

        self.fields.source.close(0);
        if is_released {
            self.fields.released.close(0);
        }
        rest.next().map_or(Ok(()), |_| Err(Malformed::Released))
    }

    fn begin_patient(&mut self, patient: Option<(usize, &(String, Option<Mention>))>) {
        if let Some((number, (id, _))) = patient {
            self.patient = number;
            self.known_patient = (!id.is_empty()).then(|| self.fields.source.add_patient(id));
        }
    }

    fn segment(&mut self, segment: &PairedSegment<'_>) -> Result<(), Malformed> {
        let PairedSegment { name, rule, line, released, .. } = segment;
        let (source, release) = (self.source.message, self.released.message);
        let separators = source.separators_of(name, line);
        if released.is_some_and(|own| release.separators_of(name, own) != separators) {
            return Err(Malformed::Released);
        }
        self.separators = separators.unwrap_or(source.separators);

        let place = self.places.segment(name, rule.number);
        let role = if name == b"PID" { Role::Patient } else { Role::Entry };
        let patient = self.known_patient;
        let group = Field { place, duty: Duty::Sequence, role, patient, ..Field::default() };
        let source_group = self.fields.source.open(group);
        let released_group = released.map(|_| self.fields.released.open(group));

        // MSH-1 is the separator itself, and MSH-2 has the others.
        let mut old = fields_of(source, Some(line), self.separators);
        let mut new = fields_of(release, *released, self.separators);
        let (mut number, mut value_type, shape) = (0, &[][..], &source.shape[..]);
        if is_header(name) {
            let (old, new) = (old.next().unwrap_or_default(), new.next().unwrap_or_default());
            if released.is_some() && self.source.bytes(&old) != self.released.bytes(&new) {
                return Err(Malformed::Released);
            }
            number = 2;
        }

        loop {
            number += 1;
            let (source, released) = match (old.next(), new.next()) {
                (None, None) => break,
                (source, released) => (source.unwrap_or_default(), released.unwrap_or_default()),
            };
            if source.is_empty() && released.is_empty() {
                continue;
            }
            if number == 2 {
                value_type = &shape[source.clone()];
            }

            let place = self.places.field(place, number);
            let firsts = (self.fields.source.len(), self.fields.released.len());
            self.field(segment, PairedField { segment: name, number, place, source, released });
            if let Some(kind) = content_kind(name, number, value_type) {
                self.fields.source.add_content(kind, firsts.0);
                self.fields.released.add_content(kind, firsts.1);
            }
        }

        self.fields.source.close(source_group);
        if let Some(group) = released_group {
            self.fields.released.close(group);
        }
        Ok(())
    }

    #[inline]
    fn field(&mut self, segment: &PairedSegment<'_>, mut field: PairedField<'_>) {
        let (rules, name, number) = (self.rules, field.segment, field.number);
        let is_equal = self.source.bytes(&field.source) == self.released.bytes(&field.released);
        let has_constant = self.has_constant(&field);
        if has_constant {
            field.released = 0..0;
        }
        let may_be_adjusted = rules.recodes && segment.released.is_some();
        let is_same = !has_constant
            && (is_equal || may_be_adjusted && self.is_adjusted(&field, segment.line));

        let rule = segment.rule.field(number);
        let mut course = Course::new(rule);
        if segment.is_skipped {
            (course.is_unread, course.is_removed) = (true, segment.must_go);
        } else if number == 5 && name == b"OBX" {
            course = self.result(&field, segment.line, rule);
        } else if has_published_date(name, number) && rules.shifts(rules.field(rule)) {
            course = Course::removed(rule);
        } else if self.is_recoded {
            course.is_removed = repeats_attribute(name, number, None);
        }
        course.lists_structure = !is_same && segment.released.is_some();

        let first = self.fields.source.len();
        self.list(&field, &course, is_same);
        if has_constant && is_equal {
            // The source has the constant itself, so no value is lost.
            self.fields.source.truncate(first);
        }
    }

    /// Whether a released field holds the constant for a removed value.
    #[inline]
    fn has_constant(&self, field: &PairedField<'_>) -> bool {
        let released = self.released.bytes(&field.released);
        if released != NULL.as_bytes() && released != NO_DATE.as_bytes() {
            return self.rules.recodes && labels::is_hidden(field, released, &self.separators);
        }

        // A label may fill a required field that was empty.
        let constant = placeholder(field.segment, field.number);
        constant.is_some_and(|constant| constant.as_bytes() == released)
            && (self.rules.recodes || !field.source.is_empty())
    }
}

/// The fields behind the name of a segment.
#[inline]
fn fields_of<'a>(message: &'a Message<'_>, line: Option<&Line>, marks: Separators) -> Pieces<'a> {
    let (start, end) = line.map_or((0, 0), |line| (line.start, line.end));
    pieces(message, start + 4..end, marks.field)
}
