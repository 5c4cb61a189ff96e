//! Seals the fields of the private database that name a source's files, since files are often named
//! after their patients. They use the key of the dataset's copies.

use medveil_ledger::{DatasetId, Slug};
use medveil_scratch::unseal;
use rusqlite::{Row, ToSql, params};

use crate::store::{Store, StoreError};

/// Each such field: its table, its column, and the condition for the rows of the dataset `?1`.
const BY_LABEL: [Field; 3] = [
    ("version", "schema", "label = ?1"),
    ("source", "seen", "label = ?1"),
    ("source", "fault", "label = ?1"),
];
const BY_ID: Field =
    ("removal", "removed", "release IN (SELECT release FROM given WHERE dataset = ?1)");

type Field = (&'static str, &'static str, &'static str);

impl Store {
    /// The bytes of such a field.
    pub(crate) fn seal(&self, label: Slug, text: &str) -> Result<Vec<u8>, StoreError> {
        let unknown = || std::io::Error::other(format!("`{label}` has no key"));
        let storage = self.storages.get(&label).ok_or_else(unknown)?;
        Ok(storage.seal(text.as_bytes())?)
    }

    /// Seals the fields of a dataset that Medveil 0.4 has left readable.
    pub(crate) fn seal_fields(&mut self, label: Slug, id: DatasetId) -> Result<(), StoreError> {
        let mut count = self.seal_field(label, BY_ID, &id.0)?;
        for field in BY_LABEL {
            count += self.seal_field(label, field, &label.as_str())?;
        }
        if count == 0 {
            return Ok(());
        }
        self.unclean = true;
        self.clean()
    }

    /// Returns the number of rows that it has changed.
    fn seal_field(
        &self,
        label: Slug,
        (table, column, rows): Field,
        dataset: &dyn ToSql,
    ) -> Result<usize, StoreError> {
        let sql = format!(
            "SELECT DISTINCT {column} FROM {table} WHERE {rows} AND typeof({column}) = 'text'"
        );
        let mut select = self.db.prepare(&sql)?;
        let texts = select.query_map(params![dataset], |row| row.get(0))?;
        let texts: Vec<String> = texts.collect::<Result<_, _>>()?;

        let sql = format!("UPDATE {table} SET {column} = ?2 WHERE {rows} AND {column} = ?3");
        let mut count = 0;
        for text in texts {
            count += self.db.execute(&sql, params![dataset, self.seal(label, &text)?, text])?;
        }
        Ok(count)
    }
}

/// The text of such a field, sealed or not; `None` if it is null. Under another key than the
/// dataset's present one it is empty, which is no valid schema and matches no listing.
pub(crate) fn sealed_text(row: &Row<'_>, at: usize) -> rusqlite::Result<Option<String>> {
    let Some(bytes) = row.get_ref(at)?.as_bytes_or_null()? else { return Ok(None) };
    let text = unseal(bytes.to_vec()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    Ok(Some(text.unwrap_or_default()))
}
