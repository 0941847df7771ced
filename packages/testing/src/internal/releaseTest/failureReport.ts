/** Formats the failure message of an upgrade test. */
import type { Description } from "effect-raft/Replicated"
import * as Duration from "effect/Duration"
import { remedyFor } from "./commandVersions.ts"
import type { Step } from "./randomCommands.ts"
import type { Found } from "./shrink.ts"

/** Strips the snapshot envelope from a state. */
const plain = (state: string): string =>
  /^\{"effect-raft\/state":\d+,"(?:\\.|[^"\\])*":(.*)\}$/s.exec(state)?.[1] ?? state

/** Returns the part of a long state around its first difference from another state. */
const excerpt = (state: string, other: string): string => {
  let same = 0
  while (same < state.length && state[same] === other[same]) same++
  const from = Math.max(0, same - 200)
  const part = state.slice(from, same + 400)
  return `${from > 0 ? "… " : ""}${part}${from + part.length < state.length ? " …" : ""}`
}

const commandOf = ({ json, name, delay }: Step): string => {
  const wait = delay === "due"
    ? "when the state was next due to change: "
    : `${Duration.format(Duration.millis(delay))} later: `
  return `  ${delay === 0 ? "" : wait}${name} ${JSON.stringify(json)}`
}

const after = (steps: ReadonlyArray<Step>): string =>
  steps.length === 0 ? "before the first command" : `after\n\n${steps.map(commandOf).join("\n")}\n`

const causes = {
  Upgraded: [
    "a node that always ran the new version has the state",
    "and a node upgraded at that point has",
    "The initial state must not change, and `migrations` must produce the same state as the handlers. If you edited " +
    "`due` or `onDue`, raise `dueVersion` by one, and pass the deployed functions as `previousDue`."
  ],
  Replied: ["the new version replies with", "and the deployed version with", "A reply may only gain fields."],
  Alike: [
    "one node on the new version has the state",
    "and another, which had the same state before the last command, has",
    "A handler depends on randomness, the time, or data that is not in the snapshot. Pass that value in the payload."
  ]
} as const

export const formatFailure = ({ failure, steps }: Found, next: Description): string => {
  const remedy = failure.command === undefined || failure._tag === "Alike" ? [] : [remedyFor(next, failure.command)]
  if (failure._tag === "Stuck") {
    return [`a node on the new version stops applying ${after(steps)}`, failure.why, ...remedy].join("\n")
  }
  const [one, other] = [plain(failure.states[0]), plain(failure.states[1])]
  const [first, second, advice] = causes[failure._tag]
  return [
    `nodes would ${failure._tag === "Replied" ? "reply differently" : "diverge"} ${after(steps)}`,
    `${first}\n\n  ${excerpt(one, other)}\n\n${second}\n\n  ${excerpt(other, one)}\n`,
    ...remedy,
    advice
  ].join("\n")
}
