/** Chooses the advice for the handlers that differ between two versions, with one line for each service. */
import type { Description } from "effect-raft/Replicated"
import * as DeployAdvice from "effect-raft/shared/DeployAdvice"
import { isPrevious, locate, versionOf } from "./commandVersions.ts"
import { onDue, type Versions } from "./upgrade.ts"

type Service = NonNullable<Description["services"]>[number]

export interface Edits {
  /** The commands whose state or reply differs, by their names in the log, and `onDue` if a deadline differs. */
  readonly results: ReadonlySet<string>
  /** The commands of which one version rejects a payload of the other. */
  readonly payloads: ReadonlySet<string>
}

/** The services that both versions run. */
export const pairsOf = ({ after, before }: Versions): ReadonlyArray<readonly [old: Service, own: Service]> =>
  (before.services ?? []).flatMap((old) =>
    (after.services ?? []).filter(({ id, isRetired }) => id === old.id && !isRetired).map((own) => [old, own] as const)
  )

export const newStepsOf = (old: Service, { migrations = [] }: Service): ReadonlyArray<string> =>
  migrations.map(({ steps }, at) => steps?.map(({ call }) => call) ?? [`entry ${at + 1} of \`migrations\``])
    .slice(old.migrations?.length ?? 0).flat()

const forCommands = (after: Description, names: ReadonlyArray<string>, { payloads }: Edits): ReadonlyArray<string> => {
  const editsWhere = (wanted: boolean) =>
    names.filter((name) => isPrevious(after, name) === wanted).map((name) => ({
      tag: locate(after, name).tag,
      deployed: versionOf(after, name),
      hasNewPayload: payloads.has(name)
    }))
  const undeclared = editsWhere(false)
  const mismatched = editsWhere(true)
  return [
    ...undeclared.length === 0 ? [] : [DeployAdvice.declareEdits(undeclared), DeployAdvice.skipRolledBack],
    ...mismatched.length === 0 ? [] : [DeployAdvice.matchPrevious(mismatched)]
  ]
}

/** All services wake together, so a difference at a deadline does not show whose functions were edited. */
const forDue = (old: Service, own: Service): ReadonlyArray<string> => {
  if (old.dueVersion === undefined || own.dueVersion === undefined) return []
  return own.dueVersion > old.dueVersion
    ? [DeployAdvice.matchPreviousDue]
    : [`If you edited its \`due\` or \`onDue\`, ${DeployAdvice.asClause(DeployAdvice.declareDueEdit(old.dueVersion))}`]
}

export const remediesFor = (versions: Versions, edits: Edits): ReadonlyArray<string> => {
  const { after } = versions
  const commands = [...new Set([...edits.results, ...edits.payloads])].filter((name) => name !== onDue).toSorted()
  return pairsOf(versions).flatMap(([old, own]) => {
    const names = commands.filter((name) => locate(after, name).id === own.id)
    const due = edits.results.has(onDue) ? forDue(old, own) : []
    const advice = [...forCommands(after, names, edits), ...due].join(". ")
    // A step cannot change which payloads a command accepts.
    const steps = due.length > 0 || names.some((name) => edits.results.has(name)) ? newStepsOf(old, own) : []
    return advice === "" ? [] : [`${own.id}: ${DeployAdvice.checkStepsFirst(steps, advice)}.`]
  })
}
