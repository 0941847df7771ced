/** Tests that an outbox notices the correction of a failing item whose equality compares only an ID. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Equal, Hash, Logger, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"

class Mail extends Schema.Class<Mail>("Mail")({ id: Schema.Int, to: Schema.String }) {
  [Equal.symbol](other: unknown) {
    return other instanceof Mail && other.id === this.id
  }
  [Hash.symbol]() {
    return this.id
  }
}

class Mails extends Replicated.Service<Mails>()("test/Mails", {
  state: Schema.NullOr(Mail),
  commands: { Put: Replicated.command({ payload: { to: Schema.String } }), Done: Replicated.command({}) },
  queries: { Next: Replicated.query({ success: Schema.NullOr(Mail) }) }
}) {
  static readonly layer = Mails.toLayer(null, {
    Put: (_, { to }) => [new Mail({ id: 1, to }), undefined],
    Done: () => [null, undefined],
    Next: (mail) => mail
  })
}

const layer = (options: Raft.Options) => Replicated.node([Mails.layer, Locks.layer], options)

const watch = Replicated.watch(Mails, "Next")

it.effect.each(
  [
    ["a watch", false, watch],
    ["a watch", true, watch],
    ["a merged watch", false, Stream.merge(watch, Stream.never)],
    ["a switched watch", false, Stream.switchMap(Stream.take(Stream.tick(1500), 2), () => watch)],
    ["a buffered watch", true, Stream.buffer(watch, { capacity: 4 })]
  ] as const
)(
  "the corrected item of %s is delivered (deadLetter: %s)",
  ([, hasDeadLetter, next]) =>
    TestCluster.scenario(layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const mails = yield* Mails
        const sent: Array<string> = []
        yield* mails.Put({ to: "wrong" })
        yield* Effect.forkChild(
          Outbox.run(
            "mails",
            {
              next,
              work: ({ to }) => to === "wrong" ? Effect.fail("bounced") : Effect.sync(() => sent.push(to)),
              done: () => mails.Done({})
            },
            { skipsOutdated: true, ...(hasDeadLetter && { deadLetter: () => Effect.void }) }
          )
        )
        yield* Effect.delay(mails.Put({ to: "ann" }), 2500)
        yield* Effect.sleep("10 seconds")
        assert.deepStrictEqual([sent, yield* mails.Next()], [["ann"], null])
      }))).pipe(Effect.provide(Logger.layer([])))
)
