/**
 * Collects all the handlers that differ between two versions, so that one failure lists them.
 *
 * An edited helper may change five commands. Once `Place` is found, the new version takes over the deployed results of
 * `Place`, as a member does by fetching the state. The comparison then continues from equal states, and `Pay` is blamed
 * only for its own results.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { formatFailure, formatUnexplained } from "./failureReport.ts"
import * as HandlerMistakes from "./handlerMistakes.ts"
import type { Rejection } from "./newValues.ts"
import type { Step } from "./randomCommands.ts"
import { pairsOf, remediesFor } from "./remedies.ts"
import * as Shrink from "./shrink.ts"
import * as Upgrade from "./upgrade.ts"

/** The handler that may have caused a failure. */
const suspectOf = (failure: Upgrade.Failure): string | undefined => {
  if (failure._tag === "Alike" || failure._tag === "Mistaken") return undefined
  return failure.command ?? (failure._tag === "Upgraded" && failure.steps > 0 ? Upgrade.onDue : undefined)
}

export class EditSearch {
  private readonly original: Upgrade.Versions
  /** The handlers that may differ. */
  private readonly suspects: ReadonlyArray<string>
  /** The first failure of each edited handler, in the order of discovery. */
  private readonly found = new Map<string, Shrink.Found>()
  private readonly rejections: Array<Rejection> = []

  /** `commands` lists the commands of the changed services. */
  constructor(versions: Upgrade.Versions, commands: ReadonlyArray<string>) {
    const isShared = (name: string) =>
      [versions.before, versions.after].every(({ payloads }) => Object.hasOwn(payloads, name))
    const hasDue = pairsOf(versions).some(([old]) => old.dueVersion !== undefined)
    this.original = versions
    this.suspects = [...commands.filter(isShared), ...hasDue ? [Upgrade.onDue] : []]
  }

  /** The versions, without the differences that have been found. */
  get versions(): Upgrade.Versions {
    return { ...this.original, edited: new Set(this.found.keys()) }
  }

  /** The number of handlers that are known to differ. */
  get count(): number {
    return this.found.size
  }

  /** Whether further commands can add nothing to the failure. */
  get isComplete(): boolean {
    return this.found.size > 0 && this.suspects.every((name) => this.found.has(name))
  }

  /**
   * Repeats a sequence until it reveals no further edit, and returns its outcomes. Dies at a difference that no edit
   * explains. Each repetition takes one handler out of the comparison, which bounds their number.
   */
  readonly compare = Effect.fnUntraced({ self: this }, function*(generated: ReadonlyArray<Step>) {
    const steps = yield* this.admitted(generated)
    while (true) {
      const { versions } = this
      const compared = yield* Effect.result(Upgrade.compare(versions, steps))
      if (Result.isSuccess(compared)) return compared.success
      const whole = { steps, failure: compared.failure }
      // Only the first failure is printed.
      const found = this.found.size === 0 ? yield* Shrink.make((some) => Upgrade.compare(versions, some), whole) : whole
      const suspect = suspectOf(found.failure)
      if (suspect === undefined || this.found.has(suspect)) {
        return yield* Effect.die(new Error(formatUnexplained(found, versions)))
      }
      this.found.set(suspect, found)
    }
  })

  /** Returns the commands that would enter the log. Dies at a mistake of a new handler. */
  readonly admitted = Effect.fnUntraced({ self: this }, function*(steps: ReadonlyArray<Step>) {
    const { original } = this
    const checked = yield* Effect.result(HandlerMistakes.check(original, steps))
    if (Result.isSuccess(checked)) return checked.success
    if (checked.failure.failure._tag !== "Mistaken") return steps
    const found = yield* Shrink.make((some) => HandlerMistakes.run(original, some), checked.failure)
    return yield* Effect.die(new Error(formatFailure(found)))
  })

  reject(rejections: ReadonlyArray<Rejection>): void {
    this.rejections.push(...rejections)
  }

  /** The lines of the failure: one example, and the remedies for all edits. Empty if no edit has been found. */
  get report(): ReadonlyArray<string> {
    const [first] = this.found.values()
    const [rejection] = this.rejections
    const example = first === undefined ? rejection?.what : formatFailure(first)
    if (example === undefined) return []
    const stuck = [...this.found].filter(([, { failure }]) => failure._tag === "Stuck").map(([name]) => name)
    const results = new Set([...this.found.keys()].filter((name) => !stuck.includes(name)))
    const payloads = new Set([...stuck, ...this.rejections.map(({ name }) => name)])
    // Listing the real payloads helps only a command that has no other difference.
    const alternatives = this.rejections.filter(({ name }) => !results.has(name)).map(({ alternative }) => alternative)
    return [example, ...remediesFor(this.original, { results, payloads }), ...alternatives]
  }
}
