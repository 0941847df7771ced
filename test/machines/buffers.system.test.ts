/** A state machine and its callers overwrite every buffer that they own, and the members still agree with a model. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Raft } from "effect-raft"
import { crc32 } from "effect-raft/shared/Checksum"
import { sampleOf } from "../fixtures/completeRun.ts"
import { eventually } from "../fixtures/eventually.ts"
import { SeededRandom } from "../fixtures/SeededRandom.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { applyToModel, increment, put, serialize, transfer, type Values } from "./Overwriter.ts"
import * as Cluster from "./OverwriterCluster.ts"

const keys = [0, 1, 2, 3, 4, 5]

/** This key is written once. Its value makes a snapshot larger than one chunk for `restore`. */
const largeKey = 9

const scenario = Effect.fnUntraced(function*(storage: keyof typeof Cluster.storages, host: Cluster.Host, seed: number) {
  const random = new SeededRandom(seed)
  const { machines, remote, run, running, start } = yield* Cluster.make(storage, host, random)
  const model: Values = new Map()
  const routes = new Set<string>()
  let total = 0
  /** It forwards nothing, because the state that rebuilds it may include a command, whose reply is then `Unknown`. */
  let diverged: string | undefined

  const roles = Effect.gen(function*() {
    for (const { raft } of running()) yield* Effect.provideService(Raft.ready, Raft.Raft, raft)
    const { leader } = yield* running()[0]!.raft.status
    return {
      leader: running().find(({ id }) => id === leader)!,
      follower: random.pick(running().filter(({ id }) => id !== leader && id !== diverged))
    }
  })

  const commandOf = (operation: number, key: number, size: number) => {
    const command = new Uint8Array(2 + size)
    const offset = random.between(0, 251)
    for (let at = 0; at < size; at++) command[2 + at] = (at + offset) % 251
    command.set([operation, key])
    return command
  }

  /** Proposes commands for different keys concurrently, so that they share entries and batches. */
  const propose = Effect.fnUntraced(function*(commands: ReadonlyArray<Uint8Array>) {
    const { follower, leader } = yield* roles
    const callers = Object.entries({ local: leader.access, forwarded: follower.access, ...remote && { remote } })
    const first = random.between(0, callers.length)
    const expected = commands.map((command) => applyToModel(model, command))
    const calls = yield* Effect.forEach(commands, (command, i) => {
      const [route, caller] = callers[(first + i) % callers.length]!
      routes.add(route)
      return Effect.tap(
        Effect.forkChild(caller.propose(command), { startImmediately: true }),
        () => Effect.sync(() => random.happens() ? command.fill(0xee) : transfer(command))
      )
    })
    assert.deepStrictEqual(yield* Fiber.joinAll(calls), expected)
    if (follower.counter !== undefined) assert.strictEqual(yield* follower.counter.Add(), ++total)
  })

  const write = Effect.suspend(() =>
    propose(keys.map((key) => commandOf(random.pick([put, increment]), key, random.pick([0, 1, 200, 4096, 20_000]))))
  )

  const assertAgreement = Effect.fnUntraced(function*(after: string) {
    yield* roles
    for (const { access, counter, id } of running()) {
      assert.strictEqual(yield* access.read(undefined), crc32(serialize(model)), `${id} after ${after}`)
      if (counter !== undefined) assert.strictEqual(yield* counter.Total(), total)
    }
  })

  const snapshotAll = Effect.suspend(() => Effect.forEach(running(), ({ raft }) => raft.snapshot))

  /** Only a follower stops while commands are in flight, so every command has a known outcome. */
  const events = {
    "a restart from a snapshot": Effect.gen(function*() {
      const { follower } = yield* roles
      yield* follower.raft.snapshot
      yield* write
      // The second start reads the same snapshot, after the first has overwritten its chunks.
      for (let starts = 0; starts < 2; starts++) {
        yield* running().find(({ id }) => id === follower.id)!.stop
        const { machine } = yield* start(follower.id)
        yield* assertAgreement("a restart")
        assert.strictEqual(machine.counts.restores, 1)
      }
    }),
    "an installed snapshot": Effect.gen(function*() {
      const { follower } = yield* roles
      yield* follower.stop
      yield* write
      yield* write
      yield* snapshotAll
      const { machine } = yield* start(follower.id)
      yield* assertAgreement("an install")
      assert.isAbove(machine.counts.restores, 0)
      assert.isAbove((yield* running().at(-1)!.raft.status).snapshot, (yield* follower.raft.status).last)
    }),
    "a rebuild": Effect.gen(function*() {
      const { follower: { id, machine } } = yield* roles
      diverged = id
      machine.values.get(largeKey)![0]! ^= 1
      while (machine.counts.rebuilds === 0) yield* Effect.andThen(write, Effect.sleep("1 second"))
      diverged = undefined
    }),
    "a restart of all nodes": Effect.gen(function*() {
      const stopped = running()
      yield* Effect.forEach(stopped, ({ stop }) => stop, { concurrency: "unbounded" })
      yield* Effect.forEach(stopped, ({ id }) => start(id), { concurrency: "unbounded" })
      yield* eventually("each machine has its state", () => running().every(({ machine }) => machine.values.size > 0), {
        every: 50
      })
    })
  }

  yield* run(propose([commandOf(put, largeKey, 300_000)]))
  const order = Object.entries(events)
  while (order.length > 0) {
    const [name, event] = order.splice(random.between(0, order.length), 1)[0]!
    yield* run(Effect.all([write, assertAgreement(`the commands before ${name}`), event, write, assertAgreement(name)]))
  }

  const sum = (count: "hashes" | "rebuilds" | "snapshots") =>
    machines.reduce((all, { counts }) => all + counts[count], 0)
  assert.sameMembers([...routes], ["local", "forwarded", ...host.includes("part") ? ["remote"] : []])
  assert.isAtLeast(sum("snapshots"), 3)
  assert.isAtLeast(sum("hashes"), 3)
  // A further rebuild would have hidden a divergence.
  assert.strictEqual(sum("rebuilds"), 1)
})

const storages = Object.keys(Cluster.storages) as Array<keyof typeof Cluster.storages>

for (const [column, storage] of storages.entries()) {
  describe.concurrent(`on ${storage}, members that overwrite their buffers agree with a model`, () => {
    for (const [index, host] of sampleOf([...Cluster.hosts.entries()], storages.length, column)) {
      it.effect.each(Seeds.several(1, 4))(
        `as ${host}, with seed %i`,
        (seed) => scenario(storage, host, seed * Cluster.hosts.length + index)
      )
    }
  })
}
