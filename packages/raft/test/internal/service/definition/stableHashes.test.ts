import { assert, it } from "@effect/vitest"
import { HashMap, HashSet, Schema } from "effect"
import { Replicated } from "effect-raft"

const names = [..."abcdefghijklmnop"]

/** Each call defines its own class, with its own methods, as each process does. */
const defineAgent = () => {
  class Agent extends Schema.Class<Agent>("Agent")({ name: Schema.String }) {
    greet(): string {
      return `hello, ${this.name}`
    }
  }
  return Agent
}

const places: Record<string, (key: Schema.Codec<unknown, unknown>) => Schema.Codec<unknown, unknown>> = {
  "a HashSet": (key) => Schema.HashSet(key),
  "the key of a HashMap": (key) => Schema.Struct({ rows: Schema.HashMap(key, Schema.Int) }),
  "a field of a key": (key) => Schema.HashSet(Schema.Struct({ agent: Schema.Option(key) }))
}

it.each(Object.entries(places))("instances have one order if their class is in %s", (_, schemaOf) => {
  const orderIn = (place: "state" | "payload") => {
    const Agent = defineAgent()
    void Replicated.Service()("test/Desk", {
      state: place === "state" ? schemaOf(Agent) : Schema.Int,
      commands: {
        Hire: Replicated.command({ payload: { value: place === "payload" ? schemaOf(Agent) : Schema.Int } })
      },
      queries: {}
    })
    return Array.from(HashSet.fromIterable(names.map((name) => new Agent({ name }))), ({ name }) => name)
  }
  assert.deepStrictEqual(orderIn("state"), orderIn("payload"))
})

it("a collection that is older than the service keeps its keys", () => {
  const Agent = defineAgent()
  const rows = HashMap.fromIterable(names.map((name) => [new Agent({ name }), name]))
  void Replicated.Service()("test/Desk", { state: Schema.HashMap(Agent, Schema.String), commands: {}, queries: {} })
  assert.isTrue(names.every((name) => HashMap.has(rows, new Agent({ name }))))
})
