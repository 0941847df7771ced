/** `effect-raft transfer`: transfers leadership to another member. */
import type { LogPosition } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as Retry from "../connection/retry.ts"
import * as BlockedMembers from "../diagnostics/blockedMembers.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

type TransferFailure = FindLeader.NoLeader | Effect.Error<ReturnType<FindLeader.FindLeader["node"]["transfer"]>>

const isRetryable = (error: TransferFailure): boolean =>
  error._tag === "NotLeader" || (error._tag === "NoLeader" && error.anyResponded)
  || (error._tag === "TransferError" && error.reason === "Pending")

/** Transfers leadership and returns the ID of the resulting leader. */
const transfer = Effect.fnUntraced(
  function*(cluster: Connect.Cluster, to: LogPosition.NodeId) {
    const leader = yield* FindLeader.find(cluster)
    return leader.id === to ? to : yield* leader.node.transfer(to)
  },
  (attempt) => Retry.retry(attempt, { isRetryable }),
  Effect.mapError((error) => NodeError.toFailure(error))
)

export const command = Command.make(
  "transfer",
  {
    id: Argument.String("id").pipe(Argument.withDescription("ID of the transfer target")),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { id: name, json }) {
    const id = yield* MemberNames.resolve(cluster, name)
    const leader = yield* Progress.during(transfer(cluster, id), Effect.succeed(`transferring leadership to ${id}`))
    if (leader !== id) return yield* new Failure({ code: 1, sentence: `${leader} became leader instead of ${id}` })
    // A target can become blocked while it catches up.
    const blocked = yield* BlockedMembers.query(cluster, id)
    if (blocked !== null) {
      const sentence = `${id} was elected, but cannot serve requests and may not remain the leader: ${blocked}`
      return yield* new Failure({ code: 1, sentence })
    }
    yield* Output.print(json, `${id} is the leader.`, { leader })
  }))
).pipe(
  Command.withShortDescription("Transfer leadership to another member"),
  Command.withDescription(`Transfers leadership without waiting for an election timeout. ${HelpText.exitCodes}`),
  Command.withExamples([{ command: "effect-raft transfer n1", description: "Make n1 the leader" }])
)
