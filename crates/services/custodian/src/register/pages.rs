//! Checks that the FHIR Bundles of an import are all the pages of their searches.
//!
//! `Bundle.total` counts the matches on all pages, and `Bundle.link` names the neighbouring pages.
//! A server may leave out either (<https://hl7.org/fhir/R4/http.html#paging>).

use std::collections::{BTreeSet, HashSet};

use medveil_ledger::Digest;
use serde_json::Value;

/// The Bundles that were read.
#[derive(Default)]
pub(super) struct Pages {
    /// The index of the file that is being read.
    pub(super) file: usize,
    pages: Vec<Page>,
}

struct Page {
    file: usize,
    total: Option<u64>,
    own: Option<String>,
    next: Option<String>,
    has_previous: bool,
    /// Digests of the matches, so that a page that is given twice counts once.
    matches: Vec<Digest>,
}

impl Pages {
    pub(super) fn add(&mut self, bundle: &Value) {
        let link = |relation: &str| {
            let mut links = bundle["link"].as_array()?.iter();
            Some(links.find(|link| link["relation"] == relation)?["url"].to_string())
        };
        let entries = bundle["entry"].as_array().into_iter().flatten();
        let matches = entries.filter(|entry| match entry["search"]["mode"].as_str() {
            Some(mode) => mode == "match",
            None => entry["resource"]["resourceType"] == "Consent",
        });
        let digest = |entry: &Value| {
            Digest::of("medveil/search-match/1", &[entry["resource"].to_string().as_bytes()])
        };
        let (total, next) = (bundle["total"].as_u64(), link("next"));
        let has_previous = link("previous").or_else(|| link("prev")).is_some();
        let matches = matches.map(digest).collect();
        self.pages.push(Page {
            file: self.file,
            total,
            own: link("self"),
            next,
            has_previous,
            matches,
        });
    }

    /// The files with a page of a search whose other pages were not read.
    pub(super) fn incomplete_files(&self) -> BTreeSet<usize> {
        let searches = self.searches();
        let count = |pages: &mut dyn Iterator<Item = &&Page>| {
            pages.flat_map(|page| &page.matches).collect::<HashSet<_>>().len() as u64
        };
        let total = |search: &[&Page]| search.iter().filter_map(|page| page.total).max();
        let is_closed = |search: &[&Page]| {
            search.first().is_some_and(|first| !first.has_previous)
                && search.last().is_some_and(|last| last.next.is_none())
        };
        let (_, broken): (Vec<_>, Vec<_>) = searches.iter().partition(|search| {
            is_closed(search) && total(search).is_none_or(|all| count(&mut search.iter()) >= all)
        });
        // Some servers write a page's own address differently from the link to it. Pages with the
        // same total are then taken for one search.
        let incomplete = broken.iter().filter(|search| {
            let siblings = broken.iter().filter(|other| total(other) == total(search));
            let found = count(&mut siblings.flat_map(|other| other.iter()));
            total(search).is_none_or(|all| found < all)
        });
        incomplete.flat_map(|search| search.iter().map(|page| page.file)).collect()
    }

    /// The pages, in chains that follow their `next` links.
    fn searches(&self) -> Vec<Vec<&Page>> {
        let follows = |page: &Page, other: &Page| page.next.is_some() && page.next == other.own;
        let is_first = |page: &Page| self.pages.iter().all(|other| !follows(other, page));
        // Chains begin at first pages. What remains after them is a circle of links.
        let mut starts: Vec<usize> = (0..self.pages.len()).collect();
        starts.sort_by_cached_key(|index| !is_first(&self.pages[*index]));
        let (mut searches, mut seen) = (Vec::new(), HashSet::new());
        for start in starts {
            let (mut search, mut next) = (Vec::new(), Some(start));
            while let Some(page) = next.filter(|at| seen.insert(*at)).map(|at| &self.pages[at]) {
                search.push(page);
                next = self.pages.iter().position(|other| follows(page, other));
            }
            searches.extend((!search.is_empty()).then_some(search));
        }
        searches
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A page with one match, and links as `relation=url`.
    fn page(id: u8, total: Option<u64>, links: &str) -> Value {
        let links = links.split_whitespace().filter_map(|link| link.split_once('='));
        let links = links.map(|(relation, url)| json!({ "relation": relation, "url": url }));
        let entry = json!([{ "resource": { "resourceType": "Consent", "id": id } }]);
        json!({ "total": total, "link": links.collect::<Vec<_>>(), "entry": entry })
    }

    fn is_whole(bundles: &[&Value]) -> bool {
        let mut pages = Pages::default();
        bundles.iter().for_each(|bundle| pages.add(bundle));
        pages.incomplete_files().is_empty()
    }

    #[test]
    fn a_search_is_whole_only_with_all_its_pages() {
        for total in [None, Some(2)] {
            let first = page(1, total, "self=a next=b");
            let second = page(2, total, "self=b previous=z");
            assert!(is_whole(&[&first, &second]) && is_whole(&[&second, &first]));
            assert!(!is_whole(&[&first]) && !is_whole(&[&second]) && !is_whole(&[&first, &first]));
        }
        assert!(is_whole(&[&page(1, None, "")]) && is_whole(&[&page(1, Some(1), "self=a")]));
        assert!(!is_whole(&[&page(1, Some(250), "")]));
        assert!(!is_whole(&[&page(1, None, "self=a next=a")]));
    }

    #[test]
    fn a_total_proves_a_search_whole_when_its_links_do_not_match() {
        assert!(is_whole(&[&page(1, Some(2), "next=b"), &page(2, Some(2), "self=c")]));
        assert!(!is_whole(&[&page(1, Some(3), "next=b"), &page(2, Some(3), "self=c")]));
    }
}
