/** Tests the renewals and expiries of leases in a simulated cluster. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Cause, Effect, Fiber, Logger, Metric, Option, Random, Schema, Stream } from "effect"
import { Leases, Outbox, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { channel } from "../../src/internal/leases/messages.ts"
import { fieldsOf } from "../../src/internal/service/definition/fieldOperations.ts"
import * as FakePart from "../internal/parts/FakePart.ts"
import { counter } from "../internal/parts/MixedCluster.ts"
import { type Cluster, down, Fleet, join, scenario, send, status } from "./Fleet.ts"

const followerOf = (cluster: Cluster) =>
  Effect.map(cluster.leader.run(status), ({ id }) => cluster.node(id === "n1" ? "n2" : "n1"))

const failureOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(Effect.sandbox(effect)), Cause.pretty)

const alone = { nodes: 1 }

it.effect("a holder on a follower writes no entry, and its work stops before the expiry once it is cut off", () =>
  scenario(Effect.fn(function*(cluster, hold) {
    const follower = yield* followerOf(cluster)
    const holder = yield* Effect.forkChild(follower.run(Effect.flip(Effect.flatMap(join("a", 2000), hold))))
    yield* Effect.sleep("2 seconds")
    const { applied } = yield* cluster.leader.run(status)
    yield* Effect.sleep("5 seconds")
    assert.strictEqual((yield* cluster.leader.run(status)).applied, applied)
    yield* follower.isolate
    yield* Effect.sleep("3 seconds")
    assert.deepStrictEqual(yield* cluster.leader.run(down), ["a"])
    yield* cluster.heal
    assert.deepStrictEqual(yield* Fiber.join(holder), new Leases.Lost({ key: "a", hasEnded: true }))
  })))

it.effect("a leader that is cut off confirms no renewal, even before it steps down", () =>
  scenario(Effect.fn(function*(cluster) {
    const leader = cluster.node((yield* cluster.leader.run(status)).id)
    const lease = yield* leader.run(join("a"))
    assert.strictEqual(yield* leader.run(send("alive.renew", lease)), "Renewed")
    yield* leader.isolate
    assert.strictEqual((yield* Effect.flip(leader.run(send("alive.renew", lease))))._tag, "NotLeader")
  })))

it.effect("an expiry counts only for its grant and its term, and only once", () =>
  scenario((cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const expire = (token: number, term: number) => send("alive.expire1", { key: "a", token, term })
      const [old, lease] = yield* Effect.all([join("a"), join("a")])
      const { token } = lease
      const { term } = yield* status
      const expiries = [expire(token, term - 1), expire(old.token, term), expire(token, term), expire(token, term)]
      assert.deepStrictEqual(yield* Effect.all(expiries), [null, null, lease, null])
      assert.deepStrictEqual(yield* down, ["a"])
    })), alone))

it.effect("each election restarts the period", () =>
  scenario(Effect.fn(function*(cluster) {
    yield* cluster.leader.run(join("dead", 3000))
    for (let round = 0; round < 2; round++) {
      yield* Effect.delay(Effect.flatMap(cluster.leader.stop, cluster.start), 2000)
    }
    assert.deepStrictEqual(yield* cluster.leader.run(down), [])
    yield* Effect.sleep("4 seconds")
    assert.deepStrictEqual(yield* cluster.leader.run(down), ["dead"])
  })))

it.effect("`hold` returns the result of its work, and starts none for a revoked or replaced lease", () =>
  scenario((cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const [replaced, lease] = yield* Effect.all([join("a", 1000), join("a", 1000)])
      assert.strictEqual(yield* Leases.hold(Fleet, "alive", lease, Effect.delay(Effect.succeed(7), 3000)), 7)
      yield* Fleet.use((fleet) => fleet.Evict({ key: "a" }))
      for (const each of [replaced, lease, { ...lease, key: "a".repeat(1e6) }]) {
        const { hasEnded } = yield* Effect.flip(Leases.hold(Fleet, "alive", each, Effect.die("it has started"))).pipe(
          Effect.flatMap(Schema.decodeUnknownEffect(Leases.Lost))
        )
        assert.isTrue(hasEnded)
      }
      yield* Effect.sleep("2 seconds")
      assert.deepStrictEqual(yield* down, [])
      assert.include(yield* failureOf(Leases.hold(Fleet, "down" as never, lease)), "down is not a Leases.schema")
    })), alone))

it.effect("a service's leases work beside a part and another service", () =>
  TestCluster.scenario(
    (options) =>
      Replicated.node([FakePart.make(FakePart.Words, new FakePart.FakeDisk(), {}), counter(), Fleet.layer], options),
    Effect.fn(function*(cluster) {
      const [a, b] = yield* cluster.leader.run(Effect.all([join("a", 1000), join("b", 1000), join("c", 1000)]))
      const hold = (lease: Leases.Lease) => Leases.hold(Fleet, "alive", lease, Effect.sleep(2000))
      const holders = [cluster.leader.run(hold(a)), Effect.provide(hold(b), cluster.client([Fleet]))]
      yield* Effect.all(holders, { concurrency: 2 })
      assert.deepStrictEqual(yield* cluster.leader.run(down), ["c"])
    }),
    alone
  ).pipe(Effect.provide(Logger.layer([]))))

it.effect("holders that start together do not renew in step", () => {
  const renewals: Array<unknown> = []
  const allows: Replicated.Allowed = ({ payload }) => renewals.push(payload) > 0
  return scenario(
    Effect.fn(function*(cluster, hold) {
      const keys = Array.from({ length: 40 }, (_, index) => `a${index}`)
      const leases = yield* cluster.leader.run(Effect.forEach(keys, (key) => join(key), { concurrency: 40 }))
      const holders = Effect.forEach(leases, hold, { concurrency: 40 })
      yield* holders.pipe(Effect.provide(cluster.client([Fleet])), Random.withSeed(1), Effect.forkChild)
      yield* Effect.sleep(400)
      for (let step = 0; step < 8; step++) {
        renewals.length = 0
        yield* Effect.sleep(1000)
        assert.isBelow(renewals.length, 22)
      }
    }),
    { ...alone, allows }
  )
})

const metric = (name: string) =>
  Effect.map(Metric.snapshot, (all) => {
    const found = all.find(({ attributes, id }) =>
      id === `effect_raft_${name}` && attributes?.name === "test/Fleet.alive" && attributes.node === "n1"
    )
    const { count, value } = Object(found?.state)
    return Number(count ?? value)
  })

const metrics = Effect.forEach(
  ["leases", "leases_overdue", "lease_renewals_total", "lease_expiries_total", "lease_period_restarts_total"],
  metric
)

it.effect("an `onOutcome` that throws blocks only its lease, and raises an alarm until that lease is gone", () =>
  scenario((cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const alarms = Effect.map(status, (all) => all.alarms.filter(({ kind }) => kind === "deadline"))
      const [poison] = yield* Effect.all([join("poison", 1000), join("b", 1000)])
      yield* send("alive.renew", poison)
      yield* Effect.sleep("3 seconds")
      assert.deepStrictEqual(yield* down, ["b"])
      assert.strictEqual(yield* send("alive.renew", poison), "Ended")
      assert.deepStrictEqual(yield* metrics, [1, 1, 1, 1, 0])
      const [alarm] = yield* alarms
      assert.include(alarm?.message, "1 of the leases in test/Fleet.alive cannot expire, because `onOutcome.alive`")
      yield* Fleet.use((fleet) => fleet.Evict({ key: "poison" }))
      yield* Effect.sleep("1 second")
      assert.deepStrictEqual([yield* alarms, yield* metrics], [[], [0, 0, 1, 1, 0]])
    })), alone))

it.effect("a watch of `size` or `keys` follows grants, revocations and expiries", () =>
  scenario((cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const sizes = yield* Effect.forkChild(Stream.runCollect(Stream.take(Replicated.watch(Fleet, "Size", {}), 5)))
      const keys = yield* Effect.forkChild(Stream.runCollect(Stream.take(Replicated.watch(Fleet, "Keys", {}), 5)))
      yield* Effect.delay(join("b"), 500)
      yield* Effect.delay(join("a", 2000), 500)
      yield* Effect.delay(Fleet.use((fleet) => fleet.Evict({ key: "b" })), 500)
      assert.deepStrictEqual(yield* Fiber.join(sizes), [0, 1, 2, 1, 0])
      assert.deepStrictEqual(yield* Fiber.join(keys), [[], ["b"], ["a", "b"], ["a"], []])
    })), alone))

it("the refusal of a class as the state shows a field of leases", () => {
  class State extends Schema.Class<State>("State")({ alive: Leases.schema() }) {}
  const build = () =>
    Replicated.Service()("test/Class", { state: State, commands: {}, queries: {} })
      .toLayer(new State({ alive: Leases.empty }), {})
  assert.throws(build, /not as a class.*alive: Leases\.schema\(\)/)
})

describe("a remote client", () => {
  it.effect("learns why its renewals fail, if the members lack the field", () =>
    TestCluster.scenario(
      Replicated.Service()("test/Fleet", { state: Schema.Null, commands: {}, queries: {} }).toLayer(null, {}),
      Effect.fn(function*(cluster) {
        const held = Leases.hold(Fleet, "alive", { key: "a", token: 1, millis: 10_000 })
        const { cause, message } = yield* Effect.flip(Effect.provide(held, cluster.client([Fleet])))
        assert.match(message, /^the lease a was not renewed in time: .*has no query test\/Fleet\.alive\.renew/)
        assert.propertyVal(cause, "_tag", "Busy")
      }),
      alone
    ).pipe(Effect.provide(Logger.layer([]))))

  it.effect("renews only the keys that `allows` accepts", () => {
    const allows: Replicated.Allowed = ({ caller, kind, name, payload }) =>
      kind === "query" && name === "test/Fleet.alive.renew" && caller?.names[0] === Object(payload).key
    return scenario(
      Effect.fn(function*(cluster) {
        const [own, other] = yield* cluster.leader.run(Effect.all([join("a"), join("b")]))
        const renew = (lease: Leases.Lease) =>
          Effect.provide(Leases.hold(Fleet, "alive", lease, Effect.void), cluster.client([Fleet], { caller: "a" }))
        yield* renew(own)
        assert.include(yield* failureOf(renew(other)), "may not use test/Fleet.alive.renew")
        assert.include(yield* failureOf(renew({ ...other, key: "a" })), "the lease a has ended")
      }),
      { ...alone, allows }
    )
  })

  /** The same service, as a client would declare it in order to send an expiry. */
  class Forged extends Replicated.Service<Forged>()("test/Fleet", {
    state: Schema.Null,
    commands: {
      "alive.expire1": Replicated.command({ payload: { key: Schema.String, token: Schema.Int, term: Schema.Int } })
    },
    queries: {}
  }) {}

  it.effect.each([{}, { allows: ["test/Fleet"] }])("cannot send an expiry to a node with %j", (options) =>
    scenario(
      Effect.fn(function*(cluster) {
        const [{ key, token }, { term }] = yield* cluster.leader.run(Effect.all([join("a"), status]))
        const expire = Forged.use((forged) => forged["alive.expire1"]({ key, token, term }))
        assert.include(yield* failureOf(Effect.provide(expire, cluster.client([Forged]))), "has no command")
        assert.deepStrictEqual(yield* cluster.leader.run(down), [])
      }),
      { ...alone, ...options }
    ))

  it.effect("cannot renew on the members' channel", () =>
    scenario(
      Effect.fn(function*(cluster) {
        const { key, token } = yield* cluster.leader.run(join("a", 1000))
        const { join: connect } = cluster.network
        const sendRenewals: typeof connect = (self, receive) =>
          Effect.tap(connect(self, receive), ({ notes }) => {
            const note = channel.write({
              _tag: "Renew",
              name: "test/Fleet.alive",
              batch: "1",
              keys: [key],
              tokens: [token]
            })
            const once = Effect.sync(() => notes?.send("n1", Uint8Array.of(10, ...note)))
            return Effect.forkScoped(Effect.forever(Effect.delay(once, 200)))
          })
        const ended = yield* Effect.delay(down, "3 seconds").pipe(
          Effect.provide(Replicated.client([Fleet], { members: [{ id: "n1", address: "n1" }] })),
          Effect.provideService(Transport, { join: sendRenewals })
        )
        assert.deepStrictEqual(ended, ["a"])
      }),
      alone
    ))
})

describe("tokens", () => {
  it.effect("increase after a reset of the field, and a handler cannot grant from `empty`", () =>
    scenario((cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const fleet = yield* Fleet
        const first = yield* join("a")
        assert.include(yield* failureOf(fleet.ResetAndJoin({ key: "b" })), "so a token could repeat")
        yield* fleet.Reset()
        assert.strictEqual(yield* send("alive.renew", first), "Ended")
        assert.strictEqual((yield* join("a")).token, first.token + 1)
      })), alone))

  it("are stored with the rows, in a format that never changes", () => {
    const [one] = Leases.grant(Leases.empty, "b", "1 second")
    const [two, lease] = Leases.grant(one, "a", "5 minutes")
    assert.deepStrictEqual([Leases.get(two, "a"), Leases.get(two, "c")], [Option.some(lease), Option.none()])
    assert.strictEqual(
      JSON.stringify(Schema.encodeSync(Schema.toCodecJson(Leases.schema()))(two)),
      `{"rows":[["a",{"token":2,"millis":300000}],["b",{"token":1,"millis":1000}]],"lastToken":2}`
    )
    const expiry = Replicated.describe([Fleet.layer]).encodeCommand("alive.expire1", { key: "a", token: 2, term: 3 })
    assert.strictEqual(new TextDecoder().decode(expiry), `["alive.expire1",{"key":"a","token":2,"term":3}]`)
  })
})

it("`hold` accepts only a field of leases, and each field has its kind", () => {
  const definition = {
    state: Schema.Struct({ alive: Leases.schema(), mails: Outbox.schema(Schema.String), count: Schema.Int }),
    commands: {},
    queries: {}
  }
  expectTypeOf(Leases.hold<unknown, "test/Both", typeof definition>).parameter(1).toEqualTypeOf<"alive">()
  const { state } = definition
  assert.deepStrictEqual(fieldsOf(state.ast).map(({ field, kind }) => [field, kind]), [
    ["alive", "leases"],
    ["mails", "queue"]
  ])
})

it("`grant` refuses a period or a key beyond its limits", () => {
  for (const period of [999, 300_001, Infinity]) {
    assert.throws(() => Leases.grant(Leases.empty, "a", period), "must be from 1 second to 5 minutes")
  }
  assert.throws(() => Leases.grant(Leases.empty, "a".repeat(257), 1000), "may have at most 256")
})
