//! Real databases behind real drivers. Where `MEDVEIL_ODBC_POSTGRES` and `MEDVEIL_ODBC_SQLITE` name
//! none, the tests say so and pass; `tests/servers.sh` starts them.
#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

use std::fs::File;
use std::io;
use std::sync::atomic::AtomicBool;

use arrow_array::RecordBatch;
use arrow_cast::cast;
use arrow_schema::DataType;
use medveil_databases::{Address, Database, DatabaseError, Extract, Limits, Query, Table};
use odbc_api::{Connection, ConnectionOptions, environment};
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use tempfile::TempDir;

/// A database of a test: its own schema in PostgreSQL, its own file in SQLite.
struct Place {
    address: Address,
    connection: Connection<'static>,
    _folder: TempDir,
}

impl Place {
    fn postgres(schema: &str) -> Option<Place> {
        let text = variable("MEDVEIL_ODBC_POSTGRES")?;
        let place = Place::new(format!("{text};ConnSettings={{set search_path to {schema}}}"));
        place.run(&format!("CREATE SCHEMA {schema}"));
        Some(place)
    }

    fn sqlite() -> Option<Place> {
        let (text, folder) = (variable("MEDVEIL_ODBC_SQLITE")?, tempfile::tempdir().unwrap());
        let file = folder.path().join("his.db");
        Some(Place { _folder: folder, ..Place::new(format!("{text};Database={}", file.display())) })
    }

    fn new(text: String) -> Place {
        let options = ConnectionOptions::default();
        let connection =
            environment().unwrap().connect_with_connection_string(&text, options).unwrap();
        let address = format!("odbc:{text}").parse().unwrap();
        Place { address, connection, _folder: tempfile::tempdir().unwrap() }
    }

    fn run(&self, statement: &str) {
        self.connection.execute(statement, (), None).unwrap();
    }

    fn open(&self) -> Database {
        let database =
            Database::open(&self.address, &|_| Err(io::Error::other("nobody is asked"))).unwrap();
        database.begin_reading().unwrap();
        database
    }

    fn ask(&self, text: &str) -> Result<Extract, DatabaseError> {
        self.open().extract(&Query::new("orders".to_owned(), text).unwrap(), &LIMITS)
    }
}

static GO_ON: AtomicBool = AtomicBool::new(false);
static LIMITS: Limits<'static> = Limits { memory: 1 << 20, longest: 1 << 20, cancelled: &GO_ON };

fn variable(name: &str) -> Option<String> {
    let found = std::env::var(name).ok();
    if found.is_none() {
        eprintln!("skipped: {name} is not set (tests/servers.sh)");
    }
    found
}

fn batches(file: File) -> Vec<RecordBatch> {
    let reader = ParquetRecordBatchReaderBuilder::try_new(file).unwrap().build().unwrap();
    reader.map(Result::unwrap).collect()
}

/// The types of an answer, and its values as text, by column.
fn read(extract: Extract) -> Vec<(String, DataType, Vec<String>)> {
    let batches = batches(extract.file);
    let schema = batches[0].schema();
    let column = |at: usize| {
        let texts = batches.iter().flat_map(|batch| {
            let texts = cast(batch.column(at), &DataType::Utf8).unwrap();
            let texts = arrow_array::cast::AsArray::as_string::<i32>(&texts).clone();
            texts.iter().map(|text| text.unwrap_or("-").to_owned()).collect::<Vec<_>>()
        });
        let field = schema.field(at);
        (field.name().clone(), field.data_type().clone(), texts.collect())
    };
    (0..schema.fields().len()).map(column).collect()
}

#[test]
fn values_keep_their_types_and_rows_their_order() {
    let Some(his) = Place::postgres("types") else { return };
    his.run("CREATE TABLE visits (id bigint, 姓名 text, born date, at timestamp, cost numeric(8,2), level float8, \
             small smallint, free numeric)");
    his.run("INSERT INTO visits VALUES (9007199254740993, '张伟 😀', '1950-02-28', '2024-01-31 08:30:00.25', 5.60, 0.1, 3, \
             12345678901234567890.123456789), (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL), (1, '', '9999-12-31', \
             '1900-01-01', -7, 1e-9, -3, 1)");
    let found = read(his.ask("SELECT * FROM visits").unwrap());
    let expected: [(&str, [&str; 3]); 8] = [
        ("id", ["9007199254740993", "2", "1"]),
        ("姓名", ["张伟 😀", "-", ""]),
        ("born", ["1950-02-28", "-", "9999-12-31"]),
        ("at", ["2024-01-31T08:30:00.250", "-", "1900-01-01T00:00:00"]),
        ("cost", ["5.60", "-", "-7.00"]),
        ("level", ["0.1", "-", "1e-9"]),
        ("small", ["3", "-", "-3"]),
        ("free", ["12345678901234567890.123456789", "-", "1"]),
    ];
    for ((name, _, values), (wanted, texts)) in found.iter().zip(expected) {
        assert_eq!(
            (name.as_str(), values.as_slice()),
            (wanted, texts.map(str::to_owned).as_slice())
        );
    }
    assert_eq!((&found[0].1, &found[2].1), (&DataType::Int64, &DataType::Date32));
    assert_eq!(found[4].1, DataType::Decimal128(8, 2));
}

#[test]
fn long_texts_come_whole() {
    for his in [Place::postgres("long"), Place::sqlite()].into_iter().flatten() {
        his.run("CREATE TABLE notes (id integer, note text)");
        for (id, length) in [(1, 3), (2, 5_000), (3, 70_000)] {
            his.run(&format!("INSERT INTO notes VALUES ({id}, '{}')", "痛".repeat(length)));
        }
        let found = read(his.ask("SELECT note FROM notes ORDER BY id").unwrap());
        let lengths: Vec<usize> = found[0].2.iter().map(|text| text.chars().count()).collect();
        assert_eq!(lengths, [3, 5_000, 70_000]);
        let short = Limits { longest: 4_000, ..LIMITS };
        let error = his.open().extract(&Query::table("notes"), &short).unwrap_err();
        assert!(
            matches!(&error, DatabaseError::Long { column, .. } if column == "note"),
            "{error}"
        );
    }
}

#[test]
fn what_is_asked_changes_nothing_and_sees_one_state() {
    for his in [Place::postgres("state"), Place::sqlite()].into_iter().flatten() {
        his.run("CREATE TABLE a (x integer)");
        his.run("INSERT INTO a VALUES (1)");
        if his.address.to_string().contains("PostgreSQL") {
            his.run(
                "CREATE FUNCTION wipe() RETURNS integer LANGUAGE sql AS 'DELETE FROM a; SELECT 1'",
            );
            let error = his.ask("SELECT wipe()").unwrap_err().to_string();
            assert!(error.contains("read-only transaction"), "{error}");

            let database = his.open();
            assert_eq!(database.extract(&Query::table("a"), &LIMITS).unwrap().rows, 1);
            his.run("INSERT INTO a VALUES (2)");
            assert_eq!(database.extract(&Query::table("a"), &LIMITS).unwrap().rows, 1);
        }
        let error = Query::new("a".to_owned(), "DELETE FROM a").unwrap_err().to_string();
        assert!(error.contains("`DELETE`"), "{error}");
    }
}

#[test]
fn a_fault_has_its_place_and_no_value() {
    for his in [Place::postgres("faults"), Place::sqlite()].into_iter().flatten() {
        his.run("CREATE TABLE a (name varchar(20))");
        let nothing = his.ask("SELECT * FROM a").unwrap_err();
        assert!(matches!(nothing, DatabaseError::Nothing { .. }), "{nothing}");
        his.run("INSERT INTO a VALUES ('Zhang'), ('Wang')");
        let twice = his.ask("SELECT name, name FROM a").unwrap_err();
        assert!(matches!(twice, DatabaseError::Name { number: 2, .. }), "{twice}");
        let absent = his.ask("SELECT nme FROM a").unwrap_err().to_string();
        assert!(
            absent.starts_with("orders: the database says:") && absent.contains("nme"),
            "{absent}"
        );
    }
    let Some(his) = Place::postgres("values_in_faults") else { return };
    his.run("CREATE TABLE a (name text)");
    his.run("INSERT INTO a VALUES ('Zhang')");
    let value = his.ask("SELECT name::integer FROM a").unwrap_err().to_string();
    assert!(value.contains("invalid input syntax") && !value.contains("Zhang"), "{value}");
}

#[test]
fn text_in_another_encoding_is_refused_with_its_row_and_column() {
    let Some(his) = Place::sqlite() else { return };
    his.run("CREATE TABLE a (department text)");
    // The second one is the first in GBK.
    his.run("INSERT INTO a VALUES ('内科'), (CAST(x'c4dabfc6' AS text))");
    let error = his.ask("SELECT department FROM a").unwrap_err();
    assert!(
        matches!(&error, DatabaseError::Text { row: 2, column, .. } if column == "department"),
        "{error}"
    );
}

#[test]
fn a_database_that_goes_away_is_told_with_the_row() {
    let Some(his) = Place::postgres("away") else { return };
    his.run("CREATE TABLE a (x integer)");
    his.run("INSERT INTO a SELECT generate_series(1, 50000)");
    // Behind 40,000 rows the server ends the connection, as a restart does.
    let ends = "SELECT x, CASE WHEN x = 40000 THEN pg_terminate_backend(pg_backend_pid()) END AS gone FROM a";
    let error = his.ask(ends).unwrap_err().to_string();
    let row: u64 =
        error.split("after row ").nth(1).unwrap().split(':').next().unwrap().parse().unwrap();
    assert!((1..40_000).contains(&row), "{error}");
}

#[test]
fn a_release_is_written_whole_or_not_at_all() {
    for his in [Place::postgres("release"), Place::sqlite()].into_iter().flatten() {
        his.run("CREATE TABLE a (id integer, name varchar(20), born date, cost decimal(8,2))");
        his.run("INSERT INTO a VALUES (1, '张伟', '1950-02-28', 5.60), (2, NULL, NULL, NULL)");
        let extract = || his.ask("SELECT * FROM a ORDER BY id").unwrap().file;
        let table = |name: &str| Table { name: name.to_owned(), file: extract() };
        let open =
            || Database::open(&his.address, &|_| Err(io::Error::other("nobody is asked"))).unwrap();
        assert_eq!(open().load(&[table("order"), table("b")], false).unwrap(), 4);
        let back =
            |name: &str| read(his.ask(&format!("SELECT * FROM {name} ORDER BY id")).unwrap());
        assert_eq!(back("b"), back("a"));

        let exists = open().load(&[table("c"), table("b")], false).unwrap_err();
        assert!(matches!(&exists, DatabaseError::Exists { table } if table == "b"), "{exists}");
        assert_eq!(open().load(&[table("b")], true).unwrap(), 2);
        assert_eq!(back("b")[0].2, ["1", "2"]);

        // The second table cannot take the rows, so that the first is not there either.
        his.run("CREATE TABLE d (id integer)");
        his.run("INSERT INTO d VALUES (7)");
        let refused = open().load(&[table("c"), table("d")], true).unwrap_err();
        assert!(
            matches!(&refused, DatabaseError::Write { table, .. } if table == "d"),
            "{refused}"
        );
        assert!(his.ask("SELECT * FROM c").is_err());
        assert_eq!(back("d")[0].2, ["7"]);
    }
}

#[test]
#[ignore = "measures: just odbc-speed"]
fn rows_a_second() {
    let Some(his) = Place::postgres("speed") else { return };
    his.run(
        "CREATE TABLE visits AS SELECT n::bigint AS visit_id, 'P' || lpad((n % 100000)::text, 8, '0') AS patient_id, \
         CASE n % 2 WHEN 0 THEN 'F' ELSE 'M' END AS sex, date '1930-01-01' + (n % 30000)::integer AS birth_date, \
         timestamp '2024-01-01 08:00:00' + n * interval '1 minute' AS admitted_at, '天河区' AS district, \
         'I' || (n % 99)::text || '.' || (n % 10)::text AS diagnosis, (n % 40)::float8 / 4 AS glucose, \
         (n % 100000 / 100.0)::numeric(10, 2) AS cost, (n % 30)::integer AS days FROM generate_series(1, 2000000) n",
    );
    let limits = Limits { memory: 1 << 30, ..LIMITS };
    for _ in 0..3 {
        let start = std::time::Instant::now();
        let extract = his.open().extract(&Query::table("visits"), &limits).unwrap();
        let seconds = start.elapsed().as_secs_f64();
        eprintln!(
            "{} rows of 10 columns in {seconds:.1} s: {:.0} a second",
            extract.rows,
            extract.rows as f64 / seconds
        );
    }
}
