//! Databases by ODBC through every command that takes a table.

use odbc_api::{Connection, ConnectionOptions, environment};

use super::Home;

const VISITS: &[&str] = &[
    "CREATE TABLE visits (patient_id varchar(9), sex varchar(1), visit_date date, glucose double \
     precision)",
    "INSERT INTO visits VALUES ('P1', 'F', '2024-01-25', 5), ('P2', 'M', '2024-02-05', 7.5), \
     ('P1', 'F', '2024-03-09', 6), ('P3', 'M', '2024-04-11', NULL)",
];

const QUERY: &str = "-- the ward's\nSELECT * FROM visits ORDER BY visit_date;\n";

const DATABASES: [&str; 3] = ["SQLITE", "POSTGRES", "MARIADB"];

/// The address of a database with [`VISITS`] in a schema of its own, and a connection to it.
fn database(home: &Home, name: &str, schema: &str) -> (String, Connection<'static>) {
    let variable = format!("MEDVEIL_ODBC_{name}");
    let mut text = std::env::var(&variable).expect("`just odbc` sets this variable");
    let options = ConnectionOptions::default();
    let connect =
        |text: &str| environment().unwrap().connect_with_connection_string(text, options).unwrap();
    if name != "SQLITE" {
        connect(&text).execute(&format!("CREATE SCHEMA {schema}"), (), None).unwrap();
    }
    text += &match name {
        "SQLITE" => format!(";Database={}", home.path("his.db").display()),
        "MARIADB" => format!(";Database={schema}"),
        _ => format!(";ConnSettings={{set search_path to {schema}}}"),
    };
    let charset = if name == "MARIADB" { ";CHARSET=utf8mb4" } else { "" };
    let connection = connect(&format!("{text}{charset}"));
    for statement in VISITS {
        connection.execute(statement, (), None).unwrap();
    }
    (format!("odbc:{text}"), connection)
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_query_goes_through_every_command_and_back_into_the_database() {
    for name in DATABASES {
        let home = Home::new();
        let (his, connection) = database(&home, name, "cli");
        let his = his.as_str();
        home.write("visits.sql", QUERY);
        let asked = [his, "--query", "visits.sql"];
        assert!(home.ok(&["scan", his, "--table", "visits"]).stdout.contains("visits.parquet"));
        let drafts = ["--write-plan", "draft.toml"];
        home.ok(&[&["scan"][..], &asked, &drafts].concat());
        assert!(home.text("draft.toml").contains("visit_date"));
        home.ok(&[&["assess"][..], &asked, &["--quasi-identifiers", "sex"]].concat());
        let anonymize = [
            "--quasi-identifiers",
            "sex",
            "--drop",
            "patient_id",
            "--model",
            "k=2",
            "--out",
            "k.parquet",
        ];
        home.ok(&[&["anonymize"][..], &asked, &anonymize].concat());

        let into = [&asked[..], &["--save-extract", "extract", "--into", his]].concat();
        let plan = ["--plan", "plan.toml", "--key", "k.key", "--study", "s", "--out", "out"];
        let draft = home.run(&[&["deid"][..], &asked, &["--into", his], &plan].concat());
        assert!(draft.code == Some(1) && draft.stderr.contains("be a draft"), "{}", draft.all());

        // The name of the release is that of the raw table.
        home.confirm(&asked, "visits.toml");
        let said = home.run(&[&["deid", "--schema", "visits.toml"][..], &into, &plan].concat());
        assert!(
            said.code == Some(2) && said.stderr.contains("`visits` already exists"),
            "{}",
            said.stderr
        );
        assert!(!home.path("out").exists());
        std::fs::remove_dir_all(home.path("extract")).unwrap();
        home.write("released.sql", QUERY);
        let into = [his, "--query", "released.sql", "--save-extract", "extract", "--into", his];
        home.confirm(&into[..3], "released.toml");
        home.ok(&[&["deid", "--schema", "released.toml"][..], &into, &plan].concat());
        let count = "SELECT 1 FROM released WHERE patient_id <> 'P1' AND sex IN ('F', 'M')";
        let mut rows = 0;
        let mut cursor = connection.execute(count, (), None).unwrap().unwrap();
        while odbc_api::Cursor::next_row(&mut cursor).unwrap().is_some() {
            rows += 1;
        }
        assert_eq!(rows, 4);

        let verify = ["verify", "out/receipt.json", "--key", "k.key", "--raw"];
        home.ok(&[&verify[..], &["extract"]].concat());
        home.ok(&[&verify[..], &[his, "--query", "released.sql"]].concat());
        home.write("released.sql", "SELECT * FROM visits ORDER BY visit_date DESC");
        let other = home.run(&[&verify[..], &[his, "--query", "released.sql"]].concat());
        assert_eq!(other.code, Some(1), "{}", other.all());
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn text_of_sqlite_in_another_encoding_is_refused_with_its_place() {
    let home = Home::new();
    let (his, connection) = database(&home, "SQLITE", "");
    let gbk = "UPDATE visits SET sex = CAST(x'c4dabfc6' AS TEXT) WHERE patient_id = 'P2'";
    connection.execute(gbk, (), None).unwrap();
    let before = home.names();
    let plan = ["--plan", "plan.toml", "--key", "k.key", "--study", "s", "--out", "out"];
    let said = home.run(&[&["deid", his.as_str(), "--table", "visits"][..], &plan].concat());
    assert_eq!(said.code, Some(2), "{}", said.all());
    assert!(said.stderr.contains("visits, row 2, column `sex`"), "{}", said.stderr);
    assert_eq!(home.names(), before);
}

#[test]
#[ignore = "needs ODBC databases"]
fn chinese_in_a_query_arrives_and_comes_back_whole() {
    for name in DATABASES {
        let home = Home::new();
        let (his, connection) = database(&home, name, "cli_chinese");
        let query = "SELECT patient_id, '高血压头痛' AS 高血压 FROM visits";
        home.write("头痛.sql", query);
        let asked = [his.as_str(), "--query", "头痛.sql"];
        home.confirm(&asked, "d.toml");
        home.deid(&[&asked[..], &["--schema", "d.toml", "--into", &his]].concat(), "s", "out");
        let whole = "SELECT 1 FROM 头痛 WHERE 高血压 = '高血压头痛'";
        let mut cursor = connection.execute(whole, (), None).unwrap().unwrap();
        assert!(odbc_api::Cursor::next_row(&mut cursor).unwrap().is_some(), "{name}");
    }
}

#[test]
fn a_database_that_is_named_wrongly_is_told_without_its_password() {
    let home = Home::new();
    home.write("q.sql", "DELETE FROM visits");
    for (arguments, told) in [
        (&["odbc:DSN=his;PWD=hunter2", "--table", "visits"][..], "`PWD` holds a secret"),
        (&["odbc:DSN=his"], "specify what to read from the database"),
        (&["plan.toml", "--table", "visits"], "need a database"),
        (&["odbc:DSN=his", "--query", "q.sql"], "only read-only queries are allowed"),
        (&["odbc:DSN=his", "--query", "absent.sql"], "absent.sql"),
        (
            &["odbc:DSN=his", "--table", "visits", "--table", "visits"],
            "two queries give a table `visits`",
        ),
        (&["--no-such-option=odbc:DSN=his;PWD=hunter2"], "`PWD` holds a secret"),
        (&["odbc:DSN=his;PWD=env:MEDVEIL_NO_SUCH", "--table", "visits"], "MEDVEIL_NO_SUCH"),
    ] {
        let said = home.run(&[&["scan"], arguments].concat());
        assert_eq!(said.code, Some(2), "{arguments:?}");
        assert!(said.stderr.contains(told) && !said.all().contains("hunter2"), "{}", said.all());
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn constraints_join_columns_that_names_and_values_do_not() {
    for name in DATABASES {
        let home = Home::new();
        let (his, connection) = database(&home, name, "keyed");
        let run = |statement: &str| drop(connection.execute(statement, (), None).unwrap());
        let options = if name == "MARIADB" { " CHARSET utf8mb4" } else { "" };
        for table in [
            "t1 (lfd integer PRIMARY KEY, birth_date date)",
            "t2 (icd_code varchar(9) PRIMARY KEY, grade integer)",
            "表三 (lfd integer PRIMARY KEY, 归属 integer, icd varchar(9), visit_date date, \
             FOREIGN KEY (归属) REFERENCES t1 (lfd), FOREIGN KEY (icd) REFERENCES t2 (icd_code))",
        ] {
            run(&format!("CREATE TABLE {table}{options}"));
        }
        run("INSERT INTO t1 VALUES (1, '1960-03-14'), (2, '1971-08-22'), (3, '1985-11-30')");
        run("INSERT INTO t2 VALUES ('E11.9', 1), ('J18.9', 2)");
        run(
            "INSERT INTO 表三 VALUES (1, 2, 'E11.9', '2024-01-25'), (2, 2, 'J18.9', '2024-02-15'), \
             (3, 1, 'E11.9', '2024-03-19')",
        );
        let parent = if name == "SQLITE" { "main.t1" } else { "keyed.t1" };
        let tables = ["--table", parent, "--table", "t2", "--table", "表三"];
        let scan = ["scan", &his, "--json", "--save-extract", "saved"];
        let said = home.ok(&[&scan[..], &tables].concat());
        let schema = &said.json()["schema"];
        let key = |table: usize, column: usize| schema[table]["columns"][column]["key"].as_str();
        assert_eq!(schema[2]["patient"], "归属", "{name}: {schema} {}", said.stderr);
        assert!(key(0, 0).is_some() && key(0, 0) == key(2, 1), "{name}: {schema}");
        assert!(key(2, 0).is_some() && key(2, 0) != key(0, 0), "{name}: {schema}");
        assert_eq!((key(1, 0), key(2, 2)), (None, None), "{name}: codes stay codes");
        assert_ne!(home.ok(&["scan", "saved", "--json"]).json()["schema"][2]["patient"], "归属");
    }
}
