/** A transaction's place in a wave: its states, and the legal transitions. */
import * as Latch from "effect/Latch"
import type { Contention, Transaction } from "../../../statements/backend.ts"
import type { Step } from "../../../statements/protocol/statement.ts"

export type State =
  /** The wave does not have its turn yet. */
  | "Waiting"
  /** Its writes run in the wave's shared transaction. */
  | "Running"
  /** It has asked to commit, and waits for the earlier seats. */
  | "Ready"
  /** It has a request that the wave cannot serve, and gets the turn for itself after the earlier seats. */
  | "Successor"
  /** Its commit has its place in the turn. */
  | "Committing"
  /** It continues as an ordinary transaction. */
  | "Alone"
  /** Its key is wrong, so its next request is a conflict. */
  | "Doomed"

const rules: Readonly<Record<State, { readonly waits: boolean; readonly next: ReadonlyArray<State> }>> = {
  Waiting: { waits: true, next: ["Running", "Alone"] },
  Running: { waits: false, next: ["Ready", "Successor", "Alone", "Doomed"] },
  Ready: { waits: true, next: ["Committing", "Alone", "Doomed"] },
  Successor: { waits: true, next: ["Alone", "Doomed"] },
  Committing: { waits: false, next: [] },
  Alone: { waits: false, next: [] },
  Doomed: { waits: false, next: [] }
}

export class Seat {
  readonly transaction: Transaction
  readonly contention: Contention
  /** The SQL with which the transaction has joined. */
  readonly insert: string
  /** Its steps that ran in the wave. */
  readonly writes: Array<Step> = []
  readonly #mayGo = Latch.makeUnsafe()
  /** Waits until the seat is in a state that does not wait. */
  readonly wait = this.#mayGo.await
  #state: State = "Waiting"

  constructor(transaction: Transaction, contention: Contention, insert: string) {
    this.transaction = transaction
    this.contention = contention
    this.insert = insert
  }

  get state(): State {
    return this.#state
  }

  /** Changes all states before it resumes any request, because a request continues synchronously. */
  static move(seats: ReadonlyArray<Seat>, to: State): void {
    for (const seat of seats) {
      const from = seat.#state
      if (!rules[from].next.includes(to)) throw new Error(`a seat cannot change from ${from} to ${to}: this is a bug`)
      seat.#state = to
      seat.#mayGo.closeUnsafe()
    }
    for (const seat of seats) if (!rules[seat.#state].waits) seat.#mayGo.openUnsafe()
  }
}
