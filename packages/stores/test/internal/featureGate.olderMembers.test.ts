/** While a member runs an older version, requests are stored individually. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { RaftError } from "effect-raft"
import { MessageStorage } from "effect/cluster"
import * as Fixtures from "../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as Cluster from "../../src/internal/cluster/layer.ts"
import { Mailboxes } from "../../src/internal/cluster/service/mailboxesService.ts"
import * as TestStores from "../TestStores.ts"

it.effect("older members do not affect callers, and SaveAll is retried only occasionally", () =>
  Effect.gen(function*() {
    const mailboxes = Context.get(yield* TestStores.singleNodeWithServices, Mailboxes)
    const fixtures = yield* Fixtures.make
    let [isUpgraded, rejected, stored] = [false, 0, 0]
    const SaveAll: typeof mailboxes.SaveAll = (payload) =>
      Effect.suspend(() => {
        if (isUpgraded) stored += payload.requests.length
        else rejected++
        return isUpgraded
          ? mailboxes.SaveAll(payload)
          : Effect.fail(new RaftError.Busy({ kind: "Unsupported", retryAfter: 1000 }))
      })
    const client = Layer.succeed(Mailboxes, Mailboxes.of({ ...mailboxes, SaveAll }))
    const messages = Context.get(
      yield* Layer.build(Layer.provide(Cluster.layer({}, false), client)),
      MessageStorage.MessageStorage
    )
    const ann = Fixtures.address("User", "ann")
    const saveFour = Effect.forEach([1, 2, 3, 4], () => messages.saveRequest(fixtures.plain(ann)), {
      concurrency: "unbounded"
    })
    for (let round = 0; round < 20; round++) yield* Effect.andThen(saveFour, Effect.sleep(100))
    assert.strictEqual(yield* mailboxes.Size(), 80)
    assert.isAtLeast(rejected, 2)
    assert.isAtMost(rejected, 3)
    isUpgraded = true
    yield* Effect.sleep("1 second")
    yield* saveFour
    assert.strictEqual(stored, 4)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))
