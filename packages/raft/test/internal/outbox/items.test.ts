/** The delays and the warning with which `Outbox.make` meets a `next` or a `done` that makes no progress. */
import { RaftNode } from "@effect-raft/node"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Logger, Schema, Stream } from "effect"
import { Outbox, Replicated } from "effect-raft"

class Stuck extends Replicated.Service<Stuck>()("test/Stuck", {
  state: Schema.Int,
  commands: {},
  queries: { Next: Replicated.query({ success: Schema.NullOr(Schema.Int) }) }
}) {
  static readonly layer = Stuck.toLayer(1, { Next: (item) => item })
}

const watch = Replicated.watch(Stuck, "Next")

/** Returns the delays between the runs, and the log. */
const observe = Effect.fnUntraced(function*(next: Stream.Stream<number | null, unknown, Stuck>, millis: number) {
  const times: Array<number> = []
  const lines: Array<string> = []
  const execute = () => Effect.map(Clock.currentTimeMillis, (now) => times.push(now))
  const layer = Outbox.make({ name: "stuck", next, execute, done: () => Effect.void }).pipe(
    Layer.provide(RaftNode.layerMemory([Stuck.layer])),
    Layer.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))]))
  )
  yield* Effect.provide(Effect.sleep(millis), layer)
  return { delays: times.slice(1).map((time, index) => time - times[index]!), lines }
}, Effect.provide(RunningClock.layer))

it.effect("an item that stays is repeated ever more slowly, up to five seconds, with one warning", () =>
  Effect.map(observe(watch, 40_000), ({ delays, lines }) => {
    assert.isBelow(delays[0]!, 100)
    assert.closeTo(delays.at(-1)!, 5000, 100)
    assert.lengthOf(lines.filter((line) => line.includes("the same item 17 times")), 1)
  }))

it.effect("a watch that an operator ends restarts after a second", () =>
  Effect.map(observe(Stream.take(watch, 1), 5000), ({ delays }) => {
    assert.isAtLeast(delays.length, 2)
    assert.isAtLeast(Math.min(...delays), 1000)
  }))

it.effect("a stream without a watch is not restarted when it ends", () =>
  Effect.map(observe(Stream.make(1, 2), 5000), ({ delays }) => assert.lengthOf(delays, 1)))

it.effect("an item that blocks the stream is reported once, long before it becomes a dead letter", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const layer = Outbox.make({
      name: "stuck",
      next: watch,
      execute: () => Effect.fail("bounced"),
      done: () => Effect.void,
      deadLetter: () => Effect.void,
      lease: "10 minutes"
    }).pipe(
      Layer.provide(RaftNode.layerMemory([Stuck.layer])),
      Layer.provide(Logger.layer([Logger.make(({ logLevel, message }) => lines.push(`${logLevel} ${message}`))]))
    )
    yield* Effect.provide(Effect.sleep("15 minutes"), layer)
    const errors = lines.filter((line) => line.startsWith("Error"))
    assert.lengthOf(errors, 1)
    assert.match(errors.join(), /the outbox stuck is blocked.*set `retry`/)
  }).pipe(Effect.provide(RunningClock.layer)))
