/** Relates the versions of a command, which have separate names in the log: `Charge`, `Charge@2`, and so on. */
import type { Description } from "effect-raft/Replicated"
import * as DeployAdvice from "effect-raft/shared/DeployAdvice"

export const versionOf = ({ commands }: Description, name: string): number => commands?.[name]?.version ?? 1

export const isPrevious = ({ commands }: Description, name: string): boolean => commands?.[name]?.isPrevious === true

/** Removes the version from a name. */
export const tagOf = (version: Description, name: string): string =>
  versionOf(version, name) === 1 ? name : name.slice(0, name.lastIndexOf("@"))

/** Splits a command's name in the log into its service, and the tag that the service's code uses. */
export const locate = (version: Description, name: string): { readonly id: string; readonly tag: string } => {
  const tag = tagOf(version, name)
  const ids = version.services?.map(({ id }) => id) ?? []
  // Only the first service's commands have no prefix.
  const [id] = ids.slice(1).filter((each) => tag.startsWith(`${each}/`)).toSorted((a, b) => b.length - a.length)
  return id === undefined ? { id: ids[0] ?? "", tag } : { id, tag: tag.slice(id.length + 1) }
}

interface Replaced extends DeployAdvice.Replacement {
  readonly id: string
  /** The version of the command's `previous` entry, if it has one. */
  readonly previous: number | undefined
}

/** The commands with a raised version, of which the two releases have no version in common. */
const replacedIn = (before: Description, after: Description): ReadonlyArray<Replaced> => {
  const byTag = (version: Description) => Map.groupBy(Object.keys(version.payloads), (name) => tagOf(version, name))
  const deployedNames = byTag(before)
  return [...byTag(after)].flatMap(([tag, names]) => {
    const old = deployedNames.get(tag)?.find((name) => !isPrevious(before, name))
    const [own, previous] = [false, true].map((wanted) => names.find((name) => isPrevious(after, name) === wanted))
    if (old === undefined || own === undefined || names.some((name) => Object.hasOwn(before.payloads, name))) return []
    const deployed = versionOf(before, old)
    const next = versionOf(after, own)
    if (deployed >= next) return []
    return [{
      ...locate(after, own),
      deployed,
      next,
      previous: previous === undefined ? previous : versionOf(after, previous)
    }]
  })
}

const adviceOn = (commands: ReadonlyArray<Replaced>, factOf: (command: Replaced) => string): ReadonlyArray<string> =>
  [...Map.groupBy(commands, ({ id }) => id)].map(([id, own]) =>
    `${id}: ${own.map(factOf).join("; ")}. ${DeployAdvice.keepPrevious(own)}.`
  )

/** Reports the raised versions whose `previous` handlers are useless, because the deployed code lacks those too. */
export const skipped = (before: Description, after: Description): ReadonlyArray<string> =>
  adviceOn(
    replacedIn(before, after).filter(({ previous }) => previous !== undefined),
    ({ deployed, previous, tag }) =>
      `the \`previous\` entry of ${tag} is version ${previous}, but version ${deployed} is deployed`
  )

/** Reports the raised versions without a `previous` handler, which only a sole node can deploy without failed calls. */
export const withoutPrevious = (before: Description, after: Description): ReadonlyArray<string> =>
  adviceOn(
    replacedIn(before, after).filter(({ previous }) => previous === undefined),
    ({ next, tag }) => `${tag} has version ${next}, but no \`previous\` entry`
  )
