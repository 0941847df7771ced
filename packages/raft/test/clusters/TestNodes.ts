/**
 * Complete nodes in one process: the real driver on in-memory disks and an in-memory network, in virtual time.
 *
 * Each node's state machine is the list of commands it has applied, so two nodes can be compared command by command. A
 * node that is not an initial member starts without a membership and waits to be added.
 */
import { Context, Effect, Exit, Fiber, Layer, Option, Random, Scope } from "effect"
import type { Membership } from "effect-raft/engine"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import * as StateMachine from "effect-raft/StateMachine"
import { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as VirtualTime from "../fixtures/VirtualTime.ts"

export interface Node {
  readonly id: string
  readonly disk: MemoryStorage.MemoryDisk
  readonly scope: Scope.Closeable
  readonly raft: Raft.Raft["Service"]
  /** The commands it has applied, in order. */
  readonly applied: ReadonlyArray<string>
}

export interface Options {
  /** The initial members. */
  readonly ids?: ReadonlyArray<string>
  /** Unless this sets `shutdownTimeout`, a stopped node exits immediately, as in a crash. */
  readonly config?: Partial<RaftConfig.Options>
  /** Whether nodes forward commands to the leader. */
  readonly forwards?: boolean
  /** Per-node overrides of `config`, evaluated on each start. */
  readonly configOf?: (id: string) => Partial<RaftConfig.Options>
  /** Wraps a node's storage. */
  readonly storage?: (id: string, storage: Storage["Service"]) => Storage["Service"]
  /** Wraps a node's transport; `disk` is that node's disk. */
  readonly transport?: (
    id: string,
    disk: MemoryStorage.MemoryDisk,
    transport: Transport["Service"]
  ) => Transport["Service"]
  /** Wraps a node's state machine. */
  readonly machine?: (id: string, machine: StateMachine.StateMachine["Service"]) => StateMachine.StateMachine["Service"]
  /** Runs when a command is applied. */
  readonly onApply?: (id: string, command: string) => void
  /** Runs before a snapshot is taken. */
  readonly onSnapshot?: () => void
  /** The initial members that are witnesses, and the election priorities by node ID. */
  readonly witnesses?: ReadonlyArray<string>
  readonly priorities?: Readonly<Record<string, number>>
}

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (payload: Uint8Array): string => new TextDecoder().decode(payload)

export const member = (id: string): Membership.Member => ({ id, address: id })

export const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "nodes")

/** Runs an effect while advancing virtual time by `millis`, and returns its exit. */
export const elapse = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>, millis: number) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  yield* TestClock.adjust(millis)
  return yield* Fiber.await(fiber)
})

/** Advances virtual time until the condition holds, for at most twenty seconds. */
export const until = Effect.fnUntraced(function*<A, E, R>(condition: Effect.Effect<Option.Option<A>, E, R>) {
  for (let attempt = 0; attempt < 2000; attempt++) {
    const found = yield* condition
    if (Option.isSome(found)) return found.value
    yield* VirtualTime.pass(10)
  }
  return yield* Effect.die(new Error("the condition did not hold within twenty seconds"))
})

/** Runs an effect, advancing virtual time until it completes, and returns its exit. */
export const result = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  return yield* until(Effect.sync(() => Option.fromUndefinedOr(fiber.pollUnsafe())))
})

const machine = (id: string, applied: Array<string>, { onApply, onSnapshot }: Options) =>
  StateMachine.make({
    apply: ({ payload }) => {
      onApply?.(id, text(payload))
      applied.push(text(payload))
      return applied.length
    },
    read: (query) => {
      if (query !== "count") throw new Error("unknown query")
      return applied.length
    },
    snapshot: () => {
      onSnapshot?.()
      return bytes(JSON.stringify(applied))
    },
    restore: (snapshot) => void applied.splice(0, applied.length, ...JSON.parse(text(snapshot)))
  })

/** The leader that a quorum of its voters follows, if there is one. */
const leaderAmong = Effect.fnUntraced(function*(nodes: ReadonlyMap<string, Node>) {
  const all = yield* Effect.forEach([...nodes.values()], (node) => node.raft.status)
  const followed = all.find(({ id, members, role }) => {
    const voters = members.filter((member) => member.role === "voter").map((member) => member.id)
    const following = all.filter((other) => other.leader === id && voters.includes(other.id))
    return role === "leader" && following.length > voters.length / 2
  })
  return Option.fromUndefinedOr(followed === undefined ? undefined : nodes.get(followed.id))
})

export const make = Effect.fnUntraced(function*(options: Options = {}) {
  const ids = options.ids ?? ["n1", "n2", "n3"]
  const members = ids.map((id): Membership.Member => {
    const priority = options.priorities?.[id]
    return {
      ...member(id),
      ...(options.witnesses?.includes(id) === true && { isWitness: true }),
      ...(priority !== undefined && { priority })
    }
  })
  const network = MemoryNetwork.make({ seed: 7 })
  const disks = new Map<string, MemoryStorage.MemoryDisk>()
  const nodes = new Map<string, Node>()
  const outer = yield* Effect.scope

  /**
   * Starts a node on its disk. `initialMembers` overrides the bootstrap list, which only initial members get by
   * default.
   */
  const start = Effect.fnUntraced(function*(id: string, initialMembers?: ReadonlyArray<Membership.Member>) {
    const disk = disks.get(id) ?? MemoryStorage.makeDisk()
    disks.set(id, disk)
    const scope = yield* Scope.fork(outer)
    const applied: Array<string> = []
    const wrapStorage = options.storage ?? ((_, storage) => storage)
    const wrapMachine = options.machine ?? ((_, machine) => machine)
    const wrapTransport = options.transport ?? ((_, __, transport) => transport)
    const named = initialMembers ?? (ids.includes(id) ? members : undefined)
    const bootstrap = named === undefined ? undefined : { members: named }
    const { forwards = false } = options
    const layer = Raft.layer({ id, bootstrap, forwards, attributes: { name: `node ${id}` } }).pipe(
      Layer.provide(Layer.succeed(StateMachine.StateMachine, wrapMachine(id, machine(id, applied, options)))),
      Layer.provide(Layer.effect(Storage, Effect.map(MemoryStorage.make(disk), (storage) => wrapStorage(id, storage)))),
      Layer.provide(Layer.succeed(Transport, wrapTransport(id, disk, Transport.of({ join: network.join })))),
      Layer.provide(RaftConfig.layer({ shutdownTimeout: 0, ...options.config, ...options.configOf?.(id) }))
    )
    const raft = Context.get(yield* Layer.buildWithScope(layer, scope), Raft.Raft)
    nodes.set(id, { id, disk, scope, raft, applied })
  })

  const stop = (id: string) =>
    Effect.suspend(() => {
      const node = nodes.get(id)
      nodes.delete(id)
      return node === undefined ? Effect.void : Scope.close(node.scope, Exit.void)
    })

  const get = (id: string): Node => {
    const node = nodes.get(id)
    if (node === undefined) throw new Error(`${id} is not running`)
    return node
  }

  yield* Effect.forEach(ids, (id) => start(id))
  return {
    network,
    disks,
    start,
    stop,
    get,
    until,
    awaitLeader: until(leaderAmong(nodes)),
    running: () => [...nodes.values()]
  }
})

export type TestNodes = Effect.Success<ReturnType<typeof make>>
