//! Three nodes of yggr-core in one thread: `<proposals per round> <milliseconds>`.

use std::collections::VecDeque;
use yggr_core::{Action, Engine, Event, Incoming, Message, NodeId, RoleState, StaticEnv};

#[path = "../../measure.rs"]
mod measure;

type Command = [u8; 16];

struct Cluster {
    nodes: Vec<Engine<Command>>,
    flights: VecDeque<(usize, Incoming<Command>)>,
}

impl Cluster {
    /// Writes are instantly durable.
    fn step(&mut self, place: usize, event: Event<Command>) {
        let from = self.nodes[place].id();
        for action in self.nodes[place].step(event) {
            if let Action::Send { to, message } = action {
                self.flights.push_back((to.get() as usize - 1, incoming(from, message)));
            }
        }
    }

    fn settle(&mut self) {
        while let Some((to, message)) = self.flights.pop_front() {
            self.step(to, Event::Incoming(message));
        }
    }
}

fn incoming(from: NodeId, message: Message<Command>) -> Incoming<Command> {
    Incoming { from, message }
}

fn main() {
    let (per_round, seconds) = measure::arguments();
    let ids: Vec<NodeId> = (1..=3).filter_map(NodeId::new).collect();
    // The first node's election timeout fires long before the others'.
    let nodes = ids
        .iter()
        .map(|id| {
            let timeout = if id.get() == 1 { 10 } else { 1_000_000 };
            let peers = ids.iter().copied().filter(|peer| peer != id);
            Engine::new(*id, peers, Box::new(StaticEnv(timeout)), 5)
        })
        .collect();
    let mut cluster = Cluster { nodes, flights: VecDeque::new() };
    while !matches!(cluster.nodes[0].role(), RoleState::Leader(_)) {
        cluster.step(0, Event::Tick);
        cluster.settle();
    }
    measure::measure(per_round, seconds, || {
        let commands = vec![[b'x'; 16]; per_round as usize];
        cluster.step(0, Event::ClientProposalBatch(commands));
        cluster.settle();
        assert!(cluster.nodes[0].commit_index().get() >= per_round);
    });
}
