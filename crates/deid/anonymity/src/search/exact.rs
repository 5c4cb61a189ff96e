//! Finds the optimum in the lattice, and proves it.
//!
//! # Lower bounds
//! Let `L(x)` be the cost of node `x` if nothing is suppressed. It is a sum of one tabulated number
//! for each attribute, and grows with the levels. A node costs at least `L(x)`.
//!
//! A checked node `n` gives a better bound for every node `x` below it. If some records violate a
//! row-monotone model at `n`, they do so at `x`, too. So `x` costs at least `L(x) + G(n)`. `G(n)`
//! is the cost of suppressing these records at `n`, beyond that of generalising them. Below `n`,
//! generalising them costs no more, so the difference is no smaller.
//!
//! If more records violate than may be suppressed, no node below `n` is a solution.
//!
//! # Search
//! The search takes nodes in ascending order of `L`. For each node that no checked node rules out,
//! it follows the chain to the top that raises `L` least. By bisection, it finds the highest node
//! in the chain that rules out the first one. That node also rules out most others. The next node
//! in the chain is often a solution.
//!
//! The search ends when `L` exceeds the best score. No remaining node can then be better, so the
//! optimum is proven.
//!
//! This generalises the path search of Flash (Kohlmayer, Prasser, Eckert, Kemper and Kuhn, *Flash:
//! efficient, stable and optimal k-anonymity*, PASSAT 2012) by the bound `G`. Without it, a search
//! that may suppress everything must check most of the lattice.
//!
//! # Ties
//! Of equally good nodes, the one with fewer suppressed records wins, then the one with lower
//! levels, attribute by attribute. So the result depends neither on threads nor on timing.

use std::cmp::{Ordering, Reverse};
use std::collections::{BinaryHeap, HashMap};
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::check::{Checked, Checker, Scratch};
use super::key::Key;
use super::lattice::Node;
use super::tuples::Entries;

/// The resources of a search. Unless the search is stopped, they do not change the result.
pub struct Effort<'a> {
    /// The number of worker threads.
    pub threads: NonZeroUsize,
    /// The memory for grouped tables that are kept as starting points, in bytes.
    pub memory: usize,
    /// Called before each check. If it returns `true`, the search ends with the best result so far,
    /// and a bound for the optimum.
    pub stop: &'a (dyn Fn() -> bool + Sync),
    /// Receives the number of checked nodes.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

/// The result of a search.
pub(crate) struct ExactResult {
    pub(crate) best: Option<Arc<Checked>>,
    /// The number of nodes that were grouped and judged.
    pub(crate) checked: u64,
    /// Whether no better node remains.
    pub(crate) proven: bool,
    /// A lower bound for the scores of all nodes.
    pub(crate) bound: f64,
    /// Other checked solutions, the best first.
    pub(crate) others: Vec<Arc<Checked>>,
}

/// Scores that differ by less than this are compared by checking, because bounds and scores are
/// rounded differently.
const SLACK: f64 = 1e-9;
/// The highest number of grouped tables that are kept. Each check searches all of them for the best
/// starting point.
const MOST_TABLES: usize = 1024;
/// The number of nodes that may be skipped before the search asks whether to stop.
const STOP_EVERY: u64 = 4096;
/// The highest number of other solutions that are kept.
const OTHERS: usize = 8;

struct Shared<K> {
    frontier: BinaryHeap<Reverse<Waiting>>,
    best: Option<Arc<Checked>>,
    checked: HashMap<Node, Arc<Checked>, foldhash::fast::FixedState>,
    excluders: Vec<Excluder>,
    tables: Vec<(Node, Arc<Entries<K>>)>,
    table_bytes: usize,
    stopped: bool,
}

/// A node that waits for its check.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    /// The node's `L`, before its conversion to a score.
    total: f64,
    node: Node,
    /// Only this attribute and later ones are raised from here, so that each node is reached once.
    from: u8,
}

/// A checked node that rules out nodes below it.
struct Excluder {
    node: Node,
    /// Whether too many records violate the models, so that no node below is a solution.
    absolute: bool,
    growth: Option<f64>,
    checked: Arc<Checked>,
}

pub(crate) struct ExactSearch<'a, K> {
    checker: &'a Checker<'a>,
    sums_cells: bool,
    effort: &'a Effort<'a>,
    parts: Vec<Vec<f64>>,
    shared: Mutex<Shared<K>>,
}

impl<'a, K: Key> ExactSearch<'a, K> {
    pub(crate) fn new(
        checker: &'a Checker<'a>,
        sums_cells: bool,
        table: Arc<Entries<K>>,
        effort: &'a Effort<'a>,
    ) -> ExactSearch<'a, K> {
        let (lattice, costs) = (checker.lattice, checker.costs);
        let parts: Vec<Vec<f64>> = (0..lattice.attributes())
            .map(|a| {
                (0..=lattice.heights[a]).map(|level| costs.part(a, costs.base(a, level))).collect()
            })
            .collect();
        let bottom = lattice.bottom();
        let total = parts.iter().map(|parts| parts[0]).sum();
        let shared = Shared {
            frontier: BinaryHeap::from([Reverse(Waiting { total, node: bottom, from: 0 })]),
            best: None,
            checked: HashMap::default(),
            excluders: Vec::new(),
            tables: vec![(bottom, table)],
            table_bytes: 0,
            stopped: false,
        };
        ExactSearch { checker, sums_cells, effort, parts, shared: Mutex::new(shared) }
    }

    /// Searches until the optimum is proven, or until it is stopped.
    pub(crate) fn run(self) -> ExactResult {
        self.start();
        std::thread::scope(|scope| {
            for _ in 1..self.effort.threads.get() {
                scope.spawn(|| self.work());
            }
            self.work();
        });
        self.finish()
    }

    /// Finds a good first solution: one on a chain through the lattice, improved step by step.
    fn start(&self) {
        let mut scratch = Scratch::default();
        let lattice = self.checker.lattice;
        // The coarsest node is usually a solution. A search without time for more returns it.
        self.check_always(lattice.node(&lattice.heights), &mut scratch);
        self.resolve(lattice.bottom(), &mut scratch);
        while let Some(best) = { self.lock().best.clone() } {
            for attribute in 0..self.checker.lattice.attributes() {
                for neighbour in
                    [lattice.lower(best.node, attribute), lattice.raise(best.node, attribute)]
                {
                    if let Some(node) = neighbour
                        && !self.ruled_out(&self.lock(), node, self.total(node))
                    {
                        self.check(node, &mut scratch);
                    }
                }
            }
            let shared = self.lock();
            if shared.stopped || shared.best.as_ref().is_some_and(|now| now.node == best.node) {
                return;
            }
        }
    }

    fn work(&self) {
        let mut scratch = Scratch::default();
        while let Some(waiting) = self.next() {
            self.resolve(waiting.node, &mut scratch);
            let mut shared = self.lock();
            if shared.stopped {
                // The node may not be decided, so it is the first of those that remain.
                shared.frontier.push(Reverse(waiting));
                return;
            }
        }
    }

    /// The next node that is not ruled out.
    fn next(&self) -> Option<Waiting> {
        let mut shared = self.lock();
        for passed in 1_u64.. {
            let Reverse(waiting) = *shared.frontier.peek()?;
            // In a large lattice, millions of nodes may be ruled out before the next check.
            if passed % STOP_EVERY == 0 && (self.effort.stop)() {
                shared.stopped = true;
            }
            if shared.stopped || (self.sums_cells && self.exceeds_best(&shared, waiting.total)) {
                return None;
            }
            shared.frontier.pop();
            self.push_coarser(&mut shared, waiting);
            let known = shared.checked.contains_key(&waiting.node);
            if !known && !self.ruled_out(&shared, waiting.node, waiting.total) {
                return Some(waiting);
            }
        }
        None
    }

    fn push_coarser(&self, shared: &mut Shared<K>, waiting: Waiting) {
        let lattice = self.checker.lattice;
        for (attribute, parts) in self.parts.iter().enumerate().skip(waiting.from.into()) {
            if let Some(node) = lattice.raise(waiting.node, attribute) {
                let level = usize::from(lattice.level(node, attribute));
                let total = waiting.total - parts[level - 1] + parts[level];
                shared.frontier.push(Reverse(Waiting { total, node, from: attribute as u8 }));
            }
        }
    }

    fn exceeds_best(&self, shared: &Shared<K>, total: f64) -> bool {
        let score = self.checker.costs.score(total);
        shared.best.as_ref().and_then(|best| best.score).is_some_and(|best| score > best + SLACK)
    }

    /// Whether a checked node shows that `node` is no solution, or is worse than the best one.
    fn ruled_out(&self, shared: &Shared<K>, node: Node, total: f64) -> bool {
        // The latest excluders are the nearest ones.
        shared.excluders.iter().rev().any(|excluder| self.rules_out(shared, excluder, node, total))
            || (!self.sums_cells && self.above_floor(shared, node))
    }

    fn rules_out(&self, shared: &Shared<K>, excluder: &Excluder, node: Node, total: f64) -> bool {
        let lattice = self.checker.lattice;
        if !lattice.covers(excluder.node, node) {
            return false;
        }
        if excluder.absolute {
            return true;
        }
        let Some(best) = shared.best.as_ref().and_then(|best| best.score) else { return false };
        if !self.sums_cells {
            return self
                .checker
                .costs
                .suppression_bound(excluder.checked.small, self.checker.criteria.k)
                > best * (1.0 + SLACK);
        }
        let growth = excluder.growth.unwrap_or_else(|| {
            let base = (0..lattice.attributes())
                .map(|a| self.checker.costs.base(a, lattice.level(node, a)));
            self.checker.costs.growth(base, &excluder.checked.extra)
        });
        self.checker.costs.score(total + growth) > best + SLACK
    }

    /// For metrics of class sizes: whether a finer checked node shows that `node` is worse than the
    /// best one.
    fn above_floor(&self, shared: &Shared<K>, node: Node) -> bool {
        let Some(best) = shared.best.as_ref().and_then(|best| best.score) else { return false };
        // If a node failed because of the population, its classes were not counted.
        let counted = shared.checked.values().filter(|checked| checked.all_classes > 0);
        counted.into_iter().any(|checked| {
            self.checker.lattice.covers(node, checked.node)
                && self.checker.costs.floor_above(checked.squares_of_all, checked.all_classes)
                    > best * (1.0 + SLACK)
        })
    }

    /// Checks `node`, or coarser nodes that rule it out.
    fn resolve(&self, node: Node, scratch: &mut Scratch) {
        let (chain, total) = (self.chain(node), self.total(node));
        let (mut rules_out, mut does_not) = (0, chain.len());
        // INVARIANT: the last node of `chain[..rules_out]` rules out `node`, and `chain[does_not]`
        // does not.
        while rules_out < does_not {
            let middle = rules_out + (does_not - rules_out) / 2;
            let Some(checked) = self.check(chain[middle], scratch) else { return };
            let shared = self.lock();
            let excluder = self.excluder(&checked);
            if excluder.is_some_and(|excluder| self.rules_out(&shared, &excluder, node, total)) {
                rules_out = middle + 1;
            } else {
                does_not = middle;
            }
        }
    }

    /// The chain from `node` to the top. Each step raises the attribute with the lowest extra cost.
    fn chain(&self, node: Node) -> Vec<Node> {
        let lattice = self.checker.lattice;
        let mut chain = vec![node];
        let mut at = node;
        let rise = |at: Node, attribute: usize| {
            let level = usize::from(lattice.level(at, attribute));
            self.parts[attribute].get(level + 1).map(|part| part - self.parts[attribute][level])
        };
        while let Some((_, attribute)) = (0..lattice.attributes())
            .filter_map(|attribute| rise(at, attribute).map(|rise| (rise, attribute)))
            .min_by(|a, b| a.0.total_cmp(&b.0))
        {
            at = lattice.raise(at, attribute).expect("the attribute has a part one level higher");
            chain.push(at);
        }
        chain
    }

    fn total(&self, node: Node) -> f64 {
        let lattice = self.checker.lattice;
        (0..lattice.attributes()).map(|a| self.parts[a][usize::from(lattice.level(node, a))]).sum()
    }

    fn excluder(&self, checked: &Arc<Checked>) -> Option<Excluder> {
        let absolute = self.checker.criteria.excludes_finer(checked.suppressed, checked.small);
        (absolute || checked.small > 0).then(|| Excluder {
            node: checked.node,
            absolute,
            growth: self.checker.costs.linear_growth(&checked.extra),
            checked: Arc::clone(checked),
        })
    }

    /// Groups and judges a node, unless that was done before. Returns `None` if the search must
    /// stop.
    fn check(&self, node: Node, scratch: &mut Scratch) -> Option<Arc<Checked>> {
        {
            let mut shared = self.lock();
            if shared.stopped || (self.effort.stop)() {
                shared.stopped = true;
                return None;
            }
        }
        Some(self.check_always(node, scratch))
    }

    /// Groups and judges a node, unless that was done before. It does so even if the search must
    /// stop.
    fn check_always(&self, node: Node, scratch: &mut Scratch) -> Arc<Checked> {
        let (from, source) = {
            let shared = self.lock();
            if let Some(checked) = shared.checked.get(&node) {
                return Arc::clone(checked);
            }
            let covered =
                shared.tables.iter().filter(|(from, _)| self.checker.lattice.covers(node, *from));
            let (from, table) = covered
                .min_by_key(|(_, table)| table.len())
                .expect("the table itself is below every node");
            (*from, Arc::clone(table))
        };
        let table = match from == node {
            true => Arc::clone(&source),
            false => Arc::new(self.checker.roll_up(from, &source, node, scratch)),
        };
        let checked = Arc::new(self.checker.check(node, &table, scratch));
        let mut shared = self.lock();
        if shared.checked.insert(node, Arc::clone(&checked)).is_some() {
            return checked;
        }
        self.keep_useful_table(&mut shared, node, &source, table);
        shared.excluders.extend(self.excluder(&checked));
        if checked.score.is_some()
            && shared.best.as_ref().is_none_or(|best| self.order(&checked, best).is_lt())
        {
            shared.best = Some(Arc::clone(&checked));
        }
        (self.effort.progress)(shared.checked.len() as u64);
        checked
    }

    /// Keeps a grouped table if later nodes can be grouped faster from it than from its source.
    fn keep_useful_table(
        &self,
        shared: &mut Shared<K>,
        node: Node,
        source: &Entries<K>,
        table: Arc<Entries<K>>,
    ) {
        let bytes = table.bytes();
        let smaller = table.len() * 5 < source.len() * 4;
        if smaller
            && shared.tables.len() < MOST_TABLES
            && shared.table_bytes + bytes <= self.effort.memory
        {
            shared.table_bytes += bytes;
            shared.tables.push((node, table));
        }
    }

    /// Orders solutions, the better first.
    fn order(&self, a: &Checked, b: &Checked) -> Ordering {
        let score = |checked: &Checked| checked.score.unwrap_or(f64::INFINITY);
        let levels = |checked: &Checked| self.checker.lattice.levels(checked.node);
        (score(a).total_cmp(&score(b)))
            .then(a.suppressed.cmp(&b.suppressed))
            .then_with(|| levels(a).cmp(&levels(b)))
    }

    fn finish(self) -> ExactResult {
        let mut bound = f64::INFINITY;
        {
            let mut shared = self.lock();
            let best = shared.best.as_ref().and_then(|best| best.score);
            let mut passed = 0;
            while shared.stopped
                && let Some(Reverse(waiting)) = shared.frontier.pop()
            {
                passed += 1;
                self.push_coarser(&mut shared, waiting);
                // A stopped search should answer at once. So the bound comes from the first
                // remaining node, without a further search for it.
                if passed == STOP_EVERY
                    || !self.ruled_out(&shared, waiting.node, waiting.total)
                        && !shared.checked.contains_key(&waiting.node)
                {
                    bound =
                        if self.sums_cells { self.checker.costs.score(waiting.total) } else { 0.0 };
                    break;
                }
            }
            bound = best.map_or(bound, |best| bound.min(best));
        }
        let shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let mut others: Vec<Arc<Checked>> =
            shared.checked.values().filter(|checked| checked.score.is_some()).cloned().collect();
        others.sort_by(|a, b| self.order(a, b));
        others = others.into_iter().skip(1).take(OTHERS).collect();
        let proven = match shared.best.as_ref().and_then(|best| best.score) {
            Some(best) => !shared.stopped || bound >= best,
            None => !shared.stopped,
        };
        ExactResult {
            best: shared.best.clone(),
            checked: shared.checked.len() as u64,
            proven,
            bound,
            others,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Shared<K>> {
        // If a worker panicked, its finished results stay valid. The panic itself is passed on when
        // the scope ends.
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ord for Waiting {
    fn cmp(&self, other: &Waiting) -> Ordering {
        self.total.total_cmp(&other.total).then(self.node.cmp(&other.node))
    }
}

impl PartialOrd for Waiting {
    fn partial_cmp(&self, other: &Waiting) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Waiting {
    fn eq(&self, other: &Waiting) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Waiting {}
