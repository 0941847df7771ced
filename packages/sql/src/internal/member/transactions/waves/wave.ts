/** The order of one wave's seats: which of them may commit, and which lose their key when another one leaves. */
import * as Latch from "effect/Latch"
import { Seat } from "./seat.ts"

export class Wave {
  /** The seats that are waiting, running, ready or the heir, in the order of their keys. An heir is the last one. */
  readonly #seats: Array<Seat> = []
  readonly #isSettled = Latch.makeUnsafe()
  /** Waits until no seat is running. */
  readonly settled = this.#isSettled.await
  readonly #onShrink: () => void
  /** Whether a transaction has lost its attempt because of the wave. */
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

  /** The later seats are doomed, because the heir may write more, or never commit. */
  askForTurn(seat: Seat): void {
    Seat.move([seat], "Heir")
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

  /** Of the seats that have a key, only the first can still commit. */
  end(): void {
    const seats = this.#take(0)
    if (seats[0]?.state !== "Waiting") this.#doom(seats.splice(1))
    Seat.move(seats, "Alone")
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
    if (this.#seats.every(({ state }) => state === "Ready" || state === "Heir")) this.#isSettled.openUnsafe()
  }
}
