/**
 * The status that a follower reports to its leader: its applied index, and any obstacle to becoming leader.
 *
 * The status is packed into one number. A successful `AppendReply` carries `match` plus that number in its `last`
 * field. A status of 0 reports nothing.
 */
import type { Index } from "./LogPosition.ts"

/**
 * Why a node could not serve requests as leader. `Work`: it is restoring a snapshot, has a large apply backlog, or has
 * a stalled disk, all of which may clear soon. `Release`: its state machine needs a different application version.
 */
export type Obstacle = "Work" | "Release"

/** An obstacle is encoded as its index here. Newer versions may only append to this list. */
const obstacles: ReadonlyArray<Obstacle | undefined> = [undefined, "Work", "Release"]

/** The number of codes reserved for obstacles. Must never change. */
const obstacleCodes = 8

/** The status of a member whose version does not report a status. */
export const untold = 0

/** Encodes the status of a node that has applied entries up to `applied`. */
export const make = (applied: Index, obstacle: Obstacle | undefined): number =>
  1 + obstacleCodes * applied + obstacles.indexOf(obstacle)

/** Decodes the applied index, or `undefined` if the node does not report it. */
export const appliedOf = (readiness = untold): Index | undefined =>
  readiness === untold ? undefined : Math.floor((readiness - 1) / obstacleCodes)

/** Decodes the obstacle. An unknown code is treated as temporary (`Work`). */
export const obstacleOf = (readiness = untold): Obstacle | undefined => {
  const code = readiness === untold ? 0 : (readiness - 1) % obstacleCodes
  return code < obstacles.length ? obstacles[code] : "Work"
}
