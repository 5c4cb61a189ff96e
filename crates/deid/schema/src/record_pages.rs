//! Holds the values of patients' records in pages, which a run may move out of memory.

use std::borrow::Cow;
use std::io;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, OnceLock};

use borsh::{BorshDeserialize, BorshSerialize};

/// Takes a full page, and returns the means to read it again.
pub type PageStore =
    Arc<dyn Fn(Vec<u8>) -> io::Result<Arc<dyn Page>> + Send + Sync + RefUnwindSafe>;

pub trait Page: Send + Sync + RefUnwindSafe {
    fn read(&self) -> io::Result<Cow<'_, [u8]>>;
}

/// Texts that are only ever appended. Only those without a store can be serialised.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Pages {
    #[borsh(skip)]
    pub(crate) store: Option<PageStore>,
    #[borsh(skip)]
    full: Vec<Arc<dyn Page>>,
    last: String,
    /// The first failure of the store.
    #[borsh(skip)]
    pub(crate) failure: OnceLock<io::ErrorKind>,
}

/// Where a text is.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Location {
    start: usize,
    page: u32,
    length: u32,
}

impl Pages {
    pub(crate) fn push(&mut self, text: &str) -> Location {
        if let Some(store) = self.store.as_ref().filter(|_| self.last.len() >= PAGE) {
            match store(self.last.clone().into_bytes()) {
                Ok(page) => {
                    self.full.push(page);
                    self.last.clear();
                }
                Err(error) => (self.store, self.failure) = (None, error.kind().into()),
            }
        }
        let start = self.last.len();
        self.last.push_str(text);
        Location { start, page: self.full.len() as u32, length: text.len() as u32 }
    }

    /// Empty if the store fails.
    pub(crate) fn get(&self, Location { start, page, length }: Location) -> Cow<'_, str> {
        let range = start..start + length as usize;
        match self.full.get(page as usize).filter(|_| length > 0).map(|page| page.read()) {
            None => self.last.get(range).unwrap_or_default().into(),
            Some(Ok(bytes)) => match simdutf8::basic::from_utf8(&bytes[range.clone()]) {
                Ok(text) => text.to_owned().into(),
                Err(_) => String::from_utf8_lossy(&bytes[range]).into_owned().into(),
            },
            Some(Err(error)) => {
                self.failure.get_or_init(|| error.kind());
                Cow::default()
            }
        }
    }
}

impl Location {
    pub(crate) fn is_empty(self) -> bool {
        self.length == 0
    }
}

/// In bytes. A look-up reads a whole page.
const PAGE: usize = 2 << 10;
