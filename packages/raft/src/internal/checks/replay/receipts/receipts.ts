/**
 * A sole member's record of what each entry has done, which a replay must reproduce.
 *
 * The node writes a receipt before it replies, without an fsync, so the receipt survives a kill. A missing, torn or
 * outdated receipt fails its own check, and never stops a node.
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { Index, Term } from "../../../../engine/data/LogPosition.ts"
import type { NamedFiles, StorageError } from "../../../../Storage.ts"
import type { ReplayTrace } from "../../../machine/replayTrace.ts"
import type { Result, ResultListener } from "../../../machine/results.ts"
import { messageOf } from "../../../reporting/defects.ts"
import { keyOf, seedOf } from "./receipt.ts"
import { ReceiptFindings } from "./receiptFindings.ts"
import { ReceiptRing } from "./receiptRing.ts"

/** An entry can carry both a time and a command, so the calls of `onDue` have a file of their own. */
const names = { commands: "receipts", times: "due-receipts" }

export interface Options {
  readonly files: Required<Pick<NamedFiles, "remove" | "scratch">>
  /** The files stay open until it closes. */
  readonly scope: Scope.Scope
  readonly trace: Pick<ReplayTrace, "listener">
  /** The disk's ID. A new log may have the same positions as a deleted one. */
  readonly disk: number
  readonly hasDue: boolean
  readonly lastAtStart: Index
  readonly acceptReplay: Index
}

const consequence = "If this node is killed, it cannot check the results of the commands after its checkpoint"

export class Receipts implements ResultListener {
  /** Defined if the receipts have been compared since the start of the replay. */
  findings: ReceiptFindings | undefined
  readonly #options: Options
  /** An erasure deletes the files that are not open. */
  readonly #opening = Semaphore.makeUnsafe(1)
  #commands: ReceiptRing | undefined
  #times: ReceiptRing | undefined
  #phase: "Starting" | "Closed" | "Opened" = "Starting"
  /** Most entries have the term and the time of the previous one. */
  #latest = { term: -1, now: 0, seed: 0 }
  /** A failed write is reported once. */
  #failure: { readonly cause: unknown } | "Reported" | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** Must be called before each batch. Returns a task that must run first. */
  next(applied: Index, isAlone: boolean): Effect.Effect<void> | undefined {
    const { lastAtStart, trace } = this.#options
    if (this.#phase !== "Opened") {
      const isStarting = this.#phase === "Starting"
      this.#phase = isAlone ? "Opened" : "Closed"
      return isAlone ? this.#open(isStarting) : undefined
    }
    const isListening = this.#commands !== undefined && (isAlone || applied < lastAtStart)
    trace.listener = isListening ? this : undefined
    if (typeof this.#failure !== "object") return undefined
    const { cause } = this.#failure
    this.#failure = "Reported"
    return Effect.logWarning(`could not write a receipt: ${messageOf(cause)}. ${consequence}`)
  }

  /** A replay writes no receipts. If it were stopped later, they would stop the previous version too. */
  onCommand(index: Index, term: Term, now: number, result: Result): void {
    const key = this.#keyOf(index, term, now, result)
    if (index > this.#options.lastAtStart) this.#add(this.#commands, index, key, result)
    else this.findings?.onCommand(index, term, result, this.#commands?.find(index, key))
  }

  /** An entry without a call of `onDue` has a receipt too, so that a replay cannot add one. */
  onTime(index: Index, term: Term, now: number, result: Result): void {
    const key = this.#keyOf(index, term, now, result)
    if (index > this.#options.lastAtStart) this.#add(this.#times, index, key, result)
    else this.findings?.onTime(index, result, this.#times?.find(index, key))
    this.#times?.flush()
  }

  flush(): void {
    this.#commands?.flush()
  }

  /** Deletes the receipts of the replay, whose other results now count. */
  discardReplayed(): void {
    this.findings?.forget()
    try {
      for (const ring of [this.#commands, this.#times]) ring?.clear()
    } catch (cause) {
      this.#onFailure(cause)
    }
  }

  /** Durably deletes all receipts, because a checksum can confirm a guessed value. Fails with the reason. */
  readonly erase: Effect.Effect<void, string> = this.#opening.withPermit(
    Effect.suspend(() =>
      Effect.andThen(this.#erase(names.commands, this.#commands), this.#erase(names.times, this.#times))
    )
  )

  #erase(name: string, ring: ReceiptRing | undefined): Effect.Effect<void, string> {
    if (ring === undefined) return Effect.mapError(this.#options.files.remove(name), messageOf)
    const clear = Effect.try({ try: () => ring.clear(), catch: messageOf })
    return Effect.andThen(clear, Effect.mapError(ring.sync, messageOf))
  }

  #keyOf(index: Index, term: Term, now: number, result: Result): number {
    if (term !== this.#latest.term || now !== this.#latest.now) {
      this.#latest = { term, now, seed: seedOf(this.#options.disk, term, now) }
    }
    return keyOf(this.#latest.seed, index, result)
  }

  #add(ring: ReceiptRing | undefined, index: Index, key: number, result: Result): void {
    if (result.change !== undefined) ring?.add(index, key, result.change, result)
  }

  readonly #onFailure = (cause: unknown): void => void (this.#failure ??= { cause })

  #open(isStarting: boolean): Effect.Effect<void> {
    const { acceptReplay, files, hasDue, scope } = this.#options
    const ringOf = (name: string): Effect.Effect<ReceiptRing, StorageError> =>
      Effect.map(Scope.provide(files.scratch(name), scope), (file) => new ReceiptRing(file, this.#onFailure))
    const opening = Effect.gen({ self: this }, function*() {
      this.#commands = yield* ringOf(names.commands)
      if (isStarting) this.findings = new ReceiptFindings(acceptReplay)
      if (hasDue) this.#times = yield* ringOf(names.times)
    })
    return Effect.catch(
      this.#opening.withPermit(opening),
      ({ message }) => Effect.logWarning(`could not open the receipts: ${message}. ${consequence}`)
    )
  }
}
