//! Resolves conditional references, such as `Organization?identifier=system|value`, across files.
//!
//! If a plan removes the identifiers of a resource, a search for them finds nothing in the release.
//! Such a reference becomes `Organization/id`. One pass over the input collects the searches. If
//! there are any, a second one finds their targets, so only referenced resources take memory.

use std::collections::BTreeSet;
use std::io::Read;
use std::sync::LazyLock;

use foldhash::HashMap;
use medveil_decisions::Decision;
use medveil_deid_core::job::Job;
use memchr::memmem;

use crate::file::{FhirFileError, for_each_record};
use crate::node::Node;
use crate::reference::decoded;
use crate::rules::FhirRules;
use crate::scan;

/// The searches of a run, with their targets.
#[derive(Default)]
pub struct ConditionalReferences {
    /// By resource type, then by `system|value` or by the value alone.
    searches: HashMap<String, HashMap<String, Target>>,
    count: usize,
    is_over_limit: bool,
}

enum Target {
    Missing,
    Unique { id: String, loses_identifier: bool },
    Ambiguous,
}

impl ConditionalReferences {
    /// The highest number of different searches that are resolved.
    const LIMIT: usize = 1_000_000;

    /// Collects the searches in a file.
    ///
    /// # Errors
    /// There are too many. A search that is not resolved would lose its target in the release.
    pub fn collect(
        &mut self,
        input: impl Read,
        lines: bool,
        job: &Job<'_>,
    ) -> Result<(), FhirFileError> {
        for_each_record(input, lines, job, &SEARCH, |record| {
            searches_in(record, |ty, token| self.insert(ty, token));
        })?;
        if self.is_over_limit {
            return Err(FhirFileError::TooManyReferences { limit: Self::LIMIT });
        }
        Ok(())
    }

    /// Looks for the targets of the collected searches in a file.
    pub fn resolve(
        &mut self,
        input: impl Read,
        lines: bool,
        rules: &FhirRules,
        job: &Job<'_>,
    ) -> Result<(), FhirFileError> {
        let mut automaton = rules.automaton();
        // Some JSON writers escape letters, so every record with a string is read.
        for_each_record(input, lines, job, &memmem::Finder::new("\""), |record| {
            Node::resources(record, &mut |ty, resource| {
                let Some(searches) = self.searches.get_mut(ty) else { return };
                let Some(id) = resource.member_text("id") else { return };
                for identifier in resource.children("identifier") {
                    let Some(value) = identifier.member_text("value") else { continue };
                    let system = identifier.member_text("system").unwrap_or_default();
                    for token in [format!("{system}|{value}"), value.into_owned()] {
                        let Some(target) = searches.get_mut(&token) else { continue };
                        *target = match target {
                            Target::Missing => Target::Unique {
                                id: id.to_string(),
                                loses_identifier: FhirRules::removes_identifier(
                                    ty,
                                    &system,
                                    &mut automaton,
                                ),
                            },
                            Target::Unique { id: known, .. } if *known == id => continue,
                            _ => Target::Ambiguous,
                        };
                    }
                }
            });
        })
    }

    /// The targets that the decisions about a record state.
    pub(crate) fn from_decisions(decisions: &[Decision]) -> Self {
        let mut references = Self::default();
        for decision in decisions {
            if let Decision::Target { resource_type, identifier, id, loses_identifier } = decision {
                let target = Target::Unique { id: id.clone(), loses_identifier: *loses_identifier };
                let searches = references.searches.entry(resource_type.clone()).or_default();
                searches.insert(identifier.clone(), target);
                references.count += 1;
            }
        }
        references
    }

    /// The targets of the searches in a record, for an auditor who lacks the other records.
    pub(crate) fn decisions(&self, record: &[u8]) -> Vec<Decision> {
        let mut searches = BTreeSet::new();
        if !self.is_empty() {
            searches_in(record, |ty, token| _ = searches.insert((ty.to_owned(), token)));
        }
        let decisions = searches.into_iter().filter_map(|(resource_type, identifier)| {
            match self.searches.get(&resource_type)?.get(&identifier)? {
                Target::Unique { id, loses_identifier } => Some(Decision::Target {
                    resource_type,
                    identifier,
                    id: id.clone(),
                    loses_identifier: *loses_identifier,
                }),
                Target::Missing | Target::Ambiguous => None,
            }
        });
        decisions.collect()
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The number of different searches that match no resource, or several.
    pub fn unresolved(&self) -> usize {
        let targets = self.searches.values().flat_map(HashMap::values);
        targets.filter(|target| !matches!(target, Target::Unique { .. })).count()
    }

    /// The reference as `Type/id`, if the search would fail in the release.
    pub(super) fn literal(&self, reference: &str) -> Option<String> {
        match self.target(reference) {
            Some((ty, Target::Unique { id, loses_identifier: true })) => Some(format!("{ty}/{id}")),
            _ => None,
        }
    }

    /// The id of the patient whom a search finds.
    pub(super) fn patient(&self, reference: &str) -> Option<String> {
        match self.target(reference) {
            Some(("Patient", Target::Unique { id, .. })) => Some(id.clone()),
            _ => None,
        }
    }

    fn target<'a>(&self, reference: &'a str) -> Option<(&'a str, &Target)> {
        if self.is_empty() {
            return None;
        }
        let (ty, token) = parse(reference)?;
        Some((ty, self.searches.get(ty)?.get(&token)?))
    }

    fn insert(&mut self, ty: &str, token: String) {
        if self.searches.get(ty).is_some_and(|searches| searches.contains_key(&token)) {
            return;
        }
        self.is_over_limit = self.count == Self::LIMIT;
        if !self.is_over_limit {
            self.searches.entry(ty.to_owned()).or_default().insert(token, Target::Missing);
            self.count += 1;
        }
    }
}

/// It lacks the equals sign, which some JSON writers escape.
static SEARCH: LazyLock<memmem::Finder<'static>> =
    LazyLock::new(|| memmem::Finder::new("?identifier"));

/// Shows the resource type and the identifier of each search in a record.
fn searches_in(record: &[u8], mut each: impl FnMut(&str, String)) {
    let mut from = 0;
    while let Some(offset) = SEARCH.find(&record[from..]) {
        let Some(quote) = memchr::memrchr(b'"', &record[..from + offset]) else { return };
        let Ok(string) = scan::string(record, quote) else { return };
        from = string.end;
        if let Some((ty, token)) = parse(&string.text(record)) {
            each(ty, token);
        }
    }
}

/// The resource type and the identifier of a search that has no other parameter.
fn parse(reference: &str) -> Option<(&str, String)> {
    let (path, token) = reference.split_once("?identifier=")?;
    let ty = path.rsplit('/').next()?;
    crate::Model::r4().find_resource(ty)?;
    (!token.contains('&')).then(|| (ty, decoded(token)))
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::csv::dialect::Hints;

    use super::*;

    #[test]
    fn a_search_beyond_the_limit_is_an_error() {
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 0,
            max_record: 1 << 10,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let count = ConditionalReferences::LIMIT - 1;
        let mut references = ConditionalReferences { count, ..ConditionalReferences::default() };
        let mut collect = |number: u8| {
            let line = format!("{{\"reference\":\"Patient?identifier={number}\"}}\n");
            references.collect(line.as_bytes(), true, &job)
        };

        assert!(collect(1).is_ok());
        assert!(collect(1).is_ok(), "a repeated search takes no room");
        assert!(matches!(collect(2), Err(FhirFileError::TooManyReferences { .. })));
    }
}
