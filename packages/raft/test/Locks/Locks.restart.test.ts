/** Tests a try-lock on a node that has not replayed its log yet. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { Locks, MemoryNetwork, MemoryStorage } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import { settle } from "../../../../test/fixtures/VirtualTime.ts"

it.effect("a try-lock that times out before the first election reports no postponed upgrade", () => {
  const members = ["n1", "n2"].map((id) => ({ id, address: id }))
  const nodeOf = (id: string) =>
    Locks.layer({ id, bootstrap: { members } }).pipe(
      Layer.provide([
        Layer.effect(Storage, MemoryStorage.make(MemoryStorage.makeDisk())),
        MemoryNetwork.layerTransport
      ]),
      Layer.fresh
    )
  const [n1, n2] = [nodeOf("n1"), nodeOf("n2")]
  const logged: Array<string> = []
  const tryLock = Locks.withLockIfAvailable(Effect.void, "a", { maxWait: 100 })
  return settle(
    Effect.gen(function*() {
      assert.isTrue(Option.isSome(yield* Effect.provide(Effect.delay(tryLock, 5000), [n1, n2])))
      assert.isTrue(Option.isNone(yield* Effect.provide(tryLock, n1)))
      assert.notMatch(logged.join(), /postponed/)
    }).pipe(Effect.provide([Logs.into(logged), MemoryNetwork.layer()])),
    100
  )
})
