/** Tests that `skipsOutdated` respects the equality of an item, because `next` may not emit an equal item again. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Equal, Hash, Layer, Logger, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"

class Mail extends Schema.Class<Mail>("Mail")({ id: Schema.Int, note: Schema.String }) {
  [Equal.symbol](other: unknown) {
    return other instanceof Mail && other.id === this.id
  }
  [Hash.symbol]() {
    return this.id
  }
}

class Mails extends Replicated.Service<Mails>()("test/Mails", {
  state: Schema.NullOr(Mail),
  commands: { Put: Replicated.command({ payload: { note: Schema.String } }), Done: Replicated.command({}) },
  queries: { Next: Replicated.query({ success: Schema.NullOr(Mail) }) }
}) {
  static readonly layer = Mails.toLayer(null, {
    Put: (_, { note }) => [new Mail({ id: 1, note }), undefined],
    Done: () => [null, undefined],
    Next: (mail) => mail
  })
}

const layer = (options: Raft.Options) => Replicated.node([Mails.layer, Locks.layer], options)

const watch = Replicated.watch(Mails, "Next")
const hasSameId = (one: Mail | null, other: Mail | null) => one?.id === other?.id

it.effect.each(
  [
    ["Stream.changes", Stream.changes(watch)],
    ["a merged stream that is deduplicated by ID", Stream.changesWith(Stream.merge(watch, Stream.never), hasSameId)],
    ["a watch that ends", Stream.switchMap(Stream.changes(watch), () => Stream.take(watch, 1))]
  ] as const
)(
  "an item that records its failure is retried behind %s",
  ([, next]) =>
    TestCluster.scenario(layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const mails = yield* Mails
        let attempts = 0
        yield* mails.Put({ note: "" })
        yield* Effect.forkChild(Layer.launch(Outbox.make({
          name: "mails",
          next,
          execute: () =>
            attempts++ > 0 ? Effect.void : Effect.andThen(mails.Put({ note: "503" }), Effect.die("bounced")),
          done: () => mails.Done({}),
          skipsOutdated: true
        })))
        yield* Effect.sleep("10 seconds")
        assert.deepStrictEqual([attempts, yield* mails.Next()], [2, null])
      }))).pipe(Effect.provide(Logger.layer([])))
)
