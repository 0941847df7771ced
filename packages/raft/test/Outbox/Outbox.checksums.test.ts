import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it, vi } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"
import { crc32 } from "node:zlib"
import { ReplayTrace } from "../../src/internal/machine/replayTrace.ts"

const Mails = Outbox.schema(Schema.Struct({ to: Schema.String }))

class Post
  extends Replicated.Service<Post>()("app/Post", { state: Schema.Struct({ mails: Mails }), commands: {}, queries: {} })
{}

const post = Post.toLayer({ mails: Outbox.empty(Mails) }, {})

/** The checksums that 0.13.0 has for this service. The last name contains the form of its state. */
const released = {
  "app/Post.mails.exchange1": 2155365035,
  "app/Post.mails.retry1": 2305128612,
  "app/Post.mails.delete1": 2305128612,
  "app/Post.<checks content2-2134041375>": 435568760
}

it.effect("an upgrade of the library changes neither the form nor a checksum of a service with a queue", () =>
  Effect.gen(function*() {
    const watch = vi.spyOn(ReplayTrace.prototype, "watch")
    yield* Effect.addFinalizer(() => Effect.sync(() => watch.mockRestore()))
    yield* TestCluster.scenario((options) => Replicated.node([post], options), () => Effect.void, { nodes: 1 })
    const [trace] = watch.mock.contexts
    assert.instanceOf(trace, ReplayTrace)
    assert.deepStrictEqual(
      Object.fromEntries(Array.from(trace.sources, ([name, text]) => [name, crc32(text)])),
      released
    )
  }))
