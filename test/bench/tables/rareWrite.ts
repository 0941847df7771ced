/** SQL writes that are more than a second apart, and so meet all work that runs once per second. */
import type * as Bursts from "../Bursts.ts"
import type { Options, Table } from "../Table.ts"
import { replicatedPostgres, replicatedSqlite } from "./sql.ts"

const works = ["inserts", "orders", "update-then-query"]

/** In milliseconds. */
const pause = 1100

const warmUpSeconds = ({ isQuick }: Options): number => isQuick ? 1 : 4

const plan = (options: Options): Bursts.Plan => ({
  warmUps: works.map((work) => ({ work, callers: 1, seconds: warmUpSeconds(options) })),
  // Each burst is a single call.
  stages: works.map((work) => ({ work, callers: 1, rate: 1 })),
  length: 1000,
  bursts: options.isQuick ? 5 : 15,
  pause,
  figures: (totals) => totals.map(({ p50, work }) => ({ what: work.replaceAll("-", " "), unit: "p50 µs", value: p50 }))
})

export const rareWrite: Table = {
  name: "rare-write",
  title: "Rare SQL writes",
  conditions: (options) =>
    "The processes, inserts and orders of `pnpm bench sql`, with eight more tables of ten columns and 1,000 rows. The "
    + "last workload updates one of those rows and then reads it. All subjects are started together and called in turn, "
    + `with a pause of ${pause} ms before each call. Each result of a round is the median of ${plan(options).bursts} `
    + `calls. Warm-up: each workload without pauses for ${warmUpSeconds(options)} s.`,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [replicatedSqlite({ schema: "wide" }), replicatedPostgres({ schema: "wide" })]
}
