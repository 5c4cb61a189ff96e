//! Cleans one note, whatever its container.

use std::fs::File;
use std::io::{self, BufReader, Read, Seek, Write};

use medveil_deid_core::kind::{Class, Kind};
use medveil_documents::cda::Cda;
use medveil_documents::{
    Container, DocumentError, MAX_SIZE, decode_markup, embedded_text, html_page, json_lines,
    rtf_document,
};
use medveil_notes::{Cleaner, Decision, Known, Layer, Reason, Scope, StandIns, Tags};
use medveil_table::{Encoding, note_reader, note_text};
use serde_json::Value;

use super::inputs::{Form, Note};

pub(super) struct NoteCleaner<'a> {
    pub(super) cleaner: Cleaner<'a>,
    pub(super) list: Option<&'a Known>,
    pub(super) encoding: Option<Encoding>,
    /// Whether a person has answered that the note's covered or invisible text is read.
    pub(super) reads_hidden: bool,
    pub(super) tell: &'a mut dyn FnMut(&Decision<'_>),
}

/// What a cleaned note lacks.
#[derive(Default)]
pub(super) struct Omitted {
    /// Images, attachments, form fields, struck-out text or unknown content.
    pub(super) parts: bool,
    /// Covered or invisible text.
    pub(super) hidden_text: bool,
}

impl NoteCleaner<'_> {
    /// Writes the cleaned note. A [`DocumentError`] comes before any decision.
    pub(super) fn clean(&mut self, note: &Note, output: &mut dyn Write) -> io::Result<Omitted> {
        let input = File::open(&note.path)?;
        match note.form {
            Form::Text => {
                let mut text = note_reader(input, self.encoding).map_err(io::Error::other)?;
                self.stream(&mut text, output).map(|()| Omitted::default())
            }
            Form::Escaped => {
                let text =
                    note_text(&read_whole(input)?, self.encoding).map_err(io::Error::other)?;
                let text = embedded_text(&text).transpose()?.unwrap_or(text);
                self.stream(&mut text.as_bytes(), output).map(|()| Omitted::default())
            }
            Form::JsonLines => {
                self.json_lines(BufReader::new(input), output).map(|()| Omitted::default())
            }
            Form::Document(container) => self.document(container, input, output),
        }
    }

    fn stream(&mut self, text: &mut dyn Read, output: &mut dyn Write) -> io::Result<()> {
        let mut tell = |decision: &Decision<'_>| {
            (self.tell)(decision);
            Ok(())
        };
        let done =
            self.cleaner.explain_stream(text, self.list.as_slice(), &Tags, output, &mut tell);
        done.map(drop).map_err(io::Error::other)
    }

    fn document(
        &mut self,
        container: Container,
        input: File,
        output: &mut dyn Write,
    ) -> io::Result<Omitted> {
        let (bytes, encoding) = (read_whole(input)?, self.encoding);
        let fallback = |bytes: &[u8]| note_text(bytes, encoding).ok();
        if container == Container::Cda {
            let xml = decode_markup(&bytes, &fallback)?;
            let document = Cda::parse(&xml)?.reading_hidden(self.reads_hidden);
            let parts = self.cda(&document, output)? > 0;
            let hidden_text = !self.reads_hidden && document.has_hidden_text();
            return Ok(Omitted { parts, hidden_text });
        }
        let extracted = container.extract_as(&bytes, &fallback, self.reads_hidden)?;
        let mut text = Vec::new();
        self.stream(&mut extracted.text.as_bytes(), &mut text)?;
        let text = match container {
            Container::Html => html_page(&String::from_utf8_lossy(&text)).into_bytes(),
            Container::Rtf => rtf_document(&String::from_utf8_lossy(&text)).into_bytes(),
            _ => text,
        };
        output.write_all(&text)?;

        // Hidden text counts among the omitted parts, unless it is read.
        let hidden_text = extracted.has_hidden && !self.reads_hidden;
        let parts = if hidden_text {
            container.extract_as(&bytes, &fallback, true).map_or(1, |whole| whole.omitted)
        } else {
            extracted.omitted
        };
        Ok(Omitted { parts: parts > 0, hidden_text })
    }

    fn cda(&mut self, document: &Cda<'_>, output: &mut dyn Write) -> io::Result<usize> {
        let people = document.people().everybody;
        let own = Known::new(people.iter().map(|(kind, value)| (*kind, value.as_str())));
        let known: Vec<&Known> = [&own].into_iter().chain(self.list).collect();
        let written = document.rewrite(&mut |field| match field.kind {
            Some(Kind::FreeText) => Some(self.text(field.value, &own)),
            Some(kind) if identifies(kind) => {
                self.tag(kind, field.value);
                None
            }
            _ if field.is_code => Some(field.value.to_owned()),
            _ => {
                let found = Cleaner::of(Scope::Value).find(field.value, &known);
                let is_vocabulary = found.iter().all(|found| found.layer() == Layer::Model);
                Some(if is_vocabulary {
                    field.value.to_owned()
                } else {
                    self.text(field.value, &own)
                })
            }
        });
        output.write_all(written.text.as_bytes()).map(|()| written.omitted)
    }

    fn json_lines(&mut self, mut input: BufReader<File>, output: &mut dyn Write) -> io::Result<()> {
        for object in json_lines::objects(&mut input) {
            json_lines::members(&object?)?;
        }
        input.rewind()?;
        for object in json_lines::objects(input) {
            let object = object?;
            let members = json_lines::members(&object)?;
            let values =
                members.iter().filter_map(|(path, v)| Some((json_lines::kind(path)?, &**v)));
            writeln!(output, "{}", self.json(Value::Object(object), "", &Known::new(values)))?;
        }
        Ok(())
    }

    fn json(&mut self, value: Value, path: &str, own: &Known) -> Value {
        let text = match value {
            Value::Object(members) => {
                let mut cleaned = json_lines::Object::new();
                for (key, value) in members {
                    let value = self.json(value, format!("{path}.{key}").trim_matches('.'), own);
                    // Some objects are keyed by names, dates or numbers.
                    let is_plain =
                        key.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
                    let mut key = if is_plain { key } else { self.text(&key, own) };
                    while cleaned.contains_key(&key) {
                        key = format!("{key} {}", cleaned.len());
                    }
                    cleaned.insert(key, value);
                }
                return Value::Object(cleaned);
            }
            Value::Array(all) => return all.into_iter().map(|v| self.json(v, path, own)).collect(),
            Value::String(ref text) if !text.is_empty() => text.clone(),
            Value::Number(ref number) => number.to_string(),
            _ => return value,
        };
        let new = match json_lines::kind(path).filter(|kind| identifies(*kind)) {
            Some(kind) => self.tag(kind, &text),
            None if value.is_f64() || value.is_number() && text.len() < 6 => return value,
            None => self.text(&text, own),
        };
        if new == text { value } else { new.into() }
    }

    fn text(&mut self, text: &str, own: &Known) -> String {
        let Ok(plain) = embedded_text(text).transpose() else {
            return self.tag(Kind::FreeText, text);
        };
        let (known, mut out) = (Vec::from_iter([own].into_iter().chain(self.list)), String::new());
        self.cleaner.explain(plain.as_deref().unwrap_or(text), &known, &Tags, &mut out, self.tell);
        out
    }

    /// Removes a whole value because of its place in the record.
    fn tag(&mut self, kind: Kind, text: &str) -> String {
        (self.tell)(&Decision { line: 1, column: 1, text, kind, reason: Reason::Known });
        let mut tag = String::new();
        Tags.write(kind, text, false, &mut tag);
        tag
    }
}

fn read_whole(input: File) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if input.take(MAX_SIZE as u64 + 1).read_to_end(&mut bytes)? > MAX_SIZE {
        return Err(DocumentError::TooLarge.into());
    }
    Ok(bytes)
}

/// Whether values of this kind would be removed from a text.
fn identifies(kind: Kind) -> bool {
    use Kind::*;
    kind.class() == Class::DirectIdentifier
        || [BirthDate, EventDate, Geography, DivisionCode, Postcode, Employer, Institution]
            .contains(&kind)
}
