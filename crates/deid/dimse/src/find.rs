//! The client of a PACS: retries, C-ECHO and C-FIND.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dicom_dictionary_std::{tags, uids};
use medveil_dicom::exchange::{Instance, Values};
use medveil_errors::{Message, phrase};

use crate::accessions::Accession;
use crate::address::Address;
use crate::association::Association;
use crate::command::{C_ECHO, C_FIND, Elements, SUCCESS, is_pending};
use crate::contexts::Context;
use crate::error::DimseError;
use crate::store::neutral_name;

/// The client of a PACS. Each operation opens its own association.
#[derive(Debug)]
pub struct Pacs<'a> {
    pub(crate) address: &'a Address,
    pub(crate) cancelled: &'a AtomicBool,
}

impl<'a> Pacs<'a> {
    /// A client whose operations stop when `cancelled` is set.
    pub fn new(address: &'a Address, cancelled: &'a AtomicBool) -> Self {
        Self { address, cancelled }
    }

    /// Tests the connection and the AE titles.
    ///
    /// # Errors
    /// No connection, a rejection or a failure status.
    pub fn echo(&self) -> Result<(), DimseError> {
        let (mut association, id) =
            self.open(uids::VERIFICATION, Message::verbatim("C-ECHO"), &[])?;
        association.send_command(id, Elements::request(C_ECHO, uids::VERIFICATION))?;
        let status = association.command()?.status(C_ECHO)?;
        association.release();
        if status == SUCCESS { Ok(()) } else { Err(DimseError::Status(status)) }
    }

    /// The studies with exactly this accession number.
    ///
    /// # Errors
    /// A failed query, no study, or studies of several patients.
    pub fn find(&self, accession: &Accession) -> Result<Vec<Study>, DimseError> {
        let studies = self.retry(|| self.query(&accession.number))?;
        let first = studies.first().ok_or(DimseError::NotFound)?;
        if studies.iter().any(|study| study.patient != first.patient) {
            return Err(DimseError::Ambiguous);
        }
        let distinct: BTreeMap<_, _> =
            studies.into_iter().map(|study| (study.uid.clone(), study)).collect();
        Ok(distinct.into_values().collect())
    }

    fn query(&self, accession: &str) -> Result<Vec<Study>, DimseError> {
        const MODEL: &str = uids::STUDY_ROOT_QUERY_RETRIEVE_INFORMATION_MODEL_FIND;
        const MAX_MATCHES: usize = 1000;
        let (mut association, id) =
            self.open(MODEL, Message::verbatim("Study Root C-FIND"), &[])?;
        let query = Elements::study("")
            .text(tags::ACCESSION_NUMBER, accession)
            .text(tags::PATIENT_ID, "")
            .uid(tags::SOP_CLASSES_IN_STUDY, "")
            .text(tags::NUMBER_OF_STUDY_RELATED_INSTANCES, "");
        association.send_command(id, Elements::request(C_FIND, MODEL))?;
        association.send_data(id, query.encode().as_slice())?;
        let mut studies = Vec::new();
        for _ in 0..=MAX_MATCHES {
            let response = association.command()?;
            let (status, identifier) =
                (response.status(C_FIND)?, association.identifier(&response)?);
            if !is_pending(status) {
                association.release();
                return if status == SUCCESS {
                    Ok(studies)
                } else {
                    Err(DimseError::Status(status))
                };
            }
            let study = Study::parse(&identifier)?;
            // A server may match prefixes, or ignore the key.
            if study.accession == accession {
                studies.push(study);
            }
        }
        Err(DimseError::too_large())
    }

    /// Opens an association for a service, and returns the ID of its context.
    pub(crate) fn open(
        &self,
        class: &str,
        name: Message,
        incoming: &[Context],
    ) -> Result<(Association<'a>, u8), DimseError> {
        let service = [Context::service(class)];
        let association = Association::request(self.address, &service, incoming, self.cancelled)?;
        let id = association.id(&service[0]).ok_or(DimseError::Service(name))?;
        Ok((association, id))
    }

    /// Makes up to three attempts.
    pub(crate) fn retry<T>(
        &self,
        mut attempt: impl FnMut() -> Result<T, DimseError>,
    ) -> Result<T, DimseError> {
        for pause in [200, 2000].map(Duration::from_millis) {
            match attempt() {
                Err(_) if self.cancelled.load(Ordering::Relaxed) => {
                    return Err(DimseError::Interrupted);
                }
                Err(error) if error.is_transient() => std::thread::sleep(pause),
                other => return other,
            }
        }
        attempt()
    }
}

/// A study that a query found.
pub struct Study {
    /// The number of its images, if the PACS gives it.
    pub images: Option<u64>,
    pub(crate) uid: String,
    pub(crate) classes: Vec<String>,
    patient: Vec<u8>,
    accession: String,
}

impl Study {
    fn parse(identifier: &[u8]) -> Result<Self, DimseError> {
        let values = Values::implicit(identifier);
        let uid = values.text(tags::STUDY_INSTANCE_UID);
        // Retrieving an empty UID or a wildcard could fetch the whole archive.
        if uid.is_empty() || uid.contains(['*', '?', '\\']) {
            return Err(DimseError::Malformed(phrase!("a study has no UID", "某项检查没有 UID")));
        }
        let classes = values.text(tags::SOP_CLASSES_IN_STUDY);
        Ok(Self {
            images: values.text(tags::NUMBER_OF_STUDY_RELATED_INSTANCES).parse().ok(),
            uid,
            classes: classes.split_terminator('\\').map(str::to_owned).collect(),
            patient: values.bytes(tags::PATIENT_ID).trim_ascii().to_vec(),
            accession: values.text(tags::ACCESSION_NUMBER),
        })
    }

    /// The name of its folder: a digest of its UID.
    pub fn folder(&self) -> String {
        neutral_name(&self.uid)
    }

    /// Faulty devices reuse study UIDs, so one more attribute must agree. The other may have been
    /// corrected in the index of the PACS alone.
    pub(crate) fn contains(&self, instance: &Instance) -> bool {
        instance.study == self.uid
            && (instance.patient == self.patient || instance.accession == self.accession)
    }
}
