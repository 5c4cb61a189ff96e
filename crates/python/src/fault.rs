//! Exceptions. Their messages name the place of a fault, and contain no value of the data.

use medveil_clinical::dataset::{DatasetError, SetupError};
use medveil_clinical::key_file::KeyFileError;
use medveil_deid::detect::Language;
use pyo3::create_exception;
use pyo3::exceptions::{PyException, PyValueError};
use pyo3::prelude::*;

create_exception!(
    medveil,
    DataError,
    PyValueError,
    "The data, the plan or the key cannot be used."
);
create_exception!(
    medveil,
    Refused,
    PyException,
    "The release would be less private than its plan requires. `reasons` says why, and `report` \
     (HTML) where the risk lies."
);

/// Adds the exceptions to the module.
pub fn add(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("DataError", module.py().get_type::<DataError>())?;
    module.add("Refused", module.py().get_type::<Refused>())
}

/// The reason why a task has no result.
#[derive(Debug)]
pub enum Fault {
    /// The data, the plan or the key cannot be used.
    Data(String),
    /// The result would be less private than required.
    Refused { message: String, reasons: Vec<String>, report: String },
}

impl Fault {
    /// A fault of what the caller gave.
    pub fn data(message: impl ToString) -> Fault {
        Fault::Data(message.to_string())
    }

    /// A refusal that has no report.
    pub fn refused(message: impl ToString) -> Fault {
        let message = message.to_string();
        Fault::Refused { reasons: vec![message.clone()], message, report: String::new() }
    }

    /// Changes the message.
    pub fn map(self, change: impl Fn(&str) -> String) -> Fault {
        match self {
            Fault::Data(message) => Fault::Data(change(&message)),
            Fault::Refused { message, reasons, report } => Fault::Refused {
                message: change(&message),
                reasons: reasons.iter().map(|reason| change(reason)).collect(),
                report,
            },
        }
    }
}

impl From<DatasetError> for Fault {
    fn from(error: DatasetError) -> Fault {
        let message = in_python(&error.to_string());
        match error {
            DatasetError::Refused { reasons, report } => {
                Fault::Refused { message, reasons, report: report.to_html(Language::En) }
            }
            _ if error.is_refusal() => Fault::refused(message),
            _ => Fault::Data(message),
        }
    }
}

impl From<SetupError> for Fault {
    fn from(error: SetupError) -> Fault {
        Fault::Data(in_python(&error.to_string()))
    }
}

impl From<KeyFileError> for Fault {
    fn from(error: KeyFileError) -> Fault {
        Fault::data(error)
    }
}

impl From<Fault> for PyErr {
    fn from(fault: Fault) -> PyErr {
        match fault {
            Fault::Data(message) => DataError::new_err(message),
            Fault::Refused { message, reasons, report } => Python::attach(|py| {
                let error = Refused::new_err(message);
                let value = error.value(py);
                let told = value.setattr("reasons", reasons);
                match told.and_then(|()| value.setattr("report", report)) {
                    Ok(()) => error,
                    Err(other) => other,
                }
            }),
        }
    }
}

/// Turns the options that a message names into those of Python: `--skip-rows` into `skip_rows`.
/// Two hyphens within a word, as in a name of a column or a file, stay.
pub fn in_python(message: &str) -> String {
    let mut parts = message.split("--");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_option = (out.is_empty() || out.ends_with([' ', '`', '(']))
            && part.starts_with(|c: char| c.is_ascii_lowercase());
        if !is_option {
            out.push_str("--");
            out.push_str(part);
            continue;
        }
        let end = part.find(|c: char| !c.is_ascii_lowercase() && c != '-').unwrap_or(part.len());
        out.push_str(&part[..end].replace('-', "_"));
        out.push_str(&part[end..]);
    }
    out
}
