/** The SQL statistics of each member, as `effect-raft status` and the dashboard show them. */
import type { RaftStatus } from "effect-raft/Raft"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"
import { sqlPart } from "./recoveryReach.ts"

const Latency = Schema.Struct({
  count: Schema.Natural,
  p50Millis: Schema.NullOr(Schema.Finite),
  p99Millis: Schema.NullOr(Schema.Finite)
})

/** The details that a node's SQL state machine reports. Counts and latencies cover the last 5 minutes. */
const Statistics = Schema.Struct({
  fileBytes: Schema.optionalKey(Schema.Natural),
  walBytes: Schema.optionalKey(Schema.Natural),
  waitingQueries: Schema.Natural,
  latency: Schema.Struct({ read: Latency, write: Latency, transaction: Latency, stream: Latency }),
  conflicts: Schema.Natural,
  retries: Schema.Natural,
  slowStatements: Schema.Natural,
  slowLog: Schema.Array(
    Schema.Struct({
      at: Schema.Finite,
      millis: Schema.Finite,
      kind: Schema.String,
      source: Schema.String,
      outcome: Schema.String,
      sql: Schema.String
    })
  )
})

export type Statistics = typeof Statistics.Type

interface Member {
  readonly id: string
  readonly sql?: Statistics
}

export const of = (status: Pick<RaftStatus, "parts"> | undefined): Pick<Member, "sql"> => {
  const details = status?.parts?.find(({ id }) => id === sqlPart)?.details
  return Option.match(Schema.decodeUnknownOption(Statistics)(details), {
    onNone: () => ({}),
    onSome: (sql) => ({ sql })
  })
}

const duration = (millis: number | null): string => {
  if (millis === null) return "-"
  return millis >= 1000 ? `${(millis / 1000).toFixed(1)} s` : `${Number(millis.toPrecision(2))} ms`
}

const size = (bytes: number | undefined): string => bytes === undefined ? "-" : FormatUnits.bytes(bytes)

const columns: Readonly<Record<string, (sql: Statistics) => string | number>> = {
  file: ({ fileBytes }) => size(fileBytes),
  WAL: ({ walBytes }) => size(walBytes),
  reads: ({ latency }) => latency.read.count,
  "read p99": ({ latency }) => duration(latency.read.p99Millis),
  writes: ({ latency }) => latency.write.count,
  "write p99": ({ latency }) => duration(latency.write.p99Millis),
  conflicts: ({ conflicts }) => conflicts,
  retries: ({ retries }) => retries,
  slow: ({ slowStatements }) => slowStatements,
  waiting: ({ waitingQueries }) => waitingQueries
}

/** The maximum number of slow statements shown. The JSON output has the slow statements of every member. */
const maxSlow = 5

export interface Section {
  readonly title: string
  readonly names: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
}

/** The tables of statistics to display, without the empty ones. */
export const sectionsOf = (members: ReadonlyArray<Member>): ReadonlyArray<Section> => {
  const slow = members.flatMap(({ id, sql }) => sql?.slowLog.map((each) => ({ ...each, id })) ?? [])
  return [{
    title: "SQL in the last 5 minutes",
    names: ["id", ...Object.keys(columns)],
    rows: members.flatMap(({ id, sql }) => sql ? [[id, ...Object.values(columns).map((read) => `${read(sql)}`)]] : [])
  }, {
    title: "Latest slow statements",
    names: ["time", "id", "latency", "outcome", "statement"],
    rows: slow.sort((left, right) => right.at - left.at).slice(0, maxSlow)
      .map(({ at, id, millis, outcome, sql }) => [FormatUnits.time(at), id, duration(millis), outcome, sql])
  }].filter(({ rows }) => rows.length > 0)
}

export const print = (members: ReadonlyArray<Member>): ReadonlyArray<string> =>
  sectionsOf(members).flatMap(({ names, rows, title }) => ["", `${title}:`, ...Table.print([names, ...rows])])
