//! Groups the top-level commands, and the options of `deid`, under headings.

use clap::Command;
use medveil_words::{Language, Text};

/// A heading with the command names or argument ids below it.
struct Group {
    heading: Text,
    members: &'static str,
}

impl Group {
    const fn new(english: &'static str, chinese: &'static str, members: &'static str) -> Self {
        Self { heading: Text::new(english, chinese), members }
    }

    fn members(&self) -> impl Iterator<Item = &'static str> {
        self.members.split(' ')
    }
}

const COMMON_COMMANDS: Group = Group::new(
    "Common commands",
    "常用命令",
    "quickstart desk demo scan review deid verify key plan",
);

const COMMANDS: &[Group] = &[
    Group::new("Getting started", "快速上手", "quickstart demo desk synth"),
    Group::new(
        "De-identification",
        "去标识化",
        "scan review deid deliveries recipients verify plan key assess anonymize clean-text \
         reidentify pacs",
    ),
    Group::new("Data sharing", "数据共享", "dataset contract request project release omop vault"),
    Group::new("Patients", "患者", "patient consent care vitals"),
    Group::new(
        "Privacy computing",
        "隐私计算",
        "enclave script job study linkage genomics proof budget",
    ),
    Group::new("Public health", "公共卫生", "syndromes surveillance outbreaks"),
    Group::new(
        "Oversight",
        "监管与审计",
        "audit alert incident emergency drill destruction sandbox export",
    ),
    Group::new("Consortium", "联盟管理", "network node account governance tariff settlement"),
    Group::new("Tools", "工具", "bench completions manual"),
];

/// The options that are not listed here come first, under clap's default heading.
const DEID_OPTIONS: &[Group] = &[
    Group::new(
        "Input",
        "输入",
        "schema input_formats encoding delimiter header no_header skip_rows date_order time_zone",
    ),
    Group::new("Databases and PACS", "数据库与 PACS", "query table save_extract into"),
    Group::new("Patients", "患者", "subject patients crosswalk"),
    Group::new(
        "Risk and utility",
        "风险与可用性",
        "require_confirmed require_reviewed need needs earlier recipient recipient_name purpose \
         exports withdrawn workload seed",
    ),
    Group::new("Text and images", "文本与图像", "known explain quote image_decisions by_patient"),
    Group::new("Other output", "其他输出", "stdout refused_report steward_report trial"),
    Group::new("Performance", "性能", "threads memory max_record"),
    Group::new("Record linkage", "跨机构记录关联", "node seen account account_id genesis"),
];

/// Adds the headings. The command's help must already be in `language`.
pub(super) fn with_headings(command: Command, language: Language) -> Command {
    let template = root_template(&command, COMMANDS, language);
    command.help_template(template).mut_subcommands(|command| match command.get_name() {
        "deid" => group_options(command, language),
        _ => command,
    })
}

/// Lists only the commands that a newcomer needs.
pub(super) fn with_common_commands(root: Command, language: Language) -> Command {
    let template = root_template(&root, &[COMMON_COMMANDS], language);
    root.help_template(template)
}

fn group_options(command: Command, language: Language) -> Command {
    command.mut_args(|arg| {
        let id = arg.get_id().as_str();
        match DEID_OPTIONS.iter().find(|group| group.members().any(|member| member == id)) {
            Some(group) => arg.help_heading(group.heading.in_language(language)),
            None => arg,
        }
    })
}

/// clap has only one heading for subcommands, so the template lists them itself.
fn root_template(root: &Command, groups: &[Group], language: Language) -> String {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let (usage, options) = (language.say("Usage: ", "用法："), language.say("Options", "选项"));
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut lines = vec![format!("{{about-with-newline}}\n{header}{usage}{header:#}{{usage}}")];
    for group in groups {
        // A build without the ledger lacks some commands.
        let commands: Vec<_> =
            group.members().filter_map(|name| root.find_subcommand(name)).collect();
        if !commands.is_empty() {
            lines.push(format!("\n{header}{}:{header:#}", group.heading.in_language(language)));
        }
        for command in commands {
            let about = command.get_about().cloned().unwrap_or_default();
            lines.push(format!("  {literal}{:width$}{literal:#}  {about}", command.get_name()));
        }
    }
    lines.push(format!("\n{header}{options}:{header:#}\n{{options}}{{after-help}}"));
    lines.join("\n")
}
