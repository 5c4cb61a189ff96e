//! Replaces identifiers in ids, references, request URLs and searches.
//!
//! One function replaces the identifier in all these places, so that a reference still leads to its
//! resource. The text around the identifier stays, unless it may name somebody. The URL of a server
//! names an institution, so it is removed.

use medveil_deid_core::action::Effect;

use crate::automaton::Form;
use crate::pattern::Pattern;
use crate::reference;
use crate::reference::{Piece, Reference, Search};
use crate::splice::{Place, Refused, Splicer};

/// Replaces the server in a `fullUrl`, which must be absolute. This name can never exist (RFC 6761,
/// 6.4).
const SERVER: &str = "https://fhir.invalid/";

impl Splicer<'_> {
    /// Replaces an identifier by one that is valid in its place. The scheme of a URN stays.
    pub(super) fn rename(
        &mut self,
        at: &Place<'_>,
        text: &str,
        pattern: Pattern,
    ) -> Result<Effect, Refused> {
        let (scheme, name, pattern) = Pattern::of_urn(text).unwrap_or(("", text, pattern));
        let effect = self.transform(at, name)?;
        if effect != Effect::Replaced {
            return Ok(effect);
        }
        let restorable = self.rules[at.rule as usize].restorable;
        if let Err(refusal) = pattern.fit(&mut self.work.value, restorable) {
            return self.refuse(at, refusal);
        }
        if !scheme.is_empty() {
            self.work.value.insert_str(0, scheme);
        }
        Ok(Effect::Replaced)
    }

    /// Replaces the id in a reference. The URL of the server is removed, because it names an
    /// institution.
    pub(super) fn rename_reference(
        &mut self,
        at: &Place<'_>,
        text: &str,
    ) -> Result<Effect, Refused> {
        let literal = self.work.references.literal(text);
        let text = literal.as_deref().unwrap_or(text);
        let (before, id, after, ty) = match Reference::parse(text) {
            Reference::Container | Reference::Type => return Ok(Effect::Kept),
            Reference::Search => {
                return match Search::parse(text) {
                    Some(search) => self.rename_search(at, search),
                    None => Ok(Effect::Removed),
                };
            }
            Reference::Id { before, id, after, ty } => (before, id, after, ty),
            // A URL that names no resource. A `fullUrl` must remain a URL.
            Reference::Opaque if text.contains(':') => {
                let effect = self.rename(at, text, Pattern::Uuid)?;
                if effect == Effect::Replaced && !self.work.value.starts_with("urn:") {
                    self.work.value.insert_str(0, "urn:uuid:");
                }
                return Ok(effect);
            }
            Reference::Opaque => {
                let Some(path) = self.rename_path(at, text)? else { return Ok(Effect::Removed) };
                self.work.value = path;
                return Ok(Effect::Replaced);
            }
        };
        let fragment = match after.strip_prefix('#').filter(|fragment| !fragment.is_empty()) {
            Some(fragment) => match self.rename(at, fragment, Pattern::Id)? {
                Effect::Replaced => Some(format!("#{}", self.work.value)),
                effect => return Ok(effect),
            },
            None => None,
        };
        let Some(ty) = ty else {
            // `#id` or a URN.
            if before != "#" {
                return self.rename(at, text, Pattern::Any);
            }
            let effect = self.rename(at, id, Pattern::Id)?;
            if effect == Effect::Replaced {
                self.work.value.insert_str(0, before);
            }
            return Ok(effect);
        };
        let effect = match ty {
            "Patient" => self.rename_patient(at, id)?,
            _ => self.rename(at, id, Pattern::Id)?,
        };
        if effect != Effect::Replaced {
            return Ok(effect);
        }
        let value = &mut self.work.value;
        let server = if at.form == Form::FullUrl { SERVER } else { "" };
        for part in ["/", ty, server] {
            value.insert_str(0, part);
        }
        value.push_str(fragment.as_deref().unwrap_or(after));
        Ok(effect)
    }

    /// Replaces possible ids in the path of a request, such as
    /// `Patient/7/$everything`. Returns `None` if the action removes one.
    fn rename_path(&mut self, at: &Place<'_>, path: &str) -> Result<Option<String>, Refused> {
        let mut all = String::new();
        for segment in reference::segments(path) {
            if !all.is_empty() {
                all.push('/');
            }
            match segment {
                Piece::Plain(text) => all.push_str(text),
                Piece::Value(text) => match self.rename(at, text, Pattern::Id)? {
                    Effect::Replaced => all.push_str(&self.work.value),
                    Effect::Kept => all.push_str(text),
                    _ => return Ok(None),
                },
            }
        }
        Ok(Some(all))
    }

    /// Replaces the value of a search, so that the search still finds the same resource.
    pub(super) fn rename_search(
        &mut self,
        at: &Place<'_>,
        search: Search<'_>,
    ) -> Result<Effect, Refused> {
        let mut all = match search.path() {
            "" => String::new(),
            path => match self.rename_path(at, path)? {
                Some(path) => path + "?",
                None => return Ok(Effect::Removed),
            },
        };
        for piece in search.pieces() {
            match piece {
                Piece::Plain(text) => all.push_str(text),
                Piece::Value(text) => {
                    let text = reference::decoded(text);
                    let effect = match Reference::parse(&text) {
                        Reference::Id { ty: Some(_), .. } => self.rename_reference(at, &text)?,
                        _ => self.rename(at, &text, Pattern::Any)?,
                    };
                    match effect {
                        Effect::Replaced => reference::encoded(&self.work.value, &mut all),
                        Effect::Kept => reference::encoded(&text, &mut all),
                        effect => return Ok(effect),
                    }
                }
            }
        }
        self.work.value = all;
        Ok(Effect::Replaced)
    }
}
