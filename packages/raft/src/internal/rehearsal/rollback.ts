/** Finds out whether the deployed release could follow the new one. */
import * as Result from "effect/Result"
import { differOnlyInNames } from "../schema/ast/fingerprint.ts"
import { timeUseOf } from "../service/definition/timeOptions.ts"
import type { Lockstep } from "./lockstep.ts"
import type { ServicePair } from "./servicePair.ts"
import { transfer, versionOf } from "./stateFormats.ts"
import { printable } from "./values/printer.ts"

export interface Rollback {
  readonly isPossible: boolean
  /** Why a rollback is impossible, or until when it is possible. Absent if a rollback is always possible. */
  readonly reason?: string
}

const obstacleOf = (pair: ServicePair, { newVersions, printer }: Lockstep): string | undefined => {
  const { id, next: { service, state }, old: { service: deployed } } = pair
  if (versionOf(service) > versionOf(deployed)) {
    return `${id} has a new migration, so the deployed version cannot read a node's next snapshot`
  }
  if (service.due !== undefined && deployed.due === undefined) return `${id} gains \`due\`, which cannot be removed`
  if (service.time === "date" && timeUseOf(deployed).kind === "cluster") {
    return `${id} moves to dates, and cannot return to cluster time`
  }
  if (pair.isSameFormat) return undefined
  const results = newVersions.resultsOf(id)
  for (const each of results.length > 0 ? results : [state]) {
    const back = transfer(each, service, deployed)
    if (Result.isSuccess(back)) continue
    // The later sentences advise a migration, which does not apply to a rollback.
    return `the deployed version cannot read the new state of ${id}: ${printer.quote(back.failure).split(". ")[0]}`
  }
  return undefined
}

const findObstacle = (lockstep: Lockstep): string | undefined => {
  const { next, old, pairs } = lockstep
  const retired = old.slots.find(({ id }) => next.retired.includes(id))
  if (retired !== undefined) return `${retired.id} is retired, so a node's next snapshot discards its state`
  return pairs.reduce<string | undefined>((found, pair) => found ?? obstacleOf(pair, lockstep), undefined)
}

const mayStoreMore = ({ isSameFormat, next, old }: ServicePair): boolean =>
  !isSameFormat && !differOnlyInNames(old.service.described.state, next.service.described.state)

/** The calls after which the deploy is final, although the logged calls leave the way back open. */
const finalCallsOf = ({ next, old, pairs }: Lockstep): ReadonlyArray<string> => [
  ...next.slots.filter(({ id }) => !old.slots.some((slot) => slot.id === id)).map(({ id }) => `${id} is used`),
  ...pairs.filter(mayStoreMore)
    .map(({ id }) => `${id} stores a field or variant that the deployed state schema lacks, if it has added one`)
]

export const judge = (lockstep: Lockstep): Rollback => {
  const obstacle = findObstacle(lockstep)
  if (obstacle !== undefined) return { isPossible: false, reason: printable(obstacle) }
  const calls = finalCallsOf(lockstep)
  return { isPossible: true, ...calls.length > 0 && { reason: printable(`only until ${calls.join(", or ")}`) } }
}
