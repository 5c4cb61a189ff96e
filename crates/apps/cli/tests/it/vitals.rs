//! Vital signs from devices to a doctor, with node processes.

use super::Home;

#[test]
fn a_viewing_is_a_use_ends_with_the_consent_and_leaves_all_readings_in_custody() {
    let said = Home::new().ok(&["bench", "vitals", "--rate", "20", "--seconds", "1", "--json"]);
    let seen = said.json();
    assert_eq!((&seen["shown"], &seen["uses"]), (&20.into(), &1.into()));
    assert_eq!(seen["end"], "vitals.withdrawn");
    assert_eq!(seen["shown_after_withdrawal"], 0);
    assert_eq!(seen["sealed"], seen["sent"]);
}

#[test]
fn readings_and_tickets_do_not_cross_the_network_in_the_clear() {
    let (home, request) = (Home::new(), "ab".repeat(32));
    let serve = ["vitals", "serve", "--dir", "v", "--dataset", "hospital-1/visits"];
    let watch = ["vitals", "watch", &request];
    for (command, more, fault) in [
        (&serve[..], ["--listen", "0.0.0.0:0"], "--certificate"),
        (&serve[..], ["--mqtt", "mqtt://broker.invalid"], "mqtts://"),
        (&serve[..], ["--mqtt", "mqtts://gateway:sesame@broker.invalid"], "MEDVEIL_MQTT_PASSWORD"),
        (&watch[..], ["--gateway", "http://gateway.invalid"], "https://"),
    ] {
        let said = home.run(&[command, &more].concat());
        assert_eq!(said.code, Some(2));
        assert!(said.stderr.contains(fault) && !said.all().contains("sesame"), "{}", said.stderr);
    }
}
