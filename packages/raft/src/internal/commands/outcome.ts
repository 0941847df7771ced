/**
 * The outcome of a command across retries.
 *
 * A command may be attempted many times: by a node for each new leader, by a client at each member, and by a proxy that
 * repeats or redirects a request. Each attempt has an outcome, and `join` combines them. In terms of `RaftError`,
 * `NotLeader` and `Busy` mean `DidNotHappen`, and `Unknown` covers the other two outcomes.
 */

/**
 * What is known about whether a command took effect.
 *
 * - `DidNotHappen`: it is in no log, and never will be.
 * - `MayHaveHappened`: some log may contain it, now or later.
 * - `Happened`: it is durable on a quorum, even if its reply is unavailable.
 */
export type CommandOutcome = "DidNotHappen" | "MayHaveHappened" | "Happened"

/** Combines the outcomes of two attempts. `Happened` overrides `MayHaveHappened`, which overrides `DidNotHappen`. */
export const join = (left: CommandOutcome, right: CommandOutcome): CommandOutcome => {
  if (left === "Happened" || right === "Happened") return "Happened"
  return left === "DidNotHappen" ? right : left
}
