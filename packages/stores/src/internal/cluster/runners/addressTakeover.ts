/**
 * Makes room for the runner of this process under its address.
 *
 * A runner that has died keeps its locks for a while. If it is started again, it need not wait for its own locks. But
 * two runners may also have one address by mistake, and then each shard must have one of them.
 */
import type { PersistenceError } from "effect/cluster/ClusterError"
import * as Effect from "effect/Effect"
import { orEarlier } from "../../retry.ts"
import { fresh } from "../mailboxRequests.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"
import { hasEnded } from "../service/processNames.ts"
import type { LocalRunner } from "./localRunner.ts"

export const make = (mailboxes: Mailboxes["Service"], self: LocalRunner["Service"]) => {
  const { asking: { ask }, home, lockExpiration, nameOf } = self
  /** Until when each other process had its locks when it was first seen; infinity once the mistake is logged. */
  const seen = new Map<string, number>()
  const warnIfAlive = Effect.fnUntraced(function*(address: string, name: string, until: number) {
    const first = seen.get(name) ?? until
    seen.set(name, until > first ? Number.POSITIVE_INFINITY : first)
    if (until <= first) return
    yield* Effect.logError(
      `another process runs as ${address}, so this one gets none of the shards that the other one has. ` +
        "Give each runner a runnerAddress of its own"
    )
  })
  return Effect.fnUntraced(function*(address: string): Effect.fn.Return<void, PersistenceError> {
    for (const { left, name, until } of yield* ask(mailboxes.Processes({ address }, fresh))) {
      if (name === nameOf(address)) continue
      // A runner that is alive renews its locks after a third of their time.
      const isSilent = left < lockExpiration / 2
      if (!isSilent && (home === undefined || !hasEnded(name, home))) {
        yield* warnIfAlive(address, name, until)
        continue
      }
      // The other one may come back before an answer that got lost is asked for again.
      const earlier = Effect.andThen(
        mailboxes.Release({ address: name, shard: null }),
        mailboxes.Unregister({ address: name })
      )
      yield* ask(orEarlier(mailboxes.Evict({ address: name, until }), earlier))
    }
  })
}
