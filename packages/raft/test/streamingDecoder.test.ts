import { assert, describe, it } from "@effect/vitest"
import { HashMap, HashSet, Option, Schema } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import * as ChunkPlan from "../src/internal/service/snapshot/chunkPlan.ts"
import { JsonScanner } from "../src/internal/service/snapshot/jsonScanner.ts"
import * as StreamingEncoder from "../src/internal/service/snapshot/streamingEncoder.ts"
import * as StateMigrations from "../src/internal/service/upgrade/stateMigrations.ts"
import { Chance } from "./Chance.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Reads the pieces, and counts the steps that it took. */
const read = (
  form: ChunkPlan.Plan,
  pieces: Iterable<Uint8Array>
): { readonly value: unknown; readonly portions: number } => {
  const source = new JsonScanner()
  const reading = StateMigrations.make({
    id: "test",
    codecs: { state: form, checkState: () => undefined, stateFingerprint: "", stripUnknown: (_, state) => state }
  }, []).decode(
    source
  )
  const waiting = [...pieces]
  let portions = 0
  let step = reading.next()
  while (step.done !== true) {
    if (step.value === "more") source.push(waiting.shift())
    else portions++
    step = reading.next()
  }
  return { value: step.value, portions }
}

const encode = (text: string) => new TextEncoder().encode(text)

/** Cuts bytes into pieces of up to `most`. */
const cut = (bytes: Uint8Array, most: number, chance: Chance): ReadonlyArray<Uint8Array> => {
  const pieces: Array<Uint8Array> = []
  for (let start = 0; start < bytes.length;) {
    const end = start + 1 + chance.between(0, most)
    pieces.push(bytes.slice(start, end))
    start = end
  }
  return pieces
}

/** Shows the elements of hash maps and sets without their inner structure. */
const shown = (value: unknown): unknown => {
  if (HashMap.isHashMap(value)) return { map: HashMap.toEntries(value).map(shown) }
  if (HashSet.isHashSet(value)) return { set: [...value].map(shown) }
  if (SortedMap.isSortedMap(value)) return { sorted: [...value] }
  if (Array.isArray(value)) return value.map(shown)
  if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
  return Object.entries(value).map(([name, field]) => [name, shown(field)]).sort()
}

const long = "x".repeat(50_000)
const many = <A>(count: number, member: (place: number) => A) =>
  Array.from({ length: count }, (_, place) => member(place))

const Rooms = Schema.Struct({
  name: Schema.String,
  rooms: Schema.HashMap(
    Schema.String,
    Schema.Struct({ messages: Schema.Array(Schema.String), owner: Schema.optionalKey(Schema.String) })
  ),
  closed: Schema.NullOr(Schema.HashSet(Schema.Int)),
  marks: Schema.optional(Schema.ReadonlyMap(Schema.Int, Schema.Array(Schema.Number))),
  notes: Schema.Record(Schema.String, Schema.ReadonlySet(Schema.BigInt))
})

const rooms = {
  name: `a "name"`,
  rooms: HashMap.fromIterable(many(300, (place) =>
    [
      `room ${place}`,
      {
        messages: many(place % 50 === 0 ? 2000 : 3, (each) => `${each} \\ "höher" 🦀`),
        ...(place % 2 === 0 && { owner: "me" })
      }
    ] as const)),
  closed: HashSet.fromIterable(many(3000, (place) => place)),
  marks: new Map([[1, many(40_000, (place) => place / 3)], [2, [-0, Number.NaN, Number.POSITIVE_INFINITY]], [3, []]]),
  notes: { ["__proto__"]: new Set([1n, 2n]), a: new Set(many(30_000, BigInt)) }
}

const samples: ReadonlyArray<readonly [string, Codec, unknown]> = [
  ["a struct of collections", Rooms, rooms],
  ["one without what is optional", Rooms, { name: "", rooms: HashMap.empty(), closed: null, notes: {} }],
  ["an optional collection that is undefined", Rooms, { ...rooms, marks: undefined }],
  ["long texts", Schema.Array(Schema.String), many(30, (place) => `${place}${long}`)],
  ["one long text", Schema.Array(Schema.String), [long.repeat(10), "short"]],
  ["an array of arrays", Schema.Array(Schema.Array(Schema.Int)), [many(100_000, (place) => place), [], [1]]],
  [
    "a sorted map",
    SortedMap.schema(Schema.Tuple([Schema.Int, Schema.String]), Schema.Array(Schema.Int)),
    SortedMap.fromIterable(many(3000, (place) => [[place % 100, `${place}`] as const, [place]] as const))
  ],
  ["a text", Schema.String, `"`],
  [
    "an option",
    Schema.Array(Schema.Option(Schema.Int)),
    many(100, (place) => place % 2 === 0 ? Option.none() : Option.some(place))
  ]
]

describe("a state that is read in pieces", () => {
  it.each(samples)("is the state that was written, wherever its bytes are cut: %s", (_, schema, value) => {
    const form = ChunkPlan.make(schema.ast)
    const pieces = [...StreamingEncoder.make(form)(value)]
    const bytes = encode(pieces.map((piece) => new TextDecoder().decode(piece)).join(""))
    const chance = new Chance(1)

    for (const given of [pieces, [bytes], cut(bytes, 200_000, chance), cut(bytes, 5000, chance)]) {
      assert.deepStrictEqual(shown(read(form, given).value), shown(value))
    }
    // Valid JSON with and without spaces. JSON has no -0.
    const spaced = encode(JSON.stringify(JSON.parse(new TextDecoder().decode(bytes)), null, 2))
    if (schema !== Rooms) {
      assert.deepStrictEqual(shown(read(form, cut(spaced, 9000, chance)).value), shown(value))
    }
  })

  it("cannot be changed afterwards, however many members it has", () => {
    const bytes = encode(JSON.stringify(many(10_000, (place) => [place, place])))
    const { value } = read(ChunkPlan.make(Schema.HashMap(Schema.Int, Schema.Int).ast), [bytes])
    const map = HashMap.isHashMap(value) ? value : assert.fail("it is no map")
    HashMap.set(map, -1, 0)
    assert.isFalse(HashMap.has(map, -1))
  })

  it("is refused if something is missing, or comes behind it", () => {
    const form = ChunkPlan.make(Schema.Struct({ all: Schema.Array(Schema.Int), one: Schema.Int }).ast)
    assert.throws(() => read(form, [encode(`{"one":1}`)]), /the field all is missing/)
    assert.throws(() => read(form, [encode(`{"one":1,"all":[]}{}`)]), /expected the end of the input/)
  })

  it("is refused if the name of a field is no text", () => {
    const form = ChunkPlan.make(Schema.Struct({ all: Schema.Array(Schema.Int) }).ast)
    assert.throws(() => read(form, [encode(`{"all":[],1:2}`)]), /a key is not a string/)
  })

  it("is refused if a later release has written it", () => {
    const form = ChunkPlan.make(Schema.Int.ast)
    assert.throws(() => read(form, [encode(`{"effect-raft/state":2,"value":1}`)]), /has state version 2/)
  })

  it("is read in many short steps", () => {
    const bytes = encode(JSON.stringify(many(100_000, String)))

    assert.isAbove(read(ChunkPlan.make(Schema.Array(Schema.String).ast), [bytes]).portions, 80)
  })

  it("is read in many short steps, however short its members are", () => {
    const bytes = encode(JSON.stringify(many(10_000, (place) => place)))

    assert.isAtLeast(read(ChunkPlan.make(Schema.HashSet(Schema.Int).ast), [bytes]).portions, 200)
  })

  it("is refused where JSON.parse refuses it, and otherwise equal to its result", () => {
    const chance = new Chance(2)
    const sound = `{"a": [1, 2.5, [], ["x,]", "\\\\\\""]], "b": {"c": null, "d{": [true]}, "e": "\\u0041"}`
    const Objects = ChunkPlan.make(Schema.Record(Schema.String, Schema.Record(Schema.String, Schema.Any)).ast)
    const Arrays = ChunkPlan.make(Schema.Array(Schema.Array(Schema.Any)).ast)
    const parse = (text: string): unknown => {
      try {
        return { value: JSON.parse(text) }
      } catch {
        return "refused"
      }
    }
    const parsePieces = (form: ChunkPlan.Plan, text: string): unknown => {
      try {
        return { value: read(form, cut(encode(text), 3, chance)).value }
      } catch {
        return "refused"
      }
    }
    const characters = `[]{},:"\\ 0-1nul`
    let refused = 0
    for (let turn = 0; turn < 1500; turn++) {
      const at = chance.between(0, sound.length)
      const character = chance.pick([...characters])
      const text = sound.slice(0, at) + character + sound.slice(at + (chance.happens() ? 1 : 0))
      const objects = `{"x":${text}}`
      const arrays = `[[${text}],[]]`
      const expected = parse(objects)
      if (expected === "refused") refused++
      // Both give the same value if it fits the schema. The schema refuses all others.
      for (const [form, given] of [[Objects, objects], [Arrays, arrays]] as const) {
        const found = parsePieces(form, given)
        if (found !== "refused") assert.deepStrictEqual(found, parse(given), given)
        else if (form === Arrays) assert.strictEqual(parse(given), "refused", given)
      }
    }
    assert.isAbove(refused, 300)
  })
})
