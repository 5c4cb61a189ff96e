//! Datasets in a real database.

use std::num::NonZeroU32;

use medveil_custodian::*;
use medveil_ledger::Versioned;
use medveil_ledger::state::dataset::Dataset;
use rusqlite::{Connection, params_from_iter};

use crate::world::*;

/// A database of a hospital.
struct His {
    driver: String,
    world: World,
}

impl His {
    fn new(world: World) -> His {
        let driver = std::env::var("MEDVEIL_ODBC_SQLITE").expect("`just odbc` sets this variable");
        let his = His { driver, world };
        std::fs::create_dir(his.world.home.path().join("queries")).unwrap();
        his.query("SELECT * FROM registry ORDER BY rowid");
        let header = table([]);
        let columns = header.trim().split(',').map(|name| format!("{name} varchar(40)"));
        his.database()
            .execute(
                &format!("CREATE TABLE registry ({})", columns.collect::<Vec<_>>().join(", ")),
                [],
            )
            .unwrap();
        his
    }

    fn database(&self) -> Connection {
        Connection::open(self.world.home.path().join("his.db")).unwrap()
    }

    fn query(&self, text: &str) {
        std::fs::write(self.world.home.path().join("queries/visits.sql"), text).unwrap();
    }

    fn add(&self, patients: impl IntoIterator<Item = u8>) {
        for line in table(patients).lines().skip(1) {
            let cells: Vec<&str> = line.split(',').collect();
            let places = vec!["?"; cells.len()].join(", ");
            let insert = format!("INSERT INTO registry VALUES ({places})");
            self.database().execute(&insert, params_from_iter(cells)).unwrap();
        }
    }

    /// A custodian that has not looked yet.
    fn keeper(&self) -> Keeper {
        let world = &self.world;
        let mut settings = world.settings();
        let file = world.home.path().join("his.db");
        settings.datasets[0].path = Place::Database(DatabaseSource {
            address: format!("odbc:{};Database={}", self.driver, file.display()).parse().unwrap(),
            queries: world.home.path().join("queries"),
            // No period ends during a test.
            hours: NonZeroU32::MAX,
        });
        Custodian::open_with(settings, world.book.clone(), world.safe.clone(), Hook::default())
            .unwrap()
    }

    fn registered(&self) -> Versioned<Dataset> {
        self.world.chain().latest::<Dataset>(&self.world.dataset).unwrap()
    }

    /// The reason why the dataset is not up to date after a turn.
    fn fault(&self) -> Option<String> {
        let turn = self.keeper().turn().unwrap();
        turn.faulty.first().map(|(_, name)| name.clone())
    }
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_database_is_registered_released_from_and_followed() {
    let his = His::new(World::new(20).consenting(1..=20));
    his.add(1..=20);
    assert_eq!(his.fault(), None);
    assert_eq!((his.registered().version, his.registered().value.fingerprint.count), (1, 40));
    let request = his.world.request("research", |_| {});
    assert_eq!(his.fault(), None);
    assert_eq!(his.world.posted(request).unwrap().value.figures.dataset_version, 1);

    // Queries run once in a period.
    his.add(21..=22);
    assert_eq!((his.fault(), his.registered().version), (None, 1));
    his.query("SELECT * FROM registry  ORDER BY rowid");
    assert_eq!((his.fault(), his.registered().version), (None, 2));
    assert_eq!(his.registered().value.fingerprint.count, 44);

    // A registered record is gone, and the query has no order.
    his.database().execute("DELETE FROM registry WHERE rowid = 3", []).unwrap();
    his.query("SELECT * FROM registry");
    assert_eq!((his.fault(), his.registered().version), (None, 3));
    assert_eq!(his.registered().value.fingerprint.count, 43);
}

#[test]
#[ignore = "needs ODBC databases"]
fn a_database_that_fails_is_named_and_read_again_when_it_answers() {
    let his = His::new(World::new(10));
    for (query, name) in [
        ("SELECT * FROM registry ORDER BY rowid", "custodian.source"),
        ("SELECT * FROM absent ORDER BY rowid", "custodian.source"),
        ("SELECT * FROM registry", "custodian.source"),
        ("DELETE FROM registry", "custodian.source"),
    ] {
        his.query(query);
        assert_eq!(his.fault().as_deref(), Some(name), "{query}");
    }
    let sources = his.world.home.path().join("custodian/sources").join(LABEL);
    assert!(!sources.join("arriving.partial").exists());
    his.query("SELECT * FROM registry ORDER BY rowid");
    his.add(1..=10);
    assert_eq!((his.fault(), his.registered().version), (None, 1));
}
