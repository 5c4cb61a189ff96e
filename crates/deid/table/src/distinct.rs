//! The distinct values of columns, up to a limit.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashSet;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;

use crate::block::TextRows;
use crate::input::TableInput;
use crate::reader::TableReader;

/// The distinct values of one column.
#[derive(Clone, PartialEq, Eq)]
pub struct Distinct {
    /// The column's number, from 1.
    pub number: usize,
    pub name: String,
    /// Its values, sorted by their bytes, with the empty value. `None` if there are more than the
    /// limit.
    pub values: Option<Vec<String>>,
}

/// Shows only counts, because values may be patient data.
impl fmt::Debug for Distinct {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let values = self.values.as_ref().map(Vec::len);
        write!(
            f,
            "Distinct {{ number: {}, name: {:?}, values: {values:?} }}",
            self.number, self.name
        )
    }
}

/// The distinct values of the columns whose names `wanted` accepts. At most `limit` values are held
/// for each column.
///
/// # Errors
/// The first fault in the order of the file.
pub fn distinct(
    input: TableInput<'_>,
    wanted: &dyn Fn(&str) -> bool,
    limit: usize,
    job: &Job<'_>,
) -> Result<Vec<Distinct>, TableError> {
    let mut table = TableReader::open(input, job)?;
    let columns = Vec::from_iter((0..table.names().len()).filter(|at| wanted(&table.names()[*at])));
    let mut sets = vec![Some(HashSet::default()); columns.len()];
    // The flag for a column beyond the limit only saves work. It never changes the result.
    let is_full = Vec::from_iter(columns.iter().map(|_| AtomicBool::new(false)));
    table.read(
        &columns,
        job,
        |rows| {
            Ok(Vec::from_iter(columns.iter().zip(&is_full).map(|(at, is_full)| {
                if is_full.load(Ordering::Relaxed) {
                    return Vec::new();
                }
                HashSet::from_iter(rows.column(*at)).into_iter().map(String::from).collect()
            })))
        },
        |block, bytes| {
            for ((set, values), is_full) in sets.iter_mut().zip(block).zip(&is_full) {
                let Some(known) = set else { continue };
                known.extend(values);
                if known.len() > limit {
                    *set = None;
                    is_full.store(true, Ordering::Relaxed);
                }
            }
            (job.progress)(bytes);
            Ok(())
        },
    )?;
    let distinct = |(at, set): (usize, Option<HashSet<String>>)| {
        let mut values = set.map(Vec::from_iter);
        values.iter_mut().for_each(|values| values.sort_unstable());
        Distinct { number: at + 1, name: table.names()[at].clone(), values }
    };
    Ok(columns.into_iter().zip(sets).map(distinct).collect())
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;

    use medveil_deid_core::csv::dialect::Hints;

    use super::*;

    fn distinct(text: &str, limit: usize, threads: usize) -> Vec<Distinct> {
        let cancelled = AtomicBool::new(false);
        let job = Job {
            threads: NonZeroUsize::new(threads).unwrap(),
            memory: 1 << 20,
            max_record: 1 << 20,
            hints: Hints::default(),
            cancelled: &cancelled,
            progress: &|_| {},
        };
        super::distinct(TableInput::of_csv(text), &|name| name != "skip", limit, &job).unwrap()
    }

    #[test]
    fn each_value_is_given_once_in_order_and_missing_ones_too() {
        let found = distinct("a,skip,b\n2,x,\n1,y,\"q\"\"\"\n2,z,é\n", 9, 1);
        assert_eq!(found[0].values.as_deref().unwrap(), ["1", "2"]);
        assert_eq!((found[1].number, found[1].name.as_str()), (3, "b"));
        assert_eq!(found[1].values.as_deref().unwrap(), ["", "q\"", "é"]);
    }

    #[test]
    fn a_column_beyond_the_limit_is_given_up_and_the_others_are_not() {
        let mut text = String::from("id,sex\n");
        (0..60_000).for_each(|n| text.push_str(&format!("{n},{}\n", n % 2)));
        for threads in [1, 3] {
            let found = distinct(&text, 59_999, threads);
            assert_eq!(found[0].values, None);
            assert_eq!(found[1].values.as_deref().unwrap(), ["0", "1"]);
            assert_eq!(
                distinct(&text, 60_000, threads)[0].values.as_ref().map(Vec::len),
                Some(60_000)
            );
        }
        assert!(!format!("{:?}", distinct("a,b\nsecret,x\n", 5, 1)).contains("secret"));
    }
}
