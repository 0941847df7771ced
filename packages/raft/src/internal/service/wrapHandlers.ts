/** Replaces each of a node's handlers with a wrapper, and keeps the selectors of its queries. */
import type { Index, LogPosition } from "../../engine/data/LogPosition.ts"
import * as Selector from "./watch/selector.ts"

type Handler = (state: unknown, payload: unknown, at: LogPosition | Index, now: number) => unknown

const isHandler = (value: unknown): value is Handler => typeof value === "function"

export const wrapHandlers = (handlers: object, wrap: (name: string, handler: Handler) => Handler): object =>
  Object.fromEntries(
    Object.entries(handlers).map(([name, handler]: readonly [string, unknown]) => {
      if (!isHandler(handler)) return [name, handler]
      const [wrapped, selector] = [wrap(name, handler), Selector.find(handler)]
      return [name, selector === undefined ? wrapped : Selector.attach(wrapped, selector)]
    })
  )
