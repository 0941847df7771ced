/** The interactive shell. It keeps no history file, because statements may contain secrets. */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import { createInterface } from "node:readline"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import { describe, isQuit, type Runner } from "./runner.ts"
import { interrupted } from "./script.ts"
import type { Streams } from "./streams.ts"

type Parser = Pick<typeof SqlOperator, "isComplete" | "split">

/** Over a slow connection, a paste arrives in pieces. A pause of this length counts as its end. */
const pasteGap = "1 second"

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

/** The lines that the user has typed, and the statement that Ctrl-C cancels. */
class Input {
  readonly #lines: Queue.Queue<string | undefined>
  readonly #readline: ReturnType<typeof createInterface>
  #isClosed = false
  /** The lines of an incomplete statement. */
  buffer = ""
  running: Fiber.Fiber<unknown, unknown> | undefined
  prompt = ""

  constructor(lines: Queue.Queue<string | undefined>, { input, prompts }: Streams) {
    this.#lines = lines
    this.#readline = createInterface({ input, output: prompts, terminal: prompts.isTTY === true, historySize: 1000 })
    this.#readline.on("line", (line) => Queue.offerUnsafe(lines, line))
    this.#readline.on("close", () => {
      this.#isClosed = true
      Queue.offerUnsafe(lines, undefined)
    })
    this.#readline.on("SIGINT", () => {
      this.#clearLine()
      prompts.write("^C\n")
      this.buffer = ""
      if (this.running === undefined) this.#showPrompt()
      else this.running.interruptUnsafe()
    })
  }

  #showPrompt(): void {
    this.#readline.setPrompt(this.buffer === "" ? this.prompt : "...> ".padStart(this.prompt.length))
    if (!this.#isClosed) this.#readline.prompt(true)
  }

  /** Returns the next line, or undefined after Ctrl-D. */
  readonly next = Effect.suspend(() => {
    if (Queue.sizeUnsafe(this.#lines) === 0) this.#showPrompt()
    return Queue.take(this.#lines)
  })

  /** Moves to the end of the unfinished line and deletes it. Returns whether there was one. */
  #clearLine(): boolean {
    if (this.#isClosed || this.#readline.line === "") return false
    for (const name of ["e", "u"]) this.#readline.write(null, { ctrl: true, name })
    return true
  }

  /** Drops typed or pasted input until none has arrived for `pasteGap`. Returns whether there was any. */
  readonly dropLines: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    const lines = yield* Queue.clear(this.#lines)
    const hasInput = this.#clearLine() || lines.some((line) => line !== undefined && line.trim() !== "")
    if (this.#isClosed) Queue.offerUnsafe(this.#lines, undefined)
    else if (hasInput) yield* Effect.delay(this.dropLines, pasteGap)
    return hasInput
  })

  close(): void {
    this.#readline.close()
  }
}

/** Runs items in order. If an item fails or is cancelled, drops the remaining input, which may depend on that item. */
const runItems = Effect.fnUntraced(function*(runner: Runner, input: Input, items: ReadonlyArray<SqlOperator.Item>) {
  const isInTransaction = () => runner.session.uncommitted !== undefined
  let wasInTransaction = false
  const all = Effect.forEach(items, (item) => {
    wasInTransaction = isInTransaction()
    return runItem(runner, item)
  }, { discard: true })
  const fiber = yield* Effect.forkChild(Effect.tapError(all, (error) => Output.complain(`Error: ${describe(error)}`)))
  input.running = fiber
  const exit = yield* Fiber.await(fiber)
  input.running = undefined
  if (Exit.isSuccess(exit)) return true
  if (Exit.hasDies(exit)) return yield* Effect.orDie(Effect.failCause(exit.cause))
  if (Exit.hasInterrupts(exit)) yield* Output.complain(runner.session.isInDoubt ? interrupted : "Cancelled")
  // Unlike in SQLite, a failed COMMIT ends the transaction.
  if (isInTransaction()) yield* Output.complain("The transaction is still open. To start again, run ROLLBACK first")
  else if (wasInTransaction) yield* Output.complain("The transaction has ended, so later statements commit one by one")
  if (yield* input.dropLines) yield* Output.complain("The lines after it were not run")
  return false
})

export const run = Effect.fnUntraced(function*(runner: Runner, streams: Streams, parser: Parser, name: string) {
  const lines = yield* Queue.unbounded<string | undefined>()
  const input = yield* Effect.acquireRelease(
    Effect.sync(() => new Input(lines, streams)),
    (input) => Effect.sync(() => input.close())
  )
  while (true) {
    input.prompt = `${name}${runner.session.uncommitted === undefined ? "" : "*"}> `
    const line = yield* input.next
    if (line === undefined) break
    input.buffer += `${line}\n`
    if (!parser.isComplete(input.buffer)) continue
    const items = parser.split(input.buffer)
    input.buffer = ""
    const quit = items.findIndex(isQuit)
    if ((yield* runItems(runner, input, quit < 0 ? items : items.slice(0, quit))) && quit >= 0) break
  }
  if (input.buffer !== "") yield* Output.complain("The last statement was not run, because it has no semicolon")
  if (runner.session.uncommitted !== undefined) yield* Output.complain("The open transaction was rolled back")
}, Effect.scoped)
