/** `effect-raft snapshot`: nodes write their state down, for instance before a backup. */
import { type LogPosition, Quorum } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as HelpText from "../flags/helpText.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

/**
 * An entry up to which everything is committed that was acknowledged before; undefined if that cannot be found out. A
 * deposed leader does not have the newest entries. So a majority must not have heard of a later term.
 */
export const acknowledged = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
  const { node, status } = yield* FindLeader.find(cluster)
  const { membership } = yield* node.summary
  const { answers } = yield* PollNodes.make(cluster)
  const current = [...answers.values()].filter(({ term }) => term <= status.term).map(({ id }) => id)
  return Quorum.isMajority(membership, current) ? status.commit : undefined
}, Effect.repeat({ schedule: Schedule.spaced("200 millis"), times: 3, while: (index) => index === undefined }))

interface Waiting {
  /** How long the node may take, in milliseconds. */
  readonly patience: number
  readonly orElse: (reason: string) => Failure
}

/** Waits until the node has applied the entry. */
export const untilApplied = (
  { operator }: Connect.Cluster,
  id: string,
  index: LogPosition.Index,
  { orElse, patience }: Waiting
) =>
  Effect.repeat(operator.node(id).status, {
    schedule: Schedule.spaced("100 millis"),
    until: ({ applied, stopped }) => applied >= index || stopped !== undefined
  }).pipe(Effect.timeoutOrElse({
    duration: patience,
    orElse: () => Effect.fail(orElse(`${id} does not have entry ${index} yet, which was acknowledged`))
  }))

/** A node that was just started may have a large state to read and a long log to apply. */
const patience = 300_000

const failed = (id: string, reason: string) =>
  new Failure({ code: 1, sentence: `${id} could take no snapshot, and will try again: ${reason}` })

/** The snapshot of the named node, or of the leader. */
export const take = Effect.fnUntraced(function*(cluster: Connect.Cluster, named: string | undefined) {
  // Also the last survivor of a cluster can be backed up.
  const atLeast = Option.getOrUndefined(yield* Effect.option(acknowledged(cluster)))
  const id = named ?? (yield* FindLeader.find(cluster)).id
  yield* untilApplied(cluster, id, atLeast ?? 0, {
    patience,
    orElse: (reason) => new Failure({ code: 1, sentence: `No snapshot was taken: ${reason}` })
  })
  const index = yield* Effect.catchTag(
    cluster.operator.node(id).snapshot,
    "Unknown",
    (error) => Effect.fail(error.reason === undefined ? error : failed(id, error.reason))
  )
  if (index === 0) return yield* new Failure({ code: 2, sentence: `${id} has taken no snapshot: ${ignorance}` })
  return { id, index, isComplete: atLeast !== undefined }
}, Effect.mapError((error) => NodeError.toFailure(error)))

/** Why a node has nothing to write down. */
const ignorance = "without a leader a restarted node does not know what is committed. If a majority is lost for good, "
  + "`effect-raft recover` lets the survivors go on"

export const command = Command.make(
  "snapshot",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("The node. The default is the leader"),
      Argument.optional
    ),
    json: Output.flag,
    ...Connect.flags
  },
  ({ id, json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const name = Option.getOrUndefined(id)
        const taken = yield* Progress.during(
          take(cluster, name),
          Effect.succeed(`${name ?? "the leader"} writes its state down`)
        )
        const doubt = taken.isComplete ? "" : " No majority could be asked, so other nodes may have later entries."
        yield* Output.print(json, `${taken.id} has a snapshot up to entry ${taken.index}.${doubt}`, taken)
      }),
      Connect.unlimited
    )
).pipe(
  Command.withShortDescription("Take a snapshot of a node"),
  Command.withDescription(
    `The snapshot contains everything that was acknowledged before. A backup copies the newest snapshot. ${HelpText.codes}`
  ),
  Command.withExamples([{ command: "effect-raft snapshot n1", description: "Before a backup of the directory of n1" }])
)
