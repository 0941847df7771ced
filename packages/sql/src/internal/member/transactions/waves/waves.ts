/**
 * A wave is a group of transactions that hold one turn together, because they only wait for generated keys. Their
 * writes run interleaved in one open SQLite transaction, so that the first gets key 41 and the second 42. They then
 * commit in the order of their keys, and each is validated in full. Only blind writes run in a wave, so no transaction
 * reads a row of another.
 *
 * This file decides which transactions join, and routes their requests.
 */
import * as Effect from "effect/Effect"
import type { Fiber } from "effect/Fiber"
import { type Backend, type Contention, Transaction } from "../../../statements/backend.ts"
import { isBlindInsert } from "../../../statements/parsing/blindWrite.ts"
import { kindOf } from "../../../statements/parsing/statementKind.ts"
import type { Request } from "../../../statements/protocol/statement.ts"
import { Strength } from "../reservationQueue.ts"
import { Seat } from "./seat.ts"
import { WavePolicy } from "./wavePolicy.ts"
import { type Host, WaveTurn } from "./waveTurn.ts"

interface Place {
  readonly wave: WaveTurn
  readonly seat: Seat
}

/** Only a first attempt that can be retried may join, and only if it has done nothing but read. */
const mayJoin = ({ ignoresForeignKeys, isResent, steps, strength }: Transaction, contention: Contention): boolean =>
  contention.takesTurns === true && contention.conflicts === 0 && contention.startsReserved !== true &&
  strength === Strength.none && !ignoresForeignKeys && !isResent &&
  steps.findLast(({ sql }) => kindOf(sql) !== "read") === undefined

export class Waves {
  readonly #host: Host
  readonly #prefix: string
  readonly #fork: (effect: Effect.Effect<void>) => Fiber<void>
  readonly #policy = new WavePolicy()
  /**
   * A transaction that a remote client has sent again has no place. Its commit may be a repeat of one that has
   * succeeded, so only the log may answer it.
   */
  readonly #places = new WeakMap<Transaction, Place>()
  /** The places in the waves that have not ended, by the name of the transaction. */
  readonly #named = new Map<string, Place>()
  #latest: { readonly wave: WaveTurn; readonly names: Set<string> } | undefined
  #count = 0

  /** `prefix` is unique in the cluster. */
  constructor(host: Host, prefix: string, fork: (effect: Effect.Effect<void>) => Fiber<void>) {
    this.#host = host
    this.#prefix = prefix
    this.#fork = fork
  }

  /** Whether a transaction is in the wave that holds the turn. */
  holdsTurn(name: string): boolean {
    return this.#named.get(name)?.wave.holdsTurn === true
  }

  /** The host's backend, with waves. */
  get backend(): Backend {
    const { alone } = this.#host
    return {
      ...alone,
      release: (contention) =>
        Effect.suspend(() => {
          this.#leave(contention.name)
          return alone.release?.(contention) ?? Effect.void
        }),
      unreserve: (name) =>
        Effect.suspend(() => {
          this.#leave(name)
          return alone.unreserve?.(name) ?? Effect.void
        }),
      execute: (transaction, request) =>
        Effect.suspend(() => {
          const place = this.#placeOf(transaction) ?? this.#join(transaction, request)
          return place?.wave.execute(place.seat, request) ?? alone.execute(transaction, request)
        }),
      check: (transaction, options) =>
        Effect.suspend(() => {
          const place = this.#placeOf(transaction)
          const check = alone.check(transaction, options)
          return place?.wave.check(place.seat, check) ?? check
        }),
      commit: (command) =>
        Effect.suspend(() => {
          const place = command instanceof Transaction ? this.#placeOf(command) : undefined
          return place?.wave.commit(place.seat) ?? alone.commit(command)
        })
    }
  }

  /** Another attempt or copy of the transaction gives up the place of the earlier one. */
  #placeOf(transaction: Transaction): Place | undefined {
    const place = this.#places.get(transaction)
    if (place === undefined && transaction.contention !== undefined) this.#leave(transaction.contention.name)
    return place
  }

  #leave(name: string): void {
    const place = this.#named.get(name)
    this.#named.delete(name)
    place?.wave.leave(place.seat)
  }

  #join(transaction: Transaction, request: Request): Place | undefined {
    const { allowsTurns, turns } = this.#host
    const { contention } = transaction
    const { sql } = request
    if (contention === undefined || !isBlindInsert(sql)) return undefined
    if (!mayJoin(transaction, contention) || !allowsTurns()) return undefined
    if (!this.#policy.admits(sql) || !turns.hot.needsTurn(request, turns.isIdle)) return undefined
    const open = this.#latest?.wave.hasRoom === true ? this.#latest : undefined
    const { names, wave } = this.#latest = open ??
      { wave: new WaveTurn(this.#host, this.#policy, `${this.#prefix}.${this.#count++}`), names: new Set() }
    const place = { wave, seat: new Seat(transaction, contention, sql) }
    wave.add(place.seat)
    names.add(contention.name)
    this.#places.set(transaction, place)
    this.#named.set(contention.name, place)
    if (open === undefined) this.#start(wave, names)
    return place
  }

  #start(wave: WaveTurn, names: ReadonlySet<string>): void {
    // Unlike a finalizer, an observer also runs if the member has already stopped, and the fiber never starts.
    this.#fork(wave.run).addObserver(() => {
      for (const name of names) if (this.#named.get(name)?.wave === wave) this.#named.delete(name)
      wave.close()
    })
  }
}
