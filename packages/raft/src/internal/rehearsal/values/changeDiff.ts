/**
 * Compares what one call has changed in two versions of a state, and corrects the new version's state.
 *
 * The states agreed before the call, so only the parts that either version has replaced are visited.
 */
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import { isExhaustion, tryOr } from "../../primitives/resourceErrors.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"
import { finder } from "../../sortedMap/arrayDiff.ts"
import * as Rows from "./rows.ts"
import * as Values from "./values.ts"

type AST = SchemaAST.AST
type Fields = ReadonlyArray<SchemaAST.PropertySignature>

/** One version's value around a call. Without `before`, all of `after` is compared. */
export interface Change {
  readonly ast: AST
  readonly before: unknown
  readonly after: unknown
}

interface Place {
  /** The fields that lead to a value in the new version, as in `state.listings.fee`. */
  readonly path: string
  /** The key of the outermost row. */
  readonly key?: Values.Typed | undefined
}

/** The first difference at a path, and the number of all. */
export interface Difference extends Place {
  readonly was: Values.Typed
  readonly is: Values.Typed
  count: number
}

/** How the fields of the two versions correspond. */
export interface Pairing {
  /** The former name of each renamed path. */
  readonly renamed: ReadonlyMap<string, string>
  /** The paths whose values a migration computes. Only whole states can be compared there. */
  readonly computed: ReadonlySet<string>
  /** Whether a migration computes any value. */
  readonly computes: boolean
}

const byName: Pairing = { renamed: new Map(), computed: new Set(), computes: false }

const inside = ({ after, before }: Change, ast: AST, read: (value: object) => unknown): Change => ({
  ast,
  before: isObject(before) ? read(before) : undefined,
  after: isObject(after) ? read(after) : undefined
})

const someIn = (value: unknown): unknown => Option.isOption(value) ? Option.getOrUndefined(value) : undefined

/** Selects the member of a union that the value has after the call. */
const narrow = (change: Change): Change => {
  const shape = Rows.partsOf(change.ast)
  if (shape._tag !== "Union") return change
  const index = shape.indexOf(change.after)
  const ast = shape.members[index]
  const before = shape.indexOf(change.before) === index ? change.before : undefined
  return ast === undefined ? change : { ast, before, after: change.after }
}

const areOtherVariants = (old: Fields, next: Fields): boolean =>
  old.some(({ name, type }) =>
    type._tag === "Literal" &&
    next.some((each) => each.name === name && each.type._tag === "Literal" && each.type.literal !== type.literal)
  )

const mayBeUndefined = (ast: AST): boolean =>
  ast._tag === "Union" ? ast.types.some(mayBeUndefined) : ast._tag === "Undefined" || ast._tag === "Void"

const arrayOf = (value: unknown): ReadonlyArray<unknown> => Array.isArray(value) ? value : []

export class ChangeDiff {
  readonly differences = new Map<string, Difference>()
  /** The computed paths that the new version has written. */
  readonly written = new Set<string>()
  /** The new version's state, with the deployed version's result at each difference. */
  readonly corrected: unknown
  /** False if a value could not be converted, so that `corrected` is unusable. */
  isComplete = true
  readonly #pairing: Pairing

  constructor(old: Change, next: Change, pairing = byName) {
    this.#pairing = pairing
    this.corrected = this.#visit(old, next, { path: "state" })
  }

  #report(was: Values.Typed, is: Values.Typed, place: Place): void {
    const known = this.differences.get(place.path)
    if (known === undefined) this.differences.set(place.path, { ...place, was, is, count: 1 })
    else known.count++
  }

  #skip({ after, before }: Change, { path }: Place): unknown {
    if (!Object.is(before, after)) this.written.add(path)
    return after
  }

  #visit(old: Change, next: Change, place: Place): unknown {
    if (Object.is(old.before, old.after) && Object.is(next.before, next.after)) return next.after
    if (this.#pairing.computed.has(place.path)) return this.#skip(next, place)
    if (Values.isIdentical(old.after, next.after)) return next.after
    const { size } = this.differences
    try {
      const byParts = isObject(old.after) && isObject(next.after)
        ? this.#parts(narrow(old), narrow(next), place)
        : undefined
      return byParts ?? this.#whole(old, next, place)
    } catch (error) {
      if (isExhaustion(error)) throw error
      if (this.differences.size === size) this.#report([old.ast, old.after], [next.ast, next.after], place)
      this.isComplete = false
      return next.after
    }
  }

  #whole(old: Change, next: Change, place: Place): unknown {
    const isUnchanged = old.after !== undefined && Object.is(old.before, old.after)
    const expected = old.after === undefined
      ? tryOr(() => Values.convert(old.ast, next.ast, undefined), undefined)
      : isUnchanged
      ? next.before
      : Values.convert(old.ast, next.ast, old.after)
    if (Values.isSame(next.ast, expected, next.after)) return next.after
    this.#report([old.ast, old.after], [next.ast, next.after], place)
    return expected
  }

  /** Returns undefined if the values have no corresponding parts. */
  #parts(old: Change, next: Change, place: Place): unknown {
    const one = Rows.partsOf(old.ast)
    const other = Rows.partsOf(next.ast)
    const oldFields = Rows.fieldsOf(one)
    const fields = Rows.fieldsOf(other)
    if (oldFields && fields) {
      return areOtherVariants(oldFields, fields) ? undefined : this.#struct(old, oldFields, next, fields, place)
    }
    if (Rows.isKeyed(one) && Rows.isKeyed(other)) {
      // `rows.ts` takes an undefined row for a missing one.
      return mayBeUndefined(Rows.rowSchemaOf(other)) ? undefined : this.#rows(old, one, next, other, place)
    }
    if (one._tag === "Option" && other._tag === "Option") {
      if ([old, next].every(({ after }) => Option.isOption(after) && Option.isNone(after))) return next.after
      const was = inside(old, one.value, someIn)
      const is = inside(next, other.value, someIn)
      if (was.after === undefined || is.after === undefined) return undefined
      const value = this.#visit(was, is, place)
      return Object.is(value, is.after) ? next.after : Option.some(value)
    }
    const oldElement = Rows.elementOf(one)
    const element = Rows.elementOf(other)
    return oldElement && element && this.#array({ ...old, ast: oldElement }, { ...next, ast: element }, place)
  }

  #struct(old: Change, oldFields: Fields, next: Change, fields: Fields, { key, path }: Place): unknown {
    let isCorrected = false
    const entries: Array<readonly [PropertyKey, unknown]> = []
    for (const { name, type } of fields) {
      const place = { path: `${path}.${String(name)}`, key }
      const former = this.#pairing.renamed.get(place.path) ?? name
      const source = oldFields.find((each) => each.name === former)
      const is = inside(next, type, (struct) => Reflect.get(struct, name))
      const value = source === undefined
        ? this.#added(is, place)
        : this.#visit(inside(old, source.type, (struct) => Reflect.get(struct, former)), is, place)
      // The members' hash tells an absent field from one that is `undefined`.
      const isPresent = Object.hasOwn(Object(next.after), name)
      const isCopied = source !== undefined && !this.#pairing.computed.has(place.path)
      const wasPresent = isCopied ? Object.hasOwn(Object(old.after), former) : isPresent && is.after === undefined
      const differs = value === undefined && is.after === undefined && wasPresent !== isPresent
      if (differs) this.#report(Values.noValue(wasPresent), Values.noValue(isPresent), place)
      isCorrected ||= differs || !Object.is(value, is.after)
      if (value !== undefined || wasPresent || !SchemaAST.isOptional(type)) entries.push([name, value])
    }
    if (!isCorrected) return next.after
    const struct = Object.fromEntries(entries)
    return Rows.partsOf(next.ast)._tag === "Class" ? classCodecOf(next.ast)?.decode(struct) : struct
  }

  /** A field that the deployed version lacks must keep the value that a restore gives it. */
  #added(next: Change, place: Place): unknown {
    if (this.#pairing.computes) return this.#skip(next, place)
    const after = next.before === undefined ? tryOr(() => Values.defaultOf(next.ast), next.after) : next.before
    return this.#visit({ ...next, after }, next, place)
  }

  #rows(old: Change, one: Rows.Keyed, next: Change, other: Rows.Keyed, { key: outer, path }: Place): unknown {
    const translate = (key: unknown, from: Rows.Keyed, to: Rows.Keyed) =>
      isObject(key) || from.key._tag !== to.key._tag ? Values.convert(from.key, to.key, key) : key
    const corrections: Array<Rows.Row> = []
    const rowAt = (key: unknown) => inside(old, Rows.rowSchemaOf(one), (rows) => Rows.get(rows, key))
    const compare = (was: Change, key: unknown) => {
      const is = inside(next, Rows.rowSchemaOf(other), (rows) => Rows.get(rows, key))
      const row = this.#visit(was, is, { path, key: outer ?? [other.key, key] })
      if (!Object.is(row, is.after)) corrections.push([key, row])
    }
    for (const key of Rows.changedKeys(one, old.before, old.after)) {
      const was = rowAt(key)
      if (!Object.is(was.before, was.after)) compare(was, translate(key, one, other))
    }
    for (const key of Rows.changedKeys(other, next.before, next.after)) {
      const was = rowAt(translate(key, other, one))
      if (Object.is(was.before, was.after)) compare(was, key)
    }
    const rows = corrections.length === 0 ? next.after : Rows.withRows(other, next.after, corrections)
    if (!Rows.keepsOrder(one) || !Rows.keepsOrder(other)) return rows
    const keys = Array.from(Rows.entriesOf(one, old.after), ([key]) => translate(key, one, other))
    const ordered = Rows.inOrder(other, rows, keys)
    const differsOnlyInOrder = rows === next.after && ordered !== rows
    if (differsOnlyInOrder) this.#report([old.ast, old.after], [next.ast, rows], { path, key: outer })
    return ordered
  }

  /** The schemas are those of an element. An element that has only moved costs a comparison of references. */
  #array(old: Change, next: Change, { key, path }: Place): unknown {
    const oldBefore = arrayOf(old.before)
    const oldAfter = arrayOf(old.after)
    const before = arrayOf(next.before)
    const after = arrayOf(next.after)
    const placeOf = (index: number): Place => ({ path, key: key ?? [SchemaAST.number, index] })
    const indexOf = finder(oldBefore)
    let isCorrected = false
    let source = -1
    const elements = oldAfter.map((element, index) => {
      const found = Object.is(oldBefore[++source], element) ? source : indexOf(element, source)
      if (found >= 0) source = found
      // The search takes -0 for 0.
      const isKept = found >= 0 && Object.is(oldBefore[found], element)
      if (isKept && (isCorrected || Object.is(before[source], after[index]))) return before[source]
      const value = this.#visit(
        { ast: old.ast, before: oldBefore[source], after: element },
        { ast: next.ast, before: before[source], after: after[index] },
        placeOf(index)
      )
      isCorrected ||= !Object.is(value, after[index])
      return value
    })
    if (isCorrected) return elements
    if (after.length === elements.length) return after
    this.#report([old.ast, undefined], [next.ast, after[elements.length]], placeOf(elements.length))
    return elements
  }
}
