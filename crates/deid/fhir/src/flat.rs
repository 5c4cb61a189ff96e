//! Flattens released resources into the tables whose risk is measured.

use std::borrow::Cow;
use std::io::Read;

use foldhash::HashMap;
use medveil_deid_core::action::Document;
use medveil_deid_core::flat::{Rows, Table};
use medveil_deid_core::job::Job;
use memchr::memmem;

use crate::content::Content;
use crate::facts::table;
use crate::file::{FhirFileError, for_each_record};
use crate::model::Model;
use crate::node::Node;
use crate::reference::Reference;
use crate::scan::{self, Token};
use crate::splice::Splicer;
use crate::walk::{Fate, NONE};
use crate::{people, recode};

/// One thread's rows, and what the current record will add to them.
#[derive(Clone, Default)]
pub(crate) struct Flattener {
    pub(crate) rows: Rows,
    /// The members of its resources, as the walk has met them.
    pub(crate) members: Vec<Member>,
    /// The offset and canonical id of each released Patient.
    patients: Vec<(usize, String)>,
    /// The patient and the visit of each released resource, if they get labels.
    pub(crate) visits: Vec<[String; 2]>,
}

#[derive(Clone, Copy)]
pub(crate) struct Member {
    pub(crate) resource: u32,
    pub(crate) key: Token,
    pub(crate) value: usize,
}

impl Flattener {
    /// Adds the patients of the current record. It follows their recoding.
    pub(crate) fn add_patients(&mut self, raw: &[u8], released: &[u8]) {
        if self.patients.is_empty() {
            return;
        }
        let mut patients = self.patients.drain(..);
        each_patient(released, &mut |pseudonym, after| {
            let Some((at, id)) = patients.next() else { return };
            let before = recode::read_attributes(Node { bytes: raw, at });
            let pairs = before.into_iter().zip(recode::read_attributes(after));
            let mut cells = Vec::from_iter(pairs.map(<[String; 2]>::from));
            // Those that a plan keeps are race and the like.
            let extensions = after.children("extension").into_iter().map(Node::json).collect();
            cells.push([String::new(), extensions]);
            self.rows.push(Table::Patients, [&id, pseudonym], &cells);
        });
    }
}

/// Shows the id and the [attributes](crate::ATTRIBUTES) of each patient in a file.
pub fn read_patients(
    input: impl Read,
    lines: bool,
    job: &Job<'_>,
    each: &mut dyn FnMut(&str, &[String]),
) -> Result<(), FhirFileError> {
    for_each_record(input, lines, job, &memmem::Finder::new("\"Patient\""), |record| {
        each_patient(record, &mut |id, patient| each(id, &recode::read_attributes(patient)));
    })
}

fn each_patient<'a>(record: &'a [u8], each: &mut dyn FnMut(&str, Node<'a>)) {
    let text = simdutf8::basic::from_utf8(record).unwrap_or_default();
    Node::resources(record, &mut |ty, resource| {
        if ty == "Patient" {
            each(&people::name(text, resource.at, None).unwrap_or_default(), resource);
        }
    });
}

/// The elements that make the row of a resource.
#[derive(Default)]
struct Elements<'a> {
    encounter: Option<Node<'a>>,
    /// In the order of its [`Table`].
    cells: [Option<Node<'a>>; 4],
    /// The `CodeableConcept` with its code.
    concept: Option<Node<'a>>,
    reasons: Vec<Node<'a>>,
    onset: Option<Node<'a>>,
}

impl<'a> Elements<'a> {
    fn find(bytes: &'a [u8], table: Table, members: &[Member]) -> Self {
        let (mut found, mut other_date) = (Elements::default(), None);
        let ([date, code, third, department], is_visit) =
            (&mut found.cells, table == Table::Visits);
        for member in members {
            let node = Node { bytes, at: member.value };
            match member.key.raw(bytes) {
                b"period" if is_visit => (*date, *third) = (node.child("start"), node.child("end")),
                b"class" if is_visit => *code = node.child("code"),
                b"serviceType" if is_visit => *department = concept(node),
                b"reasonCode" if is_visit => found.reasons = node.all(),
                b"type" if is_visit => *department = department.or(node.first().and_then(concept)),
                b"id" if table.is_list() => *third = Some(node),
                b"medicationReference" => *code = node.child("reference"),
                b"encounter" => found.encounter = node.child("reference"),
                b"context" => {
                    found.encounter = node.child("encounter").unwrap_or(node).child("reference");
                }
                b"code" | b"medicationCodeableConcept" | b"vaccineCode" => {
                    (*code, found.concept) = (concept(node), Some(node))
                }
                b"valueQuantity" => *third = node.child("value"),
                b"effectiveDateTime"
                | b"effectiveInstant"
                | b"performedDateTime"
                | b"occurrenceDateTime"
                | b"deceasedDateTime"
                | b"recordedDate"
                | b"authoredOn"
                | b"authored"
                | b"whenHandedOver"
                | b"started"
                | b"start"
                | b"date" => {
                    *date = Some(node);
                }
                b"period" | b"effectivePeriod" | b"performedPeriod" | b"occurrencePeriod"
                | b"billablePeriod" => *date = node.child("start"),
                b"onsetDateTime" => (other_date, found.onset) = (Some(node), Some(node)),
                b"onsetPeriod" => found.onset = node.child("start"),
                b"issued" | b"created" | b"recorded" | b"dateAsserted" | b"receivedTime"
                | b"sent" => other_date = Some(node),
                _ => {}
            }
        }
        *date = date.or(other_date);
        found
    }
}

/// The first code of a `CodeableConcept`, or else its text.
pub(crate) fn concept(node: Node<'_>) -> Option<Node<'_>> {
    node.child("coding").and_then(|coding| coding.child("code")).or_else(|| node.child("text"))
}

fn wording(concept: Option<Node<'_>>) -> [Cow<'_, str>; 2] {
    ["", concept.map_or("", Node::json)].map(Cow::from)
}

impl<'a> Splicer<'a> {
    /// Adds the rows of a record whose entries have their fates.
    pub(crate) fn flatten(&mut self) {
        let Some(mut flat) = self.work.review.flat.take() else { return };
        let encounters = (self.tape.resources.len() > 1).then(|| self.encounters_by_url());
        let mut texts = self.texts();
        let is_labelled = self.work.review.labeller.is_some();
        flat.visits =
            vec![Default::default(); if is_labelled { self.tape.resources.len() } else { 0 }];
        for members in flat.members.chunk_by(|a, b| a.resource == b.resource) {
            let number = members[0].resource;
            let entry = self.tape.resources[number as usize].entry;
            if self.is_removed(entry) || !self.find_patient(number) {
                continue;
            }
            let resource = self.tape.index.get(number);
            let patient = self.work.memory.patients.canonical();
            let name = Model::r4().get(resource.ty).name;
            let table = table(name);
            let found = Elements::find(self.text.as_bytes(), table, members);
            if self.tape.index.is_patient(number) {
                flat.patients.push((self.node(entry).at, patient.to_owned()));
                if found.cells[0].is_none() {
                    continue;
                }
            }
            let own = resource.id.filter(|_| table == Table::Visits).map(|id| id.of(self.text));
            let reference = own.or_else(|| self.raw_value(found.encounter?)).unwrap_or_default();
            let visit = match (
                encounters.as_ref().and_then(|all| all.get(&*reference)),
                Reference::parse(&reference),
            ) {
                (Some(id), _) => &**id,
                (None, Reference::Id { id, .. }) => id,
                (None, _) => &*reference,
            };
            if let Some(keys) = flat.visits.get_mut(number as usize) {
                *keys = [patient, visit].map(str::to_owned);
            }
            let [date, code, third, fourth] = found.cells;
            let mut cells = [
                self.cell(date),
                self.cell(code),
                self.cell(third),
                self.cell(fourth),
                self.cell(found.onset),
            ];
            cells[4][0] = Cow::Borrowed("");
            if table.is_list() {
                cells[2][1] = [name, "/", &cells[2][1]].concat().into();
                cells[3] = wording(found.concept);
            }
            flat.rows.push(table, [patient, visit], &cells);
            for reason in found.reasons {
                let code = self.cell(concept(reason));
                let cells = [cells[0].clone(), code, Default::default(), wording(Some(reason))];
                flat.rows.push(Table::Diagnoses, [patient, visit], &cells);
            }
            while let Some((owner, text)) = texts.pop_if(|(owner, _)| *owner <= number) {
                if owner == number {
                    let cells = [cells[0].clone(), ["".into(), text.into()]];
                    flat.rows.push(Table::Texts, [patient, visit], &cells);
                }
            }
        }
        let mut resources = self.tape.resources.iter();
        flat.visits.retain(|_| resources.next().is_some_and(|it| !self.is_removed(it.entry)));
        self.work.review.flat = Some(flat);
    }

    /// The ids of a Bundle's encounters, to which its other entries may refer by their `fullUrl`.
    fn encounters_by_url(&self) -> HashMap<Cow<'a, str>, Cow<'a, str>> {
        let entries = self.tape.index.all().iter().skip(1);
        (entries.filter(|resource| Model::r4().get(resource.ty).name == "Encounter"))
            .filter_map(|resource| {
                let around = Node { bytes: self.text.as_bytes(), at: resource.holder? };
                Some((around.member_text("fullUrl")?, resource.id?.of(self.text)))
            })
            .collect()
    }

    /// The cleaned comments and attachments with their resources, the last first.
    fn texts(&self) -> Vec<(u32, String)> {
        let items = self.work.review.items.iter().rev();
        (items.filter(|item| matches!(item.content, Content::Text | Content::Document)))
            .filter(|item| item.entry != NONE && !self.is_removed(item.entry))
            .filter_map(|item| {
                let [_, text] = self.cell(Some(self.node(item.entry)));
                let text = match item.content {
                    Content::Document => Document::read(&text)?.text().to_owned(),
                    _ => text.into_owned(),
                };
                Some((item.resource, text))
            })
            .collect()
    }

    /// A string or number in the input and in the release.
    #[inline]
    fn cell(&self, node: Option<Node<'_>>) -> [Cow<'_, str>; 2] {
        node.map_or([Cow::Borrowed(""), Cow::Borrowed("")], |node| self.filled_cell(node))
    }

    fn filled_cell(&self, node: Node<'_>) -> [Cow<'_, str>; 2] {
        let Some(raw) = self.raw_value(node) else { return Default::default() };
        let entry = self.entry_around(node.at);
        let released = match self.tape.entries[entry as usize].fate {
            _ if self.is_removed(entry) => Cow::default(),
            Fate::Replace(from, to) => {
                let new =
                    Node { bytes: &self.work.replacements[from as usize..to as usize], at: 0 };
                new.text().unwrap_or_else(|| new.json().into())
            }
            _ => raw.clone(),
        };
        [raw, released]
    }

    fn raw_value(&self, Node { bytes, at }: Node<'_>) -> Option<Cow<'a, str>> {
        match bytes.get(at)? {
            b'"' => Some(scan::string(bytes, at).ok()?.of(self.text)),
            _ => Some(self.text[at..scan::number(bytes, at).ok()?].into()),
        }
    }
}
