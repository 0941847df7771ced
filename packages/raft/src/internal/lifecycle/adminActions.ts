/** What programs and operators change on a node. The history names each change, and who has asked for it. */
import * as Effect from "effect/Effect"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import type { Change } from "../../engine/data/membership/Membership.ts"
import type { Plan } from "../../engine/rules/membership/LastResort.ts"
import { MembershipError } from "../../RaftError.ts"
import type { Connection } from "../../Transport.ts"
import type { AdminRequests, ChangeOptions } from "../driver/requests/adminRequests.ts"
import type { EventHistory } from "../observability/history/eventHistory.ts"
import type { Ground } from "./driverWiring.ts"
import { faultOfChange } from "./memberValidation.ts"

/** A backup that has arrived where it is kept. */
export interface BackupMade {
  /** The last entry in it. */
  readonly index: Index
  /** Its size in bytes. */
  readonly size: number
}

const sentenceOf = (change: Change): string => {
  switch (change._tag) {
    case "AddVoter":
      return `${change.member.id} was added at ${change.member.address}`
    case "AddLearner":
      return `${change.member.id} was added at ${change.member.address}, without a vote`
    case "Promote":
      return `${change.id} was given a vote`
    case "Demote":
      return `the vote of ${change.id} was taken away`
    case "Remove":
      return `${change.id} was removed`
    case "Replace":
      return `the members are ${change.members.map(({ address, id }) => `${id} at ${address}`).join(", ")}`
  }
}

interface Parts {
  readonly events: EventHistory
  readonly operations: AdminRequests
}

export const make = ({ alarms, current, spans }: Ground, { events, operations }: Parts, connection: Connection) => {
  const ofProgram = `a program on ${current.state.id}`
  const record = (message: string, by: string) => Effect.sync(() => events.add("changed", message, by))
  return {
    changeMembership: (change: Change, options: ChangeOptions = {}, by = ofProgram) =>
      spans.ofRequest("changeMembership", { "raft.change": change._tag }, () => {
        const fault = faultOfChange(current.state, change, connection)
        if (fault !== undefined) return Effect.fail(new MembershipError({ reason: "Invalid", detail: fault }))
        const before = current.state.log.last
        return operations.change(change, options).pipe(
          // A change that is in force already has an earlier index.
          Effect.tap((index) => index > before ? record(sentenceOf(change), by) : Effect.void),
          Effect.tapErrorTag("Unknown", () => record(`it is not known whether ${sentenceOf(change)}`, by))
        )
      }),
    transfer: (to: NodeId, by = ofProgram) =>
      spans.ofRequest("transfer", { "raft.to": to }, () => operations.transfer(to, `${by} has asked for it`)),
    abortTransfer: operations.abortTransfer(),
    snapshot: operations.snapshot(),
    force: (plan: Pick<Plan, "last" | "membership" | "term">, by = ofProgram) =>
      Effect.tap(
        operations.force(plan),
        () => record(`the members were forced to be ${plan.membership.members.map(({ id }) => id).join(", ")}`, by)
      ),
    clearAlarms: (kind: string | undefined, by = ofProgram) =>
      Effect.tap(
        alarms.clear(kind),
        (cleared) =>
          Effect.forEach(cleared, ({ message }) => record(`an alarm was cleared: ${message}`, by), { discard: true })
      ),
    backedUp: ({ index, size }: BackupMade, by: string) =>
      Effect.sync(() => events.add("backup", `a backup up to entry ${index} was made, with ${size} bytes`, by)),
    history: Effect.sync(() => events.all)
  }
}
