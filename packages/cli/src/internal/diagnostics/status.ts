/** `effect-raft status`: every member of a running cluster, and why there is no leader if there is none. */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stdio from "effect/Stdio"
import * as Terminal from "effect/Terminal"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as StatusReport from "./statusReport.ts"

/** Asks each node why there is no leader. */
const whyLeaderless = (cluster: Connect.Cluster, survey: PollNodes.PollNodes) =>
  Effect.map(
    Effect.forEach(
      [...survey.answers.keys()],
      (id) => Effect.option(Effect.map(cluster.operator.node(id).explain(), ({ reasons }) => [id, reasons] as const)),
      { concurrency: "unbounded" }
    ),
    (all) => Object.fromEntries(all.flatMap((each) => Option.toArray(each)))
  )

/** The releases that nodes tell as the attribute `version`. No node is its own peer, so it takes two to know all. */
const versionsOf = (cluster: Connect.Cluster, { answers, leader }: PollNodes.PollNodes) => {
  const other = [...answers.keys()].find((id) => id !== leader?.id)
  const asked = [leader?.id, other].filter((id) => id !== undefined)
  return Effect.forEach(asked, (id) => Effect.orElseSucceed(cluster.operator.node(id).peers, () => []), {
    concurrency: "unbounded"
  }).pipe(
    Effect.map((all) => new Map(all.flat().map(({ attributes, id }) => [id, attributes["version"]])))
  )
}

export const reportOf = Effect.fnUntraced(function*(cluster: Connect.Cluster) {
  const survey = yield* PollNodes.make(cluster)
  if (survey.leader === undefined) return StatusReport.make(survey, undefined, yield* whyLeaderless(cluster, survey))
  const { explain, summary } = cluster.operator.node(survey.leader.id)
  const insight = Effect.all([explain(), summary, versionsOf(cluster, survey)], { concurrency: "unbounded" }).pipe(
    Effect.map(([explanation, { membership }, versions]) => ({ explanation, membership, versions })),
    Effect.option
  )
  return StatusReport.make(survey, Option.getOrUndefined(yield* insight), {})
})

/** Moves up by so many lines, and clears what is below. */
const goUp = (lines: number): string => lines === 0 ? "" : `\u001b[${lines}F\u001b[J`

/** Cuts long lines, because the terminal would make two of them. */
const fit = (text: string, columns: number): string =>
  columns === 0 ? text : text.split("\n").map((line) => line.slice(0, columns - 1)).join("\n")

/** Prints the report again when it has changed: in its place on a terminal, and otherwise below. */
const watch = Effect.fnUntraced(function*(cluster: Connect.Cluster, json: boolean) {
  const isTerminal = yield* (yield* Stdio.Stdio).stdoutIsTerminal
  const { columns } = yield* Terminal.Terminal
  let last = ""
  const show = Effect.flatMap(Effect.all([reportOf(cluster), columns]), ([report, width]) => {
    const whole = json ? JSON.stringify(report) : Output.withoutControls(StatusReport.print(report))
    const text = isTerminal && !json ? fit(whole, width) : whole
    if (text === last) return Effect.void
    const place = isTerminal && !json && last !== "" ? goUp(last.split("\n").length) : ""
    const gap = place === "" && !json && last !== "" ? "\n" : ""
    last = text
    return Console.log(`${place}${gap}${text}`)
  })
  yield* Effect.raceFirst(Effect.repeat(show, Schedule.spaced("1 second")), Output.readerIsGone)
})

export const command = Command.make(
  "status",
  {
    watch: Flag.Boolean("watch").pipe(
      Flag.withDescription("Show every change, until Ctrl-C. With --json each one is a line"),
      Flag.withDefault(false)
    ),
    json: Output.flag,
    ...Connect.flags
  },
  ({ json, watch: watches, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        if (watches) return yield* watch(cluster, json)
        const report = yield* Progress.during(reportOf(cluster), Effect.succeed("waiting for answers"))
        yield* Output.print(json, StatusReport.print(report), report)
        if (report.leader === null) return yield* new Failure({ code: 1 })
      })
    )
).pipe(
  Command.withShortDescription("Show who leads, and how far each member is"),
  Command.withDescription(
    "Asks every member. `applied` is the last entry in its state, and `lag` how many entries it lacks. Without a leader it "
      + "says why. Exit code 0: there is a leader. 1: there is none, or no node answers. 2: the request makes no sense."
  ),
  Command.withExamples([
    { command: "effect-raft status", description: "On a machine that has the environment of a node" },
    { command: "effect-raft status --nodes 10.0.0.1:7101 --cluster kv", description: "From anywhere, by one node" },
    { command: "effect-raft status --watch", description: "Until Ctrl-C" }
  ])
)
