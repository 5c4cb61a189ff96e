//! Outcomes of criteria, remembered for content that was met before.
//!
//! Criteria test few members of a node, such as the code of an Observation, and the same members
//! recur. So these members are copied into a node of their own, on which the criteria are decided.
//! The outcome is remembered under the bytes of that node. This only saves time and never changes
//! an outcome.

use foldhash::HashMap;

use crate::automaton::StateId;
use crate::criteria::DecidingMembers;
use crate::criteria::{is_named, members};
use crate::model::{Model, TypeId};

/// The outcomes of one state.
#[derive(Debug)]
pub(super) struct CriteriaCache {
    /// The names of the members that decide. `None` if the whole node decides; then no outcome is
    /// remembered.
    names: Option<Vec<(String, bool)>>,
    /// Whether each name has one spelling in a node of this type, so that a node has at most one
    /// such member.
    plain: bool,
    /// An object made of these members of the current node, as they are written.
    found: Vec<u8>,
    outcomes: HashMap<Box<[u8]>, StateId>,
}

/// The number of remembered outcomes.
const REMEMBERED: usize = 1024;

/// The longest members, in bytes, whose outcome is remembered.
const LONGEST: usize = 512;

impl CriteriaCache {
    /// Creates the memory for nodes of type `ty`, in which the members `names` decide.
    pub(super) fn new(names: Option<DecidingMembers>, ty: TypeId) -> Self {
        // `code` has one spelling in an Observation and several in a DeviceRequest.
        let model = Model::r4();
        let is_plain = |name: &String| model.element(ty, name).is_some() || !model.is_choice(name);
        let plain = names.iter().flat_map(DecidingMembers::keys).all(is_plain);
        let names = names.map(Vec::from_iter);
        CriteriaCache { names, plain, found: Vec::new(), outcomes: HashMap::default() }
    }

    /// Copies the deciding members of the node at `at`, and returns the state that equal members
    /// led to before.
    pub(super) fn find(&mut self, bytes: &[u8], at: usize) -> Option<StateId> {
        self.found.clear();
        let names = self.names.as_ref()?;
        let mut missing = names.len();
        self.found.push(b'{');
        for (key, value) in members(bytes, at) {
            let (text, is_plain) = (key.text(bytes), self.plain && !key.escaped);
            let deciding = names.iter().filter(|(name, _)| match is_plain {
                true => *name == text,
                false => is_named(&text, name),
            });
            let reads_value = deciding.map(|(_, reads_value)| *reads_value).reduce(bool::max);
            let Some(reads_value) = reads_value else { continue };
            let Some(end) = crate::scan::pass(bytes, value) else { break };
            if self.found.len() > 1 {
                self.found.push(b',');
            }
            // A time differs in every record. If only its presence matters, any value will do.
            let is_present = !matches!(bytes.get(value), Some(b'n' | b'['));
            if is_present && !reads_value {
                self.found.extend_from_slice(&bytes[key.start - 1..value]);
                self.found.push(b'0');
            } else {
                self.found.extend_from_slice(&bytes[key.start - 1..end]);
            }
            missing = missing.saturating_sub(1);
            if missing == 0 && self.plain {
                break;
            }
        }
        self.found.push(b'}');
        self.outcomes.get(&self.found[..]).copied()
    }

    /// Returns the members that `find` copied, unless the whole node decides.
    pub(super) fn take(&mut self) -> Option<Vec<u8>> {
        self.names.is_some().then(|| std::mem::take(&mut self.found))
    }

    /// Remembers the state that a node with these members led to.
    pub(super) fn remember(&mut self, found: Vec<u8>, state: StateId) {
        if found.len() <= LONGEST {
            if self.outcomes.len() == REMEMBERED {
                self.outcomes.clear();
            }
            self.outcomes.insert(found[..].into(), state);
        }
        self.found = found;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(names: &[&str]) -> Option<DecidingMembers> {
        Some(names.iter().map(|name| ((*name).to_owned(), true)).collect())
    }

    fn came_to(decided: &mut CriteriaCache, node: &str, state: StateId) {
        assert_eq!(decided.find(node.as_bytes(), 0), None, "{node}");
        let found = decided.take().unwrap();
        decided.remember(found, state);
    }

    #[test]
    fn an_outcome_is_found_by_the_members_that_decide_and_by_no_others() {
        let mut decided = CriteriaCache::new(reading(&["code"]), TypeId::UNKNOWN);
        let node = |code: &str, id: u32| {
            format!(r#"{{"id":"{id}","code":{{"coding":[{{"code":"{code}"}}]}},"x":1}}"#)
        };
        came_to(&mut decided, &node("a", 1), 7);
        assert_eq!(decided.find(node("a", 2).as_bytes(), 0), Some(7));
        came_to(&mut decided, &node("b", 1), 8);
        assert_eq!(decided.find(node("b", 3).as_bytes(), 0), Some(8));
        came_to(&mut decided, r#"{"id":"1"}"#, 9);
        assert_eq!(decided.find(br#"{"id":"2"}"#, 0), Some(9), "neither has a code");
    }

    #[test]
    fn a_member_that_need_only_exist_has_one_outcome_for_all_values() {
        let members = DecidingMembers::from([("issued".to_owned(), false)]);
        let mut decided = CriteriaCache::new(Some(members), TypeId::UNKNOWN);
        came_to(&mut decided, r#"{"issued":"2024-01-05T08:00:00Z"}"#, 7);
        assert_eq!(decided.find(br#"{"issued":"2025-11-30T17:45:10Z"}"#, 0), Some(7));
        for absent in [r#"{"issued":null}"#, r#"{"issued":[]}"#, "{}"] {
            came_to(&mut decided, absent, 8);
        }
    }

    #[test]
    fn what_stands_behind_the_members_that_decide_is_not_read() {
        let ty = Model::r4().find("Observation").unwrap();
        let mut decided = CriteriaCache::new(reading(&["code"]), ty);
        came_to(&mut decided, r#"{"status":"final","code":"a","id":"1"}"#, 7);
        assert_eq!(decided.find(br#"{"code":"a",malformed"#, 0), Some(7));
    }

    #[test]
    fn members_are_remembered_wherever_the_type_of_a_choice_differs() {
        let mut decided = CriteriaCache::new(reading(&["value"]), TypeId::UNKNOWN);
        came_to(&mut decided, r#"{"valueCode":"a"}"#, 3);
        assert_eq!(decided.find(br#"{"valueString":"a"}"#, 0), None);
        assert_eq!(decided.find(br#"{"x":1,"valueCode":"a"}"#, 0), Some(3));
    }
}
