/**
 * Gives the engine its inputs, and carries out its outputs. No other module makes a step of the engine.
 *
 *   transport ──┐                          ┌─► writer  ─► Storage, then the messages that waited for it
 *   timer ──────┼─► inbox ─► loop ─► outputs ─► sender ─► Transport
 *   requests ───┘     ▲                    └─► applier ─► StateMachine, then the callers
 *                     └───── persisted, applied, unsent ─────┘
 *
 * Each turn takes all that has arrived, so that one disk write and one message to each member serve many inputs. A turn
 * is synchronous, so no other code runs in the middle of one.
 */
import * as Effect from "effect/Effect"
import type { Input } from "../../engine/data/Input.ts"
import type { Next } from "../../engine/data/Next.ts"
import type { Output } from "../../engine/data/Output.ts"
import type { State } from "../../engine/data/State.ts"
import * as Engine from "../../engine/Engine.ts"
import { Fatal } from "../../RaftError.ts"
import { SerialTasks } from "../primitives/serialTasks.ts"
import type { EngineClock } from "./engineClock.ts"
import { DiskStall } from "./health/diskStall.ts"
import * as Outputs from "./outputs.ts"
import { referralOf } from "./requests/leaderRouting.ts"
import type { Timer } from "./timer.ts"

/**
 * The state of a node. The loop replaces it in each turn. Between turns, `peerHandshake.ts` adds what peers tell about
 * themselves. All other modules only read it once the node runs.
 */
export interface Current {
  state: State
}

export interface Options extends Outputs.Parts {
  readonly current: Current
  /** The outputs that `Engine.start` returned. */
  readonly first: ReadonlyArray<Output>
  /** `Engine.stepAll`, which may also write a journal. */
  readonly step: typeof Engine.stepAll
  readonly clock: EngineClock
  readonly timer: Timer
  /** Called with each new state, before any of its outputs are carried out. */
  readonly onState: () => void
  /** How long the disk may be busy with one batch before the engine is told, in milliseconds. */
  readonly maxDiskStall: number
  /** Called after each turn. The next turn waits for the effect that it returns. */
  readonly onTurn: (before: State, after: State) => Effect.Effect<void> | undefined
}

/** Returns everything that has come since the last turn, in the order in which the engine must hear it. */
const gather = (state: State, now: number, stall: DiskStall, options: Options): ReadonlyArray<Input> => {
  const { applier, commands, inbox, operations, reads } = options
  const inputs: Array<Input> = inbox.drain(now)
  const isStalled = stall.isSure(now)
  if (isStalled !== state.isStalled) inputs.push({ _tag: "DiskStalled", now, isStalled })
  const isBlocked = applier.blocked.isOpen()
  if (isBlocked !== (state.isBlocked === true)) inputs.push({ _tag: "Applied", now, index: applier.applied, isBlocked })
  for (const input of commands.collect(now, state)) inputs.push(input)
  const { isAwaited } = referralOf(state)
  for (const input of reads.collect(now, isAwaited)) inputs.push(input)
  for (const input of operations.collect(now, isAwaited)) inputs.push(input)
  // Last: a node that woke late first hears what the others said in the meantime, and then judges their silence.
  if (now >= Engine.deadline(state)) inputs.push({ _tag: "Timer", now })
  return inputs
}

/** Runs the node until something fails. */
export const run = (options: Options): Effect.Effect<never, Fatal> => {
  const { applier, clock, commands, current, first, inbox, onState, onTurn, operations, reads } = options
  const { tail, timer, writer } = options
  const stall = new DiskStall(writer, options.maxDiskStall)
  let slept = clock.slept
  let wasAwaited = true

  /** When the oldest read or change of members expires. */
  const expiry = (): number => Math.min(reads.callers.expiry, operations.expiry)

  const carryOut = (now: number, [after, outputs]: Next): void => {
    tail.release(after.durability.durable, Engine.unwanted(after))
    current.state = after
    onState()
    for (const output of outputs) Outputs.perform(output, options, now, after)
    // The write begins before the state machine works, because other nodes may wait for the write.
    writer.start()
    applier.start()
  }

  const turn = (): Effect.Effect<void> => {
    const now = clock.now()
    const asleep = clock.slept - slept
    slept = clock.slept
    const before = Engine.sleep(current.state, asleep)
    // Somebody may only have set the wall clock, and no caller has waited longer by that.
    if (asleep > 0) { for (const { callers } of [commands, reads, operations]) callers.postpone(asleep) }
    carryOut(now, options.step(before, gather(before, now, stall, options)))
    const { state } = current
    commands.endTurn(now, state)
    // Requests that have waited for a leader are handed over in the next turn.
    const { isAwaited } = referralOf(state)
    if (wasAwaited && !isAwaited) inbox.wake()
    wasAwaited = isAwaited
    if (now >= expiry()) {
      for (const requests of [reads, operations]) requests.expire(now)
    }
    return onTurn(before, state) ?? Effect.void
  }

  const setTimer = (): void => {
    const { state } = current
    // A stall that the engine knows of needs no timer: the end of the write wakes the loop.
    const stalledAt = state.isStalled ? Number.POSITIVE_INFINITY : stall.deadline
    timer.set(Math.min(Engine.deadline(state), expiry(), stalledAt, commands.deadline(clock.now(), state)))
  }

  const next = (): Effect.Effect<void> | undefined => {
    if (inbox.takeNews()) return turn()
    // Only when no turn is due: an answered caller often asks again at once, and that turn moves the deadline.
    setTimer()
    // If the deadline has passed already, the timer has woken the loop.
    return inbox.takeNews() ? turn() : undefined
  }

  const turns = new SerialTasks<never>({ next })
  const begin = Effect.suspend(() => {
    inbox.listen({
      wake: turns.startSoon,
      awaitsMessage: (message) => Engine.awaitsMessage(current.state, message),
      awaitsDisk: () => tail.isFull || Engine.awaitsDisk(current.state),
      awaitsMachine: () => Engine.awaitsMachine(current.state)
    })
    carryOut(clock.now(), [current.state, first])
    return turns.run
  })
  // A defect is a broken invariant of the engine. None of the outputs of that step were carried out.
  return Effect.catchDefect(begin, (cause) => Effect.fail(new Fatal({ reason: "Invariant", cause })))
}
