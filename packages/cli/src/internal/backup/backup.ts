/** `effect-raft backup`: copies the state of a cluster into a file. */
import * as Backup from "@effect-raft/storage/Backup"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Paths from "../flags/paths.ts"
import { Failure } from "../terminal/failure.ts"
import * as BackupTarget from "./backupTarget.ts"
import * as RemoteBackup from "./remoteBackup.ts"

export const file = Paths.argument("file").pipe(
  Argument.withDescription(
    "The new file, or - for the standard output. {time} in its name becomes the time, as in kv-{time}.backup"
  )
)

export const parameters = {
  directory: Paths.argument("directory").pipe(
    Argument.withDescription(
      "The directory of one node, or its database. Left out, the backup comes from the running cluster, over the network"
    )
  ),
  file: Argument.optional(file),
  keep: Flag.Int("keep").pipe(
    Flag.withMetavar("NUMBER"),
    Flag.withDescription(
      "Then delete all but so many of the newest backups. Only files with the same name but for {time} are deleted"
    ),
    Flag.optional
  ),
  from: Flag.String("from").pipe(
    Flag.withMetavar("ID"),
    Flag.withDescription("The node to read from, over the network. The default is one that does not lead"),
    Flag.optional
  ),
  ask: Flag.String("ask").pipe(
    Flag.withMetavar("URL"),
    Flag.withDescription(
      "First take a snapshot by a POST request to this URL, which answers {\"index\":…}. Then the backup of a directory "
        + "contains everything that was acknowledged before"
    ),
    Flag.optional
  ),
  ...Connect.flags
}

export const command = Command.make(
  "backup",
  parameters,
  ({ ask, directory, file, from, keep, ...access }) => {
    const given = { ask, from, access }
    const kept = Option.getOrUndefined(keep)
    if (Option.isNone(file)) return ofCluster(given, { pattern: directory, keep: kept })
    const network = [from, ...Object.values(access)].some(Option.isSome)
    const both = `Leave out ${directory} to read from the cluster, or --from, --nodes, --cluster and --settings`
    return network ? refuse(both) : ofDirectory(directory, ask, { pattern: file.value, keep: kept })
  }
).pipe(
  Command.withShortDescription("Back up a cluster while it runs, or the disk of one node"),
  Command.withDescription(
    "Copies the newest snapshot of a node into one file and checks it. The backup contains only committed commands. Over the "
      + `network it also has everything that was acknowledged before. The node may be running. ${HelpText.codes}`
  ),
  Command.withExamples([
    {
      command: "effect-raft backup 'kv-{time}.backup' --keep 7 --settings kv.env",
      description: "From any machine, and for cron: with the time in its name, and the last seven stay"
    },
    {
      command: "effect-raft backup /var/lib/kv monday.backup",
      description: "On the machine of a node: its last snapshot, which may be old"
    },
    {
      command: "effect-raft backup - --settings kv.env | gzip > monday.backup.gz",
      description: "Into a pipe"
    }
  ])
)

interface Given {
  readonly ask: Option.Option<string>
  readonly from: Option.Option<string>
  readonly access: Connect.Flags
}

const refuse = (sentence: string) => new Failure({ code: 2, sentence })

/** Over the network, from any machine. */
const ofCluster = Effect.fnUntraced(function*({ access, ask, from }: Given, target: BackupTarget.Target) {
  if (Option.isSome(ask)) {
    return yield* refuse("--ask belongs to the directory of a node. Over the network nothing need be asked")
  }
  if (yield* BackupTarget.isDirectory(target.pattern)) {
    return yield* refuse(
      `${target.pattern} is a directory. Name the file too, as in \`effect-raft backup ${target.pattern} monday.backup\``
    )
  }
  const reading = (cluster: Connect.Cluster) => RemoteBackup.read(cluster, Option.getOrUndefined(from))
  yield* Connect.using(
    access,
    (cluster) =>
      Effect.flatMap(BackupTarget.write(reading(cluster), target), (made) => RemoteBackup.tell(cluster, made)),
    Connect.unlimited
  )
})

/** On the machine of a node. */
export const ofDirectory = Effect.fnUntraced(function*(
  directory: string,
  ask: Option.Option<string>,
  target: BackupTarget.Target
) {
  const atLeast = Option.isNone(ask) ? undefined : yield* snapshotAt(ask.value)
  yield* BackupTarget.write(Effect.mapError(Backup.read({ directory, atLeast }), withHint), target)
})

const hints: { readonly [Reason in Backup.BackupError["reason"]]?: string } = {
  NoSnapshot:
    "Take one with `effect-raft snapshot ID`. Without a leader a restarted node does not know what is committed. If a "
    + "majority is lost for good, begin with `effect-raft last-resort`",
  TooOld: "Check that --ask names the node of this directory",
  NoState: "The node is a witness. Back up another node"
}

/** Adds what to do about an error, if that is known. */
const withHint = <E extends Error>(error: E): E | Failure => {
  const hint = error instanceof Backup.BackupError ? hints[error.reason] : undefined
  return hint === undefined ? error : new Failure({ code: 2, sentence: `${error.message}. ${hint}` })
}

const decodeAnswer = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Struct({ index: Schema.Natural })))

/** Asks a node to take a snapshot. Returns the index of the last entry in it. */
const snapshotAt = Effect.fnUntraced(function*(url: string) {
  const { body, status } = yield* Effect.tryPromise({
    try: async (signal) => {
      const response = await fetch(url, { method: "POST", signal })
      return { status: response.status, body: await response.text() }
    },
    catch: (cause) => new Failure({ code: 2, sentence: `${url} cannot be asked: ${reasonOf(cause)}` })
  })
  const answer = status === 200 ? Option.getOrUndefined(decodeAnswer(body)) : undefined
  // Without this answer, the backup might not contain everything that was acknowledged.
  if (answer !== undefined) return answer.index
  const sentence = `Nothing was backed up, because ${url} took no snapshot. It answered ${status}: ${body}\n`
    + "If the cluster has no leader, use `effect-raft snapshot ID` first, and leave out --ask"
  return yield* new Failure({ code: 2, sentence })
})

/** `fetch` gives the reason in the cause of its error. */
const reasonOf = (cause: unknown): string => {
  if (!(cause instanceof Error)) return String(cause)
  return cause.cause instanceof Error ? cause.cause.message : cause.message
}
