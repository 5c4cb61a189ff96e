//! `medveil deid`.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use clap::Args;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::delivery::Exports;
use medveil_deid_core::detect::{Strength, detect_value, hidden_identifier};
use medveil_deid_core::explanations::Explanations;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::linked_codes::LinkedPatients;
use medveil_deid_core::plan::{Match, Plan};
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::study::Study;
use medveil_errors::{Coded as _, Message, message};
use medveil_report::{Document, Report, Sharing, Warning, counted};
use medveil_run::{
    self as dataset, DatasetError, NextDelivery, OutputFolders, Released, Request, Run, RunOptions,
    RunOutcome, Stage,
};
use serde_json::json;

use super::explanation::Explanation;
use super::plan_file::{load_needs, load_plan, load_schema, plan_folder, plan_of_study};
use super::steward_files::{CONTACT_SHEET, StewardFiles, beside_release};
use super::{column_lists, dry_run, extract_summary, image_review, next_command};
use super::{job, known, read_key, total_size, write_new};
use crate::args::{DEFAULT_PLAN, DeidArgs};
use crate::console::{Console, wrap};
use crate::database;
use crate::extension::Extension;
use crate::failure::Failure;
use crate::resources::Resources;
use crate::signals::interruptible;

/// Finds mistakes in the arguments that show without the data.
///
/// # Errors
/// As [`run`].
pub fn check(args: &DeidArgs<impl Args>) -> Result<(), Failure> {
    let plan = match (args.plan.as_deref(), &args.study_file) {
        (None, Some(file)) => file.plan(&RunOptions::default()).map_err(Failure::invalid)?,
        (name, _) => load_plan(name.unwrap_or(DEFAULT_PLAN))?,
    };
    if let Some(model) = plan.population_model() {
        return Err(DatasetError::NoPopulation { model: model.to_owned() }.into());
    }
    image_review::with_decisions(plan, args.image_decisions.as_deref())?;
    args.key.as_deref().map(read_key).transpose()?;
    args.known.as_deref().map(known::open).transpose()?;
    if args.dry_run {
        return Ok(());
    }
    let stage = folders(args).stage(&[], args.overwrite);
    stage.map(drop).map_err(Failure::invalid)
}

/// A one-time key has no accounts, so its release would meet nothing that the recipient has.
fn check_recipient(options: &RunOptions) -> Result<(), Failure> {
    super::recipients::check_named(options.recipient_name.as_deref())?;
    if options.recipient_name.is_none() || options.key.is_some() {
        return Ok(());
    }
    Err(Failure::invalid(message!(
        "study.recipient",
        "--recipient-name needs --key, beside which the recipient's account is kept",
        "使用 --recipient-name 时须指定 --key，接收方台账保存在密钥旁"
    )))
}

/// The folder of `--out`, or else the default ones.
pub(super) fn folders(args: &DeidArgs<impl Args>) -> OutputFolders<'_> {
    match &args.out {
        Some(folder) => folder.into(),
        None if refuses_draft(args) => "release".into(),
        None => OutputFolders { release: Path::new("release"), draft: Path::new("draft") },
    }
}

/// A table in a database or a pipe has no receipt that could mark it as a draft.
fn refuses_draft(args: &DeidArgs<impl Args>) -> bool {
    args.require_confirmed || args.into.is_some() || args.stdout
}

const STAGES: [(&str, &str); 3] = [
    ("studying the data", "分析数据"),
    ("de-identifying", "去标识化"),
    ("measuring and checking", "度量与核查"),
];

/// De-identifies files or folders.
pub fn run<E: Extension>(args: &DeidArgs<E::LinkArgs>, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let options = options(args)?;
    check_recipient(&options)?;
    let plan = plan_of_study((args.plan.as_deref(), args.study_file.as_ref()), &options, console)?;
    let expected = expected_delivery(args, &options)?;
    let plan = image_review::with_decisions(plan, args.image_decisions.as_deref())?;
    let plan = options.apply(plan).map_err(Failure::invalid)?;
    if plan.links() {
        // Before anything is taken from a quota.
        check(args)?;
        E::link(args, &plan, console)?;
    }
    let explained = options.explanations.clone();
    let run = Run::new(plan, options).map_err(Failure::invalid)?;
    let request = run.request(&args.inputs, console.language()).map_err(Failure::invalid)?;
    let Request { plan, study, .. } = request;
    if let Some((list, path)) = study.known().zip(args.known.as_deref()) {
        known::report(list, path, console);
    }
    if let Some(roster) = study.roster() {
        console.report(roster.report());
    }
    if args.dry_run {
        return dry_run::run(&request, args, console);
    }

    let mut explanation = begin_explanation(args)?;
    let mut steward_files = StewardFiles::default();
    let cancelled = interruptible();
    let bar = console.stages(total_size(&args.inputs), STAGES);
    let progress = |bytes| bar.inc(bytes);
    let target = args.into.as_deref().map(database::open).transpose()?;
    let mut deliver = |outcome: &RunOutcome, stage: &mut Stage| {
        outcome.released.require_images()?;
        expected.iter().try_for_each(|next| next.require_new(outcome))?;
        let receipt = &outcome.released.receipt;
        if let Some((mut explanation, explained)) = explanation.take().zip(explained.as_ref()) {
            explanation.add_run(explained, receipt).map_err(|error| error.to_message())?;
            explanation.add_to(stage).map_err(|error| error.to_message())?;
        }
        let sheet = image_review::sheet(plan, study, console.language());
        let document = outcome.document(study);
        steward_files = StewardFiles::stage(stage, args, &document, sheet, console.language())
            .map_err(|error| error.to_message())?;

        // What goes to a database or a pipe cannot be taken back, so all files have their room now.
        let folder = stage.path();
        if args.by_patient {
            dataset::group_images_by_patient(receipt, folder).map_err(|error| {
                message!(error, "--by-patient: {error}", "--by-patient：{error}")
            })?;
        }
        let piped = match (args.stdout, &receipt.files[..]) {
            (false, _) => None,
            (true, [file]) => Some(folder.join(&file.path)),
            (true, files) => {
                return Err(message!(
                    "output.delivery",
                    "--stdout is for one file, and the release has {}",
                    "--stdout 只适用于单个文件，而发布包有 {} 个",
                    files.len()
                ));
            }
        };
        if let Some(target) = &target {
            target.write(receipt, folder, args.overwrite)?;
        }
        piped.map_or(Ok(()), |path| {
            console
                .copy(&path)
                .map_err(|error| message!(error, "standard output: {error}", "标准输出：{error}"))
        })
    };
    let job = job(&args.run, &cancelled, &progress);
    let outcome = dataset::deidentify_and_approve(
        &request,
        folders(args),
        args.overwrite,
        &job,
        &mut deliver,
    );
    bar.finish_and_clear();
    let outcome = match outcome {
        Err(DatasetError::Refused { reasons, report, measurement }) => {
            let document = || Document::new(&report, study, measurement.as_deref());
            return Err(refused(&reasons, &report, document, args, console));
        }
        Err(DatasetError::Undelivered { reason }) if reason.code() == Released::ALL_WITHHELD => {
            if let Some(page) = image_review::sheet(plan, study, console.language()) {
                let path = beside_release(folders(args).release, CONTACT_SHEET);
                write_new(&path, page.as_bytes(), true, true)?;
                name_sheet(&path, args, console);
            }
            return Err(Failure::refusal(DatasetError::Undelivered { reason }.to_message()));
        }
        other => other?,
    };
    let (document, delivery) = (outcome.document(study), outcome.delivery_counts());
    let released = outcome.released;
    let StewardFiles { report: steward, sheet } = steward_files;
    let (receipt, figures) = (&released.receipt, &released.figures);
    if args.json {
        return console.json(&json!({
            "draft": document.draft,
            "out": folders(args).choose(document.draft),
            "plan": plan.head.name,
            "plan_version": plan.head.version,
            "plan_sha256": hex::encode(receipt.plan_sha256),
            "study": study.id(),
            "delivery": delivery,
            "day": receipt.day,
            "files": figures.files,
            "output_root": hex::encode(receipt.output_root),
            "risk": figures.risk,
            "linked": receipt.linked,
            "earlier": receipt.earlier,
            "linkage": released.report.linkage,
            "utility": figures.utility,
            "conclusion": document.conclusion,
            "manifest": document.manifest,
            "grading": document.grading,
            "lost_columns": document.lost_columns,
            "workload": document.workload,
            "steward_report": steward,
            "contact_sheet": sheet,
            "skipped": released.skipped,
            "flow": released.report.flow,
            "waiting": released.report.waiting,
            "verdict": released.report.verdict,
            "open_questions": released.report.warnings(Warning::QUESTION).count(),
            "review": extract_summary::review(&released.report),
            "notes": released.notes.iter().map(|(file, notes)| (file.clone(), json!(notes)))
                .collect::<serde_json::Map<_, _>>(),
            "warnings": released.report.files.iter().map(|file| {
                let urgent = file.warnings.iter().filter(|warning| is_urgent(warning));
                (file.path.clone(), json!(urgent.collect::<Vec<_>>()))
            }).collect::<serde_json::Map<_, _>>(),
            "unused_rules": released.unused.iter().map(|rule| rule + 1).collect::<Vec<_>>(),
            "resources": Resources::since(start),
        }));
    }
    let files = (steward.as_path(), sheet.as_deref());
    Success { released: &released, document: &document, plan, study, args, files }.print(console);
    Ok(())
}

/// `None` unless a study file has chosen the folder.
fn expected_delivery(
    args: &DeidArgs<impl Args>,
    options: &RunOptions,
) -> Result<Option<NextDelivery>, Failure> {
    let next = args.study_file.as_ref().map(|file| file.next_delivery(options)).transpose();
    Ok(next.map_err(Failure::invalid)?.filter(|next| Some(&next.folder) == args.out.as_ref()))
}

/// What the terminal says about a finished run.
struct Success<'a, L: Args> {
    released: &'a Released,
    document: &'a Document,
    plan: &'a Plan,
    study: &'a Study,
    args: &'a DeidArgs<L>,
    /// The steward's report, and the sheet of images.
    files: (&'a Path, Option<&'a Path>),
}

impl<L: Args> Success<'_, L> {
    /// The lists of columns get the lines that the rest leaves of a screen. No warning is left out,
    /// but a terminal without room shows only the first sentence of each.
    fn print(&self, console: &Console) {
        const SCREEN_LINES: usize = 23;
        const FEWEST_LISTS: usize = 4;
        let room = |is_brief| {
            let ending = console.height(|out| self.ending(is_brief, out));
            SCREEN_LINES.saturating_sub(console.height(|out| self.opening(out)) + ending)
        };
        let is_tight = !self.args.verbose && room(false) < FEWEST_LISTS;
        let is_brief = is_tight && io::stderr().is_terminal();
        let room = if self.args.verbose { usize::MAX } else { room(is_brief) };
        self.opening(console);
        column_lists::print(self.document, room, console);
        self.ending(is_brief, console);
    }

    fn out(&self) -> &Path {
        folders(self.args).choose(self.document.draft)
    }

    fn opening(&self, console: &Console) {
        choices(self.out(), self.plan, console);
        extract_summary::records(self.released, self.args.verbose, console);
        extract_summary::joins(&self.released.report, self.args.verbose, console);
        if let Some(flow) = &self.released.report.flow {
            console.wrapped(flow.summary().in_language(console.language()));
        }
        summary(self.released, self.plan, console);
    }

    fn ending(&self, is_brief: bool, console: &Console) {
        let Self { released, document, plan, study, args, files } = *self;
        extract_summary::losses(document, args.verbose, console);
        if args.verbose {
            details(document, plan, study, console);
        }
        warnings(released, document.draft, is_brief, console);
        extract_summary::conclusion(document, &released.report, console);
        places(args, files, console);
        next_step(document, args, console);
    }
}

/// Names the plan and the folder, both of which have defaults.
fn choices(out: &Path, plan: &Plan, console: &Console) {
    let name = &plan.head.name;
    let out = out.display();
    console.warn(console.say(
        format!("Written to the folder `{out}`, under the plan `{name}`:"),
        format!("已按方案 `{name}` 写入文件夹 `{out}`："),
    ));
}

/// Prints what `--verbose` adds.
fn details(document: &Document, plan: &Plan, study: &Study, console: &Console) {
    extract_summary::variables(document, console);
    if plan.reckons_ages() {
        let label = console.text("ages are calculated as of", "年龄计算基准日：");
        console.note(format_args!("{label} {}", study.day().to_iso()));
    }
    console.note("");
    extract_summary::risk(document, console);
}

/// Prints where the steward's files are, and what a later run must know.
fn places(args: &DeidArgs<impl Args>, (steward, sheet): (&Path, Option<&Path>), console: &Console) {
    if args.key.is_none() {
        console.wrapped(console.text(
            "Without --key, this release cannot be extended, restored or proven later.",
            "未提供密钥文件（--key），此发布包日后无法追加、还原或证明。",
        ));
    }
    let label = console.text("Report, not for the recipient: ", "内部报告（请勿外传）：");
    console.warn(format_args!("{label}{}", steward.display()));
    if let Some(sheet) = sheet {
        name_sheet(sheet, args, console);
    }
}

fn name_sheet(sheet: &Path, args: &DeidArgs<impl Args>, console: &Console) {
    let label =
        console.text("images to review, with patient data:", "待审核的图像（含患者数据）：");
    console.warn(format_args!("{label} {}", sheet.display()));
    if args.key.is_none() {
        console.wrapped(console.text(
            "  decisions can only be applied if this run has --key; repeat it before review",
            "  本次运行须带 --key，审核决定才能生效；请先重新运行，再审核",
        ));
    }
}

fn next_step(document: &Document, args: &DeidArgs<impl Args>, console: &Console) {
    if document.sharing().is_refusal() {
        return console.wrapped(console.text(
            "Next: read the report, change the plan, and run again.",
            "下一步：阅读报告，修改方案后重新运行。",
        ));
    }
    let out = folders(args).choose(document.draft);
    let has_questions = document.conclusion.as_ref().is_some_and(|found| found.open_questions > 0);
    let command = if document.draft || has_questions {
        // A release needs no permission to go beside a draft.
        console.wrapped(if out == folders(args).release {
            console.text(
                "Next: confirm the columns, then repeat this run with --schema and --overwrite:",
                "下一步：用以下命令确认各列，再加上 --schema 和 --overwrite 重新运行：",
            )
        } else {
            console.text(
                "Next: confirm the columns, then repeat this run with --schema:",
                "下一步：用以下命令确认各列，再加上 --schema 重新运行：",
            )
        });
        let beside = || beside_release(out, ".dictionary.toml");
        next_command::review(args, &args.schema.clone().unwrap_or_else(beside))
    } else if matches!(document.sharing(), Sharing::Unmeasured | Sharing::JudgeFirst) {
        console.wrapped(console.text(
            "Next: judge the risk before the report is signed. Anyone can check the folder:",
            "下一步：先判断风险，再签署报告。任何人都可以核验该文件夹：",
        ));
        next_command::verify(out)
    } else {
        console.wrapped(console.text(
            "Next: have the report signed, and hand over the folder. Anyone can check it:",
            "下一步：请负责人签署报告，再交付该文件夹。任何人都可以核验它：",
        ));
        next_command::verify(out)
    };
    console.note(format_args!("  {command}"));
}

fn options(args: &DeidArgs<impl Args>) -> Result<RunOptions, Failure> {
    let mut options = RunOptions::default();
    options.key.clone_from(&args.key);
    options.known.clone_from(&args.known);
    options.patients.clone_from(&args.patients);
    options.crosswalk.clone_from(&args.crosswalk);
    options.study.clone_from(&args.study);
    options.needs = args.needs.as_deref().map(load_needs).transpose()?;
    options.subject.clone_from(&args.subject);
    options.need.clone_from(&args.need);
    options.schema = args.schema.as_deref().map(|path| load_schema(Some(path))).transpose()?;
    options.require_confirmed = refuses_draft(args);
    options.require_reviewed = args.require_reviewed;
    options.seed = args.seed.as_ref().map(|seed| seed.0);
    options.recipient = args.recipient.unwrap_or_default();
    options.recipient_name.clone_from(&args.recipient_name);
    options.purpose.clone_from(&args.purpose);
    options.exports = args.exports.as_deref().and_then(Exports::from_name);
    if let Some(path) = &args.withdrawn {
        options.withdrawn = medveil_run::read_withdrawals(path)?;
    }
    options.workload.clone_from(&args.workload);
    options.explanations = args.explain.as_ref().map(|_| Arc::new(Explanations::new(args.quote)));
    options.review_images = true;
    options.plan_folder = args.plan.as_deref().and_then(plan_folder).map(Path::to_path_buf);
    options.earlier.clone_from(&args.earlier);
    options.trial.clone_from(&args.trial);
    if let Some(file) = &args.study_file {
        file.complete(&mut options).map_err(Failure::invalid)?;
    }
    Ok(options)
}

/// Begins the file of `--explain`, if it is asked for.
fn begin_explanation(args: &DeidArgs<impl Args>) -> Result<Option<Explanation>, Failure> {
    let plan = PathBuf::from(args.plan.as_deref().unwrap_or_default());
    let read = args.inputs.iter().chain(&args.earlier).chain(&args.known).chain(&args.key);
    let read = read.chain(&args.patients).chain(&args.crosswalk).chain(&args.needs);
    let [release, draft] = [false, true].map(|is_draft| folders(args).choose(is_draft).to_owned());
    let others: Vec<&PathBuf> = read.chain([&plan, &release, &draft]).collect();
    let begin = |path| Explanation::begin(path, &others, args.quote, args.overwrite);
    args.explain.as_deref().map(begin).transpose()
}

/// Reports that nothing is released. The report on the refused release shows where the risk lies,
/// so that the plan can be changed.
fn refused(
    reasons: &[Message],
    report: &Report,
    document: impl FnOnce() -> Document,
    args: &DeidArgs<impl Args>,
    console: &Console,
) -> Failure {
    let mut message = console.text("the release is refused", "拒绝发布").to_owned();
    for reason in reasons {
        let reason = reason.in_language(console.language());
        message += "\n  ";
        // Only the refusal for open questions comes before any file is read to its end.
        match report.files.is_empty() {
            true => message += &wrap(&format!("  {reason}"), 4)[2..],
            false => message += reason,
        }
    }
    // The residual check gives its own advice.
    if report.reasons.is_empty() && report.files.iter().all(|file| file.reasons.is_empty()) {
        return Failure::refusal(Message::verbatim(message).or_code("release.refused"));
    }
    message += "\n";
    match &args.refused_report {
        // Reasons that concern the whole release have their own advice.
        None if !args.need.is_empty() || !report.reasons.is_empty() && report.earlier.is_none() => {
            message += console
                .text("--refused-report FILE writes a report", "--refused-report FILE 可写出报告");
        }
        None => {
            message += console.text(
                "generalise or drop more quasi-identifiers in the plan; --refused-report FILE \
                 writes a report on where the risk lies",
                "请在方案中进一步泛化或删除准标识符；--refused-report FILE \
                 可写出说明风险所在的报告",
            );
        }
        Some(path) => {
            let html = document().to_html(console.language());
            match write_new(path, html.as_bytes(), args.overwrite, false) {
                Err(failure) => return failure,
                Ok(()) => {
                    message += console.text("where the risk lies: ", "风险所在：");
                    message += &path.display().to_string();
                }
            }
        }
    }
    Failure::refusal(Message::verbatim(message).or_code("release.refused"))
}

/// Prints what the run did to the files. The report has the details.
fn summary(released: &Released, plan: &Plan, console: &Console) {
    for (_, note) in released.report.warnings(Warning::STUDY_FOLLOWED) {
        console.wrapped(note.words.in_language(console.language()));
    }
    if let Some(LinkedPatients { by_id, by_name, unidentified }) = released.report.linkage {
        console.wrapped(console.say(
            format!(
                "pseudonyms of the consortium: {} by identity number, {by_name} by name and birth \
                 date; {} nobody elsewhere",
                counted(by_id, "patient", "patients"),
                counted(unidentified, "has neither and matches", "have neither and match")
            ),
            format!(
                "联盟假名：{by_id} 名患者按身份证号，{by_name} 名按姓名与出生日期；\
                 {unidentified} 名两者皆无，与他院均不匹配"
            ),
        ));
    }
    if let Some(earlier) = &released.receipt.earlier {
        let Joined { patients, min_class, .. } = earlier.joined;
        console.wrapped(format_args!(
            "{}{}{}{}",
            console.text("with earlier releases: ", "与历次发布联合："),
            console.count(patients, ["patient", "patients", "名患者"]),
            console.text("; smallest joined class: ", "；最小联合等价类："),
            console.count(min_class, ["patient", "patients", "名"]),
        ));
    }
    idle_rules(&released.unused, plan, console);
    super::left_out::print_unreleased(released, console);
    extract_summary::notes(&released.report, console);
}

/// Prints what the steward must look at.
fn warnings(released: &Released, is_draft: bool, is_brief: bool, console: &Console) {
    let mut lines = urgent(&released.report, console);
    lines.extend(extract_summary::attention(&released.report, console));
    lines.extend(extract_summary::remarks(released, console));
    let names_person = |file: &&FileReceipt| names_person(&file.path);
    if let Some(file) = released.receipt.files.iter().find(names_person) {
        let advice = console.text(
            ": the name seems to identify a person, and is kept; rename the file or sheet and run \
             again",
            "：名称疑似含个人信息且会保留：请重命名文件或工作表后再运行",
        );
        lines.push(format!("{}{advice}", file.path));
    }
    lines.extend(extract_summary::unsettled(&released.report, is_draft, console));
    if lines.is_empty() {
        return;
    }
    console.note(match (is_draft, is_brief) {
        (true, false) => console.text("To check:", "请核对："),
        (true, true) => {
            console.text("To check (--verbose says more):", "请核对（详见 --verbose）：")
        }
        (false, false) => console.text("Check before you sign:", "签署前请核对："),
        (false, true) => console.text(
            "Check before you sign (--verbose says more):",
            "签署前请核对（详见 --verbose）：",
        ),
    });
    for line in &lines {
        let end = [". ", "。"].iter().filter_map(|stop| line.find(stop)).min();
        console.warn(format_args!("  {}", &line[..end.filter(|_| is_brief).unwrap_or(line.len())]));
    }
}

/// Whether the name of a file seems to be that of a person, or holds an identifier.
fn names_person(path: &str) -> bool {
    let name = Path::new(path).file_stem().unwrap_or_default().to_string_lossy();
    // A single English word may be a surname or a subject: `rose`, `waters`.
    let is_clear = !name.is_ascii() || name.contains(' ');
    let mut kinds = detect_value(&name).into_iter();
    hidden_identifier(&name).is_some()
        || is_clear
            && kinds.any(|(kind, sure)| kind == Kind::PersonName && sure >= Strength::Pattern)
}

/// Whether a warning also appears on the console.
fn is_urgent(warning: &Warning) -> bool {
    warning.is_urgent() || warning.code == "direct-identifiers-kept"
}

/// The urgent warnings, each once with its files.
fn urgent(report: &Report, console: &Console) -> Vec<String> {
    const FEW: usize = 3;
    let mut told: Vec<(&str, Vec<&str>)> = Vec::new();
    for file in &report.files {
        for warning in file.warnings.iter().filter(|warning| is_urgent(warning)) {
            let words = warning.words.in_language(console.language());
            let own = warning.is_about_its_file().then_some(file.path.as_str());
            match told.iter_mut().find(|(said, _)| *said == words) {
                Some((_, files)) => files.extend(own),
                None => told.push((words, Vec::from_iter(own))),
            }
        }
    }
    let line = |(words, files): (&str, Vec<&str>)| {
        let files = match files.len() {
            0 => return words.to_owned(),
            1..=FEW => files.join(", "),
            many => format!("{many} {}", console.text("files", "个文件")),
        };
        format!("{files}: {words}")
    };
    told.into_iter().map(line).collect()
}

/// Prints the rules that matched nothing and may be misspelt. A general plan has many rules for
/// data that an extract lacks, and only the report lists those.
fn idle_rules(rules: &[usize], plan: &Plan, console: &Console) {
    const FEW: usize = 8;
    let mut rules = rules.to_vec();
    // A rule that selects rows is among the warnings.
    rules.retain(|rule| !plan.rules[*rule].selects());
    if rules.len() > FEW {
        rules.retain(|rule| matches!(plan.rules[*rule].matcher, Match::Column(_)));
    }
    for rule in rules.iter().take(FEW) {
        let matcher = &plan.rules[*rule].matcher;
        console.warn(format_args!(
            "{} {} ({matcher}): {}",
            console.text("rule", "规则"),
            rule + 1,
            match matcher {
                Match::Column(_) => console.text("no column has this name", "没有此名称的列"),
                Match::Kind(_) => console.text("no column is of this kind", "没有此种类的列"),
                _ => console.text("it matched nothing", "未匹配任何元素"),
            },
        ));
    }
    if let Some(more) = extract_summary::more(rules.len().saturating_sub(FEW), console) {
        console.warn(format_args!("  {more}"));
    }
}
