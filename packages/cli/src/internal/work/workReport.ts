/** The text that `effect-raft work` prints. */
import * as Duration from "effect/Duration"
import { escaped, oneLine } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"
import type { Listing, Work } from "./source.ts"

/** How many failures are printed, and how many characters of each cause. The JSON output has more. */
const limits = { failures: 10, why: 300 }

/** A column is printed if any row has a value for it. */
const columns: Readonly<Record<string, (work: Work) => string | number | undefined>> = {
  kind: ({ kind }) => kind,
  name: ({ name }) => name,
  waiting: ({ waiting }) => waiting,
  running: ({ running }) => running,
  failed: ({ failed }) => failed,
  done: ({ done }) => done,
  "oldest waiting": ({ oldestWaitingMillis: millis = 0 }) =>
    millis < 1000 ? undefined : Duration.format(Duration.seconds(Math.floor(millis / 1000))),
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
const summaryOf = (why: string): string => {
  const text = oneLine(why.replaceAll(/\n\s+at .*(\n\s*\}$)*/gm, "")).trim()
  return text.length > limits.why ? `${text.slice(0, limits.why)}…` : text
}

const printFailures = ({ failures, work }: Listing): ReadonlyArray<string> => {
  const shown = failures.slice(0, limits.failures)
  if (shown.length === 0) return []
  const total = Math.max(failures.length, work.reduce((sum, { failed }) => sum + failed, 0))
  return [
    "",
    total > shown.length ? `Latest ${shown.length} of ${total} failures:` : "Failures:",
    ...Table.print(shown.map(({ at, id, name, why }) => [FormatUnits.time(at), name, id, summaryOf(why)].map(escaped)))
  ]
}

export const print = (listing: Listing): string => [...printWork(listing), ...printFailures(listing)].join("\n")
