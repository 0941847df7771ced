/**
 * Encodes rows as text in SQL, for the hash of a range since format version 5. That is about three times as fast as
 * passing each value to JavaScript.
 */
import * as Text from "effect-raft/shared/Text"
import { hash } from "node:crypto"
import type { Value } from "../../statements/protocol/statement.ts"
import { rowHasher } from "../determinism/authorizer.ts"

/** A larger string or blob is encoded by its hash. */
const maxHexBytes = 1024

/**
 * The SQL expression that encodes these columns exactly. The function `rowHasher` must return `textOf` its argument.
 */
export const rowText = (columns: ReadonlyArray<string>): string => {
  const values = columns.map((value) => `CASE typeof(${value}) WHEN 'integer' THEN ${value}
    WHEN 'real' THEN ${rowHasher}(${value}) ELSE typeof(${value}) ||
    iif(octet_length(${value}) > ${maxHexBytes}, ${rowHasher}(CAST(${value} AS BLOB)), hex(CAST(${value} AS BLOB))) END`)
  return `concat_ws(',', ${values.join()})`
}

/** Encodes a large value, or a real number, which SQLite versions format differently. */
export const textOf = (value: Value): string =>
  Text.isBytes(value) ? `#${hash("sha256", value)}` : `real${Object.is(value, -0) ? "-0" : value}`
