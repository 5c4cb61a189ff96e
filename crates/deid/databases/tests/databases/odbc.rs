//! Real databases behind real drivers. `tests/servers.sh` starts them.

use std::fs::File;
use std::io;
use std::sync::atomic::AtomicBool;

use arrow_array::RecordBatch;
use arrow_cast::cast;
use arrow_schema::{DataType, TimeUnit};
use medveil_databases::{Address, Database, DatabaseError, Extract, Limits, Query, Table};
use odbc_api::{Connection, ConnectionOptions, environment};
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use tempfile::TempDir;

/// A database of a test: its own schema in PostgreSQL and MariaDB, its own file in SQLite.
struct Place {
    address: Address,
    connection: Connection<'static>,
    _folder: TempDir,
}

impl Place {
    fn postgres(schema: &str) -> Place {
        let text = variable("MEDVEIL_ODBC_POSTGRES");
        let place = Place::new(format!("{text};ConnSettings={{set search_path to {schema}}}"));
        place.run(&format!("CREATE SCHEMA {schema}"));
        place
    }

    fn mariadb(schema: &str) -> Place {
        let text = variable("MEDVEIL_ODBC_MARIADB");
        let place = Place::new(format!("{text};CHARSET=utf8mb4"));
        place.run(&format!("CREATE DATABASE {schema} CHARACTER SET utf8mb4"));
        place.run(&format!("USE {schema}"));
        let address = format!("odbc:{text};Database={schema}").parse().unwrap();
        Place { address, ..place }
    }

    /// One of each.
    fn all(schema: &str) -> [Place; 3] {
        [Place::postgres(schema), Place::mariadb(schema), Place::sqlite()]
    }

    fn sqlite() -> Place {
        let (text, folder) = (variable("MEDVEIL_ODBC_SQLITE"), tempfile::tempdir().unwrap());
        let file = folder.path().join("his.db");
        Place { _folder: folder, ..Place::new(format!("{text};Database={}", file.display())) }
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

    fn connect(&self) -> Database {
        connect(&self.address).unwrap()
    }

    fn open(&self) -> Database {
        let database = self.connect();
        database.begin_reading().unwrap();
        database
    }

    fn ask(&self, text: &str) -> Result<Extract, DatabaseError> {
        self.open()
            .extract(&Query::new("orders".to_owned(), text).unwrap(), &LIMITS)
            .map(|read| read.0)
    }
}

static GO_ON: AtomicBool = AtomicBool::new(false);
static LIMITS: Limits<'static> = Limits { memory: 1 << 20, longest: 1 << 20, cancelled: &GO_ON };

fn file_of(extract: Extract) -> File {
    let mut file = tempfile::tempfile().unwrap();
    io::copy(&mut extract.parquet.open(), &mut file).unwrap();
    io::Seek::rewind(&mut file).unwrap();
    file
}

fn connect(address: &Address) -> Result<Database, DatabaseError> {
    Database::open(address, &|_| Err(io::Error::other("nobody is asked")))
}

fn variable(name: &str) -> String {
    std::env::var(name).expect("`just odbc` sets this variable")
}

fn batches(file: File) -> Vec<RecordBatch> {
    let reader = ParquetRecordBatchReaderBuilder::try_new(file).unwrap().build().unwrap();
    reader.map(Result::unwrap).collect()
}

/// The types of an answer, and its values as text, by column.
fn read(extract: Extract) -> Vec<(String, DataType, Vec<String>)> {
    let batches = batches(file_of(extract));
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
#[ignore = "needs ODBC databases"]
fn values_keep_their_types_and_rows_their_order() {
    let his = Place::postgres("types");
    his.run(
        "CREATE TABLE visits (id bigint, 姓名 text, born date, at timestamp, cost \
             numeric(8,2), level float8, small smallint, free numeric)",
    );
    his.run(
        "INSERT INTO visits VALUES (9007199254740993, '张伟 😀', '1950-02-28', '2024-01-31 \
             08:30:00.25', 5.60, 0.1, 3, 12345678901234567890.123456789), (2, NULL, NULL, NULL, \
             NULL, NULL, NULL, NULL), (1, '', '9999-12-31', '1900-01-01', -7, 1e-9, -3, 1)",
    );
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
#[ignore = "needs ODBC databases"]
fn long_texts_come_whole() {
    for his in Place::all("long_texts") {
        let mariadb = his.address.to_string().contains("MariaDB");
        let text = if mariadb { "longtext" } else { "text" };
        his.run(&format!("CREATE TABLE notes (id integer, note {text})"));
        for (id, length) in [(1, 3), (2, 5_000), (3, 70_000)] {
            his.run(&format!("INSERT INTO notes VALUES ({id}, '{}')", "痛".repeat(length)));
        }
        let found = read(his.ask("SELECT note FROM notes ORDER BY id").unwrap());
        assert!(found[0].2 == [3, 5_000, 70_000].map(|length| "痛".repeat(length)));
        let file = file_of(his.ask("SELECT * FROM notes ORDER BY id").unwrap());
        his.connect().load(&[Table { name: "again".to_owned(), file }], false).unwrap();
        assert!(read(his.ask("SELECT note FROM again ORDER BY id").unwrap()) == found);
        let short = Limits { longest: 4_000, ..LIMITS };
        let error = his.open().extract(&Query::table("notes"), &short).unwrap_err();
        assert!(
            matches!(&error, DatabaseError::Long { column, .. } if column == "note"),
            "{error}"
        );
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn what_is_asked_changes_nothing_and_sees_one_state() {
    for his in [Place::postgres("state"), Place::sqlite()] {
        his.run("CREATE TABLE a (x integer)");
        his.run("INSERT INTO a VALUES (1)");
        if his.address.to_string().contains("PostgreSQL") {
            his.run(
                "CREATE FUNCTION wipe() RETURNS integer LANGUAGE sql AS 'DELETE FROM a; SELECT 1'",
            );
            let error = his.ask("SELECT wipe()").unwrap_err().to_string();
            assert!(error.contains("read-only transaction"), "{error}");

            let database = his.open();
            assert_eq!(database.extract(&Query::table("a"), &LIMITS).unwrap().0.rows, 1);
            his.run("INSERT INTO a VALUES (2)");
            assert_eq!(database.extract(&Query::table("a"), &LIMITS).unwrap().0.rows, 1);
        }
        let error = Query::new("a".to_owned(), "DELETE FROM a").unwrap_err().to_string();
        assert!(error.contains("`DELETE`"), "{error}");
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_fault_has_its_place_and_no_value() {
    for his in Place::all("faults") {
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
    let his = Place::postgres("values_in_faults");
    his.run("CREATE TABLE a (name text)");
    his.run("INSERT INTO a VALUES ('Zhang')");
    let value = his.ask("SELECT name::integer FROM a").unwrap_err().to_string();
    assert!(value.contains("invalid input syntax") && !value.contains("Zhang"), "{value}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn text_in_another_encoding_is_refused_with_its_row_and_column() {
    let his = Place::sqlite();
    his.run("CREATE TABLE a (department text)");
    // The second one is the first in GBK.
    his.run("INSERT INTO a VALUES ('内科'), (CAST(x'c4dabfc6' AS text))");
    let error = his.ask("SELECT department FROM a").unwrap_err();
    assert!(matches!(error, DatabaseError::Text(_)), "{error}");
    assert!(error.to_string().contains("row 2, column `department`"), "{error}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn unreadable_cells_are_counted_and_emptied_only_as_far_as_accepted() {
    let his = Place::sqlite();
    his.run("CREATE TABLE a (ward text)");
    his.run("INSERT INTO a VALUES ('内科'), (char(65533)), (NULL), (CAST(x'c4dabfc6' AS text))");
    let accepting = |list: &str| {
        let address = format!("{};accept-loss={list}", his.address).parse().unwrap();
        connect(&address).unwrap().extract(&Query::table("a"), &LIMITS)
    };
    for list in ["a.ward:1", "a.other:9"] {
        let error = accepting(list).unwrap_err().to_string();
        assert!(error.contains("2 of 4 rows") && error.contains("accept-loss=a.ward:2"), "{error}");
    }
    let (extract, losses) = accepting("a.ward:2").unwrap();
    assert_eq!((extract.rows, losses[0].cells, losses[0].first_row), (4, 2, 2));
    let wards = read(extract).remove(0).2;
    assert!(wards[0] == "内科" && wards[1] == wards[2] && wards[3] == wards[2]);
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_database_that_goes_away_is_told_with_the_row() {
    let his = Place::postgres("away");
    his.run("CREATE TABLE a (x integer)");
    his.run("INSERT INTO a SELECT generate_series(1, 50000)");
    // Behind 40,000 rows the server ends the connection, as a restart does.
    let ends = "SELECT x, CASE WHEN x = 40000 THEN pg_terminate_backend(pg_backend_pid()) END AS \
                gone FROM a";
    let error = his.ask(ends).unwrap_err().to_string();
    let row: u64 =
        error.split("after row ").nth(1).unwrap().split(':').next().unwrap().parse().unwrap();
    assert!((1..40_000).contains(&row), "{error}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_release_is_written_whole_or_not_at_all() {
    for his in Place::all("releases") {
        his.run("CREATE TABLE a (id integer, name varchar(20), born date, cost decimal(8,2))");
        his.run("INSERT INTO a VALUES (1, '张伟', '1950-02-28', 5.60), (2, NULL, NULL, NULL)");
        let extract = || file_of(his.ask("SELECT * FROM a ORDER BY id").unwrap());
        let table = |name: &str| Table { name: name.to_owned(), file: extract() };
        let open = || his.connect();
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
#[ignore = "needs ODBC databases"]
fn chinese_statements_names_and_values_stay_whole_in_both_directions() {
    for his in Place::all("chinese") {
        his.run("CREATE TABLE 头痛 (高血压 varchar(20), 身高 integer)");
        his.run("INSERT INTO 头痛 VALUES ('高高高', 1), ('痛', 2), ('', 3), (NULL, 4)");
        // Not every driver takes these letters in a statement.
        let rare = match his.address.to_string().contains("SQLite") {
            true => "char(134071, 128512)",
            false => "'𠮷😀'",
        };
        his.run(&format!("INSERT INTO 头痛 VALUES ({rare}, 5)"));
        let one = read(his.ask("SELECT 身高 FROM 头痛 WHERE 高血压 = '高高高'").unwrap());
        assert_eq!((one[0].0.as_str(), &one[0].2[..]), ("身高", &["1".to_owned()][..]));

        let whole = |name: &str| his.open().extract(&Query::table(name), &LIMITS).unwrap().0;
        let found = read(whole("头痛"));
        assert_eq!(found[0].0, "高血压");
        assert_eq!(found[0].2, ["高高高", "痛", "", "-", "𠮷😀"]);
        let table = Table { name: "高 痛".to_owned(), file: file_of(whole("头痛")) };
        his.connect().load(&[table], false).unwrap();
        assert_eq!(read(whole("高 痛")), found);
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_value_of_sqlite_that_does_not_fit_its_type_widens_the_column() {
    let his = Place::sqlite();
    let time = DataType::Timestamp(TimeUnit::Microsecond, None);
    let (day, long) = ("'2024-01-25'", "9007199254740993");
    for (declared, values, kind, wanted) in [
        ("integer", ["-1", "''"], DataType::Int32, ["-1", "-"]),
        ("integer", ["0", long], DataType::Int64, ["0", long]),
        ("integer", ["1", "'12a'"], DataType::Utf8, ["1", "12a"]),
        ("", ["1", "'007'"], DataType::Utf8, ["1", "007"]),
        ("real", ["5.6", "1e-9"], DataType::Float64, ["5.6", "1e-9"]),
        ("real", ["5.6", "'<0.5'"], DataType::Utf8, ["5.6", "<0.5"]),
        ("numeric", ["1.5", long], DataType::Utf8, ["1.5", long]),
        ("boolean", ["1", "'false'"], DataType::Boolean, ["true", "false"]),
        ("boolean", ["1", "9"], DataType::Utf8, ["1", "9"]),
        ("date", ["20240125", "'2024/1/5'"], DataType::Date32, ["2024-01-25", "2024-01-05"]),
        ("date", [day, "'2024-01-25 08:30'"], time, ["2024-01-25T00:00:00", "2024-01-25T08:30:00"]),
        ("date", [day, "'unknown'"], DataType::Utf8, ["2024-01-25", "unknown"]),
        ("timestamp", [day, "1700000000"], DataType::Utf8, ["2024-01-25", "1700000000"]),
    ] {
        his.run(&format!("CREATE TABLE a (x {declared})"));
        his.run(&format!("INSERT INTO a VALUES ({})", values.join("), (")));
        let (_, found, texts) = read(his.ask("SELECT * FROM a").unwrap()).remove(0);
        assert_eq!((found, texts), (kind, wanted.map(str::to_owned).to_vec()), "{declared}");
        his.run("DROP TABLE a");
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn many_rows_with_nulls_are_written_as_they_are() {
    for his in Place::all("many") {
        his.run("CREATE TABLE a (id integer, name varchar(20), born date, level float)");
        let row = |id: usize| match id % 3 {
            0 => format!("({id}, NULL, NULL, NULL)"),
            _ => format!("({id}, '{}', '1950-02-2{}', {id}.5)", "高".repeat(id % 7), id % 9),
        };
        let rows: Vec<String> = (0..2500).map(row).collect();
        his.run(&format!("INSERT INTO a VALUES {}", rows.join(", ")));
        let all = |name: &str| his.ask(&format!("SELECT * FROM {name} ORDER BY id")).unwrap();
        let table = Table { name: "b".to_owned(), file: file_of(all("a")) };
        assert_eq!(his.connect().load(&[table], false).unwrap(), 2500);
        let values = |name| read(all(name)).into_iter().map(|column| column.2).collect::<Vec<_>>();
        assert!(values("a") == values("b"));
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_statement_that_would_reach_sqlite_changed_is_refused() {
    let his = Place::sqlite();
    let error = his.ask("SELECT '𠮷' AS a").unwrap_err().to_string();
    assert!(error.starts_with("orders: ") && error.contains("U+FFFF"), "{error}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_file_of_sqlite_may_have_a_chinese_name() {
    let text = variable("MEDVEIL_ODBC_SQLITE");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("医院 1%.db");
    let address = format!("odbc:{text};Database={}", path.display()).parse().unwrap();
    connect(&address).unwrap();
    assert!(path.exists());
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_name_of_a_column_in_another_encoding_is_refused() {
    let his = Place::sqlite();
    his.run("CREATE TABLE a (größe integer, xx integer)");
    his.run("INSERT INTO a VALUES (1, 2)");
    assert_eq!(read(his.ask("SELECT * FROM a -- all").unwrap())[0].0, "größe");
    his.run("PRAGMA writable_schema = 1");
    his.run("UPDATE sqlite_master SET sql = replace(sql, 'xx', CAST(x'c4dabfc6' AS text))");
    let error = his.ask("SELECT * FROM a").unwrap_err();
    assert!(matches!(error, DatabaseError::Name { number: 2, .. }), "{error}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn values_of_mariadb_stay_exact_in_both_directions() {
    let his = Place::mariadb("高血压");
    let columns = [
        ("bigint unsigned", "18446744073709551615", "18446744073709551615"),
        ("bigint", "-9223372036854775808", "-9223372036854775808"),
        ("int unsigned", "4294967295", "4294967295"),
        ("tinyint unsigned", "255", "255"),
        ("decimal(8,2)", "-999999.99", "-999999.99"),
        ("decimal(8,2) unsigned", "999999.99", "999999.99"),
        ("decimal(65,30)", "1e-30", "0.000000000000000000000000000001"),
        ("double", "0.1", "0.1"),
        ("date", "'1850-02-28'", "1850-02-28"),
        ("date", "'0000-00-00'", "-"),
        ("date", "'1950-00-00'", "1950-00-00"),
        ("datetime(6)", "'2024-01-31 08:30:00.000001'", "2024-01-31T08:30:00.000001"),
        ("datetime", "'0000-00-00 00:00:00'", "-"),
        ("time", "'-100:30:00'", "-100:30:00"),
        ("year", "2024", "2024"),
        ("bit(1)", "1", "true"),
        ("bit(1)", "0", "false"),
        ("float", "5.6", "5.6"),
        ("smallint", "-3", "-3"),
        ("mediumint unsigned", "16777215", "16777215"),
        ("json", "'[\"高\"]'", "[\"高\"]"),
        ("timestamp(3) null", "'2024-01-31 08:30:00.25'", "2024-01-31T08:30:00.250"),
        ("varbinary(9)", "x'610062'", "a\0b"),
        ("enum('内科', '外科')", "'外科'", "外科"),
        ("varchar(9) character set gbk", "'高血压'", "高血压"),
        ("text", "'a\\0b'", "a\0b"),
    ];
    let types = columns.iter().enumerate().map(|(at, column)| format!("c{at} {}", column.0));
    his.run(&format!("CREATE TABLE a ({})", types.collect::<Vec<_>>().join(", ")));
    // Several batches, so that a value takes the place of a null in the driver's buffers.
    let nulls = columns.map(|_| "NULL").join(", ");
    let rows = format!("({}), ({nulls}), ({nulls})", columns.map(|column| column.1).join(", "));
    his.run(&format!("INSERT INTO a VALUES {}", vec![rows; 100].join(", ")));
    let file = file_of(his.ask("SELECT * FROM a").unwrap());
    his.connect().load(&[Table { name: "b".to_owned(), file }], false).unwrap();
    for query in ["SELECT * FROM a", "SELECT * FROM b"] {
        let found = read(his.ask(query).unwrap());
        assert_eq!(found.len(), columns.len());
        for ((_, _, values), (kind, _, wanted)) in found.iter().zip(columns) {
            assert_eq!(values, &[wanted, "-", "-"].repeat(100), "{query}: {kind}");
        }
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn reading_mariadb_changes_nothing_and_sees_one_state() {
    let his = Place::mariadb("state");
    his.run("CREATE TABLE a (x integer)");
    his.run("INSERT INTO a VALUES (1)");
    his.run("CREATE SEQUENCE numbers");
    let error = his.ask("SELECT NEXTVAL(numbers) AS x").unwrap_err().to_string();
    assert!(error.contains("READ ONLY transaction"), "{error}");
    let database = his.open();
    his.run("INSERT INTO a VALUES (2)");
    assert_eq!(database.extract(&Query::table("a"), &LIMITS).unwrap().0.rows, 1);
}

#[test]
#[ignore = "needs ODBC databases"]
fn an_answer_that_mariadb_breaks_off_is_an_error() {
    let his = Place::mariadb("broken");
    // The inner query has two rows for the row 3,000.
    let query = "SELECT a.seq, (SELECT b.seq FROM seq_1_to_2 b WHERE a.seq = 3000) AS x \
                 FROM seq_1_to_5000 a";
    let error = his.ask(query).unwrap_err();
    assert!(matches!(error, DatabaseError::Query { .. }), "{error}");
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_connection_to_mariadb_that_loses_letters_is_refused() {
    let text = variable("MEDVEIL_ODBC_MARIADB");
    for charset in ["latin1", "gbk", "utf8"] {
        let start = format!("SET character_set_results = {charset}");
        let address = format!("odbc:{text};INITSTMT={start}").parse().unwrap();
        let error = connect(&address).err().unwrap().to_string();
        assert!(error.contains("changes Chinese text"), "{charset}: {error}");
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn chinese_from_postgresql_is_exact_or_refused() {
    let text = variable("MEDVEIL_ODBC_POSTGRES");
    let within = |name: &str| text.replace("Database=postgres", &format!("Database={name}"));
    // 高血压 in UTF-8 and in GBK.
    let (utf8, gbk) = ("e9ab98e8a180e58e8b", "b8dfd1aad1b9");
    for (name, encoding, bytes) in [
        ("utf8", "UTF8", utf8),
        ("euc", "EUC_CN", gbk),
        ("raw_utf8", "SQL_ASCII", utf8),
        ("raw_gbk", "SQL_ASCII", gbk),
    ] {
        let create = format!("CREATE DATABASE {name} ENCODING '{encoding}' TEMPLATE template0");
        Place::new(text.clone()).run(&create);
        Place::new(within(name)).run(&format!(
            "CREATE TABLE a AS SELECT convert_from(decode('{bytes}', 'hex'), '{encoding}') AS ward"
        ));
    }

    for (name, driver, client, refusal) in [
        ("utf8", "Unicode", "LATIN1", None),
        ("utf8", "Unicode", "GBK", None),
        ("utf8", "ANSI", "SQL_ASCII", None),
        ("utf8", "ANSI", "GBK", Some("changes Chinese text")),
        ("utf8", "ANSI", "LATIN1", Some("lacks a character")),
        ("euc", "Unicode", "SQL_ASCII", None),
        ("euc", "ANSI", "SQL_ASCII", Some("changes Chinese text")),
        ("raw_utf8", "Unicode", "GBK", None),
        ("raw_gbk", "Unicode", "GBK", Some("not in its encoding")),
        ("raw_gbk", "ANSI", "SQL_ASCII", Some("row 1")),
    ] {
        let start = within(name).replace("Unicode", driver);
        let address = format!("odbc:{start};ConnSettings={{set client_encoding to '{client}'}}");
        let found = connect(&address.parse().unwrap())
            .and_then(|database| database.extract(&Query::table("a"), &LIMITS));
        match refusal {
            None => assert_eq!(read(found.unwrap().0)[0].2, ["高血压"], "{address}"),
            Some(cause) => {
                let error = found.unwrap_err().to_string();
                assert!(error.contains(cause), "{address}: {error}");
            }
        }
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_table_of_mariadb_that_would_lose_values_keeps_its_rows() {
    let his = Place::mariadb("losses");
    his.run("ALTER DATABASE losses CHARACTER SET latin1");
    let names = "SELECT 'a' AS name UNION ALL SELECT '高血压'";
    let table =
        |name: &str| Table { name: name.to_owned(), file: file_of(his.ask(names).unwrap()) };
    for (name, shape) in [
        ("short", "(name varchar(2) character set utf8mb4)"),
        ("latin", "(name varchar(9))"),
        ("myisam", "(name varchar(9) character set utf8mb4) ENGINE = MyISAM"),
    ] {
        his.run(&format!("CREATE TABLE {name} {shape}"));
        his.run(&format!("INSERT INTO {name} VALUES ('b')"));
        let error = his.connect().load(&[table("fresh"), table(name)], true).unwrap_err();
        assert!(matches!(&error, DatabaseError::Write { table, .. } if table == name), "{error}");
        assert_eq!(read(his.ask(&format!("SELECT * FROM {name}")).unwrap())[0].2, ["b"]);
        assert!(his.ask("SELECT COUNT(*) FROM fresh").is_err());
    }
    his.connect().load(&[table("fresh")], false).unwrap();
    let found = read(his.ask("SELECT * FROM fresh WHERE name <> 'A'").unwrap());
    assert_eq!(found[0].2, ["a", "高血压"]);
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_wide_table_fits_into_mariadb() {
    let his = Place::mariadb("wide");
    let lengths = (0..120).map(|at| [20, 60, 300, 1000][at % 4]).enumerate();
    let columns = lengths.map(|(at, length)| format!("REPEAT('a', {length}) AS c{at}"));
    let query = format!("SELECT {}", columns.collect::<Vec<_>>().join(", "));
    let table = Table { name: "a".to_owned(), file: file_of(his.ask(&query).unwrap()) };
    his.connect().load(&[table], false).unwrap();
    assert!(read(his.ask("SELECT * FROM a").unwrap()) == read(his.ask(&query).unwrap()));
}

#[test]
#[ignore = "measures: just odbc-speed"]
fn rows_a_second() {
    let his = Place::postgres("speed");
    his.run(
        "CREATE TABLE visits AS SELECT n::bigint AS visit_id, 'P' || lpad((n % 100000)::text, 8, \
         '0') AS patient_id, CASE n % 2 WHEN 0 THEN 'F' ELSE 'M' END AS sex, date '1930-01-01' + \
         (n % 30000)::integer AS birth_date, timestamp '2024-01-01 08:00:00' + n * interval '1 \
         minute' AS admitted_at, '天河区' AS district, 'I' || (n % 99)::text || '.' || (n % \
         10)::text AS diagnosis, (n % 40)::float8 / 4 AS glucose, (n % 100000 / \
         100.0)::numeric(10, 2) AS cost, (n % 30)::integer AS days FROM generate_series(1, \
         2000000) n",
    );
    let limits = Limits { memory: 1 << 30, ..LIMITS };
    for _ in 0..3 {
        let start = std::time::Instant::now();
        let (extract, _) = his.open().extract(&Query::table("visits"), &limits).unwrap();
        let seconds = start.elapsed().as_secs_f64();
        eprintln!(
            "{} rows of 10 columns in {seconds:.1} s: {:.0} a second",
            extract.rows,
            extract.rows as f64 / seconds
        );
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn postgresql_changes_no_date_number_text_or_name_silently() {
    let his = Place::all("silent").into_iter().next().unwrap();
    let query = "SELECT 'infinity'::date AS a, 7654321.01::money AS b, 0.123456789012::float8 AS c";
    let values = read(his.ask(query).unwrap()).into_iter().flat_map(|(_, _, values)| values);
    assert_eq!(values.collect::<Vec<_>>(), ["9999-12-31", "7654321.01", "0.123456789012"]);
    for (value, kind, expected) in [
        ("0044-03-15 BC", "date", "0044-03-15 BC"),
        ("12345-03-15 10:00", "timestamp", "12345-03-15 10:00:00"),
        ("-infinity", "timestamp", "0001-01-01T00:00:00"),
        ("92233720368547758.07", "money", "92233720368547758.07"),
    ] {
        let answer = his.ask(&format!("SELECT '{value}'::{kind} AS a; -- one")).unwrap();
        assert_eq!(read(answer)[0].2, [expected]);
    }

    for (name, value, expected) in [("a", "x\0y", "NUL"), (&"名".repeat(22), "x", "63 bytes")] {
        let values = std::sync::Arc::new(arrow_array::StringArray::from(vec![value]));
        let batch = RecordBatch::try_from_iter([(name, values as _)]).unwrap();
        let file = tempfile::tempfile().unwrap();
        let mut writer = parquet::arrow::ArrowWriter::try_new(&file, batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
        let error = his.connect().load(&[Table { name: "t".to_owned(), file }], false).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}
