/** One caller, with the round trip of nearby availability zones between the servers of every subject. */
import * as Bursts from "../Bursts.ts"
import * as Relay from "../Relay.ts"
import type { Options, Subject, Table } from "../Table.ts"
import { raftLibraries } from "./durable.ts"
import { replicatedPostgres, replicatedSqlite } from "./sql.ts"

/** In microseconds. */
const roundTrip = 1000

const tableOf = (loopback: string, works: ReadonlyArray<string>, subjects: ReadonlyArray<Subject>) => {
  const plan = ({ isQuick }: Options): Bursts.Plan => ({
    warmUps: works.flatMap((work) => [
      { work, callers: 16, seconds: isQuick ? 1 : 4 },
      { work, callers: 1, seconds: isQuick ? 2 : 20 }
    ]),
    stages: works.map((work) => ({ work, callers: 1 })),
    bursts: isQuick ? 2 : 8,
    length: 500,
    figures: (totals) =>
      totals.flatMap(({ cpuTime, p50, perSecond, work }) => {
        const what = `${work}, 1 caller`
        return [
          { what, unit: "per second", value: perSecond },
          { what, unit: "CPU µs", value: cpuTime },
          { what, unit: "p50 µs", value: p50 }
        ]
      })
  })
  return {
    conditions: (options: Options) =>
      `As \`pnpm bench ${loopback}\`, but a relay delays the traffic between each subject's servers by ${
        roundTrip / 2
      } µs `
      + "in each direction. The caller reaches the leader without a delay. The relay shares the cores, and its CPU time "
      + `is not counted. ${Bursts.describe(plan(options))}`,
    rounds: { full: 3, quick: 1 },
    plan,
    contestants: subjects.map((each) => ({ ...each, prepare: async () => await Relay.build() ?? each.prepare?.() }))
  }
}

export const durableRoundTrip: Table = {
  name: "durable-1ms",
  title: "Durable writes with a 1 ms round trip",
  flags: { bytes: "16" },
  ...tableOf("durable", ["write"], raftLibraries(roundTrip))
}

/** dqlite is absent, because its harness cannot listen on another address than the one that it announces. */
export const sqlRoundTrip: Table = {
  name: "sql-1ms",
  title: "Replicated SQLite with a 1 ms round trip",
  ...tableOf("sql", ["inserts", "orders"], [replicatedSqlite({ roundTrip }), replicatedPostgres({ roundTrip })])
}
