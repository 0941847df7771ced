/**
 * A sole node in the working directory, with leases: `StoredLeases.ts [past] [restore] [restored] [snapshot] [killed]`.
 * In each of two rounds, it grants a lease that stays, one that it revokes and one that expires. It prints the leases
 * before and after that. With `snapshot`, it writes `leases.backup` between the rounds. With `restore`, it first
 * replaces its data with that file, and later runs need `restored`. It runs on 0.14.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Backup, Restoration } from "@effect-raft/storage"
import { Effect, Layer, Logger, Option, Schedule, Schema } from "effect"
import { Leases, Raft, RaftConfig, Replicated } from "effect-raft"
import { rmSync } from "node:fs"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

const cluster = flags.includes("restore") || flags.includes("restored") ? "restored" : "raft"

const List = Schema.Array(Leases.Lease)
const Report = Schema.Struct({ granted: List, current: List, expired: List })

/** The program's output. */
export interface Printed {
  readonly before: typeof Report.Type
  readonly after: typeof Report.Type
  readonly alarms: ReadonlyArray<unknown> | undefined
}

class Fleet extends Replicated.Service<Fleet>()("app/Fleet", {
  state: Schema.Struct({ alive: Leases.schema(), granted: List, expired: List }),
  commands: {
    Join: Replicated.command({ payload: { name: Schema.String, millis: Schema.Int }, success: Leases.Lease }),
    Leave: Replicated.command({ payload: { key: Schema.String } })
  },
  queries: { Report: Replicated.query({ success: Report }) }
}) {}

const fleet = Fleet.toLayer(
  { alive: Leases.empty, granted: [], expired: [] },
  {
    Join: (state, { millis, name }) => {
      const [alive, lease] = Leases.grant(state.alive, `${name} ${state.granted.length}`, millis)
      return [{ ...state, alive, granted: [...state.granted, lease] }, lease]
    },
    Leave: (state, { key }) => [{ ...state, alive: Leases.revoke(state.alive, key) }, undefined],
    Report: ({ alive, expired, granted }) => ({
      granted,
      current: granted.flatMap(({ key }) => Option.toArray(Leases.get(alive, key))),
      expired
    })
  },
  { onOutcome: { alive: (state, lease) => ({ ...state, expired: [...state.expired, lease] }) } }
)

const round = Effect.gen(function*() {
  const client = yield* Fleet
  yield* client.Join({ name: "kept", millis: 300_000 })
  yield* client.Leave({ key: (yield* client.Join({ name: "revoked", millis: 300_000 })).key })
  const { key } = yield* client.Join({ name: "expired", millis: 1000 })
  yield* Effect.repeat(client.Report(), {
    until: ({ expired }) => expired.at(-1)?.key === key,
    schedule: Schedule.spaced(50)
  })
})

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const client = yield* Fleet
  const before = yield* client.Report()
  yield* round
  if (flags.includes("snapshot")) {
    yield* raft.snapshot
    yield* Backup.make({ directory: "data/raft", file: "leases.backup" })
  }
  yield* round
  const printed: Printed = { before, after: yield* client.Report(), alarms: (yield* raft.status).alarms }
  yield* printResult(printed, flags.includes("killed"))
})

const restoreBackup = Effect.scoped(Effect.gen(function*() {
  rmSync("data", { recursive: true })
  const backup = yield* Backup.open("leases.backup")
  const target = { name: cluster, members: [{ id: "n1", address: "unix:n1.sock" }], restoration: 1 }
  yield* Restoration.inDirectory(backup, yield* Restoration.plan(backup.description, target, "n1"), "data/raft")
  rmSync("leases.backup")
}))

if (import.meta.main) {
  if (flags.includes("restore")) await Effect.runPromise(restoreBackup)
  const node = RaftNode.layer([fleet], { cluster, directory: "data", listen: "unix:n1.sock" }).pipe(
    Layer.provide(RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 }))
  )
  await program.pipe(Effect.provide(node), Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}
