/** The bank on a store whose writes take time, and are lost if the process is killed before they finish. */
import { Effect, Latch, Random } from "effect"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Bank from "./Bank.ts"

/**
 * `due` and `wake` are synchronous, so they work on `memory`, and `wake` only starts its write. Each effect first waits
 * for that write, and then for its own.
 */
export const make = Effect.fnUntraced(function*(memory: Bank.BankDisk, disk: Bank.BankDisk, options: Bank.Options) {
  const machine = Bank.machineOf(memory, options)
  const [isDirty, isWritten] = [Latch.makeUnsafe(false), Latch.makeUnsafe(true)]
  const startWrite = () => void (isWritten.closeUnsafe(), isDirty.openUnsafe())
  const write = Effect.gen(function*() {
    yield* isDirty.await
    isDirty.closeUnsafe()
    const [log, journal] = [memory.log, [...memory.journal]]
    yield* Effect.sleep(yield* Random.nextIntBetween(1, 12))
    Object.assign(disk, { log, journal })
    if (!isDirty.isOpen()) isWritten.openUnsafe()
  })
  yield* Effect.forkScoped(Effect.forever(write))

  const reading = <A, E>(effect: Effect.Effect<A, E>) => Effect.andThen(isWritten.await, effect)
  const writing = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.tap(reading(effect), () => (startWrite(), isWritten.await))
  const { disk: calls, repair } = machine
  return {
    ...machine,
    apply: (commands) => writing(machine.apply(commands)),
    read: (query, applied, now) => reading(machine.read(query, applied, now)),
    wake: (now, agreed, position) => (machine.wake?.(now, agreed, position), startWrite()),
    snapshot: reading(machine.snapshot),
    restore: (snapshot) => writing(machine.restore(snapshot)),
    repair: repair && { discard: writing(repair.discard) },
    disk: calls && {
      bind: (log) => writing(calls.bind(log)),
      position: reading(calls.position),
      reset: writing(calls.reset)
    }
  } satisfies StateMachine["Service"]
})
