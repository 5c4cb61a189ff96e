//! `medveil pacs send`. It takes a release and no loose files, so raw images cannot slip out.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_deid_core::receipt::Receipt;
use medveil_dimse::{Address, OutgoingStudy, Pacs};
use medveil_errors::{Coded, Message, message, phrase};
use medveil_report::Warning;
use medveil_run::{self as dataset, Format};
use medveil_steward::console::Console;
use medveil_steward::failure::{Failure, JsonError};
use medveil_steward::signals::interruptible;
use medveil_table::Job;
use serde::{Deserialize, Serialize};

use super::{failure, note, print_json};

/// The arguments of `medveil pacs send`.
#[derive(Debug, Args)]
pub struct SendArgs {
    /// A folder that `medveil deid` wrote
    release: PathBuf,
    /// The receiver: dimse:AE_TITLE@HOST:PORT
    #[arg(long, value_name = "ADDRESS")]
    to: String,
    /// Send even if the report says that studies lack images
    #[arg(long)]
    allow_incomplete: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

#[derive(Default, Serialize)]
struct SendResult {
    studies: Vec<StudyResult>,
}

#[derive(Serialize)]
struct StudyResult {
    study: String,
    images: usize,
    sent: usize,
    duplicates: u64,
    warnings: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<JsonError>,
}

pub(super) fn run(args: &SendArgs, console: &Console) -> Result<(), Failure> {
    let address: Address = args.to.parse().map_err(Failure::invalid)?;
    let images = verified_images(args)?;
    let studies = OutgoingStudy::group(images.iter().map(PathBuf::as_path));
    let mut result = SendResult::default();
    let outcome = send_all(&studies.map_err(Failure::refusal)?, &address, &mut result, console);
    if args.json {
        print_json(&result, &outcome, console)?;
    }
    outcome
}

fn send_all(
    studies: &[OutgoingStudy<'_>],
    address: &Address,
    result: &mut SendResult,
    console: &Console,
) -> Result<(), Failure> {
    for study in studies {
        let outcome = Pacs::new(address, &interruptible()).send(study);
        let (uid, images) = (study.uid.clone(), study.images());
        let (sent, warnings) = (outcome.images, outcome.warnings);
        let mut line = phrase!(
            "study {uid}: {sent} of {images} images sent",
            "检查 {uid}：共 {images} 幅图像，已发送 {sent} 幅"
        );
        if warnings > 0 {
            line = phrase!("{line}, {warnings} with a warning", "{line}，其中 {warnings} 幅有警告");
        }
        let error = outcome.error.as_ref().map(Coded::to_message);
        if let Some(error) = &error {
            line = phrase!("{line}: {error}", "{line}：{error}");
        }
        note(&line, console);
        let error = error.map(|error| JsonError::new(&error, console.language()));
        let duplicates = study.duplicates;
        result.studies.push(StudyResult { study: uid, images, sent, duplicates, warnings, error });
        if let Some(error) = outcome.error.filter(|error| error.is_fatal()) {
            return Err(failure(&error, address));
        }
    }
    match result.studies.iter().filter(|study| study.error.is_some()).count() {
        0 => Ok(()),
        count => Err(Failure::refusal(message!(
            "pacs.incomplete",
            "{count} of the studies did not arrive whole; fix the cause and send again",
            "{count} 项检查未完整送达；请排除原因后重新发送"
        ))),
    }
}

/// The images of a release that matches its receipt.
fn verified_images(args: &SendArgs) -> Result<Vec<PathBuf>, Failure> {
    let path = args.release.join("receipt.json");
    if !path.is_file() {
        return Err(refuse(phrase!(
            "there is no receipt.json; give a folder that `medveil deid` wrote",
            "找不到 receipt.json；请指定由 `medveil deid` 生成的文件夹"
        )));
    }
    let receipt = Receipt::parse(&read(&path)?).map_err(Failure::invalid)?;
    let entry = receipt.files.iter().find(|file| {
        Format::described(&file.format) == Some(Format::Dicom) && file.output.records > 0
    });
    let entry =
        entry.ok_or_else(|| refuse(phrase!("the release has no images", "发布包中没有图像")))?;
    let job = Job {
        threads: medveil_steward::command::cores(),
        memory: MEMORY,
        max_record: MEMORY,
        hints: Default::default(),
        cancelled: &interruptible(),
        progress: &|_| {},
    };
    if !dataset::verify(&path, None, &job)?.holds() {
        return Err(refuse(phrase!(
            "the release does not match its receipt; `medveil verify` shows why",
            "发布包与回执不符；可用 `medveil verify` 查看原因"
        )));
    }
    let is_unchecked = entry.dropped > 0 && !receipt.names_incomplete_studies();
    if !args.allow_incomplete && (is_unchecked || reports_gaps(&args.release)?) {
        return Err(refuse(phrase!(
            "studies may lack images, which the receiver cannot tell; see report.html, inform \
             the recipient and add --allow-incomplete",
            "部分检查可能缺少图像，而接收方无从得知；请查看 report.html 并告知接收方，\
             再加上 --allow-incomplete"
        )));
    }
    let found =
        dataset::Discovery::plain(&[args.release.join(&entry.path)]).map_err(Failure::invalid)?;
    let files = found.report_skipped();
    Ok(files.iter().flat_map(|file| file.images()).map(|image| image.path.clone()).collect())
}

/// Whether the report names an incomplete study, or an unreadable file that may have been an image.
fn reports_gaps(release: &Path) -> Result<bool, Failure> {
    #[derive(Deserialize)]
    struct Report {
        files: Vec<FileReport>,
    }
    #[derive(Deserialize)]
    struct FileReport {
        #[serde(default)]
        warnings: Vec<ReportedWarning>,
    }
    #[derive(Deserialize)]
    struct ReportedWarning {
        code: String,
    }
    let report: Report = serde_json::from_str(&read(&release.join("report.json"))?)
        .map_err(|_| refuse(phrase!("report.json is damaged", "report.json 已损坏")))?;
    let mut warnings = report.files.iter().flat_map(|file| &file.warnings);
    Ok(warnings
        .any(|warning| matches!(&*warning.code, Warning::INCOMPLETE_STUDY | "files-withheld")))
}

fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| Failure::invalid(error.located(path.display())))
}

fn refuse(reason: Message) -> Failure {
    Failure::refusal(message!(
        "pacs.not_sendable",
        "nothing was sent: {reason}",
        "未发送任何图像：{reason}"
    ))
}

/// The memory for checking the release.
const MEMORY: usize = 128 << 20;
