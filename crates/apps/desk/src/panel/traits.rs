//! The personal traits of an export, and the levels at which each can leave.

use std::collections::BTreeMap;

use medveil_deid_core::needs::{Needs, PlaceLevel, Precision};
use medveil_identifiers::kind::{Class, Kind};
use medveil_web::Look;

use crate::{
    draft::Draft,
    needs::{List, Offer, Variable},
    scan::Scan,
};

/// The columns that state one trait. Each would give away what the others hide.
pub(crate) struct Trait<'a> {
    /// Its name in a list.
    pub(crate) name: &'a str,
    /// Never empty. The first stands for all in a chart.
    pub(crate) variables: Vec<&'a Variable<'a>>,
    /// `None` if it is left out.
    pub(crate) level: Option<Precision>,
    offer: &'a Offer<'a>,
}

impl<'a> Trait<'a> {
    /// The traits that leave, or that were confirmed and so can be brought back.
    pub(crate) fn all(offer: &'a Offer<'a>) -> Vec<Self> {
        let mut groups: BTreeMap<&str, Vec<&Variable<'_>>> = BTreeMap::new();
        for variable in &offer.variables {
            let Variable { table, column, .. } = variable;
            if column.is_demographic()
                && !(table.reference || column.remove || variable.item.is_some())
                && (offer.selects(table, column) || column.is_confirmed_by_person())
                && offer.sheet.entry(&variable.id()).is_some_and(|it| !it.examples.is_empty())
            {
                groups.entry(name(variable)).or_default().push(variable);
            }
        }
        groups.into_iter().map(|(name, variables)| Self::new(offer, name, variables)).collect()
    }

    pub(crate) fn released(offer: &'a Offer<'a>) -> Vec<Self> {
        Self::all(offer).into_iter().filter(|personal| personal.level.is_some()).collect()
    }

    fn new(offer: &'a Offer<'a>, name: &'a str, mut variables: Vec<&'a Variable<'a>>) -> Self {
        let leaves = |it: &&Variable<'_>| {
            offer.selects(it.table, it.column) && offer.can_give(it, &Precision::Default)
        };
        let is_released = variables.iter().any(leaves);
        if is_released {
            variables.retain(leaves);
        }
        variables.sort_by_key(|it| {
            (it.column.kind != Some(Kind::Age), !it.table.link().is_some_and(|link| link.primary))
        });

        let (needs, Variable { table, column, .. }) = (offer.list.precisions(), variables[0]);
        let stated = needs.precision(&table.file, &column.name, column.kind).cloned();
        let level = is_released.then(|| stated.unwrap_or(Precision::Default));
        Self { name, variables, level, offer }
    }

    pub(crate) fn title(&self, look: &Look) -> &str {
        let column = self.variables[0].column;
        match column.kind.filter(|kind| kind.class() == Class::QuasiIdentifier) {
            Some(kind) => kind.title().in_language(look.language),
            None => &column.name,
        }
    }

    /// The present level, and those that the purpose allows.
    pub(crate) fn levels(&self, draft: &Draft) -> Vec<Precision> {
        let (names, mut levels) = (self.names(), Vec::new());
        let mut rules = draft.base.as_ref().and_then(|plan| plan.compiled().ok());
        for level in self.candidates() {
            let needs = names.iter().fold(Needs::default(), |all, it| all.with(it, level.clone()));
            rules = rules.and_then(|rules| rules.with_needs(needs).ok());
            let is_allowed = match &rules {
                Some(rules) => {
                    names.iter().all(|name| self.offer.obstacle(rules, name, &level).is_none())
                }
                // A plan that refuses the list leaves no choice.
                None => level == Precision::Default,
            };
            levels.extend(is_allowed.then_some(level));
        }
        let other = self.level.clone().filter(|level| !levels.contains(level));
        levels.into_iter().chain(other).collect()
    }

    pub(crate) fn set(&self, draft: &mut Draft, scan: &Scan, level: Option<&Precision>) {
        let is_limited = self.offer.list.is_limited;
        for variable in &self.variables {
            let header = &variable.column.name;
            let rule = scan.rule_name(&variable.line.file, header);
            if level.is_none() {
                draft.needed.remove(header);
                draft.actions.extend((!is_limited).then(|| (rule, REMOVE.into())));
            } else if draft.actions.get(&rule).is_some_and(|action| action == REMOVE) {
                draft.actions.remove(&rule);
            }
        }

        // Without a list, the plan's own treatment must not become a need that can fail.
        if level.is_none_or(|level| *level == Precision::Default && !is_limited) {
            List::edit(draft, |list| self.offer.untick(list, &self.variables));
            let offer = Offer::new(self.offer.sheet, draft);
            if offer.can_give(self.variables[0], &Precision::Default) {
                return;
            }
        }
        if let Some(level) = level {
            let needs = self.names().into_iter().map(|name| (name.to_owned(), level.clone()));
            List::edit(draft, |list| list.variables.extend(needs));
        }
    }

    /// The names under which the list states its level.
    fn names(&self) -> Vec<&'a str> {
        let (list, mut names) = (&self.offer.list, Vec::new());
        for variable in self.variables.iter().copied() {
            let listed = list.variables.keys().map(String::as_str);
            let own =
                Vec::from_iter(listed.filter(|it| !it.ends_with(".*") && variable.is_named(it)));
            if own.is_empty() {
                names.push(if list.is_limited { variable.name.as_str() } else { self.name });
            }
            names.extend(own);
        }
        names
    }

    fn candidates(&self) -> Vec<Precision> {
        use PlaceLevel::{County, Prefecture, Prefix, Province};
        let first = self.variables[0];
        let examples = self.offer.sheet.entry(&first.id()).into_iter().flat_map(|it| &it.examples);
        let is_chinese = examples.flat_map(|it| it.input.chars()).any(|it| it >= '\u{4e00}');
        let regions = [County, Prefecture, Province].map(Precision::Level);
        let coarser = match first.column.kind {
            Some(Kind::Age) => vec![Precision::Years(5), Precision::Years(10)],
            Some(Kind::BirthDate) => [1, 5, 10].map(Precision::Years).into(),
            Some(Kind::Postcode) => vec![Precision::Level(Prefix(3)), Precision::Level(Prefix(2))],
            Some(Kind::DivisionCode) => regions.into(),
            // Only China's places are known by name.
            Some(Kind::Geography) if is_chinese => regions.into(),
            _ => Vec::new(),
        };
        [vec![Precision::Default, Precision::Exact], coarser].concat()
    }
}

fn name<'a>(variable: &'a Variable<'_>) -> &'a str {
    match variable.column.kind {
        Some(Kind::BirthDate) => Kind::Age.name(),
        Some(kind) if kind.class() == Class::QuasiIdentifier => kind.name(),
        _ => &variable.name,
    }
}

const REMOVE: &str = "redact";
