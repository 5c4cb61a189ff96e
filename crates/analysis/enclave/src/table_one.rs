//! Lays the library's Table 1 out as a paper does. Its file has a row for each cell.

/// A row for each variable or level, and a column for each group. `None` for any other table.
pub(crate) fn layout(rows: &[Vec<String>]) -> Option<Vec<Vec<String>>> {
    let (_, cells) = rows.split_first().filter(|(header, _)| header.join(",") == HEADER)?;
    let (mut header, mut lines) = (vec![String::new()], Vec::new());
    for cells in cells.chunk_by(|one, other| one.get(..2) == other.get(..2)) {
        let [variable, level, ..] = &cells[0][..] else { return None };
        let mut line = vec![[&**variable, level].join(if level.is_empty() { "" } else { ": " })];
        for (at, cell) in (1..).zip(cells) {
            let [_, _, group, patients, percent, mean, sd, quantile, _, hidden] = &cell[..] else {
                return None;
            };
            if at == header.len() {
                header.push(group.clone());
            }
            line.push(match (hidden.is_empty(), percent.is_empty(), mean.is_empty()) {
                _ if header[at] != *group => return None,
                (false, ..) => format!("[{hidden}]"),
                (_, false, _) => format!("{patients} ({percent} %)"),
                (.., false) => format!("{} ± {}", short(mean), short(sd)),
                _ => format!("{patients}{quantile}"),
            });
        }
        lines.push(line);
    }
    Some(std::iter::once(header).chain(lines).collect())
}

/// Three digits, or all before the point.
fn short(figure: &str) -> String {
    figure.parse::<f64>().map_or(figure.to_owned(), |figure| {
        let places = (2.0 - figure.abs().log10().floor()).clamp(0.0, 6.0) as usize;
        format!("{figure:.places$}")
    })
}

const HEADER: &str = "variable,level,group,patients,percent,mean,sd,quantile,smd,hidden";
