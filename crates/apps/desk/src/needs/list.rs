//! A study's list of variables while it is being edited.

use std::collections::BTreeMap;

use medveil_deid_core::needs::{Calendar, Needs, Precision};

use crate::draft::Draft;

/// Unlike [`Needs`], it can be limited and empty: removing its last variable releases nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct List {
    pub(crate) variables: BTreeMap<String, Precision>,
    /// Whether only these variables leave.
    pub(crate) is_limited: bool,
    pub(crate) calendar: Option<Calendar>,
    pub(crate) max_waiting: Option<u32>,
}

impl List {
    /// The draft's own list, or else that of its plan.
    pub(crate) fn of(draft: &Draft) -> Self {
        if draft.needs.is_empty() {
            return Self::of_plan(draft);
        }
        if let Ok(needs) = Needs::from_toml(&draft.needs) {
            return Self::new(&needs);
        }
        let settings = Needs::from_toml(&format!("{KEEP_OTHERS}{}", draft.needs));
        Self { is_limited: true, ..Self::new(&settings.unwrap_or_default()) }
    }

    pub(crate) fn edit(draft: &mut Draft, change: impl FnOnce(&mut Self)) {
        let mut list = Self::of(draft);
        change(&mut list);
        draft.needs = if list == Self::of_plan(draft) { String::new() } else { list.text() };
    }

    pub(crate) fn releases_nothing(&self) -> bool {
        self.is_limited && self.variables.is_empty()
    }

    /// The precisions alone.
    pub(crate) fn precisions(&self) -> Needs {
        let variables = self.variables.iter();
        variables.fold(Needs::default(), |all, (name, precision)| all.with(name, precision.clone()))
    }

    fn new(needs: &Needs) -> Self {
        Self {
            variables: needs.listed().map(|(name, it)| (name.to_owned(), it.clone())).collect(),
            is_limited: needs.is_list(),
            calendar: needs.states_calendar().then(|| needs.calendar()),
            max_waiting: needs.max_waiting(),
        }
    }

    fn of_plan(draft: &Draft) -> Self {
        let rules = draft.base.as_ref().and_then(|plan| plan.compiled().ok());
        rules.and_then(|rules| rules.stated_needs().map(Self::new)).unwrap_or_default()
    }

    fn text(&self) -> String {
        let variables = self.precisions().to_string();
        let lines = [
            self.calendar.map(|calendar| format!("calendar = \"{calendar}\"\n")),
            self.max_waiting.map(|patients| format!("max-waiting = {patients}\n")),
            (!self.is_limited).then(|| KEEP_OTHERS.to_owned()),
            Some(variables.trim_start_matches(KEEP_OTHERS).to_owned()),
        ];
        lines.into_iter().flatten().collect()
    }
}

const KEEP_OTHERS: &str = "others = \"keep\"\n";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emptied_list_releases_nothing_and_keeps_its_calendar() {
        let needs = "calendar = 'month'\n[variables]\n'a \"b\"' = 'exact'".to_owned();
        let mut draft = Draft { needs, ..Draft::default() };
        let full = List::of(&draft);

        List::edit(&mut draft, |list| list.variables.clear());
        assert!(List::of(&draft).releases_nothing() && Needs::from_toml(&draft.needs).is_err());

        List::edit(&mut draft, |list| list.variables.clone_from(&full.variables));
        assert_eq!(List::of(&draft), full);
    }
}
