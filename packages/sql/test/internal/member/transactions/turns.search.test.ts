/** Contended transactions on three members and a remote client, in virtual time. */
import { layerClient, Remote, service, withConsistency } from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { afterEach, expect, it, vi } from "@effect/vitest"
import { Context, Duration, Effect, Latch, Layer } from "effect"
import { type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { Reactivity } from "effect/reactivity"
import type { Scope } from "effect/Scope"
import { SqlClient } from "effect/sql"
import * as Client from "../../../../src/internal/client/connection/sqlClient.ts"
import * as RemoteBackend from "../../../../src/internal/client/remote/remoteBackend.ts"
import * as Route from "../../../../src/internal/member/remote/route.ts"
import * as Server from "../../../../src/internal/member/remote/server.ts"
import { HotStatements } from "../../../../src/internal/member/transactions/hotStatements.ts"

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
  const current = SqlClient.SqlClient.use(Effect.succeed)
  const sql = yield* cluster.leader.run(current)
  yield* sql`CREATE TABLE orders (id INTEGER PRIMARY KEY, tag, parent REFERENCES orders DEFERRABLE INITIALLY DEFERRED)`
  yield* sql`CREATE TABLE other (n)`
  yield* cluster.network.change({ delay: [2, 2] })
  const all = yield* Effect.forEach(members, ({ id }) => cluster.node(id).run(current))
  return { all, cluster, remote, sql }
})

const test = <E>(
  name: string,
  body: (setup: Effect.Success<ReturnType<typeof setUp>>) => Effect.Effect<void, E, Scope>
) => it.effect(name, () => TestCluster.scenario(node, (cluster) => Effect.scoped(Effect.flatMap(setUp(cluster), body))))

const forceTurns = () => vi.spyOn(HotStatements.prototype, "needsTurn").mockReturnValue(true)
afterEach(() => void vi.restoreAllMocks())

const millisOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))
const together = <A, E>(effects: ReadonlyArray<Effect.Effect<A, E>>) =>
  Effect.all(effects, { concurrency: "unbounded" })
const once = <A, E>(sql: Sql, body: Effect.Effect<A, E>) =>
  Effect.provideService(Client.withPurpose("interactive", body), SqlClient.SqlClient, sql)
const order = (sql: Sql) => sql<{ id: number }>`INSERT INTO orders (tag) VALUES ('good') RETURNING id`

test(
  "contended inserts rarely run twice, get gapless keys in commit order, and stall no other table",
  Effect.fnUntraced(function*({ all, remote, sql }) {
    let [attempts, slowest, gaps] = [0, 0, 0]
    yield* Effect.forkChild(Effect.forever(Effect.gen(function*() {
      gaps += (yield* sql`SELECT count(*) FROM orders HAVING count(*) <> max(id)`).length
      const time = yield* millisOf(sql`INSERT INTO other VALUES (0)`)
      slowest = Math.max(slowest, time)
    })))
    const caller = (on: Sql) =>
      Effect.replicateEffect(on.withTransaction(Effect.map(order(on), ([row]) => (attempts++, row?.id ?? 0))), 12)
    const ids = yield* together([...all, ...all, ...all, yield* remote()].map(caller))
    expect(ids.flat().toSorted((a, b) => a - b)).toEqual(Array.from({ length: 120 }, (_, at) => at + 1))
    expect(attempts).toBeLessThan(180)
    expect(slowest).toBeLessThan(60)
    expect(gaps).toBe(0)
  })
)

test(
  "the first burst of contended inserts takes turns after one round of conflicts",
  Effect.fnUntraced(function*({ all }) {
    let attempts = 0
    const place = (on: Sql) => on.withTransaction(Effect.map(order(on), () => attempts++))
    yield* Effect.forEach(all, place)
    attempts = 0
    const burst = all.flatMap((on) => Effect.replicate(place(on), 30))
    yield* together(burst)
    // The first loser on each member may retry before the others have lost.
    expect(attempts).toBeLessThanOrEqual(2 * burst.length + all.length)
  })
)

test(
  "only an attempt that is retried sees a transaction that fails to commit",
  Effect.fnUntraced(function*({ remote, sql }) {
    forceTurns()
    const dirty: Array<boolean> = []
    for (const on of [sql, yield* remote(), yield* remote(0)]) {
      const seen = { attempt: new Set<number>(), outside: new Set<number>() }
      const count = Effect.map(on`SELECT 1 FROM orders WHERE tag = 'bad'`, ({ length }) => length)
      const attempt = Effect.tap(count, (n) => Effect.sync(() => seen.attempt.add(n)))
      const show = (n: unknown) => Effect.sync(() => void seen.outside.add(Number(n)))
      const stale = withConsistency({ consistency: "stale" })
      const readers: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
        Effect.flatMap(on.withTransaction(attempt), show),
        Effect.flatMap(stale(on.withTransaction(attempt)), show),
        Effect.catch(stale(on.withTransaction(Effect.flatMap(attempt, Effect.fail))), show),
        on.withTransaction(
          Effect.flatMap(Effect.tap(attempt, on`INSERT INTO other VALUES (0)`), (n) => on.afterCommit(show(n)))
        ),
        once(on, Effect.andThen(Effect.flatMap(count, show), order(on)))
      ]
      const bad = Effect.andThen(on`INSERT INTO orders (tag, parent) VALUES ('bad', -1)`, Effect.sleep(5))
      for (const reader of readers) {
        const failing = reader === readers.at(-1) ? once(on, bad) : on.withTransaction(bad)
        yield* together([Effect.flip(failing), Effect.delay(reader, 2)])
      }
      expect([...seen.outside]).toEqual([0])
      dirty.push(seen.attempt.has(1))
    }
    expect(dirty).toEqual([true, true, false])
  })
)

test(
  "transactions without retries share commits, and survive an interrupted predecessor",
  Effect.fnUntraced(function*({ sql }) {
    const insert = once(sql, sql`INSERT INTO other VALUES (0)`)
    const alone = yield* millisOf(insert)
    expect(yield* millisOf(together(Array.from({ length: 20 }, () => insert)))).toBeLessThan(3 * alone)
    for (let at = 1; at < alone + 6; at += 2) {
      const slow = once(sql, Effect.andThen(order(sql), Effect.sleep(10)))
      yield* together<unknown, unknown>([Effect.timeoutOption(once(sql, order(sql)), at), slow])
    }
  })
)

test(
  "holders that wait for other hot transactions lose their turn together",
  Effect.fnUntraced(function*({ sql }) {
    forceTurns()
    const inner = Effect.setContext(sql.withTransaction(order(sql)), yield* Effect.context<never>())
    const outer = sql.withTransaction(Effect.andThen(sql`INSERT INTO other VALUES (0)`, inner))
    expect(yield* millisOf(together([outer, outer, outer, outer]))).toBeLessThan(250)
  })
)

test(
  "a partitioned holder delays hot statements by its short lease, and no other write",
  Effect.fnUntraced(function*({ all, cluster, sql }) {
    forceTurns()
    const [follower, holds] = [cluster.node(all[0] === sql ? "n2" : "n1"), Latch.makeUnsafe()]
    yield* Effect.forkChild(
      follower.run(
        SqlClient.SqlClient.use((on) => on.withTransaction(Effect.all([order(on), holds.open, Effect.never])))
      )
    )
    yield* Effect.andThen(holds.await, follower.isolate)
    expect(yield* millisOf(order(sql))).toBeLessThan(20)
    expect(yield* millisOf(sql.withTransaction(order(sql)))).toBeCloseTo(500, -2)
  })
)

test(
  "a remote transaction without retries keeps its turn when it moves between members",
  Effect.fnUntraced(function*({ all, sql }) {
    const servers = yield* Effect.forEach(all.flatMap((each) => Route.members.get(each) ?? []), Server.make)
    let count = 0
    const backend = yield* RemoteBackend.make({
      send: (head, steps) =>
        Effect.suspend(() =>
          Effect.map(servers[count++ % 3]!.handle(head, steps, true), (reply) => ({ ...reply, member: "proxy" }))
        )
    })
    const on = yield* Effect.provide(Client.make(backend, {}), Reactivity.layer)
    yield* Effect.forkChild(Effect.forever(order(sql)))
    const moving = Effect.replicateEffect(once(on, Effect.andThen(order(on), order(on))), 2)
    expect(yield* millisOf(Effect.andThen(together([moving, moving, moving, moving]), order(sql)))).toBeLessThan(1000)
  })
)

/** Sells one of 20 tickets. Once they are sold out, the transaction only reads. */
const sell = (sql: Sql) =>
  sql.withTransaction(
    Effect.flatMap(sql`SELECT id FROM orders`, ({ length }) => length < 20 ? Effect.asVoid(order(sql)) : Effect.void)
  )

test(
  "transactions that only read a hot statement are validated together, and cool it down",
  Effect.fnUntraced(function*({ all }) {
    const round = millisOf(together(Array.from({ length: 7 }, () => all.map(sell)).flat()))
    const times = yield* Effect.replicateEffect(round, 12)
    expect(times[1]).toBeLessThan(60)
    expect(times.at(-1)).toBeLessThan(15)
  })
)

test(
  "a member that cannot reserve stops taking turns, and serves stale transactions again",
  Effect.fnUntraced(function*({ cluster, sql }) {
    yield* together(Array.from({ length: 20 }, () => sell(sql)))
    yield* cluster.leader.isolate
    const stale = withConsistency({ consistency: "stale" })(sell(sql))
    expect(yield* Effect.andThen(stale, millisOf(stale))).toBe(0)
  })
)
