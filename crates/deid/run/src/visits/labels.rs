//! What a recoding makes of each value of a visit.

use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::flat::{Rows, Table};
use medveil_deid_core::relabel::{Fact, Label};
use medveil_recoding::{Labelling, LocalRecoding, Timelines, Waiting};
use medveil_report::Warning;
use medveil_study::flattened::{LabelledRows, OMITTED, title};
use medveil_words::{Text, words};

use super::name;
use super::observed::{Aliases, VisitKey, Visits, fingerprint, real_date};

#[derive(Default)]
pub(crate) struct Labels {
    waiting: Waiting,
    /// The facts that go for all patients.
    left_out: Vec<Fact>,
    recodes_visits: bool,
    aliases: Arc<Aliases>,
    /// By the fingerprint of fact, visit and value.
    values: HashMap<u64, Label>,
    /// The first day of each stay, and its new length unless that is hidden.
    stays: HashMap<VisitKey, (i32, Option<i32>)>,
    timelines: Timelines,
    omitted_ids: HashSet<u64>,
    /// For each fact: its values, and those that are generalised, suppressed and omitted.
    counts: Vec<(Fact, [u64; 4])>,
}

impl Labels {
    /// `None` if the recoding changes nothing but demographics.
    pub(crate) fn new(
        local: &LocalRecoding,
        visits: Option<&Visits>,
        delivery: Option<&Labelling>,
    ) -> Option<Labels> {
        let left_out = Table::ALL.into_iter().filter(|table| local.leaves_out(&title(*table), 1));
        let mut labels = Labels {
            waiting: delivery.map(Labelling::waiting_patients).unwrap_or_default(),
            left_out: left_out.filter_map(|table| table.fact(1)).collect(),
            ..Labels::default()
        };
        if let Some(visits) = visits {
            (labels.recodes_visits, labels.aliases) = (true, Arc::clone(&visits.aliases));
            match local.timelines(name(Fact::Date).en) {
                Some(timelines) => labels.timelines = timelines,
                None => labels.left_out.extend([Fact::Date, Fact::Discharge]),
            }
            visits.facts.keys().for_each(|fact| labels.add(*fact, visits, local));
        }
        (visits.is_some() || !labels.waiting.is_empty() || !labels.left_out.is_empty())
            .then_some(labels)
    }

    pub(crate) fn get(&self, keys: [&str; 2], fact: Fact, value: &str) -> Label {
        let key = || self.aliases.key(keys);
        match fact {
            Fact::Patient if self.waiting.contains(key()[0]) => Label::Omitted,
            _ if self.left_out.contains(&fact) => Label::Hidden,
            _ if !self.recodes_visits => Label::Same,
            Fact::Date => self.date(key()[0], value, None),
            Fact::Discharge => match self.stays.get(&key()).copied() {
                Some((_, None)) => Label::Hidden,
                stay => {
                    self.date(key()[0], value, stay.and_then(|(start, days)| Some((start, days?))))
                }
            },
            // What was not observed is in no class.
            Fact::VisitType | Fact::Department | Fact::Diagnosis | Fact::Procedure => self
                .values
                .get(&fingerprint((fact, key(), value)))
                .cloned()
                .unwrap_or(Label::Hidden),
            Fact::Reference if self.omitted_ids.contains(&fingerprint(value)) => Label::Omitted,
            Fact::Echo => Label::Hidden,
            _ => Label::Same,
        }
    }

    /// Whether any value is generalised, suppressed or omitted.
    pub(crate) fn hides_facts(&self) -> bool {
        !self.left_out.is_empty() || self.counts.iter().any(|(_, counts)| counts[1..] != [0; 3])
    }

    /// The losses, for the report.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = Warning> {
        let counted = self
            .counts
            .iter()
            .filter(|(fact, counts)| counts[1..] != [0; 3] && !self.left_out.contains(fact));
        let counted = counted.map(|(fact, [all, generalised, suppressed, omitted])| {
            let Text { en, zh } = name(*fact);
            let words = words!(
                "{en} outside tables: of {all}, {generalised} generalised, {suppressed} suppressed \
                 and {omitted} omitted, with the details that would reveal them",
                "表格以外的{zh}共 {all} 项：泛化 {generalised} 项，抑制 {suppressed} 项，\
                 省略 {omitted} 项；会暴露原值的细节已一并删除"
            );
            let is_lost = 2 * (suppressed + omitted) > *all;
            Warning { code: if is_lost { Warning::FACT_LOST } else { "visits-recoded" }, words }
        });
        // Discharges go only with all other dates.
        let left_out = self.left_out.iter().filter(|fact| **fact != Fact::Discharge).map(|fact| {
            let Text { en, zh } = name(*fact);
            let words = match fact {
                Fact::Text => words!(
                    "notes and comments in FHIR, HL7 v2, CDA and DICOM: removed to meet the \
                     plan's limit; note files and the wording of codes and results may stay",
                    "FHIR、HL7 v2、CDA 和 DICOM 中的文书和备注已删除，以满足方案的风险上限；\
                     单独的文书文件以及编码和结果中的文字仍可能保留"
                ),
                _ => words!(
                    "{en} in FHIR, HL7 v2, CDA and DICOM: all removed to meet the plan's limit on \
                     risk",
                    "FHIR、HL7 v2、CDA 和 DICOM 中的{zh}已全部删除，以满足方案的风险上限"
                ),
            };
            Warning { code: Warning::FACT_LOST, words }
        });
        left_out.chain(counted)
    }

    /// What the recipient of recoded HL7 v2 messages must know.
    pub(crate) fn placeholder_warning(&self) -> Option<Warning> {
        let words = words!(
            "a required HL7 v2 date that recoding removes, such as RXA-3, reads 1900-01-01; \
             fields that the rules remove, such as PID-5, stay empty, which a strict receiver \
             may reject",
            "被重编码删除的 HL7 v2 必填日期（如 RXA-3）写作 1900-01-01；\
             被规则删除的字段（如 PID-5）留空，校验严格的接收系统可能拒收"
        );
        self.recodes_visits.then_some(Warning { code: "visits-recoded", words })
    }

    fn add(&mut self, fact: Fact, visits: &Visits, local: &LocalRecoding) {
        let (file, mut counts) = (name(fact).en, [0; 4]);
        let given = |record: usize| local.get(file)?.label(record, 0);
        // A value that is also the label of others must look like theirs.
        let shared = HashSet::from_iter((0..visits.entries(fact).count()).filter_map(given));
        for (record, (key, entry)) in visits.entries(fact).enumerate() {
            let value = entry.value.as_str();
            let label = match given(record).unwrap_or(value) {
                _ if local.omits(file, record as u32) => Label::Omitted,
                "" | SUPPRESSED => Label::Hidden,
                text if shared.contains(text) || visits.reworded.contains(&fingerprint(text)) => {
                    Label::New(text.to_owned())
                }
                _ => Label::Same,
            };
            counts[0] += u64::from(!value.is_empty());
            counts[match label {
                Label::Same | Label::New(_) => 1,
                Label::Hidden => 2,
                Label::Omitted => 3,
            }] += u64::from(label.text(value) != value);
            if label == Label::Omitted {
                self.omitted_ids.extend(&entry.ids);
            }
            if fact != Fact::Discharge {
                self.values.insert(fingerprint((fact, key, value)), label);
            } else if let Some([Some(start), Some(_)]) = visits.days.get(&key) {
                self.stays.insert(key, (*start, label.text(value).parse().ok()));
            }
        }
        self.counts.push((fact, counts));
    }

    /// Moves a date with its patient's stays. A discharge has the start and the new length of its
    /// own.
    fn date(&self, patient: u64, text: &str, stay: Option<(i32, i32)>) -> Label {
        let Some(parsed) = real_date(text) else { return Label::Same };
        let (day, mut new) = (parsed.date.day_number(), String::new());
        let (anchor, days) = stay.unwrap_or((day, 0));
        match self.timelines.drift(patient, anchor).map(|drift| anchor + drift + days - day) {
            Some(0) => Label::Same,
            Some(days) if parsed.write_shifted(days, &mut new) => Label::New(new),
            _ => Label::Hidden,
        }
    }
}

impl LabelledRows for Labels {
    fn relabel(&self, table: Table, encoded: &str) -> Rows {
        let mut rows = Rows::default();
        Rows::decode(encoded, |row| {
            let keys = [row.patient, row.visit];
            let label = |(at, [_, value]): (usize, &[&str; 2])| {
                table.fact(at).map_or(Label::Same, |fact| self.get(keys, fact, value))
            };
            let labels = Vec::from_iter(row.cells.iter().enumerate().map(label));
            let cells = row.cells.iter().zip(&labels).map(|([raw, value], label)| match label {
                Label::Omitted => [*raw, OMITTED],
                _ => [*raw, label.text(value)],
            });
            if self.get(keys, Fact::Patient, "") == Label::Same {
                rows.push(table, keys, &Vec::from_iter(cells));
            }
        });
        rows
    }

    fn visit(&self, keys: [&str; 2]) -> u64 {
        self.aliases.key(keys)[1]
    }
}
