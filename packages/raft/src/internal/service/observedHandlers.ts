/** Wraps a node's handlers for a `HandlerObserver`, so that a node without an observer pays nothing. */
import type { HandlerCall } from "../../shared/HandlerObserver.ts"
import { wrapHandlers } from "./wrapHandlers.ts"

export const observed = (handlers: object, observe: ((call: HandlerCall) => void) | undefined): object =>
  observe === undefined ? handlers : wrapHandlers(handlers, (name, handler) => (state, payload, at, now) => {
    observe({ name, payload, position: typeof at === "number" ? undefined : at, now })
    return handler(state, payload, at, now)
  })
