/**
 * Finds a declared field that a snapshot drops, for a warning. The search runs the streaming encoder, because an
 * undeclared property affects every union that is encoded in the same batch.
 */
import { hasNumericKeys } from "../../schema/ast/schemaAst.ts"
import { hasField } from "../../schema/ast/shape.ts"
import { findLostField, isAmbiguous } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { findLostNumericKey } from "../../schema/codec/lossless/declaredData.ts"
import type { Fields, Plan } from "../snapshot/chunkPlan.ts"
import type { PartCodec } from "../snapshot/partCodec.ts"
import { smallFieldsOf, write } from "../snapshot/streamingEncoder.ts"

type Report = (lost: string | undefined) => void

/** Yields undefined after each unit of work, until it can yield the description of a lost field. */
export function* search(id: string, plan: Plan, state: unknown): Iterable<string | undefined> {
  let first: string | undefined
  for (const _ of write(reporting(plan, "", (lost) => void (first ??= lost)), state)) {
    yield first === undefined ? undefined : `${id} ${first}`
  }
}

/** Replaces the encoders of a plan with tests. Each returns an empty array, because the JSON is not needed. */
const reporting = (plan: Plan, path: string, report: Report): Plan => {
  const one = (codec: PartCodec, at = path) => testing(codec, (field) => at + field, report)
  const batch = (codec: PartCodec) => testing(codec, (field) => path + field.replace(/^\.[^.]*/, ".*"), report)
  const part = (child: Plan, name: string) => reporting(child, `${path}.${name}`, report)
  switch (plan._tag) {
    case "Whole":
      return { ...plan, codec: one(plan.codec) }
    case "Nullable":
      return { ...plan, value: reporting(plan.value, path, report) }
    case "Tagged":
    case "Instance":
      throw new TypeError("the plan of the legacy rule does not split unions or instances")
    case "Pair":
      return { ...plan, key: one(plan.key, `${path}.0`), value: part(plan.value, "1") }
    case "Elements":
      return { ...plan, codec: batch(plan.codec), element: part(plan.element, "*") }
    case "Entries":
      return { ...plan, codec: batch(plan.codec), value: part(plan.value, "*") }
    case "Fields": {
      const small = one(plan.small)
      const encode = (struct: unknown) => {
        report(findInherited(plan, Object(struct), path))
        return small.encode(smallFieldsOf(struct, plan))
      }
      const large = new Map([...plan.large].map(([name, child]) => [name, part(child, name)]))
      return { ...plan, isSmallUnfiltered: true, large, small: { ...small, encode } }
    }
  }
}

const testing = ({ ast, decode, encode }: PartCodec, pathOf: (field: string) => string, report: Report): PartCodec => {
  const checksKeys = hasNumericKeys(ast)
  const test = (value: unknown) => {
    const restore = () => decode(encode(value))
    if (isAmbiguous(ast)) report(findLostField(ast, value, restore(), pathOf))
    const lostKey = checksKeys ? findLostNumericKey(ast, value, restore) : undefined
    if (lostKey !== undefined) report(`would lose an entry, because ${lostKey}`)
    return []
  }
  return { ast, decode, encode: test }
}

/** The encoder writes a large field only if it is an own property. */
const findInherited = ({ large }: Fields, struct: object, path: string): string | undefined => {
  const name = [...large.keys()].find((each) =>
    !Object.hasOwn(struct, each) && hasField(struct, each) && Reflect.get(struct, each) !== undefined
  )
  if (name === undefined) return undefined
  return `would lose the field ${`${path}.${name}`.slice(1)}, because it is a getter or inherited. Use a plain object`
}
