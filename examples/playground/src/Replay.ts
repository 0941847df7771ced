/** Replays a real node's journal step by step, with the inputs, outputs and state of each step. */
import { Describe, type Input, Journal, Log, Membership } from "effect-raft/engine"
import type { Figure, Flight, Scene } from "./Diagram.ts"
import * as Effects from "./Effects.ts"

/** The maximum number of steps to load. Each keeps its state in memory, mostly shared with the previous step. */
const maxTurns = 200_000

export interface Replay {
  readonly turns: ReadonlyArray<Journal.Turn>
  /** Why the replay stops before the end of the journal, if it does. */
  readonly fault: string | undefined
  /** The index of the current step. */
  readonly position: number
}

/** Parses a journal. Returns an error message if no step can be replayed. */
export const open = (text: string): Replay | string => {
  const { fault, turns } = Journal.replay(text, maxTurns)
  return turns.length === 0 ? fault ?? "it has no steps" : { turns, fault, position: 0 }
}

export const goTo = (replay: Replay, position: number): Replay => ({
  ...replay,
  position: Math.min(replay.turns.length - 1, Math.max(0, position))
})

export const turnOf = ({ position, turns }: Replay): Journal.Turn => {
  const turn = turns[position]
  if (turn === undefined) throw new Error(`there is no step ${position + 1}`)
  return turn
}

const isChange = ({ after, before }: Journal.Turn): boolean =>
  before.role._tag !== after.role._tag || before.term !== after.term || before.leader !== after.leader
  || Log.membership(before.log) !== Log.membership(after.log)

/** The next step that changes the node's role, term, leader or membership; otherwise the last step. */
export const nextChange = (replay: Replay): Replay => {
  const found = replay.turns.findIndex((turn, position) => position > replay.position && isChange(turn))
  return goTo(replay, found < 0 ? replay.turns.length - 1 : found)
}

const received = (inputs: ReadonlyArray<Input.Input>, to: string): ReadonlyArray<Flight> =>
  inputs.flatMap((input) => input._tag === "Receive" ? [{ to, message: input.message }] : [])

/** The node, its known peers, and the messages of the current step. */
export const sceneOf = (replay: Replay): Scene => {
  const { after, inputs, outputs } = turnOf(replay)
  const sent = outputs.flatMap((output) => output._tag === "Send" ? [{ to: output.to, message: output.message }] : [])
  const flights = [...received(inputs, after.id), ...sent]
  const known = [
    ...Membership.reachable(Log.membership(after.log)).map(({ id }) => id),
    ...flights.flatMap(({ message, to }) => [message.from, to])
  ]
  const others = [...new Set(known)].filter((id) => id !== after.id).sort()
  return {
    now: after.now,
    nodes: [{ _tag: "Up", id: after.id, state: after }, ...others.map((id): Figure => ({ _tag: "Unknown", id }))],
    flights,
    cut: new Set()
  }
}

/** The current step's inputs, state change and outputs. */
export const transcript = (replay: Replay): ReadonlyArray<string> => {
  const { after, before, inputs, outputs } = turnOf(replay)
  const was = Describe.state(before)
  const is = Describe.state(after)
  return [
    ...inputs.map((input) => `receives ${Describe.input(input)}`),
    ...was === is ? [is] : [was, `⇨ ${is}`],
    ...outputs.map(Describe.output)
  ]
}

const causeOf = ({ after: { id }, inputs }: Journal.Turn): string => {
  const [only] = inputs
  if (only === undefined || inputs.length > 1) return `${id} handled ${inputs.length} inputs`
  return only._tag === "Receive"
    ? `${id} received the ${only.message._tag} from ${only.message.from}`
    : `${id} handled the input "${Describe.input(only)}"`
}

/** One sentence that says what the current step did. */
export const caption = (replay: Replay): string => Effects.sentence(causeOf(turnOf(replay)), [turnOf(replay)])

export const isOver = ({ position, turns }: Replay): boolean => position === turns.length - 1

/** The current step's position in the journal. */
export const progress = (replay: Replay): string => {
  const { fault, position, turns } = replay
  const seconds = (turnOf(replay).after.now - (turns[0]?.after.now ?? 0)) / 1000
  const end = fault === undefined ? " End of the journal." : ` The replay stops here: ${fault}.`
  return `Journal of ${turnOf(replay).after.id}: step ${position + 1} of ${turns.length}, ${
    seconds.toFixed(3)
  } s after the first.${isOver(replay) ? end : ""}`
}
