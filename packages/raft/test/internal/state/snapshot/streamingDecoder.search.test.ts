import { assert, describe, it } from "@effect/vitest"
import { HashMap, HashSet, Option, Schema } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import * as StateMigrations from "../../../../src/internal/service/format/stateMigrations.ts"
import * as ChunkPlan from "../../../../src/internal/state/snapshot/chunkPlan.ts"
import { JsonScanner } from "../../../../src/internal/state/snapshot/jsonScanner.ts"
import * as StreamingEncoder from "../../../../src/internal/state/snapshot/streamingEncoder.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Decodes the chunks, and counts the steps that this takes. */
const read = (
  plan: ChunkPlan.Plan,
  chunks: Iterable<Uint8Array>
): { readonly value: unknown; readonly steps: number } => {
  const source = new JsonScanner()
  const reading = StateMigrations.make({
    id: "test",
    codecs: { ...Codecs.make({ state: Schema.Null, commands: {} }), planFor: () => plan }
  }, []).decode(
    source
  )
  const waiting = [...chunks]
  let steps = 0
  let step = reading.next()
  while (step.done !== true) {
    if (step.value === "more") source.push(waiting.shift())
    else steps++
    step = reading.next()
  }
  return { value: step.value, steps }
}

const encode = (text: string) => new TextEncoder().encode(text)

/** Splits bytes into chunks of at most `maxBytes`. */
const split = (bytes: Uint8Array, maxBytes: number, random: SeededRandom): ReadonlyArray<Uint8Array> => {
  const chunks: Array<Uint8Array> = []
  for (let start = 0; start < bytes.length;) {
    const end = start + 1 + random.between(0, maxBytes)
    chunks.push(bytes.slice(start, end))
    start = end
  }
  return chunks
}

/** Lists the elements of hash maps and sets without their internal structure. */
const normalize = (value: unknown): unknown => {
  if (HashMap.isHashMap(value)) return { map: HashMap.toEntries(value).map(normalize) }
  if (HashSet.isHashSet(value)) return { set: [...value].map(normalize) }
  if (SortedMap.isSortedMap(value)) return { sorted: [...value] }
  if (Array.isArray(value)) return value.map(normalize)
  if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
  return Object.entries(value).map(([name, field]) => [name, normalize(field)]).sort()
}

const long = "x".repeat(50_000)
const many = <A>(count: number, element: (i: number) => A) => Array.from({ length: count }, (_, i) => element(i))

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
  rooms: HashMap.fromIterable(many(300, (i) =>
    [
      `room ${i}`,
      {
        messages: many(i % 50 === 0 ? 2000 : 3, (each) => `${each} \\ "höher" 🦀`),
        ...(i % 2 === 0 && { owner: "me" })
      }
    ] as const)),
  closed: HashSet.fromIterable(many(3000, (i) => i)),
  marks: new Map([[1, many(40_000, (i) => i / 3)], [2, [-0, Number.NaN, Number.POSITIVE_INFINITY]], [3, []]]),
  notes: { ["__proto__"]: new Set([1n, 2n]), a: new Set(many(30_000, BigInt)) }
}

const samples: ReadonlyArray<readonly [string, Codec, unknown]> = [
  ["a struct of collections", Rooms, rooms],
  ["a struct without its optional fields", Rooms, { name: "", rooms: HashMap.empty(), closed: null, notes: {} }],
  ["an optional collection that is undefined", Rooms, { ...rooms, marks: undefined }],
  ["long strings", Schema.Array(Schema.String), many(30, (i) => `${i}${long}`)],
  ["one long string", Schema.Array(Schema.String), [long.repeat(10), "short"]],
  ["an array of arrays", Schema.Array(Schema.Array(Schema.Int)), [many(100_000, (i) => i), [], [1]]],
  [
    "a sorted map",
    SortedMap.schema(Schema.Tuple([Schema.Int, Schema.String]), Schema.Array(Schema.Int)),
    SortedMap.fromIterable(many(3000, (i) => [[i % 100, `${i}`] as const, [i]] as const))
  ],
  ["a string", Schema.String, `"`],
  [
    "an option",
    Schema.Array(Schema.Option(Schema.Int)),
    many(100, (i) => i % 2 === 0 ? Option.none() : Option.some(i))
  ]
]

describe("a state that is decoded in chunks", () => {
  it.each(samples)("equals the encoded state for any chunk boundaries: %s", (_, schema, value) => {
    const plan = ChunkPlan.make(schema.ast)
    const chunks = [...StreamingEncoder.make(plan)(value)]
    const bytes = encode(chunks.map((chunk) => new TextDecoder().decode(chunk)).join(""))
    const random = new SeededRandom(1)

    for (const input of [chunks, [bytes], split(bytes, 200_000, random), split(bytes, 5000, random)]) {
      assert.deepStrictEqual(normalize(read(plan, input).value), normalize(value))
    }
    // Valid JSON with and without spaces. JSON has no -0.
    const spaced = encode(JSON.stringify(JSON.parse(new TextDecoder().decode(bytes)), null, 2))
    if (schema !== Rooms) {
      assert.deepStrictEqual(normalize(read(plan, split(spaced, 9000, random)).value), normalize(value))
    }
  })

  it("is immutable, however many elements it has", () => {
    const bytes = encode(JSON.stringify(many(10_000, (i) => [i, i])))
    const { value } = read(ChunkPlan.make(Schema.HashMap(Schema.Int, Schema.Int).ast), [bytes])
    const map = HashMap.isHashMap(value) ? value : assert.fail("expected a HashMap")
    HashMap.set(map, -1, 0)
    assert.isFalse(HashMap.has(map, -1))
  })

  it("is rejected if a field is missing or trailing data follows", () => {
    const plan = ChunkPlan.make(Schema.Struct({ all: Schema.Array(Schema.Int), one: Schema.Int }).ast)
    assert.throws(() => read(plan, [encode(`{"one":1}`)]), /the field all is missing/)
    assert.throws(() => read(plan, [encode(`{"one":1,"all":[]}{}`)]), /expected the end of the input/)
  })

  it("is rejected if a key is not a string", () => {
    const plan = ChunkPlan.make(Schema.Struct({ all: Schema.Array(Schema.Int) }).ast)
    assert.throws(() => read(plan, [encode(`{"all":[],1:2}`)]), /a key is not a string/)
  })

  it("is rejected if a newer version wrote it", () => {
    const plan = ChunkPlan.make(Schema.Int.ast)
    assert.throws(() => read(plan, [encode(`{"effect-raft/state":2,"value":1}`)]), /has state version 2/)
  })

  it("is decoded in many short steps", () => {
    const bytes = encode(JSON.stringify(many(100_000, String)))

    assert.isAbove(read(ChunkPlan.make(Schema.Array(Schema.String).ast), [bytes]).steps, 80)
  })

  it("is decoded in many short steps, however small its elements are", () => {
    const bytes = encode(JSON.stringify(many(10_000, (i) => i)))

    assert.isAtLeast(read(ChunkPlan.make(Schema.HashSet(Schema.Int).ast), [bytes]).steps, 200)
  })

  it("is rejected whenever JSON.parse rejects it, and otherwise equals its result", () => {
    const random = new SeededRandom(2)
    const valid = `{"a": [1, 2.5, [], ["x,]", "\\\\\\""]], "b": {"c": null, "d{": [true]}, "e": "\\u0041"}`
    const Objects = ChunkPlan.make(Schema.Record(Schema.String, Schema.Record(Schema.String, Schema.Any)).ast)
    const Arrays = ChunkPlan.make(Schema.Array(Schema.Array(Schema.Any)).ast)
    const parse = (text: string): unknown => {
      try {
        return { value: JSON.parse(text) }
      } catch {
        return "rejected"
      }
    }
    const parseChunks = (plan: ChunkPlan.Plan, text: string): unknown => {
      try {
        return { value: read(plan, split(encode(text), 3, random)).value }
      } catch {
        return "rejected"
      }
    }
    const characters = `[]{},:"\\ 0-1nul`
    let rejected = 0
    for (let iteration = 0; iteration < Seeds.amount(1500, 1500, 750); iteration++) {
      const at = random.between(0, valid.length)
      const character = random.pick([...characters])
      const text = valid.slice(0, at) + character + valid.slice(at + (random.happens() ? 1 : 0))
      const objects = `{"x":${text}}`
      const arrays = `[[${text}],[]]`
      const expected = parse(objects)
      if (expected === "rejected") rejected++
      // Both give the same value if it matches the schema. The schema rejects all other values.
      for (const [plan, input] of [[Objects, objects], [Arrays, arrays]] as const) {
        const found = parseChunks(plan, input)
        if (found !== "rejected") assert.deepStrictEqual(found, parse(input), input)
        else if (plan === Arrays) assert.strictEqual(parse(input), "rejected", input)
      }
    }
    assert.isAbove(rejected, 300)
  })
})
