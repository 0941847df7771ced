import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Option, Stream } from "effect"
import * as Entries from "effect-raft/Entries"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as StateMachine from "effect-raft/StateMachine"
import { Failed, type Storage, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as SaveAndRestore from "../../src/internal/driver/snapshots/saveAndRestore.ts"
import * as TypedNodes from "../clusters/TypedNodes.ts"

const { bytes, result, seeded, until } = TestNodes

type Nodes = TestNodes.TestNodes

const words = (from: number, to: number): ReadonlyArray<string> =>
  Array.from({ length: to - from + 1 }, (_, i) => `word ${from + i}`)

/** Proposes the words to the leader, a few at a time. */
const propose = Effect.fnUntraced(function*(nodes: Nodes, all: ReadonlyArray<string>) {
  const leader = yield* nodes.awaitLeader
  const done = yield* result(Effect.forEach(all, (word) => leader.raft.propose(bytes(word)), { concurrency: 10 }))
  assert.isTrue(Exit.isSuccess(done))
  return leader
})

/** Waits until every running node has applied exactly these words. */
const awaitApplied = (nodes: Nodes, expected: ReadonlyArray<string>) =>
  until(Effect.sync(() => {
    const isSame = nodes.running().every(({ applied }) => applied.join() === expected.join())
    return isSame ? Option.some(true) : Option.none()
  }))

const someFollower = (nodes: Nodes, leader: TestNodes.Node) =>
  nodes.running().find(({ id }) => id !== leader.id) ?? assert.fail("there is no other node")

const small = { snapshotEntries: 100, entriesKept: 10, snapshotChunkBytes: 64 } as const

describe("snapshots", () => {
  it.effect("are taken at the same indexes on every node, and compact the log", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: small })

      yield* propose(nodes, words(1, 250))
      yield* awaitApplied(nodes, words(1, 250))
      yield* TestClock.adjust(1000)

      for (const node of nodes.running()) {
        const { first, snapshot } = yield* node.raft.status
        assert.deepStrictEqual([snapshot, first], [200, 191], node.id)
        assert.isAbove(Entries.last(node.disk.slabs[0] ?? assert.fail("the log is empty")), 190)
      }
    })))

  it.effect("catch up a node that was down, and replication resumes afterwards", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: small })
      const leader = yield* propose(nodes, words(1, 20))
      const lagging = someFollower(nodes, leader)
      yield* nodes.stop(lagging.id)
      yield* propose(nodes, words(21, 400))

      yield* nodes.start(lagging.id)
      yield* awaitApplied(nodes, words(1, 400))
      yield* propose(nodes, words(401, 420))
      yield* awaitApplied(nodes, words(1, 420))

      assert.isAtLeast((yield* nodes.get(lagging.id).raft.status).snapshot, 300)
    })))

  it.effect("are empty for a witness that joins later, even after a restart", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: small })
      const leader = yield* propose(nodes, words(1, 250))
      yield* nodes.start("n4")
      const witness = { ...TestNodes.member("n4"), isWitness: true }
      const added = yield* result(leader.raft.changeMembership({ _tag: "AddVoter", member: witness }))
      assert.isTrue(Exit.isSuccess(added))
      yield* nodes.stop("n4")
      yield* nodes.start("n4")
      yield* propose(nodes, words(251, 270))

      const { commit } = yield* leader.raft.status
      yield* until(Effect.map(
        nodes.get("n4").raft.status,
        (status) => status.applied >= commit ? Option.some(true) : Option.none()
      ))
      assert.isAtLeast((yield* nodes.get("n4").raft.status).snapshot, 200)
      assert.deepStrictEqual(nodes.get("n4").applied, [])
    })))

  it.effect("are restored when a node restarts", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: small })
      yield* propose(nodes, words(1, 250))
      yield* awaitApplied(nodes, words(1, 250))

      for (const id of ["n1", "n2", "n3"]) yield* nodes.stop(id)
      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)

      yield* awaitApplied(nodes, words(1, 250))
      yield* propose(nodes, words(251, 260))
      yield* awaitApplied(nodes, words(1, 260))
    })))

  it.effect("are taken on request, and a second request without new entries takes none", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { entriesKept: 5 } })
      const leader = yield* propose(nodes, words(1, 30))

      const taken = yield* result(leader.raft.snapshot)
      const again = yield* result(leader.raft.snapshot)

      const { applied, first, snapshot } = yield* leader.raft.status
      assert.deepStrictEqual([taken, again], [Exit.succeed(applied), Exit.succeed(applied)])
      assert.deepStrictEqual([snapshot, first], [applied, applied - 4])
    })))

  it.effect("are resumed by the next leader if the sending leader is lost", () =>
    seeded(Effect.gen(function*() {
      const received: Array<number> = []
      const nodes = yield* TestNodes.make({
        config: { ...small, maxChunksInFlight: 1 },
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => {
            for (const { chunk } of writes) if (chunk !== undefined && id === "n3") received.push(chunk.offset)
            return storage.write(writes)
          }
        }),
        ids: ["n1", "n2", "n3", "n4", "n5"]
      })
      yield* nodes.awaitLeader
      yield* nodes.stop("n3")
      yield* TestClock.adjust(1000)
      yield* propose(nodes, words(1, 250))
      yield* awaitApplied(nodes, words(1, 250))
      yield* nodes.network.change({ delay: [10, 10] })

      yield* nodes.start("n3")
      yield* until(Effect.sync(() => received.length >= 10 ? Option.some(true) : Option.none()))
      const first = yield* nodes.awaitLeader
      yield* nodes.stop(first.id)
      yield* awaitApplied(nodes, words(1, 250))

      // Each chunk was written once, in order, so the second leader did not start over.
      assert.isAbove(received.length, 20)
      assert.deepStrictEqual(received, received.map((_, i) => i * small.snapshotChunkBytes))
    })))

  it.effect("immediately fail a pending command with Unknown if they cover it", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { ...small, requestTimeout: 60_000 } })
      const old = yield* propose(nodes, words(1, 10))
      yield* nodes.network.isolate(old.id)
      const lost = yield* Effect.forkChild(Effect.flip(old.raft.propose(bytes("lost"))), { startImmediately: true })
      const others = nodes.running().filter(({ id }) => id !== old.id)
      const leader = yield* until(Effect.gen(function*() {
        for (const node of others) if ((yield* node.raft.status).role === "leader") return Option.some(node)
        return Option.none()
      }))
      yield* result(Effect.forEach(words(11, 300), (word) => leader.raft.propose(bytes(word)), { concurrency: 50 }))

      yield* nodes.network.heal
      yield* awaitApplied(nodes, words(1, 300))

      const error = lost.pollUnsafe()
      assert.isTrue(error !== undefined && Exit.isSuccess(error) && error.value._tag === "Unknown")
      yield* Fiber.interrupt(lost)
    })))

  it.effect("are restored once they are durable, however slow the disk is", () =>
    seeded(Effect.gen(function*() {
      const slow = new Set<string>()
      const nodes = yield* TestNodes.make({
        config: small,
        storage: (id, storage) => ({
          ...storage,
          write: (writes) =>
            Effect.andThen(Effect.suspend(() => Effect.sleep(slow.has(id) ? 50 : 0)), storage.write(writes))
        })
      })
      const lagging = someFollower(nodes, yield* propose(nodes, words(1, 20)))
      yield* nodes.stop(lagging.id)
      yield* propose(nodes, words(21, 400))

      slow.add(lagging.id)
      yield* nodes.start(lagging.id)
      yield* awaitApplied(nodes, words(1, 400))

      assert.isUndefined((yield* nodes.get(lagging.id).raft.status).stopped)
      slow.clear()
      yield* TestClock.adjust(1000)
    })))

  it.effect.each(
    [
      ["has read", false],
      ["has yet to read", true]
    ] as const
  )(
    "replace each other, even while the state machine is restoring the first snapshot and %s it",
    ([, isLate]) =>
      seeded(Effect.gen(function*() {
        let slow = ""
        const restored: Array<string> = []
        const resume = yield* Deferred.make<void>()
        const nodes = yield* TestNodes.make({
          config: small,
          machine: (id, machine) => ({
            ...machine,
            restore: (snapshot) =>
              Effect.suspend(() => {
                restored.push(id)
                const [reading, waiting] = [
                  machine.restore(snapshot),
                  id === slow ? Deferred.await(resume) : Effect.void
                ]
                return isLate ? Effect.andThen(waiting, reading) : Effect.andThen(reading, waiting)
              })
          })
        })
        const lagging = someFollower(nodes, yield* propose(nodes, words(1, 20)))
        yield* nodes.network.isolate(lagging.id)
        yield* propose(nodes, words(21, 250))
        slow = lagging.id
        yield* nodes.network.heal
        yield* until(Effect.sync(() => restored.includes(slow) ? Option.some(true) : Option.none()))
        yield* nodes.network.isolate(lagging.id)
        yield* propose(nodes, words(251, 500))
        yield* nodes.network.heal
        yield* until(
          Effect.map(lagging.raft.status, ({ snapshot }) => snapshot > 400 ? Option.some(true) : Option.none())
        )
        yield* Deferred.succeed(resume, undefined)

        yield* awaitApplied(nodes, words(1, 500))
        assert.deepStrictEqual(restored, [lagging.id, lagging.id])
      }))
  )

  it.effect("that the disk cannot store are logged as a warning and taken again later", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      let isFull = true
      const full = new StorageError({
        reason: new Failed({ operation: "write", path: "disk", cause: new Error("ENOSPC") })
      })
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config: { requestTimeout: 60_000 },
        storage: (_, storage) => ({
          ...storage,
          takeSnapshot: (index, bytes) =>
            Effect.suspend(() => isFull ? Effect.fail(full) : storage.takeSnapshot(index, bytes))
        })
      })
      const leader = yield* propose(nodes, words(1, 3))

      const taking = yield* Effect.forkChild(leader.raft.snapshot, { startImmediately: true })
      yield* TestClock.adjust(5000)
      yield* propose(nodes, words(4, 6))

      assert.isUndefined(taking.pollUnsafe())
      assert.match((yield* leader.raft.explain()).reasons.join(), /snapshots are failing.*ENOSPC/)
      // The node backs off after each failure.
      assert.strictEqual(log.lines.filter((line) => /the snapshot at entry \d+ failed.*ENOSPC/.test(line)).length, 3)

      isFull = false
      yield* TestClock.adjust(5000)
      const { applied, snapshot } = yield* leader.raft.status
      assert.strictEqual(yield* Fiber.join(taking), applied)
      assert.strictEqual(snapshot, applied)
      assert.notMatch((yield* leader.raft.explain()).reasons.join(), /snapshot/)

      // A success resets the backoff.
      isFull = true
      yield* propose(nodes, words(7, 9))
      const again = yield* Effect.forkChild(leader.raft.snapshot, { startImmediately: true })
      yield* TestClock.adjust(100)
      isFull = false
      yield* TestClock.adjust(1500)
      assert.isDefined(again.pollUnsafe())
    })).pipe(Effect.provide(log.layer))
  })

  it.effect("that keep failing after some progress are reported long before the request timeout", () =>
    seeded(Effect.gen(function*() {
      const failing = Stream.concat(Stream.succeed(bytes("piece")), Stream.die(new Error("ENOSPC")))
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config: { requestTimeout: 600_000 },
        machine: (_, machine) => ({ ...machine, snapshot: Effect.succeed(failing) })
      })
      const leader = yield* propose(nodes, words(1, 3))
      const taking = yield* Effect.forkChild(Effect.flip(leader.raft.snapshot), { startImmediately: true })
      yield* TestClock.adjust(10_000)
      assert.isDefined(taking.pollUnsafe())
      assert.include((yield* Fiber.join(taking)).message, "ENOSPC")
    })))

  it.effect("leave about `maxKeptBytes` of earlier entries in the log", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"], config: { maxKeptBytes: 100_000 } })
      const { raft } = yield* nodes.awaitLeader
      for (let n = 0; n < 40; n++) yield* result(raft.propose(bytes("x".repeat(20_000))))
      yield* result(raft.snapshot)
      const { first, snapshot } = yield* raft.status
      assert.closeTo(snapshot + 1 - first, 5, 1)
    })))

  it.effect("may exceed the request timeout as long as they make progress", () =>
    seeded(Effect.gen(function*() {
      const chunks = Array.from({ length: 20 }, () => bytes("piece"))
      let delay = 1000
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        machine: (_, machine) => ({
          ...machine,
          snapshot: Effect.sync(() => Stream.tap(Stream.fromIterable(chunks), () => Effect.sleep(delay)))
        })
      })
      const leader = yield* propose(nodes, words(1, 3))
      const taking = yield* Effect.forkChild(Effect.exit(leader.raft.snapshot), { startImmediately: true })
      yield* TestClock.adjust(30_000)
      assert.isTrue(Exit.isSuccess(yield* Fiber.join(taking)))

      yield* propose(nodes, words(4, 6))
      delay = 60_000
      const stuck = yield* Effect.forkChild(Effect.exit(leader.raft.snapshot), { startImmediately: true })
      yield* TestClock.adjust(30_000)
      assert.include(String(yield* Fiber.join(stuck)), "Unknown")
    })))

  it.effect("are taken only on request if automatic snapshots are disabled", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"], config: { snapshotEntries: 0, snapshotBytes: 0 } })
      const leader = yield* propose(nodes, words(1, 300))
      yield* TestClock.adjust(1000)
      const { applied, snapshot } = yield* leader.raft.status

      assert.strictEqual(snapshot, 0)
      assert.deepStrictEqual(yield* result(leader.raft.snapshot), Exit.succeed(applied))
    })))

  it.effect("that fail in the state machine do not stop the node", () =>
    seeded(Effect.gen(function*() {
      let attempts = 0
      const nodes = yield* TestNodes.make({
        config: { ...small, snapshotEntries: 10 },
        onSnapshot: () => {
          attempts++
          if (attempts % 3 === 1) throw new Error("cannot")
          // This value cannot be converted to a string.
          if (attempts % 3 === 2) throw Object.create(null)
          throw new StateMachine.SnapshotUnavailable({ reason: "busy" })
        }
      })
      yield* propose(nodes, words(1, 50))
      yield* TestClock.adjust(10_000)
      yield* propose(nodes, words(51, 100))
      yield* awaitApplied(nodes, words(1, 100))

      assert.isAbove(attempts, 5)
      for (const { raft } of nodes.running()) {
        const { first, snapshot, stopped } = yield* raft.status
        assert.deepStrictEqual([first, snapshot, stopped], [1, 0, undefined])
      }
    })))

  it.effect("that are empty are logged as a warning, because they replace the whole state", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      let state = bytes("some")
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        machine: (_, machine) => ({ ...machine, snapshot: Effect.sync(() => Stream.succeed(state)) })
      })
      const leader = yield* propose(nodes, words(1, 10))
      yield* result(leader.raft.snapshot)
      assert.deepStrictEqual(log.lines, [])

      state = bytes("")
      for (const from of [11, 21]) {
        yield* propose(nodes, words(from, from + 9))
        yield* result(leader.raft.snapshot)
      }
      assert.strictEqual(log.lines.length, 1)
      assert.match(log.lines.join(), /snapshot at entry \d+ is empty.*SnapshotUnavailable/)
    })).pipe(Effect.provide(log.layer))
  })

  it.effect("pause the applier before a restart would have to replay more than one snapshot interval", () =>
    seeded(Effect.gen(function*() {
      const ahead: Array<number> = []
      let applied: () => number = () => 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config: small,
        machine: (_, machine) => ({ ...machine, snapshot: Effect.succeed(Stream.succeed(bytes("state"))) }),
        storage: (_, storage) => ({
          ...storage,
          takeSnapshot: (index, chunks) =>
            storage.takeSnapshot(index, chunks).pipe(
              Effect.delay(1000),
              Effect.tap(() => Effect.sync(() => ahead.push(applied() - index)))
            )
        })
      })
      applied = () => nodes.get("n1").applied.length
      yield* propose(nodes, words(1, 1000))

      assert.isAbove(ahead.length, 4)
      assert.isAtMost(Math.max(...ahead), small.snapshotEntries)
    })))

  /** Creates the snapshot tasks of a node on this disk, and records their outcomes in `log`. */
  const makeSnapshots = Effect.fnUntraced(function*(log: Array<string>, disk: Partial<Storage["Service"]>) {
    return yield* SaveAndRestore.make({
      machine: {
        snapshot: Effect.succeed({ bytes: Stream.succeed(bytes("a")), emptySize: 0 }),
        restore: () => Effect.void
      },
      storage: { ...yield* MemoryStorage.make(MemoryStorage.makeDisk()), ...disk },
      snapshotEntries: 100,
      isWithoutState: () => false,
      onTaken: (index) => void log.push(`taken ${index}`),
      onFailed: (index) => void log.push(`failed ${index}`),
      spans: { ofSnapshot: (_, __, effect) => effect }
    })
  })

  it.effect("are retried within a minute, however often they have failed", () =>
    Effect.gen(function*() {
      const log: Array<string> = []
      const snapshots = yield* makeSnapshots(log, { takeSnapshot: () => Effect.die(new Error("broken")) })
      for (let index = 1; index <= 12; index++) {
        yield* snapshots.take(index)
        yield* TestClock.adjust(60_000)
        assert.strictEqual(log.at(-1), `failed ${index}`)
      }
    }))

  it.effect("are written serially, even if the disk is slow to abort a write", () =>
    Effect.gen(function*() {
      const log: Array<string> = []
      const record = (what: string) => Effect.sync(() => void log.push(what))
      const snapshots = yield* makeSnapshots(log, {
        takeSnapshot: (index) =>
          record(`begin ${index}`).pipe(
            Effect.andThen(index === 1 ? Effect.never : Effect.succeed({ size: 1, checksum: 1 })),
            Effect.onInterrupt(() => Effect.andThen(Effect.sleep(10), record(`end ${index}`)))
          )
      })
      yield* snapshots.take(1)
      yield* Effect.yieldNow
      yield* Effect.forkChild(snapshots.take(2), { startImmediately: true })
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(log, ["begin 1", "end 1", "begin 2", "taken 2"])
    }))
})
