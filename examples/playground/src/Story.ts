/**
 * The user's actions so far, as an `@effect-raft/testing` script, and the resulting cluster.
 *
 * Each click appends one command. The engine is deterministic, so rerunning the script reproduces the cluster. Undo
 * relies on this, and a saved script is a test.
 */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import * as Script from "@effect-raft/testing/Script"
import { Engine } from "effect-raft/engine"
import type { Scene } from "./Diagram.ts"

export type Cluster = EngineCluster.Cluster
export type Node = EngineCluster.Node
export type Flight = EngineCluster.Flight

export interface Story {
  /** The commands and comments that have run. */
  readonly executed: ReadonlyArray<string>
  /** The remaining lines of the lesson. */
  readonly remaining: ReadonlyArray<string>
  /** The script, with each command's output. */
  readonly text: string
  readonly cluster: Cluster
}

/** The maximum number of commands. Each step reruns the script from the start. */
export const maxCommands = 2000

const isCommand = (line: string): boolean => line.startsWith("> ")

const play = (executed: ReadonlyArray<string>, remaining: ReadonlyArray<string>): Story => {
  const { cluster, text } = Script.play(executed.join("\n"))
  return { executed, remaining, text, cluster }
}

/** Starts a cluster with `count` initial members. */
export const bootstrap = (count: number): Story => {
  const ids = Array.from({ length: count }, (_, position) => `n${position + 1}`)
  return play([`> node ${ids.join(" ")}`], [])
}

/** Starts a lesson: a script that runs one command at a time. */
export const startLesson = (script: string): Story =>
  advance(play([], script.split("\n").filter((line) => isCommand(line) || line.startsWith("#"))))

/** Runs the lesson's next command, with the comments before it. */
export const advance = (story: Story): Story => {
  const next = story.remaining.findIndex(isCommand)
  if (next < 0) return { ...story, executed: [...story.executed, ...story.remaining], remaining: [] }
  return play([...story.executed, ...story.remaining.slice(0, next + 1)], story.remaining.slice(next + 1))
}

/** Runs a user's command. This ends a lesson, because its remaining commands may no longer apply. */
export const act = (story: Story, command: string): Story =>
  story.executed.filter(isCommand).length >= maxCommands ? story : play([...story.executed, `> ${command}`], [])

/** Undoes the last command, except the first, which creates the nodes. */
export const undo = (story: Story): Story => {
  const last = story.executed.findLastIndex(isCommand)
  if (last <= story.executed.findIndex(isCommand)) return story
  // The rest of an unfinished lesson depends on the undone command.
  const remaining = story.remaining.length > 0 ? [...story.executed.slice(last), ...story.remaining] : []
  return play(story.executed.slice(0, last), remaining)
}

/** The lesson's comments directly before the last command. */
export const narration = ({ remaining, executed }: Story): string => {
  const last = executed.findLastIndex(isCommand)
  const start = executed.slice(0, Math.max(0, last)).findLastIndex(isCommand) + 1
  const comments = [
    ...executed.slice(start, Math.max(0, last)),
    ...remaining.length === 0 ? executed.slice(last + 1) : []
  ]
  return comments.map((line) => line.replace(/^#\s*/, "")).join(" ")
}

/** The output of the last command. */
export const outcome = ({ text }: Story): ReadonlyArray<string> => {
  const lines = text.split("\n")
  return lines.slice(lines.findLastIndex(isCommand) + 1).filter((line) => line !== "" && !line.startsWith("#"))
}

/** Names a message for a script command. For example, `n1→n2 2` is the second message in flight from n1 to n2. */
export const deliveryOf = ({ flights }: Cluster, flight: Flight): string => {
  const { message: { from }, to } = flight
  const position = flights.filter((each) => each.message.from === from && each.to === to).indexOf(flight) + 1
  return `${from}→${to} ${position}`
}

export const sceneOf = ({ cut, flights, nodes, now }: Cluster): Scene => ({
  now,
  nodes: [...nodes.values()],
  flights,
  cut
})

/** The default next step: deliver the oldest message, or else fire the earliest timer. */
export const nextOf = (cluster: Cluster): { readonly command: string; readonly flight?: Flight } | undefined => {
  const [flight] = cluster.flights
  if (flight !== undefined) return { command: `deliver ${deliveryOf(cluster, flight)}`, flight }
  const waiting = [...cluster.nodes.values()].filter(({ isUp }) => isUp)
    .toSorted((left, right) => Engine.deadline(left.state) - Engine.deadline(right.state))
  return waiting[0] && { command: `timeout ${waiting[0].id}` }
}
