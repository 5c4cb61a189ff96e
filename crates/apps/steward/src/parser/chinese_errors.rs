//! Usage errors in Chinese.

use std::error::Error;
use std::num::ParseIntError;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use medveil_deid_core::assess::RecipientError;
use medveil_deid_core::detect::Language;
use medveil_deid_core::utility::WorkloadError;
use medveil_errors::{Coded, Message, phrase};
use medveil_run::UnknownFormat;
use medveil_table::UnknownTimeZone;

/// The fault of the command line in Chinese. `None` for results that are no errors, such as
/// `--help`.
pub(super) fn explain(error: &clap::Error) -> Option<String> {
    let say = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => format!("`{text}`"),
        Some(ContextValue::Strings(texts)) => {
            texts.iter().map(|text| format!("`{text}`")).collect::<Vec<_>>().join("、")
        }
        _ => String::new(),
    };
    let (arg, value) = (say(ContextKind::InvalidArg), say(ContextKind::InvalidValue));
    let mut problem = match error.kind() {
        ErrorKind::UnknownArgument => format!("没有 {arg} 这个参数"),
        ErrorKind::InvalidSubcommand => {
            format!("没有 {} 这个命令", say(ContextKind::InvalidSubcommand))
        }
        ErrorKind::MissingSubcommand => {
            format!("缺少命令，可用的有：{}", say(ContextKind::ValidSubcommand))
        }
        ErrorKind::MissingRequiredArgument => format!("缺少必需的参数：{arg}"),
        ErrorKind::ArgumentConflict if say(ContextKind::PriorArg) == arg => {
            format!("{arg} 只能给出一次")
        }
        ErrorKind::ArgumentConflict => format!("{arg} 不能与 {} 同用", say(ContextKind::PriorArg)),
        ErrorKind::InvalidValue if value.len() <= "``".len() => format!("{arg} 缺少值"),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => format!("{arg} 的值 {value} 无效"),
        ErrorKind::TooManyValues => format!("{arg} 多出一个值 {value}"),
        ErrorKind::TooFewValues | ErrorKind::WrongNumberOfValues => format!("{arg} 的值的个数不对"),
        ErrorKind::InvalidUtf8 => "命令行中有无效的 UTF-8".to_owned(),
        _ => return None,
    };
    if let Some(source) = error.source() {
        problem.push_str(&format!("：{}", cause(source).in_language(Language::Zh)));
    }
    if error.get(ContextKind::ValidValue).is_some() {
        problem.push_str(&format!("，可选值：{}", say(ContextKind::ValidValue)));
    }
    for kind in
        [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand, ContextKind::SuggestedValue]
    {
        if error.get(kind).is_some() {
            problem.push_str(&format!("；是否想用 {}？", say(kind)));
        }
    }
    let usage = match error.get(ContextKind::Usage) {
        Some(ContextValue::StyledStr(usage)) => {
            format!("用法：{}\n\n", usage.to_string().trim_start_matches("Usage:").trim())
        }
        _ => String::new(),
    };
    Some(format!("错误：{problem}\n\n{usage}详见 `--help`。"))
}

/// The error of a value parser, whose type clap has erased.
fn cause(error: &(dyn Error + 'static)) -> Message {
    if error.is::<ParseIntError>() {
        return phrase!("expected an integer in range", "应为有效范围内的整数");
    }
    error
        .downcast_ref::<Message>()
        .cloned()
        .or_else(|| error.downcast_ref().map(UnknownFormat::to_message))
        .or_else(|| error.downcast_ref().map(RecipientError::to_message))
        .or_else(|| error.downcast_ref().map(WorkloadError::to_message))
        .or_else(|| error.downcast_ref().map(UnknownTimeZone::to_message))
        .unwrap_or_else(|| Message::verbatim(error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_line::Cli;
    use crate::parser::chinese_help::in_chinese;

    #[test]
    fn wrong_usage_is_explained_in_chinese() {
        let explained = |line: &str| {
            let error = in_chinese::<Cli>().try_get_matches_from(line.split(' ')).unwrap_err();
            explain(&error)
        };
        for (line, problem) in [
            ("medveil deidd", "没有 `deidd` 这个命令；是否想用 `deid`"),
            ("medveil scan x --fulll", "没有 `--fulll` 这个参数；是否想用 `--full`"),
            ("medveil synth --patients 1 --out y", "缺少必需的参数：`--seed <SEED>`"),
            ("medveil scan x --full --full", "`--full` 只能给出一次"),
            (
                "medveil scan x --date-order year",
                "的值 `year` 无效，可选值：`day-first`、`month-first`、`year-first`",
            ),
            ("medveil scan x --memory many", "的值 `many` 无效：大小须为"),
            ("medveil scan x --memory", "`--memory <SIZE>` 缺少值"),
            ("medveil scan x --time-zone Mars", "未知时区"),
            ("medveil --lang zh", "缺少命令，可用的有：`scan`、"),
        ] {
            let explained = explained(line).unwrap();
            assert!(
                explained.starts_with("错误：") && explained.contains(problem),
                "{line}: {explained}"
            );
            assert!(
                !explained.contains("Usage") && explained.ends_with("详见 `--help`。"),
                "{explained}"
            );
        }
        assert_eq!(explained("medveil deid --help"), None);
        assert_eq!(explained("medveil --version"), None);
    }
}
