/** The beginnings that several configurations of the model checker share. */

/** Three nodes that have not met yet. */
export const three = ["node n1 n2 n3"]

/** n1 leads three nodes in term 1, and all of them have its first entry. */
export const led = [...three, "timeout n1", "deliver"]

export const slowDisks = ["disk n1 slow", "disk n2 slow", "disk n3 slow"]
