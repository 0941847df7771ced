/** The response to `state`: one value or one page, of a bounded size. */
import type * as Schema from "effect/Schema"
import * as Text from "../../shared/Text.ts"
import * as Placeholders from "../reporting/placeholders.ts"
import type { Steps } from "../sortedMap/bulkLoad.ts"
import type { Key } from "../sortedMap/keyOrder.ts"
import { lengthOf } from "../state/snapshot/streamingEncoder.ts"
import * as StringCursor from "../table/stringCursor.ts"
import { limits, reject, type StateRequest, type StateView } from "./contract.ts"
import { hasRange, list } from "./listing.ts"
import { abridged, type Abridgement, stepLength } from "./stateJson.ts"
import { follow, quote } from "./statePath.ts"
import { type Collection, openContent, type Typed } from "./stateTree.ts"

const tooLarge = (what: string): never =>
  reject("TooLarge", `${what} is too large to show. Select a part of it, or export the service`)

/** A larger leaf would not fit, and would keep the operator from seeing the rest of its row. */
const maxLeafLength = limits.maxViewBytes

const summarizing: Abridgement = {
  replace: ({ kind, size }) => {
    const count = size()
    return count > limits.maxNestedRows ? `"<${kind} of ${count} rows>"` : undefined
  },
  replaceLeaf: (value) => lengthOf(value, maxLeafLength) >= maxLeafLength ? `"${Placeholders.tooLarge}"` : undefined
}

/** Converts values to JSON until their total size exceeds a limit. */
class Budget {
  #bytesLeft: number
  #sincePause = 0

  constructor(bytes: number) {
    this.#bytesLeft = bytes
  }

  /** Returns undefined if the value does not fit. */
  *jsonOf(typed: Typed): Steps<Schema.Json | undefined> {
    let text = ""
    for (const fragment of abridged(typed, summarizing)) {
      text += fragment
      if (text.length > this.#bytesLeft) break
      this.#sincePause += fragment.length
      if (this.#sincePause < stepLength) continue
      this.#sincePause = 0
      yield "pause"
    }
    this.#bytesLeft -= Text.encode(text).length + `{"value":},`.length
    return this.#bytesLeft < 0 ? undefined : JSON.parse(text)
  }
}

const scopeOf = ({ index = "", isBackwards = false, path = [], service, showsRedacted }: StateRequest): Key => [
  service,
  JSON.stringify(path),
  // The positions in an index depend on whether secrets are shown.
  index !== "" && showsRedacted === true ? [index] : index,
  isBackwards
]

const cursorAt = (position: Key, request: StateRequest): string => {
  const cursor = StringCursor.encode([position], scopeOf(request))
  return cursor.length <= StringCursor.maxLength
    ? cursor
    : reject("TooLarge", "the last key of this page is too long for a cursor. Change the limit, or export the service")
}

function* pageOf(collection: Collection, request: StateRequest, budget: Budget) {
  const { cursor, limit = limits.defaultRows } = request
  const [after] = cursor === undefined ? [] : StringCursor.decode(cursor, scopeOf(request))
    ?? reject("Invalid", "the cursor is damaged, or belongs to another listing")
  const { rows: listed, size } = yield* list(collection, request, after)
  const rows: Array<{ key: Schema.Json; value: Schema.Json }> = []
  let last: Key | undefined
  for (const [position, row] of listed) {
    const key = rows.length < limit ? yield* budget.jsonOf({ ast: collection.keyAst, value: row[0] }) : undefined
    const value = key === undefined ? undefined : yield* budget.jsonOf({ ast: collection.rowAst, value: row[1] })
    if (key === undefined || value === undefined) {
      if (last !== undefined) return { size, rows, next: cursorAt(last, request) }
      return tooLarge(key === undefined ? "a key" : `the row ${quote(key)}`)
    }
    rows.push({ key, value })
    last = position
  }
  return { size, rows, next: null }
}

const checkBounds = ({ from, limit = limits.defaultRows, path, prefix, to }: StateRequest): void => {
  if (!Number.isInteger(limit) || limit < 1 || limit > limits.maxRows) {
    reject("Invalid", `the limit is ${limit}, but must be an integer from 1 to ${limits.maxRows}`)
  }
  if ([from, path, prefix, to].some((elements = []) => elements.length > limits.maxPathLength)) {
    reject("Invalid", `a path or a bound has at most ${limits.maxPathLength} elements`)
  }
}

export function* viewOf(state: Typed, asOf: number, request: StateRequest, maxBytes: number): Steps<StateView> {
  checkBounds(request)
  const budget = new Budget(Math.min(maxBytes, limits.maxViewBytes))
  const selected = follow(state, request.path ?? [])
  const opened = openContent(selected)
  if (opened._tag === "Collection") return { _tag: "Page", asOf, ...yield* pageOf(opened, request, budget) }
  if (hasRange(request) || request.index !== undefined || request.cursor !== undefined) {
    return reject("Invalid", "an index, a range or a cursor needs a path that leads to a collection")
  }
  const value = yield* budget.jsonOf(selected)
  return value === undefined ? tooLarge("the value") : { _tag: "Value", asOf, value }
}
