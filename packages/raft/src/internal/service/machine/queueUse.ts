/** Finds out whether the services of a node have an outbox's queue, and whether a worker has used one. */
import type { TypedMachine } from "../../machine/typedMachine.ts"
import { annotation } from "../definition/fieldOperations.ts"
import type { Slot } from "./slot.ts"

export const queueUseOf = (slots: ReadonlyArray<Slot>): TypedMachine["queues"] => {
  const checks = slots.flatMap((slot) => {
    const { ast } = slot.service.described.state
    return (ast._tag === "Objects" ? ast.propertySignatures : [])
      .filter(({ type }) => type.annotations?.[annotation] !== undefined)
      .map(({ name }) => () => Reflect.get(Object(Reflect.get(Object(slot.state), name)), "round") > 0)
  })
  return checks.length === 0 ? undefined : { hasRun: () => checks.some((hasRun) => hasRun()) }
}
