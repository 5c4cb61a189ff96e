//! Publishes the input as a dataset of the consortium.
//!
//! A desk that knows its node's folder copies the data there and runs `dataset add`. Otherwise it
//! can only `register` a fingerprint.

mod classes;
mod register;
mod snapshot;
mod withdrawals;

use std::{collections::BTreeSet, ffi::OsString, path::PathBuf, sync::Arc};

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_web::Look;
use serde_json::Value;

use self::{
    classes::Unclassified,
    snapshot::{Snapshot, dataset_key, install_key},
    withdrawals::Refusals,
};
use crate::{
    Desk, Visitor,
    backend::library::spawn,
    failure::{self, FailurePage},
    form::Fields,
    job::{Job, PAGE_TIMEOUT},
    parts,
    run::Run,
    sample::words,
    scan::Scan,
    steps,
    work::{Work, json},
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/publish", get(show).post(begin))
}

/// A running or finished registration.
pub(super) struct Publication {
    /// Kept for another attempt.
    fields: Fields,
    pub(super) job: Job<Value>,
    /// The columns that the submitted form asked about.
    asked: Arc<Unclassified>,
}

impl Publication {
    /// `None` while it is running; false if it failed or needs classes.
    pub(super) fn succeeded(&self) -> Option<bool> {
        self.job.peek().map(|outcome| outcome.is_ok_and(|done| !is_dry_run(&done)))
    }

    fn unclassified(&self) -> Arc<Unclassified> {
        match self.job.peek() {
            Some(Ok(done)) => Arc::new(Unclassified::from_json(&done)),
            _ => Arc::clone(&self.asked),
        }
    }
}

fn is_dry_run(output: &Value) -> bool {
    output.get("dataset").is_some_and(Value::is_null)
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let scan = visitor.scan(&work).await?;
    let run = withdrawals::look_up(&visitor, &work).await?;
    if let Some(run) = &run
        && run.job.outcome(PAGE_TIMEOUT).await.is_none()
    {
        let title = look.say("Looking up the withdrawals", "正在查找撤回的患者");
        return Ok(visitor.wait(&work, title, &run.job));
    }

    let publication = work.state().publication.clone();
    let form = |typed: &Fields, unclassified: &Unclassified| {
        form(&visitor, &work, (&scan, run.as_deref()), typed, unclassified)
    };
    let (status, title, content) = match publication.as_deref() {
        None => {
            let title = look.say("Publish to the consortium", "登记到联盟");
            (200, title, form(&Fields::default(), &Unclassified::default()))
        }
        Some(Publication { fields, job, asked }) => match job.outcome(PAGE_TIMEOUT).await {
            None => return Ok(visitor.wait(&work, look.say("Publishing", "正在登记"), job)),
            Some(Err(failed)) => {
                let form = form(fields, asked);
                let content = html! { (failure::explained(look, &failed)) (form) };
                (422, look.say("The dataset is not published", "数据集未登记"), content)
            }
            Some(Ok(done)) if is_dry_run(&done) => {
                let form = form(fields, &Unclassified::from_json(&done));
                (200, look.say("Choose data classes", "选择数据类别"), form)
            }
            Some(Ok(done)) => {
                let content = match fields.find("node") {
                    Some(_) => register::result(look, &work, &scan, fields, &done),
                    None => result(&visitor, &scan, &done),
                };
                (200, look.say("The dataset is published", "数据集已登记"), content)
            }
        },
    };
    Ok(visitor.page(title).status(status).body(html! {
        (steps(look, &work, "/publish"))
        h1 { (title) }
        (content)
    }))
}

fn form(
    visitor: &Visitor,
    work: &Work,
    (scan, run): (&Scan, Option<&Run>),
    typed: &Fields,
    unclassified: &Unclassified,
) -> Html {
    let look = &visitor.look;
    if visitor.desk.0.options.node_folder.is_none() {
        return register::form(look, work, typed);
    }
    let input = |name: &str, label: &str, pattern: Option<&str>, example: &str| {
        html! { label .field {
            (label)
            input name=(name) value=(typed.get(name)) required[name == "title"] maxlength="300"
                pattern=[pattern] placeholder=(example);
        } }
    };
    let classes = unclassified.fields(look, &work.draft().1, typed);
    let year = Some("[0-9]{4}");
    html! {
        p .lead { (look.say(
            "The source data is copied to your hospital's node. Other members see the title, \
             description and the names of confirmed columns and their tables, and can apply once \
             you offer a contract.",
            "原始数据将复制到本院节点。其他成员可以看到标题、简介、已确认各列的列名及其表名，\
             待本院订立合同后即可申请使用。"
        )) }
        (caveats(look, work, scan))
        form method="post" action=(work.url("/publish")) data-draft {
            (classes)
            (input("title", look.say("Title", "标题"), None, ""))
            label .field {
                (look.say("Description", "简介"))
                textarea name="description" rows="4" maxlength="5000" { (typed.get("description")) }
            }
            div .fields {
                (input("from", look.say("First year", "起始年份"), year, ""))
                (input("to", look.say("Last year", "截止年份"), year, ""))
            }
            (issuer_field(look, typed))
            @if let Some(run) = run { (withdrawals::section(look, work, run)) }
            details .more {
                summary { (look.say("More options", "更多选项")) }
                (input("translation", look.say("Chinese title", "英文标题"), None, ""))
                (input(
                    "label", look.say("Short name (a-z, 0-9, -)", "代号（小写字母、数字、连字符）"),
                    Some(r"[a-z0-9\-]{1,32}"), look.say("Automatic", "自动生成")
                ))
            }
            p { button { (look.say("Publish", "登记")) } }
        }
    }
}

/// It has no default, since a wrong one would release people on strangers' consents.
fn issuer_field(look: &Look, typed: &Fields) -> Html {
    html! {
        label .field {
            (look.say("Issuer of the patient numbers", "患者编号的编号机构"))
            input name="issuer" value=(typed.get("issuer")) pattern=r"[a-z0-9\-]{1,32}"
                list="issuers" spellcheck="false" aria-describedby="issuer-help";
        }
        datalist id="issuers" { option value="hospital" {} }
        p .note id="issuer-help" { (look.say(
            "Needed from the second dataset on. Enter \"hospital\" for the hospital's own numbers. \
             If this system counts its patients by itself, give it a name, such as \"checkups\".",
            "第二个数据集起必填。使用本院编号的，请填“hospital”；\
             该系统自行为患者编号的，请为其命名，如“checkups”。"
        )) }
    }
}

fn caveats(look: &Look, work: &Work, scan: &Scan) -> Html {
    let draft = work.draft().1;
    let unread = scan.unreadable.iter().map(|loss| &loss.file);
    let models = scan.tables.iter().filter_map(|table| table.model.clone());
    html! {
        @if !medveil_schema::Schema::new(models.collect()).is_confirmed() {
            p .notice {
                (look.say(
                    "The node releases nothing until the columns are confirmed. ",
                    "各列确认之前，节点不会发布任何数据。"
                ))
                a href=(work.url("/columns")) { (look.say("Confirm the columns", "确认各列")) }
            }
        }
        @if draft.base.is_some() || draft.has_dictionary() {
            p .note { (look.say(
                "The node keeps your dictionary, and new contracts begin with your plan. \
                 Decisions on single phrases and images stay here.",
                "节点沿用您的字典，新合同默认采用您的方案。对个别词句和图像的审核决定不随之转移。"
            )) }
        }
        (parts::notices(look.say("Left out", "不予登记"), &Vec::from_iter(unread.cloned()), 10))
    }
}

fn result(visitor: &Visitor, scan: &Scan, done: &Value) -> Html {
    let (look, contents) = (&visitor.look, &done["contents"]);
    let heads = [
        (look.say("File", "文件"), false),
        (look.say("Patient column", "患者编号列"), false),
        (look.say("Records", "记录数"), true),
        (look.say("Without a patient", "无患者编号"), true),
    ];
    let files = parts::items(&contents["files"]);
    let rows = files.iter().map(|file| {
        let fields = ["path", "patient_column", "records", "without_patient"];
        fields.map(|field| html! { bdi { (parts::text(&file[field])) } }).to_vec()
    });
    html! {
        @if let Some(hold) = done[HOLD].as_str() { p .notice role="alert" { (hold) } }
        p { (look.say("Patients: ", "患者人数：")) (parts::count(&contents["patients"])) }
        (parts::table(look, look.say("Published files", "已登记的文件"), &heads, rows))
        (parts::notices(
            look.say("Withheld unless every class is granted", "暂不提供（获批全部类别时除外）"),
            &Unclassified::from_json(done).names(), 10
        ))
        @if files.len() < scan.tables.len() {
            p .notice { (look.say(
                "Only the files above were published. A node cannot release the others' format.",
                "仅登记了上列文件，其余文件的格式节点暂不支持。"
            )) }
        }
        (next_steps(look, visitor.desk.0.options.node.as_deref().unwrap_or_default(), done))
    }
}

fn next_steps(look: &Look, node: &str, done: &Value) -> Html {
    // Passkeys, and so the console's sessions, need a host name.
    let node = node.trim_end_matches('/').replacen("http://127.0.0.1:", "http://localhost:", 1);
    html! {
        @if node.starts_with("http://") || node.starts_with("https://") {
            p .next {
                a .button href={ (node) "/datasets/" (parts::text(&done["dataset"])) } {
                    (look.say("View in the catalogue", "在数据目录中查看"))
                }
                a .button.quiet href={ (node) "/contracts/new" } {
                    (look.say("Offer a contract", "订立合同"))
                }
            }
        }
    }
}

async fn begin(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let run = withdrawals::look_up(&visitor, &work).await?;
    let (scan, draft) = (visitor.scan(&work).await?, work.draft().1);
    let node = visitor.desk.0.options.node_folder.clone().filter(|_| fields.find("node").is_none());
    let input = work.input(&draft.reading);
    let mut state = work.state();
    // A form that is sent twice must not register twice.
    if state.publication.as_ref().is_none_or(|earlier| earlier.succeeded() == Some(false)) {
        let asked = state.publication.as_deref().map(Publication::unclassified).unwrap_or_default();
        let job = match node {
            Some(node) => add(&visitor, &fields, node, Snapshot { scan, draft, input }, run),
            None => register::start(Arc::clone(&visitor.desk.0.tools), &fields, input, run),
        };
        state.publication = Some(Arc::new(Publication { fields, job, asked }));
    }
    Ok(work.redirect("/publish"))
}

fn add(
    visitor: &Visitor,
    fields: &Fields,
    node: PathBuf,
    snapshot: Snapshot,
    run: Option<Arc<Run>>,
) -> Job<Value> {
    let (tools, language) = (Arc::clone(&visitor.desk.0.tools), visitor.language);
    let common = node_options(visitor, fields, &node);
    let mut arguments = [words(&["dataset", "add", "--json"]), common.clone()].concat();
    let label = match fields.get("label") {
        "" => chrono::Utc::now().format("data-%Y%m%d-%H%M%S").to_string(),
        label => label.to_owned(),
    };
    arguments.extend(description(visitor, fields, &label));
    let tables = snapshot.draft.dictionary.tables().iter();
    let patients: BTreeSet<_> = tables.filter_map(|table| table.patient.as_ref()).collect();
    arguments.extend(
        patients.first().filter(|_| patients.len() == 1).map(|column| option("patient", column)),
    );
    let fields = fields.clone();
    Job::tracked(Arc::clone(&snapshot.input.progress), async move {
        let refusals = Refusals::of(run, &fields).await?;
        let folder = snapshot.input.owner.clone();
        let plan = snapshot.draft.plan()?.map(|plan| plan.text());

        // A new key waits here, so that a refused attempt leaves none in the node's folder.
        let key = dataset_key(&node, &label)?;
        let trial_key = if key.exists() { key.clone() } else { folder.aside().join("dataset.key") };
        let sources = node.join("sources");
        let sealing_key = trial_key.clone();
        let write = spawn(move |cancelled| snapshot.write(&sources, &sealing_key, cancelled));
        let (copy, schema) = write.await?;
        let schema = (!schema.tables().is_empty()).then(|| schema.to_toml());
        for (name, text) in [("schema", schema), ("plan", plan)] {
            let Some(text) = text else { continue };
            let file = folder.aside().join(format!("published-{name}.toml"));
            tokio::fs::write(&file, text).await?;
            arguments.push(option(name, file));
        }
        arguments.push(copy.path().into());
        let mut dry_run = [arguments.clone(), words(&["--dry-run"])].concat();
        dry_run.push(option("key", &trial_key));
        let checked = json(&tools.run(&folder.aside(), dry_run).await?)?;
        let Some(classes) = Unclassified::from_json(&checked).corrections(&fields) else {
            return Ok(checked);
        };
        if !classes.is_empty() {
            let file = folder.aside().join("classes.toml");
            tokio::fs::write(&file, classes).await?;
            arguments.push(option("classes", file));
        }
        if trial_key != key {
            install_key(&trial_key, &key)?;
        }
        // With this note, commands such as `review` can read the copy.
        medveil_run::copies::note_key(copy.path(), &key)?;
        // From here on the node may refer to the copy, even if the command fails.
        drop(copy.keep());
        let added = tools.run(&folder.aside(), arguments).await;
        let hold = refusals.record(&*tools, &folder.aside(), common).await;
        let mut done = json(&added?)?;
        if let Some(hold) = hold? {
            done[HOLD] = hold.in_language(language).into();
        }
        Ok(done)
    })
}

/// The options that say whose numbers go to which node.
fn node_options(visitor: &Visitor, fields: &Fields, node: &std::path::Path) -> Vec<OsString> {
    let options = &visitor.desk.0.options;
    let mut arguments = words(&["--lang", visitor.say("en", "zh")]);
    let issuer = fields.find("issuer").filter(|issuer| !issuer.is_empty());
    arguments.extend(issuer.map(|issuer| option("issuer", issuer)));
    arguments.push(option("dir", node));
    arguments.extend(options.node.iter().map(|node| option("node", node)));
    arguments.extend(options.account.iter().map(|key| option("account", key)));
    arguments
}

/// The options for the catalogue entry.
fn description(look: &Look, fields: &Fields, label: &str) -> Vec<OsString> {
    let period = match (fields.get("from"), fields.get("to")) {
        ("", "") => String::new(),
        ("", year) => format!("{year}..{year}"),
        (from, to) => format!("{from}..{to}"),
    };
    let text = fields.get("description").replace("\r\n", "\n");
    let values = [
        ("label", label),
        (look.say("title", "title-zh"), fields.get("title")),
        (look.say("title-zh", "title"), fields.get("translation")),
        (look.say("description", "description-zh"), text.as_str()),
        ("period", period.as_str()),
    ];
    let given = values.into_iter().filter(|(_, value)| !value.is_empty());
    given.map(|(name, value)| option(name, value)).collect()
}

/// `--name=value`, so that a typed value cannot become an option.
fn option(name: &str, value: impl AsRef<std::ffi::OsStr>) -> OsString {
    let mut argument = OsString::from(format!("--{name}="));
    argument.push(value);
    argument
}

/// The entry of a publication's result that says why the node's releases wait.
const HOLD: &str = "hold";
