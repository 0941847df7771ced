/** Names the entries of `migrations`. Stored states list these names, so they must never change. */
import * as Path from "../snapshot/fieldPath.ts"
import { type Entry, pathOf, type Step, stepsOf } from "./step.ts"

/** The name of a `migrateFrom`, which steps may replace, and of an entry without steps. */
export const unnamed = ""

const nameOfStep = (step: Step): string => {
  if (step._tag === "convert") return "convert"
  const target = `${step._tag} ${Path.print(pathOf(step))}`
  return step._tag === "rename" ? `${target} to ${step.to}` : target
}

export const nameOf = (entry: Entry): string => {
  const steps = stepsOf(entry)
  return steps === undefined ? unnamed : entry.name ?? steps.map(nameOfStep).join(", ")
}

/** The default name of `Migration.all`, which keeps the names that its parts were given. */
export const join = (entries: ReadonlyArray<Entry>): string =>
  entries.map(nameOf).filter((name) => name !== unnamed).join(", ")
