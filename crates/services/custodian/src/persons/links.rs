//! Reads merges and further identifiers from FHIR, HL7 v2 and DICOM, with the linker of `deid`.

use std::collections::BTreeSet;
use std::io;

use medveil_deid_core::identity::Linker;
use medveil_persons::{Issuer, Roster};
use medveil_run::{Format, Source};
use medveil_scratch::Content;
use medveil_table::Job;

use crate::reason::Reason;
use crate::records::images::MAX_IMAGE;

/// Two identifiers of one patient.
pub(super) struct LinkedNumbers {
    pub(super) numbers: [String; 2],
    /// Whether it ties a record to its patient. Otherwise it adds an identifier without records,
    /// which may equal a stranger's number in another dataset.
    pub(super) is_merge: bool,
}

pub(super) fn has_links(format: Format) -> bool {
    matches!(format, Format::FhirJson | Format::FhirNdjson | Format::Hl7 | Format::Dicom)
}

/// The links of the patients on a roster. An identifier without records counts as the hospital's.
pub(super) fn read(
    sources: &[Source],
    (roster, issuer): (&Roster, Issuer),
    job: &Job<'_>,
) -> Result<Vec<LinkedNumbers>, Reason> {
    let filed: BTreeSet<&str> = roster.patients.keys().filter_map(|id| issuer.number(id)).collect();
    let id = |number: &str| -> String {
        if filed.contains(number) { issuer.id(number).into() } else { number.to_owned() }
    };
    let mut linker = Linker::new(None);
    for source in sources {
        add_source(source, job, &mut linker)
            .map_err(|error| Reason::Source { fault: format!("{}: {error}", source.name) })?;
    }
    let (index, _) = linker.finish(None);
    let mut links = Vec::new();
    for patient in filed.iter().map(|number| index.resolve(number)).collect::<BTreeSet<_>>() {
        // A value that several patients have links nobody.
        let aliases = index.aliases(patient).filter(|alias| index.resolve(alias) == patient);
        links.extend(aliases.map(|alias| LinkedNumbers {
            numbers: [id(patient), id(alias)],
            is_merge: filed.contains(alias),
        }));
    }
    Ok(links)
}

fn add_source(source: &Source, job: &Job<'_>, linker: &mut Linker) -> io::Result<()> {
    match source.format {
        Format::FhirJson => medveil_fhir::link(source.content()?, false, job, linker),
        Format::FhirNdjson => medveil_fhir::link(source.content()?, true, job, linker),
        Format::Hl7 => medveil_hl7::link(source.content()?, None, job, linker),
        Format::Dicom => {
            for image in source.images() {
                medveil_dicom::link(Content::open(&image.path)?, MAX_IMAGE, linker)?;
            }
        }
        Format::Csv | Format::Parquet | Format::Text => {}
    }
    Ok(())
}
