import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Membership } from "effect-raft/engine"
import { Unreachable } from "effect-raft/RaftError"
import { Corrupt, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { SnapshotExport } from "../../../src/internal/machine/snapshotExport.ts"

describe("a node that exports its snapshot", () => {
  const snapshot = { index: 5, term: 1, membership: Membership.none, size: 1_000_000, checksum: 0 }
  const make = (maxBytes: number, readError?: StorageError) => {
    const clock = { time: 0, now: () => clock.time }
    const progress = { chunks: 0 }
    const readSnapshot = (_: unknown, offset: number, length: number) => {
      assert.isAbove(length, 0)
      return readError === undefined ? Effect.succeed(new Uint8Array(length).fill(offset)) : Effect.fail(readError)
    }
    const current = { state: { id: "n1", snapshot } }
    const onChunk = () => void progress.chunks++
    const exporter = new SnapshotExport({ storage: { readSnapshot }, clock, current, maxBytes, onChunk })
    return { clock, exporter, progress }
  }

  it.effect("sends chunks that fit into a response, and no bytes past the end", () =>
    Effect.gen(function*() {
      const { exporter, progress } = make(1000)
      const cases = [[7, 2000, 500], [7, 20, 20], [999_990, 20, 10], [1_000_000, 20, 0], [2_000_000, 20, 0]] as const
      for (const [offset, length, expected] of cases) {
        const chunk = yield* exporter.read({ offset, length })
        assert.deepStrictEqual(chunk, { snapshot, bytes: new Uint8Array(expected).fill(offset) })
      }
      assert.strictEqual(progress.chunks, cases.length)
      const large = yield* make(Number.POSITIVE_INFINITY).exporter.read({ offset: 0, length: 1_000_000 })
      assert.strictEqual(large.bytes.length, 256 * 1024)
    }))

  it.effect("reports why it cannot read its snapshot", () =>
    Effect.gen(function*() {
      const readError = new StorageError({ reason: new Corrupt({ path: "s", offset: 7, detail: "another checksum" }) })
      const error = yield* Effect.flip(make(1000, readError).exporter.read({ offset: 0, length: 10 }))
      const detail =
        `its snapshot cannot be read: ${readError.message}. Use another node, or send one write and try again`
      assert.deepStrictEqual(error, new Unreachable({ node: "n1", reason: "Refused", detail }))
    }))

  it.effect("delays new snapshots until the last chunk is sent, or for 30 seconds", () =>
    Effect.gen(function*() {
      const { clock, exporter } = make(1000)
      assert.isUndefined(exporter.whileExporting())
      for (const end of [exporter.read({ offset: 999_990, length: 10 }), Effect.void]) {
        yield* exporter.read({ offset: 0, length: 10 })
        const waiting = yield* Effect.forkChild(
          exporter.whileExporting() ?? assert.fail("the snapshot was not delayed")
        )
        const advance = (millis: number) =>
          Effect.andThen(Effect.sync(() => void (clock.time += millis)), TestClock.adjust(millis))
        yield* advance(29_000)
        assert.isUndefined(waiting.pollUnsafe())
        yield* end
        yield* advance(1250)
        assert.isDefined(waiting.pollUnsafe())
      }
    }))
})
