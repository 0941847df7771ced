/** Tests watches and change streams between a release and the current version, in both directions. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger, Stream } from "effect"
import * as Current from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { importModule, partnersSince } from "../released/Release.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

describe.each(partnersSince("0.5.0"))("beside %s", async (release) => {
  const Older = await importModule<typeof Current>(release, "effect-raft/dist/index.js")

  it.effect.each([{ name: "the release", client: Older }, { name: "the current version", client: Current }])(
    "the watches, change streams and lock waiters of $name continue through an upgrade",
    ({ client: { Locks, Replicated } }) => {
      let version = Older
      return TestCluster.scenario(
        (options: Current.Raft.Options) => version.Locks.layer(options),
        (cluster) =>
          Effect.gen(function*() {
            const locks = yield* Locks.Locks
            const [tokens, changes] = [new Array<number | undefined>(), new Array<string>()]
            yield* Effect.sleep(3000)
            yield* Replicated.watch(Locks.Locks, "Token", { name: "a" }).pipe(
              Stream.runForEach((token) => Effect.sync(() => tokens.push(token))),
              Effect.forkChild
            )
            yield* Replicated.changes(Locks.Locks).pipe(
              Stream.runForEach((change) =>
                Effect.sync(() => changes.push("tag" in change ? change.tag : change._tag))
              ),
              Effect.forkChild
            )
            const handOver = Effect.gen(function*() {
              yield* Effect.sleep(3000)
              tokens.length = changes.length = 0
              const token = yield* locks.Acquire({ name: "a", at: 0, millis: 60_000 })
              const waiter = yield* Effect.forkChild(
                Locks.withLock("a", (token) => Effect.as(Effect.sleep(300), token))
              )
              yield* Effect.delay(locks.Release({ name: "a", token }), 500)
              const next = yield* Effect.tap(Effect.timeout(Fiber.join(waiter), 1000), Effect.sleep(300))
              assert.deepStrictEqual(tokens.filter((each) => each !== undefined), [token, next])
              assert.isUndefined(tokens.at(-1))
              assert.deepStrictEqual(changes.filter((tag) => ["Release", "Missed"].includes(tag)), [
                "Release",
                "Release"
              ])
            })
            yield* handOver
            version = Current
            for (const { id } of members) yield* Effect.all([cluster.node(id).stop, cluster.start(id), handOver])
          }).pipe(
            Effect.provide(Replicated.client([Locks.Locks], { members })),
            Effect.provideService(Transport, { join: cluster.network.join })
          ),
        { config: { electionTimeout: 500, heartbeatInterval: 75 } }
      ).pipe(Effect.provide(Logger.layer([])))
    }
  )
})
