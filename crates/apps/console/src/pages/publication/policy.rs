//! Policy errors, shown at their lines.

use maud::{Html, html};
use medveil_ledger::{
    Named as _,
    policy::{Policies, PolicyRefusal},
};

use crate::visit::Look;

/// The number of lines that are shown before and after a fault.
const AROUND: usize = 2;

/// Why the ledger would refuse a policy. An empty text means no policy.
pub(super) fn fault(look: &Look, text: &str) -> Option<Html> {
    let fault = if text.is_empty() { return None } else { Policies::compile(text).err()? };
    let at = fault.position();
    let line = at.map_or(0, |at| at.line as usize);
    let told = fault.to_string();
    let refusal = PolicyRefusal::from(fault);
    let lines = text.lines().enumerate().map(|(at, text)| (at + 1, text));
    let near = lines.filter(|(at, _)| line > 0 && at.abs_diff(line) <= AROUND);
    Some(html! {
        div .notice role="alert" {
            p {
                strong { (look.say("The policy is invalid. ", "策略有误。")) }
                @if look.is_chinese() { (refusal.chinese()) "：" }
                bdi { (told) }
            }
            @if line > 0 {
                ol .lines start=(line.saturating_sub(AROUND).max(1)) {
                    @for (at, text) in near {
                        li aria-current=[(at == line).then_some("true")] { code { (text) } }
                    }
                }
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::visit::parameters;

    fn look() -> Look {
        let (parts, ()) = axum::http::Request::new(()).into_parts();
        Look::read(&parts, &parameters(&parts.uri))
    }

    #[test]
    fn a_mistake_is_shown_at_its_line() {
        let text = "forbid (principal, action, resource)\nwhen { context.<b> };";
        let page = fault(&look(), text).unwrap().into_string();
        assert!(page.contains("line 2") && page.contains("<li aria-current=\"true\">"), "{page}");
        assert!(page.contains("&lt;b&gt;"), "{page}");
        assert!(fault(&look(), "forbid (principal, action, resource);").is_none());
        assert!(fault(&look(), "").is_none());
    }
}
