/** Relates the versions of a command, which have separate names in the log: `Charge`, `Charge@2`, and so on. */
import type { Description } from "effect-raft/Replicated"

const versionOf = ({ commands }: Description, name: string): number => commands?.[name]?.version ?? 1

export const isPrevious = ({ commands }: Description, name: string): boolean => commands?.[name]?.isPrevious === true

/** Removes the version from a name. */
export const tagOf = (version: Description, name: string): string =>
  versionOf(version, name) === 1 ? name : name.slice(0, name.lastIndexOf("@"))

/** Says how to fix the command `name`, which behaves differently in `after` than in the deployed version. */
export const remedyFor = (after: Description, name: string): string => {
  const tag = tagOf(after, name)
  return isPrevious(after, name)
    ? `The \`previous\` entry of ${tag} must have the payload and the behaviour of the deployed version.`
    : `If you edited ${tag}, declare the edit with \`version: ${versionOf(after, name) + 1}\` in Replicated.command.`
}

/** Reports a `previous` handler that is useless, because `after` skips a version. */
export const skipped = (before: Description, after: Description): string | undefined => {
  for (const name of Object.keys(after.payloads).filter((each) => isPrevious(after, each))) {
    const tag = tagOf(after, name)
    const deployed = Object.keys(before.payloads).find((each) =>
      tagOf(before, each) === tag && !isPrevious(before, each)
    )
    if (deployed === undefined || versionOf(before, deployed) >= versionOf(after, name)) continue
    return `the \`previous\` entry of ${tag} is version ${versionOf(after, name)}, but version ` +
      `${versionOf(before, deployed)} is deployed, so callers get Busy during the rollout. Raise \`version\` by one`
  }
  return undefined
}
