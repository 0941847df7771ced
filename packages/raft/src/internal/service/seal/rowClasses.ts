/** Finds out how the instances of a `Schema.Class` can be frozen without breaking the class. */
import * as Schema from "effect/Schema"
import { fieldNamesOf } from "../../state/delta/deltaContent.ts"

export interface RowClass {
  /** The names of the declared fields. */
  readonly fields: ReadonlyArray<string>
  /**
   * Whether an instance may have public fields beside those, as a memoized getter creates. A `#private` field stays
   * writable in a frozen instance. Locking only the declared fields breaks no class, but is ten times as slow as
   * freezing, and cannot protect an optional field that is absent.
   */
  readonly mayCache: boolean
}

/** Matches each `this` that is not spread, with the name of its field and any operator that changes the field. */
const usesOfThis =
  /(?<prefix>\+\+|--)?(?<!\.\.\.)\bthis\b(?:\s*\??\.\s*(?<name>#?[\p{ID_Continue}$]+)\s*(?<operator>(?:\?\?|\|\||&&|[-+*/%|&^])?=(?!=)|\+\+|--)?)?/gu

/** Any use of `this` counts, apart from reading a named field and changing a declared or private one. */
const mayAddField = (code: unknown, fields: ReadonlyArray<string>): boolean =>
  typeof code === "function" && [...String(code).matchAll(usesOfThis)].some(({ groups }) => {
    const { name, operator, prefix } = groups ?? {}
    return name === undefined || ((operator ?? prefix) !== undefined && !name.startsWith("#") && !fields.includes(name))
  })

/** Whether a method or an accessor of the class or of its ancestors may add a field to its instance. */
const hasWriter = (prototype: object | null, fields: ReadonlyArray<string>): boolean => {
  if (prototype === null || !Schema.isSchema(prototype.constructor)) return false
  const writes = (name: string | symbol) =>
    name !== "constructor" &&
    Object.values(Reflect.getOwnPropertyDescriptor(prototype, name) ?? {}).some((code) => mayAddField(code, fields))
  return Reflect.ownKeys(prototype).some(writes) || hasWriter(Reflect.getPrototypeOf(prototype), fields)
}

const examine = (instance: object, prototype: object): RowClass | undefined => {
  // The runtime and Effect write to errors.
  const fields = instance instanceof Error ? null : fieldNamesOf(prototype)
  if (fields === null) return undefined
  const hasOtherField = Object.getOwnPropertyNames(instance).some((name) => !fields.includes(name))
  return { fields, mayCache: hasOtherField || hasWriter(prototype, fields) }
}

export class RowClasses {
  readonly #known = new Map<object, RowClass | undefined>()

  /** Returns undefined unless the value is an instance of a `Schema.Class`. */
  find(value: object, prototype: object): RowClass | undefined {
    const known = this.#known.get(prototype)
    if (known !== undefined || this.#known.has(prototype)) return known
    this.#known.set(prototype, examine(value, prototype))
    return this.#known.get(prototype)
  }
}
