/** Turns a state machine's replies, query results and snapshots into text that can be compared and recorded. */
import * as Bytes from "effect-raft/shared/Bytes"
import * as Text from "effect-raft/shared/Text"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { orIfNoSnapshots } from "../skippableTest.ts"

type Machine = StateMachine["Service"]

/** Serializes a value canonically, so that key order does not matter. */
export const canonicalJson = (value: unknown): string => JSON.stringify(sorted(value)) ?? "undefined"

const sorted = (value: unknown): unknown => {
  if (value instanceof Map) return { map: [...value].map(sorted).sort(byCanonicalJson) }
  if (value instanceof Set) return { set: [...value].map(sorted).sort(byCanonicalJson) }
  if (typeof value === "bigint") return `${value}n`
  if (Array.isArray(value)) return value.map(sorted)
  if (typeof value !== "object" || value === null) return value
  const json: unknown = "toJSON" in value && typeof value.toJSON === "function" ? value.toJSON() : value
  if (json !== value) return sorted(json)
  return Object.fromEntries(
    Object.entries(value).sort(([left], [right]) => left < right ? -1 : 1).map(([name, each]) => [name, sorted(each)])
  )
}

const byCanonicalJson = (left: unknown, right: unknown): number => canonicalJson(left) < canonicalJson(right) ? -1 : 1

/** Returns the results of all queries. */
export const runQueries = Effect.fnUntraced(
  function*(machine: Machine, queries: ReadonlyArray<unknown>, applied: number) {
    const answers = yield* Effect.forEach(queries, (query) => machine.read(query, applied))
    return answers.map(canonicalJson)
  }
)

export const bytesOf = (machine: Machine) => Effect.flatMap(machine.snapshot, (stream) => Stream.runCollect(stream))

const Base64 = Schema.Uint8ArrayFromBase64
const encodeBase64 = Schema.encodeSync(Base64)
export const toBase64 = (bytes: Uint8Array): string => encodeBase64(Text.toInstance(bytes))
export const fromBase64 = Schema.decodeSync(Base64)

/** Returns the snapshot's contents. For JSON, as from a typed service, key order is ignored. */
export const stateOf = Effect.fnUntraced(function*(machine: Machine) {
  const bytes = Bytes.concat(yield* orIfNoSnapshots(bytesOf(machine), []))
  try {
    return { json: canonicalJson(JSON.parse(Text.decode(bytes))) }
  } catch {
    return { bytes: toBase64(bytes) }
  }
})
