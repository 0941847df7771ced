/**
 * A sole node in the working directory, with the mistaken `Ledger`:
 * `StoredLedger.ts [past] [level4|level5] [snapshot] [killed]`. It sends commands that the seal fails, and prints which
 * have succeeded, with the rows before and after that. With `snapshot`, it also writes `ledger.backup`. It runs on
 * 0.13.0 and later, but only 0.13.0 accepts `level4`.
 */
import { RaftNode } from "@effect-raft/node"
import { Backup } from "@effect-raft/storage"
import { Effect, Exit, Layer, Logger, Schedule } from "effect"
import { Raft, RaftConfig } from "effect-raft"
import { Ledger } from "./Ledger.ts"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

const requested = flags.includes("level4") ? 4 : flags.includes("level5") ? 5 : 0

/** The program's output. */
export interface Printed {
  readonly before: string
  readonly after: string
  /** Whether each command has succeeded: an invalid row, a valid row and an edit in place, twice. */
  readonly results: ReadonlyArray<boolean>
  readonly featureLevel: number | undefined
}

const program = Effect.gen(function*() {
  const [raft, ledger] = [yield* Raft.Raft, yield* Ledger]
  const round = Effect.forEach(
    [
      ledger.Set({ name: "cay", amount: -1 }),
      ledger.Set({ name: "cay", amount: 3 }),
      ledger.AddInPlace({ name: "ann", amount: 5 })
    ],
    (command: Effect.Effect<void, unknown>) => Effect.map(Effect.exit(command), Exit.isSuccess)
  )
  const before = yield* ledger.Show()
  if (before === "") {
    yield* Effect.all([ledger.Set({ name: "ann", amount: 10 }), ledger.Set({ name: "bob", amount: -50 })])
  }
  // The seal starts up to one election timeout after the level has risen.
  const probe = Effect.andThen(
    ledger.Set({ name: "cay", amount: 3 }),
    Effect.exit(ledger.Set({ name: "cay", amount: -1 }))
  )
  if (requested === 5) yield* Effect.repeat(probe, { while: Exit.isSuccess, schedule: Schedule.spaced(100) })
  const first = yield* round
  if (flags.includes("snapshot")) {
    yield* raft.snapshot
    yield* Backup.make({ directory: "data/raft", file: "ledger.backup" })
  }
  const results = [...first, ...yield* round]
  const { featureLevel } = yield* raft.status
  const printed: Printed = { before, after: yield* ledger.Show(), results, featureLevel }
  yield* printResult(printed, flags.includes("killed"))
})

const node = RaftNode.layer([Ledger.layer], { directory: "data", listen: "unix:n1.sock" }).pipe(
  Layer.provide(RaftConfig.layer({ entriesKept: 2, featureLevel: requested, requestTimeout: 60_000 }))
)

await program.pipe(Effect.provide(node), Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
