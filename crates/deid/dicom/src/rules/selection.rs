//! Selects images by the plan's `drop-row` rules, before any other rule applies.

use dicom_core::{Tag, VR};
use medveil_deid_core::action::{RowFilter, Site};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Match, Plan};
use medveil_deid_core::study::Study;

use crate::element::{Element, Encoding, ITEM, ITEM_END};
use crate::facts::DataSet;
use crate::fault::{Fault, ImageError, MAX_DEPTH, PlanFault, RuleFault};
use crate::letters::Letters;
use crate::place::Place;
use crate::profile::attribute_of;
use crate::spelling::spell;

/// The rules that select images.
pub(crate) struct Selection(Vec<Filter>);

struct Filter {
    rule: usize,
    kind: Option<Kind>,
    place: Option<Place>,
    test: RowFilter,
}

/// The search of one image. It also enters the sequences that the release will lack.
struct Search<'a> {
    filters: &'a [Filter],
    source: &'a [u8],
    letters: &'a Letters,
    /// The sequences around the current element, and then its own tag.
    path: Vec<Tag>,
    met: &'a mut [bool],
}

impl Selection {
    /// `places` has the place of each rule of the plan.
    pub fn new(plan: &Plan, study: &Study, places: &[Option<Place>]) -> Result<Self, PlanFault> {
        let mut filters = Vec::new();
        for (rule, found) in plan.filters() {
            let kind = if let Match::Kind(kind) = found.matcher { Some(kind) } else { None };
            let place = places[rule].clone();
            let named = match &place {
                Some(Place::Standard(tags)) => tags.last().and_then(|tag| attribute_of(*tag)?.kind),
                None if kind.is_none() => continue,
                _ => None,
            };
            let site = Site { study, kind: kind.or(named), label: "filter" };
            let test = RowFilter::new(&*found.action, &site)
                .map_err(|fault| PlanFault { rule, fault: RuleFault::Action(fault) })?;
            filters.push(Filter { rule, kind, place, test });
        }
        Ok(Selection(filters))
    }

    /// Whether an image stays behind. It marks the rules that selected it in `met`.
    pub fn drops(
        &self,
        source: &[u8],
        set: &DataSet<'_>,
        met: &mut [bool],
    ) -> Result<bool, ImageError> {
        if self.0.is_empty() {
            return Ok(false);
        }
        let filters = &self.0[..];
        let letters = &set.letters;
        Search { filters, source, letters, path: Vec::new(), met }.elements(set.elements)
    }
}

impl Search<'_> {
    /// Searches the elements of a data set or an item, each with its end.
    fn elements(&mut self, elements: &[(Element, usize)]) -> Result<bool, ImageError> {
        for (element, end) in elements {
            self.path.push(element.tag);
            let is_dropped = self.value(element, *end, elements)
                || element.vr == VR::SQ && self.items(element, *end)?;
            self.path.pop();
            if is_dropped {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn items(&mut self, sequence: &Element, end: usize) -> Result<bool, ImageError> {
        if self.path.len() > MAX_DEPTH {
            return Err(ImageError::at(sequence.tag, Fault::TooDeep));
        }
        let mut at = sequence.value;
        while at < end {
            let item = sequence.inner.element(self.source, at, end)?;
            if item.tag != ITEM {
                break;
            }
            let mut elements = Vec::new();
            at = self.read_item(&item, end, sequence.inner, &mut elements)?;
            if self.elements(&elements)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Lists the elements of an item, and returns the offset after it.
    fn read_item(
        &self,
        item: &Element,
        limit: usize,
        encoding: Encoding,
        elements: &mut Vec<(Element, usize)>,
    ) -> Result<usize, ImageError> {
        let mut at = item.value;
        let limit = item.end.unwrap_or(limit);
        while at < limit {
            let element = encoding.element(self.source, at, limit)?;
            if element.tag == ITEM_END {
                return Ok(element.value);
            }
            at = encoding.end_of(self.source, &element, limit)?;
            elements.push((element, at));
        }
        Ok(at)
    }

    fn value(&mut self, element: &Element, end: usize, siblings: &[(Element, usize)]) -> bool {
        let mut is_dropped = false;
        for filter in self.filters {
            if !self.matches(filter, element.tag, siblings) {
                continue;
            }

            // A plan may write a date or an age as the file does, or as actions read it.
            let text = self.text(element, end);
            let drops = text.split('\\').map(|part| part.trim_matches([' ', '\0'])).any(|part| {
                filter.test.drops(part)
                    || spell(element.vr, part).is_some_and(|spelt| filter.test.drops(&spelt))
            });
            self.met[filter.rule] |= drops;
            is_dropped |= drops;
        }
        is_dropped
    }

    fn matches(&self, filter: &Filter, tag: Tag, siblings: &[(Element, usize)]) -> bool {
        match &filter.place {
            None => attribute_of(tag).is_some_and(|known| known.kind == filter.kind),
            Some(Place::All) => true,
            Some(Place::Standard(tags)) => self.path.ends_with(tags),
            Some(Place::Private { group, creator, element }) => {
                let reserves_block = |(other, end): &(Element, usize)| {
                    other.tag == Tag(tag.0, tag.1 >> 8)
                        && self
                            .text(other, *end)
                            .trim_matches([' ', '\0'])
                            .eq_ignore_ascii_case(creator)
                };
                (tag.0, tag.1 as u8) == (*group, *element) && siblings.iter().any(reserves_block)
            }
        }
    }

    fn text(&self, element: &Element, end: usize) -> String {
        let bytes = &self.source[element.value..end];
        self.letters.read(bytes).unwrap_or_else(|| String::from_utf8_lossy(bytes)).into_owned()
    }
}
