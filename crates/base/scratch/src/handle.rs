//! Passes a value of this process through an interface that takes a file.
//!
//! The public operations on tables take a [`File`]. Encrypted data and tables in several parts are
//! no such file. They hand out a small one with a random number, by which the reader finds them.

use std::any::Any;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use crate::key::random;
use crate::store::in_temporary_folder;

/// A field of the value that it stands for. Its files are valid while that value lives.
#[derive(Default)]
pub struct Handle(OnceLock<Number>);

type Number = [u8; 16];
type Targets = BTreeMap<Number, Weak<dyn Any + Send + Sync>>;

impl Handle {
    /// Makes a file that stands for `target`, the owner of this handle.
    ///
    /// # Errors
    /// The temporary folder cannot be written.
    pub fn file<T: Any + Send + Sync>(&self, target: &Arc<T>) -> io::Result<File> {
        let mut file = tempfile::tempfile().map_err(in_temporary_folder)?;
        self.write(target, &mut file)?;
        file.rewind()?;
        Ok(file)
    }

    /// The value that a file stands for, if it is the handle of a `T`.
    ///
    /// # Errors
    /// The file cannot be read, or its value has been dropped.
    pub fn target<T: Any + Send + Sync>(mut file: &File) -> io::Result<Option<Arc<T>>> {
        let mut bytes = [0; MARK.len() + size_of::<Number>()];
        if !file.metadata().is_ok_and(|it| it.is_file() && it.len() == bytes.len() as u64) {
            return Ok(None);
        }
        let position = file.stream_position()?;
        file.rewind()?;
        file.read_exact(&mut bytes)?;
        file.seek(SeekFrom::Start(position))?;
        let Some(number) = bytes.strip_prefix(MARK) else { return Ok(None) };
        let target = targets().get(number).and_then(Weak::upgrade);
        Ok(target.ok_or(io::ErrorKind::NotFound)?.downcast().ok())
    }

    pub(crate) fn write<T: Any + Send + Sync>(
        &self,
        target: &Arc<T>,
        file: &mut File,
    ) -> io::Result<()> {
        let fresh: Number = random()?;
        let number = self.0.get_or_init(|| {
            let target: Weak<T> = Arc::downgrade(target);
            targets().insert(fresh, target);
            fresh
        });
        file.write_all(&[MARK, &number[..]].concat()).map_err(in_temporary_folder)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if let Some(number) = self.0.get() {
            targets().remove(number);
        }
    }
}

fn targets() -> MutexGuard<'static, Targets> {
    static TARGETS: Mutex<Targets> = Mutex::new(BTreeMap::new());
    TARGETS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// It is valid in no format, so that a handle is never mistaken for data.
const MARK: &[u8] = b"\0\0\0\0\xffmedveil handle\0";
