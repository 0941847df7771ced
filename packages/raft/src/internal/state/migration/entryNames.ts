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

const sorted = (names: ReadonlyArray<string>): string => JSON.stringify(names.toSorted())

/** Explains why the listed entries would repeat or skip a step for a state that has been through the stored ones. */
export const findChange = (stored: ReadonlyArray<string>, listed: ReadonlyArray<string>): string | undefined => {
  const done = listed.slice(0, stored.length)
  const pending = listed.slice(stored.length)
  // A member that has once run the same entries in a wrong order must accept the corrected list.
  if (sorted(stored) === sorted(done)) return undefined
  // Steps may replace a `migrateFrom`, and that deploy may be rolled back. But they must not then run again.
  const at = stored.findIndex((name, i) =>
    name !== unnamed && name !== done[i] && (done[i] !== unnamed || pending.includes(name))
  )
  const name = stored[at]
  if (name === undefined) return undefined
  const was = JSON.stringify(name)
  const start = `it has been through ${was} as entry ${at + 1} of \`migrations\``
  const movedTo = listed.findIndex((each, i) => each === name && stored[i] !== name)
  return movedTo >= 0
    ? `${start}, but that is now entry ${movedTo + 1}. No data has changed. Move it back, and put new entries last`
    : `${start}, but that entry is now ${
      JSON.stringify(done[at])
    }. No data has changed. Restore the entry, and append ` +
      `a new one. If both have the same result, keep the stored name with Migration.all([…], { name: ${was} })`
}
