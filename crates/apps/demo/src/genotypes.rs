//! Made-up genotypes for the demo's patients, at the variants of the template `association`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::Path;

use chacha20::ChaCha20Rng;
use rand_core::{Rng as _, SeedableRng as _};

use crate::layout::{GENOTYPES, TABLE};

/// CHROM to ALT of each variant, and its frequency in percent without and with diabetes.
const VARIANTS: [(&str, [u32; 2]); 6] = [
    ("chr1\t1000100\t.\tA\tG", [40, 40]),
    ("chr2\t2000200\t.\tC\tT", [28, 38]),
    ("chr3\t3000300\t.\tG\tA", [15, 15]),
    ("chr4\t4000400\t.\tT\tC", [50, 50]),
    ("chr5\t5000500\t.\tCA\tC", [22, 22]),
    ("chr6\t6000600\t.\tA\tT", [1, 1]),
];

/// Writes a VCF beside the table of visits, with a sample for each of its patients.
pub(super) fn write(folder: &Path, seed: u64) -> io::Result<()> {
    let table = std::fs::read_to_string(folder.join(TABLE))?;
    let mut patients: BTreeMap<&str, bool> = BTreeMap::new();
    for line in table.lines().skip(1) {
        let has_diabetes = line.contains(",E10.") || line.contains(",E11.");
        *patients.entry(line.split(',').nth(1).unwrap_or_default()).or_default() |= has_diabetes;
    }
    let mut random = ChaCha20Rng::seed_from_u64(seed);
    let mut text =
        "##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT".to_owned();
    text.extend(patients.keys().flat_map(|id| ["\t", id]));
    for (site, percent) in VARIANTS {
        let _ = write!(text, "\n{site}\t.\tPASS\t.\tGT");
        for has_diabetes in patients.values() {
            let mut has =
                || u8::from(random.next_u32() % 100 < percent[usize::from(*has_diabetes)]);
            let _ = write!(text, "\t{}|{}", has(), has());
        }
    }
    std::fs::write(folder.join(GENOTYPES), text + "\n")
}
