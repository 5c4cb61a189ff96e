//! Inserts the Chinese texts of [`crate::help`] into the description of the command line.
//!
//! This happens before parsing, since clap answers `--help` while it parses.

use clap::{Arg, Command};

use crate::help::text;

/// The command with Chinese help.
pub(super) fn in_chinese(mut command: Command) -> Command {
    // Building first adds the items that clap generates: `-h`, `-V`, the command
    // `help`, and `--lang` in every command.
    command.build();
    translate(command, "", &mut text)
}

/// Inserts the texts into a command and its subcommands. An item without a text keeps its English.
fn translate(command: Command, path: &str, lookup: &mut Lookup<'_>) -> Command {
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

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use clap::error::ErrorKind;
    use clap::{CommandFactory, FromArgMatches};

    use super::*;
    use crate::command_line::Cli;
    use crate::help::{find, texts};

    /// The help of a command, as clap prints it.
    fn rendered(command: &mut Command, long: bool) -> String {
        if long {
            command.render_long_help().to_string()
        } else {
            command.render_help().to_string()
        }
    }

    fn every_help(command: &mut Command, texts: &mut Vec<String>) {
        texts.extend([rendered(command, false), rendered(command, true)]);
        command.get_subcommands_mut().for_each(|sub| every_help(sub, texts));
    }

    #[test]
    fn every_command_argument_and_value_has_a_chinese_help() {
        let mut missing = Vec::new();
        let mut command = Cli::command();
        command.build();
        translate(command, "", &mut |path, item| {
            let found = text(path, item);
            if found.is_none() {
                missing.push(format!("{path}: {item}"));
            }
            found
        });
        assert!(missing.is_empty(), "no Chinese help for {missing:#?}");
    }

    #[test]
    fn no_chinese_help_is_stale_or_given_twice() {
        let mut used = BTreeSet::new();
        let mut command = Cli::command();
        command.build();
        translate(command, "", &mut |path, item| {
            let (command, text) = find(path, item)?;
            used.insert((command, item.to_owned()));
            Some(text)
        });
        let given: Vec<_> = texts()
            .flat_map(|(path, items)| items.iter().map(|(item, _)| (*path, (*item).to_owned())))
            .collect();
        for entry in &given {
            assert!(used.contains(entry), "nothing shows {entry:?}");
        }
        assert_eq!(given.len(), used.len(), "an entry is given twice");
    }

    #[test]
    fn a_shared_chinese_help_stands_for_one_english_help() {
        fn collect(
            command: &Command,
            path: &str,
            english: &mut BTreeMap<String, BTreeSet<String>>,
        ) {
            for arg in command.get_arguments().filter(|arg| arg.get_id() != "help") {
                let id = arg.get_id().as_str();
                let own = texts().any(|(command, items)| {
                    *command == path && items.iter().any(|(item, _)| *item == id)
                });
                if !own {
                    let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
                    english.entry(id.to_owned()).or_default().insert(help);
                }
            }
            for sub in command.get_subcommands() {
                collect(sub, format!("{path} {}", sub.get_name()).trim_start(), english);
            }
        }
        let mut english = BTreeMap::new();
        collect(&Cli::command(), "", &mut english);
        english.retain(|_, texts| texts.len() > 1);
        assert!(english.is_empty(), "different English helps share a Chinese one: {english:#?}");
    }

    #[test]
    fn chinese_help_has_no_english_headings() {
        let mut texts = Vec::new();
        every_help(&mut in_chinese(Cli::command()), &mut texts);
        assert!(texts.len() > 30);
        for text in texts {
            assert!(text.contains("用法："), "{text}");
            for english in [
                "Usage",
                "Commands:",
                "Arguments:",
                "Options:",
                "OPTIONS",
                "Print",
                "ossible values",
                "[default",
            ] {
                assert!(!text.contains(english), "`{english}` in\n{text}");
            }
        }
    }

    #[test]
    fn chinese_help_changes_nothing_but_the_help() {
        let line = [
            "medveil", "verify", "r.json", "--raw", "a", "b", "--key", "k", "--lang", "zh",
            "--memory", "1GB",
        ];
        let parse = |command: Command| {
            Cli::from_arg_matches(&command.try_get_matches_from(line).unwrap()).unwrap()
        };
        assert_eq!(
            format!("{:?}", parse(in_chinese(Cli::command()))),
            format!("{:?}", parse(Cli::command()))
        );
        in_chinese(Cli::command()).debug_assert();
    }

    #[test]
    fn help_of_a_command_is_asked_for_in_three_ways() {
        for line in
            [["medveil", "help", "deid"], ["medveil", "deid", "-h"], ["medveil", "deid", "--help"]]
        {
            let help = in_chinese(Cli::command()).try_get_matches_from(line).unwrap_err();
            assert_eq!(help.kind(), ErrorKind::DisplayHelp);
            let help = help.to_string();
            assert!(
                help.contains("按方案对文件或文件夹去标识化")
                    && help.contains("用法：medveil deid [选项]"),
                "{help}"
            );
            assert!(
                help.contains("密钥文件 [默认：临时密钥，用后即弃]")
                    && help.contains("[默认：128MB]"),
                "{help}"
            );
        }
    }
}
