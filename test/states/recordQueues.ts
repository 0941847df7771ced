/**
 * Prints a history of a queue's commands and rows for `queues.compat.test.ts`. A release that adds an operation records
 * another file. The file of a published release never changes.
 *
 * Usage: node test/states/recordQueues.ts > test/states/queues/VERSION.jsonl
 */
import { Effect, Schema } from "effect"
import { SeededRandom } from "../fixtures/SeededRandom.ts"
import { type Line, start } from "./Queues.ts"

const Run = Schema.Struct({ id: Schema.Int, round: Schema.Int })
const Reply = Schema.Struct({ runs: Schema.Array(Run) })

const random = new SeededRandom(1)
const below = (bound: number) => random.between(0, bound)
const print = (line: Line | ReadonlyArray<string>) => process.stdout.write(`${JSON.stringify(line)}\n`)

let [now, token, added] = [1000, 1, 0]
let runs: ReadonlyArray<typeof Run.Type> = []
let failed: Array<number> = []

const reportOf = (run: typeof Run.Type) => {
  const kind = below(6)
  if (kind < 2) return { _tag: "Success", ...run, value: kind }
  if (kind < 4) return { _tag: "Failure", ...run, cause: "down", delay: 40 }
  failed = [...failed.slice(-3), run.id]
  return kind === 4
    ? { _tag: "Failure", ...run, error: "declared", cause: "gone", delay: null }
    : { _tag: "Rejected", ...run, cause: "invalid" }
}

/** A new holder of the lock has no reports. */
const exchange = (isTakeover = below(3) === 0) => ["jobs.exchange1", {
  token: isTakeover ? ++token : token - Number(below(12) === 0),
  from: below(4) === 0 ? runs[1] ?? { id: 0, round: 0 } : { id: 0, round: 0 },
  limit: 1 + below(4),
  reports: runs.filter(() => !isTakeover && below(4) > 0).map(reportOf),
  concurrency: 3,
  isLast: below(12) === 0,
  suspects: { crashes: 2, turn: 50 }
}]

const commandAt = (step: number) => {
  if (step % 30 === 0) return ["Read", {}]
  if (step === 265) return ["Reset", {}]
  const [kind, group] = [below(20), ["a", "b", "c", null][below(4)]]
  if (kind < 6) return ["Add", { item: `item ${++added}`, group, at: below(5) === 0 ? now + 60 : 0 }]
  if (kind < 14) return exchange()
  if (kind === 14) {
    return below(2) === 0 ? ["CancelGroup", { group: group ?? "d" }] : ["Cancel", { id: runs[0]?.id ?? 1 }]
  }
  const name = ["Retry", "jobs.retry1", "jobs.retry1", "jobs.delete1", "Cancel"][kind - 15]
  return [name, { id: failed[below(failed.length)] ?? 1 }]
}

await Effect.runPromise(Effect.gen(function*() {
  // The IDs have a floor, as after a restore from backup.
  const capabilities = [...(yield* start()).capabilities, "effect-raft/ids 1/0 500"]
  const { apply, snapshot } = yield* start(capabilities)
  print(capabilities)
  for (let step = 1; step <= 300; step++) {
    const command = commandAt(step)
    const reply = yield* apply(command, now += below(20))
    print({ now, command, reply })
    if (Schema.is(Reply)(reply)) runs = reply.runs.map(({ id, round }) => ({ id, round }))
    if (step === 140) print({ snapshot: yield* snapshot })
  }
}))
