//! Databases among the inputs: their queries run before a command begins, which then reads the
//! results like files.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use medveil_databases::{Address, AddressError, Database, DatabaseError, Limits, Query, Table};
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_errors::{Coded, Message, message};
use medveil_platform::private::StagedFile;
use medveil_run::{self as dataset, Stage};
use medveil_scratch::Spooled;
use zeroize::Zeroizing;

use crate::args::{DatabaseArgs, RunArgs};
use crate::console::Console;
use crate::extension::Extension;
use crate::failure::Failure;
use crate::signals::interruptible;

/// Refuses an argument with a password in it, wherever it stands: a message might repeat it.
///
/// # Errors
/// The name of the attribute that holds the password.
pub fn refuse_secrets<E: Extension>(
    arguments: impl Iterator<Item = OsString>,
) -> Result<(), Failure> {
    for argument in arguments {
        let argument = argument.to_string_lossy();
        E::check_pacs_address(&argument)?;
        let written = match argument.find(Address::SCHEME) {
            Some(start) if start == 0 || argument[..start].ends_with('=') => {
                argument[start..].to_owned()
            }
            // The scheme may have been forgotten.
            _ if argument.contains(';') => format!("{}{argument}", Address::SCHEME),
            _ => continue,
        };
        if let Err(error @ AddressError::Secret { .. }) = written.parse::<Address>() {
            return Err(Failure::invalid(error));
        }
    }
    Ok(())
}

fn is_database(input: &Path) -> bool {
    input.to_string_lossy().starts_with(Address::SCHEME)
}

/// Whether an input is the address of a PACS.
pub(crate) fn is_pacs(input: &Path) -> bool {
    let input = input.to_string_lossy();
    ["dicomweb:", "dimse:"].iter().any(|scheme| input.starts_with(scheme))
}

/// Whether an input is a database or a PACS.
pub fn is_remote(input: &Path) -> bool {
    is_database(input) || is_pacs(input)
}

/// The only input of a command.
pub fn read_one<E: Extension>(
    input: &mut PathBuf,
    args: &DatabaseArgs,
    run: &RunArgs,
    console: &Console,
) -> Result<(), Failure> {
    if queries(args)?.len() > 1 {
        return Err(Failure::invalid(message!(
            "usage.invalid",
            "this command takes one table: give one --query or --table",
            "此命令只处理一个表：请只给出一个 --query 或 --table",
        )));
    }
    let mut inputs = vec![input.clone()];
    read_each::<E>(&mut inputs, args, run, console)?;
    *input = inputs.swap_remove(0);
    Ok(())
}

/// Replaces a database among the inputs by the results of its queries, or a PACS by its images.
pub fn read_each<E: Extension>(
    inputs: &mut Vec<PathBuf>,
    args: &DatabaseArgs,
    run: &RunArgs,
    console: &Console,
) -> Result<(), Failure> {
    for input in inputs.iter() {
        dataset::declare_formats(input.clone(), args.input_formats.clone());
    }
    dataset::declare_reading(run.hints(), args.time_zone.clone());
    let queries = queries(args)?;
    if let Some(place) = inputs.iter().position(|input| is_pacs(input)) {
        if !queries.is_empty() || inputs.iter().filter(|input| is_remote(input)).count() > 1 {
            return Err(Failure::invalid(message!(
                "usage.invalid",
                "one PACS or database a run: save the extract of the other first",
                "每次只处理一个 PACS 或数据库：请先用 --save-extract 保存另一个的数据",
            )));
        }
        inputs[place] = E::save_pacs(&inputs[place], args, run, console)?;
        return Ok(());
    }
    let Some(place) = inputs.iter().position(|input| is_database(input)) else {
        return match queries.is_empty() && args.save_extract.is_none() {
            true => Ok(()),
            false => Err(Failure::invalid(message!(
                "usage.invalid",
                "--query, --table and --save-extract need a database among the inputs, such as \
                 odbc:DSN=his",
                "--query、--table 与 --save-extract 须配合数据库输入使用，如 odbc:DSN=his",
            ))),
        };
    };
    let address = inputs.remove(place);
    if inputs.iter().any(|input| is_database(input)) {
        return Err(Failure::invalid(message!(
            "usage.invalid",
            "one database a run: save the extract of the other first",
            "每次只处理一个数据库：请先用 --save-extract 保存另一个的数据",
        )));
    }
    let address: Address = address.to_string_lossy().parse().map_err(Failure::invalid)?;
    if queries.is_empty() {
        return Err(Failure::invalid(message!(
            "usage.invalid",
            "specify what to read from the database: --query FILE.sql or --table NAME",
            "请说明读取数据库中的什么：--query FILE.sql 或 --table NAME",
        )));
    }
    let kept = args.save_extract.as_deref().map(|folder| Stage::new(folder, &[], false));
    let kept = kept.transpose().map_err(Failure::invalid)?;
    let fail = |error: DatabaseError| Failure::invalid(error.located(&address));
    let database = Database::open(&address, &typed).map_err(fail)?;
    database.begin_reading().map_err(fail)?;
    let cancelled = interruptible();
    let limits = Limits { memory: run.memory, longest: run.max_record, cancelled: &cancelled };
    let mut extracts = Vec::new();
    for query in &queries {
        let read = database.extract(query, &limits);
        let (extract, losses) = read.map_err(|error| Failure::invalid(error.located(&address)))?;
        let rows = console.count(extract.rows, ["row", "rows", "行"]);
        console.note(format_args!("{}: {rows}", query.name()));
        for loss in &losses {
            console.warn(loss.note().in_language(console.language()));
        }
        extracts.push((query.name(), extract.parquet));
    }
    if let Some(kept) = kept {
        for (name, extract) in &extracts {
            let path = kept.path().join(format!("{name}.parquet"));
            save_extract(extract, &path)
                .map_err(|error| Failure::invalid(error.located(format!("{name}.parquet"))))?;
        }
        kept.publish_raw_data().map_err(Failure::invalid)?;
    }
    for (query, (name, extract)) in queries.iter().zip(extracts) {
        let file = extract.handle().map_err(Failure::invalid)?;
        let input = PathBuf::from(format!("{address}/{name}"));
        match database.constraints(query, &queries) {
            Ok(constraints) => dataset::stand_in_constrained(input.clone(), file, constraints),
            Err(error) => {
                let note = console.text(
                    "constraints cannot be read, so keys are inferred from names and values",
                    "无法读取约束，将按列名和取值推断键",
                );
                console.note(format_args!("{note}: {error}"));
                dataset::stand_in(input.clone(), file);
            }
        }
        inputs.push(input);
    }
    Ok(())
}

/// The queries in the order in which they run.
pub fn queries(args: &DatabaseArgs) -> Result<Vec<Query>, Failure> {
    let written: Result<Vec<_>, _> = args.query.iter().map(|path| Query::read(path)).collect();
    let tables = args.table.iter().map(|name| Query::table(name));
    let queries = written.map_err(Failure::invalid)?.into_iter().flatten().chain(tables);
    let queries: Vec<Query> = queries.collect();
    let mut names: Vec<&str> = queries.iter().map(Query::name).collect();
    names.sort_unstable();
    match names.windows(2).find(|pair| pair[0] == pair[1]) {
        Some(pair) => Err(Failure::invalid(message!(
            "input.duplicate_name",
            "two queries give a table `{}`",
            "两个查询都会生成表 `{}`",
            pair[0]
        ))),
        None => Ok(queries),
    }
}

/// A database that a release goes into.
pub struct Target {
    address: Address,
    database: Database,
}

/// Opens the database that a release goes into, before the work begins.
///
/// # Errors
/// A password on the command line; what the database says.
pub fn open(address: &str) -> Result<Target, Failure> {
    let address: Address = address.parse().map_err(Failure::invalid)?;
    let database = Database::open(&address, &typed);
    let database = database.map_err(|error| Failure::invalid(error.located(&address)))?;
    Ok(Target { address, database })
}

impl Target {
    /// Writes the tables of a release into the database: all of them or none.
    ///
    /// # Errors
    /// A file that is not Parquet; what the database says.
    pub fn write(&self, receipt: &Receipt, folder: &Path, overwrite: bool) -> Result<(), Message> {
        let table = |file: &FileReceipt| {
            let path = Path::new(&file.path);
            if path.extension().is_none_or(|ending| ending != "parquet") {
                return Err(message!(
                    "output.delivery",
                    "{}: only Parquet files are written into a database",
                    "{}：只有 Parquet 文件可以写入数据库",
                    file.path
                ));
            }
            let name = path.with_extension("").to_string_lossy().replace('/', "_");
            let file = File::open(folder.join(path)).map_err(|error| error.located(&file.path))?;
            Ok(Table { name, file })
        };
        let tables = receipt.files.iter().map(table).collect::<Result<Vec<_>, _>>()?;
        let loaded = self.database.load(&tables, overwrite);
        loaded.map(drop).map_err(|error| error.located(&self.address))
    }
}

/// Copies patients' data into a file that only its owner can read.
fn save_extract(extract: &Spooled, path: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let mut file = StagedFile::new_in(folder)?;
    io::copy(&mut extract.open(), &mut file)?;
    file.persist_new(path)
}

/// Asks for a secret, which is not shown while it is typed.
fn typed(what: &str) -> io::Result<Zeroizing<String>> {
    let terminal = ::console::Term::stderr();
    terminal.write_str(&format!("{what}: "))?;
    terminal.read_secure_line().map(Zeroizing::new)
}
