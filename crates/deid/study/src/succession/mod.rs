//! Makes a run the next delivery of its study.
//!
//! The run opens the register that the last delivery has left, keeps its labels, and seals a new
//! one. A steward's record and a custodian differ only in where they store it.

pub(crate) mod earlier;
pub(crate) mod earlier_columns;
mod emptied;
mod messages;
pub(crate) mod other_studies;
pub mod records;
mod turnover;

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::assess::{Breach, Earlier, Measurement};
use medveil_deid_core::delivery::{Delivered, Labels, Sealed};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::{Message, message};
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::spool::SpoolError;
use medveil_recoding::register::{
    CategoryChanges, CategoryColumn, EmptiedColumn, FrozenLabels, Register, Roll, RollCall,
    Spellings, StudyMemory,
};
use medveil_recoding::{Labelling, LocalRecoding, Observations, Tightening};
use medveil_report::{FileReport, Warning};
use medveil_risk::{Attendance, Coverage, Linker, Place};
use medveil_schema::Table;
use medveil_table::SharedFacts;

use self::earlier_columns::add_earlier_columns;
use self::messages::{emptied_too_late, nobody_found, outdated, raised_k, refined, restarted};
use self::other_studies::OtherStudies;
use self::turnover::{Turnover, is_complete};
use crate::flattened::FlatRecords;
use crate::needs::changes;

pub use self::messages::{lost_register, stop};

/// The step from one register to the next. For a run outside a study, it does nothing.
#[derive(Default)]
pub struct Succession {
    is_delivery: bool,
    has_restarted: bool,
    /// The patients whose labels a restart has given up, and why they cannot be continued.
    abandoned: Option<(Roll, Message)>,
    before: Register,
    /// `None` unless the run freezes labels.
    labelling: Option<Labelling>,
    roll: Roll,
    /// The patients of the records that the plan leaves out.
    dropped: BTreeSet<u64>,
    recodes: bool,
    coverage: Coverage,
    /// The study's categories with those of this export, and the columns that disagree.
    spellings: Spellings,
    categories: CategoryChanges,
    has_compared_categories: bool,
    kept_columns: BTreeSet<String>,
    emptied: BTreeSet<EmptiedColumn>,
    others: OtherStudies,
    /// If the run empties columns that the recipient already has: the patients found with them.
    pub risk_with_earlier_columns: Option<Measurement>,
}

impl Succession {
    pub fn new(request: &Request<'_>) -> Result<Succession, DatasetError> {
        if request.study.register().is_none() && request.earlier.is_empty() {
            return Ok(Succession::default());
        }
        let before = Register::of(request.study).ok_or_else(|| lost_register(request))?;
        let mut succession = Succession {
            is_delivery: true,
            recodes: recodes(request.plan),
            spellings: before.memory.spellings.clone(),
            before,
            others: OtherStudies::new(request)?,
            ..Succession::default()
        };
        let change = changes::obstacle(&succession.before.memory.needs, request);
        match change.filter(|_| succession.before.deliveries > 0) {
            Some(reason) if !is_named(request) && request.earlier.is_empty() => {
                succession.restart_with_others(request, reason);
            }
            Some(reason) => return Err(stop(request, reason)),
            None => {}
        }
        let (k, labels) =
            (LocalRecoding::frozen_class_size(request.plan), &succession.before.labels);
        let frozen = labels.class_size;
        match k.filter(|k| *k > frozen && !labels.is_empty()) {
            Some(k) if succession.is_tentative(request) => {
                succession.restart_with_others(request, raised_k(frozen, k));
            }
            Some(k) => return Err(stop(request, raised_k(frozen, k))),
            None => {}
        }
        Ok(succession)
    }

    /// Whether the earlier labels may belong to quite other data. Runs without `--study` share the
    /// plan's name, and must not be stopped by each other.
    pub fn is_tentative(&self, request: &Request<'_>) -> bool {
        let is_own = !self.before.labels.is_empty() && !self.others.is_borrowing();
        is_own && !is_named(request) && request.earlier.is_empty()
    }

    /// Gives up such labels, unless a trial recoding has clearly found the same patients.
    pub fn test(&mut self, trial: &Labelling, request: &Request<'_>) {
        if 10 * trial.corrected > trial.returning || self.obstacle(trial, request).is_some() {
            self.restart();
        }
    }

    /// Patients of imported releases are recognised by their pseudonyms, while they are observed.
    pub fn needs_pseudonyms(&self) -> bool {
        self.before.has_unidentified
    }

    pub fn begin_observing(&self, shared: &mut SharedFacts) {
        if self.needs_pseudonyms() {
            shared.begin_roll();
        }
    }

    pub fn end_observing(
        &mut self,
        shared: &mut SharedFacts,
        others: &FlatRecords,
    ) -> Result<(), DatasetError> {
        self.before.identify(&shared.take_roll().map_err(SpoolError)?.with(others.pseudonyms()?));
        Ok(())
    }

    /// Compares the export's patients and categories with those that the recipient has, if the plan
    /// freezes labels.
    pub fn observe(
        &mut self,
        tables: &[Observations],
        request: &Request<'_>,
    ) -> Result<(), TableError> {
        if self.is_delivery && LocalRecoding::frozen_class_size(request.plan).is_some() {
            self.follow_other_studies(tables, request)?;
            self.compare_categories(&Observations::categories(tables)?);
        }
        Ok(())
    }

    /// A cluster tells the categories with each recoding, and only the first telling counts.
    pub fn compare_categories(&mut self, columns: &[CategoryColumn]) {
        if self.is_delivery && !self.has_compared_categories && !columns.is_empty() {
            self.categories = self.spellings.add(columns);
            self.has_compared_categories = true;
        }
    }

    /// Makes a recoding keep the study's labels, if those of the plan can be frozen.
    pub fn constrain(&self, first: Tightening, plan: &Plan, sources: &[Source]) -> Tightening {
        let is_too_large = self.before.labels.is_empty()
            && cluster::of(sources).is_some()
            && first.shards() > MOST_SHARDS_ON_CLUSTER;
        if !self.is_delivery || is_too_large || LocalRecoding::frozen_class_size(plan).is_none() {
            return first;
        }
        first.keeping(self.before.labels.clone())
    }

    /// Takes the labels of a recoding, unless its patients do not continue the study.
    pub fn accept(
        &mut self,
        labelling: Labelling,
        request: &Request<'_>,
    ) -> Result<(), DatasetError> {
        if let Some(reason) = self.obstacle(&labelling, request) {
            return Err(stop(request, reason));
        }
        self.labelling = Some(labelling);
        Ok(())
    }

    /// Whether an earlier delivery with the same labels had a column. Columns are known by name,
    /// since the names of files often change from one export to the next.
    pub fn was_delivered(&self, (file, at): &Place, tables: &[Table]) -> bool {
        let table = tables.iter().find(|table| table.file == *file);
        let column = table.and_then(|table| table.columns.get(*at));
        self.continued_labels().is_some()
            && column.is_some_and(|column| self.before.kept_columns.contains(&column.name))
    }

    /// Records the names of the columns that this delivery empties in none of its tables.
    pub fn note_columns(&mut self, tables: &[Table], local: &LocalRecoding) {
        let (mut kept, mut emptied) = (BTreeSet::new(), BTreeSet::new());
        for table in tables {
            for (at, column) in table.columns.iter().enumerate() {
                let names =
                    if local.leaves_out(&table.file, at) { &mut emptied } else { &mut kept };
                names.insert(column.name.clone());
            }
        }
        self.kept_columns = &kept - &emptied;
    }

    /// Drops the labels of a try, and tells whether there were any.
    pub fn discard_labelling(&mut self) -> bool {
        self.labelling.take().is_some()
    }

    /// The patients of earlier deliveries whom this one lacks. They still count in their classes.
    pub fn absent_patients(&self) -> u64 {
        let Some(labelling) = &self.labelling else { return 0 };
        labelling.labels.absent_patients() + self.before.labels.forgotten_patients()
    }

    pub fn labelling(&self) -> Option<&Labelling> {
        self.labelling.as_ref()
    }

    /// A custodian has a list of its patients, and needs no roll.
    pub fn begin_writing(&self, request: &Request<'_>, shared: &mut SharedFacts) {
        if self.is_delivery && !request.is_partial() {
            shared.begin_roll();
        }
    }

    pub fn end_writing(
        &mut self,
        request: &Request<'_>,
        shared: &mut SharedFacts,
        others: &FlatRecords,
    ) -> Result<(), DatasetError> {
        if self.is_delivery && !request.is_partial() {
            self.dropped = shared.roll_call().map(RollCall::take_dropped).unwrap_or_default();
            self.roll = shared.take_roll().map_err(SpoolError)?.with(others.pseudonyms()?);
        }
        Ok(())
    }

    /// Makes the measure that of a recipient with all deliveries.
    pub fn inform(&self, linker: &mut Linker) {
        let memory = &self.before.memory;
        match self.continued_labels() {
            Some(labels) => {
                let membership = labels.memberships();
                linker.set_earlier_disclosures(memory.risk.has_disclosures());
                linker.add_deliveries(|id| membership(id).or(Some(memory.arrival(id))));
            }
            None if !self.recodes && !memory.is_empty() => {
                linker.add_deliveries(|id| Some(memory.arrival(id)));
            }
            None => {}
        }
    }

    /// Notes what the measure of the written release has seen.
    pub fn note_coverage(&mut self, linker: &Linker) {
        if self.is_delivery {
            self.coverage = linker.coverage();
        }
    }

    /// The note for the report of a later delivery.
    pub fn scope(&self, request: &Request<'_>) -> Option<Warning> {
        let covers_all = self.before.memory.risk.deliveries >= self.before.deliveries;
        let is_afresh = self.labels() == Labels::Afresh;
        let words = messages::scope(is_complete(request), is_afresh, covers_all).into();
        let is_continued = is_named(request) || self.continued_labels().is_some();
        (is_continued && self.before.deliveries > 0)
            .then_some(Warning { code: Warning::DELIVERY, words })
    }

    /// A file shows classes without their absent patients. With them, each still meets k.
    pub fn count_former_patients(&self, reports: &mut [FileReport]) {
        let is_about_size = |breach: &Breach| {
            use Breach::{AverageRisk, KAnonymity, MaxRisk};
            matches!(breach, KAnonymity { .. } | MaxRisk { .. } | AverageRisk { .. })
        };
        for report in reports.iter_mut().filter(|_| self.continued_labels().is_some()) {
            let Some(evaluation) = &mut report.evaluation else { continue };
            // There is one reason for each breach.
            let mut breaches = evaluation.breaches.iter();
            report.reasons.retain(|_| !breaches.next().is_some_and(is_about_size));
            evaluation.breaches.retain(|breach| !is_about_size(breach));
            evaluation.acceptable = evaluation.breaches.is_empty();
        }
    }

    /// Returns the new register. It raises the `measurement` to that of all deliveries, and
    /// completes the comparison with `--earlier`.
    pub fn finish(
        mut self,
        request: &Request<'_>,
        (measurement, compared): (&mut Measurement, Option<&mut Earlier>),
        written: (&Path, &[FileReceipt]),
        absence_in_doubt: Option<Message>,
        job: &Job<'_>,
    ) -> Result<Option<Delivered>, DatasetError> {
        if !self.is_delivery {
            return Ok(None);
        }
        let (is_frozen, labels) = (self.is_frozen(), self.labels());
        self.complete_roll();
        if let Some((before, reason)) = self.abandoned.take()
            && self.roll.patients().any(|patient| before.contains(patient))
        {
            return Err(stop(request, reason));
        }
        if request.study.delivery_terms().register().learn_pseudonyms(self.roll.pseudonyms()) {
            return Err(DatasetError::Returned);
        }
        let labelling = self.labelling.take().unwrap_or_else(|| Labelling {
            labels: self.before.labels.clone(),
            ..Labelling::default()
        });
        let delivered = (&self.roll, is_frozen.then_some(&*labelling.labels));
        let (notices, covers_other_studies) =
            self.others.check(delivered, self.recodes).map_err(|reason| stop(request, reason))?;
        let Turnover { mut counts, deletions, kept, mut warnings } = Turnover::new(
            request,
            &self.before,
            (&self.roll, &self.dropped),
            &labelling,
            absence_in_doubt,
        )
        .map_err(|reason| stop(request, reason))?;
        counts.number = self.before.deliveries + 1;
        counts.labels = labels;

        if let Some(with_columns) = &self.risk_with_earlier_columns {
            add_earlier_columns(measurement, with_columns);
        }
        let memory = self.accumulate(request, (&labelling, labels), measurement);

        let shifts = request.study.extract().and_then(|extract| extract.index().shift_owners());
        let mut after = Register {
            deliveries: counts.number,
            has_other_labels: labels != Labels::Frozen,
            has_unidentified: self.before.has_unidentified,
            roll: self.roll,
            labels: labelling.labels,
            kept_columns: &self.before.kept_columns | &self.kept_columns,
            shifts: shifts.cloned().unwrap_or(self.before.shifts),
            memory,
            has_former_keys: self.before.has_former_keys,
        };
        if let Some(compared) = compared {
            earlier::complete(compared, (&after, is_frozen), written, request, job)?;
        }
        after.roll = after.roll.union(kept);

        warnings.extend(notices);
        warnings.extend(self.has_restarted.then(restarted));
        warnings.extend(labelling.is_refined.then(refined));
        warnings.extend(messages::new_categories(&Vec::from_iter(self.categories.doubtful)));
        warnings.extend(outdated(&Vec::from_iter(labelling.outdated)));
        warnings.extend(self.risk_with_earlier_columns.is_some().then(emptied_too_late));
        Ok(Some(Delivered {
            counts,
            register: Sealed::new(request.study, &after),
            has_labels: after.is_binding(),
            has_risk: !after.memory.is_empty(),
            covers_other_studies,
            deletions,
            warnings: warnings.into_iter().map(Into::into).collect(),
        }))
    }

    /// Adds the patients whom only the recoding has seen.
    fn complete_roll(&mut self) {
        self.before.identify(&self.roll);
        if let Some(Labelling { labels, .. }) =
            self.labelling.as_ref().filter(|it| !it.labels.is_empty())
        {
            let seen = std::mem::take(&mut self.roll);
            let seen = if seen.is_empty() { self.before.roll.continued(labels) } else { seen };
            self.roll = seen.including(labels);
        }
    }

    /// Adds this delivery to the study's memory, and the earlier ones to its `measurement`.
    fn accumulate(
        &mut self,
        request: &Request<'_>,
        (labelling, labels): (&Labelling, Labels),
        measurement: &mut Measurement,
    ) -> StudyMemory {
        let mut memory = std::mem::take(&mut self.before.memory);
        // Without a name, only frozen labels show that two runs are about the same patients.
        if !is_named(request) && labelling.labels.is_empty() {
            return memory;
        }
        if memory.is_empty() {
            // A record that is rebuilt, or was begun by an earlier program, has only its roll.
            memory.admit(&self.before.roll, 0);
        }
        let attendance = Attendance {
            classes: labelling.labels.class_shares(&self.roll).filter(|_| self.recodes),
            is_recoded_afresh: labels == Labels::Afresh,
            ..memory.admit(&self.roll, self.before.deliveries)
        };
        let higher = memory.risk.add(measurement, std::mem::take(&mut self.coverage), &attendance);
        add_earlier_columns(measurement, &higher);
        measurement.has_dates = higher.has_dates;
        memory.needs = changes::remember(&memory.needs, request.plan);
        if labels == Labels::Frozen {
            memory.emptied.append(&mut self.emptied);
        }
        memory.waiting.clone_from(&labelling.waiting);
        memory.spellings = std::mem::take(&mut self.spellings);
        memory
    }

    /// The newcomers whom this delivery holds back.
    pub fn waiting(&self) -> &[u64] {
        self.labelling.as_ref().map_or(&[], |labelling| &labelling.waiting)
    }

    pub fn earlier_deliveries(&self) -> u32 {
        self.before.deliveries
    }

    /// The same, but at least one if the labels continue those of another study.
    pub fn continued_deliveries(&self) -> u32 {
        self.before.deliveries.max(self.others.is_borrowing().into())
    }

    /// Whether a first delivery has the labels of another study, which no search has judged.
    pub(crate) fn is_borrowing(&self) -> bool {
        self.others.is_borrowing()
    }

    /// The number of patients whom the recipient already has.
    pub(crate) fn delivered_patients(&self) -> u64 {
        self.before.roll.patients().count() as u64
    }

    fn is_frozen(&self) -> bool {
        self.labelling.as_ref().is_some_and(|labelling| !labelling.is_partial)
    }

    fn labels(&self) -> Labels {
        match (self.is_frozen() && !self.before.has_other_labels, self.recodes) {
            (true, _) => Labels::Frozen,
            (false, true) => Labels::Afresh,
            (false, false) => Labels::NotRecoded,
        }
    }

    /// The reason why a recoding cannot be that of the next delivery.
    fn obstacle(&self, labelling: &Labelling, request: &Request<'_>) -> Option<Message> {
        if let Some(reason) = self.others.obstacle(labelling, request.plan) {
            return Some(reason);
        }
        let Labelling { returning, unrecognised, newcomers, .. } = *labelling;
        let (waiting, k) = (labelling.waiting.len(), labelling.labels.class_size);
        let has_only_strangers = returning == 0 && (waiting > 0 || newcomers > 0);
        // A custodian must release all whom it has selected.
        let can_wait = !request.is_partial();
        let must_return = is_complete(request) || self.is_tentative(request);
        let reason = if has_only_strangers && must_return && !self.before.labels.is_empty() {
            nobody_found()
        } else if !self.categories.respelt.is_empty() {
            messages::respelt(&Vec::from_iter(self.categories.respelt.clone()))
        } else if unrecognised >= FEWEST_RENUMBERED.max(returning / 4) {
            message!(
                "study.patients",
                "{unrecognised} of the study's {returning} patients differ from the last delivery \
                 in several demographics, so they seem to be renumbered; export numbers and values \
                 as before, or give other patients a --study of their own",
                "本研究的 {returning} 名患者中有 {unrecognised} 名的多项人口学信息与上次交付不同，\
                 疑似已重新编号；请按原有编号和写法导出，若为其他患者，请另行指定 --study"
            )
        } else if waiting > 0 && !can_wait {
            message!(
                "study.patients",
                "too few patients are new to hide each other ({waiting}; k = {k}), and this run \
                 cannot hold their records back; leave them out until more have come",
                "新增患者过少，无法相互掩护（{waiting} 名，k = {k}），且本次运行无法暂缓其记录；\
                 请先不导出这些患者，待人数足够后再交付"
            )
        } else {
            return None;
        };
        Some(reason)
    }

    /// Begins anew, but only for other patients than the recipient has. Those would get their
    /// pseudonyms again, with labels that cut across the first.
    fn restart_with_others(&mut self, request: &Request<'_>, reason: Message) {
        if !request.study.delivery_terms().is_first && !self.before.labels.is_empty() {
            self.abandoned = Some((std::mem::take(&mut self.before.roll), reason));
        }
        self.restart();
    }

    fn restart(&mut self) {
        let deliveries = self.before.deliveries;
        self.before = Register { deliveries, has_other_labels: true, ..Register::default() };
        self.has_restarted = true;
        self.spellings = Spellings::default();
        self.categories = CategoryChanges::default();
    }

    /// The labels after this delivery, if it has kept earlier ones.
    fn continued_labels(&self) -> Option<&FrozenLabels> {
        (!self.before.labels.is_empty()).then_some(&*self.labelling.as_ref()?.labels)
    }
}

/// Whether a patient's labels depend on the other patients.
pub fn recodes(plan: &Plan) -> bool {
    plan.privacy.as_ref().is_some_and(|privacy| privacy.asks() && privacy.searches())
}

/// Whether the runs under a study's id belong together. All that goes to a named recipient does.
pub(crate) fn is_named(request: &Request<'_>) -> bool {
    request.study.id() != request.plan.head.name || request.study.handover().recipient.is_some()
}

/// Whether the run only prepares a delivery, as the desk's runs do. Its warnings name no commands.
pub(crate) fn is_trial(request: &Request<'_>) -> bool {
    request.study.record_place().is_some_and(|place| place.trial.is_some())
}

/// The driver and every task of a cluster hold all labels, so a larger study does not freeze them.
const MOST_SHARDS_ON_CLUSTER: usize = 8;

/// Fewer patients with several changed demographics are taken for corrected.
const FEWEST_RENUMBERED: u64 = 8;
