/** The part of a report that shows what the new migration steps do to the data. */
import type { RowCount, StepCount } from "../data/dataChanges.ts"
import type { Counted } from "../tally.ts"
import { printable } from "../values/printer.ts"

export const dataIn = (
  all: ReadonlyArray<Counted>
): { readonly rows: ReadonlyArray<RowCount>; readonly steps: ReadonlyArray<StepCount> } => {
  const migrated = all.flatMap(({ fact }) => fact._tag === "Migrated" ? [fact] : [])
  return {
    rows: migrated.flatMap(({ rows }) => rows)
      .map((each) => ({ ...each, service: printable(each.service), path: printable(each.path) })),
    steps: migrated.flatMap(({ steps }) => steps).map((each) => ({
      ...each,
      service: printable(each.service),
      step: printable(each.step),
      example: printable(each.example)
    }))
  }
}
