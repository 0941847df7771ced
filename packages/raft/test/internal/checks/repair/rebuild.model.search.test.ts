/** After one wrong state or one disaster recovery, amid faults that make no state wrong, all members match a model. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Logger, Random } from "effect"
import { LastResort } from "effect-raft/engine"
import { TestClock } from "effect/testing"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { member } from "../../../../../../test/fixtures/TestNodes.ts"
import type * as FakePart from "../../parts/FakePart.ts"
import * as FaultyCluster from "../../parts/FaultyCluster.ts"
import { clearAlarms, run } from "../../parts/MixedCluster.ts"

type Cluster = Effect.Success<ReturnType<typeof FaultyCluster.make>>

const simulate = <E, R>(
  seed: number,
  part: FakePart.Options,
  test: (cluster: Cluster) => Effect.Effect<void, E, R>,
  idSuffix = ""
) =>
  Effect.gen(function*() {
    const cluster = yield* FaultyCluster.make(seed, part, idSuffix)
    yield* Effect.catchCause(
      test(cluster),
      (cause) => Effect.die(new Error(`${Cause.pretty(cause)}\n${cluster.trace.join(" ")}`))
    )
  }).pipe(Random.withSeed(seed), Effect.provide(Logger.layer([])))

const isWrong = ({ content }: FakePart.FakeDisk) => JSON.stringify(content).includes("wrong")

/** Asserts that the leader commits a write without any one of its followers, before an operator has acted. */
const assertAvailable = Effect.fnUntraced(function*({ all, awaitLeader, network, trace, write }: Cluster) {
  const leader = yield* awaitLeader
  for (const { id } of all().filter((each) => each.id !== leader.id)) {
    trace.push(`\nwrite without ${id}`)
    yield* Effect.all([network.isolate(id), run(write(leader.id)), network.heal, TestClock.adjust(600)])
  }
})

/**
 * A member that needs a snapshot before the fault is detected loses its independent state, so too few may remain to
 * outvote the wrong state. Asserts that this has happened, and follows the troubleshooting guide. Returns whether
 * the correct state was chosen, which is impossible if it was only set aside.
 */
const resolveTie = Effect.fnUntraced(function*(cluster: Cluster) {
  const { all, disks, onAll, trace } = cluster
  // Once all members hold the same copy, only an alarm that names a majority stays.
  const mayHaveCleared = all().length > 3 && all().every(({ disk }) => isWrong(disk))
  if (!mayHaveCleared) assert.include((yield* cluster.alarms).join(), "no majority agrees")
  const latest = Math.max(...all().map(({ disk }) => disk.content.position.index))
  const correct = all().filter(({ disk }) => !isWrong(disk) && disk.content.position.index === latest)
  const independent = correct.filter(({ id }) => !disks.get(id)!.log.alarms?.includes(`"copiedAt":{"`))
  assert.isAtMost(independent.length, all().length - correct.length, "independent correct states")
  const [kept] = correct
  trace.push(`\ntie, keeping ${kept?.id}`)
  if (kept !== undefined) {
    yield* Effect.andThen(onAll((raft) => raft.transfer(kept.id)), TestClock.adjust(3000))
    for (const { id } of all().filter(({ disk }) => isWrong(disk))) {
      yield* Effect.andThen(cluster.join(`${id}b`), TestClock.adjust(8000))
      yield* Effect.andThen(run(kept.raft.remove(id)), cluster.crash(id))
      disks.delete(id)
    }
  }
  for (const { raft } of all()) yield* clearAlarms(raft)
  yield* TestClock.adjust(15_000)
  assert.deepStrictEqual(yield* cluster.alarms, [])
  return kept !== undefined
})

const oneWrongState = Effect.fnUntraced(function*(cluster: Cluster, mayGoUndetected: boolean) {
  const { all, disks, heal, step, trace } = cluster
  yield* Effect.andThen(run(cluster.write("n1")), TestClock.adjust(500))
  yield* Effect.replicateEffect(step(), yield* Random.nextIntBetween(0, 3))
  yield* Effect.andThen(heal, TestClock.adjust(12_000))
  const victim = yield* Random.choice([yield* cluster.awaitLeader, yield* Random.choice(all())])
  const outvoted: Array<string> = []
  for (const { disk, id } of all()) disk.onDiscard = () => void (isWrong(disk) || id === victim.id || outvoted.push(id))
  victim.disk.content.items[0] = "wrong"
  const isDeclared = (yield* Random.next) < 0.2
  // A sampled hash shows the wrong word only at a later `verify`, and only beside a correct state.
  let isDetectable = isDeclared || !mayGoUndetected
  const wrongAfter = victim.disk.content.position.index
  for (const { disk } of all()) {
    disk.onVerify = () => void (isDetectable ||= !isWrong(disk) && disk.content.position.index > wrongAfter)
  }
  if (isDeclared) victim.disk.control!.rebuild("the file is corrupt")
  const faultsFrom = trace.push(`\nwrong ${victim.id} ${isDeclared}`)
  const joinsAt = yield* Random.nextIntBetween(0, 20)
  for (let left = yield* Random.nextIntBetween(2, 8); left > 0; left--) {
    if (left === joinsAt) yield* cluster.join("new")
    yield* step()
  }
  yield* Effect.andThen(heal, TestClock.adjust(10_000))
  if (disks.has("new")) yield* cluster.join("new")
  yield* Effect.replicateEffect(Effect.andThen(cluster.verify, TestClock.adjust(12_000)), 2)

  assert.deepStrictEqual(outvoted, [], "outvoted")
  const isCorrect = (id: string) => !isWrong(disks.get(id)!.part) || cluster.setAsideOn(id).join().includes(`["w0"`)
  const hasCorrect = [...disks.keys()].some(isCorrect)
  assert.isTrue(hasCorrect || !isDetectable, "no correct state is left")
  yield* assertAvailable(cluster)
  const isRepaired = hasCorrect && (!all().some(({ disk }) => isWrong(disk)) || (yield* resolveTie(cluster)))
  // The wrong first word stays. All other acknowledged words must still be present.
  if (!isRepaired) cluster.acknowledged.delete("w0")
  yield* cluster.assertModel
  if (!isRepaired) return
  yield* TestClock.adjust(1000)
  // An older copy of the disk can undo the error before it is detected. No comparison covers the snapshot.
  const isUndone = victim.disk.discards === 0 &&
    trace.slice(faultsFrom).some((fault) => fault.startsWith(`\nstaleDisk ${victim.id} `))
  for (const [id, { log }] of disks) {
    if (isUndone && id === victim.id) continue
    assert.notInclude(Buffer.concat(log.snapshot).toString(), "wrong", `snapshot of ${id}`)
  }
})

/**
 * Starts with a tie between the leader and the voter `tied`, while the third voter is down. With `isMissed`, the leader
 * crashes before it reports the tie. `tied` then falls behind, and needs a snapshot.
 */
const oneTie = Effect.fnUntraced(function*(cluster: Cluster, wrong: "leader" | "tied", isMissed: boolean) {
  const { all, crash, followers, heal, leader, start, write } = cluster
  const [tied, third] = [followers[0]!, followers[1]!]
  const writeMany = (pause: number) =>
    Effect.replicateEffect(Effect.suspend(() => Effect.andThen(run(write(leader.id)), TestClock.adjust(pause))), 12)
  const compact = Effect.suspend(() => run(Effect.forEach(all(), ({ raft }) => raft.snapshot)))
  yield* Effect.all([TestClock.adjust(1000), crash(third.id), writeMany(0), TestClock.adjust(3000)])
  const victim = wrong === "leader" ? leader : tied
  victim.disk.content.items[0] = "wrong"
  yield* run(write(leader.id))
  // The third voter will copy a wrong leader's snapshot, or replay a correct leader's log.
  if (wrong === "leader") yield* compact
  yield* Effect.all([TestClock.adjust(isMissed ? 400 : 3000), crash(leader.id), TestClock.adjust(3000)])
  assert.include((yield* cluster.alarms).join(), "no majority agrees")
  yield* Effect.all([crash(tied.id), start(leader.id), start(third.id), TestClock.adjust(8000)])
  yield* Effect.all([writeMany(1100), compact, start(tied.id)])
  if (wrong === "leader") yield* Effect.replicateEffect(cluster.step([leader.id, third.id]), 2)
  yield* Effect.andThen(heal, TestClock.adjust(15_000))
  yield* assertAvailable(cluster)
  if (wrong === "leader") {
    assert.include(cluster.setAsideOn(tied.id).join(), `["w0",`, "the correct state was not set aside")
    for (const { raft } of all()) yield* clearAlarms(raft)
    cluster.acknowledged.delete("w0")
    yield* TestClock.adjust(5000)
  }
  yield* cluster.assertModel
})

/** Appends commands and other entries on the leader, and takes snapshots on all running nodes. */
const makeHistory = Effect.fnUntraced(function*(cluster: Cluster, id: string) {
  const { raft } = cluster.get(id)
  const actions: Record<"pad" | "write", Effect.Effect<unknown, Error>> = {
    write: cluster.write(id),
    pad: cluster.isLone
      ? Effect.andThen(raft.addLearner(member("absent")), raft.remove("absent"))
      : cluster.get(id).counter.Add({ amount: 1 })
  }
  for (let left = yield* Random.nextIntBetween(0, 4); left > 0; left--) {
    const [name, times] = [
      yield* Random.choice(["write", "pad", "snapshot"] as const),
      yield* Random.choice([1, 3, 12])
    ]
    cluster.trace.push(`${name} ${times}`)
    if (name === "snapshot") yield* cluster.onAll((each) => each.snapshot)
    else for (let i = 0; i < times; i++) yield* run(actions[name])
    yield* TestClock.adjust(300)
  }
})

const oneRecovery = Effect.fnUntraced(function*(cluster: Cluster) {
  const { acknowledged, crash, disks, heal, leader, stopped, trace } = cluster
  yield* Effect.andThen(TestClock.adjust(1000), makeHistory(cluster, leader.id))
  const kept = new Set(acknowledged.keys())
  const survivor = cluster.followers[0]!.id
  trace.push(`\ncrash ${survivor}`)
  yield* Effect.andThen(crash(survivor), makeHistory(cluster, leader.id))
  for (const word of acknowledged.keys()) if (!kept.has(word)) acknowledged.delete(word)

  const [returning, ...lost] = (yield* Random.shuffle(cluster.all())).map(({ id }) => id)
  const keepsRunning = (yield* Random.next) < 0.3
  yield* keepsRunning ? cluster.network.isolate(returning!) : crash(returning!)
  for (const id of lost) yield* Effect.map(crash(id), () => disks.delete(id))
  yield* Effect.andThen(cluster.start(survivor), TestClock.adjust(3000))
  const { raft } = cluster.get(survivor)
  const plan = LastResort.plan([yield* raft.summary])
  yield* run(raft.forceMembership(typeof plan === "string" ? assert.fail(plan) : plan))
  trace.push("\nrecovered")
  yield* makeHistory(cluster, survivor)

  trace.push(`\nadd ${returning}, running ${keepsRunning}`)
  yield* Effect.andThen(heal, TestClock.adjust(100))
  disks.get(returning!)!.part.restoreDelay = yield* Random.choice([0, 500])
  yield* Effect.andThen(run(raft.addLearner(member(returning!))), TestClock.adjust(yield* Random.choice([0, 300])))
  yield* Effect.replicateEffect(cluster.step(), yield* Random.choice([0, 0, 1, 3]))
  yield* Effect.andThen(heal, TestClock.adjust(6000))
  yield* Effect.andThen(run(cluster.write(survivor)), TestClock.adjust(1000))
  // If the node has stopped, follow the advice in its error.
  if (stopped.get(returning!)?.includes("restart this node") === true) {
    yield* Effect.andThen(cluster.restart(returning!), TestClock.adjust(3000))
  }
  if (stopped.get(returning!)?.includes("add a node with a new ID") === true) {
    yield* Effect.andThen(run(cluster.get(survivor).raft.remove(returning!)), crash(returning!))
    yield* Effect.andThen(cluster.join("new"), TestClock.adjust(3000))
  }
  yield* cluster.assertModel
  assert.strictEqual(disks.get(survivor)!.part.discards, 0)
})

const seeds = Seeds.several(12, 150, 5)

/** With these seeds, a snapshot replaces the last correct state, and a `verify` must detect the error first. */
const laggingSeeds = [1014, 1152]

/**
 * These seeds reach documented limits. Both correct members need a snapshot before they apply a `verify`; the alarm
 * about a tie between two of four voters clears itself; and an older copy of the disk undoes an undetected error.
 */
const limitSeeds = [691_108, 48, 292_218]

it.effect.each(Seeds.keeping([...laggingSeeds, ...limitSeeds], seeds))(
  "a wrong state is repaired, and survives in no snapshot (seed %i)",
  (seed) =>
    simulate(
      seed,
      { isSampled: seed % 2 === 0 },
      (cluster) => oneWrongState(cluster, seed % 2 === 0 && !laggingSeeds.includes(seed))
    )
)

/** A multiple of 7 would select five members. */
const ties = seeds.filter((seed) => seed % 7 !== 0).map((seed, i) => ({
  seed,
  isMissed: i % 2 === 0,
  wrong: i % 5 < 4 ? "leader" as const : "tied" as const,
  idSuffix: ["", "x".repeat(200), ", x"][Math.floor(i / 2) % 3]
}))

it.effect.each(ties)(
  "a tied voter sets its state aside and catches up (seed $seed, wrong: $wrong, missed: $isMissed)",
  ({ idSuffix, isMissed, seed, wrong }) => simulate(seed, {}, (cluster) => oneTie(cluster, wrong, isMissed), idSuffix)
)

/** With these seeds, the returning node has a replay baseline among the dropped entries. */
const droppedBaselineSeeds = [691_067, 691_076]

it.effect.each(Seeds.keeping(droppedBaselineSeeds, seeds))(
  "a node that is added again after a disaster recovery serves no dropped command (seed %i)",
  (seed) => simulate(seed, { cannotCompare: seed % 4 !== 0, isVolatile: seed % 11 === 0 }, oneRecovery)
)
