/** Converts a node's error into an exit code and a message with the next step. */
import type { Fatal, MembershipError, NotLeader, TransferError, Unknown, Unreachable } from "effect-raft/RaftError"
import * as HelpText from "../flags/helpText.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import type { NoLeader } from "./findLeader.ts"
import * as UnreachableHints from "./unreachableHints.ts"

export type Any = Failure | Fatal | MembershipError | NoLeader | NotLeader | TransferError | Unknown | Unreachable

const concurrentChange = "another operator changed the membership concurrently, and this change is not in effect"

const unknownOutcome = (error: Exclude<Any, Failure>) => {
  const reason = error._tag === "Unknown" ? "" : `, because ${error.message}`
  const message =
    `The outcome is unknown: the request may have taken effect, or still may${reason}. Run the command again: `
    + "it is safe to retry"
  return new Failure({ code: 1, sentence: message })
}

/** Whether the leader may still change despite this error. For example, a transfer may complete after its timeout. */
const mayTransfer = ({ reason }: TransferError): boolean =>
  reason === "Timeout" || reason === "Aborted" || reason === "Superseded"

/** Converts the error. `isPending` means that an earlier attempt may still succeed. */
export const toFailure = (error: Any, isPending = false): Failure => {
  // A rejected membership change has a known outcome: the earlier attempt is not in the leader's log and never will be.
  const isRejected = error._tag === "MembershipError" && error.reason !== "Pending"
  if (isPending && !isRejected && error._tag !== "Fatal" && error._tag !== "Failure") return unknownOutcome(error)
  switch (error._tag) {
    case "Failure":
      return error
    case "Fatal":
      return new Failure({ code: 1, sentence: error.message })
    case "Unknown":
      return unknownOutcome(error)
    case "TransferError":
      return mayTransfer(error)
        ? new Failure({ code: 1, sentence: `${error.message}. Run \`effect-raft status\` to see the current leader` })
        : nothingChanged(error.message)
    case "MembershipError":
      return nothingChanged(
        error.reason === "Stale" ? concurrentChange : HelpText.withCommands(error.detail)
      )
    case "NoLeader":
      return nothingChanged(
        error.anyResponded
          ? `${error.message}. Run \`effect-raft status\` for details`
          : `${error.message}.\n${UnreachableHints.list(error.unreachable)}`
      )
    case "Unreachable":
      return nothingChanged(UnreachableHints.messageOf(error))
    case "NotLeader":
      return nothingChanged(error.message)
  }
}
