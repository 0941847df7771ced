/** A member's cache of row hashes. */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { RecentHashes } from "../../../src/internal/operator/recentHashes.ts"
import { encodeV2 } from "../../../src/internal/protocol/commandCodec.ts"
import { Pending } from "../../../src/internal/workers/applyPipeline.ts"

it.effect("a pipelined scan that has failed has no hash after a rebuild, so that the operator stops retrying", () =>
  Effect.gen(function*() {
    const hashes = new RecentHashes()
    const machine = hashes.observe({
      apply: () => Effect.succeed([new Pending(Effect.die(new Error("malformed")), 5, 4)]),
      read: () => Effect.void,
      snapshot: Effect.succeed(Stream.empty),
      restore: () => Effect.void
    })
    yield* machine.apply([{ position: { term: 1, index: 5 }, payload: encodeV2({ kind: "verify", id: "key" }) }])
    const hash = hashes.hashAt({ read: () => Effect.void }, 5)
    assert.strictEqual((yield* Effect.flip(hash))._tag, "Unknown")
    yield* machine.restore(Stream.empty)
    assert.isNull(yield* hash)
  }))
