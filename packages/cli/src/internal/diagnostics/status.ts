/** `effect-raft status`: shows the status of every member and, if there is no leader, the reason. */
import * as Command from "effect/cli/Command"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stdio from "effect/Stdio"
import * as Terminal from "effect/Terminal"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import { toggle } from "../flags/toggle.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as BlockedMembers from "./blockedMembers.ts"
import * as StatusReport from "./statusReport.ts"

/** Queries each node for the reason why there is no leader. */
const noLeaderReasons = (cluster: Connect.Cluster, poll: PollNodes.PollNodes) =>
  Effect.map(
    Effect.forEach(
      [...poll.responses.keys()],
      (id) => Effect.option(Effect.map(cluster.operator.node(id).explain(), ({ reasons }) => [id, reasons] as const)),
      { concurrency: "unbounded" }
    ),
    (all) => Object.fromEntries(all.flatMap((each) => Option.toArray(each)))
  )

/**
 * Reads each member's application version from the peer attribute `version`. The leader reports only its peers, so a
 * second node supplies the leader's version.
 */
const versionsOf = (cluster: Connect.Cluster, { responses, leader }: PollNodes.PollNodes) => {
  const other = [...responses.keys()].find((id) => id !== leader?.id)
  const targets = [leader?.id, other].filter((id) => id !== undefined)
  return Effect.forEach(targets, (id) => Effect.orElseSucceed(cluster.operator.node(id).peers, () => []), {
    concurrency: "unbounded"
  }).pipe(
    Effect.map((all) => new Map(all.flat().map(({ attributes, id }) => [id, attributes["version"]])))
  )
}

export const reportOf = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
  const poll = yield* PollNodes.make(cluster)
  if (poll.leader === undefined) return StatusReport.make(poll, undefined, yield* noLeaderReasons(cluster, poll))
  const { explain, summary } = cluster.operator.node(poll.leader.id)
  const leaderView = Effect.all([explain(), summary, versionsOf(cluster, poll)], { concurrency: "unbounded" }).pipe(
    Effect.map(([explanation, { membership }, versions]) => ({ explanation, membership, versions })),
    Effect.option
  )
  const [view, blocked] = yield* Effect.all(
    [leaderView, BlockedMembers.find(cluster, [...poll.responses.keys()])],
    { concurrency: 2 }
  )
  return StatusReport.withBlocked(StatusReport.make(poll, Option.getOrUndefined(view), {}), poll, blocked)
})

/** The escape sequence that moves the cursor up n lines and clears the screen below it. */
const cursorUp = (lines: number): string => lines === 0 ? "" : `\u001b[${lines}F\u001b[J`

/** Truncates lines that the terminal would wrap. */
const truncate = (text: string, columns: number): string =>
  columns === 0 ? text : text.split("\n").map((line) => line.slice(0, columns - 1)).join("\n")

/** Reprints the report whenever it changes: in place on a terminal, appended otherwise. */
const watch = Effect.fnUntraced(function*(cluster: Connect.Cluster, json: boolean) {
  const isTerminal = yield* (yield* Stdio.Stdio).stdoutIsTerminal
  const { columns } = yield* Terminal.Terminal
  let last = ""
  const show = Effect.flatMap(Effect.all([reportOf(cluster), columns]), ([report, width]) => {
    const full = json ? JSON.stringify(report) : Output.withoutControls(StatusReport.print(report))
    const text = isTerminal && !json ? truncate(full, width) : full
    if (text === last) return Effect.void
    const rewind = isTerminal && !json && last !== "" ? cursorUp(last.split("\n").length) : ""
    const gap = rewind === "" && !json && last !== "" ? "\n" : ""
    last = text
    return Console.log(`${rewind}${gap}${text}`)
  })
  yield* Effect.raceFirst(Effect.repeat(show, Schedule.spaced("1 second")), Output.readerIsGone)
})

export const command = Command.make(
  "status",
  {
    watch: toggle("watch", "Print every change until Ctrl-C. With --json, one line per change"),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { json, watch: isWatching }) {
    if (isWatching) return yield* watch(cluster, json)
    const report = yield* Progress.during(reportOf(cluster), Effect.succeed("waiting for responses"))
    yield* Output.print(json, StatusReport.print(report), report)
    const isStuck = report.alarms.some(({ kind }) => kind === "stuck")
    if (report.leader === null || isStuck || report.outage !== undefined) return yield* new Failure({ code: 1 })
  }))
).pipe(
  Command.withShortDescription("Show the leader and each member's replication progress"),
  Command.withDescription(
    "Queries every member. `applied` is its last applied index; `lag` is the number of entries it is missing. If there "
      + "is no leader, prints why. Exit codes: 0 a leader exists; 1 no leader, no node reachable, a member is stuck "
      + "at an entry, no majority applies entries, or members list different services first; 2 invalid usage."
  ),
  Command.withExamples([
    { command: "effect-raft status", description: "Connect using a node's environment variables" },
    { command: "effect-raft status --nodes 10.0.0.1:7101 --cluster kv", description: "Connect through one node" },
    { command: "effect-raft status --watch", description: "Watch until Ctrl-C" }
  ])
)
