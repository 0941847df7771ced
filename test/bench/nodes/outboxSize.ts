/**
 * A `RaftNode` whose outbox keeps a constant number of items, in groups of which half always fail.
 *
 *     node outboxSize.ts <id> <directory> <port,port,port>
 *
 * It serves `fill <items> <groups>`, `snapshot`, and the bursts of `Bursts.ts`. Items run only during a burst.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Latch, Layer, Logger, Schedule, Schema, Stream } from "effect"
import { Outbox, Raft, Replicated } from "effect-raft"
import { createInterface } from "node:readline"
import * as Profile from "../Profile.ts"
import * as Member from "./member.ts"

const Hooks = Outbox.schema(Schema.Struct({ receiver: Schema.Int, body: Schema.String }))

const add = (hooks: typeof Hooks.Type, receiver: number) =>
  Outbox.add(hooks, { receiver, body: `event ${hooks.lastId}` }, { group: `receiver-${receiver}` })

class Webhooks extends Replicated.Service<Webhooks>()("bench/Webhooks", {
  state: Schema.Struct({ hooks: Hooks }),
  commands: { Add: Replicated.command({ payload: { from: Schema.Int, to: Schema.Int, groups: Schema.Int } }) },
  queries: { Pending: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Webhooks.toLayer(
    { hooks: Outbox.empty(Hooks) },
    {
      Add: ({ hooks }, { from, groups, to }) => {
        for (let n = from; n < to; n++) hooks = add(hooks, n % groups)
        return [{ hooks }, undefined]
      },
      Pending: ({ hooks }) => Outbox.counts(hooks).pending
    },
    {
      onOutcome: {
        hooks: ({ hooks }, outcome) => {
          if (outcome._tag === "Success") return { hooks: add(hooks, outcome.item.receiver) }
          return { hooks: outcome.isDead ? Outbox.retry(hooks, outcome.id) : hooks }
        }
      }
    }
  )
}

const [nodeArgs] = Member.parseArguments()
const isInBurst = Latch.makeUnsafe()
const itemsPerCommand = 500
let successes = 0

const worker = Outbox.layer({
  service: Webhooks,
  queue: "hooks",
  // Without delays, half of the runs fail at every size.
  retry: Schedule.recurs(9),
  execute: ({ receiver }) =>
    isInBurst.whenOpen(receiver % 2 === 0 ? Effect.sync(() => void successes++) : Effect.fail("the receiver is down"))
})

const fill = Effect.fnUntraced(function*(items: number, groups: number) {
  const webhooks = yield* Webhooks
  for (let from = 0; from < items; from += itemsPerCommand) {
    yield* webhooks.Add({ from, to: Math.min(items, from + itemsPerCommand), groups })
  }
  return { operations: items }
})

const burst = Effect.fnUntraced(function*(milliseconds: number) {
  const [before, start] = [successes, performance.now()]
  yield* Effect.andThen(isInBurst.open, Effect.delay(isInBurst.close, milliseconds))
  const [operations, seconds] = [successes - before, (performance.now() - start) / 1000]
  const { term } = yield* Raft.Raft.use((raft) => raft.status)
  return { operations, seconds, term, pending: yield* Webhooks.use((webhooks) => webhooks.Pending()) }
})

const respond = Effect.fnUntraced(function*(line: string) {
  const [work, first, second, profile] = line.split(" ")
  if (work === "fill") return yield* fill(Number(first), Number(second))
  if (work === "snapshot") return { operations: yield* Raft.Raft.use((raft) => raft.snapshot) }
  if (profile === undefined) return yield* burst(Number(second))
  const [result, hottest] = yield* Profile.during(burst(Number(second)))
  return { ...result, hottest }
})

const program = Effect.gen(function*() {
  yield* Webhooks.use((webhooks) => webhooks.Pending())
  yield* Console.log(JSON.stringify({ term: (yield* Raft.Raft.use((raft) => raft.status)).term }))
  yield* Stream.runForEach(
    Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
    (line) => Effect.flatMap(respond(line), (response) => Console.log(JSON.stringify(response)))
  )
})

program.pipe(
  Effect.provide(Layer.provideMerge(Layer.provide(worker, Logger.layer([])), Member.layer(nodeArgs, [Webhooks.layer]))),
  NodeRuntime.runMain
)
