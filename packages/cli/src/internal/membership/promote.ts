/** `effect-raft promote`: a learner gets a vote. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as CatchUp from "./catchUp.ts"

export const command = Command.make(
  "promote",
  {
    id: Argument.String("id").pipe(Argument.withDescription("A member that does not vote")),
    timeout: CatchUp.timeout,
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  ({ id, ignoreHealth, json, timeout, ...access }) =>
    Connect.using(
      access,
      (cluster) =>
        ApplyChange.make(cluster, () => ({ _tag: "Promote", id }), { ignoresHealth: ignoreHealth }).pipe(
          (work) =>
            CatchUp.during(work, {
              cluster,
              id,
              timeout,
              meanwhile:
                `${id} listens, and votes once it has caught up. \`effect-raft remove ${id}\` takes it out of the cluster.`
            }),
          Effect.flatMap((index) => Output.print(json, `${id} votes.`, { index }))
        )
    )
).pipe(
  Command.withShortDescription("Let a learner vote"),
  Command.withDescription(`Gives a learner a vote, once it has caught up. ${HelpText.waits} ${HelpText.codes}`),
  Command.withExamples([{ command: "effect-raft promote n4", description: "n4 votes from now on" }])
)
