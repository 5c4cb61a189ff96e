//! The parameters of reads and searches.

use axum::{
    extract::Query,
    http::{HeaderMap, StatusCode, Uri, header},
};
use chrono::{DateTime, Datelike as _, Days, Months, NaiveDate};
use medveil_ledger::{AccountId, ObjectRef};
use medveil_node::index::{Page, Times};

use crate::{
    problem::Problem,
    query::{AFTER, Cursor, bad},
};

/// The number of resources in a page: the default and the maximum.
const COUNT: (u32, u32) = (50, 500);

/// The parameters of a request. As everywhere in this API, unknown ones are refused.
#[derive(Debug)]
pub(super) struct Search(Vec<(String, String)>);

impl Search {
    /// Reads the query, and checks that the client accepts JSON.
    pub(super) fn read(uri: &Uri, headers: &HeaderMap, allowed: &[&str]) -> Result<Self, Problem> {
        let Query(pairs) = Query::<Vec<(String, String)>>::try_from_uri(uri).map_err(|_| {
            Problem::of("request.malformed").detail("the query is not `name=value&name=value`")
        })?;
        for (index, (name, _)) in pairs.iter().enumerate() {
            if !["_format", "_pretty", AFTER].contains(&name.as_str())
                && !allowed.contains(&name.as_str())
            {
                let there = allowed.join(", ");
                return Err(Problem::of("request.unknown_parameter")
                    .detail(format!("there are: _format, _pretty, {AFTER}, {there}")));
            }
            // A range of dates has two limits.
            if name != "date" && pairs[..index].iter().any(|(other, _)| other == name) {
                return Err(Problem::of("request.repeated_parameter")
                    .detail(format!("`{name}` is given twice")));
            }
        }
        let search = Self(pairs);
        search.check_format(headers)?;
        Ok(search)
    }

    fn check_format(&self, headers: &HeaderMap) -> Result<(), Problem> {
        let is_json = match self.get("_format") {
            // A `+` that was not escaped arrives as a space.
            Some(format) => matches!(
                format.replace(' ', "+").as_str(),
                "json" | "application/json" | "application/fhir+json" | "text/json"
            ),
            None => accepts_json(headers),
        };
        if is_json {
            return Ok(());
        }
        let mut problem = Problem::of("request.media_type").detail("only JSON is supported");
        problem.status = StatusCode::NOT_ACCEPTABLE;
        Err(problem)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether only the number of matches is requested.
    pub(super) fn wants_total(&self) -> bool {
        self.get("_count").is_some_and(|count| count.parse() == Ok(0_u32))
    }

    /// The id in `_id`. Filters beside it are refused: access is granted by them, so they must
    /// never be ignored.
    pub(super) fn id(&self) -> Result<Option<&str>, Problem> {
        let Some(id) = self.get("_id") else { return Ok(None) };
        let has_filter = self.0.iter().any(|(name, _)| !name.starts_with('_') && name != AFTER);
        if has_filter || id.contains(',') {
            return Err(bad("_id", "one id and no other filter"));
        }
        Ok(Some(id))
    }

    /// The requested page.
    pub(super) fn page<T: Cursor>(&self) -> Result<Page<T>, Problem> {
        let limit = match self.get("_count") {
            Some(_) if self.wants_total() => Some(COUNT.1),
            Some(count) => count.parse().ok(),
            None => Some(COUNT.0),
        };
        let limit = limit.ok_or_else(|| bad("_count", "a number"))?.min(COUNT.1);
        let before = match self.get("_cursor") {
            Some(cursor) => Some(
                T::read(cursor).ok_or_else(|| bad("_cursor", "the cursor from a `next` link"))?,
            ),
            None => None,
        };
        Ok(Page { before, limit })
    }

    /// The handle in `patient`.
    pub(super) fn patient(&self) -> Result<Option<AccountId>, Problem> {
        let Some(text) = self.get("patient") else { return Ok(None) };
        let id = text.strip_prefix("Patient/").unwrap_or(text);
        id.parse().map(Some).map_err(|_| bad("patient", "a handle: 64 hexadecimal digits"))
    }

    /// The object in `entity` or `entity:identifier`.
    pub(super) fn entity(&self) -> Result<Option<ObjectRef>, Problem> {
        let object = match (self.get("entity"), self.get("entity:identifier")) {
            (Some(reference), None) => {
                let id = reference.strip_prefix("Consent/").map(|id| format!("consent/{id}"));
                let id = id.ok_or_else(|| bad("entity", "`Consent/ID`"))?;
                id.parse().map_err(|_| bad("entity", "`Consent/ID`"))
            }
            (None, Some(identifier)) => {
                let text = identifier.strip_prefix("urn:medveil:").unwrap_or_default();
                text.replacen('|', "/", 1).parse().map_err(|_| {
                    bad(
                        "entity:identifier",
                        "`urn:medveil:KIND|ID`, such as `urn:medveil:release|HEX`",
                    )
                })
            }
            (Some(_), Some(_)) => return Err(bad("entity", "one entity")),
            (None, None) => return Ok(None),
        };
        object.map(Some)
    }

    /// The times between all given dates.
    pub(super) fn dates(&self) -> Result<Times, Problem> {
        let mut times = Times::default();
        for (_, text) in self.0.iter().filter(|(name, _)| name == "date") {
            let one = date(text).ok_or_else(|| {
                bad("date", "a date or time, with one of eq, ge, gt, le, lt before it")
            })?;
            times.from = times.from.max(one.from);
            times.to = match (times.to, one.to) {
                (Some(a), Some(b)) => Some(a.min(b)),
                (a, b) => a.or(b),
            };
        }
        Ok(times)
    }

    /// The path and query of another page of this search.
    pub(super) fn link(&self, path: &str, cursor: Option<&str>) -> String {
        let mut link = path.to_owned();
        let others = self.0.iter().filter(|(name, _)| name != "_cursor");
        let others = others.map(|(name, value)| (name.as_str(), value.as_str()));
        for (index, (name, value)) in
            others.chain(cursor.map(|cursor| ("_cursor", cursor))).enumerate()
        {
            link.push(if index == 0 { '?' } else { '&' });
            link.push_str(&escaped(name));
            link.push('=');
            link.push_str(&escaped(value));
        }
        link
    }
}

fn accepts_json(headers: &HeaderMap) -> bool {
    let mut accepted = headers
        .get_all(header::ACCEPT)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .filter_map(|one| one.split(';').next())
        .map(|one| one.trim().to_ascii_lowercase())
        .peekable();
    accepted.peek().is_none()
        || accepted.any(|one| one.ends_with("json") || one == "*/*" || one == "application/*")
}

/// The times that a date of FHIR covers: `2026`, `2026-01` and `2026-01-31` are whole periods.
fn date(text: &str) -> Option<Times> {
    let split = text.find(|c: char| c.is_ascii_digit()).filter(|_| text.is_ascii())?;
    let (prefix, text) = text.split_at(split);
    let (from, to) = period(&text.replace(' ', "+"))?;
    Some(match prefix {
        "" | "eq" => Times { from: Some(from), to: Some(to) },
        "ge" => Times { from: Some(from), to: None },
        "gt" => Times { from: Some(to), to: None },
        "lt" => Times { from: None, to: Some(from) },
        "le" => Times { from: None, to: Some(to) },
        _ => return None,
    })
}

/// The beginning and the end of a date, in milliseconds since 1970.
fn period(text: &str) -> Option<(u64, u64)> {
    // The ledger has nothing before 1970.
    let clamped = |millis: i64| u64::try_from(millis).unwrap_or(0);
    if let Some((_, clock)) = text.split_once('T') {
        let zone = if clock.contains(['Z', 'z', '+', '-']) { "" } else { "Z" };
        let text = format!("{text}{zone}");
        let (time, length) = match text.len() {
            // Without seconds: `2026-01-31T08:00Z` or with an offset.
            17 | 22 if text.matches(':').count() - usize::from(!text.ends_with('Z')) == 1 => {
                (format!("{}:00{}", &text[..16], &text[16..]), 60_000)
            }
            _ => (text.clone(), if text.contains('.') { 1 } else { 1000 }),
        };
        let from = DateTime::parse_from_rfc3339(&time).ok()?.timestamp_millis();
        return Some((clamped(from), clamped(from.checked_add(length)?)));
    }
    let (from, to) = match text.len() {
        4 => {
            let first = NaiveDate::from_ymd_opt(text.parse().ok()?, 1, 1)?;
            (first, first.with_year(first.year() + 1)?)
        }
        7 => {
            let first = format!("{text}-01").parse::<NaiveDate>().ok()?;
            (first, first.checked_add_months(Months::new(1))?)
        }
        10 => {
            let day = text.parse::<NaiveDate>().ok()?;
            (day, day.checked_add_days(Days::new(1))?)
        }
        _ => return None,
    };
    let millis =
        |date: NaiveDate| Some(clamped(date.and_hms_opt(0, 0, 0)?.and_utc().timestamp_millis()));
    Some((millis(from)?, millis(to)?))
}

/// A text as a part of a query.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~/:".contains(&byte) {
            escaped.push(char::from(byte));
        } else {
            escaped.push_str(&format!("%{byte:02X}"));
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(query: &str) -> Result<Search, Problem> {
        let uri = format!("/fhir/AuditEvent?{query}").parse().unwrap();
        let allowed = ["patient", "date", "entity", "entity:identifier", "_count", "_cursor"];
        Search::read(&uri, &HeaderMap::new(), &allowed)
    }

    #[test]
    fn a_date_covers_its_whole_period() {
        let day = 86_400_000;
        let new_year = 1_767_225_600_000; // 2026-01-01
        assert_eq!(
            date("2026-01-01"),
            Some(Times { from: Some(new_year), to: Some(new_year + day) })
        );
        assert_eq!(date("ge2026").unwrap().from, Some(new_year));
        assert_eq!(date("gt2026-01").unwrap().from, Some(new_year + 31 * day));
        assert_eq!(date("le2026-01-01").unwrap().to, Some(new_year + day));
        assert_eq!(date("lt2026-01-01T08:00+08:00").unwrap().to, Some(new_year));
        assert_eq!(date("2026-01-01T00:00:00Z").unwrap().to, Some(new_year + 1000));
        for bad in ["", "ne2026", "2026-13", "2026-1", "yesterday", "T", "2026-01-01T"] {
            assert_eq!(date(bad), None, "{bad}");
        }
    }

    #[test]
    fn two_dates_are_a_range() {
        let times = search("date=ge2026&date=lt2027").unwrap().dates().unwrap();
        assert_eq!(times, date("2026").unwrap());
        assert_eq!(search("_count=1&_count=2").unwrap_err().code, "request.repeated_parameter");
    }

    #[test]
    fn other_formats_and_parameters_are_refused() {
        assert_eq!(search("_format=xml").unwrap_err().status, StatusCode::NOT_ACCEPTABLE);
        assert!(search("_format=application/fhir+json").is_ok());
        assert_eq!(search("gender=female").unwrap_err().code, "request.unknown_parameter");
    }

    #[test]
    fn the_link_to_the_next_page_keeps_the_search() {
        let search = search("date=ge2026&_cursor=9-1&_count=2").unwrap();
        assert_eq!(
            search.link("/AuditEvent", Some("7-3")),
            "/AuditEvent?date=ge2026&_count=2&_cursor=7-3"
        );
        assert_eq!(escaped("a b&c|d"), "a%20b%26c%7Cd");
    }
}
