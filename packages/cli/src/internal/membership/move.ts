/** `effect-raft move`: a member has a new address. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as ApplyChange from "./applyChange.ts"
import * as TargetMembership from "./targetMembership.ts"

export const command = Command.make(
  "move",
  {
    id: Argument.String("id").pipe(Argument.withDescription("The member")),
    address: Argument.String("address").pipe(
      Argument.withDescription("HOST:PORT, where the members reach it from now on")
    ),
    json: Output.flag,
    ...Connect.flags
  },
  ({ address, id, json, ...access }) =>
    Connect.using(
      access,
      (cluster) =>
        ApplyChange.make(cluster, (membership) => TargetMembership.move(TargetMembership.of(membership), id, address), {
          isReached: (members) => members.some((member) => member.id === id && member.address === address)
        }).pipe(
          (work) => Progress.during(work, Effect.succeed(`storing the address of ${id}`)),
          Effect.flatMap((index) => Output.print(json, `The cluster finds ${id} at ${address}.`, { index })),
          Effect.andThen(UnreachableHints.warn(cluster, id, address))
        )
    )
).pipe(
  Command.withShortDescription("Store a new address of a member"),
  Command.withDescription(
    `Tells the cluster where a member is now. Start the node at its new address, on its own disk. ${HelpText.codes}`
  ),
  Command.withExamples([{ command: "effect-raft move n2 10.0.0.9:7101", description: "n2 has moved" }])
)
