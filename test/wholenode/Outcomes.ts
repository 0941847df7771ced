/**
 * Infers the outcomes of unknown commands from later responses.
 *
 * Each word is added once, and each response is a whole list. So a response that contains a word shows that its command
 * took effect before that response, and what its result was. A command whose word is in no response can be treated as
 * not having happened. With no unknown outcomes left, the checker need not try all orders.
 */
import type { Operation } from "@effect-raft/testing/Operation"
import type { Action } from "./WordLists.ts"

type Operations = ReadonlyArray<Operation<Action, string>>

interface Observation {
  readonly returned: number
  /** The list up to and including the word. */
  readonly list: string
}

/** The earliest response that contains each word of one list. */
const observationsIn = (operations: Operations): ReadonlyMap<string, Observation> => {
  const observations = new Map<string, Observation>()
  for (const { outcome, returned } of operations) {
    if (outcome._tag !== "Ok" || returned === undefined || outcome.result === "") continue
    let list = ""
    for (const word of outcome.result.split(" ")) {
      list = list === "" ? word : `${list} ${word}`
      const observation = observations.get(word)
      if (observation === undefined || returned < observation.returned) observations.set(word, { returned, list })
    }
  }
  return observations
}

/** Returns the history without unknown outcomes. It is linearizable if and only if the original is. */
export const known = (operations: Operations): Operations =>
  [...Map.groupBy(operations, ({ action }) => action.key).values()].flatMap((ofKey) => {
    const observations = observationsIn(ofKey)
    return ofKey.flatMap((operation) => {
      const { action, invoked, outcome } = operation
      if (outcome._tag !== "Unknown" || action._tag === "Read") return [operation]
      const observation = observations.get(action.word)
      if (observation === undefined) return []
      // A response with a word that had not been sent yet is a violation, which the checker detects.
      if (observation.returned < invoked) return [operation]
      return [{
        ...operation,
        returned: observation.returned,
        outcome: { _tag: "Ok" as const, result: observation.list }
      }]
    })
  })
