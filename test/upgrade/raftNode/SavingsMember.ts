/**
 * Serves a member of `Savings.ts` over HTTP until SIGTERM: `SavingsMember.ts ID STORE PORT`. It runs on 0.11.0 and
 * later.
 */
import { Effect, Exit, Layer, Logger } from "effect"
import { Raft, RaftConfig } from "effect-raft"
import { createServer } from "node:http"
import { type Account, type Calls, memberOf, type Store } from "./Savings.ts"

/** The response to `/report`. */
export interface Report {
  readonly account: Account
  readonly calls: Calls
  readonly alarms: ReadonlyArray<Raft.Alarm>
}

const [id = "", store, port] = process.argv.slice(2)
const { calls, layer } = memberOf(id, store as Store)

const respond = Effect.fnUntraced(function*(raft: Raft.Raft["Service"], path: string) {
  if (path === "/snapshot") return yield* raft.snapshot
  if (path !== "/report") return yield* Effect.as(raft.propose(path.slice("/deposit/".length)), "done")
  const account = (yield* raft.read("account")) as Account
  const { alarms = [] } = yield* raft.status
  return { account, calls, alarms } satisfies Report
})

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const server = createServer(async ({ url = "" }, response) => {
    const exit = await Effect.runPromiseExit(respond(raft, url))
    if (Exit.isSuccess(exit)) response.end(JSON.stringify(exit.value))
    else response.writeHead(503).end(String(exit.cause))
  }).listen(Number(port), "127.0.0.1")
  yield* Effect.ensuring(raft.stopped, Effect.sync(() => server.close().closeAllConnections()))
})

const config = RaftConfig.layer({ electionTimeout: 1000, maxDiskStall: 60_000, snapshotEntries: 150, entriesKept: 20 })
const settings = Layer.merge(config, Layer.succeed(Logger.LogToStderr, true))
const fiber = Effect.runFork(Effect.tapCause(Effect.provide(program, Layer.provide(layer, settings)), Effect.logError))
process.once("SIGTERM", () => fiber.interruptUnsafe())
