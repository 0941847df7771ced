/** A database reports its hash without a command. Otherwise an idle cluster could never confirm a copy. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Text from "effect-raft/shared/Text"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { definitionOf } from "../../../../src/internal/member/replica/sqlPart.ts"
import { encode } from "../../../../src/internal/statements/protocol/commandCodec.ts"

const open = Effect.fnUntraced(function*(file: string) {
  const { machine } = yield* definitionOf({ file }).open
  const hash = Effect.gen(function*() {
    yield* machine.disk!.position
    const state = machine.keep!()
    yield* state?.ready ?? Effect.void
    return state && [...state.bytes()].map(Text.decode).join()
  })
  return { machine, hash }
})

it.live("a restored or reopened database has the hash of its source", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "copy.db")
    const source = yield* open(":memory:")
    assert.isUndefined(yield* source.hash)
    const payload = encode({ base: 0, ignoresForeignKeys: false, steps: [] })
    yield* source.machine.apply([{ position: { term: 1, index: 3 }, payload, now: 5000 }])
    const expected = yield* source.hash
    assert.isDefined(expected)
    for (const path of [":memory:", file]) {
      yield* Effect.scoped(Effect.gen(function*() {
        const copy = yield* open(path)
        yield* copy.machine.restore(yield* source.machine.snapshot)
        assert.strictEqual(yield* copy.hash, expected)
      }))
    }
    assert.strictEqual(yield* (yield* open(file)).hash, expected)
  }).pipe(Effect.scoped))
