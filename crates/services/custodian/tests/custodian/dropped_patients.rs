//! A patient whom a rule drops from the table of patients leaves in no file.

use crate::file_names::registered_name;
use crate::images::passes;
use crate::models::{release, secret_shifts};
use crate::world::*;

const PATIENTS: u8 = 12;

const DROP_MEN: &str = "[[rule]]\nmatch.column = 'sex'\naction.drop-row.values = ['M']\n\n[[rule]]";

fn bundle(number: u8) -> (String, String) {
    let resource =
        serde_json::json!({ "resourceType": "Patient", "id": patient(number), "gender": "female" });
    let bundle = serde_json::json!({
        "resourceType": "Bundle", "type": "collection", "entry": [{ "resource": resource }],
    });
    (format!("bundle-{number}.json"), bundle.to_string())
}

#[test]
fn the_file_of_a_dropped_patient_stays_behind_and_the_audit_passes() {
    let row = |number| format!("{},{}\n", patient(number), if number == 1 { "M" } else { "F" });
    let table = format!("patient_id,sex\n{}", (1..=PATIENTS).map(row).collect::<String>());
    let files = (1..=PATIENTS).map(bundle).chain([("patients.csv".to_owned(), table)]);
    let plan = secret_shifts("hipaa-limited-data-set").replacen("[[rule]]", DROP_MEN, 1);
    let world = World::new(1).holding(files, &plan).consenting(1..=PATIENTS);
    let request = release(&world);

    let folder = world.release_folder(request, 1);
    let is_released = |number: &u8| folder.join(registered_name(&bundle(*number).0)).exists();
    assert_eq!(Vec::from_iter((1..=PATIENTS).filter(is_released)), Vec::from_iter(2..=PATIENTS));
    passes(&world, request, PATIENTS.into());
}
