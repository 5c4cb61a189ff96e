//! Enters a hosted study in the account of its recipient.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::refusers::patient_key;
use medveil_enclave::{Holdings, Recipient, ReleasedRun, Study};
use medveil_errors::{Coded, message};
use medveil_jobs::Told;
use medveil_run::recipients::{Accounts, Disclosure, Hosted, Kind, Outputs, is_same};
use medveil_words::words;

use super::args::LoadArgs;
use crate::command::{now, read_key, recipients};
use crate::console::Console;
use crate::failure::Failure;

/// Stores the recipient that a load names. A study keeps it for good, but its key may move.
pub(super) fn name_recipient(study: &Study, args: &LoadArgs) -> Result<(), Failure> {
    let Some((name, key_file)) = args.recipient_name.clone().zip(args.key.as_deref()) else {
        return Ok(());
    };
    if let Some(before) = study.recipient()?.filter(|before| !is_same(&before.name, &name)) {
        let before = before.name.escape_debug().to_string();
        return Err(Failure::refusal(message!(
            "study.recipient",
            "the study's outputs go to `{before}`; give another recipient a study of its own",
            "本研究的结果交付给 `{before}`；请为其他接收方另建研究"
        )));
    }
    recipients::check_named(Some(&name))?;
    let (accounts, id) =
        (recipients::open(key_file, &read_key(key_file)?)?, study.overview()?.identity());
    if study.is_entered()? && !accounts.of(Some(&name)).any(|entry| entry.id.starts_with(&id)) {
        return Err(Failure::refusal(message!(
            "study.recipient",
            "the study is in an account beside another key; name that key",
            "本研究已登记在另一密钥的台账中；请指定该密钥"
        )));
    }
    accounts.check_name(&name).map_err(Failure::refusal)?;
    accounts.check_answers(Some(&name)).map_err(Failure::refusal)?;
    let (key_file, groups_key) = (absolute(key_file)?, Some(accounts.answer_secret()));
    Ok(study.set_recipient(Recipient { name, key_file, groups_key })?)
}

/// Enters the patients of the latest delivery, and tells the reviewers what else the recipient has.
pub(super) fn enter_delivery(study: &Study, folder: &Path) -> Result<(), Failure> {
    let Some(Recipient { name, key_file, .. }) = study.recipient()? else { return Ok(()) };
    if study.delivery()?.is_none() {
        return Ok(());
    }
    if !key_file.exists() {
        return Err(Failure::invalid(message!(
            "study.record",
            "the recipient's account was beside {}, which is gone, so no output can be approved; \
             run `medveil enclave load` with --recipient-name and the key's new place",
            "接收方台账所在的密钥 {} 已不存在，因此无法批准任何结果；\
             请运行 `medveil enclave load`，并指定 --recipient-name 和密钥的新位置",
            key_file.display()
        )));
    }
    let key = read_key(&key_file)?;
    let folders = recipients::open(&key_file, &key)?.answer_folders(Some(&name));

    // A query may have added to the account while this command has waited for its turn.
    let _turn = Told::lock(&folders[0]).map_err(Failure::invalid)?;
    let mut accounts = recipients::open(&key_file, &key)?;
    accounts.check_answers(Some(&name)).map_err(Failure::refusal)?;
    let (id, (number, patients)) = (study.overview()?.identity(), study.patients()?);
    let (told, others) = accounts.answers_at(Some(&name), None)?;
    let (entry, is_near) = Told::add_hosted(
        (&told, &others),
        &accounts.answer_key(),
        (&id, number),
        patients.iter().map(String::as_str),
    )
    .map_err(Failure::invalid)?;

    let cohort = Some(accounts.cohort(patients.iter().map(|number| patient_key(number))));
    let (folder, patients) = (absolute(folder)?, patients.len() as u64);
    let hosted = Hosted { study: study.overview()?.name, folder, number, patients };
    let mut entries = outputs(study, &name, &accounts)?;
    let entry = Disclosure::new(Some(name.clone()), now(), entry, Kind::Hosted(hosted));
    entries.push(Disclosure { cohort, ..entry });
    accounts.add_all(entries)?;

    let elsewhere = accounts.of(Some(&name)).filter(|entry| !entry.id.starts_with(&id));
    let lines = elsewhere.map(Disclosure::in_words).collect();
    Ok(study.set_holdings(Holdings { delivery: number, lines, is_near })?)
}

/// Enters the outputs that have left the hosted studies since they were last looked at.
pub fn enter_outputs(accounts: &mut Accounts, console: &Console) -> Result<(), Failure> {
    // A study that has moved is found where its latest delivery was loaded.
    let mut studies = BTreeMap::new();
    for entry in accounts.all().into_iter().flat_map(|account| account.disclosures) {
        let study = entry.id.split_once('_').map(|(study, _)| study.to_owned());
        let folder = entry.hosted().map(|own| own.folder.clone());
        studies.extend(study.zip(folder.zip(entry.recipient)));
    }
    let mut entries = Vec::new();
    for (folder, name) in studies.into_values() {
        match Study::open(&folder)
            .map_err(Failure::from)
            .and_then(|own| outputs(&own, &name, accounts))
        {
            Ok(found) => entries.extend(found),
            // Its patients are in the account already, so nothing is judged without them.
            Err(_) => {
                let folder = folder.display();
                let warning = words!(
                    "cannot read the hosted study {folder}, so its latest outputs may be missing",
                    "无法读取托管研究 {folder}，其最近放行的结果可能未列出"
                );
                console.warn(warning.in_language(console.language()));
            }
        }
    }
    Ok(accounts.add_all(entries)?)
}

/// The entries for a study's released runs. The groups of patients behind their checked tables join
/// the record of the recipient's answers at once.
fn outputs(
    study: &Study,
    recipient: &str,
    accounts: &Accounts,
) -> Result<Vec<Disclosure>, Failure> {
    if study.recipient()?.is_some_and(|own| own.groups_key.is_some()) {
        let (told, _) = accounts.answers_at(Some(recipient), None)?;
        Told::copy(&study.released_groups()?, &told, &accounts.answer_key())
            .map_err(Failure::invalid)?;
    }
    let (id, name) = (study.overview()?.identity(), study.overview()?.name);
    let entry = |ReleasedRun { run, delivery, day, reviewers: approved_by }| {
        let (study, title, run) = (name.clone(), run.title, run.number);
        let kind = Kind::Outputs(Outputs { study, run, title, delivery, approved_by });
        Disclosure::new(Some(recipient.to_owned()), day, format!("{id}_run{run}"), kind)
    };
    Ok(study.released_runs()?.into_iter().map(entry).collect())
}

fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(|error| Failure::invalid(error.located(path.display())))
}
