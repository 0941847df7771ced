/** Kills members and callers in the middle of waves, in virtual time. `orderHistory.ts` judges the results. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Fiber, Layer, Random, Schema, Scope } from "effect"
import { type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient, type SqlError } from "effect/sql"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import * as History from "./orderHistory.ts"

type Cluster = TestCluster.ScenarioCluster<SqlClient.SqlClient>

const ids = ["n1", "n2", "n3"]
const callersPerHost = 5
const config = { electionTimeout: 200, heartbeatInterval: 50 }

const node = (options: Raft.Options) =>
  Replicated.node([Sql.service({ file: ":memory:", allows: ["read", "change"] })], options)

const chance = (share: number) => Effect.map(Random.next, (drawn) => drawn < share)
const changesOf = Schema.decodeUnknownSync(Schema.Struct({ changes: Schema.Number }))
const isViolation = ({ reason }: SqlError.SqlError) => ["ConstraintError", "UniqueViolation"].includes(reason._tag)

/** A member, or a process with a remote client. */
interface Host {
  readonly name: string
  readonly run: <A, E>(effect: Effect.Effect<A, E, SqlClient.SqlClient>) => Effect.Effect<A, E>
}

/** An attempt that has its key, and whose body is still running. */
interface Seat {
  readonly host: Host
  readonly caller: Fiber.Fiber<unknown, unknown>
}

/** The callers, and what they have seen. */
class Shop {
  readonly calls: Array<History.Call> = []
  /** The attempts that got the key after that of a running body. Only a wave allows that. */
  readonly #shared = new Set<History.Attempt>()
  readonly #seats = new Map<number, Seat>()
  /** The keys of the attempts whose bodies have succeeded. No other key can be in a commit. */
  readonly #offered = new Set<number>()
  #acknowledged = 0
  #watch: { readonly isWanted: (host: Host) => boolean; readonly found: Deferred.Deferred<Seat> } | undefined

  /** Waits for a wave on such a host, and returns a transaction of it that has a successor. */
  nextWave(isWanted: (host: Host) => boolean): Effect.Effect<Seat> {
    return Effect.flatMap(Deferred.make<Seat>(), (found) => {
      this.#watch = { isWanted, found }
      return Deferred.await(found)
    })
  }

  isRunning(seat: Seat): boolean {
    return [...this.#seats.values()].includes(seat)
  }

  get commitsInWaves(): number {
    const committed = this.calls.filter(({ outcome }) => outcome === "committed")
    return committed.flatMap(({ attempts }) => attempts.slice(-1)).filter((last) => this.#shared.has(last)).length
  }

  #sit(key: number, seat: Seat, attempt: History.Attempt): void {
    this.#seats.set(key, seat)
    const previous = this.#seats.get(key - 1)
    if (previous === undefined || this.#offered.has(key - 1)) return
    this.#shared.add(attempt)
    if (this.#watch?.isWanted(previous.host)) Deferred.doneUnsafe(this.#watch.found, Effect.succeed(previous))
  }

  readonly #body = Effect.fnUntraced({ self: this }, function*(seat: Seat, attempt: History.Attempt) {
    const sql = yield* SqlClient.SqlClient
    const run = (text: string, ...params: ReadonlyArray<string | number>) => {
      const statement = sql.unsafe(text, params)
      const executed: Effect.Effect<History.Step["result"], SqlError.SqlError> = History.returnsRows(text)
        ? statement.values
        : Effect.map(statement.raw, (raw) => changesOf(raw).changes)
      return executed.pipe(
        Effect.catchIf(isViolation, () => Effect.succeed("violation" as const)),
        Effect.tap((result) => Effect.sync(() => attempt.steps.push({ text, params, result })))
      )
    }
    const { name } = attempt
    if (yield* chance(0.1)) yield* run("SELECT count(*) FROM coupons")
    // Each insert has its own text. Otherwise the members would learn to keep these unruly orders out of waves.
    const key = Number(yield* run(`INSERT INTO orders (attempt) VALUES ('${name}') RETURNING id`))
    this.#sit(key, seat, attempt)
    yield* Effect.addFinalizer(() => Effect.sync(() => this.#seats.get(key) === seat && this.#seats.delete(key)))
    // The longer pause outlasts a turn.
    if (yield* chance(0.5)) yield* Effect.sleep(yield* Random.nextIntBetween(1, (yield* chance(0.01)) ? 300 : 6))
    yield* run("INSERT INTO lines (parent, attempt) VALUES (?, ?)", key, name)
    if (yield* chance(0.1)) {
      // In a serial order, the next row does not exist yet, and the previous one has its line.
      yield* yield* Random.choice([
        run("UPDATE orders SET marks = marks || ? WHERE id = ?", name, key - 1),
        run("UPDATE orders SET marks = marks || ? WHERE id = ?", name, key + 1),
        run("UPDATE orders SET marks = marks WHERE id >= ?", key),
        run("DELETE FROM lines WHERE parent = ?", key - 1),
        run("UPDATE lines SET attempt = attempt WHERE parent = ?", key - 1)
      ]).pipe(Effect.orDie)
    }
    if (yield* chance(0.1)) {
      // Neighbours compete for a code, and a reference to the next order is a violation.
      const parent = (yield* chance(0.2)) ? key + 1 : key
      const result = yield* run("INSERT INTO coupons VALUES (?, ?)", Math.floor(key / 8), parent)
      if (result === "violation" && (yield* chance(0.5))) return yield* Effect.fail("declined" as const)
    }
    if (yield* chance(0.02)) return yield* Effect.fail("declined" as const)
    this.#offered.add(key)
    return key
  }, Effect.scoped)

  readonly order = Effect.fnUntraced({ self: this }, function*(host: Host) {
    const call: History.Call = { attempts: [], after: this.#acknowledged, outcome: "unknown" }
    const [sql, caller, number] = [yield* SqlClient.SqlClient, yield* Effect.fiber, this.calls.push(call)]
    const attempt = Effect.suspend(() => {
      const next = { name: `${number}.${call.attempts.length} on ${host.name};`, steps: [] }
      call.attempts.push(next)
      return this.#body({ host, caller }, next)
    })
    yield* Effect.match(sql.withTransaction(attempt), {
      onSuccess: (key) => {
        call.outcome = "committed"
        this.#acknowledged = Math.max(this.#acknowledged, key)
      },
      onFailure: (error) => {
        if (error === "declined") call.outcome = "failed"
        else if (error.isRetryable) call.outcome = "refused"
      }
    })
  })
}

/** A remote client, whose process `kill` cuts off without a last message. */
const connect = Effect.fnUntraced(function*({ network }: Cluster) {
  let id = ""
  const transport = Transport.of({ join: (self, receive) => (id = self.node, network.join(self, receive)) })
  const services = yield* Sql.layerClient().pipe(
    Layer.provide(Replicated.client([Sql.Remote], { members: ids.map((id) => ({ id, address: id })) })),
    Layer.provide(Layer.succeed(Transport, transport)),
    Layer.fresh,
    Layer.build
  )
  const host: Host = {
    name: "a client",
    run: Effect.provideService(SqlClient.SqlClient, Context.get(services, SqlClient.SqlClient))
  }
  return { host, kill: Effect.suspend(() => network.kill(id)) }
})

const search = Effect.fnUntraced(function*(cluster: Cluster) {
  const [shop, scope] = [new Shop(), yield* Effect.scope]
  const query = (text: string) => SqlClient.SqlClient.use((sql) => sql.unsafe(text).values)
  yield* cluster.leader.run(query(History.schema))
  yield* cluster.network.change({ delay: [1, 2] })

  const defects: Array<unknown> = []
  const keepRunning = (host: Host, work: Effect.Effect<unknown, never, SqlClient.SqlClient>) =>
    Effect.catchDefect(work, (defect) => Effect.sync(() => defects.push(defect))).pipe(
      Effect.forkChild,
      Effect.flatMap(Fiber.await),
      Effect.delay(1),
      Effect.forever,
      host.run,
      // This ends the callers of a member that is killed.
      Effect.exit
    )
  const gaps: Array<unknown> = []
  const watch = query("SELECT count(*), max(id) FROM orders HAVING count(*) <> max(id)").pipe(
    Effect.map((rows) => gaps.push(...rows)),
    Effect.ignore,
    Effect.delay(20)
  )
  /** Starts a host's callers, and returns the effect that ends them. */
  const open = Effect.fnUntraced(function*(host: Host) {
    const own = yield* Scope.fork(scope, "parallel")
    for (const work of [watch, ...Effect.replicate(shop.order(host), callersPerHost)]) {
      yield* Effect.forkIn(keepRunning(host, work), own)
    }
    return Scope.close(own, Exit.void)
  })
  const memberOf = (id: string): Host => ({ name: id, run: cluster.node(id).run })
  const isMember = ({ name }: Host) => ids.includes(name)

  let client = yield* connect(cluster)
  let closeClient = yield* open(client.host)
  const closers = yield* Effect.forEach(ids.map(memberOf), open)
  const restart = Effect.fnUntraced(function*(kill: Effect.Effect<string>) {
    const id = yield* kill
    yield* Effect.sleep(yield* Random.nextIntBetween(1, 200))
    yield* cluster.start(id)
    closers.push(yield* open(memberOf(id)))
  })
  const replaceClient = Effect.gen(function*() {
    yield* Effect.andThen(client.kill, Effect.forkIn(closeClient, scope))
    client = yield* connect(cluster)
    closeClient = yield* open(client.host)
  })

  let [strikes, hits] = [yield* Random.nextIntBetween(0, 1), 0]
  /** Every other strike comes a moment late, when the wave's commits may be in flight. */
  const inWave = <E, R>(isWanted: (host: Host) => boolean, strike: (seat: Seat) => Effect.Effect<unknown, E, R>) =>
    shop.nextWave(isWanted).pipe(
      Effect.timeoutOrElse({ duration: "20 seconds", orElse: () => Effect.die(new Error("no wave has formed")) }),
      Effect.tap(() => strikes++ % 2 === 0 ? Effect.void : Effect.flatMap(Random.nextIntBetween(1, 12), Effect.sleep)),
      Effect.flatMap((seat) => {
        if (shop.isRunning(seat)) hits++
        return strike(seat)
      })
    )
  const isClient = (host: Host) => host === client.host
  const faults: ReadonlyArray<Effect.Effect<unknown, unknown, Scope.Scope>> = [
    inWave(isMember, ({ caller }) => Fiber.interrupt(caller)),
    inWave(isClient, ({ caller }) => Fiber.interrupt(caller)),
    inWave(isMember, ({ host }) => restart(cluster.node(host.name).kill)),
    inWave(isMember, () => restart(cluster.leader.kill)),
    inWave(isClient, () => restart(cluster.leader.kill)),
    inWave(isClient, () => replaceClient),
    inWave(
      isMember,
      ({ host }) => Effect.flatMap(cluster.node(host.name).pause, (id) => Effect.delay(cluster.resume(id), 600))
    )
  ]
  for (const fault of yield* Random.shuffle(faults)) yield* fault
  assert.isAtLeast(hits, 2, "the faults that hit a running body of a wave")
  const goal = shop.commitsInWaves + 20
  for (let waited = 0; waited < 20_000 && shop.commitsInWaves < goal; waited += 20) yield* Effect.sleep(20)
  assert.isAtLeast(shop.commitsInWaves, goal, "waves commit again after the last fault")
  yield* Effect.all([closeClient, ...closers], { concurrency: "unbounded" })
  yield* Effect.sleep("10 seconds")

  const [stored = [], ...others] = yield* Effect.forEach(
    ids,
    (id) => cluster.node(id).run(Effect.forEach(History.tables, query))
  )
  assert.deepStrictEqual({ defects, gaps }, { defects: [], gaps: [] })
  assert.deepStrictEqual(others, [stored, stored])
  History.check(shop.calls, stored)
})

it.effect.each(Seeds.several(6, 40))(
  "orders stay serializable and gapless when members and callers die in a wave, with seed %i",
  (seed) => TestCluster.scenario(node, (cluster) => Random.withSeed(search(cluster), seed), { seed, config })
)
