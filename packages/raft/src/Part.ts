/**
 * Parts: custom state machines that share a node with other services, such as a database with its own files.
 *
 * A part shares the node's log, port, snapshots, backups and divergence check, but no state. It has its own apply
 * queue, so a slow command delays only that part.
 *
 * @since 0.1.0
 */
export type { Access, Connected, Definition, Disk, Log, Machine, Opened, Report } from "./internal/parts/contract.ts"
export { PendingReply } from "./internal/primitives/pendingReply.ts"
