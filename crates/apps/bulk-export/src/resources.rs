//! The FHIR resources of a release, in one file of lines for each type.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader, BufWriter, Error, ErrorKind, Write as _};
use std::path::Path;

use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

/// The number of resources of each type.
pub type Counts = BTreeMap<String, u64>;

/// A resource, as far as it is read here. Its own bytes are copied, so that numbers keep their
/// digits.
#[derive(Deserialize)]
struct Resource<'a> {
    #[serde(rename = "resourceType")]
    kind: Option<String>,
    id: Option<serde_json::Value>,
    #[serde(borrow, default)]
    entry: Vec<Entry<'a>>,
}

#[derive(Deserialize)]
struct Entry<'a> {
    #[serde(rename = "fullUrl")]
    full_url: Option<String>,
    #[serde(borrow)]
    resource: Option<&'a RawValue>,
}

/// Writes the resources of a release into `out`, as `TYPE.ndjson`. They come from its files
/// `.ndjson`, and from Bundles in its files `.json`. There may be none.
///
/// # Errors
/// A file cannot be read or written, or has something that is not a resource.
pub fn split(release: &Path, out: &Path) -> std::io::Result<Counts> {
    let mut files = BTreeMap::new();
    let mut counts = Counts::new();
    let mut write = |kind: &str, resource: &str| -> std::io::Result<()> {
        // The name of a type becomes that of a file.
        if kind.is_empty() || !kind.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return Err(Error::new(ErrorKind::InvalidData, "a resource has no type"));
        }
        if !files.contains_key(kind) {
            let file = File::create_new(out.join(format!("{kind}.ndjson")))?;
            files.insert(kind.to_owned(), BufWriter::new(file));
        }
        let Some(file) = files.get_mut(kind) else { return Ok(()) };
        // JSON has line breaks only between its tokens.
        for part in resource.split(['\r', '\n']) {
            file.write_all(part.as_bytes())?;
        }
        *counts.entry(kind.to_owned()).or_default() += 1;
        file.write_all(b"\n")
    };
    let mut folders = vec![release.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = std::fs::read_dir(&folder)?.map(|entry| entry.map(|entry| entry.path()));
        let mut paths = entries.collect::<std::io::Result<Vec<_>>>()?;
        paths.sort();
        for path in paths {
            match path.extension().and_then(|ending| ending.to_str()) {
                _ if path.is_dir() => folders.push(path),
                Some("ndjson") => {
                    for line in BufReader::new(File::open(&path)?).lines() {
                        let line = line?;
                        if !line.trim().is_empty() {
                            let resource: Resource<'_> = serde_json::from_str(&line)?;
                            write(&resource.kind.unwrap_or_default(), &line)?;
                        }
                    }
                }
                Some("json") => {
                    let text = std::fs::read_to_string(&path)?;
                    let resource: Resource<'_> = serde_json::from_str(&text)?;
                    match resource.kind.as_deref() {
                        Some("Bundle") => {
                            for (kind, text) in unbundle(&resource.entry)? {
                                write(&kind, &text)?;
                            }
                        }
                        Some(kind) => write(kind, &text)?,
                        // The receipt and the report are no resources.
                        None => {}
                    }
                }
                _ => {}
            }
        }
    }
    files.into_values().try_for_each(|mut file| file.flush())?;
    Ok(counts)
}

/// The type and text of each resource of a Bundle. A `urn:` resolves only within its Bundle, so
/// references to one become `Type/id`. A resource without an id takes it from its `urn:`.
fn unbundle(entries: &[Entry<'_>]) -> serde_json::Result<Vec<(String, String)>> {
    let (mut resources, mut targets) = (Vec::new(), BTreeMap::new());
    for entry in entries {
        let Some(raw) = entry.resource else { continue };
        let Resource { kind, id, .. } = serde_json::from_str(raw.get())?;
        let (kind, mut text) = (kind.unwrap_or_default(), raw.get().to_owned());
        if let Some(urn) = entry.full_url.as_deref().filter(|url| url.starts_with("urn:")) {
            let id = id.unwrap_or_else(|| {
                let id = json!(urn.rsplit(':').next());
                text.insert_str(1, &format!("\"id\":{id},"));
                id
            });
            targets.extend(id.as_str().map(|id| (urn, json!(format!("{kind}/{id}")))));
        }
        resources.push((kind, text));
    }
    // Within a JSON string, the quotes of this key would be escaped.
    const KEY: &str = "\"reference\"";
    let resolved = |after_key: &str| {
        let value = after_key.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?;
        let (urn, rest) = value.split_once('"')?;
        Some(format!(":{}{rest}", targets.get(urn)?))
    };
    for (_, text) in &mut resources {
        let parts = text.split(KEY).map(|part| resolved(part).unwrap_or_else(|| part.to_owned()));
        *text = parts.collect::<Vec<_>>().join(KEY);
    }
    Ok(resources)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_and_bundles_become_one_file_for_each_type_with_their_own_digits() {
        let folder = tempfile::tempdir().unwrap();
        let (release, out) = (folder.path().join("release"), folder.path().join("out"));
        std::fs::create_dir_all(release.join("fhir")).unwrap();
        std::fs::create_dir(&out).unwrap();
        let write = |name: &str, text: &str| std::fs::write(release.join(name), text).unwrap();
        write("fhir/all.ndjson", "{\"resourceType\":\"Patient\",\"id\":\"a\"}\n\n");
        write(
            "one.json",
            "{\"resourceType\":\"Bundle\",\"entry\":[{\"resource\":{\n\
             \"resourceType\":\"Observation\",\r\
             \n \"value\":5.60}},{\"resource\":{\"resourceType\":\"Patient\",\"id\":\"b\"}}]}",
        );
        write("receipt.json", "{\"plan\":\"x\"}");
        write("visits.csv", "a,b\n");
        let counts = split(&release, &out).unwrap();
        assert_eq!(counts, [("Observation".to_owned(), 1), ("Patient".to_owned(), 2)].into());
        let read = |name: &str| std::fs::read_to_string(out.join(name)).unwrap();
        assert_eq!(
            read("Observation.ndjson"),
            "{\"resourceType\":\"Observation\", \"value\":5.60}\n"
        );
        assert_eq!(read("Patient.ndjson").lines().count(), 2);
    }

    #[test]
    fn a_type_is_no_path() {
        let folder = tempfile::tempdir().unwrap();
        let out = folder.path().join("out");
        std::fs::create_dir(&out).unwrap();
        std::fs::write(folder.path().join("a.ndjson"), "{\"resourceType\":\"../x\"}\n").unwrap();
        assert!(split(folder.path(), &out).is_err());
    }

    #[test]
    fn references_resolve_without_their_bundle() {
        let bundle = json!({ "entry": [
            { "resource": {
                "resourceType": "Condition", "identifier": [{ "value": "urn:uuid:1" }],
                "subject": { "reference": "urn:uuid:1" },
                "encounter": { "reference": "urn:uuid:2" },
            } },
            { "fullUrl": "urn:uuid:1", "resource": { "resourceType": "Patient", "id": "a" } },
            { "fullUrl": "urn:uuid:2", "resource": { "resourceType": "Encounter" } },
        ] });
        let text = format!("{bundle:#}");
        let split = unbundle(&serde_json::from_str::<Resource<'_>>(&text).unwrap().entry).unwrap();
        let read = |at: usize| split[at].1.parse::<serde_json::Value>().unwrap();
        assert_eq!(read(0)["subject"]["reference"], "Patient/a");
        assert_eq!(read(0)["encounter"]["reference"], "Encounter/2");
        assert_eq!(read(0)["identifier"][0]["value"], "urn:uuid:1");
        assert_eq!(read(2)["id"], "2");
    }
}
