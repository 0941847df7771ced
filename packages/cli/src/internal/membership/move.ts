/** `effect-raft move`: updates a member's address. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as ApplyChange from "./applyChange.ts"
import * as TargetMembership from "./targetMembership.ts"

export const command = Command.make(
  "move",
  {
    id: Argument.String("id").pipe(Argument.withDescription("Member ID")),
    address: Argument.String("address").pipe(
      Argument.withDescription("New HOST:PORT at which peers reach the member")
    ),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { address, id: name, json }) {
    const id = yield* MemberNames.resolve(cluster, name)
    yield* ApplyChange.make(
      cluster,
      (membership) => TargetMembership.move(TargetMembership.of(membership), id, address),
      {
        isReached: (members) => members.some((member) => member.id === id && member.address === address)
      }
    ).pipe(
      (work) => Progress.during(work, Effect.succeed(`updating the address of ${id}`)),
      Effect.flatMap((index) => Output.print(json, `Address of member ${id} updated to ${address}.`, { index })),
      Effect.andThen(UnreachableHints.warn(cluster, id, address))
    )
  }))
).pipe(
  Command.withShortDescription("Update a member's address"),
  Command.withDescription(
    `Updates a member's address. Start the node at the new address with its existing disk. ${HelpText.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft move n2 10.0.0.9:7101", description: "Update n2's address" }])
)
