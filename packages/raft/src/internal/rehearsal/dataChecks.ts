/** Reports what the new steps of a service have done to its last state. */
import type { Collisions } from "../table/collisions.ts"
import * as DataChanges from "./data/dataChanges.ts"
import type { Finding } from "./finding.ts"
import type { ServicePair } from "./servicePair.ts"
import type { Printer } from "./values/printer.ts"

/** `next` must hold the migrated state of `old`. `collisions` are those of that migration. */
export function* run(
  { id: service, next, old }: ServicePair,
  collisions: Collisions | undefined,
  live: Printer
): Generator<Finding> {
  if (!DataChanges.hasNewSteps(old.service, next.service)) return
  const effects = DataChanges.effectsOf(old, next)
  const printer = live.fixed()
  const rows = DataChanges.rowCounts(service, old, next)
  const steps = DataChanges.stepCounts(service, effects, printer)
  yield { _tag: "Migrated", service, rows, steps }
  if (collisions === undefined) return
  const example = () => `Table.fromIterable keeps only the last row with the key ${printer.key(collisions.key)}`
  yield { _tag: "KeysCollide", service, step: DataChanges.collidingStepIn(effects), count: collisions.count, example }
}
