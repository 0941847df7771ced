// Shared by the Rust harnesses: runs rounds for a given time, and reports the committed proposals per second of the
// thread's CPU time.

use std::fs::read_to_string;

fn processor_seconds() -> f64 {
    let text = read_to_string("/proc/thread-self/schedstat").expect("scheduler statistics");
    text.split(' ').next().unwrap().parse::<f64>().unwrap() / 1e9
}

fn run_for(seconds: f64, per_round: u64, round: &mut impl FnMut()) -> f64 {
    let stretch = (4096 / per_round).max(1);
    let begin = processor_seconds();
    let mut rounds = 0;
    while processor_seconds() - begin < seconds {
        for _ in 0..stretch {
            round();
        }
        rounds += stretch;
    }
    (rounds * per_round) as f64 / (processor_seconds() - begin)
}

/// Parses `<proposals per round> <milliseconds>`, the arguments of every engine harness.
pub fn arguments() -> (u64, f64) {
    let numbers: Vec<u64> = std::env::args().skip(1).map(|text| text.parse().expect("a number")).collect();
    (numbers[0], numbers[1] as f64 / 1000.0)
}

pub fn measure(per_round: u64, seconds: f64, mut round: impl FnMut()) {
    run_for(seconds / 2.0, per_round, &mut round);
    println!("{{\"perSecond\":{:.0}}}", run_for(seconds, per_round, &mut round));
}
