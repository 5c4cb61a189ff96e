//! Makes a delivery agree with the other studies that its recipient has.
//!
//! Their pseudonyms differ, but exact results join their records. Two recodings of the same
//! patients would then cut across each other, as two deliveries would. So all studies of a
//! recipient continue one set of labels, and one measure of the risk.
//!
//! | the export shares patients with another study, and | result |
//! |---|---|
//! | has nearly all of that study's | they keep their labels |
//! | selects some, in a first delivery | the same if each group has none or k; else it stops |
//! | brings some in, in a later delivery | they wait unless their group hides them; a node stops |
//! | either plan cannot freeze labels | a first delivery stops, and a later one warns |

use std::collections::{BTreeSet, HashMap};

use medveil_deid_core::error::TableError;
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_persons::register::PatientKey;
use medveil_recoding::register::{FrozenLabels, Register, Roll, StudyMemory};
use medveil_recoding::{Labelling, LocalRecoding, Observations};
use medveil_treatment::labels::ONE_MAY_WAIT_IN;

use super::{Succession, stop};
use crate::needs::changes;

/// What a run knows of the recipient's other studies.
#[derive(Default)]
pub(super) struct OtherStudies {
    all: Vec<Other>,
    is_first: bool,
    /// The study whose labels a first delivery has taken over.
    source: Option<String>,
    /// The studies because of which newcomers wait, and the number of these.
    holding: (BTreeSet<String>, usize),
    obstacle: Option<Message>,
}

struct Other {
    name: String,
    register: Register,
    recodes: bool,
}

impl OtherStudies {
    pub(super) fn new(request: &Request<'_>) -> Result<OtherStudies, DatasetError> {
        let (terms, mut all) = (request.study.delivery_terms(), Vec::new());
        for other in terms.other_studies.iter() {
            let name = other.study.id().escape_debug().to_string();
            let register = other.register.open(&other.study);
            let register = register.ok_or_else(|| stop(request, lost(&name)))?;
            all.push(Other { name, register, recodes: other.recodes });
        }
        Ok(OtherStudies { all, is_first: terms.is_first, ..OtherStudies::default() })
    }

    /// The reason why a recoding cannot stand beside the other studies.
    pub(super) fn obstacle(&self, labelling: &Labelling, plan: &Plan) -> Option<Message> {
        let (waiting, delivered) =
            (labelling.waiting.len(), labelling.returning + labelling.newcomers);
        let most = plan
            .needs()
            .max_waiting()
            .map_or(delivered as usize / ONE_MAY_WAIT_IN, |most| most as usize);
        if let Some(name) = self.holding.0.first().filter(|_| waiting > most) {
            return Some(conflict(
                name,
                &phrase!(
                    "{waiting} new patients would have to wait, which `max-waiting` does not allow",
                    "须暂缓交付 {waiting} 名新增患者，超出了 `max-waiting` 的限制"
                ),
            ));
        }
        let is_changed = 10 * labelling.corrected > labelling.returning;
        let changed = self.source.as_ref().filter(|_| is_changed).map(|name| {
            conflict(name, &phrase!(
                "it gives other demographics for their numbers, or another precision; if they are \
                 other people, their source needs a key of its own",
                "这些编号在其中的人口学信息或精度不同；如为不同的人，该数据源须另用一个密钥"
            ))
        });
        self.obstacle.clone().or(changed)
    }

    /// Whether the study's labels began as those of another.
    pub(super) fn is_borrowing(&self) -> bool {
        self.source.is_some()
    }

    /// The warnings for a delivery with these patients and `labels`, and whether its risk covers
    /// the other studies.
    pub(super) fn check(
        &self,
        (roll, labels): (&Roll, Option<&FrozenLabels>),
        recodes: bool,
    ) -> Result<(Vec<Message>, bool), Message> {
        let (mut warnings, mut covers_all) = (Vec::new(), true);
        for Other { name, register, recodes: other_recodes } in &self.all {
            if !roll.patients().any(|patient| register.has_delivered(patient)) {
                continue;
            }
            let is_continued = |labels: &FrozenLabels| {
                // A study without demographics cuts across no labels.
                labels.is_empty()
                    || !register.has_other_labels && labels.continues(&register.labels)
            };
            if labels.is_some_and(is_continued) {
                continue;
            }
            if self.is_first && (recodes || *other_recodes) {
                return Err(conflict(
                    name,
                    &phrase!(
                        "the two cannot give them the same labels, as with different plans, the \
                         GB/T plans, Spark, or patients from several of its studies",
                        "两项研究无法使用相同的标签（如方案不同、使用 GB/T 方案或 Spark，\
                         或患者来自该接收方的多项研究）"
                    ),
                ));
            }
            covers_all = false;
            warnings.push(phrase!(
                "the recipient also has some of these patients in the study `{name}`, with other \
                 labels; the stated risk does not cover what the two reveal together",
                "接收方在研究 `{name}` 中也持有部分相同的患者，且标签不同；\
                 所列风险未计入两者合并后泄露的信息"
            ));
        }
        warnings.extend(self.notices());
        Ok((warnings, covers_all))
    }

    fn notices(&self) -> impl Iterator<Item = Message> {
        let reused = self.source.as_ref().map(|name| {
            phrase!(
                "the recipient has these patients in the study `{name}`, so they keep its labels, \
                 and the stated risk covers both studies",
                "接收方在研究 `{name}` 中已持有这些患者，因此沿用其标签；所列风险涵盖两项研究"
            )
        });
        let (names, count) = (Vec::from_iter(self.holding.0.clone()).join(", "), self.holding.1);
        let waiting = phrase!(
            "{count} new patients wait, because the recipient has them in another study ({names}) \
             and could single them out; if separate teams get the studies, record that with \
             `medveil recipients --move`",
            "{count} 名新增患者暂缓交付：接收方在其他研究（{names}）中已持有这些患者，\
             可能据此识别；如各研究由互不共享数据的团队接收，\
             请用 `medveil recipients --move` 登记"
        );
        reused.into_iter().chain((count > 0).then_some(waiting))
    }
}

impl Succession {
    /// A further reason for a refusal, if the labels of another study may have caused it.
    pub fn borrowed_labels(&self) -> Option<Message> {
        let cause = phrase!(
            "they must keep the labels of that earlier study",
            "这些患者须沿用该研究已有的标签"
        );
        self.others.source.as_ref().map(|name| conflict(name, &cause))
    }

    /// Takes over the labels that the recipient has of an export's patients.
    pub(super) fn follow_other_studies(
        &mut self,
        tables: &[Observations],
        request: &Request<'_>,
    ) -> Result<(), TableError> {
        let k = LocalRecoding::frozen_class_size(request.plan);
        let Some(k) = k.filter(|_| !self.others.all.is_empty()) else { return Ok(()) };
        let export = patients(tables)?;
        let mut others = std::mem::take(&mut self.others.all);
        let sharing = others
            .iter_mut()
            .filter(|other| export.iter().any(|patient| other.register.labels.contains(*patient)));

        let mut held_back = Vec::new();
        for other in sharing {
            let (labels, own) = (&other.register.labels, &self.before.labels);
            let returning = export.iter().copied().filter(|patient| labels.contains(*patient));
            // Whoever is absent from a nearly equal cohort still hides the others, as a patient who
            // has left does. Being in a selected cohort is a trait of its own.
            let held = &other.register.roll;
            let kept = returning.clone().filter(|patient| held.contains(*patient)).count();
            let is_same_cohort = 10 * kept >= 9 * held.patients().count();
            if self.others.is_first && !self.others.is_borrowing() {
                let exposed = if is_same_cohort { 0 } else { labels.exposed_among(returning) };
                self.others.obstacle = first_obstacle(other, request.plan, k, exposed);
                self.others.source = Some(other.name.clone());
                self.borrow(&mut other.register);
            } else if !self.others.is_first {
                let is_continued = labels.continues(own);
                let newcomers = returning.filter(|patient| !self.before.roll.contains(*patient));
                let newcomers = Vec::from_iter(newcomers);
                // A group hides a newcomer if the study has it already, or now gets k of it.
                let mut sizes = HashMap::<u64, u64>::new();
                for group in newcomers.iter().filter_map(|patient| labels.group_of(*patient)) {
                    *sizes.entry(group).or_default() += 1;
                }
                let present = self.before.roll.patients();
                sizes.extend(present.filter_map(|patient| Some((labels.group_of(patient)?, k))));
                let is_hidden = |patient: &PatientKey| {
                    let has_group = labels.group_of(*patient).is_some_and(|own| sizes[&own] >= k);
                    (is_continued || own.contains(*patient)) && (is_same_cohort || has_group)
                };
                let before = held_back.len();
                held_back.extend(newcomers.into_iter().filter(|patient| !is_hidden(patient)));
                self.others
                    .holding
                    .0
                    .extend((held_back.len() > before).then(|| other.name.clone()));
                if is_continued && !own.continues(labels) {
                    self.borrow(&mut other.register);
                }
            }
        }
        // A custodian must release all whom it has selected, so its delivery stops instead.
        if let Some(name) = self.others.holding.0.first().filter(|_| request.is_partial()) {
            let cause = phrase!("new patients could be singled out", "新增患者可能因此被识别");
            self.others.obstacle = Some(conflict(name, &cause));
        }
        held_back.sort_unstable();
        held_back.dedup();
        self.others.holding.1 = held_back.len();
        self.before.labels.hold_back(held_back);
        self.others.all = others;
        Ok(())
    }

    /// Continues all that another study's deliveries have shown. The study's own patients and needs
    /// stay.
    fn borrow(&mut self, other: &mut Register) {
        let StudyMemory { needs, waiting, .. } = std::mem::take(&mut self.before.memory);
        self.before.memory = std::mem::take(&mut other.memory);
        (self.before.memory.needs, self.before.memory.waiting) = (needs, waiting);
        self.before.labels = other.labels.clone();
        self.before.kept_columns.extend(other.kept_columns.iter().cloned());
        self.spellings = self.before.memory.spellings.clone();
    }
}

/// The sorted keys of an export's patients.
fn patients(tables: &[Observations]) -> Result<Vec<PatientKey>, TableError> {
    let mut all = Vec::new();
    for table in tables {
        table.each_patient(|patient| all.push(Roll::key(patient)))?;
        all.sort_unstable();
        all.dedup();
    }
    Ok(all)
}

/// Why a first delivery with classes of `k` cannot use another study's labels.
fn first_obstacle(other: &Other, plan: &Plan, k: u64, exposed: u64) -> Option<Message> {
    let Register { labels, memory, .. } = &other.register;
    let frozen = labels.class_size;
    let cause = if k > frozen {
        phrase!(
            "its labels are frozen for k = {frozen}, and this plan asks for k = {k}",
            "其标签已按 k = {frozen} 固定，而本方案要求 k = {k}"
        )
    } else if let Some(name) = changes::other_label(&memory.needs, labels, &plan.needs()) {
        phrase!("its labels have `{name}` with another precision", "其标签中 `{name}` 的精度不同")
    } else if exposed > 0 {
        phrase!(
            "together, the two would leave {exposed} of them in classes below {frozen}",
            "两者合并后，其中 {exposed} 名患者所在等价类将不足 {frozen} 人"
        )
    } else {
        return None;
    };
    Some(conflict(&other.name, &cause))
}

fn conflict(other: &str, cause: &Message) -> Message {
    message!(
        "study.recipient",
        "the recipient has some of these patients in the study `{other}`, and {cause}. Ways out: \
         add the variables to that study; have it destroyed, and record that with `medveil \
         recipients --destroyed`; name a recipient of its own, if a team that cannot see that \
         study gets this one; or analyse the data at the hospital",
        "接收方在研究 `{other}` 中已持有部分相同的患者，且{cause}。可选办法：将变量加入该研究；\
         要求销毁该研究的数据，并用 `medveil recipients --destroyed` 登记；\
         如本研究由无法接触该研究的团队接收，为其另立接收方；或在医院内分析数据"
    )
}

pub(crate) fn lost(other: &str) -> Message {
    message!(
        "study.record",
        "the recipient also has the study `{other}`, whose record is lost or outdated; restore the \
         key's `.studies` folder, or if that study's data are destroyed, record that with \
         `medveil recipients --destroyed`",
        "接收方还持有研究 `{other}`，其研究记录已丢失或过时；请从备份恢复密钥旁的 `.studies` \
         文件夹；如该研究的数据已销毁，请用 `medveil recipients --destroyed` 登记"
    )
}
