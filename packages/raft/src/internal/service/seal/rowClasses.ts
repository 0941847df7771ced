/** Finds out how the instances of a `Schema.Class` can be frozen without breaking the class. */
import * as Schema from "effect/Schema"

export interface RowClass {
  /** The names of the declared fields. */
  readonly fields: ReadonlyArray<string>
  /**
   * Whether an instance may have public fields beside those, as a memoized getter creates. A `#private` field stays
   * writable in a frozen instance. Locking only the declared fields is always safe, but ten times as slow as freezing.
   */
  readonly mayCache: boolean
}

/** Matches an assignment to a field of `this`, and `this` as an argument or as the value of a variable. */
const writesThis =
  /\bthis\s*(?:\.[\p{ID_Continue}$]+|\[[^\]]*\])\s*(?:(?:\?\?|\|\||&&|[-+])?=(?!=)|\+\+|--)|(?:\+\+|--)this\.\w|(?:assign|definePropert\w+|Reflect\.set)\(\s*this\b|[^=!]=\s*this\s*[;,\n]/u

/** Whether a method or an accessor that the application has declared may write to its instance. */
const hasWriter = (prototype: object | null): boolean => {
  if (prototype === null || !Schema.isSchema(prototype.constructor)) return false
  const writes = (name: string | symbol) =>
    name !== "constructor" && Object.values(Reflect.getOwnPropertyDescriptor(prototype, name) ?? {})
      .some((code) => typeof code === "function" && writesThis.test(String(code)))
  return Reflect.ownKeys(prototype).some(writes) || hasWriter(Reflect.getPrototypeOf(prototype))
}

const examine = (instance: object, prototype: object): RowClass | undefined => {
  const type: unknown = prototype.constructor
  // The runtime and Effect write to errors.
  if (instance instanceof Error || !Schema.isSchema(type) || !("fields" in type)) return undefined
  const fields = Object.keys(Object(type.fields))
  const hasOtherField = Object.getOwnPropertyNames(instance).some((name) => !fields.includes(name))
  return { fields, mayCache: hasOtherField || hasWriter(prototype) }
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
