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
    : `If you edited ${tag}, declare the edit with \`version: ${versionOf(after, name) + 1}\` in Replicated.command. ` +
      "Skip any version that you have rolled back."
}

/** The version of a command that callers submit, if the command exists. */
const newestOf = (description: Description, tag: string): number | undefined =>
  Object.keys(description.payloads).filter((name) => tagOf(description, name) === tag && !isPrevious(description, name))
    .map((name) => versionOf(description, name))[0]

/** Reports a raised version whose `previous` handler is useless, because the deployed code lacks that version too. */
export const skipped = (before: Description, after: Description): string | undefined => {
  for (const name of Object.keys(after.payloads)) {
    if (!isPrevious(after, name) || Object.hasOwn(before.payloads, name)) continue
    const tag = tagOf(after, name)
    const [deployed, next] = [newestOf(before, tag), newestOf(after, tag)]
    if (deployed === undefined || next === undefined || deployed >= next) continue
    return `the \`previous\` entry of ${tag} is version ${versionOf(after, name)}, but version ${deployed} is ` +
      `deployed, so callers get Busy during the rollout. Pass \`{ version: ${deployed}, handler }\` as that entry, ` +
      "with the deployed handler"
  }
  return undefined
}
