/** The banks of a simulated cluster. Their disks lose writes at each start, and every change is compared. */
import type * as Nemesis from "@effect-raft/testing/Nemesis"
import { Effect, Layer, Random } from "effect"
import * as Raft from "effect-raft/Raft"
import { type Disk, StateMachine } from "effect-raft/StateMachine"
import * as AsyncBank from "./AsyncBank.ts"
import * as Bank from "./Bank.ts"

const noCoverage = {
  /** Starts with `disk`. */
  starts: 0,
  /** Starts whose disk has the `wake` of an entry, but not its command. */
  beforeCommand: 0,
  /** Timed changes that a disk has lost, and among them those whose write had not finished. */
  lostWakes: 0,
  unwrittenWakes: 0,
  /** Starts that continued with their disk although the log has a snapshot. */
  keptDisks: 0,
  /** Starts with `disk` after a run without it, and the reverse. */
  gains: 0,
  losses: 0,
  /** Kills that closely follow a rebuild by `repair`. */
  rebuilds: 0
}

export type Coverage = typeof noCoverage

/** The member whose state `flaw` changes. It is always the same one, so that the others remain a majority. */
const flawedId = "n1"

const isWake = ({ position }: Bank.BankDisk["content"]) => position.index % 1 > 0

const wakesIn = ({ journal }: Bank.BankDisk) => journal.filter(isWake).length

const hasFlaw = ({ content }: Bank.BankDisk) => "flaw" in content.account

export class BankFleet {
  readonly problems: Array<string> = []
  readonly coverage = { ...noCoverage }
  /** How often `flaw` has changed a state. */
  flaws = 0
  readonly #disks = new Map<string, Bank.BankDisk>()
  /** The state on which each member's latest process works. It is the disk itself if the store is synchronous. */
  readonly #running = new Map<string, { readonly state: Bank.BankDisk; readonly hasDisk: boolean }>()
  /** The account after the change at each position. */
  readonly #accounts = new Map<number, string>()
  readonly #isAsync: boolean

  constructor(isAsync: boolean) {
    this.#isAsync = isAsync
  }

  /** The node of a version with or without `disk`. */
  layer(hasDisk: boolean) {
    return (options: Raft.Options) =>
      Layer.provide(
        Raft.layer({ ...options, forwards: true }),
        Layer.effect(StateMachine, this.#start(options.id, hasDisk))
      )
  }

  /** The deposits that each member has applied, and whether its state is flawed. */
  get summaries(): ReadonlyArray<string> {
    return [...this.#running.values()].map(({ state }) => `${state.content.account.deposits} ${hasFlaw(state)}`)
  }

  /**
   * Adds a field that only `keep` notices, so all changes stay comparable. The member is killed just after its rebuild,
   * often before it has a new snapshot or change.
   */
  readonly flaw: Nemesis.Fault = {
    name: "flaw",
    happen: Effect.fnUntraced({ self: this }, function*({ kill, start }: Nemesis.Hands) {
      const { state } = this.#running.get(flawedId)!
      const [{ content, restores }, account] = [state, { ...state.content.account, flaw: true }]
      state.journal.push({ ...content, account })
      this.flaws++
      const isRebuilt = () => state.restores > restores && !hasFlaw(state)
      yield* Effect.repeat(Effect.sleep(5), { until: isRebuilt, times: 1000 })
      if (isRebuilt()) this.coverage.rebuilds++
      yield* Effect.sleep(yield* Random.nextIntBetween(0, 30))
      yield* Effect.andThen(kill(flawedId), start(flawedId))
    })
  }

  readonly #start = Effect.fnUntraced({ self: this }, function*(id: string, hasDisk: boolean) {
    const previous = this.#running.get(id)
    if (previous !== undefined && previous.hasDisk !== hasDisk) this.coverage[hasDisk ? "gains" : "losses"]++
    // A version without `disk` either leaves the files alone or removes them.
    if (!hasDisk && (yield* Random.nextBoolean)) this.#disks.delete(id)
    const disk = hasDisk ? this.#disks.get(id) ?? new Bank.BankDisk() : new Bank.BankDisk()
    if (hasDisk) {
      this.#disks.set(id, disk)
      const unwritten = previous?.hasDisk === true ? Math.max(0, wakesIn(previous.state) - wakesIn(disk)) : 0
      this.coverage.unwrittenWakes += unwritten
      this.coverage.lostWakes += unwritten
      yield* this.#loseWrites(disk)
    }
    const state = this.#isAsync ? Object.assign(new Bank.BankDisk(), disk, { journal: [...disk.journal] }) : disk
    this.#running.set(id, { state, hasDisk })

    /** Set from the start until the first change, if the log has a snapshot. */
    let isKept: (() => boolean) | undefined
    const onChange: Bank.Options["onChange"] = (position, account, before) => {
      if (isKept?.() === true) this.coverage.keptDisks++
      isKept = undefined
      this.#compare(id, position.index, account, before.index)
    }
    const options = { isVolatile: !hasDisk, onChange }
    const machine = this.#isAsync ? yield* AsyncBank.make(state, disk, options) : Bank.machineOf(state, options)
    const watch = (calls: Disk): Disk => ({
      ...calls,
      bind: (log) =>
        Effect.map(calls.bind(log), () => {
          const { content } = state
          if (log.loaded.snapshot !== undefined) isKept = () => content.position.index > 0 && state.content === content
        })
    })
    return { ...machine, disk: machine.disk && watch(machine.disk) }
  })

  /** Loses nothing, a few writes, many writes, or those after the last `wake`. */
  readonly #loseWrites = Effect.fnUntraced({ self: this }, function*(disk: Bank.BankDisk) {
    const afterWake = disk.journal.length - 1 - disk.journal.findLastIndex(isWake)
    const counts = [0, 0, 1, 2, 3, 7, 100, afterWake, afterWake]
    const before = wakesIn(disk)
    disk.lose(counts[yield* Random.nextIntBetween(0, counts.length - 1)]!)
    this.coverage.starts++
    this.coverage.lostWakes += before - wakesIn(disk)
    if (isWake(disk.content) && this.#accounts.has(disk.content.position.index + 0.5)) this.coverage.beforeCommand++
  })

  #compare(id: string, index: number, account: Bank.Account, before: number): void {
    const [text, expected] = [JSON.stringify({ ...account, flaw: undefined }), this.#accounts.get(index)]
    if (expected === undefined) this.#accounts.set(index, text)
    else if (text !== expected) this.problems.push(`${id} has ${text} at ${index}, and another run had ${expected}`)
    if (index <= before) this.problems.push(`${id} has applied ${index} to a disk at ${before}`)
  }
}
