/**
 * Compares the entries of `migrations` that are already deployed with those of the next version. A migration causes no
 * snapshot, so disks and backups may still hold any earlier state version.
 */
import * as Replicated from "effect-raft/Replicated"
import * as DeployAdvice from "effect-raft/shared/DeployAdvice"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { warn } from "./coverage.ts"
import { Node } from "./machineNode.ts"
import type { Layers } from "./parts.ts"
import { running, type Service } from "./serviceLists.ts"

type Entry = NonNullable<Service["migrations"]>[number]
type Step = NonNullable<Entry["steps"]>[number]

/** The number of generated inputs for each migration or step. */
const count = 30

/** Returns the JSON of generated values, or none if the schema cannot generate any. */
const samplesOf = (schema: Entry["schema"], seed: number): Effect.Effect<ReadonlyArray<unknown>> =>
  Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count, seed })).pipe(
    Effect.map((values) => {
      const encode = Schema.encodeUnknownOption(Schema.toCodecJson(schema))
      return values.flatMap((value) => Option.toArray(encode(value)))
    }),
    Effect.orDie,
    Effect.catchDefect(() => Effect.succeed([]))
  )

/** Compares results instead of source code, so that it also notices an edit of a helper function. */
const changedResult = Effect.fnUntraced(function*({ call, computes }: Step, next: Step | undefined, seed: number) {
  if (computes === undefined) return undefined
  for (const json of yield* samplesOf(computes.input, seed)) {
    const old = Result.try(() => computes.run(json))
    const own = Result.try(() => next?.computes?.run(json))
    // A step may be corrected for an input on which it threw.
    if (Result.isFailure(old) || Equal.equals(old, own)) continue
    const input = JSON.stringify(json).slice(0, 300)
    return `${call} now ${Result.isFailure(own) ? "fails" : "has another result"} for ${input}`
  }
  return undefined
})

const changedSteps = Effect.fnUntraced(function*(steps: ReadonlyArray<Step>, next: Entry | undefined, seed: number) {
  for (const [at, step] of steps.entries()) {
    const change = yield* changedResult(step, next?.steps?.[at], seed)
    if (change !== undefined) return change
  }
  return undefined
})

const restore = Effect.fnUntraced(
  function*({ layer }: Service, state: string) {
    const machine = yield* Replicated.describe([layer]).machine
    const node = new Node(machine, 1)
    yield* node.restore(state, 0, machine.abilities ?? [])
    return yield* node.state
  },
  Effect.mapError(({ why }) => why),
  Effect.catchDefect((defect) => Effect.fail(String(defect))),
  Effect.result
)

/** A node must get the same state from an old snapshot, whether or not the deployed version has rewritten it. */
const changedRestore = Effect.fnUntraced(function*(before: Service, after: Service, state: string) {
  const old = yield* restore(before, state)
  const own = yield* restore(after, state)
  if (Result.isFailure(old)) return undefined
  if (Result.isFailure(own)) return `a node can no longer read that version (${own.failure})`
  const rewritten = yield* restore(after, old.success)
  return Result.isSuccess(rewritten) && rewritten.success !== own.success
    ? "its result differs from that of the deployed entry followed by the later ones"
    : undefined
})

const entryOf = ({ id }: Service, entry: number): string => `entry ${entry} of the \`migrations\` of ${id}`

const rejectChange = (service: Service, entry: number, change: string): Effect.Effect<never> =>
  Effect.die(
    new Error(`${entryOf(service, entry)} is deployed, but has changed: ${change}. ${DeployAdvice.restoreMigration}`)
  )

/** A shared name does no harm until the entries are swapped, so it is only a warning. */
const compareLists = Effect.fnUntraced(function*(before: Service, after: Service) {
  const { compareEntries } = Replicated.describe([after.layer])
  for (const finding of compareEntries?.(before.migrations ?? [], after.migrations ?? []) ?? []) {
    if (finding._tag === "Changed") return yield* rejectChange(before, finding.entry, finding.change)
    const { earlier, entry, name } = finding
    yield* warn(
      `${entryOf(after, entry)} shares the stored name ${JSON.stringify(name)} with entry ${earlier}. ` +
        `${DeployAdvice.nameMigration(entry)}`
    )
  }
})

const checkService = Effect.fnUntraced(function*(before: Service, after: Service, seed: number) {
  yield* compareLists(before, after)
  for (const [at, { schema, steps }] of (before.migrations ?? []).entries()) {
    if (steps !== undefined) {
      const change = yield* changedSteps(steps, after.migrations?.[at], seed)
      if (change === undefined) continue
      return yield* rejectChange(before, at + 1, change)
    }
    for (const value of yield* samplesOf(schema, seed)) {
      const state = JSON.stringify(at === 0 ? value : { "effect-raft/state": at + 1, value })
      const change = yield* changedRestore(before, after, state)
      if (change === undefined) continue
      yield* warn(
        `${entryOf(before, at + 1)} migrates state version ${
          at + 1
        }, but ${change}. Unless no disk or backup holds such a state, ` +
          "give the entry its deployed schema, and make its function return the current state"
      )
      break
    }
  }
})

/**
 * Dies if a deployed step has changed. Only warns about a `migrateFrom`, because its edit is correct if no disk holds
 * the affected states.
 */
export const check = Effect.fnUntraced(function*(before: Layers, after: Layers, seed = 1) {
  const next = running(after)
  for (const old of running(before)) {
    const own = next.find(({ id }) => id === old.id)
    if (own !== undefined && own.layer !== old.layer) yield* checkService(old, own, seed)
  }
})
