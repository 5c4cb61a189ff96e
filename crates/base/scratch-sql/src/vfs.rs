//! A [file system for SQLite](https://www.sqlite.org/vfs.html) in which every file is a
//! [`BlockFile`].
//!
//! SQLite calls the methods of a file only between its `open` and its `close`, one at a time, and
//! with valid buffers. No other connection can find such a file, so it needs no lock, and nothing
//! reads it after a crash, so it needs no sync.

use std::ffi::{CStr, c_int, c_void};
use std::io::{self, ErrorKind};
use std::sync::OnceLock;
use std::{ptr, slice};

use medveil_scratch::BlockFile;
use rusqlite::ffi::{self, sqlite3_file, sqlite3_filename, sqlite3_io_methods, sqlite3_vfs};

/// What SQLite allocates for an open file. It knows only the first field.
#[repr(C)]
struct OpenFile {
    base: sqlite3_file,
    blocks: Box<BlockFile>,
}

/// Makes the file system known once, and returns its name.
pub(crate) fn register() -> rusqlite::Result<&'static CStr> {
    static RESULT: OnceLock<c_int> = OnceLock::new();
    match *RESULT.get_or_init(register_once) {
        ffi::SQLITE_OK => Ok(NAME),
        code => Err(rusqlite::Error::SqliteFailure(ffi::Error::new(code), None)),
    }
}

/// The clock and the randomness stay those of the default file system.
fn register_once() -> c_int {
    // SAFETY: a null name asks for the default, which is null or lives as long as the process.
    let default = unsafe { ffi::sqlite3_vfs_find(ptr::null()).as_ref() };
    let Some(default) = default else { return ffi::SQLITE_ERROR };
    let vfs = sqlite3_vfs {
        szOsFile: size_of::<OpenFile>() as c_int,
        pNext: ptr::null_mut(),
        zName: NAME.as_ptr(),
        xOpen: Some(open),
        ..*default
    };
    // SAFETY: SQLite keeps the pointer, and the box is never freed.
    unsafe { ffi::sqlite3_vfs_register(Box::into_raw(Box::new(vfs)), 0) }
}

unsafe extern "C" fn open(
    _: *mut sqlite3_vfs,
    name: sqlite3_filename,
    file: *mut sqlite3_file,
    flags: c_int,
    granted: *mut c_int,
) -> c_int {
    // SAFETY: `file` has room for an `OpenFile`. Without methods, SQLite does not close it.
    unsafe { file.write(sqlite3_file { pMethods: ptr::null() }) };

    // Only temporary files come without a name.
    if !name.is_null() {
        return ffi::SQLITE_CANTOPEN;
    }
    let blocks = match BlockFile::temporary() {
        Ok(blocks) => Box::new(blocks),
        Err(error) => return failure(&error, ffi::SQLITE_CANTOPEN),
    };
    let opened = OpenFile { base: sqlite3_file { pMethods: &raw const METHODS }, blocks };
    // SAFETY: SQLite aligns that room for pointers, and `granted` is null or valid.
    unsafe {
        file.cast::<OpenFile>().write(opened);
        if !granted.is_null() {
            granted.write(flags);
        }
    }
    ffi::SQLITE_OK
}

unsafe extern "C" fn close(file: *mut sqlite3_file) -> c_int {
    // SAFETY: `open` has written an `OpenFile`, and SQLite closes it once.
    unsafe { file.cast::<OpenFile>().drop_in_place() };
    ffi::SQLITE_OK
}

unsafe extern "C" fn read(
    file: *mut sqlite3_file,
    buffer: *mut c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    let buffer = buffer.cast::<u8>();
    let length = length as usize;
    let offset = offset as u64;
    // SAFETY: the file is open, and the buffer has `length` bytes, which are initialised first.
    let (blocks, buffer) = unsafe {
        buffer.write_bytes(0, length);
        (blocks_of(file), slice::from_raw_parts_mut(buffer, length))
    };
    match blocks.read_at(buffer, offset) {
        Ok(()) if offset + length as u64 > blocks.size() => ffi::SQLITE_IOERR_SHORT_READ,
        Ok(()) => ffi::SQLITE_OK,
        Err(error) => failure(&error, ffi::SQLITE_IOERR_READ),
    }
}

unsafe extern "C" fn write(
    file: *mut sqlite3_file,
    bytes: *const c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    // SAFETY: the file is open, and there are `length` bytes.
    let (blocks, bytes) =
        unsafe { (blocks_of(file), slice::from_raw_parts(bytes.cast::<u8>(), length as usize)) };
    match blocks.write_at(bytes, offset as u64) {
        Ok(()) => ffi::SQLITE_OK,
        Err(error) => failure(&error, ffi::SQLITE_IOERR_WRITE),
    }
}

unsafe extern "C" fn truncate(file: *mut sqlite3_file, size: i64) -> c_int {
    // SAFETY: the file is open.
    let blocks = unsafe { blocks_of(file) };
    match blocks.resize(size as u64) {
        Ok(()) => ffi::SQLITE_OK,
        Err(error) => failure(&error, ffi::SQLITE_IOERR_TRUNCATE),
    }
}

unsafe extern "C" fn file_size(file: *mut sqlite3_file, size: *mut i64) -> c_int {
    // SAFETY: the file is open, and `size` is valid.
    unsafe { size.write(blocks_of(file).size() as i64) };
    ffi::SQLITE_OK
}

unsafe extern "C" fn check_reserved_lock(_: *mut sqlite3_file, is_locked: *mut c_int) -> c_int {
    // SAFETY: `is_locked` is valid.
    unsafe { is_locked.write(0) };
    ffi::SQLITE_OK
}

extern "C" fn sync_or_lock(_: *mut sqlite3_file, _: c_int) -> c_int {
    ffi::SQLITE_OK
}

extern "C" fn file_control(_: *mut sqlite3_file, _: c_int, _: *mut c_void) -> c_int {
    ffi::SQLITE_NOTFOUND
}

extern "C" fn sector_size(_: *mut sqlite3_file) -> c_int {
    BlockFile::BLOCK as c_int
}

extern "C" fn device_characteristics(_: *mut sqlite3_file) -> c_int {
    0
}

/// # Safety
/// [`open`] has filled `file`, and nobody else uses or closes it meanwhile.
unsafe fn blocks_of<'a>(file: *mut sqlite3_file) -> &'a mut BlockFile {
    // SAFETY: the caller promises it.
    let opened = unsafe { &mut *file.cast::<OpenFile>() };
    &mut opened.blocks
}

/// A full disk has a code of its own, so that the message names it.
fn failure(error: &io::Error, otherwise: c_int) -> c_int {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => ffi::SQLITE_FULL,
        _ => otherwise,
    }
}

const NAME: &CStr = c"medveil-scratch";

/// Version 1 has neither shared memory nor mapped pages.
static METHODS: sqlite3_io_methods = sqlite3_io_methods {
    iVersion: 1,
    xClose: Some(close),
    xRead: Some(read),
    xWrite: Some(write),
    xTruncate: Some(truncate),
    xSync: Some(sync_or_lock),
    xFileSize: Some(file_size),
    xLock: Some(sync_or_lock),
    xUnlock: Some(sync_or_lock),
    xCheckReservedLock: Some(check_reserved_lock),
    xFileControl: Some(file_control),
    xSectorSize: Some(sector_size),
    xDeviceCharacteristics: Some(device_characteristics),
    xShmMap: None,
    xShmLock: None,
    xShmBarrier: None,
    xShmUnmap: None,
    xFetch: None,
    xUnfetch: None,
};
