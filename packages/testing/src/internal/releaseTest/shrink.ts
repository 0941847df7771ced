/** Shrinks a failing command sequence to fewer and simpler commands with the same failure. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Result from "effect/Result"
import type { Step } from "./randomCommands.ts"
import type { Failure } from "./upgrade.ts"
import { simpler } from "./values/jsonVariants.ts"

export interface Found {
  readonly steps: ReadonlyArray<Step>
  readonly failure: Failure
}

/** The maximum number of candidates to try. */
const maxAttempts = 500

const generatedIn = (step: Step): ReadonlyArray<unknown> => {
  const values: Array<unknown> = []
  step.writer.mapGenerated(step, (_, value) => {
    values.push(value)
    return value
  })
  return values
}

/** A simplified ID could equal another one, and cause a failure that no caller can. */
const keepsGenerated = (step: Step, simplified: Step): boolean => {
  const original = generatedIn(step)
  return generatedIn(simplified).every((value) => original.some((each) => Equal.equals(each, value)))
}

/** Yields every slightly simpler sequence, simplest first. */
function* simplerSteps(steps: ReadonlyArray<Step>): Iterable<ReadonlyArray<Step>> {
  for (let length = steps.length >> 1; length > 0; length >>= 1) {
    for (let from = 0; from < steps.length; from += length) yield steps.toSpliced(from, length)
  }
  for (const [index, step] of steps.entries()) {
    if (step.delay !== 0) yield steps.with(index, { ...step, delay: 0 })
    for (const json of simpler(step.json)) {
      const other = step.writer.rewrite(step, json)
      if (other !== undefined && other.isShared >= step.isShared && keepsGenerated(step, other)) {
        yield steps.with(index, { ...other, isShared: step.isShared })
      }
    }
  }
}

/** Removes everything from the commands that is not needed to reproduce the failure. */
export const make = Effect.fnUntraced(function*(
  run: (steps: ReadonlyArray<Step>) => Effect.Effect<unknown, Failure>,
  first: Found
) {
  const upToFailure = ({ failure, steps }: Found): Found => ({ steps: steps.slice(0, failure.steps), failure })
  let found = upToFailure(first)
  let left = maxAttempts
  search: while (true) {
    for (const steps of simplerSteps(found.steps)) {
      if (--left < 0) return found
      const compared = yield* Effect.result(run(steps))
      if (Result.isSuccess(compared) || compared.failure._tag !== found.failure._tag) continue
      found = upToFailure({ steps, failure: compared.failure })
      continue search
    }
    return found
  }
})
