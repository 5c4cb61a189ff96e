//! Hospitals, streets and towns.

use medveil_identifiers::kind::Kind;

use super::{At, Context};
use crate::Finding;
use crate::terms::{
    ANY_NAME, DRUG, EVERYDAY, FACILITY, FUNCTION, MEDICAL, NUMBER, PLACE, ROLE, SERVICE, STREET,
    TITLE,
};
use crate::token::Sort;

const STATES: &str = "AL AK AZ AR CA CO CT DE DC FL GA HI ID IL IN IA KS KY LA ME MD MA MI MN MS \
                      MO MT NE NV NH NJ NM NY NC ND OH OK OR PA PR RI SC SD TN TX UT VT VA WA \
                      WV WI WY";
const SAINTS: [&str; 4] = ["st", "mt", "saint", "mount"];

impl Context<'_> {
    /// `Mercy General Hospital` or `St. Anne's`, but not `Brief Hospital Course` or `Pain Clinic`.
    pub(super) fn organisation(&self, at: At) -> Option<Finding> {
        if !self.is_place_part(at) {
            return None;
        }
        let end = self.place_end(at + 1);
        let is_led = self.is(
            at - 1 - At::from(self.is(at - 1, &["the", "our"])),
            &["at", "@", "to", "from", "in"],
        );
        let is_saint =
            self.is(at, &SAINTS) && !self.is_upper(at) && end > at + 1 && !self.is(end, &["wort"]);
        if is_saint && !self.names_thing(at..end) {
            return self.finding(Kind::Institution, at..end);
        }
        let is_facility = |last: &At| {
            self.has(*last, FACILITY) && (*last < end || self.is(*last, &["hospital", "clinic"]))
        };
        let Some(last) = (at + 1..=end).rev().find(is_facility) else {
            // The initials of a university or a medical centre.
            let word = self.word(at);
            let is_initials = self.is_upper(at)
                && word.len() == 4
                && (word.starts_with('U') || word.ends_with("MC"))
                && !self.has(at, EVERYDAY);
            let is_employer = self.is(at - 1, &["at", "for", "by"])
                && self.is(at - 2, &["works", "worked", "employed"])
                && !self.is_upper(at - 1);
            if is_led && is_initials || is_employer {
                return self.finding(Kind::Institution, at..if is_employer { end } else { at + 1 });
            }
            let is_town = is_led
                && (at..end).all(|at| self.has(at, PLACE))
                && (end > at + 1
                    || !(self.has(at, EVERYDAY)
                        || self.is(at - 1, &["the"]) && self.has(at, ANY_NAME)))
                && !self.names_thing(at..end);
            return self.finding(Kind::Geography, at..end).filter(|_| is_town);
        };
        let is_building = self.is(
            last,
            &[
                "hospital",
                "hosp",
                "clinic",
                "center",
                "centre",
                "ctr",
                "infirmary",
                "inc",
                "llc",
                "ltd",
            ],
        );
        let is_own = |at: At| {
            self.is_capitalised(at)
                && (!self.has(at, SERVICE | MEDICAL | FACILITY)
                    || self.is(at, &["memorial", "general", "county", "university"]))
        };
        let is_named = (self.is_proper(at) || self.has(at, PLACE)) && !self.has(at, SERVICE)
            || last < end
                && is_building
                && self.is(last - 1, &["medical", "med"])
                && last > at + 1
                && !self.has(at, SERVICE)
            || last == end - 1
                && is_building
                && !self.is(last, &["clinic", "center", "centre"])
                && !self.has(at, SERVICE)
            || last < end && is_led && (at..last).any(is_own)
            || last == end - 1 && is_building && is_own(at) && self.sort(at - 1) == Sort::Line;
        self.finding(Kind::Institution, at..last + 1).filter(|_| is_named && self.word(end) != ":")
    }

    /// `12 Elm Street`, `Apt. 4`, `Dayton, OH 45402`.
    pub(super) fn address(&self, at: At) -> Option<Finding> {
        if self.digits(at) > 0 && self.gap(at + 1) == " " && self.is_place_part(at + 1) {
            let end = self.place_end(at + 2);
            let is_street = end > at + 2
                && self.has(end - 1, STREET)
                && self.word(end - 1) != "CT"
                && !self.is_unit(at + 1);
            let door = self.skip(self.skip(end, &["."]), &["#"]);
            let has_door = self.is(end - 1, &["apt", "suite", "box"]) && self.digits(door) > 0;
            return self
                .finding(Kind::Address, at..if has_door { door + 1 } else { end })
                .filter(|_| is_street);
        }
        let end = self.is_place_part(at).then(|| self.place_end(at + 1))?;
        let state = if self.word(end) == "," { end + 1 } else { end - 1 };
        let has_zip = self.digits(state + 1) == 5
            && state > at
            && (self.is_state(state) || self.has(state, PLACE));
        self.finding(Kind::Address, at..state + 2).filter(|_| has_zip && self.word(end - 1) != "ID")
    }

    /// The street, building and room around a house number: `人民路12号3幢602室`.
    pub(super) fn chinese_address(&self, at: At) -> Option<Finding> {
        if self.first(at + 1) != '号' || self.digits(at) == 0 {
            return None;
        }
        let is_avenue = self.before(at).ends_with("大道") || self.before(at).ends_with("大街");
        let ending = if self.word(at - 1) == "组" { at - 3 } else { at - 1 };
        if !is_avenue && !self.is(ending, &["路", "街", "巷", "弄", "村"]) {
            return None;
        }
        let name = ending - 2 - At::from(is_avenue)..ending;
        let start = name.rev().take_while(|at| self.sort(*at) == Sort::Han).last()?;
        let rest =
            (at + 1..at + 16).take_while(|at| matches!(self.sort(*at), Sort::Han | Sort::Digits));
        let door = rest
            .filter(|at| self.digits(at - 1) > 0 && self.is(*at, &["幢", "栋", "楼", "室"]))
            .last();
        self.finding(Kind::Address, start..door.unwrap_or(at + 1) + 1)
    }

    /// Extends places and organisations over all their words, and over the town and state after
    /// them.
    pub(crate) fn complete_places(&self, found: &mut [Finding]) {
        for finding in found {
            if !matches!(finding.kind, Kind::Geography | Kind::Institution | Kind::Address) {
                continue;
            }
            let mut end = self.span(finding).end;
            if self.sort(end - 1) != Sort::Word {
                continue;
            }
            if !self.is_upper(end - 1) || !self.is_upper(end) {
                end = self.place_end(end);
            }
            end = self.skip(end, &["hospital", "clinic"]);
            for _ in 0..2 {
                let is_town = self.has(end + 1, PLACE) && self.is_capitalised(end + 1);
                if self.is(end, &[",", "in", "of"])
                    && (is_town || self.is_state(end + 1) && !self.has(end + 1, NUMBER))
                {
                    end = self.place_end(end + 2);
                }
            }
            finding.end = self.before(end).len();
        }
    }

    fn is_state(&self, at: At) -> bool {
        self.word(at).len() == 2 && STATES.contains(self.word(at))
    }

    fn is_place_part(&self, at: At) -> bool {
        self.is_capitalised(at)
            && !self.has(at, FUNCTION | TITLE | ROLE | NUMBER)
            && (!self.has(at, DRUG) || self.has(at, PLACE) || self.is_proper(at))
    }

    /// The end of a run of capitalised words that so far ends before a token.
    fn place_end(&self, mut end: At) -> At {
        for _ in 0..6 {
            if self.is(end, &["'", "’"]) && self.is(end + 1, &["s"]) {
                end += 2;
            }
            let is_link = self.word(end) == "&"
                || self.word(end) == "-" && self.is_joined(end)
                || self.word(end) == "."
                    && (self.is(end - 1, &SAINTS) && !self.is_capitalised(end - 2)
                        || self.is(end - 1, &["med", "gen"]));
            let next = end + At::from(is_link);
            if !self.is_place_part(next)
                || !matches!(self.gap(next), "" | " ")
                || self.word(next + 1) == ":" && !self.has(next, FACILITY)
            {
                break;
            }
            end = next + 1;
        }
        end
    }
}
