/** Builds a command's result for its caller: the state machine's reply, or an error that reflects its outcome. */
import * as Exit from "effect/Exit"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { Busy, NotLeader, Unknown } from "../../RaftError.ts"
import { CommandFailed } from "../../StateMachine.ts"
import type { CommandOutcome } from "./outcome.ts"

/** The result of a command that the state machine has applied. */
export const ofReply = (reply: unknown): Exit.Exit<unknown> =>
  reply instanceof CommandFailed ? Exit.die(reply.defect) : Exit.succeed(reply)

interface TimedOutCommand {
  /** `Happened` means here that the command is committed, but this node has not applied it yet. */
  readonly outcome: CommandOutcome
  /** The command's log position; undefined if another node is the leader. */
  readonly position: LogPosition | undefined
  /** Whether this node still has other entries to apply, for example after a restart. */
  readonly isBehind: boolean
  /** Whether this node has stopped applying entries or is quarantined, so that waiting does not help. */
  readonly isBlocked?: boolean
}

/** The retry delay suggested to callers while the node replays its log, in milliseconds. */
const retryAfter = 1000

/** The error for a command that timed out. */
export const errorOf = ({ outcome, isBehind, isBlocked, position }: TimedOutCommand): Busy | NotLeader | Unknown => {
  const lag = isBlocked === true ? "this node is blocked" : "this node is still replaying its log"
  if (outcome === "DidNotHappen") {
    return isBehind
      ? new Busy({ kind: isBlocked === true ? "Blocked" : "Lagging", retryAfter, reason: lag })
      : new NotLeader({ leader: undefined })
  }
  if (outcome === "Happened") {
    return new Unknown({
      position,
      reason: "the command is committed and will take effect, but this node has not applied it yet"
    })
  }
  const reason = `${lag}, so the outcome is unknown; the command may have happened`
  return new Unknown({ position, ...(isBehind && { reason }) })
}
