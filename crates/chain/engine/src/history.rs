//! The blocks before a snapshot's head. They follow the state in its file, where version 0.2
//! ignores them.
//!
//! Each block is the parent of the next, and the last is the parent of the head. So they are as
//! trustworthy as the head. They are streamed, and never all in memory.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, Seek as _, SeekFrom},
};

use commonware_codec::{Copying, Decode as _, Encode as _};
use commonware_consensus::{
    marshal::{core::Mailbox, standard::Standard},
    types::Height,
};
use medveil_chain::{
    Block, Certificate, Finality, Genesis, Header, LightClient, Scheme, Untrusted,
};

use crate::snapshot::{Head, SnapshotError, read_part, write_part};

/// The source of final blocks and certificates.
pub(crate) type Marshal = Mailbox<Scheme, Standard<Block>>;

/// The verified blocks in a snapshot's file.
pub(crate) struct History {
    file: BufReader<File>,
    start: u64,
}

impl History {
    /// Verifies the rest of a file.
    pub(crate) fn open(
        mut file: BufReader<File>,
        head: &Head,
        genesis: &Genesis,
    ) -> Result<Self, SnapshotError> {
        let mut history = Self { start: file.stream_position()?, file };
        let mut client = LightClient::new(genesis.clone());
        let mut links = head.links.iter().peekable();
        let mut parent: Option<Header> = None;
        let mut extend = |header: &Header| match parent.replace(header.clone()) {
            Some(parent) if !parent.is_parent_of(header) => {
                Err(Untrusted::BrokenAncestry { height: header.height })
            }
            _ => Ok(()),
        };
        while let Some((block, certificate)) = history.read()? {
            extend(block.header())?;
            while let Some(link) = links.next_if(|link| link.header.height < block.height()) {
                client.follow(link)?;
            }
            if let Some(certificate) = certificate {
                client
                    .verify(block.header(), &Finality { descendants: Vec::new(), certificate })?;
            }
        }
        extend(head.block.header())?;
        Ok(history)
    }

    /// Returns to the first block.
    pub(crate) fn rewind(&mut self) -> std::io::Result<()> {
        self.file.seek(SeekFrom::Start(self.start)).map(drop)
    }

    /// The next block, with its certificate if it has its own.
    pub(crate) fn read(&mut self) -> Result<Option<(Block, Option<Certificate>)>, SnapshotError> {
        if self.file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let block = Block::decode_cfg(Copying(&read_part(&mut self.file)?), &())?;
        let certificate =
            Option::<Certificate>::decode_cfg(Copying(&read_part(&mut self.file)?), &())?;
        Ok(Some((block, certificate)))
    }
}

/// Appends the consecutive blocks that the node has directly below `end`.
pub(crate) async fn write(
    file: &mut File,
    marshal: &Marshal,
    end: u64,
) -> Result<(), SnapshotError> {
    let start = file.stream_position()?;
    let mut has_blocks = false;
    for height in (1..end).map(Height::new) {
        let Some(block) = marshal.get_block(height).await else {
            // Blocks before a pruned or damaged one could not be verified.
            if std::mem::take(&mut has_blocks) {
                file.set_len(start)?;
                file.seek(SeekFrom::Start(start))?;
            }
            continue;
        };
        let certificate: Option<Certificate> =
            marshal.get_finalization(height).await.map(Into::into);
        write_part(file, &block.inner_shared().encode())?;
        write_part(file, &certificate.encode())?;
        has_blocks = true;
    }
    Ok(())
}
