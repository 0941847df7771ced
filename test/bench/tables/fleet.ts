/** A control plane for thousands of agents that watch and hold leases, compared with etcd. */
import { readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import type * as Cluster from "../Cluster.ts"
import * as CpuTime from "../CpuTime.ts"
import * as Etcd from "../Etcd.ts"
import * as Fleet from "../Fleet.ts"
import * as Peers from "../Peers.ts"
import { ours, spread } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const etcdRelease = "3.7"

/** A smaller fleet is measured only for its writes. */
const minCrowd = 100

/** In milliseconds. */
const renewalInterval = 1000 * Fleet.leaseSeconds / 3
const writeInterval = 10
const writePause = 250
const profileLength = 4000

const writesPerBurst = 60

const planOf = ({ flags, isQuick }: Options) => {
  const sizes = String(flags["agents"]).split(",").map(Number).sort((left, right) => left - right)
  const intervals = Number(flags["renewals"])
  if (![...sizes, intervals].every((each) => Number.isInteger(each) && each > 0)) {
    throw new Error("--agents and --renewals take positive integers, as in --agents 20,500 --renewals 18")
  }
  return isQuick
    ? { sizes: sizes.slice(0, 2), intervals: Math.min(intervals, 2), warmUp: 500, bursts: 2 }
    : { sizes, intervals, warmUp: 1500, bursts: 4 }
}

/** A subject's cluster and agents, and the plan of its measurement. */
interface Run extends ReturnType<typeof planOf> {
  readonly cluster: Cluster.Cluster
  readonly launch: Fleet.Launch
  /** Prints a profile of the members during `work`, or is undefined. */
  readonly profile: ((title: string, work: () => Promise<unknown>) => Promise<void>) | undefined
}

/** The duration of `work` and the members' CPU time during it, in milliseconds. */
const costOf = async ({ processes }: Cluster.Cluster, work: () => Promise<unknown>): Promise<CpuTime.Interval> => {
  const before = { at: performance.now(), used: CpuTime.exactMillis(processes) }
  await work()
  return { length: performance.now() - before.at, used: CpuTime.exactMillis(processes) - before.used }
}

const total = (intervals: ReadonlyArray<CpuTime.Interval>): CpuTime.Interval =>
  intervals.reduce((all, { length, used }) => ({ length: all.length + length, used: all.used + used }))

const residentMiB = (pid: number): number =>
  Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024

const measureCrowd = async ({ cluster, profile }: Run, fleet: Fleet.Fleet, size: string): Promise<Measured> => {
  const what = `${size} agents connect concurrently`
  const join = () => fleet.all("join")
  const { length, used } = await costOf(cluster, () => profile?.(what, join) ?? join())
  return [{ what, unit: "s until served", value: length / 1000 }, { what, unit: "CPU s", value: used / 1000 }]
}

const measureHolders = async (run: Run, size: string): Promise<Measured> => {
  const what = `${size} idle holders`
  await sleep(renewalInterval)
  const { length, used } = await costOf(run.cluster, () => sleep(run.intervals * renewalInterval))
  const memory = run.cluster.processes.reduce((sum, pid) => sum + residentMiB(pid), 0)
  await run.profile?.(what, () => Promise.resolve())
  return [{ what, unit: "% of a core", value: 100 * used / length }, { what, unit: "MiB", value: memory }]
}

/** Alternates writes with pauses, which give the cost of the idle watchers at that time. */
const measureWrites = async (run: Run, fleet: Fleet.Fleet, size: string): Promise<Measured> => {
  const what = `a write for one of ${size} watchers`
  const write = async (count: number) => (await fleet.first(`write ${count} ${writeInterval}`)).delays ?? []
  const delays: Array<number> = []
  const bursts: Array<CpuTime.Interval> = []
  const pauses: Array<CpuTime.Interval> = []
  while (bursts.length < run.bursts) {
    bursts.push(await costOf(run.cluster, async () => delays.push(...await write(writesPerBurst))))
    pauses.push(await costOf(run.cluster, () => sleep(writePause)))
  }
  await run.profile?.(what, () => write(profileLength / writeInterval))
  const busy = total(bursts)
  const idle = total(pauses)
  const used = busy.used - busy.length * idle.used / idle.length
  return [
    { what, unit: "CPU µs", value: 1000 * used / delays.length },
    { what, unit: "p50 µs to the watcher", value: spread(delays).median }
  ]
}

const measureSize = (run: Run, agents: number): Promise<Measured> =>
  Fleet.use(run.launch, run.cluster, { to: agents }, async (fleet) => {
    const size = agents.toLocaleString("en-US")
    const measured = agents < minCrowd
      ? await fleet.all("join").then(() => [])
      : [...await measureCrowd(run, fleet, size), ...await measureHolders(run, size)]
    const { ended, held } = await fleet.all("status")
    if (held < agents || ended > 0) console.error(`${held} of ${agents} agents hold a lease, and ${ended} leases ended`)
    await fleet.all("release")
    // The members are warm after the first size, but each size has new processes of agents.
    await fleet.first(`write ${agents === run.sizes[0] ? run.warmUp : run.warmUp / 10} 0`)
    return [...measured, ...await measureWrites(run, fleet, size)]
  })

const measure = async (run: Run): Promise<Measured> => {
  const measured: Array<Measured[number]> = []
  for (const agents of run.sizes) measured.push(...await measureSize(run, agents))
  return measured
}

/** Profiles the leader and one follower, from the start of `work`. */
const profileOf = (cluster: Cluster.Cluster): Run["profile"] => async (title, work) => {
  const leader = await Fleet.leaderOf(cluster)
  const profile = async (role: string, id: string) => {
    const { hottest } = JSON.parse(await cluster.request(id, `wait 1 ${profileLength} profile`))
    console.log([`\n${title}, on ${role}:`, ...hottest].join("\n"))
  }
  await Promise.all([profile("the leader", leader), profile("a follower", leader === "1" ? "2" : "1"), work()])
}

const measureOurs = (options: Options): Promise<Measured> =>
  Fleet.withMembers(options.nodes, (cluster) =>
    measure({
      ...planOf(options),
      cluster,
      launch: Fleet.agentsIn(options.nodes),
      profile: options.isProfiled ? profileOf(cluster) : undefined
    }))

const etcdAgents: Fleet.Launch = (args) => ({ program: Peers.programOf("etcd-agents"), args })

const measureEtcd = (options: Options): Promise<Measured> =>
  Etcd.use((cluster) => measure({ ...planOf(options), cluster, launch: etcdAgents, profile: undefined }))

const conditions = (options: Options): string => {
  const { bursts, intervals, warmUp } = planOf(options)
  const rate = 1000 / writeInterval
  return "Three members on loopback without TLS, and agents in other processes. Each agent has its own client and "
    + `connection, watches one row, and renews a lease of ${Fleet.leaseSeconds} s three times in each period. CPU `
    + "time and resident memory are sums over the members. An agent is served once it has its row's value and its "
    + `first renewal. The idle holders are measured over ${intervals} of their renewal intervals, soon after they `
    + `connect. Then the leases are revoked, and one client makes ${bursts * writesPerBurst} writes, at up to ${rate} `
    + "per second. The CPU time of the idle watchers is subtracted from that of the writes. All sizes of a round "
    + `share one cluster, which warms up with ${warmUp.toLocaleString("en-US")} writes.`
}

export const fleet: Table = {
  name: "fleet",
  title: "A fleet of agents",
  conditions,
  rounds: { full: 3, quick: 1 },
  // Nine intervals last as long as a watch's poll. A shorter time could miss the moment when all agents poll again.
  flags: { agents: "20,2000,10000", renewals: "9" },
  contestants: [
    {
      name: ours,
      settings:
        "`Replicated.client`, `Replicated.watch`, `Leases.hold` and `RaftNode`, all defaults, with a `clientSecret`",
      measure: measureOurs,
      runsBeside: true
    },
    {
      name: Etcd.name,
      settings: `version ${etcdRelease} with its Go client, all defaults, without authentication. The agents are `
        + "spread evenly over the members, and the writer calls the leader",
      prepare: () => Etcd.prepare("etcd-agents", etcdRelease),
      measure: measureEtcd
    }
  ]
}
