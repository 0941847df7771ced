/** Adds a round trip between a subject's servers, with `peers/relay`. Its CPU time is not counted. */
import { Effect } from "effect"
import { freePorts } from "../fixtures/freePorts.ts"
import { timeout } from "./Bursts.ts"
import * as Cluster from "./Cluster.ts"
import * as Peers from "./Peers.ts"
import * as Program from "./Program.ts"

/** Returns the reason if the relay cannot be built. */
export const build = (): Promise<string | undefined> => Peers.build("relay")

/** Calls `body` with a port that leads to each of `targets`. `roundTrip` is in microseconds, and 0 needs no relay. */
export const use = async <A>(
  roundTrip: number,
  targets: ReadonlyArray<number>,
  body: (ports: ReadonlyArray<number>) => Promise<A>
): Promise<A> => {
  if (roundTrip === 0) return body(targets)
  const ports = await Effect.runPromise(freePorts(targets.length))
  const args = [String(roundTrip / 2), ...ports.map((port, at) => `${port}:${targets[at]}`)]
  return Program.use({ program: Peers.programOf("relay"), args }, timeout, () => body(ports))
}

/** Like `Cluster.enter`. The members' addresses are the relay's, and each node listens on `BENCH_LISTEN`. */
export const enterWith = (roundTrip: number): typeof Cluster.enter => async (launch, body) => {
  if (roundTrip === 0) return Cluster.enter(launch, body)
  const targets = await Effect.runPromise(freePorts(Cluster.ids.length))
  const behind = (ports: ReadonlyArray<number>): Cluster.Launch => ([id = "", directory = ""]) => {
    const { args, program } = launch([id, directory, ports.join()])
    return { program: "env", args: [`BENCH_LISTEN=127.0.0.1:${targets[Cluster.ids.indexOf(id)]}`, program, ...args] }
  }
  return use(roundTrip, targets, (ports) => Cluster.enter(behind(ports), body))
}
