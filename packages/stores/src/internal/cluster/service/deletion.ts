/** Deletes work at an operator's request, before its retention has ended. */
import * as Deduplication from "../../deduplication.ts"
import { exitOf, find, idsOf, putRequest } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import * as Parents from "./parents.ts"
import { ownerOf } from "./runnerHandlers.ts"
import { cachedFor, isDeferred, isOfWorkflow, timers } from "./workflows.ts"

/** Deletes a workflow with its timers. The requests of an entity or a cron job must all have finished. */
export const remove = (state: MailboxesState, address: Payload<"Delete">, now: number) => {
  const requestsOf = (type: string) =>
    idsOf(state, address.entity, type).flatMap((id) => {
      const request = find(state, id)
      return request === undefined ? [] : [{ ...request, id }]
    })
  const without = (deleted: ReadonlyArray<{ readonly id: string }>) =>
    deleted.reduce((next, { id }) => putRequest(next, id, undefined), Deduplication.refresh(state, now))
  const isFinished = (request: Request) => exitOf(request) !== undefined
  const requests = requestsOf(address.type)
  if (requests.length === 0) return [state, "missing"] as const
  if (!isOfWorkflow(address)) {
    return requests.every(isFinished) ? [without(requests), "deleted"] as const : [state, "running"] as const
  }
  const owned = requests.filter(({ shard }) => ownerOf(state, shard, now) !== undefined)
  if (!owned.every(isFinished)) return [state, "running"] as const
  for (const parent of Parents.of(state, address)) if (parent.keepUntil === null) return [state, "needed"] as const
  // A new execution with this ID would get the cached signals, timers and interrupt of the deleted one.
  const isRecent = (request: Request) => (exitOf(request)?.at ?? now) > now - cachedFor
  if (owned.some(isDeferred) && owned.some(isRecent)) return [state, "cached"] as const
  return [without([...requests, ...requestsOf(timers)]), "deleted"] as const
}
