//! No recipient learns a patient's name or number from the name of a file.

use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_ledger::RequestId;
use medveil_ledger::state::dataset::Dataset;
use medveil_run::{Format, name_on_nodes};

use crate::crashes::walk;
use crate::formats::FHIR;
use crate::images::passes;
use crate::models::{WITHOUT_MODELS, register_and_store, release};
use crate::world::*;

const PATIENTS: u8 = 12;

/// The name that the world's node gives a Bundle.
pub fn registered_name(name: &str) -> String {
    let study = Study::new(&MasterKey::from_bytes([5; 32]), LABEL, Suite::International, None);
    name_on_nodes(name, Format::FhirJson, &study)
}

fn bundle(number: u8) -> (String, String) {
    let resource = serde_json::json!({ "resourceType": "Patient", "id": patient(number) });
    let bundle = serde_json::json!({
        "resourceType": "Bundle", "type": "collection", "entry": [{ "resource": resource }],
    });
    (format!("Ada Brook/Brook_{}.json", patient(number)), bundle.to_string())
}

fn hospital() -> World {
    World::new(1).holding((1..=PATIENTS).map(bundle), FHIR)
}

fn assert_released_without_names(world: &World, request: RequestId) {
    let folder = world.release_folder(request, 1);
    let names = walk(&folder);
    let renamed = names.iter().filter(|name| name.starts_with("folder-"));
    assert_eq!(renamed.count(), usize::from(PATIENTS));
    let receipt = std::fs::read_to_string(folder.join("receipt.json")).unwrap();
    for text in names.iter().chain([&receipt]) {
        assert!(!text.contains("Brook") && !text.contains("P00"), "{text}");
    }
    passes(world, request, PATIENTS.into());
}

fn version_and_records(world: &World) -> (u64, u64) {
    let registered = world.chain().latest::<Dataset>(&world.dataset).unwrap();
    (registered.version, registered.value.fingerprint.count)
}

#[test]
fn bundles_that_are_named_after_their_patients_leave_under_other_names() {
    let world = hospital().consenting(1..=PATIENTS);
    assert_released_without_names(&world, release(&world));
    assert_eq!(version_and_records(&world), (1, 12));
}

#[test]
fn bundles_that_were_registered_under_such_names_are_renamed_in_a_new_version() {
    let world = hospital();
    register_and_store(&world, WITHOUT_MODELS);
    let world = world.consenting(1..=PATIENTS);
    assert_released_without_names(&world, release(&world));
    assert_eq!(version_and_records(&world), (2, 12));

    // The next export continues that version.
    let (name, text) = bundle(13);
    std::fs::write(world.home.path().join("data").join(name), text).unwrap();
    assert!(world.keeper().turn().unwrap().faulty.is_empty());
    assert_eq!(version_and_records(&world), (3, 13));
}

#[test]
fn no_release_has_a_table_that_is_named_after_its_only_patient() {
    for (name, is_released) in [("labs_20240301.csv", true), ("labs_P0007.csv", false)] {
        let world = World::new(30);
        let labs = format!("patient_id,glucose\n{},5.5\n", patient(7));
        std::fs::write(world.home.path().join("data").join(name), labs).unwrap();
        let world = world.consenting(1..=30);
        let request = world.granted();
        let turn = format!("{:?}", world.keeper().turn().unwrap());
        assert_eq!(world.posted(request).is_some(), is_released, "{turn}");
        assert_eq!(turn.contains("custodian.source"), !is_released, "{turn}");
    }
}
