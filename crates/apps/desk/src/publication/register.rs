//! Registers a fingerprint with `dataset register`, for a desk away from the node's machine.

use std::{path::Path, sync::Arc};

use maud::{Html, html};
use medveil_web::Look;
use serde_json::Value;

use super::{next_steps, option, withdrawals::Refusals};
use crate::{
    backend::{self, Input},
    fetch::NODE,
    form::Fields,
    job::Job,
    parts,
    release::place,
    run::Run,
    sample::words,
    scan::Scan,
    tools::Tools,
    work::{Work, json},
};

pub(super) fn form(look: &Look, work: &Work, typed: &Fields) -> Html {
    let fields = [
        ("label", look.say("Public name (a-z, 0-9, -)", "公开代号（小写字母、数字、连字符）"), ""),
        ("node", look.say("Node address", "节点地址"), NODE),
        ("account", look.say("Your account's key file", "账户密钥文件"), ""),
        (
            "key",
            look.say("Dataset key file (created if missing)", "数据集密钥文件（不存在则自动生成）"),
            "~/medveil-data.key",
        ),
    ];
    html! {
        p .notice {
            (look.say(
                "This desk is not connected to a node. Ask your operator to start it on the \
                 node's machine with: ",
                "工作台尚未连接节点。请运维人员在节点所在的机器上这样启动："
            ))
            code { "medveil desk --dir " (look.say("NODE_FOLDER", "节点目录")) }
        }
        details .panel open[!typed.0.is_empty()] {
            summary { (look.say("Register only a fingerprint", "仅登记数据指纹")) }
            p { (look.say(
                "The data stays here, and the operator adds it to the node later. This does not \
                 work for workbooks or archives. An existing name gets a new version.",
                "数据留在本机，之后由运维人员添加到节点。此方式不支持工作簿和压缩包；\
                 代号已存在时登记为新版本。"
            )) }
            form method="post" action=(work.url("/publish")) {
                @for (name, label, default) in fields {
                    label .field {
                        (label)
                        input name=(name) required maxlength="500" spellcheck="false"
                            value=(typed.find(name).unwrap_or(default));
                    }
                }
                button { (look.say("Register", "登记")) }
            }
        }
    }
}

pub(super) fn start(
    tools: Arc<dyn Tools>,
    fields: &Fields,
    input: Input,
    run: Option<Arc<Run>>,
) -> Job<Value> {
    let key = place(fields.get("key"));
    let mut arguments = words(&["dataset", "register", "--json"]);
    arguments.extend([
        option("label", fields.get("label")),
        option("node", fields.get("node")),
        option("account", place(fields.get("account"))),
        option("key", &key),
    ]);
    arguments.extend(input.arguments());
    let fields = fields.clone();
    Job::start(async move {
        Refusals::of(run, &fields).await?.require_none()?;
        backend::ensure_key(&input.base, &key)?;
        json(&tools.run(&input.base, arguments).await?)
    })
}

pub(super) fn result(look: &Look, work: &Work, scan: &Scan, typed: &Fields, done: &Value) -> Html {
    let (print, none) = (&done["fingerprint"], Html::default);
    html! {
        (parts::figures([
            (look.say("Records", "记录数"), parts::count(&print["count"]), none()),
            (look.say("Version", "版本"), parts::count(&done["version"]), none()),
            (look.say("Sensitivity level", "敏感等级"), parts::text(&print["level"]), none()),
        ]))
        p { (look.say(
            "Before the node can make releases, its operator needs the data, the dataset key and \
             these lines for node.toml:",
            "请将数据、数据集密钥和以下 node.toml 配置交给运维人员，节点才能生成发布包："
        )) }
        pre .said { (settings(work, scan, typed)) }
        (next_steps(look, typed.get("node"), done))
    }
}

/// The dataset's entry for `node.toml`. Unknown values are left for the operator.
fn settings(work: &Work, scan: &Scan, typed: &Fields) -> String {
    let line = |name: &str, text: &str| format!("{name} = {}\n", toml::Value::from(text));
    // The copy of an uploaded file is temporary.
    let source = match &work.inputs[..] {
        [one] if one.is_absolute() => one.as_path(),
        _ => Path::new("…"),
    };
    let mut lines = vec![
        line("label", typed.get("label")),
        line("path", &source.to_string_lossy()),
        line("key", &place(typed.get("key")).to_string_lossy()),
    ];
    let mut models = scan.tables.iter().filter_map(|table| table.model.as_ref()).peekable();
    if models.peek().is_some() {
        lines.push(line("patient", models.find_map(|it| it.patient.as_deref()).unwrap_or("…")));
    }
    format!("[[releases.dataset]]\n{}", lines.concat())
}
