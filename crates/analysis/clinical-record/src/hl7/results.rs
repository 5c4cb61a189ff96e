//! Orders (OBR), documents (TXA), and their observations (OBX) and specimens (SPM).

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_hl7::DecodedSegment;
use serde_json::{Value, json};

use super::isolates::Finding;
use super::orders::{Control, OrderNumbers};
use super::segment::{Segment, component, concept, name};
use super::{Draft, MessageReader};
use crate::builder::{self, DetailType, ResourceBuilder, TERMINOLOGY};
use crate::{Doubt, Section, State};

/// What the group of an order begins with, if the order has a number.
pub(super) const NUMBERED: &str = "#";

/// OBX-11, table 0085. `U` makes an earlier result final without repeating it.
const OBSERVATION_STATES: [(&str, State); 7] = [
    ("F V U", State::Final),
    ("P R S", State::Preliminary),
    ("C A B", State::Corrected),
    ("I O", State::Pending),
    ("N", State::NotDone),
    ("X", State::Cancelled),
    ("D W", State::EnteredInError),
];

/// OBR-25, table 0123.
const ORDER_STATES: [(&str, State); 5] = [
    ("F", State::Final),
    ("P R A", State::Preliminary),
    ("C M", State::Corrected),
    ("O I S N", State::Pending),
    ("X", State::Cancelled),
];

/// TXA-17, table 0271.
const DOCUMENT_STATES: [(&str, State); 2] =
    [("AU LA", State::Final), ("DI DO IN IP PA", State::Preliminary)];

/// A text that is longer than this is a report, and not the result of a test.
const LONGEST_RESULT: usize = 80;

/// The order or document to which the next observations belong.
#[derive(Default)]
pub(super) struct Order {
    report: usize,
    name: String,
    /// The category of its report, from table 0074; empty for a laboratory.
    service: &'static str,
    is_document: bool,
    specimen: String,
    /// The result that this order follows up, such as the organism of a susceptibility test.
    parent: String,
    /// The sub-ID of that result. A correction for one isolate must not replace another's result.
    isolate_number: String,
    results: Vec<usize>,
    text: String,
    heading: String,
    /// The first finding under each sub-ID, such as the organism of an isolate.
    groups: BTreeMap<String, String>,
}

impl MessageReader {
    pub(super) fn read_order(&mut self, request: &mut Segment<'_>) -> usize {
        let test = request.components(4);
        let numbers = OrderNumbers::read(request);
        let mut draft = report(&test, numbers.best().cloned());
        (draft.numbers, draft.is_ordered) = (numbers, true);
        draft.set_time(request.time(7));
        draft.builder.set("issued", request.time(22));
        draft.apply_status(&request.code(25), &ORDER_STATES);
        if self.control.as_ref().and_then(Control::state) == Some(State::Cancelled) {
            draft.apply_state(State::Cancelled);
        }
        let section = request.code(24);
        let service = match section.as_str() {
            "RAD" | "RX" | "CT" | "NMR" | "NMS" | "RUS" | "CUS" | "OUS" | "VUS" | "XRC" => "RAD",
            "SP" | "PAT" | "CP" => "SP",
            "GE" => "GE",
            _ => "",
        };
        let system = format!("{TERMINOLOGY}/v2-0074");
        draft.builder.push("category", builder::concept("", &system, service));
        if section != service {
            draft.builder.push("category", builder::concept("", "", &section));
        }
        draft.builder.add_detail("clinical information", &request.names(13), DetailType::Narrative);
        draft.builder.add_detail("reason", &request.names(31), DetailType::Code);

        // The culture may be the order that is still open.
        self.close_order();
        let link = request.components(26);
        let (mut specimen, mut parent) = (words(&request.text(15)), words(&link.join("^")));
        if let Some(finding) = self.parent_finding(&link, request, &draft.numbers) {
            draft.isolate = Some(finding.draft);
            if component(&link, 3).is_empty() {
                parent.clone_from(&finding.name);
            }
            if specimen.is_empty() {
                specimen.clone_from(&finding.specimen);
            }
        }
        let isolate_number = component(&link, 2).to_owned();
        let order = Order { service, specimen, parent, isolate_number, ..Order::default() };
        self.open_order(draft, Order { name: name(&test).to_owned(), ..order })
    }

    pub(super) fn read_document(&mut self, header: &mut Segment<'_>) -> usize {
        let kind = header.components(2);
        let mut draft = report(&kind, Some(header.code(12)).filter(|number| !number.is_empty()));
        draft.set_time(header.time(4));
        draft.builder.set("issued", header.time(6));
        draft.apply_status(&header.code(17), &DOCUMENT_STATES);
        match header.code(19).as_str() {
            "AV" => {}
            other => {
                draft.apply_status(other, &[("CA", State::Cancelled), ("OB", State::Superseded)])
            }
        }
        let name = name(&kind).to_owned();
        self.open_order(draft, Order { name, is_document: true, ..Order::default() })
    }

    pub(super) fn read_specimen(&mut self, specimen: &mut Segment<'_>) -> usize {
        let Some(order) = &mut self.order else {
            return self.add(Draft::new(Section::Other, specimen.concept(4)));
        };
        let parts = [std::mem::take(&mut order.specimen), specimen.names(4), specimen.names(8)];
        order.specimen = words(&parts.join("^"));
        if self.drafts[order.report].time.is_empty() {
            self.drafts[order.report].set_time(specimen.time(17));
        }
        // A rejected or haemolysed sample matters to each of its results.
        for (field, label) in [(21, "specimen rejected"), (24, "specimen condition")] {
            let text = specimen.names(field);
            for at in order.results.iter().chain([&order.report]) {
                self.drafts[*at].builder.add_detail(label, &text, DetailType::Text);
            }
        }
        order.report
    }

    pub(super) fn read_observation(&mut self, result: &mut Segment<'_>) -> usize {
        let (ty, test, status) = (result.code(2), result.components(3), result.code(11));
        let (values, part) = (result.repetitions(5), result.text(4));
        let text = Vec::from_iter(values.iter().map(|parts| parts.join("^"))).join("\n");
        let is_in_report = self.order.as_ref().is_some_and(|order| {
            order.is_document
                || !order.service.is_empty()
                || ty != "ST" && !order.text.trim().is_empty()
        });
        let is_prose = match ty.as_str() {
            "TX" | "FT" => {
                is_in_report || values.len() > 1 || text.chars().count() > LONGEST_RESULT
            }
            "ST" | "" => is_in_report,
            _ => false,
        };
        let attachments = values.iter().filter_map(|parts| attachment(&ty, parts));
        let mut attachments: Vec<_> = attachments.collect();
        let is_report = is_prose || !attachments.is_empty();
        if let Some(order) = &mut self.order
            && is_report
            && ["", "F", "P", "C"].contains(&status.as_str())
        {
            let report = &mut self.drafts[order.report];
            report.apply_status(&status, &OBSERVATION_STATES);
            attachments.into_iter().for_each(|it| report.builder.push("presentedForm", it));
            let time = result.time(14);
            if report.time.is_empty() {
                report.set_time(time);
            }
            order.add_line(name(&test), if is_prose { &text } else { "" });
            return order.report;
        }

        let section = if is_report { Section::Reports } else { Section::Results };
        let mut draft = Draft::new(section, concept(&test));
        draft.item.push_str(&part);
        if self.lacks_report {
            draft.builder.add_doubt(Doubt::MissingParent);
        }
        if let ([value], "CE" | "CWE" | "ST") = (&values[..], ty.as_str()) {
            self.findings.push(Finding {
                draft: self.drafts.len(),
                test: component(&test, 1).to_owned(),
                sub_id: part.clone(),
                name: name(value).to_owned(),
                specimen: String::new(),
            });
        }
        draft.set_time(result.time(14));
        draft.builder.set("issued", result.time(19));
        draft.apply_status(&status, &OBSERVATION_STATES);
        if status == "U" && text.is_empty() {
            // It has no value, so it must not replace the result that it confirms.
            draft.item.push('U');
        }
        draft.is_revision = status == "C" || status == "A";
        let group = self.order.as_mut().map(|order| order.group(&part, &ty, &values));
        draft.builder.add_detail("group", &group.unwrap_or(part), DetailType::Text);
        if is_report {
            attachments.extend(is_prose.then(|| plain_text(&text)));
            draft.builder.set("presentedForm", attachments);
        } else {
            read_result(result, (&ty, &values), &mut draft.builder);
        }
        let added = self.add(draft);
        self.order.iter_mut().for_each(|order| order.results.push(added));
        added
    }

    /// Gives the results of the open order what they inherit from it.
    pub(super) fn close_order(&mut self) {
        let Some(order) = self.order.take() else { return };
        let (before, later) = self.drafts.split_at_mut(order.report + 1);
        let report = &mut before[order.report];
        if !order.text.trim().is_empty() {
            report.builder.push("presentedForm", plain_text(&order.text));
        }
        report.is_revision = report.state == Some(State::Corrected);
        if !report.segments.contains("OBX") && order.results.is_empty() && !report.is_void() {
            // Without content, it must not replace a report that has some.
            report.item.push_str(if report.state.is_some() { "status" } else { "" });
            report.state = report.state.or(Some(State::Ordered));
        }
        order.describe(&mut report.builder);
        for finding in self.findings.iter_mut().rev().take_while(|it| it.draft > order.report) {
            finding.specimen.clone_from(&order.specimen);
        }
        for at in &order.results {
            let result = &mut later[at - order.report - 1];
            let id = format!("v2-{}-{at}", self.number);
            report.builder.push("result", result.builder.identify(&id));
            result.group.clone_from(&report.group);
            result.item.push_str(&order.isolate_number);
            result.numbers = report.numbers.clone();
            (result.is_ordered, result.isolate) = (report.is_ordered, report.isolate);
            result.unknown = result.unknown.take().or_else(|| report.unknown.clone());
            result.state = result.state.filter(|_| !report.is_void()).or(report.state);
            if result.time.is_empty() {
                result.set_time(report.time.clone());
            }
            let category = if order.service == "RAD" { "imaging" } else { order.service };
            result.builder.push("category", builder::concept("", "", category));
            result.builder.add_detail("panel", &order.name, DetailType::Text);
            order.describe(&mut result.builder);
        }
    }

    fn open_order(&mut self, draft: Draft, order: Order) -> usize {
        self.close_order();
        let report = self.add(draft);
        self.order = Some(Order { report, ..order });
        report
    }
}

impl Order {
    /// The name of a sub-ID. The susceptibilities of one isolate must not pass for another's.
    fn group(&mut self, sub_id: &str, ty: &str, values: &[Vec<String>]) -> String {
        let root = sub_id.split('.').next().unwrap_or_default();
        if let Some(finding) = self.groups.get(root) {
            return format!("{sub_id} {finding}");
        }
        let is_isolate = ["culture", "培养"].iter().any(|it| self.name.to_lowercase().contains(it));
        let finding = values.first().filter(|_| is_isolate && ["CE", "CWE", "ST"].contains(&ty));
        if let Some(finding) = finding.filter(|_| !root.is_empty()) {
            self.groups.insert(root.to_owned(), name(finding).to_owned());
        }
        sub_id.to_owned()
    }

    fn add_line(&mut self, heading: &str, line: &str) {
        if heading != self.heading && heading != self.name && !heading.is_empty() {
            self.text.extend([heading, ":\n"]);
        }
        heading.clone_into(&mut self.heading);
        self.text.extend([line, "\n"]);
    }

    fn describe(&self, resource: &mut ResourceBuilder) {
        resource.add_detail("specimen", &self.specimen, DetailType::Text);
        resource.add_detail("parent result", &self.parent, DetailType::Text);
    }
}

/// Makes one observation of a text that was sent with a segment for each line. Read alone, the line
/// after "no evidence of" would be a finding.
pub(super) fn join_wrapped_lines(segments: Vec<DecodedSegment>) -> Vec<DecodedSegment> {
    let field = |segment: &DecodedSegment, number: usize| -> String {
        segment.fields.iter().skip(number).take(1).flatten().flatten().map(String::as_str).collect()
    };
    let is_line = |segment: &DecodedSegment| {
        segment.name == "OBX"
            && segment.fields.len() > 5
            && ["TX", "FT", "ST"].contains(&field(segment, 2).as_str())
            && field(segment, 6).is_empty()
    };
    let mut joined = Vec::<DecodedSegment>::new();
    for mut segment in segments {
        let continues = |previous: &&mut DecodedSegment| {
            let repeats = |number| {
                [String::new(), field(previous, number)].contains(&field(&segment, number))
            };
            is_line(previous)
                && is_line(&segment)
                && (6..segment.fields.len()).chain([3]).all(repeats)
        };
        match joined.last_mut().filter(continues) {
            Some(previous) => previous.fields[5].append(&mut segment.fields[5]),
            None => joined.push(segment),
        }
    }
    joined
}

fn report(test: &[String], number: Option<String>) -> Draft {
    let mut draft = Draft::new(Section::Reports, concept(test));
    let test = std::mem::take(&mut draft.item);
    draft.group = number.map_or_else(|| test.clone(), |number| format!("{NUMBERED}{number}{test}"));
    draft
}

fn read_result(
    result: &mut Segment<'_>,
    (ty, values): (&str, &[Vec<String>]),
    observation: &mut ResourceBuilder,
) {
    let unit = match &result.components(6)[..] {
        // The power in `10^9/L` looks like a second component.
        [base, rest @ ..] if base.ends_with("10") && !rest.is_empty() => {
            format!("{base}^{}", rest[0])
        }
        [code, ..] if !code.is_empty() => code.clone(),
        parts => name(parts).to_owned(),
    };
    let describe = |parts: &Vec<String>| match ty {
        "CE" | "CWE" | "CNE" | "CF" => name(parts).to_owned(),
        // A comparator, a number, a separator and a second number, as in `>^1^:^320`.
        "SN" => parts.concat().trim_start_matches('=').to_owned(),
        "NR" => parts.join(" – "),
        "XAD" | "AD" | "XPN" | "PN" | "XCN" | "XTN" | "TN" | "CX" => builder::WITHHELD.to_owned(),
        _ => parts.join("^"),
    };
    let separator = if ty == "ST" { "\n" } else { "; " };
    match (ty, values) {
        ("CE" | "CWE" | "CNE", [single]) if unit.is_empty() => {
            observation.set("valueCodeableConcept", concept(single));
        }
        ("DT" | "DTM" | "TS", [single]) => observation.set("valueDateTime", component(single, 1)),
        _ => observation
            .set_value(Vec::from_iter(values.iter().map(describe)).join(separator).trim(), &unit),
    }
    observation.push("referenceRange", json!({ "text": result.text(7) }));
    for flag in result.repetitions(8) {
        observation.push("interpretation", concept(&flag));
    }
    observation.set("method", result.concept(17));
    observation.set("bodySite", result.concept(20));
}

/// Encapsulated data (ED), or a pointer to data elsewhere (RP).
fn attachment(ty: &str, parts: &[String]) -> Option<Value> {
    let media_type = format!("{}/{}", component(parts, 2), component(parts, 3)).to_lowercase();
    let data = match (ty, component(parts, 4).to_lowercase().as_str()) {
        ("ED", "base64") => component(parts, 5).to_owned(),
        ("ED", "a") => STANDARD.encode(component(parts, 5)),
        ("ED" | "RP", _) => return Some(json!({ "contentType": "application/octet-stream" })),
        _ => return None,
    };
    Some(json!({ "contentType": media_type, "data": data }))
}

fn plain_text(text: &str) -> Value {
    json!({ "contentType": "text/plain", "data": STANDARD.encode(text) })
}

/// The parts of a field, without their separators.
fn words(field: &str) -> String {
    Vec::from_iter(field.split(['^', '&']).filter(|part| !part.is_empty())).join(" ")
}
