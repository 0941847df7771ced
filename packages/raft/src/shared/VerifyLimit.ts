/** The size limit for routine runs of `Repair.verify`. */

/**
 * A restart or a snapshot from the leader triggers `Repair.verify` only for a state of up to this size, in bytes.
 * Unlike rebuilds, those events are routine, and `Repair.verify` delays all writes by one scan of the state.
 */
export const maxRoutineBytes = 16 * 1024 * 1024
