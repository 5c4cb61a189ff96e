//! Scripts that a browser uploads, and archives that it downloads.

use std::io::{self, Cursor, Write};

use axum::extract::Multipart;
use axum::extract::multipart::MultipartError;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use medveil_enclave::{EnclaveError, Files};

/// The form that submits a script.
#[derive(Default)]
pub struct Upload {
    pub fields: Vec<(String, String)>,
    pub files: Vec<(String, Vec<u8>)>,
}

pub async fn read_upload(mut form: Multipart) -> Result<Upload, MultipartError> {
    let mut upload = Upload::default();
    while let Some(part) = form.next_field().await? {
        let name = part.name().unwrap_or_default().to_owned();
        match part.file_name().map(str::to_owned) {
            Some(file) => upload.files.push((file, part.bytes().await?.into())),
            None => upload.fields.push((name, part.text().await?)),
        }
    }
    Ok(upload)
}

/// The first value of a field, or an empty one.
pub fn field<'a>(fields: &'a [(String, String)], wanted: &str) -> &'a str {
    fields.iter().find(|(name, _)| name == wanted).map_or("", |(_, value)| value)
}

/// A ZIP file that unpacks into the folder `name`.
pub fn archive(name: &str, files: &Files) -> Result<Response, EnclaveError> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, text) in files {
        zip.start_file(format!("{name}/{path}"), zip::write::SimpleFileOptions::default())
            .map_err(io::Error::from)?;
        zip.write_all(text.as_bytes())?;
    }
    let headers = [
        (header::CONTENT_TYPE, "application/zip".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.zip\"")),
    ];
    Ok((headers, zip.finish().map_err(io::Error::from)?.into_inner()).into_response())
}
