/** The size limit for routine runs of `Repair.verify`. */

/**
 * All writes wait while a command hashes the whole state. After a routine event (a restart or a snapshot install), a
 * single command may therefore hash at most this many bytes.
 */
export const maxRoutineBytes = 16 * 1024 * 1024
