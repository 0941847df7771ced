/** Generates payloads at the boundaries of a schema's checks, which random payloads rarely reach. */
import { schemasIn } from "effect-raft/integration/JsonCodec"
import type * as SchemaAST from "effect/SchemaAST"
import { replaceLeaves } from "./jsonVariants.ts"
import { memberKeyOf } from "./unionMembers.ts"

/** The numbers and lengths to try. */
export interface Boundaries {
  readonly numbers: Set<number>
  /** In decimal notation, as in JSON. */
  readonly bigints: Set<string>
  readonly lengths: Set<number>
  /** Set if these boundaries apply to the keys of records instead of values. */
  readonly isForKeys?: boolean
}

/** The largest limits that are tested: the length of a string, and the size of a collection. */
const maxCharacters = 2 ** 20
const maxElements = 10_000

/** How many samples are varied at each position of a payload, separately for each member of a union. */
const samplesPerPath = 3

/**
 * The numbers and lengths to try against a custom check, whose limits cannot be read. These values are not tried
 * against regular expressions, which can backtrack exponentially on a long string.
 */
const powersOfTwo = Array.from({ length: 9 }, (_, exponent) => 16 << exponent)
const large = 2 ** 16

/** Describes the checks in all parts of a schema. A custom check has no `id`. */
const checksIn = (root: SchemaAST.AST) => {
  const read = (check: SchemaAST.Check<unknown>): ReadonlyArray<Readonly<Record<string, unknown>>> => {
    const own = check.annotations?.["representation"]
    if (check._tag !== "FilterGroup") return [Object(own)]
    return [...check.checks.flatMap(read), ...own === undefined ? [] : [Object(own)]]
  }
  return [...schemasIn(root)].flatMap((ast) => ast.checks?.flatMap(read) ?? [])
}

/** Reads the limits of Effect's built-in checks, and adds `extra`. */
export const limitsOf = (root: SchemaAST.AST, extra: ReadonlyArray<number> = []): Boundaries => {
  const found: Boundaries = { numbers: new Set(extra), bigints: new Set(), lengths: new Set(extra) }
  for (const { id, payload } of checksIn(root)) {
    const target = /Length|Size|Properties|CodePoints/.test(String(id)) ? found.lengths : found.numbers
    for (const limit of Object.values(Object(payload))) {
      if (typeof limit === "number") target.add(limit - 1).add(limit).add(limit + 1)
      else if (isInteger(limit)) { for (const offset of [-1n, 0n, 1n]) found.bigints.add(`${BigInt(limit) + offset}`) }
    }
  }
  return found
}

const isInteger = (json: unknown): json is string => typeof json === "string" && /^-?\d+$/.test(json)

/** Returns the boundary values at which the schema `reader` may reject what the schema `writer` allows. */
const valueBoundaries = (writer: SchemaAST.AST, reader: SchemaAST.AST): ReadonlyArray<Boundaries> => [
  limitsOf(reader),
  ...checksIn(reader).some(({ id }) => id === undefined)
    // Put large values in a separate set with its own size budget, so that they cannot crowd out small values.
    ? [limitsOf(writer, powersOfTwo), {
      numbers: new Set([large]),
      bigints: new Set<string>(),
      lengths: new Set([large])
    }]
    : []
]

/** Like `valueBoundaries`, with separate sets for the key schemas of the reader's records. */
export const boundariesOf = (writer: SchemaAST.AST, reader: SchemaAST.AST): ReadonlyArray<Boundaries> => [
  ...valueBoundaries(writer, reader),
  ...[...schemasIn(reader)].flatMap((ast) => ast._tag === "Objects" ? ast.indexSignatures : [])
    .flatMap(({ parameter }) => valueBoundaries(writer, parameter))
    .map((boundaries) => ({ ...boundaries, isForKeys: true }))
]

/** Puts `index` into an element's strings and numbers, because set elements and map keys must be unique. */
const numbered = (json: unknown, index: number): unknown =>
  replaceLeaves(json, (leaf) => typeof leaf === "string" ? `${leaf}${index}` : typeof leaf === "number" ? index : leaf)

/** The base64 encoding of `length` zero bytes. It tests a byte array's length check, which counts decoded bytes. */
const base64Of = (length: number): string =>
  "A".repeat(Math.ceil(length * 4 / 3)).padEnd(4 * Math.ceil(length / 3), "=")

/** Returns strings, byte arrays or collections of the given length, built from the content of a value. */
const resized = (json: unknown, length: number): ReadonlyArray<unknown> => {
  if (length < 0 || length > 1 + (typeof json === "string" ? maxCharacters : maxElements)) return []
  if (typeof json === "string") {
    return ["a".repeat(length), json.padStart(length, json.charAt(0)).slice(0, length), base64Of(length)]
  }
  const [first] = Object.entries(Object(json))
  if (first === undefined) return []
  const copies = Array.from({ length }, () => first[1])
  return Array.isArray(json)
    ? [copies, copies.map(numbered)]
    : [Object.fromEntries(copies.map((value, index) => [`${first[0]}${index}`, value]))]
}

/** Yields copies of a record, each with its last key moved to a boundary. */
function* withBoundaryKeys(
  entries: ReadonlyArray<readonly [string, unknown]>,
  { lengths, numbers }: Boundaries
): Iterable<unknown> {
  const [name, value] = entries.at(-1) ?? []
  if (name === undefined) return
  const renamed = (key: unknown) => Object.fromEntries(entries.with(entries.length - 1, [String(key), value]))
  for (const length of lengths) yield* resized(name, length).map(renamed)
  if (Number.isFinite(Number(name))) yield* [...numbers].map(renamed)
}

/** Yields copies of the JSON samples, each with one value moved to a boundary. The copies may be invalid. */
export function* boundaryValues(
  schema: SchemaAST.AST,
  boundaries: Boundaries,
  samples: ReadonlyArray<unknown>
): Iterable<unknown> {
  const { bigints, lengths, numbers, isForKeys = false } = boundaries
  const memberOf = memberKeyOf(schema)
  const visits = new Map<string, number>()
  function* vary(json: unknown, path: string): Iterable<unknown> {
    const entries = typeof json === "object" ? Object.entries(json ?? {}) : undefined
    if (entries?.length === 0) return
    const member = entries === undefined ? "" : memberOf(json)
    const key = `${path} ${typeof json} ${member}`
    const count = visits.get(key) ?? 0
    visits.set(key, count + 1)
    if (count < samplesPerPath && isForKeys) {
      if (!Array.isArray(json)) yield* withBoundaryKeys(entries ?? [], boundaries)
    } else if (count < samplesPerPath) {
      if (isInteger(json)) yield* bigints
      if (typeof json === "number") yield* numbers
      else for (const length of lengths) yield* resized(json, length)
    }
    const tag: unknown = Reflect.get(Object(json), "_tag")
    for (const [name, part] of entries ?? []) {
      for (const other of vary(part, `${path}/${JSON.stringify([tag, member, name])}`)) {
        yield Array.isArray(json) ? json.with(Number(name), other) : { ...Object(json), [name]: other }
      }
    }
  }
  for (const sample of samples) yield* vary(sample, "")
}
