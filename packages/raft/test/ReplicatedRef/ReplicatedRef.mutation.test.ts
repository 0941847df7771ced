/** Tests that an update is written if its function mutates the value in place. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Equal, Hash, HashMap, Pipeable, Schema, SchemaTransformation } from "effect"
import { ReplicatedRef } from "effect-raft"

class User extends Schema.Class<User>("User")({ id: Schema.Int, name: Schema.mutableKey(Schema.String) }) {
  [Equal.symbol](that: unknown) {
    return that instanceof User && that.id === this.id
  }
  [Hash.symbol]() {
    return this.id
  }
}

const check = <A>(name: string, schema: Schema.Codec<A, unknown>, make: () => A, mutate: (value: A) => unknown) =>
  it.effect(`a mutation of ${name} is written`, () => {
    class Value extends ReplicatedRef.Service<Value>()("app/Value", { schema, initial: make() }) {}
    const encode = Schema.encodeSync(Schema.toCodecJson(schema))
    return TestCluster.scenario(Value.layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const ref = yield* Value
        // Like a remote client, this client shares no object with the node.
        const remote: typeof ref = { ...ref, Read: () => Effect.succeed({ value: make(), write: "", isTurn: true }) }
        const updated = yield* ReplicatedRef.updateAndGet<A>(remote, (value) => (mutate(value), value))
        assert.deepStrictEqual(encode(yield* ReplicatedRef.get<A>(ref)), encode(updated))
      })))
  })

const user = () => new User({ id: 1, name: "old" })
const rename = (each: User) => void (each.name = "new")

check("a class with custom equality", User, user, rename)
check(
  "a value in a HashMap",
  Schema.HashMap(Schema.Int, User),
  () => HashMap.make([1, user()]),
  (users) => HashMap.forEach(users, rename)
)
check("a URL", Schema.URL, () => new URL("https://example.com"), (url) => url.pathname = "/new")
check("bytes", Schema.Uint8Array, () => new Uint8Array(2), (bytes) => bytes.fill(1))
check(
  "a class with private fields",
  Schema.URLSearchParams,
  () => new URLSearchParams(),
  (query) => query.set("a", "b")
)

const checkUnchanged = <A>(name: string, schema: Schema.Codec<A, unknown>, initial: A, use: (value: A) => unknown) =>
  it.effect(name, () => {
    class Value extends ReplicatedRef.Service<Value>()("app/Value", { schema, initial }) {}
    const encode = Schema.encodeSync(Schema.toCodecJson(schema))
    const before = encode(initial)
    return TestCluster.scenario(Value.layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const ref = yield* Value
        yield* Effect.exit(ReplicatedRef.update<A>(ref, (value) => (use(value), value)))
        const { value, write } = yield* ref.Read({ ticket: "" })
        assert.deepStrictEqual([encode(value), write], [before, ""])
      })))
  })

checkUnchanged("filling a cache writes nothing", Schema.DateTimeUtc, DateTime.makeUnsafe(0), DateTime.toPartsUtc)
checkUnchanged("reading private fields writes nothing", Schema.URLSearchParams, new URLSearchParams("a=b"), String)
checkUnchanged(
  "a function that mutates and then throws changes nothing",
  Schema.HashMap(Schema.Int, User),
  HashMap.make([1, user()]),
  (users) => {
    HashMap.forEach(users, rename)
    throw new Error("too late")
  }
)

class Counter extends Pipeable.Class {
  #count = 0
  add(amount: number) {
    this.#count += amount
    return this
  }
  get count() {
    return this.#count
  }
}
const fromCount = SchemaTransformation.transform({
  decode: (count: number) => new Counter().add(count),
  encode: ({ count }) => count
})
check(
  "a private field of a pipeable class",
  Schema.Int.pipe(Schema.decodeTo(Schema.instanceOf(Counter), fromCount)),
  () => new Counter(),
  (counter) => counter.add(1)
)

it.effect("a mutation that the schema rejects fails, even if a snapshot would omit it", () => {
  const schema = Schema.Record(Schema.TemplateLiteral(["user-", Schema.Int]), Schema.Int)
  class Value extends ReplicatedRef.Service<Value>()("app/Value", { schema, initial: {} }) {}
  const update = Value.use((ref) => ReplicatedRef.update(ref, (value) => Object.assign(value, { "user-1.5": 1 })))
  return TestCluster.scenario(
    Value.layer,
    (cluster) => Effect.map(cluster.leader.run(Effect.exit(update)), (exit) => assert.include(String(exit), "user-1.5"))
  )
})
