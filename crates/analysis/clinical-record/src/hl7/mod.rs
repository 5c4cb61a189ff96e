//! Turns one patient's HL7 v2 messages into FHIR resources.
//!
//! Messages are events. A later one can correct or withdraw what an earlier one said, so they are
//! converted together.
//!
//! | module | subject |
//! |---|---|
//! | `segment` | a cursor that removes the fields that it reads |
//! | `results`, `isolates` | tests, results and documents; the culture behind a susceptibility |
//! | `orders`, `dosage` | what control codes do to an order; a drug's dose and timing |
//! | `history` | the patient, allergies, diagnoses, procedures and drugs |

mod dosage;
mod history;
mod isolates;
mod orders;
mod results;
mod segment;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use dosage::{Dosage, Timing};
use isolates::Finding;
use medveil_hl7::{DecodedSegment, Reading};
use orders::{Control, OrderNumbers};
use results::Order;
use segment::Segment;
use serde_json::Value;

use crate::builder::{ResourceBuilder, concept};
use crate::{ClinicalTime, Section, Standing, State};

/// Segments about the transmission, about other people, or about payment.
const ADMINISTRATIVE: &str =
    "FHS BHS BTS FTS MSH MSA SFT UAC EVN PD1 MRG ROL PRT CTD ARV IN1 IN2 IN3 GT1 FT1 DRG UB1 UB2";

/// What became of some messages. Each is known by its position among them.
#[derive(Default)]
pub struct Conversion {
    pub resources: Vec<ConvertedResource>,
    /// The segments that are in no resource. The name is empty if they could not be read.
    pub skipped: Vec<(usize, String)>,
}

/// A resource, with the message and the segments from which it was made.
pub struct ConvertedResource {
    pub resource: Value,
    pub message: usize,
    pub segments: BTreeSet<String>,
    /// The later messages that say exactly the same.
    pub repeats: Vec<usize>,
}

/// A resource that later segments and messages may still change.
struct Draft {
    builder: ResourceBuilder,
    segments: BTreeSet<String>,
    /// The order that it belongs to, or else the kind of list that it is on.
    group: String,
    /// What it is about within its group. It is empty for an order itself.
    item: String,
    time: String,
    state: Option<State>,
    /// The state to which a refused request returns it.
    previous: Option<State>,
    /// A status that is not understood.
    unknown: Option<String>,
    /// Whether control codes apply to it.
    is_ordered: bool,
    numbers: OrderNumbers,
    parent_order: OrderNumbers,
    /// For an ordered drug.
    dosage: Option<Dosage>,
    /// The version to which the order returns if this change is refused.
    unchanged: Option<usize>,
    /// For a version that ran until a change: the time of that, and the state that it leaves.
    change: Option<(String, Option<State>)>,
    /// For a susceptibility: the draft that reports its organism.
    isolate: Option<usize>,
    /// Whether it replaces earlier versions of its item.
    is_revision: bool,
    message: usize,
}

/// Reads the segments of one message after another.
#[derive(Default)]
struct MessageReader {
    number: usize,
    /// MSH-7 and MSH-9 of that message.
    sent: String,
    message_type: String,
    /// Whether it is a message of results that has no OBR.
    lacks_report: bool,
    findings: Vec<Finding>,
    drafts: Vec<Draft>,
    order: Option<Order>,
    control: Option<Control>,
    /// The draft that a following NTE is about.
    subject: Option<usize>,
}

/// Converts messages, in the order in which they were sent.
pub fn convert(messages: &[&[u8]]) -> Conversion {
    let (mut conversion, mut decoded) = (Conversion::default(), Vec::new());
    for (number, message) in messages.iter().enumerate() {
        match Reading::open(message, None) {
            Ok(reading) => decoded.push((number, reading.segments())),
            Err(_) => conversion.skipped.push((number, String::new())),
        }
    }
    decoded.sort_by_cached_key(|(_, it)| Some(ClinicalTime::parse(&header(it, 7))?.span(0).start));
    let mut reader = MessageReader::default();
    for (number, segments) in decoded {
        let sent = header(&segments, 7);
        let zone = sent.find(['+', '-']).map_or("", |sign| &sent[sign..]);
        (reader.number, reader.message_type) = (number, header(&segments, 9));
        reader.sent.clone_from(&sent);
        reader.lacks_report = matches!(reader.message_type.as_str(), "ORU" | "OUL")
            && segments.iter().all(|segment| segment.name != "OBR");
        for segment in results::join_wrapped_lines(segments) {
            reader.read(Segment::new(segment, zone), &mut conversion);
        }
        reader.close_control();
    }
    let mut drafts = reader.drafts;
    apply_revisions(&mut drafts);
    orders::end_changed_versions(&mut drafts);
    isolates::withdraw_with_cultures(&mut drafts);

    // Every message about a stay repeats the allergies and diagnoses.
    let mut seen = BTreeMap::new();
    for Draft { mut builder, segments, message, state, unknown, dosage, .. } in drafts {
        let state = dosage.map_or(state, |dosage| dosage.write(&mut builder, state));
        if let Some(word) = unknown {
            builder.add_unknown_state(&word);
        }
        state.into_iter().for_each(|state| builder.add_state(state));
        let resource = builder.build();
        let at = *seen.entry(resource.to_string()).or_insert(conversion.resources.len());
        match conversion.resources.get_mut(at) {
            Some(first) => first.repeats.push(message),
            None => conversion.add(resource, message, segments),
        }
    }
    conversion
}

impl Conversion {
    fn add(&mut self, resource: Value, message: usize, segments: BTreeSet<String>) {
        self.resources.push(ConvertedResource { resource, message, segments, repeats: Vec::new() });
    }
}

impl MessageReader {
    fn read(&mut self, mut segment: Segment<'_>, conversion: &mut Conversion) {
        let name = segment.name.clone();
        let changed = match name.as_str() {
            "PID" | "NK1" => {
                conversion.add(history::person(&mut segment), self.number, [name].into());
                self.subject = None;
                return;
            }
            "ORC" => return self.read_control(&mut segment),
            "OBR" => self.read_order(&mut segment),
            "TXA" => self.read_document(&mut segment),
            "OBX" => self.read_observation(&mut segment),
            "SPM" => self.read_specimen(&mut segment),
            "AL1" | "IAM" => self.add(history::allergy(&mut segment)),
            "DG1" => self.add(history::diagnosis(&mut segment)),
            "PR1" => self.add(history::procedure(&mut segment)),
            "RXA" | "RXD" | "RXE" | "RXG" | "RXO" => {
                let control = self.control.as_ref().map_or("", |control| &control.codes);
                self.add(history::drug(&mut segment, control))
            }
            "RXR" | "TQ1"
                if let Some(subject) = self.subject
                    && let Some(dosage) = &mut self.drafts[subject].dosage =>
            {
                dosage.add(&mut segment);
                subject
            }
            "TQ1" if let (Some(control), None) = (&mut self.control, self.subject) => {
                return Timing::add_segment(&mut control.steps, &mut segment);
            }
            "NTE" if let (Some(control), None) = (&mut self.control, self.subject) => {
                return control.reason.extend(["\n", &segment.text(3)]);
            }
            "NTE" => self.read_note(&mut segment),
            "RXC" if let Some(subject) = self.subject => {
                history::ingredient(&mut segment, &mut self.drafts[subject]);
                subject
            }
            "RXR" | "TQ1" | "IAR" if let Some(subject) = self.subject => subject,
            _ => {
                if ADMINISTRATIVE.split(' ').all(|other| other != name) {
                    conversion.skipped.push((self.number, name));
                }
                return;
            }
        };
        self.subject = Some(changed);
        self.drafts[changed].segments.insert(name);
        segment.finish(&mut self.drafts[changed].builder);
    }

    fn read_note(&mut self, note: &mut Segment<'_>) -> usize {
        let subject = self
            .subject
            .unwrap_or_else(|| self.add(Draft::new(Section::Reports, concept("Comment", "", ""))));
        // Who wrote it, and what kind of comment it is.
        note.repetitions(2);
        note.repetitions(4);
        self.drafts[subject].builder.add_note(&note.text(3));
        subject
    }

    fn add(&mut self, draft: Draft) -> usize {
        self.drafts.push(Draft { message: self.number, ..draft });
        self.drafts.len() - 1
    }
}

impl Draft {
    fn new(section: Section, concept: Value) -> Self {
        let first = &concept["coding"][0];
        let item =
            if first["code"] == "" { concept.to_string() } else { first["code"].to_string() };
        Self {
            builder: ResourceBuilder::new(section, concept),
            segments: BTreeSet::new(),
            group: format!("{section:?}"),
            item,
            time: String::new(),
            state: None,
            previous: None,
            unknown: None,
            is_ordered: false,
            numbers: OrderNumbers::default(),
            parent_order: OrderNumbers::default(),
            dosage: None,
            unchanged: None,
            change: None,
            isolate: None,
            is_revision: false,
            message: 0,
        }
    }

    fn set_time(&mut self, time: String) {
        self.builder.set_period(&time, "");
        self.time = time;
    }

    /// Applies a code by one of the standard's tables. The gravest state counts.
    fn apply_status(&mut self, code: &str, table: &[(&str, State)]) {
        match table.iter().find(|(codes, _)| codes.split(' ').any(|known| known == code)) {
            Some((_, state)) => self.apply_state(*state),
            None if code.is_empty() => {}
            None => self.unknown = Some(code.to_owned()),
        }
    }

    fn apply_state(&mut self, state: State) {
        if self.state.is_none_or(|old| old == State::Final || old.standing() < state.standing()) {
            self.state = Some(state);
        }
    }

    /// Applies an action code of table 0206 or 0323.
    fn apply_action(&mut self, code: &str) {
        self.is_revision |= code == "U";
        if !["A", "U", "X", "S"].contains(&code) {
            self.apply_status(code, &[("D", State::EnteredInError)]);
        }
    }

    fn is_void(&self) -> bool {
        self.state.is_some_and(|state| state.standing() == Standing::Void)
    }

    /// Whether it takes the place of an earlier draft of its group.
    fn replaces(&self, earlier: &Self) -> bool {
        let is_same_time = self.time == earlier.time
            || self.group.starts_with(results::NUMBERED)
                && (self.time.is_empty() || earlier.time.is_empty());
        let is_same = self.item == earlier.item && is_same_time;
        let completes = match earlier.state {
            Some(State::Preliminary) => {
                matches!(self.state, Some(State::Final | State::Preliminary))
            }
            Some(State::Pending | State::Ordered) => true,
            _ => false,
        };
        let cancels_order = self.item.is_empty() && self.is_void() && is_same_time;
        cancels_order || is_same && (self.is_revision || self.is_void() || completes)
    }
}

fn apply_revisions(drafts: &mut [Draft]) {
    let mut groups = BTreeMap::<String, Vec<usize>>::new();
    for number in 0..drafts.len() {
        let (before, [later, ..]) = drafts.split_at_mut(number) else { continue };
        if later.dosage.is_some() {
            continue;
        }
        let group = groups.entry(later.group.clone()).or_default();
        group.retain(|earlier| {
            let earlier = &mut before[*earlier];
            let is_replaced = earlier.message != later.message && later.replaces(earlier);
            if is_replaced {
                earlier.state = later.state.filter(|_| later.is_void()).or(Some(State::Superseded));
            }
            !is_replaced
        });
        group.push(number);
    }
}

/// A field of MSH, as it was written.
fn header(segments: &[DecodedSegment], field: usize) -> String {
    let header = segments.iter().find(|segment| segment.name == "MSH");
    header.map(|header| Segment::new(header.clone(), "").code(field)).unwrap_or_default()
}
