/** The context in which script commands run. */
import type { LastResort } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import type { Arguments } from "./notation.ts"

/** The state of a running script. */
export interface Stage {
  readonly cluster: EngineCluster.Cluster
  /** The messages withheld by `hold`. */
  held: ReadonlyArray<EngineCluster.Flight>
  /** The result of the last `plan`. */
  plan: LastResort.Plan | undefined
  /** Whether only outcomes are printed. */
  isQuiet: boolean
  readonly print: (line: string) => void
  readonly describe: (node: EngineCluster.Node) => string
}

export type Command = (context: Stage, args: Arguments) => void

export type Commands = Readonly<Record<string, Command>>

export const nodeNamed = ({ cluster }: Stage, id: string | undefined): EngineCluster.Node =>
  EngineCluster.nodeOf(cluster, id ?? "")

/** Returns a node that is up. */
export const liveNode = (context: Stage, id: string | undefined): EngineCluster.Node => {
  const node = nodeNamed(context, id)
  if (!node.isUp) throw new Error(`${id} is down`)
  return node
}
