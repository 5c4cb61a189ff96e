//! Parts that pages are made of: tables, times, ids, figures, marks.

use std::fmt::Display;

use chrono::{DateTime, SecondsFormat, Utc};
use maud::{Html, html};
use medveil_ledger::{FactValue, Facts};
use medveil_protocol::{List, Record};
pub(crate) use medveil_web::parts::*;

use crate::{
    titles,
    visit::{Look, part},
};

/// The text of a value, or an empty string.
pub(crate) fn text(value: Option<impl Display>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// The time at which a listed record was created.
pub(crate) fn created<R, X>(record: &Record<R, X>) -> Html {
    time(record.created.as_ref().map(|created| created.time_ms))
}

/// The facts of an event or a refusal.
pub(crate) fn recorded(look: &Look, recorded: &Facts) -> Html {
    facts(recorded.iter().map(|(name, value)| match value {
        FactValue::Number(ms) if let Some(stem) = name.strip_suffix("_ms") => {
            let shown = if Facts::is_moment(name) {
                time(*ms)
            } else {
                html! { (span(look, *ms)) }
            };
            (stem.to_owned(), shown)
        }
        FactValue::Number(number) => (name.to_owned(), html! { (number) }),
        text => (name.to_owned(), id(&text.to_string())),
    }))
}

/// A time in milliseconds since 1970, in UTC. `frame.js` converts it to the browser's zone.
pub(crate) fn time(ms: impl Into<Option<u64>>) -> Html {
    let at = ms.into().and_then(|ms| DateTime::<Utc>::from_timestamp_millis(ms.try_into().ok()?));
    html! {
        @match at {
            Some(at) => {
                time datetime=(at.to_rfc3339_opts(SecondsFormat::Millis, true)) data-local="time" {
                    (at.format("%Y-%m-%d %H:%M:%S UTC"))
                }
            }
            None => "–",
        }
    }
}

/// A day, as [`time`] without the clock.
pub(crate) fn day(ms: impl Into<Option<u64>>) -> Html {
    let at = ms.into().and_then(|ms| DateTime::<Utc>::from_timestamp_millis(ms.try_into().ok()?));
    html! {
        @match at {
            Some(at) => {
                time datetime=(at.to_rfc3339_opts(SecondsFormat::Secs, true)) data-local="day" {
                    (at.format("%Y-%m-%d"))
                }
            }
            None => "–",
        }
    }
}

/// A span of time, in its largest unit that gives a whole number or at least two digits.
pub(crate) fn span(look: &Look, ms: u64) -> String {
    let seconds = ms / 1000;
    let units = [
        (86_400, ("day", "days", "天")),
        (3600, ("hour", "hours", "小时")),
        (60, ("minute", "minutes", "分钟")),
    ];
    let fits =
        |unit: u64| seconds >= unit && (seconds.is_multiple_of(unit) || seconds / unit >= 10);
    let found = units.into_iter().find(|(unit, _)| fits(*unit));
    let (unit, (one, many, zh)) = found.unwrap_or((1, ("second", "seconds", "秒")));
    let count = seconds / unit;
    format!("{count} {}", noun(look, count, one, many, zh))
}

/// A number, or a dash.
pub(crate) fn optional_number(value: Option<u64>) -> String {
    value.map_or_else(|| "–".to_owned(), number)
}

/// An id or digest: its first characters, and the whole as a title.
pub(crate) fn id(full: &str) -> Html {
    let is_digest = full.len() == 64 && full.bytes().all(|byte| byte.is_ascii_hexdigit());
    html! {
        @if is_digest { code .id title=(full) { (full[..10]) "…" } } @else { bdi .name { (full) } }
    }
}

/// The path of the page about an object, named as `KIND/ID`; `None` if there is no such page.
pub(crate) fn place(object: &str) -> Option<String> {
    let (kind, id) = object.split_once('/')?;
    let folder = match kind {
        "organisation" => "members",
        "account" => "accounts",
        "patient" => "patients",
        "dataset" => "datasets",
        "consent" => "consents",
        "contract" => "contracts",
        "request" => "requests",
        "release" => "releases",
        "access" => "accesses",
        "challenge" => "challenges",
        "incident" => "incidents",
        "proposal" => "proposals",
        "custody" => "custody",
        "transaction" => "transactions",
        _ => return None,
    };
    Some(format!("/{folder}/{}", part(id)))
}

/// A link to an object, named as `KIND/ID`.
pub(crate) fn object(name: &str) -> Html {
    let (kind, of) = name.split_once('/').unwrap_or(("", name));
    html! {
        @match place(name) {
            Some(place) => a href=(place) { (self::name(kind, &of)) },
            None => { @if kind.is_empty() { (id(of)) } @else { (kind) " " (id(of)) } },
        }
    }
}

/// The title of an object, without a link.
pub(crate) fn name(kind: &str, id: &impl Display) -> Html {
    titles::placeholder(&format!("{kind}/{id}"))
}

/// A link to an object of a kind.
pub(crate) fn link(kind: &str, id: &impl Display) -> Html {
    object(&format!("{kind}/{id}"))
}

/// A [`link`], or a dash.
pub(crate) fn optional_link(kind: &str, id: Option<impl Display>) -> Html {
    id.map_or_else(|| html! { "–" }, |id| link(kind, &id))
}

/// The link to the next part of a list. `query` has the parameters of this part without the cursor.
pub(crate) fn next<T>(look: &Look, list: &List<T>, query: &[(&str, &str)]) -> Html {
    let before: String =
        query.iter().map(|(name, value)| format!("{name}={}&", part(value))).collect();
    html! {
        @if let Some(cursor) = list.next.as_deref() {
            nav .pages aria-label=(look.say("Pages", "分页")) {
                a rel="next" href={ "?" (before) "cursor=" (part(cursor)) } {
                    (look.say("Older", "更早"))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_day_is_no_days() {
        let said = |ms: u64| span(&crate::visit::tests::look(), ms);
        assert_eq!((said(86_400_000), said(172_800_000)), ("1 day".into(), "2 days".into()));
        assert_eq!((said(3_600_000), said(1000)), ("1 hour".into(), "1 second".into()));
    }

    #[test]
    fn text_of_users_stays_text() {
        let page = object("dataset/<script>alert(1)</script>").into_string();
        assert!(!page.contains("<script>"), "{page}");
    }
}
