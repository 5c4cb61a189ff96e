//! Runs `crate::PROGRAM` in a temporary folder. The tests of both programs share this file.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use medveil_deid_core::study::MasterKey;
use serde_json::Value;
use tempfile::TempDir;

/// A plan with one action of each kind, for the tables and FHIR files of the synthetic hospital.
pub const PLAN: &str = r#"
[plan]
name = "trial"
version = 1
release-model = "controlled"
unmatched = "keep"

[[rule]]
match = { column = "patient_id" }
action = "pseudonymize"

[[rule]]
match = { column = "resident_id" }
action = "encrypt"

[[rule]]
match = { column = "*_date" }
action = "shift-date"

[[rule]]
match = { column = "glucose" }
action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }

[[rule]]
match = { fhir = "Resource.id" }
action = "pseudonymize"

[[rule]]
match = { fhir = "nodesByType('Reference').reference" }
action = "pseudonymize"

[[rule]]
match = { fhir = "Patient.identifier" }
action = "redact"

[[rule]]
match = { fhir = "nodesByType('HumanName')" }
action = "redact"

[[rule]]
match = { fhir = "nodesByType('ContactPoint')" }
action = "redact"

[[rule]]
match = { fhir = "nodesByType('Address')" }
action = "redact"

[[rule]]
match = { fhir = "Condition.note" }
action = "redact"

[[rule]]
match = { fhir = "Patient.birthDate" }
action = "shift-date"

[[rule]]
match = { fhir = "nodesByType('dateTime')" }
action = "shift-date"
"#;

/// A temporary folder in which the command runs.
pub struct Home {
    pub folder: TempDir,
    /// What the program keeps for the user.
    pub state: TempDir,
}

/// The exit code and the output of a run.
pub struct Said {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Home {
    pub fn empty() -> Home {
        Home { folder: tempfile::tempdir().unwrap(), state: tempfile::tempdir().unwrap() }
    }

    /// An empty folder with a key, `k.key`, and [`PLAN`] as `plan.toml`.
    pub fn new() -> Home {
        let home = Home::empty();
        home.write_key("k.key");
        home.write("plan.toml", PLAN);
        home
    }

    /// The same with a synthetic hospital in `raw`.
    pub fn with_hospital() -> Home {
        let home = Home::new();
        home.ok(&["synth", "--patients", "60", "--seed", "7", "--out", "raw"]);
        home
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
    }

    /// Writes a private key file. The key depends on `name` alone, so that a failure repeats.
    pub fn write_key(&self, name: &str) {
        let mut bytes = [7u8; 32];
        for (at, byte) in name.bytes().enumerate() {
            bytes[at % 32] = bytes[at % 32].wrapping_mul(31).wrapping_add(byte);
        }
        let mut file = tempfile::NamedTempFile::new_in(self.folder.path()).unwrap();
        file.write_all(MasterKey::from_bytes(bytes).to_text().as_bytes()).unwrap();
        file.persist(self.path(name)).unwrap();
    }

    pub fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub fn text(&self, name: &str) -> String {
        String::from_utf8(self.read(name)).unwrap()
    }

    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(crate::PROGRAM);
        command.args(args).args(["--lang", "en"]).current_dir(self.folder.path());
        command.env("XDG_STATE_HOME", self.state.path()).env("LOCALAPPDATA", self.state.path());
        command
    }

    pub fn run(&self, args: &[&str]) -> Said {
        Said::from(self.command(args).output().unwrap())
    }

    /// Runs a command that must succeed.
    pub fn ok(&self, args: &[&str]) -> Said {
        let said = self.run(args);
        assert_eq!(said.code, Some(0), "{args:?}: {}{}", said.stdout, said.stderr);
        said
    }

    /// De-identifies with the plan of the tests into `out`.
    pub fn deid(&self, inputs: &[&str], study: &str, out: &str) -> Said {
        let options = ["--plan", "plan.toml", "--key", "k.key", "--study", study, "--out", out];
        self.ok(&[&["deid"], inputs, &options].concat())
    }

    /// Confirms all proposals for the inputs, in the file `dictionary`. Open columns are kept.
    pub fn confirm(&self, inputs: &[&str], dictionary: &str) {
        let answers = ["--by", "Lin", "--set", "unanswered=keep", "--confirm", "all"];
        self.ok(&[&["review"], inputs, &["--schema", dictionary], &answers].concat());
    }

    /// Copies a file or a folder, in place of whatever has the name `to`.
    pub fn copy(&self, from: &str, to: &str) {
        if self.path(from).is_file() {
            return self.write(to, self.read(from));
        }
        let _ = std::fs::remove_dir_all(self.path(to));
        std::fs::create_dir(self.path(to)).unwrap();
        for name in names(&self.path(from)) {
            self.copy(&format!("{from}/{name}"), &format!("{to}/{name}"));
        }
    }

    /// The names of all entries in the folder, sorted.
    pub fn names(&self) -> Vec<String> {
        names(self.folder.path())
    }

    /// The column `name` of a CSV file without quotes, from top to bottom.
    pub fn column(&self, file: &str, name: &str) -> Vec<String> {
        let text = self.text(file);
        let mut lines = text.lines();
        let at = lines.next().unwrap().split(',').position(|column| column == name).unwrap();
        lines.map(|line| line.split(',').nth(at).unwrap().to_owned()).collect()
    }
}

impl Said {
    /// The JSON object that stdout consists of.
    pub fn json(&self) -> Value {
        let value: Value = serde_json::from_str(&self.stdout).expect("stdout is one JSON value");
        assert!(value.is_object());
        value
    }

    /// Both output streams.
    pub fn all(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}

impl From<Output> for Said {
    fn from(output: Output) -> Said {
        Said {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

pub fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}
