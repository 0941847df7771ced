/** A typed service with a shelf for each built-in schema that the variable `SCHEMAS` names. */
import { Effect, Equal, Formatter, Hash, Schema } from "effect"
import { Replicated } from "effect-raft"
import { inspect } from "node:util"
import { builtInSchemas } from "./builtInSchemas.ts"

const schemas = (process.env["SCHEMAS"] ?? "").split(",").map((name) => [name, builtInSchemas[name]!] as const)

const byName = <A>(make: (schema: Schema.Codec<unknown, unknown>) => A) =>
  Object.fromEntries(schemas.map(([name, schema]) => [name, make(schema)]))

const State = Schema.Struct({
  shelves: Schema.Struct(
    byName((schema) => Schema.Struct({ front: Schema.Array(schema), back: Schema.Array(schema) }))
  ),
  process: Schema.Int
})

const Delivery = Schema.Union(
  schemas.map(([name, schema]) => Schema.TaggedStruct(name, { values: Schema.Array(schema) }))
)

/** Does to a value what applications do, which fills any cache that Effect keeps on it. */
const read = (schema: Schema.Codec<unknown, unknown>, value: unknown, other: unknown): void => {
  const readings = [
    () => Formatter.format(value),
    () => inspect(value),
    () => String(value),
    () => JSON.stringify(value),
    () => Hash.hash(value),
    () => Equal.equals(value, other),
    () => Schema.toFormatter(schema)(value),
    () => Schema.toEquivalence(schema)(value, other),
    () => Schema.encodeSync(Schema.toCodecJson(schema))(value)
  ]
  // Not every value supports each of them: JSON has no bigint, for example.
  for (const reading of readings) Effect.runSyncExit(Effect.sync(reading))
}

class Shelves extends Replicated.Service<Shelves>()("app/Shelves", {
  state: State,
  commands: {
    Put: Replicated.command({ payload: { delivery: Delivery } }),
    Move: Replicated.command({ payload: { name: Schema.String } }),
    Diverge: Replicated.command({})
  },
  queries: { Read: Replicated.query({ success: Schema.Void }), All: Replicated.query({ success: State }) }
}) {}

export const layer = Shelves.toLayer(
  { shelves: byName(() => ({ front: [], back: [] })), process: 0 },
  {
    Put: (state, { delivery: { _tag: name, values } }) => {
      const shelf = { front: values, back: state.shelves[name]!.back }
      return [{ ...state, shelves: { ...state.shelves, [name]: shelf } }, undefined]
    },
    // The node checks a value again when a command stores it in another field.
    Move: (state, { name }) => {
      const { back, front } = state.shelves[name]!
      return [{ ...state, shelves: { ...state.shelves, [name]: { front: [], back: [...back, ...front] } } }, undefined]
    },
    Diverge: (state) => [{ ...state, process: process.pid }, undefined],
    Read: ({ shelves }) => {
      for (const [name, schema] of schemas) {
        const values = [...shelves[name]!.front, ...shelves[name]!.back]
        for (const [index, value] of values.entries()) read(schema, value, values.at(index - 1))
      }
    },
    All: (state) => state
  }
)

/** Runs a command for each schema, and returns the failures. */
const forEach = (run: (name: string) => Effect.Effect<unknown, unknown, Shelves>) =>
  Effect.map(
    Effect.forEach(schemas, ([name]) =>
      Effect.matchCause(Effect.suspend(() => run(name)), {
        onSuccess: () => [],
        onFailure: (cause) => [`${name}: ${cause}`]
      }), { concurrency: 32 }),
    (failures) => failures.flat()
  )

export const actions = {
  put: (samples: Readonly<Record<string, Schema.Json>>) =>
    forEach((name) => {
      const delivery = Schema.decodeSync(Schema.toCodecJson(Delivery))({ _tag: name, values: samples[name]! })
      return Shelves.use((shelves) => shelves.Put({ delivery }))
    }),
  move: () => forEach((name) => Shelves.use((shelves) => shelves.Move({ name }))),
  diverge: () => Shelves.use((shelves) => shelves.Diverge()),
  read: () => Shelves.use((shelves) => shelves.Read()),
  all: () => Effect.flatMap(Shelves.use((shelves) => shelves.All()), Schema.encodeEffect(Schema.toCodecJson(State)))
}
