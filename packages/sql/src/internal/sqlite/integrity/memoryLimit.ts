/** The memory that a node's processes and their page cache share. */
import { totalmem } from "node:os"

/** The memory of the machine or container, in bytes. `constrainedMemory` returns 0 if the limit is unknown. */
export const memoryLimit = (): number => Math.min(totalmem(), process.constrainedMemory?.() || Number.POSITIVE_INFINITY)
