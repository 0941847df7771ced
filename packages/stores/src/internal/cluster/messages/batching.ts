/**
 * Stores what many callers have by few commands. What comes while a command is under way goes with the next one. So a
 * lone caller never waits for others.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"

/** So long a command may hold up the next one, in milliseconds. In an outage callers must not wait for each other. */
const longest = 50

/** About so many characters go together at most, unless a single item has more. */
const mostCharacters = 100_000

/** So often others may run before a command. There may always be more callers. */
const mostTurns = 8

export interface Options<A, B, E> {
  /** Stores all items or none, and may be asked twice. Returns the answer to each, if there is any. */
  readonly store: (items: ReadonlyArray<A>) => Effect.Effect<ReadonlyArray<B> | void, E>
  /** How many characters an item has. */
  readonly sizeOf: (item: A) => number
}

interface Waiting<A, B, E> {
  readonly item: A
  readonly answer: Deferred.Deferred<B | undefined, E>
}

/** Makes the function that stores an item. When the scope closes, those who still wait are interrupted. */
export const make = Effect.fnUntraced(function*<A, B, E>({ sizeOf, store }: Options<A, B, E>) {
  const scope = yield* Effect.scope
  const waiting: Array<Waiting<A, B, E>> = []
  let isUnderWay = false
  let isClosed = false

  const giveUp = (batch: ReadonlyArray<Waiting<A, B, E>>) =>
    Effect.forEach(batch, ({ answer }) => Deferred.interrupt(answer), { discard: true })

  yield* Scope.addFinalizer(
    scope,
    Effect.suspend(() => {
      isClosed = true
      return giveUp(waiting)
    })
  )

  const storeAlone = ({ answer, item }: Waiting<A, B, E>) =>
    Effect.asVoid(Deferred.complete(answer, Effect.map(store([item]), (answers) => answers?.[0])))

  /** If one of the items is refused, each is stored by itself, so that only its own caller hears of that. */
  const storeAll = (batch: ReadonlyArray<Waiting<A, B, E>>) => {
    const alone = Effect.forEach(batch, storeAlone, { concurrency: "unbounded", discard: true })
    if (batch.length === 1) return alone
    return Effect.matchCauseEffect(store(batch.map(({ item }) => item)), {
      onSuccess: (answers) =>
        Effect.forEach(batch, ({ answer }, place) => Deferred.succeed(answer, answers?.[place]), { discard: true }),
      onFailure: () => alone
    }).pipe(Effect.onInterrupt(() => giveUp(batch)))
  }

  const takeBatch = (): ReadonlyArray<Waiting<A, B, E>> => {
    let characters = 0
    const end = waiting.findIndex(({ item }, place) => (characters += sizeOf(item)) > mostCharacters && place > 0)
    return waiting.splice(0, end < 0 ? waiting.length : end)
  }

  /**
   * Lets others run until they have nothing more to store. On a busy machine many callers are ready to run, and with 64
   * of them this saves a tenth of the work for a request.
   */
  const gather = Effect.gen(function*() {
    for (let [turn, count] = [0, 0]; turn < mostTurns && count < waiting.length; turn++) {
      count = waiting.length
      yield* Effect.yieldNow
    }
  })

  const storeWaiting = Effect.gen(function*() {
    while (waiting.length > 0) {
      yield* gather
      const command = yield* Effect.forkIn(storeAll(takeBatch()), scope, { startImmediately: true })
      yield* Effect.timeoutOption(Fiber.await(command), longest)
    }
    isUnderWay = false
  })

  return Effect.fnUntraced(function*(item: A): Effect.fn.Return<B | undefined, E> {
    if (isClosed) return yield* Effect.interrupt
    const answer = yield* Deferred.make<B | undefined, E>()
    waiting.push({ item, answer })
    if (!isUnderWay) {
      isUnderWay = true
      yield* Effect.forkIn(storeWaiting, scope, { startImmediately: true })
    }
    return yield* Deferred.await(answer)
  })
})
