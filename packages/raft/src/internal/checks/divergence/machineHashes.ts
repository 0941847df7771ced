/**
 * Collects the state hashes of each state machine on a node separately. With a combined hash, a mismatch in a small
 * counter service would make the node discard a large database too.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import { typedId } from "../../../shared/SnapshotSections.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { ComparedMachines } from "../../machine/partSet.ts"
import { type Divergence, type Observer, StateHashes } from "./stateHashes.ts"

/** The state machine's ID on a node that runs only one. */
export const sole = ""

/** Creates the `ComparedMachines` for a node that runs only one state machine. */
export const soleMachine = (keep: () => KeptState | undefined, repairs: boolean): ComparedMachines => ({
  ids: [sole],
  inUse: () => [sole],
  original: () => sole,
  keep: () => {
    const state = keep()
    return state === undefined ? [] : [[sole, state]]
  },
  canRepair: () => repairs
})

/** A member's hashes at one index, by state machine. The hash of a state machine may be missing. */
export type Hashes = ReadonlyArray<readonly [machine: string, state: string]>

export interface HashReport {
  readonly after: Index
  readonly hashes: Hashes
  readonly took?: number
}

export interface MachineDivergence extends Divergence {
  readonly machine: string
}

export class MachineHashes {
  private readonly byMachine: ReadonlyMap<string, StateHashes>

  constructor(machines: ReadonlyArray<string>, pinned: () => ReadonlyArray<Index>) {
    this.byMachine = new Map(machines.map((machine) => [machine, new StateHashes(pinned)]))
  }

  private get all(): ReadonlyArray<StateHashes> {
    return [...this.byMachine.values()]
  }

  /** Ignores the hashes of state machines that this node does not run. */
  add(after: Index, id: NodeId, hashes: Hashes, observer: Observer, copies: ReadonlyArray<string>): void {
    for (const [machine, state] of hashes) {
      const collected = this.byMachine.get(machine)
      collected?.expireOutvoted(after, id, state, observer)
      collected?.add(after, id, state, observer.now, copies.includes(machine))
    }
  }

  /** Returns the hashes that a member has reported. A part's hash is missing if its capture timed out. */
  get(after: Index, id: NodeId): Hashes {
    return [...this.byMachine].flatMap(([machine, hashes]) => {
      const state = hashes.get(after, id)
      return state === undefined ? [] : [[machine, state] as const]
    })
  }

  onHashing(index: Index, id: NodeId, now: number): void {
    for (const hashes of this.all) hashes.onHashing(index, id, now)
  }

  forget(id: NodeId, at?: Index): void {
    for (const hashes of this.all) hashes.forget(id, at)
  }

  restart(after: Index, id: NodeId, now: number): void {
    for (const hashes of this.all) hashes.restart(after, id, now)
  }

  /** The lowest `StateHashes.lastAgreement` among these state machines; 0 if the list is empty. */
  lastAgreement(machines: ReadonlyArray<string>, ids: ReadonlyArray<NodeId>, membership: Membership): Index {
    const indexes = machines.map((machine) => this.byMachine.get(machine)?.lastAgreement(ids, membership) ?? 0)
    return indexes.length === 0 ? 0 : Math.min(...indexes)
  }

  /** Whether `StateHashes.isDecided` holds for each of these state machines. */
  isDecided(machines: ReadonlyArray<string>, ...comparison: Parameters<StateHashes["isDecided"]>): boolean {
    return machines.every((machine) => this.byMachine.get(machine)?.isDecided(...comparison) === true)
  }

  /** Whether `StateHashes.isConfirmed` holds for each of these state machines. */
  isConfirmed(machines: ReadonlyArray<string>, ...comparison: Parameters<StateHashes["isConfirmed"]>): boolean {
    return machines.every((machine) => this.byMachine.get(machine)?.isConfirmed(...comparison) === true)
  }

  /** Whether `StateHashes.areEqual` holds for each of these state machines. */
  areEqual(machines: ReadonlyArray<string>, index: Index, ids: ReadonlyArray<NodeId>): boolean {
    return machines.every((machine) => this.byMachine.get(machine)?.areEqual(index, ids) === true)
  }

  /** The number of `ids` that have reported a hash of this state machine at or after `index`. */
  countSince(machine: string, index: Index, ids: ReadonlyArray<NodeId>): number {
    return ids.filter((id) => this.byMachine.get(machine)?.areEqual(index, [id]) === true).length
  }

  hasQuorum(after: Index, membership: Membership): boolean {
    return this.all.some((hashes) => hashes.hasQuorum(after, membership))
  }

  /** Whether every member has reported a hash for each of these state machines. */
  isComplete(machines: ReadonlyArray<string>, after: Index, membership: Membership): boolean {
    return this.all.some((hashes) => hashes.isComplete(after, membership)) &&
      machines.every((machine) => this.byMachine.get(machine)?.isComplete(after, membership) === true)
  }

  nextDeadline(id: NodeId): number {
    return Math.min(...this.all.map((hashes) => hashes.nextDeadline(id)))
  }

  /** Finds the divergences of all state machines. Each message names the affected part. */
  findDivergences(id: NodeId, membership: Membership, now: number): ReadonlyArray<MachineDivergence> {
    return [...this.byMachine].flatMap(([machine, hashes]) =>
      hashes.findDivergences(id, membership, now).map((found) => ({
        ...found,
        machine,
        message: machine === sole || machine === typedId ? found.message : `in ${machine}, ${found.message}`
      }))
    )
  }
}
