/**
 * The user's actions so far, as an `@effect-raft/testing` script, and the resulting cluster.
 *
 * Each click appends one command. The engine is deterministic, so rerunning the script reproduces the cluster. Undo
 * relies on this, and a saved script is a test.
 */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import * as Script from "@effect-raft/testing/Script"
import { Engine, type Journal } from "effect-raft/engine"
import * as Caption from "./Caption.ts"
import type { Figure, Scene } from "./Diagram.ts"

export type Cluster = EngineCluster.Cluster
export type Node = EngineCluster.Node
export type Flight = EngineCluster.Flight

/** The script lines that one click runs: comments, and then a command. The first step creates all initial nodes. */
type Step = ReadonlyArray<string>

/** The result of some steps. */
interface Played extends Script.Played {
  /** Each step of each node's engine. */
  readonly turns: ReadonlyArray<Journal.Turn>
}

export interface Story extends Played {
  /** All steps of the lesson. Empty if the story began in free play. */
  readonly lesson: ReadonlyArray<Step>
  readonly executed: ReadonlyArray<Step>
  /** One sentence that says what the last step did. */
  readonly caption: string
}

/** The maximum number of steps. Each step reruns the script from the start. */
const maxSteps = 2000

const isCommand = (line: string): boolean => line.startsWith("> ")

const play = (steps: ReadonlyArray<Step>): Played => {
  const turns: Array<Journal.Turn> = []
  const played = Script.play(steps.flat().join("\n"), (before, inputs) => {
    const result = Engine.stepAll(before, inputs)
    const [after, outputs] = result
    turns.push({ before, inputs, outputs, after })
    return result
  })
  return { ...played, turns }
}

/** Runs `executed`. `before` is the result without its last step. */
const run = (
  lesson: ReadonlyArray<Step>,
  executed: ReadonlyArray<Step>,
  before = play(executed.slice(0, -1))
): Story => {
  const played = play(executed)
  const caption = Caption.of({
    command: executed.at(-1)?.at(-1)?.slice(2) ?? "",
    output: played.text.slice(before.text.length).split("\n"),
    before: before.cluster,
    after: played.cluster,
    turns: played.turns.slice(before.turns.length)
  })
  return { ...played, lesson, executed, caption }
}

const append = (story: Story, step: Step): Story =>
  story.executed.length >= maxSteps ? story : run(story.lesson, [...story.executed, step], story)

/** Starts a cluster with `count` initial members. */
export const bootstrap = (count: number): Story => {
  const ids = Array.from({ length: count }, (_, position) => `n${position + 1}`)
  return run([], [[`> node ${ids.join(" ")}`]])
}

/** Starts a lesson: a script that runs one command at a time, once its settings and initial nodes are in place. */
export const startLesson = (script: string): Story => {
  const lines = script.split(/\r?\n/).filter((line) => isCommand(line) || line.startsWith("#"))
  const commands = [...lines.entries()].filter(([, line]) => isCommand(line))
  const isNode = (position: number) => commands[position]?.[1].startsWith("> node ") === true
  const opening = commands.findIndex((_, position) => isNode(position) && !isNode(position + 1))
  const ends = commands.slice(opening).map(([index]) => index + 1)
  const lesson = ends.map((end, position) => lines.slice(ends[position - 1] ?? 0, end))
  return run(lesson, lesson.slice(0, 1))
}

/** Whether every step so far is the lesson's. After a user's command, the remaining steps may not apply. */
const isInLesson = ({ executed, lesson }: Story): boolean => executed.every((step, i) => step === lesson[i])

/** Runs a user's command. This leaves a lesson, until the command is undone. */
export const act = (story: Story, command: string): Story => append(story, [`> ${command}`])

/** Undoes the last step, except the first, which creates the nodes. */
export const undo = (story: Story): Story =>
  story.executed.length > 1 ? run(story.lesson, story.executed.slice(0, -1)) : story

const commentOf = (step: Step = []): string =>
  step.filter((line) => !isCommand(line)).map((line) => line.replace(/^#\s*/, "")).join(" ")

/** The lesson's comment on the last step, or else its introduction. */
export const narration = (story: Story): string =>
  isInLesson(story) ? commentOf(story.executed.at(-1)) || commentOf(story.lesson[0]) : ""

/** Names a message for a script command. For example, `n1→n2 2` is the second message in flight from n1 to n2. */
export const deliveryOf = ({ flights }: Cluster, flight: Flight): string => {
  const { message: { from }, to } = flight
  const position = flights.filter((each) => each.message.from === from && each.to === to).indexOf(flight) + 1
  return `${from}→${to} ${position}`
}

export const figureOf = ({ id, isUp, state, stored }: Node): Figure =>
  isUp ? { _tag: "Up", id, state } : { _tag: "Down", id, disk: stored }

export const sceneOf = ({ cut, flights, nodes, now }: Cluster): Scene => ({
  now,
  nodes: Array.from(nodes.values(), figureOf),
  flights,
  cut
})

/** The next step of the lesson. In free play, it delivers the oldest message, or else fires the earliest timer. */
const nextStep = (story: Story): Step | undefined => {
  const { cluster, executed, lesson } = story
  if (executed.length >= maxSteps) return undefined
  if (isInLesson(story)) return lesson[executed.length]
  const [flight] = cluster.flights
  if (flight !== undefined) return [`> deliver ${deliveryOf(cluster, flight)}`]
  const [waiting] = [...cluster.nodes.values()].filter(({ isUp }) => isUp)
    .toSorted((left, right) => Engine.deadline(left.state) - Engine.deadline(right.state))
  return waiting && [`> timeout ${waiting.id}`]
}

export const isOver = (story: Story): boolean => nextStep(story) === undefined

/** Runs the next step, if there is one. */
export const advance = (story: Story): Story => {
  const step = nextStep(story)
  return step === undefined ? story : append(story, step)
}

/** The message that the next step of free play delivers. */
export const nextFlight = (story: Story): Flight | undefined => isInLesson(story) ? undefined : story.cluster.flights[0]

/** The position in the lesson, or what the next step does. */
export const progress = (story: Story): string => {
  const { executed, lesson } = story
  if (executed.length >= maxSteps) return `This is the last of ${maxSteps} possible steps. Choose a scenario.`
  if (isInLesson(story)) {
    return isOver(story)
      ? "End of the scenario. Choose another, or act on a node to continue in free play."
      : `Step ${executed.length} of ${lesson.length}.`
  }
  return isOver(story)
    ? "All nodes are down. Restart one to continue."
    : "Free play: Step delivers the oldest message, or fires the earliest timer."
}
