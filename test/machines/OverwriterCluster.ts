/** Three nodes that run an `Overwriter`, on a real storage and in virtual time. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { Context, Effect, Exit, Fiber, Layer, Schema, Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Part, Raft, RaftConfig, Replicated } from "effect-raft"
import { StateMachine } from "effect-raft/StateMachine"
import { Storage, type StorageError } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import type { SeededRandom } from "../fixtures/SeededRandom.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { Overwriter } from "./Overwriter.ts"

export const storages = {
  MemoryStorage: () => MemoryStorage.layerDisk(MemoryStorage.makeDisk()),
  FileStorage: (path: string) => FileStorage.layer({ directory: path }),
  SqliteStorage: (path: string) => SqliteStorage.layer({ file: join(path, "log.db") })
} satisfies Record<string, (path: string) => Layer.Layer<Storage, StorageError>>

export const hosts = ["make", "a direct implementation", "a lone part", "a part beside a typed service"] as const
export type Host = typeof hosts[number]

class Values extends Context.Service<Values, Part.Access>()("test/Values") {}
const RemoteValues = Part.remote<"test/Values/Remote">("test/Values")

export class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

const nodeOf = (host: Host, machine: Overwriter, options: Raft.Options) => {
  if (host === "make" || host === "a direct implementation") {
    const service = Layer.succeed(StateMachine, host === "make" ? machine.made() : machine.direct())
    return Layer.provideMerge(Layer.effect(Values, Raft.Raft), Layer.provide(Raft.layer(options), service))
  }
  const part = Part.make({
    id: "test/Values",
    provides: Values,
    open: Effect.succeed({
      machine: machine.direct(),
      connect: (client) => Effect.succeed({ client, served: { checkCommand: () => {} } })
    })
  })
  return host === "a lone part" ? part(options) : Replicated.node([part, Counter.layer], options)
}

export interface Node {
  readonly id: string
  readonly raft: Raft.Raft["Service"]
  readonly access: Part.Access
  readonly counter: Counter["Service"] | undefined
  readonly machine: Overwriter
  readonly stop: Effect.Effect<void>
}

/** Virtual time is no faster than real time while a storage works, so that a slow disk does not expire a timeout. */
class Time {
  #pending = 0

  readonly slowDuring = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.suspend(() => {
      this.#pending++
      return Effect.ensuring(effect, Effect.sync(() => this.#pending--))
    })

  readonly slowFor = (storage: Storage["Service"]): Storage["Service"] => ({
    ...storage,
    write: (...args) => this.slowDuring(storage.write(...args)),
    read: (...args) => this.slowDuring(storage.read(...args)),
    takeSnapshot: (index, bytes) => this.slowDuring(storage.takeSnapshot(index, bytes)),
    readSnapshot: (...args) => this.slowDuring(storage.readSnapshot(...args)),
    keepAlarms: (text) => this.slowDuring(storage.keepAlarms!(text))
  })

  /** Runs an effect while time passes, for at most two minutes. */
  readonly run = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.gen({ self: this }, function*() {
      const fiber = yield* Effect.forkChild(Effect.timeout(effect, "2 minutes"))
      while (fiber.pollUnsafe() === undefined) {
        if (this.#pending > 0) yield* TestClock.withLive(Effect.sleep(1))
        yield* TestClock.adjust(this.#pending > 0 ? 1 : 50)
      }
      return yield* Fiber.join(fiber)
    })
}

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** Snapshots are taken only on request, and leave no entry in the log. */
const config = RaftConfig.layer({ ...busyMachine, entriesKept: 1, snapshotChunkBytes: 100_000, shutdownTimeout: 0 })

export const make = Effect.fnUntraced(function*(storage: keyof typeof storages, host: Host, random: SeededRandom) {
  const directory = yield* temporaryDirectory
  const outer = yield* Effect.scope
  const time = new Time()
  const transport = Layer.succeed(Transport, { join: MemoryNetwork.make({ seed: random.between(1, 1000) }).join })
  const disks = new Map(members.map(({ id }) => [id, storages[storage](join(directory, id))]))
  const nodes = new Map<string, Node>()
  /** The machines of all starts. */
  const machines: Array<Overwriter> = []

  const start = Effect.fnUntraced(function*(id: string) {
    const scope = yield* Scope.fork(outer)
    const machine = new Overwriter(random)
    const disk = Layer.provide(Layer.effect(Storage, Storage.useSync(time.slowFor)), disks.get(id)!)
    const node = nodeOf(host, machine, { id, bootstrap: { members }, forwards: true })
    const services = yield* Layer.buildWithScope(Layer.provide(node, [disk, transport, config]), scope)
    const started: Node = {
      id,
      raft: Context.get(services, Raft.Raft),
      access: Context.get(services, Values),
      counter: Context.getOrUndefined(services, Counter),
      machine,
      stop: time.slowDuring(Effect.andThen(Effect.sync(() => nodes.delete(id)), Scope.close(scope, Exit.void)))
    }
    machines.push(machine)
    nodes.set(id, started)
    return started
  }, time.slowDuring)

  /** Only a part has remote clients. */
  const remote = host.includes("part")
    ? Context.get(
      yield* Layer.build(
        Layer.provide(Replicated.client([RemoteValues], { members, requestTimeout: 60_000 }), transport)
      ),
      RemoteValues
    )
    : undefined
  yield* time.run(Effect.forEach(members, ({ id }) => start(id), { concurrency: "unbounded" }))
  return { machines, remote, run: time.run, running: () => [...nodes.values()], start }
})
