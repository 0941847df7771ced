/** Sentences that the help of several commands shares. */

export const codes =
  "Exit code 0: done. 1: failed, or it is not known whether it was done. 2: refused, and nothing was changed."

export const newName =
  "The name of the new node. A name belongs to one disk, so a node with a new disk needs a new name"

export const waits = "Ctrl-C and --timeout end the waiting and not the change."

export const questionCodes = "Exit code 0: answered. 1: no node answers. 2: the request makes no sense."

/** What nodes say about functions of `Raft`, and what helps at a command line. */
const translations: ReadonlyArray<readonly [said: RegExp, meant: string]> = [
  [/`addVoter\(\{ id: "([^"]*)", … \}\)`/g, "`effect-raft add $1 ADDRESS`"],
  [/: `Replace` changes them/, ". `effect-raft move` stores a new address"],
  [/: `Demote` makes it a learner/, ""],
  [/`ignoresHealth` makes/, "`--ignore-health` makes"]
]

/** A sentence of a node, with commands in place of functions. */
export const withCommands = (sentence: string): string =>
  translations.reduce((text, [said, meant]) => text.replace(said, meant), sentence)
