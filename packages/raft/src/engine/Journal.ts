/**
 * Records the engine's inputs as JSON lines, and replays them step by step.
 *
 * Each line holds one step's number and inputs. If the state was changed outside a step, the next line also holds the
 * state. Every thousandth line always includes the state, so the tail of a journal is also a valid journal. Journals
 * contain no payloads, because the engine never sees them.
 */
import type { Input } from "./data/Input.ts"
import type { Next } from "./data/Next.ts"
import type { Output } from "./data/Output.ts"
import type { State } from "./data/State.ts"
import * as Engine from "./Engine.ts"

/** One replayed step. */
export interface Turn {
  readonly before: State
  readonly inputs: ReadonlyArray<Input>
  readonly outputs: ReadonlyArray<Output>
  readonly after: State
}

/** The result of a replay. */
export interface Replay {
  readonly turns: ReadonlyArray<Turn>
  /** Why the replay stopped early, or `undefined` if it reached the end of the journal. */
  readonly fault: string | undefined
}

interface Line {
  /** The line number, starting at 1 when the node starts. Absent in journals from older versions. */
  readonly line?: number
  readonly before?: State
  readonly inputs: ReadonlyArray<Input>
}

const largest = Number.MAX_VALUE

/** JSON has no infinity, so it is encoded as `Number.MAX_VALUE`, which no other value reaches. */
const finite = (_: string, value: unknown): unknown =>
  value === Number.POSITIVE_INFINITY ? largest : value === Number.NEGATIVE_INFINITY ? -largest : value

const infinite = (_: string, value: unknown): unknown =>
  value === largest ? Number.POSITIVE_INFINITY : value === -largest ? Number.NEGATIVE_INFINITY : value

/**
 * Writes one line, which has no trailing newline. Returns `false` if the line was dropped; the next line then includes
 * the state.
 */
export type Write = (line: string) => boolean

/** Writes a line and returns whether it was stored. An exception from the journal does not stop the node. */
const isWritten = (write: Write, line: string): boolean => {
  try {
    return write(line)
  } catch {
    return false
  }
}

/** The number of lines between full states. */
const linesPerState = 1000

/** Wraps `Engine.stepAll` to journal each step. The line is written first, so a failing step is recorded too. */
export const recording = (write: Write): typeof Engine.stepAll => {
  let known: State | undefined
  let lines = 0
  let kept = 0
  return (state, inputs): Next => {
    const isKnown = state === known
    let isKept = true
    if (!isKnown || inputs.length > 0) {
      const line = kept + 1
      const step: Line = isKnown && lines % linesPerState > 0 ? { line, inputs } : { line, before: state, inputs }
      isKept = isWritten(write, JSON.stringify(step, finite))
      lines++
      if (isKept) kept = line
    }
    const next = Engine.stepAll(state, inputs)
    known = isKept ? next[0] : undefined
    return next
  }
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null

const isLine = (value: unknown): value is Line =>
  isRecord(value) && (value["line"] === undefined || typeof value["line"] === "number") &&
  (value["before"] === undefined || (isRecord(value["before"]) && isRecord(value["before"]["log"])))
  && Array.isArray(value["inputs"]) &&
  value["inputs"].every((input) => isRecord(input) && typeof input["now"] === "number")

const parse = (text: string): Line | undefined => {
  try {
    const value: unknown = JSON.parse(text, infinite)
    return isLine(value) ? value : undefined
  } catch {
    return undefined
  }
}

const messageOf = (cause: unknown): string => cause instanceof Error ? cause.message : String(cause)

/** Whether two lines are consecutive. Numbering restarts when the node restarts. */
const follows = ({ before, line }: Line, last: Line | undefined): boolean =>
  line === undefined || last?.line === undefined || line === last.line + 1 || (line === 1 && before !== undefined)

/** Replays at most `maxTurns` steps of a journal. A journal from a different version may diverge or fail. */
export const replay = (journal: string, maxTurns: number): Replay => {
  const turns: Array<Turn> = []
  let last: Line | undefined
  let parseError: string | undefined
  const end = (fault?: string): Replay => ({ turns, fault })
  for (const [i, text] of journal.split("\n").entries()) {
    if (text === "") continue
    if (turns.length === maxTurns) {
      return end(`the replay stopped at its limit, step ${maxTurns}, before the end of the journal`)
    }
    const line = parse(text)
    const before = line?.before ?? turns.at(-1)?.after
    if (line === undefined) parseError ??= `line ${i + 1} is incomplete or not a journal line`
    // The start of the journal was cut off, possibly mid-line. Start at the next line that has a full state.
    if (before === undefined) continue
    if (line === undefined) return end(parseError)
    if (!follows(line, last)) return end(`lines are missing before line ${i + 1}`)
    last = line
    try {
      const [after, outputs] = Engine.stepAll(before, line.inputs)
      turns.push({ before, inputs: line.inputs, outputs, after })
    } catch (cause) {
      return end(`the step on line ${i + 1} failed: ${messageOf(cause)}`)
    }
  }
  return end(turns.length === 0 ? parseError ?? "no line contains a state to start from" : undefined)
}
