/**
 * Reservations guarantee progress: a transaction that keeps conflicting, or is expensive to replay, appends an expiring
 * reservation to the log. Each member then holds back its other writers until the reservation ends. If the transaction
 * cannot be retried, it first waits for the writes that were already in flight: see `writeBarrier.ts`. Other
 * transactions retry instead, because the wait takes a round trip to the slowest member.
 *
 * Commits are validated as usual, so safety does not depend on reservations or clocks. Reservation commands never reach
 * the database, where they would force the open transaction to be replayed.
 */
import type { Raft } from "effect-raft/Raft"
import * as Millis from "effect-raft/shared/Millis"
import type { Command as Entry, StateMachine } from "effect-raft/StateMachine"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { type Backend, type Contention, Transaction } from "../client/backend.ts"
import type { FormatUpgrade } from "../legacy/formatUpgrade.ts"
import { decodeReservation, encodeV2 } from "../protocol/commandCodec.ts"
import type { ControlFields } from "../protocol/statement.ts"
import * as PendingReleases from "./pendingReleases.ts"
import { ReservationQueue } from "./reservationQueue.ts"
import { isReport, WriteBarrier } from "./writeBarrier.ts"

export interface Options {
  /**
   * How long a transaction with a reservation may be idle between its statements. A transaction gets a reservation
   * after three conflicts, or when replaying it becomes slow, and other writers then wait for it. If the transaction's
   * process dies, the writers wait until the lease expires. Default: 5 seconds.
   */
  readonly reservationLease?: Duration.Input | undefined
}

const defaultLease = 5000

/** The total time that a transaction may spend on replays, in milliseconds. It reserves before exceeding this. */
const maxReplay = 20

/** A reservation is renewed three times per lease, for at most 120 leases. */
const [renewalsPerLease, maxRenewals] = [3, 360] as const

/** A transaction gets a reservation after this many conflicts. */
const conflictsToReserve = 3

/**
 * A transaction reserves after 3, 6, 12, 24… conflicts. Because of this doubling, a transaction that always lets its
 * lease expire stalls other writers only a few times.
 */
const isStarving = ({ conflicts }: Contention): boolean =>
  conflicts >= conflictsToReserve && Number.isInteger(Math.log2(conflicts / conflictsToReserve))

/** The number of released names that a member remembers. */
const maxReleased = 10_000

/** Tracks whether a reservation's transaction is active on this member. */
interface Activity {
  inFlight: number
  /** Whether the reservation was used since the last renewal. */
  wasUsed: boolean
}

/** The reservations of one member's transactions. */
class Reserver {
  readonly #queue: ReservationQueue
  readonly #lease: number
  readonly #propose: Raft["Service"]["propose"]
  readonly #scope: Scope
  readonly #active = new Map<string, Activity>()
  readonly #fork: PendingReleases.Fork
  /** The names of the latest remote transactions that have ended. */
  readonly #released = new Set<string>()

  constructor(
    queue: ReservationQueue,
    lease: number,
    propose: Raft["Service"]["propose"],
    scope: Scope,
    fork: PendingReleases.Fork
  ) {
    this.#fork = fork
    this.#queue = queue
    this.#lease = lease
    this.#propose = propose
    this.#scope = scope
  }

  /** Appends a reservation. If that fails, the transaction continues optimistically. */
  reserve(contention: Contention): Effect.Effect<void> {
    contention.lease = this.#lease
    return this.send("reserve", contention.name, contention.startsReserved !== true)
  }

  /** Waits for earlier reservations, then runs `work`. Meanwhile, renews the transaction's own reservation. */
  inTurn<A, E>(contention: Contention | undefined, work: Effect.Effect<A, E>, position?: number): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      if (this.#queue.isEmpty) return work
      const queued = Effect.andThen(this.#queue.wait(position ?? this.#queue.positionOf(contention?.name)), work)
      if (contention === undefined || !this.#queue.has(contention.name)) return queued
      contention.lease ??= this.#lease
      const known = this.#active.get(contention.name)
      const activity = known ?? { inFlight: 0, wasUsed: false }
      this.#active.set(contention.name, activity)
      activity.inFlight++
      const renewing = known === undefined
        ? Effect.forkIn(this.#renew(contention.name, activity), this.#scope)
        : Effect.void
      return Effect.onExitPrimitive(Effect.andThen(renewing, queued), () => {
        activity.inFlight--
        activity.wasUsed = true
        return undefined
      })
    })
  }

  /**
   * Releases a reservation in the background. If `contention.lease` is set, the release is sent even if the reservation
   * has not reached this member's queue yet.
   */
  release(contention: Contention): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (contention.lease === undefined && !this.#queue.has(contention.name)) return Effect.void
      contention.lease = undefined
      return this.#fork(this.send("release", contention.name))
    })
  }

  /**
   * Releases the reservation of a remote transaction. The client's request can overtake the reservation, which another
   * member may be proposing, so this member remembers the name for `releaseLate`.
   */
  unreserve(name: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#released.add(name)
      const [oldest = name] = this.#released
      if (this.#released.size > maxReleased) this.#released.delete(oldest)
      return this.release({ name, conflicts: 0 })
    })
  }

  /** Releases each reservation that reaches the head of the queue after its transaction has ended. */
  readonly releaseLate: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    const { head } = this.#queue
    if (head !== undefined && this.#released.has(head.name)) yield* this.release({ name: head.name, conflicts: 0 })
    yield* this.#queue.until(() => this.#queue.head !== head)
  }))

  #renew(name: string, activity: Activity): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      for (let count = 0; this.#queue.has(name); count++) {
        yield* Effect.sleep(this.#lease / renewalsPerLease)
        const isUsed = activity.inFlight > 0 || activity.wasUsed
        activity.wasUsed = false
        if (isUsed && count < maxRenewals && this.#queue.has(name)) yield* this.send("renew", name)
      }
      this.#active.delete(name)
    })
  }

  send(action: ControlFields["reservation"]["action"], name: string, skipsBarrier = false): Effect.Effect<void> {
    return Effect.ignore(
      this.#propose(encodeV2({ kind: "reservation", action, name, lease: this.#lease, skipsBarrier }))
    )
  }
}

export class Reservations {
  readonly #barrier: WriteBarrier
  readonly #queue: ReservationQueue
  readonly #lease: number
  /**
   * The last transaction that used the write connection. It can continue without a replay.
   */
  #loaded: Transaction | undefined

  constructor(clock: Clock.Clock, lease: number) {
    this.#queue = new ReservationQueue(clock)
    this.#barrier = new WriteBarrier(clock, this.#queue)
    this.#lease = lease
  }

  /**
   * Waits for the reservations that are queued now. Background commands wait like writers, because applying a command
   * rolls back the open transaction.
   */
  readonly awaitTurn: Effect.Effect<void> = Effect.suspend(() => this.#queue.wait(this.#queue.positionOf(undefined)))

  readonly has = (name: string): boolean => this.#queue.has(name)

  /** Wraps a state machine, and takes the reservation commands out of its log. */
  intercept(machine: StateMachine["Service"]): StateMachine["Service"] {
    const apply = (entries: ReadonlyArray<Entry>) =>
      Effect.suspend(() => {
        const reports: Array<ControlFields["reservation"]> = []
        const commands = entries.filter(({ now = 0, payload }) => {
          const reservation = decodeReservation(payload)
          if (reservation === undefined) return true
          if (isReport(reservation)) reports.push(reservation)
          else this.#queue.apply(reservation, now)
          return false
        })
        if (!this.#queue.isEmpty) this.#queue.expire(entries.at(-1)?.now ?? 0)
        if (commands.length > 0) this.#loaded = undefined
        if (commands.length === entries.length) return machine.apply(entries)
        return Effect.map(commands.length === 0 ? Effect.succeed([]) : machine.apply(commands), (replies) => {
          for (const report of reports) this.#barrier.apply(report)
          // If `machine` stopped at an unsupported command, reply only to the entries up to that command.
          const answered = replies.length < commands.length
            ? entries.slice(0, entries.findIndex((entry) => entry === commands[replies.length - 1]) + 1)
            : entries
          let next = 0
          return answered.map((entry) => entry === commands[next] ? replies[next++] : undefined)
        })
      })
    return { ...machine, apply }
  }

  /** Wraps a member's backend, so that its writers take and respect reservations. */
  wrap(
    backend: Backend,
    raft: Pick<Raft["Service"], "propose" | "status">,
    format: FormatUpgrade
  ): Effect.Effect<Backend, never, Scope> {
    return Effect.gen({ self: this }, function*() {
      const fork = yield* PendingReleases.make
      const reserver = new Reserver(this.#queue, this.#lease, raft.propose, yield* Effect.scope, fork)
      const { id } = yield* raft.status
      yield* Effect.forkScoped(this.#barrier.run(id, this.#lease, (action, name) => reserver.send(action, name)))
      yield* Effect.forkScoped(reserver.releaseLate)
      const writers = Effect.map(
        raft.status,
        ({ members }) => members.filter(({ isWitness }) => isWitness !== true).map((member) => member.id)
      )
      return this.#backendOf(backend, reserver, format, writers)
    })
  }

  #backendOf(
    backend: Backend,
    reserver: Reserver,
    format: FormatUpgrade,
    writers: Effect.Effect<ReadonlyArray<string>>
  ): Backend {
    const release = (contention: Contention | undefined) =>
      contention === undefined ? Effect.void : reserver.release(contention)
    return {
      ...backend,
      release,
      unreserve: (name) => reserver.unreserve(name),
      execute: (transaction, request) =>
        Effect.suspend(() => {
          const { contention } = transaction
          const statement = Effect.suspend(() => {
            this.#loaded = transaction
            return backend.execute(transaction, request)
          })
          const afterBarrier = Effect.suspend(() =>
            contention?.lease === undefined || contention.startsReserved !== true
              ? statement
              : Effect.andThen(this.#barrier.wait(contention.name, this.#lease, writers), statement)
          )
          const execute = reserver.inTurn(contention, afterBarrier)
          const reserves = contention !== undefined && format.version === 2 && this.#reserves(transaction, contention)
          return reserves ? Effect.andThen(reserver.reserve(contention), execute) : execute
        }),
      // Release the reservation now, because a write in an `afterCommit` callback would wait for it.
      check: (transaction, options) => Effect.tap(backend.check(transaction, options), release(transaction.contention)),
      commit: (command) => {
        const contention = command instanceof Transaction ? command.contention : undefined
        const commit = this.#barrier.track(
          contention?.name,
          (position) => reserver.inTurn(contention, Effect.suspend(() => backend.commit(command)), position)
        )
        return Effect.tap(commit, (reply) => "conflict" in reply ? Effect.void : release(contention))
      }
    }
  }

  /** Determines whether a transaction reserves before its next statement. An attempt reserves at most once. */
  #reserves(transaction: Transaction, contention: Contention): boolean {
    if (this.#loaded !== transaction) transaction.replayed += transaction.replayCost
    transaction.hasReserved ||= this.#queue.has(contention.name)
    const isDue = contention.startsReserved === true || transaction.replayed > maxReplay || isStarving(contention)
    if (transaction.hasReserved || !isDue) return false
    transaction.hasReserved = true
    return true
  }
}

export const make = ({ reservationLease = defaultLease }: Options): Effect.Effect<Reservations> =>
  Effect.flatMap(Clock.Clock, (clock) => {
    const lease = Math.ceil(Millis.of(reservationLease))
    if (lease > 0 && Number.isSafeInteger(lease)) return Effect.succeed(new Reservations(clock, lease))
    return Effect.die(
      new RangeError(`reservationLease is ${String(reservationLease)}, but must be a finite duration above 0`)
    )
  })
