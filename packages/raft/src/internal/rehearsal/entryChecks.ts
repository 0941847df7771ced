/** Checks the lists of `migrations` themselves. The data may predate a deployed entry, or hide that it has moved. */
import type { HostedService } from "../service/definition/hostedService.ts"
import { compareEntries, describeMigration } from "../state/migration/describedMigrations.ts"
import { describe, stepsOf } from "../state/migration/step.ts"
import type { Finding, Findings } from "./finding.ts"

export const run = (old: HostedService, next: HostedService): Findings => {
  const [service, deployed, entries] = [next.described.id, old.migrations ?? [], next.migrations ?? []]
  const compared = compareEntries(deployed.map(describeMigration), entries.map(describeMigration)).map((
    each
  ): Finding =>
    each._tag === "Changed"
      ? { _tag: "EntryChanged", service, entry: each.entry, example: () => each.change }
      : { ...each, service }
  )
  const steps = entries.slice(deployed.length).flatMap((entry) =>
    stepsOf(entry)?.filter(({ _tag }) => _tag !== "rename").map(describe) ?? "Replicated.migrateFrom"
  )
  return [...compared, { _tag: "NewSteps", service, steps }]
}
