/**
 * The nodes of `TestCluster` on file storage, a disk that fails, and a wire. A process that ends by itself is started
 * again, as an operator or an init system would, unless its reason is a fault of the program.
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
import { Dice } from "./Dice.ts"
import { FaultyDisk } from "./FaultyDisk.ts"
import { Ledger } from "./Ledger.ts"
import * as Plan from "./Plan.ts"
import type { Variant } from "./Variant.ts"
import type { Less, Watch } from "./Watch.ts"
import * as Wire from "./Wire.ts"

export interface Node {
  readonly id: string
  readonly raft: Raft.Raft["Service"]
  readonly ledger: Ledger
  /** Counts the times during which the node could not be expected to answer. */
  absences: number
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
  readonly watch: Watch
  readonly network: MemoryNetwork.MemoryNetwork["Service"]
  readonly noise: Wire.Noise = { garbled: 0, held: 0.05 }
  readonly nodes = new Map<string, Node>()
  readonly ids: ReadonlyArray<string>
  readonly counts = { resets: 0, refusals: 0, mended: 0, restarts: 0, diskFailures: 0 }
  readonly #variant: Variant
  readonly #dice: Dice
  readonly #arena: SimulatedCluster<never>
  readonly #machines = new Map<string, Machine>()
  /** The newest term in which each node has sent something. */
  readonly #terms = new Map<string, number>()
  readonly #cuts = new Set<readonly [from: string, to: string]>()

  constructor(plan: Plan.Plan, watch: Watch, variant: Variant) {
    const { settings } = plan
    const { seed } = settings
    this.plan = plan
    this.watch = watch
    this.#variant = variant
    this.#dice = new Dice(seed ^ 0x5eed)
    const founders = Plan.founders(settings)
    this.#arena = new SimulatedCluster<never>({
      releases: [{ layer: (options) => this.#node(options) }],
      ids: founders,
      spares: Plan.spares(settings),
      traits: Object.fromEntries(founders.map((id) => [id, Plan.isWitness(settings, id) ? { isWitness: true } : {}])),
      config: {
        electionTimeout,
        requestTimeout: settings.request,
        snapshotEntries: settings.snapshots,
        entriesKept: settings.kept,
        snapshotChunkBytes: settings.chunk
      },
      ground: (id) => Effect.sync(() => this.#ground(this.machine(id))),
      onEnd: (id, exit) => this.#ended(this.machine(id), exit)
    }, seed)
    this.network = this.#arena.network
    this.ids = this.#arena.ids
    for (const [place, id] of this.ids.entries()) {
      const disk = new FaultyDisk(new Dice(seed + 7919 * (place + 1)))
      disk.latency = settings.latency
      variant.onDisk?.(disk)
      this.#machines.set(id, { id, disk, isDamaged: false, isLost: false })
    }
  }

  machine(id: string): Machine {
    const machine = this.#machines.get(id)
    if (machine === undefined) throw new Error(`there is no machine ${id}`)
    return machine
  }

  get lost(): ReadonlyArray<string> {
    return this.ids.filter((id) => this.machine(id).isLost)
  }

  readonly host = (id: string) => this.#arena.host(id)

  isPaused(id: string): boolean {
    return this.host(id)?.isPaused === true
  }

  /** Starts a process on a machine that has none. */
  readonly start = Effect.fnUntraced({ self: this }, function*(
    id: string
  ): Effect.fn.Return<void, never, Simulation.Simulation> {
    if (this.machine(id).isLost) return
    yield* this.#arena.start(id)
    const host = this.host(id)
    if (host !== undefined) this.#variant.onClock?.(host.clock)
  })

  #node(options: Raft.Options) {
    const { id } = options
    const ledger = new Ledger(this.watch.observer(id, () => this.#terms.get(id) ?? 0))
    const built = Effect.map(Raft.Raft, (own) => {
      const raft = this.#variant.raft?.(own) ?? own
      this.nodes.set(id, { id, raft, ledger, absences: 0 })
      return raft
    })
    const layer = Raft.layer({ ...options, forwards: this.plan.settings.forwards === 1 })
    return Layer.effect(Raft.Raft, built).pipe(Layer.provide(layer), Layer.provide(ledger.layer))
  }

  #ground(machine: Machine): Ground {
    const { disk, id } = machine
    const watch = this.watch
    const storage = Layer.effect(
      Storage,
      Effect.map(
        // Smaller files than users may configure, so that many are begun and removed.
        DirectoryStorage.make({
          ...FileStorage.defaults,
          directory: `/${id}`,
          segmentBytes: this.plan.settings.segment,
          scanBytes: 4096
        }),
        (storage) => {
          const broken = this.#variant.storage?.(storage) ?? storage
          return watch.storage(id, broken, (isHarmless) => this.#damageShows(machine, isHarmless))
        }
      )
    ).pipe(Layer.provide(disk.layer))
    const wire = Wire.layer({
      id,
      network: this.network,
      dice: this.#dice,
      noise: this.noise,
      codec: this.#variant.codec ?? Wire.codec,
      onSend: (to, envelope) => {
        this.#terms.set(id, Math.max(this.#terms.get(id) ?? 0, envelope.message.term))
        watch.sends(id, to, envelope)
      },
      onFault: (sentence) => watch.say(sentence),
      onReset: () => void this.counts.resets++
    })
    const transport = Layer.effect(
      Transport,
      Effect.map(Transport, (transport) => this.#variant.transport?.(transport) ?? transport)
    ).pipe(Layer.provide(wire))
    return { storage, transport, killed: Effect.sync(() => disk.killed()) }
  }

  /** A damaged disk may hold less than before. If that could do harm, the node is removed for good. */
  #damageShows(machine: Machine, isHarmless: boolean): Less {
    if (!machine.isDamaged) return "wrong"
    if (isHarmless) {
      this.counts.mended++
      return "mended"
    }
    this.#give(machine)
    return "fatal"
  }

  #give(machine: Machine): void {
    if (!machine.isLost) this.counts.refusals++
    machine.isLost = true
  }

  /** The process has ended by itself. */
  readonly #ended = Effect.fnUntraced({ self: this }, function*(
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
    if (why === "Corrupt" && machine.isDamaged) return this.#give(machine)
    if (machine.isLost) return
    if (why !== "Failed" || disk.failed === 0) {
      return this.watch.say(`${id} has ended: ${cause instanceof Error ? cause.message : JSON.stringify(first)}`)
    }
    this.counts.restarts++
    yield* Effect.sleep(200)
    yield* this.start(id)
  })

  stop(id: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.nodes.delete(id)
      return this.#arena.stop(id)
    })
  }

  kill(id: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.nodes.delete(id)
      return this.#arena.kill(id)
    })
  }

  /** Cuts the power, whether a process runs or not. */
  powerLoss(id: string) {
    return Effect.uninterruptible(
      Effect.tap(this.kill(id), () => Effect.sync(() => this.machine(id).disk.powerLoss()))
    )
  }

  /** Waits until the disk has been called this often, or for a limited time, and then cuts the power. */
  readonly crash = Effect.fnUntraced({ self: this }, function*(id: string, calls: number) {
    const due = Deferred.makeUnsafe<void>()
    this.machine(id).disk.crashAfter(calls, () => Deferred.doneUnsafe(due, Exit.void))
    const waiting = Effect.timeoutOption(Deferred.await(due), Math.max(200, calls * 20))
    // This must happen even if the run ends: a call that waits for the power failure is never answered.
    yield* Effect.ensuring(waiting, this.powerLoss(id))
  })

  /** Pauses the process, or suspends the whole machine. */
  pause(id: string, isSuspended: boolean): Effect.Effect<void> {
    return this.#absent(id, false, this.#arena.pause(id, isSuspended))
  }

  resume(id: string): Effect.Effect<void> {
    return this.#absent(id, true, this.#arena.resume(id))
  }

  /** Those who wait for the node now cannot expect an answer in time. */
  #absent(id: string, wasPaused: boolean, change: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.suspend(() => {
      const node = this.nodes.get(id)
      if (node !== undefined && this.isPaused(id) === wasPaused) node.absences++
      return change
    })
  }

  /** Damages a disk, once in its life. */
  damage(id: string, kind: "flip" | "misdirect"): string | undefined {
    const machine = this.machine(id)
    if (machine.isDamaged) return undefined
    const where = machine.disk.damage(kind)
    machine.isDamaged = where !== undefined
    return where
  }

  /** Cuts links until the fault ends. */
  readonly cut = Effect.fnUntraced({ self: this }, function*(links: ReadonlyArray<readonly [string, string]>) {
    for (const link of links) this.#cuts.add(link)
    yield* this.#rewire()
  })

  readonly mend = Effect.fnUntraced({ self: this }, function*(links: ReadonlyArray<readonly [string, string]>) {
    for (const link of links) this.#cuts.delete(link)
    yield* this.#rewire()
  })

  #rewire() {
    return Effect.andThen(
      this.network.heal,
      Effect.forEach([...this.#cuts], ([from, to]) => this.network.cut(from, to), { discard: true })
    )
  }

  /** The leader of the newest term, as far as running nodes know. */
  get leader(): Effect.Effect<Node | undefined> {
    return Effect.map(this.#arena.leader, (leader) => this.nodes.get(leader?.id ?? ""))
  }

  /** Ends all faults. Lost disks stay lost. */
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
