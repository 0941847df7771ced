/**
 * Sets `restoresCounters` on the statements that call `changes()` or `last_insert_rowid()`. Without that flag, format
 * version 2 lets a full-text index overwrite both values. The flag is logged, so older entries keep their results.
 */
import * as Effect from "effect/Effect"
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { memoize } from "../parsing/statementKind.ts"
import type { Step } from "../protocol/statement.ts"
import type { Backend, Transaction } from "./backend.ts"

const callsCounter = memoize((sql) =>
  /changes|last_insert_rowid/i.test(sql) &&
  tokensOf(sql).some((token, at, tokens) =>
    tokens[at + 1]?.word === "(" && ["changes", "last_insert_rowid"].includes(unquoted(token))
  )
)

const isAffected = ({ restoresCounters, sql }: Step): boolean => restoresCounters === true || callsCounter(sql)

const withFlag = (step: Step, restoresCounters: boolean): Step =>
  isAffected(step) && (step.restoresCounters ?? false) !== restoresCounters ? { ...step, restoresCounters } : step

/** Adds the flag to a member's backend. `isSupported` is whether all members can apply it. */
export const withRestoredCounters = (backend: Backend, isSupported: Effect.Effect<boolean>): Backend => {
  const seen = new WeakSet<Transaction>()
  /** A remote client resends its earlier statements without the flag, which their replay needs. */
  const resume = <A, E>(transaction: Transaction, next: () => Effect.Effect<A, E>): Effect.Effect<A, E> => {
    const { steps } = transaction
    const isResent = !seen.has(transaction) && steps.some(isAffected)
    seen.add(transaction)
    if (!isResent) return next()
    return Effect.flatMap(isSupported, (flag) => {
      for (const [at, step] of steps.entries()) steps[at] = withFlag(step, flag)
      return next()
    })
  }
  return {
    ...backend,
    check: (transaction, options) => resume(transaction, () => backend.check(transaction, options)),
    execute: (transaction, request) =>
      resume(transaction, () =>
        isAffected(request)
          ? Effect.flatMap(isSupported, (flag) => backend.execute(transaction, withFlag(request, flag)))
          : backend.execute(transaction, request)),
    commit: (command) => {
      if (!command.steps.some(isAffected)) return backend.commit(command)
      return Effect.flatMap(isSupported, (flag) => {
        const steps = command.steps.map((step) => withFlag(step, flag))
        if (steps.every((step, at) => step === command.steps[at])) return backend.commit(command)
        const { id, ignoresForeignKeys, isChecked } = command
        // The flag can change results that the client has seen. Base 0 makes members validate every result.
        return backend.commit({ id, ignoresForeignKeys, isChecked, base: 0, steps })
      })
    }
  }
}
