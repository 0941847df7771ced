/** Generates payloads at the boundaries of a schema's checks, which random payloads rarely reach. */
import { schemasIn } from "effect-raft/shared/JsonCodec"
import type * as SchemaAST from "effect/SchemaAST"
import { replaceLeaves } from "./jsonVariants.ts"

/** The numbers and lengths to try. */
interface Boundaries {
  readonly numbers: Set<number>
  readonly lengths: Set<number>
}

/** The largest limits that are tested: the length of a string, and the size of a collection. */
const [maxCharacters, maxElements] = [2 ** 20, 10_000]

/** How many samples are varied at each position of a payload. */
const samplesPerPath = 3

/** Reads the limits of Effect's built-in checks, from all parts of a schema. */
const boundariesOf = (root: SchemaAST.AST): Boundaries => {
  const found: Boundaries = { numbers: new Set(), lengths: new Set() }
  const read = (check: SchemaAST.Check<unknown>): void => {
    if (check._tag === "FilterGroup") check.checks.forEach(read)
    const { id, payload }: Readonly<Record<string, unknown>> = Object(check.annotations?.["representation"])
    const target = /Length|Size|Properties|CodePoints/.test(String(id)) ? found.lengths : found.numbers
    for (const limit of Object.values(Object(payload))) {
      if (typeof limit === "number") target.add(limit - 1).add(limit).add(limit + 1)
    }
  }
  for (const ast of schemasIn(root)) ast.checks?.forEach(read)
  return found
}

/** Makes an element differ by index, as the elements of a set and the keys of a map must. */
const numbered = (json: unknown, index: number): unknown =>
  replaceLeaves(json, (leaf) => typeof leaf === "string" ? `${leaf}${index}` : typeof leaf === "number" ? index : leaf)

/** Returns strings or collections of the given length, built from the content of a value. */
const resized = (json: unknown, length: number): ReadonlyArray<unknown> => {
  if (length < 0 || length > 1 + (typeof json === "string" ? maxCharacters : maxElements)) return []
  if (typeof json === "string") return ["a".repeat(length), json.padStart(length, json.charAt(0)).slice(0, length)]
  const [first] = Object.entries(Object(json))
  if (first === undefined) return []
  const copies = Array.from({ length }, () => first[1])
  return Array.isArray(json)
    ? [copies, copies.map(numbered)]
    : [Object.fromEntries(copies.map((value, index) => [`${first[0]}${index}`, value]))]
}

/** Yields copies of the JSON samples, each with one value moved to a boundary. The copies may be invalid. */
export function* boundaryValues(ast: SchemaAST.AST, samples: ReadonlyArray<unknown>): Iterable<unknown> {
  const { lengths, numbers } = boundariesOf(ast)
  const visits = new Map<string, number>()
  function* vary(json: unknown, path: string): Iterable<unknown> {
    const entries = typeof json === "object" ? Object.entries(json ?? {}) : undefined
    if (entries?.length === 0) return
    const key = `${path} ${typeof json}`
    const count = visits.get(key) ?? 0
    visits.set(key, count + 1)
    if (count < samplesPerPath) {
      if (typeof json === "number") yield* numbers
      else for (const length of lengths) yield* resized(json, length)
    }
    const tag: unknown = Reflect.get(Object(json), "_tag")
    for (const [name, part] of entries ?? []) {
      for (const other of vary(part, `${path}/${JSON.stringify([tag, name])}`)) {
        yield Array.isArray(json) ? json.with(Number(name), other) : { ...Object(json), [name]: other }
      }
    }
  }
  for (const sample of samples) yield* vary(sample, "")
}
