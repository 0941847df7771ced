/**
 * A sole node in the working directory, whose background work prints its input and kills the process:
 * `CrashingWork.ts cron|outbox [--past]`. It runs on 0.7.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Cron, DateTime, Effect, Layer, Logger, Schema } from "effect"
import { Outbox, RaftConfig, Replicated, ReplicatedCron } from "effect-raft"
import { writeSync } from "node:fs"
import { moveClockToPast } from "./pastClock.ts"

const [kind, flag] = process.argv.slice(2)
if (flag === "--past") moveClockToPast()

const Mail = Schema.Struct({ to: Schema.String })

class Mails extends Replicated.Service<Mails>()("app/Mails", {
  state: Schema.Array(Mail),
  commands: { Sent: Replicated.command({ payload: Mail }) },
  queries: { Next: Replicated.query({ success: Schema.NullOr(Mail) }) }
}) {
  static readonly layer = Mails.toLayer([{ to: "Ada" }, { to: "Grace" }], {
    Sent: (mails, { to }) => [mails.filter((mail) => mail.to !== to), undefined],
    Next: (mails) => mails[0] ?? null
  })
}

const print = (line: string) => Effect.sync(() => writeSync(1, `${line}\n`))
const crash = (input: string) => Effect.andThen(print(input), Effect.sync(() => process.kill(process.pid, "SIGKILL")))

const lease = "5 seconds"

const cron = ReplicatedCron.make({
  name: "report",
  cron: Cron.parseUnsafe("* * * * * *"),
  catchUp: "all",
  lease,
  execute: (scheduled) => crash(`${DateTime.toEpochMillis(scheduled)}`)
})

const outbox = Outbox.make({
  name: "mails",
  lease,
  next: Replicated.watch(Mails, "Next"),
  execute: ({ to }) => crash(to),
  deadLetter: ({ to }) => print(`dead letter to ${to}`),
  done: (mail) => Mails.use((mails) => mails.Sent(mail))
})

const node = RaftNode.layer([Mails.layer], { directory: "data", listen: "unix:n1.sock" }).pipe(
  Layer.provide(RaftConfig.layer({ requestTimeout: 60_000 }))
)
const application = kind === "cron" ? Layer.provide(cron, node) : Layer.provide(outbox, node)

await Effect.runPromise(Effect.provideService(Layer.launch(application), Logger.LogToStderr, true))
