/** Turns what a replay with the seal on has found into the failures that `finalize` would bring. */
import * as Advice from "../../../shared/DeployAdvice.ts"
import type { Fact } from "../forecast/fact.ts"
import type { Counted } from "../tally.ts"
import { printable } from "../values/printer.ts"
import type { Problem } from "./problems.ts"

/** One cause for which calls would fail, or be refused, once the cluster is finalized. */
export interface Failure extends Problem {
  /** Absent if the cause is in the stored state, or if the handler is unknown. */
  readonly handler?: string
  /** The index of the first logged call that fails. */
  readonly entry?: number
}

export interface Forecast {
  readonly failures: ReadonlyArray<Failure>
  /** The handlers whose logged calls give other results in each replay. */
  readonly random: ReadonlyArray<string>
  readonly unchecked: ReadonlyArray<string>
}

type Cause = Extract<Fact, { readonly _tag: "Fails" }>["cause"]

const predicates: Readonly<Record<Cause, string>> = {
  ChangesInPlace: "changes its state in place",
  NotDeterministic: "is not deterministic",
  InvalidState: "stores a value that fails a check of the state's schema",
  InvalidRows: "changes a part of the state that fails a check already",
  DateDeadline: "sets a date as a deadline in cluster time"
}

const correctRows = "Correct or remove these rows with a command, or relax the check. A command fails if it changes " +
  "an invalid value without correcting it, and may fail if it changes a field with a decoding default that holds one"

const remedies: Readonly<Record<Cause, string>> = {
  ChangesInPlace: `Change a copy instead. ${Advice.declareAnyEdit}`,
  NotDeterministic: "Compute any random value in the caller, and pass it in the command's payload. Keep a counter in " +
    `the state. ${Advice.declareAnyEdit}`,
  InvalidState: `Reject such calls with \`Result.fail\`, or relax the check. ${Advice.declareAnyEdit}`,
  InvalidRows: correctRows,
  DateDeadline: Advice.useDates
}

const droppedWrite = "After `finalize`, such a write is lost without an error, because it runs in sloppy mode, as " +
  `Lodash's \`set\` and \`merge\` do. ${remedies.ChangesInPlace}`

const describe = (fact: Fact): Pick<Failure, "advice" | "handler" | "kind" | "summary"> | undefined => {
  switch (fact._tag) {
    case "Fails": {
      const { cause, handler } = fact
      const summary = `${handler} ${predicates[cause]}`
      return { kind: cause, handler: printable(handler), summary, advice: remedies[cause] }
    }
    case "WriteDropped":
      return { kind: "ChangesInPlace", summary: `a handler ${predicates.ChangesInPlace}`, advice: droppedWrite }
    case "StoredRows":
      return { kind: "InvalidRows", summary: `stored values of ${fact.path} fail a check`, advice: correctRows }
    case "StoredDate":
      return { kind: "DateDeadline", summary: "a stored deadline is a date in cluster time", advice: Advice.useDates }
    default:
      return undefined
  }
}

const sentenceOf = ({ count, fact }: Counted<Fact>): ReadonlyArray<string> => {
  const calls = `${count} ${count === 1 ? "call" : "calls"}`
  switch (fact._tag) {
    case "MaybeInvalid":
      return [`${calls} of ${fact.handler} stored an invalid value, possibly because of another earlier state.`]
    case "PartlyTried":
      return [`${calls} of ${fact.service} got fewer checks for \`finalize\`, to save time, so a count may be too low.`]
    case "PayloadSkipped":
      return [`${calls} did not run on ${fact.handler}, whose schema rejects the logged payload.`]
    default:
      return []
  }
}

/** A row that has been corrected since fails no further call. */
const isOutdated = (fact: Fact, all: ReadonlyArray<Counted<Fact>>): boolean =>
  fact._tag === "Fails" && fact.cause === "InvalidRows" &&
  !all.some((each) => each.fact._tag === "StoredRows" && each.fact.service === fact.service)

const randomIn = ({ fact }: Counted<Fact>): ReadonlyArray<string> =>
  fact._tag === "RandomBefore" || (fact._tag === "Fails" && fact.cause === "NotDeterministic")
    ? [printable(fact.handler)]
    : []

/** The calls of a handler that stores invalid values count together, even if some replace an invalid value. */
const folded = (all: ReadonlyArray<Counted<Fact>>): ReadonlyArray<Counted<Fact>> => {
  const find = (handler: string, cause: Cause) =>
    all.find(({ fact }) => fact._tag === "Fails" && fact.handler === handler && fact.cause === cause)
  return all.flatMap((each) => {
    if (each.fact._tag !== "Fails") return each
    const { cause, handler } = each.fact
    if (cause === "InvalidRows" && find(handler, "InvalidState") !== undefined) return []
    return cause === "InvalidState" ? { ...each, count: each.count + (find(handler, "InvalidRows")?.count ?? 0) } : each
  })
}

export const forecastIn = (all: ReadonlyArray<Counted<Fact>>): Forecast => ({
  failures: folded(all).flatMap(({ at, count, example, fact }) => {
    const described = describe(fact)
    if (described === undefined || isOutdated(fact, all)) return []
    return {
      ...described,
      service: printable(fact.service),
      summary: printable(described.summary),
      count,
      ...at !== undefined && { entry: at },
      example: printable(example)
    }
  }),
  random: all.flatMap(randomIn),
  unchecked: all.flatMap(sentenceOf).map(printable)
})
