//! A hosted study, whose tables a script shows to a reviewer.

use super::months::Export;
use super::{Keeper, People, hospital};
use crate::{Home, Said};

pub struct Hosted {
    home: Home,
    runs: u32,
    /// The people whose rows scripts may read.
    loaded: People,
}

impl Keeper for Hosted {
    const SEES_EXPORT: bool = false;

    fn new(first: &Export) -> Hosted {
        let mut hosted = Hosted { home: Home::new(), runs: 0, loaded: People::new() };
        hospital::export(&hosted.home, first, false);
        hosted.home.write("main.py", SCRIPT);
        hosted.ok("enclave create study --name Heart --purpose Trial");
        hosted.ok(
            "review raw --schema dictionary.toml --plan study/plan.toml --by Lin --confirm all",
        );
        hosted.ok(LOAD);
        hosted.loaded.clone_from(&first.rows);
        for (role, name) in [("researcher", "Ada"), ("reviewer", "Bo")] {
            let code = hosted.ok(&format!("enclave invite study --{role} {name}")).stdout;
            hosted.home.write(name, code);
        }
        hosted
    }

    fn deliver(&mut self, export: &Export, list: Option<&str>, refusers: &People) -> bool {
        if let Some(list) = list {
            self.home.write("list.txt", list);
            if self.is_held("enclave withdraw study list.txt") {
                return false;
            }
            // Those who consent again return only with a load.
            self.loaded = &self.loaded - refusers;
            self.check_rows();
        }

        hospital::export(&self.home, export, false);
        if self.is_held(LOAD) {
            return false;
        }
        self.loaded = &export.rows - refusers;
        self.check_rows();
        true
    }
}

impl Hosted {
    fn check_rows(&mut self) {
        self.runs += 1;
        self.ok("enclave submit study main.py --title Rows --code Ada");
        self.ok("enclave run study");
        let shown = self.ok(&format!("enclave review study {} --code Bo", self.runs)).all();
        let (_, letters) = shown.rsplit_once("PEOPLE=").expect("the output is shown");
        let letters = letters.split_whitespace().next().unwrap().bytes();
        let results: String = letters.map(|letter| format!("5.{:02} ", letter - b'a')).collect();
        assert_eq!(hospital::with_results_in(&results), self.loaded, "rows");
    }

    fn is_held(&self, line: &str) -> bool {
        let said = self.home.run(&Vec::from_iter(line.split(' ')));
        let is_held = said.code != Some(0);
        assert!(!is_held || said.stderr.contains("withdrawals holds"), "{}", said.all());
        is_held
    }

    fn ok(&self, line: &str) -> Said {
        self.home.ok(&Vec::from_iter(line.split(' ')))
    }
}

const LOAD: &str = "enclave load study raw --schema dictionary.toml";

/// It writes a letter for each result, since an output cannot quote results.
const SCRIPT: &str = "\
import csv
rows = csv.DictReader(open('data/patients.csv'))
digits = [row['glucose'][2:4] for row in rows]
letters = ''.join(chr(ord('a') + int(pair)) for pair in digits if pair)
open('output/people.txt', 'w').write('PEOPLE=' + letters + '\\n')
";
