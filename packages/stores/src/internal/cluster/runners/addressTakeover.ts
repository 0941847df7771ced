/**
 * Evicts dead processes that are registered under the local runner's address.
 *
 * A crashed runner keeps its locks until they expire, and its replacement should not have to wait for that. But two
 * live runners may also share an address through misconfiguration, and each shard must still have only one owner.
 */
import type { PersistenceError } from "effect/cluster/ClusterError"
import * as Effect from "effect/Effect"
import { orFallback } from "../../retry.ts"
import { leaseRead } from "../mailboxRequests.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"
import { hasExited } from "../service/processNames.ts"
import type { LocalRunner } from "./localRunner.ts"

export const make = (mailboxes: Mailboxes["Service"], self: LocalRunner["Service"]) => {
  const { requests: { call }, memberStart, lockExpiration, nameOf } = self
  /** The first lock expiry observed for each of the other processes; infinity once the conflict has been logged. */
  const seen = new Map<string, number>()
  const warnIfAlive = Effect.fnUntraced(function*(address: string, name: string, until: number) {
    const first = seen.get(name) ?? until
    seen.set(name, until > first ? Number.POSITIVE_INFINITY : first)
    if (until <= first) return
    yield* Effect.logError(
      `another process runs as ${address}, so this process cannot acquire that process's shards. ` +
        "Give each runner a unique runnerAddress"
    )
  })
  return Effect.fnUntraced(function*(address: string): Effect.fn.Return<void, PersistenceError> {
    for (const { left, name, until } of yield* call(mailboxes.Processes({ address }, leaseRead))) {
      if (name === nameOf(address)) continue
      // Evict a process after half of the expiration time, because a live runner renews its locks after a third. If
      // this runner has seen the process renew, wait for the full time: it may be partitioned and still using its
      // locks.
      const wasAlive = seen.get(name) === Number.POSITIVE_INFINITY
      const isOverdue = left < (wasAlive ? 0 : lockExpiration / 2)
      if (!isOverdue && (memberStart === undefined || !hasExited(name, memberStart))) {
        yield* warnIfAlive(address, name, until)
        continue
      }
      // The other process may renew its locks before a retried `Evict` arrives. `until` makes such a retry a no-op.
      const fallback = Effect.andThen(
        mailboxes.Release({ address: name, shard: null }),
        mailboxes.Unregister({ address: name })
      )
      yield* call(orFallback(mailboxes.Evict({ address: name, until }), fallback))
    }
  })
}
