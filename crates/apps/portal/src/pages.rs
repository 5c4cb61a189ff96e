//! The contents of the pages.

use axum::response;
use maud::{Html, html};
use medveil_enclave::remote::Home;
use medveil_enclave::report::{self, both};
use medveil_enclave::{EnclaveError, Files, Member, Role, Run, RunView, Script, Status};
use medveil_errors::Coded;
use medveil_page::{name, say};
use medveil_words::{Language, Words};

/// Where the pages are served.
#[derive(Default)]
pub struct Place {
    /// The path of the study's own page; empty for the root.
    pub base: String,
    /// A value that every form sends back.
    pub token: String,
}

pub(crate) fn frame(body: &Html, language: Language) -> response::Html<String> {
    let style = [report::STYLE, include_str!("style.css")].concat();
    let title = language.say("Hosted study", "托管研究");
    let page = medveil_page::served_document(title, body, language, &style);
    // The frame is that of reports, whose policy forbids forms.
    response::Html(page.replacen("form-action 'none'", "form-action 'self'", 1))
}

/// After signing in, the visitor sees the `run` that they have asked for.
pub(crate) fn sign_in(error: Option<&EnclaveError>, run: Option<u32>) -> Html {
    html! {
        h1 { (say("Sign in to a hosted study", "登录托管研究")) }
        @if let Some(error) = error { (alert(error)) }
        form method="post" action="/" {
            @if let Some(run) = run { input type="hidden" name="run" value=(run); }
            label {
                (say("Your access code, from the hospital", "医院发给您的访问码"))
                input type="password" name="code" required autofocus;
            }
            button { (say("Sign in", "登录")) }
        }
    }
}

pub(crate) fn failure(error: &EnclaveError) -> Html {
    html! {
        (back(&Place::default()))
        h1 { (say("That did not work", "操作未完成")) }
        (alert(error))
    }
}

pub(crate) fn signed_in(member: &Member, content: &Html) -> Html {
    html! {
        form .account method="post" action="/sign-out" {
            (name(member.name())) button .quiet { (say("Sign out", "退出")) }
        }
        (content)
    }
}

/// A study with its runs, and for a researcher the form that submits a script.
pub fn home(Home { study, role, runs }: &Home, place: &Place) -> Html {
    html! {
        h1 { (name(&study.name)) }
        p { (name(&study.purpose)) }
        @if study.destroyed.is_some() {
            (alert(&EnclaveError::Destroyed))
        } @else if study.project.is_some() && study.dummy_editions == 0 {
            (alert(&EnclaveError::Preparing))
        } @else if *role == Role::Researcher {
            (submit_form(place))
        }
        h2 { (say("Runs", "运行记录")) }
        @if runs.is_empty() {
            p { (say("No script has been submitted yet.", "尚未提交任何脚本。")) }
        }
        table { @for run in runs.iter().rev() {
            tr {
                td { (run.number) }
                th scope="row" {
                    a href={ (place.base) "/runs/" (run.number) } { (name(&run.title)) }
                }
                td { (name(&run.author)) small { (run.day) } }
                td {
                    @if run.status == Status::Held { mark { (both(run.status.title())) } }
                    @else { (both(run.status.title())) }
                }
            }
        } }
        footer { (say("The host's public key: ", "托管方公钥：")) span .hash { (study.host_key) } }
    }
}

/// A run's progress and results, or its review.
pub fn run(view: &RunView, place: &Place) -> Html {
    let RunView { run, submission, results, held, .. } = view;
    if let Some(held) = held {
        return crate::review::page(view, held, place);
    }
    html! {
        (heading(run, place))
        div .verdict role="status" { div {
            p .say { (both(run.status.title())) }
            @if let Some(reason) = &run.refusal {
                p { (name(reason)) }
            } @else if run.status == Status::Refused {
                p { (say("No file was approved by both reviewers.", "没有文件同时获得两人批准。")) }
            } @else if run.status == Status::Waiting {
                p { (say(
                    "The results appear here once two reviewers have approved them.",
                    "两名审核人批准后，结果将显示在本页。",
                )) }
            }
        } }
        @if view.is_cancellable {
            form method="post" {
                input type="hidden" name="token" value=(place.token);
                button .quiet name="decision" value="cancel" {
                    (say("Cancel this run", "取消本次运行"))
                }
            }
        }
        @if !results.is_empty() {
            h2 { (say("Results", "结果")) }
            a .button href={ (place.base) "/runs/" (run.number) "/results.zip" } {
                (say("Download with report and evidence", "下载结果、报告和证据"))
            }
            (outputs(results))
        }
        @for file in view.kept_back() {
            p .blocked { (name(file)) (both(report::WITHHELD)) }
        }
        h2 { (say("Trial on the dummy tables", "模拟表试运行")) }
        p { (both(report::outcome(submission.outcome))) }
        @for (file, block) in &submission.blocked {
            p .blocked {
                (name(file)) (say(" would be blocked. ", " 会被拦截：")) (both(block.reason()))
            }
        }
        @for (file, fault) in &submission.faults {
            p .blocked {
                (name(file)) (say(" cannot be made: ", " 无法生成：")) (say(&fault.en, &fault.zh))
            }
        }
        @for (file, text) in submission.tables.iter().filter(|_| results.is_empty()) {
            h3 { (name(file)) (say(", of invented patients", "（虚构患者）")) }
            (report::file(file, text, false))
        }
        @if !submission.log.is_empty() { pre { (submission.log) } }
        (script(&submission.script))
    }
}

pub(crate) fn heading(run: &Run, place: &Place) -> Html {
    html! {
        (back(place))
        h1 { (name(&run.title)) }
        p .note { (say("Run ", "运行 ")) (run.number) " · " (name(&run.author)) " · " (run.day) }
    }
}

pub(crate) fn script(script: &Script) -> Html {
    html! {
        h2 { (say("Script", "脚本")) }
        @for (file, text) in script.files() { h3 { (name(file)) } pre { (text) } }
    }
}

/// The outputs among released results.
pub(crate) fn outputs(results: &Files) -> Html {
    html! {
        @for (path, text) in results {
            @if let Some(file) = path.strip_prefix("output/") {
                h3 { (name(file)) }
                (report::file(file, text, false))
            }
        }
    }
}

pub(crate) fn back(place: &Place) -> Html {
    let home = if place.base.is_empty() { "/" } else { &place.base };
    html! { p .kicker { a href=(home) { (say("All runs", "全部运行记录")) } } }
}

fn submit_form(Place { base, token }: &Place) -> Html {
    html! {
        h2 { (say("Write a script", "编写脚本")) }
        p { (say(
            "The dummy tables have the real files and columns, but invented patients. They come \
             with starter scripts in R and Python, and the list of installed packages.",
            "模拟表的文件和列与真实数据相同，患者均为虚构。随附 R 和 Python 的示例脚本，\
             以及已安装的软件包清单。",
        )) }
        a href={ (base) "/kit.zip" } { (say("Download the dummy tables", "下载模拟表")) }
        h2 { (say("Submit it", "提交脚本")) }
        form method="post" action={ (base) "/runs" } enctype="multipart/form-data" {
            input type="hidden" name="token" value=(token);
            label {
                (say("Your script, and any files that it needs", "脚本及其所需的文件"))
                input type="file" name="files" multiple required;
            }
            label {
                (say("What does it compute?", "脚本计算什么？"))
                input name="title" maxlength="500" required;
            }
            button { (say("Submit", "提交")) }
            p .note { (say(
                "It runs on the dummy tables first, for up to two minutes, and you get that log.",
                "脚本先在模拟表上试运行（最长两分钟），随即显示日志。",
            )) }
        }
    }
}

fn alert(error: &EnclaveError) -> Html {
    let words = Words::from(error.to_message());
    html! { div .verdict.breached role="alert" { p { (say(&words.en, &words.zh)) } } }
}
