/** A `MixedCluster` under seeded faults, with a model of the part's state. The seed also selects the kind of node. */
import { assert } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import type { Raft } from "effect-raft/Raft"
import { TestClock } from "effect/testing"
import { member } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

export const background = <A, E>(effect: Effect.Effect<A, E>) => Effect.asVoid(Effect.forkScoped(Effect.exit(effect)))

export const make = Effect.fnUntraced(function*(seed: number, part: FakePart.Options, idSuffix?: string) {
  const ids = ["n1", "n2", "n3", "n4", "n5"].slice(0, seed % 7 === 0 ? 5 : 3).map((id) => id + (idSuffix ?? ""))
  const isLone = seed % 3 === 0
  const options = { ...part, isUnprefixed: seed % 5 < 2 }
  const node: MixedCluster.NodeOf = (disk, given) => {
    const own = ids.includes(given.id) ? given : { id: given.id }
    return isLone ? FakePart.make(FakePart.Words, disk, options)(own) : MixedCluster.mixed(options)(disk, own)
  }
  const config = { entriesKept: yield* Random.choice([1, 1, 1, 8]), electionTimeout: 1000, heartbeatInterval: 250 }
  const cluster = yield* MixedCluster.make({ ids, config, node })
  const { all, disks, get, network } = cluster
  /** The model: the place of each acknowledged word in the list. */
  const acknowledged = new Map<string, number>()
  /** The error of each node that has stopped by itself. */
  const stopped = new Map<string, string>()
  const older = new Map<string, FakePart.FakeDisk["content"]>()
  const trace: Array<string> = [JSON.stringify({ ...options, ...config, isLone, leader: cluster.leader.id })]
  // A part keeps its disk during an install only if it has missed no command.
  const loads = isLone ? ["none", "words"] : yield* Random.choice([["none", "words", "typed"], ["typed"]])
  let words = 0

  const isUp = (id: string) => all().some((each) => each.id === id)
  const watch = ({ id, raft }: ReturnType<typeof get>) =>
    background(
      Effect.map(raft.stopped, ({ cause }) => isUp(id) && get(id).raft === raft && stopped.set(id, String(cause)))
    )
  const start = (id: string) => Effect.suspend(() => isUp(id) ? Effect.void : Effect.flatMap(cluster.start(id), watch))
  /** Undoes the shutdown's write of the alarms and copy marks, which a killed process would not make. */
  const crash = Effect.fnUntraced(function*(id: string) {
    const { log } = disks.get(id)!
    const { alarms } = log
    if (isUp(id)) yield* cluster.stop(id)
    log.alarms = alarms
    stopped.delete(id)
  })
  const restart = (id: string) => Effect.andThen(crash(id), start(id))
  const write = Effect.fnUntraced(function*(id: string) {
    const word = `w${words++}`
    const length = yield* get(id).words.propose(word)
    acknowledged.set(word, Number(length) - 1)
  })
  const onAll = <A, E>(use: (raft: Raft["Service"]) => Effect.Effect<A, E>) =>
    Effect.suspend(() => Effect.forEach(all(), ({ raft }) => background(use(raft)), { discard: true }))
  const heal = Effect.gen(function*() {
    yield* network.heal
    for (const [id, { part: disk }] of disks) {
      Object.assign(disk, { delay: 0, discardDelay: 0, restoreDelay: 0, snapshotDelay: 0 })
      yield* start(id)
    }
  })
  const join = Effect.fnUntraced(function*(id: string) {
    if (!disks.has(id)) disks.set(id, { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
    yield* start(id)
    yield* onAll((raft) => Effect.andThen(Effect.exit(raft.addLearner(member(id))), raft.promote(id)))
  })
  const load = Effect.gen(function*() {
    const kind = yield* Random.choice(loads)
    trace.push(kind)
    if (kind === "none") return
    for (const each of all()) {
      yield* background(kind === "words" ? write(each.id) : Effect.asVoid(each.counter.Add({ amount: 1 })))
    }
  })
  const verify = Effect.suspend(() => Effect.forEach(all(), (each) => background(each.words.propose("verify"))))
  const compact = onAll((raft) => raft.snapshot)

  /** The faults that make no state wrong. */
  const faultsOf = (id: string) => {
    const { part: disk } = disks.get(id)!
    const offline = (change: () => void) => Effect.all([crash(id), Effect.sync(change), start(id)])
    return {
      heal,
      compact,
      crash: Effect.andThen(heal, crash(id)),
      restart: offline(() => disk.isDiscarded || older.set(id, structuredClone(disk.content))),
      deleteDisk: offline(() => disk.clear()),
      staleDisk: offline(() => disk.content = structuredClone(older.get(id) ?? disk.content)),
      isolate: Effect.andThen(network.heal, network.isolate(id)),
      slowApply: Effect.sync(() => disk.delay = 2500),
      slowFiles: Effect.sync(() => Object.assign(disk, { discardDelay: 200, restoreDelay: 1200, snapshotDelay: 700 })),
      cutOff: Effect.all([heal, TestClock.adjust(300), network.isolate(id), verify, TestClock.adjust(4000)]),
      install: Effect.all([heal, crash(id), load, TestClock.adjust(2500), compact, TestClock.adjust(100), start(id)])
    }
  }
  /** Injects a random fault on one of `targets`, proposes commands, and lets time pass. */
  const step = Effect.fnUntraced(function*(targets: ReadonlyArray<string> = [...disks.keys()]) {
    const id = yield* Random.choice(targets)
    const faults = faultsOf(id)
    const [name, fault] = yield* Random.choice([...Object.entries(faults), ["install", faults.install] as const])
    const millis = yield* Random.choice([10, 300, 1100, 4000])
    trace.push(`\n${name} ${id} ${millis}`)
    yield* fault
    yield* Effect.andThen(load, TestClock.adjust(millis))
  })

  /** Asserts that every member accepts a write, and then serves the same list with every acknowledged word. */
  const assertModel = Effect.gen(function*() {
    assert.isEmpty(stopped, [...stopped].join())
    for (const { id } of all()) yield* MixedCluster.run(write(id))
    const lists = yield* Effect.forEach(all(), (each) => MixedCluster.run(each.words.read(undefined)))
    const { items } = all()[0]!.disk.content
    for (const list of lists) assert.deepStrictEqual(list, items)
    const totals = yield* Effect.forEach(isLone ? [] : all(), ({ counter }) => MixedCluster.run(counter.Total()))
    assert.isAtMost(new Set(totals).size, 1)
    assert.lengthOf(items, new Set(items).size)
    for (const [word, place] of acknowledged) assert.strictEqual(items[place], word)
  })

  yield* Effect.forEach(all(), watch)
  return {
    ...cluster,
    acknowledged,
    assertModel,
    crash,
    heal,
    isLone,
    join,
    onAll,
    restart,
    start,
    step,
    stopped,
    trace,
    verify,
    write
  }
})
