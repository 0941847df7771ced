/**
 * Separates the commands of typed services from the commands of parts, such as SQL. A typed command is a JSON array.
 */
import type { Obstacle } from "../../../StateMachine.ts"
import { PackedCommands } from "../../machine/packedCommands.ts"
import type { AppliedEntries } from "./changeBuffer.ts"

const bracket = 0x5b

export const isTyped = (command: Uint8Array | string): boolean =>
  typeof command === "string" ? command.startsWith("[") : command[0] === bracket

/** Rejects bytes that are no command of a node of services. */
export const foreignTo = (hosted: "typed services" | "only parts"): Obstacle => ({
  reason: `the command belongs to no service of this node, which hosts ${hosted}: call the service's client instead ` +
    "of raft.propose. To run your own state machine, use RaftNode.serveStateMachine or a Part",
  isFinal: true
})

/** JSON whitespace, and the bytes of a UTF-8 byte order mark. */
const padding = [0x09, 0x0a, 0x0d, 0x20, 0xef, 0xbb, 0xbf]

/**
 * Like `isTyped`, but skips leading whitespace. On a node without parts, `Raft.propose` accepts commands with leading
 * whitespace.
 */
export const isTypedInLog = (command: Uint8Array): boolean =>
  command.find((byte) => !padding.includes(byte)) === bracket

const isTypedAt = (commands: PackedCommands, i: number): boolean =>
  commands.bytes[commands.startOf(i)] === bracket && commands.startOf(i) < commands.endOf(i)

export const areAllTyped = (commands: PackedCommands): boolean => {
  for (let i = 0; i < commands.length; i++) if (!isTypedAt(commands, i)) return false
  return true
}

/** The offsets of the typed commands. */
export const offsetsIn = (commands: PackedCommands): ReadonlyArray<number> => {
  const offsets: Array<number> = []
  for (let i = 0; i < commands.length; i++) if (isTypedAt(commands, i)) offsets.push(i)
  return offsets
}

const none = PackedCommands.of([])

/** Copies some commands to their own buffer, so that they do not retain the whole batch. */
export const pick = (commands: PackedCommands, offsets: ReadonlyArray<number>): PackedCommands =>
  offsets.length === 0 ? none : PackedCommands.of(offsets.map((i) => commands.get(i)))

/** Removes the commands of parts from a batch, so that they take no capacity in the change buffer. */
export const only = (batch: AppliedEntries): AppliedEntries => {
  if (areAllTyped(batch.commands)) return batch
  const { agreed, date, due, first, last, runs } = batch
  const offsets = offsetsIn(batch.commands)
  const commands = pick(batch.commands, offsets)
  const replies = offsets.map((i) => batch.replies[i])
  return { first, last, runs, date, agreed, due, commands, replies, bytes: commands.bytes.length }
}
