//! A hospital's stream: counts visits, and keeps the page of the office up to date.
//!
//! The folder has two parts. `office` is what may be handed over. `hospital` has the counts that
//! are not told yet, and `status.json` about the senders.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use chrono::TimeDelta;
use medveil_deid_core::detect::Language;
use medveil_report::Words;
use serde_json::json;

use crate::counts::{Cell, Counts};
use crate::intake::{Clock, Intake, Job};
use crate::map::Map;
use crate::noise::Noise;
use crate::outbox::Outbox;
use crate::page::{Live, page};
use crate::register::{Register, RegisterError, Told};
use crate::sender::Trouble;
use crate::visit::Hour;
use crate::watch::{Extent, Watch, iso};

/// How a stream is counted.
pub struct Settings {
    /// The folder for the counts and the page.
    pub folder: PathBuf,
    /// The minimum number of patients that are told together.
    pub fewest: u64,
    /// The noise, if counts are told with noise and not in groups.
    pub noise: Option<Noise>,
    /// After this time without a message, a sender has stopped.
    pub silence: TimeDelta,
    /// The language in which the page opens.
    pub language: Language,
    /// The key of a new register.
    pub random: [u8; 32],
    /// The hospital's clock.
    pub now: Clock,
    /// Counts of earlier years, with which the page compares.
    pub past: Counts,
    /// The borders of districts, if the page has maps.
    pub map: Option<Map>,
    /// While it is set, visits are counted, and none is told.
    pub held: Arc<AtomicBool>,
}

/// Why a stream cannot be counted.
#[derive(Debug, thiserror::Error)]
pub enum StreamError {
    #[error(transparent)]
    Register(#[from] RegisterError),
    #[error("{0}: {1}")]
    Folder(PathBuf, std::io::Error),
}

/// A stream that is being counted.
pub struct Stream {
    settings: Settings,
    register: Register,
    intake: Arc<Intake>,
    jobs: Receiver<Job>,
    told: Told,
    outbox: Option<Arc<Outbox>>,
    /// The visits that were stored since the start.
    counted: u64,
    /// The troubles that were reported.
    troubles: BTreeMap<String, Vec<Trouble>>,
}

/// Hears what an operator should know.
pub type Report = Arc<dyn Fn(&Words) + Send + Sync>;

/// How often groups are told, and the page is written.
const TICK: Duration = Duration::from_secs(1);
/// How often the files for programs are written, and the page of a quiet stream.
const SLOW: Duration = Duration::from_secs(30);
/// The seconds after which the page asks for the next one.
pub const REFRESH: u32 = 2;
/// The most visits that are stored together.
const TOGETHER: usize = 512;

impl Stream {
    /// Opens the folder, or makes it.
    ///
    /// # Errors
    /// A folder that cannot be written, or whose counts cannot be used.
    pub fn open(settings: Settings) -> Result<Stream, StreamError> {
        for part in ["office", "hospital"] {
            let folder = settings.folder.join(part);
            let made = std::fs::create_dir_all(&folder).and_then(|()| match part {
                "hospital" => only_for_owner(&folder),
                _ => Ok(()),
            });
            made.map_err(|error| StreamError::Folder(folder, error))?;
        }
        let path = settings.folder.join("hospital").join("counts.sqlite");
        let now = Hour::of((settings.now)().naive_local());
        let register = match settings.noise.clone() {
            Some(noise) => Register::with_noise(&path, noise, settings.random, now),
            None => Register::open(&path, settings.fewest, settings.random),
        }?;
        let told = register.told()?;
        let (intake, jobs) = Intake::new(settings.now);
        let (intake, troubles) = (Arc::new(intake), BTreeMap::new());
        Ok(Stream { settings, register, intake, jobs, told, outbox: None, counted: 0, troubles })
    }

    /// Takes messages that come by other ways than MLLP.
    pub fn intake(&self) -> Arc<Intake> {
        Arc::clone(&self.intake)
    }

    /// Shares the published counts with another thread. Call it once.
    ///
    /// # Errors
    /// The counts cannot be read.
    pub fn outbox(&mut self) -> Result<Arc<Outbox>, StreamError> {
        // Falling idle would reveal the time of a visit, which has no noise.
        let timeout = self.settings.silence.to_std().ok().filter(|_| self.settings.noise.is_none());
        let outbox = Outbox::new(self.register.source(), self.register.day_totals()?, timeout);
        Ok(Arc::clone(self.outbox.insert(Arc::new(outbox))))
    }

    /// Counts until `stop` is set.
    ///
    /// # Errors
    /// The listener cannot be used. A disk that is full is no error: senders are told to try again.
    pub fn run(
        mut self,
        listener: TcpListener,
        stop: &Arc<AtomicBool>,
        report: &Report,
    ) -> Result<u64, StreamError> {
        let folder = self.settings.folder.clone();
        listener.set_nonblocking(true).map_err(|error| StreamError::Folder(folder, error))?;
        let report = &once_a_minute(report);
        let acceptor = {
            let (intake, stop, report) = (self.intake(), Arc::clone(stop), Arc::clone(report));
            let closed: Arc<dyn Fn(&str, _) + Send + Sync> = Arc::new(move |peer: &str, fault| {
                report(&Words {
                    en: format!("closed the connection from {peer}: {fault}"),
                    zh: format!("已断开来自 {peer} 的连接：{fault}"),
                });
            });
            std::thread::spawn(move || crate::mllp::accept(&listener, &intake, &stop, &closed))
        };
        let (mut next, mut slow) = (Instant::now(), Instant::now());
        while !stop.load(Ordering::Relaxed) {
            match self.jobs.recv_timeout(next.saturating_duration_since(Instant::now())) {
                Ok(job) => self.count(job, report),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
            if Instant::now() >= next {
                let all = Instant::now() >= slow;
                self.publish(all, report);
                next = Instant::now() + TICK;
                if all {
                    slow = Instant::now() + SLOW;
                }
            }
        }
        // Those who still wait for an answer get one.
        while let Ok(job) = self.jobs.try_recv() {
            self.count(job, report);
        }
        self.publish(true, report);
        let _ = acceptor.join();
        Ok(self.counted)
    }

    /// Stores a visit with all that wait behind it.
    fn count(&mut self, first: Job, report: &Report) {
        let jobs: Vec<Job> =
            std::iter::once(first).chain(self.jobs.try_iter().take(TOGETHER - 1)).collect();
        let visits: Vec<_> = jobs.iter().map(|job| &job.visit).collect();
        let stored = self.register.count(&visits);
        if let Err(error) = &stored {
            report(&Words {
                en: format!("{error}; the senders are asked to retry"),
                zh: format!("{error}；已要求发送方重试"),
            });
        }
        if let (Ok(()), Some(outbox)) = (&stored, &self.outbox) {
            outbox.note_visit();
        }
        self.counted += if stored.is_ok() { jobs.len() as u64 } else { 0 };
        for job in jobs {
            // It is harmless if the caller no longer waits.
            let _ = job.done.send(stored.is_ok());
        }
    }

    /// Tells what may be told, and writes the files. `all` writes also those that change little.
    fn publish(&mut self, all: bool, report: &Report) {
        let now = (self.settings.now)();
        let hour = Hour::of(now.naive_local());
        let held = self.settings.held.load(Ordering::Relaxed);
        let told = if held { Ok(false) } else { self.register.tell(hour) };
        let told = told.and_then(|new| match new {
            true => self.read_published().map(Some),
            false => Ok(None),
        });
        let standings = self.intake.standings(self.settings.silence);
        let mut written = Ok(());
        match told {
            Ok(None) if !all => {}
            Ok(told) => {
                if let Some(told) = told {
                    self.told = told;
                }
                let mut days = self.settings.past.clone();
                days.extend(&self.told.days);
                let noise = self.settings.noise.clone();
                // With noise, a day is not there before its first period is told.
                let newest = noise.as_ref().map_or(hour, |noise| Hour(noise.period(hour).0 - 1));
                days.until = Some(newest.day());
                // Earlier weeks are judged by `medveil outbreaks`.
                let extent = Extent { weeks: 1, threads: NonZeroUsize::MIN };
                let live = Live {
                    at: now.format("%Y-%m-%d %H:%M:%S").to_string(),
                    fewest: self.settings.fewest,
                    // The time of the last message is that of a visit, and has no noise.
                    senders: if noise.is_some() { Vec::new() } else { standings.clone() },
                    noise,
                    refresh: REFRESH,
                    held,
                };
                let watch = Watch::new(&days, &[], extent);
                let page =
                    page(&watch, Some(&live), self.settings.map.as_ref(), self.settings.language);
                written = self.write("office/index.html", page.as_bytes());
                if all {
                    written = written
                        .and_then(|()| {
                            self.write("office/hours.csv", self.told.hours_csv().as_bytes())
                        })
                        .and_then(|()| {
                            self.write("office/days.csv", days_csv(&self.told.days).as_bytes())
                        });
                }
            }
            Err(error) => report(&Words { en: error.to_string(), zh: error.to_string() }),
        }
        let status = json!({
            "at": now.to_rfc3339(),
            "counted": self.counted,
            "senders": standings,
        });
        written = written
            .and_then(|()| self.write("hospital/status.json", status.to_string().as_bytes()));
        if let Err((path, error)) = written {
            let path = path.display();
            report(&Words { en: format!("{path}: {error}"), zh: format!("{path}：{error}") });
        }
        for standing in standings {
            let before = self.troubles.entry(standing.name.clone()).or_default();
            for trouble in standing.troubles.iter().filter(|trouble| !before.contains(trouble)) {
                let (words, name) = (trouble.words(), &standing.name);
                report(&Words {
                    en: format!("{name}: {}", words.en),
                    zh: format!("{name}：{}", words.zh),
                });
            }
            *before = standing.troubles;
        }
    }

    /// Reads what was published, and updates the outbox.
    fn read_published(&self) -> Result<Told, RegisterError> {
        if let Some(outbox) = &self.outbox {
            outbox.publish(self.register.day_totals()?);
        }
        self.register.told()
    }

    /// Puts a file in place as a whole, so that no reader sees half of it.
    fn write(&self, name: &str, content: &[u8]) -> Result<(), (PathBuf, std::io::Error)> {
        let path = self.settings.folder.join(name);
        let folder = path.parent().unwrap_or(Path::new("."));
        let written = tempfile::NamedTempFile::new_in(folder).and_then(|mut file| {
            file.write_all(content)?;
            for_readers(file.as_file())?;
            file.persist(&path).map_err(|error| error.error)?;
            Ok(())
        });
        written.map_err(|error| (path, error))
    }
}

/// Says the same once a minute at most: a full disk has a fault each second.
fn once_a_minute(report: &Report) -> Report {
    let (report, said) = (Arc::clone(report), Mutex::new(BTreeMap::<String, Instant>::new()));
    Arc::new(move |words: &Words| {
        let Ok(mut said) = said.lock() else { return };
        said.retain(|_, at| at.elapsed() < Duration::from_secs(60));
        if !said.contains_key(&words.en) {
            said.insert(words.en.clone(), Instant::now());
            report(words);
        }
    })
}

impl Told {
    /// The counts by hour, as a table.
    fn hours_csv(&self) -> String {
        let mut out = String::from("hour,district,syndrome,cases\n");
        for ((hour, Cell { district, syndrome }), cases) in &self.hours {
            out.push_str(&format!("{}:00,{district},{syndrome},{cases}\n", hour.to_iso()));
        }
        out
    }
}

/// The counts by day, as a table that `medveil outbreaks` reads.
fn days_csv(days: &Counts) -> String {
    let mut out = String::from("date,district,syndrome,cases\n");
    for (Cell { district, syndrome }, days) in days.cells() {
        for (day, cases) in days {
            out.push_str(&format!("{},{district},{syndrome},{cases}\n", iso(*day)));
        }
    }
    out
}

#[cfg(unix)]
fn only_for_owner(folder: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;
    std::fs::set_permissions(folder, std::fs::Permissions::from_mode(0o700))
}

#[cfg(unix)]
fn for_readers(file: &std::fs::File) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;
    file.set_permissions(std::fs::Permissions::from_mode(0o644))
}

#[cfg(not(unix))]
fn only_for_owner(_: &Path) -> std::io::Result<()> {
    Ok(())
}

#[cfg(not(unix))]
fn for_readers(_: &std::fs::File) -> std::io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::syndrome::Syndrome;
    use crate::visit::Visit;

    #[test]
    fn what_is_counted_while_the_contract_does_not_hold_is_told_only_afterwards() {
        let (folder, held) = (tempfile::tempdir().unwrap(), Arc::new(AtomicBool::new(true)));
        let now: Clock =
            || chrono::DateTime::parse_from_rfc3339("2026-12-24T18:05:00+08:00").unwrap();
        let mut stream = Stream::open(Settings {
            folder: folder.path().to_owned(),
            fewest: 2,
            noise: None,
            silence: TimeDelta::minutes(30),
            language: Language::En,
            random: [7; 32],
            now,
            past: Counts::default(),
            map: None,
            held: Arc::clone(&held),
        })
        .unwrap();
        for patient in ["1", "2"].map(str::to_owned) {
            let (hour, district) = (Hour::of(now().naive_local()), "Leeds".to_owned());
            let visit =
                Visit { patient, hour, district, syndromes: vec![Syndrome::Fever], poor: false };
            stream.register.count(&[&visit]).unwrap();
        }
        let report: Report = Arc::new(|words| panic!("{}", words.en));
        for is_held in [true, false] {
            held.store(is_held, Ordering::Relaxed);
            stream.publish(true, &report);
            let read = |name| std::fs::read_to_string(folder.path().join(name)).unwrap();
            assert_eq!(read("office/hours.csv").contains("Leeds,fever,2"), !is_held);
            assert_eq!(read("office/index.html").contains("Reporting is paused"), is_held);
        }
    }
}
