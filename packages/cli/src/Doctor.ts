/**
 * The `effect-raft doctor` subcommand: inspects a node's storage, verifies its checksums and suggests recovery steps.
 *
 * @stability experimental
 * @since 0.1.0
 */
import * as Inspection from "@effect-raft/storage/Inspection"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { existsSync, realpathSync, statSync } from "node:fs"
import * as Paths from "./internal/flags/paths.ts"
import * as CorruptionAdvice from "./internal/recovery/corruptionAdvice.ts"
import * as Examine from "./internal/sql/examine.ts"
import { Failure, type OfBackup } from "./internal/terminal/failure.ts"
import * as FormatUnits from "./internal/terminal/formatUnits.ts"
import * as Output from "./internal/terminal/output.ts"
import * as Progress from "./internal/terminal/progress.ts"
import * as Table from "./internal/terminal/table.ts"

/**
 * The `doctor` subcommand.
 *
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "doctor",
  {
    directory: Paths.argument("directory").pipe(
      Argument.withDescription("Data directory or database file of a node")
    ),
    json: Flag.Boolean("json").pipe(
      Flag.withDescription("Print the report as one JSON object"),
      Flag.withDefault(false)
    )
  },
  Effect.fnUntraced(function*({ directory, json }) {
    const inspected = yield* Progress.during(
      Effect.result(Inspection.inspect(directory)),
      Effect.succeed(`verifying checksums in ${directory}`)
    )
    const found = Result.getOrUndefined(inspected)
    const alone = found?.owner === undefined ? yield* databaseInsteadOfLog(directory, inspected) : undefined
    if (alone !== undefined) {
      const text = [
        ...Examine.print(alone, !alone.isReplica),
        "The log was not checked: pass the node's data directory for that."
      ]
      yield* Output.print(json, text.join("\n"), { isSound: alone.state === "intact", databases: [alone] })
      return yield* exitFor(true, [alone])
    }
    const report = yield* Effect.fromResult(inspected)
    const paths = report.stateFiles ?? []
    const databases = yield* Effect.forEach(paths, (path) => examine(path, report.owner?.incarnation))
    const isSound = isIntact(report) && databases.every(({ state }) => state === "intact" || state === "missing")
    const advice = CorruptionAdvice.of(report)
    const value = { ...report, isSound, advice, ...databases.length > 0 && { databases } }
    yield* Output.print(json, format(report, databases), value)
    return yield* exitFor(isIntact(report), databases)
  })
).pipe(
  Command.withShortDescription("Check a node's data directory for corruption"),
  Command.withDescription(
    "Prints the contents of a node's data directory, verifies every checksum, and checks the node's SQL database. "
      + "Read-only; the node may be running. Exit codes: 0 intact, 1 corruption found, 2 nothing to check."
  ),
  Command.withExamples([
    { command: "effect-raft doctor /var/lib/kv", description: "Check a node" },
    { command: "effect-raft doctor --json /var/lib/kv", description: "Print the report as JSON" }
  ])
)

const isIntact = ({ damage, isRestorationInterrupted, olderSnapshotDamage }: Inspection.Report): boolean =>
  damage.length === 0 && olderSnapshotDamage === undefined && !isRestorationInterrupted

const examine = (path: string, disk: number | undefined) =>
  Progress.during(Examine.examine(path, disk), Effect.succeed(`checking the database ${path}`))

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()

const hasLock = (file: string): boolean => existsSync(`${realpathSync(file)}-lock`)

/**
 * The user may pass a SQL database, or its directory, instead of the node's data directory. This function detects that
 * case and checks the database. Otherwise `doctor` would mistake the file for a corrupt `SqliteStorage`.
 */
const databaseInsteadOfLog = (path: string, inspected: Result.Result<Inspection.Report, OfBackup>) => {
  const file = Result.getOrUndefined(inspected)?.damage[0]?.path ?? path
  const hasNoLog = Result.isFailure(inspected) && inspected.failure._tag === "NotAStorage"
  const isDatabase = ({ isReplica, state }: Examine.Examined) =>
    isReplica || hasNoLog && state === "corrupt" && (hasLock(file) || Examine.hasLostHeader(file))
  return isFile(path) || isFile(file) && hasLock(file)
    ? Effect.map(examine(file, undefined), (examined) => isDatabase(examined) ? examined : undefined)
    : Effect.undefined
}

const exitFor = (isLogIntact: boolean, databases: ReadonlyArray<Examine.Examined>): Effect.Effect<void, Failure> => {
  const states = databases.map(({ state }) => state)
  if (!isLogIntact || states.includes("corrupt")) return Effect.fail(new Failure({ code: 1 }))
  return states.includes("unchecked") ? Effect.fail(new Failure({ code: 2 })) : Effect.void
}

/**
 * Formats an inspection report for the terminal.
 *
 * @category conversions
 * @since 0.1.0
 */
export const print = (report: Inspection.Report): string => format(report, [])

const format = (report: Inspection.Report, databases: ReadonlyArray<Examine.Examined>): string =>
  [
    ...headline(report),
    "",
    ...Table.print(summaryRows(report)),
    "",
    ...Table.print(report.files.map(fileRow)),
    ...(report.files.length === 0 ? [] : [""]),
    ...isIntact(report) && databases.some(({ state }) => state === "corrupt")
      ? ["The log and the snapshot have valid checksums."]
      : verdict(report),
    ...databases.flatMap((database) => Examine.print(database))
  ].join("\n")

const headline = ({ directory, owner }: Inspection.Report): ReadonlyArray<string> => [
  owner === undefined ? "Unknown node (ID is unreadable)" : `Node ${owner.node} of cluster ${owner.cluster}`,
  directory
]

type Row = readonly [name: string, ...cells: ReadonlyArray<string>]

const summaryRows = (report: Inspection.Report): ReadonlyArray<Row> => {
  const { entries, hardState: { term, votedFor }, membership: { members, voters }, owner, snapshot } = report
  const memberRow = ({ address, id }: { readonly id: string; readonly address: string }) =>
    `${id} at ${address}${voters.includes(id) ? "" : " (non-voter)"}`
  return [
    ["disk", owner === undefined ? "unknown" : `ID (incarnation) ${owner.incarnation}`],
    ["term", `${term}, ${votedFor === undefined ? "no vote cast" : `voted for ${votedFor}`}`],
    [
      "snapshot",
      snapshot === undefined
        ? "none"
        : `up to entry ${snapshot.index} of term ${snapshot.term}, ${FormatUnits.bytes(snapshot.size)}`
    ],
    ["log", entries === undefined ? "no entries" : range(entries)],
    ...(members.length === 0 ? ["unknown"] : members.map(memberRow))
      .map((text, index): Row => [index === 0 ? "members" : "", text])
  ]
}

const range = (entries: Inspection.Range): string => {
  const { firstTerm, lastTerm } = entries
  return `${FormatUnits.entries(entries)}, ${
    firstTerm === lastTerm ? `term ${lastTerm}` : `terms ${firstTerm} to ${lastTerm}`
  }`
}

const fileRow = ({ bytes, entries, format, name }: Inspection.LogFile): Row => [
  name,
  FormatUnits.bytes(bytes),
  `format ${format}`,
  entries === undefined ? "no live entries" : range(entries)
]

const verdict = (report: Inspection.Report): ReadonlyArray<string> => {
  const { damage, isUnfinished, olderSnapshotDamage = [] } = report
  const tornWrite = "The log ends with a torn write. This is normal after a crash, and no data is lost; "
    + "if there was no crash, check the disk."
  const warnings = isUnfinished ? [tornWrite] : []
  const advice = CorruptionAdvice.of(report)
  if (report.isRestorationInterrupted) {
    return ["INCOMPLETE: the restore of this node was interrupted. Run `effect-raft restore` again."]
  }
  if (advice === undefined) return ["OK: all checksums are valid.", ...warnings]
  const { meaning, steps } = advice
  return [
    ...warnings,
    ...[...damage, ...olderSnapshotDamage].flatMap((
      { detail, offset, path }
    ) => [`CORRUPT at byte ${offset} of ${path}`, `  ${detail}`]),
    "",
    "Impact",
    `  ${meaning}`,
    "",
    "Recovery steps",
    ...steps.map((step, index) => `  ${index + 1}. ${step}`)
  ]
}
