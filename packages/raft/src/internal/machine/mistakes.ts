/** The mistakes in a custom state machine that are visible before it runs. Each of them stops the start. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { StateMachine } from "../../StateMachine.ts"
import * as FunctionKinds from "../plainFunctions/functionKinds.ts"
import * as Omitted from "../plainFunctions/omitted.ts"

type Machine = StateMachine["Service"]

export const lateTimer = (name: "due" | "wake"): string =>
  `\`${name}\` must be synchronous, and must not return a promise, an effect or a generator. To write asynchronously, ` +
  "start the write in `wake`, and let the next call wait for it"

const notADisk = "`disk` needs the function `bind` and the effects `position` and `reset`, or a restart could apply " +
  "commands twice. If this member is something else, rename it"

const isGetter = (object: object | null, key: string): boolean => {
  if (object === null) return false
  const own = Reflect.getOwnPropertyDescriptor(object, key)
  return own === undefined ? isGetter(Reflect.getPrototypeOf(object), key) : own.get !== undefined
}

/** It calls no getter of an effect, because `bind` must be the first call. */
const isDisk = (disk: unknown): boolean =>
  Predicate.hasProperty(disk, "bind") && Predicate.isFunction(disk.bind) &&
  ["position", "reset"].every((key) => isGetter(disk, key) || Effect.isEffect(Reflect.get(disk, key)))

const ofTimers = (machine: Machine): string | undefined => {
  if (machine.due === undefined && machine.wake === undefined) return undefined
  for (const [name, other] of [["due", "wake"], ["wake", "due"]] as const) {
    const run = machine[name]
    if (!Predicate.isFunction(run)) {
      return `the state machine has \`${other}\` but lacks \`${name}\`, so no deadline would pass. Add \`${name}\`, ` +
        `or delete \`${other}\``
    }
    if (FunctionKinds.isAsync(run) || FunctionKinds.isGenerator(run)) return lateTimer(name)
  }
  return undefined
}

/** Describes the first mistake and its remedy. */
export const find = (machine: Machine): string | undefined =>
  Omitted.mistakesOf(machine)[0] ?? (machine.disk === undefined || isDisk(machine.disk) ? ofTimers(machine) : notADisk)
