/** Random faults and edits of a StatefulSet. Every fifth seed may also lose a majority, and checks only safety. */
import { hostOf } from "@effect-raft/storage/shared/OtherLogs"
import { Simulation } from "@effect-raft/testing"
import { Effect } from "effect"
import { Log, Membership } from "effect-raft/engine"
import { type Cluster, simulate, sleep } from "./Cluster.ts"
import type { Volume } from "./Container.ts"
import { list, names, peer } from "./StatefulSet.ts"

interface Run {
  readonly cluster: Cluster
  readonly mayLoseMajority: boolean
  /** The latest lost volume of each pod. */
  readonly lost: Map<string, Volume>
  /** The faults and the remedies so far. */
  readonly events: Array<string>
}

const record = ({ events }: Run, event: string, detail = "") =>
  Effect.andThen(Effect.sync(() => events.push(event)), Simulation.trace(`event: ${event} ${detail}`))

const membershipOn = ({ disk }: Volume) => Log.membership(disk.recovered.log)

const mayLose = ({ cluster, mayLoseMajority }: Run, name: string) => {
  const others = [...cluster.volumes].filter(([pod, { hasServed }]) => pod !== name && hasServed)
  // Empty nodes rightly create a cluster if no listed node has data.
  const templates = [cluster, ...cluster.pods.values()].map(({ template }) => template)
  const shortest = names(Math.min(...templates.map(({ peers }) => peers.length)))
  if (!others.some(([pod]) => shortest.includes(pod))) return false
  const survivors = others.map(([pod]) => cluster.idOf(pod))
  const survives = (ids: ReadonlyArray<string>) =>
    ids.length === 0 || ids.filter((id) => survivors.includes(id)).length * 2 > ids.length
  const memberships = [...cluster.pods.keys()].map((pod) => membershipOn(cluster.volumeOf(pod)))
  return mayLoseMajority || (survives(shortest.map((pod) => cluster.idOf(pod))) &&
    memberships.every(({ outgoing, voters }) => survives(voters) && survives(outgoing)))
}

const killLeaderDuringChange = Effect.fnUntraced(function*(run: Run) {
  const { cluster } = run
  const isChanging = () => {
    const membership = cluster.leader && membershipOn(cluster.volumeOf(cluster.leader.pod))
    return membership !== undefined && (Membership.isJoint(membership) || membership.promoting.length > 0)
  }
  if (!(yield* cluster.reaches(isChanging, 10, 0.02)) || cluster.leader === undefined) return
  yield* cluster.kill(cluster.leader.pod)
  yield* record(run, "leader killed during a change")
})

const heal = ({ network }: Cluster) =>
  Effect.andThen(network.partition([]), network.memory.change({ loss: 0, duplication: 0, reorder: 0, delay: [0, 0] }))

/** The faults that are possible now, each with its weight. */
const faultsOf = (run: Run, name: string): ReadonlyArray<readonly [string, number, Effect.Effect<unknown>]> => {
  const { cluster, lost } = run
  const { network, random, replicas, template: { domain, peers } } = cluster
  const swap = (next?: Volume) => Effect.map(cluster.swapVolume(name, next), (previous) => lost.set(name, previous))
  const apply = (...change: Parameters<Cluster["apply"]>) => Effect.sync(() => cluster.apply(...change))
  const isLosable = mayLose(run, name)
  const mayShrink = replicas > 1 && names(replicas - 2).every((pod) => cluster.volumeOf(pod).hasServed)
  const typo = random.pick(peer("p1", "typo"), { ...peer("p1", domain), id: "pl" })
  return [
    ["kill", 2, cluster.kill(name)],
    ["lost volume", isLosable ? 5 : 0, swap()],
    ["returned volume", isLosable && lost.has(name) ? 3 : 0, swap(lost.get(name))],
    ["partition", 2, network.partition([name, `p${random.between(0, 4)}`])],
    ["lossy network", 1, network.memory.change({ loss: 0.03, duplication: 0.02, reorder: 0.05, delay: [1, 20] })],
    ["heal", 2, heal(cluster)],
    ["scale", replicas < 5 || mayShrink ? 3 : 0, apply(replicas === 3 ? 5 : 3)],
    ["shorter list", mayShrink ? 1 : 0, apply(replicas, list(replicas - 2, domain))],
    ["new addresses", 1, apply(replicas, list(peers.length, `${domain}a`), `${domain}a`)],
    ["typo", peers.length > 1 ? 1 : 0, apply(replicas, peers.map((each, index) => index === 1 ? typo : each))]
  ]
}

function* injectFaults(run: Run) {
  const { cluster, cluster: { random } } = run
  for (let step = 0; step < 6; step++) {
    const leader = random.happens(0.3) ? cluster.leader?.pod : undefined
    const name = leader ?? `p${random.between(0, cluster.replicas - 1)}`
    const weighted = faultsOf(run, name).flatMap((fault) => Array.from({ length: fault[1] }, () => fault))
    for (const [event, , inject] of random.shuffled(weighted).slice(0, 1)) {
      yield* inject
      yield* record(run, event, `${name}, ${cluster.replicas} replicas`)
      if (/volume|scale/.test(event) && random.happens(0.3)) yield* killLeaderDuringChange(run)
    }
    yield* sleep(random.fraction() * random.pick(1, 3, 10))
  }
}

/** The stalls that need a person. A remedy for the list or for `replicas` counts only if a pod has logged it. */
function* applyRemedy(run: Run) {
  const { cluster, cluster: { replicas, template: { domain } } } = run
  const pods = [...cluster.pods.values()]
  const isLogged = (advice: RegExp) => pods.some(({ pod }) => advice.test(cluster.logOf(pod)))
  const stale = pods.filter(({ template }) =>
    template.peers.some(({ address, id }) => address !== peer(id, domain).address)
  )
  const hasStoppedVoters = pods.map(({ pod }) => membershipOn(cluster.volumeOf(pod)))
    .some(({ outgoing, voters }) => [...voters, ...outgoing].some((id) => !cluster.pods.has(hostOf(id))))
  if (cluster.template.peers.length < replicas && isLogged(/RAFT_PEERS does not list.*add/i)) {
    yield* record(run, "remedy: list every pod")
    cluster.apply(replicas)
  } else if (cluster.leader === undefined && hasStoppedVoters && isLogged(/replicas/)) {
    yield* record(run, "remedy: restore the replicas")
    cluster.apply(5)
  } else if (stale.length > 0) {
    // The controller updates no further pod while an updated pod is not ready.
    yield* record(run, "remedy: delete the pods that list wrong addresses")
    for (const { pod } of stale) yield* cluster.delete(pod)
  }
}

function* converge(run: Run) {
  const { cluster } = run
  const hasListedVoters = () =>
    cluster.isRolledOut && cluster.leader !== undefined &&
    cluster.members.replaceAll(/ \w+\?/g, "") === names(cluster.template.peers.length).join(" ")
  for (let remedies = 0; remedies < 3 && !(yield* cluster.reaches(hasListedVoters, 60)); remedies++) {
    yield* applyRemedy(run)
  }
  yield* cluster.until("the listed voters", hasListedVoters)
  yield* sleep(1)
  cluster.apply(cluster.template.peers.length)
  yield* cluster.settle()
  yield* cluster.checkQuiet()
}

/** Returns the faults and the remedies of this seed. Throws if a check fails. */
export const search = (seed: number): ReadonlyArray<string> => {
  const events: Array<string> = []
  simulate(function*(cluster) {
    const run: Run = { cluster, mayLoseMajority: seed % 5 === 0, lost: new Map(), events }
    const { random } = cluster
    cluster.preStop = random.pick(0, 0, 2)
    cluster.diskLatency = random.pick(1, 20, 80)
    cluster.startDelay = () => random.fraction() * random.pick(1, 1, 6)
    yield* cluster.begin(random.pick(1, 3, 3, 3, 5))
    yield* injectFaults(run)
    yield* heal(cluster)
    yield* Simulation.trace("the faults end")
    cluster.startDelay = () => 0
    cluster.apply(cluster.replicas, list(cluster.template.peers.length, cluster.template.domain))
    if (!run.mayLoseMajority) return yield* converge(run)
    yield* sleep(6)
    yield* cluster.reaches(() => cluster.isRolledOut, 50)
    if (cluster.leader === undefined) yield* record(run, "quorum lost")
    else yield* cluster.checkWrites()
  }, seed)
  return events
}
