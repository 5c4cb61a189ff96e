//! Measures elapsed and CPU time, and generates benchmark data.

use std::io::{self, Read, Write};
use std::time::Instant;

use chacha20::ChaCha20Rng;
use medveil_steward::resources;
use rand_core::{Rng as _, SeedableRng as _};
use serde_json::{Value, json};

/// Measures a period of this process.
pub struct Meter {
    wall: Instant,
    cpu: f64,
}

/// The resources used in a period.
#[derive(Clone, Copy, Debug)]
pub struct Spent {
    /// The elapsed time, in seconds.
    pub wall: f64,
    /// CPU seconds, user and system.
    pub cpu: f64,
}

impl Meter {
    /// Starts the measurement.
    pub fn start() -> Meter {
        Meter { cpu: resources::cpu_seconds().unwrap_or(0.0), wall: Instant::now() }
    }

    /// The resources used since the start.
    pub fn stop(&self) -> Spent {
        let cpu = resources::cpu_seconds().unwrap_or(0.0) - self.cpu;
        Spent { wall: self.wall.elapsed().as_secs_f64(), cpu }
    }
}

impl Spent {
    /// Megabytes a CPU second.
    pub fn rate(&self, bytes: u64) -> f64 {
        // The clock has a resolution of 1/100 s, so shorter times cannot be measured.
        bytes as f64 / 1e6 / self.cpu.max(0.005)
    }

    /// Megabytes a second.
    pub fn speed(&self, bytes: u64) -> f64 {
        bytes as f64 / 1e6 / self.wall.max(1e-6)
    }

    /// The figures as JSON, with the number of processed bytes.
    pub fn value(&self, bytes: u64) -> Value {
        json!({
            "bytes": bytes, "wall_seconds": self.wall, "cpu_seconds": self.cpu,
            "mb_per_cpu_second": self.rate(bytes), "mb_per_second": self.speed(bytes),
        })
    }

    /// The figures in one line.
    pub fn line(&self, what: &str, bytes: u64) -> String {
        format!(
            "{what}: {:.0} MB in {:.2} cpu s ({:.2} s wall): {:.0} MB/cpu-s, {:.0} MB/s",
            bytes as f64 / 1e6,
            self.cpu,
            self.wall,
            self.rate(bytes),
            self.speed(bytes),
        )
    }
}

/// Sample data that costs little to make: a block of random bytes that repeats.
pub struct SampleBytes {
    block: Vec<u8>,
    left: u64,
    at: usize,
}

impl SampleBytes {
    /// Makes this many bytes, which are always the same.
    pub fn new(length: u64) -> SampleBytes {
        let mut block = vec![0; 4 << 20];
        ChaCha20Rng::from_seed([8; 32]).fill_bytes(&mut block);
        SampleBytes { block, left: length, at: 0 }
    }
}

impl Read for SampleBytes {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = buffer.len().min(self.block.len() - self.at);
        let taken = (most as u64).min(self.left) as usize;
        buffer[..taken].copy_from_slice(&self.block[self.at..self.at + taken]);
        self.at = (self.at + taken) % self.block.len();
        self.left -= taken as u64;
        Ok(taken)
    }
}

/// Accepts only the expected data.
pub struct Compare(SampleBytes);

impl Compare {
    /// Expects [`SampleBytes::new`] of this many bytes.
    pub fn new(length: u64) -> Compare {
        Compare(SampleBytes::new(length))
    }

    /// Whether all of the data has arrived.
    pub fn is_whole(&self) -> bool {
        self.0.left == 0
    }
}

impl Write for Compare {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let SampleBytes { block, left, at } = &mut self.0;
        let taken = bytes.len().min(block.len() - *at);
        if taken as u64 > *left || bytes[..taken] != block[*at..*at + taken] {
            return Err(io::Error::other("what was read is not what was sealed"));
        }
        *at = (*at + taken) % block.len();
        *left -= taken as u64;
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_compared_with_itself_and_with_nothing_else() {
        let length = (4 << 20) + 1000;
        let mut compare = Compare::new(length);
        io::copy(&mut SampleBytes::new(length), &mut compare).unwrap();
        assert!(compare.is_whole());
        assert!(compare.write(&[0]).is_err(), "longer");
        let mut other = Vec::new();
        SampleBytes::new(100).read_to_end(&mut other).unwrap();
        other[99] ^= 1;
        let mut compare = Compare::new(100);
        assert!(compare.write_all(&other).is_err() && !compare.is_whole());
    }
}
