/** Setups shared by several model checker configurations. */

/** Three new nodes without a leader. */
export const three = ["node n1 n2 n3"]

/** n1 is the leader of these nodes in term 1. */
export const ledAmong = (...nodes: ReadonlyArray<string>): ReadonlyArray<string> => [...nodes, "timeout n1", "deliver"]

/** n1 is the leader of three nodes in term 1, and all of them have its first entry. */
export const led = ledAmong(...three)

/** Like `led`, but n1 holds a lease. */
export const leased = [...led, "read n1 by lease", "deliver"]

export const slowDisks = ["disk n1 slow", "disk n2 slow", "disk n3 slow"]
