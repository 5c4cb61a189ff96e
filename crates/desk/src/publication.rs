//! The files as a dataset of a consortium: the ledger gets their fingerprint, and nothing else.
//!
//! It is computed here, where the data are. A node's pages never see them.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    sync::Arc,
};

use axum::{
    Form, Router,
    extract::Path as At,
    response::{Redirect, Response},
    routing::get,
};
use maud::{Markup, html};
use medveil_identifiers::kind::Kind;
use medveil_web::Look;
use serde_json::Value;

use super::{
    Desk, Visitor,
    backend::Backend,
    columns::{PATIENCE, Table, tables},
    failure::{self, FailurePage},
    fetch::NODE,
    job::Job,
    release::place,
    sample::words,
    waiting,
    work::{Work, json},
};
use crate::parts;

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/publish", get(show).post(begin))
}

/// A registration on its way, or done.
pub(super) struct Publication {
    /// The values typed into the form, kept for another attempt.
    typed: Typed,
    job: Job<Value>,
}

/// The fields of the form.
#[derive(Clone)]
struct Typed {
    label: String,
    node: String,
    account: String,
    key: String,
}

impl Default for Typed {
    fn default() -> Self {
        let key = place("medveil-data.key").display().to_string();
        Self { label: String::new(), node: NODE.to_owned(), account: String::new(), key }
    }
}

async fn show(visitor: Visitor, At(id): At<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let look = &visitor.look;
    let title = look.say("Publish as a dataset", "登记为数据集");
    let Some(publication) = work.choices(|choices| choices.publication.clone()) else {
        return Ok(visitor.page(title).body(html! {
            p .kicker { bdi { (work.names.join(", ")) } }
            h1 { (title) }
            p .lead { (look.say(
                "Members learn that these data exist, and you can offer them by a contract. The \
                 ledger gets a name, the number of records, their sensitivity and a fingerprint. \
                 The data stay here.",
                "登记后，成员可得知这些数据的存在，您可通过合同提供它们。账本仅记录名称、记录数、\
                 敏感等级和指纹，数据留在本机。"
            )) }
            (fields(look, id, &Typed::default()))
        }));
    };
    Ok(match publication.job.outcome(PATIENCE).await {
        None => {
            let stop = format!("/data/{id}/stop");
            waiting(&visitor, title, publication.job.seconds(), html! {}, &stop)
        }
        Some(Err(failed)) => {
            let title = look.say("The dataset is not published", "数据集未登记");
            visitor.page(title).status(422).body(html! {
                h1 { (title) }
                (failure::explained(look, &failed))
                h2 { (look.say("Try again", "重试")) }
                (fields(look, id, &publication.typed))
            })
        }
        Some(Ok(done)) => {
            let tables = tables(&visitor, &work).await.unwrap_or_default();
            let title = look.say("The dataset is published", "数据集已登记");
            visitor.page(title).body(html! {
                h1 { (title) }
                (published(look, &publication.typed, &done))
                h2 { (look.say("Let your node make releases of it", "由本机构节点生成发布数据")) }
                p { (look.say(
                    "Give these lines and the key to whoever runs your node. They belong into \
                     node.toml, below the section [releases]. The node must be able to read both \
                     paths.",
                    "请将以下内容及密钥交给节点运维人员，写入 node.toml 的 [releases] 一节之后。\
                     节点须能读取这两个路径。"
                )) }
                pre .said { (settings(&publication.typed, &work.inputs, &tables)) }
            })
        }
    })
}

fn fields(look: &Look, id: u64, typed: &Typed) -> Markup {
    let fields = [
        (
            "label",
            &typed.label,
            look.say("Its name", "名称"),
            look.say(
                "Letters from a to z, digits and hyphens. Everybody sees it: say what kind of data \
                 these are, never whose. A name that exists gets its next version.",
                "只能使用小写字母、数字和连字符。名称公开可见：只说明数据种类，切勿涉及个人。\
                 名称已存在时将登记为下一版本。",
            ),
        ),
        (
            "node",
            &typed.node,
            look.say("The address of your node", "本机构节点的网址"),
            look.say("That of its start page.", "即其首页的网址。"),
        ),
        (
            "account",
            &typed.account,
            look.say("Your account's key file", "您的账户密钥文件"),
            look.say(
                "It signs here, and does not leave this machine.",
                "用于在本机签署，不会离开本机。",
            ),
        ),
        (
            "key",
            &typed.key,
            look.say("The key of the data", "数据密钥"),
            look.say(
                "It is made if it is not there. Without it nobody can guess records from the \
                 fingerprint. Keep it like the data.",
                "不存在时将自动生成。没有它，任何人都无法由指纹推测记录。请与数据同等保管。",
            ),
        ),
    ];
    html! {
        form method="post" action={ "/data/" (id) "/publish" } {
            @for (name, value, label, about) in fields {
                label .field {
                    strong { (label) }
                    input name=(name) required maxlength="500" value=(value) spellcheck="false";
                    small { (about) }
                }
            }
            button { (look.say("Publish", "登记")) }
        }
    }
}

fn published(look: &Look, typed: &Typed, done: &Value) -> Markup {
    let print = &done["fingerprint"];
    let node = typed.node.trim_end_matches('/');
    html! {
        (parts::figures([
            (
                look.say("Records", "记录数"), parts::count(&print["count"]),
                html! { (look.say("version", "版本")) " " (parts::count(&done["version"])) }
            ),
            (
                look.say("Sensitivity", "敏感等级"), parts::text(&print["level"]),
                html! { (look.say("of 5", "共 5 级")) }
            ),
        ]))
        @if node.starts_with("http://") || node.starts_with("https://") {
            p .next {
                a .button href={ (node) "/datasets/" (parts::text(&done["dataset"])) } {
                    (look.say("Its page", "数据集页面"))
                }
                a .button.quiet href={ (node) "/contracts/new" } {
                    (look.say("Publish a contract", "发布合同"))
                }
            }
        }
    }
}

/// The dataset as `node.toml` names it. What the pages do not know is left for the operator.
fn settings(typed: &Typed, inputs: &[PathBuf], tables: &[Table]) -> String {
    let quoted = |text: &str| toml::Value::from(text).to_string();
    let path = |path: &Path| quoted(&path.display().to_string());
    // A file that was dropped has only its name: the copy here is removed.
    let source = match inputs {
        [one] if one.is_absolute() => path(one),
        _ => quoted("…"),
    };
    let columns = tables.iter().filter(|table| table.has_columns()).flat_map(|it| &it.columns);
    let patient = columns.filter(|column| column.kind == Some(Kind::PatientId));
    let patient = patient.max_by_key(|column| column.confidence);
    let mut lines = format!(
        "[[releases.dataset]]\nlabel = {}\npath = {source}\nkey = {}\n",
        quoted(&typed.label),
        path(&place(&typed.key)),
    );
    if tables.iter().any(Table::has_columns) {
        let name = patient.map_or("…", |column| column.name.as_str());
        lines.push_str(&format!("patient = {}\n", quoted(name)));
    }
    lines
}

async fn begin(
    visitor: Visitor,
    At(id): At<u64>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let field = |wanted: &str| {
        let found = fields.iter().find(|(name, _)| name == wanted);
        found.map(|(_, value)| value.trim().to_owned()).unwrap_or_default()
    };
    let [label, node, account, key] = ["label", "node", "account", "key"].map(field);
    work.publish(&visitor.desk.0.backend, Typed { label, node, account, key });
    Ok(Redirect::to(&format!("/data/{id}/publish")))
}

impl Work {
    /// Starts the registration, unless it runs or is done: a form that is sent twice must not make
    /// two versions.
    fn publish(&self, backend: &Backend, typed: Typed) {
        let (backend, folder, key) = (backend.clone(), self.folder().inputs(), place(&typed.key));
        self.choices(|choices| {
            if choices.publication.as_ref().is_some_and(|before| !before.job.has_failed()) {
                return;
            }
            // With `=` and after `--`, nothing that a person writes is an option.
            let named = |name: &str, value: OsString| {
                let mut argument = OsString::from(format!("--{name}="));
                argument.push(value);
                argument
            };
            let mut arguments = words(&["dataset", "register", "--json"]);
            arguments.extend([
                named("label", typed.label.clone().into()),
                named("node", typed.node.clone().into()),
                named("account", place(&typed.account).into()),
                named("key", key.clone().into()),
            ]);
            arguments.extend(choices.reading.arguments());
            arguments.push("--".into());
            arguments.extend(self.inputs.iter().map(Into::into));
            let job = Job::start(async move {
                backend.ensure_key(&folder, &key).await?;
                json(&backend.tools.run(&folder, arguments).await?)
            });
            choices.publication = Some(Arc::new(Publication { typed, job }));
        });
    }
}
