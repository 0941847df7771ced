/** Finds the entries of another SQLite version that this version may replay with another result. */
import type { Command as CommittedCommand } from "effect-raft/StateMachine"
import { OpenTransaction } from "../../statements/openTransaction.ts"
import { tryDecode } from "../../statements/protocol/commandCodec.ts"
import type { Command, LogCommand } from "../../statements/protocol/statement.ts"
import { splitAround } from "../versions/refusals.ts"
import { changesSchema } from "./batching.ts"
import type { Entry } from "./commandRunner.ts"
import type { Executor } from "./executor.ts"
import { PlainStatements } from "./plainStatements.ts"

const needsTrial = (command: Command): boolean =>
  command.steps.some(({ resultDigest }) => resultDigest !== undefined) ||
  command.steps.length > 1 && changesSchema(command)

/** Splits commands into the groups that `doubtfulIn` can judge: a trial needs the state before its command. */
export const groupsOf = (commands: ReadonlyArray<CommittedCommand>): ReadonlyArray<ReadonlyArray<CommittedCommand>> =>
  splitAround(commands, (payload) => {
    const command = tryDecode(payload)
    return command !== undefined && ("kind" in command || changesSchema(command) || needsTrial(command))
  })

/** Runs the command and rolls it back. A conflict is not plain, because the transaction may have committed. */
const passesTrial = (executor: Executor, plain: PlainStatements, command: Command): boolean => {
  const { id, ignoresForeignKeys, steps } = command
  if (id !== undefined && executor.appliedCommits()?.find(id) !== undefined) return true
  const transaction = new OpenTransaction({ steps: [], base: executor.appliedIndex.index, ignoresForeignKeys })
  // In a command that changes the schema, each step may see another one, also after a rollback to a savepoint.
  const isStable = !changesSchema(command)
  try {
    for (const step of steps) {
      if (!(isStable ? plain : new PlainStatements(executor.connection)).has(step)) return false
      const executed = executor.optimistic.execute(transaction, step)
      if ("rejection" in executed) return false
      if (step.resultDigest === undefined) {
        if ("rejection" in executed.outcome) break
      } else if (executed.resultDigest !== step.resultDigest || executed.hasEnded) return false
    }
    return true
  } finally {
    executor.rollBack()
  }
}

/** The indexes of the entries that are not plain. `entries` is the next group of `groupsOf`. */
export const doubtfulIn = (executor: Executor, entries: ReadonlyArray<Entry>): ReadonlyArray<number> => {
  executor.rollBack()
  const plain = new PlainStatements(executor.connection)
  const isPlain = (command: LogCommand) =>
    "kind" in command ||
    (needsTrial(command) ? passesTrial(executor, plain, command) : command.steps.every((step) => plain.has(step)))
  return entries.filter(({ command }) => !isPlain(command)).map(({ index }) => index)
}
