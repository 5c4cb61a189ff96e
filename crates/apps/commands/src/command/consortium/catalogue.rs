//! `medveil dataset describe` and `medveil dataset search`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_custodian::Reader as _;
use medveil_custodian::source_check::{Contents, awaits_index, check, check_and_profile};
use medveil_deid_core::input;
use medveil_ledger::view::Stage;
use medveil_ledger::{DatasetId, ObjectRef, OrganisationId, Slug};
use medveil_protocol::document::{Content as _, Document, DocumentKind};
use medveil_protocol::{CatalogueEntry, Description, ListedContract, Years, paths};
use medveil_steward::command::text_file;
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::dataset_add::TIMEOUT;
use super::documents::{self, invalid, section};
use super::output;
use super::references::IdOrLabel;
use super::register::Hospital;
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, refused};
use crate::signer::{SignArgs, Signer};

/// The texts of a description.
#[derive(Args, Debug, Default, PartialEq)]
pub(super) struct DescriptionArgs {
    /// The title in the catalogue, where all members can read it and the confirmed columns' names
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// The title in Chinese
    #[arg(long, value_name = "TEXT")]
    title_zh: Option<String>,
    /// The population, and how the data was collected
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// The description in Chinese
    #[arg(long, value_name = "TEXT")]
    description_zh: Option<String>,
    /// The years covered, such as 2015..2024, or 2015.. if collection continues
    #[arg(long, value_name = "YEARS")]
    period: Option<Years>,
    /// Also publish numbers of patients, common values and distributions, with noise. They leave
    /// out the patients who have refused any use
    #[arg(long)]
    pub(super) profile: bool,
}

/// `medveil dataset describe`.
#[derive(Args, Debug)]
pub struct DescribeArgs {
    /// The dataset: OWNER/LABEL or its id
    dataset: IdOrLabel,
    #[command(flatten)]
    texts: DescriptionArgs,
    /// Draft the variables from the source of the node in this folder; existing labels and units
    /// are kept, and existing figures are refreshed
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Remove the figures that --profile has published
    #[arg(long, conflicts_with = "profile")]
    no_profile: bool,
    /// State the unit of a variable, such as glucose=mmol/L; may be repeated
    #[arg(long, value_name = "VARIABLE=UNIT")]
    unit: Vec<String>,
    /// Replace the description with this TOML file
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Write the description to a new TOML file for editing, and publish nothing
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// `medveil dataset search`.
#[derive(Args, Debug)]
pub struct SearchArgs {
    /// Words that must all occur, in English or Chinese [default: every dataset]
    words: Vec<String>,
    /// A year that the dataset's period covers
    #[arg(long)]
    year: Option<u16>,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// A valid description, and an account that may publish it.
pub(super) struct Publication {
    signer: Signer,
    pub(super) description: Description,
}

impl DescriptionArgs {
    /// The description that these options make, if any is given.
    pub(super) fn to_description(&self) -> Option<Description> {
        (*self != Self::default()).then(|| self.apply(Description::default()))
    }

    fn apply(&self, mut to: Description) -> Description {
        to.title = self.title.clone().unwrap_or(to.title);
        to.title_zh = self.title_zh.clone().or(to.title_zh);
        to.description = self.description.clone().or(to.description);
        to.description_zh = self.description_zh.clone().or(to.description_zh);
        to.period = self.period.or(to.period);
        if to.title.is_empty() {
            to.title = to.title_zh.clone().unwrap_or_default();
        }
        to
    }
}

impl Publication {
    pub(super) fn new(
        description: Description,
        owner: OrganisationId,
        node: &NodeArgs,
        console: &Console,
    ) -> Result<Self, Failure> {
        description.validate().map_err(|error| invalid(&error, console))?;
        let sign = SignArgs { node: node.clone(), genesis: None, no_wait: false };
        let signer = Signer::new(&sign, console)?;
        if signer.state(console)?.organisation != owner {
            let text =
                console.text("only its owner describes a dataset", "仅持有方可编写数据集说明");
            return Err(Failure::Refused(text.to_owned()));
        }
        Ok(Self { signer, description })
    }

    pub(super) fn publish(&self, dataset: DatasetId, console: &Console) -> Result<(), Failure> {
        let document = Document::encode(&self.description);
        let document = document.map_err(|error| invalid(&error, console))?;
        let digest = document.digest();
        documents::store(&self.signer, &[document], console)?;
        documents::bind(&self.signer, ObjectRef::dataset(dataset), digest, console)?;
        console.note(if self.description.variables.is_empty() {
            console.text("description published to all members", "说明已向全体成员发布")
        } else {
            console.text(
                "description and column names published to all members",
                "说明及列名已向全体成员发布",
            )
        });
        Ok(())
    }
}

pub(super) fn describe(args: &DescribeArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let id = args.dataset.dataset(output::chain(&client, console)?);
    let mut entry: CatalogueEntry = output::get(&client, &paths::catalogue_entry(id), console)?;
    let current = entry.description.clone().unwrap_or_default();
    let mut description = args.texts.apply(match &args.from {
        Some(path) => read_toml(path, console)?,
        None if entry.unavailable => return Err(Failure::Refused(unavailable(console).to_owned())),
        None => current.clone(),
    });
    if let Some(dir) = &args.dir {
        let with_profile = args.texts.profile || description.profile.is_some() && !args.no_profile;
        let node = with_profile.then_some(&args.node);
        let mut source = read_source(dir, (entry.organisation, entry.label), node, console)?;
        if args.out.is_some() {
            // The steward reads this draft before anybody else does.
            source.unconfirmed_variables.clear();
        }
        redraft(&mut description, &source, console);
    } else if args.texts.profile {
        return Err(Failure::unusable(console.text(
            "--profile needs --dir, the folder of the node that has the source",
            "--profile 需要 --dir，即持有原始数据的节点目录",
        )));
    }
    if args.no_profile {
        description.profile = None;
        description.variables.iter_mut().for_each(|variable| variable.profile = None);
    }
    args.unit.iter().try_for_each(|unit| set_unit(&mut description, unit, console))?;
    if let Some(path) = &args.out {
        let text = toml::to_string(&description).map_err(Failure::unusable)?;
        write_new(path, text.as_bytes(), false, false)?;
    } else if description != current {
        Publication::new(description.clone(), entry.organisation, &args.node, console)?
            .publish(id, console)?;
    }
    if description != current {
        (entry.description, entry.unavailable) = (Some(description), false);
    }
    if args.json {
        return console.json(&entry);
    }
    print_summary(&entry, console)?;
    for share in &entry.unmapped {
        console.print(format_args!("  {}", console.text(&share.en, &share.zh)))?;
    }
    let Some(description) = entry.description.filter(|found| !found.variables.is_empty()) else {
        return Ok(());
    };
    let rows = description.variables.iter().map(|variable| {
        let label = variable.label_in(console.language()).to_owned();
        let classes = variable.classes.iter();
        let classes = classes.map(|class| console.text(class.name(), class.chinese()));
        vec![variable.table.clone(), variable.name.clone(), label, output::join(classes, ", ")]
    });
    let columns =
        console.say(["table", "variable", "label", "classes"], ["表", "变量", "含义", "类别"]);
    output::table(&columns, console, rows)
}

pub(super) fn search(args: &SearchArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let entries = client.search_catalogue(&args.words.join(" "), args.year);
    let entries = entries.map_err(|error| error.failure(console))?;
    if args.json {
        return console.json(&json!({ "items": entries }));
    }
    if entries.is_empty() {
        return console.print(console.text("no dataset matches", "没有匹配的数据集"));
    }
    let contracts = client.list_all::<ListedContract>(&paths::contracts().with("limit", 500));
    let contracts = contracts.map_err(|error| error.failure(console))?;
    for entry in &entries {
        print_summary(entry, console)?;
        let variables = entry.description.iter().flat_map(|found| &found.variables);
        let variables = variables.map(|variable| format!("{}.{}", variable.table, variable.name));
        let active = contracts.iter().filter(|record| record.extra.stage == Some(Stage::Active));
        let open = active.map(|record| &record.value);
        let open = open.filter(|contract| contract.terms.datasets.contains(&entry.dataset));
        let open = open.map(|contract| format!("{}/{}", contract.organisation, contract.label));
        for (heading, list) in [
            (console.text("matching variables: ", "匹配的变量："), output::join(variables, ", ")),
            (console.text("contracts: ", "可申请的合同："), output::join(open, ", ")),
        ] {
            if !list.is_empty() {
                console.print(format_args!("  {heading}{list}"))?;
            }
        }
    }
    Ok(())
}

/// Replaces the variables with those of the source, but keeps their present labels and units. It
/// adds none that nobody has confirmed, since a header may be patient data.
pub(super) fn redraft(description: &mut Description, source: &Contents, console: &Console) {
    let old = std::mem::take(&mut description.variables);
    let mut unconfirmed = 0_usize;
    for mut new in source.variables.iter().cloned() {
        if let Some(old) = old.iter().find(|old| old.table == new.table && old.name == new.name) {
            (new.label, new.label_zh) = (old.label.clone(), old.label_zh.clone());
            new.unit.clone_from(&old.unit);
        } else if source.unconfirmed_variables.contains(&(new.table.clone(), new.name.clone())) {
            unconfirmed += 1;
            continue;
        }
        description.variables.push(new);
    }
    if unconfirmed > 0 {
        let text = console.text(
            "unconfirmed columns left out of the description (see `dataset describe --out`): ",
            "因未经确认而未写入说明的列数（见 `dataset describe --out`）：",
        );
        console.note(format_args!("{text}{unconfirmed}"));
    }
    description.profile.clone_from(&source.profile);
    if shorten(description) {
        console.note(console.text(
            "some figures were left out, since a description may have at most 1 MiB",
            "说明至多 1 MiB，部分统计数字未写入",
        ));
    }
    if source.omitted_variables > 0 {
        let text = console.text(
            "columns left out of the description, since their headers may be patient data: ",
            "因列名可能含患者数据而未写入说明的列数：",
        );
        console.note(format_args!("{text}{}", source.omitted_variables));
    }
}

/// Drops the least common values, and then all that was added to the variables, until the
/// description and its draft fit into a document. Returns whether anything was dropped.
fn shorten(description: &mut Description) -> bool {
    // This leaves room for the owner's texts and units.
    let limit = DocumentKind::Description.max_bytes() / 10 * 9;
    let fits = |description: &Description| {
        toml::to_string(description).is_ok_and(|draft| draft.len() <= limit)
            && json!(description).to_string().len() <= limit
    };
    if fits(description) {
        return false;
    }
    for most in [500, 100, 20, 0] {
        let profiles = description.variables.iter_mut().flat_map(|variable| &mut variable.profile);
        profiles.for_each(|profile| profile.values.truncate(most));
        if fits(description) {
            return true;
        }
    }
    for variable in &mut description.variables {
        (variable.kind, variable.profile) = (None, None);
    }
    true
}

/// Applies `--unit`. The variable may be written with its table, as `labs.glucose`.
fn set_unit(description: &mut Description, option: &str, console: &Console) -> Result<(), Failure> {
    let (name, unit) = option.rsplit_once('=').unwrap_or_default();
    let mut is_found = false;
    for variable in &mut description.variables {
        if variable.name == name || format!("{}.{}", variable.table, variable.name) == name {
            variable.unit = Some(unit.to_owned()).filter(|unit| !unit.is_empty());
            is_found = true;
        }
    }
    let expected = console.text(
        "expected VARIABLE=UNIT, with a variable of the description",
        "应为“变量=单位”，且变量须在说明中",
    );
    is_found.then_some(()).ok_or_else(|| Failure::unusable(format!("--unit {option}: {expected}")))
}

/// Reads a dataset's source. With the `ledger`, which has the refusals, it also profiles it.
pub(super) fn read_source(
    dir: &Path,
    (owner, label): (OrganisationId, Slug),
    ledger: Option<&NodeArgs>,
    console: &Console,
) -> Result<Contents, Failure> {
    let node = medveil_node::Folder::new(dir).settings();
    let node = node.map_err(|refusal| refused(&refusal, console))?;
    let settings = node.releases.unwrap_or_default().within(dir);
    let dataset = settings.datasets.iter().find(|dataset| dataset.label == label);
    let dataset = dataset.filter(|_| node.organisation == owner).ok_or_else(|| {
        Failure::unusable(console.text("this node has no such source", "本节点没有该数据源"))
    })?;
    let Some(ledger) = ledger else {
        return check(&settings, dataset).map_err(|reason| Failure::Refused(reason.to_string()));
    };

    // A node indexes the patients of a new dataset just after it has registered it.
    let ledger = Hospital::open(dir, &ledger.client()?, console)?.ledger;
    let start = Instant::now();
    while awaits_index(&settings, ledger.chain(), owner, label).map_err(Failure::unusable)? {
        if start.elapsed() > TIMEOUT {
            return Err(Failure::unusable(console.text(
                "the node has not indexed the dataset's patients; see its log",
                "节点尚未为该数据集的患者建立索引，请查看节点日志",
            )));
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    check_and_profile(&settings, dataset, &ledger, owner)
        .map_err(|reason| Failure::Refused(reason.to_string()))
}

fn read_toml(path: &Path, console: &Console) -> Result<Description, Failure> {
    let fault = |text: &str| Failure::unusable(format!("{}: {text}", path.display()));
    let file = documents::read(path, DocumentKind::Description, console)?;
    let text = input::decode(file.content()).map_err(text_file::invalid(path))?;
    let description: Description = input::parse(&text).map_err(text_file::invalid(path))?;
    let parsed = toml::Value::try_from(&description).map_err(Failure::unusable)?;
    match unknown_key(&input::parse(&text).map_err(text_file::invalid(path))?, &parsed) {
        Some(key) => Err(fault(&format!("{} {key:?}", console.text("unknown field", "未知字段")))),
        None => Ok(description),
    }
}

/// API types ignore unknown fields, but in a file a misspelt one would lose its text.
fn unknown_key<'a>(written: &'a toml::Value, parsed: &toml::Value) -> Option<&'a str> {
    if let Some((written, parsed)) = written.as_array().zip(parsed.as_array()) {
        return written.iter().zip(parsed).find_map(|(item, parsed)| unknown_key(item, parsed));
    }
    written.as_table()?.iter().find_map(|(key, value)| {
        parsed.get(key).map_or(Some(key.as_str()), |parsed| unknown_key(value, parsed))
    })
}

fn print_summary(entry: &CatalogueEntry, console: &Console) -> Result<(), Failure> {
    let (language, found) = (console.language(), entry.description.as_ref());
    let title = match found {
        Some(found) => found.title_in(language),
        None if entry.unavailable => unavailable(console),
        None => console.text("no description", "暂无说明"),
    };
    let mut extent = output::text(found.and_then(|found| Some(format!("{}, ", found.years()?))));
    if let Some(patients) = found.and_then(|found| found.profile.as_ref()?.patients) {
        let patients = console.count(patients, ["patient", "patients", "名患者"]);
        extent += &format!("{}{patients}, ", console.text("about ", "约 "));
    }
    let records = console.count(entry.records, ["record", "records", "条记录"]);
    let heading = format!("{}/{}: {title} ({extent}{records})", entry.organisation, entry.label);
    section(&heading, found.map_or("", |found| found.text_in(language)), console)
}

fn unavailable(console: &Console) -> &'static str {
    console.text("no reachable node has the description", "暂时无法从任何节点取得说明")
}
