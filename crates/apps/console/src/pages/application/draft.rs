//! Receives the form with its files, and keeps both as documents of the applicant.

use axum::extract::{
    Multipart,
    multipart::{Field, MultipartError},
};
use medveil_ledger::{Digest, Text};
use medveil_protocol::{
    Application,
    document::{Document, DocumentKind},
};
use sha2::{Digest as _, Sha256};

use crate::{
    documents,
    form::Form,
    signing::unreadable,
    visit::{Fault, Visit},
};

/// The field that distinguishes the full form from the short one.
pub(super) const MARK: &str = "draft-format";
pub(super) const MAX_FILE: usize = DocumentKind::File.max_bytes();
pub(super) const MAX_UPLOAD: usize = (Application::MAX_DOCUMENTS + 1) * MAX_FILE;
/// The limit on all text fields together.
const MAX_TEXT: usize = 1 << 20;

/// A stored file, as a value of the field `file`.
pub(super) struct Upload<'a> {
    pub(super) value: &'a str,
    /// The input through which it came.
    pub(super) field: &'a str,
    pub(super) document: Digest,
    pub(super) sha256: Digest,
    pub(super) name: &'a str,
}

/// The form's files. A file replaces earlier ones of the same name.
pub(super) fn uploads(form: &Form) -> Vec<Upload<'_>> {
    let mut all: Vec<Upload<'_>> = Vec::new();
    for upload in form.all("file").filter_map(parse) {
        all.retain(|earlier| earlier.name.to_lowercase() != upload.name.to_lowercase());
        all.push(upload);
    }
    all
}

fn parse(value: &str) -> Option<Upload<'_>> {
    let mut parts = value.splitn(4, '/');
    let (field, document) = (parts.next()?, parts.next()?.parse().ok()?);
    Some(Upload {
        value,
        field,
        document,
        sha256: parts.next()?.parse().ok()?,
        name: parts.next()?,
    })
}

/// Returns the fields, and a message for each part that could not be kept.
pub(super) async fn receive(visit: &Visit, mut body: Multipart) -> (Form, Vec<String>) {
    let (mut form, mut files, mut faults) = (Form::read(""), Vec::new(), Vec::new());
    let mut room = MAX_TEXT;
    let is_complete = loop {
        let field = match body.next_field().await {
            Ok(Some(field)) => field,
            end => break end.is_ok(),
        };
        let name = field.name().unwrap_or_default().to_owned();
        let file = field.file_name().map(str::to_owned);
        let Ok(content) = read(field).await else { break false };
        let size = 16 + name.len() + file.as_ref().map_or(content.len(), String::len);
        let Some(rest) = room.checked_sub(size) else { break false };
        room = rest;
        match file {
            None => form.push(&name, &String::from_utf8_lossy(&content)),
            Some(file) if file.is_empty() => {}
            Some(file) => match keep(visit, &content, files.len()).await {
                Ok(digests) => files.push(format!("{name}/{digests}/{file}")),
                Err(why) => faults.push(format!("{file}: {why}")),
            },
        }
    };
    if !is_complete {
        let text = visit.say(
            "The upload was interrupted or too large. Check all fields and files.",
            "上传中断或内容过大，请核对各项内容及附件。",
        );
        faults.push(text.to_owned());
    }
    for file in &files {
        form.push("file", file);
    }
    (form, faults)
}

/// Reads a part, and discards what follows the first chunk beyond the limit.
async fn read(mut field: Field<'_>) -> Result<Vec<u8>, MultipartError> {
    let mut content = Vec::new();
    while let Some(chunk) = field.chunk().await? {
        if content.len() <= MAX_FILE {
            content.extend_from_slice(&chunk);
        }
    }
    Ok(content)
}

async fn keep(visit: &Visit, content: &[u8], earlier: usize) -> Result<String, String> {
    if content.is_empty() {
        return Err(visit.say("the file is empty.", "文件为空。").to_owned());
    }
    if earlier >= Application::MAX_DOCUMENTS {
        return Err(visit.say("too many files.", "附件过多。").to_owned());
    }
    let document = Document::new(DocumentKind::File, content);
    let document = document.map_err(|error| visit.text(&error.0).to_owned())?;
    let stored = documents::store(visit, &document).await;
    let digest = stored.map_err(|fault| visit.text(&fault.problem.title).to_owned())?;
    Ok(format!("{digest}/{}", hex::encode(Sha256::digest(content))))
}

pub(super) async fn store(visit: &Visit, form: &Form) -> Result<Digest, Fault> {
    let document = Document::new(DocumentKind::File, form.query_without("step").as_bytes());
    documents::store(visit, &document.map_err(|error| documents::invalid(visit, error))?).await
}

pub(super) async fn load(visit: &Visit, digest: Digest) -> Result<Form, Fault> {
    let document = documents::load(visit, digest).await.map_err(|mut fault| {
        if fault.problem.status == 404 {
            fault.problem.title = Text {
                en: "Your organisation has no such draft here. Drafts expire after 30 days".into(),
                zh: "本节点没有贵机构的这份草稿。草稿仅保留 30 天".into(),
            };
        }
        fault
    });
    let form = Form::read(&document?.to_text());
    form.has(MARK).then_some(form).ok_or_else(|| unreadable(visit))
}
