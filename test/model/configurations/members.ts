/** Model checker configurations for membership changes and leadership transfers. */
import type { Configuration } from "../ModelCheck.ts"
import { led } from "./setups.ts"

/** A voter is removed while leaders change. */
export const membership: Configuration = {
  name: "membership",
  about: "a voter is removed while leaders change",
  setup: led,
  allowance: { timeouts: 1 },
  wishes: ["change ? remove n3"],
  isOrdered: true
}

/** The leader of two nodes is removed or demoted, and may crash. */
export const removedLeader: Configuration = {
  name: "removed-leader",
  about: "the leader of two nodes is removed or demoted, and may crash",
  setup: ["node n1 n2", "timeout n1", "deliver"],
  allowance: { timeouts: 1, crashes: 1 },
  wishes: ["change ? remove n1", "change ? demote n1"],
  isOrdered: true
}

/** A node joins, catches up and becomes a voter while nodes crash. */
export const joining: Configuration = {
  name: "joining",
  about: "a node joins, catches up and becomes a voter while nodes crash",
  setup: ["node n1 n2", "node n3 joins", "timeout n1", "deliver"],
  allowance: { timeouts: 1, crashes: 1 },
  wishes: ["change ? add-voter n3"],
  isOrdered: true
}

/** All voters are replaced in one change, by joint consensus. */
export const replacement: Configuration = {
  name: "replacement",
  about: "all voters are replaced in one change, by joint consensus",
  setup: ["node n1 n2", "node n3 n4 joins", "timeout n1", "deliver"],
  allowance: { timeouts: 2 },
  wishes: ["change ? replace n3,n4"],
  isOrdered: true
}

/** n1 starts to replace n2 with n3, and either n2 or n3 is removed before n3 has caught up. */
export const waitingReplacement: Configuration = {
  name: "replacement-waits",
  about: "the members change again while a replacement waits for its new voter",
  setup: ["node n1 n2", "node n3 joins", "timeout n1", "deliver", "change n1 replace n1,n3", "deliver n1→n2"],
  allowance: { timeouts: 1 },
  wishes: ["change ? remove n2", "change ? remove n3", "change ? replace n1,n2"],
  isOrdered: true
}

/** n2 restarts after all voters were replaced, and has none of the current members in its log. */
export const removedWhileAway: Configuration = {
  name: "removed-while-away",
  about: "a node restarts after all members were replaced, and a former member reports its removal",
  setup: [
    "origins drawn",
    "node n1 n2 n3",
    "node n4 joins",
    "timeout n1",
    "deliver",
    "crash n2",
    "change n1 replace n4",
    "deliver",
    "restart n2"
  ],
  allowance: { timeouts: 3, crashes: 1 },
  isOrdered: true,
  maxTerm: 4
}

/** Leadership is transferred while a command is proposed and other nodes start elections. */
export const transfer: Configuration = {
  name: "transfer",
  about: "leadership is transferred while a command is proposed and other nodes start elections",
  setup: led,
  allowance: { timeouts: 1, proposals: 1 },
  wishes: ["transfer ? to n2 within 1"],
  isOrdered: true
}

/**
 * A leader with a blocked state machine transfers leadership. The state machine of n2, one possible target, may be
 * blocked too.
 */
export const succession: Configuration = {
  name: "succession",
  about: "a leader whose state machine needs a newer version transfers leadership while other nodes start elections",
  setup: led,
  allowance: { timeouts: 1, proposals: 1 },
  wishes: ["machine ? waits", "machine n2 waits"],
  isOrdered: true
}
