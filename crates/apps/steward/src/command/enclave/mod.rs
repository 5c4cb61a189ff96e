//! `medveil enclave`: a study whose data stay at the hospital.

pub(super) mod account;
mod args;
pub(crate) mod help;
mod kept_names;
mod layout;
mod load;
mod plain_tables;
pub mod runs;
mod self_test;

use std::fs;
use std::path::{Component, Path};

use medveil_enclave::{EnclaveError, Files, Finding, Role, Study, evidence};
use medveil_errors::Coded;
use medveil_words::{Words, words};

pub use self::args::EnclaveCommand;
use self::args::StudyFolder;
pub use self::load::print_types;
pub use self::plain_tables::PlainTables;
use crate::console::Console;
use crate::failure::Failure;

/// Runs one step of a hosted study.
pub fn run(command: EnclaveCommand, console: &Console) -> Result<(), Failure> {
    match command {
        EnclaveCommand::Create { study, name, purpose } => {
            create(&study.path, &name, &purpose, console)
        }
        EnclaveCommand::Load(args) => load::run(&args, console),
        EnclaveCommand::Invite { study, researcher, reviewer } => {
            let role = if reviewer.is_some() { Role::Reviewer } else { Role::Researcher };
            console.print(study.open()?.invite(&reviewer.or(researcher).unwrap_or_default(), role)?)
        }
        EnclaveCommand::Revoke { study, name } => Ok(study.open()?.revoke(&name)?),
        #[cfg(feature = "desk")]
        EnclaveCommand::Serve { study, port } => serve(study.open()?, port, console),
        EnclaveCommand::Kit { study, out } => write(&out, console, || Ok(study.open()?.kit()?)),
        EnclaveCommand::Submit(args) => runs::submit(&args, console),
        EnclaveCommand::Cancel { study, run, code } => {
            runs::cancel(&study.open()?, run, &code, console)
        }
        EnclaveCommand::Check { folder } => self_test::run(folder.as_deref(), console),
        EnclaveCommand::Run(study) => runs::run_queue(&study.open()?, console),
        EnclaveCommand::Status { study, json } => runs::status(&study.open()?, json, console),
        EnclaveCommand::Review(args) => runs::review(args, console),
        EnclaveCommand::Fetch { study, run, out } => {
            let study = study.open()?;
            runs::write_results(&out, study.results(run)?, &study.submission(run)?, console)
        }
        EnclaveCommand::Verify { folder, host } => verify(&folder, &host, console),
        EnclaveCommand::Withdraw { study, list, show } => {
            withdraw(&study, list.as_deref(), show, console)
        }
        EnclaveCommand::Destroy { study, out } => {
            write(&out, console, || Ok(study.open()?.destroy(console.language())?))
        }
    }
}

impl StudyFolder {
    fn open(&self) -> Result<Study, Failure> {
        let study = Study::open(&self.path)?;
        if study.overview()?.project.is_some() {
            return Err(EnclaveError::OnLedger.into());
        }
        Ok(study)
    }
}

impl From<EnclaveError> for Failure {
    fn from(error: EnclaveError) -> Self {
        if error.is_refusal() { Failure::refusal(error) } else { Failure::invalid(error) }
    }
}

fn create(folder: &Path, name: &str, purpose: &str, console: &Console) -> Result<(), Failure> {
    let study = Study::create(folder, name, purpose)?;
    let plan = folder.join("plan.toml");
    fs::write(&plan, medveil_enclave::plan::text()).map_err(Failure::invalid)?;
    match study.runtimes() {
        Ok(runtimes) => {
            let found = Vec::from_iter(runtimes.into_iter().map(|it| it.version)).join(", ");
            note(
                console,
                &words!(
                    "The sandbox works, with {found}. `medveil enclave check` tests their \
                     packages.",
                    "沙箱可用：{found}。可用 `medveil enclave check` 测试各软件包。"
                ),
            );
        }
        Err(error) => console.warn(error.to_message().in_language(console.language())),
    }
    let next = words!(
        "Next: confirm the columns with `medveil review INPUT --plan {} --schema FILE`, and run \
         `medveil enclave load`.",
        "下一步：用 `medveil review INPUT --plan {} --schema FILE` 确认各列，\
         再运行 `medveil enclave load`。",
        plan.display()
    );
    note(console, &next);
    Ok(())
}

#[cfg(feature = "desk")]
fn serve(study: Study, port: u16, console: &Console) -> Result<(), Failure> {
    study.runtimes()?;
    let listener = std::net::TcpListener::bind(("127.0.0.1", port))
        .map_err(|error| Failure::invalid(error.located(format!("127.0.0.1:{port}"))))?;
    let stop = crate::signals::service();
    console.print(format_args!("http://{}", listener.local_addr().map_err(Failure::invalid)?))?;
    Ok(medveil_portal::serve(study, listener, stop, &|error| console.error(&error.into()))?)
}

fn verify(folder: &Path, host: &str, console: &Console) -> Result<(), Failure> {
    let evidence::Statement { study, run, destroyed, .. } = evidence::verify(folder, host)?;
    let facts = match run {
        Some(run) => words!(
            "run {} of {study}, by {}, was approved by {}. Its working copy was destroyed on \
             {destroyed}.",
            "{study} 的第 {} 次运行由 {} 提交，经 {} 批准，工作副本已于 {destroyed} 销毁。",
            run.number,
            run.author,
            console.list(&Vec::from_iter(run.approvals.iter().map(|it| &it.reviewer)), 10)
        ),
        None => words!(
            "the data of {study} were destroyed on {destroyed}.",
            "{study} 的数据已于 {destroyed} 销毁。"
        ),
    };
    let verdict = console.text(
        "The files are unchanged. The host has signed that ",
        "文件未被改动。托管方签署声明：",
    );
    console.paragraph([verdict, facts.in_language(console.language())].concat(), 0)
}

fn withdraw(
    folder: &StudyFolder,
    list: Option<&Path>,
    shows: bool,
    console: &Console,
) -> Result<(), Failure> {
    let study = folder.open()?;
    let lines = list.map(medveil_run::read_withdrawals).transpose()?;
    let done = study.withdraw(&lines.unwrap_or_default())?;
    for finding in Finding::summarise(&done.findings) {
        note(console, &finding.into());
    }
    note(console, &words!("patients removed: {}", "已删除患者：{} 名", done.removed));
    if shows {
        super::deliveries::print_withdrawals(&done.findings, console)?;
    }
    account::enter_delivery(&study, &folder.path)?;
    done.hold.map_or(Ok(()), |reason| Err(Failure::refusal(reason)))
}

/// Writes a new folder. It is made first, because `make` may do what cannot be undone.
pub fn write(
    out: &Path,
    console: &Console,
    make: impl FnOnce() -> Result<Files, Failure>,
) -> Result<(), Failure> {
    fs::create_dir(out).map_err(|error| Failure::invalid(error.located(out.display())))?;
    let files = make().inspect_err(|_| drop(fs::remove_dir(out)))?;
    for (path, text) in files {
        // The names may come from another machine.
        if !Path::new(&path).components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(EnclaveError::Altered(path.escape_debug().to_string()).into());
        }
        let path = out.join(path);
        fs::create_dir_all(path.parent().unwrap_or(out))
            .and_then(|()| fs::write(&path, text))
            .map_err(|error| Failure::invalid(error.located(path.display())))?;
    }
    note(console, &words!("written to {}", "已写入 {}", out.display()));
    Ok(())
}

fn note(console: &Console, words: &Words) {
    console.wrapped(words.in_language(console.language()));
}
