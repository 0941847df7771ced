/**
 * The temporary file of a backup in progress. Each run has its own file, so it can never publish the incomplete file of
 * a concurrent run.
 */
import * as Effect from "effect/Effect"
import { createHash, randomBytes } from "node:crypto"
import { basename, dirname, join } from "node:path"
import { Disk } from "../disk/disk.ts"

/** Older versions omit the random part. */
const suffix = /(\.[0-9a-f]{16})?\.draft$/

/** The room for a backup's name beside the suffix, in bytes. File systems limit a name to 255 bytes. */
const maxStemBytes = 232

const prefixOf = (name: string, bytes: number): string =>
  name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(bytes)).read)

/** Shortens a name that leaves no room for the suffix. A hash keeps names with a common prefix distinct. */
const stemOf = (name: string): string => {
  if (prefixOf(name, maxStemBytes) === name) return name
  const hash = createHash("sha256").update(name).digest("hex").slice(0, 16)
  return prefixOf(name, maxStemBytes - hash.length) + hash
}

/** Returns the name of the backup that a temporary file belongs to, or undefined for any other file. */
export const targetOf = (name: string): string | undefined => suffix.test(name) ? name.replace(suffix, "") : undefined

/**
 * Returns a new temporary path for the backup at `path`. First deletes the backup's other temporary files, so that
 * killed runs do not fill the disk. A concurrent run with the same target then fails.
 */
export const prepare = Effect.fnUntraced(function*(path: string) {
  const disk = yield* Disk
  // The directory may be writable but not readable.
  const names = yield* Effect.orElseSucceed(disk.list(dirname(path)), () => [])
  const stem = stemOf(basename(path))
  const leftovers = names.filter((name) => targetOf(name) === stem)
  yield* Effect.forEach(leftovers, (name) => Effect.ignore(disk.remove(join(dirname(path), name))), { discard: true })
  return `${path.slice(0, path.lastIndexOf(basename(path)))}${stem}.${randomBytes(8).toString("hex")}.draft`
})
