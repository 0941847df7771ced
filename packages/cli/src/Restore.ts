/**
 * `effect-raft restore`: makes the directories of a new cluster from a backup.
 *
 * @since 0.1.0
 */
import * as Backup from "@effect-raft/storage/Backup"
import * as Restoration from "@effect-raft/storage/Restoration"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import { join } from "node:path"
import * as MemberList from "./internal/flags/memberList.ts"
import * as Paths from "./internal/flags/paths.ts"
import { Failure } from "./internal/terminal/failure.ts"
import * as FormatUnits from "./internal/terminal/formatUnits.ts"
import * as Output from "./internal/terminal/output.ts"
import * as Progress from "./internal/terminal/progress.ts"
import { commandLine } from "./internal/terminal/shellQuote.ts"

const flags = {
  file: Paths.argument("file").pipe(Argument.withDescription("The backup")),
  directory: Paths.argument("directory").pipe(
    Argument.withDescription(
      "Each member gets a subdirectory with its name. With --only, this is the member's own directory"
    )
  ),
  cluster: Flag.String("cluster").pipe(
    Flag.withMetavar("NAME"),
    Flag.withDescription("The new cluster's name, which must differ from the old cluster's")
  ),
  members: Flag.String("members").pipe(
    Flag.withMetavar("ID=HOST:PORT,…"),
    Flag.withDescription(
      "All members of the new cluster, the same list for each. Each of them votes: learners, witnesses, priorities and "
        + "metadata are not restored"
    )
  ),
  only: Flag.String("only").pipe(
    Flag.withMetavar("ID"),
    Flag.withDescription("Make only the directory of this member, on its own machine"),
    Flag.optional
  ),
  restoration: Flag.Int("restoration").pipe(
    Flag.withMetavar("NUMBER"),
    Flag.withDescription("With --only, for every member after the first: the number that the first run printed"),
    Flag.optional
  ),
  storage: Flag.Literals("storage", ["file", "sqlite"]).pipe(
    Flag.withDescription("The storage of the nodes: files, or one SQLite database, node.db"),
    Flag.withDefault("file")
  ),
  dryRun: Flag.Boolean("dry-run").pipe(
    Flag.withDescription("Check everything and change nothing"),
    Flag.withDefault(false)
  )
}

/**
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "restore",
  flags,
  Effect.fnUntraced(function*({ directory, dryRun, file, ...rest }) {
    const members = yield* Effect.fromResult(MemberList.parse(rest.members)).pipe(Effect.mapError(misused))
    const only = Option.getOrUndefined(rest.only)
    if (Option.isSome(rest.restoration) && only === undefined) {
      return yield* misused("--restoration needs --only")
    }
    const restoration = Option.getOrUndefined(rest.restoration) ?? (yield* Random.nextIntBetween(1, 1_000_000_000))
    const cluster: Restoration.Cluster = { name: rest.cluster, members, restoration }

    const backup = yield* Backup.open(file)
    const ids = only === undefined ? members.map(({ id }) => id) : [only]
    const odd = only === undefined ? ids.find((id) => !isFileName(id)) : undefined
    if (odd !== undefined) return yield* misused(`${JSON.stringify(odd)} cannot be the name of a directory: use --only`)
    const places = yield* Effect.forEach(ids, (id) =>
      Effect.gen(function*() {
        const place = only === undefined ? join(directory, id) : directory
        const plan = yield* Restoration.plan(backup.description, cluster, id)
        // All directories are checked before the first one is changed.
        yield* Restoration.assertEmpty(place)
        return { id, directory: place, plan }
      }))
    if (!dryRun) {
      const writing = Restoration.inDirectories(backup, places, rest.storage)
      yield* Progress.during(
        writing,
        Effect.succeed(`writing ${FormatUnits.of(places.length, "directory", "directories")}`)
      )
    }
    yield* Output.say(print(backup.description, cluster, places, dryRun))
    yield* Output.say(dryRun ? "Nothing was changed." : printNext(cluster, rest.storage))
    const isFirst = only !== undefined && Option.isNone(rest.restoration)
    if (isFirst && !dryRun) yield* Output.say(forOthers({ file, directory, storage: rest.storage }, cluster, only))
  }, Effect.scoped)
).pipe(
  Command.withShortDescription("Make a new cluster from a backup"),
  Command.withDescription(
    "Makes the directories of a new cluster from a backup. The new cluster has another name, so that nodes of the old "
      + "cluster cannot join it."
  ),
  Command.withExamples([
    {
      command:
        "effect-raft restore monday.backup data --cluster kv-2 --members n1=10.0.0.1:7101,n2=10.0.0.2:7101,n3=10.0.0.3:7101",
      description: "data/n1, data/n2 and data/n3, each to be moved to its machine"
    },
    {
      command: "effect-raft restore monday.backup /var/lib/kv --cluster kv-2 --members … --only n1",
      description: "On the machine of n1; it prints what to run on the others"
    }
  ])
)

/** Whether the id is a name in a directory, and not a path that leads out of it. */
const isFileName = (id: string): boolean => ![".", ".."].includes(id) && !/[/\\\0]/.test(id)

const misused = (sentence: string) => new Failure({ code: 2, sentence })

const print = (
  { cluster: old, index, madeAt, size, term }: Backup.Description,
  { name }: Restoration.Cluster,
  places: ReadonlyArray<{ readonly id: string; readonly directory: string }>,
  isDryRun: boolean
): string =>
  [
    `${isDryRun ? "This would make" : "Made"} cluster ${name} from ${old} as of entry ${index} of term ${term}, ${
      FormatUnits.bytes(size)
    }, backed up at ${madeAt}:`,
    ...places.map(({ directory, id }) => `  ${id}  ${directory}`)
  ].join("\n")

const printNext = ({ name }: Restoration.Cluster, storage: Restoration.Kind): string =>
  [
    `Start each node on its directory, with its id and the cluster name ${name}. The directory contains the members.`,
    ...(storage === "sqlite" ? ["The nodes need `SqliteStorage` with the file `node.db` in their directory."] : []),
    `Give clients, and the settings of \`effect-raft\`, the name ${name}, too.`
  ].join("\n")

/** The commands for the other members. The number in them makes all members one cluster. */
const forOthers = (
  { directory, file, storage }: Record<"directory" | "file", string> & { readonly storage: Restoration.Kind },
  { members, name, restoration }: Restoration.Cluster,
  done: string
) => {
  const shared = ["--cluster", name, "--members", MemberList.format(members), "--storage", storage]
  const commands = members.filter(({ id }) => id !== done).map(({ id }) =>
    commandLine("effect-raft", "restore", file, directory, ...shared, "--only", id, "--restoration", `${restoration}`)
  )
  return ["For the others, with the same backup, on their machines:", ...commands.map((command) => `  ${command}`)]
    .join("\n")
}
