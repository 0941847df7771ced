/**
 * What became of a command, as far as one of those who have tried it knows.
 *
 * A command may be tried many times: by a node for each new leader, by a client at each member, and by a proxy that
 * repeats a request or sends it to another member. Each attempt ends with a fate, and `join` gives that of the command.
 * An error says the same in the words of `RaftError`: `NotLeader` and `Busy` stand for `DidNotHappen`, and `Unknown`
 * for the others.
 */

/**
 * - `DidNotHappen`: it has not come into a log, and will not.
 * - `MayHaveHappened`: some log may have it, or get it.
 * - `Happened`: a majority has it on disk, also if nobody has its reply.
 */
export type Fate = "DidNotHappen" | "MayHaveHappened" | "Happened"

/** One attempt that has come into the log is enough, and one in doubt leaves the command in doubt. */
export const join = (left: Fate, right: Fate): Fate => {
  if (left === "Happened" || right === "Happened") return "Happened"
  return left === "DidNotHappen" ? right : left
}
