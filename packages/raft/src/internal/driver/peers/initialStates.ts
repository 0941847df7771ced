/**
 * Keeps nodes with different initial states from founding a cluster. Each would serve its own state.
 *
 * A node with an empty log advertises the word `@initial-SCHEMAS-STATES`, which has two checksums. Nodes with other
 * services or state schemas are not compared, and neither is a node of a running cluster, so deploys are unaffected.
 */
import { crc32 } from "../../../shared/Checksum.ts"
import * as Text from "../../../shared/Text.ts"
import { formOf, type ServiceHashes } from "../../machine/replayTrace.ts"

const prefix = "@initial-"

const checksumOf = (parts: ReadonlyArray<string>): string => crc32(Text.encode(parts.toSorted().join())).toString(36)

/** Undefined if the node runs no service of the application. */
export const wordOf = (hashes: ServiceHashes): string | undefined => {
  const services = Object.entries(hashes)
  if (services.length === 0) return undefined
  const schemas = checksumOf(services.map(([id, hash]) => `${id} ${formOf(hash)}`))
  return `${prefix}${schemas}-${checksumOf(services.map(([id, hash]) => `${id} ${hash}`))}`
}

/** Whether a peer's words show the same schemas as `own`, but other states. */
export const differ = (own: string, words: ReadonlyArray<string>): boolean => {
  const schemas = own.slice(0, own.lastIndexOf("-") + 1)
  return words.some((word) => word.startsWith(schemas) && word !== own)
}

export const mismatch = (own: string, peer: string): string =>
  `${own} and ${peer} have different initial states, so they cannot create a cluster. Start both with the same ` +
  "version. If an initial state holds a generated value, such as a random ID or the time, store it with a command instead"
