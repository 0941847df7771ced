/** The advice, warnings and errors that report a state divergence. */
import { Busy } from "../../../RaftError.ts"

export const versionAdvice = "Restart the diverged member with the majority's version. " +
  "Moving the majority to that member's version can change acknowledged results"

export const advice = `${versionAdvice}. Make sure that handlers are deterministic. ` +
  "If the member still diverges, replace it with a node that has a new ID"

export const tieAdvice = "If a rollout of edited handlers is in progress, undo it. " +
  "Make sure that handlers are deterministic. " +
  "Then transfer leadership to an up-to-date voter whose state is correct, " +
  "replace each member that has a wrong state with a node that has a new ID, and clear the alarm"

export const repairAdvice = "A member that differs from the majority rebuilds its state by itself"

export const divergedError = new Busy({
  kind: "Blocked",
  retryAfter: 1000,
  reason:
    "this node's state has diverged from the majority, so it rejects queries; run `effect-raft alarms` for details"
})

/** Queries fail with this error after the state machine has reported its own state as damaged. */
export const damagedError = new Busy({
  kind: "Blocked",
  retryAfter: 1000,
  reason:
    "this node's state is damaged, so it rejects queries until it is rebuilt; run `effect-raft alarms` for details"
})

export const disputedWarning =
  "this node's state differed from another member's, and no majority has confirmed it yet, so " +
  "its snapshot is withheld from backups. To override this, stop the other member and clear the alarm"

export const uncheckedWarning = "this node diverged before its restart, and cannot check its state until an entry " +
  "commits, so its snapshot is withheld. Start any stopped members. If you clear the alarm first, this node may " +
  "send a wrong snapshot"

export const quarantinedError = new Busy({
  kind: "Blocked",
  retryAfter: 1000,
  reason: "this node's state has diverged from the majority, so it rejects queries until it matches again; " +
    "run `effect-raft explain` for details"
})

export const quarantinedSnapshot = "the state may still be diverged"
