/**
 * Whether a command takes effect may depend on what the check of its new state says. So that verdict is a part of what
 * the log means, and stays as the newest release gives it: a node that applies the log again must come to the same
 * state.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, Stream } from "effect"
import * as Today from "effect-raft/Replicated"
import type { StateMachine } from "effect-raft/StateMachine"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { inspect } from "node:util"
import * as Seeds from "../../packages/raft/test/Seeds.ts"
import { releases, unpack } from "../released/Release.ts"
import { randomOf, schemaOf, valueOf } from "./RandomStates.ts"

const release = releases.at(-1) ?? ""
const module = join(unpack(release), "node_modules/effect-raft/dist/Replicated.js")
const released: typeof Today = await import(/* @vite-ignore */ pathToFileURL(module).href)

/** A node of one of the releases, whose command `Become` makes the next value its state. */
const nodeOf = Effect.fnUntraced(function*(replicated: typeof Today, schema: Schema.Codec<unknown, unknown>) {
  let next: unknown
  const Any = replicated.Service()("test/Any", {
    state: schema,
    commands: { Become: replicated.command({}), Write: replicated.command({ payload: schema }) },
    queries: { Show: replicated.query({ success: Schema.String }) }
  })
  const become = () => [next, undefined] as const
  const layer = Any.toLayer(undefined, {
    Become: become,
    Write: become,
    Show: (state) => inspect(state, { depth: 12 })
  })
  const command = { payload: Any.encodeCommand("Become", {}), position: { term: 1, index: 2 } }
  const stateOf = (machine: StateMachine["Service"]) =>
    Effect.flatMap(machine.snapshot, (pieces) => Stream.runCollect(pieces)).pipe(
      Effect.map((pieces) => Buffer.concat([...pieces]).toString()),
      Effect.catchCause(() => Effect.succeed("no snapshot"))
    )
  const machines = [
    { machine: yield* layer.machine, isStrict: false },
    { machine: yield* layer.machine, isStrict: true }
  ]
  /** What becomes of a value as a state, with and without `RefusesInvalidStates`, and as a payload. */
  return Effect.fnUntraced(function*(value: unknown) {
    next = value
    const said: Array<string> = []
    for (const { isStrict, machine } of machines) {
      const applied = Effect.provideService(machine.apply([command]), replicated.RefusesInvalidStates, isStrict)
      const [reply] = yield* applied
      said.push(Object(reply)._tag ?? "kept", yield* stateOf(machine))
      said.push(String(yield* machine.read({ tag: "Show", payload: {} }, 2)))
    }
    try {
      said.push(new TextDecoder().decode(Any.encodeCommand("Write", value)))
    } catch (error) {
      said.push(Object(error).name)
    }
    return said
  })
})

it.effect.each(Seeds.several(1, 20))(
  `new states are judged as by ${release}, seed %i`,
  (seed) =>
    Effect.gen(function*() {
      const random = randomOf(seed)
      const counts = { kept: 0, refused: 0 }
      for (let round = 0; round < 80; round++) {
        const schema = schemaOf(random)
        const [before, today] = yield* Effect.all([nodeOf(released, schema), nodeOf(Today, schema)]).pipe(
          // No service may have a state of this schema.
          Effect.catchDefect(() => Effect.succeed([]))
        )
        if (before === undefined || today === undefined) continue
        for (let tried = 0; tried < 15; tried++) {
          const value = valueOf(schema.ast, random)
          const [expected, found] = [yield* before(value), yield* today(value)]
          assert.deepStrictEqual(found, expected, `round ${round}: ${inspect(value)}`)
          if (found[0] === "kept") counts.kept++
          else counts.refused++
        }
      }
      assert.isAbove(Math.min(counts.kept, counts.refused), 150, JSON.stringify(counts))
    }).pipe(Effect.provide(Logger.layer([])))
)
