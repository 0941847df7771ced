/** Warns about the invalid rows of the states that a node loads; see `invalidRows.ts`. */
import * as Effect from "effect/Effect"
import * as InvalidRows from "../../state/snapshot/invalidRows.ts"
import type { HostedService } from "../definition/hostedService.ts"
import { isInitial, type ServiceState } from "./slot.ts"

const advice = "The data is kept, but a handler that passes it to a constructor or `make` throws. " +
  "Relax the check until a command or a migration has corrected the data"

const failuresOf = ({ described }: HostedService): number => described.codecs.failedChecks.count

/** Creates a wrapper for the restores of one node. It reports each table once, however often the node loads it. */
export const make = (services: ReadonlyArray<HostedService>) => {
  const reported = new Set<string>()
  const report = Effect.fnUntraced(function*({ service, state }: ServiceState, hasFailed: boolean) {
    const { codecs, id } = service.described
    const search = InvalidRows.find(codecs.stateAst, state, hasFailed ? "all" : "containers")
    let step = search.next()
    for (; step.done !== true; step = search.next()) yield* Effect.yieldNow
    for (const finding of step.value) {
      const place = JSON.stringify([id, finding.path, finding.rows === undefined])
      if (!reported.has(place)) yield* Effect.logWarning(`${id}: ${InvalidRows.describe(finding)}. ${advice}`)
      reported.add(place)
    }
  })
  return Effect.fnUntraced(function*<E>(restore: Effect.Effect<ReadonlyArray<ServiceState>, E>) {
    const before = new Map(services.map((service) => [service, failuresOf(service)]))
    const states = yield* restore
    for (const each of states) {
      if (!isInitial(each)) yield* report(each, failuresOf(each.service) !== before.get(each.service))
    }
    return states
  })
}
