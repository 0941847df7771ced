/**
 * A stored state without its schema: JSON whose collections stay text, in batches of a few kilobytes.
 *
 * A step only registers its edit with a collection. The edits run when a batch is next read, so a chain of steps parses
 * each batch once, and never parses a table that it does not change.
 */
import * as Predicate from "effect/Predicate"
import * as Text from "../../../shared/Text.ts"
import { setField, write } from "../../schema/values/strictJson.ts"
import { JsonScanner, type Reading } from "../snapshot/jsonScanner.ts"

const batchBytes = 8 * 1024

/** An element above about this size is split too, such as a tenant with its own tables. */
const largeBytes = 128 * 1024

/** An object with more fields is taken for a record. */
const maxFields = 1000

type Members = Array<unknown> | Record<string, unknown>

/** Changes some members in place. `offset` counts the elements before them. */
type Edit = (members: Members, offset: number) => void

/** An array or a large record. Each batch is the text of some members, or those members themselves. */
export class Collection {
  private readonly brackets: "[]" | "{}"
  private readonly batches: Array<string | Members>
  readonly edits: Array<Edit> = []

  constructor(brackets: Collection["brackets"], batches: Collection["batches"]) {
    this.brackets = brackets
    this.batches = batches
  }

  get isArray(): boolean {
    return this.brackets === "[]"
  }

  /**
   * Applies the edits, and yields the text. The last use frees each batch, so that the decoded state can replace it.
   */
  *text(isLastUse: boolean): Generator<string, void> {
    const [open = "", close = ""] = this.brackets
    const edits = this.edits.splice(0)
    let offset = 0
    const edited = (members: Members): Members => {
      for (const edit of edits) edit(members, offset)
      if (Array.isArray(members)) offset += members.length
      return members
    }
    yield open
    for (const [at, batch] of this.batches.entries()) {
      if (at > 0) yield ","
      if (typeof batch !== "string") yield* membersOf(edited(batch), isLastUse)
      else if (edits.length === 0) yield batch
      else yield this.batches[at] = write(edited(JSON.parse(open + batch + close))).slice(1, -1)
      if (isLastUse) this.batches[at] = ""
    }
    yield close
  }
}

function* membersOf(members: Members, isLastUse: boolean): Generator<string, void> {
  for (const [at, [name, value]] of Object.entries(members).entries()) {
    yield `${at === 0 ? "" : ","}${Array.isArray(members) ? "" : `${JSON.stringify(name)}:`}`
    yield* textOf(value, isLastUse)
  }
}

export function* textOf(json: unknown, isLastUse = false): Generator<string, void> {
  if (json instanceof Collection) return yield* json.text(isLastUse)
  if (!Array.isArray(json) && !Predicate.isObject(json)) return yield write(json)
  yield Array.isArray(json) ? "[" : "{"
  yield* membersOf(json, isLastUse)
  yield Array.isArray(json) ? "]" : "}"
}

const hasCollection = (json: unknown): boolean =>
  json instanceof Collection || (Predicate.isObjectOrArray(json) && Object.values(json).some(hasCollection))

/** Returns ordinary JSON, in one step. */
export const toPlain = (json: unknown): unknown => hasCollection(json) ? JSON.parse([...textOf(json)].join("")) : json

/** Reads the next value. */
export function* read(source: JsonScanner): Reading<unknown> {
  const first = String.fromCharCode(yield* source.peek())
  if (first !== "[" && first !== "{") return JSON.parse(yield* source.value())
  yield* source.expect(first)
  const end = first === "[" ? "]" : "}"
  if (yield* source.startsWith(end)) return JSON.parse(first + (yield* source.expect(end)))
  return yield* first === "[" ? readArray(source) : readObject(source)
}

function* readBatches(source: JsonScanner, end: string, readLarge: () => Reading<Members>) {
  const batches: Array<string | Members> = []
  do {
    batches.push((yield* source.elements(batchBytes, largeBytes)) ?? (yield* readLarge()))
    yield "pause" as const
  } while ((yield* source.expect(",", end)) !== end)
  return batches
}

function* readArray(source: JsonScanner): Reading<unknown> {
  const batches = yield* readBatches(source, "]", function*() {
    return [yield* read(source)]
  })
  // The entry of a large row keeps its two elements, so that a step can tell the key from the row.
  if (batches.length > 2) return new Collection("[]", batches)
  const elements = batches.flatMap((batch): unknown => typeof batch === "string" ? JSON.parse(`[${batch}]`) : batch)
  return elements.length === 2 ? elements : new Collection("[]", batches)
}

function* readField(source: JsonScanner, fields: Record<string, unknown>): Reading<Members> {
  const name = String(JSON.parse(yield* source.value()))
  yield* source.expect(":")
  setField(fields, name, yield* read(source))
  return fields
}

function* readObject(source: JsonScanner): Reading<unknown> {
  const fields = {}
  for (let count = 1; count <= maxFields; count++) {
    yield* readField(source, fields)
    if ((yield* source.expect(",", "}")) === "}") return fields
    if (count % 50 === 0) yield "pause"
  }
  return new Collection("{}", [fields, ...yield* readBatches(source, "}", () => readField(source, {}))])
}

/** Runs a reader on text, as it runs on a snapshot. The errors of the text's edits bypass the reader's handlers. */
export function* scan<A>(text: Iterator<string, void>, reader: (source: JsonScanner) => Reading<A>): Reading<A> {
  const source = new JsonScanner()
  const reading = reader(source)
  for (let step = reading.next();; step = reading.next()) {
    if (step.done === true) return step.value
    if (step.value === "more") source.push(nextChunk(text))
    else yield "pause"
  }
}

const nextChunk = (text: Iterator<string, void>): Uint8Array | undefined => {
  let chunk = ""
  while (chunk.length < batchBytes) {
    const { done, value } = text.next()
    if (done === true) break
    chunk += value
  }
  return chunk === "" ? undefined : Text.encode(chunk)
}
