import { assert, describe, it } from "@effect/vitest"
import { DateTime, HashMap, HashSet, Option, Redacted, Result, Schema } from "effect"
import { Migration, Replicated, SortedMap, Table } from "effect-raft"
import { servicesOf } from "../../../../src/internal/hosting/serviceNode.ts"
import * as DataChanges from "../../../../src/internal/rehearsal/data/dataChanges.ts"
import { transfer } from "../../../../src/internal/rehearsal/stateFormats.ts"
import { Printer } from "../../../../src/internal/rehearsal/values/printer.ts"
import { service } from "../../../fixtures/RehearsedLog.ts"

const printer = new Printer(() => [])

type Steps<S> = NonNullable<Replicated.LayerOptions<S>["migrations"]>

/** Migrates `state`. `initial` is the new release's initial state. */
const deploy = <A, B>(
  [From, state]: readonly [Schema.Codec<A, unknown>, NoInfer<A>],
  [To, initial]: readonly [Schema.Codec<B, unknown>, NoInfer<B>],
  migrations: Steps<NoInfer<B>>,
  deployed: ReadonlyArray<Migration.Migration> = []
) => {
  const old = servicesOf([service(From, state, { migrations: deployed })]).first
  const next = servicesOf([service(To, initial, { migrations: [...deployed, ...migrations] })]).first
  const versions = [
    { service: old, state },
    { service: next, state: Result.getOrThrow(transfer(state, old, next)) }
  ] as const
  const effects = DataChanges.effectsOf(...versions)
  const steps = DataChanges.stepCounts("app/Shop", effects, printer)
  return {
    rows: DataChanges.rowCounts("app/Shop", ...versions).map(({ after, before, path }) => `${path} ${before} ${after}`),
    names: steps.map(({ step }) => step),
    counts: steps.map(({ changed, discarded, set }) => [set, changed, discarded]),
    examples: steps.map(({ example }) => example),
    discards: DataChanges.discardsIn(effects)
  }
}

/** A state with one table, `users`, whose keys are the positions of the rows. */
const users = <Row>(row: Schema.Codec<Row, unknown>, ...rows: Array<NoInfer<Row>>) => {
  const Users = Table.schema(Schema.Int, row, { indexes: {} })
  return [Schema.Struct({ users: Users }), { users: Table.fromIterable(Users, rows.entries()) }] as const
}

const name = Schema.String
const User = Schema.Struct({ name, credit: Schema.optionalKey(Schema.Int) })
const stored = users(User, { name: "Ann", credit: 7 }, { name: "ann" }, { name: "Bob", credit: 0 })

describe("the steps on a field", () => {
  it("counts nothing without a new step", () => {
    const { counts, rows } = deploy(stored, stored, [], [Migration.remove("users.bio")])
    assert.deepStrictEqual([counts, rows], [[], []])
  })

  it("tells filled values from overwritten and unchanged ones", () => {
    const step = Migration.set("users.credit", Schema.Int, {}, () => 0)
    const { counts, discards, examples, rows } = deploy(stored, stored, [step], [Migration.remove("users.bio")])
    assert.deepStrictEqual([counts, discards, rows], [[[1, 1, 0]], [], ["state.users 3 3"]])
    assert.deepStrictEqual(examples, ["state.users.credit at the key 0: 7 becomes 0"])
  })

  it.each<readonly [string, Schema.Codec<unknown, unknown>, unknown, unknown]>([
    ["null", Schema.NullOr(Schema.Int), null, 15],
    ["None", Schema.Option(Schema.Int), Option.none(), Option.some(15)]
  ])("takes %s for an absent value", (_, credit, empty, value) => {
    const state = users(Schema.Struct({ name, credit }), { name: "a", credit: empty }, { name: "b", credit: value })
    const outcomes = [
      deploy(state, users(Schema.Struct({ name })), [Migration.remove("users.credit")]),
      deploy(state, users(User), [Migration.set("users.credit", Schema.Int, {}, () => 0)]),
      deploy(state, state, [Migration.set("users.credit", credit, {}, () => empty)])
    ]
    assert.deepStrictEqual(outcomes.map(({ counts }) => counts), [[[0, 0, 1]], [[1, 1, 0]], [[0, 0, 1]]])
    for (const { examples } of outcomes) assert.match(examples[0] ?? "", /at the key 1: .*15.* becomes/)
  })

  it("counts each step of an entry, and follows the renames between them", () => {
    const People = Table.schema(Schema.Int, Schema.Struct({ title: name, tags: Schema.Array(name) }), { indexes: {} })
    const result = deploy(
      stored,
      [Schema.Struct({ people: People }), { people: Table.empty(People) }],
      [
        Migration.all([
          Migration.set("users.labels", Schema.Array(name), {}, () => []),
          Migration.rename("users.labels", "tags"),
          Migration.rename("users.credit", "balance")
        ]),
        Migration.set("users.name", name, { row: { name } }, (row) => row.name.toLowerCase()),
        Migration.rename("users", "people"),
        Migration.rename("people.name", "title"),
        Migration.remove("people.balance")
      ]
    )
    const none = [0, 0, 0]
    assert.deepStrictEqual(result.counts, [[3, 0, 0], none, none, [0, 2, 0], none, none, [0, 0, 2]])
    assert.deepStrictEqual(result.rows, ["state.people 3 3", "state.people.tags 0 0"])
    assert.deepStrictEqual(result.discards, [{ step: `Migration.remove("people.balance")`, count: 2 }])
  })

  it("blames the removal if a field returns under the same name", () => {
    const steps = [Migration.remove("users.credit"), Migration.set("users.credit", Schema.Int, {}, () => 7)]
    assert.deepStrictEqual(deploy(stored, stored, steps).counts, [[0, 0, 2], [3, 0, 0]])
  })

  it("gives two steps that write the same value one count", () => {
    const append = Migration.set("users.name", name, { row: { name } }, (row) => `${row.name}!`)
    const { counts, names } = deploy(stored, stored, [append, append])
    assert.deepStrictEqual(counts, [[0, 3, 0]])
    assert.deepStrictEqual(names, [`Migration.set("users.name", …), Migration.set("users.name", …)`])
  })

  it("counts the rows of a removed table", () => {
    const { counts, examples, rows } = deploy(
      stored,
      [Schema.Struct({ n: Schema.Int }), { n: 0 }],
      [Migration.remove("users")]
    )
    assert.deepStrictEqual([counts, rows], [[[0, 0, 3]], ["state.users 3 0"]])
    assert.deepStrictEqual(examples, [`state.users at the key 0: {"name":"Ann","credit":7} becomes nothing`])
  })

  it("tells the variants of a union apart", () => {
    const variant = <const Tag extends string, Fields extends Schema.Struct.Fields>(tag: Tag, fields: Fields) =>
      Schema.TaggedStruct(tag, fields)
    const fee = Schema.Int
    const Before = Schema.Union([variant("Sold", { fee }), variant("Bid", { fee }), variant("Gift", { fee })])
    const After = Schema.Union([variant("Sold", { cost: fee }), variant("Bid", {}), variant("Gift", { fee })])
    const rows = (["Sold", "Bid", "Bid", "Gift"] as const).map((_tag) => ({ _tag, fee: 1 }))
    const { counts } = deploy(users(Before, ...rows), users(After), [
      Migration.rename("users:Sold.fee", "cost"),
      Migration.remove("users:Bid.fee"),
      Migration.set("users:Gift.fee", fee, {}, () => 0)
    ])
    assert.deepStrictEqual(counts, [[0, 0, 0], [0, 0, 2], [0, 1, 0]])
  })

  it("follows a variant that becomes another one", () => {
    const note = Schema.optionalKey(name)
    const [Old, New] = [Schema.TaggedStruct("Old", { note }), Schema.TaggedStruct("New", { note })]
    const rows = users(Schema.Union([Old, New]), { _tag: "Old", note: "kept" }, { _tag: "New", note: "lost" })
    const { counts } = deploy(rows, users(New), [
      Migration.remove("users:New.note"),
      Migration.set("users:Old._tag", Schema.Literal("New"), {}, () => "New" as const)
    ])
    assert.deepStrictEqual(counts, [[0, 0, 1], [0, 1, 0]])
  })

  it("enters classes, options, records and nested tables, and compares dates", () => {
    class Order extends Schema.Class<Order>("Order")({ at: Schema.DateTimeUtc, on: Schema.Date }) {}
    const Orders = Table.schema(Schema.Int, Order, { indexes: {} })
    const Shop = Schema.Struct({ orders: Schema.Option(Orders) })
    const order = (at: number) => [at, new Order({ at: DateTime.makeUnsafe(at), on: new Date(at) })] as const
    const shop = (...times: Array<number>) => ({ orders: Option.some(Table.fromIterable(Orders, times.map(order))) })
    const state = [
      Schema.Struct({ shops: Schema.Record(Schema.String, Shop) }),
      { shops: { a: shop(0, 1), b: shop(0, 2), c: { orders: Option.none() } } }
    ] as const
    const { counts, examples, rows } = deploy(state, state, [
      Migration.set("shops.*.orders.at", Schema.DateTimeUtc, {}, () => DateTime.makeUnsafe(0)),
      Migration.set("shops.*.orders.on", Schema.Date, {}, () => new Date(1))
    ])
    assert.deepStrictEqual([counts, rows], [[[0, 2, 0], [0, 3, 0]], ["state.shops 3 3", "state.shops.orders 4 4"]])
    assert.include(examples[0], `"1970-01-01T00:00:00.001Z" becomes "1970-01-01T00:00:00.000Z"`)
  })

  it("counts a removal inside a recursive schema or an untagged union", () => {
    interface Tree {
      readonly note?: string
      readonly children: ReadonlyArray<Tree>
    }
    const note = Schema.optionalKey(name)
    const Tree: Schema.Codec<Tree> = Schema.Struct({ note, children: Schema.Array(Schema.suspend(() => Tree)) })
    const trees = users(Tree, { children: [{ note: "a", children: [] }, { note: "b", children: [] }] })
    assert.deepStrictEqual(deploy(trees, trees, [Migration.remove("users.children.note")]).counts, [[0, 0, 2]])
    const Either = Schema.Union([Schema.Struct({ a: name, note }), Schema.Struct({ b: name })])
    const rows = users(Either, { a: "a", note: "a" }, { b: "b" })
    assert.deepStrictEqual(deploy(rows, rows, [Migration.remove("users.note")]).counts, [[0, 0, 1]])
  })

  it("counts the members of a set that a step makes equal", () => {
    const Tag = Schema.Struct({ name })
    const tags = [Schema.Struct({ tags: Schema.HashSet(Tag) }), {
      tags: HashSet.make({ name: "A" }, { name: "a" })
    }] as const
    const { counts, rows } = deploy(tags, tags, [Migration.set("tags.name", name, {}, () => "a")])
    assert.deepStrictEqual([counts[0]?.[2], rows], [1, ["state.tags 2 1"]])
  })

  it("hides a secret, also in the release that stores it as plain text", () => {
    const token = Schema.RedactedFromValue(Schema.String)
    const secrets = users(Schema.Struct({ token }), { token: Redacted.make("hunter1") })
    const { counts, examples } = deploy(secrets, users(Schema.Struct({ token: name })), [
      Migration.set("users.token", name, {}, () => "hunter2")
    ])
    assert.deepStrictEqual(counts, [[0, 1, 0]])
    assert.notInclude(examples[0], "hunter")
  })
})

describe("the steps on a whole collection", () => {
  type Entry = readonly [string, typeof User.Type]
  const ByName = Table.schema(name, User, { indexes: {} })
  const byName = (rows: Iterable<readonly [number, typeof User.Type]>) =>
    Array.from(rows, ([, user]): Entry => [user.name.toLowerCase(), user])
  const rekey = <C>(schema: Schema.Codec<C, unknown>, from: (entries: ReadonlyArray<Entry>) => C) => () => {
    const [Before, After] = [stored[0], Schema.Struct({ users: schema })]
    const migrate = (state: typeof Before.Type) => ({ users: from(byName(state.users)) })
    return [
      Migration.set("users", schema, { row: Before.fields }, (row) => migrate(row).users),
      Migration.convert(Before, After, migrate),
      Replicated.migrateFrom(Before, migrate)
    ].map((step) => deploy(stored, [After, { users: from([]) }], [step]))
  }

  it.each(Object.entries({
    "a table": rekey(ByName, (entries) => Table.fromIterable(ByName, entries)),
    "a loop": rekey(ByName, (all) => all.reduce((rows, [key, row]) => Table.set(rows, key, row), Table.empty(ByName))),
    "a Map": rekey(Schema.ReadonlyMap(name, User), (entries) => new Map(entries)),
    "a HashMap": rekey(Schema.HashMap(name, User), HashMap.fromIterable),
    "a SortedMap": rekey(SortedMap.schema(name, User), SortedMap.fromIterable),
    "a record": rekey(Schema.Record(name, User), Object.fromEntries),
    "an array": rekey(Schema.Array(User), (entries) => [...new Map(entries).values()])
  }))("shows the row that new keys in %s lose", (_, run) => {
    for (const { counts, examples, rows } of run()) {
      assert.deepStrictEqual([counts, rows], [[[0, 2, 1]], ["state.users 3 2"]])
      assert.deepStrictEqual(examples, [`state.users at the key 0: {"name":"Ann","credit":7} becomes nothing`])
    }
  })

  it("shows the value that is overwritten under a key which another row had already", () => {
    const Credits = Schema.ReadonlyMap(name, Schema.Int)
    const state = [Credits, new Map([["ann", 3], ["Ann", 7], ["bob", 7]])] as const
    const lower = Migration.convert(
      Credits,
      Credits,
      (all) => new Map([...all].map(([key, n]) => [key.toLowerCase(), n]))
    )
    const { counts, examples } = deploy(state, state, [lower])
    assert.deepStrictEqual([counts, examples], [[[0, 1, 1]], [`state at the key "ann": 3 becomes nothing`]])
  })

  it("recognizes the rows by their keys if a step changes some and discards others", () => {
    const Credits = Schema.ReadonlyMap(name, Schema.Int)
    const state = [Credits, new Map([["a", 1], ["b", 2], ["c", 3]])] as const
    const double = Migration.convert(Credits, Credits, () => new Map([["a", 2], ["b", 4]]))
    const { counts, examples } = deploy(state, state, [double])
    assert.deepStrictEqual([counts, examples], [[[0, 2, 1]], [`state at the key "c": 3 becomes nothing`]])
  })

  it("shows a new key if no row is lost", () => {
    const Users = stored[0].fields.users
    const shift = Migration.set(
      "users",
      Users,
      { row: { users: Users } },
      (row) => Table.fromIterable(Users, Array.from(row.users, ([key, user]) => [key + 10, user] as const))
    )
    const { counts, examples } = deploy(stored, stored, [shift])
    assert.deepStrictEqual([counts, examples], [[[0, 3, 0]], ["a key of state.users: 0 becomes 10"]])
  })

  it("shows the element that a filter removes from an array", () => {
    const tags = Schema.Array(name)
    const state = users(Schema.Struct({ tags }), { tags: ["old", "a", "b"] }, { tags: ["a"] })
    const { counts, examples, rows } = deploy(state, state, [
      Migration.set("users.tags", tags, { row: { tags } }, (row) => row.tags.filter((tag) => tag !== "old"))
    ])
    assert.deepStrictEqual([counts, rows], [[[0, 0, 1]], ["state.users 2 2", "state.users.tags 4 3"]])
    assert.deepStrictEqual(examples, [`state.users.tags at the key 0: "old" becomes nothing`])
  })

  it("blames a removal, and not the conversion beside it", () => {
    const Named = users(Schema.Struct({ name }))
    const { counts } = deploy(stored, Named, [
      Migration.remove("users.credit"),
      Migration.convert(Named[0], Named[0], (state) => state)
    ])
    assert.deepStrictEqual(counts, [[0, 0, 2], [0, 0, 0]])
  })
})

describe("a plain value that a step relates to a secret", () => {
  const token = Schema.RedactedFromValue(Schema.String)
  const hash = (password: string) => Redacted.make(`${password.length}`)
  const [Plain, Hashed] = [Schema.Struct({ password: name }), Schema.Struct({ hash: token })]
  const assertHidden = ({ examples }: ReturnType<typeof deploy>) => {
    assert.include(examples.join(), "<redacted>")
    assert.notInclude(examples.join(), "hunter")
  }

  it.each([
    Migration.convert(Plain, Hashed, ({ password }) => ({ hash: hash(password) })),
    Replicated.migrateFrom(Plain, ({ password }) => ({ hash: hash(password) }))
  ])("is hidden if a conversion hashes it, case %#", (step) => {
    assertHidden(deploy([Plain, { password: "hunter1" }], [Hashed, { hash: hash("") }], [step]))
  })

  it("is hidden if a conversion derives it from the secret", () => {
    const step = Migration.convert(Hashed, Plain, (state) => ({ password: `?key=${Redacted.value(state.hash)}` }))
    const [Both, secret] = [Schema.Struct({ ...Hashed.fields, url: name }), { hash: Redacted.make("hunter1") }]
    const copy = Migration.convert(Hashed, Both, (state) => ({ ...state, url: Redacted.value(state.hash) }))
    assertHidden(deploy([Hashed, secret], [Plain, { password: "" }], [step]))
    assertHidden(deploy([Hashed, secret], [Both, { ...secret, url: "" }], [copy]))
  })

  it("is hidden in a discarded row", () => {
    const Rows = Schema.Array(Schema.Struct({ password: name, token }))
    const rows = [Rows, [{ password: "hunter1", token: hash("") }]] as const
    const next = [Schema.Array(Hashed), []] as const
    assertHidden(deploy(rows, next, [Migration.convert(Rows, next[0], () => [])]))
    const Before = Schema.Struct({ users: Schema.Array(Plain) })
    assertHidden(deploy(
      [Before, { users: [{ password: "hunter1" }] }],
      [Schema.Struct({ users: next[0] }), { users: [] }],
      [
        Migration.set("users", Before.fields.users, {}, () => []),
        Migration.set("users.hash", token, { row: Plain.fields }, ({ password }) => hash(password)),
        Migration.remove("users.password")
      ]
    ))
  })
})
