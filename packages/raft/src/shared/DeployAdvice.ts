/**
 * The remedies for a faulty deploy, which the node, `ReleaseTest` and the rehearsal all print.
 *
 * A reader who follows one literally gets a rollout without failed calls, and a remedy that discards data says so. Each
 * starts with a capital letter and has no final period.
 */

/** A deployed command that the next version has edited. */
export interface Edit {
  readonly tag: string
  /** The version that is deployed. */
  readonly deployed: number
  /** The highest later version that has run and was rolled back. Its number must not be reused. */
  readonly rolledBack?: number | undefined
  /** Whether one version's payload schema rejects a payload of the other. */
  readonly hasNewPayload?: boolean | undefined
}

/** A deployed command, and the higher version that replaces it. */
export interface Replacement extends Omit<Edit, "rolledBack"> {
  readonly next: number
}

/** Joins items as in "a, b and c". */
export const listOf = (items: ReadonlyArray<string>): string =>
  items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`

/** Turns a remedy into the end of a longer sentence. */
export const asClause = (sentence: string): string => sentence.charAt(0).toLowerCase() + sentence.slice(1)

/** The queue or the leases, if the tag is that of the command which runs their `onOutcome`. */
const fieldOf = (tag: string): { readonly name: string; readonly schema: string } | undefined => {
  const [, name, command] = /^(.+)\.(exchange|expire)\d+$/.exec(tag) ?? []
  if (name === undefined) return undefined
  return { name, schema: command === "expire" ? "`Leases.schema`" : "`Outbox.schema`" }
}

/** How the application declares a version of a command, or of an `onOutcome`. */
const termsOf = (tag: string) => {
  const field = fieldOf(tag)
  return field === undefined
    ? { key: tag, owner: tag, option: "previous", schemas: "payload", conversion: convertPayload }
    : {
      key: field.name,
      owner: `the ${field.schema} of ${field.name}`,
      option: "previousOutcome",
      schemas: "success, error",
      conversion: convertResults
    }
}

/** The fields that an entry of `previous` needs beside its handler. */
const fieldsOf = ({ deployed, hasNewPayload, next, tag }: Replacement): ReadonlyArray<string> => [
  ...deployed === next - 1 ? [] : [`version: ${deployed}`],
  ...hasNewPayload === true ? [termsOf(tag).schemas] : []
]

const convertPayload = "`payload` is the deployed schema, converted to the new one with `Schema.decodeTo`"

const convertResults =
  "`success` and `error` are the deployed schemas, converted to the new ones with `Schema.decodeTo`"

const byOption = <A extends Pick<Edit, "tag">>(commands: ReadonlyArray<A>) =>
  Array.from(Map.groupBy(commands, ({ tag }) => termsOf(tag).option), ([option, own]) => ({ option, own }))

const asPrevious = (commands: ReadonlyArray<Replacement>): string =>
  byOption(commands).map(({ option, own }) => {
    const entries = own.map((command) => {
      const fields = fieldsOf(command)
      return `${termsOf(command.tag).key}: ${fields.length === 0 ? "handler" : `{ ${fields.join(", ")}, handler }`}`
    })
    const handlers = option !== "previous" ? "`onOutcome`" : own.length === 1 ? "handler" : "handlers"
    const retyped = own.find(({ hasNewPayload }) => hasNewPayload)
    const payloads = retyped === undefined ? "" : `, where ${termsOf(retyped.tag).conversion}`
    return `the deployed ${handlers} as \`${option}: { ${
      entries.join(", ")
    } }\` in the options of \`toLayer\`${payloads}`
  }).join(", and ")

/** For commands whose results have changed without a new version. `edits` must not be empty. */
export const declareEdits = (edits: ReadonlyArray<Edit>): string => {
  const commands = edits.map((edit) => ({ ...edit, next: Math.max(edit.deployed, edit.rolledBack ?? 0) + 1 }))
  const versions = commands.map(({ next, tag }) => `\`version: ${next}\` on ${termsOf(tag).owner}`)
  return `Set ${listOf(versions)}, and keep ${asPrevious(commands)}`
}

/** Follows `declareEdits` in a check that has no log, and therefore cannot find the versions that were rolled back. */
export const skipRolledBack = "Skip any version that you have rolled back, and then name the deployed one in " +
  "`previous`, as `{ version, handler }`"

/** For a node, which cannot name the edited commands or their versions. It is short, because alarms are truncated. */
export const declareAnyEdit = "To edit a command, raise its `version` and keep the old handler, unchanged, as " +
  "`previous`. For `onDue`, use `dueVersion` and `previousDue`"

/** The same for a node that knows which handlers were edited, by their qualified names with any version. */
export const declareEditOf = (handlers: ReadonlyArray<string>): string => {
  const schemas = handlers.flatMap((name) => fieldOf(name.replace(/@\d+$/, ""))?.schema ?? [])
  if (schemas.length === 0) return declareAnyEdit
  if (schemas.length < handlers.length) return `${declareAnyEdit}. For \`onOutcome\`, use \`previousOutcome\``
  return `To edit \`onOutcome\`, raise the \`version\` of its ${[...new Set(schemas)].join(" or ")} and keep the old ` +
    "function, unchanged, as `previousOutcome`"
}

/** For a `due` or `onDue` whose results differ from those of version `deployed`. */
export const declareDueEdit = (deployed: number): string =>
  `Set \`dueVersion: ${deployed + 1}\`, and keep the deployed \`due\` and \`onDue\` as \`previousDue\``

/** For a node whose log needs an earlier version of `due` and `onDue`, which may be older than the deployed one. */
export const restoreDueVersion = (version: number): string =>
  `Pass that version as \`previousDue\`, with \`dueVersion: ${version + 1}\``

/** For a service that lacks the `due` which its cluster has enabled in version `deployed`. */
export const disableDue = (deployed: number): string =>
  "A deployed `due` cannot be removed. To switch it off, pass `due: () => Infinity` and " +
  `\`onDue: (state) => state\`. ${declareDueEdit(deployed)}`

/** For entries of `previous` whose results differ from those of the deployed handlers. */
export const matchPrevious = (commands: ReadonlyArray<Omit<Edit, "rolledBack">>): string => {
  const tasks = commands.map(({ deployed, tag }) => {
    const { key, option } = termsOf(tag)
    return `the \`${option}\` entry of ${key} behave as the deployed version ${deployed} does`
  })
  const payloads = byOption(commands.filter(({ hasNewPayload }) => hasNewPayload)).map(({ own }) => {
    const { conversion, schemas } = termsOf(own[0]?.tag ?? "")
    const keys = own.map(({ tag }) => termsOf(tag).key)
    return `. For ${listOf(keys)}, pass \`{ ${schemas}, handler }\`, where ${conversion}`
  })
  return `Make ${listOf(tasks)}${payloads.join("")}`
}

/** For a `previousDue` whose results differ from those of the deployed functions. */
export const matchPreviousDue = "Make `previousDue` behave as the deployed `due` and `onDue` do"

/** For commands with a raised version, whose deployed handlers the next version lacks. */
export const keepPrevious = (commands: ReadonlyArray<Replacement>): string =>
  `Keep ${asPrevious(commands)}. Otherwise, calls of ${listOf(commands.map(({ tag }) => tag))} fail with Busy ` +
  "during a rollout on several nodes"

/** For a raised `dueVersion`, if the next version lacks the deployed functions. */
export const keepPreviousDue = "Keep the deployed `due` and `onDue` as `previousDue` for a rollout on several nodes"

/** For a deployed entry of `migrations` that has been edited, moved or removed. */
export const restoreMigration =
  "Disks and backups may still need the deployed entry. Restore it in its place, and put new steps last"

/** For a new entry of `migrations` with the stored name of another one. `entry` counts from 1. */
export const nameMigration = (entry: number): string =>
  `Wrap entry ${entry} in \`Migration.all([…], { name: "…" })\` with a name of its own, so that a node notices if ` +
  "the entries are ever swapped"

/**
 * For a difference in a deploy with new migration steps, which `steps` describes. A step that loses rows also changes
 * the results of unedited handlers, so `otherwise`, the advice for the handlers, comes second.
 */
export const checkStepsFirst = (steps: ReadonlyArray<string>, otherwise: string): string =>
  steps.length === 0
    ? otherwise
    : `First check ${listOf(steps)}, which this deploy adds: a step that loses or changes data also changes the ` +
      `results of unedited handlers. If the migrated state is correct, ${asClause(otherwise)}`

/** What a new entry of `migrations` must do, as a predicate. */
export const migrationRule = "must give the state that the new handlers compute from the same commands"

/** For a migrated state that differs from the one that the new handlers compute from the same commands. */
export const alignStepAndHandlers = "Make the migration and the handlers compute the same value; a step can read the " +
  "stored one through `row`. Otherwise migrate to a constant, which discards any stored values, raise the `version` " +
  "of each command that writes another value, and let its `previous` handler write the constant"

/** For a new check of the state's schema that rejects what a deployed handler stores. */
export const tightenInTwoDeploys = "The check also fails the logged calls in a replay, even those of a `previous` " +
  "handler. First deploy, without the check, a new version of the handler that rejects such values, and correct the " +
  "stored rows with a command. Tighten the check once every node has a snapshot after that"

/** For a new check that only fails the calls from before the handlers and the rows were corrected. */
export const tightenAfterSnapshot = "Correct any stored rows that fail the check, and run `effect-raft snapshot` for " +
  "each node before you deploy it"

/** For an optional field that one member lacks, while another stores it as `undefined`. */
export const omitUndefined =
  "Members tell an absent key from `undefined`. Declare the field with `Schema.optionalKey`, " +
  "in a step too, and let the handlers omit the key, as in `...note !== undefined && { note }`"

/** For two versions whose states differ before the first command. */
export const restoreInitialState = "Restore the initial state and the deployed migrations, and write the new value " +
  "with a command. A new migration must turn the old initial state into the new one"

/** For a service that has a state, but that the next version does not run. */
export const listOrRetire = (service: string): string =>
  `List the service again, or discard its state with Replicated.retired("${service}")`

/**
 * The remedy for a deadline that is a date, in a service that uses cluster time.
 *
 * @category constants
 */
export const useDates = "Pass `time: \"date\"` to `toLayer`. If the service is deployed, also pass `toDates`"
