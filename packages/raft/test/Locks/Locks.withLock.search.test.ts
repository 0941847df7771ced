/** Tests locks and singletons on nodes and remote clients, while processes fail. */
import * as Simulation from "@effect-raft/testing/Simulation"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Exit, Fiber, Layer } from "effect"
import * as Locks from "effect-raft/Locks"
import type * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"

type Cluster = TestCluster.ScenarioCluster<Locks.Locks>

/** The production timeouts. */
const config = { electionTimeout: 500, heartbeatInterval: 75 }

/** Records which worker is active, and fails if two are active at the same time. */
const makeWork = () => {
  const tokens: Array<number> = []
  const workers: Array<string> = []
  let working: string | undefined
  const work = (name: string) => (token: number) =>
    Effect.gen(function*() {
      assert.isUndefined(working, `${name} started while another worker was active`)
      assert.isAbove(token, tokens.at(-1) ?? 0)
      working = name
      tokens.push(token)
      workers.push(name)
      return yield* Effect.never
    }).pipe(Effect.ensuring(Effect.sync(() => {
      working = undefined
    })))
  /** Marks the active worker's process as killed. */
  const died = () => {
    working = undefined
  }
  return { tokens, workers, work, died, activeWorker: () => working }
}

/** Runs a remote client as a separate process. */
const spawnClient = <A, E>(cluster: Cluster, name: string, program: Effect.Effect<A, E, Locks.Locks>) => {
  const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
  const client = Replicated.client([Locks.Locks], { members }).pipe(
    Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join })))
  )
  return Simulation.spawn(name, Effect.provide(program, client))
}

/** Waits until a worker other than `before` is active. */
const successor = (activeWorker: () => string | undefined, before?: string) =>
  Effect.gen(function*() {
    for (let waited = 0; waited < 40_000; waited += 100) {
      const name = activeWorker()
      if (name !== undefined && name !== before) return name
      yield* Effect.sleep(100)
    }
    return yield* Effect.die(new Error(`no worker took over from ${before}`))
  })

describe("singleton", () => {
  for (const fault of ["kill", "stop", "isolate"] as const) {
    it.effect(`fails over to another node after ${fault} of the active node`, () => {
      const { died, activeWorker, work, workers } = makeWork()
      const node = (options: Raft.Options) => {
        const worker = Layer.effectDiscard(Effect.forkScoped(Locks.singleton("mail", work(options.id))))
        return Layer.provideMerge(worker, Locks.layer(options))
      }
      return TestCluster.scenario(node, (cluster) =>
        Effect.gen(function*() {
          let name = yield* successor(activeWorker)
          for (let round = 0; round < 4; round++) {
            yield* cluster.node(name)[fault]
            if (fault === "kill") died()
            const next = yield* successor(activeWorker, name)
            yield* cluster.heal
            yield* cluster.start(name)
            yield* Effect.sleep("20 seconds")
            assert.strictEqual(activeWorker(), next, "the node's return changes nothing")
            name = next
          }
          assert.lengthOf(workers, 5)
        }), { config })
    })
  }

  it.effect("fails over to another remote client after a kill or a long pause", () => {
    const { died, tokens, activeWorker, work } = makeWork()
    return TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const spawn = (name: string) => spawnClient(cluster, name, Locks.singleton("mail", work(name)))
        const processes = new Map([["a", yield* spawn("a")], ["b", yield* spawn("b")], ["c", yield* spawn("c")]])
        const first = yield* successor(activeWorker)
        yield* processes.get(first)?.kill ?? Effect.void
        died()
        const second = yield* successor(activeWorker, first)
        yield* processes.get(second)?.pause ?? Effect.void
        yield* Effect.sleep("5 seconds")
        assert.strictEqual(activeWorker(), second, "a short pause does not lose the lock")
        // The paused process cannot detect that it lost the lock, so another worker runs concurrently with a greater
        // token.
        died()
        const third = yield* successor(activeWorker, second)
        yield* processes.get(second)?.resume ?? Effect.void
        assert.lengthOf(tokens, 3)
        assert.notInclude([first, second], third)
      }), { config })
  })
})

describe("withLock", () => {
  it.effect("keeps the lock across leader changes, and releases it", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const order: Array<string> = []
        const record = (name: string, millis: number) =>
          Locks.withLock("mail", () =>
            Effect.gen(function*() {
              order.push(`${name} begins`)
              yield* Effect.sleep(millis)
              order.push(`${name} ends`)
            }))
        const long = yield* spawnClient(cluster, "long", record("long", 60_000))
        yield* Effect.sleep("1 second")
        const short = yield* spawnClient(cluster, "short", record("short", 10))
        for (let round = 0; round < 6; round++) {
          const id = yield* cluster.leader.kill
          yield* Effect.sleep("4 seconds")
          yield* cluster.start(id)
        }
        assert.deepStrictEqual(order, ["long begins"])
        assert.isTrue(Exit.isSuccess(yield* long.exit))
        const ended = yield* Clock.currentTimeMillis
        assert.isTrue(Exit.isSuccess(yield* short.exit))
        assert.isBelow(
          (yield* Clock.currentTimeMillis) - ended,
          1000,
          "the waiter does not wait for the lease to expire"
        )
        assert.deepStrictEqual(order, ["long begins", "long ends", "short begins", "short ends"])
      }), { config }))

  it.effect("interrupts the work in time if the cluster does not respond, and reports why", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        let ended = 0
        const worker = yield* spawnClient(
          cluster,
          "worker",
          Locks.withLock("mail", () =>
            Effect.ensuring(
              Effect.never,
              Effect.map(Clock.currentTimeMillis, (now) => {
                ended = now
              })
            ))
        )
        yield* Effect.sleep("20 seconds")
        for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).kill
        const killed = yield* Clock.currentTimeMillis
        assert.match(String(yield* worker.exit), /not renewed in time/)
        assert.isBelow(ended - killed, 8001)
        assert.isAbove(ended - killed, 5000)
      }), { config }))

  it.effect("propagates the failure of the work, and releases the lock immediately", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const failing = Locks.withLock("mail", () => Effect.fail("no"))
        const exits = yield* cluster.leader.run(Effect.forEach([1, 2, 3], () => Effect.flip(failing)))
        assert.deepStrictEqual(exits, ["no", "no", "no"])
        assert.isBelow(yield* Clock.currentTimeMillis, 15_000)
      })))

  it.effect("accepts a fractional lease, and rejects a zero or infinite lease", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const exits = yield* cluster.leader.run(
          Effect.forEach(
            [10_000 / 3, 0, Duration.infinity],
            (lease) => Effect.exit(Locks.withLock("mail", () => Effect.succeed("done"), { lease }))
          )
        )
        assert.deepStrictEqual(exits[0], Exit.succeed("done"))
        assert.include(String(exits[1]), "lease is 0 ms, and must be greater than 0")
        assert.include(String(exits[2]), "lease is Infinity ms, and must be finite")
      })))
})

describe("a fencing token", () => {
  it.effect("is greater than all tokens from before a restore, although the cluster has lost them", () =>
    Effect.gen(function*() {
      const once = Effect.delay(Locks.withLock("mail", Effect.succeed), 1)
      const tokens = (cluster: Cluster) => cluster.leader.run(Effect.forEach(Array.from({ length: 20 }), () => once))
      const before = yield* TestCluster.scenario(Locks.layer, tokens)
      const after = yield* TestCluster.scenario(
        Locks.layer,
        (cluster) => Effect.andThen(Effect.sleep("1 minute"), tokens(cluster))
      )
      const all = [...before, ...after]
      assert.deepStrictEqual([...new Set(all)].sort((left, right) => left - right), all)
    }))
})

StateMachineTest.suite("Locks", {
  machine: Locks.layer.machine,
  commands: [
    Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 5 }),
    Locks.Locks.encodeCommand("Acquire", { name: "b", millis: 500, at: 5 }),
    Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 9 }),
    Locks.Locks.encodeCommand("Renew", { name: "a", millis: 2000, token: 5 }),
    Locks.Locks.encodeCommand("Renew", { name: "b", millis: 2000, token: 5 }),
    Locks.Locks.encodeCommand("Release", { name: "b", token: 6 }),
    Locks.Locks.encodeCommand("Release", { name: "c", token: 6 }),
    ...["t1", "t2", "t3", "t1"].map((ticket) =>
      Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 9, ticket })
    ),
    Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 9, ticket: "t4", isLast: true }),
    Locks.Locks.encodeCommand("Release", { name: "a", token: 5 }),
    Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 9, ticket: "t1" }),
    Locks.Locks.encodeCommand("Release", { name: "a", token: 0, ticket: "t2" }),
    Locks.Locks.encodeCommand("Release", { name: "a", token: 0, ticket: "t1" })
  ],
  queries: [...["a", "b"].map((name) => ({ name })), { name: "a", ticket: "t3" }].map((payload) => (
    { tag: "Token", payload }
  ))
})

describe("an interrupted holder", () => {
  type Hold = (work: Effect.Effect<void>) => Effect.Effect<unknown, unknown, Locks.Locks>
  const holders: Record<string, Hold> = {
    withLock: Locks.withLock("mail"),
    withLockIfAvailable: Locks.withLockIfAvailable("mail"),
    singleton: (work) => Locks.singleton("mail", () => work)
  }
  const longerThanLease = Effect.sleep("25 seconds")
  const slowToStop = {
    finalizer: Effect.ensuring(Effect.never, longerThanLease),
    "uninterruptible region": Effect.uninterruptible(longerThanLease)
  }

  for (const [name, hold] of Object.entries(holders)) {
    it.effect.each(Object.entries(slowToStop))(
      `of ${name} keeps the lock until its %s ends`,
      ([, work]) =>
        TestCluster.scenario(Locks.layer, (cluster) =>
          cluster.leader.run(Effect.gen(function*() {
            let stoppedAt = Infinity
            const recordStop = Effect.map(Clock.currentTimeMillis, (now) => stoppedAt = now)
            const holder = yield* Effect.forkChild(hold(Effect.ensuring(work, recordStop)))
            yield* Effect.sleep("1 second")
            yield* Effect.forkChild(Fiber.interrupt(holder))
            const acquiredAt = yield* Locks.withLock(Clock.currentTimeMillis, "mail")
            assert.closeTo(acquiredAt - stoppedAt, 50, 50)
          })))
    )
  }
})

it.effect("work does not start if the lease expires during the renewal of a late grant", () =>
  TestCluster.scenario(Locks.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const [locks, clock] = [yield* Locks.Locks, yield* Clock.Clock]
      // A pause between a response and its use: time passes, but no timer fires first.
      let pauses = 0
      const pause = Effect.sync(() => pauses++)
      const now = () => clock.monotonicTimeNanosUnsafe() + BigInt(pauses) * 20_000_000_000n
      const paused: Clock.Clock = Object.create(clock, {
        monotonicTimeNanosUnsafe: { value: now },
        monotonicTimeNanos: { value: Effect.sync(now) },
        sleep: { value: clock.sleep.bind(clock) }
      })
      let hasStarted = false
      const exit = yield* Locks.withLock(Effect.sync(() => hasStarted = true), "mail").pipe(
        Effect.provideService(Locks.Locks, {
          ...locks,
          Acquire: (request) => Effect.tap(locks.Acquire(request), pause),
          Renew: ({ millis, ...lock }) =>
            locks.Renew({ ...lock, millis }).pipe(Effect.tap(locks.Release(lock)), Effect.tap(pause))
        }),
        Effect.provideService(Clock.Clock, paused),
        Effect.exit
      )
      assert.isFalse(hasStarted)
      assert.include(String(exit), "Lost")
    }))))
