/** `effect-raft remove`: a member leaves a running cluster. */
import type { LogPosition, Membership } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as ApplyChange from "./applyChange.ts"
import * as TargetMembership from "./targetMembership.ts"

/** A member that was to take the place of another one leaves in two steps: see `Goal.remove`. */
const remove = (cluster: Connect.Cluster, id: LogPosition.NodeId, ignoresHealth: boolean) =>
  Effect.suspend(() => {
    let isFirstStep = false
    const choose = (membership: Membership.Membership) => {
      const change = TargetMembership.remove(membership, id)
      isFirstStep = change._tag === "Replace"
      return change
    }
    const step = ApplyChange.make(cluster, choose, { ignoresHealth })
    return Effect.flatMap(step, (index) => isFirstStep ? step : Effect.succeed(index))
  })

export const command = Command.make(
  "remove",
  {
    id: Argument.String("id").pipe(Argument.withDescription("The member")),
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  ({ id, ignoreHealth, json, ...access }) =>
    Connect.using(
      access,
      (cluster) =>
        remove(cluster, id, ignoreHealth).pipe(
          (work) => Progress.during(work, Effect.succeed(`removing ${id}`)),
          Effect.flatMap((index) =>
            Output.print(json, `${id} is no longer a member. If it still runs, stop it now.`, { index })
          )
        )
    )
).pipe(
  Command.withShortDescription("Remove a member"),
  Command.withDescription(
    `Removes a member, whether it runs or not. Do not use its name again, unless with the same disk. ${HelpText.codes}`
  ),
  Command.withExamples([{ command: "effect-raft remove n4", description: "n4 leaves the cluster" }])
)
