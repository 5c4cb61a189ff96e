//! The paths of the hospitals' files that `medveil demo` makes.

/// The folder with synthetic patients, in a hospital's folder.
pub const PATIENTS: &str = "patients";

/// The label of a hospital's dataset on the ledger.
pub const VISITS: &str = "visits";

/// The registered table, in [`PATIENTS`].
pub const TABLE: &str = "visits.csv";

/// The genotypes of its patients, in [`PATIENTS`].
pub const GENOTYPES: &str = "genotypes.vcf";

/// The key of a hospital's leaves and releases, in its folder.
pub const DATA_KEY: &str = "keys/data.key";

/// The private folder of a hospital's custodian, in the hospital's folder.
pub const CUSTODIAN: &str = "data/custodian";
