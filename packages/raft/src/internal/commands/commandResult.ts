/** What the caller of a command gets: the reply of the state machine, or an error that says what is known. */
import * as Exit from "effect/Exit"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { Busy, NotLeader, Unknown } from "../../RaftError.ts"
import { CommandFailed } from "../../StateMachine.ts"
import type { Fate } from "./outcome.ts"

/** The state machine has applied the command. */
export const ofReply = (reply: unknown): Exit.Exit<unknown> =>
  reply instanceof CommandFailed ? Exit.die(reply.defect) : Exit.succeed(reply)

interface LateCommand {
  /** If it has happened, this node has yet to apply it. */
  readonly fate: Fate
  /** Its place in the log; undefined if another node leads. */
  readonly position: LogPosition | undefined
  /** Whether this node has yet to apply other entries, for instance after a restart. */
  readonly isBehind: boolean
}

/** How long the caller of a node that applies its log is asked to wait, in milliseconds. */
const retryAfter = 1000

/** The command was not answered in time. */
export const errorOf = ({ fate, isBehind, position }: LateCommand): Busy | NotLeader | Unknown => {
  if (fate === "DidNotHappen") {
    return isBehind
      ? new Busy({ retryAfter, reason: "this node still applies its log" })
      : new NotLeader({ leader: undefined })
  }
  if (fate === "Happened") {
    return new Unknown({
      position,
      reason: "the command will happen: it is in the log, and this node has not applied it yet"
    })
  }
  const reason = "this node still applies its log, so it does not know yet; the command may have happened"
  return new Unknown({ position, ...(isBehind && { reason }) })
}
