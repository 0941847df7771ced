//! Three nodes of raft-io in one thread: `<proposals per round> <milliseconds>`.

use raft_io::{Action, Event, Message, RaftConfig, RaftLog, RaftNode};
use std::collections::VecDeque;

#[path = "../../measure.rs"]
mod measure;

struct Cluster {
    nodes: Vec<RaftNode>,
    flights: VecDeque<(usize, Message)>,
}

impl Cluster {
    fn step(&mut self, place: usize, event: Event) {
        for action in self.nodes[place].step(event).expect("a log in memory") {
            if let Action::Send { to, message } = action {
                self.flights.push_back((to as usize, message));
            }
        }
    }

    fn settle(&mut self) {
        while let Some((to, message)) = self.flights.pop_front() {
            self.step(to, Event::Message(message));
        }
    }
}

fn main() {
    let (per_round, seconds) = measure::arguments();
    // The first node's election timeout fires long before the others'.
    let nodes = (0..3)
        .map(|id| {
            let timeout = if id == 0 { 10 } else { 1_000_000 };
            RaftNode::new(RaftConfig::new(id, 0..3).with_election_timeout(timeout, timeout).with_max_batch(1024))
        })
        .collect();
    let mut cluster = Cluster { nodes, flights: VecDeque::new() };
    while !cluster.nodes[0].is_leader() {
        cluster.step(0, Event::Tick);
        cluster.settle();
    }
    measure::measure(per_round, seconds, || {
        for _ in 0..per_round {
            cluster.step(0, Event::Propose(vec![b'x'; 16]));
        }
        cluster.settle();
        assert_eq!(cluster.nodes[0].commit_index(), cluster.nodes[0].log().last_index());
    });
}
