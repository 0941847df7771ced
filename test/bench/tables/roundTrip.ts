/** Callers on the leader and on a follower, with the round trip of nearby availability zones between the servers. */
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Relay from "../Relay.ts"
import { ours } from "../Statistics.ts"
import type { Options, Subject, Table } from "../Table.ts"
import { floor, raftLibraries } from "./durable.ts"
import { replicatedPostgres, replicatedSqlite } from "./sql.ts"

/** In microseconds. */
const roundTrip = 1000

/** The other subjects take writes only on their leader. */
const onLeaderOnly = (subject: Subject, stages: ReadonlyArray<Bursts.Stage>): Subject => {
  if (subject.name === ours || !("enter" in subject)) return subject
  const lacks = stages.map(({ work }) => Cluster.onFollower(work))
  return { ...subject, enter: (options, body) => subject.enter(options, (running) => body({ ...running, lacks })) }
}

const labelOf = ({ callers, work }: Bursts.Stage): string => {
  const name = Cluster.withoutLocation(work)
  return `${name}, ${Bursts.counted(callers, "caller")} on ${name === work ? "the leader" : "a follower"}`
}

interface Work {
  readonly warmUps: (isQuick: boolean) => Bursts.Plan["warmUps"]
  readonly stages: ReadonlyArray<Bursts.Stage>
  readonly remark?: string
}

const tableOf = (loopback: string, { remark = "", stages, warmUps }: Work, subjects: ReadonlyArray<Subject>) => {
  const plan = ({ isQuick }: Options): Bursts.Plan => ({
    warmUps: warmUps(isQuick),
    stages,
    bursts: isQuick ? 2 : Bursts.perResult,
    length: 400,
    figures: (totals) =>
      totals.flatMap((total) => {
        const what = labelOf(total)
        return [
          { what, unit: "per second", value: total.perSecond },
          { what, unit: "CPU µs", value: total.cpuTime },
          { what, unit: "p50 µs", value: total.p50 }
        ]
      })
  })
  return {
    conditions: (options: Options) =>
      `As \`pnpm bench ${loopback}\`, but a relay delays the traffic between each subject's servers by ${
        roundTrip / 2
      } µs `
      + "in each direction. A caller reaches its server without a delay. Only effect-raft takes writes on a follower. "
      + "The subjects start once, and serve all rounds. The relay shares the cores, and its CPU time "
      + `is not counted. ${Bursts.describe(plan(options))}${remark}`,
    rounds: { full: 3, quick: 1 },
    // The warm-up takes longer than all rounds.
    dataSets: ["all rounds"],
    plan,
    contestants: subjects.map((each) => ({
      ...onLeaderOnly(each, stages),
      prepare: async () => await Relay.build() ?? each.prepare?.()
    }))
  }
}

const writes = ["write", Cluster.onFollower("write")]

/** V8 optimizes by the number of calls. The CPU time of a lone write falls for about 20,000 of them. */
const durableWork: Work = {
  warmUps: (isQuick) => [
    ...writes.map((work) => ({ work, callers: 16, calls: isQuick ? 1000 : 25_000 })),
    { work: "write", callers: 1, calls: isQuick ? 500 : 25_000 },
    { work: Cluster.onFollower("write"), callers: 1, calls: isQuick ? 500 : 5000 }
  ],
  stages: writes.flatMap((work) => [1, 16].map((callers) => ({ work, callers }))),
  remark: " The subjects in C and Go have no JIT compiler, and warm up for a tenth of the calls."
}

const sqlWorks = ["inserts", Cluster.onFollower("inserts"), "orders"]

const sqlWork: Work = {
  warmUps: (isQuick) =>
    sqlWorks.flatMap((work) => [
      { work, callers: 16, seconds: isQuick ? 1 : 4 },
      { work, callers: 1, ...isQuick ? { seconds: 2 } : { calls: 5000 } }
    ]),
  stages: sqlWorks.map((work) => ({ work, callers: 1 }))
}

export const durableRoundTrip: Table = {
  name: "durable-1ms",
  title: "Durable writes with a 1 ms round trip",
  flags: { bytes: "16" },
  ...tableOf("durable", durableWork, [...raftLibraries(roundTrip), floor(roundTrip)])
}

/** dqlite is absent, because its harness cannot listen on another address than the one that it announces. */
export const sqlRoundTrip: Table = {
  name: "sql-1ms",
  title: "Replicated SQLite with a 1 ms round trip",
  ...tableOf("sql", sqlWork, [replicatedSqlite({ roundTrip }), replicatedPostgres({ roundTrip })])
}
