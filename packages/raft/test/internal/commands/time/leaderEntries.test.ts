/** An idle cluster logs its time if a handler may read it, so that a restart does not set the clock back. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Raft, Replicated, Transport } from "effect-raft"
import * as OldLevels from "../../../../../../test/fixtures/OldLevels.ts"

class Clock extends Replicated.Service<Clock>()("app/Clock", {
  state: Schema.Int,
  commands: { Stamp: Replicated.command({ success: Schema.Finite }) },
  queries: {}
}) {}

type Stamp = (state: number, payload: unknown, position: unknown, now: number) => readonly [number, number]

const declared: Stamp = (state, _payload, _position, now) => [state, now]
const layerOf = (Stamp: Stamp) => Clock.toLayer(0, { Stamp })
const stamp = Clock.use((clock) => clock.Stamp())
const lastIndex = Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last))
const idle = 30.5 * 60_000

/** Returns how much of an idle period the cluster time has lost after `restart`. */
const lostAfter = (
  nodes: number,
  handler: Stamp,
  restart: (cluster: TestCluster.ScenarioCluster<Clock>, ids: ReadonlyArray<string>) => Effect.Effect<unknown>
) =>
  TestCluster.scenario(layerOf(handler), (cluster) =>
    Effect.gen(function*() {
      const before = yield* cluster.leader.run(stamp)
      yield* Effect.andThen(Effect.sleep(idle), restart(cluster, ["n1", "n2", "n3"].slice(0, nodes)))
      return idle - ((yield* cluster.leader.run(stamp)) - before)
    }), { nodes })

const inTurn = (end: "stop" | "kill") => (cluster: TestCluster.ScenarioCluster<Clock>, ids: ReadonlyArray<string>) =>
  Effect.forEach(ids, (id) => Effect.all([cluster.node(id)[end], cluster.start(id), Effect.sleep(5000)]))

describe("after half an hour without commands, the cluster time", () => {
  it.effect.each([[1, "stop"], [3, "stop"], [3, "kill"]] as const)(
    "loses nothing if %i nodes %s in turn",
    ([nodes, end]) => Effect.map(lostAfter(nodes, declared, inTurn(end)), (lost) => assert.isAtMost(lost, 1))
  )

  it.effect("loses nothing if the followers are killed in turn, and then the leader", () =>
    Effect.map(
      lostAfter(3, declared, (cluster, ids) =>
        Effect.gen(function*() {
          const { id: leader } = yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))
          yield* inTurn("kill")(cluster, ids.filter((id) => id !== leader))
          yield* cluster.node(leader).kill
        })),
      (lost) => assert.isAtMost(lost, 1)
    ))

  const forwarding: Stamp = (...args) => declared(...args)
  const wrappers: Record<string, Stamp> = {
    "a fourth parameter": declared,
    "a rest parameter": forwarding,
    "a rest parameter after the state": (state, ...rest) => declared(state, ...rest),
    "a default value": (state, _payload, _position, now = 0) => [state, now],
    "a bound wrapper": forwarding.bind(undefined)
  }
  it.effect.each(Object.entries(wrappers))(
    "loses less than a minute if a sole node is killed, with %s",
    ([, handler]) => Effect.map(lostAfter(1, handler, inTurn("kill")), (lost) => assert.isAtMost(lost, 60_000))
  )
})

describe("an idle cluster", () => {
  /** Counts the side-channel messages, which carry the state hashes. */
  let notes = 0
  const counting = Layer.effect(
    Transport.Transport,
    Effect.map(Transport.Transport, (transport): Transport.Transport["Service"] => ({
      ...transport,
      join: (...args) =>
        Effect.map(transport.join(...args), (connection) => ({
          ...connection,
          notes: { ...connection.notes!, send: (...sent) => (notes++, connection.notes!.send(...sent)) }
        }))
    }))
  )

  const entriesPerHour = (handler: Stamp) =>
    TestCluster.scenario(layerOf(handler), (cluster) =>
      Effect.gen(function*() {
        yield* Effect.andThen(cluster.leader.run(stamp), Effect.sleep("10 seconds"))
        const before = yield* cluster.leader.run(lastIndex)
        return (yield* Effect.delay(cluster.leader.run(lastIndex), "1 hour")) - before
      }))

  it.effect("logs one entry per minute if a handler reads the time", () =>
    Effect.map(entriesPerHour(declared), (count) => assert.closeTo(count, 60, 1)))

  it.effect("logs nothing if no handler does", () =>
    Effect.map(entriesPerHour((state) => [state + 1, 0]), (count) => assert.strictEqual(count, 0)))

  it.effect("compares no states for those entries", () =>
    TestCluster.scenario(
      // From level 5, the side channel also carries the members' clocks.
      (options) => Layer.provide(layerOf(declared)(options), [counting, OldLevels.at(4)]),
      (cluster) =>
        Effect.gen(function*() {
          yield* Effect.andThen(cluster.leader.run(stamp), Effect.sleep("10 seconds"))
          const before = notes
          yield* Effect.sleep("10 minutes")
          assert.strictEqual(notes, before)
          yield* Effect.andThen(cluster.leader.run(stamp), Effect.sleep("10 seconds"))
          assert.isAbove(notes, before)
        })
    ))
})
