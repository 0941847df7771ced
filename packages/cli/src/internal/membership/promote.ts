/** `effect-raft promote`: promotes a learner to voter. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as CatchUp from "../diagnostics/catchUp.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as NewVoterCheck from "./newVoterCheck.ts"

export const command = Command.make(
  "promote",
  {
    id: Argument.String("id").pipe(Argument.withDescription("Learner ID")),
    timeout: CatchUp.timeout,
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { id: name, ignoreHealth, json, timeout }) {
    const id = yield* MemberNames.resolve(cluster, name)
    let wasVoter: boolean | undefined
    const choose: ApplyChange.Choose = ({ voters }) => {
      // A retry may find the result of the first attempt.
      wasVoter ??= voters.includes(id)
      return { _tag: "Promote", id }
    }
    yield* ApplyChange.make(cluster, choose, { ignoresHealth: ignoreHealth }).pipe(
      (work) =>
        CatchUp.during(work, {
          cluster,
          id,
          timeout,
          pendingMessage:
            `${id} is a learner and will be promoted once it has caught up. To remove it, run \`effect-raft remove ${id}\`.`
        }),
      Effect.flatMap((index) => {
        const result = `Member ${id} ${wasVoter === true ? "is already a" : "promoted to"} voter.`
        return NewVoterCheck.report(cluster, id, index, result, json)
      })
    )
  }))
).pipe(
  Command.withShortDescription("Promote a learner to voter"),
  Command.withDescription(
    `Promotes a learner to voter once it has caught up. ${HelpText.cancelNote} ${HelpText.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft promote n4", description: "Promote n4" }])
)
