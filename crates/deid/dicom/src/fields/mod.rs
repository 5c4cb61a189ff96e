//! An image and its release as fields, from which a run counts and a check proves.
//!
//! ```text
//!  source file ----+--> pixels: proved frame by frame ---+
//!                  |                                     v
//!  released file --+--> attributes ------------------> Outlines --> ImageFields
//! ```
//!
//! Pixels may be larger than memory, so [`ImageFields`] reads [`Outlines`], which lack them. A run
//! makes those on its way, and a check with [`ImageReading::outlines`].
//!
//! Both data sets are read side by side, so each released byte is in a field or is compared with
//! the format's own text: the file's header, dummies and the declaration of de-identification. Only
//! padding, escape sequences and the way in which a length is stated may differ.
//!
//! Nothing here uses the executor, or searches for text or faces.

mod constants;
mod listing;
mod outline;
mod pixels;
mod places;
mod reader;
mod values;

use medveil_decisions::Decision;
use medveil_deid_core::action::Reads;
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{Prf, Record, Study};
use medveil_scratch::Content;

pub use self::outline::Outlines;
pub(crate) use self::outline::Treatment;
use self::outline::{Outline, Unpacked};
pub use self::reader::ImageFields;
use crate::fault::{FilesError, PlanFault};
use crate::files::Image;
use crate::rules::Rules;
use crate::store::Store;

/// A plan's rules for images, bound to a study for a check.
pub struct ImageReading {
    rules: Rules,
    limit: usize,
}

/// The files of one image.
#[derive(Clone, Copy)]
pub struct ImagePair<'a> {
    pub source: &'a Image,
    /// `None` if it is withheld.
    pub released: Option<&'a Image>,
    /// Those about the image; `None` for a release that has recorded none.
    pub decisions: Option<&'a [Decision]>,
}

impl ImageReading {
    /// `limit` is the largest size to which the data set or a frame of a source may unpack.
    ///
    /// # Errors
    /// A rule whose place is invalid or whose action cannot be bound.
    pub fn new(plan: &Plan, study: &Study, limit: usize) -> Result<ImageReading, PlanFault> {
        Ok(ImageReading { rules: Rules::new(plan, study, plan.recodes_locally())?, limit })
    }

    /// A reader that also compares all that a run only counts.
    pub fn fields(&self) -> ImageFields<'_> {
        ImageFields::checking(&self.rules)
    }

    /// The leaf of a source, for its [`Record`]. Only noise and the steward's answers depend on it.
    /// Without them it is zero, which saves most of a check's time.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn leaf_if_needed(
        &self,
        image: &Image,
        key: &Prf,
        job: &Job<'_>,
    ) -> Result<Hash, FilesError> {
        let mut actions = self.rules.actions.iter();
        let may_draw = actions.any(|action| action.transform.reads() == Reads::Record);
        if !may_draw && !self.rules.inspector.has_answers() {
            return Ok(Hash::default());
        }
        let file = Content::open(&image.path).map_err(|error| image.unreadable(error))?;
        image.leaf(key, Store::File(&file, job.cancelled))
    }

    /// The SOP Instance UID that a run gives to the source, which may be empty. `None` if the
    /// source is malformed.
    pub fn new_instance_uid(&self, outlines: &Outlines, record: &Record<'_>) -> Option<String> {
        let source = Outline::of_source(outlines.source())?;
        Some(self.fields().new_instance_uid(&source.own_set()?, record).unwrap_or_default())
    }

    /// Reads both files, and proves their pixels. The outline of a malformed file is empty.
    ///
    /// # Errors
    /// A file that cannot be read.
    pub fn outlines(
        &self,
        pair: ImagePair<'_>,
        record: &Record<'_>,
        job: &Job<'_>,
    ) -> Result<Outlines, FilesError> {
        let mut outlines = Outlines::default();
        let limit = if pair.released.is_some() { self.limit } else { job.memory };
        let Some(source) = Unpacked::load(pair.source, limit, job)? else { return Ok(outlines) };
        outlines.set_source(source.head(), source.body(), source.frame.encoding);

        let Some(file) = pair.released else { return Ok(outlines) };
        // New UIDs may be far longer than old ones, but no release unpacks to any size.
        let most = source.bytes.len().saturating_mul(32).saturating_add(1 << 20);
        let released = Unpacked::load(file, most, job)?.filter(|image| !image.has_surplus);
        let Some(released) = released else { return Ok(outlines) };
        let proof = pixels::Proof { rules: &self.rules, record, decisions: pair.decisions, limit };
        let treatment = proof.run(&source, &released).map_err(|error| file.unreadable(error))?;
        job.check().map_err(|_| FilesError::Interrupted)?;
        let (head, encoding) = (released.head(), released.frame.encoding);
        outlines.set_released(head, [released.body()].into_iter(), encoding, treatment);
        Ok(outlines)
    }
}
