//! The web pages of a hosted study, and the runner behind them.
//!
//! **Internal:** it serves Medveil's own programs, and has no stable interface.
//!
//! Researchers fetch dummy tables, submit scripts and collect results. Reviewers see held outputs.
//! [`Study`] decides who may do what, and no route leads to its tables.
//!
//! A node's console shows the same [`pages`] for a project on the ledger.

pub mod files;
pub mod pages;
mod review;
mod routes;
mod visitor;

use std::io;
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use medveil_enclave::{EnclaveError, Study};

struct Portal {
    study: Study,
    /// Browsers share cookies between ports, so each study has its own name for one.
    cookie: String,
    stop: Arc<AtomicBool>,
}

/// Serves the pages and runs the queued scripts, until `stop` is set. `log` gets the runner's
/// errors, which never quote a script's output.
pub fn serve(
    study: Study,
    listener: TcpListener,
    stop: Arc<AtomicBool>,
    log: &(dyn Fn(EnclaveError) + Sync),
) -> Result<(), EnclaveError> {
    let cookie = format!("medveil-{:.8}", study.overview()?.host_key);
    let portal = Arc::new(Portal { study, cookie, stop });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    thread::scope(|scope| {
        scope.spawn(|| portal.run_queue(log));
        let result = runtime.block_on(listen(&portal, listener));
        portal.stop.store(true, Ordering::Relaxed);
        Ok(result?)
    })
}

async fn listen(portal: &Arc<Portal>, listener: TcpListener) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = tokio::net::TcpListener::from_std(listener)?;
    tokio::spawn(axum::serve(listener, routes::router(Arc::clone(portal))).into_future());
    while !portal.stop.load(Ordering::Relaxed) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

impl Portal {
    fn run_queue(&self, log: &dyn Fn(EnclaveError)) {
        let mut last_error = None;
        while !self.stop.load(Ordering::Relaxed) {
            // A lasting fault is logged once.
            let error = self.study.run_next(&self.stop).err();
            let text = error.as_ref().map(ToString::to_string);
            if let Some(error) = error.filter(|_| text != last_error) {
                log(error);
            }
            last_error = text;
            thread::sleep(POLL_INTERVAL);
        }
    }
}

const POLL_INTERVAL: Duration = Duration::from_millis(500);
