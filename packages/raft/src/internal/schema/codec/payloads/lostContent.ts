/** Finds what `JSON.stringify` would lose in a value that no schema describes, such as one under `Schema.Any`. */
import * as Realms from "../../../../shared/Realms.ts"
import { isObject } from "../../ast/shape.ts"
import { LostField } from "../lossless/losslessCodec.ts"

interface Loss {
  readonly name: string
  /** What JSON makes of the value. */
  readonly json: string
  readonly remedy: string
}

/** Tests one value without its parts. If the value has `toJSON`, the test receives that method's result. */
export type Test = (value: unknown) => Loss | undefined

export const ofCollection: Test = (value) => {
  const name = isObject(value) ? Realms.collectionNameOf(value) : undefined
  return name && { name, json: "is {}", remedy: `Declare it with Schema.Readonly${name}, or convert it to an array` }
}

/** JSON writes a boxed primitive as its value. */
const writtenTags: ReadonlyArray<string> = ["Object", "Arguments", "Boolean", "Number", "String"]

/** Whether an instance has content, but no field that JSON can see: a `RegExp`, or a class with private fields. */
const hidesContent = (instance: object, tag: string): boolean =>
  Object.keys(instance).length === 0 && (!writtenTags.includes(tag) || String(instance.constructor).includes("this.#"))

const ofInstance = (instance: object): Loss | undefined => {
  if (Realms.isError(instance)) {
    return { name: "Error", json: "has no message", remedy: "Declare it with Schema.Defect(), or send its message" }
  }
  const tag = Object.prototype.toString.call(instance).slice("[object ".length, -1)
  if (ArrayBuffer.isView(instance) || tag === "ArrayBuffer") {
    return { name: tag, json: "is a plain object", remedy: "Declare it with Schema.Uint8Array, or send an array" }
  }
  if (!hidesContent(instance, tag)) return undefined
  const name = tag === "Object" ? instance.constructor.name : tag
  return { name, json: "is {}", remedy: "Declare its schema, or convert it to plain data" }
}

/** A function or `undefined` is no content, so JSON may omit it. */
export const ofAnyValue: Test = (value) => {
  if (typeof value === "number" && !Number.isFinite(value)) {
    return { name: String(value), json: "is null", remedy: "Declare it with Schema.Number, or send a finite number" }
  }
  if (!isObject(value) || Array.isArray(value) || Realms.isPlainObject(value)) return undefined
  return ofCollection(value) ?? ofInstance(value)
}

/** Returns encoded JSON, or throws `LostField` with the name of the first field that fails the test. */
export const reject = (json: unknown, test: Test): unknown => {
  const arrayNames = new Map<unknown, string>()
  const nameOf = (holder: unknown, key: string) => Array.isArray(holder) ? `${arrayNames.get(holder)}[${key}]` : key
  try {
    JSON.stringify(json, function(this: unknown, key, value: unknown) {
      if (Array.isArray(value)) arrayNames.set(value, nameOf(this, key))
      const loss = test(value)
      if (loss === undefined) return value
      const field = nameOf(this, key)
      const place = field === "" ? "the value" : JSON.stringify(field)
      throw new LostField(`it would lose the ${loss.name} in ${place}, whose JSON ${loss.json}. ${loss.remedy}`)
    })
  } catch (error) {
    // The sender reports any other value that JSON cannot hold, such as a cycle.
    if (error instanceof LostField) throw error
  }
  return json
}
