/** Transactions that share one turn, on three members and a remote client, in virtual time. */
import { layerClient, Remote, service } from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { afterEach, expect, it, vi } from "@effect/vitest"
import { Context, Duration, Effect, Layer } from "effect"
import { type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import type { Scope } from "effect/Scope"
import { SqlClient } from "effect/sql"
import { HotStatements } from "../../../../../src/internal/member/transactions/hotStatements.ts"
import { OptimisticExecution } from "../../../../../src/internal/member/transactions/optimisticExecution.ts"
import { timedOut } from "../../../../../src/internal/statements/statementTimeout.ts"

type Sql = SqlClient.SqlClient

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
const node = (options: Raft.Options) =>
  Replicated.node([service({ file: ":memory:", allows: ["read", "change"] })], options)

const setUp = Effect.fnUntraced(function*(cluster: TestCluster.ScenarioCluster<Sql>) {
  const remote = (retries?: number) =>
    layerClient({ retries }).pipe(
      Layer.provide(Replicated.client([Remote], { members })),
      Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join }))),
      Layer.fresh,
      Layer.build,
      Effect.map(Context.get(SqlClient.SqlClient))
    )
  const sql = yield* cluster.leader.run(SqlClient.SqlClient.use(Effect.succeed))
  yield* sql`CREATE TABLE orders (id INTEGER PRIMARY KEY, tag UNIQUE)`
  yield* sql`CREATE TABLE items (id INTEGER PRIMARY KEY, name UNIQUE)`
  yield* sql.withTransaction(sql`SELECT 1`)
  yield* cluster.network.change({ delay: [2, 2] })
  vi.spyOn(HotStatements.prototype, "needsTurn").mockImplementation(({ sql }) => sql.startsWith("INSERT INTO orders"))
  return { remote, sql }
})

afterEach(() => void vi.restoreAllMocks())

const test = <E>(
  name: string,
  body: (setup: Effect.Success<ReturnType<typeof setUp>>) => Effect.Effect<void, E, Scope>
) => it.effect(name, () => TestCluster.scenario(node, (cluster) => Effect.scoped(Effect.flatMap(setUp(cluster), body))))

let tags = 0

type Rest = (attempt: number) => Effect.Effect<unknown, unknown>

/** Starts one transaction for each of `rests`, which follows its insert. A `timeout` interrupts the transaction. */
const place = (sql: Sql, rests: ReadonlyArray<Rest>, timeouts: Record<number, number> = {}) =>
  Effect.map(
    Effect.forEach(rests, (rest, at) => {
      let attempts = 0
      const body = Effect.gen(function*() {
        // They arrive in order, while the turn is being logged.
        if (attempts++ === 0) yield* Effect.sleep(at)
        const [row] = yield* sql<{ id: number }>`INSERT INTO orders (tag) VALUES (${tags++}) RETURNING id`
        yield* rest(attempts)
        return row?.id
      })
      return sql.withTransaction(body).pipe(
        Effect.catch((error) => Effect.succeed(typeof error === "string" ? error : String(error))),
        Effect.timeoutOrElse({ duration: timeouts[at] ?? Infinity, orElse: () => Effect.succeed("interrupted") }),
        Effect.timed,
        Effect.map(([time, result]) => ({ attempts, millis: Duration.toMillis(time), result }))
      )
    }, { concurrency: "unbounded" }),
    (all) => ({
      attempts: all.map(({ attempts }) => attempts),
      millis: all.map(({ millis }) => millis),
      results: all.map(({ result }) => result)
    })
  )

const pause = (millis: number): Rest => () => Effect.sleep(millis)

/** Makes the statement with the parameter "slow" run, and then end with `after`. */
const afterSlow = (after: ReturnType<OptimisticExecution["execute"]>) => {
  const { execute } = OptimisticExecution.prototype
  vi.spyOn(OptimisticExecution.prototype, "execute").mockImplementation(
    function(this: OptimisticExecution, transaction, request) {
      const executed = execute.call(this, transaction, request)
      return request.params.includes("slow") ? Effect.andThen(executed, after) : executed
    }
  )
}

test(
  "pauses overlap, and the commits follow their keys, whichever body ends last",
  Effect.fnUntraced(function*({ sql }) {
    const { attempts, millis, results } = yield* place(sql, [20, 18, 19, 17].map(pause))
    expect([results, attempts]).toEqual([[1, 2, 3, 4], [1, 1, 1, 1]])
    expect(Math.max(...millis)).toBeLessThan(40)
  })
)

test(
  "a body that fails runs once, and the later ones fill its key",
  Effect.fnUntraced(function*({ sql }) {
    const { attempts, results } = yield* place(sql, [pause(5), () => Effect.fail("declined"), pause(5)])
    expect([results, attempts]).toEqual([[1, "declined", 2], [1, 1, 2]])
  })
)

test(
  "a query sees no part of another transaction, and its insert then starts no wave",
  Effect.fnUntraced(function*({ sql }) {
    const seen: Array<unknown> = []
    const write = () => Effect.delay(sql`INSERT INTO items DEFAULT VALUES`, 5)
    const read = () =>
      Effect.map(sql`SELECT count(*) - (SELECT count(*) FROM items) AS open FROM orders`, (rows) => seen.push(...rows))
    const both = () => Effect.andThen(read(), write())
    expect((yield* place(sql, [write, both, write])).attempts).toEqual([1, 1, 2])
    expect((yield* place(sql, [both, both, both])).attempts).toEqual([1, 1, 1])
    expect(seen).toEqual(Array.from({ length: 4 }, () => ({ open: 1 })))
  })
)

test(
  "further keys out of order make an insert unfit",
  Effect.fnUntraced(function*({ sql }) {
    const rests = [6, 4, 2].map((millis) => () =>
      Effect.delay(sql`INSERT INTO items DEFAULT VALUES RETURNING id`, millis)
    )
    expect((yield* place(sql, rests)).attempts).toEqual([2, 2, 2])
    expect((yield* place(sql, rests)).attempts).toEqual([1, 1, 1])
  })
)

test(
  "a slow body does not delay the earlier commits, and a stalled one delays the later ones by the turn's limit",
  Effect.fnUntraced(function*({ sql }) {
    const late = () => Effect.delay(sql`INSERT INTO items DEFAULT VALUES`, 80)
    const slow = yield* place(sql, [pause(1), late, pause(1)])
    expect([slow.results, slow.attempts]).toEqual([[1, 2, 3], [1, 1, 1]])
    expect(slow.millis[0]).toBeLessThan(45)
    const stalled = yield* place(sql, [(attempt) => Effect.sleep(attempt === 1 ? 2000 : 0), pause(1)])
    expect(stalled.results).toEqual([5, 4])
    expect(stalled.millis[1]).toBeLessThan(200)
  })
)

test(
  "a failed wave does not use up a retry",
  Effect.fnUntraced(function*({ remote, sql }) {
    const on = yield* remote(1)
    yield* on.withTransaction(on`SELECT 1`)
    const outside = Effect.setContext(sql`INSERT INTO orders DEFAULT VALUES`, yield* Effect.context<never>())
    const fails = () => Effect.delay(Effect.fail("declined"), 5)
    const { attempts, results } = yield* place(on, [fails, (attempt) => attempt === 2 ? outside : Effect.void])
    expect([results, attempts]).toEqual([["declined", 2], [1, 3]])
  })
)

test(
  "a statement that times out or is interrupted does not affect the earlier transactions",
  Effect.fnUntraced(function*({ sql }) {
    const slow = () => sql`INSERT INTO items (name) VALUES (${"slow"})`
    const keys: Array<unknown> = []
    const first = () =>
      Effect.map(Effect.delay(sql`INSERT INTO items DEFAULT VALUES RETURNING id`, 15), (rows) => keys.push(...rows))
    afterSlow(Effect.succeed({ rejection: timedOut(1) }))
    const timeout = yield* place(sql, [first, slow, pause(1)])
    expect([timeout.results, timeout.attempts]).toEqual([[1, expect.stringContaining("cancelled"), 2], [1, 1, 2]])
    vi.mocked(OptimisticExecution.prototype.execute).mockRestore()
    afterSlow(Effect.never)
    const interruption = yield* place(sql, [first, slow], { 1: 16 })
    expect([interruption.results, interruption.attempts]).toEqual([[3, "interrupted"], [1, 1]])
    expect(keys).toEqual([{ id: 1 }, { id: 2 }])
  })
)

test(
  "a constraint error goes to the transaction that is later in the serial order",
  Effect.fnUntraced(function*({ sql }) {
    const claim = (millis: number) => () =>
      Effect.mapError(Effect.delay(sql`INSERT INTO items (name) VALUES ('one')`, millis), ({ reason }) => reason._tag)
    expect((yield* place(sql, [claim(5), claim(1)])).results).toEqual([1, "UniqueViolation"])
  })
)

test(
  "a transaction that commits has seen the `changes` of the serial order",
  Effect.fnUntraced(function*({ sql }) {
    yield* sql`INSERT INTO items (name) VALUES ('free')`
    const seen: Array<unknown> = []
    const claim = (at: number, millis: number) => () =>
      Effect.map(Effect.delay(sql`DELETE FROM items WHERE name = 'free'`.raw, millis), (raw) => seen[at] = raw)
    const { results } = yield* place(sql, [claim(0, 5), claim(1, 1)])
    expect(seen).toMatchObject(results.map((id) => ({ changes: id === 1 ? 1 : 0 })))
  })
)

test(
  "a write from outside that breaks a wave keeps its insert hot",
  Effect.fnUntraced(function*({ sql }) {
    const heat = vi.spyOn(HotStatements.prototype, "heat")
    const late = () => Effect.delay(sql`INSERT INTO items DEFAULT VALUES`, 20)
    yield* Effect.forkChild(Effect.delay(sql`INSERT INTO orders DEFAULT VALUES`, 8))
    const { attempts, results } = yield* place(sql, [late, pause(22)])
    expect([results.toSorted(), attempts]).toEqual([[2, 3], [2, 2]])
    expect(heat).toHaveBeenCalledOnce()
  })
)
