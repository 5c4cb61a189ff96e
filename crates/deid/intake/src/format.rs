//! The formats that a source may have.

/// The supported formats, recognised by content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Delimited text.
    Csv,
    /// Apache Parquet.
    Parquet,
    /// FHIR, one resource or Bundle a line.
    FhirNdjson,
    /// FHIR, one resource or Bundle.
    FhirJson,
    /// HL7 v2 messages.
    Hl7,
    /// DICOM images, a file each.
    Dicom,
    /// Notes, a record each: plain text, DOCX, RTF, HTML, PDF and CDA.
    Text,
}

/// The formats, for the message that a folder holds none of them.
pub(super) const READABLE: &str =
    "CSV, workbooks, Parquet, FHIR JSON, FHIR NDJSON, HL7 v2, DICOM, plain text, documents";
