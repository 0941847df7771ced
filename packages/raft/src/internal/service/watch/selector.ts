/** Selectors: a watch does not re-run a query while the selected part of the state is unchanged. */
import * as Option from "effect/Option"
import * as Attachment from "../../primitives/attachment.ts"

/** Returns the part of the state that a query depends on. */
export type Selector = (state: unknown, payload: unknown) => unknown

const selectors = Attachment.shared<Selector>("Selector")

/** Creates a query handler that receives only the selected part of the state and the payload. */
export const make = <State, Payload, Part, Reply>(
  select: (state: State, payload: Payload) => Part,
  handler: (select: Part, payload: Payload) => Reply
): (state: State, payload: Payload) => Reply => {
  const query = (state: State, payload: Payload): Reply => handler(select(state, payload), payload)
  // The cast is safe: the function is only called as a query of the service it was type-checked against.
  return attach(query, select as Selector)
}

export const { attach, find } = selectors

/** Whether two selected values are the same. Arrays and options are compared shallowly. */
export const isSame = (before: unknown, after: unknown): boolean => {
  if (Object.is(before, after)) return true
  if (Option.isOption(before) && Option.isOption(after)) {
    return Option.isSome(before) && Option.isSome(after)
      ? Object.is(before.value, after.value)
      : Option.isNone(before) && Option.isNone(after)
  }
  return Array.isArray(before) && Array.isArray(after) && before.length === after.length
    && before.every((member, index) => Object.is(member, after[index]))
}
