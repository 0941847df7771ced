/** Tests that an update is written if its function mutates the value in place. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Equal, Hash, HashMap, Schema } from "effect"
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
