/**
 * A cluster of real nodes in a simulation. Each node is a process on a disk that survives it, and one network connects
 * them.
 *
 * `inspect` compares what the nodes report and what their disks hold. The answers to clients are checked elsewhere.
 */
import type { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type * as Simulation from "../../Simulation.ts"
import { SimulatedHost } from "../simulation/simulatedHost.ts"
import * as Backup from "./backup.ts"
import { Disks } from "./disks.ts"
import { type Release, Releases } from "./nodeVersions.ts"
import type { Restoration } from "./restoreCheck.ts"
import { Web } from "./simulatedHttp.ts"
import { until } from "./waitUntil.ts"

/** The storage and the transport of a node. The layers are built anew whenever the node starts. */
export interface Ground {
  readonly storage: Layer.Layer<Storage>
  readonly transport: Layer.Layer<Transport>
  /** Runs after the node was killed. Drops unsynced writes and releases locks. */
  readonly killed: Effect.Effect<void>
}

/** What a member may be besides a plain voter. */
export type Traits = Pick<Membership.Member, "priority" | "isWitness" | "metadata">

export interface Options<Self> {
  /** From the earliest to the newest. The nodes begin with the earliest one. */
  readonly releases: ReadonlyArray<Release<Self>>
  /** The service that faults find on a running node. */
  readonly key?: Context.Key<Self, unknown>
  /** The founders. */
  readonly ids: ReadonlyArray<string>
  /** By id. */
  readonly traits: Readonly<Record<string, Traits>>
  readonly config: Partial<RaftConfig.Options>
  readonly ground:
    | ((id: string, arena: Pick<SimulatedCluster<Self>, "network" | "latency">) => Effect.Effect<Ground>)
    | undefined
  /** Nodes that are no members yet. */
  readonly spares?: ReadonlyArray<string>
  /** A node has ended by itself. Without this function its process goes on, and `inspect` returns the reason. */
  readonly onEnd?: (id: string, exit: Exit.Exit<void, unknown>) => Effect.Effect<void, never, Simulation.Simulation>
}

/** A running node. */
export interface Running<Self> {
  readonly id: string
  readonly services: Context.Context<Self | Raft.Raft>
  readonly service: unknown
  readonly raft: Raft.Raft["Service"]
  /** Answers a request of a client over HTTP, in the process of the node. */
  readonly answer: (request: string) => Effect.Effect<string>
}

export class SimulatedCluster<Self> {
  readonly network: MemoryNetwork.MemoryNetwork["Service"]
  /** All nodes, running or not. A node whose disk is lost for good makes way for a new one. */
  ids: ReadonlyArray<string>
  readonly nodes = new Map<string, Running<Self>>()
  /** The longest time that a write takes on the disk of each node, in milliseconds. The default is 0. */
  readonly latency = new Map<string, number>()
  /** The names of the programs outside of the cluster. */
  readonly clients: Array<string> = []
  readonly web = new Web(this)
  readonly releases: Releases<Self>
  /** The clients that were answered since the members have changed. */
  readonly answered = new Set<string>()
  /** The name of the cluster. A restoration gives it another one. */
  cluster = "raft"
  readonly restorations: Array<Restoration> = []
  /** A place between the last event in the history of the clients and the next one. */
  placeInHistory: () => number = () => 0
  /** The marks that an operator has given to members, and those of changes that were refused. */
  marks = 0
  readonly refused = new Set<string>()
  private strangers = 0
  private readonly options: Options<Self>
  /** The machines of all nodes and of the programs outside. */
  private readonly hosts = new Map<string, SimulatedHost>()
  /** Undefined if the caller provides the storage. */
  readonly disks: Disks | undefined
  private readonly grounds = new Map<string, Ground>()
  private readonly witnesses: Set<string>
  /** How many new nodes have taken the place of lost ones. */
  private successions = 0
  /** Nodes with a write under way. Until it ends, the disk may hold entries that the node has replaced. */
  private readonly writing = new Set<string>()
  /** The leader of each term. */
  private readonly leaders = new Map<number, string>()
  /** The committed entry at each index: its term, and its kind and bytes. */
  private readonly committed = new Map<number, readonly [term: number, content: string]>()
  /** Up to which entry the pieces of each log were compared. Pieces never change. */
  private readonly compared = new Map<string, WeakMap<Entries.Entries, number>>()

  constructor(options: Options<Self>, seed: number) {
    this.options = options
    this.releases = new Releases(options.releases)
    this.ids = [...options.ids, ...options.spares ?? []]
    this.witnesses = new Set(options.ids.filter((id) => options.traits[id]?.isWitness === true))
    this.disks = options.ground === undefined ? new Disks(this) : undefined
    this.network = MemoryNetwork.make({ seed })
  }

  /** Gives up a node and its disk. Returns the name of a new node, which is described like the old one. */
  replaceByNew(id: string): string {
    const successor = `n${this.options.ids.length + ++this.successions}`
    this.ids = this.ids.map((each) => each === id ? successor : each)
    if (this.witnesses.has(id)) this.witnesses.add(successor)
    this.releases.inherit(id, successor)
    return successor
  }

  /** Each client must be answered once more before it can know the new members. */
  membersChanged(): void {
    this.answered.clear()
  }

  /** Whether all clients outside can know the members. */
  get clientsKnowMembers(): boolean {
    return this.clients.every((name) => this.answered.has(name))
  }

  /** A new node knows no members, and waits until it is added. */
  private bootstrapOf(id: string): { readonly members: ReadonlyArray<Membership.Member> } | undefined {
    const { ids, traits } = this.options
    return ids.includes(id) ? { members: ids.map((each) => ({ ...traits[each], id: each, address: each })) } : undefined
  }

  /** Starts a node on its disk, unless it runs already. */
  readonly start = Effect.fnUntraced({ self: this }, function*(id: string) {
    if (this.hosts.get(id)?.process !== undefined || !this.ids.includes(id)) return
    const ground = this.grounds.get(id) ?? (yield* this.makeGround(id))
    this.grounds.set(id, ground)
    const { config, key, onEnd } = this.options
    const respond = this.releases.answerOf(id)
    const node = this.releases.layerOf(id, { id, cluster: this.cluster, bootstrap: this.bootstrapOf(id) }).pipe(
      Layer.provide([ground.storage, ground.transport]),
      Layer.provide(Layer.orDie(RaftConfig.layer(config)))
    )
    const life = Effect.gen({ self: this }, function*() {
      const services = yield* Layer.build(Layer.fresh(node))
      const service = key && Context.get(services, key)
      const run = yield* FiberSet.makeRuntime<never, void, never>()
      const answer = (request: string) =>
        Effect.callback<string>((resume) => {
          const answered = Effect.provideContext(respond(request), services)
          const fiber = run(Effect.map(answered, (response) => resume(Effect.succeed(response))))
          return Effect.sync(() => fiber.interruptUnsafe())
        })
      const raft = Context.get(services, Raft.Raft)
      this.nodes.set(id, { id, services, service, raft, answer })
      return yield* onEnd === undefined ? Effect.never : Effect.flatMap(raft.stopped, (reason) => Effect.fail(reason))
    })
    yield* this.spawn(id, life)
  })

  /** Starts a program outside of the cluster. */
  join(name: string, program: Effect.Effect<void, unknown, Scope.Scope>) {
    this.clients.push(name)
    return this.spawn(name, program)
  }

  /** Starts a process on the machine of this name. */
  private readonly spawn = Effect.fnUntraced({ self: this }, function*(
    name: string,
    program: Effect.Effect<void, unknown, Scope.Scope>
  ) {
    const clock = yield* Clock.Clock
    const host = this.hosts.get(name) ?? new SimulatedHost(name, () => clock.currentTimeMillisUnsafe(), {
      onRemoval: (isKilled) => isKilled ? this.removed(name) : Effect.void,
      onEnd: (exit) => this.onExit(name, exit)
    })
    this.hosts.set(name, host)
    yield* host.start(program)
  })

  private onExit(name: string, exit: Exit.Exit<void, unknown>) {
    const { onEnd } = this.options
    if (onEnd === undefined || !this.ids.includes(name)) return Effect.void
    this.nodes.delete(name)
    return onEnd(name, exit)
  }

  /** The machine of a node, once it was started. */
  readonly host = (id: string): SimulatedHost | undefined => this.hosts.get(id)

  /** The process of a node is gone, and has closed nothing. */
  private removed(id: string): Effect.Effect<void> {
    return Effect.andThen(this.network.kill(id), Effect.suspend(() => this.grounds.get(id)?.killed ?? Effect.void))
  }

  /** Stops a node, and starts it with another release. */
  readonly upgrade = Effect.fnUntraced({ self: this }, function*(id: string) {
    yield* this.stop(id)
    yield* this.releases.change(id, this.ids)
    yield* this.start(id)
  })

  /** Opens so many sessions that the cluster forgets all others. It keeps 16,384 of them. */
  readonly crowd: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const node = yield* this.leader
    if (node === undefined) return
    for (let count = 0; count < 16_400; count += 1025) yield* this.greet(node, 1025)
  })

  /** Opens so many sessions. Each takes an entry of the log, and changes no service. */
  private readonly greet = Effect.fnUntraced({ self: this }, function*({ answer }: Running<Self>, count: number) {
    const keys = Array.from({ length: count }, () => (++this.strangers).toString(16).padStart(16, "1"))
    const open = (key: string) => answer(JSON.stringify({ do: [], key, first: 1, wait: 5000, speaks: 2 }))
    yield* Effect.forEach(keys, open, { concurrency: "unbounded", discard: true })
  })

  /** Makes a backup. A moment later it kills all nodes, and restores a new cluster from the backup. */
  readonly restore: Effect.Effect<void, never, Simulation.Simulation> = Effect.gen({ self: this }, function*() {
    const { disks } = this
    if (disks === undefined || !(yield* until(disks.areCalm))) return
    const leading = yield* this.leader
    if (leading === undefined) return
    const begin = this.placeInHistory()
    const statuses = yield* Effect.forEach([...this.nodes.values()], ({ raft }) => raft.status)
    const taken = yield* Effect.option(Effect.timeout(leading.raft.snapshot, 3000))
    const backup = Backup.read(disks.of(leading.id))
    // What was acknowledged must be in the backup.
    if (taken._tag === "None" || backup === undefined) return
    if (statuses.some(({ commit }) => commit > backup.snapshot.index)) return
    const end = this.placeInHistory()
    // The new cluster is to need long until its log has as many entries as the clients have seen.
    yield* Effect.timeoutOption(this.greet(leading, yield* Random.nextIntBetween(0, 2000)), 5000)
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 300))
    const restoring = this.placeInHistory()
    const { ids } = this
    yield* Effect.forEach(ids, this.kill)
    this.cluster = `raft-${this.restorations.length + 2}`
    disks.restore(backup, this.cluster, this.restorations.length + 1)
    this.grounds.clear()
    for (const known of [this.leaders, this.committed, this.compared, this.answered]) known.clear()
    this.restorations.push({ backup: [begin, end], restore: [restoring, this.placeInHistory()] })
    yield* Effect.forEach(ids, this.start)
  })

  /** Moves the wall clock of a machine by so many milliseconds. */
  readonly setClock = (name: string, millis: number): Effect.Effect<void> =>
    Effect.sync(() => this.hosts.get(name)?.clock.jump(millis))

  /** Kills a node. Its finalizers do not run. */
  readonly kill = (id: string): Effect.Effect<void> => this.end(id, "kill")

  /** Stops a node. Its finalizers run. */
  readonly stop = (id: string): Effect.Effect<void> => this.end(id, "stop")

  private end(id: string, how: "kill" | "stop"): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.nodes.delete(id)
      return this.hosts.get(id)?.[how] ?? Effect.void
    })
  }

  pause(id: string, isSuspended = false): Effect.Effect<void> {
    return Effect.suspend(() => this.hosts.get(id)?.pause(isSuspended) ?? Effect.void)
  }

  resume(id: string): Effect.Effect<void> {
    return Effect.suspend(() => this.hosts.get(id)?.resume ?? Effect.void)
  }

  /** The leader of the newest term, if there is one. */
  readonly leader: Effect.Effect<Running<Self> | undefined> = Effect.suspend(() => this.leaderAmong(() => true))

  /** The same, among some of the nodes. */
  readonly leaderAmong = (has: (id: string) => boolean): Effect.Effect<Running<Self> | undefined> =>
    Effect.map(Effect.forEach([...this.nodes.values()], ({ raft }) => raft.status), (statuses) => {
      const leading = statuses.filter(({ id, role }) => role === "leader" && has(id))
        .sort((left, right) => right.term - left.term)
      return leading[0] === undefined ? undefined : this.nodes.get(leading[0].id)
    })

  /** Waits until a process has ended. */
  readonly ended = (name: string): Effect.Effect<Exit.Exit<void, unknown>> =>
    this.hosts.get(name)?.ended ?? Effect.succeed(Exit.void)

  /** Checks every node. Returns the first fault. */
  readonly inspect = Effect.fnUntraced({ self: this }, function*() {
    const running = [...this.nodes.values()]
    for (const { id, raft } of running) {
      const { commit, members, membershipIndex, role, stopped, term } = yield* raft.status
      // What is not committed yet may still be taken back.
      const marks = membershipIndex > commit ? [] : members.map(({ metadata }) => metadata?.["mark"] ?? "")
      const refused = marks.find((mark) => this.refused.has(mark))
      if (refused !== undefined) return `${id} has change ${refused} of the members, which was refused`
      if (stopped !== undefined) return `${id} has stopped itself: ${stopped.message}`
      if (role === "leader") {
        const other = this.leaders.get(term) ?? id
        if (other !== id) return `${other} and ${id} led term ${term}`
        this.leaders.set(term, id)
      }
      const fault = this.compare(id, commit)
      if (fault !== undefined) return fault
    }
    return undefined
  })

  /** Compares the committed entries on a disk with those of the other nodes. A witness has only their terms. */
  private compare(id: string, commit: number): string | undefined {
    if (this.writing.has(id)) return undefined
    const isWitness = this.witnesses.has(id)
    const compared = this.compared.get(id) ?? new WeakMap<Entries.Entries, number>()
    this.compared.set(id, compared)
    for (const slab of this.disks?.of(id).slabs ?? []) {
      const last = Math.min(commit, Entries.last(slab))
      const first = (compared.get(slab) ?? slab.first - 1) + 1
      if (first > last) continue
      compared.set(slab, last)
      for (let index = first; index <= last; index++) {
        const term = Entries.termAt(slab, index)
        const content = `${Entries.kindAt(slab, index)}/${Entries.payloadAt(slab, index)}`
        const before = this.committed.get(index)
        if (before !== undefined && (before[0] !== term || (!isWitness && before[1] !== content))) {
          return `${id} has committed something else than another node at ${index}`
        }
        if (!isWitness) this.committed.set(index, [term, content])
      }
    }
    return undefined
  }

  private makeGround(id: string): Effect.Effect<Ground> {
    if (this.options.ground !== undefined) return this.options.ground(id, this)
    const { disks } = this
    if (disks === undefined) throw new Error("there is neither a ground nor a disk")
    return Effect.sync(() => {
      const disk = disks.of(id)
      const latency = Effect.suspend(() => {
        const longest = this.latency.get(id) ?? 0
        return longest === 0
          ? Effect.void
          : Effect.flatMap(Random.nextIntBetween(0, longest), (millis) => Effect.sleep(millis))
      })
      const transport = Layer.provide(
        MemoryNetwork.layerTransport,
        Layer.succeed(MemoryNetwork.MemoryNetwork, this.network)
      )
      const killed = Effect.sync(() => {
        this.writing.delete(id)
        MemoryStorage.letGo(disk)
      })
      const storage = Layer.effect(
        Storage,
        Effect.map(MemoryStorage.make(disk, { latency }), (storage) => ({
          ...storage,
          write: (writes, options) =>
            Effect.suspend(() => {
              this.writing.add(id)
              return Effect.ensuring(storage.write(writes, options), Effect.sync(() => void this.writing.delete(id)))
            })
        }))
      )
      return { storage, transport, killed }
    })
  }
}
