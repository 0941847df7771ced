import { assert, it } from "@effect/vitest"
import { Result, Schema } from "effect"
import * as Base64Url from "effect/encoding/Base64Url"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../test/fixtures/Seeds.ts"
import { compare, type Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { decode, encode } from "../../../src/internal/table/stringCursor.ts"
import * as Table from "../../../src/Table.ts"

const scalars = [
  0,
  -0,
  1,
  7,
  5e-324,
  NaN,
  Infinity,
  -Infinity,
  -(2n ** 70n),
  true,
  false,
  "",
  "NaN",
  "\ud83d",
  "😀\"\0"
]

const positionOf = (random: SeededRandom): Array<Key> =>
  Array.from(
    { length: random.between(0, 4) },
    () => scalars[random.between(0, scalars.length + 2)] ?? positionOf(random)
  )

it.each(Seeds.several(2, 20))("decodes each position, and rejects each damaged cursor: seed %i", (seed) => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 1000; round++) {
    const position = positionOf(random)
    const cursor = encode(position, "scope")
    assert.match(cursor, /^[\w-]+$/)
    assert.strictEqual(compare(decode(cursor, "scope")!, position), 0)
    assert.isUndefined(decode(cursor, "other"))
    const at = random.between(0, cursor.length)
    const [start, noise] = [cursor.slice(0, at), String.fromCharCode(random.between(0, 130))]
    for (const rest of ["", cursor.slice(at + 1), noise + cursor.slice(at), noise + cursor.slice(at + 1)]) {
      if (start + rest !== cursor) assert.isUndefined(decode(start + rest, "scope"))
    }
  }
})

it("rejects other JSON, other types and an oversized cursor", () => {
  const texts = ["1", "[null]", "[{}]", `[{"bigint":"x"}]`, `[{"number":{"toString":1}}]`, "[".repeat(3000)]
  const cursors = [...texts.map((text) => `${Base64Url.encode(text)}00000000`), [1], encode(["a".repeat(4000)], "")]
  for (const cursor of cursors) assert.isUndefined(decode(cursor, ""))
})

it.each([false, true])("no position with a valid checksum leaves the range: backwards %s", (isBackwards) => {
  const Rows = Table.schema(Schema.Int, Schema.Int, { indexes: { byGroup: (group) => [group] } })
  const rows = Table.fromIterable(Rows, Array.from({ length: 30 }, (_, id) => [id, id % 3]))
  const [random, seen] = [new SeededRandom(1), new Set<number>()]
  for (let round = 0; round < 500; round++) {
    const cursor = encode(positionOf(random), ["byGroup", [1], "", isBackwards])
    const options = { prefix: [1], from: [1, 5], to: [1, 14], isBackwards, cursor, limit: 30 } as const
    for (const [id] of Result.getOrThrow(Table.tryPage(rows, "byGroup", options)).entries) seen.add(id)
  }
  assert.sameMembers([...seen], [7, 10, 13])
})
