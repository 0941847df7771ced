/**
 * Measures the cost of the divergence check on three in-process nodes, and how fast it detects a divergence.
 *
 *     node test/bench/divergenceCheck.ts [keys…]
 */
import { Context, Effect, HashMap, Layer, Logger, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { StateMachine } from "effect-raft/StateMachine"
import { monitorEventLoopDelay, performance } from "node:perf_hooks"

const Item = Schema.Struct({ owner: Schema.String, count: Schema.Int, tags: Schema.Array(Schema.String) })

class Items extends Replicated.Service<Items>()("bench/Items", {
  state: Schema.HashMap(Schema.String, Item),
  commands: { Touch: Replicated.command({ payload: { key: Schema.String } }) },
  queries: {}
}) {}

/** The timeout for detecting the divergence, in milliseconds. */
const detectionTimeout = 10_000

const ids = ["n1", "n2", "n3"]
const members = ids.map((id) => ({ id, address: id }))

const stateOf = (keys: number) => {
  let state = HashMap.beginMutation(HashMap.empty<string, typeof Item.Type>())
  for (let key = 0; key < keys; key++) {
    state = HashMap.set(state, `key-${key}`, { owner: `user-${key % 97}`, count: key, tags: ["a", "b"] })
  }
  return HashMap.endMutation(state)
}

/** The wall time and process CPU time at which each state was captured and hashed. */
interface Comparison {
  readonly kept: Array<{ readonly at: number; readonly cpu: number }>
  readonly hashed: Array<{ readonly at: number; readonly cpu: number }>
}

const timestamp = () => {
  const { system, user } = process.cpuUsage()
  return { at: performance.now(), cpu: (system + user) / 1000 }
}

/** A node's state machine. Its handler depends on the node ID, so the states diverge once it is called. */
const machineOf = (id: string, initial: ReturnType<typeof stateOf>, { hashed, kept }: Comparison) =>
  Effect.map(
    Items.toLayer(initial, {
      Touch: (state, { key }) => [HashMap.set(state, key, { owner: id, count: 0, tags: [] }), undefined]
    }).machine,
    (machine) => ({
      ...machine,
      keep: () => {
        const state = machine.keep?.()
        kept.push(timestamp())
        return state && {
          ...state,
          *bytes() {
            yield* state.bytes()
            hashed.push(timestamp())
          }
        }
      }
    })
  )

const measure = Effect.fnUntraced(function*(keys: number) {
  const initial = stateOf(keys)
  const comparison: Comparison = { kept: [], hashed: [] }
  const network = yield* Layer.build(MemoryNetwork.layer())
  const delay = monitorEventLoopDelay({ resolution: 1 })
  const nodes = yield* Effect.forEach(
    ids,
    (id) =>
      Layer.build(
        Raft.layer({ id, bootstrap: { members }, forwards: true }).pipe(
          Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
          Layer.provide(Layer.effect(StateMachine, machineOf(id, initial, comparison))),
          Layer.provide(Layer.succeedContext(network))
        )
      )
  )
  const [raft] = nodes.map((node) => Context.get(node, Raft.Raft))
  while (comparison.kept.length === 0) yield* Effect.sleep(1)
  delay.enable()
  while (comparison.hashed.length < ids.length) yield* Effect.sleep(20)
  delay.disable()
  const [first, last] = [comparison.kept[0], comparison.hashed[ids.length - 1]]
  const cpu = ((last?.cpu ?? 0) - (first?.cpu ?? 0)) / ids.length
  const longest = (delay.max / 1e6).toFixed(0)
  // After a check, members wait 100 times its CPU time, and at least one second.
  const bound = Math.max(1000, cpu * 100) + (last?.at ?? 0) - (first?.at ?? 0)
  const start = performance.now()
  yield* raft?.propose(Items.encodeCommand("Touch", { key: "key-1" })) ?? Effect.void
  const isFound = Effect.map(raft?.status ?? Effect.never, ({ alarms = [] }) => alarms.length > 0)
  while (!(yield* isFound) && performance.now() - start < detectionTimeout) yield* Effect.sleep(10)
  const taken = performance.now() - start
  return {
    keys,
    "CPU time, ms": cpu.toFixed(1),
    "longest event loop stall, ms": longest,
    "detected after, s": taken < detectionTimeout ? (taken / 1000).toFixed(2) : `more than ${detectionTimeout / 1000}`,
    "detection bound, s": (bound / 1000).toFixed(1)
  }
}, Effect.scoped)

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1000, 100_000, 1_000_000]
const rows = await Effect.runPromise(Effect.forEach(sizes, measure).pipe(Effect.provide(Logger.layer([]))))
console.table(rows)
process.exit(0)
