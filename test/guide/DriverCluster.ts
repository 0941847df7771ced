/** Runs three nodes of the driver in `docs/guide/custom-driver.md` in virtual time, with seeded faults. */
import { Chance, type Message, type Output, type State } from "effect-raft/engine"

type Payloads = ReadonlyArray<string | null>
type Packet = { readonly message: Message.Message; readonly payloads: Payloads }
type StoredWrite = { readonly write: Output.Write; readonly payloads: Payloads }

interface Host {
  readonly now: () => number
  readonly store: (record: StoredWrite, onDurable: () => void) => void
  readonly send: (to: string, packet: Packet) => void
  readonly apply: (index: number, command: string) => void
}

interface Driver {
  readonly state: State.State
  propose(commands: ReadonlyArray<string>): void
  receive(packet: Packet): void
  step(): void
}

export type DriverClass = new (id: string, seed: number, disk: ReadonlyArray<StoredWrite>, host: Host) => Driver

/** One run of a node, from a start to a crash. */
interface Process {
  readonly driver: Driver
  /** The index and command of each entry that this run has applied. */
  readonly applied: ReadonlyArray<string>
}

const ids = ["n1", "n2", "n3"]
const tick = 10
const faultsEnd = 30_000
const proposalsEnd = faultsEnd + 3000
const end = proposalsEnd + 2000

export class DriverCluster {
  readonly counts = { lost: 0, duplicated: 0, reordered: 0, midBatch: 0, truncations: 0, restarts: 0, lostWrites: 0 }
  readonly leaders = new Set<string>()
  /** What each run of each node has applied, including the runs that crashed. */
  readonly histories: Array<ReadonlyArray<string>> = []
  readonly running = new Map<string, Process>()
  readonly #Driver: DriverClass
  readonly #disks = new Map<string, Array<StoredWrite>>()
  readonly #events = new Map<number, Array<() => void>>()
  /** The messages that each node has received since its last step. */
  readonly #received = new Map<string, Array<Message.Message>>()
  readonly #lastArrival = new Map<string, number>()
  #isolated: string | undefined
  #seed: number
  #now = 0

  constructor(Driver: DriverClass, seed: number) {
    this.#Driver = Driver
    this.#seed = seed
  }

  /** Injects faults under load, then heals the cluster and lets it catch up. */
  run(): this {
    for (const id of ids) this.#start(id)
    for (; this.#now < end; this.#now += tick) {
      for (const event of this.#events.get(this.#now) ?? []) event()
      if (this.#now % 1500 === 0) this.#injectFault()
      for (const [id, { driver }] of this.running) {
        if (driver.state.role._tag === "Leader") {
          this.leaders.add(id)
          const commands = Array.from({ length: this.#below(4) }, (_, i) => `${id}/${this.#now}/${i}`)
          if (commands.length > 0 && this.#now < proposalsEnd && this.#below(3) === 0) driver.propose(commands)
        }
        driver.step()
        this.#received.delete(id)
      }
    }
    return this
  }

  #below(limit: number): number {
    const [value, seed] = Chance.between(this.#seed, 0, limit)
    this.#seed = seed
    return value
  }

  /** A random later tick, at most `millis` from now. */
  #within(millis: number): number {
    return this.#now + tick * (1 + this.#below(millis / tick))
  }

  #at(time: number, event: () => void): void {
    this.#events.set(time, [...this.#events.get(time) ?? [], event])
  }

  /** Isolates the leader, or crashes one node or all nodes. */
  #injectFault(): void {
    this.#isolated = undefined
    if (this.#now === 0 || this.#now >= faultsEnd) return
    const kind = this.#below(3)
    if (kind === 0) {
      this.#isolated = ids.find((id) => this.running.get(id)?.driver.state.role._tag === "Leader")
      return
    }
    for (const id of kind === 1 ? ids : ids.slice(this.#below(ids.length)).slice(0, 1)) {
      this.running.delete(id)
      this.#at(this.#within(500), () => this.#start(id))
    }
  }

  #start(id: string): void {
    const disk = this.#disks.get(id) ?? []
    this.#disks.set(id, disk)
    if (disk.length > 0) this.counts.restarts++
    const applied: Array<string> = []
    let idleAt = 0
    const driver: Driver = new this.#Driver(id, this.#below(2 ** 31), disk, {
      now: () => this.#now,
      send: (to, packet) => this.#send(id, to, packet),
      apply: (index, command) => applied.push(`${index}: ${command}`),
      store: (record, onDurable) => {
        this.#countHardCases(id, record.write)
        idleAt = Math.max(idleAt, this.#within(100))
        this.#at(idleAt, () => {
          if (this.running.get(id)?.driver !== driver) return void this.counts.lostWrites++
          disk.push(record)
          onDurable()
        })
      }
    })
    this.histories.push(applied)
    this.running.set(id, { driver, applied })
  }

  #countHardCases(id: string, { append, truncateAfter }: Output.Write): void {
    if (truncateAfter !== undefined) this.counts.truncations++
    if (append?.batch === undefined) return
    const starts = (this.#received.get(id) ?? []).flatMap((message) =>
      message._tag === "AppendEntries" && message.last === append.to ? [message.previous.index + 1] : []
    )
    if (starts.length > 0 && starts.every((start) => start < append.from)) this.counts.midBatch++
  }

  #send(from: string, to: string, packet: Packet): void {
    if (from === this.#isolated || to === this.#isolated) return
    const isFaulty = this.#now < faultsEnd
    if (isFaulty && this.#below(10) === 0) return void this.counts.lost++
    const arrivals = [this.#within(isFaulty ? 50 : tick)]
    if (isFaulty && this.#below(10) === 0) {
      this.counts.duplicated++
      arrivals.push(this.#within(1000))
    }
    const sentAt = this.#now
    for (const arrival of arrivals) {
      this.#at(arrival, () => {
        if (sentAt < (this.#lastArrival.get(from + to) ?? 0)) this.counts.reordered++
        this.#lastArrival.set(from + to, sentAt)
        this.#received.set(to, [...this.#received.get(to) ?? [], packet.message])
        this.running.get(to)?.driver.receive(packet)
      })
    }
  }
}
