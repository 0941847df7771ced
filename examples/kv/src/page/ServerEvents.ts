/** The server-sent events that a node or the demo server sends to the dashboard. */
import type { NodeAddress, NodeEvent, Sample } from "./Sample.ts"

export interface ServerEvents {
  /** The first event: the sender's ID and current time. The demo server has no ID. */
  readonly hello: { readonly id: string | null; readonly now: number }
  readonly nodes: ReadonlyArray<NodeAddress>
  readonly samples: ReadonlyArray<Sample>
  readonly tidings: ReadonlyArray<NodeEvent>
  readonly demo: Demo
  readonly client: ReadonlyArray<ClientSecond>
}

/** The demo's processes and its client's write rate. */
export interface Demo {
  readonly processes: ReadonlyArray<Process>
  readonly pace: Pace
}

export interface Process {
  readonly id: string
  readonly state: "running" | "paused" | "ended"
  /** Whether the node is partitioned from the others. */
  readonly isCut: boolean
}

export const paces = ["none", "slow", "fast"] as const

/** The demo client's write rate. */
export type Pace = typeof paces[number]

/** The demo client's statistics for one second. */
export interface ClientSecond {
  readonly at: number
  readonly answered: number
  /** The maximum latency in this second, including requests still in flight. */
  readonly slowest: number
}

/** The action of a demo button on a node. */
export type Action = "kill" | "restart" | "pause" | "resume" | "cut" | "mend"
