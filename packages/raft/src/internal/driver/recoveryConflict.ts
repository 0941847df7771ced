/**
 * After a disaster recovery, an operator may add a node back with its old disk. The new leader may then try to
 * overwrite entries that this node has committed. The engine stops with an invariant violation, and this module adds
 * advice to that error.
 */
import type { Input } from "../../engine/data/Input.ts"
import { lastTerm } from "../../engine/data/Log.ts"
import { epochOf } from "../../engine/data/LogPosition.ts"
import type { State } from "../../engine/data/State.ts"

const advice =
  "This node's log predates a disaster recovery and may contain dropped entries: remove this node, and add " +
  "a node with a new ID and an empty disk. Keep the old disk if you need the dropped entries"

/** Adds advice to an engine error, if `inputs` include entries or a snapshot from a later epoch than the log's. */
export const withAdvice = (error: unknown, { log }: State, inputs: ReadonlyArray<Input>): unknown => {
  const isFromLaterEpoch = (input: Input) =>
    input._tag === "Receive" && (input.message._tag === "AppendEntries" || input.message._tag === "InstallSnapshot") &&
    epochOf(input.message.term) > epochOf(lastTerm(log))
  return error instanceof Error && log.last > 0 && inputs.some(isFromLaterEpoch)
    ? new Error(`${error.message}. ${advice}`, { cause: error.cause })
    : error
}
