/** `effect-raft transfer`: another member leads. */
import type { LogPosition } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as Retry from "../connection/retry.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

type TransferFailure = FindLeader.NoLeader | Effect.Error<ReturnType<FindLeader.FindLeader["node"]["transfer"]>>

const mayPass = (error: TransferFailure): boolean =>
  error._tag === "NotLeader" || (error._tag === "NoLeader" && error.isAnswered)
  || (error._tag === "TransferError" && error.reason === "Pending")

/** Succeeds with the node that leads now. */
const transfer = Effect.fnUntraced(
  function*(cluster: Connect.Cluster, to: LogPosition.NodeId) {
    const leader = yield* FindLeader.find(cluster)
    return leader.id === to ? to : yield* leader.node.transfer(to)
  },
  (attempt) => Retry.persist(attempt, { mayPass }),
  Effect.mapError((error) => NodeError.toFailure(error))
)

export const command = Command.make(
  "transfer",
  {
    id: Argument.String("id").pipe(Argument.withDescription("The member that is to lead")),
    json: Output.flag,
    ...Connect.flags
  },
  ({ id, json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const leader = yield* Progress.during(transfer(cluster, id), Effect.succeed(`${id} catches up, to lead`))
        if (leader !== id) return yield* new Failure({ code: 1, sentence: `${leader} leads now, and not ${id}` })
        yield* Output.print(json, `${id} leads.`, { leader })
      })
    )
).pipe(
  Command.withShortDescription("Hand leadership to another member"),
  Command.withDescription(`The leader hands over without an election timeout. ${HelpText.codes}`),
  Command.withExamples([{ command: "effect-raft transfer n1", description: "n1 leads from now on" }])
)
