/** Runs three node processes and kills them in turn while clients transfer money. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Random, Schedule } from "effect"
import { SqlClient } from "effect/sql"
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import * as Seeds from "../../../packages/raft/test/Seeds.ts"
import { freePorts } from "../../../test/freePorts.ts"
import { programOf } from "../../../test/programs.ts"
import * as Accounts from "../src/Accounts.ts"
import * as RemoteSql from "../src/RemoteSql.ts"

const program = programOf("accounts")
const numbers = [1, 2, 3]
const accounts = 8
const deposit = 100
const token = "secret"

/** An HTTP response. `status` is undefined if none arrived. */
interface HttpResult {
  readonly status: number | undefined
  readonly body: unknown
}

class Cluster {
  readonly #ports: ReadonlyArray<number>
  readonly directory = mkdtempSync(join(tmpdir(), "accounts-"))
  readonly #processes = new Map<number, ChildProcess>()

  constructor(ports: ReadonlyArray<number>) {
    this.#ports = ports
  }

  get urls(): ReadonlyArray<string> {
    return numbers.map((number) => `http://127.0.0.1:${this.#ports[number + 2]}`)
  }

  start(number: number): void {
    const child = spawn(process.execPath, [program], {
      stdio: "ignore",
      env: {
        ...process.env,
        RAFT_id: `n${number}`,
        RAFT_members: numbers.map((each) => `n${each}=127.0.0.1:${this.#ports[each - 1]}`).join(),
        RAFT_TCP_listen: `127.0.0.1:${this.#ports[number - 1]}`,
        // Docker does not strip the quotes around values in an env file.
        DATA: `"${join(this.directory, `n${number}`)}"`,
        HOST: `"127.0.0.1"`,
        PORT: `"${this.#ports[number + 2]}"`,
        SQL_TOKEN: token
      }
    })
    this.#processes.set(number, child)
  }

  /** Stops a process and returns its exit code. */
  end(number: number, signal: NodeJS.Signals): Effect.Effect<number | null> {
    return Effect.callback((resume) => {
      const child = this.#processes.get(number)
      this.#processes.delete(number)
      if (child === undefined || child.exitCode !== null) return resume(Effect.succeed(child?.exitCode ?? null))
      child.once("exit", (code) => resume(Effect.succeed(code)))
      child.kill(signal)
    })
  }

  request(number: number, method: string, path: string, body?: unknown): Effect.Effect<HttpResult> {
    const url = `${this.urls[number - 1]}${path}`
    const headers = { "content-type": "application/json" }
    return Effect.promise(async (signal) => {
      try {
        const response = await fetch(url, {
          method,
          headers,
          signal,
          ...(body !== undefined && { body: JSON.stringify(body) })
        })
        return { status: response.status, body: await response.json().catch(() => undefined) }
      } catch {
        return { status: undefined, body: undefined }
      }
    })
  }

  untilReady(number: number): Effect.Effect<unknown> {
    const ready = this.request(number, "GET", "/ready")
    return Effect.repeat(ready, { schedule: Schedule.spaced(50), until: ({ status }) => status === 200 })
  }
}

const cluster = Effect.acquireRelease(
  Effect.map(freePorts(6), (ports) => new Cluster(ports)),
  (cluster) =>
    Effect.andThen(
      Effect.forEach(numbers, (number) => cluster.end(number, "SIGKILL")),
      Effect.sync(() => rmSync(cluster.directory, { recursive: true, force: true }))
    )
)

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
const bySql = (sql: SqlClient.SqlClient): Send => (id, transfer) =>
  Accounts.transfer(id, transfer).pipe(
    Effect.provideService(SqlClient.SqlClient, sql),
    Effect.match({
      onSuccess: (): Outcome => "moved",
      onFailure: (error): Outcome => {
        if (error._tag === "NotEnough") return "refused"
        assert.strictEqual(error._tag, "SqlError", String(error))
        const reason = error._tag === "SqlError" ? error.reason._tag : undefined
        assert.include(["ConnectionError", "LockTimeoutError", "SerializationError"], reason)
        return reason === "ConnectionError" ? "unknown" : undefined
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

it.live("applies each transfer exactly once, whichever node is killed", () =>
  Effect.gen(function*() {
    const nodes = yield* cluster
    for (const number of numbers) nodes.start(number)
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
        yield* transfers.awaitProgress
        yield* nodes.end(victim, "SIGKILL")
        yield* transfers.awaitProgress
        nodes.start(victim)
        yield* nodes.untilReady(victim)
      }
      isDone = true
    })
    const remoteClients = yield* Effect.replicateEffect(
      Effect.map(
        Layer.build(Layer.fresh(RemoteSql.layer(nodes.urls, token))),
        (services) => Context.get(services, SqlClient.SqlClient)
      ),
      2
    )
    const senders = [byHttp(nodes, 1), byHttp(nodes, 2), ...remoteClients.map(bySql)]
    const clients = senders.map((send, name) => client(send, name, transfers, () => isDone))
    yield* Effect.all([kills, ...clients], { concurrency: "unbounded", discard: true })

    // A successful read implies that the member has applied all earlier writes.
    for (const number of numbers) assert.strictEqual((yield* nodes.request(number, "GET", "/accounts/1")).status, 200)
    for (const number of numbers) assert.strictEqual(yield* nodes.end(number, "SIGTERM"), 0)
    const [first, ...others] = numbers.map((number) => inspect(nodes.directory, number))
    for (const other of others) assert.deepStrictEqual(other, first)
    assert.deepStrictEqual(first!.balances, first!.expected)
    const { unknown, moved } = transfers
    assert.deepStrictEqual(first!.ids.filter((id) => !unknown.has(id)), [...moved].sort())
    assert.isAbove(moved.size, 20)
  }), Seeds.amount(120_000, 1_800_000))
