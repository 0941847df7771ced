/** `effect-raft sql import` and `effect-raft sql export`: move a database in and out as a plain SQLite file. */
import * as Backup from "@effect-raft/storage/Backup"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import * as RemoteBackup from "../backup/remoteBackup.ts"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Paths from "../flags/paths.ts"
import { load } from "../load.ts"
import { Failure, type OfBackup } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import { commandLine } from "../terminal/shellQuote.ts"
import { createFile } from "./createFile.ts"

const loadSqlFile = load(() => import("@effect-raft/sql/SqlFile"))

export const importCommand = Command.make(
  "import",
  {
    source: Paths.argument("source").pipe(Argument.withDescription("SQLite file or SQL dump. It is only read")),
    file: Paths.argument("backup").pipe(Argument.withDescription("Backup file to create"))
  },
  Effect.fnUntraced(function*({ file, source }) {
    const { importFile } = yield* loadSqlFile
    const { size } = yield* createFile(file, (target) => importFile(source, target))
    yield* Output.say(
      `Imported ${source} into the backup ${file} (${FormatUnits.bytes(size)}). Create the cluster from it:\n`
        + `  ${commandLine("effect-raft", "restore", file)} DIRECTORY --cluster NAME --members ID=HOST:PORT,…`
    )
  })
).pipe(
  Command.withShortDescription("Convert a SQLite file or dump to a backup, to start a cluster from it"),
  Command.withDescription(
    "Checks a SQLite file and its schema, and converts it to a backup. `effect-raft restore` then creates the data "
      + `directories of a new cluster. Stop the application first, or its later writes are missing. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft sql import app.db app.backup", description: "Convert app.db" }])
)

type Source = Effect.Effect<
  { readonly description: Backup.Description; readonly state: Stream.Stream<Uint8Array, OfBackup> },
  OfBackup,
  Scope
>

const exportFrom = Effect.fnUntraced(function*(source: Source, file: string) {
  const { exportSnapshot } = yield* loadSqlFile
  let origin = ""
  let isChecked = false
  const state = Stream.unwrap(Effect.map(source, ({ description: { cluster, index, isStateChecked }, state }) => {
    origin = `cluster ${cluster} at entry ${index}`
    isChecked = isStateChecked === true
    return state
  }))
  const { size } = yield* createFile(
    file,
    (target) => exportSnapshot(state, { ...target, isStateChecked: () => isChecked })
  )
  yield* Output.say(`Exported the database of ${origin} to ${file} (${FormatUnits.bytes(size)}).`)
})

const asExportFailure = (error: OfBackup): OfBackup =>
  error instanceof Failure && error.sentence !== undefined
    ? new Failure({ code: error.code, sentence: error.sentence.replace("was backed up", "was exported") })
    : error

export const exportCommand = Command.make(
  "export",
  {
    file: Paths.argument("file").pipe(Argument.withDescription("SQLite file to create")),
    backup: Paths.flag("backup").pipe(
      Flag.withMetavar("FILE"),
      Flag.withDescription("Export this backup instead of the running cluster"),
      Flag.optional
    ),
    from: Flag.String("from").pipe(
      Flag.withMetavar("ID"),
      Flag.withDescription("Node to read from (default: a follower)"),
      Flag.optional
    ),
    ...Connect.flags
  },
  Effect.fnUntraced(function*({ backup, file, from, ...connection }) {
    if (Option.isNone(backup)) {
      const read = (cluster: Connect.Cluster) =>
        Effect.mapError(RemoteBackup.read(cluster, Option.getOrUndefined(from)), asExportFailure)
      return yield* Connect.using(connection, (cluster) => exportFrom(read(cluster), file), Connect.unlimited)
    }
    if ([from, ...Object.values(connection)].some(Option.isSome)) {
      const message =
        "Omit either --backup (to export the running cluster) or --from, --nodes, --cluster and --settings"
      return yield* new Failure({ code: 2, sentence: message })
    }
    const opened = Effect.map(Backup.open(backup.value), ({ bytes, description }) => ({ description, state: bytes }))
    yield* exportFrom(opened, file)
  })
).pipe(
  Command.withShortDescription("Write the database as a plain SQLite file"),
  Command.withDescription(
    "Writes the database of a running cluster or of a backup as a plain SQLite file, without internal tables. An export "
      + `of a cluster takes a snapshot, and includes every write acknowledged before it started. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft sql export app.db --settings app.env", description: "Export the running cluster" },
    { command: "effect-raft sql export app.db --backup monday.backup", description: "Export a backup" }
  ])
)
