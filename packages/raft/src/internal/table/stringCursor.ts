/**
 * A position in an index as a string for a URL: its JSON in Base64URL, and eight hexadecimal digits of a CRC-32.
 *
 * The checksum also covers a scope, which identifies the listing. It detects mistakes, but anyone can compute it, so
 * a decoded position is untrusted. Clients keep cursors across upgrades, and a command may store one, so the format is
 * fixed.
 */
import * as Base64Url from "effect/encoding/Base64Url"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { crc32 } from "../../shared/Checksum.ts"
import * as Text from "../../shared/Text.ts"
import type { Key } from "../sortedMap/keyOrder.ts"
import { isScalar } from "./indexKey.ts"
import type { Position } from "./tableIndex.ts"

/** Half of the 8 KB that nginx and Apache allow for a request line by default. */
export const maxLength = 4096

const checksumLength = 8

const toJson = (key: Key): unknown => {
  if (typeof key === "object") return key.map(toJson)
  if (typeof key === "bigint") return { bigint: String(key) }
  return typeof key === "number" && !Number.isFinite(key) ? { number: String(key) } : key
}

const fromJson = (json: unknown): Key => {
  if (isScalar(json)) return json
  if (Array.isArray(json)) return json.map(fromJson)
  if (Predicate.hasProperty(json, "bigint")) return BigInt(String(json.bigint))
  if (Predicate.hasProperty(json, "number")) return Number(json.number)
  throw new TypeError("the JSON is not a key")
}

/** `JSON.stringify` escapes a lone surrogate, which UTF-8 would replace. */
const bytesOf = (key: Key): Uint8Array => Text.encode(JSON.stringify(toJson(key)))

export const encode = (position: Position, scope: Key): string => {
  const bytes = bytesOf(position)
  return Base64Url.encode(bytes) + crc32(bytes, crc32(bytesOf(scope))).toString(16).padStart(checksumLength, "0")
}

/** Returns undefined unless `encode` returns exactly this string for the scope. */
export const decode = (cursor: unknown, scope: Key): Position | undefined => {
  if (typeof cursor !== "string" || cursor.length > maxLength) return undefined
  try {
    const key = fromJson(JSON.parse(Result.getOrThrow(Base64Url.decodeString(cursor.slice(0, -checksumLength)))))
    return typeof key === "object" && encode(key, scope) === cursor ? key : undefined
  } catch {
    return undefined
  }
}
