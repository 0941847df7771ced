/**
 * Remembers the reported divergences until their members agree again, to recognize a tie that only lacked a vote.
 *
 * If n2 is wrong and the hash of n3 is late, n1 and n2 seem tied. Once n1 and n3 have outvoted n2, the alarm about n2
 * says all that is known. The same holds if n3 is late again while n2 is still being repaired.
 */
import * as Equal from "effect/Equal"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import type { MachineDivergence, MachineHashes } from "./machineHashes.ts"

export class OpenDivergences {
  private readonly hashes: MachineHashes
  /** The latest divergence of each state machine and set of members. */
  private all: ReadonlyArray<MachineDivergence> = []

  constructor(hashes: MachineHashes) {
    this.hashes = hashes
  }

  /**
   * `hasAlarm` is whether these members have an alarm already. If that alarm is about an earlier tie, which ended
   * without a vote, a new tie is not recorded, because its vote must not clear that alarm.
   */
  record(divergence: MachineDivergence, hasAlarm: boolean): void {
    const { machine, majority, members } = divergence
    if (majority === undefined && hasAlarm && !this.has(members)) return
    const others = this.all.filter((each) => each.machine !== machine || !Equal.equals(each.members, members))
    this.all = [...others, divergence]
  }

  /** Whether this is a tie of which a majority has outvoted some members, while the other members agree. */
  isDecidedTie({ after, machine, majority, members }: MachineDivergence): boolean {
    if (majority !== undefined) return false
    const votes = this.all.filter((each) => each.machine === machine && each.majority !== undefined)
    const rest = members.filter((id) => !votes.some((vote) => vote.members.includes(id)))
    return rest.length < members.length && this.hashes.areEqual([machine], after, rest)
  }

  /** Forgets the divergences that have ended. Returns the members of each decided tie whose alarm is now obsolete. */
  review(membership: Membership): ReadonlyArray<ReadonlyArray<NodeId>> {
    const decided = this.all.filter((each) => this.isDecidedTie(each))
    this.all = this.all.filter((each) => !decided.includes(each))
    const obsolete = decided.map(({ members }) => members).filter((members) => !this.has(members))
    this.all = this.all.filter(({ after, machine, members }) =>
      this.hashes.lastAgreement([machine], members, membership) <= after
    )
    return obsolete
  }

  private has(members: ReadonlyArray<NodeId>): boolean {
    return this.all.some((each) => Equal.equals(each.members, members))
  }
}
