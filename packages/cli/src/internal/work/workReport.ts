/** The text that `effect-raft work` prints. */
import * as Duration from "effect/Duration"
import { escaped, oneLine, shortened } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"
import type { BlockedWork, Listing, Work } from "./source.ts"

/** How many items of a list are printed, and how many characters of each cause. The JSON output has more. */
const limits = { items: 10, why: 300 }

const durationOf = (millis: number): string => Duration.format(Duration.seconds(Math.floor(millis / 1000)))

/** A column is printed if any row has a value for it. */
const columns: Readonly<Record<string, (work: Work) => string | number | undefined>> = {
  kind: ({ kind }) => kind,
  name: ({ name }) => name,
  waiting: ({ waiting }) => waiting,
  running: ({ running }) => running,
  failed: ({ failed }) => failed,
  done: ({ done }) => done,
  "oldest waiting": ({ oldestWaitingMillis: millis = 0 }) => millis < 1000 ? undefined : durationOf(millis),
  "last success": ({ lastSuccess }) =>
    typeof lastSuccess === "number" ? FormatUnits.time(lastSuccess) : lastSuccess === null ? "never" : undefined,
  table: ({ table }) => table
}

const printWork = ({ work }: Listing): ReadonlyArray<string> => {
  if (work.length === 0) return ["  no work stored"]
  const shown = Object.entries(columns).filter(([, read]) => work.some((each) => read(each) !== undefined))
  return Table.print([
    shown.map(([title]) => title),
    ...work.map((each) => shown.map(([, read]) => escaped(String(read(each) ?? "-"))))
  ])
}

/** A cause on one line, without its stack traces and the braces around a nested cause. */
const summaryOf = (why: string): string =>
  // An indent must not match line breaks, or a run of blank lines would take quadratic time.
  shortened(oneLine(why.replaceAll(/\n[ \t]+at .*(\n[ \t]*\}$)*/gm, "")).trim(), limits.why)

const nextAttemptOf = ({ dueInMillis: millis }: BlockedWork): string =>
  millis === null ? "running" : millis < 1000 ? "due" : `in ${durationOf(millis)}`

/** A queue does not store when a run has started, so a healthy item of a backlog looks like one that hangs. */
const withoutError = "none; the time includes any wait for a slot"

const printBlocked = ({ blocked = [] }: Listing): ReadonlyArray<string> => {
  if (blocked.length === 0) return []
  const rows = blocked.slice(0, limits.items).map((each) =>
    [
      each.name,
      each.id,
      durationOf(each.blockedMillis),
      String(each.attempts),
      nextAttemptOf(each),
      summaryOf(each.why ?? withoutError)
    ].map(escaped)
  )
  return [
    "",
    "Oldest blocked items:",
    ...Table.print([["name", "id", "for", "failures", "next attempt", "last error"], ...rows])
  ]
}

const printFailures = ({ failures, work }: Listing): ReadonlyArray<string> => {
  const shown = failures.slice(0, limits.items)
  if (shown.length === 0) return []
  const total = Math.max(failures.length, work.reduce((sum, { failed }) => sum + failed, 0))
  return [
    "",
    total > shown.length ? `Latest ${shown.length} of ${total} failures:` : "Failures:",
    ...Table.print(shown.map(({ at, id, name, why }) => [FormatUnits.time(at), name, id, summaryOf(why)].map(escaped)))
  ]
}

export const print = (listing: Listing): string =>
  [...printWork(listing), ...printBlocked(listing), ...printFailures(listing)].join("\n")
