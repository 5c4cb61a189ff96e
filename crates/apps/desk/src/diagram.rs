//! A diagram of the linked tables. The list below it has the same facts as text.

use maud::{Html, html};
use medveil_schema::{Column, Table, table_name};
use medveil_web::Look;

use crate::{parts, scan::Scan};

/// With more tables, a diagram is harder to read than the list.
const MAX_TABLES: usize = 40;
const MAX_DEPTH: usize = 4;

const WIDTH: usize = 190;
const HEIGHT: usize = 40;
const COLUMN: usize = WIDTH + 60;
const ROW: usize = HEIGHT + 10;

/// Each table stands to the right of the tables that it refers to.
pub(crate) fn tables(look: &Look, scan: &Scan) -> Html {
    let models = scan.tables.iter().filter_map(|table| Some((table.model.as_ref()?, table.rows())));
    let tables: Vec<(&Table, u64)> = models.filter(|(_, rows)| *rows > 0).collect();
    if tables.len() > MAX_TABLES {
        return html! {};
    }
    let parents: Vec<Vec<usize>> =
        tables.iter().map(|(table, _)| parents(scan, table, &tables)).collect();
    if parents.iter().all(Vec::is_empty) {
        return html! {};
    }
    let depths = depths(&parents);
    let mut heights = [0; MAX_DEPTH + 1];
    let place = |depth: &usize| {
        heights[*depth] += 1;
        (depth * COLUMN + 1, (heights[*depth] - 1) * ROW + 1)
    };
    let places: Vec<(usize, usize)> = depths.iter().map(place).collect();
    let width = places.iter().map(|(x, _)| x + WIDTH + 1).max().unwrap_or_default();
    let height = places.iter().map(|(_, y)| y + HEIGHT + 1).max().unwrap_or_default();
    let title = look.say(
        "Diagram of the tables. The list below has all links.",
        "数据表关系图。全部关联见下方列表。",
    );
    html! { div .scroll.picture role="region" tabindex="0" aria-label=(title) {
        svg role="img" aria-label=(title) width=(width) height=(height)
            viewBox={ "0 0 " (width) " " (height) } {
            @for (child, parents) in parents.iter().enumerate() {
                // A longer line would pass behind the boxes between its ends.
                @for parent in parents.iter().filter(|at| depths[**at] + 1 == depths[child]) {
                    path .way d=(line(places[*parent], places[child])) {}
                }
            }
            @for ((table, rows), place) in tables.iter().zip(&places) {
                (node(look, table, *rows, *place))
            }
        }
    } }
}

/// The primary column of the same key, or else its first column in another table.
fn referenced<'a>(
    scan: &'a Scan,
    table: &Table,
    column: &Column,
) -> Option<(&'a Table, &'a Column)> {
    let tables = scan.tables.iter().filter_map(|table| table.model.as_ref());
    tables
        .flat_map(|table| table.columns.iter().map(move |column| (table, column)))
        .filter(|(other, it)| it.key == column.key && (it.primary || other.file != table.file))
        .min_by_key(|(_, it)| !it.primary)
}

fn parents(scan: &Scan, table: &Table, all: &[(&Table, u64)]) -> Vec<usize> {
    let keys = table.columns.iter().filter(|column| column.key.is_some() && !column.primary);
    let files = keys.filter_map(|column| Some(&referenced(scan, table, column)?.0.file));
    let others = files.filter(|file| **file != table.file);
    others.filter_map(|file| all.iter().position(|(other, _)| other.file == *file)).collect()
}

/// The longest chain of references from each table. Of two tables that refer to each other, the
/// earlier one stands first.
fn depths(parents: &[Vec<usize>]) -> Vec<usize> {
    let mut depths = vec![0; parents.len()];
    for _ in 0..MAX_DEPTH {
        for (child, own) in parents.iter().enumerate() {
            let counts = |parent: &&usize| **parent < child || !parents[**parent].contains(&child);
            let deepest = own.iter().filter(counts).map(|parent| depths[*parent] + 1).max();
            depths[child] = deepest.unwrap_or(0).min(MAX_DEPTH);
        }
    }
    depths
}

fn line(parent: (usize, usize), child: (usize, usize)) -> String {
    let (from, to) = ((parent.0 + WIDTH, parent.1 + HEIGHT / 2), (child.0, child.1 + HEIGHT / 2));
    let middle = (from.0 + to.0) / 2;
    format!("M{} {}C{middle} {} {middle} {} {} {}", from.0, from.1, from.1, to.1, to.0, to.1)
}

fn node(look: &Look, table: &Table, rows: u64, (x, y): (usize, usize)) -> Html {
    let is_unlinked = table.link().is_none() && !table.reference;
    let name = table_name(&table.file);
    html! { g {
        title { (name) }
        rect .thing.waiting[is_unlinked] x=(x) y=(y) width=(WIDTH) height=(HEIGHT) rx="5" {}
        text x=(x + 10) y=(y + 17) { (parts::shortened(name, 22)) }
        text .remark x=(x + 10) y=(y + 32) {
            (parts::number(rows)) " " (parts::noun(look, rows, "row", "rows", "行"))
            @if is_unlinked { (look.say(", no patient", "，未关联患者")) }
        }
    } }
}

#[cfg(test)]
mod tests {
    use super::depths;

    #[test]
    fn a_table_stands_behind_all_that_it_refers_to() {
        assert_eq!(depths(&[vec![1, 2], vec![], vec![1]]), [2, 0, 1]);
        assert_eq!(depths(&[vec![1], vec![0]]), [0, 1]);
    }
}
