/** `effect-raft replace`: replaces a member with a new node. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as CatchUp from "../diagnostics/catchUp.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as IdReuseCheck from "./idReuseCheck.ts"
import * as NewVoterCheck from "./newVoterCheck.ts"
import * as TargetMembership from "./targetMembership.ts"

export const command = Command.make(
  "replace",
  {
    old: Argument.String("old").pipe(Argument.withDescription("ID of the member to replace, running or not")),
    id: Argument.String("new").pipe(Argument.withDescription(HelpText.newNodeId)),
    address: Argument.String("address").pipe(
      Argument.withDescription("HOST:PORT at which peers reach the new node")
    ),
    timeout: CatchUp.timeout,
    json: Output.flag,
    ...ApplyChange.flags,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { address, ignoreHealth, json, timeout, ...names }) {
    const id = yield* MemberNames.resolveAt(cluster, names.id, address)
    // If the command is repeated, the new node is already a member, and may have the same name.
    const old = yield* MemberNames.resolve(cluster, names.old, id)
    yield* Effect.andThen(
      IdReuseCheck.check(cluster, id, address),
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
          pendingMessage:
            `${old} remains a member until ${id} has caught up. To cancel, run \`effect-raft remove ${id}\`.`
        }),
      Effect.flatMap((index) => {
        const result = `Member ${old} replaced by ${id}. If ${old} is still running, stop it now.`
        return NewVoterCheck.report(cluster, id, index, result, json)
      })
    )
  }))
).pipe(
  Command.withShortDescription("Replace a member with a new node"),
  Command.withDescription(
    "The new node catches up, then replaces the old member and inherits its vote, priority and metadata. "
      + `To cancel while it is catching up, remove the new node. ${HelpText.cancelNote} ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    {
      command: "effect-raft replace n3 n4 10.0.0.4:7101",
      description: "Replace the lost node n3 with n4"
    }
  ])
)
