//! The hospitals' custodians register fingerprints of their data. The data stays where it is.

use std::time::Duration;

use medveil_commands::command::consortium::dataset::fingerprint;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::{DatasetId, Slug};
use medveil_protocol::Record;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, Step, Tour, organisation};
use crate::cluster::LOG;
use crate::layout::{DATA_KEY, PATIENTS, TABLE, VISITS};

/// The time limit for registering a dataset, also on a busy machine.
const REGISTERED: Duration = Duration::from_secs(180);

pub(super) fn registered(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let label = Slug::new(VISITS).expect("a slug");
    let (mut records, mut last, mut said) = (0, 0, Vec::new());
    for hospital in HOSPITALS {
        let folder = tour.folder.join(hospital);
        let id = DatasetId::derive(tour.chain, organisation(hospital), label);
        let log = folder.join(LOG);
        let what = tour.say(
            format!(
                "the custodian of {hospital} registers its dataset (its log: {})",
                log.display()
            ),
            format!("{hospital} 的托管程序登记数据集（日志：{}）", log.display()),
        );
        // Another organisation's node is asked, so the answer shows that the registration is final.
        let path = format!("/api/v1/datasets/{id}");
        let found =
            tour.wait(&what, REGISTERED, || tour.find::<Record<Dataset>>("regulator-1", &path))?;
        // Computes the fingerprint from the files, with the key that only the hospital has. It must
        // match the one on the ledger.
        let key = medveil_steward::command::read_key(&folder.join(DATA_KEY))?;
        let own = fingerprint(&[folder.join(PATIENTS).join(TABLE)], label, &key)?;
        let print = &found.value.fingerprint;
        let (root, count, level) = (own.root.to_string(), own.count, own.level);
        tour.must(
            print.root == own.root && print.count == count,
            "the registered data differ from the hospital's files",
            "登记的内容与医院的数据不符",
        )?;
        records += count;
        last = last.max(found.height);
        tour.datasets.insert(organisation(hospital), id);
        said.push(tour.say(
            format!("{hospital}/{VISITS}: {count} records, level {level}, root {}…", &root[..16]),
            format!("{hospital}/{VISITS}：{count} 条记录，{level} 级，根 {}…", &root[..16]),
        ));
    }
    tour.proofs.push(format!("dataset/{}", tour.datasets[&organisation(HOSPITALS[0])]));
    Ok(Step {
        said,
        decided: tour.say(
            "each owner's custodian, for its own data".into(),
            "各数据方的托管程序就各自数据".into(),
        ),
        height: last,
        check: format!("medveil dataset list --node {}", tour.url(HOSPITALS[0])?),
        facts: json!({ "datasets": tour.datasets, "records": records }),
    })
}
