/** A service whose commands record each behaviour that feature level 6 changes. Tests load it with either version. */
import { Schema, SchemaTransformation } from "effect"
import { Replicated } from "effect-raft"

/** Like a date of Luxon, it keeps a cache that its JSON omits. */
class Name {
  upper: string | undefined = undefined
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

const NameFromString = Schema.String.pipe(Schema.decodeTo(
  Schema.instanceOf(Name),
  SchemaTransformation.transform({ decode: (text) => new Name(text), encode: ({ text }) => text })
))

const State = Schema.Struct({ at: Schema.Date, name: NameFromString, seen: Schema.Array(Schema.String) })

const note = (state: typeof State.Type, seen: string) => [{ ...state, seen: [...state.seen, seen] }, undefined] as const

const isRare = () => Math.random() < 1e-5

const probe = Replicated.command({})

export class Probes extends Replicated.Service<Probes>()("test/Probes", {
  state: State,
  commands: { Prototype: probe, NullDate: probe, Draw: probe, Cache: probe },
  queries: { Seen: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Probes.toLayer(
    { at: new Date(0), name: new Name(""), seen: [] },
    {
      Prototype: (state) => note(state, Object.getPrototypeOf(state.at) === Date.prototype ? "plain" : "derived"),
      NullDate: (state) => note(state, `${Date.now() && new Date(JSON.parse("null")).getTime()}`),
      Draw: (state) => note(state, isRare() ? "won" : "lost"),
      Cache: (state) => note({ ...state, name: Object.assign(new Name("ann"), { upper: "ANN" }) }, "cached"),
      Seen: ({ seen }) => seen.join(" ")
    }
  )
}
