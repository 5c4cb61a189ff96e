//! Measures the risk and utility of a table, before and after a plan, in one pass and bounded
//! memory.
//!
//! Each worker thread feeds records to a [`Part`]. An [`Assessor`] [absorbs](Assessor::absorb) the
//! parts in source order, and returns an [`Assessment`].
//!
//! These are exact counts for the plan's models, such as k and l. The readers of all formats make
//! them, and the checker uses those readers, so they lie below `medveil-risk`. Only that crate
//! searches for patients, and joins tables or releases.
//!
//! # Modules
//! - `classes`, `risk` and `diversity` compute the risk figures. `tally`, `groups` and
//!   `fingerprint` count in bounded memory, and `followed` tells the threads what is still counted.
//! - `measurement` has the risk of a whole release, which `medveil-risk` measures.
//! - `joined` has the classes over several tables. `population` takes the table as a sample.
//! - `utility` computes the utility figures from a `sample`.
//! - `check` compares the figures with the plan, and `threshold` has the usual limits. `assessment`
//!   has the results. `share` carries the counts of a partition to another machine, and `waiting`
//!   keeps classes on the disk.
//!
//! # Persons, not records
//! The figures count persons. If the table says [whose](Whose) a record is, a patient counts once
//! in each of his classes, however many records he has: k records of one patient hide nobody.
//! Records that name no patient may all belong to one, so they count as one person in each class.
//! If no column names the patients, each record counts as a person, and reports must say so.
//!
//! # Exact and estimated figures
//! Records, and classes up to [`Spec::max_classes`], are counted exactly. Patients are counted
//! exactly while there are at most twice as many pairs of a patient and a class.
//!
//! Above that, the sizes of the largest classes become lower bounds, so that no risk seems smaller
//! than it is. Then a uniform sample of classes is followed ([`Classes`]). Shares and averages are
//! then unbiased estimates with a 95 % interval, and are labelled as estimates. Extremes are those
//! of the sample. Utility figures come from a uniform sample of records.
//!
//! Every figure depends only on the table and the [`Spec`]. Threads, memory and block size do not
//! change a bit.
//!
//! # Limits
//! An assessment contains no value of the data: no category, no minimum or maximum, no mean. It
//! measures the risk only for the quasi-identifiers that were named. A small risk under these
//! attacks does not prove anonymity against others.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};
use followed::Levels;
use sample::{Choice, Row, Sample};
use sensitive::{Meanings, Records, Sensitive};

use crate::cell::{identity, is_same, text};
use crate::effect::Change;
use crate::kind::Kind;

mod assessment;
mod check;
mod diversity;
mod followed;
mod identified;
mod joined;
mod measurement;
mod numbers;
mod overall;
mod population;
mod risk;
mod sample;
mod sensitive;
mod share;
mod threshold;
mod utility;

mod waiting;

pub use crate::effect::SUPPRESSED;
pub use crate::persons::person;
pub use crate::recipient::{Context, Rating, Recipient, RecipientError};
pub use assessment::Assessment;
pub use check::{Breach, Evaluation, check, evaluate, level, measured_in_one_pass};
pub use followed::Followed;
pub use joined::{Earlier, EarlierRelease, Joined};
pub use measurement::{Accuracy, Analysis, Found, Grade, LinkedFigure, Measurement, PatientCount};
pub use medveil_anonymity::classes::{Attack, Classes, Estimate};
pub(crate) use medveil_anonymity::fingerprint::{self, SEED, both, push};
pub(crate) use medveil_anonymity::groups::Groups;
pub(crate) use medveil_anonymity::tally::{self, Tally, under};
pub(crate) use medveil_anonymity::threshold::cell_size;
pub use overall::{Basis, OverallRisk};
pub use population::{Census, InPopulation};
pub use risk::{AtRisk, Bucket, Diverse, Risk};
pub use share::Share;
pub use threshold::{BENCHMARKS, Benchmark, Level, convention};
pub use utility::{ColumnUtility, Correlation, Numeric, Treatment, Utility};

pub use waiting::WaitingClasses;

/// The specification of an assessment.
#[derive(Clone, Debug)]
pub struct Spec {
    /// One entry for each column, in order.
    pub columns: Vec<ColumnSpec>,
    /// The columns that an attacker may know.
    pub quasi_identifiers: Vec<usize>,
    /// The columns that an attacker wants to learn.
    pub sensitive: Vec<usize>,
    /// The source of each record's patient.
    pub whose: Whose,
    /// Whether the table is itself a release. Then both sides of each record are the same, and are
    /// counted once. In a release, a record whose quasi-identifiers are all `*` was suppressed, and
    /// belongs to nobody.
    pub is_release: bool,
    /// The highest number of classes that are counted exactly. Each takes about 32 bytes, both
    /// before and after.
    pub max_classes: usize,
    /// About every n-th record feeds the utility figures.
    pub utility_stride: u64,
}

/// The source of each record's patient.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Whose {
    /// There is none. Each record counts as a person.
    #[default]
    Unknown,
    /// A column of the table.
    Column(usize),
    /// The caller gives the patient [with each record](Part::row_of). The text names the source.
    Given(&'static str),
}

/// A column of the table.
#[derive(Clone, Debug)]
pub struct ColumnSpec {
    pub name: String,
    /// The kind of its values.
    pub kind: Option<Kind>,
    /// The plan's action for it.
    pub action: String,
    /// Whether it is released.
    pub released: bool,
}

impl Spec {
    /// The specification for a table that is measured as it is. [`Part::row`] then gets each record
    /// as both its raw and its released form.
    pub fn as_it_stands(
        columns: Vec<(String, Option<Kind>)>,
        quasi_identifiers: Vec<usize>,
        sensitive: Vec<usize>,
        max_classes: usize,
    ) -> Spec {
        let columns = columns
            .into_iter()
            .map(|(name, kind)| ColumnSpec { name, kind, action: "keep".into(), released: true })
            .collect();
        Spec {
            columns,
            quasi_identifiers,
            sensitive,
            whose: Whose::Unknown,
            is_release: true,
            max_classes,
            utility_stride: u64::MAX,
        }
    }
}

/// The lowest number of members that a class keeps when there are too many patients for exact
/// counts. It is above every usual cell size.
const FEWEST_PATIENTS: usize = 128;

/// The class of a record, by its quasi-identifiers.
pub fn class_of<'a>(cells: impl Iterator<Item = &'a str>) -> u64 {
    cells.fold(SEED, |state, cell| push(state, &text(cell)))
}

/// The class of each record by the cells of some columns. Cells that a reader takes for the same
/// are equal.
pub fn classes<'a, C: Iterator<Item = &'a str>>(
    records: usize,
    columns: impl Iterator<Item = C>,
) -> Vec<u64> {
    let mut classes = vec![SEED; records];
    for column in columns {
        // Neighbouring records often have the same value.
        let (mut last, mut read) = ("", Cow::Borrowed(""));
        for (class, cell) in classes.iter_mut().zip(column) {
            if !is_same(cell.as_bytes(), last.as_bytes()) {
                (last, read) = (cell, text(cell));
            }
            *class = push(*class, &read);
        }
    }
    classes
}

/// The fingerprint of a record without a patient.
pub const NOBODY: u64 = fingerprint::EMPTY;

/// The data that one thread gathers from one block of records.
pub struct Part {
    quasi_identifiers: Vec<usize>,
    sensitive: Vec<usize>,
    whose: Whose,
    is_release: bool,
    columns: usize,
    choice: Choice,
    records: u64,
    released: u64,
    empty: u64,
    suppressed: u64,
    before: SidePart,
    after: SidePart,
    meanings: Meanings,
    /// The meanings of the sensitive values of the current record.
    values: Vec<u32>,
    sample: Vec<Row>,
}

#[derive(Debug)]
struct SidePart {
    levels: Levels,
    /// Each class with its number of records, or with a patient if patients are known. Equal
    /// neighbours have one entry. The entries are counted only when the part is absorbed. A map in
    /// each part would be slower, because most classes have one record.
    classes: Vec<(u64, u64)>,
    sensitive: Records,
}

impl std::fmt::Debug for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Part")
            .field("records", &self.records)
            .field("released", &self.released)
            .finish_non_exhaustive()
    }
}

impl Part {
    /// An empty part.
    pub fn new(spec: &Spec) -> Part {
        Part::of(spec, &Followed::default())
    }

    /// An empty part that leaves out the classes that the [assessor](Assessor::followed) no longer
    /// follows. The figures are the same.
    pub fn of(spec: &Spec, followed: &Followed) -> Part {
        let side = |levels: Levels| SidePart {
            levels,
            classes: Vec::new(),
            sensitive: Records::new(spec.sensitive.len(), levels.pairs),
        };
        Part {
            quasi_identifiers: spec.quasi_identifiers.clone(),
            sensitive: spec.sensitive.clone(),
            whose: spec.whose,
            is_release: spec.is_release,
            columns: spec.columns.len(),
            choice: Choice::every(spec.utility_stride).within(followed.sample()),
            records: 0,
            released: 0,
            empty: 0,
            suppressed: 0,
            before: side(followed.before()),
            after: side(followed.after()),
            meanings: Meanings::default(),
            values: vec![0; spec.sensitive.len()],
            sample: Vec::new(),
        }
    }

    /// Adds a record. `index` is its number in the table, from 0. `raw` and `released` give the
    /// text of each column before and after the plan. An empty text is a missing or removed value.
    /// `released` is `None` for a dropped record.
    pub fn row<'a>(
        &mut self,
        index: u64,
        raw: impl Fn(usize) -> &'a str,
        released: Option<impl Fn(usize) -> &'a str>,
    ) {
        let patient = match self.whose {
            Whose::Column(column) => identity(raw(column)),
            _ => Cow::Borrowed(""),
        };
        self.row_of(&patient, index, raw, released);
    }

    /// Like [`row`](Part::row), with the record's patient. The text is empty if the record names
    /// none.
    pub fn row_of<'a>(
        &mut self,
        patient: &str,
        index: u64,
        raw: impl Fn(usize) -> &'a str,
        released: Option<impl Fn(usize) -> &'a str>,
    ) {
        let before = self.class(&raw);
        let after = match &released {
            Some(released) if !self.is_release => self.class(released),
            _ => before,
        };
        let classes = [before, after];
        self.row_of_classes(person(patient), classes, index, raw, released);
    }

    fn class<'a>(&self, cell: &impl Fn(usize) -> &'a str) -> u64 {
        class_of(self.quasi_identifiers.iter().map(|c| cell(*c)))
    }

    /// Adds a record whose [patient](person) and [classes] are known. The classes are
    /// those before and after the plan.
    #[inline]
    pub fn row_of_classes<'a>(
        &mut self,
        patient: u64,
        [before, after]: [u64; 2],
        index: u64,
        raw: impl Fn(usize) -> &'a str,
        released: Option<impl Fn(usize) -> &'a str>,
    ) {
        self.records += 1;
        self.released += u64::from(released.is_some());
        let suppressed = || self.quasi_identifiers.iter().all(|c| raw(*c) == SUPPRESSED);
        if self.quasi_identifiers.is_empty() {
        } else if self.is_release && suppressed() {
            self.suppressed += 1;
        } else {
            let patient = (self.whose != Whose::Unknown).then_some(patient);
            for (value, column) in self.values.iter_mut().zip(&self.sensitive) {
                *value = self.meanings.of(raw(*column));
            }
            self.before.record(before, patient, &self.values);
            if let Some(released) = released.as_ref().filter(|_| !self.is_release) {
                for (value, column) in self.values.iter_mut().zip(&self.sensitive) {
                    let new = released(*column);
                    // A kept cell is the same slice of the input.
                    if !std::ptr::eq(new, raw(*column)) {
                        *value = self.meanings.of(new);
                    }
                }
                self.after.record(after, patient, &self.values);
            }
        }
        self.sample.extend(self.choice.take(index, self.columns, raw, released));
    }

    /// Adds a record without any value, which belongs to nobody.
    #[inline]
    pub fn empty_row(&mut self) {
        self.empty += 1;
    }
}

impl SidePart {
    #[inline]
    fn record(&mut self, class: u64, patient: Option<u64>, values: &[u32]) {
        if under(class, self.levels.classes) {
            match (patient, self.classes.last_mut()) {
                (None, Some((last, records))) if *last == class => *records += 1,
                (None, _) => self.classes.push((class, 1)),
                (Some(patient), last) => {
                    // A large class keeps only its smallest entries. Mixing in the class makes
                    // these different patients in each class.
                    let entry = (class, both(patient, class));
                    if last.is_none_or(|last| *last != entry) {
                        self.classes.push(entry);
                    }
                }
            }
        }
        self.sensitive.push(class, patient, values);
    }
}

/// Combines the parts of a table.
pub struct Assessor {
    spec: Spec,
    records: u64,
    released: u64,
    empty: u64,
    suppressed: u64,
    before: Side,
    after: Side,
    sample: Sample,
    /// The classes of another table. They are counted even if others are no longer followed.
    wanted: Option<Wanted>,
    followed: Followed,
}

#[derive(BorshSerialize, BorshDeserialize)]
struct Side {
    classes: Count,
    sensitive: Sensitive,
}

/// The counts of the classes.
#[derive(BorshSerialize, BorshDeserialize)]
enum Count {
    /// Counts records, each as a person.
    Records(Tally),
    /// Counts patients.
    Patients(Groups),
}

/// A list, since a map of many classes would take twice the memory.
type ClassSizes = (Vec<(u64, u64)>, u32);

impl Count {
    fn new(spec: &Spec) -> Count {
        match spec.whose {
            Whose::Unknown => Count::Records(Tally::new(spec.max_classes)),
            _ => Count::Patients(Groups::new(spec.max_classes.saturating_mul(2), FEWEST_PATIENTS)),
        }
    }

    fn absorb(&mut self, classes: Vec<(u64, u64)>) {
        match self {
            Count::Records(tally) => classes.into_iter().for_each(|(class, n)| tally.add(class, n)),
            Count::Patients(groups) => {
                classes.into_iter().for_each(|(class, who)| groups.add(class, who))
            }
        }
    }

    fn level(&self) -> u32 {
        match self {
            Count::Records(tally) => tally.level(),
            Count::Patients(groups) => groups.level(),
        }
    }

    /// Each followed class with its size, and their level.
    fn finish(self) -> ClassSizes {
        match self {
            Count::Records(tally) => (tally.iter().collect(), tally.level()),
            Count::Patients(groups) => groups.into_sizes(),
        }
    }
}

/// Classes that are counted because another table has them.
struct Wanted {
    classes: Tally,
    /// The patients of these classes, if patients are known.
    patients: Option<Groups>,
}

impl Wanted {
    fn new(classes: Tally, spec: &Spec) -> Wanted {
        let groups = || Groups::new(spec.max_classes.saturating_mul(2), FEWEST_PATIENTS);
        Wanted { classes, patients: (spec.whose != Whose::Unknown).then(groups) }
    }

    fn absorb(&mut self, classes: &[(u64, u64)]) {
        for (class, n) in classes {
            match &mut self.patients {
                None => self.classes.add_known(*class, *n),
                Some(patients) if self.classes.has(*class) => patients.add(*class, *n),
                Some(_) => {}
            }
        }
    }

    fn finish(mut self) -> Tally {
        if let Some(patients) = self.patients {
            let found = patients.sizes();
            found.iter().for_each(|(class, n)| self.classes.add_known(class, n));
            return self.classes.at_level(found.level());
        }
        self.classes
    }
}

impl std::fmt::Debug for Assessor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Assessor").field("records", &self.records).finish_non_exhaustive()
    }
}

impl Assessor {
    /// An assessor without any data.
    pub fn new(spec: Spec) -> Assessor {
        let by_patient = spec.whose != Whose::Unknown;
        let side = || Side {
            classes: Count::new(&spec),
            // An entry here is four times as large as one of `classes`, and there is a map for each
            // sensitive attribute.
            sensitive: Sensitive::new(spec.sensitive.len(), spec.max_classes / 8, by_patient),
        };
        let (before, after) = (side(), side());
        let sample = Sample::new(spec.columns.len());
        let followed = Followed::default();
        Assessor {
            spec,
            records: 0,
            released: 0,
            empty: 0,
            suppressed: 0,
            before,
            after,
            sample,
            wanted: None,
            followed,
        }
    }

    /// An assessor for the population of `table`, which must be
    /// [counted](Assessor::finish_counted). It follows every class of the table, however many
    /// classes the population has.
    pub fn of_population(spec: Spec, table: &Assessment) -> Assessor {
        let counted = table.before.as_ref().and_then(|risk| risk.counted.as_ref());
        let wanted = counted.map(|counted| Wanted::new(counted.cleared(), &spec));
        Assessor { wanted, ..Assessor::new(spec) }
    }

    /// The classes that are still followed, for [parts](Part::of) that are filled while others are
    /// absorbed.
    pub fn followed(&self) -> Followed {
        match self.wanted {
            None => self.followed.clone(),
            // Every part must count all classes of the other table.
            Some(_) => Followed::default(),
        }
    }

    /// Adds a part. Parts must come in source order.
    pub fn absorb(&mut self, part: Part) {
        self.records += part.records;
        self.released += part.released;
        self.empty += part.empty;
        self.suppressed += part.suppressed;
        if let Some(wanted) = &mut self.wanted {
            wanted.absorb(&part.before.classes);
        }
        self.before.absorb(part.before);
        self.after.absorb(part.after);
        self.followed.set(self.before.levels(), self.after.levels());
        self.sample.extend(part.sample);
        self.followed.set_sample(self.sample.level());
    }

    /// Computes the figures.
    pub fn finish(self) -> Assessment {
        self.finish_by(|side, spec, records| side.risk(spec, records).0)
    }

    /// Computes the figures. `risk` gets each side with its number of records: first the original
    /// table, and then the release, if that is another.
    fn finish_by(self, mut risk: impl FnMut(Side, &Spec, u64) -> Option<Risk>) -> Assessment {
        let Assessor { spec, records, released, empty, suppressed, before, after, sample, .. } =
            self;
        let name = |c: &usize| spec.columns[*c].name.clone();
        let identified = spec
            .columns
            .iter()
            .filter(|column| column.is_plain_identifier())
            .map(|column| column.name.clone())
            .collect();
        let utility = utility::measure(&spec, &sample.rows, records);
        // Counting the classes needs the room.
        drop(sample);
        let before = risk(before, &spec, records - suppressed);
        let after = match spec.is_release {
            true => before.clone(),
            false => risk(after, &spec, released - suppressed),
        };
        Assessment {
            records,
            released,
            empty,
            suppressed_records: suppressed,
            followed: 0,
            subject: match spec.whose {
                Whose::Unknown => None,
                Whose::Column(column) => Some(spec.columns[column].name.clone()),
                Whose::Given(origin) => Some(origin.to_owned()),
            },
            quasi_identifiers: spec.quasi_identifiers.iter().map(name).collect(),
            sensitive: spec.sensitive.iter().map(name).collect(),
            identified,
            before,
            after,
            found: None,
            utility,
        }
    }

    /// Computes the figures, and keeps the classes of the original table. So the table can be
    /// [counted in](Assessment::count_in) a population, or be a population itself.
    pub fn finish_counted(mut self) -> Assessment {
        let wanted = self.wanted.take().map(Wanted::finish);
        let mut original = None;
        let mut assessment = self.finish_by(|side, spec, records| {
            let (risk, classes) = side.risk(spec, records);
            original.get_or_insert(classes);
            risk
        });
        let (own, level) = original.unwrap_or_default();
        let classes = wanted.unwrap_or_else(|| Tally::of(own.into_iter(), level));
        if let Some(risk) = &mut assessment.before {
            risk.counted = Some(population::Counted::new(classes));
        }
        assessment
    }
}

impl ColumnSpec {
    /// Whether the column releases direct identifiers unchanged.
    fn is_plain_identifier(&self) -> bool {
        self.released
            && Change::of(&self.action) == Change::Kept
            && self.kind.is_some_and(|kind| kind.class() == crate::kind::Class::DirectIdentifier)
    }
}

impl Side {
    fn absorb(&mut self, part: SidePart) {
        self.classes.absorb(part.classes);
        self.sensitive.absorb(part.sensitive);
    }

    fn levels(&self) -> Levels {
        Levels { classes: self.classes.level(), pairs: self.sensitive.level() }
    }

    /// The risk figures, and the counts behind them.
    fn risk(self, spec: &Spec, records: u64) -> (Option<Risk>, ClassSizes) {
        let by_patient = matches!(self.classes, Count::Patients(_));
        let (counts, level) = self.classes.finish();
        let mut sizes: Vec<u64> = counts.iter().map(|(_, size)| *size).collect();
        sizes.sort_unstable();
        let persons = match by_patient {
            true => sizes.iter().copied().fold(0, u64::saturating_add) << level,
            false => records,
        };
        let Some(classes) = Classes::sampled(&sizes, level, persons) else {
            return (None, (counts, level));
        };
        let exact = self.sensitive.level() == 0;
        let lowest = spec.sensitive.iter().zip(self.sensitive.lowest());
        let diverse = lowest
            .filter_map(|(c, min)| Some(Diverse::new(&spec.columns[*c].name, min?, exact)))
            .collect();
        (Some(Risk { records, ..Risk::new(classes, diverse) }), (counts, level))
    }
}

#[cfg(test)]
mod tests;
