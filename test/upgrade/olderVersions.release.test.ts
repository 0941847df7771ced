/** Tests that callers and members of 0f91b06 keep working with the stricter rules and internal commands. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { join } from "node:path"
import { importProgram } from "../released/Release.ts"
import * as current from "./Tally.ts"

const older = await importProgram<typeof current>("0f91b06", join(import.meta.dirname, "Tally.ts"))

const { Tally } = current
const ids = ["n1", "n2", "n3"]

type Version<Services> = (options: Raft.Options) => ReturnType<Replicated.NodeLayer<Services>>

/** Runs `body` on a cluster that starts with the version `initial`, and that n1 leads. */
const scenario = <Services, E>(
  initial: Version<Services>,
  body: (
    cluster: TestCluster.ScenarioCluster<Services>,
    restart: (id: string, version: Version<Services>) => Effect.Effect<void>
  ) => Effect.Effect<void, E>
) => {
  const running = new Map<string, Version<Services>>()
  const layer = (options: Raft.Options) =>
    Layer.provide((running.get(options.id) ?? initial)(options), Logger.layer([]))
  return TestCluster.scenario(layer, (cluster) => {
    const restart = Effect.fnUntraced(function*(id: string, version: Version<Services>) {
      yield* cluster.node(id).stop
      running.set(id, version)
      yield* cluster.start(id)
      yield* Effect.sleep("3 seconds")
    })
    return Effect.delay(body(cluster, restart), "3 seconds")
  }, { config: { electionTimeout: 500, heartbeatInterval: 75, featureLevel: 1 }, members: { n1: { priority: 2 } } })
}

const connect = (
  { network }: Pick<TestCluster.ScenarioCluster<never>, "network">,
  version: typeof current,
  id: string
) =>
  version.client({ members: [{ id, address: id }] }).pipe(
    Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join }))),
    Layer.build,
    Effect.map(Context.get(Tally))
  )

const total = Tally.use(({ Total }) => Total())

describe("an older caller's command with an undeclared payload", () => {
  const event = { by: "ann" }

  it.effect("is applied if a remote client sends it", () =>
    scenario(Tally.layer, (cluster) =>
      Effect.scoped(Effect.gen(function*() {
        const tally = yield* connect(cluster, older, "n2")
        assert.strictEqual(yield* tally.Count(event), 1)
      }))))

  it.effect("is applied if a member forwards it during a rolling upgrade", () =>
    scenario(
      older.withLocks,
      Effect.fnUntraced(function*(cluster, restart) {
        for (const id of ["n2", "n1"]) yield* restart(id, current.withLocks)
        assert.strictEqual(yield* cluster.node("n3").run(Tally.use(({ Count }) => Count(event))), 1)
      })
    ))

  it.effect("does not block the cluster if a member that was rolled back forwards it", () =>
    scenario(
      older.Tally.layer,
      Effect.fnUntraced(function*(cluster, restart) {
        // The requests of an older HTTP client that knows only n3.
        const send = (request: object) =>
          cluster.node("n3").run(
            older.answer(JSON.stringify({ key: "0123456789abcdef", first: 1, wait: 1000, speaks: 2, ...request }))
          )
        const { session } = JSON.parse(yield* send({ do: [] }))
        for (const id of ids) yield* restart(id, Tally.layer)
        yield* restart("n3", older.Tally.layer)
        yield* send({ do: [["test/Tally", "Count", event]], session })
        for (const id of ["n1", "n2"]) assert.strictEqual(yield* cluster.node(id).run(total), 0)
      })
    ))
})

describe("fields in a nested empty struct", () => {
  const payload = { all: [null, { by: "ann" }] }
  const json = JSON.stringify(payload)
  const show = current.Echo.use(({ Show }) => Show(payload))

  it.effect("reach the handlers from a member and from remote clients of both versions", () =>
    scenario(current.Echo.layer, (cluster) =>
      Effect.scoped(Effect.gen(function*() {
        const both = Effect.all([show, current.Echo.use(({ Peek }) => Peek(payload))])
        assert.deepStrictEqual(yield* cluster.node("n2").run(both), [json, json])
        const transport = Layer.succeed(Transport, Transport.of({ join: cluster.network.join }))
        for (const version of [older, current]) {
          const client = Layer.provide(version.client({ members: [{ id: "n2", address: "n2" }] }), transport)
          assert.deepStrictEqual(yield* Effect.provide(both, client), [json, json])
        }
      }))))

  it.effect("reach the handlers during a rolling upgrade", () =>
    scenario(
      older.Echo.layer,
      Effect.fnUntraced(function*(cluster, restart) {
        for (const upgraded of ids) {
          yield* restart(upgraded, current.Echo.layer)
          for (const id of ids) assert.strictEqual(yield* cluster.node(id).run(show), json)
        }
      })
    ))
})

describe("contention for a lock", () => {
  const contend = Effect.replicateEffect(Locks.withLock(Effect.sleep(100), "a"), 2, { concurrency: 2 })

  it.effect("does not block an older member that is down", () =>
    scenario(
      older.withLocks,
      Effect.fnUntraced(function*(cluster, restart) {
        yield* cluster.node("n3").stop
        for (const id of ["n2", "n1"]) yield* restart(id, current.withLocks)
        yield* cluster.node("n1").run(contend)
        yield* cluster.start("n3")
        assert.strictEqual(yield* Effect.delay(cluster.node("n3").run(total), "3 seconds"), 0)
      })
    ))

  it.effect("does not prevent a rollback while NormalizesStates is false", () =>
    scenario(
      (options) => Layer.provide(current.withLocks(options), Layer.succeed(Replicated.NormalizesStates, false)),
      Effect.fnUntraced(function*(cluster, restart) {
        yield* cluster.node("n1").run(contend)
        yield* restart("n3", older.withLocks)
        assert.strictEqual(yield* cluster.node("n3").run(total), 0)
      })
    ))
})
