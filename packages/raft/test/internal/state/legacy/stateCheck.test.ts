/** Tests the cost of the state check: it inspects only what a command changed, for any state structure. */
import { assert, describe, it } from "@effect/vitest"
import { Equal, HashMap, HashSet, Option, Schema, type SchemaAST, SchemaTransformation } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import * as LegacyCheck from "../../../../src/internal/state/legacy/stateCheck.ts"
import * as Normalize from "../../../../src/internal/state/normalize/normalize.ts"
import type { Accept, Findings } from "../../../../src/internal/state/normalize/stateRule.ts"

type Codec = Schema.Codec<unknown, unknown>

let written = 0

/** A string that counts how often it is encoded. The value "lost" does not round-trip. */
const Counted = Schema.String.pipe(Schema.decodeTo(
  Schema.String,
  SchemaTransformation.transform({
    decode: (text) => text.slice(1),
    encode: (text) => {
      written++
      return text === "lost" ? "-" : `-${text}`
    }
  })
))

const Item = Schema.Struct({ id: Schema.Int, text: Counted })
type Item = typeof Item.Type

const size = 3000
const item = (id: number, text = `${id}`): Item => ({ id, text })
const items = Array.from({ length: size }, (_, id) => item(id))
const pairs = items.map((each) => [each.id, each] as const)
const byName = (all: ReadonlyArray<Item>) => Object.fromEntries(all.map((each) => [`item ${each.id}`, each]))
const isShort = Schema.isMaxLength(2 * size)

class Room extends Schema.Class<Room>("Room")({ name: Schema.String, items: Schema.Array(Item) }) {}
const Open = Schema.Struct({ state: Schema.Literal("open"), items: Schema.Array(Item) })
const Closed = Schema.Struct({ state: Schema.Literal("closed"), last: Schema.Array(Item) })

type Case = readonly [name: string, schema: Codec, before: unknown, after: unknown]

/** Schemas, each with a state and a next state that has one new item. */
const casesWith = (text: string): ReadonlyArray<Case> => {
  const added = item(size, text)
  const replaced = items.map((each) => each.id === 1700 ? item(1700, text) : each)
  return [
    ["an array that grows", Schema.Array(Item), items, [...items, added]],
    ["an array that slides", Schema.Array(Item), items, [...items.slice(1), added]],
    ["an array that slides by many", Schema.Array(Item), items, [...items.slice(700), added]],
    ["an array that grows at the front", Schema.Array(Item), items, [added, ...items]],
    ["a reversed array", Schema.Array(Item), items, [added, ...items.toReversed()]],
    ["an array with an element inserted in the middle", Schema.Array(Item), items, items.toSpliced(1500, 0, added)],
    ["an array that slides, with one element replaced", Schema.Array(Item), items, replaced.slice(5)],
    ["records that are copied", Schema.Array(Item), items, replaced.map((each) => ({ ...each }))],
    ["an array with a check", Schema.Array(Item).check(isShort), items, [...items.slice(1), added]],
    ["a non-empty array", Schema.NonEmptyArray(Item), items, [...items.slice(1), added]],
    ["a record", Schema.Record(Schema.String, Item), byName(items), byName(replaced)],
    ["a map", Schema.ReadonlyMap(Schema.Int, Item), new Map(pairs), new Map([...pairs, [size, added]])],
    ["a set", Schema.ReadonlySet(Item), new Set(items), new Set(replaced)],
    [
      "a hash map",
      Schema.HashMap(Schema.Int, Item),
      HashMap.fromIterable(pairs),
      HashMap.make(...pairs, [size, added])
    ],
    ["a hash set", Schema.HashSet(Item), HashSet.fromIterable(items), HashSet.fromIterable(replaced)],
    [
      "a sorted map",
      SortedMap.schema(Schema.Int, Item),
      SortedMap.fromIterable(pairs),
      SortedMap.fromIterable([...pairs.slice(1), [size, added]])
    ],
    ["a tuple", Schema.Tuple([Schema.Int, Schema.Array(Item)]), [1, items], [2, replaced]],
    ["an option", Schema.Option(Schema.Array(Item)), Option.some(items), Option.some(replaced)],
    [
      "a nested struct",
      Schema.Struct({ all: Open }),
      { all: { state: "open", items } },
      { all: { state: "open", items: replaced } }
    ],
    [
      "a union of structs",
      Schema.Union([Closed, Open]),
      { state: "open", items },
      { state: "open", items: replaced }
    ],
    ["an array or a number", Schema.NullOr(Schema.Union([Schema.Array(Item), Schema.Int])), items, replaced],
    ["a class", Room, new Room({ name: "a", items }), new Room({ name: "b", items: replaced })],
    [
      "a map of classes",
      Schema.HashMap(Schema.String, Room),
      HashMap.make(["a", new Room({ name: "a", items })]),
      HashMap.make([
        "a",
        new Room({ name: "a", items: replaced })
      ])
    ]
  ]
}

const legacyCheck = (ast: SchemaAST.AST): Accept => (before, after, findings) => {
  const error = LegacyCheck.make(ast)(before, after, (reason) => findings.invalid = reason)
  if (error !== undefined) throw new Error(error)
  return after
}

describe.each([["normalization", Normalize.make], ["the legacy check", legacyCheck]])("%s", (_, make) => {
  const noFindings = (): Findings => ({ invalid: undefined })

  it.each(casesWith("new"))("inspects only the new item: %s", (_, schema, before, after) => {
    const accept = make(schema.ast)
    assert.isTrue(Equal.equals(accept(undefined, before, noFindings()), before))
    written = 0

    const kept = accept(before, after, noFindings())
    assert.isAtLeast(written, 1)
    // An item is encoded twice, and a non-empty array also has a new first item.
    assert.isAtMost(written, 4)
    assert.isTrue(Equal.equals(kept, after))
  })

  it.each(casesWith("lost"))("finds an item that does not round-trip: %s", (_, schema, before, after) => {
    assert.throws(
      () => make(schema.ast)(before, after, noFindings()),
      /text: a string would be restored with other content/
    )
  })

  it("reports which collection check fails", () => {
    const findings = noFindings()
    const accept = make(Schema.Struct({ items: Schema.Array(Item).check(Schema.isMaxLength(size)) }).ast)

    accept({ items }, { items: [...items, item(1)] }, findings)
    assert.match(findings.invalid ?? "", /at most 3000/)
  })
})
