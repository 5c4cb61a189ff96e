//! Cuts whole entries out of a document, where even their number would tell too much.

use medveil_identifiers::kind::Kind;
use roxmltree::Node;

use super::Cda;
use super::kinds::{self, name, parent};
use super::schema::filled;

impl Cda<'_> {
    /// The document without the entries whose clinical codes are all omitted. Without
    /// `keeps_narrative`, the text of its sections goes too, whose rows repeat the entries.
    pub fn pruned(&self, is_omitted: &dyn Fn(Kind, &str) -> bool, keeps_narrative: bool) -> String {
        let (text, mut out, mut copied) = (self.document.input_text(), String::new(), 0);
        for node in self.document.descendants() {
            let goes = || match (name(parent(node)), name(node)) {
                ("section", "text") => !keeps_narrative,
                (_, "reference") => {
                    !keeps_narrative && filled(node, "value").is_some_and(|to| to.starts_with('#'))
                }
                (_, "entry" | "entryRelationship") | ("organizer", "component") => {
                    let mut codes = node.descendants().filter_map(code).peekable();
                    codes.peek().is_some()
                        && node.children().all(|child| name(child) != "encounter")
                        && codes.all(|(kind, code)| is_omitted(kind, code))
                }
                _ => false,
            };
            if node.range().start >= copied && goes() {
                out.push_str(text[copied..node.range().start].trim_end());
                copied = node.range().end;
            }
        }
        out + &text[copied..]
    }
}

fn code<'a>(node: Node<'a, '_>) -> Option<(Kind, &'a str)> {
    let code = filled(node, "code").filter(|_| name(node) != "translation")?;
    Some((kinds::code(node)?, code))
}
