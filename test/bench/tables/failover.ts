/** Failover time: how long writes are unavailable after the leader's process is killed. */
import { RaftConfig } from "effect-raft"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as Cluster from "../Cluster.ts"
import { ours } from "../Figures.ts"
import { node } from "../Program.ts"
import type { Measured, Options, Table } from "../Table.ts"

const program = join(import.meta.dirname, "../nodes/failover.ts")
const { electionTimeout } = RaftConfig.defaults
/** Each timeout is uniformly distributed between one and two times `electionTimeout`. */
const meanTimeout = 1.5 * electionTimeout

const what = "next acknowledged write"
const reference = { what: "mean election timeout", unit: "ms" }

const killsOf = ({ isQuick }: Options): number => isQuick ? 4 : 20

/** The minimum time for which all three nodes run before the next kill. */
const settleTime = electionTimeout
const timeout = 30_000

const isLeader = ({ text }: Cluster.OutputLine): boolean => text.includes("acknowledged")

const measure = (options: Options): Promise<Measured> =>
  Cluster.use((nodeArgs) => node(program, nodeArgs), async (cluster) => {
    const first = cluster.nextLines(1, timeout, isLeader)
    cluster.startAll()
    let [leader] = await first
    const measured: Array<Measured[number]> = [{ ...reference, value: meanTimeout }]
    for (let kill = 0; kill < killsOf(options) && leader !== undefined; kill++) {
      const killed = leader.id
      await sleep(settleTime + Math.random() * electionTimeout)
      const next = cluster.nextLines(1, timeout, (line) => line.id !== killed && isLeader(line))
      const killedAt = performance.timeOrigin + performance.now()
      await cluster.kill(killed)
      leader = (await next)[0]
      const { acknowledged }: { readonly acknowledged: number } = JSON.parse(leader?.text ?? "{}")
      measured.push({ what, unit: "ms", value: acknowledged - killedAt })
      const isBack = cluster.nextLines(1, timeout, (line) => line.id === killed && !isLeader(line))
      cluster.start(killed)
      await isBack
    }
    return measured
  })

export const failover: Table = {
  name: "failover",
  title: "Failover",
  conditions: (options) =>
    `Three processes on loopback TCP with default settings: the election timeout is ${electionTimeout} to `
    + `${2 * electionTimeout} ms. The leader is killed (SIGKILL) ${
      killsOf(options)
    } times. Each time it is restarted, and `
    + `rejoins before the next kill. The new leader writes immediately.`,
  rounds: { full: 1, quick: 1 },
  goals: [{ what, unit: "ms", against: ours, reference, must: 1.3, aim: 1.1 }],
  contestants: [{ name: ours, settings: "all defaults, invariants on", measure }]
}
