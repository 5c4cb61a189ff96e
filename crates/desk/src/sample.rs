//! The first rows of a table: as they are, and as a plan leaves them.
//!
//! The program reads and writes them, so that they look as they will in the release. First it
//! copies the beginning of the file as it is, which gives a plain table whatever the file was like.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::{self, File},
    io::{self, BufRead, BufReader, BufWriter, Read as _, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use medveil_clinical::dataset::{Format, open_text};
use medveil_errors::phrase;
use medveil_schema::{Column, Schema, ValueType};
use serde_json::Value;

use super::{
    backend::{Backend, Deid, Input},
    columns::Table,
    files::files_under,
    job::Job,
    tools::Failed,
    work::{Folder, Reading, Work},
};
use crate::{
    parts,
    plan::{
        Plan,
        trial::{NUMBER, Rows, Trial, Tried, numbered, parse},
    },
};

/// How many rows are tried. Of much fewer, most plans release nothing or only `*`, because they
/// hide each person among others: what a page then shows would have little to do with the release.
pub(super) const ROWS: usize = 5_000;
/// Rows above the names of columns, and others that do not count, are read on top of these.
const SPARE: usize = 50;
/// The longest beginning of a file that is copied, should its rows have no end.
const LONGEST: u64 = 8_000_000;
/// Input that cannot be cut into rows is tried as a whole, up to this size.
const WHOLE: u64 = 50_000_000;

/// A plan that changes nothing.
const AS_IT_IS: &str = "[plan]\nname = \"as-it-is\"\nversion = 1\nrelease-model = \"enclave\"\n\
    unmatched = \"keep\"\norder = \"source\"\n";

impl Work {
    /// The job that reads the first rows of a table.
    pub(super) fn rows(&self, backend: &Backend, at: usize, table: &Table) -> Arc<Job<Rows>> {
        self.choices(|choices| {
            if let Some((_, job)) = choices.rows.as_ref().filter(|(read, _)| *read == at) {
                return Arc::clone(job);
            }
            let reading = as_detected(choices.reading.clone(), &table.format);
            let (backend, owner) = (backend.clone(), self.folder().clone());
            let source = source(&self.folder().inputs(), &self.inputs, table);
            let job = Arc::new(Job::start(read(backend, owner, source, reading)));
            choices.rows = Some((at, Arc::clone(&job)));
            job
        })
    }

    /// The job that tries the plan on the first rows of a table.
    pub(super) fn trial(
        &self,
        backend: &Backend,
        at: usize,
        table: &Table,
        plan: &Plan,
    ) -> Arc<Job<Trial>> {
        let rows = self.rows(backend, at, table);
        let key = (at, plan.text());
        self.choices(|choices| {
            if let Some((_, job)) = choices.trial.as_ref().filter(|(tried, _)| *tried == key) {
                return Arc::clone(job);
            }
            // A trial that is no longer wanted ends here.
            choices.trial = None;
            let folder = self.folder().inputs();
            let file = find(&folder, &self.inputs, table).map(|(file, _)| file);
            let size = |file: &PathBuf| Some(file.metadata().ok()?.len());
            // Messages name a file as it is given.
            let short = |file: PathBuf| file.strip_prefix(&folder).map(Into::into).unwrap_or(file);
            let given = Given {
                backend: backend.clone(),
                bytes: file.as_ref().and_then(size).unwrap_or(self.bytes),
                inputs: file.map_or_else(|| self.inputs.clone(), |file| vec![short(file)]),
                folder,
                owner: self.folder().clone(),
                reading: choices.reading.clone(),
                plan: plan.clone(),
                model: table.model.clone().filter(|_| plan.infers_schema()),
                name: format!(
                    "{}.csv",
                    Path::new(&table.path).file_stem().unwrap_or_default().display()
                ),
            };
            let job = Arc::new(Job::start(given.attempt(rows)));
            choices.trial = Some((key, Arc::clone(&job)));
            job
        })
    }
}

/// Finds the file that holds what `scan` has named, and the sheet if the file has several.
fn find(folder: &Path, inputs: &[PathBuf], table: &Table) -> Option<(PathBuf, String)> {
    let named = Path::new(&table.path);
    inputs.iter().map(|input| folder.join(input)).find_map(|input| {
        let file = if input.is_dir() { input.join(named) } else { input };
        if file.file_name() == named.file_name() && file.is_file() {
            return Some((file, String::new()));
        }
        // A workbook with several tables is a folder of them.
        let is_sheet = file.file_stem() == named.parent()?.file_name();
        is_sheet.then_some((file, named.file_stem()?.to_string_lossy().into_owned()))
    })
}

/// The input that names a table alone, if its rows can be cut off one by one.
fn source(folder: &Path, inputs: &[PathBuf], table: &Table) -> Option<PathBuf> {
    if !Format::described(&table.format)?.facts().is_delimited {
        return None;
    }
    let (file, part) = find(folder, inputs, table)?;
    let mut mark = [0; 4];
    File::open(&file).and_then(|mut file| file.read_exact(&mut mark)).ok()?;
    match mark {
        // Compressed, or letters of two bytes: neither can be cut between lines.
        [0x1f, 0x8b, ..] | [0x28, 0xb5, 0x2f, 0xfd] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => None,
        _ if part.is_empty() => Some(file),
        _ => Some(file.join(part)),
    }
}

/// How the whole file was read, for a beginning with too little text to tell.
fn as_detected(mut reading: Reading, format: &str) -> Reading {
    let facts = format.split_once(" from ").map_or("", |(_, facts)| facts).split(", ");
    for fact in facts {
        let (setting, value) = match fact {
            "dates day first" => (&mut reading.date_order, "day-first"),
            "dates month first" => (&mut reading.date_order, "month-first"),
            "dates year first" => (&mut reading.date_order, "year-first"),
            // All other facts are sentences.
            _ if !fact.contains(' ') => (&mut reading.encoding, fact),
            _ => continue,
        };
        if setting.is_empty() {
            value.clone_into(setting);
        }
    }
    reading
}

async fn read(
    backend: Backend,
    owner: Folder,
    source: Option<PathBuf>,
    reading: Reading,
) -> Result<Rows, Failed> {
    let Some(source) = source else {
        return Err(Failed::coded(phrase!(
            "the rows of this format are not shown",
            "无法显示此格式的数据行"
        )));
    };
    let room = tempfile::tempdir_in(owner.aside())?;
    let room = room.path();
    fs::write(room.join("as-it-is.toml"), AS_IT_IS)?;
    let target = room.join("rows.csv");
    let cutting = tokio::task::spawn_blocking(move || begin(&source, &target));
    let is_part = cutting.await.map_err(Failed::new)??;
    let input = Input { owner, base: room.to_owned(), paths: vec!["rows.csv".into()], reading };
    let (plan, out) = (room.join("as-it-is.toml"), room.join("as-it-is"));
    let said = backend.deidentify(input, Deid { plan, out, ..Deid::default() }).await?;
    let format = parts::text(&said["files"][0]["format"]);
    let mut rows = parse(&fs::read(room.join("as-it-is/rows.csv"))?, &format);
    let columns = match rows.first() {
        // So the program calls columns without names.
        Some(row) if format.contains("no header") => {
            (1..=row.len()).map(|number| format!("column{number}")).collect()
        }
        Some(_) => rows.remove(0),
        None => Vec::new(),
    };
    let is_part = is_part || rows.len() > ROWS;
    rows.truncate(ROWS);
    Ok(Rows { columns, rows, is_part })
}

/// Writes the beginning of a table. Returns whether it has more.
fn begin(input: &Path, target: &Path) -> Result<bool, Failed> {
    let text = open_text(input).map_err(Failed::coded)?;
    let mut target = BufWriter::new(File::create(target)?);
    let is_part = cut(BufReader::new(text), &mut target)?;
    target.flush()?;
    Ok(is_part)
}

/// Copies the first rows of a text, and returns whether it has more. A line break within quotes
/// ends no row.
fn cut(text: impl BufRead, target: &mut impl Write) -> io::Result<bool> {
    let (mut text, mut line) = (text.take(LONGEST), Vec::new());
    let (mut rows, mut is_quoted) = (0, false);
    while rows < ROWS + SPARE && text.read_until(b'\n', &mut line)? > 0 {
        // The last row of a beginning that is too long was cut off.
        if text.limit() == 0 && !line.ends_with(b"\n") {
            break;
        }
        target.write_all(&line)?;
        is_quoted ^= line.iter().filter(|byte| **byte == b'"').count() % 2 == 1;
        rows += usize::from(!is_quoted);
        line.clear();
    }
    Ok(!text.into_inner().fill_buf()?.is_empty())
}

/// The inputs of a trial.
struct Given {
    backend: Backend,
    folder: PathBuf,
    owner: Folder,
    reading: Reading,
    inputs: Vec<PathBuf>,
    bytes: u64,
    plan: Plan,
    /// The table's model in the release, if the plan uses one.
    model: Option<medveil_schema::Table>,
    /// The name that messages use for the rows.
    name: String,
}

impl Given {
    async fn attempt(self, rows: Arc<Job<Rows>>) -> Result<Trial, Failed> {
        match rows.outcome(std::time::Duration::from_secs(600)).await {
            Some(Ok(rows)) => self.on_rows(&rows, &self.name).await,
            _ if self.bytes <= WHOLE => self.on_all().await,
            _ => Err(Failed::coded(phrase!(
                "files of this format and size are not tried before the release",
                "此格式和大小的文件不做发布前试运行"
            ))),
        }
    }

    /// A key for all trials, so that pseudonyms do not change while somebody looks at them.
    async fn key(&self) -> Result<PathBuf, Failed> {
        let aside = self.owner.aside();
        let key = aside.join("trial.key");
        self.backend.ensure_key(&aside, &key).await?;
        Ok(key)
    }

    /// The model for trying the table by itself, in this file. Inferred from the trial's rows, it
    /// could differ from the release's. Without the other tables, a visit stands for its patient.
    fn model_for(&self, file: &Path) -> Option<medveil_schema::Table> {
        let mut model = self.model.clone()?;
        model.file = file.file_name()?.to_string_lossy().into_owned();
        model.patient = model.through.take().or(model.patient);
        Some(model)
    }

    /// Runs a plan, in a room of its own: a trial that was given up may still be ending.
    async fn run(
        &self,
        plan: &str,
        room: &Path,
        folder: &Path,
        inputs: &[PathBuf],
        model: Option<medveil_schema::Table>,
    ) -> Result<Value, Failed> {
        let (file, out) = (room.join("plan.toml"), room.join("trial"));
        fs::write(&file, plan)?;
        let (key, study) = (Some(self.key().await?), Some("trial".to_owned()));
        let mut deid = Deid { plan: file, out, key, study, ..Deid::default() };
        if let Some(model) = model {
            let file = room.join("schema.toml");
            fs::write(&file, Schema::new(vec![model]).to_toml())?;
            deid.schema = Some(file);
        }
        let input = Input {
            owner: self.owner.clone(),
            base: folder.to_owned(),
            paths: inputs.to_vec(),
            reading: if folder == self.folder { self.reading.clone() } else { Reading::default() },
        };
        self.backend.deidentify(input, deid).await
    }

    async fn on_rows(&self, rows: &Rows, name: &str) -> Result<Trial, Failed> {
        let room = tempfile::tempdir_in(self.owner.aside())?;
        let (room, file) = (room.path(), PathBuf::from(name));
        let folder = room.join("numbered");
        fs::create_dir(&folder)?;
        fs::write(folder.join(&file), numbered(rows))?;
        let (figures, refused) = match self.on_numbered(room, &folder, &file, true).await {
            Err(failed) if failed.is_refusal() => {
                (self.on_numbered(room, &folder, &file, false).await?, Some(failed))
            }
            other => (other?, None),
        };
        let left = fs::read(room.join("trial").join(parts::text(&figures["files"][0]["path"])))?;
        let tried = if rows.is_part { Tried::First(rows.rows.len()) } else { Tried::All };
        Trial::read(figures, &left, tried, refused)
    }

    async fn on_numbered(
        &self,
        room: &Path,
        folder: &Path,
        file: &PathBuf,
        promise: bool,
    ) -> Result<Value, Failed> {
        let plan = self.plan.for_rows(NUMBER, promise)?;
        let model = self.model_for(file).map(|mut model| {
            let mut numbers = Column::default();
            (numbers.name, numbers.value_type) = (NUMBER.to_owned(), ValueType::Number);
            model.columns.insert(0, numbers);
            model
        });
        self.run(&plan, room, folder, std::slice::from_ref(file), model).await
    }

    async fn on_all(&self) -> Result<Trial, Failed> {
        let room = tempfile::tempdir_in(self.owner.aside())?;
        let text = self.plan.text();
        let is_table = |file: &Path| {
            let table = self.model.as_ref().map(|model| Path::new(&model.file));
            table.is_some_and(|table| table.file_name() == file.file_name())
        };
        let model = match &self.inputs[..] {
            [file] if is_table(file) => self.model_for(file),
            _ => None,
        };
        let figures = self.run(&text, room.path(), &self.folder, &self.inputs, model).await?;
        Ok(Trial { figures, rows: BTreeMap::new(), tried: Tried::All, refused: None })
    }
}

/// Fixed arguments.
pub(super) fn words(words: &[&str]) -> Vec<OsString> {
    words.iter().map(Into::into).collect()
}

/// The size of what a run has written so far.
pub(super) fn written(folder: &Path) -> u64 {
    files_under(folder).iter().filter_map(|file| Some(file.metadata().ok()?.len())).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_break_within_quotes_ends_no_row() {
        let text = "a,b\n".to_owned() + &"1,\"x\ny\"\n".repeat(ROWS + 99);
        let mut target = Vec::new();
        assert!(cut(text.as_bytes(), &mut target).unwrap());
        assert_eq!(parse(&target, "csv (utf-8, comma, header)").len(), ROWS + SPARE);
        assert!(target.ends_with(b"1,\"x\ny\"\n"));
    }

    #[test]
    fn a_workbook_begins_with_the_rows_of_its_sheet() {
        let folder = tempfile::tempdir().unwrap();
        let (book, rows) = (folder.path().join("ward.xlsx"), folder.path().join("rows.csv"));
        let text = "ward,beds\neast,12\nwest,9\n";
        let mut file = File::create(&book).unwrap();
        medveil_sheets::write(text.as_bytes(), folder.path(), &mut file).unwrap();
        assert!(!begin(&book, &rows).unwrap());
        assert_eq!(fs::read_to_string(rows).unwrap(), text);
    }

    #[test]
    fn the_whole_file_tells_how_its_beginning_is_read() {
        let said = |format| as_detected(Reading::default(), format).arguments();
        assert_eq!(said("csv (utf-8, comma, header)"), Vec::<OsString>::new());
        assert_eq!(
            said("csv (utf-8, comma, header) from Big5, 2 rows above the header, dates day first"),
            ["--encoding=Big5", "--date-order=day-first"]
        );
    }
}
