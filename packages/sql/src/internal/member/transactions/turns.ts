/**
 * A turn is one reservation that a member logs for all its waiting transactions. They hold it one after the other, each
 * until it asks to commit: see `commitChain.ts`.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Backend } from "../../statements/backend.ts"
import { CommitChain } from "./commitChain.ts"
import { HotStatements } from "./hotStatements.ts"
import { type ReservationQueue, Strength } from "./reservationQueue.ts"

/** A turn admits transactions for one tick, and delays a commit by at most one tick. In milliseconds. */
export const tick = 25

/** A holder that needs no guarantee loses the turn after this many ticks without a request, or in total. */
const maxIdleTicks = 4
const maxHeldTicks = 40

/** Bounds a turn's holders, and the commits in flight that a statement may have to replay. */
const maxHolders = 64

interface Log {
  /** Appends a reservation, and waits until its transactions may run. */
  readonly acquire: (name: string, strength: Strength) => Effect.Effect<void>
  readonly renew: (name: string) => Effect.Effect<void>
  /** Appends a command in the background. */
  readonly send: (action: "pass" | "release", name: string) => Effect.Effect<void>
}

interface Claim {
  /** The name of the transaction or wave. */
  name: string
  isRemote: boolean
  strength: Strength
  readonly granted: Latch.Latch
  readonly left: Latch.Latch
  requests: number
  idleTicks: number
  heldTicks: number
}

interface Turn {
  readonly name: string
  readonly strength: Strength
  readonly chain: CommitChain
  holder?: Claim | undefined
  hasTicked?: true
  /** Whether the current holder is the last one. */
  isClosed?: true
}

export class Turns {
  readonly hot = new HotStatements()
  readonly #queue: ReservationQueue
  readonly #backend: Backend
  readonly #log: Log
  /** `writeLimits.ts` bounds their number. */
  readonly #waiting = new Map<string, Claim>()
  readonly #hasWaiting = Latch.makeUnsafe()
  #turn: Turn | undefined
  #isStopped = false

  constructor(queue: ReservationQueue, backend: Backend, log: Log) {
    this.#queue = queue
    this.#backend = backend
    this.#log = log
    // A remote transaction can reach this member before the entry that shows its turn on another member.
    queue.onPass = (name) => this.#wake(name)
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0 && this.#queue.isEmpty
  }

  heldBy(name: string | undefined): Turn | undefined {
    return name !== undefined && this.#turn?.holder?.name === name ? this.#turn : undefined
  }

  /** Runs a request of a transaction. `work` gets the turn if the transaction holds it. */
  use<A, E>(name: string | undefined, work: (turn: Turn | undefined) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const turn = this.heldBy(name)
      const holder = turn?.holder
      if (holder === undefined) return work(undefined)
      holder.requests++
      return Effect.onExitPrimitive(work(turn), () => {
        holder.requests--
        holder.idleTicks = 0
        return undefined
      })
    })
  }

  /** Waits until the transaction holds a turn. If reserving fails, the transaction continues optimistically. */
  take(name: string, strength: Strength, isRemote: boolean): Effect.Effect<void> {
    const granted = Latch.makeUnsafe()
    const left = Latch.makeUnsafe()
    const claim: Claim = { name, strength, isRemote, granted, left, requests: 0, idleTicks: 0, heldTicks: 0 }
    const taken = Effect.suspend(() => {
      const turn = this.heldBy(name)
      if (turn?.holder !== undefined && turn.strength >= strength && this.#queue.has(turn.name)) {
        turn.holder.strength = strength
        return Effect.void
      }
      if (this.#isStopped) return Effect.void
      this.leave(name)
      this.#waiting.set(name, claim)
      return Effect.andThen(this.#hasWaiting.open, granted.await)
    })
    return Effect.onExitPrimitive(taken, () => void (this.#waiting.get(name) === claim && this.#waiting.delete(name)))
  }

  /** Ends a transaction's wait or its hold. Returns whether it held the turn. */
  leave(name: string): boolean {
    this.#wake(name)
    const turn = this.heldBy(name)
    if (turn?.holder === undefined) return false
    const { left } = turn.holder
    turn.holder = undefined
    this.#queue.setHolder(turn.name, undefined)
    left.openUnsafe()
    return true
  }

  /** Gives the turn to another holder, if `from` holds it. */
  handOver(from: string, to: string, isRemote: boolean): void {
    const turn = this.heldBy(from)
    if (turn?.holder === undefined) return
    turn.holder.name = to
    turn.holder.isRemote = isRemote
    this.#queue.setHolder(turn.name, to)
  }

  /** Takes turns whenever transactions wait. `prefix` is unique in the cluster. */
  run(prefix: string): Effect.Effect<never> {
    let count = 0
    const next = Effect.suspend(() => {
      if (this.#waiting.size === 0) {
        this.#hasWaiting.closeUnsafe()
        return this.#hasWaiting.await
      }
      const name = `${prefix}.${count++}`
      const { strength } = [...this.#waiting.values()].reduce((a, b) => a.strength > b.strength ? a : b)
      const turn = this.#turn = { name, strength, chain: new CommitChain(this.#backend, this.#log.renew(name)) }
      const ticks = Effect.forever(Effect.delay(Effect.suspend(() => this.#onTick(turn)), tick))
      const served = Effect.andThen(this.#log.acquire(name, strength), Effect.raceFirst(this.#serve(turn), ticks))
      return Effect.onExit(served, () => {
        this.#turn = undefined
        turn.chain.close()
        return this.#log.send("release", name)
      })
    })
    // Without a yield, the next reservation shares a replication round with the release.
    return Effect.ensuring(Effect.forever(next, { disableYield: true }), Effect.sync(() => this.#stop()))
  }

  readonly #serve = Effect.fnUntraced({ self: this }, function*(turn: Turn) {
    if (!this.#queue.has(turn.name)) return this.#giveUp(turn.strength)
    const owed = this.#waiting.size
    for (let count = 0; count < maxHolders && !turn.isClosed && this.#queue.has(turn.name); count++) {
      const [claim] = this.#waiting.values()
      // While no other writer has to wait, serve at least the transactions that waited for this turn.
      const isOver = turn.hasTicked && (count >= owed || this.#queue.excludesWriters)
      if (claim === undefined || claim.strength > turn.strength || isOver || turn.chain.length >= maxHolders) return
      turn.holder = claim
      this.#queue.setHolder(turn.name, claim.name)
      this.#wake(claim.name)
      yield* claim.left.await
      // Let the transaction that has left join the batch.
      yield* Effect.yieldNow
    }
  })

  #onTick(turn: Turn): Effect.Effect<void> {
    turn.hasTicked = true
    turn.chain.flush()
    const { holder } = turn
    if (holder === undefined) return Effect.void
    const isSlow = ++holder.heldTicks > maxHeldTicks || holder.requests === 0 && ++holder.idleTicks > maxIdleTicks
    if (!this.#queue.has(turn.name)) this.leave(holder.name)
    else if (holder.strength === Strength.advisory && isSlow) {
      // The holder may be waiting for a transaction behind it, and so may the next holders.
      turn.isClosed = true
      this.leave(holder.name)
      this.#giveUp(Strength.advisory)
    } else if (holder.strength > Strength.advisory && holder.isRemote && !turn.isClosed) {
      // Name the holder in the log, so that it keeps the reservation if it fails over to another member.
      // If this member dies before the holder's first tick, or while the holder commits, no other member can release
      // the turn. Writers can then wait for one lease, and a transaction without retries can conflict.
      turn.isClosed = true
      return this.#log.send("pass", `${turn.name}\n${holder.name}`)
    }
    return Effect.void
  }

  /** After a shutdown no transaction waits, so that each gets the error of its next request. */
  #stop(): void {
    this.#isStopped = true
    this.#giveUp(Strength.drained)
  }

  /** Lets the waiting transactions up to `strength` continue without a turn, and the next ones start without one. */
  #giveUp(strength: Strength): void {
    this.hot.clear()
    for (const { name } of [...this.#waiting.values()].filter((each) => each.strength <= strength)) this.#wake(name)
  }

  #wake(name: string): void {
    const claim = this.#waiting.get(name)
    this.#waiting.delete(name)
    claim?.granted.openUnsafe()
  }
}
