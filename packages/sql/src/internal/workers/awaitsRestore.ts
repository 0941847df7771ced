/** The error message of calls made after a stuck entry was abandoned, until the snapshot is restored. */
export const awaitsRestore = "this node is replacing a stuck entry with a snapshot"
