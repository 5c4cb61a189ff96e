//! The TLS configuration of outgoing connections.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! They trust the system's root certificates, or those in the file that `SSL_CERT_FILE` names. The
//! certificates are loaded once per process.

use std::sync::{Arc, LazyLock};

use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};

/// The configuration for HTTPS requests.
pub fn https() -> TlsConfig {
    let roots: Vec<_> = ROOTS.iter().map(|root| Certificate::from_der(root)).collect();
    TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(Arc::new(default_provider()))
        .root_certs(RootCerts::new_with_certs(&roots))
        .build()
}

/// The configuration for other protocols, such as MQTT.
pub fn client() -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(ROOTS.iter().cloned());
    let config = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .expect("the default provider has the default versions");
    Arc::new(config.with_root_certificates(roots).with_no_client_auth())
}

static ROOTS: LazyLock<Vec<CertificateDer<'static>>> =
    LazyLock::new(|| rustls_native_certs::load_native_certs().certs);
