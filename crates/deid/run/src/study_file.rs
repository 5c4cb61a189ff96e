//! One file that describes a study: who gets what, from where, and under which plan.
//!
//! It has the keys of a file of needs, which a researcher writes, and may have those of a plan. The
//! steward adds the rest. Paths are relative to the file.

use std::path::{Path, PathBuf};

use medveil_deid_core::criteria::{Criteria, PatientList};
use medveil_deid_core::delivery::{Exports, NumberList, PatientLists};
use medveil_deid_core::did_you_mean;
use medveil_deid_core::input::{self, List, Origin, Sections};
use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_errors::{Coded, Message, message};
use medveil_schema::Schema;
use medveil_study::recipients::Accounts;
use medveil_study::study_record::StudyHistory;
use serde::Deserialize;

use crate::{RunOptions, RunOutcome, key_file, read_withdrawals};

/// A study as its file describes it. Its paths lead from the working directory.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyFile {
    pub study: String,
    pub recipient: Option<String>,
    pub purpose: Option<String>,
    /// Files, folders, or the address of a database or PACS.
    #[serde(default)]
    sources: Vec<PathBuf>,
    /// What to read from a database.
    #[serde(default)]
    pub queries: Vec<PathBuf>,
    #[serde(default)]
    pub tables: Vec<String>,
    pub dictionary: PathBuf,
    pub key: PathBuf,
    /// The folder in which each delivery gets its own.
    #[serde(default)]
    pub deliveries: PathBuf,
    pub exports: Option<Exports>,
    pub withdrawn: Option<PathBuf>,
    only_patients: Option<PathBuf>,
    except_patients: Option<PathBuf>,
    pub known: Option<PathBuf>,
    pub patients: Option<PathBuf>,
    pub subject: Option<String>,
    /// `None` if the file has a whole plan.
    plan: Option<String>,
    #[serde(skip)]
    pub needs: Needs,
    #[serde(skip)]
    path: PathBuf,
    #[serde(skip)]
    text: String,
    #[serde(skip)]
    origin: Origin,
}

/// Where a study file puts its next delivery.
pub struct NextDelivery {
    pub folder: PathBuf,
    number: u32,
}

impl NextDelivery {
    /// # Errors
    /// The run only repeats the last delivery. It would replace that, whose report may be signed.
    pub fn require_new(&self, outcome: &RunOutcome) -> Result<(), Message> {
        let number = outcome.delivery_counts().map(|counts| counts.number);
        let Some(number) = number.filter(|own| *own < self.number) else { return Ok(()) };
        Err(message!(
            "output.exists",
            "this export is that of delivery {number}, and nothing has changed; name the new \
             export, or write the same delivery again with --out",
            "本次导出数据与第 {number} 次交付相同，没有任何变化；请指定新的导出数据，\
             或用 --out 重新生成该次交付"
        ))
    }
}

impl StudyFile {
    /// Whether an input is named like a study file. No export is in TOML.
    pub fn is_named(path: &Path) -> bool {
        path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
    }

    /// # Errors
    /// The first invalid line.
    pub fn read(path: &Path) -> Result<StudyFile, Message> {
        let text = input::read_text(path, input::MAX_TEXT_BYTES)
            .map_err(|error| error.located(path.display()))?;
        let file = StudyFile::parse(&text, path).map_err(|error| error.located(path.display()))?;

        // A mistake in the plan must not wait for a query that runs for an hour.
        file.plan(&RunOptions::default())?;
        Ok(file)
    }

    fn parse(text: &str, path: &Path) -> Result<StudyFile, Message> {
        let fault = |error| input::toml_fault(text, &error);
        let mut sections = Sections::parse(text).map_err(fault)?;
        let origin = sections.origin();
        let known = || KEYS.into_iter().chain(Needs::KEYS).chain(Plan::KEYS);
        if !sections.keys().any(|key| key == "study") {
            return Err(message!(
                "study.file",
                "a study file names its study, as in `study = \"heart\"`; pass a plan with --plan, \
                 and a list of variables with --needs",
                "研究文件须写明研究名称，如 `study = \"heart\"`；方案请用 --plan 指定，\
                 变量清单请用 --needs 指定"
            ));
        }
        if let Some(key) = sections.keys().find(|key| known().all(|own| own != *key)) {
            let error = message!("study.file", "unknown key `{key}`", "未知的键 `{key}`");
            return Err(origin.locate(key, error.with_help(did_you_mean(key, known()))));
        }

        // TOML gives a key to the table above it. A variable may have such a name too.
        let misplaced = known().find(|key| {
            sections.text_in("variables", key).is_some_and(|text| !Needs::is_wish(text))
        });
        if let Some(key) = misplaced {
            let error = message!(
                "study.file",
                "`{key}` stands below `[variables]`; move it above the first line in brackets",
                "`{key}` 写在了 `[variables]` 之下；请移到第一个方括号标题之前"
            );
            return Err(origin.locate(&format!("variables.{key}"), error));
        }

        let needs = sections.take(&Needs::KEYS);
        drop(take_plan(&mut sections));
        let mut file: StudyFile = sections.read().map_err(fault)?;
        let is_name = |c: char| !c.is_control() && !r#"/\:*?"<>|"#.contains(c);
        if file.study.trim().is_empty() || !file.study.chars().all(is_name) {
            let error = message!(
                "study.file",
                "a study's name is that of its folders too; use letters, digits, spaces and \
                 hyphens",
                "研究名称也用作文件夹名；请使用文字、数字、空格和连字符"
            );
            return Err(origin.locate("study", error));
        }

        let name = path.display().to_string();
        let needs = Needs::from_sections(needs)?.in_file(&name);
        let lists = file.lists().into_iter().filter_map(|(list, path)| path.and(Some(list)));
        let criteria = Criteria { lists: lists.collect(), ..needs.criteria().clone() };
        file.needs = needs.with_criteria(criteria);
        (file.path, file.text, file.origin) = (path.into(), text.into(), origin.in_file(&name));
        file.resolve_paths();
        Ok(file)
    }

    fn resolve_paths(&mut self) {
        let folder = self.folder().to_owned();
        let lists = [
            &mut self.withdrawn,
            &mut self.only_patients,
            &mut self.except_patients,
            &mut self.known,
            &mut self.patients,
        ];
        let paths = (self.sources.iter_mut().filter(|source| !is_remote(source)))
            .chain(&mut self.queries)
            .chain([&mut self.dictionary, &mut self.key, &mut self.deliveries])
            .chain(lists.into_iter().flatten());
        paths.for_each(|path| *path = folder.join(&*path));

        let is_file = |name: &&mut String| builtin::text(name).is_none();
        if let Some(name) = self.plan.as_mut().filter(is_file) {
            *name = folder.join(&*name).display().to_string();
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// The inputs, for a run that is given no others.
    ///
    /// # Errors
    /// There are none, or one is not where the file says.
    pub fn sources(&self) -> Result<Vec<PathBuf>, Message> {
        if self.sources.is_empty() {
            let error = message!(
                "study.file",
                "no export is named; write `sources = [\"export\"]`, or give the export after \
                 this file",
                "未指定导出数据；请写上 `sources = [\"export\"]`，或在该文件之后给出导出数据"
            );
            return Err(error.located(self.path.display()));
        }
        let mut local = self.sources.iter().filter(|source| !is_remote(source));
        local.try_for_each(|source| self.require("sources", source))?;
        Ok(self.sources.clone())
    }

    /// The plan with the file's changes. The name of a built-in plan means the version that the
    /// study of these `options` already uses.
    ///
    /// # Errors
    /// The plan is missing or invalid.
    pub fn plan(&self, options: &RunOptions) -> Result<Plan, Message> {
        let in_file = |error: &dyn Coded| error.to_message().located(self.path.display());
        let mut sections = Sections::parse(&self.text).expect("the text was parsed before");
        let sections = take_plan(&mut sections);
        if sections.has_table("plan") {
            return Plan::from_sections(sections).map_err(|error| in_file(&error));
        }

        let name = self.plan.as_deref().unwrap_or(DEFAULT_PLAN);
        let plan = load_plan(name).map_err(|error| self.origin.locate("plan", error))?;
        if sections.keys().next().is_some() {
            return plan.amended(sections).map_err(|error| in_file(&error));
        }
        let is_name = name == plan.head.name;
        Ok(is_name.then(|| options.earlier_version(&plan)).flatten().unwrap_or(plan))
    }

    /// Fills in what the caller's `options` leave open. Their withdrawals add to the file's.
    ///
    /// # Errors
    /// A file is missing or invalid, or the study has another recipient.
    pub fn complete(&self, options: &mut RunOptions) -> Result<(), Message> {
        options.study.get_or_insert_with(|| self.study.clone());
        options.needs.get_or_insert_with(|| self.needs.clone());
        options.purpose = options.purpose.take().or_else(|| self.purpose.clone());
        options.subject = options.subject.take().or_else(|| self.subject.clone());
        options.exports = options.exports.or(self.exports);
        let plan_folder = self.plan.as_deref().and_then(plan_folder).unwrap_or(self.folder());
        options.plan_folder.get_or_insert_with(|| plan_folder.to_owned());

        let files = [
            ("key", &mut options.key, Some(&self.key)),
            ("known", &mut options.known, self.known.as_ref()),
            ("patients", &mut options.patients, self.patients.as_ref()),
        ];
        for (key, option, own) in files {
            if let Some(path) = own.filter(|own| option.as_ref().is_none_or(|given| given == *own))
            {
                self.require(key, path)?;
                *option = Some(path.clone());
            }
        }
        if options.schema.is_none() {
            options.schema = Some(self.read_dictionary()?);
        }
        if let Some(path) = &self.withdrawn {
            let lines = read_withdrawals(path).map_err(|error| self.fault("withdrawn", &error))?;
            options.withdrawn.splice(..0, lines);
        }
        let [only, except] = self.lists().map(|(list, path)| self.read_list(list.key(), path));
        let (only, except) = (only?.map(Into::into), except?.map(Into::into));
        options.patient_lists = PatientLists::Written { only, except };
        if options.recipient_name.is_none() {
            self.check_recipient(options)?;
            options.recipient_name.clone_from(&self.recipient);
        }
        Ok(())
    }

    /// # Errors
    /// The study's record cannot be read.
    pub fn next_delivery(&self, options: &RunOptions) -> Result<NextDelivery, Message> {
        let history = history(options)?;
        let last = history.as_ref().and_then(|history| history.deliveries.last());
        let number = last.map_or(1, |last| last.number + u32::from(!last.draft));
        let study = options.study.as_deref().unwrap_or(&self.study);
        Ok(NextDelivery { folder: self.deliveries.join(format!("{study}-{number}")), number })
    }

    /// # Errors
    /// It does not exist yet, or is invalid.
    pub fn read_dictionary(&self) -> Result<Schema, Message> {
        let path = &self.dictionary;
        if !path.exists() {
            let (path, file) = (path.display(), self.path.display());
            let error = message!(
                "schema.unconfirmed",
                "{path} does not exist; confirm the columns with `medveil review {file}`",
                "{path} 不存在；请先用 `medveil review {file}` 确认各列"
            );
            return Err(self.origin.locate("dictionary", error));
        }
        let text = input::read_text(path, input::MAX_TEXT_BYTES)
            .map_err(|error| error.located(path.display()))?;
        Schema::from_toml(&text).map_err(|error| error.located(path.display()))
    }

    /// The lists by which it may select patients, each with its file.
    pub fn lists(&self) -> [(PatientList, Option<&Path>); 2] {
        [
            (PatientList::OnlyPatients, self.only_patients.as_deref()),
            (PatientList::ExceptPatients, self.except_patients.as_deref()),
        ]
    }

    fn read_list(&self, key: &str, path: Option<&Path>) -> Result<Option<NumberList>, Message> {
        let Some(path) = path else { return Ok(None) };
        self.require(key, path)?;
        let list = List::open(path, MOST_LIST_BYTES);
        let list = list.map_err(|error| self.fault(key, &error.located(path.display())))?;
        let name = self.origin.locate(key, Message::verbatim(path.display()));
        Ok(Some(NumberList { name, rows: list.rows().map(|(_, cells)| cells).collect() }))
    }

    /// The run would stop too, but could not name the line.
    fn check_recipient(&self, options: &RunOptions) -> Result<(), Message> {
        // A key in a pipe can be read only once.
        let path = options.key.as_ref().filter(|path| path.is_file());
        let accounts =
            path.and_then(|path| Accounts::open(path, &key_file::read(path).ok()?).ok()?);
        let Some((accounts, name)) = accounts.zip(self.recipient.as_ref()) else { return Ok(()) };
        let checked = accounts.check_study(options.study.as_ref().unwrap_or(&self.study), name);
        checked.map_err(|error| self.origin.locate("recipient", error))
    }

    fn require(&self, key: &str, path: &Path) -> Result<(), Message> {
        if path.exists() {
            return Ok(());
        }
        let path = path.display();
        let error = match key {
            "key" => message!(
                "study.file",
                "{path} does not exist; restore it, or for a new study make one with `medveil key \
                 new --out {path}`",
                "{path} 不存在；请从备份恢复，新研究可用 `medveil key new --out {path}` 生成"
            ),
            _ => message!(
                "study.file",
                "{path} does not exist; if it has moved, correct `{key}`, whose paths lead from \
                 the folder of the study file",
                "{path} 不存在；如已移动，请更正 `{key}`，其路径相对于研究文件所在的文件夹"
            ),
        };
        Err(self.origin.locate(key, error))
    }

    fn fault(&self, key: &str, error: &dyn Coded) -> Message {
        self.origin.locate(key, error.to_message())
    }
}

/// Loads a plan file, or a built-in plan by its name.
///
/// # Errors
/// It is neither, or invalid.
pub fn load_plan(name: &str) -> Result<Plan, Message> {
    if let Some(text) = builtin::text(name).filter(|_| plan_folder(name).is_none()) {
        return Plan::from_toml(text).map_err(|error| error.located(name));
    }
    let file = std::fs::read(name).map_err(|error| {
        let names: Vec<&str> = builtin::all().map(|plan| plan.name).collect();
        message!(
            "plan.not_found",
            "{name}: neither a plan file ({error}) nor a built-in plan ({})",
            "{name}：既不是方案文件（{error}），也不是内置方案（{}）",
            names.join(", ")
        )
    })?;
    Plan::read(&file).map_err(|error| error.located(name))
}

/// The folder of a plan's hierarchy files: the one that contains the plan. `None` unless the name
/// is that of a file or a pipe, since a folder may be called like a built-in plan.
pub fn plan_folder(name: &str) -> Option<&Path> {
    let is_file = std::fs::metadata(name).is_ok_and(|found| !found.is_dir());
    is_file.then(|| Path::new(name).parent().unwrap_or(Path::new("")))
}

/// The keys that a plan reads. A `plan` that is only a name stays.
fn take_plan<'a>(sections: &mut Sections<'a>) -> Sections<'a> {
    let head = sections.has_table("plan").then_some("plan");
    sections.take(&Vec::from_iter(head.into_iter().chain(Plan::KEYS)))
}

fn history(options: &RunOptions) -> Result<Option<StudyHistory>, Message> {
    let Some((key, study)) = options.key.as_ref().zip(options.study.as_ref()) else {
        return Ok(None);
    };
    // A key in a pipe can be read only once.
    let history = key.is_file().then(|| StudyHistory::read(key, study)).transpose();
    history.map(Option::flatten).map_err(|error| error.to_message())
}

fn is_remote(source: &Path) -> bool {
    let source = source.to_string_lossy();
    ["odbc:", "dicomweb:", "dimse:"].iter().any(|scheme| source.starts_with(scheme))
}

/// The steward's keys.
const KEYS: [&str; 17] = [
    "study",
    "recipient",
    "purpose",
    "sources",
    "queries",
    "tables",
    "dictionary",
    "key",
    "deliveries",
    "exports",
    "withdrawn",
    "only-patients",
    "except-patients",
    "known",
    "patients",
    "subject",
    "plan",
];

const DEFAULT_PLAN: &str = "research-cohort";
const MOST_LIST_BYTES: u64 = 256_000_000;
