/** Configurations of the model checker for changes of membership and transfers of leadership. */
import type { Configuration } from "../../../ModelCheck.ts"
import { led } from "./setups.ts"

/**
 * @category configurations
 * @since 0.1.0
 */
export const membership: Configuration = {
  name: "membership",
  about: "a voter is removed while leaders change",
  setup: led,
  allowance: { timeouts: 1 },
  wishes: ["change ? remove n3"],
  isOrdered: true
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const removedLeader: Configuration = {
  name: "removed-leader",
  about: "the leader of two nodes is removed or demoted, and may crash",
  setup: ["node n1 n2", "timeout n1", "deliver"],
  allowance: { timeouts: 1, crashes: 1 },
  wishes: ["change ? remove n1", "change ? demote n1"],
  isOrdered: true
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const joining: Configuration = {
  name: "joining",
  about: "a node joins, catches up and becomes a voter, and nodes crash meanwhile",
  setup: ["node n1 n2", "node n3 joins", "timeout n1", "deliver"],
  allowance: { timeouts: 1, crashes: 1 },
  wishes: ["change ? add-voter n3"],
  isOrdered: true
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const replacement: Configuration = {
  name: "replacement",
  about: "all voters are replaced in one change, by joint consensus",
  setup: ["node n1 n2", "node n3 n4 joins", "timeout n1", "deliver"],
  allowance: { timeouts: 2 },
  wishes: ["change ? replace n3,n4"],
  isOrdered: true
}

/**
 * n1 wants to replace n2 by n3. Before n3 has caught up, one of the two is removed.
 *
 * @category configurations
 * @since 0.1.0
 */
export const waitingReplacement: Configuration = {
  name: "replacement-waits",
  about: "the members change again while a replacement waits for its new voter",
  setup: ["node n1 n2", "node n3 joins", "timeout n1", "deliver", "change n1 replace n1,n3", "deliver n1→n2"],
  allowance: { timeouts: 1 },
  wishes: ["change ? remove n2", "change ? remove n3", "change ? replace n1,n2"],
  isOrdered: true
}

/**
 * All voters were replaced while n2 was away. It is back, and knows none of the present members.
 *
 * @category configurations
 * @since 0.1.0
 */
export const removedWhileAway: Configuration = {
  name: "removed-while-away",
  about: "a node comes back after all members were replaced, and learns it from a former member",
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

/**
 * @category configurations
 * @since 0.1.0
 */
export const transfer: Configuration = {
  name: "transfer",
  about: "leadership is transferred while a command is proposed and other nodes stand for election",
  setup: led,
  allowance: { timeouts: 1, proposals: 1 },
  wishes: ["transfer ? to n2 within 1"],
  isOrdered: true
}

/**
 * n2 may be the better successor or wait as well.
 *
 * @category configurations
 * @since 0.1.0
 */
export const succession: Configuration = {
  name: "succession",
  about: "a leader whose state machine waits for another release hands over, while other nodes stand for election",
  setup: led,
  allowance: { timeouts: 1, proposals: 1 },
  wishes: ["machine ? waits", "machine n2 waits"],
  isOrdered: true
}
