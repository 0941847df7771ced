/** `effect-raft recover`: disaster recovery after permanent quorum loss, while the survivors are running. */
import { LastResort } from "effect-raft/engine"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Connect from "../connection/connect.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import { toggle } from "../flags/toggle.ts"
import { confirm } from "../terminal/confirmation.ts"
import { nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as DivergenceWarning from "./divergenceWarning.ts"
import * as OmittedSurvivors from "./omittedSurvivors.ts"
import * as PrintPlan from "./printPlan.ts"

/**
 * Plans the recovery from all reachable nodes. Fails if a node returns no log summary, because that node may have the
 * most up-to-date log.
 */
export const planOf = Effect.fnUntraced(
  function*(cluster: Pick<Connect.Cluster, "operator">, poll: PollNodes.PollNodes) {
    if (poll.leader !== undefined) {
      return yield* nothingChanged(`${poll.leader.id} is the leader, so no recovery is needed`)
    }
    const ids = [...poll.responses.keys()].filter((id) => poll.members.some((member) => member.id === id))
    if (ids.length === 0) {
      return yield* nothingChanged(`no node is reachable.\n${UnreachableHints.list(poll.unreachable.values())}`)
    }
    const summaries = yield* Effect.forEach(
      ids,
      (id) =>
        Effect.mapError(
          cluster.operator.node(id).summary,
          (error) =>
            nothingChanged(
              `${id} is reachable but returned no log summary. Run the command again.\n${
                UnreachableHints.list([error])
              }`
            )
        ),
      { concurrency: "unbounded" }
    )
    const plan = LastResort.plan(summaries)
    return typeof plan === "string"
      ? yield* nothingChanged(`${plan}. Run \`effect-raft explain\` to see what is blocking the cluster`)
      : plan
  }
)

/** Formats the plan and the errors of the unreachable nodes. */
const print = (plan: LastResort.Plan, unreachable: PollNodes.PollNodes["unreachable"]): string =>
  unreachable.size === 0
    ? PrintPlan.print(plan)
    : `${PrintPlan.print(plan)}\n\nUnreachable nodes:\n${UnreachableHints.list(unreachable.values())}`

const flags = {
  dryRun: toggle("dry-run", "Print the plan without applying it"),
  yes: toggle("yes", "Skip the confirmation prompt. For scripts whose plan has been reviewed"),
  json: Output.flag,
  ...Connect.flags
}

export const command = Command.make(
  "recover",
  flags,
  Connect.handler(Effect.fnUntraced(function*(cluster, { dryRun, json, yes }) {
    const poll = yield* PollNodes.withProgress(cluster)
    const plan = yield* planOf(cluster, poll)
    for (const warning of yield* OmittedSurvivors.check(cluster, poll, plan)) yield* Output.complain(warning)
    for (const warning of DivergenceWarning.ofSurvivors(poll, plan.survivors)) yield* Output.complain(warning)
    const text = print(plan, poll.unreachable)
    if (dryRun) return yield* Output.print(json, `${text}\n\nNothing was changed.`, plan)
    yield* Output.complain(text)
    if (!yes) yield* confirm("\nType the ID of the new leader to continue:", plan.leader)
    const index = yield* cluster.operator.node(plan.leader).forceMembership(plan).pipe(
      // The request is idempotent, so it is safe to retry.
      Effect.retry({ schedule: Schedule.spaced("500 millis"), times: 5, while: ({ _tag }) => _tag === "Unknown" }),
      Effect.mapError((error) => NodeError.toFailure(error)),
      (work) => Progress.during(work, Effect.succeed(`making ${plan.leader} the leader`))
    )
    const next = [
      `${plan.leader} is the leader.`,
      ...(plan.survivors.length > 1 ? ["The other surviving voters vote again once they have caught up."] : []),
      ...(plan.lost.length > 0 ? ["Add new members with new IDs."] : [])
    ].join(" ")
    yield* Output.print(json, next, { leader: plan.leader, index })
  }))
).pipe(
  Command.withShortDescription("Recover from permanent quorum loss (online)"),
  Command.withDescription(
    "Disaster recovery after permanent quorum loss. Prints the new leader and the possible data loss, and prompts for "
      + "confirmation. Make sure that all survivors are reachable and that the lost nodes cannot rejoin. "
      + `If the survivors are stopped, use \`effect-raft unsafe-recover\`. ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft recover --dry-run", description: "Print the plan" },
    { command: "effect-raft recover", description: "Print the plan, confirm and apply it" }
  ])
)
