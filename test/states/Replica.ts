/**
 * Applies generated commands to the states of generated schemas, and prints what it observes as JSON.
 *
 * Arguments: the seed, the number of schemas, and the interval at which it restarts from a snapshot (0 for never). A
 * fourth argument of 1 selects `runSwitching`.
 */
import { Effect, Logger, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import type { StateMachine } from "effect-raft/StateMachine"
import { generate, observe, randomOf, storableLeaf, unsealed } from "./Generated.ts"

/** The outcome of a command, and the state after it. */
export interface Step {
  readonly isKept: boolean
  readonly observed: string
  readonly hash: string
}

const [seed = 1, schemas = 1, interval = 0, switches = 0] = process.argv.slice(2).map(Number)

const commandsPerSchema = 10

const hashOf = ({ keep }: StateMachine["Service"]): string => {
  const kept = keep?.()
  return `${kept?.form} ${Buffer.concat([...kept?.bytes() ?? []]).toString("base64")}`
}

const run = Effect.fnUntraced(function*(round: number) {
  const { next, schema } = generate(randomOf(seed * 10_007 + round), round % 4)
  const Any = Replicated.Service()("test/Any", {
    state: Schema.Struct({ all: Schema.optionalKey(schema) }),
    commands: { Next: Replicated.command({ payload: { seed: Schema.Int } }) },
    queries: { Observe: Replicated.query({ success: Schema.String }) }
  })
  const layer = Any.toLayer(
    {},
    {
      Next: ({ all }, payload) => [{ all: next(randomOf(payload.seed), all) }, undefined],
      Observe: (state) => observe(state)
    }
  )
  const start = Effect.fnUntraced(function*(from?: StateMachine["Service"]) {
    const machine = yield* layer.machine
    if (from !== undefined) yield* machine.restore(yield* from.snapshot)
    yield* machine.agree?.(unsealed(machine)) ?? Effect.void
    return machine
  })
  const steps: Array<Step> = []
  let machine = yield* start()
  for (let index = 1; index <= commandsPerSchema; index++) {
    const payload = Any.encodeCommand("Next", { seed: seed * 1_000_003 + round * 101 + index })
    const [reply] = yield* machine.apply([{ position: { term: 1, index }, payload }])
    if (interval > 0 && index % interval === 0) machine = yield* start(machine)
    const observed = String(yield* machine.read({ tag: "Observe", payload: {} }, index))
    steps.push({ isKept: reply === undefined, observed, hash: hashOf(machine) })
  }
  return steps
})

const First = Replicated.Service()("test/First", { state: Schema.Int, commands: {}, queries: {} })

/**
 * Enables and disables normalization between commands. The initial state is generated too, and snapshots may omit it.
 */
const runSwitching = Effect.fnUntraced(function*(round: number) {
  const random = randomOf(seed * 10_007 + round)
  const { next, schema } = generate(random, round % 4, storableLeaf(random))
  const Any = Replicated.Service()("test/Any", {
    state: Schema.Struct({ all: schema }),
    commands: { Next: Replicated.command({ payload: { seed: Schema.Int } }) },
    queries: { Observe: Replicated.query({ success: Schema.String }) }
  })
  let isEnabled = false
  const layer = Any.toLayer(
    { all: next(random) },
    {
      // `next` reads undeclared fields of the old value. Only normalization makes that deterministic.
      Next: ({ all }, payload) => [{ all: next(randomOf(payload.seed), isEnabled ? all : undefined) }, undefined],
      Observe: (state) => observe(state)
    }
  )
  const prefix = random(2) === 0 ? "" : "test/Any/"
  const node = prefix === "" ? Replicated.describe([layer]) : Replicated.describe([First.toLayer(0, {}), layer])
  const steps: Array<Step> = []
  let machine = yield* node.machine
  const agree = () => machine.agree?.(isEnabled ? unsealed(machine) : []) ?? Effect.void
  for (let index = 1; index <= commandsPerSchema; index++) {
    const payload = Buffer.from(JSON.stringify([`${prefix}Next`, { seed: random(2 ** 30) }]))
    const isSwitch = random(2) === 0
    if (isSwitch) isEnabled = !isEnabled
    const replies = yield* isSwitch
      ? Effect.as(agree(), [])
      : machine.apply([{ position: { term: 1, index }, payload }])
    if (interval > 0 && index % interval === 0) {
      const snapshot = yield* machine.snapshot
      machine = yield* node.machine
      yield* machine.restore(snapshot)
      yield* agree()
    }
    // Without normalization, a restore may change what a handler observes, such as the order of fields.
    const observed = isEnabled ? String(yield* machine.read({ tag: `${prefix}Observe`, payload: {} }, index)) : ""
    steps.push({ isKept: replies[0] === undefined, observed, hash: hashOf(machine) })
  }
  return steps
})

const rounds = Effect.forEach(Array.from({ length: schemas }, (_, round) => round), switches === 1 ? runSwitching : run)
console.log(JSON.stringify(await Effect.runPromise(Effect.provide(rounds, Logger.layer([])))))
