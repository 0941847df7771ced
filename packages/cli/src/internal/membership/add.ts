/** `effect-raft add`: a new member of a running cluster. */
import type { Membership } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as ApplyChange from "./applyChange.ts"
import * as CatchUp from "./catchUp.ts"
import * as IdReuseCheck from "./idReuseCheck.ts"

const flags = {
  id: Argument.String("id").pipe(Argument.withDescription(HelpText.newName)),
  address: Argument.String("address").pipe(Argument.withDescription("HOST:PORT, where the other members reach it")),
  learner: Flag.Boolean("learner").pipe(
    Flag.withDescription("It receives everything and does not vote"),
    Flag.withDefault(false)
  ),
  witness: Flag.Boolean("witness").pipe(
    Flag.withDescription("It votes, and keeps no commands and no state"),
    Flag.withDefault(false)
  ),
  priority: Flag.Int("priority").pipe(
    Flag.withMetavar("NUMBER"),
    Flag.withDescription(
      "Members with a higher priority lead first. The default is 1; with 0 it does not stand by itself"
    ),
    Flag.optional
  ),
  metadata: Flag.KeyValuePair("metadata").pipe(
    Flag.withMetavar("NAME=VALUE"),
    Flag.withDescription("What everyone may know of the node, such as zone=b. Can be repeated"),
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
  ({ address, id, ignoreHealth, json, learner, metadata, priority, timeout, witness, ...access }) => {
    const member: Membership.Member = {
      id,
      address,
      ...(witness && { isWitness: true }),
      ...(Option.isSome(priority) && { priority: priority.value }),
      ...(Option.isSome(metadata) && { metadata: metadata.value })
    }
    const change = { _tag: learner ? "AddLearner" : "AddVoter", member } as const
    const meanwhile = `${id} is a member, and votes once it has caught up. \`effect-raft remove ${id}\` gives that up.`
    return Connect.using(access, (cluster) =>
      Effect.andThen(
        IdReuseCheck.refuse(cluster, id, address),
        ApplyChange.make(cluster, () => change, { ignoresHealth: ignoreHealth })
      ).pipe(
        (work) => CatchUp.during(work, { cluster, id, timeout, meanwhile }),
        Effect.flatMap((index) =>
          Output.print(json, `${id} is a member${learner ? ", and does not vote" : " and votes"}.`, { index })
        ),
        Effect.andThen(learner ? UnreachableHints.warn(cluster, id, address) : Effect.void)
      ))
  }
).pipe(
  Command.withShortDescription("Add a member"),
  Command.withDescription(
    `Adds a node to a running cluster. Start the node before, or soon after. It first learns the log, and then votes. ${HelpText.waits} ${HelpText.codes}`
  ),
  Command.withExamples([
    { command: "effect-raft add n4 10.0.0.4:7101", description: "A fourth member" },
    { command: "effect-raft add n4 10.0.0.4:7101 --learner", description: "Without a vote; `promote` gives it one" }
  ])
)
