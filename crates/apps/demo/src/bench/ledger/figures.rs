//! The figures that Hyperledger Caliper reports: Succ, Fail, Send Rate, Max, Min and Avg Latency,
//! Throughput.

use serde::Serialize;

/// The figures of a load. Latencies are in seconds. They run from the moment when a batch is sent
/// until a client sees the block through the API.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Figures {
    /// Transactions that became final.
    pub succ: u64,
    /// Transactions that were refused, or acknowledged and never final.
    pub fail: u64,
    /// Submitted transactions per second.
    pub send_rate: f64,
    /// The longest latency.
    pub max_latency: f64,
    /// The shortest latency.
    pub min_latency: f64,
    /// The mean latency.
    pub avg_latency: f64,
    /// The latency that half of the transactions do not exceed.
    pub p50_latency: f64,
    /// The latency that 99 of 100 transactions do not exceed.
    pub p99_latency: f64,
    /// Final transactions per second, from the first submission until the last one was seen final.
    pub throughput: f64,
}

impl Figures {
    /// Computes the figures from the latencies.
    pub fn of(mut latencies: Vec<f64>, fail: u64, sent: u64, sending: f64, whole: f64) -> Self {
        latencies.sort_by(f64::total_cmp);
        let at = |share: f64| quantile(&latencies, share);
        let succ = latencies.len() as u64;
        Figures {
            succ,
            fail,
            send_rate: sent as f64 / sending.max(1e-9),
            max_latency: at(1.0),
            min_latency: at(0.0),
            avg_latency: latencies.iter().sum::<f64>() / (succ as f64).max(1.0),
            p50_latency: at(0.5),
            p99_latency: at(0.99),
            throughput: succ as f64 / whole.max(1e-9),
        }
    }

    /// The figures as Caliper's table.
    pub fn table(&self, name: &str) -> String {
        format!(
            "| Name | Succ | Fail | Send Rate (TPS) | Max Latency (s) | Min Latency (s) | Avg \
             Latency (s) | p50 (s) | p99 (s) | Throughput (TPS) |\n\
             |---|---|---|---|---|---|---|---|---|---|\n\
             | {name} | {} | {} | {:.1} | {:.2} | {:.2} | {:.2} | {:.2} | {:.2} | {:.1} |",
            self.succ,
            self.fail,
            self.send_rate,
            self.max_latency,
            self.min_latency,
            self.avg_latency,
            self.p50_latency,
            self.p99_latency,
            self.throughput,
        )
    }
}

/// The smallest of the sorted values that this share of them does not exceed; 0 if there are none.
pub fn quantile(sorted: &[f64], share: f64) -> f64 {
    let last = sorted.len().saturating_sub(1);
    let place = (share * sorted.len() as f64).ceil() as usize;
    sorted.get(place.saturating_sub(1).min(last)).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_those_of_the_latencies() {
        let latencies: Vec<f64> = (1..=200).rev().map(|n| f64::from(n) / 100.0).collect();
        let figures = Figures::of(latencies, 3, 203, 2.0, 4.0);
        assert_eq!((figures.succ, figures.fail), (200, 3));
        assert_eq!((figures.min_latency, figures.max_latency), (0.01, 2.0));
        assert_eq!((figures.p50_latency, figures.p99_latency), (1.0, 1.98));
        assert!((figures.avg_latency - 1.005).abs() < 1e-9);
        assert_eq!((figures.send_rate, figures.throughput), (101.5, 50.0));
        let none = Figures::of(Vec::new(), 1, 1, 0.0, 0.0);
        assert_eq!((none.p99_latency, none.throughput), (0.0, 0.0));
    }

    #[test]
    fn a_quantile_is_one_of_the_values() {
        let values = [1.0, 2.0, 3.0, 4.0];
        let shares = [0.0, 0.25, 0.26, 0.5, 0.99, 1.0].map(|share| quantile(&values, share));
        assert_eq!(shares, [1.0, 1.0, 2.0, 2.0, 4.0, 4.0]);
    }
}
