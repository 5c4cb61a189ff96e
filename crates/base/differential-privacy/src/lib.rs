//! Differential privacy for single values, with exact samplers.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A mechanism takes a number on its decimal [`Grid`] and clamps it to the range that the plan
//! declares. It adds noise from the same grid and clamps again. No computation here uses
//! floating-point numbers. A float in a sampler changes the probabilities slightly, and an attacker
//! can see this in the low bits of the result ([Mir12]). Floats also differ between machines.
//!
//! ```
//! use chacha20::ChaCha20Rng;
//! use medveil_privacy::{Budget, LaplaceMechanism, Spend};
//! use rand_core::SeedableRng;
//!
//! // Glucose in mmol/l, 0.0 to 40.0, one decimal.
//! let glucose = LaplaceMechanism::new(1.0, 0.0, 40.0, 1)?;
//! let mut budget = Budget::new(Spend::new(2.5, 0.0)?);
//! budget.spend(glucose.spend())?;
//!
//! let mut rng = ChaCha20Rng::from_seed([7; 32]);
//! let mut released = String::new();
//! glucose.release_text(&mut rng, "7.3", &mut released)?;
//! assert!((0.0..=40.0).contains(&released.parse::<f64>()?));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Guarantee
//! > For every two values `x`, `x'` of the column and every set `S` of outputs,
//! > `P[M(x) in S] <= e^epsilon * P[M(x') in S] + delta`.
//!
//! This is *local* (record-level) differential privacy of one released number: any two values of
//! the column count as neighbours.
//!
//! **Proof.** Let `c` clamp to `[lower, upper]`. Counted in grid steps, `q = c(x)` is an integer,
//! and `|q(x) - q(x')|` is at most `D = upper - lower`.
//! * *Laplace*: noise with `P[Y = y]` proportional to `e^(-|y| epsilon / D)` changes each output's
//!   probability between `x` and `x'` by a factor of at most
//!   `e^epsilon` (triangle inequality): `(epsilon, 0)`. [[`LaplaceMechanism`]]
//! * *Gaussian*: noise from the discrete Gaussian with variance parameter `sigma^2` is
//!   `D^2 / (2 sigma^2)`-zCDP ([CKS20], theorem "Discrete Gaussian Satisfies Concentrated
//!   Differential Privacy"). `rho`-zCDP implies `(rho + 2 sqrt(rho ln(1/delta)), delta)` for every
//!   `delta > 0` ([BS16], Prop. 1.3). This holds for every epsilon. The classical
//!   `sigma^2 >= 2 ln(1.25/delta) D^2 / epsilon^2` needs `epsilon <= 1`. [[`GaussianMechanism`]]
//! * *Square wave*: for every `x`, `w` numbers of the range have the weight 1 and all others
//!   `e^-epsilon`. The total weight is the same for every `x`, so the probabilities of an output
//!   differ by a factor of at most `e^epsilon`: `(epsilon, 0)`. [[`SquareWaveMechanism`]]
//! * The last clamp does not depend on `x`. Such post-processing keeps the guarantee.
//! * Epsilon and delta are rounded down, and the variance is rounded up. So the reported loss is at
//!   most the requested one, and the real loss is at most the reported one. ∎
//!
//! # Assumptions of the guarantee
//! * **The stream is secret.** The noise is a deterministic function of key, seed and record.
//!   Without the key, the stream looks random, and the guarantee holds against everyone with
//!   bounded computing power. Anyone with the key can subtract the noise and gets the clamped data.
//!   So the key is as sensitive as the raw data.
//! * **A stream is used once.** Two values under one stream have the same noise, which discloses
//!   their difference. Give each record and column its own stream.
//! * **The same record gets the same noise.** Releasing it again discloses nothing new, and
//!   averaging does not help. A changed record has a fresh stream, and each version spends its
//!   budget: add them up with [`Budget`].
//! * **The parameters do not come from the data.** The plan sets range, decimals, epsilon and
//!   delta. A range from the column's own minimum and maximum would disclose these two.
//! * **The kind of a value is visible.** A text that is not a decimal number is refused, and
//!   anybody can see this. Every decimal number is released.
//! * **Time is not observed.** As in every rejection sampler, the running time depends on the
//!   noise, but not on the value. Anyone who measures single releases could learn something about
//!   the noise ([JMRO22]).
//! * Correlated columns and several records of one person add up. The person's epsilon is the sum
//!   over all their released numbers.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `mechanism`, `square_wave` | the mechanisms, which return a number with noise |
//! | `parameter`, `budget` | epsilon and delta; the privacy loss of several releases |
//! | `grid`, `interval`, `decimal` | the numbers of a column, their range, and their text |
//! | `discrete_laplace`, `discrete_gaussian` | the distributions of the noise |
//! | `calibrate` | the variance of Gaussian noise for an epsilon and a delta |
//! | `bernoulli`, `uniform` | coins and integers, on which the distributions are built |
//!
//! # References
//! * [CKS20]: Canonne, Kamath, Steinke, *The Discrete Gaussian for Differential Privacy*, NeurIPS
//!   2020, <https://arxiv.org/abs/2004.00010>
//! * [BS16]: Bun, Steinke, *Concentrated Differential Privacy: Simplifications, Extensions, and
//!   Lower Bounds*, TCC 2016, <https://arxiv.org/abs/1605.02065>
//! * [Mir12]: Mironov, *On Significance of the Least Significant Bits for Differential Privacy*,
//!   CCS 2012
//! * [JMRO22]: Jin, McMurtry, Rubinstein, Ohrimenko, *Are We There Yet? Timing and Floating-Point
//!   Attacks on Differential Privacy Systems*, S&P 2022, <https://arxiv.org/abs/2112.05307>
//!
//! [CKS20]: https://arxiv.org/abs/2004.00010
//! [BS16]: https://arxiv.org/abs/1605.02065
//! [Mir12]: https://doi.org/10.1145/2382196.2382264
//! [JMRO22]: https://arxiv.org/abs/2112.05307

mod bernoulli;
mod budget;
mod calibrate;
mod decimal;
mod discrete_gaussian;
mod discrete_laplace;
mod grid;
mod interval;
mod mechanism;
mod parameter;
mod square_wave;
#[cfg(test)]
mod testing;
mod uniform;

pub use bernoulli::bernoulli_exp;
pub use budget::{Budget, BudgetError, Spend};
pub use discrete_gaussian::{DiscreteGaussian, Variance, VarianceError};
pub use discrete_laplace::{DiscreteLaplace, Scale, ScaleError};
pub use grid::{Grid, GridError};
pub use interval::{Bound, Interval, IntervalError};
pub use mechanism::{GaussianMechanism, LaplaceMechanism, MechanismError};
pub use parameter::{Delta, Epsilon, ParameterError};
pub use square_wave::SquareWaveMechanism;
