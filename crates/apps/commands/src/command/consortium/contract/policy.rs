//! Reads a contract's Cedar policy, and reports errors with line and column.

use medveil_ledger::Named as _;
use medveil_ledger::policy::{Policies, PolicyError, PolicyRefusal};
use medveil_ledger::terms::Terms;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;

use super::terms::{TermsArgs, policy_source, read_text};

/// Terms and policy in one file. `--dry-run` prints this format, and `--terms` reads it.
#[derive(Serialize)]
pub(super) struct Written<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<&'a str>,
    #[serde(flatten)]
    pub terms: &'a Terms,
}

/// The text of the policies, if there are any. It comes from `--policy`, or else from the file of
/// terms.
///
/// # Errors
/// A file cannot be read.
pub(super) fn text(args: &TermsArgs) -> Result<Option<String>, Failure> {
    match (&args.policy, &args.terms) {
        (Some(file), _) => read_text(file).map(Some),
        (None, Some(file)) => policy_source(file)?.text(file),
        (None, None) => Ok(None),
    }
}

/// Refuses a text that the ledger would refuse, and shows the faulty line.
///
/// # Errors
/// [`Failure::Refused`].
pub(super) fn check(text: &str, console: &Console) -> Result<(), Failure> {
    let Err(fault) = Policies::compile(text) else { return Ok(()) };
    let refusal = PolicyRefusal::from(fault.clone());
    let (name, chinese) = (refusal.name(), refusal.chinese());
    let place = fault.position().map(|at| format!("第 {} 行第 {} 列：", at.line, at.column));
    let place = place.unwrap_or_default();
    let mut told = console.say(
        format!("the ledger would refuse the policy: {fault} ({name})"),
        format!("账本将拒绝该策略：{place}{chinese}（{name}：{fault}）"),
    );
    told.push_str(&shown(text, &fault));
    Err(Failure::Refused(told))
}

/// The faulty line, with a mark under the fault.
fn shown(text: &str, fault: &PolicyError) -> String {
    let Some(at) = fault.position() else { return String::new() };
    let line =
        text.split('\n').nth(at.line as usize - 1).unwrap_or_default().trim_end_matches('\r');
    // Invisible characters are refused, and must not reach the terminal.
    let line: String =
        line.chars().map(|c| if c.is_control() && c != '\t' { '\u{fffd}' } else { c }).collect();
    let before = line.chars().take(at.column as usize - 1);
    // The indentation has the width of the text above it. A tab stays a tab, and a Chinese
    // character takes two columns.
    let indent: String = before
        .map(|c| match c {
            '\t' => "\t",
            c if c < '\u{1100}' => " ",
            _ => "  ",
        })
        .collect();
    format!("\n  {line}\n  {indent}^")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_shown_under_its_place() {
        let text = "forbid (principal, action, resource) // 数据\n\twhen { context.ethik };";
        let fault = Policies::compile(text).unwrap_err();
        assert_eq!(shown(text, &fault), "\n  \twhen { context.ethik };\n  \t       ^");
        let text = "/* 数据";
        assert_eq!(shown(text, &Policies::compile(text).unwrap_err()), "\n  /* 数据\n     ^");
        let text = "// \u{1b}[1A\u{7}";
        assert_eq!(
            shown(text, &Policies::compile(text).unwrap_err()),
            "\n  // \u{fffd}[1A\u{fffd}\n     ^"
        );
    }
}
