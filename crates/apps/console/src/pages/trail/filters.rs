//! The filters of the audit log. They are in the address of the page, so that a link shows a
//! colleague the same list.

use chrono::{Days, Local, NaiveDate, TimeZone as _, Utc};
use maud::{Html, html};
use medveil_ledger::{
    event::KINDS,
    vocabulary::{DataClass, Disease, Purpose},
};

use crate::{
    names::Names,
    visit::{Look, Visit, part},
    words,
};

/// Every filter, in the order in which links have them.
const NAMES: [&str; 10] = [
    "kind",
    "purpose",
    "data",
    "disease",
    "organisation",
    "account",
    "about",
    "from",
    "to",
    "zone",
];

/// Those that only requests for data have. The lists of the node do not know them.
const OF_REQUESTS: [&str; 3] = ["purpose", "data", "disease"];

/// Chosen filters, by name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Filters(Vec<(&'static str, String)>);

impl Filters {
    pub(super) fn read(visit: &Visit) -> Self {
        Self::new(|name| visit.parameter(name))
    }

    pub(super) fn new<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Self {
        let chosen = NAMES.into_iter().filter_map(|name| Some((name, value(name)?.to_owned())));
        let mut chosen: Vec<(&'static str, String)> = chosen.collect();
        if chosen.iter().any(|(name, _)| OF_REQUESTS.contains(name)) {
            chosen.retain(|(name, _)| !matches!(*name, "kind" | "account" | "about"));
        }
        if !chosen.iter().any(|(name, _)| matches!(*name, "from" | "to")) {
            chosen.retain(|(name, _)| *name != "zone");
        }
        Self(chosen)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str())
    }

    /// Whether only requests for data are in the list.
    pub(super) fn is_of_requests(&self) -> bool {
        OF_REQUESTS.iter().any(|name| self.get(name).is_some())
    }

    /// Whether the list leaves out what nodes do by themselves. Whoever chooses a kind of event, an
    /// account or an object sees all of it.
    pub(super) fn leave_out_routine(&self) -> bool {
        let has = |name: &&str| self.get(name).is_some();
        !self.is_of_requests() && !["kind", "account", "about"].iter().any(has)
    }

    /// These filters with another value for one of them; without it, if the value is `None`.
    fn with(&self, name: &str, value: Option<&str>) -> Self {
        Self::new(|known| if known == name { value } else { self.get(known) })
    }

    /// The parameters of a page with these filters: `kind=..&from=..&`.
    pub(super) fn parameters(&self) -> String {
        self.0.iter().map(|(name, value)| format!("{name}={}&", part(value))).collect()
    }

    /// The address of a page with these filters.
    pub(super) fn address(&self, path: &str) -> String {
        let parameters = self.parameters();
        match parameters.strip_suffix('&') {
            Some(parameters) => format!("{path}?{parameters}"),
            None => path.to_owned(),
        }
    }

    /// The parameters of the API, without those of requests: a day becomes the moment when it
    /// begins, or ends.
    pub(super) fn query(&self) -> String {
        let zone = self.get("zone").and_then(|minutes| minutes.parse().ok());
        let pair = |(name, value): &(&'static str, String)| {
            let value = match *name {
                name if name == "zone" || OF_REQUESTS.contains(&name) => return None,
                "from" => moment(value, 0, zone),
                "to" => moment(value, 1, zone),
                _ => value.clone(),
            };
            Some(format!("{name}={}&", part(&value)))
        };
        self.0.iter().filter_map(pair).collect()
    }

    /// The filters of live events; `None` if what is chosen cannot be followed live.
    pub(super) fn live(&self) -> Option<String> {
        let has = |name: &&str| self.get(name).is_some();
        let is_live = !self.is_of_requests() && !["about", "from", "to"].iter().any(has);
        is_live.then(|| self.parameters())
    }

    /// The form in which filters are chosen.
    pub(super) fn form(&self, look: &Look, names: &Names) -> Html {
        let chosen = |name: &str| self.get(name).unwrap_or_default();
        html! {
            form .filters action="/trail" {
                label {
                    (look.say("Event", "操作类型"))
                    select name="kind" {
                        option value="" { (look.say("All", "全部")) }
                        @for kind in KINDS {
                            option value=(kind.name) selected[chosen("kind") == kind.name] {
                                (look.text(&kind.doc))
                            }
                        }
                    }
                }
                label {
                    (look.say("Organisation", "机构"))
                    select name="organisation" {
                        option value="" { (look.say("All", "全部")) }
                        @for (id, name) in names.all() {
                            option value=(id) selected[chosen("organisation") == id] { (name) }
                        }
                    }
                }
                label {
                    (look.say(
                        "From",
                        "开始日期"
                    )) input type="date" name="from" value=(chosen("from"));
                }
                label { (look.say(
                    "To",
                    "结束日期"
                )) input type="date" name="to" value=(chosen("to")); }
                label {
                    (look.say("Purpose", "申请用途"))
                    select name="purpose" {
                        option value="" { (look.say("Any purpose", "不限")) }
                        @for purpose in Purpose::ALL {
                            option value=(purpose) selected[chosen("purpose") == purpose.name()] {
                                (words::purpose(look, purpose.name()))
                            }
                        }
                    }
                }
                label {
                    (look.say("Data category", "数据类别"))
                    select name="data" {
                        option value="" { (look.say("Any data", "不限")) }
                        @for class in DataClass::ALL {
                            option value=(class) selected[chosen("data") == class.name()] {
                                (words::class(look, class.name()))
                            }
                        }
                    }
                }
                label {
                    (look.say("Disease", "疾病类别"))
                    select name="disease" {
                        option value="" { (look.say("Any disease", "不限")) }
                        @for disease in Disease::ALL {
                            option value=(disease) selected[chosen("disease") == disease.name()] {
                                (words::disease(look, disease.name()))
                            }
                        }
                    }
                }
                input type="hidden" name="zone" data-zone-offset;
                @for name in ["account", "about"] {
                    @if let Some(value) = self.get(name) {
                        input type="hidden" name=(name) value=(value);
                    }
                }
                button { (look.say("Filter", "筛选")) }
            }
        }
    }

    /// Links to common periods, and to the list without each of the chosen filters.
    pub(super) fn links(&self, look: &Look, names: &Names) -> Html {
        let today = Local::now().date_naive();
        let since =
            |days: u64| today.checked_sub_days(Days::new(days)).unwrap_or(today).to_string();
        let periods = [
            (since(6), look.say("Last 7 days", "最近 7 天")),
            (since(29), look.say("Last 30 days", "最近 30 天")),
            (since(364), look.say("Last year", "最近一年")),
        ];
        html! {
            p .links {
                @for (from, name) in &periods {
                    a
                        href=(
                            self.with("from", Some(from.as_str())).with("to", None)
                                .address("/trail")
                        )
                        aria-current=[
                            (self.get("from") == Some(from.as_str())).then_some("true")
                        ] { (name) }
                }
            }
            @if !self.0.is_empty() {
                p .links {
                    (look.say("Filters:", "已选："))
                    @for (name, value) in self.0.iter().filter(|(name, _)| *name != "zone") {
                        a href=(self.with(name, None).address("/trail"))
                            title=(look.say("Remove this filter", "移除此筛选条件")) {
                            (label(look, names, name, value)) " ×"
                        }
                    }
                }
            }
        }
    }
}

/// A chosen filter, for people.
fn label(look: &Look, names: &Names, name: &str, value: &str) -> Html {
    let object = if name == "account" { format!("account/{value}") } else { value.to_owned() };
    if let Ok(object) = object.parse() {
        return crate::pages::changes::thing(look, object);
    }
    let text = match name {
        "organisation" => names.of(value).to_owned(),
        "kind" => words::event(look, value).to_owned(),
        "purpose" => words::purpose(look, value),
        "data" => words::class(look, value),
        "disease" => words::disease(look, value),
        "from" => format!("{} {value}", look.say("from", "自")),
        "to" => format!("{} {value}", look.say("to", "至")),
        _ => value.chars().take(40).collect(),
    };
    html! { (text) }
}

/// The moment at which a day begins in the browser's zone, or else the node's, as a timestamp.
/// `later` days are added. Anything else than a day is for the API to read.
fn moment(text: &str, later: u64, minutes_east: Option<i16>) -> String {
    let begin = || {
        let day = text.parse::<NaiveDate>().ok()?.checked_add_days(Days::new(later))?;
        let begins = day.and_hms_opt(0, 0, 0)?;
        if let Some(minutes) = minutes_east {
            let ms = begins.and_utc().timestamp_millis() - i64::from(minutes) * 60_000;
            return Some(ms.max(0).to_string());
        }
        // Where the clocks change at midnight, the day begins an hour later.
        let begins = Local.from_local_datetime(&begins).earliest();
        let begins =
            begins.or_else(|| Local.from_local_datetime(&day.and_hms_opt(1, 0, 0)?).earliest());
        Some(begins?.with_timezone(&Utc).timestamp_millis().max(0).to_string())
    };
    begin().unwrap_or_else(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filters(pairs: &[(&str, &'static str)]) -> Filters {
        let pairs = pairs.to_vec();
        Filters::new(move |name| pairs.iter().find(|(known, _)| *known == name).map(|(_, it)| *it))
    }

    #[test]
    fn a_link_has_every_filter() {
        let chosen =
            filters(&[("about", "dataset/ab"), ("organisation", "hospital-1"), ("other", "x")]);
        assert_eq!(chosen.address("/trail"), "/trail?organisation=hospital-1&about=dataset%2Fab");
        let fewer = chosen.with("about", None);
        assert_eq!(fewer.address("/trail"), "/trail?organisation=hospital-1");
        assert_eq!(fewer.with("organisation", None).address("/trail"), "/trail");
    }

    #[test]
    fn the_last_day_is_included() {
        let query = filters(&[("from", "2026-12-24"), ("to", "2026-12-24")]).query();
        let times: Vec<i64> =
            query.split(['=', '&']).filter_map(|text| text.parse().ok()).collect();
        assert!(matches!(times[..], [from, to] if to - from == 86_400_000), "{query}");
        assert_eq!(filters(&[("from", "1970-01-02"), ("zone", "480")]).query(), "from=57600000&");
        assert_eq!(moment("2026-12-24T08:00:00Z", 1, None), "2026-12-24T08:00:00Z");
    }

    #[test]
    fn only_requests_ask_for_data_with_a_purpose() {
        for name in OF_REQUESTS {
            let chosen = filters(&[(name, "x"), ("kind", "freeze.frozen"), ("from", "1")]);
            assert!(chosen.is_of_requests() && chosen.get("kind").is_none(), "{name}");
            assert_eq!((chosen.query().as_str(), chosen.live()), ("from=1&", None));
        }
    }

    #[test]
    fn a_chosen_kind_is_never_left_out() {
        assert!(filters(&[]).leave_out_routine());
        assert!(filters(&[("organisation", "hospital-1")]).leave_out_routine());
        assert!(!filters(&[("kind", "committee.posted")]).leave_out_routine());
    }

    #[test]
    fn only_what_can_be_followed_is_live() {
        assert_eq!(
            filters(&[("kind", "freeze.frozen")]).live().as_deref(),
            Some("kind=freeze.frozen&")
        );
        assert_eq!(filters(&[("about", "dataset/ab")]).live(), None);
    }
}
