/**
 * Detects that a database has lost the end of its main file. SQLite reads the missing bytes as zeroes, and its
 * integrity check accepts them in the last overflow page of a value.
 *
 * The size alone proves nothing: `auto_vacuum` shrinks the file, and an incomplete checkpoint leaves the last pages in
 * the WAL. A page is lost only if neither file has it.
 */
import { Buffer } from "node:buffer"
import { closeSync, existsSync, openSync, readSync, statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"

export const walHeaderBytes = 32
export const frameHeaderBytes = 24

/** SQLite reserves the page at this offset for locks, and never writes it. */
const lockOffset = 2 ** 30

interface Layout {
  readonly pageSize: number
  readonly pageCount: number
  /** The number of WAL frames that SQLite no longer reads, because it has copied them to the main file. */
  readonly checkpointed: number
}

/** Yields the page numbers of the uncheckpointed frames. Frames with another salt predate the WAL's last reset. */
function* pagesInWal(wal: string, { checkpointed, pageSize }: Layout): Generator<number, void> {
  if (!existsSync(wal)) return
  // SQLite holds no locks on the WAL file, so closing this descriptor is safe.
  const descriptor = openSync(wal, "r")
  try {
    const header = Buffer.alloc(walHeaderBytes)
    const frame = Buffer.alloc(frameHeaderBytes)
    readSync(descriptor, header)
    for (let at = checkpointed;; at++) {
      const position = walHeaderBytes + at * (frameHeaderBytes + pageSize)
      if (readSync(descriptor, frame, { position }) < frameHeaderBytes) return
      if (frame.subarray(8, 16).equals(header.subarray(16, 24))) yield frame.readUInt32BE()
    }
  } finally {
    closeSync(descriptor)
  }
}

/** Returns the first lost page. Returns nothing if a concurrent checkpoint has resized the file. */
export const findLostPage = (file: string, readLayout: () => Layout): number | undefined => {
  const sizeNow = () => statSync(file, { throwIfNoEntry: false })?.size
  const size = sizeNow()
  if (size === undefined) return undefined
  const layout = readLayout()
  const { pageCount, pageSize } = layout
  let page = Math.floor(size / pageSize) + 1
  if (page > pageCount) return undefined
  const present = new Set(pagesInWal(`${file}-wal`, layout)).add(lockOffset / pageSize + 1)
  while (present.has(page)) page++
  return page <= pageCount && size === sizeNow() ? page : undefined
}

/** Describes the truncation of a connection's file, if there is one. The connection must have no uncommitted writes. */
export const findTruncation = (database: DatabaseSync, checkpointed = 0): string | undefined => {
  const file = database.location()
  if (file === null) return undefined
  const pragma = (name: string) => Number(database.prepare(`PRAGMA main.${name}`).get()?.[name])
  const layout = () => ({ pageCount: pragma("page_count"), pageSize: pragma("page_size"), checkpointed })
  const page = findLostPage(file, layout)
  return page === undefined ? undefined : `the file is truncated at page ${page}`
}
