//! Responds to an audit challenge by disclosing the sampled rows to the auditor, except those that
//! must not leave the hospital.

mod draws;
mod withholding;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Instant;

use chacha20::ChaCha20Rng;
use medveil_decisions::{Decisions, Opening};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::Prf;
use medveil_ledger::action::AuditAnswer;
use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::{AccountId, ChallengeId, Digest, Outcome, ReleaseId, Versioned};
use medveil_table::Order;
use rand_core::SeedableRng as _;

use self::draws::Draws;
use self::withholding::{Screen, Ties, Withheld};
use crate::amendments::Amendments;
use crate::classes::scope::Scope;
use crate::custodian::{Custodian, openings_file};
use crate::error::{CustodianError, JobError, file_fault};
use crate::exclusions::Exclusions;
use crate::grant::Grant;
use crate::interrupt::{Interrupt, Point};
use crate::keys::ReleaseKeys;
use crate::keys::suite;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, at, latest, version};
use crate::linkage::identities::{self, Identity};
use crate::linkage::{pins, study_of};
use crate::models::Models;
use crate::openings::{
    Attachments, Fate, OpenedLinks, OpenedParent, OpenedRecord, OpenedRow, Openings, digest,
};
use crate::persons::{Issuer, StoredIssuer as _};
use crate::project::continuation::earlier_figures;
use crate::proven_consents::{ProvenConsents, height_before};
use crate::proven_file::ProvenFile;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::recovery::Objectors;
use crate::register::OpenedRegister;
use crate::run::Private;
use crate::selection::Selection;
use crate::selection::evidence::{Evidence, deciding_rows, row_limit};
use crate::source::{Dataset, place};
use crate::stated_shifts::StatedShifts;
use crate::vault::Vault;

/// A file of a release, with the record of the source that each of its records comes from.
struct Output {
    side: ProvenFile,
    made_of: Vec<u64>,
    /// The order of the records, if they are shuffled.
    order: Option<Order>,
}

impl Output {
    /// `made_of` lists the records of the source that were not dropped.
    fn new(side: ProvenFile, mut made_of: Vec<u64>, order: Option<Order>) -> Self {
        if let Some(order) = &order {
            // A record's number has 32 bits, so the start of its rank fits in front of it. Sorting
            // in place takes a fifth of the memory of sorting by whole ranks.
            let start = |record: u64| ((order.rank(record) >> 96) as u64) << 32;
            made_of.iter_mut().for_each(|record| *record |= start(*record));
            made_of.sort_unstable();
            for tied in made_of.chunk_by_mut(|a, b| a >> 32 == b >> 32) {
                tied.iter_mut().for_each(|record| *record &= u64::from(u32::MAX));
                tied.sort_unstable_by_key(|record| order.rank(*record));
            }
        }
        Output { side, made_of, order }
    }

    /// The position in the file of a record of the source.
    fn place(&self, record: u64) -> Option<u64> {
        let found = match &self.order {
            // Images are in the order of their new names.
            _ if self.side.records.layout.format().is_folder() => {
                self.made_of.iter().position(|other| *other == record)
            }
            Some(order) => {
                let rank = |record: &u64| order.rank(*record);
                self.made_of.binary_search_by_key(&rank(&record), rank).ok()
            }
            None => self.made_of.binary_search(&record).ok(),
        };
        found.map(|at| at as u64)
    }
}

/// The source and the release.
struct Sides {
    source: Vec<ProvenFile>,
    schema: Vec<SchemaFile>,
    patients: RecordPatients,
    output: Vec<Output>,
    private: Private,
    objectors: Objectors,
    issuer: Issuer,
    members: BTreeSet<String>,
}

/// The part of the source that an answer shows.
struct Disclosure {
    draws: Draws,
    withheld: Withheld,
    /// The drawn rows that are opened, in the order of the draws.
    opened: Vec<u64>,
    /// The request's selection, and the rows that it read of the opened patients.
    selection: Option<(Selection, Vec<u64>)>,
    exclusions: Exclusions,
    register: OpenedRegister,
}

/// The treatment of a source record in a release.
#[derive(Clone, Copy)]
enum RowFate {
    Outside,
    Dropped,
    /// It is in the release, as record `record` of file `file`. `place` is its number in the whole
    /// release.
    Released {
        file: usize,
        record: u64,
        place: u64,
    },
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Opens the rows that a challenge drew, and posts the answer.
    pub(crate) fn answer_challenge(&mut self, id: ChallengeId) -> Result<(), JobError> {
        let challenge = latest::<Challenge>(&self.ledger, &id)?
            .ok_or_else(|| Reason::Ledger { name: "challenge.unknown".into() })?
            .value;
        if challenge.verdict.is_some() {
            return Ok(());
        }
        let since = Instant::now();
        let path = openings_file(&self.settings.folder, id);
        // Openings that have already been sealed are the answer.
        if !path.exists() {
            self.check_not_lost(challenge.release, challenge.version)?;
            let sealed = self.seal(id, &challenge)?;
            let partial = path.with_extension("partial");
            crate::durable::write(&path, &partial, &sealed).map_err(file_fault(&path))?;
            self.interrupt.at(Point::Opened)?;
        }
        // Only now, since the auditor may still need openings that a restore has lost.
        if challenge.answer.is_some() {
            return Ok(());
        }
        let sealed = fs::read(&path).map_err(file_fault(&path))?;
        let outcome = self.act(AuditAnswer { challenge: id, openings: digest(&sealed) })?;
        self.record_step("answer", since);
        match outcome {
            Outcome::Applied => Ok(()),
            // The answer was posted before the custodian was stopped.
            Outcome::Refused(refusal) if refusal.name == "challenge.answered" => Ok(()),
            Outcome::Refused(refusal) => {
                Err(Reason::Ledger { name: refusal.name.into_owned() }.into())
            }
        }
    }

    fn seal(&self, id: ChallengeId, challenge: &Challenge) -> Result<Vec<u8>, JobError> {
        let release = version::<Release>(&self.ledger, &challenge.release, challenge.version)?
            .ok_or_else(|| Reason::Ledger { name: "release.unknown".into() })?;
        let (openings, attachments) = self.openings(id, challenge, &release)?;
        // The randomness follows from the dataset's key and the content. So the same openings
        // always give the same sealed bytes, and different ones never share randomness. The key
        // alone does not reveal the content.
        let (_, study) = self.dataset(release.value.dataset)?;
        let content = openings.content(&attachments).to_string();
        let seed = study.subkey(&["openings-seal", &id.to_string(), &content]);
        let sealed =
            openings.seal_with(&attachments, challenge.reader, &mut ChaCha20Rng::from_seed(*seed));
        // Nothing is opened for a key that keeps no secret.
        Ok(sealed.map_err(|_| Reason::Ledger { name: "custodian.reader".into() })?)
    }

    fn openings(
        &self,
        id: ChallengeId,
        challenge: &Challenge,
        posted: &Versioned<Release>,
    ) -> Result<(Openings, Attachments), JobError> {
        let (release, dataset_id) = (challenge.release, posted.value.dataset);
        let figures = &posted.value.figures;
        let (settings, study) = self.dataset(dataset_id)?;
        let folder = self.release_folder(release, posted.version);
        let receipt =
            fs::read_to_string(folder.join("receipt.json")).map_err(|_| Reason::Destroyed)?;
        let receipt =
            Receipt::parse(&receipt).map_err(|error| CustodianError::Job(error.to_string()))?;
        let keys = self.release_keys(posted.value.request, dataset_id)?;
        let output_key = keys.output_leaf_key(release, receipt.suite, posted.version);

        let plan = receipt.plan().map_err(|error| CustodianError::Job(error.to_string()))?;
        let order = |file: &str| keys.order(release, &plan, file);
        let mut sides = self.sides(release, posted, &receipt, &output_key, &order)?;
        let Disclosure { draws, withheld, opened, selection, exclusions, register } =
            self.disclosure(id, challenge, posted, &sides)?;

        // Everything else that names a patient follows from the opened rows.
        let (amendments, shifts) = sides.statements(&plan, &settings.patient, &opened)?;
        let keys = keys.knowing(sides.private.known.as_deref().map(KnownList::of_text));
        let decisions = self.open_decisions(posted, (&receipt, &keys), &sides.given(&opened)?)?;
        let identities = plan.links().then(|| sides.identities(opened.iter())).transpose()?;
        let mut pins = std::mem::take(&mut sides.private.pins);
        pins.retain(|number, _| identities.as_ref().is_some_and(|all| all.contains_key(number)));
        let identifying = identities.iter().flat_map(BTreeMap::values).flat_map(|it| &it.rows);
        let deciding = selection.iter().flat_map(|(_, rows)| rows);
        let wanted: Vec<u64> = opened.iter().chain(identifying).chain(deciding).copied().collect();
        let parents = sides.parents(&wanted)?;
        sides.open(wanted.iter().chain(parents.iter().map(|(_, row)| row)))?;
        let parents = parents.into_iter().map(|parent| sides.parent(parent));
        let parents = parents.collect::<Result<_, _>>()?;
        let selection =
            selection.map(|(selection, rows)| sides.evidence(&selection, &rows)).transpose()?;
        let links = identities.map(|it| self.links(posted, it, &sides)).transpose()?;
        let (mut rows, mut made_of) = (Vec::new(), Vec::new());
        for (row, origin) in draws.0 {
            rows.push(self.open_row(&sides, &withheld, row)?);
            made_of.push(origin.map(|row| self.open_row(&sides, &withheld, row)).transpose()?);
        }
        let leaf_key = |name: &str| *study.subkey(&["input-leaves", name]);
        let schema = self.store.versions(settings.label)?.into_iter();
        let mut schema = schema
            .filter(|(number, ..)| *number == figures.dataset_version)
            .map(|(.., schema)| schema);
        let openings = Openings {
            challenge: id,
            release,
            plan: receipt.plan.to_string(),
            key: keys.key,
            seed: keys.seed,
            schema: schema.next_back().unwrap_or_default(),
            patient: settings.patient.clone(),
            source: sides
                .source
                .iter()
                .map(|side| side.file(leaf_key(&side.records.name), &sides.schema))
                .collect(),
            output: sides
                .output
                .iter()
                .map(|output| output.side.file(output_key, &sides.schema))
                .collect(),
            generalised: if decisions.is_none() { generalised(&receipt) } else { Vec::new() },
            rows,
            made_of,
            links,
            known: sides.private.known.take(),
        };
        let attachments = Attachments {
            decisions,
            shifts,
            exclusions: Some(exclusions),
            pins,
            parents,
            amendments,
            selection,
            register,
        };
        Ok((openings, attachments))
    }

    /// Draws the rows, and decides which of them are opened.
    fn disclosure(
        &self,
        id: ChallengeId,
        challenge: &Challenge,
        posted: &Versioned<Release>,
        sides: &Sides,
    ) -> Result<Disclosure, JobError> {
        let grant = self.grant_of(posted)?.ok_or(Reason::NotGranted { status: "unknown" })?;
        let selection = self.selection(posted.value.request, &grant.request.ask)?;
        let mut draws = Draws::new(challenge, sides, posted.value.figures.records);

        // Read the decisions of the drawn patients, up to the challenge.
        let challenged_at = height_before(&self.ledger, id)?;
        let drawn = sides.patients_of(draws.rows()).collect();
        let mut register =
            self.open_register(challenge.release, posted, challenged_at, (sides.issuer, &drawn))?;
        let objectors = self.other_objectors(&grant, challenged_at)?;
        let mut ties = BTreeMap::new();
        for patient in drawn {
            let at_selection = self.tie_in_release(sides, Some(patient))?;
            let objecting = objectors.get(&*sides.issuer.id(patient)).copied();
            ties.insert(patient.to_owned(), Ties { at_selection, objecting });
        }
        let handles = ties.values().filter_map(|ties| ties.at_selection).map(|(handle, _)| handle);
        let consents = ProvenConsents::new(
            &self.ledger,
            (posted, &grant),
            challenged_at,
            (&register, sides.issuer),
            handles,
        )?;

        // Withhold what consents or the grant exclude.
        let mut schema = sides.schema.clone();
        sides.private.amendments.apply(&mut schema);
        let scope = Scope {
            granted: &grant.request.ask.classes,
            schema: &schema,
            patient: &self.dataset(posted.value.dataset)?.0.patient,
            selection: selection.as_ref(),
        };
        let screen = Screen { sides, grant: &grant, scope, consents: &consents, ties: &ties };
        let mut withheld = screen.withhold(&draws.rows().collect())?;

        // An absence that the evidence for the selection does not reach needs no row either.
        let mut histories = BTreeMap::new();
        if let Some(selection) = &selection {
            let candidates = draws.opened(&withheld);
            let sample: Vec<&str> = sides.patients_of(candidates.iter().copied()).collect();
            let limit = row_limit(challenge.rows);
            histories = deciding_rows(selection, &sides.schema, &sides.patients, &sample, limit);
            for row in candidates {
                let (file, record) = sides.place(row)?;
                let patient = sides.patients.get(file, record);
                if matches!(sides.fate(file, record), RowFate::Outside)
                    && patient.is_some_and(|patient| !histories.contains_key(patient))
                {
                    withheld.add_unsampled(row);
                }
            }
        }

        // Keep only the evidence for the draws that the answer has room for.
        draws.limit_images(sides, &withheld)?;
        let (opened, exclusions) = (draws.opened(&withheld), withheld.exclusions(draws.rows()));
        let shown: BTreeSet<&str> = sides.patients_of(opened.iter().copied()).collect();
        histories.retain(|patient, _| shown.contains(patient));
        let selection = selection.map(|it| (it, histories.into_values().flatten().collect()));
        let witnesses = exclusions.witnesses.iter().filter_map(|witness| witness.number.as_deref());
        let (witnesses, last_batch): (BTreeSet<&str>, _) =
            (witnesses.collect(), consents.last_batch());
        register.retain(|patient, batch| {
            witnesses.contains(patient) || shown.contains(patient) && batch <= last_batch
        });
        Ok(Disclosure { draws, withheld, opened, selection, exclusions, register })
    }

    /// Proves the stored decisions about the `wanted` records; `None` for a release that has not
    /// committed to any.
    fn open_decisions(
        &self,
        posted: &Versioned<Release>,
        (receipt, keys): (&Receipt, &ReleaseKeys),
        wanted: &BTreeMap<String, BTreeSet<u64>>,
    ) -> Result<Option<Opening>, JobError> {
        let release = ReleaseId::derive(posted.value.request, posted.value.dataset);
        // Only the ledger tells whether the release has committed to decisions.
        let is_bound = posted.value.figures.seed != keys.commitment(release, receipt.suite, None);
        let Some(root) = receipt.decisions_root.filter(|_| is_bound) else { return Ok(None) };

        let study = keys.deciding(keys.study(release, receipt.suite), release, posted.version);
        let file = fs::File::open(self.decisions_path(release, posted.version));
        let opening = Decisions::open(file.map_err(|_| Reason::Destroyed)?, &study, &root.0)
            .and_then(|decisions| Opening::new(&decisions, &study, wanted));
        Ok(Some(opening.map_err(|error| Reason::PlanFailed { fault: error.to_string() })?))
    }

    /// The proofs of these patients' linked pseudonyms. Their rows must be open.
    fn links(
        &self,
        posted: &Versioned<Release>,
        identities: BTreeMap<String, Identity>,
        sides: &Sides,
    ) -> Result<OpenedLinks, JobError> {
        let unknown = || Reason::Ledger { name: "request.unknown".into() };
        let request =
            latest::<Request>(&self.ledger, &posted.value.request)?.ok_or_else(unknown)?;
        let contract = at::<Contract>(&self.ledger, &request.value.ask.contract, posted.height)?;
        let study = study_of(&contract.ok_or_else(unknown)?.value.terms)?;
        let record = |row| {
            let (file, record) = sides.place(row)?;
            sides.source[file].record(record)
        };
        self.open_links((posted.value.dataset, study), identities, &record)
    }

    /// The source and the posted release, without opened records.
    fn sides(
        &self,
        release: ReleaseId,
        posted: &Versioned<Release>,
        receipt: &Receipt,
        output_key: &Hash,
        order: &dyn Fn(&str) -> Option<Order>,
    ) -> Result<Sides, JobError> {
        let id = posted.value.dataset;
        let (settings, study) = self.dataset(id)?;
        let folder = self.release_folder(release, posted.version);
        let source = self.open_version(id, posted.value.figures.dataset_version)?;
        let patients = RecordPatients::read(&source, &settings.patient)?;
        let private = self.read_private(release, posted.version)?;
        let mut output = Vec::with_capacity(private.given.len());
        for name in private.given.keys() {
            // The file of a patient whom a rule drops is not in the release.
            if private.kept(name).next().is_none() && !folder.join(name).exists() {
                continue;
            }
            let schema = source.schema.iter().find(|file| file.path == *name);
            let layout = schema.and_then(|file| file.layout());
            let layout = layout
                .ok_or_else(|| Reason::Source { fault: format!("{name}: not in the schema") })?;
            let records = Records::read(&folder.join(name), name, layout)?;
            let key = Prf::new(receipt.suite, output_key);
            let side = ProvenFile::new(records, receipt.suite, key)?;
            output.push(match layout.format().is_folder() {
                true => Output::new(side, private.images.clone(), None),
                false => Output::new(side, private.kept(name).collect(), order(name)),
            });
        }
        let Dataset { files, schema } = source;
        let proven = |records: Records| {
            let key = study.prf(&["input-leaves", &records.name]);
            ProvenFile::new(records, suite(settings.hashes), key)
        };
        let source = files.into_iter().map(proven).collect::<Result<_, _>>()?;
        let (issuer, members) =
            (Issuer::in_schema(&schema), self.store.members(release, posted.version)?);
        let mut objectors = match self.grant_of(posted)? {
            Some(grant) => self.excluded_by_handles(posted, &grant)?,
            None => Objectors::new(),
        };
        // A link that was found after the selection says nothing against the patients inside.
        objectors.retain(|id, _| issuer.number(id).is_some_and(|number| !members.contains(number)));
        Ok(Sides { source, schema, patients, output, private, objectors, issuer, members })
    }

    /// The patients whom a further handle has kept out of a version, or of an earlier one.
    fn excluded_by_handles(
        &self,
        posted: &Versioned<Release>,
        grant: &Grant,
    ) -> Result<Objectors, JobError> {
        let figures = &posted.value.figures;
        let mut objectors = Objectors::new();
        for figures in earlier_figures(&self.ledger, posted)?.iter().chain([figures]) {
            objectors.extend(self.other_objectors(grant, figures.cohort_at)?);
        }
        Ok(objectors)
    }

    /// The handle that decided on a patient when the release was made.
    fn tie_in_release(
        &self,
        sides: &Sides,
        patient: Option<&str>,
    ) -> Result<Option<(AccountId, Digest)>, CustodianError> {
        let Some(number) = patient else { return Ok(None) };
        let id = sides.issuer.id(number);
        // A column that was declared after the selection does not make an omission wrong.
        let tie = match sides.members.contains(number) {
            true => self.store.admitting_tie(&id)?,
            false => self.store.tie(&id)?.map(|(tie, _)| tie),
        };
        Ok(sides.objectors.get(&*id).copied().or(tie.map(|tie| (tie.handle, tie.salt))))
    }

    /// A drawn row. Of one that is withheld, only its number and its fate are given.
    fn open_row(
        &self,
        sides: &Sides,
        withheld: &Withheld,
        row: u64,
    ) -> Result<OpenedRow, JobError> {
        let (file, record) = sides.place(row)?;
        let is_open = !withheld.contains(row);
        let fate = match sides.fate(file, record) {
            RowFate::Outside => Fate::Outside,
            RowFate::Dropped => Fate::Dropped,
            RowFate::Released { file, record, place } if is_open => {
                Fate::Released { place, released: sides.output[file].side.record(record)? }
            }
            RowFate::Released { place, .. } => {
                Fate::Released { place, released: OpenedRecord::WITHHELD }
            }
        };
        if !is_open {
            return Ok(OpenedRow { row, raw: OpenedRecord::WITHHELD, tie: None, fate });
        }
        let tie = self.tie_in_release(sides, sides.patients.get(file, record))?;
        Ok(OpenedRow { row, raw: sides.source[file].record(record)?, tie, fate })
    }
}

/// For each table of a release, the columns that a search has generalised.
fn generalised(receipt: &Receipt) -> Vec<(String, Vec<String>)> {
    let mut files = Vec::new();
    for file in &receipt.files {
        let columns = file.search.iter().flat_map(|search| &search.columns);
        let coarser = columns.filter(|column| column.level > 0).map(|column| column.column.clone());
        files.push((file.path.clone(), coarser.collect()));
    }
    files
}

impl Sides {
    /// The patient of each of these rows that has one.
    fn patients_of(&self, rows: impl Iterator<Item = u64>) -> impl Iterator<Item = &str> {
        let places = rows.filter_map(|row| self.place(row).ok());
        places.filter_map(|(file, record)| self.patients.get(file, record))
    }

    /// The release's amendments and the shifts of its groups, with only the patients of these rows.
    fn statements(
        &self,
        plan: &Plan,
        patient: &str,
        rows: &[u64],
    ) -> Result<(Amendments, StatedShifts), Reason> {
        let Private { amendments, group_shifts, .. } = &self.private;
        let mut amendments = amendments.clone();
        if !amendments.names_patients() && group_shifts.is_empty() {
            return Ok((amendments, StatedShifts::default()));
        }
        let mut schema = self.schema.clone();
        amendments.apply(&mut schema);
        let (models, mut drawn) = (Models::new(&schema, plan, patient), BTreeSet::new());

        // A table names its patients by the key of its model, which need not be that of consents.
        let mut subjects =
            BTreeSet::from_iter(self.patients_of(rows.iter().copied()).map(String::from));
        for (at, side) in self.source.iter().enumerate() {
            let Some(key) = models.patient_key(&side.records.name) else { continue };
            let places = rows.iter().filter_map(|row| self.place(*row).ok());
            let records = places.filter(|(file, _)| *file == at).map(|(_, record)| record);
            let ids: Vec<String> = if models.through(&side.records.name).is_some() {
                records.filter_map(|row| self.patients.get(at, row)).map(String::from).collect()
            } else {
                let ids = side.records.patients(&key.name)?;
                records.filter_map(|record| ids.get(record as usize)?.clone()).collect()
            };
            subjects.extend(ids.iter().map(|id| key.identity(id).into_owned()));
            drawn.extend(ids);
        }
        amendments.keep_patients(&drawn);
        subjects.append(&mut drawn);
        Ok((amendments, group_shifts.of_patients(plan, &subjects)))
    }

    /// Those of these rows that the run was given, as record numbers by file.
    fn given(&self, rows: &[u64]) -> Result<BTreeMap<String, BTreeSet<u64>>, Reason> {
        let mut given = BTreeMap::<String, BTreeSet<u64>>::new();
        for row in rows {
            let (file, record) = self.place(*row)?;
            if !matches!(self.fate(file, record), RowFate::Outside) {
                given.entry(self.source[file].records.name.clone()).or_default().insert(record);
            }
        }
        Ok(given)
    }

    /// The file and the record number of a row of the source.
    fn place(&self, row: u64) -> Result<(usize, u64), Reason> {
        place(row, self.source.iter().map(|side| side.records.len())).ok_or_else(|| {
            Reason::Source { fault: "a row that was drawn is not in the source".into() }
        })
    }

    /// The rows through which these rows reach their patients, each after the file that needs it.
    fn parents(&self, rows: &[u64]) -> Result<BTreeSet<(usize, u64)>, Reason> {
        let mut parents = BTreeSet::new();
        for row in rows {
            let (mut file, mut record) = self.place(*row)?;
            while let Some(parent) = self.patients.parent(file, record) {
                let before = self.source[..parent.0].iter().map(|side| side.records.len());
                parents.insert((file, before.sum::<u64>() + parent.1));
                (file, record) = parent;
            }
        }
        Ok(parents)
    }

    /// One of [`Sides::parents`] with its proof. It must be open.
    fn parent(&self, (child, row): (usize, u64)) -> Result<OpenedParent, Reason> {
        let (file, record) = self.place(row)?;
        Ok(OpenedParent { child: child as u32, row, raw: self.source[file].record(record)? })
    }

    /// The evidence for a selection. Its rows must be open.
    fn evidence(&self, selection: &Selection, rows: &[u64]) -> Result<Evidence, Reason> {
        let opened = |row: &u64| {
            let (file, record) = self.place(*row)?;
            Ok((*row, self.source[file].record(record)?))
        };
        let rows = rows.iter().map(opened).collect::<Result<_, Reason>>()?;
        Ok(Evidence { document: selection.document.as_bytes().to_vec(), rows })
    }

    /// The identities of the patients of those rows that are in the release.
    fn identities<'a>(
        &self,
        rows: impl Iterator<Item = &'a u64>,
    ) -> Result<BTreeMap<String, Identity>, Reason> {
        let mut wanted = BTreeSet::new();
        for row in rows {
            let (file, record) = self.place(*row)?;
            if matches!(self.fate(file, record), RowFate::Released { .. }) {
                wanted.extend(self.patients.get(file, record).map(str::to_owned));
            }
        }
        let files = self.source.iter().map(|side| &side.records).zip(&self.schema);
        let mut identities = identities::of_source(files, &self.patients, &wanted)?;
        pins::apply(&self.private.pins, &mut identities);
        Ok(identities)
    }

    /// The size of a row that is an image, raw and released; 0 for other rows.
    fn image_bytes(&self, row: u64) -> Result<u64, Reason> {
        let (file, record) = self.place(row)?;
        let Some(raw) = self.source[file].records.image(record) else { return Ok(0) };
        let released = match self.fate(file, record) {
            RowFate::Released { file, record, .. } => self.output[file].side.records.image(record),
            RowFate::Outside | RowFate::Dropped => None,
        };
        Ok(raw.size + released.map_or(0, |image| image.size))
    }

    /// The treatment of a source record.
    fn fate(&self, file: usize, record: u64) -> RowFate {
        let name = &self.source[file].records.name;
        if !self.private.given.get(name).is_some_and(|given| given.contains(record)) {
            return RowFate::Outside;
        }
        let mut before = 0;
        for (file, output @ Output { side, .. }) in self.output.iter().enumerate() {
            if side.records.name == *name {
                let Some(at) = output.place(record) else { return RowFate::Dropped };
                return RowFate::Released { file, record: at, place: before + at };
            }
            before += side.records.len();
        }
        RowFate::Dropped
    }

    /// The row of the source that a record of the release comes from.
    fn row_of(&self, record: u64) -> Option<u64> {
        let (file, at) = place(record, self.output.iter().map(|output| output.side.records.len()))?;
        let Output { side, made_of, .. } = &self.output[file];
        let record = made_of.get(usize::try_from(at).ok()?)?;
        let before =
            self.source.iter().take_while(|source| source.records.name != side.records.name);
        Some(before.map(|source| source.records.len()).sum::<u64>() + record)
    }

    /// Reads rows and their released records, with one pass for each file.
    fn open<'a>(&mut self, rows: impl Iterator<Item = &'a u64>) -> Result<(), Reason> {
        let (mut raw, mut made): (BTreeMap<usize, BTreeSet<u64>>, BTreeMap<usize, BTreeSet<u64>>) =
            Default::default();
        for row in rows {
            let (file, record) = self.place(*row)?;
            raw.entry(file).or_default().insert(record);
            if let RowFate::Released { file, record, .. } = self.fate(file, record) {
                made.entry(file).or_default().insert(record);
            }
        }
        for (file, records) in &raw {
            self.source[*file].open(records)?;
        }
        made.iter().try_for_each(|(file, records)| self.output[*file].side.open(records))
    }
}
