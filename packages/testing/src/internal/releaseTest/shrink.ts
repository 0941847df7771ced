/** Looks for fewer and simpler commands that show the same fault. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { simpler } from "./jsonVariants.ts"
import type { Step } from "./randomCommands.ts"
import { compare, type Fault, type Releases } from "./upgrade.ts"

export interface Found {
  readonly steps: ReadonlyArray<Step>
  readonly fault: Fault
}

/** How often the commands are tried. */
const patience = 500

/** Every list that is a little simpler, the simplest ones first. */
function* simplerSteps(steps: ReadonlyArray<Step>): Iterable<ReadonlyArray<Step>> {
  for (let length = steps.length >> 1; length > 0; length >>= 1) {
    for (let from = 0; from < steps.length; from += length) yield steps.toSpliced(from, length)
  }
  for (const [place, step] of steps.entries()) {
    if (step.pause !== 0) yield steps.with(place, { ...step, pause: 0 })
    for (const json of simpler(step.json)) {
      const other = step.writer.rewrite(step, json)
      if (other !== undefined && other.isShared >= step.isShared) {
        yield steps.with(place, { ...other, isShared: step.isShared })
      }
    }
  }
}

/** Leaves out of the commands what the same fault does not need. */
export const make = Effect.fnUntraced(function*(releases: Releases, first: Found) {
  const upToFault = ({ fault, steps }: Found): Found => ({ steps: steps.slice(0, fault.steps), fault })
  let found = upToFault(first)
  let left = patience
  search: while (true) {
    for (const steps of simplerSteps(found.steps)) {
      if (--left < 0) return found
      const compared = yield* Effect.result(compare(releases, steps))
      if (Result.isSuccess(compared) || compared.failure._tag !== found.fault._tag) continue
      found = upToFault({ steps, fault: compared.failure })
      continue search
    }
    return found
  }
})
