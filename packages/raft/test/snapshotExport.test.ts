import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Membership } from "effect-raft/engine"
import { Unreachable } from "effect-raft/RaftError"
import { Corrupt, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { SnapshotExport } from "../src/internal/driver/snapshots/snapshotExport.ts"

describe("a node whose snapshot is copied", () => {
  const snapshot = { index: 5, term: 1, membership: Membership.none, size: 1_000_000, checksum: 0 }
  const make = (maxBytes: number, fault?: StorageError) => {
    const clock = { time: 0, now: () => clock.time }
    const progress = { pieces: 0 }
    const readSnapshot = (_: unknown, offset: number, length: number) => {
      assert.isAbove(length, 0)
      return fault === undefined ? Effect.succeed(new Uint8Array(length).fill(offset)) : Effect.fail(fault)
    }
    const current = { state: { id: "n1", snapshot } }
    const onPiece = () => void progress.pieces++
    const pieces = new SnapshotExport({ storage: { readSnapshot }, clock, current, maxBytes, onChunk: onPiece })
    return { clock, pieces, progress }
  }

  it.effect("sends pieces that fit into an answer, and none behind the end", () =>
    Effect.gen(function*() {
      const { pieces, progress } = make(1000)
      const cases = [[7, 2000, 500], [7, 20, 20], [999_990, 20, 10], [1_000_000, 20, 0], [2_000_000, 20, 0]] as const
      for (const [offset, length, expected] of cases) {
        const piece = yield* pieces.read({ offset, length })
        assert.deepStrictEqual(piece, { snapshot, bytes: new Uint8Array(expected).fill(offset) })
      }
      assert.strictEqual(progress.pieces, cases.length)
      const large = yield* make(Number.POSITIVE_INFINITY).pieces.read({ offset: 0, length: 1_000_000 })
      assert.strictEqual(large.bytes.length, 256 * 1024)
    }))

  it.effect("says why it cannot read its snapshot", () =>
    Effect.gen(function*() {
      const fault = new StorageError({ reason: new Corrupt({ path: "s", offset: 7, detail: "another checksum" }) })
      const error = yield* Effect.flip(make(1000, fault).pieces.read({ offset: 0, length: 10 }))
      const detail = `its snapshot cannot be read: ${fault.message}`
      assert.deepStrictEqual(error, new Unreachable({ node: "n1", reason: "Refused", detail }))
    }))

  it.effect("takes no other one until the last piece was sent, or for half a minute", () =>
    Effect.gen(function*() {
      const { clock, pieces } = make(1000)
      assert.isUndefined(pieces.whileExporting())
      for (const end of [pieces.read({ offset: 999_990, length: 10 }), Effect.void]) {
        yield* pieces.read({ offset: 0, length: 10 })
        const waiting = yield* Effect.forkChild(pieces.whileExporting() ?? assert.fail("it does not wait"))
        const pass = (millis: number) =>
          Effect.andThen(Effect.sync(() => void (clock.time += millis)), TestClock.adjust(millis))
        yield* pass(29_000)
        assert.isUndefined(waiting.pollUnsafe())
        yield* end
        yield* pass(1250)
        assert.isDefined(waiting.pollUnsafe())
      }
    }))
})
