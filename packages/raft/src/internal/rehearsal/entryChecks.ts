/** Checks the lists of `migrations` themselves. The data may predate a deployed entry, or hide that it has moved. */
import type { HostedService } from "../service/definition/hostedService.ts"
import { compareEntries, describeMigration, type EntryFinding } from "../state/migration/describedMigrations.ts"
import { type PartialStep, partialSteps } from "../state/migration/partialSteps.ts"
import { describe, stepsOf } from "../state/migration/step.ts"
import type { Finding, Findings } from "./finding.ts"

const ofEntry = (service: string, found: EntryFinding): Finding =>
  found._tag === "Changed"
    ? { _tag: "EntryChanged", service, entry: found.entry, example: () => found.change }
    : { ...found, service }

const ofPartial = (service: string, { _tag, around, missed, step }: PartialStep): Finding => ({
  _tag: "PartialStep",
  service,
  step,
  around,
  example: () =>
    `${_tag === "Tree" ? missed : `the first element of each pair in ${missed || "the state"}`} stays as it is`
})

export const run = (old: HostedService, next: HostedService): Findings => {
  const service = next.described.id
  const deployed = old.migrations ?? []
  const entries = next.migrations ?? []
  const compared = compareEntries(deployed.map(describeMigration), entries.map(describeMigration))
  const steps = entries.slice(deployed.length).flatMap((entry) =>
    stepsOf(entry)?.filter(({ _tag }) => _tag !== "rename").map(describe) ?? "Replicated.migrateFrom"
  )
  return [
    ...compared.map((each) => ofEntry(service, each)),
    ...partialSteps(next, deployed.length).map((each) => ofPartial(service, each)),
    { _tag: "NewSteps", service, steps }
  ]
}
