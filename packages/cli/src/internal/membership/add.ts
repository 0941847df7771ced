/** `effect-raft add`: adds a member to a running cluster. */
import type { Membership } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as CatchUp from "../diagnostics/catchUp.ts"
import * as HelpText from "../flags/helpText.ts"
import { toggle } from "../flags/toggle.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as IdReuseCheck from "./idReuseCheck.ts"
import * as NewVoterCheck from "./newVoterCheck.ts"

const flags = {
  id: Argument.String("id").pipe(Argument.withDescription(HelpText.newNodeId)),
  address: Argument.String("address").pipe(Argument.withDescription("HOST:PORT at which peers reach the node")),
  learner: toggle("learner", "Add as a learner, which replicates the log but does not vote"),
  witness: toggle("witness", "Add as a witness, which votes but stores no commands or state"),
  priority: Flag.Int("priority").pipe(
    Flag.withMetavar("NUMBER"),
    Flag.withDescription(
      "Leader priority; higher is preferred. With 0 the node never starts an election on its own (default: 1)"
    ),
    Flag.optional
  ),
  metadata: Flag.KeyValuePair("metadata").pipe(
    Flag.withMetavar("NAME=VALUE"),
    Flag.withDescription("Member metadata, visible to all nodes, such as zone=b. Repeatable"),
    Flag.optional
  ),
  timeout: CatchUp.timeout,
  json: Output.flag,
  ...ApplyChange.flags,
  ...Connect.flags
}

export const command = Command.make(
  "add",
  flags,
  Connect.handler(Effect.fnUntraced(function*(cluster, input) {
    const { address, ignoreHealth, json, learner, metadata, priority, timeout, witness } = input
    const id = yield* MemberNames.resolveAt(cluster, input.id, address)
    const member: Membership.Member = {
      id,
      address,
      ...(witness && { isWitness: true }),
      ...(Option.isSome(priority) && { priority: priority.value }),
      ...(Option.isSome(metadata) && { metadata: metadata.value })
    }
    const role = learner ? "learner" : "voter"
    let hadRole: boolean | undefined
    let promotion = ""
    const choose: ApplyChange.Choose = ({ members, promoting, voters }) => {
      promotion = learner && promoting.includes(id) ? " It will be promoted once it has caught up." : ""
      // A retry may find the result of the first attempt.
      hadRole ??= learner ? members.some((each) => each.id === id) : voters.includes(id)
      return { _tag: learner ? "AddLearner" : "AddVoter", member }
    }
    const pendingMessage =
      `${id} was added and will be promoted once it has caught up. To cancel, run \`effect-raft remove ${id}\`.`
    yield* Effect.andThen(
      IdReuseCheck.check(cluster, id, address),
      ApplyChange.make(cluster, choose, { ignoresHealth: ignoreHealth })
    ).pipe(
      (work) => CatchUp.during(work, { cluster, id, timeout, pendingMessage }),
      Effect.flatMap((index) => {
        const result = `Member ${id} ${hadRole === true ? "is already" : "added as"} a ${role}.${promotion}`
        return learner
          ? Output.print(json, result, { index })
          : NewVoterCheck.report(cluster, id, index, result, json)
      }),
      Effect.andThen(learner ? UnreachableHints.warn(cluster, id, address) : Effect.void)
    )
  }))
).pipe(
  Command.withShortDescription("Add a member"),
  Command.withDescription(
    `Adds a node to a running cluster. Start the node before or shortly after. It catches up as a learner and is then promoted to voter. ${HelpText.cancelNote} ${HelpText.exitCodes}`
  ),
  Command.withExamples([
    { command: "effect-raft add n4 10.0.0.4:7101", description: "Add a voter" },
    { command: "effect-raft add n4 10.0.0.4:7101 --learner", description: "Add a learner to `promote` later" }
  ])
)
