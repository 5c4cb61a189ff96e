//! A proof: the institute learns one fact about a patient, and no record.

use medveil_commands::command::consortium::proof::asker::{Ask, Outcome, hand_in};
use medveil_commands::command::consortium::proof::files::Paper as _;
use medveil_commands::command::consortium::proof::hospital::Hospital;
use medveil_commands::command::consortium::proof::records::Columns;
use medveil_commands::command::consortium::proof::wallet::{prove, request_of};
use medveil_facts::{Condition, Holder, Record};
use medveil_ledger::action::ProofVerify;
use medveil_ledger::vocabulary::Purpose;
use medveil_node::Folder;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, Step, Tour, height, organisation};
use crate::layout::{PATIENTS, TABLE};

/// The question, and another for a consortium so small that nobody has diabetes.
const QUESTIONS: [&[&str]; 2] = [&["diagnosis E10-E14", "HbA1c >= 6.5 %"], &["diagnosis A00-Z99"]];

/// A patient of whom the facts are true.
struct Chosen {
    hospital: &'static str,
    number: String,
    holder: Holder,
    records: Vec<Record>,
    facts: Vec<Condition>,
}

pub(super) fn proven(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let Chosen { hospital: name, number, holder, records, facts } = choose(tour)?;
    let (console, folder) = (tour.console, tour.folder.join(INSTITUTE).join("proof"));
    let (owner, asker) = (tour.administrator(name)?, tour.administrator(INSTITUTE)?);
    let key = tour.folder.join(name).join("keys/credentials.key");
    let (offer, credentials) = (folder.join("offer.json"), tour.folder.join("credentials.json"));
    std::fs::create_dir_all(&folder).map_err(Failure::unusable)?;

    Hospital::publish(&owner, &key, false, console)?;
    let (hospital, request) =
        (Hospital::open(&owner, &key, console)?, request_of(&holder, organisation(name))?);
    hospital
        .issue(Some(&request), (&number, &number), &records, console)?
        .write(&credentials, false)?;
    let (purpose, term_ms) = (Purpose::HealthResearch, 3_600_000);
    let ask =
        Ask { hospital: organisation(name), patient: &number, facts: &facts, purpose, term_ms };
    let (_, file) = ask.offer(&asker, console)?;
    file.write(&offer, false)?;
    let proof = prove(&holder, (&offer, &credentials), console)?;
    let (answer, is_accepted) = hand_in(&asker, &proof, console)?;
    tour.must(is_accepted, "the proof was rejected", "证明未被接受")?;
    Outcome::fetch(asker.client(), &file, Some(&tour.genesis), console)?
        .write(&file, &folder, false, console)?;

    tour.must_refuse(&asker, proof.clone(), "proof.answered")?;
    let (_, other) = Ask { patient: "somebody else", ..ask }.offer(&asker, console)?;
    let (_, is_lent) = hand_in(&asker, &ProofVerify { offer: other.id, ..proof.clone() }, console)?;
    tour.must(!is_lent, "a lent proof was accepted", "转借的证明被接受")?;
    tour.proofs.push(format!("offer/{}", file.id));

    let question: Vec<String> = facts.iter().map(|fact| format!("`{fact}`")).collect();
    let (question, count, bytes) = (question.join(", "), records.len(), proof.proof.as_ref().len());
    let report = folder.join("report.html");
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "{name} signed {count} records for a patient; `{INSTITUTE}` asked \
                     {question}, and the ledger does not reveal the patient"
                ),
                format!(
                    "{name} 为一名患者签署了 {count} 条记录；`{INSTITUTE}` 询问 {question}，\
                     账本无从得知所指何人"
                ),
            ),
            tour.say(
                format!(
                    "the patient answered yes with a proof of {bytes} bytes, which has no code, \
                     value or account: {}",
                    report.display()
                ),
                format!(
                    "患者以 {bytes} 字节的证明作答“是”，其中不含编码、数值或账户：{}",
                    report.display()
                ),
            ),
            tour.say(
                "the same proof again: proof.answered; lent to another patient: proof.rejected"
                    .into(),
                "重放同一证明：proof.answered；转借给其他患者：proof.rejected".into(),
            ),
        ],
        decided: tour.say(
            "the patient; every node checked the proof".into(),
            "患者本人；每个节点均核验了证明".into(),
        ),
        height: height(&answer),
        check: format!(
            "medveil proof show {} --evidence {} --genesis {}",
            offer.display(),
            folder.join("offer.evidence").display(),
            tour.folder.join(Folder::GENESIS).display()
        ),
        facts: json!({ "offer": file.id, "hospital": name, "bytes": bytes, "out": folder }),
    })
}

fn choose(tour: &Tour<'_>) -> Result<Chosen, Failure> {
    let columns = Columns { measure: vec![("hba1c".into(), "%".into())], ..Columns::default() };
    let job = medveil_table::Job {
        threads: std::num::NonZeroUsize::MIN,
        memory: 128 << 20,
        max_record: 4 << 20,
        hints: Default::default(),
        cancelled: tour.interrupted,
        progress: &|_| (),
    };
    for (question, hospital) in
        QUESTIONS.into_iter().flat_map(|it| HOSPITALS.map(|name| (it, name)))
    {
        let facts = question.iter().map(|text| Condition::parse(text));
        let facts: Vec<Condition> = facts.collect::<Result<_, _>>().map_err(Failure::unusable)?;
        let table = tour.folder.join(hospital).join(PATIENTS).join(TABLE);
        let found = columns.read(&[table], &|_| true, &job, tour.console)?;
        for wallet in tour.wallets.get(&organisation(hospital)).into_iter().flatten() {
            let records: Vec<Record> =
                found.records.get(&wallet.id).into_iter().flatten().copied().collect();
            if facts.iter().all(|fact| records.iter().any(|record| fact.is_met_by(record))) {
                let holder = Holder::new(&wallet.file.holder_seed(organisation(hospital)));
                return Ok(Chosen { hospital, number: wallet.id.clone(), holder, records, facts });
            }
        }
    }
    Err(Failure::unusable("the hospitals have too few patients for this step"))
}
