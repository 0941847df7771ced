/**
 * Point-in-time recovery. `effect-raft sql log` finds an unwanted write, and `effect-raft sql recover` exports the
 * database as it was before that write.
 */
import type { Point, Write } from "@effect-raft/sql/PointInTime"
import * as Backup from "@effect-raft/storage/Backup"
import * as RetainedLog from "@effect-raft/storage/RetainedLog"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as HelpText from "../flags/helpText.ts"
import * as Paths from "../flags/paths.ts"
import { toggle } from "../flags/toggle.ts"
import { load } from "../load.ts"
import { Failure, type OfBackup } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import { createFile, toFailure } from "./createFile.ts"
import * as Points from "./point.ts"
import * as WriteText from "./writeText.ts"

const loadPointInTime = load(() => import("@effect-raft/sql/PointInTime"))

const directory = Paths.argument("directory").pipe(
  Argument.withDescription("Data directory of a node, or the file of its SqliteStorage. The node may be running")
)

const reading = Effect.succeed("reading the log")

/** Opens a file and shows progress. The file uses the caller's scope, so it stays open after `Progress.during` ends. */
const opening = <A, E>(open: Effect.Effect<A, E, Scope.Scope>, message: Effect.Effect<string>) =>
  Effect.flatMap(Effect.scope, (scope) => Progress.during(Scope.provide(open, scope), message))

const openLog = (path: string) =>
  Effect.tap(
    opening(RetainedLog.open(path), reading),
    ({ unreadable = [] }) =>
      Effect.forEach(unreadable, (error) => Output.complain(`Warning: an archived file was not used: ${error}`))
  )

/** Returns a negative number if the write is before `point`, and a positive number if it is after `point`. */
const compare = ({ index, time }: Write, point: Point): number =>
  "index" in point ? index - point.index : time - point.time

const reachOf = ({ earlier = [], log: { boundary, last }, snapshots: [oldest] }: RetainedLog.RetainedLog): string => {
  const base = boundary.index === 0 ? 0 : oldest?.index
  const range = last > boundary.index ? FormatUnits.entries({ first: boundary.index + 1, last }) : "no entries"
  const reach = base === undefined ? "" : ` Without a backup, recovery reaches back to before entry ${base + 1}.`
  const parts = earlier.map(({ log }) => FormatUnits.entries({ first: log.boundary.index + 1, last: log.last }))
  const archived = parts.length === 0 ? "" : ` Before a gap, the archive also has ${parts.join(", and ")}.`
  return `The log has ${range}.${reach}${archived}`
}

const defaultLimit = 50

const logParameters = {
  directory,
  search: Flag.String("search").pipe(
    Flag.withMetavar("TEXT"),
    Flag.withDescription(
      "List only entries with this text in a statement or a parameter, ignoring case and the quotes of names"
    ),
    Flag.withDefault("")
  ),
  since: Points.flag("since").pipe(Flag.withDescription("List nothing before this entry or time"), Flag.optional),
  until: Points.flag("until").pipe(Flag.withDescription("List nothing after this entry or time"), Flag.optional),
  limit: Flag.Int("limit").pipe(
    Flag.withMetavar("NUMBER"),
    Flag.withDescription(`List only this many of the newest matches, or all for 0 (default: ${defaultLimit})`),
    Flag.withDefault(defaultLimit)
  ),
  json: toggle("json", "Print one line of JSON per entry, with all statements and parameters in full")
}

export const logCommand = Command.make(
  "log",
  logParameters,
  Effect.fnUntraced(function*({ directory, json, limit, search, since, until }) {
    if (limit < 0) return yield* new Failure({ code: 2, sentence: "--limit must be at least 0" })
    const { writes } = yield* loadPointInTime
    const retained = yield* openLog(directory)
    const matches = WriteText.matcher(search)
    const found = Stream.filter(
      Stream.mapError(writes(retained), toFailure),
      (write) =>
        !Option.exists(since, (point) => compare(write, point) < 0) &&
        !Option.exists(until, (point) => compare(write, point) > 0) && write.statements.some(matches)
    )
    // Count the matches in one pass and print them in a second, because they may not fit in memory.
    const count = yield* Progress.during(Stream.runCount(found), reading)
    const omitted = limit === 0 ? 0 : Math.max(0, count - limit)
    if (!json) yield* Output.say(count === 0 ? "No write matches." : WriteText.heading)
    const print = (write: Write) => Console.log(json ? WriteText.toJson(write) : WriteText.print(write, matches))
    if (count > 0) yield* Effect.raceFirst(Stream.runForEach(Stream.drop(found, omitted), print), Output.readerIsGone)
    if (omitted > 0) yield* Output.complain(`Omitted the ${omitted} oldest matches. --limit 0 lists all.`)
    if (!json) yield* Output.say(reachOf(retained))
    if (retained.corruption === undefined) return
    return yield* new Failure({ code: 1, sentence: `Later entries are unreadable: ${retained.corruption}` })
  }, Effect.scoped)
).pipe(
  Command.withShortDescription("List and search the writes in a node's log"),
  Command.withDescription(
    "Lists the logged SQL writes with their index, the time at which they were sent, and their parameters. The log also "
      + `has writes that failed or were retried. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{
    command: "effect-raft sql log /var/lib/app/raft --search 'delete from accounts'",
    description: "Find the entry of a mistake"
  }])
)

const withNextStep = (error: OfBackup): OfBackup =>
  error._tag === "StorageError" && error.reason._tag === "Corrupt"
    ? new Failure({
      code: 1,
      sentence: `${error.reason.message}. Run this command on another node, or pass --backup with an intact backup `
        + "from before that entry or time"
    })
    : error

export const recoverCommand = Command.make(
  "recover",
  {
    directory,
    file: Paths.argument("file").pipe(Argument.withDescription("SQLite file to create")),
    before: Points.flag("before").pipe(Flag.withDescription("The first entry or time that the database excludes")),
    backup: Paths.flag("backup").pipe(
      Flag.withMetavar("FILE"),
      Flag.withDescription("Start from this backup instead of the node's snapshots. The log must reach back to it"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function*({ backup: backupFile, before: point, directory, file }) {
    const { recover } = yield* loadPointInTime
    const retained = yield* openLog(directory)
    const backup = Option.isNone(backupFile)
      ? undefined
      : yield* opening(Backup.open(backupFile.value), Effect.succeed("checking the backup"))
    const { before, size } = yield* createFile(
      file,
      (target) => recover(retained, { ...target, before: point, backup })
    ).pipe(Effect.mapError(withNextStep))
    const end = before > retained.log.last ? " The node's log has no later entry." : ""
    yield* Output.say(
      `Wrote the database as it was before entry ${before} to ${file} (${FormatUnits.bytes(size)}).${end} `
        + "The cluster is unchanged."
    )
  }, Effect.scoped)
).pipe(
  Command.withShortDescription("Write the database as it was before an entry or a time"),
  Command.withDescription(
    "Point-in-time recovery: replays a node's log on its retained snapshot, and writes the result as a plain SQLite "
      + "file. It changes neither the node nor the cluster. If a write of another SQLite version may have another result, "
      + `it stops, and names the RAFT_ACCEPT_REPLAY that accepts this. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    {
      command: "effect-raft sql recover /var/lib/app/raft before.db --before 48213",
      description: "Stop before an entry"
    },
    {
      command:
        "effect-raft sql recover /var/lib/app/raft before.db --before 2026-03-01T07:30:00Z --backup monday.backup",
      description: "Stop before a time, starting from a backup"
    }
  ])
)
