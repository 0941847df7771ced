/** Help text shared by several commands. */

export const exitCodes = "Exit codes: 0 success, 1 failure or unknown outcome, 2 rejected (nothing changed)."

export const newNodeId = "ID of the new node. An ID is bound to one disk, so a node with a new disk needs a new ID"

export const cancelNote = "Ctrl-C and --timeout stop waiting but do not cancel the change."

export const queryExitCodes = "Exit codes: 0 success, 1 no node reachable, 2 invalid usage."

/** References to the `Raft` API in node messages, and their CLI equivalents. */
const translations: ReadonlyArray<readonly [pattern: RegExp, replacement: string]> = [
  [/`addVoter\(\{ id: "([^"]*)", … \}\)`/g, "`effect-raft add $1 ADDRESS`"],
  [/: `Replace` changes them/, ". `effect-raft move` stores a new address"],
  [/: `Demote` makes it a learner/, ""],
  [/`ignoresHealth` makes/, "`--ignore-health` makes"]
]

/** Replaces API references in a node's message with the equivalent CLI commands. */
export const withCommands = (message: string): string =>
  translations.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), message)
