/** Finds out whether the application's handlers may read `now`, their fourth parameter. */
import { isChecked } from "../../machine/replayTrace.ts"
import type { HostedService } from "./hostedService.ts"

/**
 * Source text in which `Function.length` may omit parameters: a rest parameter, a default value,
 * `arguments`, or a bound function. A false match costs only one log entry per idle minute.
 */
const hidesParameters = /\.\.\.\s*[\w$]+\s*\)|,\s*[\w$]+\s*=[^=>]|\barguments\b|\[native code\]/

const mayReadTime = (handler: unknown): boolean =>
  typeof handler === "function" && (handler.length >= 4 || hidesParameters.test(String(handler)))

/** The library's own services declare `due` for everything that expires, and a date needs no ticks. */
export const readsTime = (services: ReadonlyArray<HostedService>): boolean =>
  services.some(({ described, handlers, time }) =>
    time !== "date" && isChecked(described.id) && Object.values(handlers).some(mayReadTime)
  )

/**
 * Whether a handler may receive `now`. A false match would demand `toDates` of a service without times, so this ignores
 * spread arguments in the body, and default values inside a destructured parameter.
 */
export const takesTime = (handler: unknown): boolean => {
  if (typeof handler !== "function") return false
  const source = String(handler)
  const [head = ""] = source.split(/=>|(?<=\))\s*\{/, 1)
  return handler.length >= 4 || /\.\.\.|=/.test(head.replaceAll(/\{[^{}]*\}|\[[^[\]]*\]/g, "")) ||
    /\barguments\b|\[native code\]/.test(source)
}

/** The application's queries whose result can change while the state does not. */
export const timedQueriesOf = ({ described: { id, queries }, handlers }: HostedService): ReadonlySet<string> =>
  new Set(Object.keys(queries).filter((tag) => isChecked(id) && takesTime(Reflect.get(handlers, tag))))
