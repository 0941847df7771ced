/** Wraps a node's handlers for a `HandlerObserver`, so that a node without an observer pays nothing. */
import type { Index, LogPosition } from "../../engine/data/LogPosition.ts"
import type { HandlerCall } from "../../shared/HandlerObserver.ts"
import * as Selector from "./watch/selector.ts"

export const observed = (handlers: object, observe: ((call: HandlerCall) => void) | undefined): object => {
  if (observe === undefined) return handlers
  return Object.fromEntries(
    Object.entries(handlers).map(([name, handler]: readonly [string, unknown]) => {
      if (typeof handler !== "function") return [name, handler]
      const wrapped = (state: unknown, payload: unknown, at: LogPosition | Index, now: number): unknown => {
        observe({ name, payload, position: typeof at === "number" ? undefined : at, now })
        return handler(state, payload, at, now)
      }
      const selector = Selector.find(handler)
      return [name, selector === undefined ? wrapped : Selector.attach(wrapped, selector)]
    })
  )
}
