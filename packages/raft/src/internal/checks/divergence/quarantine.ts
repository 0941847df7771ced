/**
 * Quarantine: an outvoted node that cannot rebuild its state serves nothing until it matches a majority again.
 *
 * An outvoted node stores the majority's hash, called the verdict, and is quarantined. There are three phases:
 *
 * - `Replaying`: after a restart, requests wait until the node has replayed its log up to the verdict's index.
 *   If its hash now equals the verdict, the node is repaired and its dispute ends. No other member has to report.
 * - `Quarantined`: the hash differs or cannot be computed. The node rejects requests and takes no snapshots. It still
 *   applies entries and compares hashes, because the other members may later move to this node's version.
 * - `Released`: the state has matched the verdict or a majority, so the node serves requests.
 *
 * A node that has a verdict marks its hashes as outvoted, and only members with a verdict compare such hashes. Without
 * that mark, the node would tie with a correct member whenever the rest of the majority is down.
 */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { isVoter, type Membership } from "../../../engine/data/membership/Membership.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { EngineClock } from "../../clocks/engineClock.ts"
import { WorkMeter } from "../../clocks/timeBudget.ts"
import type { ComparedMachines } from "../../machine/partSet.ts"
import { membersOf } from "../../machine/stateHolders.ts"
import type { Disputes } from "./disputes.ts"
import { versionAdvice } from "./divergenceAdvice.ts"
import { hashState } from "./hashState.ts"
import type { Hashes, MachineDivergence, MachineHashes } from "./machineHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "raise">
  readonly record?: Pick<OperatorStore, "read" | "write">
  readonly membership: () => Membership
  /** The last log index at startup. */
  readonly lastAtStart: Index
  readonly disputes: Pick<Disputes, "settleIfOnly">
}

/** The majority's `hash` of a state machine at index `after`. `members` and `message` are those of the alarm. */
const Verdict = Schema.Struct({
  machine: Schema.String,
  after: Schema.Natural,
  hash: Schema.String,
  members: Schema.Array(Schema.String),
  message: Schema.String
})
type Verdict = typeof Verdict.Type

const isStored = Schema.is(Schema.Array(Verdict))

export class Quarantine {
  private readonly options: Options
  private readonly machines: ComparedMachines | undefined
  private readonly hashes: MachineHashes
  /** At most one for each state machine. */
  private verdicts: ReadonlyArray<Verdict>
  /** For each member, the state machines that its latest report has marked as outvoted. */
  private readonly outvotedPeers = new Map<NodeId, ReadonlyArray<string>>()
  phase: "Replaying" | "Quarantined" | "Released"

  constructor(machines: ComparedMachines | undefined, hashes: MachineHashes, options: Options) {
    this.options = options
    this.machines = machines
    this.hashes = hashes
    const stored = options.record?.read("verdicts")
    // Cap each index at the end of the log, because a recovery may have shortened the log.
    this.verdicts = (machines !== undefined && isStored(stored) ? stored : [])
      .map((verdict) => ({ ...verdict, after: Math.min(verdict.after, options.lastAtStart) }))
    this.phase = this.verdicts.length > 0 ? "Replaying" : "Released"
  }

  /** The index at which the applier must run `recheck`; infinity if there is none. */
  get stop(): Index {
    return this.phase === "Replaying" ? Math.min(...this.verdicts.map(({ after }) => after)) : Number.POSITIVE_INFINITY
  }

  /** Why this node rejects requests, for operators; undefined if it is not quarantined. */
  get reason(): string | undefined {
    if (this.phase !== "Quarantined") return undefined
    return `this node is quarantined until its state matches a majority, because ` +
      `${this.verdicts[0]?.message}. ${versionAdvice}. Start any stopped members`
  }

  /** Whether a verdict applies to this state machine. */
  covers(machine: string): boolean {
    return this.verdicts.some((verdict) => this.machinesOf(verdict).includes(machine))
  }

  /**
   * Filters the outvoted hashes in a member's report. Returns those that may form a majority with this node's hashes.
   */
  admit(from: NodeId, outvoted: Hashes): Hashes {
    if (outvoted.length === 0) this.outvotedPeers.delete(from)
    else this.outvotedPeers.set(from, outvoted.map(([machine]) => machine))
    return this.phase === "Replaying" ? [] : outvoted.filter(([machine]) => this.covers(machine))
  }

  /**
   * Whether a tie involves this node's quarantined state, or is caused only by other outvoted members. Those states are
   * already known to differ from a majority, so they cast no doubt on any other state.
   */
  ignoresTie({ after, machine, members }: MachineDivergence): boolean {
    if (this.phase !== "Released" && this.covers(machine)) return true
    const others = members.filter((id) => this.outvotedPeers.get(id)?.includes(machine) !== true)
    return others.length < members.length && this.hashes.areEqual([machine], after, others)
  }

  /** Stores a verdict if this node is outvoted. A state machine with `repair` needs none: it discards its state. */
  record({ after, machine, majority = [], members, message }: MachineDivergence): void {
    if (!members.includes(this.options.id) || this.machines?.canRepair(machine) !== false) return
    const [, hash] = majority.flatMap((id) => this.hashes.get(after, id)).find(([each]) => each === machine) ?? []
    if (hash === undefined) return
    this.keep([...this.verdicts.filter((each) => each.machine !== machine), { machine, after, hash, members, message }])
    this.phase = "Quarantined"
  }

  /** Compares the state with the verdicts. `applied` is past `stop` if the node has restored a later snapshot. */
  readonly recheck = Effect.fnUntraced({ self: this }, function*(applied: Index) {
    const states = applied === this.stop ? this.machines?.keep() ?? [] : []
    const meter = new WorkMeter(this.options.clock)
    const hashes = yield* Effect.forEach(states, ([machine, state]) => hashState(machine, state, meter, () => true))
    const isRepaired = (verdict: Verdict) =>
      verdict.after === applied &&
      hashes.some((hash) => hash?.[1] === verdict.hash && this.machinesOf(verdict).includes(hash[0]))
    this.options.disputes.settleIfOnly(this.verdicts.filter(isRepaired).map(({ machine }) => machine))
    this.phase = "Quarantined"
    this.keep(this.verdicts.filter((verdict) => !isRepaired(verdict) && !this.isOverturned(verdict)))
  })

  /**
   * Removes the verdicts that no longer apply, and returns whether there were any. `hashedAt` is the index of this
   * node's latest hash. If the comparison at that index has not ended the quarantine, a cleared alarm is raised again.
   */
  review(hashedAt: Index): boolean {
    const { options: { alarms }, phase, verdicts } = this
    if (verdicts.length === 0 || phase === "Replaying") return false
    this.keep(verdicts.filter((verdict) => !this.isOverturned(verdict)))
    if (this.phase === "Quarantined" && this.hashes.hasQuorum(hashedAt, this.options.membership())) {
      for (const { members, message } of this.verdicts) alarms.raise("state", members, message)
    }
    return this.verdicts.length < verdicts.length
  }

  /** Whether the state has matched a majority since the verdict, or no other voter has a state any more. */
  private isOverturned(verdict: Verdict): boolean {
    const { id } = this.options
    const membership = this.options.membership()
    return Equal.equals(membersOf(membership).filter((member) => isVoter(membership, member)), [id]) ||
      this.hashes.lastAgreement(this.machinesOf(verdict), [id], membership) >= Math.max(1, verdict.after)
  }

  /** Adding or removing a part can change a state machine's ID. An unknown ID stands for all state machines. */
  private machinesOf({ machine }: Verdict): ReadonlyArray<string> {
    const { machines } = this
    return machines === undefined || machines.ids.includes(machine) ? [machine] : machines.inUse()
  }

  private keep(verdicts: ReadonlyArray<Verdict>): void {
    if (!Equal.equals(verdicts, this.verdicts)) this.options.record?.write({ verdicts })
    this.verdicts = verdicts
    if (verdicts.length === 0) this.phase = "Released"
  }
}
