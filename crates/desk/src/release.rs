//! The release: the key, the run, the verdict, and what to hand over.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use axum::{
    Form, Router,
    extract::Path as At,
    http::header,
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use maud::{Markup, html};
use medveil_deid::report::Warning;
use medveil_web::Look;
use medveil_words::Language;
use serde_json::Value;

use super::{
    Desk, Visitor,
    backend::{Backend, Deid},
    columns::{PATIENCE, tables},
    failure::{self, FailurePage},
    files::{Item, files_under, links, list, send_all, send_one, size},
    job::Job,
    purpose::distinct,
    sample::written,
    steps, waiting,
    work::Work,
};
use crate::{
    parts::{self, Tone, mark},
    plan::{
        Plan,
        effect::{first, information_kept, named_people},
    },
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/release", get(release).post(make))
        .route("/data/{id}/release/{document}", get(document))
        .route("/data/{id}/release/files/{number}", get(file))
}

/// A release that was made and checked.
pub(super) struct Release {
    /// The output of `deid`.
    figures: Value,
    /// The output of `verify`.
    checked: Value,
    files: Vec<Item>,
    key: PathBuf,
}

/// What a release was made from.
pub(super) struct Basis {
    plan: String,
    inputs: Vec<Stamp>,
}

/// A file with its size and the time of its last change.
type Stamp = (PathBuf, u64, Option<SystemTime>);

/// The visitor's settings for a release.
struct Order {
    study: String,
    key: PathBuf,
    earlier: Vec<PathBuf>,
    language: Language,
}

async fn release(visitor: Visitor, At(id): At<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let look = &visitor.look;
    let Some(plan) = work.choices(|choices| choices.plan.clone()) else {
        return Ok(Redirect::to(&format!("/data/{id}/purpose")).into_response());
    };
    // Data without columns have none to warn of.
    let columns = tables(&visitor, &work).await.map(|tables| distinct(&tables)).unwrap_or_default();
    let kept: Vec<String> =
        plan.kept_identifiers(&columns).iter().map(|column| column.name.clone()).collect();
    let Some(job) = work.current_release() else {
        let title = look.say("Make the release", "生成发布数据");
        return Ok(visitor.page(title).body(html! {
            (steps(look, &work, "/release"))
            h1 { (title) }
            (order_form(look, &work, &plan, &kept))
        }));
    };
    let title = look.say("Making the release", "正在生成发布数据");
    match job.outcome(PATIENCE).await {
        None => {
            let progress = html! {
                p {
                    (look.say("Written so far: ", "已写入："))
                    (size(written(&work.folder().aside()))) " · "
                    (look.say("to be read: ", "待读取：")) (size(work.bytes))
                }
                p .note {
                    (look.say("You can close this page and come back.", "可以关闭此页，稍后再来。"))
                }
            };
            Ok(waiting(&visitor, title, job.seconds(), progress, &format!("/data/{id}/stop")))
        }
        Some(Err(failed)) => {
            let title = failure::title(look, &failed);
            let has_report = work.folder().aside().join("refused.html").exists();
            Ok(visitor.page(title).status(422).body(html! {
                (steps(look, &work, "/release"))
                h1 { (title) }
                (failure::explained(look, &failed))
                @if has_report {
                    p {
                        a href={ "/data/" (id) "/release/refused" }
                        target="_blank" { (look.say("Where the risk lies", "风险所在")) }
                    }
                }
                p .next {
                    a .button href={ "/data/" (id) "/plan" } {
                        (look.say("Change the plan", "修改方案"))
                    }
                }
                details .panel {
                    summary { (look.say("Try again", "重试")) }
                    (order_form(look, &work, &plan, &kept))
                }
            }))
        }
        Some(Ok(release)) => Ok(visitor.page(look.say("The release", "发布数据")).body(html! {
            (steps(look, &work, "/release"))
            (made(look, id, &release))
            details .panel {
                summary { (look.say("Make it again", "重新生成")) }
                (order_form(look, &work, &plan, &kept))
            }
        })),
    }
}

/// The release, with what to read and what to hand over.
fn made(look: &Look, id: u64, release: &Release) -> Markup {
    let holds = release.checked["holds"] == true;
    let risk = first(&release.figures["risk"]);
    let percent = |value: &Value| {
        value.as_f64().map_or("–".to_owned(), |share| format!("{:.1} %", share * 100.0))
    };
    let average = |when: &str| percent(&risk[when]["prosecutor"]["average"]["value"]);
    let before = |figure: String| html! { (look.say("before: ", "之前：")) (figure) };
    let at = format!("/data/{id}/release");
    let notes = release.figures["notes"].as_object().into_iter().flatten();
    let notes: Vec<String> = notes
        .flat_map(|(file, notes)| parts::items(notes).iter().map(move |note| (file, note)))
        .map(|(file, note)| format!("{file}: {}", parts::text(&note[look.say("en", "zh")])))
        .collect();
    let files = release.figures["risk"].as_object().into_iter().flatten();
    let mut identified: Vec<String> =
        files.flat_map(|(_, risk)| parts::items(&risk["identified"])).map(parts::text).collect();
    identified.sort_unstable();
    identified.dedup();
    // The measured risks are those of the quasi-identifiers alone.
    let (after, certain) = if identified.is_empty() {
        (average("after"), percent(&risk["found"]["certain"]))
    } else {
        ("100 %".to_owned(), "100 %".to_owned())
    };
    html! {
        h1 { (look.say("The release is ready", "发布数据已生成")) }
        p {
            @if holds && !identified.is_empty() {
                (mark(
                    Tone::Bad,
                    look.say("Not de-identified: it names people", "未去标识化：保留了直接标识符")
                ))
            } @else if holds {
                (mark(
                    Tone::Good,
                    look.say("Checked: it is what the receipt says", "已核验：与回执一致")
                ))
            } @else {
                (mark(
                    Tone::Bad,
                    look.say("The check has failed: do not hand it over", "核验未通过：请勿交付")
                ))
            }
        }
        @if !risk.is_null() {
            (parts::figures([
                (
                    look.say("Average risk to be found", "平均重标识风险"), after,
                    before(average("before"))
                ),
                (
                    look.say("Found for certain", "可确定找到"), certain,
                    html! { (look.say("by who knows a visit", "知晓一次就诊者")) }
                ),
                (
                    look.say("Rows released", "发布行数"), parts::count(&risk["released"]),
                    html! { (look.say("of ", "共 ")) (parts::count(&risk["records"])) }
                ),
                (
                    look.say("Information kept", "保留信息"),
                    information_kept(first(&release.figures["utility"])),
                    html! { (look.say("of all columns", "全部列")) }
                ),
            ]))
        }
        (named_people(look, &identified))
        (review(look, &release.figures["review"]))
        @for note in notes { p .notice { (note) } }
        h2 { (look.say("Read it first", "请先阅读")) }
        p {
            a .button href={ (at) "/report" } target="_blank" { (look.say("The report", "报告")) }
            " "
            a .button.quiet href={ (at) "/steward" }
            target="_blank" { (look.say("Exact figures, for you alone", "精确指标（仅供您本人）")) }
        }
        p {
            (look.say(
                "Is a column kept that you would not tell a stranger? Is one missing that the \
                 purpose needs? Read twenty rows as well.",
                "是否保留了不宜告诉陌生人的列？是否缺少用途所需的列？另请抽查二十行。"
            ))
        }
        h2 { (look.say("Hand it over", "交付")) }
        (links(look, &release.files, &at))
        p .note {
            (look.say(
                "Check the file names. If one names a patient, rename the file and begin again.",
                "请检查文件名。若文件名含患者姓名，请改名后重新开始。"
            ))
        }
        h2 { (look.say("Keep", "留存")) }
        p {
            (look.say("Your key: ", "您的密钥：")) code { (release.key.display()) } ". "
            (look.say(
                "Who has it can link the pseudonyms to the patients. Keep it like the raw data, \
                 and never hand it over. Without it no later release can be linked to this one.",
                "持有者可将假名对应到患者。请与原始数据同等保管，切勿交付。缺少它，\
                 日后的发布将无法与本次关联。"
            ))
        }
    }
}

/// The warnings that need attention, the gravest first. `files` has them by file.
fn review(look: &Look, files: &Value) -> Markup {
    const SHOWN: usize = 10;
    let mut lines = Vec::new();
    for code in Warning::ATTENTION.iter().chain(&[Warning::COLUMNS_LOST, Warning::RECODED]) {
        for (file, warnings) in files.as_object().into_iter().flatten() {
            for warning in parts::items(warnings).iter().filter(|found| found["code"] == *code) {
                lines.push(format!("{file}: {}", parts::text(&warning[look.say("en", "zh")])));
            }
        }
    }
    let (first, more) = lines.split_at(lines.len().min(SHOWN));
    html! {
        @for line in first { p .notice { bdi { (line) } } }
        @if !more.is_empty() {
            details .more {
                summary { (look.say("More warnings", "更多警告")) " (" (more.len()) ")" }
                @for line in more { p .notice { bdi { (line) } } }
            }
        }
    }
}

/// The form that starts a run.
fn order_form(look: &Look, work: &Work, plan: &Plan, kept: &[String]) -> Markup {
    let key = home().join("medveil.key");
    html! {
        (named_people(look, kept))
        form method="post" action={ "/data/" (work.id) "/release" } {
            label .field {
                strong { (look.say("The study", "研究名称")) }
                input name="study" required maxlength="200" value=(plan.name());
                small {
                    (look.say(
                        "Within a study a patient keeps the same pseudonym. Use another name for \
                         every other recipient.",
                        "同一研究内，同一患者的假名不变。不同接收方请使用不同名称。"
                    ))
                }
            }
            label .field {
                strong { (look.say("The key file", "密钥文件")) }
                input name="key" required value=(key.display());
                small {
                    @if key.exists() {
                        (look.say("This key exists and will be used.", "该密钥已存在，将被使用。"))
                    } @else {
                        (look.say(
                            "It will be made, and only you can read it.",
                            "将自动生成，仅您本人可读。"
                        ))
                    }
                    " "
                    (look.say(
                        "Who has the key can link the release to the patients: keep it like the \
                         raw data, with a copy in a safe.",
                        "持有密钥者可将发布数据对应到患者：请与原始数据同等保管，并另存一份备份。"
                    ))
                }
            }
            details .more {
                summary {
                    (look.say("The recipient has releases already", "接收方已持有以往发布的数据"))
                }
                label .field {
                    (look.say("Their folders, one a line", "其文件夹，每行一个"))
                    textarea name="earlier" rows="3" {}
                    small { (look.say("All are checked together.", "将一并检查。")) }
                }
            }
            button { (look.say("Make the release", "生成")) }
        }
    }
}

/// The folder for files that must outlast this program.
fn home() -> PathBuf {
    std::env::home_dir().filter(|home| home.is_absolute()).unwrap_or_else(std::env::temp_dir)
}

/// A path that a person has written: from the root, or from their own folder.
pub(super) fn place(text: &str) -> PathBuf {
    home().join(text.trim().trim_start_matches("~/"))
}

async fn make(
    visitor: Visitor,
    At(id): At<u64>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let field = |wanted: &str| {
        let found = fields.iter().find(|(name, _)| name == wanted);
        found.map(|(_, value)| value.trim()).unwrap_or_default()
    };
    let order = Order {
        study: field("study").to_owned(),
        key: place(field("key")),
        earlier: field("earlier").lines().filter(|it| !it.trim().is_empty()).map(place).collect(),
        language: visitor.look.language,
    };
    work.start(&visitor.desk.0.backend, order);
    Ok(Redirect::to(&format!("/data/{id}/release")))
}

impl Work {
    /// The job of the release. It is discarded if the plan or an input has changed since it began.
    fn current_release(&self) -> Option<Arc<Job<Release>>> {
        let inputs = self.input_stamps();
        self.choices(|choices| {
            let plan = choices.plan.as_ref().map(Plan::text);
            choices
                .release
                .take_if(|(basis, _)| Some(&basis.plan) != plan.as_ref() || basis.inputs != inputs);
            choices.release.as_ref().map(|(_, job)| Arc::clone(job))
        })
    }

    fn input_stamps(&self) -> Vec<Stamp> {
        let paths = self.inputs.iter().map(|input| self.folder().inputs().join(input));
        let files =
            paths.flat_map(|path| if path.is_dir() { files_under(&path) } else { vec![path] });
        // The run itself may create its key and table of codes beside the data.
        let data =
            files.filter(|path| path.extension().is_none_or(|end| end != "key" && end != "codes"));
        data.filter_map(|path| {
            let metadata = path.metadata().ok()?;
            Some((path, metadata.len(), metadata.modified().ok()))
        })
        .collect()
    }

    /// Starts the run. The former release, if there is one, is replaced.
    fn start(&self, backend: &Backend, order: Order) {
        let (backend, aside, stamps) =
            (backend.clone(), self.folder().aside(), self.input_stamps());
        self.choices(|choices| {
            let Some(plan) = choices.plan.as_ref().map(Plan::text) else { return };
            let input = self.input(&choices.reading);
            choices.release = None;
            let basis = Basis { plan: plan.clone(), inputs: stamps };
            let job = Job::start(async move {
                // Files left by an earlier run must not pass for this one's.
                for old in ["release", "refused.html", "release.zip"] {
                    remove(&aside.join(old))?;
                }
                fs::write(aside.join("plan.toml"), plan)?;
                let Order { study, key, earlier, language } = order;
                backend.ensure_key(&aside, &key).await?;
                let deid = Deid {
                    plan: aside.join("plan.toml"),
                    out: aside.join("release"),
                    key: Some(key.clone()),
                    study: Some(study),
                    schema: None,
                    earlier,
                    reports: Some(language),
                };
                let figures = backend.deidentify(input, deid).await?;
                let checked = backend.verify(&aside).await?;
                let files = list(&aside.join("release"));
                Ok(Release { figures, checked, files, key })
            });
            choices.release = Some((basis, Arc::new(job)));
        });
    }
}

/// Removes a file or a folder, if it is there.
fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    removed.or_else(|error| match error.kind() {
        io::ErrorKind::NotFound => Ok(()),
        _ => Err(error),
    })
}

/// The finished release of a work.
async fn finished(visitor: &Visitor, work: &Work) -> Result<Arc<Release>, FailurePage> {
    let job = work.current_release();
    let outcome = match job {
        Some(job) => job.outcome(PATIENCE).await,
        None => None,
    };
    outcome.and_then(Result::ok).ok_or_else(|| FailurePage::gone(visitor.look.clone()))
}

/// A report, or all files as one.
async fn document(
    visitor: Visitor,
    At((id, document)): At<(u64, String)>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    if work.current_release().is_none() {
        return Err(FailurePage::gone(visitor.look));
    }
    let aside = work.folder().aside();
    let failure = |failed| visitor.failure(failed, Some(&work));
    let path = match document.as_str() {
        "refused" => aside.join("refused.html"),
        "report" => aside.join("release/report.html"),
        "steward" => aside.join("steward.html"),
        "zip" => {
            let release = finished(&visitor, &work).await?;
            let sent = send_all(release.files.clone(), aside.join("release.zip")).await;
            return sent.map_err(failure);
        }
        _ => return Err(FailurePage::gone(visitor.look)),
    };
    let Ok(text) = tokio::fs::read(path).await else { return Err(FailurePage::gone(visitor.look)) };
    // A report has a policy of its own, by which only its own script and style count. `sandbox`
    // keeps that script from these pages.
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (
            header::CONTENT_SECURITY_POLICY,
            "sandbox allow-scripts allow-modals; frame-ancestors 'none'",
        ),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    Ok((headers, text).into_response())
}

/// A file of the release.
async fn file(
    visitor: Visitor,
    At((id, number)): At<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let release = finished(&visitor, &work).await?;
    match send_one(&release.files, number).await {
        Some(sent) => sent.map_err(|failed| visitor.failure(failed, Some(&work))),
        None => Err(FailurePage::gone(visitor.look)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_of_a_person_begins_at_home() {
        assert_eq!(place(" ~/keys/a.key "), home().join("keys/a.key"));
        assert_eq!(place("/safe/a.key"), Path::new("/safe/a.key"));
    }
}
