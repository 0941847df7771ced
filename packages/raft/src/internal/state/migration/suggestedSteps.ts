/** Prints the entry of `migrations` that fixes the mismatches of a stored state. It never prints a stored value. */
import type * as SchemaAST from "effect/SchemaAST"
import { lineOf } from "../../reporting/defects.ts"
import { UnknownField } from "../../schema/codec/parsers/strictDecoder.ts"
import { print } from "../snapshot/fieldPath.ts"
import { formsOf, isRequired, type Mismatch, mismatchesOf } from "../snapshot/schemaMismatch.ts"
import { accepts } from "./probeInputs.ts"

type AST = SchemaAST.AST

/** The next attempt to read the state reports any further steps. */
const maxSteps = 20

/** The depth to which an example fills nested structs. */
const maxDepth = 4

/** Returns simple JSON that the type accepts, or undefined if none is found. */
const exampleOf = (type: AST, depth = 0): unknown => {
  const own = formsOf(type).flatMap((form): ReadonlyArray<unknown> => {
    if (form._tag === "Literal") return [form.literal]
    if (form._tag === "Enum") return form.enums.map(([, value]) => value)
    if (form._tag !== "Objects" || depth >= maxDepth) return []
    const required = form.propertySignatures.filter((field) => isRequired(field.type))
    return [Object.fromEntries(required.map((field) => [field.name, exampleOf(field.type, depth + 1)]))]
  })
  return [null, 0, "", false, [], { _tag: "None" }, 1, ...own, "none", "1970-01-01T00:00:00.000Z", "0"]
    .find((json) => accepts(type, json))
}

const scalars: Readonly<Record<string, string>> = {
  String: "Schema.String",
  Number: "Schema.Finite",
  Boolean: "Schema.Boolean"
}

/** The source of a schema that accepts all JSON of the type. */
const schemaOf = (type: AST): string => {
  const [form, ...others] = formsOf(type)
  return (form !== undefined && others.length === 0 ? scalars[form._tag] : undefined) ?? "Schema.Json"
}

/** Conversions that lose nothing, by their source. */
const conversions: ReadonlyArray<readonly [source: (field: string) => string, convert: (json: unknown) => unknown]> = [
  [(field) => `String(${field})`, (json) => typeof json === "object" ? undefined : `${json}`],
  [(field) => `Number(${field})`, (json) => `${Number(json)}` === json ? Number(json) : undefined],
  [(field) => `[${field}]`, (json) => [json]],
  [(field) => `({ _tag: "Some", value: ${field} })`, (value) => ({ _tag: "Some", value })]
]

/** Stands for code that only the application can supply. It does not compile, so it cannot destroy data. */
const blank = "YOUR_VALUE"

const stepOf = (mismatch: Mismatch): string => {
  const path = JSON.stringify(print(mismatch.path))
  const last = mismatch.path.at(-1)
  const name = last?._tag === "Field" ? last.name : ""
  const [key, field] = /^[A-Za-z_$][\w$]*$/.test(name)
    ? [name, `row.${name}`]
    : [JSON.stringify(name), `row[${JSON.stringify(name)}]`]
  const set = (schema: string, read: string, value: string) =>
    `Migration.set(${path}, ${schema}, { row: { ${key}: ${read} } }, (row) => ${value})`
  switch (mismatch._tag) {
    case "Unknown":
      return `Migration.remove(${path})`
    case "Renamed":
      return `Migration.rename(${path}, ${JSON.stringify(mismatch.to)})`
    case "Missing": {
      // The field may have been optional, so the step keeps the values of other rows.
      const schema = schemaOf(mismatch.type)
      const example = mismatch.mayBeRenamed ? undefined : exampleOf(mismatch.type)
      return set(schema, `Schema.optional(${schema})`, `${field} ?? ${JSON.stringify(example) ?? blank}`)
    }
    case "Retyped": {
      const { stored, type } = mismatch
      const isAlwaysSet = isRequired(type) && !accepts(type, null)
      const found = conversions.find(([, convert]) =>
        isAlwaysSet && stored.every((json) => accepts(type, convert(json)))
      )
      const wrap = (schema: string) => isRequired(type) ? schema : `Schema.optionalKey(${schema})`
      return set(wrap(schemaOf(type)), wrap("Schema.Json"), found?.[0](field) ?? blank)
    }
    case "Content":
      return set("Schema.Json", "Schema.Json", blank)
  }
}

const noteOn = (kind: Mismatch["_tag"]): string => {
  if (kind === "Unknown") return "`remove` discards data, so use `rename` for a renamed field"
  if (kind === "Renamed") return "if the fields are unrelated, use `set`, and discard the old one with `remove`"
  if (kind === "Missing") return "`set` must give the value that the handlers would store"
  return "`set` overwrites each stored value, and must give the one that the handlers would store"
}

const entryFor = (mismatches: ReadonlyArray<Mismatch>): string => {
  const steps = [...new Set(mismatches.map(stepOf))]
  const entry = steps.length === 1 ? steps.join() : `Migration.all([${steps.join(", ")}])`
  return `${entry}. Check the entry: ${[...new Set(mismatches.map(({ _tag }) => noteOn(_tag)))].join("; ")}`
}

/**
 * Explains an error of the state's decoder. A node cannot distinguish an upgrade from a rollback, in which a migration
 * would discard newer data. That advice and the entry come first, because an alarm keeps only the start of a message.
 */
export const explainMismatch = (error: unknown): string => {
  const what = error instanceof UnknownField
    ? "the state in the snapshot has a field unknown to this version"
    : "the snapshot does not match the state schema"
  const mismatches = mismatchesOf(error).slice(0, maxSteps)
  const remedy = mismatches.length === 0
    ? "append a `Migration.set` or a `Migration.convert` to `migrations`. For a renamed variant, `set` the path " +
      `"FIELD:OldTag._tag"`
    : `append to \`migrations\`: ${entryFor(mismatches)}`
  return `${what}. If a newer version wrote it, start that version. Otherwise ${remedy}. Cause: ${lineOf(error)}`
}
