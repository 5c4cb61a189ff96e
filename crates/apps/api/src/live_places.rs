//! Subscription slots for live events. Subscriptions last for hours, so each client has a quota.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use crate::{access::origin::Origin, problem::Problem};

/// The maximum number of clients.
const ALL: usize = 1_280;

/// Those of programs at this machine. A proxy here that does not say for whom it asks is one, too.
const OF_THIS_MACHINE: usize = 1_024;

/// Those of every other visitor.
const OF_A_VISITOR: usize = 128;

/// The time after which a refused client should try again, in seconds.
const RETRY_AFTER: u32 = 10;

/// The number of places that each visitor has taken.
#[derive(Clone, Default)]
pub(crate) struct LivePlaces(Arc<Mutex<HashMap<Option<Origin>, usize>>>);

/// The place of a client. Dropping it frees it.
pub(crate) struct LivePlace {
    places: LivePlaces,
    visitor: Option<Origin>,
}

impl LivePlaces {
    /// Gives a place to a visitor; `None` is this machine.
    pub(crate) fn take(&self, visitor: Option<Origin>) -> Result<LivePlace, Problem> {
        let mut taken = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if taken.values().sum::<usize>() >= ALL {
            return Err(Problem::of("node.busy").retry_after(RETRY_AFTER));
        }
        let share = if visitor.is_some() { OF_A_VISITOR } else { OF_THIS_MACHINE };
        let own = taken.entry(visitor).or_default();
        if *own >= share {
            return Err(Problem::of("request.too_many")
                .detail(format!("this client already has {share} event subscriptions"))
                .retry_after(RETRY_AFTER));
        }
        *own += 1;
        Ok(LivePlace { places: self.clone(), visitor })
    }

    /// The number of places that are taken.
    pub(crate) fn taken(&self) -> usize {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).values().sum()
    }
}

impl Drop for LivePlace {
    fn drop(&mut self) {
        let mut taken = self.places.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(own) = taken.get_mut(&self.visitor) {
            *own -= 1;
            if *own == 0 {
                taken.remove(&self.visitor);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_takes_all_places_and_a_free_one_is_given_again() {
        let places = LivePlaces::default();
        let visitor = |number| Some(Origin::Address([192, 0, 2, number].into()));
        let take = |visitor, count| -> Vec<LivePlace> {
            (0..count).map(|_| places.take(visitor).ok().unwrap()).collect()
        };
        let here = take(None, OF_THIS_MACHINE);
        assert_eq!(places.take(None).err().unwrap().code, "request.too_many");
        let mut first = take(visitor(1), OF_A_VISITOR);
        assert_eq!(places.take(visitor(1)).err().unwrap().code, "request.too_many");
        first.pop();
        first.extend(take(visitor(1), 1));
        let second = take(visitor(2), OF_A_VISITOR);
        assert_eq!(places.taken(), ALL);
        assert_eq!(places.take(visitor(3)).err().unwrap().code, "node.busy");
        drop((here, first, second));
        assert_eq!(places.taken(), 0);
        assert!(places.0.lock().unwrap().is_empty());
    }
}
