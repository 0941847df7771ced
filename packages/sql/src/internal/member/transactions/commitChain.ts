/**
 * The commits in flight of one turn. The next transaction runs on top of them, and they are proposed together and in
 * order, so that one replication round commits them all. Each is validated as usual.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { PreventSchedulerYield } from "effect/Scheduler"
import type { Backend, Transaction } from "../../statements/backend.ts"
import { Conflict, predecessorFailed } from "../../statements/openTransaction.ts"
import type { Request } from "../../statements/protocol/statement.ts"

export class CommitChain {
  readonly #backend: Backend
  readonly #fence: Effect.Effect<void>
  /** Each latch opens with the outcome of its commit. */
  readonly #inFlight = new Map<Transaction, Latch.Latch>()
  /** Holds back the commits that are not proposed yet. */
  #batch = Latch.makeUnsafe()
  /** Whether a commit was interrupted or has timed out, and may still take effect. */
  #isInDoubt = false
  /** Whether a commit has had a reply, and so has outlasted the writes that were in flight when the turn began. */
  hasCommitted = false

  /** `fence` logs any entry. A member's proposals are logged in order, so it outlasts a commit that is in doubt. */
  constructor(backend: Backend, fence: Effect.Effect<void>) {
    this.#backend = backend
    this.#fence = fence
  }

  /** The number of commits in flight. */
  get length(): number {
    return this.#inFlight.size
  }

  /** Proposes the waiting commits before it returns. */
  flush(): void {
    const batch = this.#batch
    this.#batch = Latch.makeUnsafe()
    batch.openUnsafe()
  }

  /** Like `flush`, but a commit that joins later is proposed immediately. */
  close(): void {
    this.#batch.openUnsafe()
  }

  /** Waits until no commit is in flight. */
  readonly settled: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    this.flush()
    for (const ended of this.#inFlight.values()) yield* ended.await
    if (this.#isInDoubt) yield* this.#fence
    this.#isInDoubt = false
  })

  execute(transaction: Transaction, request: Request, mayOverlap: boolean): ReturnType<Backend["execute"]> {
    const backend = this.#backend
    const execute = Effect.suspend(() => backend.execute(transaction, request))
    const afterwards = Effect.andThen(this.settled, execute)
    if (!mayOverlap || this.#isInDoubt) return afterwards
    if (this.#inFlight.size === 0) return execute
    transaction.predecessors = this.#inFlight
    const executed = Effect.onExitPrimitive(execute, () => transaction.predecessors = undefined)
    // Without retries, a conflict can just mean that the result depends on a commit in flight.
    const mustWait = (error: unknown): boolean =>
      error instanceof Conflict &&
      (transaction.contention?.startsReserved === true || error.statement === predecessorFailed)
    return Effect.catchIf(executed, mustWait, () => Effect.andThen(backend.forget(transaction), afterwards))
  }

  commitAlone(transaction: Transaction): ReturnType<Backend["commit"]> {
    return Effect.andThen(this.settled, this.#commit(transaction, () => this.#backend.commit(transaction)))
  }

  /** Commits at the next `flush`. `onQueued` runs once the commit has its place. */
  commitInOrder(transaction: Transaction, onQueued?: () => void): ReturnType<Backend["commit"]> {
    const committed = this.#commit(transaction, () => {
      transaction.isOrdered = true
      onQueued?.()
      return this.#batch.whenOpen(Effect.suspend(() => this.#backend.commit(transaction)))
    })
    // A yield before the proposal would let a later commit or the release overtake it.
    return Effect.provideService(committed, PreventSchedulerYield, true)
  }

  #commit(transaction: Transaction, send: () => ReturnType<Backend["commit"]>): ReturnType<Backend["commit"]> {
    const ended = Latch.makeUnsafe()
    const sent = Effect.suspend(() => {
      this.#inFlight.set(transaction, ended)
      return send()
    })
    return Effect.onExitPrimitive(sent, (exit) => {
      if (exit._tag === "Success") this.hasCommitted = true
      else this.#isInDoubt = true
      this.#inFlight.delete(transaction)
      return ended.open
    })
  }
}
