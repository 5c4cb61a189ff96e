//! Gives a kept column that discloses a protected one that column's treatment.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::{Column, ValueType};
use medveil_words::Words;

use super::disclosure::{Disclosure, Kept, Protected, Relation};
use super::question::{Answer, Urgency};
use super::treatment::{Basis, class, is_impersonal};
use super::{Inspection, Place, words};

impl Inspection<'_> {
    pub(super) fn check_copies(&mut self, table: usize) {
        let (model, samples) = (self.tables[table].clone(), self.samples(table));
        let varied = (0..samples.len()).filter(|at| {
            samples[*at].labels.len() > 1 && !is_impersonal(&model, &model.columns[*at])
        });
        let treated = varied.map(|at| (at, self.treatment((table, at))));
        let (kept, mut protected): (Vec<_>, Vec<_>) = treated.partition(|(_, how)| how.is_kept());
        // Cleaned text is mostly released, and a column that no rule asks for is no secret.
        protected
            .retain(|(_, how)| how.action.map_or(how.is_modelled, |action| !action.is_heuristic()));
        let owners = self.owners(table).map(|(at, names_patients)| (&samples[at], names_patients));
        let protected: Vec<_> = protected
            .into_iter()
            .map(|(at, how)| {
                (at, Protected::new((&samples[at], &model.columns[at]), how, owners, self.study))
            })
            .collect();
        for (at, treatment) in kept {
            if self.is_reviewed((table, at)) || protected.is_empty() {
                continue;
            }
            let kept = Kept::new(&samples[at], treatment.basis);
            let found =
                protected.iter().filter_map(|(of, it)| Some((*of, it.disclosed_by(&kept)?)));
            if let Some((of, found)) = found.min_by_key(|(_, it)| (!it.is_firm, it.relation)) {
                self.protect((table, at), (table, of), &found);
            }
        }
        let has_several_births = protected.iter().any(|(at, column)| {
            model.columns[*at].kind == Some(Kind::BirthDate) && column.varies_within_patients()
        });
        if let Some((at, _)) = self.owners(table).filter(|_| has_several_births) {
            let evidence = words!(
                "has several birth dates for one number, so different people may get one \
                 pseudonym; if each site counts from 1, export a number that includes the site",
                "同一编号对应多个出生日期，不同的人可能得到同一假名；若各院区分别编号，\
                 请导出含院区的编号"
            );
            self.ask((table, at), Urgency::BrokenJoin, evidence, Vec::new());
        }
    }

    /// The column that best tells whose each row is, and whether it names the patients.
    fn owners(&self, table: usize) -> Option<(usize, bool)> {
        let (model, samples) = (&self.tables[table], self.samples(table));
        if let Some(at) = model.link().and_then(|link| model.position(&link.name)) {
            return Some((at, model.through.is_none()));
        }
        let identifies = |at: &usize| class(&model.columns[*at]) == Some(Class::DirectIdentifier);
        let at = (0..samples.len()).filter(identifies).max_by_key(|at| samples[*at].labels.len());
        at.map(|at| (at, false))
    }

    fn protect(&mut self, place: Place, source: Place, found: &Disclosure) {
        let (before, after) =
            (self.column(place).clone(), self.like(place, source, found.relation));
        let evidence = describe(found, &self.column(source).name);
        let protect = self.protection(place, after.clone());
        // The plan's author has decided about a column that a rule names.
        let is_free = self.treatment(place).basis != Basis::Name && !before.required;
        let urgency = if found.is_firm && is_free && self.may_change {
            self.change(place, after, &evidence);
            Urgency::Protected
        } else if found.is_firm {
            Urgency::Leak
        } else {
            Urgency::PossibleLeak
        };
        let keep = Answer::keep().declaring(self.declaration(place, before));
        let answers = if found.is_firm { vec![protect, keep] } else { vec![keep, protect] };
        let (own, other) = (self.sample(place), self.sample(source));
        if let Some(question) = self.ask(place, urgency, evidence, answers) {
            question.show_beside(own, other);
        }
    }

    /// The model under which a column is treated like `source`. If the action cannot read its
    /// values, or the plan would choose another action, it is emptied.
    fn like(&self, place: Place, source: Place, relation: Relation) -> Column {
        let (own, other) = (self.column(place), self.column(source));
        let treatment = self.treatment(source);
        let bare = Column::clone(own);
        let like = match relation {
            _ if treatment.change == Change::Removed => None,
            // Pseudonyms would make a key of a row counter, and text of its numbers.
            _ if treatment.change.is_token() && self.sample(place).is_sorted => None,
            Relation::Copies => Some(super::joins::referencing(own, other)),
            Relation::Converts(unit) => Some(super::edited(bare, |column| {
                (column.kind, column.value_type) = (other.kind, ValueType::Number);
                column.unit = Some(unit.to_owned());
            })),
            Relation::Relabels if treatment.change == Change::Kept => {
                Some(super::edited(bare, |column| column.kind = other.kind))
            }
            _ => None,
        };
        let agrees =
            |like: &Column| self.treatment_of(place.0, like).agrees(like, (&treatment, other));
        like.filter(agrees).unwrap_or_else(|| self.emptied(place))
    }
}

fn describe(found: &Disclosure, source: &str) -> Words {
    let (en, zh) = match found.relation {
        Relation::Copies => ("repeats", "重复了"),
        Relation::Converts(_) => ("gives, in another unit,", "以另一单位重复了"),
        Relation::Contains => ("contains", "包含"),
        Relation::IsPart => ("holds a part of", "含有部分"),
        Relation::IsLinear => ("can be converted into", "可换算出"),
        Relation::Relabels => ("is another coding of", "以另一种编码重复了"),
        Relation::Determines => ("determines", "可推出"),
        Relation::Groups => ("groups the values of", "分组表示了"),
    };
    let percent = found.support.agreeing * 100 / found.support.compared.max(1);
    let source = source.escape_debug();
    words!(
        "{en} the protected column `{source}` in {percent} % of the compared rows",
        "在 {percent}% 的比对行中{zh}受保护的列“{source}”"
    )
}
