//! Takes an export without its damaged tables, once the steward has accepted their loss.

use medveil_errors::Message;
use medveil_run::Converted;

use crate::confirmed_schema::read_dictionary;
use crate::conversion::Conversion;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::live_source::sources_text;
use crate::losses::SourceLosses;
use crate::reason::Reason;
use crate::source::live;
use crate::source_fault::SourceFault;
use crate::vault::Vault;
use crate::versions::Reading;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Takes a reading that has failed for this `reason`. The reason stands, unless the reading has
    /// damaged tables that it can do without. Returns why the export waits.
    pub(crate) fn take_readable(
        &mut self,
        reading: &Reading<'_>,
        reason: Reason,
    ) -> Result<Option<SourceFault>, JobError> {
        let Reading { settings, input, sources, accepted, .. } = *reading;
        let mut tables = SourceLosses::of_tables(sources, settings.label, &self.settings)?;
        let lost = tables.files();
        if lost.is_empty() {
            return Err(reason.into());
        }

        // A table that is still being written looks damaged too.
        let scratch = &self.settings.folder.clone();
        let dictionary = &read_dictionary(&self.settings.plans, settings.label)?;
        let whole =
            Conversion { dataset: settings, input, sources, dictionary, naming: None, scratch };
        let listed = sources_text(sources);
        self.check_quiet(&whole, &listed)?;

        tables.settle(&self.store, settings.label, accepted)?;
        if let Some(fault) = tables.fault() {
            return Ok(Some(fault));
        }

        let rest = Converted::without(input, &lost, scratch)
            .map_err(|error| Reason::Source { fault: error.to_string() })?;
        let losses: Vec<Message> =
            reading.losses.iter().cloned().chain(tables.messages()).collect();
        let input = rest.path();
        let sources = live(rest.path())?;
        self.take_reading(&Reading {
            input,
            sources: &sources,
            losses: &losses,
            lost: &lost,
            ..*reading
        })
    }
}
