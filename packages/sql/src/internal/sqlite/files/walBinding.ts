/**
 * Binds a WAL to its main file. SQLite applies a WAL to any file with the right name. On an older copy of the main
 * file, the result has the WAL's applied index, but lacks the rows that were checkpointed after the copy was made.
 *
 * After each reset of the WAL, the writer commits a marker with the checksums of two regions of the main file:
 *
 * - The database header, which `VACUUM` changes.
 * - The last sector of the internal table's page, which holds the applied index and the disk ID.
 *
 * Until the next reset, only a checkpoint of this WAL may change the main file. Each region must therefore match the
 * marker or a frame of the WAL. A power failure cannot tear a region, because each lies within one sector.
 *
 * The marker is a row that one transaction inserts and deletes. Its bytes stay in the page's free space, where queries
 * do not see them. It contains the WAL's random salts, so the markers of earlier WALs are ignored.
 */
import { Buffer } from "node:buffer"
import { fstatSync, readSync, statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import { crc32 } from "node:zlib"
import { withFile } from "../briefAccess.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { headerBytes } from "./scrub.ts"
import { readHeader, testWal, validFrames, type WalHeader } from "./walFile.ts"

const sectorBytes = 512

/** A marker consists of this prefix and two 32-bit checksums. Its fixed length keeps the page layout deterministic. */
const prefixOf = ({ salts }: WalHeader): Buffer => Buffer.from(`wal ${salts.toString(16).padStart(17)} `)

const checksumsBytes = 8

/** Returns the checksums of both regions. Bytes beyond the end of the file count as zeros. */
const readChecksums = (main: number, rootPage: number, { pageSize }: WalHeader): Buffer => {
  const header = Buffer.alloc(headerBytes)
  const sector = Buffer.alloc(sectorBytes)
  readSync(main, header, { position: 0 })
  readSync(main, sector, { position: rootPage * pageSize - sectorBytes })
  const checksums = Buffer.alloc(checksumsBytes)
  checksums.writeUInt32BE(crc32(header), 0)
  checksums.writeUInt32BE(crc32(sector), 4)
  return checksums
}

/** The page of the internal table. */
export const rootPageOf = (database: DatabaseSync): number =>
  Number(database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").get(ownTable)?.["rootpage"])

/** Commits a marker. `main` is a descriptor of the main file. The connection must not be in a transaction. */
export const writeMarker = (database: DatabaseSync, main: number, header: WalHeader): void => {
  const marker = Buffer.concat([prefixOf(header), readChecksums(main, rootPageOf(database), header)])
  const values = database.prepare(`PRAGMA main.table_info(${ownTable})`).all()
    .map(({ name }) => name === "sample" ? `x'${marker.toString("hex")}'` : "1")
  // Turn `secure_delete` off temporarily, because it would zero the marker. Some SQLite builds enable it by default.
  const secureDelete = Number(database.prepare("PRAGMA main.secure_delete").get()?.["secure_delete"])
  try {
    database.exec(`
      PRAGMA main.secure_delete = OFF;
      BEGIN IMMEDIATE;
      INSERT INTO ${ownTable} VALUES (${values.join()});
      DELETE FROM ${ownTable} WHERE id = 1;
      COMMIT`)
  } finally {
    if (database.isTransaction) database.exec("ROLLBACK")
    database.exec(`PRAGMA main.secure_delete = ${secureDelete === 2 ? "FAST" : secureDelete}`)
  }
}

const findMarker = (wal: number, header: WalHeader) => {
  const prefix = prefixOf(header)
  for (const { content, page } of validFrames(wal, 0)) {
    const at = content.indexOf(prefix)
    const last = content.length - prefix.length - checksumsBytes
    if (at < 0 || at > last) continue
    const start = at + prefix.length
    return { rootPage: page, header: content.readUInt32BE(start), sector: content.readUInt32BE(start + 4) }
  }
  return undefined
}

/** Whether the WAL was written for another main file. A WAL without a marker, as older versions wrote, is accepted. */
export const isWalMismatched = (file: string, main: number): boolean =>
  testWal(file, (wal) => {
    const walHeader = readHeader(wal)
    const marker = walHeader && findMarker(wal, walHeader)
    if (walHeader === undefined || marker === undefined) return false
    const { rootPage } = marker
    const checksums = readChecksums(main, rootPage, walHeader)
    const header = checksums.readUInt32BE(0)
    const sector = checksums.readUInt32BE(4)
    const isBlank = sector === crc32(Buffer.alloc(sectorBytes))
    let hasHeader = header === marker.header
    let hasSector = sector === marker.sector
    for (const { content, page, pageCount } of validFrames(wal, 0)) {
      hasHeader ||= page === 1 && header === crc32(content.subarray(0, headerBytes))
      hasSector ||= page === rootPage && sector === crc32(content.subarray(-sectorBytes))
      // Accept a blank sector if a commit has truncated its page away, as `auto_vacuum` can after moving the table.
      hasSector ||= isBlank && pageCount > 0 && pageCount < rootPage
      if (hasHeader && hasSector) return false
    }
    // Report a mismatch only if both files are unchanged. A running node may have checkpointed or reset the WAL.
    return checksums.equals(readChecksums(main, rootPage, walHeader)) && readHeader(wal)?.salts === walHeader.salts
  })

/** Call it only while this process has no connection to the file: closing a descriptor releases SQLite's locks. */
export const hasMismatchedWal = (file: string): boolean => withFile(file, (main) => {
  // Ignore a mismatch if a running node has replaced the files meanwhile.
  return isWalMismatched(file, main) && fstatSync(main).ino === statSync(file, { throwIfNoEntry: false })?.ino
})
