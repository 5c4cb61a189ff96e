//! A changed custodian. It edits a release in any format before it posts the root.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use medveil_custodian::*;
use medveil_deid_core::merkle::{Builder, leaf};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{Receipt, files_root};
use medveil_deid_core::record_set::RecordSet;
use medveil_deid_core::study::Prf;
use medveil_ledger::action::*;
use medveil_ledger::*;
use medveil_table::{ParquetRecords, Side, parquet_record, write_records};

use crate::committed::{Committed, Entries};
use crate::world::*;

/// A file of a release as lines, with its header first if it has one.
pub struct Output {
    folder: PathBuf,
    /// The file.
    pub name: &'static str,
    /// For Parquet, the types of the columns.
    types: BTreeMap<String, String>,
    pub lines: Vec<String>,
    /// `None` makes the release commit to no decisions.
    pub decisions: Option<Entries>,
}

impl Output {
    fn read(folder: &Path, name: &'static str) -> Self {
        let (path, mut types) = (folder.join(name), BTreeMap::new());
        let lines = if name.ends_with(".parquet") {
            let found = ParquetRecords::open(std::fs::File::open(path).unwrap(), 1 << 20).unwrap();
            let header = found.header();
            let columns = parquet_record::columns(&header).unwrap();
            let mut lines = vec![line(columns.iter().map(|(name, _)| *name))];
            let named = columns.into_iter().map(|(name, of)| (name.to_owned(), of.to_owned()));
            types.extend(named);
            found
                .each(|_, record| {
                    let cells = parquet_record::cells(record).unwrap();
                    lines.push(line(
                        cells.into_iter().map(|cell| std::str::from_utf8(cell.unwrap()).unwrap()),
                    ));
                })
                .unwrap();
            lines
        } else {
            std::fs::read_to_string(path).unwrap().lines().map(str::to_owned).collect()
        };
        Output { folder: folder.to_owned(), name, types, lines, decisions: None }
    }

    fn is_parquet(&self) -> bool {
        !self.types.is_empty()
    }

    /// The bytes of the leaves.
    fn records(&self) -> Vec<Vec<u8>> {
        if !self.is_parquet() {
            return self.lines.iter().map(|line| format!("{line}\n").into_bytes()).collect();
        }
        let header = cells(&self.lines[0]).into_iter().flat_map(|name| {
            let of = self.types.get(&name).map_or("text", String::as_str).to_owned();
            [name, of]
        });
        let bytes = |cells: Vec<String>| {
            parquet_record::record(cells.iter().map(|cell| Some(cell.as_bytes())))
        };
        let records = self.lines[1..].iter().map(|line| bytes(cells(line)));
        std::iter::once(bytes(header.collect())).chain(records).collect()
    }

    fn write(&self) {
        let (path, records) = (self.folder.join(self.name), self.records());
        if self.is_parquet() {
            let all: Vec<&[u8]> = records[1..].iter().map(Vec::as_slice).collect();
            write_records(&records[0], &all, &mut std::fs::File::create(path).unwrap()).unwrap();
        } else {
            std::fs::write(path, records.concat()).unwrap();
        }
    }

    /// The root and the number of records of the release with the present content of this file,
    /// under the leaf key in the receipt.
    fn root(&self) -> (Digest, u64) {
        let receipt = std::fs::read_to_string(self.folder.join("receipt.json")).unwrap();
        let receipt = Receipt::parse(&receipt).unwrap();
        let leaves = Prf::new(receipt.suite, &receipt.output_leaf_key);
        let mut tree = Builder::new(receipt.suite);
        let all = self.records();
        all.iter().for_each(|record| tree.push(leaf(&leaves, record)));
        let headers = usize::from(!self.name.ends_with(".ndjson"));
        let own = Side::new(&tree, (all.len() - headers) as u64, 0);
        let files = receipt.files.iter().map(|file| {
            (file.path.as_str(), if file.path == self.name { &own } else { &file.output })
        });
        let records = files.clone().map(|(_, side)| side.records).sum();
        (Digest(files_root(receipt.suite, files)), records)
    }
}

/// The table in its two formats.
pub const TABLES: [&str; 2] = ["visits.csv", "visits.parquet"];

/// Simulates a custodian that edits the release before it posts the root. It also changes its
/// private notes and its decisions, so that its answers fit as well as possible.
pub fn cheating(
    name: &'static str,
    patients: u8,
    cheat: impl Fn(&mut Output, &mut serde_json::Value) + 'static,
) -> (World, RequestId) {
    cheating_with(PLAN, name, patients, cheat)
}

pub fn cheating_with(
    plan: &str,
    name: &'static str,
    patients: u8,
    cheat: impl Fn(&mut Output, &mut serde_json::Value) + 'static,
) -> (World, RequestId) {
    let mut world = World::new(patients + 10);
    if name.ends_with(".parquet") {
        world.in_parquet();
    }
    std::fs::write(world.home.path().join("plans/tumours.toml"), plan).unwrap();
    world.plan = Plan::from_toml(plan).unwrap();
    cheated(world.consenting(1..=patients), name, cheat)
}

/// The same in an existing world.
pub fn cheated(
    world: World,
    name: &'static str,
    cheat: impl Fn(&mut Output, &mut serde_json::Value) + 'static,
) -> (World, RequestId) {
    cheated_as(None, world, name, cheat)
}

/// The root, the number of records and the commitment that a cheat posts.
type PostedFigures = (Digest, u64, Option<Digest>);

/// The same, but the release names another engine, if one is given.
pub fn cheated_as(
    engine: Option<&'static str>,
    world: World,
    name: &'static str,
    cheat: impl Fn(&mut Output, &mut serde_json::Value) + 'static,
) -> (World, RequestId) {
    let request = world.granted();
    let folder = world.release_folder(request, 1);
    let posted: Rc<RefCell<Option<PostedFigures>>> = Rc::default();
    let committed = Committed::new(&world, request);
    let (private, made) = (folder.with_file_name("1.private.json"), posted.clone());
    let hook = move |point| {
        if point == Point::Made && made.borrow().is_none() {
            let mut output = Output::read(&folder, name);
            let mut known = private_notes(&private);
            let honest = committed.read(name);
            output.decisions = Some(honest.clone());
            cheat(&mut output, &mut known);
            output.write();
            std::fs::write(&private, known.to_string()).unwrap();
            let seed = match &output.decisions {
                Some(entries) => (*entries != honest).then(|| committed.replace(name, entries)),
                None => Some(committed.without_decisions),
            };
            let (root, records) = output.root();
            *made.borrow_mut() = Some((root, records, seed));
        }
        false
    };
    let forge = move |action| match action {
        Action::ReleasePost(mut post) => {
            let (root, records, seed) = posted.borrow().unwrap();
            post.figures.seed = seed.unwrap_or(post.figures.seed);
            (post.figures.root, post.figures.records) = (root, records);
            post.figures.engine =
                engine.map_or(post.figures.engine, |name| Slug::new(name).unwrap());
            post.into()
        }
        other => other,
    };
    let book = Book { forge: Some(Rc::new(forge)), ..world.book.clone() };
    world.keeper_with(Hook(Some(Rc::new(hook))), book).turn().unwrap();
    assert!(world.posted(request).is_some(), "the ledger cannot see it");
    (world, request)
}

/// Writes cells as a line of CSV.
fn line<'a>(cells: impl Iterator<Item = &'a str>) -> String {
    let quoted =
        cells.map(|cell| if cell.contains(',') { format!("\"{cell}\"") } else { cell.to_owned() });
    quoted.collect::<Vec<_>>().join(",")
}

/// The cells of a line of CSV. Their content has no quotes.
fn cells(line: &str) -> Vec<String> {
    let mut quoted = false;
    let cut = |letter: char| {
        quoted ^= letter == '"';
        letter == ',' && !quoted
    };
    line.split(cut).map(|cell| cell.trim_matches('"').to_owned()).collect()
}

/// The images of a release, in the order of their names.
pub fn image_files(release: &Path) -> Vec<PathBuf> {
    let found = medveil_run::discover_plain(&[release.join("images")]).unwrap();
    found.files[0].images().iter().map(|image| image.path.clone()).collect()
}

/// The records of a file of a release that holds images or messages.
pub fn records_of(release: &Path, name: &str) -> Vec<Vec<u8>> {
    if name == "images" {
        return image_files(release).iter().map(|path| std::fs::read(path).unwrap()).collect();
    }
    let bytes = std::fs::read(release.join(name)).unwrap();
    medveil_hl7::split(&bytes).into_iter().map(|range| bytes[range].to_vec()).collect()
}

/// Simulates a custodian that edits the images or messages in the folder of a release, and its
/// private notes, before it posts the root.
pub fn edited(
    world: World,
    cheat: impl Fn(&Path, &mut serde_json::Value) + 'static,
) -> (World, RequestId) {
    let request = world.granted();
    let folder = world.release_folder(request, 1);
    let (private, made) = (folder.with_file_name("1.private.json"), folder.clone());
    let hook = move |point| {
        if point == Point::Made {
            let mut known = private_notes(&private);
            cheat(&made, &mut known);
            std::fs::write(&private, known.to_string()).unwrap();
        }
        false
    };
    let forge = move |action| {
        let Action::ReleasePost(mut post) = action else { return action };
        let receipt = std::fs::read_to_string(folder.join("receipt.json")).unwrap();
        let receipt = Receipt::parse(&receipt).unwrap();
        let leaves = Prf::new(receipt.suite, &receipt.output_leaf_key);
        let (name, mut tree) = (receipt.files[0].path.as_str(), Builder::new(receipt.suite));
        records_of(&folder, name).iter().for_each(|record| tree.push(leaf(&leaves, record)));
        let side = Side::new(&tree, tree.count(), 0);
        post.figures.root = Digest(files_root(receipt.suite, [(name, &side)]));
        post.figures.records = side.records;
        post.into()
    };
    let book = Book { forge: Some(Rc::new(forge)), ..world.book.clone() };
    world.keeper_with(Hook(Some(Rc::new(hook))), book).turn().unwrap();
    assert!(world.posted(request).is_some(), "the ledger cannot see it");
    (world, request)
}

/// Replaces bytes wherever they stand in a file.
pub fn replace(path: &Path, from: &[u8], to: &[u8]) {
    let (bytes, mut out, mut at) = (std::fs::read(path).unwrap(), Vec::new(), 0);
    while at < bytes.len() {
        let (next, step) =
            if bytes[at..].starts_with(from) { (to, from.len()) } else { (&bytes[at..=at], 1) };
        out.extend_from_slice(next);
        at += step;
    }
    assert_ne!(out, bytes);
    std::fs::write(path, out).unwrap();
}

/// The private notes of a release, with the ranges of its records written out.
fn private_notes(path: &Path) -> serde_json::Value {
    let mut notes: serde_json::Value =
        serde_json::from_slice(&medveil_scratch::read(path).unwrap()).unwrap();
    for given in notes["given"].as_object_mut().unwrap().values_mut() {
        let records: RecordSet = serde_json::from_value(given.take()).unwrap();
        *given = records.iter().collect();
    }
    notes
}
