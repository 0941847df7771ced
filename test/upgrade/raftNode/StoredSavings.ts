/**
 * Three members of `Savings.ts` with `disk` in the working directory:
 * `StoredSavings.ts [past] [snapshot] [deposit] [killed]`. With `snapshot`, each member first takes a snapshot. That
 * snapshot ends after the last change, so only `last` in its header shows that the file is as new. With `deposit`, each
 * member then proposes a deposit. It runs on 0.12.0 and later.
 */
import { Context, Effect, Layer, Logger } from "effect"
import { Raft, RaftConfig } from "effect-raft"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"
import { type Account, ids, memberOf } from "./Savings.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

/** The program's output has one element for each member. */
export type Printed = ReadonlyArray<{
  readonly before: Account
  readonly after: Account
  readonly restores: number
  readonly resets: number
  readonly alarms: unknown
}>

/** The account, once its timer has made all payments. */
const settled = (raft: Raft.Raft["Service"]) =>
  Effect.repeat(Effect.delay(Effect.map(raft.read("account"), (account) => account as Account), 20), {
    until: ({ owed }) => owed.length === 0
  })

const start = Effect.fnUntraced(function*(id: string) {
  const { calls, layer } = memberOf(id, "disk")
  const config = RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 })
  const raft = Context.get(yield* Layer.build(Layer.provide(layer, config)), Raft.Raft)
  return { id, calls, raft, before: yield* settled(raft) }
})

const program = Effect.gen(function*() {
  const nodes = yield* Effect.forEach(ids, start, { concurrency: "unbounded" })
  if (flags.includes("snapshot")) yield* Effect.forEach(nodes, ({ raft }) => raft.snapshot)
  if (flags.includes("deposit")) {
    yield* Effect.forEach(nodes, ({ id, raft }) => Effect.andThen(raft.propose(`café-${id}`), settled(raft)))
  }
  const printed: Printed = yield* Effect.forEach(nodes, ({ before, calls, raft }) =>
    Effect.map(
      Effect.all([settled(raft), raft.status]),
      ([after, { alarms }]) => ({ before, after, restores: calls.restores, resets: calls.resets, alarms })
    ))
  yield* printResult(printed, flags.includes("killed"))
})

await program.pipe(Effect.scoped, Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
