/** The measurements of each event, as Markdown. */
import type { Response } from "./Balancer.ts"
import type { Warning } from "./Warnings.ts"

export interface Request extends Response {
  readonly kind: string
  readonly sentAt: Date
  readonly millis: number
}

export interface Row {
  readonly event: string
  /** The duration of the operation itself. */
  millis: number
  /** The requests that were sent between the start of this event and that of the next. */
  readonly requests: Array<Request>
  /** The keys that were first found missing after this event. */
  readonly lost: Array<string>
  readonly doubled: Array<string>
  /** The keys of the jobs and cron occurrences that were running at a graceful shutdown of this version. */
  readonly atShutdown: Array<string>
  /** The keys of the jobs and cron occurrences that were first found to have run again after this event. */
  readonly repeated: Array<string>
  /** The warnings and errors that the members logged. The first row includes those since their start. */
  readonly warnings: Array<Warning>
  /** The highest anonymous memory of one member's process tree. */
  peakBytes: number
  /** Why the operation failed. */
  error?: string
}

const slowMillis = 1000

const failedIn = ({ requests }: Row) => requests.filter(({ isOk }) => !isOk)

const longest = (requests: ReadonlyArray<Request>) =>
  `${Math.round(requests.reduce((most, { millis }) => Math.max(most, millis), 0))} ms`

const summaryOf = (requests: ReadonlyArray<Request>) => {
  const times = requests.map(({ sentAt }) => sentAt.toISOString().slice(11, 23)).sort()
  const distinct = (field: "kind" | "member") => [...new Set(requests.map((each) => each[field]))].sort().join("/")
  return `${requests.length} × ${distinct("kind")} on ${distinct("member")}, sent ${times[0]} to ${
    times.at(-1)
  } UTC, ` +
    `up to ${longest(requests)}`
}

/** Removes numbers, including hexadecimal ones such as UUIDs. */
const withoutNumbers = (text: string) => text.replace(/[\da-f-]{8,}|\d+/g, "")

/** Everything that fails a run. Causes that differ only in their numbers share a line. */
export const faultsOf = (row: Row): ReadonlyArray<string> =>
  [
    ...row.error === undefined ? [] : [row.error],
    ...[...Map.groupBy(failedIn(row), ({ body }) => withoutNumbers(body)).values()]
      .map((group) => `failed: ${summaryOf(group)}: ${group[0]?.body}`),
    ...row.lost.length === 0 ? [] : [`lost: ${row.lost.join(" ")}`],
    ...row.doubled.length === 0 ? [] : [`doubled: ${row.doubled.join(" ")}`],
    ...row.repeated.length === 0 ? [] : [`repeated: ${row.repeated.join(" ")}`]
  ].map((line) => `${row.event}: ${line}`)

/** One line for each series of slow requests that were sent less than a second apart. */
export const stallsOf = ({ event, requests }: Row): ReadonlyArray<string> => {
  const slow = requests.filter(({ millis }) => millis > slowMillis).sort((one, other) => +one.sentAt - +other.sentAt)
  const starts = slow.flatMap(({ sentAt }, at) => at === 0 || +sentAt - +slow[at - 1]!.sentAt > slowMillis ? [at] : [])
  return starts.map((start, at) => `${event}: slow: ${summaryOf(slow.slice(start, starts[at + 1]))}`)
}

/** One line for each kind of warning. A warning fails no run, because some are correct, as after a kill. */
export const warningsOf = ({ event, warnings }: Row): ReadonlyArray<string> =>
  [...Map.groupBy(warnings, ({ message }) => withoutNumbers(message)).values()].map((group) => {
    const members = [...new Set(group.map(({ member }) => member))].sort().join("/")
    return `${event}: warning: ${group.length} × on ${members}: ${group[0]?.message}`
  })

export const tableOf = (rows: ReadonlyArray<Row>): string =>
  [
    [
      "event",
      "duration",
      "requests",
      "failed",
      "longest request",
      "lost",
      "doubled",
      "jobs at shutdown",
      "repeated jobs",
      "warnings",
      "peak memory"
    ],
    ["---", ...Array.from({ length: 10 }, () => "---:")],
    ...rows.map((row) => [
      row.event,
      `${(row.millis / 1000).toFixed(1)} s`,
      row.requests.length,
      failedIn(row).length,
      longest(row.requests),
      row.lost.length,
      row.doubled.length,
      row.atShutdown.length,
      row.repeated.length,
      row.warnings.length,
      row.peakBytes === 0 ? "not measured" : `${Math.round(row.peakBytes / 1e6)} MB`
    ])
  ].map((cells) => `| ${cells.join(" | ")} |`).join("\n")
