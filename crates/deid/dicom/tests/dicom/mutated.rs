//! Damaged images of every form: no panic, no more memory than allowed, and what is released is an
//! image again. The same images are the seeds of the fuzz target `dicom`.

use std::io::Write;
use std::path::Path;

use medveil_deid_core::plan::Plan;
use medveil_dicom::{Fault, Outcome};

use crate::common::checked::Bench;
use crate::common::frames::Frame;
use crate::common::pictures::{self, JPEG, RLE, block, fragments};
use crate::common::{EXPLICIT, element, file, item, patient, plan, rule, run};

/// Images with plain and packed pixels, with private attributes in sequences, with and without
/// lengths, and packed as a whole.
fn images() -> Vec<(&'static str, Vec<u8>)> {
    let pixels = pictures::pixels(true);
    let run_length = fragments(&[pictures::run_length(&pixels)]);
    let jpeg = fragments(&[pictures::jpeg(3, |x, y, sample| match sample {
        0 => block(true, x, y),
        _ => 128,
    })]);
    let plain = element(0x7fe0_0010, "OB", &pixels);
    let plain = pictures::ultrasound(EXPLICIT, 1, "MONOCHROME2", &plain);
    let set = plain.windows(4).position(|bytes| bytes == [8, 0, 5, 0]).unwrap();
    let mut deflate =
        flate2::write::DeflateEncoder::new(Vec::new(), flate2::Compression::default());
    deflate.write_all(&plain[set..]).unwrap();
    let private = |delimited| {
        let inner = item(
            &[
                element(0x0010_0010, "PN", b"DOE^JANE"),
                element(0x0019_0010, "LO", b"SIEMENS MR HEADER"),
                element(0x0019_100c, "IS", b"4711"),
            ],
            delimited,
        );
        element(0x0008_1140, "SQ", &item(&[element(0x0040_a170, "SQ", &inner)], delimited))
    };
    let mut nested = patient();
    nested.splice(5..5, [private(false)]);
    nested.extend([element(0x0040_a730, "SQ", &item(&[private(true)], true))]);
    vec![
        ("run-length", pictures::ultrasound(RLE, 1, "MONOCHROME2", &run_length)),
        ("jpeg", pictures::ultrasound(JPEG, 3, "YBR_FULL_422", &jpeg)),
        ("jpeg-2000", Frame::named("lossy.j2k").image()),
        ("jpeg-ls", Frame::named("signed.jls").image()),
        ("lossless-jpeg", Frame::named("signed.jpg").image()),
        ("deflated", file("1.2.840.10008.1.2.1.99", &deflate.finish().unwrap())),
        ("private-in-sequences", file(EXPLICIT, &nested.concat())),
    ]
}

/// The numbers of a linear congruential generator (Knuth's MMIX).
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit.max(1)
    }

    /// Changes some bytes, repeats a piece or cuts the end off.
    fn damage(&mut self, image: &mut Vec<u8>) {
        for _ in 0..=self.below(4) {
            let at = 132 + self.below(image.len() - 132);
            // Lengths and sizes are near 0 or near the largest number when they do harm.
            image[at] = [0, 1, 2, 0x7f, 0x80, 0xfe, 0xff, self.below(256) as u8][self.below(8)];
        }
        let from = 132 + self.below(image.len() - 132);
        let to = (from + self.below(40)).min(image.len());
        match self.below(8) {
            0 => image.truncate(to),
            1 => {
                let piece = image[from..to].to_vec();
                image.splice(from..from, piece);
            }
            _ => {}
        }
    }
}

/// Runs the test `name` in a new process, so that other tests do not add to its peak memory.
fn in_own_process(name: &str, test: impl FnOnce()) {
    const CHILD: &str = "MEDVEIL_TEST_CHILD";
    if std::env::var_os(CHILD).is_some() {
        return test();
    }
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", &format!("mutated::{name}")])
        .env(CHILD, "1")
        .output()
        .unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && stdout.contains("1 passed"), "{stdout}");
}

/// The largest resident memory of this process in kilobytes (proc(5)); 0 where there is no `/proc`.
fn most_memory() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.trim().strip_suffix(" kB")?.parse().ok()).unwrap_or_default()
}

#[test]
fn damaged_images_never_panic_and_never_take_more_memory_than_allowed() {
    in_own_process("damaged_images_never_panic_and_never_take_more_memory_than_allowed", || {
        let [clean, all] = covering_plans();
        let plans = [plan(""), clean, all];
        let images = images();
        for (name, image) in &images {
            assert!(matches!(run(&plans[1], image), Ok(Outcome::Released(_))), "{name}");
        }
        let (before, mut released) = (most_memory(), 0);
        let mut dice = Dice(1);
        for round in 0..7000 {
            let (name, image) = &images[round % images.len()];
            let mut image = image.clone();
            dice.damage(&mut image);
            let plan = &plans[dice.below(plans.len())];
            let Ok(Outcome::Released(first)) = run(plan, &image) else { continue };
            let again = run(plan, &first.parts().concat());
            let is_image = again.is_ok_and(|outcome| !matches!(outcome, Outcome::Dropped(_)));
            assert!(is_image, "{name}, round {round}: what was released is no image");
            released += 1;
        }
        assert!(released > 200, "{released}");
        // The tests allow 1 MiB for what is packed. A picture is looked at in a few copies.
        let more = most_memory() - before;
        assert!(more < 32 << 10, "{more} kB");
    });
}

/// A plan that covers text, and one that also keeps all attributes.
fn covering_plans() -> [Plan; 2] {
    let clean = "[dicom]\nclean = [\"pixel-data\"]\nretain = [\"safe-private\"]\n";
    [plan(clean), plan(&format!("{}{clean}", rule("dicom = \"*\"", "\"keep\"")))]
}

#[test]
fn the_checker_accepts_whatever_a_run_makes_of_a_damaged_image() {
    let (plans, images, mut dice) = (covering_plans(), images(), Dice(2));
    let benches = plans.each_ref().map(|plan| Bench::new(plan, 1 << 20));
    let mut released = 0;
    for (_, image) in images.iter().cycle().take(700) {
        let mut image = image.clone();
        dice.damage(&mut image);
        released += usize::from(benches[dice.below(2)].release(&image).released.is_some());
    }
    assert!((20..690).contains(&released), "{released}");
}

#[test]
fn the_checker_finds_any_changed_byte_of_a_release() {
    let plans = covering_plans();
    let bench = Bench::new(&plans[0], 1 << 20);
    let forms = ["run-length", "private-in-sequences"];
    for (name, image) in images().into_iter().filter(|(name, _)| forms.contains(name)) {
        let checked = bench.release(&image);
        let honest = checked.released.clone().unwrap();
        // The attributes come first. Some of the pixels are enough.
        for at in (0..honest.len()).filter(|at| *at < 1200 || at % 97 == 0) {
            let mut edited = honest.clone();
            edited[at] ^= 1;
            assert!(checked.proof(Some(&edited)).contradicted > 0, "{name}, byte {at}");
        }
    }
}

#[test]
fn an_image_that_claims_more_pixels_than_memory_is_withheld() {
    in_own_process("an_image_that_claims_more_pixels_than_memory_is_withheld", || {
        let size = |tag: u32, size: u16| element(tag, "US", &size.to_le_bytes());
        let before = most_memory();
        for (name, mut image) in images() {
            for tag in [0x0028_0010, 0x0028_0011] {
                let head = &size(tag, 0)[..8];
                if let Some(at) = image.windows(8).position(|bytes| bytes == head) {
                    image[at + 8..at + 10].fill(0xff);
                }
            }
            let outcome = run(&plan(""), &image);
            let is_refused = matches!(outcome, Ok(Outcome::Withheld(_)));
            assert!(
                is_refused || ["deflated", "private-in-sequences"].contains(&name),
                "{name}: {outcome:?}"
            );
            assert!(!matches!(outcome, Err(error) if error.fault == Fault::NotDicom));
        }
        assert!(most_memory() - before < 32 << 10);
    });
}

#[test]
#[ignore = "writes the seeds of the fuzz target anew"]
fn seeds_of_the_fuzz_target() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../fuzz/corpus-seeds/dicom");
    std::fs::create_dir_all(&folder).unwrap();
    for (name, image) in images() {
        // The fuzzer cuts off what is longer.
        assert!(image.len() < 8192, "{name}");
        std::fs::write(folder.join(name), image).unwrap();
    }
}
