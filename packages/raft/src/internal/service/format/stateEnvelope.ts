/**
 * The object around a state that has been through `migrations`:
 *
 *     {"effect-raft/state":3,"value after [\"set items.price\",\"remove views\"]":…}
 *
 * The second key lists the names of the entries. It is `value` if no entry has a name, or if 0.10.0 or older wrote the
 * state.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { unnamed } from "../../state/migration/entryNames.ts"
import type { JsonScanner, Reading } from "../../state/snapshot/jsonScanner.ts"
import { Unsupported } from "../../state/snapshot/unsupported.ts"

export const opening = `{"effect-raft/state":`

const beforeNames = "value after "

const decodeNames = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Array(Schema.String)))

export interface Header {
  readonly version: number
  /** The names of the entries that the state has been through. Empty if it records none. */
  readonly names: ReadonlyArray<string>
}

/** The text before a state that has been through the entries with these names. */
export const headerOf = (names: ReadonlyArray<string>): string => {
  const key = names.every((name) => name === unnamed) ? "value" : beforeNames + JSON.stringify(names)
  return `${opening}${names.length + 1},${JSON.stringify(key)}:`
}

export function* readHeader(source: JsonScanner): Reading<Header> {
  yield* source.expect("{")
  yield* source.value()
  yield* source.expect(":")
  const version = Number(JSON.parse(yield* source.value()))
  yield* source.expect(",")
  const key = String(JSON.parse(yield* source.value()))
  yield* source.expect(":")
  if (!key.startsWith(beforeNames)) return { version, names: [] }
  const names = Option.getOrUndefined(decodeNames(key.slice(beforeNames.length)))
  if (names?.length === version - 1) return { version, names }
  throw new Unsupported(
    `its list of migrations is damaged: state version ${version} needs one name for each earlier version, but has ` +
      `${key.slice(beforeNames.length).slice(0, 100)}. Restore a backup, or replace the node`
  )
}
