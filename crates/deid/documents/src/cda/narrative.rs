//! The text of sections. Its markup stays, because entries refer to it.

use medveil_identifiers::kind::Kind;
use roxmltree::Node;

use super::runs::{self, Run, RunText, is_deleted};
use super::schema::content;
use super::writer::Writer;

impl Writer<'_> {
    pub(super) fn narrative(&mut self, text: Node<'_, '_>) {
        self.out.omitted += text.descendants().filter(|node| is_deleted(*node)).count();
        for (kind, run) in runs::of(text) {
            self.replace_run(text, kind, &run);
        }
    }

    fn replace_run(&mut self, section: Node<'_, '_>, headed: Kind, run: &Run<'_, '_>) {
        let text = RunText::of(run);
        let (kind, is_code) = text.kind(headed, &self.codes);
        let RunText { mut pieces, exponents, shown } = text;
        let Some(new) = self.ask(section, kind, &shown, is_code) else { return };
        if new == shown {
            return self.texts.extend(run.iter().map(|text| (text.id(), content(*text).into())));
        }
        // Unchanged pieces at both ends stay in their elements. The next one gets the rest.
        let (mut rest, mut first, mut last) = (new.as_str(), 0, pieces.len() - 1);
        while first < last
            && let Some(after) = rest.trim_start().strip_prefix(pieces[first].trim())
        {
            pieces[first] = rest[..rest.len() - after.len()].to_owned();
            (rest, first) = (after, first + 1);
        }
        while first < last
            && let Some(before) = rest.trim_end().strip_suffix(pieces[last].trim())
        {
            pieces[last] = rest[before.len()..].to_owned();
            (rest, last) = (before, last - 1);
        }
        for at in exponents {
            pieces[at] = pieces[at].replacen('^', "", 1);
        }
        pieces[first..=last].fill(String::new());
        pieces[first] = rest.to_owned();
        self.texts.extend(run.iter().map(Node::id).zip(pieces));
    }
}
