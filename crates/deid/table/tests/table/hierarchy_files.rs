//! Reads the hierarchy files that ARX distributes.

use medveil_deid_core::hierarchy::file::read_directory;

use crate::adult;

#[test]
#[ignore = "needs test data"]
fn the_hierarchies_of_the_adult_data_set_are_read() {
    let shapes = [
        ("sex", 2, 2),
        ("age", 100, 5),
        ("race", 5, 2),
        ("marital-status", 7, 3),
        ("education", 16, 4),
        ("native-country", 41, 3),
        ("workclass", 8, 3),
        ("occupation", 14, 3),
        ("salary-class", 2, 2),
    ];
    let read = read_directory(&adult::folder(), &shapes.map(|(column, ..)| column)).unwrap();
    for ((column, values, levels), hierarchy) in shapes.iter().zip(&read) {
        assert_eq!((hierarchy.values(), hierarchy.levels()), (*values, *levels), "{column}");
        assert!(hierarchy.has_root());
    }
}
