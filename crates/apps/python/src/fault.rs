//! Exceptions. Their messages give the error's location, and contain no data values.

use medveil_deid_core::detect::Language;
use medveil_errors::{Coded, Message};
use medveil_run::key_file::KeyFileError;
use medveil_run::{DatasetError, SetupError};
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
    // The default for exceptions that Python code raises.
    module.py().get_type::<DataError>().setattr("code", medveil_errors::OTHER)?;
    module.py().get_type::<Refused>().setattr("code", "release.refused")?;
    module.add("DataError", module.py().get_type::<DataError>())?;
    module.add("Refused", module.py().get_type::<Refused>())
}

/// The reason why a task has no result.
#[derive(Debug)]
pub enum Fault {
    /// The data, the plan or the key cannot be used.
    Data(Message),
    /// The result would be less private than required.
    Refused { message: Message, reasons: Vec<String>, report: String },
}

impl Fault {
    /// A fault of what the caller gave.
    pub fn data(message: impl ToString) -> Fault {
        Fault::Data(Message::verbatim(message.to_string()))
    }

    /// An error of the library, with its code.
    pub fn coded(error: impl Coded) -> Fault {
        Fault::Data(error.to_message())
    }

    /// A refusal that has no report.
    pub fn refused(message: impl ToString) -> Fault {
        let message = Message::verbatim(message.to_string()).or_code("release.refused");
        Fault::Refused { reasons: vec![message.to_string()], message, report: String::new() }
    }

    /// Changes the message.
    pub fn map(self, change: impl Fn(&str) -> String) -> Fault {
        match self {
            Fault::Data(message) => Fault::Data(message.map(&change)),
            Fault::Refused { message, reasons, report } => Fault::Refused {
                message: message.map(&change),
                reasons: reasons.iter().map(|reason| change(reason)).collect(),
                report,
            },
        }
    }
}

impl From<DatasetError> for Fault {
    fn from(error: DatasetError) -> Fault {
        let message = error.to_message().map(in_python);
        match error {
            DatasetError::Refused { reasons, report, .. } => {
                let reasons = reasons.iter().map(ToString::to_string).collect();
                Fault::Refused { message, reasons, report: report.to_html(Language::En) }
            }
            _ if error.is_refusal() => Fault::Refused {
                reasons: vec![message.to_string()],
                message,
                report: String::new(),
            },
            _ => Fault::Data(message),
        }
    }
}

impl From<SetupError> for Fault {
    fn from(error: SetupError) -> Fault {
        Fault::Data(error.to_message().map(in_python))
    }
}

impl From<KeyFileError> for Fault {
    fn from(error: KeyFileError) -> Fault {
        Fault::coded(error)
    }
}

impl From<Fault> for PyErr {
    fn from(fault: Fault) -> PyErr {
        Python::attach(|py| exception(py, fault).unwrap_or_else(|other| other))
    }
}

fn exception(py: Python<'_>, fault: Fault) -> PyResult<PyErr> {
    let (error, message) = match fault {
        Fault::Data(message) => (DataError::new_err(message.to_string()), message),
        Fault::Refused { message, reasons, report } => {
            let error = Refused::new_err(message.to_string());
            error.value(py).setattr("reasons", reasons)?;
            error.value(py).setattr("report", report)?;
            (error, message)
        }
    };
    error.value(py).setattr("code", message.code())?;
    Ok(error)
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
