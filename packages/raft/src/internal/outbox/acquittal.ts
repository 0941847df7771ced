/**
 * The report that an item has not killed its worker, although a later worker has counted a crash.
 *
 * It is the rejection of a run in round 0, in which no item is claimed. Members below feature level 6 therefore ignore
 * it, and so does a node that is rolled back. Old logs replay `acquit`, so its results must never change.
 */
import { get, put, type Stored } from "./queue.ts"

export const reportOf = (id: number) => ({ _tag: "Rejected", id, round: 0, cause: "" } as const)

export const isAcquittal = ({ _tag, round }: { readonly _tag: string; readonly round: number }): boolean =>
  _tag === "Rejected" && round === 0

/** It clears all crashes, so that a repeated report changes nothing. */
export const acquit = (queue: Stored, id: number): Stored => {
  const row = get(queue, id)
  if (row === undefined || row.status === "dead" || row.crashes === 0) return queue
  return put(queue, id, { ...row, crashes: 0, isSuspect: false })
}
