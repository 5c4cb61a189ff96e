//! Evaluates a study's threshold key through one node, and verifies each member's response.

use std::time::{Duration, Instant};

use medveil_chain::{Claim, Evidence, StateProof};
use medveil_client::Client;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::study::{Study, StudyRefusal, organisation_of};
use medveil_ledger::{Canonical as _, Digest, Genesis, Named as _, Versioned};
use medveil_node::clock;
use medveil_node::custody::auth::{Line, REQUEST_HEADER};
use medveil_protocol::paths;
use medveil_quorum::{Batch, Fault, Key, Member, Panel, Tally};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::output::get;
use crate::node_failure::IntoFailure as _;
use crate::signer::Signer;

/// The time limit for a member's answer.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The time for which a study's first ceremony is waited for: its three phases, with members down.
const CEREMONY: Duration = Duration::from_secs(150);

/// A study as a node has it.
pub fn record(client: &Client, id: Digest, console: &Console) -> Result<Study, Failure> {
    let found = get::<medveil_protocol::Study>(client, &paths::study(id), console)?;
    let bytes = hex::decode(found.record);
    Study::decode(&bytes.map_err(Failure::unusable)?).map_err(Failure::unusable)
}

/// A study as the chain proves it. Without the proof, a node could give a key of its own, and then
/// compute the hospital's pseudonyms or read its counts.
fn proven_record(signer: &Signer, id: Digest, console: &Console) -> Result<Study, Failure> {
    let client = signer.client();
    let genesis = match signer.genesis() {
        Some(genesis) => genesis.clone(),
        None => {
            let bytes = client.get_bytes(&paths::genesis()).map_err(|it| it.failure(console))?;
            Genesis::from_toml(&String::from_utf8_lossy(&bytes)).map_err(Failure::unusable)?
        }
    };
    let path = paths::state(hex::encode(Study::head_key(&id)));
    let file = client.get_evidence(&path).map_err(|error| error.failure(console))?;
    let study = match genesis.chain_id() == signer.chain() {
        true => study_in(&file, &genesis, id),
        false => Err("its genesis belongs to another chain".into()),
    };
    let study = study.map_err(|why| {
        Failure::Refused(console.say(
            format!("the node's evidence for the study is invalid: {why}"),
            format!("节点给出的研究证据不成立：{why}"),
        ))
    })?;
    study.ok_or_else(|| refused(&StudyRefusal::Unknown { study: id }, console))
}

/// The study that an evidence file proves; `None` if it proves that there is none.
fn study_in(file: &[u8], genesis: &Genesis, id: Digest) -> Result<Option<Study>, String> {
    let evidence = Evidence::decode(file).map_err(|error| error.to_string())?;
    let verified = evidence.verify(&medveil_evidence::chain_genesis(genesis)?);
    let (verified, wanted) = (verified.map_err(|error| error.to_string())?, Study::head_key(&id));
    let proof = verified.claims().iter().find_map(|claim| match claim {
        Claim::State { key, proof } if key.as_slice() == wanted.as_ref() => Some(proof),
        _ => None,
    });
    match proof.ok_or("the evidence does not match the request")? {
        StateProof::Absent { .. } => Ok(None),
        StateProof::Present { value, .. } => {
            Ok(Some(Versioned::<Study>::decode(value).map_err(|error| error.to_string())?.value))
        }
    }
}

/// A refusal that the ledger would give, before anything is sent.
pub fn refused(refusal: &StudyRefusal, console: &Console) -> Failure {
    Failure::Refused(console.say(
        format!("{refusal} ({})", refusal.name()),
        format!("{}：{}", refusal.chinese(), medveil_ledger::Refusal::of(refusal)),
    ))
}

/// An account that uses a study's key.
pub struct StudyClient<'a> {
    /// The account.
    pub signer: &'a Signer,
    /// The study.
    pub id: Digest,
    panel: Panel,
    console: &'a Console,
}

impl<'a> StudyClient<'a> {
    /// Makes the client.
    pub fn new(signer: &'a Signer, id: Digest, console: &'a Console) -> Self {
        Self { signer, id, panel: Panel::default(), console }
    }

    /// The study, which must be in force, with its key and the number of the key's ceremony. They
    /// are checked against the chain.
    pub fn keyed(&self) -> Result<(Study, u64, Key), Failure> {
        let (start, mut has_told) = (Instant::now(), false);
        loop {
            let study = proven_record(self.signer, self.id, self.console)?;
            study.in_force(clock::now_ms()).map_err(|it| refused(&it, self.console))?;
            if let Some((number, key)) = study.key.clone() {
                return Ok((study, number, key));
            }
            if start.elapsed() > CEREMONY {
                return Err(refused(&StudyRefusal::NoKey {}, self.console));
            }
            if !std::mem::replace(&mut has_told, true) {
                self.console.note(
                    self.console
                        .text("the members are generating the key ...", "成员正在生成密钥……"),
                );
            }
            std::thread::sleep(Duration::from_millis(250));
        }
    }

    /// Sends `request` to every holder of the key. Returns the answers to `batch` of a quorum.
    pub fn ask<'b>(
        &mut self,
        (number, key): (u64, &'b Key),
        batch: &'b Batch,
        request: &[u8],
    ) -> Result<Tally<'b>, Failure> {
        self.ask_sealed((number, key), batch, request, &|answer| answer)
    }

    /// The same for answers that `open` must open first.
    pub fn ask_sealed<'b>(
        &mut self,
        (number, key): (u64, &'b Key),
        batch: &'b Batch,
        request: &[u8],
        open: &(dyn Fn(Vec<u8>) -> Vec<u8> + Sync),
    ) -> Result<Tally<'b>, Failure> {
        let (signer, id, console) = (self.signer, self.id, self.console);
        let status = signer.client().status().map_err(|error| error.failure(console))?;
        let receiver = status.organisation.unwrap_or(signer.state(console)?.organisation);
        let body = [&number.to_be_bytes(), request].concat();
        let ask = |member: Member| {
            let path = paths::study_evaluations(id).with("organisation", name(&member));
            let line =
                Line { chain: signer.chain(), method: "POST", path: &path, receiver, body: &body };
            let mut nonce = [0; 16];
            getrandom::fill(&mut nonce).map_err(|error| error.to_string())?;
            let signed = line.sign(signer.account(), clock::now_ms(), nonce, |digest| {
                signer.sign_digest(digest).map(|signature| (signer.public_key(), signature))
            });
            let (header, _) = signed.map_err(|refusal| refusal.to_string())?;
            let answer =
                signer.client().send("POST", &path, (REQUEST_HEADER, &header), &body, TIMEOUT);
            answer.map(open).map_err(|error| error.to_string())
        };
        let known = self.panel.faults().clone();
        let tally = self.panel.ask(key, batch, &ask);
        for (member, fault) in self.panel.faults().iter().filter(|(it, _)| !known.contains_key(it))
        {
            let member = name(member);
            console.note(match fault {
                Fault::Lied => console.say(
                    format!("{member} sent an invalid response, which was ignored"),
                    format!("{member} 的应答是错误的，已弃用"),
                ),
                Fault::Silent(why) => console.say(
                    format!("{member} gave no answer: {why}"),
                    format!("{member} 未应答：{why}"),
                ),
            });
        }
        if tally.is_enough() {
            return Ok(tally);
        }
        let needed = key.threshold;
        Err(Failure::Refused(console.say(
            format!(
                "fewer than {needed} members responded; run the command again later (the quota \
                 is charged only once)"
            ),
            format!("应答的成员不足 {needed} 个；请稍后重新执行同一命令，不会重复扣除配额"),
        )))
    }

    /// The members that have failed, for JSON.
    pub fn faults(&self) -> Vec<Value> {
        let fault = |(member, fault): (&Member, &Fault)| {
            json!(
                { "member": name(member), "lied": *fault == Fault::Lied }
            )
        };
        self.panel.faults().iter().map(fault).collect()
    }
}

fn name(member: &Member) -> String {
    organisation_of(member).map(|it| it.to_string()).unwrap_or_default()
}
