/** Replies that arrive after `apply` has returned count toward the limit of the reply cache. */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Exit } from "effect"
import { PendingReply } from "effect-raft/Part"
import { ReplyCache } from "../../../../src/internal/commands/sessions/replyCache.ts"

it("a placeholder is replaced with its reply, whose size evicts older replies", () => {
  const cache = new ReplyCache()
  const large = new Uint8Array(40 << 20)
  const done = Deferred.makeUnsafe<unknown>()
  const nested = new PendingReply(Effect.succeed(new PendingReply(Deferred.await(done))))
  cache.add(1, 1, [new PendingReply(Effect.succeed(large))])
  cache.add(2, 1, [nested])
  assert.isDefined(cache.find(1, 1))
  Deferred.doneUnsafe(done, Effect.succeed(large))
  assert.isUndefined(cache.find(1, 1))
  const found = cache.find(2, 1)
  assert.isTrue(found !== undefined && Exit.isSuccess(found) && found.value === large)
})
