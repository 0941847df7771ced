/**
 * Finds the entries that are lost because several stored keys of a map decode to the same key, as when a deploy
 * lower-cases the keys.
 *
 * Effect's decoders keep the last such entry without an error, and a transformation can stand between the JSON and the
 * map. So the decoded value is encoded again, and the entries of both JSON values are counted.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { isNumericRecord, partsOf, some, someLinked } from "../../schema/ast/schemaAst.ts"
import { isObject, type Kind, kindOf } from "../../schema/ast/shape.ts"
import { isConverted } from "../../schema/codec/lossless/numericKeys.ts"
import { typesAt } from "../../schema/codec/payloads/payloadEncoder.ts"
import { type Path, print } from "./fieldPath.ts"
import type { PartCodec } from "./partCodec.ts"

type AST = SchemaAST.AST

export const isMap = (kind: Kind | undefined): boolean =>
  kind === "HashMap" || kind === "ReadonlyMap" || kind === "SortedMap"

/** `inner` is a list of further fields, each after a dot. */
export const describe = (path: Path, inner = ""): string =>
  `several stored keys of ${(print(path) + inner).replace(/^\./, "") || "the state"} decode to the same key`

export const remedy = "Read them with their former schema in a migration step, and merge their entries there"

/** The schemas of the keys of a map or a record. */
const keysOf = (ast: AST): ReadonlyArray<AST> => {
  if (ast._tag === "Objects") return ast.indexSignatures.map(({ parameter }) => parameter)
  return isMap(kindOf(ast)) ? partsOf(ast).slice(0, 1) : []
}

const plainTypes: ReadonlyArray<AST["_tag"]> = ["String", "Number", "TemplateLiteral", "Literal", "Enum", "Union"]

/** Whether keys with different JSON may decode to the same key. */
const convertsKeys = (ast: AST): boolean =>
  keysOf(ast).some((key) => some(key, ({ _tag, encoding }) => encoding !== undefined || !plainTypes.includes(_tag)))

/** An alternative for the JSON of a value. */
interface Form {
  readonly ast: AST
  readonly isMap: boolean
}

/** The alternatives that may contain a map. Sets are skipped, because their equal members have nothing to lose. */
const formsOf = memoize((root: AST): ReadonlyArray<Form> => {
  const seen = new Set<AST>()
  const expand = (ast: AST, isInMap: boolean): ReadonlyArray<Form> => {
    const kind = kindOf(ast)
    if (seen.has(ast) || kind === "HashSet" || kind === "ReadonlySet") return []
    seen.add(ast)
    const form = { ast, isMap: isInMap || keysOf(ast).length > 0 }
    const encoded = ast.encoding?.at(-1)?.to
    if (encoded !== undefined) return expand(encoded, form.isMap)
    if (ast._tag === "Union" || ast._tag === "Suspend") return partsOf(ast).flatMap((part) => expand(part, isInMap))
    return form.isMap || someLinked(ast, (each) => keysOf(each).length > 0) ? [form] : []
  }
  return expand(root, false)
})

/** A place in the JSON of a schema that may contain a map. Its parts are analysed on first use. */
class Place {
  /** The fields that lead here, each after a dot. */
  readonly path: string
  readonly #forms: ReadonlyArray<Form>
  readonly #parent: Place | undefined
  #parts: ReturnType<Place["analyse"]> | undefined

  constructor(forms: ReadonlyArray<Form>, path = "", parent?: Place) {
    this.path = path
    this.#forms = forms
    this.#parent = parent
  }

  /** Calls `visit` for each map in the JSON, with the entries of a map or the keys of a record. */
  forEachMap(json: unknown, visit: (place: Place, entries: ReadonlyArray<unknown>) => void): void {
    if (!isObject(json)) return
    const { elements, fields, isMap, isRecord, names, values } = this.#parts ??= this.analyse()
    if (Array.isArray(json)) {
      if (isMap) visit(this, json)
      json.forEach((element, at) => elements[Math.min(at, elements.length - 1)]?.forEachMap(element, visit))
      return
    }
    for (const [name, place] of fields) place.forEachMap(Reflect.get(json, name), visit)
    if (!isRecord) return
    const keys = Object.keys(json).filter((key) => !names.has(key))
    visit(this, keys)
    for (const key of keys) values?.forEachMap(Reflect.get(json, key), visit)
  }

  private analyse() {
    const arrays = this.#forms.flatMap(({ ast }) => ast._tag === "Arrays" ? [ast] : [])
    const objects = this.#forms.flatMap(({ ast }) => ast._tag === "Objects" ? [ast] : [])
    const names = new Set(objects.flatMap((ast) => ast.propertySignatures.map(({ name }) => String(name))))
    const length = Math.max(0, ...arrays.map((ast) => ast.elements.length)) + 1
    return {
      isMap: this.#forms.some((form) => form.isMap && form.ast._tag === "Arrays"),
      isRecord: objects.some((ast) => ast.indexSignatures.length > 0),
      names,
      /** The last is the place of all further elements. */
      elements: Array.from({ length }, (_, at) => this.partOf(arrays.flatMap((ast) => typesAt(ast, String(at))))),
      fields: [...names].flatMap((name) => {
        const place = this.partOf(objects.flatMap((ast) => typesAt(ast, name)), `.${name}`)
        return place === undefined ? [] : [[name, place] as const]
      }),
      values: this.partOf(objects.flatMap((ast) => ast.indexSignatures.map(({ type }) => type)))
    }
  }

  private partOf(types: ReadonlyArray<AST>, field = ""): Place | undefined {
    const forms = [...new Set(types.flatMap(formsOf))]
    return forms.length === 0 ? undefined : this.enclosing(forms) ?? new Place(forms, this.path + field, this)
  }

  /** A recursive schema returns to an enclosing place, so the number of places is bounded. */
  private enclosing(forms: ReadonlyArray<Form>): Place | undefined {
    const isSame = forms.length === this.#forms.length && forms.every((form) => this.#forms.includes(form))
    return isSame ? this : this.#parent?.enclosing(forms)
  }
}

/** `root` is undefined if no keys can merge in a value of this schema. */
const analyse = memoize((ast: AST) => {
  const converts = someLinked(ast, convertsKeys)
  if (!converts && !someLinked(ast, (each) => isMap(kindOf(each)) || isNumericRecord(each))) return { converts }
  return {
    converts,
    root: new Place(formsOf(Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast))
  }
})

/** Whether keys may merge although their schema converts none: a key is repeated, or is a number such as "007". */
const isIrregular = (entries: ReadonlyArray<unknown>): boolean =>
  typeof entries[0] === "string"
    ? entries.some((key) => isConverted(String(key)))
    : new Set(entries.map((pair) => Object(pair)[0])).size < entries.length

/** Describes a map that has lost entries when `json` was decoded to `value`. `path` is the place of that value. */
export const find = ({ ast, encode }: PartCodec, json: unknown, value: unknown, path: Path): string | undefined => {
  const { converts, root } = analyse(ast)
  if (root === undefined) return undefined
  let mayHaveMerged = false
  root.forEachMap(json, (_, entries) => {
    mayHaveMerged ||= entries.length > 1 && (converts || isIrregular(entries))
  })
  if (!mayHaveMerged) return undefined
  const lost = new Map<Place, number>()
  const count = (json: unknown, sign: number) =>
    root.forEachMap(json, (place, { length }) => lost.set(place, (lost.get(place) ?? 0) + sign * length))
  count(json, 1)
  count(tryOr(() => encode(value), json), -1)
  const [place] = [...lost].find(([, entries]) => entries > 0) ?? []
  return place && describe(path, place.path)
}
