/**
 * The faults that `TestCluster` causes.
 *
 * A fault lasts for a random time and is then undone. What a killed node had not written to its disk stays lost. Each
 * run chooses some kinds of faults, because many kinds at once hide what a few of them find.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Struct from "effect/Struct"
import { proxy, sleep, wrongClock } from "./internal/testCluster/clientFaults.ts"
import { aWhile, type Disks, type Fault, type Hands, oneOf } from "./internal/testCluster/fault.ts"
import { until } from "./internal/testCluster/waitUntil.ts"
import type { Simulation } from "./Simulation.ts"

export { crowd, proxy, restoration, sleep, upgrade, wrongClock } from "./internal/testCluster/clientFaults.ts"
export type { Disks, Fault, Hands } from "./internal/testCluster/fault.ts"
export type { ProxyFaults } from "./internal/testCluster/simulatedHttp.ts"

/** Chooses the leader half of the time, and otherwise any node. */
const victim = Effect.fnUntraced(function*(hands: Hands) {
  const leader = yield* hands.leader
  const isLeader = (yield* Random.nextIntBetween(0, 1)) === 1
  return isLeader && leader !== undefined ? leader.id : (yield* oneOf(hands.ids)) ?? ""
})

/** Does harm to one node for a while. */
const toOne = (
  name: string,
  harm: (hands: Hands, id: string) => Effect.Effect<void, never, Simulation>,
  undo: (hands: Hands, id: string) => Effect.Effect<void, never, Simulation>
): Fault => ({
  name,
  happen: Effect.fnUntraced(function*(hands) {
    const id = yield* victim(hands)
    yield* Effect.ensuring(Effect.andThen(harm(hands, id), aWhile), undo(hands, id))
  })
})

/** Changes the network for a while. */
const onNetwork = (name: string, harm: (hands: Hands) => Effect.Effect<void>): Fault => ({
  name,
  happen: (hands) => Effect.ensuring(Effect.andThen(harm(hands), aWhile), hands.network.heal)
})

/**
 * Splits the network into two groups.
 *
 * @category faults
 * @since 0.1.0
 */
export const partition: Fault = onNetwork(
  "partition",
  Effect.fnUntraced(function*({ ids, network }) {
    const shuffled = yield* Random.shuffle(ids)
    const size = yield* Random.nextIntBetween(1, Math.max(1, ids.length - 1))
    yield* network.partition([shuffled.slice(0, size), shuffled.slice(size)])
  })
)

/**
 * Cuts some links in one direction only. So a leader may be able to send and not to receive, or the other way round.
 *
 * @category faults
 * @since 0.1.0
 */
export const oneWay: Fault = onNetwork(
  "one-way",
  Effect.fnUntraced(function*({ ids, network }) {
    for (const from of ids) {
      for (const to of ids) if (from !== to && (yield* Random.nextIntBetween(0, 3)) === 0) yield* network.cut(from, to)
    }
  })
)

/**
 * Cuts one node off. Half of the time this is the leader.
 *
 * @category faults
 * @since 0.1.0
 */
export const isolate: Fault = onNetwork(
  "isolate",
  (hands) => Effect.flatMap(victim(hands), (id) => hands.network.isolate(id))
)

/**
 * Loses, repeats, delays and reorders messages.
 *
 * @category faults
 * @since 0.1.0
 */
export const flaky: Fault = {
  name: "flaky",
  happen: ({ network }) => {
    const share = (most: number) => Effect.map(Random.nextIntBetween(0, 100), (percent) => (percent / 100) * most)
    const harm = Effect.gen(function*() {
      const [loss, duplication, reorder] = [yield* share(0.4), yield* share(0.3), yield* share(0.5)]
      yield* network.change({ loss, duplication, reorder, delay: [0, yield* Random.nextIntBetween(0, 60)] })
    })
    const undo = network.change({ loss: 0, duplication: 0, reorder: 0, delay: [0, 0] })
    return Effect.ensuring(Effect.andThen(harm, aWhile), undo)
  }
}

/**
 * Kills a node and restarts it on the same disk.
 *
 * @category faults
 * @since 0.1.0
 */
export const kill: Fault = toOne("kill", (hands, id) => hands.kill(id), (hands, id) => hands.start(id))

/**
 * Kills all nodes at once and restarts them.
 *
 * @category faults
 * @since 0.1.0
 */
export const killAll: Fault = {
  name: "kill-all",
  happen: (hands) =>
    Effect.ensuring(
      Effect.andThen(Effect.forEach(hands.ids, hands.kill, { discard: true }), aWhile),
      Effect.forEach(hands.ids, hands.start, { discard: true })
    )
}

/**
 * Stops and restarts the nodes one after the other, as an upgrade does.
 *
 * @category faults
 * @since 0.1.0
 */
export const rollingRestart: Fault = {
  name: "rolling-restart",
  happen: (hands) =>
    Effect.forEach(
      hands.ids,
      (id) => Effect.ensuring(Effect.andThen(hands.stop(id), Effect.sleep(50)), hands.start(id)),
      { discard: true }
    )
}

/**
 * Pauses a node, as a long garbage collection or the migration of a virtual machine does.
 *
 * @category faults
 * @since 0.1.0
 */
export const pause: Fault = toOne("pause", (hands, id) => hands.pause(id), (hands, id) => hands.resume(id))

/**
 * Slows down the disk of a node, up to a standstill.
 *
 * @category faults
 * @since 0.1.0
 */
export const slowDisk: Fault = toOne(
  "slow-disk",
  Effect.fnUntraced(function*({ latency }, id) {
    latency.set(id, (yield* oneOf([20, 200, 3000])) ?? 20)
  }),
  ({ latency }, id) => Effect.sync(() => void latency.delete(id))
)

/** Sends a request to the leader and ignores the answer. */
const asked = (name: string, ask: (hands: Hands) => Effect.Effect<unknown, unknown>): Fault => ({
  name,
  happen: (hands) => Effect.asVoid(Effect.option(Effect.timeout(ask(hands), 3000)))
})

/**
 * Transfers the leadership.
 *
 * @category faults
 * @since 0.1.0
 */
export const transfer: Fault = asked(
  "transfer",
  Effect.fnUntraced(function*(hands) {
    const to = (yield* oneOf(hands.ids)) ?? ""
    yield* (yield* hands.leader)?.raft.transfer(to) ?? Effect.void
  })
)

/**
 * Takes a snapshot, which shortens the log.
 *
 * @category faults
 * @since 0.1.0
 */
export const snapshot: Fault = asked(
  "snapshot",
  Effect.fnUntraced(function*(hands) {
    yield* (yield* hands.leader)?.raft.snapshot ?? Effect.void
  })
)

/**
 * Demotes a voter, and promotes it again after a while.
 *
 * @category faults
 * @since 0.1.0
 */
export const demotion: Fault = {
  name: "demotion",
  happen: Effect.fnUntraced(function*(hands) {
    const id = (yield* oneOf(hands.ids)) ?? ""
    const change = (_tag: "Demote" | "Promote") =>
      Effect.flatMap(
        hands.leader,
        (leader) => Effect.option(Effect.timeout(leader?.raft.changeMembership({ _tag, id }) ?? Effect.void, 3000))
      )
    yield* Effect.andThen(change("Demote"), aWhile)
    // The demotion must be undone: without voters the cluster could not decide anything.
    yield* Effect.repeat(change("Promote"), { times: 3 })
  })
}

/**
 * Does harm to as many disks at once as the cluster must survive, or to fewer, and waits until the cluster is whole
 * again. `harm` returns the node to start afterwards.
 */
const onDisks = (name: string, harm: (disks: Disks, id: string) => Effect.Effect<string>): Fault => ({
  name,
  happen: Effect.fnUntraced(function*(hands) {
    const { disks } = hands
    const spare = disks === undefined ? 0 : yield* until(disks.spare)
    if (disks === undefined || spare === 0) return
    const first = yield* victim(hands)
    const others = (yield* Random.shuffle(hands.ids)).filter((id) => id !== first)
    const victims = [first, ...others].slice(0, yield* Random.nextIntBetween(1, spare))
    const harmed = yield* Effect.forEach(victims, (id) => harm(disks, id))
    yield* Effect.ensuring(aWhile, Effect.forEach(harmed, hands.start, { discard: true }))
    yield* until(disks.repair)
  })
})

/**
 * Kills a node and damages its log. When it starts again, the leader sends it what it lacks.
 *
 * Disks are damaged and lost only while the cluster can bear it: a majority keeps everything. So this and `lostDisk` do
 * nothing to three nodes of which one is a witness, nor to a cluster with a storage of your own.
 *
 * @category faults
 * @since 0.1.0
 */
export const damagedDisk: Fault = onDisks(
  "damaged-disk",
  (disks, id) => Effect.as(disks.damage(id), id)
)

/**
 * Takes a node away with its disk. A new node under a new name takes its place, as the guide tells operators to do.
 *
 * @category faults
 * @since 0.1.0
 */
export const lostDisk: Fault = onDisks("lost-disk", (disks, id) => disks.lose(id))

/**
 * Replaces all members, one after the other, by new nodes under new names.
 *
 * @category faults
 * @since 0.1.0
 */
export const turnover: Fault = {
  name: "turnover",
  happen: Effect.fnUntraced(function*(hands) {
    const { disks } = hands
    if (disks?.replace === undefined) return
    for (const id of yield* Random.shuffle(hands.ids)) {
      if ((yield* until(disks.spare)) === 0) return
      yield* hands.start(yield* disks.replace(id))
      yield* Effect.ensuring(until(disks.repair), hands.stop(id))
    }
  })
}

/**
 * Changes the priorities of the members for a while. A member with priority 0 keeps it.
 *
 * @category faults
 * @since 0.1.0
 */
export const priorities: Fault = {
  name: "priorities",
  happen: Effect.fnUntraced(function*(hands) {
    const leader = yield* hands.leader
    if (leader === undefined) return
    const { members: before, membershipIndex } = yield* leader.raft.status
    if (before.length !== hands.ids.length || before.some(({ role }) => role !== "voter")) return
    const described = before.map(Struct.omit(["role"]))
    const voters = before.map(({ id }) => id)
    const drawn = yield* Effect.forEach(described, (member) =>
      member.priority === 0
        ? Effect.succeed(member)
        : Effect.map(Random.nextIntBetween(1, 3), (priority) => ({ ...member, priority })))
    const change = (members: typeof described, expected?: number) =>
      Effect.flatMap(
        hands.leader,
        (leading) =>
          Effect.option(Effect.timeout(
            leading?.raft.changeMembership({ _tag: "Replace", members, voters }, { expected }) ?? Effect.void,
            3000
          ))
      )
    yield* Effect.andThen(change(drawn, membershipIndex), aWhile)
    yield* change(described)
  })
}

/**
 * All kinds of faults that clusters meet.
 *
 * @category faults
 * @since 0.1.0
 */
export const all: ReadonlyArray<Fault> = [
  partition,
  oneWay,
  isolate,
  flaky,
  kill,
  killAll,
  rollingRestart,
  pause,
  slowDisk,
  transfer,
  snapshot,
  demotion,
  damagedDisk,
  lostDisk,
  turnover,
  priorities,
  wrongClock
]

/**
 * The kinds of faults that clients outside of the cluster meet.
 *
 * @category faults
 * @since 0.1.0
 */
export const allOutside: ReadonlyArray<Fault> = [sleep, proxy, flaky]

/** Chooses the kinds of faults for one run, each with a probability of one half. */
export const selection = (faults: ReadonlyArray<Fault>): Effect.Effect<ReadonlyArray<Fault>> =>
  Effect.map(
    Effect.forEach(faults, (fault) => Effect.map(Random.nextIntBetween(0, 1), (coin) => coin === 1 ? [fault] : [])),
    (chosen) => {
      const some = chosen.flat()
      return some.length === 0 ? faults : some
    }
  )

/** Causes one of the faults and returns its name. */
export const strike = Effect.fnUntraced(function*(faults: ReadonlyArray<Fault>, hands: Hands) {
  const fault = yield* oneOf(faults)
  if (fault === undefined) return undefined
  yield* fault.happen(hands)
  return fault.name
})
