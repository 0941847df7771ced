/** The order of one wave's seats: which of them may commit, and which lose their key when another one leaves. */
import * as Latch from "effect/Latch"
import { Seat } from "./seat.ts"

export class Wave {
  /**
   * The seats that are waiting, running, ready or the successor, in the order of their keys. A successor is the last
   * one.
   */
  readonly #seats: Array<Seat> = []
  readonly #isSettled = Latch.makeUnsafe()
  /** Waits until no seat is running. */
  readonly settled = this.#isSettled.await
  readonly #onShrink: () => void
  /** Whether the wave has cost a transaction its attempt, or has lost its turn. */
  isBroken = false

  /** `onShrink` runs when the writes of a seat stop being part of the wave. */
  constructor(onShrink: () => void) {
    this.#onShrink = onShrink
  }

  get seats(): ReadonlyArray<Seat> {
    return this.#seats
  }

  get isRunning(): boolean {
    return this.#seats.some(({ state }) => state === "Running")
  }

  add(seat: Seat): void {
    this.#seats.push(seat)
  }

  start(): void {
    Seat.move([...this.#seats], "Running")
  }

  askToCommit(seat: Seat): void {
    Seat.move([seat], "Ready")
    this.#settle()
  }

  /** The later seats are doomed, because the successor may write more, or never commit. */
  askForTurn(seat: Seat): void {
    Seat.move([seat], "Successor")
    this.#doom(this.#take(this.#seats.indexOf(seat) + 1))
  }

  /** Does nothing if the seat has already left. */
  leave(seat: Seat): void {
    const at = this.#seats.indexOf(seat)
    if (at < 0) return
    const [, ...later] = seat.state === "Waiting" ? this.#seats.splice(at, 1) : this.#take(at)
    this.#doom(later)
    Seat.move([seat], "Alone")
  }

  doomAll(): void {
    this.#doom(this.#take(0))
  }

  /** Lets the ready seats commit, in order, up to the first seat that is not ready. */
  commitReady(): void {
    const end = this.#seats.findIndex(({ state }) => state !== "Ready")
    if (end !== 0) Seat.move(this.#take(0, end < 0 ? Infinity : end), "Committing")
  }

  /** The remaining seats continue alone, where validation decides whether their keys hold. */
  end(): void {
    this.isBroken ||= this.isRunning
    Seat.move(this.#take(0), "Alone")
  }

  #take(start: number, count = Infinity): Array<Seat> {
    this.#onShrink()
    return this.#seats.splice(start, count)
  }

  #doom(seats: ReadonlyArray<Seat>): void {
    this.isBroken ||= seats.length > 0
    Seat.move(seats, "Doomed")
    this.#settle()
  }

  #settle(): void {
    if (this.#seats.every(({ state }) => state === "Ready" || state === "Successor")) this.#isSettled.openUnsafe()
  }
}
