/** One sentence that says what a script command did. */
import type { Cluster } from "@effect-raft/testing/EngineCluster"
import { Describe, type Journal } from "effect-raft/engine"
import type { Flight } from "./Diagram.ts"
import * as Effects from "./Effects.ts"
import { distinct, list } from "./Phrases.ts"

/** A command that has run. */
export interface Run {
  /** The command, without the leading `>`. */
  readonly command: string
  /** The lines that the command printed. */
  readonly output: ReadonlyArray<string>
  readonly before: Cluster
  readonly after: Cluster
  readonly turns: ReadonlyArray<Journal.Turn>
}

/** Describes a command itself, given the words after its name. */
type Cause = (words: ReadonlyArray<string>, run: Run) => string

const nameOf = (flights: ReadonlyArray<Flight>): string => {
  const [only] = flights
  if (only === undefined) return "no message"
  if (flights.length === 1) return `the ${only.message._tag} from ${only.message.from} to ${only.to}`
  const tags = distinct(flights.map(({ message }) => message._tag))
  return `${flights.length} ${tags.length === 1 ? `${only.message._tag} ` : ""}messages`
}

/** The messages in flight in one cluster but not in the other. Each run has its own copies, so they compare as text. */
const onlyIn = (cluster: Cluster, other: Cluster): ReadonlyArray<Flight> => {
  const keyOf = ({ message, to }: Flight) => `${message.from}@${message.term} ${to} ${Describe.message(message)}`
  const others = Map.groupBy(other.flights, keyOf)
  return cluster.flights.filter((flight) => others.get(keyOf(flight))?.pop() === undefined)
}

const deliver: Cause = (_, { after, before, turns }) => {
  const arrived = turns.flatMap(({ after: { id }, inputs }) =>
    inputs.flatMap((input) => input._tag === "Receive" ? [{ to: id, message: input.message }] : [])
  )
  if (arrived.length > 0) return `The network delivered ${nameOf(arrived)}`
  const lost = onlyIn(before, after)
  return lost.length === 0 ? "No message was in flight" : `The network lost ${nameOf(lost)}, whose receiver is down`
}

const node: Cause = (_, { after, before }) =>
  `${list([...after.nodes.keys()].filter((id) => !before.nodes.has(id)))} started`

const elapsed = ({ after, before }: Run): string => `${Math.round(after.now - before.now)} ms`

const links = (words: ReadonlyArray<string>): string =>
  words.length === 0 ? "all links" : `the ${words.length === 1 ? "link" : "links"} ${list(words)}`

const network: Readonly<Record<string, Cause>> = {
  deliver,
  settle: deliver,
  joint: deliver,
  say: ([sender = "", , to, tag]) => `The scenario injected the message ${tag} from ${sender.split("@")[0]} to ${to}`,
  drop: (_, { after, before }) => `The network lost ${nameOf(onlyIn(before, after))}`,
  duplicate: (_, { after, before }) => `The network duplicated ${nameOf(onlyIn(after, before))}`,
  hold: (_, { after, before }) => `The network held back ${nameOf(onlyIn(before, after))}`,
  release: (_, { after, before }) => `The network released ${nameOf(onlyIn(after, before))}`,
  postpone: (words) => `The network moved ${words.join(" ")} behind the other messages in flight`,
  cut: (words) => `The network cut ${links(words)}`,
  block: (words) => `The network began to reject the messages on ${links(words)}`,
  heal: (words) => `The network healed ${links(words)}`,
  isolate: ([id]) => `The network cut all links of ${id}`,
  report: ([peer, , , id]) => `${id} received a report that ${peer} is down`
}

const time: Readonly<Record<string, Cause>> = {
  timeout: ([id], run) => `The timer of ${id} fired after ${elapsed(run)}`,
  tick: ([id], run) => `${id} checked its timer after ${elapsed(run)}`,
  wait: (_, run) => `${elapsed(run)} passed without a delivery`,
  run: (_, run) => `The cluster ran for ${elapsed(run)}`,
  recover: () => "All faults were healed, and a write succeeded"
}

const nodes: Readonly<Record<string, Cause>> = {
  node,
  settings: (_, { command }) => `The settings for new starts changed to ${list(command.split(" ").slice(1))}`,
  disks: () => "Disk IDs were enabled",
  origins: () => "Cluster IDs were enabled",
  reads: ([id, , format]) => `${id} switched to a version that reads log format ${format}`,
  crash: ([id]) => `${id} crashed, and lost everything that was not on its disk`,
  restart: ([id]) => `${id} restarted from its disk`,
  wipe: ([id]) => `${id} restarted with an empty disk`,
  damage: ([id, , from]) => `The disk of ${id} lost its entries from ${from} on, which ${id} can detect`,
  tear: ([id, , from]) => `The disk of ${id} lost its entries from ${from} on, which ${id} cannot detect`,
  show: (ids) => `The transcript listed the state and log of ${ids.length === 0 ? "every node" : list(ids)}`
}

const speeds: Readonly<Record<string, Cause>> = {
  disk: ([id, speed]) => `The disk of ${id} became ${speed}`,
  stall: ([id, mode]) => `The disk of ${id} was reported as ${mode === "on" ? "stalled" : "responding"}`,
  persist: ([id, write]) => `The disk of ${id} completed its writes${write === undefined ? "" : ` up to ${write}`}`,
  apply: ([id, speed]) => `The state machine of ${id} became ${speed}`,
  applied: ([id, index]) => `The state machine of ${id} was allowed to apply up to entry ${index}`,
  machine: ([id, mode]) => `The state machine of ${id} was ${mode === "waits" ? "blocked" : "unblocked"}`,
  snapshots: ([id, mode]) =>
    mode === "otherwise" ? `${id} switched to another snapshot encoding` : `The snapshots of ${id} became ${mode}`,
  taken: ([id], { turns }) => `The state machine of ${id} finished ${turns.length === 0 ? "no" : "its"} snapshot`,
  untaken: ([id], { turns }) => turns.length === 0 ? `${id} had no snapshot to fail` : `The snapshot of ${id} failed`
}

const requests: Readonly<Record<string, Cause>> = {
  propose: ([id, count = "1"]) => `A client sent ${count === "1" ? "a command" : `${count} commands`} to ${id}`,
  read: ([id, ...mode]) => `A client asked ${id} for a read${mode.length === 0 ? "" : " by lease"}`,
  change: ([id, ...change]) => `An operator asked ${id} for the membership change "${change.join(" ")}"`,
  transfer: ([id, , to]) => `An operator asked ${id} to transfer leadership to ${to}`,
  abort: ([id]) => `An operator asked ${id} to abort its leadership transfer`,
  snapshot: ([id]) => `An operator asked ${id} for a snapshot`,
  plan: (ids) => `An operator asked for a recovery plan with only ${list(ids)}, and the transcript shows the result`,
  force: ([id]) => `An operator asked ${id} to force the planned membership`
}

const causes = new Map(Object.entries({ ...network, ...time, ...nodes, ...speeds, ...requests }))

/** The caption of a command. Throws for a command that the script runner accepts and this module lacks. */
export const of = (run: Run): string => {
  const error = run.output.find((line) => line.startsWith("✗"))
  if (error !== undefined) return `"${run.command}" failed: ${error.slice(2)}.`
  const halted = [...run.after.nodes.keys()].filter((id) => run.output.some((line) => line.startsWith(`${id} halts:`)))
  if (halted.length > 0) return `${list(halted)} halted with a fatal error, which the transcript shows.`
  const [name = "", ...words] = run.command.split(/\s+/).filter((word) => !word.includes("="))
  const cause = causes.get(name)
  if (cause === undefined) throw new Error(`the command ${name} has no caption`)
  return Effects.sentence(cause(words, run), run.turns)
}
