/** Queries that look at a part of the state. While that is the same, a watch need not run them again. */
import * as Option from "effect/Option"
import * as Attachment from "../../primitives/attachment.ts"

/** Returns what a query looks at. */
export type PartOf = (state: unknown, payload: unknown) => unknown

const parts = Attachment.make<PartOf>("PartOf")

/** Makes the function of a query that gets nothing but a part of the state, and its payload. */
export const make = <State, Payload, Part, Reply>(
  part: (state: State, payload: Payload) => Part,
  answer: (part: Part, payload: Payload) => Reply
): (state: State, payload: Payload) => Reply => {
  const query = (state: State, payload: Payload): Reply => answer(part(state, payload), payload)
  // The function is only ever called as a query of the service for which the compiler has checked both.
  return attach(query, part as PartOf)
}

export const { attach, find } = parts

/** Whether nothing has changed between two parts. Members of arrays and options are compared one by one. */
export const isSame = (before: unknown, after: unknown): boolean => {
  if (Object.is(before, after)) return true
  if (Option.isOption(before) && Option.isOption(after)) {
    return Option.isSome(before) && Option.isSome(after)
      ? Object.is(before.value, after.value)
      : Option.isNone(before) && Option.isNone(after)
  }
  return Array.isArray(before) && Array.isArray(after) && before.length === after.length
    && before.every((member, place) => Object.is(member, after[place]))
}
