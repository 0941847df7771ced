/** Locks and one-of-a-kind work, on nodes and outside of the cluster, while processes fail. */
import * as Simulation from "@effect-raft/testing/Simulation"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Exit, Layer } from "effect"
import * as Locks from "effect-raft/Locks"
import type * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"

type Cluster = TestCluster.ScenarioCluster<Locks.Locks>

/** The timeouts of production. */
const config = { electionTimeout: 500, heartbeatInterval: 75 }

/** Notes who works, and fails if two do so at the same time. */
const makeWork = () => {
  const tokens: Array<number> = []
  const workers: Array<string> = []
  let working: string | undefined
  const work = (name: string) => (token: number) =>
    Effect.gen(function*() {
      assert.isUndefined(working, `${name} begins while another one works`)
      assert.isAbove(token, tokens.at(-1) ?? 0)
      working = name
      tokens.push(token)
      workers.push(name)
      return yield* Effect.never
    }).pipe(Effect.ensuring(Effect.sync(() => {
      working = undefined
    })))
  /** The process was killed, so nothing of it runs any more. */
  const died = () => {
    working = undefined
  }
  return { tokens, workers, work, died, who: () => working }
}

/** A program outside of the cluster, as a process of its own. */
const outside = <A, E>(cluster: Cluster, name: string, program: Effect.Effect<A, E, Locks.Locks>) => {
  const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
  const client = Replicated.client([Locks.Locks], { members }).pipe(
    Layer.provide(Layer.succeed(Transport, Transport.of({ join: cluster.network.join })))
  )
  return Simulation.spawn(name, Effect.provide(program, client))
}

/** Waits until somebody works who is not `before`. */
const successor = (who: () => string | undefined, before?: string) =>
  Effect.gen(function*() {
    for (let waited = 0; waited < 40_000; waited += 100) {
      const name = who()
      if (name !== undefined && name !== before) return name
      yield* Effect.sleep(100)
    }
    return yield* Effect.die(new Error(`nobody works after ${before}`))
  })

describe("singleton", () => {
  for (const fault of ["kill", "stop", "isolate"] as const) {
    it.effect(`goes on with another node after ${fault} of the one that works`, () => {
      const { died, who, work, workers } = makeWork()
      const node = (options: Raft.Options) => {
        const worker = Layer.effectDiscard(Effect.forkScoped(Locks.singleton("mail", work(options.id))))
        return Layer.provideMerge(worker, Locks.layer(options))
      }
      return TestCluster.scenario(node, (cluster) =>
        Effect.gen(function*() {
          let name = yield* successor(who)
          for (let round = 0; round < 4; round++) {
            yield* cluster.node(name)[fault]
            if (fault === "kill") died()
            const next = yield* successor(who, name)
            yield* cluster.heal
            yield* cluster.start(name)
            yield* Effect.sleep("20 seconds")
            assert.strictEqual(who(), next, "a return changes nothing")
            name = next
          }
          assert.lengthOf(workers, 5)
        }), { config })
    })
  }

  it.effect("goes on with another process outside of the cluster after a kill or a long pause", () => {
    const { died, tokens, who, work } = makeWork()
    return TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const begin = (name: string) => outside(cluster, name, Locks.singleton("mail", work(name)))
        const processes = new Map([["a", yield* begin("a")], ["b", yield* begin("b")], ["c", yield* begin("c")]])
        const first = yield* successor(who)
        yield* processes.get(first)?.kill ?? Effect.void
        died()
        const second = yield* successor(who, first)
        yield* processes.get(second)?.pause ?? Effect.void
        yield* Effect.sleep("5 seconds")
        assert.strictEqual(who(), second, "a short pause costs nothing")
        // It cannot know yet that it has lost its lock. So another one works beside it, with a greater token.
        died()
        const third = yield* successor(who, second)
        yield* processes.get(second)?.resume ?? Effect.void
        assert.lengthOf(tokens, 3)
        assert.notInclude([first, second], third)
      }), { config })
  })
})

describe("withLock", () => {
  it.effect("keeps the lock through changes of leader, and gives it back", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const order: Array<string> = []
        const note = (name: string, millis: number) =>
          Locks.withLock("mail", () =>
            Effect.gen(function*() {
              order.push(`${name} begins`)
              yield* Effect.sleep(millis)
              order.push(`${name} ends`)
            }))
        const long = yield* outside(cluster, "long", note("long", 60_000))
        yield* Effect.sleep("1 second")
        const short = yield* outside(cluster, "short", note("short", 10))
        for (let round = 0; round < 6; round++) {
          const id = yield* cluster.leader.kill
          yield* Effect.sleep("4 seconds")
          yield* cluster.start(id)
        }
        assert.deepStrictEqual(order, ["long begins"])
        assert.isTrue(Exit.isSuccess(yield* long.exit))
        const ended = yield* Clock.currentTimeMillis
        assert.isTrue(Exit.isSuccess(yield* short.exit))
        assert.isBelow((yield* Clock.currentTimeMillis) - ended, 1000, "nobody waits for the end of the lease")
        assert.deepStrictEqual(order, ["long begins", "long ends", "short begins", "short ends"])
      }), { config }))

  it.effect("interrupts the work in time when the cluster does not answer, and says why", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        let ended = 0
        const worker = yield* outside(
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

  it.effect("fails as the work does, and others need not wait", () =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      Effect.gen(function*() {
        const failing = Locks.withLock("mail", () => Effect.fail("no"))
        const exits = yield* cluster.leader.run(Effect.forEach([1, 2, 3], () => Effect.flip(failing)))
        assert.deepStrictEqual(exits, ["no", "no", "no"])
        assert.isBelow(yield* Clock.currentTimeMillis, 15_000)
      })))

  it.effect("can have a lease with a part of a millisecond, and refuses one that is over at once or never", () =>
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
  it.effect("is greater than those before a restoration, though the cluster has forgotten them", () =>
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
    Locks.Locks.encodeCommand("Release", { name: "a", token: 5 }),
    Locks.Locks.encodeCommand("Acquire", { name: "a", millis: 1000, at: 9, ticket: "t1" }),
    Locks.Locks.encodeCommand("Release", { name: "a", token: 0, ticket: "t2" }),
    Locks.Locks.encodeCommand("Release", { name: "a", token: 0, ticket: "t1" })
  ],
  queries: [...["a", "b"].map((name) => ({ name })), { name: "a", ticket: "t3" }].map((payload) => (
    { tag: "Token", payload }
  ))
})
