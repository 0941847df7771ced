/** Takes the turn of one wave, and serves the requests of its seats until each commits or continues alone. */
import * as Effect from "effect/Effect"
import { PreventSchedulerYield } from "effect/Scheduler"
import type { Backend, Contention, Transaction } from "../../../statements/backend.ts"
import { Conflict, describeStatement, waveFailed } from "../../../statements/openTransaction.ts"
import { isBlindInsert, isBlindWrite } from "../../../statements/parsing/blindWrite.ts"
import type { Reply, Request, Step } from "../../../statements/protocol/statement.ts"
import { Strength } from "../reservationQueue.ts"
import { tick, type Turns } from "../turns.ts"
import type { Seat } from "./seat.ts"
import { isTimeout, SharedTransaction } from "./sharedTransaction.ts"
import { Wave } from "./wave.ts"
import type { WavePolicy } from "./wavePolicy.ts"

export interface Host {
  readonly turns: Turns
  /** Serves the transactions that are in no wave. */
  readonly alone: Backend
  /** The lease of a reservation, in milliseconds. */
  readonly lease: number
  readonly allowsTurns: () => boolean
  /** Executes a statement without taking a reservation. */
  readonly execute: Backend["execute"]
  /** Commits a transaction in the turn of `holder`, which keeps the turn. */
  readonly commit: (transaction: Transaction, holder: Contention) => ReturnType<Backend["commit"]>
}

const withoutYield = Effect.provideService(PreventSchedulerYield, true)

export class WaveTurn {
  readonly #host: Host
  readonly #policy: WavePolicy
  readonly #holder: Contention
  readonly #shared: SharedTransaction
  readonly #wave = new Wave(() => this.#shared.reset())
  /** The number of seats when the wait for the turn ended. */
  #size: number | undefined

  /** `name` is unique in the cluster. */
  constructor(host: Host, policy: WavePolicy, name: string) {
    this.#host = host
    this.#policy = policy
    this.#holder = { name, conflicts: 0, takesTurns: true }
    this.#shared = new SharedTransaction({ execute: host.execute, forget: host.alone.forget }, this.#holder)
  }

  get hasRoom(): boolean {
    return this.#size === undefined && this.#wave.seats.length < this.#policy.size
  }

  get holdsTurn(): boolean {
    return this.#host.turns.heldBy(this.#holder.name) !== undefined
  }

  add(seat: Seat): void {
    this.#wave.add(seat)
  }

  leave(seat: Seat): void {
    this.#wave.leave(seat)
    if (this.#size === undefined && this.#wave.seats.length === 0) this.#host.turns.leave(this.#holder.name)
  }

  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { turns } = this.#host
    const { name } = this.#holder
    const wave = this.#wave
    yield* turns.take(name, Strength.advisory, false)
    const size = this.#size = wave.seats.length
    // A single transaction needs no wave, and simply gets the turn.
    if (size > 1 && this.holdsTurn) yield* this.#serve()
    for (const { transaction } of wave.seats) transaction.strength = Strength.advisory
    const [successor] = wave.seats
    if (successor === undefined) turns.leave(name)
    else turns.handOver(name, successor.contention.name, successor.transaction.isRemote)
    wave.end()
    if (wave.isBroken) this.#policy.onBroken(size)
    else this.#policy.onWhole(size)
    yield* this.#shared.forgetOutdated
  })

  /** Must be called when `run` has ended or was interrupted, so that no seat waits any longer. */
  close(): void {
    this.#size ??= 0
    this.#wave.end()
  }

  readonly #serve = Effect.fnUntraced({ self: this }, function*() {
    const wave = this.#wave
    wave.start()
    for (;;) {
      // Each commit makes the running seats replay their writes, so the ready ones wait for them for one tick.
      yield* Effect.timeoutOption(wave.settled, tick)
      // Let the last seat reach its wait. Otherwise its commit would not be proposed in its place.
      yield* Effect.yieldNow
      wave.commitReady()
      const turn = this.#host.turns.heldBy(this.#holder.name)
      if (turn === undefined || !wave.isRunning) return
      turn.chain.flush()
    }
  })

  execute(seat: Seat, request: Request): ReturnType<Backend["execute"]> {
    const next: ReturnType<Backend["execute"]> = Effect.flatMap(seat.wait, () => {
      if (seat.state !== "Running") return this.#alone(seat, () => this.#host.alone.execute(seat.transaction, request))
      if (!isBlindWrite(request.sql)) {
        this.#policy.onUnfit(seat.insert)
        this.#wave.askForTurn(seat)
        return next
      }
      // The lease makes the client validate a failure.
      seat.contention.lease ??= this.#host.lease
      return Effect.flatMap(this.#shared.execute(this.#wave.seats, seat, request), (result) => {
        if (isTimeout(result)) {
          seat.transaction.end = "rolled back"
          this.#stepOut(seat)
          return Effect.succeed(result)
        }
        if (result === "Outdated") return next
        if ("rows" in result) return Effect.succeed(result)
        if (seat.state !== "Running") return next
        if (result instanceof Conflict) {
          this.#onConflict(this.#wave.seats, result.statement)
          this.#wave.doomAll()
        } else {
          // The error may come from a write of another seat, so the statement runs again in a serial order.
          this.#wave.askForTurn(seat)
        }
        return next
      })
    })
    // A yield before the first write would let a later seat take its key.
    return this.#stepOutOnError(seat, seat.state === "Waiting" ? withoutYield(next) : next)
  }

  /** The successor's check waits for the earlier commits, so an error of the application does not cause a retry. */
  check(seat: Seat, check: ReturnType<Backend["check"]>): ReturnType<Backend["check"]> {
    if (seat.state === "Running") this.#wave.askForTurn(seat)
    return this.#stepOutOnError(seat, Effect.andThen(seat.wait, () => this.#alone(seat, () => check)))
  }

  commit(seat: Seat): ReturnType<Backend["commit"]> {
    const { contention, transaction } = seat
    const lost: Reply = { conflict: waveFailed }
    const sent = Effect.suspend(() => {
      if (seat.state === "Running") this.#wave.askToCommit(seat)
      return Effect.flatMap(seat.wait, () => {
        if (seat.state === "Alone") return this.#host.alone.commit(transaction)
        // The transaction has no reservation of its own to release.
        contention.lease = undefined
        return seat.state === "Doomed" ? Effect.succeed(lost) : this.#host.commit(transaction, this.#holder)
      })
    })
    // A yield before the proposal would let a later commit overtake it.
    return Effect.map(this.#stepOutOnError(seat, withoutYield(sent)), (reply) => {
      if (!("conflict" in reply) || seat.writes.length === 0) return reply
      if (seat.state === "Committing") this.#onConflict([seat], reply.conflict)
      return lost
    })
  }

  /** A transaction may continue or be validated after a failed request, and then needs the earlier commits. */
  #stepOut(seat: Seat): void {
    if (seat.state === "Running") this.#wave.askForTurn(seat)
    else this.leave(seat)
  }

  #stepOutOnError<A, E>(seat: Seat, request: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.onExitPrimitive(request, (exit) => void (exit._tag === "Failure" && this.#stepOut(seat)))
  }

  /** Serves a request of a seat that has left the wave. */
  #alone<A, E>(seat: Seat, request: () => Effect.Effect<A, E>): Effect.Effect<A, E | Conflict> {
    if (seat.state === "Doomed") {
      seat.contention.lease = undefined
      return Effect.fail(new Conflict(waveFailed))
    }
    if (seat.writes.length === 0) return request()
    return Effect.mapError(request(), (error) => error instanceof Conflict ? new Conflict(waveFailed) : error)
  }

  /** Learns from a result of these seats that did not hold. */
  #onConflict(seats: ReadonlyArray<Seat>, statement: string): void {
    const isCause = (step: Step) => describeStatement(step) === statement
    const seat = seats.find(({ writes }) => writes.some(isCause))
    const [first] = seat?.writes ?? []
    this.#policy.onBroken(this.#size ?? 0)
    this.#wave.isBroken = true
    if (seat === undefined || first === undefined) return
    // The seats are retried together, so they would conflict with each other next.
    this.#host.turns.hot.heat(first)
    // Only the first inserts are certain to run in the order of the commits.
    if (!isCause(first) && seat.writes.some((step) => isCause(step) && isBlindInsert(step.sql))) {
      this.#policy.onUnfit(seat.insert)
    }
  }
}
