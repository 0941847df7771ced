/** The size limit for routine runs of `Repair.verify`. */

/** A state of up to this many bytes is small: a scan of it is short enough to need no scheduling or warning. */
export const maxRoutineBytes = 16 * 1024 * 1024
