//! `medveil audit challenge`: draws rows of a release at random. The owner must open them for the
//! auditor only.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_client::HttpLedger;
use medveil_custodian::ledger::latest;
use medveil_ledger::action::AuditChallenge;
use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ChallengeId, Digest, ReleaseId};
use medveil_protocol::{Record, paths};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::committee::OneTimeSecret;
use serde_json::json;

use super::arguments::TransactionArgs;
use super::output::get;
use super::secret_file;
use crate::signer::{Receipt, Signer, done};

/// `medveil audit challenge`.
#[derive(Args, Debug)]
pub struct ChallengeArgs {
    /// The release's id
    pub release: ReleaseId,
    /// The number of source rows and released records to sample; 300 detect a 1 % error rate with
    /// 95 % probability. The dataset's yearly quota may reduce it
    #[arg(
        long, value_name = "N", default_value_t = 300,
        value_parser = clap::value_parser!(u32).range(1..=10_000)
    )]
    pub rows: u32,
    /// The file for the one-time secret; keep it private until the verdict [default:
    /// challenge-ID.secret]
    #[arg(long, value_name = "FILE")]
    pub secret: Option<PathBuf>,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// A challenge on the ledger.
pub struct Challenged {
    /// The challenge.
    pub id: ChallengeId,
    /// The challenged version of the release.
    pub version: u64,
    /// The organisation that must answer.
    pub owner: String,
    /// The file with the one-time secret.
    pub secret: PathBuf,
    /// The outcome of the transaction.
    pub answer: Receipt,
}

/// Runs the command.
pub fn run(args: &ChallengeArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let challenged = challenge(
        &signer,
        args.release,
        args.rows,
        args.secret.as_deref(),
        Path::new(""),
        console,
    )?;
    let Challenged { id, version, owner, secret, answer } = challenged;
    let granted = granted_rows(&signer, id);
    let (asked, rows) = (args.rows, granted.unwrap_or(args.rows));
    if rows < asked {
        console.note(console.say(
            format!(
                "the sample is reduced from {asked} to {rows} rows: only a part of a dataset may \
                 be opened in a year, and one challenge takes at most half of what is left"
            ),
            format!(
                "样本量由 {asked} 条减为 {rows} 条：每个数据集每年只能开启一部分记录，\
                 单次质询至多使用剩余额度的一半"
            ),
        ));
    }

    let (release, file) = (args.release, secret.display());
    let up_to = if granted.is_some() { "" } else { console.text("up to ", "至多 ") };
    let said = console.say(
        format!(
            "challenge/{id}: {up_to}{rows} rows of version {version} of release/{release}, which \
             {owner} has to open; keep {file} until the verdict"
        ),
        format!(
            "challenge/{id}：抽取 release/{release} 第 {version} 版的 {up_to}{rows} 条记录，\
             由 {owner} 开启；作出结论前请妥善保管 {file}"
        ),
    );
    let extra = json!({
        "challenge": id, "release": release, "version": version, "rows": rows, "asked": asked,
        "owner": owner, "secret": secret,
    });
    done(&answer, extra, &said, args.common.json, console)
}

/// The rows that the ledger has granted; `None` if the challenge cannot be read yet.
fn granted_rows(signer: &Signer, id: ChallengeId) -> Option<u32> {
    let ledger = HttpLedger::new(signer.client().clone(), signer.chain());
    Some(latest::<Challenge>(&ledger, &id).ok()??.value.rows)
}

/// Challenges the latest version of a release. The secret is written before the challenge is
/// posted: to `file`, or to a file in `folder` with the name of the challenge.
///
/// # Errors
/// The release is unknown, the secret cannot be written, or the ledger refuses.
pub fn challenge(
    signer: &Signer,
    release: ReleaseId,
    rows: u32,
    file: Option<&Path>,
    folder: &Path,
    console: &Console,
) -> Result<Challenged, Failure> {
    let found = get::<Record<Release>>(signer.client(), &paths::release(release), console)?;
    let version = found.version;
    let secret = OneTimeSecret::from_bytes(&*random()?);
    let reader = Digest(secret.key().0);
    // The challenge has no name yet, so the file is first named after the key.
    let path = match file {
        Some(file) => file.to_owned(),
        None => folder.join(format!("challenge-of-{}.secret", &reader.to_string()[..16])),
    };
    write_secret(&path, &secret)?;
    let answer = match signer.act(AuditChallenge { release, version, rows, reader }, console) {
        Err(refused @ Failure::Refused(_)) => {
            erase(&path)?;
            return Err(refused);
        }
        // The challenge may still become final, and then the secret is needed.
        answer => answer?,
    };
    let id = ChallengeId(answer.id.0);
    let secret = match file {
        Some(_) => path,
        None => {
            let named = secret_of(folder, id);
            std::fs::rename(&path, &named)
                .map_err(|error| Failure::unusable(format!("{}: {error}", named.display())))?;
            named
        }
    };
    Ok(Challenged { id, version, owner: found.value.organisation.to_string(), secret, answer })
}

/// The default file of a challenge's secret.
pub fn secret_of(folder: &Path, id: ChallengeId) -> PathBuf {
    folder.join(format!("challenge-{id}.secret"))
}

fn write_secret(path: &Path, secret: &OneTimeSecret) -> Result<(), Failure> {
    secret_file::write(path, "challenge", secret)
}

/// Reads the secret of a challenge. Only the owner of the file may be able to read it.
///
/// # Errors
/// The file is missing, others can read it, or it contains no secret.
pub fn read_challenge_secret(path: &Path) -> Result<OneTimeSecret, Failure> {
    secret_file::read(path, "challenge")
}

/// Overwrites and removes a secret.
///
/// # Errors
/// The file system refuses.
pub fn erase(path: &Path) -> Result<(), Failure> {
    use std::io::Write as _;
    let overwrite = || -> std::io::Result<()> {
        let mut file = std::fs::File::options().write(true).open(path)?;
        let length = usize::try_from(file.metadata()?.len()).unwrap_or(0);
        file.write_all(&vec![0; length])?;
        file.sync_all()?;
        std::fs::remove_file(path)
    };
    overwrite().map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use medveil_steward::command::write_new;

    #[test]
    fn a_secret_is_for_its_owner_alone_and_gone_when_it_is_erased() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("challenge.secret");
        let secret = OneTimeSecret::from_bytes(&[7; 32]);
        write_secret(&path, &secret).unwrap();
        assert!(write_secret(&path, &secret).is_err(), "what exists is not replaced");
        assert_eq!(read_challenge_secret(&path).unwrap().key().0, secret.key().0);
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
            assert!(read_challenge_secret(&path).is_err(), "others may read it");
        }
        erase(&path).unwrap();
        assert!(!path.exists() && read_challenge_secret(&path).is_err());
    }

    #[test]
    #[cfg(unix)]
    fn what_is_no_secret_is_told_without_its_content() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("other.secret");
        for text in ["", "medveil challenge secret 1\n00\n", "medveil-key 1\nabcdef"] {
            let _ = std::fs::remove_file(&path);
            write_new(&path, text.as_bytes(), false, true).unwrap();
            let said = read_challenge_secret(&path).err().unwrap().to_string();
            assert!(
                said.contains("not the secret of a challenge") && !said.contains("abcdef"),
                "{said}"
            );
        }
    }
}
