//! The dose and timing of an ordered drug (RXO, RXE, RXR, TQ1, and the type TQ).

use serde_json::json;

use super::segment::{Segment, component};
use crate::builder::ResourceBuilder;
use crate::{ClinicalTime, State};

/// The repeat patterns of a single dose. Chinese hospitals write `ST`.
const ONCE: [&str; 4] = ["ONCE", "ST", "STAT", "SOS"];

#[derive(Clone, Default)]
pub(super) struct Dosage {
    amount: String,
    instructions: String,
    route: String,
    /// A taper has several.
    pub(super) steps: Vec<Timing>,
    /// When it was ordered.
    pub(super) ordered: String,
    /// When a later message has it end.
    pub(super) stopped: String,
}

#[derive(Clone, Default)]
pub(super) struct Timing {
    text: String,
    start: String,
    end: String,
    days: Option<i32>,
    /// Whether it has a duration or a number of doses.
    is_limited: bool,
    is_segment: bool,
}

impl Dosage {
    /// Reads an RXO or an RXE.
    pub(super) fn read(segment: &mut Segment<'_>) -> Self {
        let is_encoded = segment.name == "RXE";
        let first = if is_encoded { 3 } else { 2 };
        let range = joined(&[&segment.text(first), &segment.text(first + 1)], "–");
        Self {
            amount: joined(&[&range, &segment.names(first + 2)], " "),
            instructions: joined(&[&segment.names(first + 3), &segment.names(7)], ", "),
            steps: if is_encoded { Timing::read_field(segment, 1) } else { Vec::new() },
            ..Self::default()
        }
    }

    /// Reads an RXR or a TQ1.
    pub(super) fn add(&mut self, segment: &mut Segment<'_>) {
        if segment.name == "RXR" {
            self.route = joined(&[&self.route, &segment.names(1)], " / ");
        } else {
            Timing::add_segment(&mut self.steps, segment);
        }
    }

    /// In HL7, an empty field leaves a value as it was.
    pub(super) fn complete(&mut self, earlier: &Self) {
        let own = [&mut self.amount, &mut self.route, &mut self.ordered, &mut self.stopped];
        let old = [&earlier.amount, &earlier.route, &earlier.ordered, &earlier.stopped];
        for (own, old) in own.into_iter().zip(old).filter(|(own, _)| own.is_empty()) {
            own.clone_from(old);
        }
        if self.steps.is_empty() {
            self.steps.clone_from(&earlier.steps);
            if self.instructions.is_empty() && self.amount == earlier.amount {
                self.instructions.clone_from(&earlier.instructions);
            }
        }
    }

    pub(super) fn begins_before(&self, time: &str) -> bool {
        let times = ClinicalTime::parse(self.start()).zip(ClinicalTime::parse(time));
        times.is_some_and(|(start, time)| start.precedes(time))
    }

    fn start(&self) -> &str {
        let first = self.steps.first().map(|step| &step.start);
        first.filter(|start| !start.is_empty()).unwrap_or(&self.ordered)
    }

    /// Writes it into its drug, and returns the state that the timing leaves of the order's.
    pub(super) fn write(&self, drug: &mut ResourceBuilder, state: Option<State>) -> Option<State> {
        let untimed = [Timing::default()];
        let steps = if self.steps.is_empty() { &untimed[..] } else { &self.steps };
        for (number, step) in (1..).zip(steps) {
            let period = if steps.len() > 1 {
                joined(&[&step.start, &step.end], " – ")
            } else {
                String::new()
            };
            let parts: [&str; 5] =
                [&self.amount, &self.route, &step.text, &period, &self.instructions];
            let sequence = (steps.len() > 1).then_some(number);
            drug.push("dosage", json!({ "sequence": sequence, "text": joined(&parts, ", ") }));
        }

        let start = self.start();
        let fallback = if steps.len() == 1 { start } else { "" };
        let ends: Option<Vec<String>> = steps.iter().map(|step| step.last_day(fallback)).collect();
        let planned = ends.into_iter().flatten().max();
        let stopped = Some(self.stopped.clone()).filter(|time| !time.is_empty());
        let end = planned.into_iter().chain(stopped).min();
        drug.set_period(start, end.as_deref().unwrap_or_default());

        // No message announces that a course has run out.
        match state {
            Some(State::Active) if end.is_some() => Some(State::InProgress),
            Some(State::Active) if steps.iter().all(|step| step.is_limited) => None,
            other => other,
        }
    }
}

impl Timing {
    /// Reads a field of the type TQ.
    pub(super) fn read_field(segment: &mut Segment<'_>, field: usize) -> Vec<Self> {
        let mut steps = segment.repetitions(field);
        steps.retain(|parts| parts.iter().any(|part| !part.is_empty()));
        let steps = steps.iter().map(|parts| {
            let [quantity, pattern, duration, priority, condition, text, conjunction, each, total] =
                [1, 2, 3, 6, 7, 8, 9, 11, 12].map(|number| component(parts, number));
            let [start, end] = [4, 5].map(|number| segment.to_iso(component(parts, number)));
            let duration = match duration.split_at_checked(1) {
                Some(("D", count)) => format!("{count} d"),
                Some(("W", count)) => format!("{count} wk"),
                _ => duration.replace("INDEF", ""),
            };
            let remarks = [condition, text, conjunction, each];
            Self {
                start,
                end,
                ..Self::new([quantity, pattern, &duration, total, priority], &remarks)
            }
        });
        steps.collect()
    }

    /// Reads a TQ1. It replaces a field of the type TQ, which senders fill for older receivers.
    pub(super) fn add_segment(steps: &mut Vec<Self>, segment: &mut Segment<'_>) {
        let [quantity, pattern, duration, total] = [2, 3, 6, 14].map(|field| segment.text(field));
        let remarks = [4, 5, 10, 11, 12, 13].map(|field| segment.text(field));
        let parts: [&str; 5] = [&quantity, &pattern, &duration, &total, &segment.code(9)];
        let timing = Self::new(parts, &remarks.each_ref().map(String::as_str));
        steps.retain(|step| step.is_segment);
        steps.push(Self {
            start: segment.time(7),
            end: segment.time(8),
            is_segment: true,
            ..timing
        });
    }

    fn new([quantity, pattern, duration, total, priority]: [&str; 5], remarks: &[&str]) -> Self {
        let code = pattern.split(['&', '^']).next().unwrap_or_default().to_uppercase();
        let is_once = ONCE.contains(&code.as_str()) || code.is_empty() && priority == "S";
        let mut length = duration.split([' ', '^', '&']);
        let count = length.next().and_then(|count| count.parse::<u16>().ok()).map(i32::from);
        let days = match length.next() {
            Some("d" | "D" | "day" | "days" | "天") => count,
            Some("wk" | "周") => count.map(|weeks| weeks * 7),
            _ => is_once.then_some(0),
        };

        // One unit each time, and the priority "routine", go without saying.
        let quantity =
            if matches!(quantity, "" | "1") { String::new() } else { format!("({quantity})") };
        let times = if total.is_empty() { String::new() } else { format!("×{total}") };
        let priority = match priority {
            "R" => "",
            "S" => "STAT",
            other => other,
        };
        let parts: [&str; 5] = [&quantity, pattern, priority, duration, &times];
        let text = joined(&[&parts[..], remarks].concat(), ", ").replace(['^', '&', '\n'], " ");
        let is_limited = is_once || !duration.is_empty() || !total.is_empty();
        Self { text, days, is_limited, ..Self::default() }
    }

    /// Its end, or the day on which its duration runs out.
    fn last_day(&self, order_start: &str) -> Option<String> {
        if !self.end.is_empty() {
            return Some(self.end.clone());
        }
        let start = if self.start.is_empty() { order_start } else { &self.start };
        Some(ClinicalTime::parse(start)?.day()?.shifted(self.days?)?.to_iso())
    }
}

fn joined(parts: &[&str], separator: &str) -> String {
    Vec::from_iter(parts.iter().copied().filter(|part| !part.is_empty())).join(separator)
}
