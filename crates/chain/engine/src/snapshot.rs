//! Snapshots: a state with its complete proof and the blocks before it, in one file.
//!
//! A node that starts from a snapshot trusts only the genesis. The light client checks the head,
//! and every part of the state is checked against the root in the head's header.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufReader, BufWriter, Read as _, Seek as _, SeekFrom},
    num::NonZeroU64,
    path::Path,
    sync::Arc,
};

use bytes::BufMut;
use commonware_codec::{
    Buf, Copying, Decode as _, Encode as _, EncodeSize, Error as CodecError, RangeCfg, Read,
    ReadExt as _, Write,
};
use commonware_glue::stateful::db::AttachableResolver;
use commonware_storage::{
    metadata::{self, Metadata},
    mmr,
    qmdb::{
        any::{operation, ordered::Update, value::VariableEncoding},
        sync::{self, Request, Response, ServeError, Source, Target, source},
    },
};
use commonware_utils::{
    NZU64, NZUsize,
    range::NonEmptyRange,
    sequence::U64,
    sync::{AsyncMutex, Mutex},
};
use medveil_chain::{
    Block, Bytes, Certificate, Digest, Finality, Genesis, LightClient, Link, MAX_KEY_BYTES,
    MAX_VALUE_BYTES, Untrusted, ValidatorSet,
};

use crate::{
    history::{History, Reader},
    node::Runtime,
    store::{Database, Databases, Location, StateConfig},
};

type Operation = operation::Operation<mmr::Family, Update<Vec<u8>, VariableEncoding<Bytes>>>;
type Part = Response<mmr::Family, Operation, Digest>;

/// The number of operations of the state's log in one part of a snapshot.
pub(crate) const BATCH: NonZeroU64 = NZU64!(256);

/// The first bytes of every snapshot: letters, then the version of the format.
const MAGIC: [u8; 8] = *b"MEDVSNP\x01";

/// The maximum size of a part of a snapshot, in bytes.
const MAX_PART: usize = 1 << 30;

/// The reason why a snapshot cannot be made or used.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The file cannot be read or written.
    #[error("the snapshot cannot be read or written: {0}")]
    File(#[from] std::io::Error),
    /// The file is not a snapshot, or is damaged.
    #[error("the snapshot is damaged or invalid: {0}")]
    Damaged(#[from] CodecError),
    /// It belongs to another chain.
    #[error("the snapshot belongs to another chain")]
    OtherChain,
    /// Its block is not proven final.
    #[error("the snapshot's block is not final: {0}")]
    Untrusted(#[from] Untrusted),
    /// Its state is not that of its block.
    #[error("the snapshot's state does not match its block")]
    OtherState,
    /// The node cannot read the state now.
    #[error("the state cannot be read: {0}")]
    State(String),
    /// The node has no final block from which to take the state.
    #[error("no certified block arrived within {seconds} seconds")]
    Timeout {
        /// The time for which it has waited.
        seconds: u64,
    },
    /// The node is not running.
    #[error("the node is not running")]
    Stopped,
}

/// The block to which a snapshot's state belongs, with the proof that it is final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    genesis: Digest,
    pub(crate) links: Vec<Link>,
    pub(crate) block: Block,
    pub(crate) certificate: Certificate,
    /// The validators of the block's epoch.
    pub(crate) validators: ValidatorSet,
}

impl Head {
    pub(crate) fn new(
        genesis: Digest,
        links: Vec<Link>,
        block: Block,
        certificate: Certificate,
        validators: ValidatorSet,
    ) -> Self {
        Self { genesis, links, block, certificate, validators }
    }

    fn check(&self, genesis: &Genesis) -> Result<(), SnapshotError> {
        if self.genesis != genesis.digest() {
            return Err(SnapshotError::OtherChain);
        }
        let mut client = LightClient::new(genesis.clone());
        for link in &self.links {
            client.follow(link)?;
        }
        let finality = Finality { descendants: Vec::new(), certificate: self.certificate.clone() };
        client.verify(self.block.header(), &finality)?;
        if client.validators() != &self.validators {
            return Err(Untrusted::OtherValidators { epoch: self.block.header().epoch }.into());
        }
        Ok(())
    }

    fn end(&self) -> Location {
        Location::new(self.block.header().operations.end)
    }

    /// The requests that rebuild the state, in the order in which the sync engine makes them. If
    /// the beginning of the log was pruned, the engine first requests the boundary, which also
    /// returns the first operation. Then it requests batches.
    fn requests(&self) -> Vec<Request<mmr::Family>> {
        let (start, end) =
            (self.block.header().operations.start, self.block.header().operations.end);
        let size = self.end();
        let boundary = (start > 0).then(|| Request::Boundary { size, start: Location::new(start) });
        let batches = (start + u64::from(start > 0)..end).step_by(BATCH.get() as usize);
        let operations = batches.map(|start| Request::Operations {
            size,
            start: Location::new(start),
            max_ops: BATCH,
        });
        boundary.into_iter().chain(operations).collect()
    }
}

impl Write for Head {
    fn write(&self, buf: &mut impl BufMut) {
        self.genesis.write(buf);
        self.links.write(buf);
        self.block.write(buf);
        self.certificate.write(buf);
        self.validators.write(buf);
    }
}

impl EncodeSize for Head {
    fn encode_size(&self) -> usize {
        self.genesis.encode_size()
            + self.links.encode_size()
            + self.block.encode_size()
            + self.certificate.encode_size()
            + self.validators.encode_size()
    }
}

impl Read for Head {
    type Cfg = ();

    fn read_cfg(buf: &mut impl Buf, (): &()) -> Result<Self, CodecError> {
        Ok(Self {
            genesis: Digest::read(buf)?,
            links: Vec::read_cfg(buf, &(RangeCfg::from(0..=4096), ()))?,
            block: Block::read(buf)?,
            certificate: Certificate::read(buf)?,
            validators: ValidatorSet::read(buf)?,
        })
    }
}

/// Writes a snapshot of the state after the head's block. `state` must still contain the log of
/// that block.
pub(crate) async fn write<E>(
    head: &Head,
    state: &Databases<E>,
    history: &Reader<E>,
    path: &Path,
) -> Result<(), SnapshotError>
where
    E: Runtime,
{
    let partial = path.with_extension("partial");
    let written = write_to(head, state, history, &partial)
        .await
        .and_then(|()| Ok(std::fs::rename(&partial, path)?));
    if written.is_err() {
        // On a full disk, the incomplete file would take up the room that is missing.
        let _ = std::fs::remove_file(&partial);
    }
    written
}

async fn write_to<E>(
    head: &Head,
    state: &Databases<E>,
    history: &Reader<E>,
    path: &Path,
) -> Result<(), SnapshotError>
where
    E: Runtime,
{
    let mut file = BufWriter::with_capacity(1 << 20, File::create(path)?);
    write_state(&mut file, head, state).await?;
    history.write(&mut file, head.block.height()).await?;
    Ok(file.into_inner().map_err(std::io::IntoInnerError::into_error)?.sync_all()?)
}

/// Writes the beginning of a snapshot: the head and its state.
pub(crate) async fn write_state<E: Runtime>(
    file: &mut impl std::io::Write,
    head: &Head,
    state: &Databases<E>,
) -> Result<(), SnapshotError> {
    file.write_all(&MAGIC)?;
    write_part(file, &head.encode())?;
    for request in head.requests() {
        let (part, _) =
            state.serve(request).await.map_err(|error| SnapshotError::State(error.to_string()))?;
        write_part(file, &part.encode())?;
    }
    Ok(())
}

pub(crate) fn write_part(file: &mut impl std::io::Write, part: &[u8]) -> Result<(), SnapshotError> {
    let length = u32::try_from(part.len()).map_err(|_| SnapshotError::OtherState)?;
    file.write_all(&length.to_be_bytes())?;
    file.write_all(part)?;
    Ok(())
}

/// A snapshot whose head has been checked.
#[derive(Clone)]
pub struct Snapshot {
    pub(crate) head: Head,
    /// The offset of each part of the state in `file`.
    parts: Arc<BTreeMap<(u64, bool), u64>>,
    file: Arc<Mutex<File>>,
    pub(crate) history: Arc<AsyncMutex<History>>,
}

impl Snapshot {
    /// Reads a snapshot and checks its head. Its state is checked when a node takes it over.
    ///
    /// # Errors
    /// Fails if the file is damaged or belongs to another chain, or if its block is not final.
    pub fn open(path: &Path, genesis: &Genesis) -> Result<Self, SnapshotError> {
        let mut file = BufReader::new(File::open(path)?);
        let mut magic = [0; MAGIC.len()];
        file.read_exact(&mut magic)?;
        if magic != MAGIC {
            return Err(CodecError::Invalid("Snapshot", "not a snapshot of a known version").into());
        }
        let head = Head::decode_cfg(Copying(&read_part(&mut file)?), &())?;
        head.check(genesis)?;
        let mut parts = BTreeMap::new();
        for request in head.requests() {
            parts.insert(place(&request), file.stream_position()?);
            read_state_part(&mut file, &request)?;
        }
        let history = Arc::new(AsyncMutex::new(History::open(file, &head, genesis)?));
        Ok(Self { head, parts: parts.into(), file: Mutex::new(File::open(path)?).into(), history })
    }

    /// The height of the block whose state it holds.
    pub fn height(&self) -> u64 {
        self.head.block.height()
    }

    /// The digest of that block.
    pub fn block(&self) -> Digest {
        self.head.block.header().digest()
    }
}

pub(crate) fn read_part(file: &mut impl std::io::Read) -> Result<Vec<u8>, SnapshotError> {
    let mut length = [0; 4];
    file.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > MAX_PART {
        return Err(CodecError::InvalidLength(length).into());
    }
    // The length is not trusted before the bytes have been read.
    let mut part = Vec::new();
    if file.take(length as u64).read_to_end(&mut part)? < length {
        return Err(CodecError::EndOfBuffer.into());
    }
    Ok(part)
}

fn read_state_part(
    file: &mut impl std::io::Read,
    request: &Request<mmr::Family>,
) -> Result<Part, SnapshotError> {
    let key = (RangeCfg::from(0..=MAX_KEY_BYTES), ());
    let config = (request.max_ops().get() as usize, (key, RangeCfg::from(0..=MAX_VALUE_BYTES)));
    Ok(Part::decode_cfg(Copying(&read_part(file)?), &config)?)
}

fn place(request: &Request<mmr::Family>) -> (u64, bool) {
    (*request.start(), matches!(request, Request::Boundary { .. }))
}

impl Snapshot {
    /// Rebuilds the state from the parts, and checks each against the head's block.
    ///
    /// # Panics
    /// Panics if the parts do not give the state of the block, since the node must not run on
    /// another state.
    pub(crate) async fn restore<E: Runtime>(&self, context: E, config: StateConfig) {
        let header = self.head.block.header();
        let range = Location::new(header.operations.start)..self.head.end();
        let range = NonEmptyRange::new(range).expect("headers with an empty range are not decoded");
        let state: Database<E> = sync::sync(sync::engine::Config {
            context,
            source: self.clone(),
            target: Target::new(header.operations_root, range),
            max_outstanding_requests: NZUsize!(2),
            fetch_batch_size: BATCH,
            apply_batch_size: NZU64!(1024),
            db_config: config,
            update_rx: None,
            finish_rx: None,
            reached_target_tx: None,
        })
        .await
        .expect("the snapshot holds the state of its block");
        assert!(state.root() == header.state_root, "the snapshot holds the state of its block");
    }
}

impl Source for Snapshot {
    type Family = mmr::Family;
    type Digest = Digest;
    type Op = Operation;
    type Error = ServeError<mmr::Family>;

    async fn serve(&self, request: Request<mmr::Family>) -> source::Result<Self> {
        let offset = self.parts.get(&place(&request)).filter(|_| request.size() == self.head.end());
        let part = offset.and_then(|offset| {
            let mut file = self.file.lock();
            file.seek(SeekFrom::Start(*offset)).ok()?;
            read_state_part(&mut *file, &request).ok()
        });
        part.map(|part| (part, None)).ok_or(ServeError::MissingSource)
    }
}

/// The head of the snapshot from which a node started. It is kept as long as the node exists.
pub(crate) struct Base<E: Runtime> {
    store: AsyncMutex<Option<Metadata<E, U64, Head>>>,
}

impl<E: Runtime> Base<E> {
    pub(crate) async fn open(context: E, prefix: &str) -> Self {
        let config = metadata::Config { partition: format!("{prefix}-base"), codec_config: () };
        let store =
            Metadata::init(context, config).await.expect("the head of a snapshot can be read");
        Self { store: AsyncMutex::new(Some(store)) }
    }

    pub(crate) async fn get(&self) -> Option<Head> {
        self.store.lock().await.as_ref().and_then(|store| store.get(&U64::new(0))).cloned()
    }

    pub(crate) async fn set(&self, head: Head) {
        let mut slot = self.store.lock().await;
        let store = slot.take().expect("the store is put back after each write");
        *slot = Some(
            store.put_sync(U64::new(0), head).await.expect("the head of a snapshot can be written"),
        );
    }
}

/// A source without peers. A node never fetches state from peers: it replays blocks, or starts from
/// a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NoPeers;

impl Source for NoPeers {
    type Family = mmr::Family;
    type Digest = Digest;
    type Op = Operation;
    type Error = ServeError<mmr::Family>;

    async fn serve(&self, _: Request<mmr::Family>) -> source::Result<Self> {
        Err(ServeError::MissingSource)
    }
}

impl<E: Runtime> AttachableResolver<Database<E>> for NoPeers {
    async fn attach_database(&self, _: Databases<E>) {}
}
