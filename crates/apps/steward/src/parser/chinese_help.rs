//! Inserts the Chinese texts of [`crate::help`] into the description of the command line.
//!
//! This happens before parsing, since clap answers `--help` while it parses.

use clap::{Arg, Command};

use crate::program::Program;

/// The command with Chinese help.
pub fn in_chinese<P: Program>() -> Command {
    let mut command = P::command();
    // Building first adds the items that clap generates: `-h`, `-V`, the command
    // `help`, and `--lang` in every command.
    command.build();
    translate(command, "", &mut |path, item| P::CHINESE_HELP.text(path, item))
}

/// Inserts the texts into a command and its subcommands. An item without a text keeps its English.
pub fn translate(command: Command, path: &str, lookup: &mut Lookup<'_>) -> Command {
    // clap has numbered the arguments, so they must be changed in place. Both of these calls do
    // that.
    let command = command.mut_args(|arg| argument(arg, path, lookup));
    let mut command = command.mut_subcommands(|sub| {
        let path = format!("{path} {}", sub.get_name());
        translate(sub, path.trim_start(), lookup)
    });
    if let Some(about) = lookup(&about_path(path), "about") {
        command = command.about(about);
    }
    if command.get_long_about().is_some() {
        command = match lookup(path, "long") {
            Some(long) => command.long_about(long),
            None => command,
        };
    }
    if command.get_after_help().is_some() {
        command = match lookup(path, "after") {
            Some(after) => command.after_help(after),
            None => command,
        };
    }
    command = command.subcommand_value_name("命令").subcommand_help_heading("命令");
    let (usage, template) = (usage(&mut command), template(&command));
    command.override_usage(usage).help_template(template)
}

/// Looks up the text of an item of a command.
type Lookup<'a> = dyn FnMut(&str, &str) -> Option<&'static str> + 'a;

/// The path of the command that a help entry explains. Below each
/// `help`, clap repeats the commands: `plan help list` is about `plan list`.
fn about_path(path: &str) -> String {
    if path.ends_with("help") {
        return "help".to_owned();
    }
    path.split(' ').filter(|name| *name != "help").collect::<Vec<_>>().join(" ")
}

/// Translates an argument. clap writes `[default: ..]` and `[possible values: ..]` in English, so
/// they are hidden and written here.
fn argument(arg: Arg, path: &str, lookup: &mut Lookup<'_>) -> Arg {
    let id = arg.get_id().to_string();
    let heading = if arg.is_positional() { "参数" } else { "选项" };
    let arg = arg.help_heading(heading);
    let Some(help) = lookup(path, &id) else { return arg };
    let (mut short, mut long) = (help.to_owned(), help.to_owned());
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        if !values.is_empty() {
            let names: Vec<&str> = values.iter().map(|value| value.get_name()).collect();
            short.push_str(&format!(" [可选值：{}]", names.join("、")));
            long.push_str("\n\n可选值：");
            let width = names.iter().map(|name| name.len()).max().unwrap_or(0);
            for name in names {
                let meaning = lookup(path, &format!("{id}={name}")).unwrap_or_default();
                long.push_str(&format!("\n- {name:width$}  {meaning}"));
            }
        }
        let defaults: Vec<_> =
            arg.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
        if !defaults.is_empty() {
            let defaults = format!("[默认：{}]", defaults.join(" "));
            short.push_str(&format!(" {defaults}"));
            long.push_str(&format!("\n\n{defaults}"));
        }
    }
    arg.hide_possible_values(true).hide_default_value(true).help(short).long_help(long)
}

/// The usage with Chinese placeholders, without its heading.
fn usage(command: &mut Command) -> String {
    let usage = command.render_usage().to_string();
    usage.trim_start_matches("Usage:").trim_start().replace("[OPTIONS]", "[选项]")
}

/// clap's own layout, with a Chinese heading for the usage.
fn template(command: &Command) -> String {
    let style = command.get_styles().get_header();
    let usage = format!("{style}用法：{style:#}{{usage}}");
    format!("{{about-with-newline}}\n{usage}\n\n{{all-args}}{{after-help}}")
}
