//! CDA documents. Each file is one record.

use std::collections::BTreeMap;
use std::io;

use medveil_deid_core::detect::{self, ColumnFinding, TableScanner};
use medveil_deid_core::job::Job;
use medveil_documents::Container;
use medveil_documents::cda::{Cda, People};

use super::{documents, texts};
use crate::source::Source;

/// The format, for receipts and reports.
pub const FORMAT: &str = "cda r2";

pub fn is_cda(source: &Source) -> bool {
    source.container == Some(Container::Cda)
}

/// The people of a CDA source. Faults are left to the release, which reports them.
pub fn people(source: &Source, job: &Job<'_>) -> Option<People> {
    let opened = is_cda(source).then(|| documents::open(source, Container::Cda, job))?.ok()?;
    Some(Cda::parse(&opened.text).ok()?.people())
}

/// The places of a document, as if they were columns.
pub(super) fn scan(xml: &str, options: detect::Options) -> io::Result<Vec<ColumnFinding>> {
    let mut places = BTreeMap::new();
    Cda::parse(xml)?.visit(&mut |field| {
        if let Some(kind) = field.kind {
            let entry = places.entry((field.place.join("/"), kind));
            entry.or_insert_with(Vec::new).push(field.value.to_owned());
        }
    });
    let mut findings = Vec::new();
    for ((place, kind), values) in places {
        let mut scanner = TableScanner::new(&[place.as_str()], options);
        values.iter().for_each(|value| scanner.row(&[value.as_str()]));
        findings
            .extend(scanner.finish().into_iter().map(|finding| texts::with_kind(finding, kind)));
    }
    Ok(findings)
}
