//! The hidden demographics that released words tell.

use medveil_deid_core::kind::Kind;
use medveil_schema::has_gendered_word;

use super::SampledBlock;
use super::facts::RecordFacts;
use crate::event::{ANY_AGE, ColumnId, Fact, FactVisibility};
use crate::layout::Role;
use crate::mentions;

const SEX: u8 = Kind::Sex as u8;
const AGE: (u8, u32) = (Kind::Age as u8, ANY_AGE);

impl SampledBlock<'_> {
    pub(super) fn add_mentions(&self, facts: &mut RecordFacts) {
        let demographics = Vec::from_iter(self.with_role(Role::Demographic));
        let (mut hidden, mut told) = (Vec::new(), Vec::new());
        for column in self.with_role(Role::FreeText) {
            for run in &self.selection.patients {
                for record in run.records.clone() {
                    let text = column.cell(record).released;
                    if text.is_empty() {
                        continue;
                    }
                    let own = demographics.iter().filter_map(|it| it.hidden_fact(record));
                    hidden.clear();
                    hidden.extend(own.map(|fact| (fact.kind, fact.value)));
                    hidden.extend(run.hidden);
                    add_told(text, &hidden, &mut told);
                }
                facts.extend(told.drain(..).map(|it| (run.records.start, mention(it, column.id))));
            }
        }
    }

    /// `wife` beside a hidden sex tells it, also where too few patients have the word for a hint.
    pub(super) fn add_gendered_words(&self, facts: &mut RecordFacts) {
        let sexes = self.hidden_sexes();
        if sexes.is_empty() {
            return;
        }
        let roles = [Role::Content, Role::Visit, Role::FreeText];
        for column in self.columns.iter().filter(|column| roles.contains(&column.layout.role)) {
            let mut by_code = vec![None; column.cells.len()];
            for &(record, value) in &sexes {
                let is_gendered = *by_code[column.code(record)].get_or_insert_with(|| {
                    let text = column.cell(record).released;
                    text.chars().any(char::is_alphabetic) && has_gendered_word(text)
                });
                if is_gendered {
                    facts.push((record, mention((SEX, value), column.id)));
                }
            }
        }
    }

    /// The records of patients whose sex this table or an earlier one hides, each with its value.
    fn hidden_sexes(&self) -> Vec<(usize, u32)> {
        let columns = self.columns.iter().filter(|column| column.layout.kind == Some(Kind::Sex));
        let columns = Vec::from_iter(columns.filter(|column| column.hides_facts()));
        let mut sexes = Vec::new();
        for run in &self.selection.patients {
            let earlier = run.hidden.iter().find(|(kind, _)| *kind == SEX).map(|(_, value)| *value);
            if earlier.is_some() || !columns.is_empty() {
                sexes.extend(run.records.clone().filter_map(|record| {
                    let own = columns.iter().find_map(|column| column.hidden_fact(record));
                    Some((record, own.map(|fact| fact.value).or(earlier)?))
                }));
            }
        }
        sexes
    }
}

/// Adds the kind and value of each `hidden` fact that a text tells, and of any age in it.
fn add_told(text: &str, hidden: &[(u8, u32)], told: &mut Vec<(u8, u32)>) {
    let opening = mentions::opening(text);
    if !hidden.iter().all(|fact| told.contains(fact)) {
        mentions::each_phrase(&opening, |phrase| {
            for fact in hidden.iter().filter(|(_, value)| *value == phrase) {
                if !told.contains(fact) {
                    told.push(*fact);
                }
            }
        });
    }
    let sex = hidden.iter().find(|(kind, _)| *kind == SEX);
    let implied = sex.filter(|sex| !told.contains(sex) && mentions::implies_sex(text));
    told.extend(implied);
    if told.contains(&AGE) {
        return;
    }
    let has_age =
        mentions::has_age(&opening) || mentions::has_age(text) || mentions::has_informal_age(text);
    // Cleaned texts keep thresholds of age, which tell nobody's own.
    if has_age && !mentions::has_only_thresholds(text) {
        told.push(AGE);
    }
}

fn mention((kind, value): (u8, u32), column: ColumnId) -> Fact {
    Fact { kind, value, state: FactVisibility::Mentioned, column, label: 0 }
}
