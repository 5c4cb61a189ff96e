//! How the checker reads the formats that are no tables.

use medveil_decisions::fields::FieldReader;
use medveil_deid_core::job::Job;
use medveil_intake::formats::FormatError;
use medveil_intake::source::Source;

/// How the checker reads the files of a format that is no table.
pub(crate) trait FormatReading: Sync {
    /// The records of a source or of its release, in their order.
    fn records<'a>(
        &'a self,
        file: &'a Source,
        job: &'a Job<'a>,
    ) -> Result<Records<'a>, FormatError>;

    /// A reader for the records of a source and of its release.
    fn fields<'a>(&'a self, source: &'a Source) -> Box<dyn FieldReader + 'a>;
}

/// The bytes of each record, as its leaf covers them.
pub(crate) type Records<'a> = Box<dyn Iterator<Item = Result<Vec<u8>, FormatError>> + Send + 'a>;
