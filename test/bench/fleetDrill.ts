/**
 * `pnpm torture --only fleet`: a crowd of agents connects concurrently to three members, all installed from tarballs,
 * and must be served within a minute. Then the leader and 1% of the agents are killed. Only those agents must expire.
 */
import assert from "node:assert/strict"
import { setTimeout as sleep } from "node:timers/promises"
import * as Checkout from "./Checkout.ts"
import type * as Cluster from "./Cluster.ts"
import * as Fleet from "./Fleet.ts"

/** In seconds. The leader may defer many simultaneous expiries for six periods. */
const maxUntilServed = 60
const maxUntilExpired = 9 * Fleet.leaseSeconds

const stopwatch = () => {
  const start = performance.now()
  return () => Math.round((performance.now() - start) / 100) / 10
}

const expiredIn = async (fleet: Fleet.Fleet) => (await fleet.first("expired")).expired ?? []

const connect = async (fleets: ReadonlyArray<Fleet.Fleet>): Promise<void> => {
  const seconds = stopwatch()
  await Promise.all(fleets.map((fleet) => fleet.all("join")))
  assert(seconds() <= maxUntilServed, `the agents were served after ${seconds()} s, not within ${maxUntilServed} s`)
  console.log(`✓ all agents were served within ${seconds()} s`)
}

const kill = async (cluster: Cluster.Cluster, survivors: Fleet.Fleet, victims: Fleet.Fleet): Promise<void> => {
  await sleep(1000 * Fleet.leaseSeconds)
  assert.deepEqual(await expiredIn(survivors), [], "live agents expired before the kill")
  const leader = await Fleet.leaderOf(cluster)
  for (const pid of victims.processes) process.kill(pid, "SIGKILL")
  await cluster.kill(leader)
  const seconds = stopwatch()
  while ((await expiredIn(survivors)).length < victims.names.length && seconds() < maxUntilExpired) await sleep(250)
  const untilExpired = seconds()
  // A survivor that has not reached the new leader expires no earlier than the victims.
  await sleep(2000 * Fleet.leaseSeconds)
  assert.deepEqual((await expiredIn(survivors)).toSorted(), victims.names.toSorted())
  console.log(`✓ exactly the ${victims.names.length} killed agents expired, after ${untilExpired} s`)
}

const checkSurvivors = async (survivors: Fleet.Fleet): Promise<void> => {
  assert.deepEqual(await survivors.all("status"), { held: survivors.names.length, ended: 0 })
  const { delays = [] } = await survivors.first("write 100 0")
  console.log(`✓ all others hold their first lease, and ${delays.length} writes reached their watchers`)
}

/** Throws if the drill fails. */
export const run = async (agents: number): Promise<void> => {
  if (!Number.isInteger(agents) || agents < 2) throw new Error("--agents takes an integer of at least 2")
  const nodes = Checkout.installedNodes()
  const launch = Fleet.agentsIn(nodes)
  const killed = Math.ceil(agents / 100)
  await Fleet.withMembers(
    nodes,
    (cluster) =>
      Fleet.use(
        launch,
        cluster,
        { to: killed },
        (victims) =>
          Fleet.use(launch, cluster, { from: killed, to: agents }, async (survivors) => {
            await connect([survivors, victims])
            await kill(cluster, survivors, victims)
            await checkSurvivors(survivors)
          })
      )
  )
}
