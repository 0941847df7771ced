import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../../../src/internal/commands/sessions/sessionTableSnapshot.ts"

describe("the session table of a snapshot", () => {
  it.effect.each([0, 1, 2])(
    "is restored if the state machine reads its stream %d times",
    (times) =>
      Effect.gen(function*() {
        const stored = new SessionTable()
        stored.restore({ ...stored.save(), now: 4000 })
        const bytes = [...SessionTableSnapshot.encode(stored), 1, 2]
        const reads: Array<unknown> = []
        const restore = <E>(chunks: Stream.Stream<Uint8Array, E>) =>
          Effect.replicateEffect(
            Effect.map(Stream.runCollect(chunks), (all) => reads.push(all.flatMap((each) => [...each]))),
            times,
            { discard: true }
          )

        const restored = new SessionTable()
        yield* SessionTableSnapshot.restore(
          { restore },
          restored,
          Stream.fromIterable(bytes.map((byte) => Uint8Array.of(byte)), { chunkSize: 1 })
        )
        assert.deepStrictEqual([restored.now, reads], [4000, Array.from({ length: times }, () => [1, 2])])
      })
  )
})
