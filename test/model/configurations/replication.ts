/** Model checker configurations for replication and durability. */
import type { Configuration } from "../ModelCheck.ts"
import { led, slowDisks } from "./setups.ts"

/** n1 and n2 have the newer log, and n3 has a longer log with older terms. */
const divided = [
  "settings maxEntriesPerMessage=1",
  "node n1 n2 voters=n1,n2,n3 term=2 log=1@1,2@2 commit=2",
  "node n3 voters=n1,n2,n3 term=2 log=1-3@1"
]

/** A leader replicates commands while a new leader is elected, and a message is lost. */
export const replication: Configuration = {
  name: "replication",
  about: "a leader replicates commands while another is elected, and a message is lost",
  setup: led,
  allowance: { timeouts: 1, proposals: 1, losses: 1 },
  isOrdered: true
}

/** Entries and replies are reordered, and one message is duplicated. */
export const replicationInDisorder: Configuration = {
  name: "replication-disorder",
  about: "entries and replies are reordered, and one message is duplicated",
  setup: led,
  allowance: { proposals: 2, heartbeats: 1, repetitions: 1 },
  maxFlights: 6
}

/** A new leader has an uncommitted entry from an older term, as in figure 3.7 of Ongaro's dissertation. */
export const olderTerms: Configuration = {
  name: "older-terms",
  about: "entries of older terms on some of the nodes, as in figure 3.7",
  setup: [
    "settings maxEntriesPerMessage=1",
    "node n1 voters=n1,n2,n3 term=3 log=1@1,2@2",
    "node n2 voters=n1,n2,n3 term=3 log=1@1",
    "node n3 voters=n1,n2,n3 term=3 log=1@1,2@3",
    "isolate n3",
    "timeout n1",
    "timeout n3",
    "deliver RequestPreVote",
    "deliver PreVoteReply",
    "deliver RequestVote",
    "deliver VoteReply",
    "heal"
  ],
  allowance: { timeouts: 1, heartbeats: 1 },
  isOrdered: true,
  maxTerm: 5
}

/** A node with a longer but older log starts an election. */
export const longerLogs: Configuration = {
  name: "longer-logs",
  about: "a node with a longer but older log starts an election",
  setup: divided,
  allowance: { timeouts: 2 },
  isOrdered: true
}

/** A leader repairs a log that is longer and older than its own. */
export const divergence: Configuration = {
  name: "divergence",
  about: "a leader repairs a log that is longer and older than its own",
  setup: [...divided, "isolate n3", "timeout n1", "deliver", "heal"],
  allowance: { proposals: 1, heartbeats: 2, losses: 2 },
  isOrdered: true
}

/** Commands are written to slow disks, and a node crashes after some of the writes. */
export const durability: Configuration = {
  name: "durability",
  about: "commands on slow disks, and a crash after some of the writes",
  setup: [...led, ...slowDisks],
  allowance: { timeouts: 1, proposals: 1, crashes: 1 },
  isOrdered: true,
  maxTerm: 2
}

/** A cluster of two with slow disks, crashes and lost messages. */
export const pair: Configuration = {
  name: "pair",
  about: "a cluster of two with slow disks, crashes and lost messages",
  setup: ["node n1 n2", "disk n1 slow", "disk n2 slow"],
  allowance: { timeouts: 2, heartbeats: 1, proposals: 1, crashes: 1, losses: 1 },
  isOrdered: true,
  maxTerm: 2
}

/** The leader of five nodes commits a command while a new leader is elected. */
export const fiveNodes: Configuration = {
  name: "five-nodes",
  about: "a leader of five commits a command while another is elected",
  setup: ["node n1 n2 n3 n4 n5", "timeout n1", "deliver"],
  allowance: { timeouts: 1, proposals: 1 },
  isOrdered: true,
  maxTerm: 2
}
