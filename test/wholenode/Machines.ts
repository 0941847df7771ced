/**
 * Simulated machines: `TestCluster` nodes with file storage, a faulty disk and the real wire format. A process that
 * exits on an injected disk error is restarted, as by a supervisor. An exit caused by a bug is a violation.
 */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import type * as Simulation from "@effect-raft/testing/Simulation"
import { Deferred, Effect, Exit, Layer } from "effect"
import type * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as Raft from "effect-raft/Raft"
import { Fatal } from "effect-raft/RaftError"
import { Storage, StorageError } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import * as DirectoryStorage from "../../packages/storage/src/internal/directoryStorage.ts"
import { type Ground, SimulatedCluster } from "../../packages/testing/src/internal/testCluster/simulatedCluster.ts"
import { FaultyDisk } from "./FaultyDisk.ts"
import * as Plan from "./Plan.ts"
import type { DataLoss, Monitor } from "./SafetyMonitor.ts"
import { SeededRandom } from "./SeededRandom.ts"
import type { Variant } from "./Variant.ts"
import * as Wire from "./Wire.ts"
import { WordLists } from "./WordLists.ts"

export interface Node {
  readonly id: string
  readonly raft: Raft.Raft["Service"]
  readonly stateMachine: WordLists
  /** Counts pauses and resumes. A request that spans one is allowed to time out. */
  interruptions: number
}

interface Machine {
  readonly id: string
  readonly disk: FaultyDisk
  isDamaged: boolean
  /** The machine has lost its disk and stays down. */
  isLost: boolean
}

export const electionTimeout = 500

export class Machines {
  readonly plan: Plan.Plan
  readonly monitor: Monitor
  readonly network: MemoryNetwork.MemoryNetwork["Service"]
  readonly noise: Wire.Noise = { garbled: 0, held: 0.05 }
  readonly nodes = new Map<string, Node>()
  readonly ids: ReadonlyArray<string>
  readonly counts = { resets: 0, disksLost: 0, repaired: 0, restarts: 0, diskFailures: 0 }
  readonly #variant: Variant
  readonly #random: SeededRandom
  readonly #cluster: SimulatedCluster<never>
  readonly #machines = new Map<string, Machine>()
  /** The highest term in which each node has sent a message. */
  readonly #terms = new Map<string, number>()
  readonly #cuts = new Set<readonly [from: string, to: string]>()

  constructor(plan: Plan.Plan, monitor: Monitor, variant: Variant) {
    const { settings } = plan
    const { seed } = settings
    this.plan = plan
    this.monitor = monitor
    this.#variant = variant
    this.#random = new SeededRandom(seed ^ 0x5eed)
    const initialMembers = Plan.initialMembers(settings)
    this.#cluster = new SimulatedCluster<never>({
      releases: [{ layer: (options) => this.#node(options) }],
      ids: initialMembers,
      spares: Plan.spares(settings),
      traits: Object.fromEntries(initialMembers.map((id) => [id, Plan.traitsOf(settings, id)])),
      config: {
        electionTimeout,
        requestTimeout: settings.request,
        snapshotEntries: settings.snapshots,
        entriesKept: settings.kept,
        snapshotChunkBytes: settings.chunk
      },
      ground: (id) => Effect.sync(() => this.#ground(this.machine(id))),
      onEnd: (id, exit) => this.#onExit(this.machine(id), exit)
    }, seed)
    this.network = this.#cluster.network
    this.ids = this.#cluster.ids
    for (const [index, id] of this.ids.entries()) {
      const disk = new FaultyDisk(new SeededRandom(seed + 7919 * (index + 1)))
      disk.latency = settings.latency
      variant.onDisk?.(disk)
      this.#machines.set(id, { id, disk, isDamaged: false, isLost: false })
    }
  }

  machine(id: string): Machine {
    const machine = this.#machines.get(id)
    if (machine === undefined) throw new Error(`unknown machine ${id}`)
    return machine
  }

  get lost(): ReadonlyArray<string> {
    return this.ids.filter((id) => this.machine(id).isLost)
  }

  readonly host = (id: string) => this.#cluster.host(id)

  isPaused(id: string): boolean {
    return this.host(id)?.isPaused === true
  }

  /** Starts the machine's process, unless it is running or the disk is lost. */
  readonly start = Effect.fnUntraced({ self: this }, function*(
    id: string
  ): Effect.fn.Return<void, never, Simulation.Simulation> {
    if (this.machine(id).isLost) return
    yield* this.#cluster.start(id)
    const host = this.host(id)
    if (host !== undefined) this.#variant.onClock?.(host.clock)
  })

  #node(options: Raft.Options) {
    const { id } = options
    const stateMachine = new WordLists(this.monitor.observer(id, () => this.#terms.get(id) ?? 0))
    const built = Effect.map(Raft.Raft, (own) => {
      const raft = this.#variant.raft?.(own) ?? own
      this.nodes.set(id, { id, raft, stateMachine, interruptions: 0 })
      return raft
    })
    const layer = Raft.layer({ ...options, forwards: this.plan.settings.forwards === 1 })
    return Layer.effect(Raft.Raft, built).pipe(Layer.provide(layer), Layer.provide(stateMachine.layer))
  }

  #ground(machine: Machine): Ground {
    const { disk, id } = machine
    const monitor = this.monitor
    const storage = Layer.effect(
      Storage,
      Effect.map(
        // Segments smaller than users can configure, so that many are created and removed.
        DirectoryStorage.make({
          ...FileStorage.defaults,
          directory: `/${id}`,
          segmentBytes: this.plan.settings.segment,
          scanBytes: 4096
        }),
        (storage) => {
          const broken = this.#variant.storage?.(storage) ?? storage
          return monitor.storage(id, broken, (isHarmless) => this.#classifyLoss(machine, isHarmless))
        }
      )
    ).pipe(Layer.provide(disk.layer))
    const wire = Wire.layer({
      id,
      network: this.network,
      random: this.#random,
      noise: this.noise,
      codec: this.#variant.codec ?? Wire.codec,
      onSend: (to, envelope) => {
        this.#terms.set(id, Math.max(this.#terms.get(id) ?? 0, envelope.message.term))
        monitor.sends(id, to, envelope)
      },
      onViolation: (message) => monitor.report(message),
      onReset: () => void this.counts.resets++
    })
    const transport = Layer.effect(
      Transport,
      Effect.map(Transport, (transport) => this.#variant.transport?.(transport) ?? transport)
    ).pipe(Layer.provide(wire))
    return { storage, transport, killed: Effect.sync(() => disk.killed()) }
  }

  /**
   * Classifies a loss of durable data. If a corrupted disk's loss could violate safety, the node stays down
   * permanently.
   */
  #classifyLoss(machine: Machine, isHarmless: boolean): DataLoss {
    if (!machine.isDamaged) return "violation"
    if (isHarmless) {
      this.counts.repaired++
      return "repairable"
    }
    this.#markLost(machine)
    return "fatal"
  }

  #markLost(machine: Machine): void {
    if (!machine.isLost) this.counts.disksLost++
    machine.isLost = true
  }

  /** Handles a process that exited without being stopped. */
  readonly #onExit = Effect.fnUntraced({ self: this }, function*(
    machine: Machine,
    exit: Exit.Exit<void, unknown>
  ): Effect.fn.Return<void, never, Simulation.Simulation> {
    const { disk, id } = machine
    this.nodes.delete(id)
    disk.killed()
    const error = Exit.isFailure(exit) ? exit.cause.reasons.map((each) => each._tag === "Fail" ? each.error : each) : []
    const first = error[0]
    const cause = first instanceof Fatal && first.reason === "Storage" ? first.cause : first
    const why = cause instanceof StorageError ? cause.reason._tag : "Other"
    if (why === "Corrupt" && machine.isDamaged) return this.#markLost(machine)
    if (machine.isLost) return
    if (why !== "Failed" || disk.failed === 0) {
      return this.monitor.report(`${id} exited: ${cause instanceof Error ? cause.message : JSON.stringify(first)}`)
    }
    this.counts.restarts++
    yield* Effect.sleep(200)
    yield* this.start(id)
  })

  stop(id: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.nodes.delete(id)
      return this.#cluster.stop(id)
    })
  }

  kill(id: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.nodes.delete(id)
      return this.#cluster.kill(id)
    })
  }

  /** Cuts the power, whether or not a process is running. */
  powerLoss(id: string) {
    return Effect.uninterruptible(
      Effect.tap(this.kill(id), () => Effect.sync(() => this.machine(id).disk.powerLoss()))
    )
  }

  /** Cuts the power permanently. */
  lose(id: string) {
    return Effect.suspend(() => {
      this.#markLost(this.machine(id))
      return this.powerLoss(id)
    })
  }

  /** Cuts the power after this many disk calls, or after a timeout. */
  readonly crash = Effect.fnUntraced({ self: this }, function*(id: string, calls: number) {
    const due = Deferred.makeUnsafe<void>()
    this.machine(id).disk.crashAfter(calls, () => Deferred.doneUnsafe(due, Exit.void))
    const waiting = Effect.timeoutOption(Deferred.await(due), Math.max(200, calls * 20))
    // Cut the power even on interruption, because the disk call that is blocked waiting for it never returns.
    yield* Effect.ensuring(waiting, this.powerLoss(id))
  })

  /** Pauses the process, or suspends the whole machine. */
  pause(id: string, isSuspended: boolean): Effect.Effect<void> {
    return this.#setPaused(id, false, this.#cluster.pause(id, isSuspended))
  }

  resume(id: string): Effect.Effect<void> {
    return this.#setPaused(id, true, this.#cluster.resume(id))
  }

  /** Pauses or resumes a node, and exempts its pending requests from the response deadline. */
  #setPaused(id: string, wasPaused: boolean, change: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.suspend(() => {
      const node = this.nodes.get(id)
      if (node !== undefined && this.isPaused(id) === wasPaused) node.interruptions++
      return change
    })
  }

  /** Corrupts a disk, at most once per machine. */
  damage(id: string, kind: "flip" | "misdirect"): string | undefined {
    const machine = this.machine(id)
    if (machine.isDamaged) return undefined
    const where = machine.disk.damage(kind)
    machine.isDamaged = where !== undefined
    return where
  }

  /** Cuts links until `heal` restores them. */
  readonly cut = Effect.fnUntraced({ self: this }, function*(links: ReadonlyArray<readonly [string, string]>) {
    for (const link of links) this.#cuts.add(link)
    yield* this.#rewire()
  })

  readonly heal = Effect.fnUntraced({ self: this }, function*(links: ReadonlyArray<readonly [string, string]>) {
    for (const link of links) this.#cuts.delete(link)
    yield* this.#rewire()
  })

  #rewire() {
    return Effect.andThen(
      this.network.heal,
      Effect.forEach([...this.#cuts], ([from, to]) => this.network.cut(from, to), { discard: true })
    )
  }

  /** The running leader with the highest term. */
  get leader(): Effect.Effect<Node | undefined> {
    return Effect.map(this.#cluster.leader, (leader) => this.nodes.get(leader?.id ?? ""))
  }

  /** Clears all faults. Lost disks stay lost. */
  readonly repair = Effect.fnUntraced({ self: this }, function*() {
    this.#cuts.clear()
    this.noise.garbled = 0
    yield* this.network.heal
    yield* this.network.change({ loss: 0, duplication: 0, reorder: 0, delay: [0, 5] })
    for (const id of this.ids) {
      this.counts.diskFailures += this.machine(id).disk.failed
      this.machine(id).disk.repair()
      yield* this.resume(id)
      yield* this.start(id)
    }
  })
}
