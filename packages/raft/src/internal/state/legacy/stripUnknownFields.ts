/**
 * Strips fields that the schema does not declare from a new state, because a snapshot would drop them.
 *
 * **Frozen**, like `stateCheck.ts`, which calls it.
 */
import { flow } from "effect/Function"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SortedMap from "../../../SortedMap.ts"
import { idOf, structOf } from "../../schema/ast/schemaAst.ts"
import { canGrow, type Kind, kindOf, shapeOf } from "../../schema/ast/shape.ts"
import { findLostField, isAmbiguous } from "../../schema/codec/lossless/ambiguousUnions.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as UncheckedCodec from "../../schema/codec/parsers/uncheckedCodec.ts"
import * as StrictJson from "../../schema/values/strictJson.ts"
import { changesOf } from "./changes.ts"

/** Returns `after`, or a copy without unknown fields. Objects shared with `before` were already stripped. */
type Strip = (before: unknown, after: unknown) => unknown
type Make = (ast: SchemaAST.AST) => Strip

/** `onLoss` receives a description of each declared field that a union drops. */
export const make = (ast: SchemaAST.AST, onLoss: (lost: string) => void = () => {}): Strip => {
  const byParts = canGrow(ast) ? ofParts(ast, (part) => make(part, onLoss)) : undefined
  const strip = byParts ?? ofWhole(ast)
  const isWhole = byParts === undefined || shapeOf(ast)._tag === "Opaque"
  return (before, after) => {
    if (before === after) return after
    const kept = strip(before, after)
    const lost = isWhole && isAmbiguous(ast) ? findLoss(ast, after, kept) : undefined
    if (lost !== undefined) onLoss(lost)
    return kept
  }
}

/** Never throws, because a warning must not change the outcome of a logged command. */
const findLoss = flow(Option.liftThrowable(findLostField), Option.getOrUndefined)

/** Strips by encoding and decoding the whole value. */
const ofWhole = (ast: SchemaAST.AST): Strip => {
  const codec = UncheckedCodec.make(Schema.make<Schema.Codec<unknown, unknown>>(ast))
  return (_, after) => codec.decode(JSON.parse(StrictJson.write(codec.encode(after))))
}

const ofParts = (ast: SchemaAST.AST, make: Make): Strip | undefined => {
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(make(struct))
  if (ast.encoding !== undefined) return undefined
  if (ast._tag === "Union") return ofUnion(ast, make)
  if (ast._tag === "Objects") return ofObject(ast, make)
  const [first, second] = ast._tag === "Arrays" ? ast.rest : ast._tag === "Declaration" ? ast.typeParameters : []
  if (first === undefined) return undefined
  if (idOf(ast) === "effect/schema/Option") return ofOption(make(first))
  const kind = kindOf(ast)
  return kind === undefined ? undefined : ofCollection(kind, make(second ?? first))
}

const ofClass = (strip: Strip): Strip => (before, after) => {
  const fields = strip(before, after)
  return Reflect.construct(Object(after).constructor, [fields, { disableChecks: true }])
}

const ofOption = (strip: Strip): Strip => (before, after) =>
  Option.isOption(after)
    ? Option.map(after, (value) => strip(Option.isOption(before) ? Option.getOrUndefined(before) : undefined, value))
    : after

const ofUnion = ({ types }: SchemaAST.Union, make: Make): Strip => {
  const all = types.map((type) => ({ is: CompiledParsers.guard(Schema.make(type)), strip: make(type) }))
  return (before, after) => all.find(({ is }) => is(after))?.strip(before, after) ?? after
}

const ofObject = ({ indexSignatures, propertySignatures }: SchemaAST.Objects, make: Make): Strip => {
  const fields = new Map<PropertyKey, Strip>(propertySignatures.map(({ name, type }) => [name, make(type)]))
  const [others] = indexSignatures.map(({ type }) => make(type))
  return (before, after) => {
    const old = Object(before)
    const value = Object(after)
    return Object.fromEntries(
      Object.keys(value).flatMap((name) => {
        const strip = fields.get(name) ?? others
        return strip === undefined ? [] : [[name, strip(old[name], value[name])]]
      })
    )
  }
}

/** Strips only the new elements. */
const ofCollection = (kind: Kind, strip: Strip): Strip => (before, after) => {
  const changes = [...changesOf(kind, before, after) ?? []]
  const isMap = HashMap.isHashMap(after) || after instanceof Map || SortedMap.isSortedMap(after)
  if (isMap) return withEntries(after, changes.map(([old, entry]) => stripEntry(strip, old, entry)))
  const members = new Map(changes.map(([old, member]) => [member, strip(old, member)]))
  const replace = (member: unknown) => members.has(member) ? members.get(member) : member
  if (Array.isArray(after)) return after.map(replace)
  if (HashSet.isHashSet(after)) return HashSet.map(after, replace)
  return after instanceof Set ? new Set(Array.from(after, replace)) : after
}

/** A map entry. */
type Entry = readonly [key: unknown, value: unknown]

const stripEntry = (strip: Strip, before: unknown, entry: unknown): Entry => {
  const [key, value]: ReadonlyArray<unknown> = Array.isArray(entry) ? entry : []
  return [key, strip(Array.isArray(before) ? before[1] : undefined, value)]
}

const withEntries = (map: Iterable<unknown>, entries: ReadonlyArray<Entry>): unknown => {
  if (HashMap.isHashMap(map)) return HashMap.setMany(map, entries)
  if (map instanceof Map) return new Map([...map, ...entries])
  return SortedMap.isSortedMap(map)
    ? entries.reduce((sorted, [key, value]) => SortedMap.set(sorted, key as SortedMap.Key, value), map)
    : map
}
