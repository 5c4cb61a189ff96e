//! The reasons why a PACS cannot be read.

use crate::address::SecretError;

/// The reasons why a PACS cannot be read. They repeat nothing that it said.
#[derive(Debug, thiserror::Error)]
pub enum PacsError {
    /// The password or token cannot be read.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// There is no connection, or it broke off.
    #[error("{fault}")]
    Unreachable {
        /// The kind of the fault.
        fault: String,
    },
    /// It refuses the credentials, or asks for some.
    #[error("it answers {status}: check `user` and `password`, or `token`")]
    Denied {
        /// The status of HTTP.
        status: u16,
    },
    /// Another answer than a success.
    #[error("it answers {status}{}", advice(*status))]
    Status {
        /// The status of HTTP.
        status: u16,
    },
    /// An answer that does not follow the standard.
    #[error("its answer is not DICOMweb: {0}")]
    Malformed(&'static str),
    /// It gives the same page again, or none although there are more results.
    #[error("it does not give the next page of the search, so studies may be missing")]
    Paging,
    /// Studies went away while they were read.
    #[error("studies were removed while they were read")]
    Unsteady,
    /// A study came with too few images.
    #[error("a study has {counted} images by the search, and only {found} came")]
    Incomplete {
        /// The number that the search gave.
        counted: u64,
        /// The number that came.
        found: u64,
    },
    /// It says itself that it gives only a part of a study.
    #[error("it gives only a part of a study (206)")]
    Partial,
    /// A limit is exceeded.
    #[error("there are more than {most} {of}")]
    TooMany {
        /// The limit.
        most: u64,
        /// The name of the things that are counted.
        of: &'static str,
    },
    /// An image cannot be written.
    #[error("cannot write: {0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    Interrupted,
}

fn advice(status: u16) -> &'static str {
    match status {
        300..400 => ": a redirect is not followed; name the new address",
        404 => ": name the root of DICOMweb, which often ends in `/dicom-web`",
        _ => "",
    }
}

impl From<ureq::Error> for PacsError {
    fn from(error: ureq::Error) -> Self {
        // The messages of other errors may contain the address of a study.
        let fault = match error {
            ureq::Error::Timeout(_) => "it does not answer in time".to_owned(),
            ureq::Error::HostNotFound => "its name is unknown".to_owned(),
            ureq::Error::Rustls(error) => format!("TLS: {error}"),
            ureq::Error::Io(error) => {
                match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
                    Some(error) => format!("TLS: {error}"),
                    None => error.kind().to_string(),
                }
            }
            _ => "there is no connection by HTTP".to_owned(),
        };
        PacsError::Unreachable { fault }
    }
}

/// A fault while the body of an answer is read.
pub(crate) fn broken(error: std::io::Error) -> PacsError {
    ureq::Error::from(error).into()
}
