//! Per-client rate limiting.
//!
//! A visitor may ask [`BURST`] times at once, and regains [`PER_SECOND`] a second. For each, only
//! the time is kept at which all of it is regained (the generic cell rate algorithm, ITU-T I.371).

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use super::{origin::Origin, sessions::make_room};
use crate::problem::Problem;

/// The requests that a visitor may make at once. A page of the console needs up to thirty.
const BURST: u32 = 2_000;

/// The requests that a visitor may make a second, in the long run.
const PER_SECOND: u32 = 100;

/// The recent visitors, each with the time from which on it may again ask [`BURST`] times.
#[derive(Default)]
pub(crate) struct Rates(Mutex<HashMap<Origin, Instant>>);

impl Rates {
    /// Counts a request, or refuses it.
    pub(crate) fn count(&self, origin: Origin, now: Instant) -> Result<(), Problem> {
        let (each, burst) = (Duration::from_secs(1) / PER_SECOND, BURST / PER_SECOND);
        let mut rested = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        make_room(&mut rested, |at| *at, now);
        let at = rested.entry(origin).or_insert(now);
        let next = (*at).max(now) + each;
        let excess = next.duration_since(now).saturating_sub(Duration::from_secs(burst.into()));
        if !excess.is_zero() {
            let seconds = excess.as_secs() as u32 + 1;
            return Err(Problem::of("request.too_many").retry_after(seconds));
        }
        *at = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_visitor_who_asks_too_often_waits_and_others_do_not() {
        let (rates, now) = (Rates::default(), Instant::now());
        let [busy, other] = [[192, 0, 2, 1], [192, 0, 2, 2]].map(|ip| Origin::Address(ip.into()));
        for _ in 0..BURST {
            rates.count(busy, now).unwrap();
        }
        assert_eq!(rates.count(busy, now).unwrap_err().code, "request.too_many");
        rates.count(other, now).unwrap();
        let later = now + Duration::from_secs(1);
        let regained = (0..BURST).take_while(|_| rates.count(busy, later).is_ok()).count();
        assert_eq!(regained, PER_SECOND as usize);
    }
}
