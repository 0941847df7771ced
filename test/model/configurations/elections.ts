/** Model checker configurations for leader election. */
import type { Configuration } from "../ModelCheck.ts"
import { slowDisks, three } from "./setups.ts"

/** Three nodes run elections up to term 3. */
export const election: Configuration = {
  name: "election",
  about: "three nodes run elections up to term 3",
  setup: three,
  allowance: { timeouts: 3, losses: 1 },
  isOrdered: true,
  maxTerm: 3
}

/** n1 is a candidate in term 2 while a vote from its term 1 election is still in flight. */
export const candidates: Configuration = {
  name: "candidates",
  about: "two candidates in one term, and a late vote of an earlier term",
  setup: [
    ...three,
    "timeout n1",
    "deliver n1→n2 RequestPreVote",
    "deliver n2→n1 PreVoteReply",
    "drop n1→n3 RequestPreVote",
    "deliver RequestVote",
    "drop n3→n1 VoteReply",
    "timeout n1",
    "deliver n1→n3 RequestPreVote",
    "drop n1→n2 RequestPreVote",
    "deliver n3→n1 PreVoteReply"
  ],
  allowance: { timeouts: 1 },
  maxTerm: 3,
  maxFlights: 8,
  keepsSpent: true
}

/** Nodes crash and restart during an election. */
export const electionWithCrashes: Configuration = {
  name: "election-crashes",
  about: "nodes crash and restart during an election",
  setup: three,
  allowance: { timeouts: 2, crashes: 1 },
  isOrdered: true
}

/** Election messages are reordered, and one is duplicated. */
export const electionInDisorder: Configuration = {
  name: "election-disorder",
  about: "election messages are reordered, and one is duplicated",
  setup: three,
  allowance: { timeouts: 2, repetitions: 1 },
  maxFlights: 5
}

/** Votes are written to slow disks, and crashes lose pending writes. */
export const electionOnSlowDisks: Configuration = {
  name: "election-slow-disks",
  about: "votes are written to slow disks, and crashes lose pending writes",
  setup: [...three, ...slowDisks],
  allowance: { timeouts: 2, crashes: 1 },
  isOrdered: true,
  maxTerm: 2
}

/** One of three nodes is a witness, and leaders change while a command is replicated. */
export const witness: Configuration = {
  name: "witness",
  about: "one of three nodes is a witness, and leaders change while a command is replicated",
  setup: ["node n1 n2 n3*", "timeout n1", "deliver"],
  allowance: { timeouts: 2, proposals: 1 },
  isOrdered: true,
  maxTerm: 3
}

/** n1 has the highest priority, and lacks a committed entry. */
export const priorities: Configuration = {
  name: "priorities",
  about: "the node with the highest priority lacks a committed entry, and one with priority 0 never starts an election",
  setup: [
    "node n1^2 voters=n1^2,n2,n3^0 term=1 log=1@1",
    "node n2 n3^0 voters=n1^2,n2,n3^0 term=1 log=1-2@1 commit=2"
  ],
  allowance: { timeouts: 3, losses: 1 },
  isOrdered: true,
  maxTerm: 3
}
