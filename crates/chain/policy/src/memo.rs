//! Caches policies that were compiled recently. The cache changes the cost of a decision, never its
//! result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use crate::compile::Policies;
use crate::error::PolicyError;

/// The approximate memory of a generation, of which two are kept. One has room for a thousand
/// contracts with a few rules each.
const GENERATION_BYTES: usize = 4 << 20;

/// The approximate memory of a compiled expression.
const EXPRESSION_BYTES: usize = 160;

#[derive(Default)]
struct Memo {
    young: BTreeMap<Arc<str>, Arc<Policies>>,
    bytes: usize,
    /// The previous generation. A text that is used again moves to the young one; the rest is
    /// dropped at the next change of generations.
    old: BTreeMap<Arc<str>, Arc<Policies>>,
}

static MEMO: Mutex<Memo> =
    Mutex::new(Memo { young: BTreeMap::new(), bytes: 0, old: BTreeMap::new() });

/// Returns the policies of a text. They are compiled only if the cache does not hold them.
///
/// # Errors
/// [`PolicyError`] if the text is refused.
pub fn compiled(text: &str) -> Result<Arc<Policies>, PolicyError> {
    if let Some(found) = lock().find(text) {
        return Ok(found);
    }
    let policies = Arc::new(Policies::compile(text)?);
    lock().insert(text.into(), &policies);
    Ok(policies)
}

fn lock() -> std::sync::MutexGuard<'static, Memo> {
    MEMO.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Memo {
    fn find(&mut self, text: &str) -> Option<Arc<Policies>> {
        if let Some(found) = self.young.get(text) {
            return Some(Arc::clone(found));
        }
        let (text, found) = self.old.remove_entry(text)?;
        self.insert(text, &found);
        Some(found)
    }

    fn insert(&mut self, text: Arc<str>, policies: &Arc<Policies>) {
        if self.bytes >= GENERATION_BYTES {
            self.old = std::mem::take(&mut self.young);
            self.bytes = 0;
        }
        self.bytes +=
            text.len() + (policies.expressions() + policies.ids().count()) * EXPRESSION_BYTES;
        self.young.insert(text, Arc::clone(policies));
    }
}
