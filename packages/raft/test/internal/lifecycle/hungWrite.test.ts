import { assert, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

it.effect.each([
  { config: { shutdownTimeout: 1000 }, timeout: 5000 },
  { config: { shutdownTimeout: 8000 }, timeout: 8000 },
  { config: { maxDiskStall: 9000 }, timeout: 9000 }
])(
  "a node with $config abandons a hung write after $timeout ms, and starts no other",
  ({ config, timeout }) =>
    Effect.gen(function*() {
      const responds = Latch.makeUnsafe(true)
      let writes = 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config,
        storage: (_, storage) => ({
          ...storage,
          keepAlarms: () => responds.await,
          write: (changes) => {
            writes++
            return responds.isOpen() ? storage.write(changes) : responds.await
          }
        })
      })
      const { raft } = yield* nodes.awaitLeader
      yield* TestNodes.result(raft.propose("stored"))
      yield* responds.close
      const hung = yield* Effect.forkChild(raft.propose("hung"))
      yield* TestClock.adjust(10)
      yield* Effect.forkChild(raft.propose("queued"))
      yield* TestClock.adjust(10)

      const stop = yield* Effect.forkChild(nodes.stop("n1"))
      yield* TestClock.adjust(timeout - 100)
      const early = stop.pollUnsafe()
      yield* TestClock.adjust(1500)
      const [late, writesAtStop] = [stop.pollUnsafe(), writes]
      yield* Effect.andThen(responds.open, TestClock.adjust(100))

      assert.deepStrictEqual([early, late?._tag, hung.pollUnsafe()?._tag], [undefined, "Success", "Failure"])
      assert.strictEqual(writes, writesAtStop)
    })
)
