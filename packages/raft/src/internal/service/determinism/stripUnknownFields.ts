/**
 * Leaves out of a new state what a snapshot would not hold: fields that the schema does not know.
 *
 * They pass the checks of TypeScript, for example if a command puts its whole payload into the state. A node that has
 * restored a snapshot would answer `Object.keys(state)` in another way than the others. So each node corrects such a
 * state at once.
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SortedMap from "../../../SortedMap.ts"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { idOf, structOf } from "../codec/schemaAst.ts"
import * as StrictJson from "../codec/strictJson.ts"
import * as UncheckedCodec from "../codec/uncheckedCodec.ts"
import { type Kind, kindOf } from "../snapshot/chunkPlan.ts"
import { changesOf } from "./collectionDiff.ts"
import { canGrow, type Check } from "./incrementalCheck.ts"
import { unsettled } from "./roundTripCheck.ts"

/** Returns `after`, or a corrected copy. What is the same object as in `before` was corrected before. */
export type Settle = (before: unknown, after: unknown) => unknown

interface Checks {
  readonly checkState: Check
  readonly settle: Settle
}

/** Checks the new states of one service. What it has found out about the newest one stands in its fields. */
export class Gate {
  readonly #checks: Checks
  #isSettled = true
  /** Why a snapshot cannot hold the state; undefined if it can. */
  fault: string | undefined
  /** Why the state fails a check of its schema; undefined if it passes them. */
  invalid: string | undefined

  constructor(checks: Checks) {
    this.#checks = checks
  }

  /** Returns the state as it is kept. That is `before` if there is a `fault`. */
  accept(before: unknown, after: unknown): unknown {
    this.#isSettled = true
    this.invalid = undefined
    this.fault = this.#checks.checkState(before, after, this.#note)
    if (this.fault !== undefined) return before
    return this.#isSettled ? after : this.#checks.settle(before, after)
  }

  readonly #note = (why: string): void => {
    if (why === unsettled) this.#isSettled = false
    else this.invalid = why
  }
}

export const make = (ast: SchemaAST.AST): Settle => {
  const settle = (canGrow(ast) ? ofParts(ast) : undefined) ?? ofWhole(ast)
  return (before, after) => before === after ? after : settle(before, after)
}

/** Writes a value and reads it back. */
const ofWhole = (ast: SchemaAST.AST): Settle => {
  const codec = UncheckedCodec.make(Schema.make<Schema.Codec<unknown, unknown>>(ast))
  return (_, after) => codec.decode(JSON.parse(StrictJson.write(codec.encode(after))))
}

const ofParts = (ast: SchemaAST.AST): Settle | undefined => {
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(make(struct))
  if (ast.encoding !== undefined) return undefined
  if (ast._tag === "Union") return ofUnion(ast)
  if (ast._tag === "Objects") return ofObject(ast)
  const [first, second] = ast._tag === "Arrays" ? ast.rest : ast._tag === "Declaration" ? ast.typeParameters : []
  if (first === undefined) return undefined
  if (idOf(ast) === "effect/schema/Option") return ofOption(make(first))
  const kind = kindOf(ast)
  return kind === undefined ? undefined : ofCollection(kind, make(second ?? first))
}

const ofClass = (settle: Settle): Settle => (before, after) => {
  const fields = settle(before, after)
  return Reflect.construct(Object(after).constructor, [fields, { disableChecks: true }])
}

const ofOption = (settle: Settle): Settle => (before, after) =>
  Option.isOption(after)
    ? Option.map(after, (value) => settle(Option.isOption(before) ? Option.getOrUndefined(before) : undefined, value))
    : after

const ofUnion = ({ types }: SchemaAST.Union): Settle => {
  const all = types.map((type) => ({ is: CompiledParsers.guard(Schema.make(type)), settle: make(type) }))
  return (before, after) => all.find(({ is }) => is(after))?.settle(before, after) ?? after
}

const ofObject = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): Settle => {
  const fields = new Map<PropertyKey, Settle>(propertySignatures.map(({ name, type }) => [name, make(type)]))
  const [others] = indexSignatures.map(({ type }) => make(type))
  return (before, after) => {
    const [old, value] = [Object(before), Object(after)]
    return Object.fromEntries(
      Object.keys(value).flatMap((name) => {
        const settle = fields.get(name) ?? others
        return settle === undefined ? [] : [[name, settle(old[name], value[name])]]
      })
    )
  }
}

/** Corrects the members that are new. */
const ofCollection = (kind: Kind, settle: Settle): Settle => (before, after) => {
  const changes = [...changesOf(kind, before, after) ?? []]
  const isMap = HashMap.isHashMap(after) || after instanceof Map || SortedMap.isSortedMap(after)
  if (isMap) return withEntries(after, changes.map(([old, entry]) => settleEntry(settle, old, entry)))
  const members = new Map(changes.map(([old, member]) => [member, settle(old, member)]))
  const replace = (member: unknown) => members.has(member) ? members.get(member) : member
  if (Array.isArray(after)) return after.map(replace)
  if (HashSet.isHashSet(after)) return HashSet.map(after, replace)
  return after instanceof Set ? new Set(Array.from(after, replace)) : after
}

/** A member of a map. */
type Entry = readonly [key: unknown, value: unknown]

const settleEntry = (settle: Settle, before: unknown, entry: unknown): Entry => {
  const [key, value]: ReadonlyArray<unknown> = Array.isArray(entry) ? entry : []
  return [key, settle(Array.isArray(before) ? before[1] : undefined, value)]
}

const withEntries = (map: Iterable<unknown>, entries: ReadonlyArray<Entry>): unknown => {
  if (HashMap.isHashMap(map)) return HashMap.setMany(map, entries)
  if (map instanceof Map) return new Map([...map, ...entries])
  return SortedMap.isSortedMap(map)
    ? entries.reduce((sorted, [key, value]) => SortedMap.set(sorted, key as SortedMap.Key, value), map)
    : map
}
