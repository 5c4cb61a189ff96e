//! The points at which a custodian can be stopped: before and after each lasting effect.
//!
//! A test stops the custodian at each point and starts it again. This shows that nothing is lost or
//! done twice.

/// A point between two lasting effects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Point {
    /// A version of a source has been copied, or taken over.
    Copied,
    /// Events have been noted as jobs, or a payroll has been noted.
    Noted,
    /// Patients have been selected.
    Picked,
    /// A release is on disk, but not noted yet.
    Made,
    /// The release has been noted.
    Measured,
    /// The release is in custody.
    Kept,
    /// Openings are on disk.
    Opened,
    /// Private copies have been destroyed.
    Destroyed,
    /// A release ended before it was posted, and its files are still on disk.
    Ended,
    /// The copy of an old version of a source is no longer noted, but still on disk.
    Pruned,
    /// A part of a release has come back from custody.
    Restored,
    /// An action is about to be submitted.
    BeforeAct,
    /// The action is final, but not noted yet.
    AfterAct,
}

/// The custodian was stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("stopped at {0:?}")]
pub struct Interrupted(pub Point);

/// Decides at each point whether the custodian continues.
pub trait Interrupt {
    /// Returns to continue.
    ///
    /// # Errors
    /// [`Interrupted`] to stop.
    fn at(&self, point: Point) -> Result<(), Interrupted>;
}

/// Never stops the custodian.
#[derive(Clone, Copy, Debug, Default)]
pub struct Never;

impl Interrupt for Never {
    fn at(&self, _: Point) -> Result<(), Interrupted> {
        Ok(())
    }
}
