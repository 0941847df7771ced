/** Waits for a new member that learns the log, and tells how far it is. */
import type { Explain, LogPosition } from "effect-raft/engine"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as Timeout from "../flags/timeout.ts"
import { Failure } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Progress from "../terminal/progress.ts"

/** How long a member may be silent before the command says so, in milliseconds. */
const silence = 2000

/** Whether the leader has found out what the member has. Earlier releases say before that that it lacks everything. */
export const isKnown = ({ match, mode }: Pick<Explain.MemberView, "match" | "mode">): boolean =>
  match > 0 || mode !== "probe"

/** What the leader knows of the member in words; undefined if there is nothing to say. */
export const print = (
  { id, log, members }: { readonly id: LogPosition.NodeId } & Pick<Explain.Explanation, "log" | "members">
): string | undefined => {
  const view = members.find((member) => member.id === id)
  if (view === undefined) return undefined
  if (isSilent(view)) {
    return `${id} does not answer the leader. Does it run, and at this address?`
  }
  if (view.snapshot !== undefined) {
    const { size, stored } = view.snapshot
    return `${id} has ${FormatUnits.bytes(stored)} of a snapshot of ${FormatUnits.bytes(size)}`
  }
  return `${id} has ${view.match} of ${log.last} entries`
}

/** Whether the leader has no answer from the member. */
const isSilent = ({ heardAgo, mode }: Explain.MemberView): boolean => mode === "probe" && heardAgo > silence

export const tell = (cluster: Cluster, id: LogPosition.NodeId): Effect.Effect<string | undefined> =>
  FindLeader.find(cluster).pipe(
    Effect.flatMap(({ node, status }) =>
      Effect.flatMap(node.explain(), (explanation) => {
        const said = print({ id, ...explanation })
        const address = status.members.find((member) => member.id === id)?.address
        if (address === undefined || !explanation.members.some((view) => view.id === id && isSilent(view))) {
          return Effect.succeed(said)
        }
        // The leader does not tell why. Perhaps this machine reaches the node, and hears it.
        return Effect.map(
          cluster.whySilent(id, address),
          (reason) => reason === undefined ? said : `${said} ${UnreachableHints.atAddress(reason)}`
        )
      })
    ),
    Effect.catch(() => Effect.succeed("waiting for a leader"))
  )

/**
 * What the member has, as a text that changes as long as it learns. Undefined while the leader does not wait for it, or
 * cannot say so: then the change itself ends, or goes on with the next leader.
 */
const stand = (cluster: Cluster, id: LogPosition.NodeId): Effect.Effect<string | undefined> =>
  FindLeader.find(cluster).pipe(
    Effect.flatMap(({ node }) => Effect.all([node.summary, node.explain()], { concurrency: 2 })),
    Effect.map(([{ membership }, { members }]) => {
      const view = members.find((member) => member.id === id)
      return membership.promoting.includes(id) ? `${view?.match} ${view?.snapshot?.stored}` : undefined
    }),
    Effect.orElseSucceed(() => undefined)
  )

/** Ends once the member has learned nothing for so many milliseconds. */
const standstill = Effect.fnUntraced(function*(cluster: Cluster, id: LogPosition.NodeId, limit: number) {
  let last: string | undefined
  let since = yield* Monotonic.now
  while (true) {
    const found = yield* stand(cluster, id)
    const time = yield* Monotonic.now
    if (found === undefined || found !== last) since = time
    else if (time - since >= limit) return
    last = found
    yield* Effect.sleep("500 millis")
  }
})

export const timeout = Timeout.flag("How long to wait while the new voter learns nothing")

export interface Waiting {
  readonly cluster: Cluster
  /** The new member. */
  readonly id: LogPosition.NodeId
  /** How long it may learn nothing, as the user has written it. */
  readonly timeout: string
  /** What holds while it learns, and how to go back: sentences. */
  readonly meanwhile: string
}

/** Waits for a change that needs the new member, as long as the member learns. The change goes on in any case. */
export const during = Effect.fnUntraced(function*<A, E, R>(
  change: Effect.Effect<A, E, R>,
  { cluster, id, meanwhile, timeout }: Waiting
) {
  const limit = yield* Timeout.read(timeout)
  const giveUp = Effect.gen(function*() {
    yield* standstill(cluster, id, limit)
    const reason = (yield* tell(cluster, id)) ?? `${id} has learned nothing`
    const sentence = `Not after ${timeout}: ${reason}\n${meanwhile} To go on waiting, run the command again.`
    return yield* new Failure({ code: 1, sentence })
  })
  return yield* Progress.during(Effect.raceFirst(change, giveUp), tell(cluster, id))
})
