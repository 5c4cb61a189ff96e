//! An ordered parallel map with bounded memory.
//!
//! **Internal:** other crates of Medveil use it.
//!
//! ```text
//!   source (in turn), then work (n threads)  ->  sink (the caller's thread, in source order)
//! ```
//!
//! Each thread reads the item on which it works, so the item is still in the cache of its core.
//!
//! At most `in_flight` items exist at any time. So the settings limit the memory, not the size of
//! the file. The result does not depend on timing. Results reach the sink in source order. If there
//! are several failures, the first one *in the source* is returned.

use std::convert::Infallible;
use std::num::NonZeroUsize;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The number of threads and items in use at once.
#[derive(Clone, Copy, Debug)]
pub struct Width {
    /// The number of worker threads.
    pub threads: NonZeroUsize,
    /// The number of items between source and sink, including those in work.
    pub in_flight: NonZeroUsize,
}

impl Width {
    /// The width for this number of worker threads, with enough items in flight that none of them
    /// waits.
    pub fn new(threads: NonZeroUsize) -> Self {
        Width {
            threads,
            in_flight: threads
                .saturating_mul(const { NonZeroUsize::new(2).unwrap() })
                .saturating_add(1),
        }
    }

    /// The same for a source that has no more than so many items.
    #[must_use]
    pub fn for_items(self, items: usize) -> Self {
        let items = NonZeroUsize::new(items).unwrap_or(NonZeroUsize::MIN);
        Width { threads: self.threads.min(items), in_flight: self.in_flight.min(items) }
    }
}

/// Applies `work` to the items of `source`, and passes the results to `sink` in order.
///
/// # Errors
/// The first failure in source order. All results before it have reached the sink.
pub fn run<I, O, E>(
    width: Width,
    mut source: impl FnMut() -> Result<Option<I>, E> + Send,
    work: impl Fn(I) -> Result<O, E> + Sync,
    mut sink: impl FnMut(O) -> Result<(), E>,
) -> Result<(), E>
where
    I: Send,
    O: Send,
    E: Send,
{
    // With one item at a time nothing overlaps, and threads would cost more than a small table.
    if width.in_flight == NonZeroUsize::MIN {
        while let Some(item) = source()? {
            sink(work(item)?)?;
        }
        return Ok(());
    }

    let source = Mutex::new(source);
    let results: Vec<_> = (0..width.in_flight.get()).map(|_| Mutex::new(None)).collect();
    let mut failure = None;
    let produce = |ring: &Ring| {
        // A source that has panicked is not called again.
        let mut source = source.lock().ok()?;
        let place = ring.admit()?;
        let item = source().transpose();
        if !matches!(item, Some(Ok(_))) {
            ring.change(|state| state.ended = true);
        }
        drop(source);
        let result = item.map(|item| item.and_then(&work));
        *lock(&results[place]) = result;
        Some(place)
    };
    let mut consume = |place: usize| {
        let Some(result) = lock(&results[place]).take() else { return false };
        failure = result.and_then(&mut sink).err();
        failure.is_none()
    };
    drive(width, &produce, &mut consume);
    failure.map_or(Ok(()), Err)
}

/// Applies `work` to a few large items on several threads, and returns the results in order.
pub fn map<I: Send, O: Send>(
    threads: NonZeroUsize,
    items: impl IntoIterator<Item = I, IntoIter: ExactSizeIterator + Send>,
    work: impl Fn(I) -> O + Sync,
) -> Vec<O> {
    let (mut items, mut results) = (items.into_iter(), Vec::new());
    if threads == NonZeroUsize::MIN || items.len() <= 1 {
        return items.map(work).collect();
    }
    let in_flight = NonZeroUsize::MIN.saturating_add(items.len());
    let Ok(()) = run::<_, _, Infallible>(
        Width { threads: threads.min(in_flight), in_flight },
        || Ok(items.next()),
        |item| Ok(work(item)),
        |result| {
            results.push(result);
            Ok(())
        },
    );
    results
}

/// Like [`map`], for small items such as the columns of a table. A thread takes many at a time, so
/// a short list needs no thread at all.
pub fn map_small<I: Send, O: Send>(
    threads: NonZeroUsize,
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> O + Sync,
) -> Vec<O> {
    const RUN: usize = 64;

    let (mut items, mut runs) = (items.into_iter().peekable(), Vec::new());
    while items.peek().is_some() {
        runs.push(Vec::from_iter(items.by_ref().take(RUN)));
    }
    let results = map(threads, runs, |run| Vec::from_iter(run.into_iter().map(&work)));
    results.into_iter().flatten().collect()
}

/// Does two jobs, at the same time if there are two threads.
pub fn join<A: Send, B>(
    threads: NonZeroUsize,
    first: impl FnOnce() -> A + Send,
    second: impl FnOnce() -> B,
) -> (A, B) {
    if threads == NonZeroUsize::MIN {
        return (first(), second());
    }
    std::thread::scope(|scope| {
        let (first, second) = (scope.spawn(first), second());
        (first.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), second)
    })
}

/// Runs the threads. It knows nothing of the items, so it is compiled only once. `produce` fills a
/// place, and `consume` empties one and tells whether to go on.
fn drive(
    width: Width,
    produce: &(dyn Fn(&Ring) -> Option<usize> + Sync),
    consume: &mut dyn FnMut(usize) -> bool,
) {
    let state = State { filled: vec![false; width.in_flight.get()], ..State::default() };
    let ring = Ring { state: Mutex::new(state), freed: Condvar::new(), filled: Condvar::new() };
    std::thread::scope(|scope| {
        // However the caller's thread leaves, the others end. The scope waits for them.
        let _stop = Stop(&ring);
        for _ in 0..width.threads.get() {
            scope.spawn(|| {
                // After a panic, nobody may wait for this thread's item.
                let stop = Stop(&ring);
                while let Some(place) = produce(&ring) {
                    ring.fill(place);
                }
                std::mem::forget(stop);
            });
        }
        while ring.next().is_some_and(&mut *consume) {
            ring.free();
        }
    });
}

/// The places of the items in flight. Item `i` has place `i` modulo their number, from before it is
/// read until the sink has consumed it.
struct Ring {
    state: Mutex<State>,
    freed: Condvar,
    filled: Condvar,
}

#[derive(Default)]
struct State {
    /// Whether each place has its result.
    filled: Vec<bool>,
    /// The place of the item that the sink takes next.
    first: usize,
    /// The number of places in use.
    used: usize,
    /// Whether the source has given its last item.
    ended: bool,
    /// Whether the run is over.
    stopped: bool,
}

impl Ring {
    /// Waits for a free place; `None` if nothing more is to be read.
    fn admit(&self) -> Option<usize> {
        let is_open = |state: &State| !state.ended && !state.stopped;
        let is_full = |state: &mut State| is_open(state) && state.used == state.filled.len();
        let mut state = self.freed.wait_while(lock(&self.state), is_full).ok()?;
        let place = (state.first + state.used) % state.filled.len();
        state.used += usize::from(is_open(&state));
        is_open(&state).then_some(place)
    }

    fn fill(&self, place: usize) {
        self.change(|state| state.filled[place] = true);
        self.filled.notify_one();
    }

    /// Waits for the next result in source order; `None` if a thread has panicked.
    fn next(&self) -> Option<usize> {
        let is_missing = |state: &mut State| !state.stopped && !state.filled[state.first];
        let state = self.filled.wait_while(lock(&self.state), is_missing).ok()?;
        (!state.stopped).then_some(state.first)
    }

    /// Frees the place that [`next`](Ring::next) gave.
    fn free(&self) {
        self.change(|state| {
            state.filled[state.first] = false;
            state.first = (state.first + 1) % state.filled.len();
            state.used -= 1;
        });
        self.freed.notify_one();
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        change(&mut lock(&self.state));
    }
}

/// Ends the run when it is dropped.
struct Stop<'a>(&'a Ring);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.change(|state| state.stopped = true);
        self.0.freed.notify_all();
        self.0.filled.notify_all();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn width(threads: usize) -> Width {
        Width::new(NonZeroUsize::new(threads).unwrap())
    }

    #[test]
    fn results_come_in_source_order_whatever_the_threads() {
        for threads in [1, 2, 8] {
            let (mut n, mut seen) = (0u64, Vec::new());
            let source = || {
                n += 1;
                Ok::<_, ()>((n <= 200).then_some(n))
            };
            let work = |i: u64| {
                if i.is_multiple_of(7) {
                    std::thread::yield_now();
                }
                Ok(i * i)
            };
            run(width(threads), source, work, |o| {
                seen.push(o);
                Ok(())
            })
            .unwrap();
            assert_eq!(seen, (1..=200).map(|i| i * i).collect::<Vec<u64>>());
        }
    }

    #[test]
    fn the_first_failure_in_source_order_is_returned() {
        for threads in [1, 4] {
            let mut n = 0u64;
            let mut reached = 0;
            let result = run(
                width(threads),
                || {
                    n += 1;
                    if n == 90 { Err(90) } else { Ok(Some(n)) }
                },
                |i| if i == 50 || i == 51 { Err(i) } else { Ok(i) },
                |o| {
                    reached = o;
                    Ok(())
                },
            );
            assert_eq!((result, reached), (Err(50), 49));
        }
    }

    #[test]
    fn items_in_flight_are_bounded() {
        let (alive, most) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let mut n = 0;
        run(
            width(2),
            || {
                n += 1;
                most.fetch_max(alive.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                Ok::<_, ()>((n <= 100).then_some(n))
            },
            Ok,
            |_| {
                alive.fetch_sub(1, Ordering::SeqCst);
                Ok(())
            },
        )
        .unwrap();
        assert!(most.load(Ordering::SeqCst) <= 5);
    }

    #[test]
    fn a_panic_in_any_part_ends_the_run() {
        for (threads, part) in [1, 2, 8].into_iter().flat_map(|n| [(n, 0), (n, 1), (n, 2)]) {
            let pass = |at: u32, i: u64| {
                assert!(at != part || i != 30, "as the test wants");
                Ok::<_, ()>(i)
            };
            let ran = std::panic::catch_unwind(|| {
                let mut numbers = 0..;
                let source = || numbers.next().map(|i| pass(0, i)).transpose();
                run(width(threads), source, |i| pass(1, i), |i| pass(2, i).map(drop))
            });
            assert!(ran.is_err(), "{threads} threads, part {part}");
        }
    }

    #[test]
    fn a_source_is_not_called_after_its_end() {
        for last in [Ok(None), Err(())] {
            let mut calls = 0;
            let source = || {
                calls += 1;
                if calls < 40 { Ok(Some(calls)) } else { last }
            };
            assert_eq!(run(width(8), source, Ok, |_| Ok(())), last.map(drop));
            assert_eq!(calls, 40);
        }
    }

    #[test]
    fn a_failing_sink_stops_the_source() {
        let mut n = 0u64;
        let result = run(
            width(2),
            || {
                n += 1;
                Ok(Some(n))
            },
            Ok,
            |o| if o == 3 { Err("full") } else { Ok(()) },
        );
        assert_eq!(result, Err("full"));
        assert!(n < 20);
    }

    #[test]
    fn small_items_keep_their_order_on_any_threads() {
        for (threads, count) in [(1, 200), (3, 0), (3, 64), (3, 65), (3, 1000)] {
            let doubled = map_small(NonZeroUsize::new(threads).unwrap(), 0..count, |n| 2 * n);
            assert_eq!(doubled, Vec::from_iter((0..count).map(|n| 2 * n)));
        }
    }
}
