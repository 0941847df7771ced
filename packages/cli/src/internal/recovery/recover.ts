/** `effect-raft recover`: the last resort, while the survivors run. */
import { LastResort } from "effect-raft/engine"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stdio from "effect/Stdio"
import * as Terminal from "effect/Terminal"
import * as Connect from "../connection/connect.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import { nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as PrintPlan from "./printPlan.ts"

/** Compares all nodes that answer. A node that tells only a part may have the longest log, so it is not left out. */
export const planOf = Effect.fnUntraced(
  function*(cluster: Pick<Connect.Cluster, "operator">, survey: PollNodes.PollNodes) {
    if (survey.leader !== undefined) return yield* nothingChanged(`${survey.leader.id} leads, so the cluster can go on`)
    const ids = [...survey.answers.keys()].filter((id) => survey.members.some((member) => member.id === id))
    if (ids.length === 0) {
      return yield* nothingChanged(`no node answers.\n${UnreachableHints.list(survey.silent.values())}`)
    }
    const summaries = yield* Effect.forEach(
      ids,
      (id) =>
        Effect.mapError(
          cluster.operator.node(id).summary,
          (error) =>
            nothingChanged(
              `${id} answers, and has not told what it has. Run this again.\n${UnreachableHints.list([error])}`
            )
        ),
      { concurrency: "unbounded" }
    )
    const plan = LastResort.plan(summaries)
    return typeof plan === "string"
      ? yield* nothingChanged(`${plan}. \`effect-raft explain\` says what keeps the cluster from going on`)
      : plan
  }
)

/** The plan, and why the lost nodes do not answer. */
const print = (plan: LastResort.Plan, silent: PollNodes.PollNodes["silent"]): string =>
  silent.size === 0
    ? PrintPlan.print(plan)
    : `${PrintPlan.print(plan)}\n\nThese do not answer:\n${UnreachableHints.list(silent.values())}`

/** Asks the person at the terminal for the name of the new leader. */
const confirm = Effect.fnUntraced(function*(leader: string) {
  const isTerminal = yield* (yield* Stdio.Stdio).stdinIsTerminal
  if (!isTerminal) return yield* nothingChanged("this needs a terminal, or --yes")
  const terminal = yield* Terminal.Terminal
  yield* Console.error("\nType the name of the new leader to go on:")
  const typed = yield* Effect.orElseSucceed(terminal.readLine, () => "")
  if (typed.trim() !== leader) return yield* nothingChanged(`that was not ${leader}`)
})

const flags = {
  dryRun: Flag.Boolean("dry-run").pipe(
    Flag.withDescription("Show the plan and change nothing"),
    Flag.withDefault(false)
  ),
  yes: Flag.Boolean("yes").pipe(
    Flag.withDescription("Do not ask. For scripts that have shown the plan to somebody"),
    Flag.withDefault(false)
  ),
  json: Output.flag,
  ...Connect.flags
}

export const command = Command.make(
  "recover",
  flags,
  ({ dryRun, json, yes, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        const plan = yield* planOf(cluster, survey)
        const text = print(plan, survey.silent)
        if (dryRun) return yield* Output.print(json, `${text}\n\nNothing was changed.`, plan)
        yield* Output.complain(text)
        if (!yes) yield* confirm(plan.leader)
        const index = yield* cluster.operator.node(plan.leader).forceMembership(plan).pipe(
          // A repeated request succeeds if the first one did.
          Effect.retry({ schedule: Schedule.spaced("500 millis"), times: 5, while: ({ _tag }) => _tag === "Unknown" }),
          Effect.mapError((error) => NodeError.toFailure(error)),
          (work) => Progress.during(work, Effect.succeed(`${plan.leader} takes the lead`))
        )
        const next = [
          `${plan.leader} leads.`,
          ...(plan.survivors.length > 1 ? ["The other survivors vote once they have caught up."] : []),
          ...(plan.lost.length > 0 ? ["Add new members with new names."] : [])
        ].join(" ")
        yield* Output.print(json, next, { leader: plan.leader, index })
      })
    )
).pipe(
  Command.withShortDescription("Continue without a lost majority, while the survivors run"),
  Command.withDescription(
    "The last resort, when a majority of the members is lost for good. Without flags it shows which survivor would lead, and "
      + "what may be lost, and asks before it changes anything. Make sure that all survivors answer, and that the lost nodes cannot come "
      + `back. For survivors that do not run there is \`effect-raft last-resort\`. ${HelpText.codes}`
  ),
  Command.withExamples([
    { command: "effect-raft recover --dry-run", description: "Show what would happen" },
    { command: "effect-raft recover", description: "Show it, ask, and do it" }
  ])
)
