/** A cluster of simulated nodes and its network. */
import { Engine, type Input, type LogPosition, type Next, type Output, Settings, type State } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import type { Flight, Node } from "./engineNode.ts"
import * as Handshakes from "./handshakes.ts"

/** What a node did. */
export type Event =
  | {
    readonly _tag: "Moved"
    readonly node: Node
    readonly before: State.State
    readonly inputs: ReadonlyArray<Input.Input>
    readonly outputs: ReadonlyArray<Output.Output>
  }
  | {
    readonly _tag: "Sent"
    readonly node: Node
    readonly flight: Flight
    readonly isLate: boolean
    readonly isLost: boolean
  }
  /** A node has stopped itself. A node that has lost its disk is told to do so. */
  | { readonly _tag: "Halted"; readonly node: Node; readonly sentence: string; readonly isWiped: boolean }

/** The engine, as a function from a state and inputs to the next state and outputs. */
export type Reduce = (state: State.State, inputs: ReadonlyArray<Input.Input>) => Next.Next

export interface Cluster {
  now: number
  /** Counts proposals, reads, changes of membership and transfers, which get these numbers as handles. */
  handles: number
  /** Counts messages with entries. Their handles are far above those of proposals, which are #1, #2, … in a script. */
  arrivals: number
  settings: Settings.Settings
  /** Counts disks, which get these numbers as names. Undefined if disks have no names. */
  disks: number | undefined
  /** Undefined if clusters have no origin. Then all nodes accept each other. */
  introductions?: Handshakes.Introductions | undefined
  readonly nodes: Map<LogPosition.NodeId, Node>
  flights: ReadonlyArray<Flight>
  /** The links that lose every message, by name: `n1→n2`. */
  readonly cut: Set<string>
  /** The links that refuse every message, so that the sender knows. */
  readonly blocked: Set<string>
  readonly history: ClusterInvariants.History
  readonly observe: (event: Event) => void
  /** The engine that the nodes run. Tests replace it by one with a mistake. */
  readonly reduce: Reduce
}

export const make = (observe: (event: Event) => void = () => {}, reduce: Reduce = Engine.stepAll): Cluster => ({
  now: 0,
  handles: 0,
  arrivals: 1_000_000,
  // Followers learn of a commit at once, which makes scripts easier to read.
  settings: { ...Settings.defaults, commitDelay: 0 },
  disks: undefined,
  nodes: new Map(),
  flights: [],
  cut: new Set(),
  blocked: new Set(),
  history: ClusterInvariants.make(),
  observe,
  reduce
})

/**
 * Copies a cluster, so that it can continue in another way. Only `moving` may change in the copy, or all nodes by
 * default.
 */
export const copy = (cluster: Cluster, moving?: LogPosition.NodeId, observe = cluster.observe): Cluster => {
  const nodes = new Map(cluster.nodes)
  const introductions = cluster.introductions && Handshakes.copy(cluster.introductions)
  for (const [id, node] of cluster.nodes) {
    // An introduction changes both nodes.
    if (moving !== undefined && id !== moving && introductions === undefined) continue
    nodes.set(id, { ...node, payloads: new Map(node.payloads), covered: new Map(node.covered) })
  }
  const history = ClusterInvariants.copy(cluster.history)
  const links = { cut: new Set(cluster.cut), blocked: new Set(cluster.blocked) }
  return { ...cluster, nodes, ...links, introductions, history, observe }
}

/** The name of a link: `n1→n2`. */
export const link = (from: string, to: string): string => `${from}→${to}`

export const nodeOf = (cluster: Cluster, id: LogPosition.NodeId): Node => {
  const node = cluster.nodes.get(id)
  if (node === undefined) throw new Error(`there is no node ${id}`)
  return node
}

/** Introduces a node to the others, if clusters have an origin. */
export const introduce = ({ blocked, cut, introductions, nodes }: Cluster, node: Node): void => {
  if (introductions === undefined) return
  const canReach = (from: string, to: string) => !cut.has(link(from, to)) && !blocked.has(link(from, to))
  Handshakes.introduce(introductions, node, nodes.values(), canReach)
}
