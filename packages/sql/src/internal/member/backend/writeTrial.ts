/**
 * Runs a trial (a dry run) of each unproven write before it is logged. Every member must run a logged command to its
 * end, whereas a trial is local and can be cancelled.
 *
 * A trial proves a SQL string if the statement is fast, and its query plan and value sizes are bounded. A proven string
 * needs no further trial until the schema changes. The statements of a transaction that ran on this member need no
 * trial either. A trial is no guarantee, because other commands may precede this one in the log: see `stuckApply.ts`.
 */
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import { type Backend, optimisticRead, Transaction } from "../../statements/backend.ts"
import { sizeOf } from "../../statements/protocol/commandCodec.ts"
import type { Command, Step } from "../../statements/protocol/statement.ts"
import { allowReplay, catchStopped } from "../../statements/statementTimeout.ts"
import type { Writer } from "../../workers/writer.ts"
import { orBusy } from "../localErrors.ts"

/**
 * A statement whose parameters exceed this many bytes gets a trial even if its SQL is proven. Functions such as `LIKE`
 * and `instr` take quadratic time on some values, so a fast trial with other values of that size proves nothing.
 */
const maxProvenBytes = 16 * 1024

/** Adds trials to a member's backend. */
export const withTrials = (backend: Backend, writer: Pick<Writer, "call" | "proven" | "whyBlocked">): Backend => {
  const isProven = (step: Step): boolean =>
    writer.proven.has(step.sql) && sizeOf(step) - step.sql.length <= maxProvenBytes
  const needsTrial = (command: Command): boolean => {
    const executed = new Set(command instanceof Transaction ? command.executed : undefined)
    return command.steps.some((step) => !executed.has(step) && !isProven(step))
  }
  const tryAndCommit = Effect.fnUntraced(function*(command: Command) {
    // Catch up first. On a stale schema, the trial could fail immediately, although the logged statement would run
    // forever on the current schema.
    yield* backend.catchUp(optimisticRead)
    const { ignoresForeignKeys, steps } = command
    const replayCost = command instanceof Transaction ? command.replayCost : 0
    const trial = allowReplay(writer.call("trial", { ignoresForeignKeys, steps }), replayCost)
    const result = yield* orBusy(catchStopped(trial, (rejection) => ({ rejection })))
    return "rejection" in result ? result : yield* backend.commit(command)
  })
  return {
    ...backend,
    execute: (transaction, request) =>
      Effect.map(backend.execute(transaction, request), (outcome) => {
        const step = transaction.steps.at(-1)
        if (step?.seed === request.seed) transaction.executed.push(step)
        return outcome
      }),
    commit: (command) =>
      Effect.withFiber((fiber) => {
        const reason = writer.whyBlocked(fiber)
        if (reason !== undefined) return Effect.fail(new Busy({ kind: "Lagging", retryAfter: 1000, reason }))
        return needsTrial(command) ? tryAndCommit(command) : backend.commit(command)
      })
  }
}
