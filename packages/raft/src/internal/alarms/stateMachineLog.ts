/** Reports state machine problems to operators, as log lines and as warnings for `Raft.explain`. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { Command, CommandFailed } from "../../StateMachine.ts"
import type { EngineClock } from "../clocks/engineClock.ts"
import { lineOf } from "../reporting/defects.ts"
import type { Alarms } from "./alarms.ts"

export interface Options {
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "commandThrew">
  /**
   * The threshold for slow work, in milliseconds. Work that blocks heartbeats for this long can cost this node its
   * leadership.
   */
  readonly slowMillis: number
  /** The time of the last loop iteration. A state machine that runs in its own thread does not block the loop. */
  readonly lastIterationAt: () => number
  /**
   * Whether this node is the only member. A sole member cannot lose its leadership. It also sends no heartbeats, so an
   * old `lastIterationAt` may only mean that the loop was idle.
   */
  readonly isAlone: () => boolean
  readonly nameOf: ((work: unknown) => string | undefined) | undefined
  /** The milliseconds that the last `apply` spent in application handlers; see `StateMachine`. */
  readonly timeInFunctions?: (() => number | undefined) | undefined
}

/** The maximum number of command or query names in one message. */
const maxNames = 3

export class StateMachineLog {
  private readonly options: Options
  private lines: Array<Effect.Effect<void>> = []
  private slowest: { readonly message: string; readonly at: number } | undefined
  /** When the state machine last blocked the event loop. */
  blockedLoopAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.options = options
  }

  /** Records that a command threw. */
  recordFailure(index: Index, { command, defect }: CommandFailed): void {
    const message = `command ${command} in entry ${index} threw; the state is unchanged`
    this.options.alarms.commandThrew(index, command, `${message}. ${lineOf(defect)}`)
    this.lines.push(Effect.logError(message, Cause.die(defect)))
  }

  recordBlocked(reason: string): void {
    this.lines.push(Effect.logError(`${reason}. The node still votes and stores the log`))
  }

  /** Returns the milliseconds that commands or queries have taken since `startedAt`, and warns if they were slow. */
  measure(startedAt: number, workOf: () => ReadonlyArray<unknown>): number {
    const { clock, nameOf, slowMillis, timeInFunctions } = this.options
    const now = clock.now()
    if (now - startedAt < slowMillis) return now - startedAt
    const work = workOf()
    const names = [...new Set(work.map((each) => nameOf?.(each) ?? "the state machine"))]
    const named = names.length > maxNames ? `${names.slice(0, maxNames).join(", ")} and others` : names.join(", ")
    const entries = work.flatMap((each) => isCommand(each) ? [each.position.index] : [])
    const where = entries.length === 0
      ? ""
      : ` in entry ${entries[0]}${entries.length > 1 ? ` to ${entries.at(-1)}` : ""}`
    this.warnIfSlow(now - startedAt, `${named}${where}`, entries.length === 0 ? undefined : timeInFunctions?.())
    return now - startedAt
  }

  /**
   * Warns if `subject` was slow. `inFunctions` is the part of `elapsed` spent in the application's functions, if known.
   * Both are in milliseconds.
   */
  warnIfSlow(elapsed: number, subject: string, inFunctions = elapsed): void {
    const { clock, isAlone, slowMillis, lastIterationAt } = this.options
    if (elapsed < slowMillis) return
    const at = clock.now()
    const hasBlockedLoop = at - lastIterationAt() >= slowMillis
    if (hasBlockedLoop) this.blockedLoopAt = at
    const share = inFunctions > elapsed / 2 ? "" : `, ${Math.round(inFunctions)} ms of it in the function itself`
    const [effect, consequence] = hasBlockedLoop && !isAlone()
      ? [" and blocked the event loop", "The other members may have elected a new leader in the meantime"]
      : ["", "Later commands and queries had to wait"]
    const message = `${subject} took ${Math.round(elapsed)} ms${share}${effect}`
    this.slowest = { message, at }
    this.lines.push(Effect.logWarning(`${message}. ${consequence}`))
  }

  /** Returns an effect that writes the pending log lines; undefined if there are none. */
  flush(): Effect.Effect<void> | undefined {
    if (this.lines.length === 0) return undefined
    const lines = this.lines
    this.lines = []
    return Effect.all(lines, { discard: true })
  }

  /** The latest slow work, for operators. */
  get slowWarning(): string | undefined {
    const { options: { clock }, slowest } = this
    return slowest && `${Math.round((clock.now() - slowest.at) / 1000)} s ago ${slowest.message}`
  }
}

export const isCommand = (work: unknown): work is Command =>
  Predicate.hasProperty(work, "position") && Predicate.hasProperty(work, "payload")
