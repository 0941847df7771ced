/** Turns the error of a node into a sentence that says what has happened, and what to do next. */
import type { Fatal, MembershipError, NotLeader, TransferError, Unknown, Unreachable } from "effect-raft/RaftError"
import * as HelpText from "../flags/helpText.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import type { NoLeader } from "./findLeader.ts"
import * as UnreachableHints from "./unreachableHints.ts"

export type Any = Failure | Fatal | MembershipError | NoLeader | NotLeader | TransferError | Unknown | Unreachable

const undone = "somebody else has changed the members in the meantime, and this change is not in force"

const notKnown = (error: Exclude<Any, Failure>) => {
  const reason = error._tag === "Unknown" ? "" : `, because ${error.message}`
  const sentence = `It is not known whether this has happened, or still will${reason}. Run the command again: `
    + "to repeat it does no harm"
  return new Failure({ code: 1, sentence })
}

/** Whether leadership may change after all: by this transfer, or by the one that took its place. */
const mayTransfer = ({ reason }: TransferError): boolean =>
  reason === "Timeout" || reason === "Aborted" || reason === "Superseded"

/** With `isOpen`, an earlier attempt may still succeed. */
export const toFailure = (error: Any, isOpen = false): Failure => {
  // A leader that refuses the change does not have the earlier attempt in its log, and never will.
  const isRefused = error._tag === "MembershipError" && error.reason !== "Pending"
  if (isOpen && !isRefused && error._tag !== "Fatal" && error._tag !== "Failure") return notKnown(error)
  switch (error._tag) {
    case "Failure":
      return error
    case "Fatal":
      return new Failure({ code: 1, sentence: error.message })
    case "Unknown":
      return notKnown(error)
    case "TransferError":
      return mayTransfer(error)
        ? new Failure({ code: 1, sentence: `${error.message}. \`effect-raft status\` shows who leads` })
        : nothingChanged(error.message)
    case "MembershipError":
      return nothingChanged(
        error.reason === "Stale" ? undone : HelpText.withCommands(error.detail)
      )
    case "NoLeader":
      return nothingChanged(
        error.isAnswered
          ? `${error.message}. \`effect-raft status\` tells more`
          : `${error.message}.\n${UnreachableHints.list(error.silent)}`
      )
    case "Unreachable":
      return nothingChanged(UnreachableHints.sentenceOf(error))
    case "NotLeader":
      return nothingChanged(error.message)
  }
}
