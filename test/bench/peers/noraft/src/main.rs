//! Three nodes of noraft in one thread: `<proposals per round> <milliseconds>`.

use noraft::{Action, Message, Node, NodeId};
use std::collections::VecDeque;

#[path = "../../measure.rs"]
mod measure;

struct Cluster {
    nodes: Vec<Node>,
    flights: VecDeque<(usize, Message)>,
}

impl Cluster {
    /// Writes are instantly durable.
    fn perform(&mut self, place: usize) {
        while let Some(action) = self.nodes[place].actions_mut().next() {
            match action {
                Action::BroadcastMessage(message) => {
                    for to in (0..self.nodes.len()).filter(|to| *to != place) {
                        self.flights.push_back((to, message.clone()));
                    }
                }
                Action::SendMessage(to, message) => self.flights.push_back((to.get() as usize, message)),
                _ => {}
            }
        }
    }

    fn settle(&mut self) {
        while let Some((to, message)) = self.flights.pop_front() {
            self.nodes[to].handle_message(&message).expect("a message of this cluster");
            self.perform(to);
        }
    }
}

fn main() {
    let (per_round, seconds) = measure::arguments();
    let ids: Vec<NodeId> = (0..3).map(NodeId::new).collect();
    let nodes = ids.iter().map(|id| Node::start(*id)).collect();
    let mut cluster = Cluster { nodes, flights: VecDeque::new() };
    cluster.nodes[0].create_cluster(&ids);
    cluster.perform(0);
    cluster.settle();
    while !cluster.nodes[0].role().is_leader() {
        cluster.nodes[0].handle_election_timeout();
        cluster.perform(0);
        cluster.settle();
    }
    measure::measure(per_round, seconds, || {
        let mut last = None;
        for _ in 0..per_round {
            last = Some(cluster.nodes[0].propose_command());
        }
        cluster.perform(0);
        cluster.settle();
        assert!(cluster.nodes[0].get_commit_status(last.unwrap()).is_committed());
    });
}
