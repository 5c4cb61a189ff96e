//! Numbers the places of messages as they are met. A place finds those within it by their
//! positions, so no name is ever hashed.

use medveil_decisions::fields::Place;

use crate::model::Name;

/// A tree of places.
pub(super) struct Places {
    /// By the number of a place.
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    /// By position. One that was not met yet is [`MESSAGE`].
    within: Vec<Place>,
}

pub(super) const MESSAGE: Place = Place(0);

/// A line that is no segment.
pub(super) const STRAY_LINE: Place = Place(1);

/// A released value that hides bytes in its escapes. No source has this place.
pub(super) const FOREIGN_ESCAPE: Place = Place(2);

/// All later positions share this one, so that a waveform does not get a place for each number.
const LAST_POSITION: usize = 128;

impl Places {
    pub fn new() -> Places {
        let names = ["message", "line", "escape"];
        let nodes = names.map(|name| Node { name: name.to_owned(), within: Vec::new() });
        Places { nodes: nodes.into() }
    }

    pub fn name(&self, place: Place) -> &str {
        &self.nodes[place.0 as usize].name
    }

    /// A segment with the [number](crate::rules::SegmentRule::number) of its rule.
    #[inline]
    pub fn segment(&mut self, name: &Name, number: usize) -> Place {
        self.within(MESSAGE, number, |_| match number {
            // An unknown name may be three letters of a wrapped text.
            0 => "(other)".to_owned(),
            _ => String::from_utf8_lossy(name).into_owned(),
        })
    }

    /// A field, which is also the place of its first value.
    #[inline]
    pub fn field(&mut self, segment: Place, number: usize) -> Place {
        let number = number.min(LAST_POSITION);
        self.within(segment, number, |segment| format!("{segment}-{number}"))
    }

    /// A repetition of a field after the first.
    pub fn repetition(&mut self, field: Place) -> Place {
        self.within(field, 0, str::to_owned)
    }

    /// The value at a component and a subcomponent, both counted from 0.
    #[inline]
    pub fn value(&mut self, field: Place, component: usize, subcomponent: usize) -> Place {
        match (component, subcomponent) {
            (0, 0) => field,
            (_, 0) => self.part(field, component),
            _ => {
                let component = self.part(field, component);
                self.part(component, subcomponent)
            }
        }
    }

    #[inline]
    fn part(&mut self, whole: Place, index: usize) -> Place {
        let number = (index + 1).min(LAST_POSITION);
        self.within(whole, number, |whole| format!("{whole}.{number}"))
    }

    /// `name` takes the name of `outer`.
    #[inline]
    fn within(
        &mut self,
        outer: Place,
        position: usize,
        name: impl FnOnce(&str) -> String,
    ) -> Place {
        let node = &self.nodes[outer.0 as usize];
        match node.within.get(position) {
            Some(known) if *known != MESSAGE => *known,
            _ => {
                let name = name(&node.name);
                self.add(outer, position, name)
            }
        }
    }

    #[cold]
    fn add(&mut self, outer: Place, position: usize, name: String) -> Place {
        let place = Place(self.nodes.len() as u32);
        self.nodes.push(Node { name, within: Vec::new() });
        let within = &mut self.nodes[outer.0 as usize].within;
        within.resize(within.len().max(position + 1), MESSAGE);
        within[position] = place;
        place
    }
}
