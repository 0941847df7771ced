/**
 * A sole node in the working directory, with an outbox:
 * `StoredOutbox.ts [past] [restore] [restored] [snapshot] [killed] [edited]`. It adds mails that are delivered, that
 * fail and that stay pending, and prints the outbox before and after that. With `snapshot`, it also writes
 * `outbox.backup`. With `restore`, it first replaces its data with that file, and later runs need `restored`. With
 * `edited`, a command stores another date, with the same source text. It runs on 0.13.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Backup, Restoration } from "@effect-raft/storage"
import { Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Outbox, Raft, RaftConfig, Replicated } from "effect-raft"
import { rmSync } from "node:fs"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

const cluster = flags.includes("restore") || flags.includes("restored") ? "restored" : "raft"
const postage = 1
const century = (flags.includes("edited") ? 36_525 : 36_500) * 86_400_000

const To = Schema.Literals(["valid", "unknown", "later", "unsent"])
const Mails = Outbox.schema(Schema.Struct({ to: To }), { success: Schema.String, error: Schema.String })
const Outcomes = Schema.Array(Schema.Struct({ id: Schema.Int, text: Schema.String }))

const Report = Schema.Struct({
  outcomes: Outcomes,
  deadLetters: Schema.Array(Schema.Int),
  pending: Schema.Int,
  lastId: Schema.Int
})

/** The program's output. */
export interface Printed {
  readonly before: typeof Report.Type
  readonly after: typeof Report.Type
  readonly alarms: ReadonlyArray<unknown> | undefined
}

class Post extends Replicated.Service<Post>()("app/Post", {
  state: Schema.Struct({ outcomes: Outcomes, mails: Mails }),
  commands: { Send: Replicated.command({ payload: { to: To }, success: Schema.Int }) },
  queries: { Report: Replicated.query({ success: Report }) }
}) {}

export const post = Post.toLayer(
  { outcomes: [], mails: Outbox.empty(Mails) },
  {
    Send: (state, { to }, _, now) => {
      const mails = Outbox.add(state.mails, { to }, { group: to, at: to === "later" ? now + century : now })
      return [{ ...state, mails }, postage]
    },
    Report: ({ mails, outcomes }) => ({
      outcomes: outcomes.toSorted((one, other) => one.id - other.id),
      deadLetters: Array.from(Outbox.deadLetters(mails), ({ id }) => id),
      pending: Outbox.counts(mails).pending,
      lastId: mails.lastId
    })
  },
  {
    onOutcome: {
      mails: (state, outcome) => {
        const text = outcome._tag === "Success" ? outcome.value : `failed: ${outcome.error}`
        return { ...state, outcomes: [...state.outcomes, { id: outcome.id, text }] }
      }
    }
  }
)

export const report = Post.use((client) => client.Report())

const send = (to: typeof To.Type) => Post.use((client) => client.Send({ to }))

const mailer = Outbox.layer({
  service: Post,
  queue: "mails",
  retry: Schedule.recurs(0),
  execute: ({ to }) => to === "unknown" ? Effect.fail("no mailbox") : Effect.succeed(`sent: ${to}`)
})

/** Adds one mail of each kind. The mailer runs the previous round's `unsent` mail, and stops before the new one. */
const round = Effect.gen(function*() {
  yield* Effect.forEach(["valid", "unknown", "later"] as const, send)
  const { outcomes } = yield* report
  const due = outcomes.length === 0 ? 2 : outcomes.length + 3
  yield* Effect.provide(
    Effect.repeat(report, { until: (now) => now.outcomes.length >= due, schedule: Schedule.spaced(20) }),
    mailer
  )
  yield* send("unsent")
})

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const before = yield* report
  yield* round
  if (flags.includes("snapshot")) {
    yield* raft.snapshot
    yield* Backup.make({ directory: "data/raft", file: "outbox.backup" })
  }
  yield* round
  const printed: Printed = { before, after: yield* report, alarms: (yield* raft.status).alarms }
  yield* printResult(printed, flags.includes("killed"))
})

const restoreBackup = Effect.scoped(Effect.gen(function*() {
  rmSync("data", { recursive: true })
  const backup = yield* Backup.open("outbox.backup")
  const target = { name: cluster, members: [{ id: "n1", address: "unix:n1.sock" }], restoration: 1 }
  yield* Restoration.inDirectory(backup, yield* Restoration.plan(backup.description, target, "n1"), "data/raft")
  rmSync("outbox.backup")
}))

if (import.meta.main) {
  if (flags.includes("restore")) await Effect.runPromise(restoreBackup)
  const node = RaftNode.layer([post], { cluster, directory: "data", listen: "unix:n1.sock" }).pipe(
    Layer.provide(RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 }))
  )
  await program.pipe(Effect.provide(node), Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}
