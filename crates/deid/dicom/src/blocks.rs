//! Private blocks. A creator stays only if an element of its block does.

use std::ops::Range;

use dicom_core::Tag;

use crate::context::Context;
use crate::element::{Element, Encoding, ITEM_END};
use crate::fault::ImageError;
use crate::rules::Fate;

/// The private blocks of an item.
#[derive(Default)]
pub(crate) struct Blocks {
    /// The elements of the item, from the first creator on whose block may stay.
    members: Vec<(Element, usize)>,
    /// The creators of the current group whose blocks stay.
    creators: Vec<(Tag, String)>,
}

impl Blocks {
    /// The creator of an element; empty if its block does not stay.
    pub(crate) fn creator(&self, Tag(group, number): Tag) -> &str {
        let slot = Tag(group, number >> 8);
        self.creators.iter().find(|(tag, _)| *tag == slot).map_or("", |(_, name)| name)
    }
}

/// Whether an element reserves a block of private elements (PS3.5, 7.8.1).
pub(crate) fn is_creator(Tag(group, number): Tag) -> bool {
    group % 2 == 1 && matches!(number, 0x10..=0xff)
}

impl Context<'_> {
    /// Whether some element of a private block is kept. Then its creator must be kept as well.
    /// `following` are the elements after the creator.
    pub(crate) fn block_stays(
        &self,
        creator: &Element,
        end: usize,
        following: &[(Element, usize)],
    ) -> bool {
        let name = crate::part10::text_of(&self.source[creator.value..end]);
        let Tag(group, slot) = creator.tag;
        let rules = self.rules;
        rules.has_private(group, &name)
            && following
                .iter()
                .map(|(element, _)| element.tag)
                // If a creator occurs twice, readers would differ on whose block it is.
                .take_while(|tag| tag.0 == group && *tag != creator.tag)
                .any(|tag| {
                    tag.1 >> 8 == slot
                        && rules.decide_private(group, &name, tag.1 as u8).fate != Fate::Remove
                })
    }

    /// Whether a creator in an item opens a block that stays. `rest` are the bytes of the item from
    /// the creator on.
    pub(crate) fn opens_block(
        &self,
        creator: &Element,
        end: usize,
        rest: Range<usize>,
        encoding: Encoding,
        blocks: &mut Blocks,
    ) -> Result<bool, ImageError> {
        let name = crate::part10::text_of(&self.source[creator.value..end]);
        blocks.creators.retain(|(tag, _)| tag.0 == creator.tag.0 && *tag != creator.tag);
        if !self.rules.has_private(creator.tag.0, &name) {
            return Ok(false);
        }
        // The following elements are listed once per item, and only for items with such a creator.
        if blocks.members.is_empty() {
            let mut at = rest.start;
            while at < rest.end {
                let member = encoding.element(self.source, at, rest.end)?;
                if member.tag == ITEM_END {
                    break;
                }
                at = encoding.end_of(self.source, &member, rest.end)?;
                blocks.members.push((member, at));
            }
        }
        let next = blocks.members.partition_point(|(member, _)| member.start <= creator.start);
        let stays = self.block_stays(creator, end, &blocks.members[next..]);
        if stays {
            blocks.creators.push((creator.tag, name));
        }
        Ok(stays)
    }
}
