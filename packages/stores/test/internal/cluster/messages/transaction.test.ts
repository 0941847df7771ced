/** Tests the replies of fibers that outlive their transaction. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import type { Reply } from "effect/cluster"
import * as Transaction from "../../../../src/internal/cluster/messages/transaction.ts"

const reply: Reply.Encoded = { _tag: "WithExit", id: "2", requestId: "1", exit: { _tag: "Success", value: null } }

it.effect.each([false, true])(
  "a reply that is saved after its transaction has ended is stored (nested: %s)",
  (isNested) =>
    Effect.gen(function*() {
      const stored: Array<Reply.Encoded> = []
      const store = (replies: ReadonlyArray<Reply.Encoded>) => Effect.sync(() => void stored.push(...replies))
      const ended = yield* Latch.make()
      const save = Effect.andThen(ended.await, Transaction.reply(reply, (one) => store([one])))
      const fiber = yield* Transaction.run(Effect.forkChild(isNested ? Transaction.run(save, store) : save), store)
      yield* ended.open
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(stored, [reply])
    })
)
