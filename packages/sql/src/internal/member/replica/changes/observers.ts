/** Reports what a state machine does to the modules that follow the log without changing it. */
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

export interface Observer {
  beforeApply?(commands: ReadonlyArray<Command>): void
  /** `replies` is empty if the batch has failed. */
  afterApply?(commands: ReadonlyArray<Command>, replies: ReadonlyArray<unknown>): void
  beforeRestore?(): void
  beforeDiscard?(): void
}

export const observe = (machine: StateMachine["Service"], all: ReadonlyArray<Observer>): StateMachine["Service"] => {
  const { repair } = machine
  const notify = (event: "beforeRestore" | "beforeDiscard") => Effect.sync(() => all.forEach((each) => each[event]?.()))
  return {
    ...machine,
    apply: (commands) =>
      Effect.suspend(() => {
        for (const each of all) each.beforeApply?.(commands)
        return Effect.onExitPrimitive(machine.apply(commands), (exit): undefined => {
          for (const each of all) each.afterApply?.(commands, Exit.isSuccess(exit) ? exit.value : [])
        })
      }),
    restore: (snapshot) => Effect.andThen(notify("beforeRestore"), machine.restore(snapshot)),
    repair: repair && { ...repair, discard: Effect.andThen(notify("beforeDiscard"), repair.discard) }
  }
}
