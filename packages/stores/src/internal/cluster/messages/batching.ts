/**
 * Batches concurrent writes into few commands. Items that arrive while a command is in flight join the next batch, so a
 * single caller never waits for a batch to fill.
 */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { isOutage } from "../mailboxRequests.ts"

/** A batch waits at most this many milliseconds for the previous one, so that callers do not queue in an outage. */
const maxDelay = 50

/** The approximate size limit of a batch, in characters. A single item may exceed the limit. */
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

/**
 * Stores a batch. If the batch is rejected, stores each item separately so that a bad item fails only its own caller.
 * An outage fails all callers without this second attempt. Trying again would double their wait, and the new error
 * could hide that the batch's outcome is unknown.
 */
const storeAll = <A, B, E>(store: Options<A, B, E>["store"], batch: ReadonlyArray<Pending<A, B, E>>) => {
  const storeOne = ({ result, item }: Pending<A, B, E>) =>
    Deferred.complete(result, Effect.map(Effect.suspend(() => store([item])), (results) => results?.[0]))
  const separately = Effect.forEach(batch, storeOne, { concurrency: "unbounded", discard: true })
  if (batch.length === 1) return separately
  return Effect.matchCauseEffect(Effect.suspend(() => store(batch.map(({ item }) => item))), {
    onSuccess: (results) =>
      Effect.forEach(batch, ({ result }, index) => Deferred.succeed(result, results?.[index]), { discard: true }),
    onFailure: (cause) =>
      isOutage(Cause.squash(cause))
        ? Effect.forEach(batch, ({ result }) => Deferred.failCause(result, cause), { discard: true })
        : separately
  })
}

/** Creates a function that stores one item. Closing the scope interrupts the callers that are still waiting. */
export const make = Effect.fnUntraced(function*<A, B, E>({ sizeOf, store }: Options<A, B, E>) {
  const scope = yield* Effect.scope
  const waiting: Array<Pending<A, B, E>> = []
  /** The results that callers wait for, whether their items are queued or in flight. */
  const awaited = new Set<Deferred.Deferred<B | undefined, E>>()
  let isFlushing = false
  let isClosed = false

  yield* Scope.addFinalizer(
    scope,
    Effect.suspend(() => {
      isClosed = true
      return Effect.forEach([...awaited], Deferred.interrupt, { discard: true })
    })
  )

  const takeBatch = (): ReadonlyArray<Pending<A, B, E>> => {
    let characters = 0
    const end = waiting.findIndex(({ item }, index) => (characters += sizeOf(item)) > maxCharacters && index > 0)
    return waiting.splice(0, end < 0 ? waiting.length : end)
  }

  /**
   * Yields until no more items arrive. This lets other runnable callers join the batch. With 64 callers, it saves a
   * tenth of the work per request.
   */
  const fillBatch = Effect.gen(function*() {
    for (let yields = 0, count = 0; yields < maxYields && count < waiting.length; yields++) {
      count = waiting.length
      yield* Effect.yieldNow
    }
  })

  const flush = Effect.gen(function*() {
    while (waiting.length > 0) {
      yield* fillBatch
      const command = yield* Effect.forkIn(storeAll(store, takeBatch()), scope, { startImmediately: true })
      yield* Effect.timeoutOption(Fiber.await(command), maxDelay)
    }
    isFlushing = false
  })

  const enqueue = (item: A, result: Pending<A, B, E>["result"]): Effect.Effect<unknown> => {
    if (isClosed) return Deferred.interrupt(result)
    awaited.add(result)
    waiting.push({ item, result })
    if (isFlushing) return Effect.void
    isFlushing = true
    return Effect.forkIn(flush, scope, { startImmediately: true })
  }

  // Only the wait is interruptible. An interruption between setting `isFlushing` and forking would block all callers.
  return (item: A): Effect.Effect<B | undefined, E> =>
    Effect.uninterruptibleMask((restore) => {
      const result = Deferred.makeUnsafe<B | undefined, E>()
      return enqueue(item, result).pipe(
        Effect.andThen(restore(Deferred.await(result))),
        Effect.ensuring(Effect.sync(() => awaited.delete(result)))
      )
    })
})
