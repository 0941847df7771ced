/** Passes tables between this version and a released copy of the package in the same process. */
import { assert, it } from "@effect/vitest"
import { Result, Schema } from "effect"
import * as Current from "effect-raft/Table"
import { importModule, releasesSince } from "../released/Release.ts"

const transcriptOf = (owner: typeof Current, user: typeof Current) => {
  const Rows = owner.schema(Schema.Int, Schema.Int, {
    indexes: { byValue: (value) => [value], byGroup: (value) => [value % 7, value] },
    unique: ["byValue"]
  })
  let table = owner.fromIterable(Rows, Array.from({ length: 2000 }, (_, id) => [id, id * 37 % 4001] as const))
  return Array.from({ length: 60 }, (_, step) => {
    const stored = user.trySet(user.remove(table, step * 11), step * 41, 1000 + step * 13)
    const before = table
    table = user.expire(Result.getOrElse(stored, () => before), "byValue", { now: step < 30 ? step : 500 })
    return [
      user.isTable(table),
      Result.getOrUndefined(Result.flip(stored)),
      user.page(table, "byGroup", { prefix: [step % 7], limit: 40, isBackwards: step % 2 === 0 }),
      [...user.range(before, "byValue", { from: [990], to: [1100] })],
      // 0.8.0 has no `count`.
      (user.count ?? Current.count)(table, "byGroup", { prefix: [step % 7] }),
      user.due(table, "byValue")
    ]
  })
}

it.each(releasesSince("0.8.0"))("this version and %s read and update each other's tables", async (release) => {
  const released = await importModule<typeof Current>(release, "effect-raft/dist/Table.js")
  const expected = transcriptOf(released, released)
  assert.deepStrictEqual(transcriptOf(Current, Current), expected)
  assert.deepStrictEqual(transcriptOf(Current, released), expected)
  assert.deepStrictEqual(transcriptOf(released, Current), expected)
})
