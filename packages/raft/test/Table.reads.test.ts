import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { DateTime, Effect, Result, Schema } from "effect"
import { type SortedMap, Table } from "effect-raft"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { machineOf } from "./fixtures/DeclaredStates.ts"

class Post extends Schema.Class<Post>("Post")({
  title: Schema.String,
  tags: Schema.Array(Schema.String),
  slugs: Schema.Array(Schema.Int),
  at: Schema.DateTimeUtc,
  deadlines: Schema.Array(Schema.Date)
}) {}

const Posts = Table.schema(Schema.Int, Post, {
  indexes: {
    byDate: ({ at }) => [at],
    byTitle: ({ title }) => [title],
    byTag: { keys: ({ at, tags }) => tags.map((tag) => [tag, at]) },
    byTagAndTitle: { keys: ({ tags, title }) => tags.map((tag) => [tag, title]) },
    bySlug: { keys: ({ slugs }) => slugs.map((slug) => [slug]) },
    byDeadline: { keys: ({ deadlines }) => deadlines.length === 0 ? undefined : deadlines.map((at) => [at]) }
  },
  unique: ["bySlug"]
})

type Entry = [number, Post]

const order = <A>(one: A, other: A) => Number(one > other) - Number(one < other)

const sortedBy = <A>(model: ReadonlyArray<Entry>, f: (post: Post) => A) =>
  model.toSorted(([a, one], [b, other]) => order(f(one), f(other)) || a - b)

const deadlineOf = ({ deadlines }: Post) => Math.min(...deadlines.map(Number))

const several = <A>(random: SeededRandom, f: () => A) => Array.from({ length: random.between(0, 4) }, f)

const wordOf = (random: SeededRandom) =>
  several(random, () => "a\0\uffff\ud83d\ude00b".charAt(random.between(0, 6))).join("")

const idsOf = <K>(entries: Iterable<readonly [K, unknown]>) => Array.from(entries, ([id]) => id)

const idsOfPages = <C>(read: (cursor: C | null) => Table.Page<number, Post, C>) => {
  const pages = [read(null)]
  for (const { next } of pages) if (next !== null) pages.push(read(next))
  return pages.flatMap(({ entries }) => idsOf(entries))
}

const assertMatches = (table: typeof Posts.Type, model: ReadonlyArray<Entry>, random: SeededRandom) => {
  const check = (
    index: "byTag" | "byTitle" | "byTagAndTitle",
    range: Table.Range<readonly [string, string | number | Date | DateTime.DateTime, number]>,
    expected: ReadonlyArray<Entry>
  ) => {
    const erased: Table.Table<number, Post, unknown, unknown> = table
    for (const isBackwards of [false, true]) {
      const options = { ...range, isBackwards, limit: random.between(1, 20) }
      const ids = idsOf(isBackwards ? expected.toReversed() : expected)
      assert.strictEqual(Table.count(erased, index, options), ids.length)
      assert.deepStrictEqual(idsOf(Table.range(erased, index, options)), ids)
      assert.deepStrictEqual(
        idsOfPages<Table.Cursor<number, Table.IndexKey>>((cursor) => Table.page(erased, index, { ...options, cursor })),
        ids
      )
      assert.deepStrictEqual(
        idsOfPages<string>((cursor) => Result.getOrThrow(Table.tryPage(erased, index, { ...options, cursor }))),
        ids
      )
    }
  }
  const [tag, startsWith, last] = [wordOf(random).slice(0, 1), wordOf(random).slice(0, 2), wordOf(random)]
  const [from, to] = [random.between(-50, 20), random.between(-20, 50)]
  const hasTag = ([, { tags }]: Entry) => tags.includes(tag)
  const dated = sortedBy(model, ({ at }) => at.epochMilliseconds)
    .filter(([, { at }]) => from <= at.epochMilliseconds && at.epochMilliseconds < to)
  check(
    "byTag",
    { prefix: [tag], from: [tag, new Date(from)], to: [tag, DateTime.makeUnsafe(to)] },
    dated.filter(hasTag)
  )
  const titled = sortedBy(model, ({ title }) => title).filter(([, { title }]) => title.startsWith(startsWith))
  check("byTitle", { startsWith, to: [last] }, titled.filter(([, { title }]) => title < last))
  check("byTitle", { startsWith, from: [last] }, titled.filter(([, { title }]) => title >= last))
  check("byTagAndTitle", { prefix: [tag], startsWith }, titled.filter(hasTag))
  const byDate = sortedBy(model, ({ at }) => at.epochMilliseconds)
  const tags = [...new Set(model.flatMap(([, post]) => post.tags))].filter((each) => each.startsWith(startsWith))
  check(
    "byTag",
    { startsWith },
    tags.toSorted().flatMap((each) => byDate.filter(([, post]) => post.tags.includes(each)))
  )
  assert.strictEqual(Table.due(table, "byDeadline"), Math.min(...model.map(([, post]) => deadlineOf(post))))
}

it.effect.each(Seeds.several(2, 20))(
  "several keys, dates, counts, searches and cursors behave like an array across restores: seed %i",
  (seed) =>
    Effect.gen(function*() {
      const [random, machine] = [new SeededRandom(seed), yield* machineOf(Posts, Table.empty(Posts))]
      let model: ReadonlyArray<Entry> = []
      for (let step = 1; step <= 1000; step++) {
        const [id, roll] = [random.between(0, 400), random.between(0, 100)]
        const [others, old] = [model.filter(([key]) => key !== id), model.find(([key]) => key === id)?.[1]]
        if (roll < 85) {
          const post = new Post({
            title: wordOf(random),
            tags: several(random, () => wordOf(random).slice(0, 2)).concat(old?.tags.slice(1) ?? []),
            slugs: several(random, () => random.between(0, 2000)).concat(old?.slugs.slice(1) ?? []),
            at: old?.at ?? DateTime.makeUnsafe(random.between(-50, 50)),
            deadlines: several(random, () => new Date(step + 3 * id + random.between(0, 9)))
          })
          const [key] = post.slugs.toSorted(order)
            .flatMap((slug) => idsOf(others.filter(([, { slugs }]) => slugs.includes(slug))))
          const result = Table.trySet(yield* machine.current, id, post)
          assert.strictEqual(Result.getOrUndefined(Result.flip(result))?.key, key)
          yield* machine.run((table) => Result.getOrElse(result, () => table))
          if (key === undefined) model = [...others, [id, post]]
        } else if (roll < 97) {
          yield* machine.run(Table.remove(id))
          model = others
        } else if (roll < 99) {
          const options = { now: new Date(step), limit: roll % 2 === 0 ? 3 : undefined }
          const due = sortedBy(model, deadlineOf).filter(([, post]) => deadlineOf(post) <= step).slice(0, options.limit)
          assert.deepStrictEqual(idsOf(Table.expired(yield* machine.current, "byDeadline", options)), idsOf(due))
          yield* machine.run(Table.expire("byDeadline", options))
          model = model.filter((entry) => !due.includes(entry))
        } else yield* machine.restore(yield* machine.snapshot)
        if (roll >= 95) assertMatches(yield* machine.current, model, random)
      }
    })
)

const postsOf = (...titles: Array<string>) =>
  Table.fromIterable(
    Posts,
    titles.map((title, id) => [
      id,
      new Post({ title, tags: ["x", "y", "x"], slugs: [], at: DateTime.makeUnsafe(id), deadlines: [] })
    ])
  )

const posts = postsOf("a", "b", "c", "d")

it("expiring many rows removes each of their keys", () => {
  const now = DateTime.makeZonedUnsafe(1, { timeZone: "Asia/Tokyo" })
  assert.deepStrictEqual(idsOf(Table.range(Table.expire(posts, "byDate", { now }), "byTag")), [2, 3, 2, 3])
})

it("rejects an invalid date in a bound, and a prefix of null", () => {
  assert.throws(() => Table.count(posts, "byDate", { to: [new Date(NaN)] }), /invalid date/)
  assert.throws(() => Table.expire(posts, "byDate", { now: new Date(NaN) }), /now is NaN/)
  assert.throws(() => Reflect.apply(Table.count, undefined, [posts, "byTag", { prefix: null }]), /is an array/)
})

it("rejects several keys that are not tuples", () => {
  const Odd = Table.schema(Schema.Int, Schema.Any, { indexes: { byTag: { keys: (row): Array<[string]> => row } } })
  for (const row of [["a"], "a"]) assert.throws(() => Table.set(Table.empty(Odd), 1, row), /array of keys, each/)
})

describe("a string cursor", () => {
  const { next: cursor } = Result.getOrThrow(Table.tryPage(posts, "byTag", { prefix: ["x"], limit: 1 }))
  const options = { prefix: ["x"], limit: 9, cursor } as const

  it("keeps its format", () => assert.strictEqual(cursor, "WzAsMF02fbf9872"))

  it("is rejected by another index, prefix, search or direction", () => {
    const results = [
      Table.tryPage(posts, "byTagAndTitle", options),
      Table.tryPage(posts, "byTag", { ...options, prefix: ["y"] }),
      Table.tryPage(posts, "byTag", { ...options, startsWith: "a" }),
      Table.tryPage(posts, "byTag", { ...options, isBackwards: true })
    ]
    for (const result of results) assert.instanceOf(Result.merge(result), Table.InvalidCursor)
  })

  it("continues after a removed row, stays within a moved bound, and may be empty", () => {
    const results = [
      posts.pipe(Table.remove(0), Table.tryPage("byTag", options)),
      Table.tryPage(posts, "byTag", { ...options, from: ["x", 3] }),
      Table.tryPage(posts, "byTag", { ...options, cursor: "" })
    ]
    assert.deepStrictEqual(results.map((each) => idsOf(Result.getOrThrow(each).entries)), [
      [1, 2, 3],
      [3],
      [0, 1, 2, 3]
    ])
  })

  it("is never returned if it is too long to be accepted", () => {
    const long = postsOf("a".repeat(3060), "b".repeat(3061), "c")
    const { next } = Result.getOrThrow(Table.tryPage(long, "byTitle", { limit: 1 }))
    assert.strictEqual(next?.length, 4096)
    assert.throws(() => Table.tryPage(long, "byTitle", { limit: 1, cursor: next }), /byTitle has 4098 characters/)
  })
})

it("infers keys, bounds and cursors from brands and dates", () => {
  const [Id, Tag] = [Schema.Int.pipe(Schema.brand("Id")), Schema.String.pipe(Schema.brand("Tag"))]
  class Note extends Schema.Class<Note>("Note")({ tags: Schema.Array(Tag), at: Schema.Date }) {}
  const notes = Table.empty(
    Table.schema(Id, Note, { indexes: { byTag: { keys: (note) => note.tags.map((tag) => [tag, note.at]) } } })
  )
  const { next } = Table.page(notes, "byTag", { from: [Tag.make("a"), new Date(0)], limit: 1 })
  expectTypeOf(next).toEqualTypeOf<readonly [typeof Tag.Type, number, typeof Id.Type] | null>()
  expectTypeOf<Table.IndexKey>().toExtend<SortedMap.Key>()
  expectTypeOf<Table.ExpiryOptions["now"]>().toEqualTypeOf<number>()
  assert.strictEqual(Table.count(Table.remove(posts, 3), "byDate", { from: [new Date(1)] }), 2)
  assert.strictEqual(posts.pipe(Table.count("byTag")), 8)
})

const secondPage = <K extends SortedMap.Key, V, I, N extends keyof I & (unknown extends I ? string : keyof I)>(
  table: Table.Table<K, V, I, unknown>,
  index: N
) => Table.page(table, index, { limit: 1, cursor: Table.page(table, index, { limit: 1 }).next })

it("a function for any table can pass a cursor on", () => {
  assert.deepStrictEqual(idsOf(secondPage(posts, "byTitle").entries), [1])
})

const readGeneric = <K extends SortedMap.Key, P extends Table.IndexKey>(
  table: Table.Table<K, Post, { byTitle: P }, unknown>,
  options: Table.PageOptions<Table.Cursor<K, P>>
): Table.Page<K, Post, Table.Cursor<K, P>> => Table.page(table, "byTitle", options)

it("a function for any index key can pass its options on", () => {
  assert.deepStrictEqual(readGeneric(posts, { from: ["b"], limit: 1 }).next, ["b", 1])
})
