//! Proves a cleaned text: it is its source with the recorded spans replaced, and it has none of its
//! patient's identifiers.
//!
//! Which pieces are names is a detector's opinion, and is not checked. So a name that the run has
//! missed passes, unless the record or the run's index knows it.

use std::borrow::Cow;

use medveil_decisions::Decision;
use medveil_deid_core::action::{Cell, PlainText, SpanRules, Transform};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::spans::{Pass, Span};
use medveil_deid_core::study::Study;

use crate::proof::Fault;

/// A source value whose action is `clean-text`.
pub(crate) struct Text<'a> {
    pub(crate) action: &'a dyn Transform,
    /// Its value is the source.
    pub(crate) cell: Cell<'a>,
    /// Those about its record.
    pub(crate) decisions: &'a [Decision],
    /// The direct identifiers of the same record.
    pub(crate) own: &'a [(Kind, &'a str)],
    pub(crate) study: &'a Study,
}

impl Text<'_> {
    /// The value that must be released.
    ///
    /// # Errors
    /// A span or its stand-in is not allowed, or the result still has an identifier.
    pub(crate) fn cleaned(&self) -> Result<Cow<'_, str>, Fault> {
        let rules = self.action.span_rules().ok_or(Fault::Span)?;
        let plain = PlainText::read(self.cell.value.0).ok_or(Fault::Span)?;

        // Each pass reads the result of the one before it.
        let findings = self.allowed_spans(rules, Pass::Findings, plain.text())?;
        let found = replaced(plain.text(), findings);
        let stamps = self.allowed_spans(rules, Pass::Stamps, &found)?;
        let stamped = replaced(&found, stamps);
        let residue = self.allowed_spans(rules, Pass::Residue, &stamped)?;
        let result = replaced(&stamped, residue);

        // A surrogate may equal an identifier by chance, so the source must have it outside the
        // spans too.
        let has_own = self.own.iter().any(|(kind, value)| {
            rules.has_identifier(&result, *kind, value)
                && gaps(plain.text(), findings).any(|gap| rules.has_identifier(gap, *kind, value))
        });
        let has_indexed = self.study.extract().is_some()
            && gaps(&stamped, residue).any(|gap| rules.has_indexed_identifier(&self.cell, gap));
        if has_own || has_indexed {
            return Err(Fault::Identifier);
        }

        let is_changed = !(findings.is_empty() && stamps.is_empty() && residue.is_empty());
        let cleaned = is_changed.then(|| result.into_owned());
        Ok(plain.encode(cleaned).map_or(Cow::Borrowed(self.cell.value.0), Cow::Owned))
    }

    /// Whether this version reads other words out of the value's markup than the run did. The
    /// value can then be neither proved nor contradicted.
    pub(crate) fn is_read_differently(&self) -> bool {
        let plain = PlainText::read(self.cell.value.0).filter(PlainText::loses_markup);
        let both = self.action.span_rules().zip(plain);
        both.is_some_and(|(rules, plain)| self.spans(rules, Pass::Markup, plain.text()).is_none())
    }

    fn allowed_spans(
        &self,
        rules: &dyn SpanRules,
        pass: Pass,
        text: &str,
    ) -> Result<&[Span], Fault> {
        let spans = self.spans(rules, pass, text).unwrap_or_default();
        rules.allows(pass, &self.cell, text, spans).then_some(spans).ok_or(Fault::Span)
    }

    /// The spans that were recorded for a pass over a text.
    fn spans(&self, rules: &dyn SpanRules, pass: Pass, text: &str) -> Option<&[Span]> {
        // Most records have no spans, and need no fingerprint.
        let mut fingerprint = None;
        self.decisions.iter().find_map(|decision| {
            let Decision::Cleaned(cleaned) = decision else { return None };
            let own = fingerprint.get_or_insert_with(|| rules.fingerprint(pass, &self.cell, text));
            (cleaned.text == *own).then_some(cleaned.spans.as_slice())
        })
    }
}

/// A text with stand-ins in the place of its spans, which must lie in it.
fn replaced<'a>(text: &'a str, spans: &[Span]) -> Cow<'a, str> {
    if spans.is_empty() {
        return Cow::Borrowed(text);
    }
    let stand_ins = spans.iter().map(|span| span.stand_in.as_str()).chain([""]);
    gaps(text, spans).zip(stand_ins).flat_map(|(gap, stand_in)| [gap, stand_in]).collect()
}

/// The parts of a text before, between and after its spans.
fn gaps<'a>(text: &'a str, spans: &[Span]) -> impl Iterator<Item = &'a str> {
    let starts = std::iter::once(0).chain(spans.iter().map(|span| span.end as usize));
    let ends = spans.iter().map(|span| span.start as usize).chain([text.len()]);
    starts.zip(ends).map(move |(start, end)| &text[start..end])
}

/// Whether a released text is its source with some pieces replaced by tags. This is all that can be
/// shown of a release that has recorded no spans.
pub(crate) fn is_tagged_form(source: &str, released: &str) -> bool {
    if source == released {
        return true;
    }
    let Some((source, released)) = PlainText::read(source).zip(PlainText::read(released)) else {
        return false;
    };
    let (source, parts) = (source.text(), between_tags(released.text()));
    let [first, inner @ .., last] = parts.as_slice() else { return parts == [source] };

    // A tag stands for any piece, so the earliest place of each part leaves most room for the rest.
    let Some(mut rest) = source.strip_prefix(first) else { return false };
    for part in inner {
        let Some((_, after)) = after_first(rest).and_then(|rest| rest.split_once(part)) else {
            return false;
        };
        rest = after;
    }
    after_first(rest).is_some_and(|rest| rest.ends_with(last))
}

/// A text without its first character, which is the least that a tag stands for.
fn after_first(text: &str) -> Option<&str> {
    let mut characters = text.chars();
    characters.next().map(|_| characters.as_str())
}

/// The parts of a text before, between and after its tags.
fn between_tags(text: &str) -> Vec<&str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    for (at, _) in text.match_indices(['[', '9']) {
        if let Some(after) = after_tag(&text[at..]).filter(|_| at >= start) {
            parts.push(&text[start..at]);
            // The line breaks of a piece follow its tag.
            start = text.len() - after.trim_start_matches(['\r', '\n', '\t']).len();
        }
    }
    parts.push(&text[start..]);
    parts
}

/// What follows the tag or the band of ages with which a text begins.
fn after_tag(text: &str) -> Option<&str> {
    /// The Chinese tags that are shorter than the titles of their kinds.
    const SHORT_TAGS: [&str; 5] = ["地址", "日期", "地名", "机构", "编号"];
    /// In bytes.
    const LONGEST_TAG: usize = 64;

    let Some(inner) = text.strip_prefix('[') else { return text.strip_prefix("90+") };
    let end = inner.bytes().take(LONGEST_TAG).position(|byte| byte == b']')?;
    let (name, after) = (&inner[..end], &inner[end + 1..]);
    if is_band(name) {
        return Some(after.strip_prefix('岁').unwrap_or(after));
    }
    let is_kind = Kind::ALL.iter().any(|kind| kind.name() == name || kind.title().zh == name);
    (is_kind || SHORT_TAGS.contains(&name)).then_some(after)
}

/// Whether a text is like `30-39` or `90+`.
fn is_band(text: &str) -> bool {
    let bounds = text.split_once('-').or_else(|| text.strip_suffix('+').map(|low| (low, low)));
    bounds.is_some_and(|(low, high)| low.parse::<u8>().is_ok() && high.parse::<u8>().is_ok())
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::action::{Document, Effect, Secret, Site};
    use medveil_deid_core::plan::Plan;
    use medveil_deid_core::study::{MasterKey, Suite};

    use super::*;

    const OWN: [(Kind, &str); 2] = [(Kind::PersonName, "Ann Novak"), (Kind::Phone, "13812345678")];

    const NOTES: [&str; 7] = [
        "Ann Novak, 93 years old, was seen on 2024-03-05 (Tuesday) at 10:30 EDT. No fever.",
        "患者张建国，电话13812345678，2021-12-8、1-5 复诊，每周一、三、五透析。",
        "Signed by Ann\nNovak.",
        "<div>&#24352;&#x5efa;&#22269; &lt; 5&nbsp;mmol/L</div>",
        r#"<div><p class="Ann Novak">No fever.</p></div>"#,
        r"{\rtf1 No fever.}",
        "No fever.",
    ];

    /// Cleans a note, lets `cheat` change the decisions, and returns the release and its check.
    fn check(
        stand_ins: &str,
        note: &str,
        cheat: impl Fn(&mut Vec<Span>),
    ) -> (String, Result<String, Fault>) {
        let plan = format!(
            "[plan]\nname = 'notes'\nversion = 1\nrelease-model = 'controlled'\n\
             [[rule]]\nmatch.kind = 'free-text'\n\
             action.clean-text.stand-ins = '{stand_ins}'"
        );
        let plan = Plan::from_toml(&plan).unwrap();
        let study = &Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let site = Site { study, kind: Some(Kind::FreeText), label: "note" };
        let action = &*plan.rules[0].action.prepare(&site).unwrap();
        let noise = study.noise("notes.csv");
        let record = &noise.record(0, [0; 32]);
        record.tell(|| OWN.map(|(kind, value)| (kind, value.to_owned())).into());
        let cell = Cell { value: Secret(note), subject: Some(Secret("p1")), record, occurrence: 0 };

        let mut released = String::new();
        if action.apply(&cell, &mut released) == Ok(Effect::Kept) {
            released.push_str(note);
        }
        let mut cleaned = record.take_cleaned();
        cleaned.iter_mut().for_each(|text| cheat(&mut text.spans));
        let decisions = &Vec::from_iter(cleaned.into_iter().map(Decision::Cleaned));
        let text = Text { action, cell, decisions, own: &OWN, study };
        assert!(!text.is_read_differently());
        (released, text.cleaned().map(Cow::into_owned))
    }

    #[test]
    fn the_spans_of_an_honest_run_give_its_release() {
        let encoded = Document::write(NOTES[0]);
        for stand_ins in ["tags", "surrogates"] {
            for note in NOTES.into_iter().chain([encoded.as_str()]) {
                let (released, checked) = check(stand_ins, note, |_| ());
                assert_eq!(checked, Ok(released));
            }
        }
    }

    #[test]
    fn a_name_of_the_record_needs_its_span() {
        assert_eq!(check("tags", NOTES[0], Vec::clear).1, Err(Fault::Identifier));
    }

    #[test]
    fn a_stand_in_may_say_nothing_of_its_own() {
        let note = "Ann Novak has no fever.";
        for stand_ins in ["tags", "surrogates"] {
            for words in ["Nobody", "", "[phone]", "[person-name] never"] {
                let (_, checked) = check(stand_ins, note, |spans| spans[0].stand_in = words.into());
                assert_eq!(checked, Err(Fault::Span), "{words}");
            }
        }
        let oldest = Span { start: 14, end: 16, kind: "age".into(), stand_in: "90+".into() };
        assert_eq!(check("tags", note, |spans| spans.push(oldest.clone())).1, Err(Fault::Span));
    }

    #[test]
    fn spans_must_lie_in_their_text_and_in_order() {
        assert_eq!(check("tags", NOTES[1], |spans| spans.reverse()).1, Err(Fault::Span));
        assert_eq!(check("tags", NOTES[1], |spans| spans[0].start += 1).1, Err(Fault::Span));
        assert_eq!(check("tags", NOTES[2], |spans| spans[0].end = 999).1, Err(Fault::Span));
    }

    #[test]
    fn without_spans_only_tags_may_differ() {
        let source = "Ann\nNovak, 93, has no fever. 母亲36岁，电话13812345678";
        let released = "[person-name]\n, 90+, has no fever. 母亲[30-39]岁，电话[电话号码]";
        assert!(is_tagged_form(source, released));
        for (old, new) in [("no ", ""), ("has", "had"), ("[电话号码]", "[无]"), ("母亲", "父亲")]
        {
            assert!(!is_tagged_form(source, &released.replace(old, new)), "{old}");
        }
        assert!(!is_tagged_form("No fever.", "No fever.[phone]"));
        assert!(is_tagged_form(r"{\rtf1 No fever.}", "No fever."));
    }
}
