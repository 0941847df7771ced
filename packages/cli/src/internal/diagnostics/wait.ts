/** `effect-raft wait`: lets a script go on once the cluster, or one of its members, is as it should be. */
import type { LogPosition } from "effect-raft/engine"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as Timeout from "../flags/timeout.ts"
import { Failure } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

/** What a script waits for: a leader, all members, or the member with this id. */
export type Goal = "leader" | "all" | { readonly id: string }

/** The pause between two looks, in milliseconds. */
const pause = 500

/**
 * Why a member is not ready yet; undefined if it is. Commands go on meanwhile, so it needs what was committed before.
 */
const obstacleOf = (id: string, { answers, members, silent }: PollNodes.PollNodes, commit: LogPosition.Index) => {
  const member = members.find((each) => each.id === id)
  if (member === undefined) return `${id} is not a member`
  const status = answers.get(id)
  const silence = silent.get(id)
  if (status === undefined) {
    return `${id} does not answer${silence === undefined ? "" : `: ${UnreachableHints.explain(silence)}`}`
  }
  if (status.stopped !== undefined) return `${id} has stopped itself: ${status.stopped.message}`
  if (status.leader === undefined) return `${id} knows no leader`
  if (member.isWitness === true || status.applied >= commit) return undefined
  return `${id} lacks ${FormatUnits.of(commit - status.applied, "entry", "entries")}`
}

/** Looks until the goal is reached. Tells each time what is in the way. */
export const until = Effect.fnUntraced(function*(
  cluster: Connect.Cluster,
  goal: Goal,
  tell: (obstacle: string) => void
) {
  /** What was committed when there first was a leader. */
  let commit: LogPosition.Index | undefined
  while (true) {
    const survey = yield* PollNodes.make(cluster)
    const { answers, leader, members } = survey
    commit ??= leader?.commit
    if (leader !== undefined && goal === "leader") return leader.id
    const ids = goal === "all" ? members.map(({ id }) => id) : typeof goal === "object" ? [goal.id] : []
    const obstacles = ids.flatMap((id) => obstacleOf(id, survey, commit ?? 0) ?? [])
    if (leader !== undefined && obstacles.length === 0) return leader.id
    const leaderless = answers.size === 0 ? "no node answers" : "the cluster has no leader"
    tell([...leader === undefined ? [leaderless] : [], ...answers.size === 0 ? [] : obstacles].join("; "))
    yield* Effect.sleep(pause)
  }
})

export const command = Command.make(
  "wait",
  {
    id: Argument.String("id").pipe(
      Argument.withDescription("Until this member is ready. The default is to wait for a leader"),
      Argument.optional
    ),
    all: Flag.Boolean("all").pipe(
      Flag.withDescription("Until all members answer and have what was committed"),
      Flag.withDefault(false)
    ),
    timeout: Timeout.flag("How long to wait"),
    ...Connect.flags
  },
  Effect.fnUntraced(function*({ all, id, timeout, ...access }) {
    const limit = yield* Timeout.read(timeout)
    if (all && Option.isSome(id)) return yield* new Failure({ code: 2, sentence: `Give ${id.value} or --all` })
    const goal: Goal = Option.match(id, { onNone: () => all ? "all" : "leader", onSome: (id) => ({ id }) })
    yield* Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        let obstacle = "no node has answered"
        const reached = until(cluster, goal, (told) => void (obstacle = told)).pipe(Effect.timeoutOption(limit))
        const leader = yield* Progress.during(reached, Effect.sync(() => obstacle))
        if (Option.isNone(leader)) {
          return yield* new Failure({ code: 1, sentence: `Not after ${timeout}: ${obstacle}` })
        }
        const who = goal === "all"
          ? "All members are ready, and"
          : typeof goal === "object"
          ? `${goal.id} is ready, and`
          : ""
        yield* Output.say(`${who} ${leader.value} leads.`.trimStart())
      })
    )
  })
).pipe(
  Command.withShortDescription("Wait for a leader, for a member, or for all of them"),
  Command.withDescription(
    "For scripts. A member is ready when it answers, knows the leader, and has what was committed when this began. Exit code 0: "
      + "it is so. 1: not in time. 2: the request makes no sense."
  ),
  Command.withExamples([
    { command: "effect-raft wait --timeout 5min", description: "After the start of a cluster" },
    { command: "effect-raft wait n2", description: "Between two nodes of an upgrade" },
    { command: "effect-raft wait --all", description: "Before a test" }
  ])
)
