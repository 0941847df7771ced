/** The steps of `Migration`, as data. */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Path from "../snapshot/fieldPath.ts"

export type Codec = Schema.Codec<unknown, unknown>
export type Fields = Readonly<Record<string, Codec>>

/** The field `name` of each struct at `parent`. */
interface Target {
  readonly parent: Path.Path
  readonly name: string
}

export interface RenameStep extends Target {
  readonly _tag: "rename"
  readonly to: string
}

export interface RemoveStep extends Target {
  readonly _tag: "remove"
}

export interface SetStep extends Target {
  readonly _tag: "set"
  readonly schema: Codec
  readonly row: Fields
  readonly state: Fields
  compute(row: unknown, state: unknown): unknown
}

export interface ConvertStep {
  readonly _tag: "convert"
  readonly from: Codec
  readonly to: Codec
  compute(state: unknown): unknown
}

export type FieldStep = RenameStep | RemoveStep | SetStep
export type Step = FieldStep | ConvertStep

/** An entry of the `migrations` option. */
export interface Entry {
  /** The stored schema of a `migrateFrom`. */
  readonly schema: Codec
  readonly steps?: ReadonlyArray<Step>
  /** See `entryNames.ts`. */
  readonly name?: string
}

/** Undefined for a `migrateFrom`. */
export const stepsOf = (entry: Entry): ReadonlyArray<Step> | undefined => entry.steps

export const targetOf = (text: string): Target => {
  const path = Path.parse(text)
  const last = path.at(-1)
  if (last?._tag !== "Field") throw new TypeError(`the path ${JSON.stringify(text)} must end with the name of a field`)
  return { parent: path.slice(0, -1), name: last.name }
}

export const pathOf = ({ name, parent }: Target): Path.Path => [...parent, Path.field(name)]

/** The result is encoded inside a struct, because its schema may omit the key. */
export const resultSchemaOf = ({ name, schema }: SetStep): Codec => Schema.Struct({ [name]: schema })

/**
 * Runs `compute`, and returns a value of `resultSchemaOf`. The result `undefined` omits an `optionalKey`. A schema that
 * accepts `undefined` stores it as null, and deployed steps depend on that.
 */
export const resultOf = (step: SetStep, row: unknown, state: unknown): Record<string, unknown> => {
  const value = step.compute(row, state)
  const isAbsent = value === undefined && SchemaAST.isOptional(step.schema.ast) && !Schema.is(step.schema)(value)
  return isAbsent ? {} : { [step.name]: value }
}

/** The step's call, without its schemas and functions. */
export const describe = (step: Step): string => {
  if (step._tag === "convert") return "Migration.convert(…)"
  const path = JSON.stringify(Path.print(pathOf(step)))
  if (step._tag === "rename") return `Migration.rename(${path}, ${JSON.stringify(step.to)})`
  return step._tag === "set" ? `Migration.set(${path}, …)` : `Migration.remove(${path})`
}

export const withoutVariants = (path: Path.Path): string => Path.print(path.filter(({ _tag }) => _tag !== "Variant"))

const followOne = (path: Path.Path, step: Step): Path.Path | undefined => {
  if (step._tag === "convert") return undefined
  const target = pathOf(step)
  const at = path.findIndex((segment, i) => {
    const read = segment._tag === "Variant" ? Path.field(segment.field) : segment
    return withoutVariants([...path.slice(0, i), read]) === withoutVariants(target)
  })
  if (at < 0) return path
  const coversAll = [withoutVariants(target), Path.print(path.slice(0, at + 1))].includes(Path.print(target))
  const isRenamed = step._tag === "rename" && path[at]?._tag === "Field" && coversAll
  return isRenamed ? path.with(at, Path.field(step.to)) : undefined
}

/** Returns where the values at a path are after these steps. Undefined if a step may have replaced or removed them. */
export const follow = (path: Path.Path, steps: ReadonlyArray<Step>): Path.Path | undefined =>
  steps.reduce<Path.Path | undefined>((current, step) => current && followOne(current, step), path)
