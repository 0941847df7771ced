/** Finds out whether the services of a node have an outbox's queue, and whether a worker has used one. */
import type { TypedMachine } from "../../machine/typedMachine.ts"
import { fieldsOf } from "../definition/fieldOperations.ts"
import type { Slot } from "./slot.ts"

export const queueUseOf = (slots: ReadonlyArray<Slot>): TypedMachine["queues"] => {
  const checks = slots.flatMap((slot) =>
    fieldsOf(slot.service.described.state.ast)
      .map(({ field }) => () => Reflect.get(Object(Reflect.get(Object(slot.state), field)), "round") > 0)
  )
  return checks.length === 0 ? undefined : { hasRun: () => checks.some((hasRun) => hasRun()) }
}
