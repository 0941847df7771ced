/**
 * `effect-raft last-resort`: lets the survivors continue when a majority of a cluster is lost for good.
 *
 * @since 0.1.0
 */
import * as Survival from "@effect-raft/storage/Survival"
import { LastResort } from "effect-raft/engine"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import * as Paths from "./internal/flags/paths.ts"
import * as PrintPlan from "./internal/recovery/printPlan.ts"
import { Failure, nothingChanged } from "./internal/terminal/failure.ts"
import * as Output from "./internal/terminal/output.ts"
import { commandLine } from "./internal/terminal/shellQuote.ts"

/**
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "last-resort",
  {
    directories: Paths.argument("directory").pipe(
      Argument.withDescription("The directories or databases of all survivors. Their nodes must be stopped"),
      Argument.atLeast(1)
    ),
    also: Flag.String("also").pipe(
      Flag.withMetavar("SUMMARY"),
      Flag.withDescription("A survivor on another machine: the text that this command printed there"),
      Flag.atLeast(0)
    ),
    dryRun: Flag.Boolean("dry-run").pipe(
      Flag.withDescription("Show the plan and change nothing, as without flags"),
      Flag.withDefault(false)
    ),
    carryOut: Flag.Boolean("carry-out").pipe(
      Flag.withDescription("Do it, and do not ask. Without this flag nothing is changed"),
      Flag.withDefault(false)
    )
  },
  Effect.fnUntraced(function*({ also, carryOut, directories, dryRun }) {
    const here = yield* Effect.forEach(
      directories,
      (directory) => Effect.map(Survival.summarize(directory), (summary) => ({ directory, summary }))
    )
    const elsewhere = yield* Effect.forEach(also, (text) => Effect.fromResult(decode(text)))
    const summaries = [...here.map(({ summary }) => summary), ...elsewhere]
    const plan = LastResort.plan(summaries)
    if (typeof plan === "string") return yield* nothingChanged(plan)
    yield* Output.say(PrintPlan.print(plan))
    const place = here.find(({ summary }) => summary.id === plan.leader)?.directory
    if (dryRun || !carryOut) {
      const tokens = here.map(({ summary }) => encode(summary))
      const elsewhere = commandOf(["DIRECTORY"], [...tokens, ...also])
      return yield* Output.say(printNext(plan, place, `${commandOf(directories, also)} --carry-out`, elsewhere))
    }
    if (place === undefined) {
      return yield* nothingChanged(`do this on the machine of ${plan.leader}, which has most of the log`)
    }
    yield* Effect.mapError(
      Survival.carryOut(plan, place),
      (error) =>
        error._tag === "StorageError" || error._tag === "NotAStorage"
          ? error
          : new Failure({ code: 1, sentence: `${plan.leader} could not take the lead: ${error.message}` })
    )
    yield* Output.say(
      `Done. Start ${plan.leader} on its directory. It leads alone. Then start the other survivors, and add
new members with new names and empty disks.`
    )
  })
).pipe(
  Command.withShortDescription("Continue without a lost majority"),
  Command.withDescription(
    "When a majority of the members is lost for good, the survivors can continue without it. Acknowledged commands may be "
      + "lost. Make sure that the lost nodes cannot come back. Without flags it shows the plan and ends. While the nodes run, "
      + "use `effect-raft recover`."
  ),
  Command.withExamples([
    { command: "effect-raft last-resort /var/lib/kv", description: "Show what would happen" },
    { command: "effect-raft last-resort /var/lib/kv --carry-out", description: "Do it" }
  ])
)

const Token = Schema.fromJsonString(Schema.Struct({
  id: Schema.NonEmptyString,
  term: Schema.Natural,
  last: Schema.Struct({ term: Schema.Natural, index: Schema.Natural }),
  commit: Schema.Natural,
  membership: Schema.String
}))

/** One word that a shell takes as it is. */
const encode = ({ membership, ...summary }: LastResort.Summary): string => {
  const text = Buffer.from(MembershipCodec.encode(membership)).toString()
  return Buffer.from(Schema.encodeSync(Token)({ ...summary, membership: text })).toString("base64url")
}

const decode = (text: string): Result.Result<LastResort.Summary, Failure> => {
  const token = Option.getOrUndefined(Schema.decodeOption(Token)(Buffer.from(text.trim(), "base64url").toString()))
  const membership = token && MembershipCodec.decode(Buffer.from(token.membership))
  return token === undefined || membership === undefined
    ? Result.fail(
      new Failure({ code: 2, sentence: `--also ${text} is not what this command prints for another machine` })
    )
    : Result.succeed({ ...token, membership })
}

const commandOf = (directories: ReadonlyArray<string>, also: ReadonlyArray<string>): string =>
  commandLine("effect-raft", "last-resort", ...directories, ...also.flatMap((text) => ["--also", text]))

const printNext = (
  { leader }: LastResort.Plan,
  place: string | undefined,
  command: string,
  elsewhere: string
): string =>
  [
    "",
    "Nothing was changed. Have members survived on other machines, too? Then stop their nodes, and run this on one of those",
    "machines, with the directory of its node:",
    `  ${elsewhere}`,
    "",
    place === undefined
      ? `Once all survivors are named, do it on the machine of ${leader}.`
      : "If these are all survivors, do it:",
    ...(place === undefined ? [] : [`  ${command}`])
  ].join("\n")
