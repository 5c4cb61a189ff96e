//! Lists a release's columns by their treatment, in a given number of lines.

use medveil_report::{Document, Treatment};

use crate::console::{Console, width, wrap};

struct ColumnList {
    title: &'static str,
    names: Vec<String>,
}

/// Takes at least a line each for the removed, generalised, other changed and unchanged columns.
pub(super) fn print(document: &Document, room: usize, console: &Console) {
    let (language, groups) = (console.language(), document.treated_columns());
    let (is_tight, mut lists) = (groups.len() > room.max(4), Vec::<ColumnList>::new());
    for (title, names) in groups {
        let stands_alone = [Treatment::Removed, Treatment::Generalised, Treatment::Unchanged]
            .map(Treatment::title)
            .contains(&title);
        let title = if is_tight && !stands_alone {
            console.text("Changed", "已改动")
        } else {
            title.into_language(language)
        };
        let names = names.into_iter().map(|name| name.into_language(language));
        match lists.iter_mut().find(|list| list.title == title) {
            Some(list) => list.names.extend(names),
            None => lists.push(ColumnList { title, names: names.collect() }),
        }
    }

    // A column that should not leave would be in the last list, so spare lines go there first.
    let (mut spare, mut texts) = (room.saturating_sub(lists.len()), Vec::new());
    for ColumnList { title, names } in lists.iter().rev() {
        // These decide what a study can still find, so they always get a second line.
        let is_generalised = *title == Treatment::Generalised.title().into_language(language);
        let text = fitted(title, names, spare.max(is_generalised.into()) + 1, console);
        spare = spare.saturating_sub(text.lines().count() - 1);
        texts.push(text);
    }
    texts.iter().rev().for_each(|text| console.note(text));
}

/// A title with as many names as fit into `lines`, and at least one.
pub(super) fn fitted(title: &str, names: &[String], lines: usize, console: &Console) -> String {
    let mut shown = names.len().min(lines.saturating_mul(width()) / 3);
    loop {
        let text =
            wrap(&[title, console.text(": ", "："), &console.list(names, shown)].concat(), 2);
        if shown <= 1 || text.lines().count() <= lines {
            return text;
        }
        shown -= 1;
    }
}
