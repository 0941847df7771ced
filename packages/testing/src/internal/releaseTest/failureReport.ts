/** Says what is wrong with a release, in sentences for its authors. */
import * as Duration from "effect/Duration"
import type { Step } from "./randomCommands.ts"
import type { Found } from "./shrink.ts"

/** The state without what a snapshot writes around it. */
const plain = (state: string): string => /^\{"effect-raft\/state":\d+,"value":(.*)\}$/s.exec(state)?.[1] ?? state

/** The part of a long state that differs from another one. */
const excerpt = (state: string, other: string): string => {
  let same = 0
  while (same < state.length && state[same] === other[same]) same++
  const from = Math.max(0, same - 200)
  const part = state.slice(from, same + 400)
  return `${from > 0 ? "… " : ""}${part}${from + part.length < state.length ? " …" : ""}`
}

const commandOf = ({ json, name, pause }: Step): string => {
  const wait = pause === "due"
    ? "once the state was due to change: "
    : `${Duration.format(Duration.millis(pause))} later: `
  return `  ${pause === 0 ? "" : wait}${name} ${JSON.stringify(json)}`
}

const after = (steps: ReadonlyArray<Step>): string =>
  steps.length === 0 ? "before the first command" : `after\n\n${steps.map(commandOf).join("\n")}\n`

const causes = {
  Upgraded: [
    "a node that has always run the next release has the state",
    "and one that gets the next release there has",
    "Each function must go on to do what it did, and `earlier` must make the same state as the functions. " +
    "What is new begins with a new command or a new field."
  ],
  Alike: [
    "one node of the next release has the state",
    "and another one, whose state was the same before the last command, has",
    "A function uses chance, the time, or something that a snapshot does not hold. The caller can put it into the payload."
  ]
} as const

export const sentencesOf = ({ fault, steps }: Found): string => {
  if (fault._tag === "Stuck") {
    return `a node of the next release stops applying ${after(steps)}\n${fault.why}`
  }
  const [one, other] = [plain(fault.states[0]), plain(fault.states[1])]
  const [first, second, advice] = causes[fault._tag]
  return [
    `nodes would have different states ${after(steps)}`,
    `${first}\n\n  ${excerpt(one, other)}\n\n${second}\n\n  ${excerpt(other, one)}\n`,
    advice
  ].join("\n")
}
