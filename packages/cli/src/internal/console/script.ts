/** Runs a script from an argument, a file or standard input. It stops at the first error. */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import type { Item, Session, Totals } from "@effect-raft/sql/SqlOperator"
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import { escaped } from "../terminal/escape.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import {
  describe,
  InvalidCommand,
  isInDoubt,
  isQuit,
  parseDot,
  type RunError,
  type Runner,
  useImport
} from "./runner.ts"

/** A single statement or dot command, or all statements between `BEGIN` and `COMMIT` as one batch. */
export type Step = { readonly place: string } & ({ readonly item: Item } | { readonly batch: ReadonlyArray<Item> })

const dropsTable = ({ text }: Item): boolean => /^drop\s+table\b/i.test(text)

const renamesTable = ({ text }: Item): boolean => /^alter\s+table\b.*\brename\s+to\b/is.test(text)

/** Makes one transaction of consecutive drops and the renames after them, because rows lack parents in between. */
const withAtomicDrops = (steps: ReadonlyArray<Step>): ReadonlyArray<Step> => {
  const joined: Array<Step> = []
  let batch: Array<Item> = []
  let isInTransaction = false
  for (const step of steps) {
    const item = "item" in step ? step.item : undefined
    if (item && item.kind !== "statement" && item.kind !== "dot") isInTransaction = item.kind === "begin"
    if (item && !isInTransaction && (dropsTable(item) || batch.length > 0 && renamesTable(item))) batch.push(item)
    else batch = []
    if (batch.length < 2) joined.push(step)
    else joined[joined.length - 1] = { place: `lines ${batch[0]?.line} to ${batch.at(-1)?.line}`, batch }
  }
  return joined
}

const neverClosed = ({ line, token }: NonNullable<ReturnType<typeof SqlOperator.findUnclosed>>): Failure => {
  const quote = `the quote ${token} is never closed`
  const messages: Readonly<Record<string, string>> = {
    "/*": "the comment /* is never closed",
    "CREATE TRIGGER": "CREATE TRIGGER has no END after the semicolon of its last statement",
    "'": `${quote}. Inside a string, write it twice, as in 'O''Brien'`
  }
  return nothingChanged(`line ${line}: ${messages[token] ?? quote}`)
}

const neverCommitted = (begin: Item, last: Item | undefined): Failure =>
  nothingChanged(
    last?.kind === "statement" && /\s(?:commit|rollback)(?:\s+transaction)?$/i.test(last.text)
      ? `line ${last.line}: the statement has no semicolon, so the transaction from line ${begin.line} does not end`
      : `line ${begin.line}: BEGIN has no COMMIT`
  )

/**
 * Groups a script's items into steps. Fails before anything has run if a quote is open, or if a transaction or a dot
 * command is invalid.
 */
export const plan = Effect.fnUntraced(
  function*(script: string, parser: Pick<typeof SqlOperator, "adaptDump" | "findUnclosed" | "split">) {
    const items = yield* Effect.try({
      try: () => parser.adaptDump(parser.split(script)),
      catch: (error) => nothingChanged(`${escaped(Realms.messageOf(error))}. ${useImport}`)
    })
    const unclosed = items.some(isQuit) ? undefined : parser.findUnclosed(script)
    // SQLite lets the end of the input close a comment.
    if (unclosed !== undefined && unclosed.token !== "/*") return yield* neverClosed(unclosed)
    if (items.length === 0) return yield* nothingChanged("the input has no statement")
    const steps: Array<Step> = []
    const stepOf = (item: Item): Step => ({ place: `line ${item.line}`, item })
    let open: { readonly begin: Item; readonly body: Array<Item> } | undefined
    for (const item of items) {
      if (isQuit(item)) break
      const { kind, line, text } = item
      const reject = (message: string) => nothingChanged(`line ${line}: ${message}`)
      const command = kind === "dot" ? parseDot(text) : undefined
      if (command instanceof InvalidCommand) return yield* reject(describe(command))
      if (open === undefined) {
        if (kind === "commit" || kind === "rollback") return yield* reject(`${kind.toUpperCase()} has no BEGIN`)
        if (kind === "begin") open = { begin: item, body: [] }
        else steps.push(stepOf(item))
        continue
      }
      const { begin, body } = open
      if (kind === "begin") return yield* reject(`the transaction from line ${begin.line} is still open`)
      if (kind === "statement" || kind === "dot") body.push(item)
      else {
        // A transaction normally runs as a batch, which takes one request and cannot conflict. If it contains a dot
        // command or ends in ROLLBACK, it runs item by item instead. A rolled-back transaction never enters the log.
        if (kind === "commit" && body.every((each) => each.kind === "statement")) {
          steps.push({ place: `lines ${begin.line} to ${line}`, batch: body })
        } else for (const each of [begin, ...body, item]) steps.push(stepOf(each))
        open = undefined
      }
    }
    if (open === undefined) return withAtomicDrops(steps)
    return yield* unclosed === undefined ? neverCommitted(open.begin, open.body.at(-1)) : neverClosed(unclosed)
  }
)

const summaryOf = ({ changes, commits }: Totals): string =>
  `${FormatUnits.of(commits, "transaction", "transactions")} committed, ${
    FormatUnits.of(changes, "row", "rows")
  } changed`

export const interrupted = "Cancelled while committing: the write may have happened, so check before you repeat it"

const failureOf = (error: RunError, step: Step, { failedStatement, mayHaveKeptRows, totals }: Session): Failure => {
  const failed = "batch" in step ? step.batch[failedStatement ?? -1] : undefined
  const message = `${failed === undefined ? step.place : `line ${failed.line}`}: ${describe(error)}`
  if (totals.commits > 0) {
    return new Failure({ code: 1, sentence: `Stopped at ${message}\nSo far: ${summaryOf(totals)}` })
  }
  const isRejected = !isInDoubt(error) && !mayHaveKeptRows && error._tag !== "OutputFailed"
  return isRejected ? nothingChanged(message) : new Failure({ code: 1, sentence: `Stopped at ${message}` })
}

export const run = (runner: Runner, steps: ReadonlyArray<Step>): Effect.Effect<void, Failure> => {
  const { session } = runner
  const runStep = (step: Step, at: number) =>
    Effect.catch(
      "item" in step ? runner.run(step.item) : runner.runAtomically(step.batch),
      // An output error in the last step is ignored, because a reader such as `head` may exit early.
      (error: RunError) =>
        error._tag === "OutputFailed" && at === steps.length - 1
          ? Effect.void
          : Effect.fail(failureOf(error, step, session))
    )
  const report = Effect.suspend(() =>
    session.totals.commits > 0 ? Output.complain(summaryOf(session.totals)) : Effect.void
  )
  return Effect.forEach(steps, runStep, { discard: true }).pipe(
    Effect.andThen(report),
    Effect.onInterrupt(() => session.isInDoubt ? Effect.andThen(report, Output.complain(interrupted)) : report)
  )
}
