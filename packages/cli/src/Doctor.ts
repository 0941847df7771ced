/**
 * `effect-raft doctor`: shows and checks the storage of a node, and says what to do if it is damaged.
 *
 * @since 0.1.0
 */
import * as Inspection from "@effect-raft/storage/Inspection"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Paths from "./internal/flags/paths.ts"
import * as CorruptionAdvice from "./internal/recovery/corruptionAdvice.ts"
import { Failure } from "./internal/terminal/failure.ts"
import * as FormatUnits from "./internal/terminal/formatUnits.ts"
import * as Output from "./internal/terminal/output.ts"
import * as Progress from "./internal/terminal/progress.ts"
import * as Table from "./internal/terminal/table.ts"

/**
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "doctor",
  {
    directory: Paths.argument("directory").pipe(
      Argument.withDescription("The directory of one node, or its database")
    ),
    json: Flag.Boolean("json").pipe(
      Flag.withDescription("Print everything as one JSON object"),
      Flag.withDefault(false)
    )
  },
  Effect.fnUntraced(function*({ directory, json }) {
    const report = yield* Progress.during(
      Inspection.inspect(directory),
      Effect.succeed(`checking every checksum in ${directory}`)
    )
    yield* Output.print(json, print(report), withAdvice(report))
    if (!isSound(report)) return yield* new Failure({ code: 1 })
  })
).pipe(
  Command.withShortDescription("Check the directory of a node"),
  Command.withDescription(
    "Shows the contents of a node's directory and checks every checksum. Changes nothing. The node may be running. "
      + "Exit code 0: everything is sound. 1: something is damaged. 2: there is nothing to check."
  ),
  Command.withExamples([
    { command: "effect-raft doctor /var/lib/kv", description: "Check a node" },
    { command: "effect-raft doctor --json /var/lib/kv", description: "The same, for a program" }
  ])
)

const isSound = ({ damage, isRestorationInterrupted }: Inspection.Report): boolean =>
  damage.length === 0 && !isRestorationInterrupted

const withAdvice = (report: Inspection.Report) => ({
  ...report,
  isSound: isSound(report),
  advice: CorruptionAdvice.of(report)
})

/**
 * Formats the report as text.
 *
 * @category conversions
 * @since 0.1.0
 */
export const print = (report: Inspection.Report): string =>
  [
    ...headline(report),
    "",
    ...Table.print(facts(report)),
    "",
    ...Table.print(report.files.map(fileRow)),
    ...(report.files.length === 0 ? [] : [""]),
    ...verdict(report)
  ].join("\n")

const headline = ({ directory, owner }: Inspection.Report): ReadonlyArray<string> => [
  owner === undefined ? "A node whose name is not readable" : `Node ${owner.node} of cluster ${owner.cluster}`,
  directory
]

type Row = readonly [name: string, ...cells: ReadonlyArray<string>]

const facts = (report: Inspection.Report): ReadonlyArray<Row> => {
  const { entries, hardState: { term, votedFor }, membership: { members, voters }, owner, snapshot } = report
  const memberRow = ({ address, id }: { readonly id: string; readonly address: string }) =>
    `${id} at ${address}${voters.includes(id) ? "" : ", does not vote"}`
  return [
    ["disk", owner === undefined ? "unknown" : `incarnation ${owner.incarnation}`],
    ["term", `${term}, ${votedFor === undefined ? "has not voted in it" : `voted for ${votedFor}`}`],
    [
      "snapshot",
      snapshot === undefined
        ? "none"
        : `up to entry ${snapshot.index} of term ${snapshot.term}, ${FormatUnits.bytes(snapshot.size)}`
    ],
    ["log", entries === undefined ? "no entries" : range(entries)],
    ...(members.length === 0 ? ["none known"] : members.map(memberRow))
      .map((text, place): Row => [place === 0 ? "members" : "", text])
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
  entries === undefined ? "no entries that count" : range(entries)
]

const verdict = (report: Inspection.Report): ReadonlyArray<string> => {
  const { damage, isUnfinished } = report
  const unfinished = "The last write is incomplete. After a crash this is normal, and no data is lost; "
    + "without a crash, check the disk."
  const rest = isUnfinished ? [unfinished] : []
  const advice = CorruptionAdvice.of(report)
  if (report.isRestorationInterrupted) {
    return ["INCOMPLETE: the restoration of this node was interrupted. Run `effect-raft restore` again."]
  }
  if (advice === undefined) return ["Sound: every checksum is right.", ...rest]
  const { meaning, steps } = advice
  return [
    ...rest,
    ...damage.flatMap(({ detail, offset, path }) => [`DAMAGED at byte ${offset} of ${path}`, `  ${detail}`]),
    "",
    "What it means",
    `  ${meaning}`,
    "",
    "What to do",
    ...steps.map((step, place) => `  ${place + 1}. ${step}`)
  ]
}
