/** `effect-raft remove`: removes a member from a running cluster. */
import type { LogPosition, Membership } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as HelpText from "../flags/helpText.ts"
import { nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as ApplyChange from "./applyChange.ts"
import * as IdReuseCheck from "./idReuseCheck.ts"
import * as TargetMembership from "./targetMembership.ts"

/**
 * Removes a member. If it is still catching up to replace another member, this takes two changes: see
 * `TargetMembership.remove`.
 */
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
    id: Argument.String("id").pipe(Argument.withDescription("Member ID")),
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { id: name, ignoreHealth, json }) {
    const status = yield* Effect.mapError(PollNodes.latestStatus(cluster), (error) => NodeError.toFailure(error))
    const id = yield* MemberNames.oneOf(name, status.members)
    const members = status.members.map((member) => member.id)
    // A repeated command must not fall through to the member that has succeeded the removed one.
    if (id !== name && (yield* IdReuseCheck.hasParticipated(cluster, name, members))) {
      return yield* nothingChanged(`${name} has already been removed. To remove ${id} too, pass that ID`)
    }
    yield* remove(cluster, id, ignoreHealth).pipe(
      (work) => Progress.during(work, Effect.succeed(`removing ${id}`)),
      Effect.flatMap((index) =>
        Output.print(json, `Member ${id} removed. If it is still running, stop it now.`, { index })
      )
    )
  }))
).pipe(
  Command.withShortDescription("Remove a member"),
  Command.withDescription(
    `Removes a member, whether or not it is running. Reuse its ID only with the same disk. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft remove n4", description: "Remove n4" }])
)
