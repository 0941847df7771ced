/**
 * Batches concurrent writes into few commands. Items that arrive while a command is in flight join the next batch, so a
 * single caller never waits for a batch to fill.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"

/** How long a command may delay the next, in milliseconds. During an outage, callers must not block each other. */
const maxDelay = 50

/** The approximate size limit of a batch, in characters. A single item may exceed it. */
const maxCharacters = 100_000

/** The maximum number of yields before a batch is sent, because callers may keep arriving. */
const maxYields = 8

export interface Options<A, B, E> {
  /** Stores all items or none, and must be idempotent. Returns one result per item, or nothing. */
  readonly store: (items: ReadonlyArray<A>) => Effect.Effect<ReadonlyArray<B> | void, E>
  /** The size of an item, in characters. */
  readonly sizeOf: (item: A) => number
}

interface Pending<A, B, E> {
  readonly item: A
  readonly result: Deferred.Deferred<B | undefined, E>
}

/** Creates a function that stores one item. Closing the scope interrupts the callers that are still waiting. */
export const make = Effect.fnUntraced(function*<A, B, E>({ sizeOf, store }: Options<A, B, E>) {
  const scope = yield* Effect.scope
  const waiting: Array<Pending<A, B, E>> = []
  let isFlushing = false
  let isClosed = false

  const interruptAll = (batch: ReadonlyArray<Pending<A, B, E>>) =>
    Effect.forEach(batch, ({ result }) => Deferred.interrupt(result), { discard: true })

  yield* Scope.addFinalizer(
    scope,
    Effect.suspend(() => {
      isClosed = true
      return interruptAll(waiting)
    })
  )

  const storeOne = ({ result, item }: Pending<A, B, E>) =>
    Effect.asVoid(Deferred.complete(result, Effect.map(store([item]), (results) => results?.[0])))

  /** If the batch fails, stores each item separately so that a rejected item fails only its own caller. */
  const storeAll = (batch: ReadonlyArray<Pending<A, B, E>>) => {
    const separately = Effect.forEach(batch, storeOne, { concurrency: "unbounded", discard: true })
    if (batch.length === 1) return separately
    return Effect.matchCauseEffect(store(batch.map(({ item }) => item)), {
      onSuccess: (results) =>
        Effect.forEach(batch, ({ result }, index) => Deferred.succeed(result, results?.[index]), { discard: true }),
      onFailure: () => separately
    }).pipe(Effect.onInterrupt(() => interruptAll(batch)))
  }

  const takeBatch = (): ReadonlyArray<Pending<A, B, E>> => {
    let characters = 0
    const end = waiting.findIndex(({ item }, index) => (characters += sizeOf(item)) > maxCharacters && index > 0)
    return waiting.splice(0, end < 0 ? waiting.length : end)
  }

  /**
   * Yields until no more items arrive. On a busy machine many callers are runnable; with 64 callers this saves a tenth
   * of the work per request.
   */
  const fillBatch = Effect.gen(function*() {
    for (let [yields, count] = [0, 0]; yields < maxYields && count < waiting.length; yields++) {
      count = waiting.length
      yield* Effect.yieldNow
    }
  })

  const flush = Effect.gen(function*() {
    while (waiting.length > 0) {
      yield* fillBatch
      const command = yield* Effect.forkIn(storeAll(takeBatch()), scope, { startImmediately: true })
      yield* Effect.timeoutOption(Fiber.await(command), maxDelay)
    }
    isFlushing = false
  })

  return Effect.fnUntraced(function*(item: A): Effect.fn.Return<B | undefined, E> {
    if (isClosed) return yield* Effect.interrupt
    const result = yield* Deferred.make<B | undefined, E>()
    waiting.push({ item, result })
    if (!isFlushing) {
      isFlushing = true
      yield* Effect.forkIn(flush, scope, { startImmediately: true })
    }
    return yield* Deferred.await(result)
  })
})
