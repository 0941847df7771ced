/** Paths, pages and export lines of states as users declare them. */
import { assert, describe, it } from "@effect/vitest"
import { Chunk, DateTime, HashMap, HashSet, Option, Redacted, Schema } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import * as Table from "effect-raft/Table"
import type { StateRequest } from "../../../src/internal/inspection/contract.ts"
import * as ExportLines from "../../../src/internal/inspection/exportLines.ts"
import { shapeOf } from "../../../src/internal/inspection/jsonShape.ts"
import { collectionsIn, type Typed } from "../../../src/internal/inspection/stateTree.ts"
import { viewOf } from "../../../src/internal/inspection/stateView.ts"
import { withoutPauses } from "../../../src/internal/primitives/withoutPauses.ts"
import { hiding } from "../../../src/internal/schema/codec/parsers/redactedJson.ts"
import type { Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { type Codec, declarationsOf } from "../../fixtures/DeclaredStates.ts"

type Request = Omit<StateRequest, "service">

const typed = <A>({ ast }: Schema.Schema<A>, value: NoInfer<A>): Typed => ({ ast: hiding(ast), value })
const stepsOf = (state: Typed, request: Request) => viewOf(state, 1, { service: "s", ...request }, Infinity)
const valueAt = (state: Typed, ...path: Array<Schema.Json>) => {
  const view = withoutPauses(stepsOf(state, { path }))
  return view._tag === "Value" ? view.value : assert.fail("it is a page")
}
const page = (state: Typed, request: Request) => {
  const view = withoutPauses(stepsOf(state, request))
  return view._tag === "Page" ? view : assert.fail("it is a value")
}
const allRows = (state: Typed, request: Request = {}): ReturnType<typeof page>["rows"] => {
  const { next, rows } = page(state, { limit: 2, ...request })
  return next === null ? rows : [...rows, ...allRows(state, { ...request, cursor: next })]
}
const keys = (state: Typed, request: Request) => allRows(state, request).map(({ key }) => key)
const linesOf = (state: Typed) =>
  String(Buffer.concat([...ExportLines.make("s", 1, state).chunks])).trimEnd().split("\n").map((l) => JSON.parse(l))
const upTo = (length: number) => Array.from({ length }, (_, at) => at)

class Post extends Schema.Class<Post>("Post")({
  at: Schema.DateTimeUtc,
  tags: Schema.Array(Schema.String),
  note: Schema.OptionFromOptionalKey(Schema.String),
  token: Schema.Redacted(Schema.String)
}) {}
const Posts = Table.schema(Schema.Int, Post, {
  indexes: { byDate: ({ at }) => [at], byTag: { keys: ({ at, tags }) => tags.map((tag) => [tag, at] as const) } }
})
const post = (id: number) =>
  new Post({
    at: DateTime.makeUnsafe(Date.UTC(2030, 0, 9 - id)),
    tags: id % 2 === 0 ? ["2030", "all"] : ["all"],
    note: Option.none(),
    token: Redacted.make("secret")
  })
const postsOf = (count: number) => Table.fromIterable(Posts, upTo(count).map((id) => [id, post(id)]))
const posts = typed(Posts, postsOf(5))

describe.each([["secret", (ast: Typed["ast"]) => ast], ["<redacted>", hiding]])("with tokens as %s", (token, show) => {
  it.each(Object.entries(declarationsOf(Posts, Table.empty(Posts))))("a table in %s", (_, { schema, wrap }) => {
    const state = { ast: show(schema.ast), value: wrap(postsOf(5)) }
    const { path } = collectionsIn(state)[0]!
    assert.deepStrictEqual(valueAt(state, ...path, "1"), { at: "2030-01-08T00:00:00.000Z", tags: ["all"], token })
    assert.deepStrictEqual(keys(state, { path, index: "byDate" }), [4, 3, 2, 1, 0])
    const json = JSON.stringify(Schema.encodeSync(Schema.toCodecJson(schema))(state.value)).replaceAll("secret", token)
    assert.deepStrictEqual(valueAt(state), JSON.parse(json))
    const [header, ...rows] = linesOf(state)
    const pairs = JSON.stringify(rows.map(({ key, value }) => [key, value]))
    assert.deepStrictEqual(JSON.parse(JSON.stringify(header.state).replace("[]", pairs)), JSON.parse(json))
  })
})

const pairs = upTo(5).map((at) => [at, at] as const)

it.each([
  ["Array", typed(Schema.NonEmptyArray(Schema.Int), [0, 1, 2, 3, 4])],
  ["Chunk", typed(Schema.Chunk(Schema.Int), Chunk.range(0, 4))],
  ["Set", typed(Schema.ReadonlySet(Schema.Int), new Set(upTo(5)))],
  ["HashSet", typed(Schema.HashSet(Schema.Int), HashSet.fromIterable(upTo(5)))],
  ["Map", typed(Schema.ReadonlyMap(Schema.Int, Schema.Int), new Map(pairs))],
  ["HashMap", typed(Schema.HashMap(Schema.Int, Schema.Int), HashMap.fromIterable(pairs))],
  ["SortedMap", typed(SortedMap.schema(Schema.Int, Schema.Int), SortedMap.fromIterable(pairs))],
  ["Record", typed(Schema.Record(Schema.Int, Schema.Int), Object.fromEntries(pairs))]
])("pages and exports have each row of a %s once", (kind, state) => {
  assert.strictEqual(collectionsIn(state)[0]?.collection.kind, kind)
  assert.sameMembers(allRows(state).map(({ value }) => value), upTo(5))
  assert.deepStrictEqual(linesOf(state).slice(1).map(({ key, value }) => ({ key, value })), [...allRows(state)])
  assert.throws(() => valueAt(state, 5), /no row|no keys/)
  if (!kind.endsWith("Set")) assert.strictEqual(valueAt(state, "3"), 3)
})

it.each<[Codec, unknown, Schema.Json]>([
  [Schema.String.pipe(Schema.brand("Id")), "007", "007"],
  [Schema.String, "7", 7],
  [Schema.BigInt, 9007199254740993n, "9007199254740993"],
  [Schema.Union([Schema.String, Schema.Int]), 7, "7"],
  [Schema.Tuple([Schema.String, Schema.Int]), ["a", 1], `["a",1]`],
  [Schema.Redacted(Schema.String), Redacted.make("secret"), "secret"]
])("the schema of the keys interprets a key (%#)", (Key, key, given) => {
  assert.strictEqual(valueAt(typed(Schema.HashMap(Key, Schema.Int), HashMap.make([key, 1])), given), 1)
})

it("bounds may be dates, tags, numbers, and the starts of tuples or strings", () => {
  assert.deepStrictEqual(keys(posts, { index: "byDate", from: ["2030-01-06"], to: ["2030-01-08T00:00"] }), [3, 2])
  assert.deepStrictEqual(keys(posts, { index: "byTag", prefix: ["2030"], isBackwards: true }), [0, 2, 4])
  assert.deepStrictEqual(keys(posts, { index: "byTag", prefix: ["2030"], from: ["2030", "2030-01-07"] }), [2, 0])
  assert.deepInclude(page(posts, { index: "byTag", prefix: ["all"], limit: 1 }), { size: 5 })
  assert.deepStrictEqual(keys(posts, { from: ["1"], to: [4] }), [1, 2, 3])
  assert.isEmpty(keys(typed(Posts, postsOf(0)), { index: "byDate", from: ["2030-01-06"] }))
  const Tuples = SortedMap.schema(Schema.Tuple([Schema.BigInt, Schema.Boolean]), Schema.Int)
  const tuples = typed(Tuples, SortedMap.make<readonly [bigint, boolean], number>([[1n, true], 1], [[2n, false], 2]))
  assert.deepStrictEqual(keys(tuples, { prefix: ["2", "false"] }), [["2", false]])
  const words = typed(SortedMap.schema(Schema.String, Schema.Int), SortedMap.make<string, number>(["ab", 1], ["b", 2]))
  assert.deepStrictEqual(keys(words, { prefix: ["a"] }), ["ab"])
  assert.deepStrictEqual(keys(typed(Schema.Array(Schema.Int), upTo(3)), { isBackwards: true }), [2, 1, 0])
})

it("a cursor survives the removal of its row", () => {
  const cursor = page(posts, { limit: 2 }).next!
  assert.deepStrictEqual(keys(typed(Posts, Table.remove(postsOf(5), 1)), { cursor }), [2, 3, 4])
})

it("the cursor of an index does not contain a hidden secret", () => {
  const Tokens = Table.schema(Schema.Int, Schema.Redacted(Schema.String), {
    indexes: { byToken: (token) => [Redacted.value(token)] }
  })
  const tokensOf = (ids: Array<number>) =>
    typed(Tokens, Table.fromIterable(Tokens, ids.map((id) => [id, Redacted.make(`secret${100 + id}`)])))
  const [tokens, range] = [tokensOf(upTo(200)), { index: "byToken", from: ["secret110"], to: ["secret290"] }]
  const cursor = page(tokens, range).next!
  assert.notInclude(String(Buffer.from(cursor, "base64url")), "secret")
  assert.deepStrictEqual(keys(tokens, range), upTo(190).slice(10))
  assert.deepStrictEqual(keys(tokens, { ...range, isBackwards: true }), upTo(190).slice(10).toReversed())
  assert.deepStrictEqual(keys(tokensOf(upTo(200).slice(5)), { ...range, cursor }), upTo(190).slice(30))
  assert.isEmpty(keys(tokensOf(upTo(15)), { ...range, cursor }))
})

it.each<[Request, string]>([
  [{ path: [1, "tag"] }, "Did you mean tags?"],
  [{ path: [1, "constructor"] }, "Choose from at, tags, note, token"],
  [{ path: [1, "token", "value"] }, "has no fields or rows"],
  [{ path: ["one"] }, "the keys of this Table are number"],
  [{ index: "bydate" }, "Did you mean byDate?"],
  [{ index: "byDate", from: ["yesterday"] }, "must be a number or an ISO 8601 date"],
  [{ index: "byTag", prefix: ["all"], from: ["2030-01-07"] }, "must start with the prefix"],
  [{ index: "byDate", cursor: page(posts, { limit: 1 }).next! }, "belongs to another listing"],
  [{ path: [1], index: "byDate" }, "leads to a collection"],
  [{ path: [1, "tags"], from: [1] }, "has ranges"],
  [{ limit: 1001 }, "from 1 to 1000"],
  [{ path: upTo(65) }, "at most 64"]
])("a wrong request is explained: %j", (request, message) => assert.throws(() => page(posts, request), message))

it("a large nested collection is summarized in a page, and exported in small chunks", () => {
  const state = typed(Schema.Record(Schema.String, Schema.Struct({ posts: Posts })), { a: { posts: postsOf(5000) } })
  assert.deepStrictEqual(allRows(state), [{ key: "a", value: { posts: "<Table of 5000 rows>" } }])
  assert.isNotEmpty([...stepsOf(state, { path: ["a", "posts"], index: "byTag", limit: 1 })], "it pauses to index")
  assert.isBelow(Math.max(...Array.from(ExportLines.make("s", 1, state).chunks, ({ length }) => length)), 32_768)
  assert.lengthOf(linesOf(state)[1].value.posts, 5000)
})

it("a page or an export lists the keys of a record once", () => {
  let listings = 0
  const record = new Proxy(
    { a: 1 },
    {
      ownKeys: (target) => {
        listings++
        return Reflect.ownKeys(target)
      }
    }
  )
  const state = typed(Schema.Record(Schema.String, Schema.Int), record)
  assert.deepStrictEqual([page(state, {}).size, listings], [1, 1])
  assert.deepStrictEqual([linesOf(state).length, listings], [2, 2])
})

it("a page ends at its size limit, and a row above it can only be exported", () => {
  const state = typed(Schema.Array(Schema.String), ["é".repeat(100_000), "é".repeat(100_000), "x".repeat(3_000_000)])
  assert.lengthOf(page(state, {}).rows, 1)
  assert.strictEqual(allRows(state)[2]?.value, "<too large to show>")
  const wide = typed(Schema.Array(Schema.Array(Schema.String)), [upTo(3).map(() => "x".repeat(100_000))])
  assert.throws(() => allRows(wide), "the row 0 is too large")
  assert.lengthOf(linesOf(state)[3].value, 3_000_000)
})

it("a row that fails a check of its schema is shown", () => {
  const state = typed(Schema.Array(Schema.Struct({ count: Schema.Int })), [{ count: 0.5 }])
  assert.deepStrictEqual([valueAt(state, 0), linesOf(state)[1].value], [{ count: 0.5 }, { count: 0.5 }])
})

it("a shape describes the JSON of a payload", () => {
  assert.strictEqual(shapeOf(Post.ast), "{ at: ISO date, tags: Array<string>, note?: string, token: string }")
  const Tree: Codec = Schema.Tuple([Schema.Number, Schema.Literals(["a", 1]), Schema.Array(Schema.suspend(() => Tree))])
  assert.strictEqual(shapeOf(Tree.ast), `[number, "a" | 1, Array<…>]`)
})

it.each<[Schema.Codec<Key>, Array<Key>]>([
  [Schema.Tuple([Schema.String, Schema.Int]), [["eu", 7], ["eu", 8], ["us", 1]]],
  [Schema.Tuple([Schema.BigInt, Schema.Number]), [[1n, 1], [1n, Infinity], [2n, 0]]],
  [Schema.Tuple([Schema.Tuple([Schema.String]), Schema.Int]), [[["a"], 1], [["a"], 2], [["b"], 1]]],
  [Schema.Union([Schema.String, Schema.Tuple([Schema.Int, Schema.String])]), ["a", "b", [1, "a"], [2, "b"]]],
  [Schema.String, ["", " a", "[1]", "true"]]
])("the JSON of a key is a bound, also after its row is removed (%#)", (Key, stored) => {
  const stateOf = (all: Array<Key>) =>
    typed(SortedMap.schema(Key, Schema.Int), SortedMap.fromIterable(all.map((key) => [key, 0])))
  const printed = keys(stateOf(stored), {})
  for (const [at, key] of printed.entries()) {
    const bound = [JSON.stringify(key)]
    assert.deepStrictEqual(keys(stateOf(stored), { from: bound }), printed.slice(at))
    assert.deepStrictEqual(keys(stateOf(stored), { to: [key] }), printed.slice(0, at))
    assert.deepStrictEqual(keys(stateOf(stored.toSpliced(at, 1)), { from: bound }), printed.slice(at + 1))
  }
})

it("a bound in JSON may be the start of a key, unless the stored strings are JSON too", () => {
  assert.deepStrictEqual(keys(posts, { index: "byTag", prefix: [`["2030"]`], from: [`["2030","2030-01-07"]`] }), [2, 0])
  assert.throws(() => keys(posts, { index: "byTag", prefix: ["[all]"] }), "is not valid JSON")
  const Pairs = SortedMap.schema(Schema.Tuple([Schema.String, Schema.Int]), Schema.Int)
  const state = typed(Pairs, SortedMap.make<readonly [string, number], number>([[`["a"]`, 1], 0], [["a", 1], 0]))
  assert.deepStrictEqual(keys(state, { prefix: [`["a"]`] }), [[`["a"]`, 1]])
  assert.deepStrictEqual(keys(state, { from: [`["a",1]`] }), [["a", 1]])
})

it("an ambiguous or impossible date is neither a bound nor a key", () => {
  const days = typed(Schema.HashMap(Schema.Date, Schema.Int), HashMap.make([new Date("2030-05-01"), 1]))
  assert.strictEqual(valueAt(days, "2030-05-01"), 1)
  for (const text of ["2030-04-31", "05.01.2030"]) {
    assert.throws(() => valueAt(days, text), "ISO 8601")
    assert.throws(() => keys(posts, { index: "byDate", from: [text] }), "ISO 8601")
  }
})

it("a path may end at a field that the JSON omits", () => {
  assert.throws(() => valueAt(posts, 1, "note"), "the optional field note is absent")
  const Row = Schema.Struct({
    _tag: Schema.tagDefaultOmit("Row"),
    some: Schema.OptionFromOptionalKey(Schema.Int),
    none: Schema.OptionFromNullOr(Schema.Int)
  })
  const row = typed(Row, { _tag: "Row", some: Option.some(1), none: Option.none() })
  assert.deepStrictEqual(["_tag", "some", "none"].map((name) => valueAt(row, name)), ["Row", 1, null])
})
