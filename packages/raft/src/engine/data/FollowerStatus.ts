/**
 * What a follower tells its leader of itself: how far its state machine is, and what keeps it from leading well.
 *
 * It is one number. An acceptance carries it in its field `last`, on top of `match`. Nodes of earlier releases write
 * `match` alone there, and do not read the field, so their number is 0.
 */
import type { Index } from "./LogPosition.ts"

/**
 * Why a node could not answer anybody if it led. `Work`: it restores a snapshot, has much of its log to apply, or its
 * disk does not respond. That may soon be over. `Release`: its state machine waits for another release of the program.
 */
export type Obstacle = "Work" | "Release"

/** The place of an obstacle is its number. A later version may add one behind them. */
const obstacles: ReadonlyArray<Obstacle | undefined> = [undefined, "Work", "Release"]

/** The room for obstacles. It never changes. */
const room = 8

/** The number of a member that tells nothing. */
export const untold = 0

/** The number of a node that has applied the entries up to `applied`. */
export const make = (applied: Index, obstacle: Obstacle | undefined): number =>
  1 + room * applied + obstacles.indexOf(obstacle)

/** The last entry that the node has applied; undefined if it does not tell. */
export const appliedOf = (readiness = untold): Index | undefined =>
  readiness === untold ? undefined : Math.floor((readiness - 1) / room)

/** What keeps the node from leading well. One that this version does not know may soon be over. */
export const obstacleOf = (readiness = untold): Obstacle | undefined => {
  const place = readiness === untold ? 0 : (readiness - 1) % room
  return place < obstacles.length ? obstacles[place] : "Work"
}
