/**
 * What a node does when it is closed, before it stops: it hands leadership over, and answers the requests under way.
 *
 * Otherwise the others would notice only after an election timeout that their leader is gone, and callers would not
 * learn what became of their commands.
 */
import * as Effect from "effect/Effect"
import * as Engine from "../../engine/Engine.ts"
import { Fatal } from "../../RaftError.ts"
import type { CommandSource } from "../driver/commandSource.ts"
import type { EngineClock } from "../driver/engineClock.ts"
import type { Current } from "../driver/loop.ts"
import type { AdminRequests } from "../driver/requests/adminRequests.ts"
import type { Reads } from "../driver/requests/reads.ts"

export interface Options {
  readonly clock: EngineClock
  readonly current: Current
  readonly commands: CommandSource
  readonly reads: Reads
  readonly operations: AdminRequests
  /** How long all of it may take, in milliseconds. */
  readonly shutdownTimeout: number
}

/** The pause between two checks of `waitUntil`, in milliseconds. */
const pause = 2

/**
 * How many turns of the event loop `waitUntil` waits while the clock stands still. Nodes in memory need far fewer for
 * an election.
 */
const maxTurns = 1000

/**
 * Waits until `isDone` returns true, but not beyond `end`. The clock of a test may stand still, with nobody left to
 * advance it. In that case the wait ends after `maxTurns` turns of the event loop.
 */
const waitUntil = Effect.fnUntraced(function*(clock: EngineClock, isDone: () => boolean, end: number) {
  const begin = clock.now()
  for (let turn = 0; !isDone() && clock.now() < end; turn++) {
    const isStill = clock.now() === begin
    if (isStill && turn === maxTurns) return
    yield* isStill ? Effect.yieldNow : Effect.sleep(pause)
  }
})

/** Returns once the node may stop. */
export const farewell = Effect.fnUntraced(function*(options: Options) {
  const { clock, commands, current, operations, reads, shutdownTimeout } = options
  const end = clock.now() + shutdownTimeout
  if (shutdownTimeout === 0) return
  const successor = Engine.successor(current.state)
  if (successor !== undefined) {
    const handover = Effect.interruptible(
      Effect.exit(operations.transfer(successor, `${current.state.id} is being stopped`))
    )
    const transfer = yield* Effect.forkChild(handover, { startImmediately: true })
    // After an election timeout the others elect a leader by themselves, unless they are being stopped as well.
    const latest = Math.min(end, clock.now() + current.state.settings.electionTimeout)
    yield* waitUntil(clock, () => transfer.pollUnsafe() !== undefined, latest)
  }
  const callers = [commands, reads, operations].map((each) => each.callers)
  for (const each of callers) each.close(new Fatal({ reason: "Stopped", cause: new Error("its scope is closing") }))
  yield* waitUntil(clock, () => callers.every(({ isIdle }) => isIdle), end)
})
