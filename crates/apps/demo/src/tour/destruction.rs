//! Every member that stores a part of a release destroys it, and attests the destruction.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use medveil_ledger::action::DestructionAttest;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::{CustodyId, ObjectRef, ReleaseId};
use medveil_protocol::{Attestation, List, Record};
use medveil_steward::failure::Failure;
use serde_json::json;

use super::consultation::CONSULTED;
use super::{Step, Tour};
use crate::layout::CUSTODIAN;

/// The time limit for all members.
const ATTESTED: Duration = Duration::from_secs(180);

/// A release whose destruction was ordered.
pub struct OrderedDestruction {
    pub(super) owner: &'static str,
    pub(super) release: ReleaseId,
    /// The object in custody, and the number of its versions.
    pub(super) custody: CustodyId,
    pub(super) versions: u64,
    pub(super) ordered_at: u64,
}

pub(super) fn attested(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let Some(OrderedDestruction { owner, release, custody, versions, ordered_at }) =
        tour.destroyed.take()
    else {
        return Err(Failure::unusable("no destruction was ordered in a step before"));
    };
    let start = Instant::now();
    let members: BTreeSet<String> =
        tour.cluster.members.iter().map(|member| member.organisation.clone()).collect();
    // A node attests only its own copy, so a person of the recipient speaks for what was fetched.
    let object = ObjectRef::release(release);
    tour.act(&tour.administrator(CONSULTED)?, DestructionAttest { object })?;
    let path = format!("/api/v1/destructions/release/{release}");
    let what = tour.say("every member attests".into(), "全体成员证明销毁".into());
    tour.wait(&what, ATTESTED, || {
        let all = tour.get::<List<Attestation>>("regulator-2", &format!("{path}/attestations"))?;
        let nodes = all.items.iter().filter(|one| one.by_node == Some(true)).count();
        Ok((nodes >= members.len()).then_some(()))
    })?;
    let attested = tour.get::<Record<Destruction>>("regulator-2", &path)?.value.attested;
    tour.must(
        members.iter().all(|member| attested.contains_key(&super::organisation(member))),
        "somebody else has attested",
        "证明者并非全体成员",
    )?;
    // An attestation is only a statement. Here the disks can be checked as well.
    let releases =
        tour.folder.join(owner).join(CUSTODIAN).join("releases").join(release.to_string());
    let mut left = usize::from(releases.exists());
    for member in &members {
        let objects =
            tour.folder.join(member).join("data/custody/objects").join(custody.to_string());
        left += (1..=versions)
            .map(|version| segments(&objects.join(version.to_string())))
            .sum::<usize>();
    }
    tour.must(left == 0, "something of it is still on a disk", "仍有内容留在磁盘上")?;
    let last = attested.values().copied().max().unwrap_or(ordered_at);
    let seconds = start.elapsed().as_secs_f64();
    tour.proofs.push(format!("destruction/release/{release}"));
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "{owner}'s custodian removed its copy; {} of {} members shredded their shards, \
                     dropped the key's identity and attested it, up to height {last}",
                    attested.len(),
                    members.len()
                ),
                format!(
                    "{owner} 的托管程序删除副本；{} 名成员（共 {} 名）粉碎分片、\
                     放弃密钥并作出证明，至高度 {last}",
                    attested.len(),
                    members.len()
                ),
            ),
            tour.say(
                format!("a person of {CONSULTED} attested that it keeps nothing that it fetched"),
                format!("{CONSULTED} 的人员确认未留存所获取的数据"),
            ),
            tour.say(
                format!(
                    "no segment of it is on any of the seven disks ({seconds:.1} s after this step \
                     began)"
                ),
                format!("七个节点的磁盘上均无其片段（本步开始后 {seconds:.1} 秒）"),
            ),
        ],
        decided: tour.say(
            format!(
                "the contract, with the withdrawal at height {ordered_at}; each member for what it \
                 held"
            ),
            format!("合同依高度 {ordered_at} 的撤回下令；各成员就各自所持执行"),
        ),
        height: last,
        check: format!(
            "medveil destruction show release/{release} --node {}",
            tour.url("regulator-2")?
        ),
        facts: json!(
            {
                "release": release, "custody": custody, "attested": attested,
                "ordered_at": ordered_at
            }
        ),
    })
}

/// The number of segment files below a folder.
fn segments(folder: &Path) -> usize {
    let Ok(entries) = std::fs::read_dir(folder) else { return 0 };
    entries
        .flatten()
        .map(|entry| match entry.path() {
            path if path.is_dir() => segments(&path),
            path => usize::from(path.parent().is_some_and(|folder| {
                folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with("shard-"))
            })),
        })
        .sum()
}
