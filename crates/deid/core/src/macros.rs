//! Macros for the whole crate.

/// A `ParameterError` from an English and a Chinese format string.
macro_rules! invalid_parameter {
    ($($text:tt)*) => {
        $crate::parameter::ParameterError(medveil_errors::message!("plan.parameter", $($text)*))
    };
}
