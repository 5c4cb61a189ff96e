//! The records of a file: their leaves, their patients, and files with a selection of them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use medveil_deid_core::cell::identity;
use medveil_deid_core::merkle::{self, Builder, Hash, leaves};
use medveil_deid_core::study::{Prf, Suite};
use medveil_dicom::Image;
use medveil_run::formats::RecordIndex;
pub(crate) use medveil_run::formats::{MAX_RECORD, images};
use medveil_scratch::Storage;

use crate::layout::Layout;
use crate::reason::Reason;

/// A file with an index of its records.
pub(crate) struct Records {
    /// The path in the dataset.
    pub(crate) name: String,
    pub(crate) layout: Layout,
    index: Box<dyn RecordIndex>,
}

impl Records {
    /// Indexes the records of a file. For images, `path` is a folder.
    pub(crate) fn read(path: &Path, name: &str, layout: Layout) -> Result<Self, Reason> {
        let index = layout.access().index(layout, path);
        let index = index.map_err(|fault| Reason::Source { fault: format!("{name}: {fault}") })?;
        Ok(Records { name: name.to_owned(), layout: layout.released(), index })
    }

    pub(crate) fn len(&self) -> u64 {
        self.index.count()
    }

    /// The file of a record that is an image.
    pub(crate) fn image(&self, record: u64) -> Option<&Image> {
        self.index.file(record)
    }

    /// The bytes of the first leaf, if it is a header.
    pub(crate) fn header(&self) -> Option<&[u8]> {
        self.index.header()
    }

    /// The leaf number of a record.
    pub(crate) fn leaf_of(&self, index: u64) -> u64 {
        index + u64::from(self.header().is_some())
    }

    /// Passes each record with its number to `each`, in order.
    pub(crate) fn each(&self, mut each: impl FnMut(u64, &[u8])) -> Result<(), Reason> {
        self.index.each(&mut each).map_err(|fault| self.fault(fault))
    }

    /// Some records, selected by number.
    pub(crate) fn some(&self, wanted: &BTreeSet<u64>) -> Result<BTreeMap<u64, Vec<u8>>, Reason> {
        self.index.some(wanted).map_err(|fault| self.fault(fault))
    }

    /// Writes a file with only these records. There must be at least one, and the numbers must
    /// increase.
    pub(crate) fn write_part(
        &self,
        chosen: &[u64],
        to: &Path,
        storage: &Storage,
    ) -> Result<(), Reason> {
        self.index.write_part(chosen, to, storage).map_err(|fault| self.fault(fault))
    }

    /// The patient of each record. In a table, `column` names them.
    pub(crate) fn patients(&self, column: &str) -> Result<Vec<Option<String>>, Reason> {
        let patients = self.index.patients(column).map_err(|fault| self.fault(fault))?;
        Ok(patients.into_iter().map(patient_id).collect())
    }

    /// Like [`Records::patients`], without holding them all.
    pub(crate) fn each_patient(
        &self,
        column: &str,
        mut each: impl FnMut(Option<&str>),
    ) -> Result<(), Reason> {
        self.each_cell(column, |cell| {
            each(cell.map(identity).as_deref().filter(|patient| !patient.is_empty()));
        })
    }

    /// Like [`Records::each_patient`], with each value as it is spelled.
    pub(crate) fn each_cell(
        &self,
        column: &str,
        mut each: impl FnMut(Option<&str>),
    ) -> Result<(), Reason> {
        self.index.each_patient(column, &mut each).map_err(|fault| self.fault(fault))
    }

    /// The root of the Merkle tree over the header and the records.
    pub(crate) fn root(&self, suite: Suite, key: &Prf) -> Result<Hash, Reason> {
        let mut tree = Builder::new(suite);
        self.each_leaf(key, |leaves| tree.extend(leaves))?;
        Ok(tree.root())
    }

    /// Passes the leaves of that tree to `each`, in order and some at a time.
    pub(crate) fn each_leaf(&self, key: &Prf, mut each: impl FnMut(&[Hash])) -> Result<(), Reason> {
        let (mut bytes, mut ends) = (Vec::new(), Vec::new());
        each(&leaves(key, self.header().into_iter()));
        self.each(|number, record| {
            bytes.extend_from_slice(record);
            ends.push(bytes.len());
            // Many leaves are hashed faster together.
            if bytes.len() >= 1 << 18 || number + 1 == self.len() {
                each(&leaves(key, merkle::records(&bytes, &ends)));
                bytes.clear();
                ends.clear();
            }
        })
    }

    fn fault(&self, fault: String) -> Reason {
        Reason::Source { fault: format!("{}: {fault}", self.name) }
    }
}

/// The positions from which the noise of these records follows. The place of a file in a folder
/// changes when others are added, and its noise must not: it follows from its bytes alone.
pub(crate) fn positions(layout: Layout, records: Arc<[u64]>) -> Arc<[u64]> {
    match layout.format().is_folder() {
        true => vec![0; records.len()].into(),
        false => records,
    }
}

/// The patient of an opened record, which comes with its header.
pub(crate) fn patient_of(
    layout: Layout,
    header: Option<&[u8]>,
    record: &[u8],
    column: &str,
) -> Option<String> {
    patient_id(layout.access().patient(layout, header, record, column))
}

/// A patient's id in one normal form, whatever the spelling. So a patient who refused as
/// `1001` is not released as `1001.0`.
fn patient_id(patient: Option<String>) -> Option<String> {
    patient.map(|patient| identity(&patient).into_owned()).filter(|patient| !patient.is_empty())
}

/// Writes a file of opened records. Applying a plan to it gives the same result for each record as
/// with the whole file.
pub(crate) fn write_opened(
    layout: Layout,
    header: Option<&[u8]>,
    records: &[&[u8]],
    to: &Path,
    storage: &Storage,
) -> Result<(), String> {
    layout.access().write_opened(layout, header, records, to, storage)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use medveil_deid_core::merkle::{Tree, leaf};

    use super::*;

    fn layout(description: &str) -> Layout {
        Layout::of_source(description).unwrap()
    }

    /// The records of a file with this content, in a temporary folder.
    fn file(bytes: &[u8], layout: Layout) -> (tempfile::TempDir, Records) {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("t");
        fs::write(&path, bytes).unwrap();
        let records = Records::read(&path, "t", layout).unwrap();
        (home, records)
    }

    fn part(home: &tempfile::TempDir, records: &Records, chosen: &[u64]) -> Vec<u8> {
        let to = home.path().join("part");
        records.write_part(chosen, &to, &Storage::Temporary).unwrap();
        medveil_scratch::read(to).unwrap()
    }

    fn of(text: &str) -> Option<String> {
        Some(text.to_owned())
    }

    #[test]
    fn a_part_has_the_header_and_the_records_that_were_chosen() {
        let layout = layout("csv (utf-8, comma, header)");
        let (home, records) = file(b"id,note\r\nP1,\"a\r\nb\"\r\nP2,c\r\nP1,d", layout);
        assert_eq!(records.len(), 3);
        assert_eq!(part(&home, &records, &[0, 2]), b"id,note\r\nP1,\"a\r\nb\"\r\nP1,d");
        assert_eq!(records.patients("id").unwrap(), [of("P1"), of("P2"), of("P1")]);
        assert_eq!(records.patients("patient").unwrap_err().name(), "custodian.source");
        let some = records.some(&BTreeSet::from([1, 7])).unwrap();
        assert_eq!(some, BTreeMap::from([(1, b"P2,c\r\n".to_vec())]));
        assert_eq!(patient_of(layout, records.header(), &some[&1], "id"), of("P2"));
    }

    #[test]
    fn a_part_of_parquet_has_the_leaves_of_the_records_that_were_chosen() {
        use medveil_table::parquet_record::record;
        let header = record(["id", "text", "age", "int32"].map(|word| Some(word.as_bytes())));
        let rows = [
            (Some("P1"), Some("41")),
            (None, Some("7")),
            (Some("P1 "), None),
            (Some("P2"), Some("9")),
        ];
        let rows = rows.map(|(id, age)| record([id.map(str::as_bytes), age.map(str::as_bytes)]));
        let rows: Vec<&[u8]> = rows.iter().map(Vec::as_slice).collect();
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("t.parquet");
        write_opened(layout("parquet (zstd)"), Some(&header), &rows, &path, &Storage::Plain)
            .unwrap();
        let records = Records::read(&path, "t.parquet", layout("parquet (zstd)")).unwrap();
        assert_eq!((records.len(), records.header()), (4, Some(header.as_slice())));
        assert_eq!(records.patients("id").unwrap(), [of("P1"), None, of("P1"), of("P2")]);
        assert_eq!(patient_of(layout("parquet (zstd)"), Some(&header), rows[2], "id"), of("P1"));
        let bytes = part(&home, &records, &[0, 2]);
        assert_eq!(part(&home, &records, &[0, 2]), bytes, "the same records are the same bytes");
        let (_kept, some) = file(&bytes, layout("parquet (zstd)"));
        let found = some.some(&(0..9).collect()).unwrap();
        assert_eq!(found.values().map(Vec::as_slice).collect::<Vec<_>>(), [rows[0], rows[2]]);
        let key = Prf::new(Suite::International, &[1; 32]);
        let leaves = [&header, rows[0], rows[2]].map(|bytes| leaf(&key, bytes)).to_vec();
        let root = some.root(Suite::International, &key).unwrap();
        assert_eq!(root, Tree::new(Suite::International, leaves).root());
    }

    #[test]
    fn lines_are_records_and_a_file_of_json_is_one() {
        let lines =
            "{\"resourceType\":\"Patient\",\"id\":\"p1\"}\n\n{\"resourceType\":\"Basic\"}\n";
        let (home, records) = file(lines.as_bytes(), layout("fhir r4 (ndjson)"));
        assert_eq!(records.patients("").unwrap(), [of("p1"), None]);
        assert_eq!(part(&home, &records, &[1]), b"{\"resourceType\":\"Basic\"}\n");
        let json = b"{\n \"resourceType\": \"Patient\",\n \"id\": \"p1\"\n}\n";
        let (home, records) = file(json, layout("fhir r4 (json)"));
        assert_eq!((records.len(), records.patients("").unwrap()), (1, vec![of("p1")]));
        assert_eq!(part(&home, &records, &[0]), json);
        assert_eq!(file(b"", layout("fhir r4 (json)")).1.len(), 0, "a record that was dropped");
    }
}
