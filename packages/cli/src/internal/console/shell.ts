/**
 * The interactive shell. It keeps no history file, because statements may contain secrets.
 *
 * After an error or Ctrl-C, the shell blocks writes until the user enters `.continue`. The next lines may be the rest
 * of a pasted script, and some terminals do not distinguish pasted from typed input. `COMMIT` and `ROLLBACK` do not
 * unblock writes, because a script can contain them.
 */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import { createInterface } from "node:readline"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import { describe, isQuit, parseDot, type Runner } from "./runner.ts"
import { interrupted } from "./script.ts"
import type { Streams } from "./streams.ts"

type Parser = Pick<typeof SqlOperator, "adaptDump" | "isComplete" | "isHarmless" | "split">

interface Options {
  /** The cluster's name, for the prompt. */
  readonly name: string
  readonly mayWrite: boolean
}

const blocked = "Writes are blocked until you enter .continue"

const keysOff = "Foreign keys are still off. When you have finished the script, run PRAGMA foreign_keys = ON"

const rowsOf = (count: number): string => FormatUnits.of(count, "row", "rows")

/** Runs an item and reports what it has changed. */
const runItem = Effect.fnUntraced(function*(runner: Runner, item: SqlOperator.Item) {
  const { session } = runner
  const { totals, uncommitted = 0 } = session
  yield* runner.run(item)
  const pending = (session.uncommitted ?? 0) - uncommitted
  if (session.totals.commits > totals.commits) {
    yield* Output.complain(`Committed, ${rowsOf(session.totals.changes - totals.changes)} changed`)
  } else if (pending > 0) yield* Output.complain(`${rowsOf(pending)} changed, not committed yet`)
})

/** The lines that the user has typed, whether writes are allowed, and the statement that Ctrl-C cancels. */
class Input {
  readonly #lines: Queue.Queue<string | undefined>
  readonly #readline: ReturnType<typeof createInterface>
  readonly #options: Options
  #isClosed = false
  /** The lines of an incomplete statement. */
  buffer = ""
  running: Fiber.Fiber<unknown, unknown> | undefined
  isInTransaction = false
  /** The first failure since the last `.continue`. Writes are blocked while it is set. */
  blockedBy: string | undefined

  constructor(lines: Queue.Queue<string | undefined>, { input, prompts }: Streams, options: Options) {
    this.#lines = lines
    this.#options = options
    this.#readline = createInterface({ input, output: prompts, terminal: prompts.isTTY === true, historySize: 1000 })
    // Readline also ends a line at U+2028 and U+2029. Keep these characters, because they may be part of a literal.
    let ending = "\n"
    const onKey = (key: string | undefined) => void (ending = key === "\u2028" || key === "\u2029" ? key : "\n")
    input.prependListener("keypress", onKey)
    this.#readline.on("line", (line) => Queue.offerUnsafe(lines, line + ending))
    this.#readline.on("close", () => {
      input.off("keypress", onKey)
      this.#isClosed = true
      Queue.offerUnsafe(lines, undefined)
    })
    this.#readline.on("SIGINT", () => {
      this.#clearLine()
      prompts.write("^C\n")
      if (Queue.sizeUnsafe(lines) > 0) prompts.write("The waiting lines were not run\n")
      while (Queue.sizeUnsafe(lines) > 0) Queue.takeUnsafe(lines)
      this.buffer = ""
      this.block("Ctrl-C")
      if (this.running !== undefined) return this.running.interruptUnsafe()
      if (this.blockedBy !== undefined) prompts.write(`${blocked}\n`)
      this.#showPrompt()
    })
  }

  block(failure: string): void {
    if (this.#options.mayWrite) this.blockedBy ??= failure
  }

  #showPrompt(): void {
    const prompt = `${this.#options.name}${this.isInTransaction ? "*" : ""}${this.blockedBy === undefined ? "" : "!"}> `
    this.#readline.setPrompt(this.buffer === "" ? prompt : "...> ".padStart(prompt.length))
    if (!this.#isClosed) this.#readline.prompt(true)
  }

  /** Returns the next line with its ending, or undefined after Ctrl-D. */
  readonly next = Effect.suspend(() => {
    if (Queue.sizeUnsafe(this.#lines) === 0) this.#showPrompt()
    return Queue.take(this.#lines)
  })

  /** Moves to the end of the unfinished line and deletes it. */
  #clearLine(): void {
    if (this.#isClosed || this.#readline.line === "") return
    for (const name of ["e", "u"]) this.#readline.write(null, { ctrl: true, name })
  }

  close(): void {
    this.#readline.close()
  }
}

/** Runs an item. While writes are blocked, skips a write, and turns `COMMIT` into `ROLLBACK`. */
const runUnlessBlocked = Effect.fnUntraced(
  function*(runner: Runner, input: Input, parser: Parser, item: SqlOperator.Item) {
    if (item.kind === "dot" && parseDot(item.text).name === "continue") {
      input.blockedBy = undefined
      // A script's final `PRAGMA foreign_keys = ON` was skipped along with its writes. With foreign keys on, a
      // `DROP TABLE` would cascade when the user resumes the script.
      if (runner.session.ignoresForeignKeys) yield* Output.complain(keysOff)
    }
    if (input.blockedBy === undefined) return yield* runItem(runner, item)
    // The cause is repeated, because a long paste scrolls the first error off the screen.
    const reason = `${blocked} (earlier failure: ${input.blockedBy})`
    if (item.kind === "commit") {
      yield* runner.session.rollBack
      yield* Output.complain(`Rolled back instead of committed. ${reason}`)
    } else if (item.kind === "statement" && !parser.isHarmless(item.text)) yield* Output.complain(`Not run. ${reason}`)
    else yield* runItem(runner, item)
  }
)

/** Runs items in order, and reports each failure. After Ctrl-C, skips the remaining items and returns false. */
const runItems = Effect.fnUntraced(
  function*(runner: Runner, input: Input, parser: Parser, items: ReadonlyArray<SqlOperator.Item>) {
    const isInTransaction = () => runner.session.uncommitted !== undefined
    let wasInTransaction = false
    const report = Effect.fnUntraced(function*(failure: string) {
      yield* Output.complain(failure)
      // Say whether the transaction is still open, because in this shell, unlike in SQLite, a failed COMMIT ends it.
      if (runner.session.isAborted) yield* Output.complain("The transaction is aborted. Run ROLLBACK to end it")
      else if (isInTransaction()) {
        yield* Output.complain("The transaction is still open. To start again, run ROLLBACK first")
      } else if (wasInTransaction) yield* Output.complain("The transaction has ended")
      if (input.blockedBy !== undefined) yield* Output.complain(blocked)
    })
    const fiber = yield* Effect.forkChild(Effect.forEach(items, (item) => {
      wasInTransaction = isInTransaction()
      return Effect.catch(runUnlessBlocked(runner, input, parser, item), (error) => {
        input.block(describe(error))
        return report(`Error: ${describe(error)}`)
      })
    }, { discard: true }))
    input.running = fiber
    const exit = yield* Fiber.await(fiber)
    input.running = undefined
    if (Exit.isSuccess(exit)) return true
    if (Exit.hasDies(exit)) return yield* Effect.failCause(exit.cause)
    yield* report(runner.session.isInDoubt ? interrupted : "Cancelled")
    return false
  }
)

export const run = Effect.fnUntraced(function*(runner: Runner, streams: Streams, parser: Parser, options: Options) {
  const lines = yield* Queue.unbounded<string | undefined>()
  const input = yield* Effect.acquireRelease(
    Effect.sync(() => new Input(lines, streams, options)),
    (input) => Effect.sync(() => input.close())
  )
  while (true) {
    input.isInTransaction = runner.session.uncommitted !== undefined
    const line = yield* input.next
    if (line === undefined) break
    input.buffer += line
    if (!line.endsWith("\n") || !parser.isComplete(input.buffer)) continue
    const items = parser.split(input.buffer).flatMap((item) => parser.adaptDump([item]))
    input.buffer = ""
    const quit = items.findIndex(isQuit)
    if ((yield* runItems(runner, input, parser, quit < 0 ? items : items.slice(0, quit))) && quit >= 0) break
  }
  if (input.buffer !== "") yield* Output.complain("The last statement was not run, because it has no semicolon")
  if (runner.session.uncommitted !== undefined) yield* Output.complain("The open transaction was rolled back")
}, Effect.scoped)
