/**
 * What operators hear of the state machine: log lines, and sentences for `Raft.explain`.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Command, CommandFailed } from "../../../StateMachine.ts"
import { lineOf } from "../../primitives/defects.ts"
import type { EngineClock } from "../engineClock.ts"
import type { Alarms } from "./alarms.ts"

export interface Options {
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "commandThrew">
  /**
   * Work that takes this long, in milliseconds, can cost this node its leadership: it sends no heartbeats meanwhile.
   */
  readonly slow: number
  /** When the loop has made its last turn. A state machine may work in a thread of its own, and hold up nothing. */
  readonly turnedAt: () => number
  /**
   * Whether this node is the only member. Such a leader sends no heartbeats, so `turnedAt` does not show that the state
   * machine has held it up. And no other member can become the leader.
   */
  readonly isAlone: () => boolean
  readonly nameOf: ((work: unknown) => string | undefined) | undefined
  /** See `StateMachine`. */
  readonly timeInFunctions?: (() => number | undefined) | undefined
}

/** The most names in one sentence. */
const maxNames = 3

export class StateMachineLog {
  private readonly options: Options
  private lines: Array<Effect.Effect<void>> = []
  private blocked: string | undefined
  private slowest: { readonly what: string; readonly at: number } | undefined
  /** When the state machine has last held up this node. */
  heldUpAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.options = options
  }

  /** Records that a command threw. */
  failure(index: Index, { command, defect }: CommandFailed): void {
    const what = `the command ${command} in entry ${index} threw; the state stays as it was`
    this.options.alarms.commandThrew(index, command, `${what}. ${lineOf(defect)}`)
    this.lines.push(Effect.logError(what, Cause.die(defect)))
  }

  /** Records that the state machine waits for another release, which can do `task`. */
  wait(task: string, detail: string): void {
    this.blocked = `the state machine cannot ${task}, and applies nothing from there on: ${detail}`
    this.lines.push(Effect.logError(`${this.blocked}. The node still votes and stores the log`))
  }

  /** Records that a snapshot was restored: it stands for all earlier entries. */
  restored(): void {
    this.blocked = undefined
  }

  /** Returns how long commands or queries have taken since `begin`, in milliseconds. Warns if that is long. */
  watch(begin: number, workOf: () => ReadonlyArray<unknown>): number {
    const { clock, nameOf, slow, timeInFunctions } = this.options
    const now = clock.now()
    if (now - begin < slow) return now - begin
    const work = workOf()
    const names = [...new Set(work.map((each) => nameOf?.(each) ?? "the state machine"))]
    const named = names.length > maxNames ? `${names.slice(0, maxNames).join(", ")} and others` : names.join(", ")
    const entries = work.flatMap((each) => isCommand(each) ? [each.position.index] : [])
    const where = entries.length === 0
      ? ""
      : ` in entry ${entries[0]}${entries.length > 1 ? ` to ${entries.at(-1)}` : ""}`
    this.held(now - begin, `${named}${where}`, entries.length === 0 ? undefined : timeInFunctions?.())
    return now - begin
  }

  /**
   * Warns if the work of `who` has taken long, in milliseconds. `inFunctions` is the part of it that the functions of
   * the application took, if that is known.
   */
  held(elapsed: number, who: string, inFunctions = elapsed): void {
    const { clock, isAlone, slow, turnedAt } = this.options
    if (elapsed < slow) return
    const at = clock.now()
    const hasHeldUp = at - turnedAt() >= slow
    if (hasHeldUp) this.heldUpAt = at
    const share = inFunctions > elapsed / 2 ? "" : `, ${Math.round(inFunctions)} ms of them in the function itself`
    const [effect, consequence] = hasHeldUp && !isAlone()
      ? [", in which this node did nothing else", "Others may have elected another leader meanwhile"]
      : ["", "Later commands and queries had to wait"]
    const what = `${who} took ${Math.round(elapsed)} ms${share}${effect}`
    this.slowest = { what, at }
    this.lines.push(Effect.logWarning(`${what}. ${consequence}`))
  }

  /** The log lines that are due; undefined without any. */
  flush(): Effect.Effect<void> | undefined {
    if (this.lines.length === 0) return undefined
    const lines = this.lines
    this.lines = []
    return Effect.all(lines, { discard: true })
  }

  /** What is unusual, in sentences. */
  get warnings(): ReadonlyArray<string> {
    const { blocked, slowest } = this
    const ago = slowest === undefined ? 0 : Math.round((this.options.clock.now() - slowest.at) / 1000)
    return [
      ...blocked === undefined ? [] : [blocked],
      ...slowest === undefined ? [] : [`${ago} s ago ${slowest.what}`]
    ]
  }
}

const isCommand = (work: unknown): work is Command =>
  Predicate.hasProperty(work, "position") && Predicate.hasProperty(work, "payload")
