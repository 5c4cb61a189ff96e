//! Inserts many rows with one statement, which opens the table and its indexes only once.

use rusqlite::{Connection, params_from_iter, types::Value};

/// The number of rows in one statement.
const CHUNK: usize = 32;

/// Inserts rows into `target`, a table with its columns. After an error, the caller must roll its
/// transaction back: `OR FAIL` saves the journal that would undo a single statement.
pub(super) fn insert<const N: usize>(
    connection: &Connection,
    target: &str,
    rows: &[[Value; N]],
) -> rusqlite::Result<()> {
    let (whole, rest) = rows.split_at(rows.len() - rows.len() % CHUNK);
    for (rows, size) in [(whole, CHUNK), (rest, 1)] {
        if rows.is_empty() {
            continue;
        }
        let values = vec![["?"; N].join(","); size].join("),(");
        let mut statement = connection
            .prepare_cached(&format!("INSERT OR FAIL INTO {target} VALUES ({values})"))?;
        for chunk in rows.chunks(size) {
            statement.execute(params_from_iter(chunk.as_flattened()))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_inserted_once_and_in_order() {
        for count in [0, 1, CHUNK, 2 * CHUNK + 5].map(|count| count as i64) {
            let connection = Connection::open_in_memory().unwrap();
            connection.execute("CREATE TABLE t (a, b)", []).unwrap();
            let rows: Vec<_> =
                (1..=count).map(|number| [number.into(), (-number).into()]).collect();
            insert(&connection, "t (a, b)", &rows).unwrap();
            let sql = "SELECT count(*), count(*) FILTER (WHERE a = rowid AND b = -a) FROM t";
            let found = connection.query_row(sql, [], |row| <(i64, i64)>::try_from(row));
            assert_eq!(found.unwrap(), (count, count));
        }
    }
}
