//! Jobs and studies in the API, on the pages and in a patient's wallet.

use medveil_ledger::{
    ContractId, Digest, OrganisationId, RequestId, Slug,
    action::*,
    answer_rules::{AnswerRules, Preset},
    state::{
        job::{Answered, Joined},
        request::Ask,
        study::StudyTerms,
    },
    template::{Particulars, Template},
    terms::ReleaseModel,
};

use crate::{
    access::token,
    fixture::Actor,
    life::{Life, ask, id_of, set, tip_ms},
    site::{HOSTILE, OWN, Site, attributes, harmless},
};

/// The institute asks the hospital a question and gets its answer. It also proposes a study to
/// this hospital and to `hospital-9`.
pub fn ask_and_answer(life: &Life, ninth: &Actor) -> RequestId {
    let (server, hospital, dataset) = (&life.server, &life.hospital, life.dataset);
    let (owner, label) = (OrganisationId::new("hospital-1").unwrap(), Slug::new("jobs").unwrap());
    let rules = AnswerRules { preset: Preset::Cms, hospitals: 1, noise: false, patience_s: 600 };
    let mut terms = Template::ClinicalResearch.terms(&Particulars {
        owner,
        datasets: set([dataset]),
        plan: rules.plan(),
        ethics: Digest([0xe1; 32]),
        now_ms: tip_ms(server),
        committee: set([]),
    });
    (terms.release, terms.min_cohort) = (ReleaseModel::Enclave, 5);
    let until_ms = terms.term.until_ms;
    server.act(hospital, ContractPublish { label, revision: 1, terms });
    let contract = ContractId::derive(server.node.rules().chain(), owner, label);
    let ask = Ask { query: JobSubmit::query(HOSTILE), epsilon: 0, ..ask(contract, dataset) };
    let submit = JobSubmit { ask, question: HOSTILE.to_owned(), reader: Digest([3; 32]) };
    let granted = server.act(&life.researcher, submit);
    let (job, any) = (RequestId(id_of(&granted).0), Digest([1; 32]));
    let cohort_at = granted["height"].as_u64().unwrap();
    let with = Joined { seal: any, mask: any, dataset_version: 1, cohort_at };
    server.act(hospital, JobJoin { job, attempt: 1, with });
    server.act(hospital, JobShare { job, attempt: 1, round: 1, message: any });
    let outcome = Combined::Answer(Answered { message: any, output: any, check: any });
    server.act(hospital, JobCombine { job, attempt: 1, round: 1, outcome });

    let other = OrganisationId::new("hospital-9").unwrap();
    let terms =
        StudyTerms { quotas: [(owner, 100), (other, 100)].into(), until_ms, variants: None };
    server.act(&life.researcher, StudyPropose { label, terms });
    let study = medveil_ledger::state::study::study_id(
        server.node.rules().chain(),
        OrganisationId::new("research-1").unwrap(),
        label,
    );
    for approver in [hospital, ninth] {
        server.act(approver, StudyApprove { study, revision: 1 });
    }
    job
}

#[test]
fn a_patient_sees_the_questions_to_the_hospital_and_keeps_a_proof_of_each() {
    let site = Site::shared();
    let server = &site.life.server;
    let token = token(server, &site.life.patients[OWN]);
    let get = |address: &str| server.elsewhere("GET", address, Some(&token), b"");
    let (wallet, evidence) =
        (format!("/wallet/{}", site.handle(OWN)), format!("/evidence/jobs/{}", site.job));
    for address in [wallet.clone(), format!("{wallet}/questions")] {
        let page = harmless(&get(&format!("{address}?lang=en")), &address);
        assert!(page.contains("Statistical queries") && page.contains("may have been"), "{page}");
        assert!(attributes(&page, "href").contains(&evidence), "{page}");
    }
    assert!(!server.verify(&get(&evidence).bytes).claims().is_empty());
    // The text of the question is for members.
    let page = harmless(&get(&format!("/jobs/{}?lang=en", site.job)), "the job");
    assert!(page.contains("answered") && !page.contains("alert(1)"), "{page}");
    for refused in ["/api/v1/jobs", "/api/v1/members/research-1/jobs"] {
        assert_eq!(get(refused).status, 403, "{refused}");
    }
}

#[test]
fn a_member_reads_the_question_as_text_and_is_not_sent_to_fetch_records() {
    let site = Site::shared();
    let page = |address: String| harmless(&site.life.server.get(&address), &address);
    assert!(page(format!("/jobs/{}?lang=en", site.job)).contains("&lt;script&gt;alert(1)"));
    let request = page(format!("/requests/{}?lang=en", site.job));
    assert!(request.contains(&format!("/jobs/{}", site.job)) && !request.contains("Apply again"));
}
