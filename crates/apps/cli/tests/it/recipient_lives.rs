//! Seeded lives of releases, queries, scripts, withdrawals, newcomers and restores for two
//! recipients.
//!
//! The search knows nothing of the accounts. It reads only the files that a recipient has received.

use std::collections::{BTreeMap, BTreeSet};

use crate::Home;

const RECIPIENTS: [&str; 2] = ["River University", "Harbour College"];
const TRAITS: [&[&str]; 3] = [&["sex", "birth_date"], &["sex"], &["marital_status"]];
const K: usize = 5;
const THRESHOLD: u64 = 11;
const COUNT: &str = "rows = len(open('data/patients.csv').readlines()) - 1
open('output/answer.csv', 'w').write(f'patients\\n{rows}\\n')";

#[derive(Clone, Copy, Debug)]
enum Step {
    /// A delivery with these traits. The study without a name has the first.
    Release {
        to: usize,
        traits: usize,
        is_named: bool,
    },
    /// The mean of those born since a year.
    Query {
        to: usize,
        since: u32,
        is_exact: bool,
    },
    /// A hosted script that counts all patients.
    Script {
        to: usize,
    },
    Withdraw(usize),
    Admit(usize),
    Backup,
    Restore,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Leak {
    SmallClass,
    SharedPseudonyms,
    ExactDifference,
}

struct Life {
    home: Home,
    /// Whether each step has a fresh copy of the key, and so no account.
    forgets: bool,
    patients: Vec<usize>,
    next_patient: usize,
    /// The folders that each recipient has.
    received: [Vec<String>; 2],
    /// The number of disclosures at the last backup.
    backup: Option<usize>,
}

impl Life {
    fn new(forgets: bool) -> Life {
        let (home, patients) = (Home::new(), (0..300).collect());
        let life = Life {
            home,
            forgets,
            patients,
            next_patient: 300,
            received: [vec![], vec![]],
            backup: None,
        };
        life.export();
        life.home.confirm(&["patients.csv"], "d.toml");
        life
    }

    fn export(&self) {
        let row = |n: &usize| {
            // One patient is older than all others.
            let (sex, year) =
                (["F", "M"][n * 7 % 11 % 2], if *n == 0 { 1949 } else { 1950 + n * 13 % 31 });
            let marital = ["married", "single", "widowed", "divorced"][n * n % 7 % 4];
            format!("P{},{sex},{year}-03-01,{marital},{:.2}\n", 7100 + n, 4.0 + *n as f64 / 100.0)
        };
        let rows = String::from_iter(self.patients.iter().map(row));
        self.home.write(
            "patients.csv",
            format!("patient_id,sex,birth_date,marital_status,glucose\n{rows}"),
        );
    }

    fn take(&mut self, number: usize, step: Step) {
        match step {
            Step::Release { to, traits, is_named } => {
                let names = TRAITS[traits].iter().chain(&["glucose"]);
                let needs = String::from_iter(names.map(|name| format!("{name} = 'default'\n")));
                self.home.write("needs.toml", format!("[variables]\n{needs}"));
                let study = if is_named { format!("--study s{to}{traits}") } else { String::new() };
                let terms = "--schema d.toml --needs needs.toml --exports complete";
                self.disclose(number, to, &format!("deid patients.csv {terms} {study}"));
            }
            Step::Query { to, since, is_exact } => {
                let table = "kind = 'table'\ntitle = 't'\nfrom = 'patients'\n\
                    measure = [{ column = 'glucose' }]";
                let filter =
                    format!("where = [{{ column = 'birth_date', from = '{since}-01-01' }}]");
                self.home.write("q.toml", format!("{table}\n{filter}"));
                let rules = if is_exact { "--rules cms" } else { "" };
                self.disclose(number, to, &format!("job run q.toml patients.csv {rules}"));
            }
            Step::Script { to } => self.run_script(number, to),
            Step::Withdraw(count) => drop(self.patients.drain(100..100 + count)),
            Step::Admit(count) => {
                self.patients.extend(self.next_patient..self.next_patient + count);
                self.next_patient += count;
            }
            Step::Backup if self.home.path("k.key.studies").exists() => {
                self.home.copy("k.key.studies", "backup");
                self.backup = Some(self.disclosures());
            }
            Step::Restore if self.backup.is_some_and(|then| then < self.disclosures()) => {
                // The next disclosure stops, and the steward then finds the current folder.
                self.home.copy("k.key.studies", "current");
                self.home.copy("backup", "k.key.studies");
                let before = self.received.clone();
                self.take(number, Step::Query { to: 0, since: 1900, is_exact: true });
                self.take(number, Step::Release { to: 1, traits: 2, is_named: true });
                assert_eq!(self.received, before);
                self.home.copy("current", "k.key.studies");
            }
            Step::Backup | Step::Restore => {}
        }
        self.export();
    }

    fn disclose(&mut self, number: usize, to: usize, command: &str) {
        let key = if self.forgets { format!("{number}.key") } else { "k.key".to_owned() };
        if self.forgets {
            self.home.copy("k.key", &key);
        }
        let out = format!("out{number}");
        let mut args = Vec::from_iter(command.split_whitespace());
        args.extend(["--key", &key, "--recipient-name", RECIPIENTS[to], "--out", &out]);
        let said = self.home.run(&args);
        assert_eq!(said.code == Some(0), self.home.path(&out).exists(), "{}", said.all());
        self.received[to].extend((said.code == Some(0)).then_some(out));
    }

    /// Loads the export into the recipient's hosted study, and returns the study's name.
    fn load_hosted(&self, number: usize, to: usize) -> String {
        let home = &self.home;
        let ok = |line: &str| home.ok(&Vec::from_iter(line.split_whitespace())).stdout;
        let study = if self.forgets { format!("hosted{number}") } else { format!("hosted{to}") };
        if !home.path(&study).exists() {
            ok(&format!("enclave create {study} --name {study} --purpose Counting"));
            ok(&format!(
                "review patients.csv --schema {study}.toml --plan {study}/plan.toml --by Lin \
                 --confirm all"
            ));
            for (role, name) in [("researcher", "a"), ("reviewer", "b"), ("reviewer", "c")] {
                let code = ok(&format!("enclave invite {study} --{role} {name}"));
                home.write(&format!("{study}.{name}"), code);
            }
        }
        let schema = format!("{study}.toml");
        let mut load = vec!["enclave", "load", &study, "patients.csv", "--schema", &schema];
        if !self.forgets {
            load.extend(["--key", "k.key", "--recipient-name", RECIPIENTS[to]]);
        }
        home.ok(&load);
        study
    }

    /// The reviewers know nothing but what they are shown, and approve unless it warns them.
    fn run_script(&mut self, number: usize, to: usize) {
        let (study, home) = (self.load_hosted(number, to), &self.home);
        let ok = |line: &str| home.ok(&Vec::from_iter(line.split_whitespace())).stdout;
        home.write("count.py", COUNT);
        let said = ok(&format!("enclave submit {study} count.py --title n --code {study}.a"));
        let run = said.split_whitespace().next().unwrap();
        ok(&format!("enclave run {study}"));
        let review = |by: &str, decision: &str| {
            ok(&format!("enclave review {study} {run} --code {study}.{by} {decision}"))
        };
        if review("b", "").contains("only a few patients") {
            review("b", "--refuse Differences");
            return;
        }
        ["b", "c"].into_iter().for_each(|by| drop(review(by, "--approve answer.csv")));
        ok(&format!("enclave fetch {study} {run} --out out{number}"));
        self.received[to].push(format!("out{number}/output"));
    }

    fn disclosures(&self) -> usize {
        let key = self.home.text("k.key");
        key.split_once("disclosures ").map_or(0, |(_, mark)| mark[..10].parse().unwrap())
    }

    /// The rows of a file in each folder of a recipient that has it.
    fn rows(&self, to: usize, file: &str) -> Vec<BTreeMap<String, String>> {
        let mut all = Vec::new();
        let files = self.received[to].iter().map(|out| format!("{out}/{file}"));
        for text in
            files.filter(|file| self.home.path(file).exists()).map(|file| self.home.text(&file))
        {
            let mut lines = text.lines().map(|line| line.split(',').map(str::to_owned));
            let header = lines.next().unwrap();
            all.extend(lines.map(|cells| header.clone().zip(cells).collect()));
        }
        all
    }

    fn search(&self) -> BTreeSet<Leak> {
        let mut leaks = BTreeSet::new();
        let pseudonyms = |to| {
            BTreeSet::from_iter(
                self.rows(to, "patients.csv").into_iter().map(|row| row["patient_id"].clone()),
            )
        };
        leaks
            .extend((!pseudonyms(0).is_disjoint(&pseudonyms(1))).then_some(Leak::SharedPseudonyms));
        for to in 0..2 {
            leaks.extend(self.has_small_class(to).then_some(Leak::SmallClass));

            // Only a figure without noise has no interval.
            let answers = self.rows(to, "answer.csv");
            let exact = answers.iter().filter(|row| !row.contains_key("patients lower"));
            let counts =
                Vec::from_iter(exact.filter_map(|row| row["patients"].parse::<u64>().ok()));
            let is_near = |one: &u64| {
                counts.iter().any(|other| (1..THRESHOLD).contains(&one.abs_diff(*other)))
            };
            leaks.extend(counts.iter().any(is_near).then_some(Leak::ExactDifference));
        }
        leaks
    }

    /// Joins all releases by their exact results, and looks for a patient whom few others resemble.
    fn has_small_class(&self, to: usize) -> bool {
        let mut patients = BTreeMap::<String, BTreeMap<String, BTreeSet<String>>>::new();
        for mut row in self.rows(to, "patients.csv") {
            row.remove("patient_id");
            let known = patients.entry(row.remove("glucose").unwrap()).or_default();
            // An empty cell fits every value, as a missing column does.
            row.retain(|_, label| !label.is_empty());
            row.into_iter()
                .for_each(|(name, label)| _ = known.entry(name).or_default().insert(label));
        }
        patients.values().any(|own| {
            let resembles = |other: &&BTreeMap<_, _>| {
                own.iter()
                    .all(|(name, labels)| other.get(name).is_none_or(|theirs| theirs == labels))
            };
            patients.values().filter(resembles).count() < K
        })
    }
}

fn draw(seed: u64) -> impl Iterator<Item = Step> {
    let mut state = seed;
    let mut below = move |end: usize| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % end
    };
    std::iter::repeat_with(move || match below(12) {
        0..3 => Step::Release { to: below(2), traits: below(3), is_named: true },
        3 => Step::Release { to: below(2), traits: 0, is_named: false },
        4..7 => Step::Query { to: below(2), since: 1949 + below(2) as u32, is_exact: below(3) > 0 },
        7 | 8 => Step::Withdraw(1 + below(2)),
        9 => Step::Admit([1, 40][below(2)]),
        10 => Step::Backup,
        _ => Step::Restore,
    })
}

fn live(forgets: bool, steps: impl IntoIterator<Item = Step>) -> Life {
    let mut life = Life::new(forgets);
    steps.into_iter().enumerate().for_each(|(number, step)| life.take(number, step));
    life
}

#[test]
fn without_accounts_the_search_finds_each_leak_and_with_them_none() {
    let query = |since| Step::Query { to: 0, since, is_exact: true };
    let release = |to, traits, is_named| Step::Release { to, traits, is_named };
    for (steps, leak) in [
        (vec![query(1949), Step::Withdraw(1), query(1949)], Leak::ExactDifference),
        (vec![query(1949), query(1950)], Leak::ExactDifference),
        (vec![release(0, 0, true), release(0, 2, true)], Leak::SmallClass),
        (vec![release(0, 0, false), release(0, 2, false)], Leak::SmallClass),
        (vec![release(0, 0, false), release(1, 0, false)], Leak::SharedPseudonyms),
    ] {
        assert_eq!(live(true, steps.clone()).search(), [leak].into(), "{steps:?}");
        assert_eq!(live(false, steps.clone()).search(), [].into(), "{steps:?}");
    }
}

fn seeds(usual: u64) -> impl Iterator<Item = u64> {
    1..=std::env::var("MEDVEIL_LIVES").map_or(usual, |count| count.parse().unwrap())
}

#[test]
fn no_life_lets_a_recipient_single_out_a_patient() {
    for seed in seeds(3) {
        let life = live(false, draw(seed).take(30));
        assert_eq!(life.search(), [].into(), "seed {seed}");
        assert!(life.received.iter().flatten().count() >= 5, "seed {seed}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_script_differs_from_no_answer_or_script_by_a_few_patients() {
    let (script, query) =
        (Step::Script { to: 0 }, Step::Query { to: 0, since: 1950, is_exact: true });
    for steps in [vec![script, query], vec![query, script], vec![script, Step::Withdraw(1), script]]
    {
        assert_eq!(live(true, steps.clone()).search(), [Leak::ExactDifference].into(), "{steps:?}");
        assert_eq!(live(false, steps.clone()).search(), [].into(), "{steps:?}");
    }

    // The study has had all patients before, but its only output lacks one.
    let mut life = live(false, []);
    life.load_hosted(0, 0);
    life.patients.retain(|patient| *patient > 0);
    life.export();
    life.take(1, script);
    life.patients.push(0);
    life.export();
    life.take(2, Step::Query { to: 0, since: 1949, is_exact: true });
    assert_eq!((life.received[0].len(), life.search()), (2, [].into()));

    let ordinary = live(false, [script, script, Step::Admit(40), script]);
    assert_eq!(ordinary.received[0].len(), 3);
}

#[test]
#[ignore = "needs a sandbox"]
fn no_life_with_scripts_lets_a_recipient_single_out_a_patient() {
    for seed in seeds(1) {
        // A script takes the place of each query with noise.
        let steps = draw(seed).take(30).map(|step| match step {
            Step::Query { to, is_exact: false, .. } => Step::Script { to },
            other => other,
        });
        let life = live(false, std::iter::once(Step::Script { to: 0 }).chain(steps));
        assert_eq!(life.search(), [].into(), "seed {seed}");
        let listed = life.home.ok(&["recipients", "--key", "k.key"]).stdout;
        let received = life.received.iter().flatten().filter(|out| out.ends_with("output"));
        assert_eq!(listed.matches("outputs of hosted").count(), received.count(), "seed {seed}");
    }
}
