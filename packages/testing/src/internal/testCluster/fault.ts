/** What a fault is, and what it can do to a cluster. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { Simulation } from "../../Simulation.ts"
import type * as Internal from "./disks.ts"
import type { Running, SimulatedCluster } from "./simulatedCluster.ts"
import type { ProxyFaults } from "./simulatedHttp.ts"

/**
 * The disks of a cluster in memory. `spare` says how many of them may be damaged or lost now.
 *
 * @category models
 * @since 0.1.0
 */
export type Disks =
  & Pick<Internal.Disks, "spare" | "damage" | "lose" | "repair">
  & Partial<Pick<Internal.Disks, "replace">>

/**
 * The actions that a fault can take on a cluster. `disks` is undefined if the storage is not that of `TestCluster`.
 *
 * `clients` are the clients outside of the cluster. They can be paused and resumed like nodes. `setClock` moves the
 * wall clock of a node or a client by so many milliseconds. `web` is what HTTP clients meet on their way.
 *
 * @category models
 * @since 0.1.0
 */
export type Hands =
  & Pick<SimulatedCluster<never>, "ids" | "network" | "latency" | "start" | "kill" | "stop" | "pause" | "resume">
  & Partial<Pick<SimulatedCluster<never>, "clients" | "crowd" | "restore" | "setClock" | "upgrade">>
  & {
    readonly leader: Effect.Effect<Pick<Running<never>, "id" | "service" | "raft"> | undefined>
    readonly disks?: Disks | undefined
    readonly web?: { faults: ProxyFaults }
  }

/**
 * A kind of fault. `happen` causes the fault, and undoes it before it ends, even if it is interrupted.
 *
 * @category models
 * @since 0.1.0
 */
export interface Fault {
  readonly name: string
  readonly happen: (hands: Hands) => Effect.Effect<void, never, Simulation>
}

/** From a fraction of the time that an election takes to several times as long. */
export const aWhile = Effect.flatMap(Random.nextIntBetween(20, 2500), (millis) => Effect.sleep(millis))

export const oneOf = <A>(all: ReadonlyArray<A>): Effect.Effect<A | undefined> =>
  Effect.map(Random.nextIntBetween(0, Math.max(0, all.length - 1)), (place) => all[place])
