//! Replaces identifiers in ids, references, request URLs and searches.
//!
//! One function replaces the identifier in all these places, so that a reference still leads to its
//! resource. The text around the identifier stays, unless it may name somebody. The URL of a server
//! names an institution, so it is removed.

use medveil_deid_core::action::Effect;
use medveil_deid_core::identity::Identifier;

use crate::actions::{Actions, Operand, Refused};
use crate::automaton::Form;
use crate::pattern::Pattern;
use crate::reference;
use crate::reference::{Piece, Reference, Search};

/// Replaces the server in a `fullUrl`, which must be absolute. This name can never exist (RFC 6761,
/// 6.4).
const SERVER: &str = "https://fhir.invalid/";

impl Actions<'_> {
    /// Replaces an identifier that is not in a reference.
    pub(super) fn rename_value(
        &mut self,
        at: &Operand,
        text: &str,
        pattern: Pattern,
    ) -> Result<Effect, Refused> {
        let resource = at.position.resource;
        if self.rules.patients.is_some() && self.resources.is_patient(resource) {
            if at.position.holder == self.resources.get(resource).at && pattern == Pattern::Id {
                return self.rename_patient(at, text);
            }
            if self.rules.action(at.rule).is_lookup() {
                self.find_subject(resource);
                self.memory.next_patient = Some(self.memory.patients.canonical().to_owned());
            }
        }
        self.rename(at, text, pattern)
    }

    /// Replaces the id of a Patient. Ids must stay unique, so a patient's further resources keep
    /// pseudonyms of their own, which only links and Bundle entries use.
    fn rename_patient(&mut self, at: &Operand, id: &str) -> Result<Effect, Refused> {
        let Some(index) = &self.rules.patients else { return self.rename(at, id, Pattern::Id) };
        let own = Identifier::resource(id);
        let means_resource =
            matches!(self.resources.type_name(at.position.resource), Some("Patient" | "Bundle"));
        if !(means_resource && index.is_duplicate(&own)) {
            self.memory.next_patient = Some(index.patient(&own).unwrap_or(id).to_owned());
            let effect = self.rename(at, id, Pattern::Id)?;
            // The patient's resources go anyway. A Bundle of several patients is spared.
            if effect != Effect::DropRecord {
                return Ok(effect);
            }
        }
        self.rename(at, &format!("Patient/{id}"), Pattern::Id)
    }

    /// Replaces an identifier by one that is valid in its place. The scheme of a URN stays.
    fn rename(&mut self, at: &Operand, text: &str, pattern: Pattern) -> Result<Effect, Refused> {
        let (scheme, name, pattern) = Pattern::of_urn(text).unwrap_or(("", text, pattern));
        let effect = self.transform(at, name)?;
        if effect != Effect::Replaced {
            return Ok(effect);
        }
        let restorable = self.rules.action(at.rule).restorable;
        if let Err(refusal) = pattern.fit(&mut self.memory.value, restorable) {
            return self.refuse(at, refusal);
        }
        if !scheme.is_empty() {
            self.memory.value.insert_str(0, scheme);
        }
        Ok(Effect::Replaced)
    }

    /// Replaces the id in a reference. The URL of the server is removed, because it names an
    /// institution.
    pub(super) fn rename_reference(&mut self, at: &Operand, text: &str) -> Result<Effect, Refused> {
        let literal = self.memory.patients.references().literal(text);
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
                if effect == Effect::Replaced && !self.memory.value.starts_with("urn:") {
                    self.memory.value.insert_str(0, "urn:uuid:");
                }
                return Ok(effect);
            }
            Reference::Opaque => {
                let Some(path) = self.rename_path(at, text)? else { return Ok(Effect::Removed) };
                self.memory.value = path;
                return Ok(Effect::Replaced);
            }
        };
        let fragment = match after.strip_prefix('#').filter(|fragment| !fragment.is_empty()) {
            Some(fragment) => match self.rename(at, fragment, Pattern::Id)? {
                Effect::Replaced => Some(format!("#{}", self.memory.value)),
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
                self.memory.value.insert_str(0, before);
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
        let value = &mut self.memory.value;
        let server = if at.form == Form::FullUrl { SERVER } else { "" };
        for part in ["/", ty, server] {
            value.insert_str(0, part);
        }
        value.push_str(fragment.as_deref().unwrap_or(after));
        Ok(effect)
    }

    /// Replaces possible ids in the path of a request, such as
    /// `Patient/7/$everything`. Returns `None` if the action removes one.
    fn rename_path(&mut self, at: &Operand, path: &str) -> Result<Option<String>, Refused> {
        let mut all = String::new();
        for segment in reference::segments(path) {
            if !all.is_empty() {
                all.push('/');
            }
            match segment {
                Piece::Plain(text) => all.push_str(text),
                Piece::Value(text) => match self.rename(at, text, Pattern::Id)? {
                    Effect::Replaced => all.push_str(&self.memory.value),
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
        at: &Operand,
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
                        Effect::Replaced => reference::encoded(&self.memory.value, &mut all),
                        Effect::Kept => reference::encoded(&text, &mut all),
                        effect => return Ok(effect),
                    }
                }
            }
        }
        self.memory.value = all;
        Ok(Effect::Replaced)
    }
}
