/** `effect-raft replace`: a new node takes the place of a member. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as CatchUp from "./catchUp.ts"
import * as IdReuseCheck from "./idReuseCheck.ts"
import * as TargetMembership from "./targetMembership.ts"

export const command = Command.make(
  "replace",
  {
    old: Argument.String("old").pipe(Argument.withDescription("The member that leaves, whether it runs or not")),
    id: Argument.String("new").pipe(Argument.withDescription(HelpText.newName)),
    address: Argument.String("address").pipe(
      Argument.withDescription("HOST:PORT, where the members reach the new node")
    ),
    timeout: CatchUp.timeout,
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  ({ address, id, ignoreHealth, json, old, timeout, ...access }) =>
    Connect.using(access, (cluster) =>
      Effect.andThen(
        IdReuseCheck.refuse(cluster, id, address),
        ApplyChange.make(
          cluster,
          (membership) => TargetMembership.replace(membership, old, id, address),
          { ignoresHealth: ignoreHealth }
        )
      ).pipe(
        (work) =>
          CatchUp.during(work, {
            cluster,
            id,
            timeout,
            meanwhile: `${old} stays until ${id} has caught up. \`effect-raft remove ${id}\` gives that up.`
          }),
        Effect.flatMap((index) =>
          Output.print(json, `${id} has taken the place of ${old}. If ${old} still runs, stop it now.`, { index })
        )
      ))
).pipe(
  Command.withShortDescription("Replace a member by a new node"),
  Command.withDescription(
    "The new node first learns the log. Then it takes the place of the old one, with its vote, priority and metadata. "
      + `To give up while the new node learns, remove the new node. ${HelpText.waits} ${HelpText.codes}`
  ),
  Command.withExamples([
    {
      command: "effect-raft replace n3 n4 10.0.0.4:7101",
      description: "The machine of n3 is lost, and n4 is a new one"
    }
  ])
)
