import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Exit, Option, Result, Schema } from "effect"
import { Replicated, ReplicatedRef, Table } from "effect-raft"
import { copyOf } from "../../../../src/internal/schema/values/resultCopy.ts"

it("copies a cyclic result without unrolling the cycle", () => {
  const root = { children: new Array<object>() }
  for (let id = 0; id < 5; id++) root.children.push({ id, parent: root })
  const copy = Object(copyOf(root))
  assert.isTrue(copy !== root && copy.children.length === 5)
  for (const child of copy.children) assert.isTrue(child.parent === copy)
})

it("copies a regular expression, because a match changes its lastIndex", () => {
  const pattern = /a/g
  assert.isTrue(Object(copyOf([pattern]))[0].test("a"))
  assert.strictEqual(pattern.lastIndex, 0)
})

it("copies URLSearchParams", () => {
  const parameters = new URLSearchParams("a=1&a=%20")
  const copy = Object(copyOf(parameters))
  copy.append("b", "2")
  assert.deepStrictEqual([String(parameters), String(copy)], ["a=1&a=+", "a=1&a=+&b=2"])
})

it("copies the value of a successful Exit", () => {
  const exit = Exit.succeed([2, 1])
  assert.deepStrictEqual(copyOf(exit), exit)
  Object(copyOf(exit)).value.sort()
  assert.deepStrictEqual(exit, Exit.succeed([2, 1]))
})

it("copies a class instance without parsing its fields again", () => {
  let parses = 0
  const item = Schema.declare((value): value is unknown => ++parses > 0 && value !== undefined)
  class Box extends Schema.Class<Box>("Box")({ item }) {}
  class Crate extends Box {}
  assert.instanceOf(copyOf(new Crate({ item: 1 })), Crate)
  const box = new Box({ item: [1] })
  parses = 0
  const copy = copyOf(box)
  assert.strictEqual(parses, 0)
  assert.strictEqual(Object.getPrototypeOf(copy), Box.prototype)
  assert.deepStrictEqual(copy, box)
  assert.notStrictEqual(Object(copy).item, box.item)
})

const items = Schema.Array(Schema.Struct({ count: Schema.mutableKey(Schema.Int) }))

class Arrow extends Schema.Class<Arrow>("Arrow")({ items }) {
  readonly first = () => this.items[0]
}
class Indexed extends Schema.Class<Indexed>("Indexed")({ items }) {
  readonly index = new Map(this.items.entries())
  first() {
    return this.index.get(0)
  }
}
class Cached extends Schema.Class<Cached>("Cached")({ items }) {
  readonly #first = this.items[0]
  first() {
    return this.#first
  }
}
class Nested extends Schema.Class<Nested>("Nested")({ items }) {
  readonly actions = { first: () => this.items[0] }
  first() {
    return this.actions.first()
  }
}
class Formatted extends Arrow {
  readonly pattern = "0.##"
}

const types = [Arrow, Indexed, Cached, Nested, Formatted]

it.each(types)("shares an instance that has more than its declared fields: %#", (Type) => {
  const original = new Type({ items: [{ count: 0 }] })
  assert.strictEqual(copyOf(original), original)
})

it.effect.each(types)("an update through a derived property changes the state only by its write: %#", (Type) => {
  const schema: Schema.Codec<unknown, unknown> = Type
  const initial = new Type({ items: [{ count: 0 }] })
  class Value extends ReplicatedRef.Service<Value>()("app/Value", { schema, initial }) {}
  return TestCluster.scenario(Value.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const ref = yield* Value
      const before = yield* ReplicatedRef.get(ref)
      yield* ReplicatedRef.update<unknown>(ref, (value) => (Object(value).first().count++, value))
      const after = yield* ReplicatedRef.get(ref)
      assert.deepStrictEqual([Object(before).items, Object(after).items], [[{ count: 0 }], [{ count: 1 }]])
    })))
})

it("copies an instance of a schema class that was declared without `extends`", () => {
  const Order = Schema.Class<{ readonly items: unknown }>("Order")({ items })
  const original = new Order({ items: [{ count: 0 }] })
  assert.deepStrictEqual(copyOf(original), original)
  assert.notStrictEqual(Object(copyOf(original)).items, original.items)
})

it("never runs a constructor, which could change objects of the node's state", () => {
  const owners = new WeakMap<object, object>()
  class Order extends Schema.Class<Order>("Order")({ line: Schema.ObjectKeyword }) {
    // @effect-diagnostics-next-line overriddenSchemaConstructor:off
    constructor(fields: { readonly line: object }) {
      super(fields)
      owners.set(this.line, this)
    }
  }
  class Rush extends Order.extend<Rush>("Rush")({}) {}
  for (const Type of [Order, Rush]) {
    const original = new Type({ line: new Arrow({ items: [] }) })
    assert.strictEqual(copyOf(original), original)
    assert.strictEqual(owners.get(original.line), original)
  }
})

class Row extends Schema.Class<Row>("Row")({
  note: Schema.optionalKey(Schema.String),
  tags: Schema.Option(Schema.Array(Schema.String)),
  at: Schema.DateTimeUtc
}) {}

const rowFields = { tags: Option.some(["a"]), at: DateTime.makeUnsafe(1) }

it("copies the fields that a class row has, in their order", () => {
  const noted = new Row({ note: "a", ...rowFields })
  for (const row of [noted, new Row(rowFields), Object.assign(new Row(rowFields), { note: "last" })]) {
    const copy = Object(copyOf(row))
    assert.instanceOf(copyOf(row), Row)
    assert.deepStrictEqual(Object.entries<unknown>(copy), Object.entries(row))
    assert.notStrictEqual(copy.tags.value, Option.getOrThrow(row.tags))
  }
})

it("shares a row with an undeclared property, although it copies other rows of that class", () => {
  for (const name of ["cache", Symbol()]) {
    for (const enumerable of [true, false]) {
      const rows = [new Row(rowFields), Object.defineProperty(new Row(rowFields), name, { value: 1, enumerable })]
      assert.deepStrictEqual(rows.map((row) => copyOf(row) === row), [false, true])
    }
  }
})

it("never runs a setter of a row's class", () => {
  class Guarded extends Row {}
  const row = new Guarded(rowFields)
  const set = () => assert.fail("the setter has run")
  Object.defineProperty(Guarded.prototype, "at", { set })
  assert.strictEqual(Object(copyOf(row)).at, row.at)
})

class User extends Schema.Class<User>("User")({
  name: Schema.String,
  photo: Schema.Uint8Array,
  tags: Schema.mutable(Schema.Array(Schema.String)),
  since: Schema.Date
}) {}

const Users = Table.schema(Schema.Int, User, { indexes: {} })
const page = Schema.Array(Schema.Tuple([Schema.Int, User]))
const user = () => new User({ name: "Ada", photo: Uint8Array.of(1), tags: ["a"], since: new Date(1) })

class Directory extends Replicated.Service<Directory>()("app/Directory", {
  state: Users,
  commands: {},
  queries: {
    All: Replicated.query({ success: page }),
    Checked: Replicated.query({ success: page, error: Schema.String })
  }
}) {
  static readonly layer = Directory.toLayer(Table.fromIterable(Users, [[1, user()], [2, user()]]), {
    All: (users) => [...users],
    Checked: (users) => Result.succeed([...users])
  })
}

it.effect("mutating a page does not change a state with bytes, which cannot be frozen", () =>
  TestCluster.scenario(Directory.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const directory = yield* Directory
      for (const query of [directory.All, directory.Checked, directory.All, directory.Checked]) {
        const rows = yield* query()
        assert.deepStrictEqual(rows, [[1, user()], [2, user()]])
        for (const [, row] of rows) {
          row.photo.fill(2)
          row.tags.push("b")
          row.since.setTime(2)
          Object.assign(row, { name: "Grace" })
        }
      }
    }))))
