/** Runs three node processes and kills them in turn while clients transfer money. */
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, it } from "@effect/vitest"
import { type Context, Effect, Latch, Layer, Random } from "effect"
import { SqlError } from "effect/sql"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { eventually } from "../../../test/fixtures/eventually.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import * as Accounts from "../src/Accounts.ts"
import * as RemoteSql from "../src/RemoteSql.ts"
import { type Cluster, cluster, numbers, token } from "./Cluster.ts"

const accounts = 8
const deposit = 100

const randomUpTo = (limit: number): Effect.Effect<number> => Random.nextIntBetween(1, limit)

/** The transfers that were applied, and those with an unknown outcome. */
class Transfers {
  readonly moved = new Set<string>()
  readonly unknown = new Set<string>()
  /** Released after each applied transfer. */
  readonly progress = Latch.makeUnsafe()

  /** Waits until ten more transfers have been applied. */
  get awaitProgress(): Effect.Effect<unknown> {
    const enough = this.moved.size + 10
    return Effect.repeat(this.progress.await, { until: () => this.moved.size >= enough })
  }
}

/** The outcome of a transfer as a client observes it. Undefined: it did not happen. */
type Outcome = "moved" | "refused" | "unknown" | undefined

type Send = (id: string, transfer: Accounts.Transfer) => Effect.Effect<Outcome>

/** Sends transfers over HTTP, failing over to the next member after an error. */
const byHttp = (cluster: Cluster, first: number): Send => {
  let member = first
  return Effect.fnUntraced(function*(id, transfer) {
    const { status } = yield* cluster.request(member, "PUT", `/transfers/${id}`, transfer)
    if (status === 200) return "moved"
    if (status === 409) return "refused"
    assert.include([undefined, 500, 503, 504], status)
    member = member % 3 + 1
    return status === 503 ? undefined : "unknown"
  })
}

/** Runs the transactions in this process, as a remote SQL client. */
const bySql =
  (services: Context.Context<Effect.Services<ReturnType<typeof Accounts.transfer>>>): Send => (id, transfer) =>
    Accounts.transfer(id, transfer).pipe(
      Effect.provideContext(services),
      Effect.match({
        onSuccess: (): Outcome => "moved",
        onFailure: (error): Outcome => {
          if (error._tag === "NotEnough") return "refused"
          const cause = error._tag === "PersistedQueueError" ? error.cause : error
          const reason = SqlError.isSqlError(cause) ? cause.reason._tag : String(cause)
          assert.include(["ConnectionError", "LockTimeoutError", "SerializationError"], reason)
          return Sql.mayHaveHappened(error) ? "unknown" : undefined
        }
      })
    )

/** Sends transfers until `isDone`. Retries each transfer until it is applied or rejected. */
const client = Effect.fnUntraced(function*(send: Send, name: number, transfers: Transfers, isDone: () => boolean) {
  for (let count = 0; !isDone(); count++) {
    const id = `${name}-${count}`
    const transfer = yield* Effect.all({ from: randomUpTo(accounts), to: randomUpTo(accounts), amount: randomUpTo(30) })
    let outcome = yield* send(id, transfer)
    // A rejected retry may have overtaken an earlier attempt whose member died.
    let isUnknown = false
    while (outcome !== "moved" && outcome !== "refused") {
      isUnknown ||= outcome === "unknown"
      yield* Effect.sleep(50)
      outcome = yield* send(id, transfer)
    }
    if (outcome === "moved") {
      transfers.moved.add(id)
      yield* transfers.progress.release
    } else if (isUnknown) transfers.unknown.add(id)
  }
})

/** Reads a member's database after its process has exited. */
const inspect = (directory: string, number: number) => {
  const database = new DatabaseSync(join(directory, `n${number}/app.db`), { readOnly: true })
  const rows = (sql: string) => database.prepare(sql).all()
  const balances = rows("SELECT balance FROM accounts ORDER BY id").map(({ balance }) => balance)
  const expected = rows(`SELECT ${deposit}
      + (SELECT total(amount) FROM transfers WHERE receiver = a.id)
      - (SELECT total(amount) FROM transfers WHERE sender = a.id) AS balance
    FROM accounts AS a ORDER BY id`).map(({ balance }) => balance)
  const ids = rows("SELECT id FROM transfers ORDER BY id").map(({ id }) => String(id))
  database.close()
  return { balances, expected, ids }
}

it.live(
  "applies each transfer exactly once and sends its receipt, whichever node is killed",
  () =>
    Effect.gen(function*() {
      const nodes = yield* cluster
      for (const number of numbers) yield* nodes.start(number)
      yield* Effect.forEach(numbers, (number) => nodes.untilReady(number))
      for (let id = 1; id <= accounts; id++) {
        const opened = yield* nodes.request(yield* randomUpTo(3), "POST", "/accounts", {
          owner: `owner ${id}`,
          balance: deposit
        })
        assert.deepStrictEqual(opened.body, { id, owner: `owner ${id}`, balance: deposit })
      }
      const missing = yield* nodes.request(1, "GET", "/accounts/99")
      assert.strictEqual(missing.status, 404)

      const transfers = new Transfers()
      let isDone = false
      const kills = Effect.gen(function*() {
        // One of the first three victims is the leader.
        for (let kill = 0; kill < Seeds.amount(3, 10); kill++) {
          const victim = numbers[kill % 3]!
          yield* nodes.whileRunning(transfers.awaitProgress)
          yield* nodes.end(victim, "SIGKILL")
          yield* nodes.whileRunning(transfers.awaitProgress)
          yield* nodes.start(victim)
          yield* nodes.untilReady(victim)
        }
        isDone = true
      })
      const remoteClients = yield* Effect.replicateEffect(
        Layer.build(Layer.fresh(Layer.provideMerge(SqlQueue.layer(), RemoteSql.layer(nodes.urls, token)))),
        2
      )
      const senders = [byHttp(nodes, 1), byHttp(nodes, 2), ...remoteClients.map(bySql)]
      const clients = senders.map((send, name) => client(send, name, transfers, () => isDone))
      yield* Effect.all([kills, ...clients], { concurrency: "unbounded", discard: true })

      const hasAllReceipts = () => {
        const { receipts } = nodes
        return [...transfers.moved].every((id) => receipts.has(id))
      }
      yield* nodes.whileRunning(eventually("each transfer has a receipt", hasAllReceipts, { every: 50 }))
      // A successful read implies that the member has applied all earlier writes.
      for (const number of numbers) assert.strictEqual((yield* nodes.request(number, "GET", "/accounts/1")).status, 200)
      for (const number of numbers) assert.strictEqual(yield* nodes.end(number, "SIGTERM"), 0)
      const [first, ...others] = numbers.map((number) => inspect(nodes.directory, number))
      for (const other of others) assert.deepStrictEqual(other, first)
      assert.deepStrictEqual(first!.balances, first!.expected)
      const { unknown, moved } = transfers
      assert.deepStrictEqual(first!.ids.filter((id) => !unknown.has(id)), [...moved].sort())
      assert.includeMembers(first!.ids, [...nodes.receipts], "only applied transfers have a receipt")
      assert.isAbove(moved.size, 20)
    })
)
