//! Checks that every item has a text, and every text an item.

use std::collections::{BTreeMap, BTreeSet};

use clap::error::ErrorKind;
use clap::{Command, CommandFactory as _, FromArgMatches as _};
use medveil_steward::parser::chinese_help::{in_chinese, translate};
use medveil_steward::program::Program;

use super::CHINESE;
use crate::command_line::Cli;

/// The help of a command, as clap prints it.
fn rendered(command: &mut Command, long: bool) -> String {
    if long { command.render_long_help().to_string() } else { command.render_help().to_string() }
}

fn every_help(command: &mut Command, texts: &mut Vec<String>) {
    texts.extend([rendered(command, false), rendered(command, true)]);
    command.get_subcommands_mut().for_each(|sub| every_help(sub, texts));
}

#[test]
fn every_command_argument_and_value_has_a_chinese_help() {
    fn check<P: Program>() {
        let mut missing = Vec::new();
        let mut command = P::command();
        command.build();
        translate(command, "", &mut |path, item| {
            let found = P::CHINESE_HELP.text(path, item);
            if found.is_none() {
                missing.push(format!("{path}: {item}"));
            }
            found
        });
        assert!(missing.is_empty(), "no Chinese help for {missing:#?}");
    }

    check::<Cli>();
    check::<medveil_steward::command_line::Cli>();
}

#[test]
fn no_chinese_help_is_stale_or_given_twice() {
    let mut used = BTreeSet::new();
    let mut command = Cli::command();
    command.build();
    translate(command, "", &mut |path, item| {
        let (command, text) = CHINESE.find(path, item)?;
        used.insert((command, item.to_owned()));
        Some(text)
    });
    let given: Vec<_> = CHINESE
        .texts()
        .flat_map(|(path, items)| items.iter().map(|(item, _)| (*path, (*item).to_owned())))
        .collect();
    for entry in &given {
        assert!(used.contains(entry), "nothing shows {entry:?}");
    }
    assert_eq!(given.len(), used.len(), "an entry is given twice");
}

#[test]
fn a_shared_chinese_help_stands_for_one_english_help() {
    fn collect(command: &Command, path: &str, english: &mut BTreeMap<String, BTreeSet<String>>) {
        for arg in command.get_arguments().filter(|arg| arg.get_id() != "help") {
            let id = arg.get_id().as_str();
            let own = CHINESE.texts().any(|(command, items)| {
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
    every_help(&mut in_chinese::<Cli>(), &mut texts);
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
        "medveil", "verify", "r.json", "--raw", "a", "b", "--key", "k", "--lang", "zh", "--memory",
        "1GB",
    ];
    let parse = |command: Command| {
        Cli::from_arg_matches(&command.try_get_matches_from(line).unwrap()).unwrap()
    };
    assert_eq!(format!("{:?}", parse(in_chinese::<Cli>())), format!("{:?}", parse(Cli::command())));
    in_chinese::<Cli>().debug_assert();
}

#[test]
fn help_of_a_command_is_asked_for_in_three_ways() {
    for line in
        [["medveil", "help", "deid"], ["medveil", "deid", "-h"], ["medveil", "deid", "--help"]]
    {
        let help = in_chinese::<Cli>().try_get_matches_from(line).unwrap_err();
        assert_eq!(help.kind(), ErrorKind::DisplayHelp);
        let help = help.to_string();
        assert!(
            help.contains("按方案对文件或文件夹去标识化")
                && help.contains("用法：medveil deid [选项]"),
            "{help}"
        );
        assert!(
            help.contains("密钥文件 [默认：临时密钥，用后即弃]") && help.contains("[默认：auto]"),
            "{help}"
        );
    }
}
