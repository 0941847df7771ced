/**
 * Chooses the integrity check for the database of a snapshot.
 *
 * Comparing indexes with their tables takes most of the full check. A member does that before it completes a
 * snapshot, and a checksum protects the result. The pages are still checked, because the member checked its file and
 * not the scrubbed copy.
 */
import { bytesAt } from "../briefAccess.ts"
import type { Check } from "../integrity/integrity.ts"

/** The rows of an import count as the effect of the first log entry, which is never a command. */
export const importedPosition = { term: 1, index: 1 }

/** The offset of the write version in a database's header. */
const writeVersionAt = 18

/** The write version in WAL mode. */
const walVersion = 2

const isInWalMode = (file: string): boolean => bytesAt(file, writeVersionAt, 1)[0] === walVersion

/**
 * `file` and `index` are the results of `extract`. A member does not check a database in memory, which differs from a
 * member's file in having no WAL.
 */
export const remainingCheck = (file: string, index: number | undefined, isStateChecked = false): Check =>
  isStateChecked && index !== undefined && (index === importedPosition.index || isInWalMode(file))
    ? "quick_check"
    : "integrity_check"
