/** A member without a log or a database. Each statement has one parameter, which names it. */
import { vi } from "@effect/vitest"
import { Clock, Effect, type Fiber, Latch } from "effect"
import { ReservationQueue } from "../../../../../src/internal/member/transactions/reservationQueue.ts"
import { Turns } from "../../../../../src/internal/member/transactions/turns.ts"
import { Seat } from "../../../../../src/internal/member/transactions/waves/seat.ts"
import type { Host } from "../../../../../src/internal/member/transactions/waves/waveTurn.ts"
import { type Backend, type Contention, Transaction } from "../../../../../src/internal/statements/backend.ts"
import type { Request } from "../../../../../src/internal/statements/protocol/statement.ts"

export const insert = "INSERT INTO orders (tag) VALUES (?)"

export const requestOf = (name: string, sql = insert): Request => ({
  sql,
  params: [name],
  form: "rows",
  bigints: false,
  at: 0,
  seed: name
})

export const seatOf = (name: string, changes: Partial<Contention> = {}): Seat => {
  const contention = { name, conflicts: 0, takesTurns: true, ...changes }
  return new Seat(new Transaction(false, contention), contention, insert)
}

/** Lets the other fibers run until they wait. */
export const settle = Effect.replicateEffect(Effect.yieldNow, 10, { discard: true })

export const start = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<Fiber.Fiber<A, E>> =>
  Effect.tap(Effect.forkChild(effect, { startImmediately: true }), settle)

export const make = Effect.fnUntraced(function*() {
  /** The requests that have reached the database or the log. */
  const calls: Array<string> = []
  const note = (call: string) => Effect.sync(() => void calls.push(call))
  const unused = () => Effect.die("a wave does not read")
  const alone = {
    catchUp: unused,
    read: unused,
    view: unused,
    execute: vi.fn<Backend["execute"]>((_, { seed }) => Effect.as(note(`${seed} alone`), { rows: [] })),
    check: () => note("check"),
    commit: vi.fn<Backend["commit"]>(() => Effect.as(note("commit alone"), { resultSets: [] })),
    forget: vi.fn<Backend["forget"]>(() => Effect.void),
    release: ({ name }: Contention) => note(`release ${name}`),
    unreserve: (name: string) => note(`unreserve ${name}`)
  }
  const queue = new ReservationQueue(yield* Clock.Clock)
  const hasReservation = vi.spyOn(queue, "has").mockReturnValue(true)
  const isLogged = Latch.makeUnsafe()
  const turns = new Turns(queue, alone, {
    acquire: () => isLogged.await,
    renew: () => Effect.void,
    send: () => Effect.void
  })
  const isHot = vi.spyOn(turns.hot, "needsTurn").mockReturnValue(true)
  yield* Effect.forkChild(turns.run("turn"))
  const execute: Host["execute"] = (transaction, request) =>
    Effect.sync(() => {
      transaction.steps.push(request)
      calls.push(transaction.steps.map(({ seed }) => seed).join("+"))
      return { rows: [] }
    })
  const commit: Host["commit"] = ({ contention }, holder) =>
    Effect.sync(() => {
      calls.push(`commit ${contention?.name}${turns.heldBy(holder.name) === undefined ? " too late" : ""}`)
      return { resultSets: [] }
    })
  const host = {
    turns,
    alone,
    lease: 500,
    allowsTurns: vi.fn(() => true),
    execute: vi.fn(execute),
    commit: vi.fn(commit)
  }
  return { calls, commit, execute, grant: Effect.andThen(isLogged.open, settle), hasReservation, host, isHot }
})
