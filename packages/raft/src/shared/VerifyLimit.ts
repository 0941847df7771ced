/** The size limit for routine runs of `Repair.verify`. */

/**
 * `Repair.verify` hashes the whole state, and all writes wait until it finishes. After a restart, a node therefore
 * runs it only if the state has at most this many bytes.
 */
export const maxRoutineBytes = 16 * 1024 * 1024
