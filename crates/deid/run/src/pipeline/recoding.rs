//! Stage 5: recodes all tables and the other formats together.
//!
//! Classes of k do not bound what dates and other columns give away. So under a limit on the
//! measured risk, the recoding is rehearsed, and tightened until the measure is within the limit.
//! The last rehearsal of tables then is the measure that the release states.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Knowledge;
use medveil_deid_core::relabel::{Fact, Labeller};
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::request::Request;
use medveil_recoding::register::SharedLabels;
use medveil_recoding::{LocalRecoding, Observations, Recoder, Tightening};
use medveil_risk::{Breakdown, Linker};
use medveil_schema::meaning::RowUnit;
use medveil_schema::{Column, Table};
use medveil_study::flattened::{FlatRecords, shifts_dates};
use medveil_study::succession::Succession;
use medveil_study::succession::records::title;

use super::bound_plan::{BoundPlan, fault_of_all, read};
use crate::recoding::{PatientTable, RecodedPatients, Spans};
use crate::visits::{Labels, Visits};

/// After so many rehearsals the run gives up, and is refused. Classes may have to grow again after
/// each restart.
const MOST_REHEARSALS: usize = 48;

/// The bound plan with the labels that replace quasi-identifiers.
pub(super) struct Recoding<'a> {
    pub(super) bound: BoundPlan<'a>,
    /// `None` unless the plan asks for local recoding.
    pub(super) local: Option<LocalRecoding>,
    /// The result for the formats other than tables, by their names.
    pub(super) of_formats: BTreeMap<&'static str, RecodedPatients>,
    /// The labels of their visits, unless only demographics change.
    pub(super) labels: Option<Arc<Labels>>,
    /// If a rehearsal was saved: the risk above which it would have tightened the recoding.
    pub(super) unrehearsed_target: Option<f64>,
    /// The sample of the last rehearsal, if the release states its measure.
    pub(super) rehearsed: Option<Linker>,
    pub(super) succession: Succession,
    /// The patients of the formats other than tables, until they are recoded.
    others: Vec<(&'static str, PatientTable)>,
    /// Their rows, if a rehearsal may need them, and their visits, if a recipient knows one.
    rows: FlatRecords,
    visits: Option<Visits>,
}

/// When a recoding is rehearsed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RehearsalPolicy {
    /// Only if the models are unlikely to be enough, or the release cannot be written twice.
    IfNeeded,
    Always,
}

impl<'a> Recoding<'a> {
    pub(super) fn new(
        bound: BoundPlan<'a>,
        rehearse: RehearsalPolicy,
    ) -> Result<Self, DatasetError> {
        let recodes = bound.schema.request().plan.recodes_locally();
        let succession = Succession::new(&bound.schema.request())?;
        let mut recoding = Recoding {
            bound,
            local: None,
            of_formats: BTreeMap::new(),
            unrehearsed_target: None,
            rehearsed: None,
            succession,
            others: Vec::new(),
            labels: None,
            rows: FlatRecords::default(),
            visits: None,
        };
        if recodes {
            recoding.local = Some(recoding.solve(rehearse)?);
        }
        if let Some(labels) = recoding.labels.clone() {
            let labeller: Labeller = Arc::new(move |keys: [&str; 2], fact: Fact, value: &str| {
                labels.get(keys, fact, value)
            });
            recoding.bound.formats.set_labeller(&labeller);
        }
        Ok(recoding)
    }

    fn solve(&mut self, rehearse: RehearsalPolicy) -> Result<LocalRecoding, DatasetError> {
        if cluster::of(&self.bound.schema.sources.files).is_some() {
            let shards = self.first_try(&[]).shards();
            self.bound.tables.shared.set_shards(shards);
        }
        self.succession.begin_observing(&mut self.bound.tables.shared);
        let mut tables = self.observe_tables()?;
        self.observe_formats(&mut tables, rehearse)?;
        let schema = self.bound.schema;
        self.succession
            .observe(&tables, &schema.request())
            .map_err(|error| fault_of_all(&schema.sources.files, error))?;
        self.succession.end_observing(&mut self.bound.tables.shared, &self.rows)?;
        let mut local = self.tighten(Recoder::new(tables), rehearse)?;
        self.succession.note_columns(schema.extract.schema().tables(), &local);
        self.labels = Labels::new(&local, self.visits.take().as_ref(), self.succession.labelling())
            .map(Arc::new);
        self.rows = FlatRecords::default();
        let formats = self.bound.formats.recodable();
        for ((name, patients), (_, format)) in self.others.drain(..).zip(formats) {
            // Even where no patient has a trait, other resources may repeat those of theirs.
            if local.refusals().is_empty() {
                let found = local.take(&title(name));
                let recoded = patients.apply(found.as_ref(), format, &schema.request())?;
                self.of_formats.insert(name, recoded);
            }
        }
        Ok(local)
    }

    fn tighten(
        &mut self,
        mut recoder: Recoder,
        rehearse: RehearsalPolicy,
    ) -> Result<LocalRecoding, DatasetError> {
        let schema = self.bound.schema;
        let request = &schema.request();
        let limit = Linker::limit(request.plan);
        let knows_visit = Knowledge::assumed_by(request.plan) == Knowledge::OneVisit;
        let first = self.first_try_in_study(&mut recoder)?;
        let mut tightening = self
            .succession
            .keep_emptied(first, recoder.tables(), schema.extract.schema())
            .map_err(|error| fault_of_all(&schema.sources.files, error))?;
        let first_try_held = request.trial.map(|trial| &trial.cache.first_try_held);
        let has_held = first_try_held.is_some_and(|held| held.load(Ordering::Relaxed));
        let must_rehearse = rehearse == RehearsalPolicy::Always
            || cluster::of(&schema.sources.files).is_some()
            || tightening.emptied().is_empty()
                && !has_held
                && self.expects_tightening(recoder.tables());
        let mut columns = schema.extract.schema().tables().iter().flat_map(|table| &table.columns);
        let has_states = columns.any(|column| column.is_changing_state() && !column.remove);
        tightening =
            tightening.for_variables(has_states && LocalRecoding::passes_states(request.plan));
        let Some(most) = limit.filter(|_| must_rehearse || knows_visit) else {
            let local = self.recode(&mut recoder.for_last_try(), &tightening)?;
            self.unrehearsed_target = limit.map(|limit| tightening.target(&local, limit));
            return Ok(local);
        };
        let mut local = self.recode(&mut recoder, &tightening)?;
        self.unrehearsed_target = (!must_rehearse && !local.has_dates()).then_some(most);
        // Demographics seldom need more than two tries, so each collects all that a release states.
        // The records of other formats are measured only as they are written.
        let keeps_sample = Knowledge::assumed_by(request.plan) == Knowledge::Demographics
            && schema.sources.files.iter().all(|source| source.format.table().is_some());
        for rehearsal in 0..MOST_REHEARSALS {
            if self.unrehearsed_target.is_some() || !local.refusals().is_empty() {
                break;
            }
            let needs_echo = |found: &Breakdown| tightening.needs_echo(&local, found, most);
            let limit = tightening.target(&local, most);
            let narrow = if keeps_sample { identity } else { Linker::for_breakdown };
            let linker = self.rehearse(&local, narrow)?;
            let found = linker.breakdown(limit, &needs_echo);
            self.rehearsed = keeps_sample.then(|| linker.keeping_sample());
            if let Some(held) = first_try_held.filter(|_| rehearsal == 0) {
                held.store(found.is_none(), Ordering::Relaxed);
            }
            let is_within_limit = found.as_ref().is_some_and(|found| !found.grade.exceeds(most));
            let Some(next) = found.and_then(|found| tightening.next(&local, &found, most)) else {
                break;
            };
            local = self.recode(&mut recoder, &next)?;
            if is_within_limit && !local.conflicts().is_empty() {
                // A reserve for later deliveries is not worth an unmet need.
                local = self.recode(&mut recoder, &tightening)?;
                break;
            }
            tightening = next;
        }
        // Emptying a column does not take it from a recipient who has an earlier delivery.
        let columns = schema.extract.schema().tables();
        let restored = tightening.restoring(|place| self.succession.was_delivered(place, columns));
        if let Some(restored) = restored.filter(|_| local.refusals().is_empty()) {
            let trial = self.recode(&mut recoder, &restored)?;
            let found = self.rehearse(&trial, identity)?.measure();
            let finds_any = found.assumed_risk().is_some_and(|risk| risk > 0.0);
            self.succession.risk_with_earlier_columns = finds_any.then_some(found);
            local = self.recode(&mut recoder.for_last_try(), &tightening)?;
        }
        Ok(local)
    }

    /// Whether a released column tells so much about hidden traits that the first try often fails.
    /// Rehearsing it is then cheaper than writing the release twice.
    fn expects_tightening(&self, tables: &[Observations]) -> bool {
        let schema = self.bound.schema;
        let places = tables.iter().flat_map(Observations::released_columns);
        let mut columns =
            places.filter_map(|(file, at)| schema.extract.schema().table(file)?.columns.get(at));
        // The rows of other formats are kept only for a rehearsal that is certain.
        self.others.is_empty()
            && columns.any(|column| {
                column.is_derived() && !column.is_overruled()
                    || column.groups_patients()
                    || column.kind.map(Kind::class) == Some(Class::FreeText)
            })
    }

    /// The first try, with the labels of the deliveries that the run continues.
    fn first_try_in_study(&mut self, recoder: &mut Recoder) -> Result<Tightening, DatasetError> {
        let (schema, first) = (self.bound.schema, self.first_try(recoder.tables()));
        let (request, sources) = (&schema.request(), &schema.sources.files);
        if self.succession.is_tentative(request) {
            let kept = self.succession.constrain(first.clone(), request.plan, sources);
            if let Some(trial) = self.partition(recoder, &kept)?.take_labelling(&kept) {
                self.succession.test(&trial, request);
            }
        }
        // A custodian must release all whom it has selected.
        Ok(self
            .succession
            .constrain(first, request.plan, sources)
            .with_waiting(!request.is_partial()))
    }

    /// What the first recoding does beyond the plan's models.
    fn first_try(&self, observed: &[Observations]) -> Tightening {
        let schema = self.bound.schema;
        let request = &schema.request();
        let knows_demographics = Knowledge::assumed_by(request.plan) == Knowledge::Demographics;
        let Some(privacy) = request.plan.privacy.as_ref().filter(|_| knows_demographics) else {
            return Tightening::default();
        };
        let tables = schema.extract.schema().tables();
        let has_demographics =
            |table: &&Table| !table.reference && table.columns.iter().any(Column::is_demographic);
        let records = |table: &Table| {
            let source = schema.sources.files.iter().find(|source| source.name == table.file)?;
            let own = || observed.iter().find_map(|all| all.records(&table.file));
            source.spread().map(|spread| spread.0.records()).or_else(own)
        };
        let of_formats = self.others.iter().map(|(_, own)| 1 + usize::from(own.has_events));
        let linked = sorts_of_records(tables) + of_formats.sum::<usize>();
        let records = tables.iter().filter(has_demographics).filter_map(records).sum();
        Tightening::for_demographics(privacy, linked, records)
    }

    fn recode(
        &mut self,
        recoder: &mut Recoder,
        tightening: &Tightening,
    ) -> Result<LocalRecoding, DatasetError> {
        // The sample and the labels of the last try would double the memory.
        self.rehearsed = None;
        if self.succession.discard_labelling() {
            self.bound.tables.shared.follow(&SharedLabels::default(), &[]);
        }
        let (schema, mut local) = (self.bound.schema, self.partition(recoder, tightening)?);
        if let Some(labelling) = local.take_labelling(tightening) {
            self.bound.tables.shared.follow(&labelling.labels, &labelling.waiting);
            self.succession.note_emptied(tightening, schema.extract.schema());
            self.succession.accept(labelling, &schema.request())?;
        }
        Ok(local)
    }

    /// On a cluster, the `recoder` is empty, because the observations stay there.
    fn partition(
        &mut self,
        recoder: &mut Recoder,
        tightening: &Tightening,
    ) -> Result<LocalRecoding, DatasetError> {
        let schema = self.bound.schema;
        let (request, sources) = (&schema.request(), &schema.sources.files);
        if let Some(cluster) = cluster::of(sources) {
            let named = |at: usize| Some((sources[at].name.as_str(), sources[at].spread()?));
            let tables: Vec<_> = self.bound.tables.order().into_iter().filter_map(named).collect();
            let local = cluster.recode_locally(&tables, tightening).map_err(cluster::failed)?;
            self.succession.compare_categories(local.export_categories());
            return Ok(local);
        }
        let plan = (request.plan, request.folder);
        recoder
            .recode(plan, request.study, tightening, schema.job)
            .map_err(|error| fault_of_all(sources, error))
    }

    /// Collects what the release would be under this recoding, ready to be searched. `narrow` may
    /// restrict the linker to what those searches read.
    fn rehearse(
        &mut self,
        local: &LocalRecoding,
        narrow: fn(Linker) -> Linker,
    ) -> Result<Linker, DatasetError> {
        let (schema, tables) = (self.bound.schema, &mut self.bound.tables);
        let (request, sources) = (&schema.request(), &schema.sources.files);
        let job = &Job { progress: &|_| (), ..*schema.job };
        tables.shared.replace_linker(Some(
            narrow(Linker::new(request.plan, request.study)).on_threads(job.threads),
        ));
        for at in tables.order().into_iter().filter(|at| sources[*at].format.table().is_some()) {
            let source = &sources[at];
            let labels = local.get(&source.name);
            read(
                request,
                source,
                tables.beside(at, source),
                job,
                |input, terms, job| match source.spread() {
                    Some(spread) => spread.rehearse(input, terms, labels, job),
                    None => medveil_table::rehearse(input, terms, labels, job),
                },
            )?;
            tables.shared.end_table(&source.name);
        }
        let mut linker = tables.shared.replace_linker(None).expect("the rehearsal began with one");
        if recodes_formats(request) {
            let recoders =
                self.others.iter().map(|(name, all)| all.trial_recoder(local.get(&title(name))));
            let labels = Labels::new(local, self.visits.as_ref(), self.succession.labelling());
            let rows = self.rows.recoded(&Vec::from_iter(recoders))?;
            rows.measure(request.plan, labels.as_ref(), &mut linker, job.threads)?;
        }
        self.succession.inform(&mut linker);
        Ok(linker)
    }

    /// Adds the patients and visits of the other formats to the `tables`.
    fn observe_formats(
        &mut self,
        tables: &mut Vec<Observations>,
        rehearse: RehearsalPolicy,
    ) -> Result<(), DatasetError> {
        let schema = self.bound.schema;
        let (request, sources) = (&schema.request(), &schema.sources.files);
        // Other records than those of a node's release are never recoded.
        if request.is_partial() && !schema.extract.index().identifiers().is_for_selected_records() {
            return Ok(());
        }
        let knows_visit = Knowledge::assumed_by(request.plan) == Knowledge::OneVisit;
        let is_rehearsed =
            recodes_formats(request) && (knows_visit || rehearse == RehearsalPolicy::Always);
        let keeps_rows = is_rehearsed || self.succession.needs_pseudonyms();
        let spans = Spans::default();
        let sees_all_dates = sources.iter().all(|source| {
            source.format.table().is_none()
                && (source.format != Format::Text || cda::is_cda(source))
        });
        for (name, format) in self.bound.formats.recodable() {
            let rows = keeps_rows.then(|| self.rows.add_format(name, format.measured_attributes()));
            format.set_sink(Some(spans.sink(rows.clone())));
            format.want_only_extremes(!keeps_rows);
            let own = sources.iter().filter(|source| source.format.facts().name == name);
            let patients = PatientTable::collect(
                format,
                request,
                own,
                spans.clone(),
                sees_all_dates,
                schema.job,
            )?;
            format.set_sink(rows);
            self.others.push((name, patients));
        }
        tables.extend(self.others.iter().filter_map(|(name, all)| all.observations(&title(name))));
        if is_rehearsed && knows_visit && self.rows.has_formats() {
            let visits = Visits::collect(&self.rows, tables, shifts_dates(request.plan))?;
            tables.extend(self.visits.insert(visits).observations());
        }
        Ok(())
    }

    /// Collects what the rules release in the quasi-identifiers of each table.
    fn observe_tables(&mut self) -> Result<Vec<Observations>, DatasetError> {
        let (schema, tables) = (self.bound.schema, &mut self.bound.tables);
        let (request, sources) = (&schema.request(), &schema.sources.files);
        let mut all = Vec::new();
        for at in tables.order().into_iter().filter(|at| sources[*at].format.table().is_some()) {
            let (source, beside) = (&sources[at], tables.beside(at, &sources[at]));
            let mut observed = read(request, source, beside, schema.job, |input, terms, job| {
                match source.spread() {
                    Some(spread) => spread.observe(input, terms, job),
                    None => medveil_table::observe(input, terms, job),
                }
            })?;
            tables.shared.leave_out(observed.take_left_out());
            all.push(observed);
        }
        Ok(all)
    }
}

/// The number of sorts of patients' records, however they are spread over files. The parts of a
/// table count once, and a table of events counts for their patients too.
fn sorts_of_records(tables: &[Table]) -> usize {
    let mut sorts = BTreeSet::new();
    let mut has_events = false;
    for table in tables.iter().filter(|table| table.link().is_some()) {
        let own = table.columns.iter().filter(|column| column.place.is_none());
        sorts.insert(own.map(|column| &column.name).collect::<BTreeSet<_>>());
        has_events |= table.row != Some(RowUnit::Patient)
            && table.columns.iter().any(|column| column.kind == Some(Kind::EventDate));
    }
    sorts.len() + usize::from(has_events)
}

/// Whether the recoding covers all that a recipient knows of the formats other than tables.
pub(super) fn recodes_formats(request: &Request<'_>) -> bool {
    request.plan.recodes_locally()
        && matches!(
            Knowledge::assumed_by(request.plan),
            Knowledge::Demographics | Knowledge::OneVisit
        )
}
