/**
 * Normalizes the fields of a struct in schema order.
 *
 * V8 cannot optimize the property accesses of a loop that all structs share, so each struct gets a generated function.
 * The loop has the same results, and runs where code generation is forbidden.
 */
import { generate } from "../../primitives/generate.ts"
import { tryOr } from "../../primitives/resourceErrors.ts"
import type { Accept, Findings } from "./stateRule.ts"

export type Fields = Record<string, unknown>

export interface Field {
  readonly name: string
  /** Normalizes this field of `after` into `kept`. */
  readonly normalize: (before: Fields, after: Fields, kept: Fields, findings: Findings) => void
  /** Returns what `normalize` stores for a defined value. A field whose key may be added or removed has none. */
  readonly accept?: Accept
}

type Loop = (before: Fields, after: Fields, findings: Findings) => Fields

const sourceOf = ({ accept, name }: Field, index: number): string => {
  const key = JSON.stringify(name)
  const general = `normalize${index}(before, after, kept, findings)`
  return accept === undefined || name in Object.prototype ? general : `
    if ((value = after[${key}]) === undefined) ${general}
    else kept[${key}] = Object.is(old = before[${key}], value) ? value : accept${index}(old, value, findings)`
}

const unrolled = (fields: ReadonlyArray<Field>, template: Fields): Loop =>
  generate<typeof unrolled>(
    ["fields", "template"],
    `const [${fields.map((_, index) => `{ accept: accept${index}, normalize: normalize${index} }`).join()}] = fields
    return (before, after, findings) => {
      let old, value, kept = { ...template }
      ${fields.map(sourceOf).join("\n")}
      return kept
    }`
  )(fields, template)

/** Creates a function that stores the normalized fields in a clone of `template`. */
export const make = (fields: ReadonlyArray<Field>, template: Fields): Loop =>
  tryOr<Loop>(() => unrolled(fields, template), (before, after, findings) => {
    const kept = { ...template }
    for (const { normalize } of fields) normalize(before, after, kept, findings)
    return kept
  })
