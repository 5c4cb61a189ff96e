//! Folders of large images, which are hashed in pairs, read into used buffers, or streamed.

use std::path::Path;

use medveil_decisions::{FileAccount, Recorder};
use medveil_deid_core::assess::Assessor;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_dicom::{Done, Executor, FilesError, Image, Terms, deidentify, hash, spec};
use medveil_scratch::SpillStore;

use crate::common::checked::{job, keys};
use crate::common::pictures::{self, JPEG, RLE, fragments, run_length};
use crate::common::{EXPLICIT, element, holds, plan, released, rule, study, with};

/// Writes slices that differ a little in size.
fn slices(folder: &Path) -> Vec<Image> {
    let slice = |number: u8| {
        let pixels = vec![number; (300 << 10) - 30 * usize::from(number)];
        let uid = element(0x0008_0018, "UI", format!("1.2.{number}").as_bytes());
        let path = folder.join(number.to_string());
        std::fs::write(&path, with(&[uid, element(0x7fe0_0010, "OB", &pixels)])).unwrap();
        image(&path)
    };
    (0..9).map(slice).collect()
}

fn image(path: &Path) -> Image {
    let name = path.file_name().unwrap().display().to_string();
    Image { path: path.to_owned(), name, size: path.metadata().unwrap().len() }
}

fn release(images: &[Image], out: &Path, job: &Job<'_>) -> Result<Done, FilesError> {
    release_by(&plan(""), images, out, job)
}

fn release_by(
    plan: &Plan,
    images: &[Image],
    out: &Path,
    job: &Job<'_>,
) -> Result<Done, FilesError> {
    let executor = Executor::new(plan, &study(), job.memory).unwrap();
    let terms = Terms {
        executor: &executor,
        suite: study().suite(),
        keys: &keys(),
        invalid: Invalid::Fail,
        selected: None,
    };
    let recorder = Recorder::new(&study(), SpillStore::temporary(1 << 20));
    let mut account = FileAccount::new(&recorder, "images");
    deidentify(images, out, &terms, &mut Assessor::new(spec()), &mut account, job)
}

#[test]
fn files_and_roots_are_those_of_single_images_whatever_the_threads_and_the_memory() {
    for job in [job(1, 1 << 24), job(3, 1 << 24), job(1, 1 << 19)] {
        let folder = tempfile::tempdir().unwrap();
        let (images, out) = (slices(folder.path()), folder.path().join("out"));
        let done = release(&images, &out, &job).unwrap();
        let written = done.origins.iter().map(|at| {
            let raw = std::fs::read(&images[*at as usize].path).unwrap();
            let (name, bytes) = released(&plan(""), &raw);
            assert!(std::fs::read(out.join(&name)).unwrap() == bytes, "image {at}");
            image(&out.join(name))
        });
        let written: Vec<Image> = written.collect();
        assert_eq!(written.len(), images.len());
        let root = |key, images| hash(key, images, study().suite(), &job).unwrap().root;
        let keys = keys();
        assert_eq!(done.input.root, root(&keys.input_leaves, &images));
        assert_eq!(done.output.root, root(&keys.output_leaves, &written));
    }
}

#[test]
fn the_first_fault_of_a_pair_is_told() {
    let folder = tempfile::tempdir().unwrap();
    let mut images = slices(folder.path());
    std::fs::remove_file(&images[3].path).unwrap();
    let error = release(&images, &folder.path().join("a"), &job(1, 1 << 24)).unwrap_err();
    assert!(matches!(&error, FilesError::Read { file, .. } if file == "3"), "{error}");
    images[2].size -= 2;
    let error = release(&images, &folder.path().join("b"), &job(1, 1 << 24)).unwrap_err();
    assert!(matches!(&error, FilesError::Image { file, .. } if file == "2"), "{error}");
}

/// Images of twelve frames, with an element after their pixels.
fn cines() -> [Vec<u8>; 6] {
    let frames = |letters: bool| (0..12).map(move |at| pictures::pixels(letters && at == 11));
    let native =
        |letters| element(0x7fe0_0010, "OB", &frames(letters).flatten().collect::<Vec<_>>());
    let packed =
        |letters| fragments(&frames(letters).map(|at| run_length(&at)).collect::<Vec<_>>());
    let mut jpeg = pictures::jpeg(1, |_, _, _| 9);
    jpeg.splice(2..2, *b"\xff\xfe\0\x08MILLER");
    [
        (EXPLICIT, native(false)),
        (EXPLICIT, native(true)),
        (RLE, packed(false)),
        (RLE, packed(true)),
        (JPEG, fragments(&vec![jpeg; 12])),
        (EXPLICIT, element(0x7fe0_0008, "OB", &[7; 1 << 17])),
    ]
    .map(|(syntax, pixels)| {
        let last = element(0x7fe1_0010, "LO", b"MILLER");
        pictures::image(syntax, "XA", &[element(0x0028_0008, "IS", b"12"), pixels, last])
    })
}

#[test]
fn images_larger_than_the_memory_leave_as_if_they_had_been_read_whole() {
    let removal = rule("dicom = \"PixelData\"", "\"redact\"") + "[dicom]\nburned-in = \"release\"";
    for plan in [plan("[dicom]\nclean = [\"pixel-data\"]\n"), plan(&removal)] {
        for (case, raw) in cines().into_iter().enumerate() {
            let folder = tempfile::tempdir().unwrap();
            let (path, out) = (folder.path().join("cine"), folder.path().join("out"));
            std::fs::write(&path, &raw).unwrap();
            let (images, job, keys) = ([image(&path)], job(2, 1 << 15), keys());
            let done = release_by(&plan, &images, &out, &job).unwrap();
            let (name, whole) = released(&plan, &raw);
            assert!(std::fs::read(out.join(&name)).unwrap() == whole, "case {case}");
            assert!(!holds(&whole, "MILLER"), "case {case}");
            let side = |key, images: &[Image]| hash(key, images, study().suite(), &job).unwrap();
            assert_eq!(done.input, side(&keys.input_leaves, &images));
            assert_eq!(done.output, side(&keys.output_leaves, &[image(&out.join(name))]));
        }
    }
}

#[test]
fn a_truncated_large_image_is_reported_as_truncated() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("cine");
    for raw in cines() {
        std::fs::write(&path, &raw[..raw.len() - 100]).unwrap();
        let error = release(&[image(&path)], folder.path(), &job(1, 1 << 10)).unwrap_err();
        assert!(error.to_string().contains("truncated"), "{error}");
    }
}
